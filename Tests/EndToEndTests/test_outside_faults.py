"""What clients see when the outside store fails, loses data, or is shared with another cluster."""

import contextlib
import http.client
import os
import threading
import time
import types
from concurrent.futures import ThreadPoolExecutor

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.bodies import INLINE_BYTES, PiecewisePut, bodies, get, half_written, put
from support.cluster import Cluster, wait_until
from support.outside import SEGMENT_BYTES, place, stores_section
from support.server import write_configuration

MIB = 1 << 20
BODY = os.urandom(300_000)
TWO_SEGMENTS = os.urandom(SEGMENT_BYTES + len(BODY))


def eventually(request):
    """Repeats a request while it gets 503, as an SDK does."""
    reply = wait_until(lambda: (reply := request()).status != 503 and reply, 60, "the store is available")
    assert reply.status == 200, reply
    return reply


def put_outside(node, outside, path, body):
    """Returns the keys of the new segments."""
    before = outside.segments()
    eventually(lambda: put(node, path, body))
    return [key for key in outside.segments() if key not in before]


@pytest.fixture(scope="module")
def stores(make_outside):
    return {name: make_outside(name) for name in ("far", "hasty")}


@pytest.fixture(scope="module")
def far(stores):
    return stores["far"]


@pytest.fixture(scope="module")
def nodes(workspace, stores):
    """Each bucket is named after its place, and has the object `large`."""
    extra = stores_section(stores["far"], stores["hasty"].settings(timeout_seconds=5))
    with contextlib.closing(Cluster(workspace / "outside-faults", storage={"cache_bytes": 0}, extra=extra)) as cluster:
        node = cluster.start().nodes[0]
        for name in ("local", *stores):
            assert put(node, f"/{name}", b"").status == 200
            wait_until(lambda name=name: ask(node, "POST", f"/buckets/{name}/place", {"in": name})[0] == 200, 60, f"{name} is placed")
            eventually(lambda name=name: put(node, f"/{name}/large", BODY))
        yield cluster.nodes


def test_heads_listings_and_small_objects_never_touch_the_store(nodes, far):
    far.proxy.requests.clear()
    # The nodes also probe the store in the background, so only requests for bodies can be counted. Any other would hang.
    with far.proxy.fault("slow"):
        for node in nodes:
            client = node.client()
            assert client.request("HEAD", "/far/large").headers["content-length"] == str(len(BODY))
            for query in ("list-type=2", "versions="):
                assert b"<Key>large</Key>" in client.request("GET", "/far", query).body
            assert client.request("GET", "/far/large", headers={"If-None-Match": "*"}).status == 304
            assert client.request("PUT", "/far/small", body=BODY[:INLINE_BYTES]).status == 200
            assert client.request("GET", "/far/small").body == BODY[:INLINE_BYTES]
    assert far.proxy.count(part="/bodies/") == 0
    assert get(nodes[0], "/far/large").body == BODY
    assert far.proxy.count(part="/bodies/") == 1


@pytest.mark.parametrize("kind", ["lost", "cut", "broken"])
def test_clients_do_not_notice_one_failed_request(nodes, far, kind):
    with far.proxy.fault(kind, "PUT", "/bodies/", times=1) as writing, far.proxy.fault(kind, "GET", "/bodies/", times=1) as reading:
        assert put(nodes[0], f"/far/{kind}", BODY).status == 200
        assert get(nodes[1], f"/far/{kind}").body == BODY
    assert (writing.hits, reading.hits) == (1, 1)


@pytest.mark.parametrize("damage", ["missing", "flipped", "truncated", "empty", "of another body"])
def test_a_damaged_segment_is_an_internal_error_until_it_is_put_back(nodes, far, damage):
    (key,) = put_outside(nodes[0], far, "/far/damaged", BODY)
    whole = far.get(key)
    if damage == "missing":
        far.delete(key)
    elif damage == "flipped":
        far.flip(key)
    elif damage == "of another body":
        far.put(key, far.get(*put_outside(nodes[0], far, "/far/other", BODY[::-1])))
    else:
        far.put(key, whole[:1000] if damage == "truncated" else b"")

    copy = put(nodes[2], "/local/copy", b"", {"x-amz-copy-source": "/far/damaged"})
    for reply in (get(nodes[0], "/far/damaged"), get(nodes[1], "/far/damaged", 0, 99), copy):
        assert (reply.status, reply.code) == (500, "InternalError")
    assert get(nodes[0], "/far/large").body == BODY
    far.put(key, whole)
    assert get(nodes[0], "/far/damaged").body == BODY


def test_damage_in_a_later_segment_breaks_the_download_before_any_wrong_byte(nodes, far):
    _, second = put_outside(nodes[0], far, "/far/long", TWO_SEGMENTS)
    far.flip(second)
    with pytest.raises(http.client.IncompleteRead) as broken:
        get(nodes[1], "/far/long")
    assert TWO_SEGMENTS[:SEGMENT_BYTES].startswith(broken.value.partial)
    assert get(nodes[1], "/far/long", SEGMENT_BYTES - 100, SEGMENT_BYTES - 1).body == TWO_SEGMENTS[SEGMENT_BYTES - 100 : SEGMENT_BYTES]


@pytest.mark.long_but_first
@pytest.mark.parametrize(("kind", "name", "cause"), [
    ("down", "far", "is unreachable"), ("slow", "hasty", "is too slow"), ("full", "far", "is full"),
    ("throttled", "far", "is throttling"), ("denied", "far", "refuses"),
])
def test_a_failing_store_gives_503_and_everything_else_goes_on(nodes, stores, kind, name, cause):
    writer, reader, _ = nodes
    (other,) = stores.keys() - {name}
    eventually(lambda: put(writer, f"/{name}/doomed", BODY))
    files = bodies(writer).keys()

    with stores[name].proxy.fault(kind), ThreadPoolExecutor() as pool:
        refused = [pool.submit(put, writer, f"/{name}/large", BODY[::-1]), pool.submit(get, reader, f"/{name}/large")]
        if kind == "full":
            assert refused.pop().result().body == BODY
        for reply in (future.result() for future in refused):
            assert (reply.status, reply.code) == (503, "ServiceUnavailable")
            assert f"store {name} {cause}" in reply.body.decode()
        assert bodies(writer).keys() <= files and not half_written(writer), "the body has spilled to the node's disk"

        assert put(writer, f"/{name}/small", b"small").status == 200
        assert writer.client().request("DELETE", f"/{name}/doomed").status == 204
        assert put(writer, f"/local/{kind}", BODY).status == 200
        assert eventually(lambda: get(reader, f"/{other}/large")).body == BODY
        assert all(node.is_ready() for node in nodes)

    assert eventually(lambda: get(reader, f"/{name}/large")).body == BODY
    eventually(lambda: put(writer, f"/{name}/large", BODY))
    assert not any(stores[name].secret_key in node.log() for node in nodes)


def test_an_upload_that_fails_or_is_given_up_leaves_no_segments(nodes, far):
    eventually(lambda: put(nodes[0], "/far/large", BODY))
    before = far.copies()
    with PiecewisePut(nodes[0], "/far/failed", 2 * SEGMENT_BYTES) as request:
        request.send(TWO_SEGMENTS + bytes(2 * MIB))
        wait_until(lambda: far.copies() - before, 60, "the first segment is put")
    with far.proxy.fault("full", part="/00000001"):
        assert put(nodes[0], "/far/failed", TWO_SEGMENTS).status == 503
    wait_until(lambda: far.copies() == before, 30, "the segments are deleted")


def test_a_claim_is_dropped_in_the_stores_that_work(nodes, stores, tmp_path):
    claim = backups.create(nodes[1], tmp_path / "backup.snap", with_data=False)["claim"]
    assert stores["hasty"].keys(claim)
    with stores["far"].proxy.fault("denied"):
        done = rustfs_admin("store", "drop-claim", claim, "--yes", node=nodes[1])
    assert stores["far"].keys(claim) and not stores["hasty"].keys(claim)
    assert done.code != 0 and "may remain in far" in done.err and "InvalidAccessKeyId" in done.err, done
    assert rustfs_admin("store", "drop-claim", claim, "--yes", node=nodes[1]).code == 0
    assert not stores["far"].keys(claim)


@pytest.mark.long
@pytest.mark.parametrize("kind", ["slow", "down"])
def test_dropping_a_clusters_claim_fails_if_a_deletion_got_no_answer(nodes, stores, kind):
    hasty, lineage = stores["hasty"], os.urandom(16).hex()
    claim = f"cluster-{lineage}"
    hasty.put(f"{lineage}/claims/{0:016}-{lineage}-{claim}.asked", b"")
    with hasty.proxy.fault(kind, "DELETE", claim, times=1):
        done = rustfs_admin("store", "drop-claim", claim, "--yes", node=nodes[1])
        assert done.code != 0 and "may remain in hasty or vanish later" in done.err, done
        assert hasty.keys(claim)
        assert rustfs_admin("store", "drop-claim", claim, "--yes", node=nodes[1]).code == 0
        assert not hasty.keys(claim)


@pytest.mark.long
def test_uploads_to_a_stalled_store_wait_instead_of_filling_memory(own_server, outside):
    uploads, piece = 24, bytes(MIB)
    extra = stores_section(outside.settings(timeout_seconds=600)) + f"storage: {{upload_buffer_bytes: {32 * MIB}}}\n"
    write_configuration(own_server.configuration, extra)
    node = types.SimpleNamespace(s3_port=own_server.start().address[1])

    def put_small(path):
        with PiecewisePut(node, path, 0) as request:
            assert request.reply().status == 200

    put_small("/bucket")
    place(own_server, "bucket", "far")
    before, progress = own_server.resident_bytes(), [time.monotonic()]

    def upload(number):
        with contextlib.suppress(OSError), PiecewisePut(node, f"/bucket/{number}", 1024 * MIB) as request:
            for _ in range(64):
                request.send(piece)
                progress.append(time.monotonic())

    with outside.proxy.fault("slow", "PUT", "/bodies/") as fault:
        for number in range(uploads):
            threading.Thread(target=upload, args=(number,), daemon=True).start()
        fault.wait()
        wait_until(lambda: time.monotonic() - progress[-1] > 1, 120, "the server stops reading")
        # Besides the segments, one address may fill 128 MiB of HTTP buffers. Without a budget, each upload would hold 32 MiB.
        assert own_server.resident_bytes() - before < 256 * MIB
        put_small("/bucket/small")
        own_server.kill()
        # The held segments need not reach the store.
        outside.proxy.close()


@pytest.mark.long
def test_garbage_is_collected_although_every_bulk_deletion_times_out(own_cluster, outside):
    extra = stores_section(outside.settings(keep_days=1, timeout_seconds=5)) + "lifecycle: {day_seconds: 1}\n"
    node = own_cluster(1, storage={"cache_bytes": 0}, extra=extra).start().nodes[0]
    assert put(node, "/bucket", b"").status == 200
    place(node, "bucket", "far")
    kept = put_outside(node, outside, "/bucket/kept", BODY)
    assert len(put_outside(node, outside, "/bucket/doomed", TWO_SEGMENTS)) >= 2

    with outside.proxy.fault("slow", "POST", "delete", content=b"/bodies/") as deletion:
        assert node.client().request("DELETE", "/bucket/doomed").status == 204
        wait_until(lambda: ask(node, "GET", "/stores")[1]["stores"][0]["live"]["copies"] == 1, 60, "the copy is released")
        wait_until(lambda: not ask(node, "GET", "/stores")[1]["stores"][0]["released"]["copies"], 60, "the copy is forgotten")
        assert deletion.hits and set(outside.segments()) <= set(kept)
    assert get(node, "/bucket/kept").body == BODY


@pytest.mark.long
def test_two_clusters_that_share_a_bucket_collect_only_their_own_garbage(own_cluster, outside):
    extra = stores_section(outside.settings(keep_days=1)) + "lifecycle: {day_seconds: 1}\n"
    # They have the same node id, the same names and the same history.
    contents = {own_cluster(1, storage={"cache_bytes": 0}, extra=extra).start().nodes[0]: body for body in (BODY, BODY[::-1])}
    kept = []
    for node, body in contents.items():
        assert put(node, "/bucket", b"").status == 200
        place(node, "bucket", "far")
        kept += put_outside(node, outside, "/bucket/kept", body)
        assert put_outside(node, outside, "/bucket/doomed", body)
    for node, body in contents.items():
        assert get(node, "/bucket/doomed").body == body
        count = len(outside.segments())
        with outside.proxy.fault("lost", "POST", "delete", times=1, content=b"/bodies/") as deletion:
            assert node.client().request("DELETE", "/bucket/doomed").status == 204
            deletion.wait()
        wait_until(lambda count=count: len(outside.segments()) < count, 60, "the deleted object is collected")

    assert list(outside.segments()) == sorted(kept)
    for node, body in contents.items():
        assert get(node, "/bucket/kept").body == body
        assert ask(node, "POST", "/stores/far/scrub", {})[1]["findings"] == []
