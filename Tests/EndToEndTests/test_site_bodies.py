"""Large bodies between sites, on readers, and after a promotion that has lost some."""

import contextlib
import datetime
import shutil
import types

import pytest
from support.admin import ask
from support.bodies import (
    BLOCK_BYTES,
    PiecewisePut,
    bodies,
    content,
    flip_block,
    get,
    half_written,
    metric,
    put,
    self_describing,
    status,
    wait_for_no_bodies,
    wait_for_same_bodies,
)
from support.clients import make_client
from support.cluster import wait_until
from support.outside import place, stores_section
from support.receiver import Receiver, notify
from test_health import CALM

MIB = 1 << 20
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def store(node, key, number, size=300_000):
    body = self_describing(number, size)
    assert put(node, f"/files/{key}", body).status == 200
    return body


def file_of(node, body):
    return next(path for path in bodies(node).values() if content(path) == body)


def promote(cluster, survivors):
    """Returns the preview."""
    wait_until(lambda: not any(node.is_ready() for node in survivors), 30, lambda: "the standby site to miss its leader")
    command = ("site", "promote", "--survivors", ",".join(str(node.number) for node in survivors))
    preview = cluster.run(*command, node=survivors[0])
    cluster.run(*command, "--accept-loss", node=survivors[0])
    cluster.wait_until_ready(nodes=survivors)
    return preview


def test_a_body_enters_a_standby_site_once(own_sites):
    cluster = own_sites(voters={"east": 1}, standby={"west": 3}, round_trip_ms=80).start()
    east, west = cluster.nodes[0], cluster.site("west")
    assert put(east, "/files", b"").status == 200

    def health():
        return [row["status"] for node in west for row in cluster.members(node).values()]

    # A node that has not met its neighbors yet imports every body itself.
    wait_until(lambda: health() == ["healthy"] * 12, 60, health)
    for number in range(9):
        store(east, number, number, MIB)
    wait_for_same_bodies(cluster.nodes, 9)
    assert 9 * MIB <= sum(metric(node, "imported_bytes_total") for node in west) < 14 * MIB

    # These exceed the largest window.
    large = store(east, "large", 9, 20 * MIB + 5)
    back = store(west[0], "back", 10, 20 * MIB + 5)
    wait_for_same_bodies(cluster.nodes, 11)
    assert get(west[1], "/files/large").body == large
    assert get(east, "/files/back").body == back


@pytest.mark.long
def test_a_reader_keeps_no_bodies_and_reads_through_its_cache(own_sites):
    cluster = own_sites(voters={"east": 3}).start()
    members = list(cluster.nodes)
    assert put(members[0], "/files", b"").status == 200
    early = store(members[0], "early", 1, 9 * MIB + 7)
    reader = cluster.join("east", role="reader")
    late, own = store(members[1], "late", 2), store(reader, "own", 3, 3 * MIB)
    wait_for_same_bodies(members, 3)

    for first, last in ((5, 9), (BLOCK_BYTES - 1, 2 * MIB), (8 * MIB - 1, 9 * MIB + 6)):
        assert get(reader, "/files/early", first, last).body == early[first : last + 1]

    def is_served_from_the_cache():
        before = metric(reader, "remote_reads_total")
        assert [get(reader, f"/files/{key}").body for key in ("early", "late", "own")] == [early, late, own]
        return metric(reader, "remote_reads_total") == before > 0

    wait_until(is_served_from_the_cache, 30, lambda: "reads that ask no member")
    members[0].kill()
    cluster.wait_until_ready(nodes=[*members[1:], reader])
    after = store(reader, "after", 4)
    assert get(reader, "/files/after").body == after
    wait_for_no_bodies([reader])
    assert status(reader)["missing"] == 0


@pytest.mark.long
def test_uploads_outlast_a_switch_to_nodes_that_were_not_sent_them(own_sites):
    cluster = own_sites(voters={"east": 2}, standby={"west": 2}, raft=CALM).start()
    members, reader = list(cluster.nodes), cluster.join("east", role="reader")
    assert put(reader, "/files", b"").status == 200
    body = self_describing(1, 2 * MIB)
    with PiecewisePut(members[0], "/files/0", len(body)) as first, PiecewisePut(reader, "/files/1", len(body)) as second:
        for upload, node in ((first, members[0]), (second, reader)):
            upload.send(body[:-1])
            wait_until(lambda node=node: sum(half_written(node).values()) > MIB, 30, "the upload to begin")
        cluster.run("site", "switch", "--to", "west")
        for upload in (first, second):
            upload.send(body[-1:])
            assert upload.reply().status == 200
    assert [len(bodies(node)) for node in cluster.site("west")] == [2, 2]
    assert [get(reader, f"/files/{key}").body for key in range(2)] == [body, body]
    wait_for_no_bodies([reader])


@pytest.mark.long
def test_a_promoted_site_delivers_the_notifications_that_were_due(own_sites):
    with contextlib.closing(Receiver()) as receiver:
        cluster = own_sites(voters={"east": 1}, standby={"west": 1}, extra=receiver.configuration).start()
        east, west = cluster.nodes
        assert put(east, "/files", b"").status == 200
        store(east, "before-the-rule", 0, 100)
        s3 = make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{east.s3_port}"))
        s3.put_bucket_notification_configuration(Bucket="files", NotificationConfiguration=notify("s3:ObjectCreated:*"))
        receiver.is_failing = True
        store(east, "due", 1, 100)
        cluster.wait_until_equal()
        east.kill()
        promote(cluster, [west])
        receiver.is_failing = False
        store(west, "new", 2, 100)
        receiver.wait_for([("ObjectCreated:Put", "due"), ("ObjectCreated:Put", "new")], 60)


@pytest.mark.long
def test_a_promoted_site_deletes_inherited_copies_only_once_the_old_claim_is_dropped(own_sites, outside):
    extra = stores_section(outside.settings(keep_days=1)) + "lifecycle: {day_seconds: 1}\n"
    cluster = own_sites(voters={"east": 1}, standby={"west": 1}, extra=extra).start()
    east, west = cluster.nodes
    assert put(east, "/files", b"").status == 200
    place(east, "files", outside.name)
    kept, needed = store(east, "kept", 0), outside.copies()
    store(east, "deleted", 1)
    owner = min(wait_until(lambda: outside.keys("-cluster-"), 60, outside.keys))
    cluster.wait_until_equal()
    west.kill()
    store(east, "lost", 2)
    assert east.client().request("DELETE", "/files/kept").status == 204
    east.kill()
    inherited = outside.copies()
    wait_until(west.start().status, 30, west.log)
    promote(cluster, [west])

    store(west, "own", 3)
    for key in ("deleted", "own"):
        assert west.client().request("DELETE", f"/files/{key}").status == 204
    wait_until(lambda: outside.copies() <= inherited, 60, outside.copies)
    assert len(outside.copies()) == 3
    claim = {"name": owner[owner.index("cluster-") :].partition(".")[0]}
    wait_until(lambda: ask(west, "POST", "/claims/drop", claim)[0] == 200, 60, lambda: ask(west, "POST", "/claims/drop", claim))
    wait_until(lambda: outside.copies() == needed, 60, outside.keys)
    assert get(west, "/files/kept").body == kept


@pytest.mark.long
def test_only_what_no_survivor_has_is_lost(own_sites):
    cluster = own_sites(voters={"east": 1}, standby={"west": 2}).start()
    east, west = cluster.nodes[0], cluster.site("west")
    assert put(east, "/files", b"").status == 200
    assert put(east, "/files", VERSIONING, query="versioning=").status == 200
    halves = [store(east, number, number) for number in range(2)]
    old = store(east, "report", 2)
    wait_for_same_bodies(cluster.nodes, 3)
    moment = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    cluster.wait_until_equal()
    new = self_describing(3, 300_000)
    version = put(east, "/files/report", new).headers["x-amz-version-id"]
    wait_for_same_bodies(cluster.nodes, 4)
    cluster.wait_until_equal()

    east.kill()
    for node, half in zip(west, halves, strict=True):
        file_of(node, half).unlink()
        path = file_of(node, new)
        path.unlink()
    damaged = file_of(west[0], halves[1])
    flip_block(damaged, 1)
    assert "report" in promote(cluster, west)

    def wait_for_lost(count):
        wait_until(lambda: all(status(node).get("lost", 0) == count for node in west), 60, lambda: f"{count} lost bodies")

    # The second survivor cannot copy the damaged body. The cluster serves, and recovers the other half, all the same.
    wait_for_lost(1)
    assert get(west[0], "/files/0").body == halves[0]
    store(west[1], "meanwhile", 4)
    shutil.move(file_of(east, halves[1]), damaged)
    wait_for_same_bodies(west, 4)
    wait_until(lambda: len(cluster.voters(west[0])) == 2, 60, lambda: "both survivors to vote")
    assert version in cluster.run("site", "lost", node=west[1])
    for node in west:
        assert [get(node, f"/files/{number}").body for number in range(2)] == halves
        assert node.client().request("HEAD", "/files/report").status == 200
        reply = get(node, "/files/report")
        assert reply.status == 500
        assert b"was lost" in reply.body
        assert status(node)["missing"] == 0

    cluster.run("bucket", "rewind", "--bucket", "files", "--to", moment, "--yes", node=west[0])
    assert get(west[0], "/files/report").body == old

    # A silent member might have the body, so it is not reaped until that is back.
    absent = cluster.applicant("west", via=west[0])
    request = {"address": absent.peer_address, "incarnation": "1" * 16, "supported_version": west[0].status()["version"]}
    assert ask(west[0], "POST", "/join", request, token=absent.token_path.read_text().strip())[0] == 200
    cluster.run("autopilot", "set", "--voters", "west=2", "--reap-after", "1s", node=west[0])
    wait_until(lambda: "site lost" in ask(west[0], "GET", "/autopilot")[1]["next"], 30, lambda: ask(west[0], "GET", "/autopilot"))

    # The damage keeps the only holder from passing the body on.
    found = file_of(east, new)
    flip_block(found, 1)
    shutil.move(found, path)
    for node in west:
        code, answer = ask(node, "DELETE", f"/metadata/nodes/{west[1].number}")
        assert code == 409
        assert "marked as lost" in str(answer)
    west[1].kill()
    code, answer = ask(west[0], "DELETE", f"/metadata/nodes/{west[1].number}")
    assert code == 409
    assert "keep its mx_path" in str(answer)
    cluster.wait_until_ready(nodes=[west[0], west[1].start()])
    flip_block(path, 1)
    wait_for_lost(0)
    wait_for_same_bodies(west, 6)
    assert get(west[0], "/files/report", query=f"versionId={version}").body == new
    wait_until(lambda: len(cluster.members(west[0])) == 2, 60, lambda: ask(west[0], "GET", "/autopilot"))
