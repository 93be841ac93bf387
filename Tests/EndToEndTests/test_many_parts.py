"""Objects with more parts than one log entry releases."""

import hashlib
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from support import backups, bodies
from support.admin import rustfs_admin
from support.cluster import Cluster, wait_until
from support.rpc import Store, messages
from test_monitoring import page, value
from test_restore import restored

ETAG = "ab" * 16
NUMBERS = range(1, 601)


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path / "parts").start()
    yield cluster
    cluster.close()


def test_the_next_leader_releases_the_parts_of_a_deleted_object(cluster):
    leader = cluster.wait_for_leader()
    node = next(each for each in cluster.nodes if each is not leader)
    store = Store(node.grpc_address)
    store.CreateBucket(bucket="parts")
    upload = store.CreateMultipartUpload(bucket="parts", key="old").upload

    def body(number):
        return {"description": b"%d" % number, "size": 5 << 20, "etag": ETAG}

    def put_part(number):
        store.UploadPart(iter([messages.UploadPartRequest(target={"upload": upload, "number": number, "external": body(number)})]))

    with ThreadPoolExecutor(30) as pool:
        list(pool.map(put_part, NUMBERS))
    store.CompleteMultipartUpload(upload=upload, parts=[{"number": number, "etag": ETAG} for number in NUMBERS])
    store.RenameObject(bucket="parts", key="old", new_key="new")
    store.PutObject(object={"bucket": "parts", "key": "first-part"}, external=body(1))
    assert rustfs_admin("metadata", "verify", "--deep", node=node).code == 0
    assert store.ListReleasedBodies(bucket="parts").queue_length == 0

    store.DeleteObject(bucket="parts", key="new")
    leader.kill()
    cluster.wait_for_leader()
    wait_until(lambda: store.ListReleasedBodies(bucket="parts").queue_length == len(NUMBERS) - 1, 30, "parts are not released")
    assert store.ListReleasedBodies(bucket="parts").bodies[0].description == b"2"
    wait_until(lambda: value(page(node), "rustfs_metadata_part_tasks") == 0, 30, "a task is left")
    assert value(page(node), "rustfs_metadata_apply_entry_duration_seconds_count") > 0


@pytest.mark.long
def test_a_backup_restores_after_the_parts_that_were_waiting_in_it_are_gone(cluster):
    node, path, file = cluster.wait_for_leader(), "/parts/kept", cluster.directory / "waiting.snap"
    assert bodies.put(node, "/parts", b"").status == 200
    upload = bodies.new_upload(node, path)
    parts = {number: bodies.self_describing(number, bodies.INLINE_BYTES + 1) for number in range(1, 67)}
    tags = {number: bodies.put_part(node, path, upload, number, part) for number, part in parts.items()}
    assert bodies.complete_upload(node, path, upload, {7: tags[7]}).status == 200
    # The leader looks for tasks once a second, so the file nearly always still names the other parts.
    backups.create(node, file, with_data=False)
    bodies.wait_for_same_bodies(cluster.nodes, 1)

    restored(node, file)
    node.kill()
    node.start()
    cluster.wait_until_ready()
    assert bodies.get(node, path).body == parts[7]
    bodies.wait_for_same_bodies(cluster.nodes, 1)
    assert rustfs_admin("metadata", "verify", "--deep", node=node).code == 0


def test_the_metrics_count_the_reads_that_find_their_manifest_in_memory(cluster):
    node, path, part = cluster.wait_for_leader(), "/parts/copied", os.urandom(5 << 20)
    assert bodies.put(node, "/parts", b"").status == 200
    assert bodies.put(node, "/parts/source", part).status == 200
    upload, tag = bodies.new_upload(node, path), hashlib.md5(part).hexdigest()
    for number in range(1, 67):
        query = f"partNumber={number}&uploadId={upload}"
        assert bodies.put(node, path, b"", {"x-amz-copy-source": "/parts/source"}, query=query).status == 200
    assert bodies.complete_upload(node, path, upload, dict.fromkeys(range(1, 67), tag)).status == 200
    for number in range(3):
        assert bodies.get(node, path, number * len(part), number * len(part) + 9).body == part[:10]
    assert [value(page(node), f"rustfs_metadata_part_cache_{kind}_total") for kind in ("misses", "hits")] == [1, 2]
