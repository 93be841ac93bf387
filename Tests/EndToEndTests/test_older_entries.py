"""Below cluster version 14, the cost of an entry has no bound of its own."""

import pytest
from support.cluster import Cluster, wait_until
from support.rpc import Store, failure

ETAG = "ab" * 16


@pytest.fixture
def node(tmp_path):
    cluster = Cluster(tmp_path / "older", 1, replication={"request_timeout_ms": 60_000})
    cluster.nodes[0].environment = {"RUSTFS_TEST_CLUSTER_VERSION": "13"}
    node = cluster.start().wait_for_leader()
    wait_until(lambda: node.status()["version"] == 13, 60, node.log)
    Store(node.grpc_address).CreateBucket(bucket="older")
    yield node
    cluster.close()


def test_an_entry_that_outgrows_memory_stays_atomic(node):
    store = Store(node.grpc_address)
    objects = [{"bucket": "older", "key": str(number).ljust(1000, "k")} for number in range(999)]
    puts = [{"put": {"object": each, "external": {"description": each["key"].encode().ljust(64 << 10), "size": 1, "etag": ETAG}}} for each in objects]
    for first in range(0, len(puts), 50):
        store.Commit(operations=puts[first : first + 50])
    deletions = [{"delete": each} for each in objects]

    def counts():
        listed = sum(len(page.objects) for page in store.ListObjects(bucket="older"))
        return listed, store.ListReleasedBodies(bucket="older").queue_length

    # It fails only if it sees the first deletion, which has left memory by then.
    check = {"check": {**objects[0], "conditions": {"if_match": [ETAG]}}}
    assert failure(lambda: store.Commit(operations=[*deletions, check]))[2] == 999
    assert counts() == (999, 0)
    assert not (node.data / "metadata/kv" / "STORE").exists()

    store.Commit(operations=deletions)
    assert counts() == (0, 999)
    assert (node.data / "metadata/kv" / "STORE").exists()
    node.kill()
    node.start()
    node.cluster.wait_until_ready()
    store = Store(node.grpc_address)
    assert counts() == (0, 999)
