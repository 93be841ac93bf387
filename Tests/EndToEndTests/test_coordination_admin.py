"""What operators see of leases and released bodies, and how they get rid of them."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from support.admin import ask, rustfs_admin
from support.clients import make_client
from support.cluster import Cluster, wait_until
from support.rpc import Store, messages
from test_lifecycle_admin import admin, started
from test_monitoring import page, value

HOUR = 3_600_000


@pytest.fixture(scope="module")
def node(workspace):
    """A follower, which has to ask the leader for the remaining times."""
    cluster = Cluster(workspace / "coordination-admin").start()
    leader = cluster.wait_for_leader()
    yield next(each for each in cluster.nodes if each is not leader)
    cluster.close()


def metric(node, series):
    return value(page(node), f"rustfs_metadata_{series}")


def release(store, bucket, numbers):
    operations = [
        {"put": {"object": {"bucket": bucket, "key": "k"}, "external": {"description": b"%d" % number, "size": 1, "etag": "ab" * 16}}}
        for number in numbers]
    store.Commit(operations=operations)
    store.DeleteObject(bucket=bucket, key="k")


def queues(node):
    wait_until(lambda: not ask(node, "GET", "/released")[1]["census_running"], 30, "the census does not end")
    return ask(node, "GET", "/released")[1]


def test_a_stuck_lock_is_found_among_many_leases_and_freed(node):
    store, s3 = Store(node.grpc_address), make_client(node)
    s3.create_bucket(Bucket="locks")
    assert admin(node, "lease", "list") == "There are no leases."
    store.GrantLease(ttl_ms=1000)
    with ThreadPoolExecutor(50) as pool:
        ids = sorted(pool.map(lambda _: store.GrantLease(ttl_ms=HOUR).lease, range(1001)))
    lease = ids[-1]
    a, b = (store.PutObject(object={"bucket": "locks", "key": key, "lease": lease}, data=b"").revision for key in "ab")
    next(store.KeepAlive(iter([messages.KeepAliveRequest(leases=ids[:3])])))
    wait_until(lambda: metric(node, "leases_expired_total") == 1, 30, "the short lease does not expire")

    listed = rustfs_admin("lease", "list", "--output", "json", node=node).document["leases"]
    assert [each["id"] for each in listed] == ids
    assert all(HOUR / 2 < each["remaining_ms"] <= each["ttl_ms"] == HOUR for each in listed)
    assert admin(node, "lease", "list").endswith(f" 2 locks/a {a}")
    assert admin(node, "lease", "info", lease).endswith(f"of 1.0 h Objects 2 OBJECT REVISION locks/a {a} locks/b {b}")
    assert (metric(node, "leases"), metric(node, "lease_keep_alives_total")) == (1001, 3)
    wait_until(lambda: "Leases: 1001 live, 1 expired" in admin(node, "metadata", "status"), 30, "no leases in the status")

    assert rustfs_admin("lease", "revoke", lease, node=node).code == 64
    assert [len(each["objects"]) for each in ask(node, "GET", f"/leases?after={ids[-2]}")[1]["leases"]] == [1]
    assert admin(node, "lease", "revoke", lease, "--yes") == f"Revoked lease {lease} and deleted 2 objects."
    assert s3.list_objects_v2(Bucket="locks")["KeyCount"] == 0
    change = ask(node, "GET", "/metadata/changes?from=oldest&bucket=locks")[1]["changes"][-1]
    assert (change["kind"], change["actor"]) == ("object-deleted", "(administrator)") and change["revision"] > b


def test_a_discard_needs_confirmation_and_keeps_what_was_released_later(node):
    store = Store(node.grpc_address)
    make_client(node).create_bucket(Bucket="unread")
    release(store, "unread", range(2))
    seen = queues(node)
    queue = next(each for each in seen["queues"] if each["bucket"] == "unread")
    labels = f'{{account="{queue["account"]}",bucket="unread"}}'
    assert metric(node, "released_bodies") == metric(node, f"released_queue_length{labels}") == 2
    assert metric(node, f"released_queue_age_seconds{labels}") < 3600
    release(store, "unread", range(2, 500))
    release(store, "unread", range(500, 1003))
    request = {"bucket": "unread", "account_id": queue["account_id"], "revision": seen["revision"]}
    assert [ask(node, "POST", "/released/discard", request)[1] for _ in range(2)] == [{"removed": 2}, {"removed": 0}]
    assert rustfs_admin("released", "discard", "unread", node=node).code == 64
    assert admin(node, "released", "discard", "unread", "--yes") == "Discarded 1001 descriptions."
    assert admin(node, "released", "discard", "unread", "--yes") == "The queue is empty."
    assert rustfs_admin("released", "discard", "mistyped", "--yes", node=node).code == 1


def test_the_queue_of_a_deleted_bucket_is_discarded_only_if_its_account_is_named(own_server):
    node = started(own_server)
    alice = make_client(node, "alice")
    alice.create_bucket(Bucket="reused")
    release(Store(node.grpc_address, "alice"), "reused", range(3))
    alice.delete_bucket(Bucket="reused")
    make_client(node, "bob").create_bucket(Bucket="reused")
    release(Store(node.grpc_address, "bob"), "reused", range(1))
    account = next(each["account"] for each in queues(node)["queues"] if each["bucket_deleted"])
    assert f"reused (deleted) {account} 3 " in admin(node, "released", "list")
    assert admin(node, "released", "discard", "reused", "--yes") == "Discarded 1 description."
    assert f"--account: {account}." in rustfs_admin("released", "discard", "reused", "--yes", node=node).err
    assert admin(node, "released", "discard", "reused", "--account", account, "--yes") == "Discarded 3 descriptions."


@pytest.mark.parametrize(("method", "path", "document", "status", "words"), [
    ("GET", "/leases?after=x", None, 400, "not a lease id"),
    ("GET", f"/leases/{2**64 - 1}", None, 404, "never existed"),
    ("DELETE", "/leases/0", None, 404, "never existed"),
    ("DELETE", "/leases/-1", None, 400, "not a lease id"),
    ("POST", "/released/discard", {"bucket": "b", "account_id": "a"}, 400, "'revision' is missing"),
])
def test_bad_requests_name_their_cause(node, method, path, document, status, words):
    answer = ask(node, method, path, document)
    assert answer[0] == status and words in answer[1]["message"]
