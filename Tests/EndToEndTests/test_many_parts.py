"""Objects with more parts than one log entry releases."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from support.admin import rustfs_admin
from support.cluster import Cluster, wait_until
from support.rpc import Store, messages
from test_monitoring import page, value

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
