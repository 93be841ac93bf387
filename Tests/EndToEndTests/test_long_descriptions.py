"""Deletions and acknowledgements stay atomic however long the descriptions are."""

import pytest
from support.clients import make_client
from support.cluster import Cluster
from support.rpc import Store

KEYS = [f"{number:03}" for number in range(100)]


@pytest.fixture
def node(tmp_path):
    cluster = Cluster(tmp_path / "descriptions").start()
    leader = cluster.wait_for_leader()
    yield next(each for each in cluster.nodes if each is not leader)
    cluster.close()


def test_a_costly_call_takes_one_entry(node):
    store = Store(node.grpc_address)
    store.CreateBucket(bucket="long")
    for key in KEYS:
        body = {"description": key.encode().ljust(64 << 10), "size": 1, "etag": "ab" * 16}
        start = store.PutObject(object={"bucket": "long", "key": key}, external=body).applied_index

    objects = [{"Key": key} for key in KEYS]
    objects[50]["ETag"] = "cd" * 16
    answer = make_client(node).delete_objects(Bucket="long", Delete={"Objects": objects})
    deleted = KEYS[:50] + KEYS[51:]
    assert [each["Key"] for each in answer["Deleted"]] == deleted
    assert [(each["Key"], each["Code"]) for each in answer["Errors"]] == [(KEYS[50], "PreconditionFailed")]
    middle = store.DeleteObject(bucket="long", key=KEYS[50]).applied_index
    # Two calls, and perhaps an entry of the cluster's own.
    assert middle - start < 5

    bodies = []
    while page := store.ListReleasedBodies(bucket="long", after=bodies[-1].id if bodies else 0).bodies:
        bodies += page
    assert [body.key for body in bodies] == [*deleted, KEYS[50]]
    answer = store.AcknowledgeReleasedBodies(bucket="long", ids=[body.id for body in bodies])
    assert answer.count == len(KEYS)
    assert answer.applied_index - middle < 4
    assert store.ListReleasedBodies(bucket="long").queue_length == 0
