"""Quotas are hard limits, through every node and interface."""

import concurrent.futures
import json
import time

import pytest
from support.admin import ask, rustfs_admin
from support.clients import error_of, make_client
from support.cluster import wait_until
from support.rpc import Store, failure, messages
from support.server import CANONICAL_IDS, Server, write_configuration


@pytest.fixture(scope="module")
def node(workspace):
    """Not the shared server, whose other tests an account's quota would affect."""
    instance = Server(workspace / "quotas", configuration=write_configuration(workspace / "quotas.yaml")).start()
    instance.admin_port = int(instance.admin_url.rsplit(":", 1)[1])
    yield instance
    instance.kill()


def quota(node, *arguments):
    run = rustfs_admin("quota", *arguments, "--output", "json", node=node)
    assert run.code == 0, run
    return run.document


def use(node, name):
    return next((each["used_bytes"], each["used_objects"]) for each in ask(node, "GET", "/quotas")[1]["quotas"] if each["name"] == name)


def is_refused(call, **arguments):
    return error_of(lambda: call(**arguments))[:2] == (403, "QuotaExceeded")


def test_a_quota_below_the_use_refuses_writes_and_allows_deletes(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="over")
    for key in "abc":
        s3.put_object(Bucket="over", Key=key, Body=b"x" * 100)
    run = rustfs_admin("quota", "set", "--bucket", "s3://over", "--bytes", "150", node=node)
    assert "200% used (size 300 B of 150 B, objects 3)" in run.out and "is full" in run.out, run
    assert is_refused(s3.put_object, Bucket="over", Key="d", Body=b"")
    assert is_refused(s3.put_object, Bucket="over", Key="d", Body=b"x" * 300_000)
    assert is_refused(s3.copy_object, Bucket="over", Key="d", CopySource="over/a")
    target = messages.ObjectToPut(bucket="over", key="d")
    assert failure(lambda: Store(node.grpc_address).PutObject(object=target, data=b"x"))[:2] == ("RESOURCE_EXHAUSTED", "QuotaExceeded")
    s3.put_object(Bucket="over", Key="a", Body=b"x" * 10)
    s3.delete_object(Bucket="over", Key="b")
    assert is_refused(s3.put_object, Bucket="over", Key="d", Body=b"x" * 41)
    s3.put_object(Bucket="over", Key="d", Body=b"x" * 40)
    assert use(node, "over") == (150, 3)
    assert quota(node, "clear", "--bucket", "over") == {"scope": "bucket", "name": "over"}
    s3.put_object(Bucket="over", Key="e", Body=b"x")


def test_unfinished_uploads_count_and_can_be_completed_at_the_limit(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="parts")
    first, second = (
        {"Bucket": "parts", "Key": key, "UploadId": s3.create_multipart_upload(Bucket="parts", Key=key)["UploadId"]} for key in "ab")
    etag = s3.upload_part(**first, PartNumber=1, Body=b"x" * 600)["ETag"]
    quota(node, "set", "--bucket", "parts", "--bytes", "1kB", "--objects", 2)
    assert is_refused(s3.create_multipart_upload, Bucket="parts", Key="c")
    assert is_refused(s3.upload_part, **second, PartNumber=1, Body=b"x" * 401)
    s3.upload_part(**second, PartNumber=1, Body=b"x" * 400)
    s3.complete_multipart_upload(**first, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    assert use(node, "parts") == (1000, 2)
    s3.abort_multipart_upload(**second)
    assert use(node, "parts") == (600, 1)


def test_an_account_quota_covers_its_old_and_new_buckets_and_no_others(node):
    alice, bob = make_client(node, "alice"), make_client(node, "bob")
    alice.create_bucket(Bucket="old")
    alice.put_object(Bucket="old", Key="a", Body=b"x" * 60)
    quota(node, "set", "--account", "alice", "--bytes", 100)
    alice.create_bucket(Bucket="new")
    assert is_refused(alice.put_object, Bucket="new", Key="a", Body=b"x" * 41)
    alice.put_object(Bucket="new", Key="a", Body=b"x" * 30)
    bob.create_bucket(Bucket="bobs")
    bob.put_object(Bucket="bobs", Key="a", Body=b"x" * 200)
    assert ask(node, "GET", "/buckets/new/info")[1]["account_quota"]["used_bytes"] == 90
    assert "account alice 90 B of 100 B 2 90%" in " ".join(rustfs_admin("quota", "list", node=node).out.split())
    metrics = node.admin("/metrics")[1]
    assert 'quota_used_bytes{name="alice",scope="account"} 90' in metrics
    assert 'quota_limit_bytes{name="alice",scope="account"} 100' in metrics
    quota(node, "clear", "--account", CANONICAL_IDS["alice"])
    alice.put_object(Bucket="new", Key="b", Body=b"x" * 200)


def test_an_allowance_bounds_metadata_and_request_records(node):
    s3, store = make_client(node), Store(node.grpc_address)
    s3.create_bucket(Bucket="heavy")
    s3.put_bucket_versioning(Bucket="heavy", VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket="heavy", Key="read", Body=b"x" * 100_000)
    owner = s3.list_buckets()["Owner"]["ID"]

    def shown():
        return ask(node, "GET", "/buckets/heavy/info")[1]["account_quota"]

    def commit(request_id):
        operations = [{"get": {"bucket": "heavy", "key": "read"}}] * 8 + [{"delete": {"bucket": "heavy", "key": "absent"}}]
        store.metadata[1:] = [("x-rustfs-request-id", request_id)]
        store.Commit(operations=operations)

    quota(node, "set", "--account", owner, "--bytes", "1MiB")
    wait_until(lambda: not shown()["counting"], 20, shown)
    used = shown()["used_metadata_bytes"]
    assert used > 0 and shown()["allowance_bytes"] == (10 << 20) + 2 * used
    quota(node, "set", "--account", owner, "--metadata", used + 3000)
    empty = {"Bucket": "heavy", "Key": "k", "Metadata": {"a": "x" * 2000}}
    versions = [s3.put_object(**empty)["VersionId"] for _ in range(2)]
    assert is_refused(s3.put_object, **empty)
    assert s3.delete_object(Bucket="heavy", Key="k")["DeleteMarker"]
    assert "DeleteMarker" not in s3.delete_object(Bucket="heavy", Key="k")
    s3.delete_object(Bucket="heavy", Key="k", VersionId=versions[0])
    s3.put_object(**empty)
    commit("first")
    assert failure(lambda: commit("second"))[:2] == ("RESOURCE_EXHAUSTED", "QuotaExceeded")
    commit("first")
    store.metadata[1:] = [("x-rustfs-request-id", "deletion")]
    store.DeleteObject(bucket="heavy", key="k", version_id=versions[1])
    store.metadata[1:] = [("x-rustfs-request-id", "retried deletion"), ("x-rustfs-attempt", "1")]
    store.DeleteObject(bucket="heavy", key="absent")
    assert f'account_used{{account="{shown()["name"]}",resource="buckets"}} {len(s3.list_buckets()["Buckets"])}' in node.admin("/metrics")[1]
    assert f'quota_used_request_bytes{{name="{shown()["name"]}",scope="account"}} {shown()["used_request_bytes"]}' in node.admin("/metrics")[1]
    assert "allowance_bytes" not in quota(node, "clear", "--account", owner)
    commit("second")


def test_a_lost_answer_is_repeated_while_request_records_are_full(node):
    store, target = Store(node.grpc_address, "bob"), {"bucket": "retries", "key": "k"}

    def attempt(request_id, number=0):
        store.metadata[1:] = [("x-rustfs-request-id", request_id), ("x-rustfs-attempt", str(number))]
        return store

    store.CreateBucket(bucket="retries")
    store.PutObject(object=target, data=bytes(100_000))
    for name in "abc":
        attempt(name).Commit(operations=[{"get": target}] * 8 + [{"delete": target | {"key": "absent"}}])
    deleted = attempt("answer lost").DeleteObject(**target)
    attempt("again").PutObject(object=target, data=b"newer")
    quota(node, "set", "--account", CANONICAL_IDS["bob"], "--metadata", "10")
    try:
        assert attempt("answer lost", 1).DeleteObject(**target).revision == deleted.revision
        # These cannot rule out an earlier attempt without a lasting record.
        assert failure(lambda: attempt("request lost", 1).DeleteObject(**target))[0] == "UNKNOWN"
        assert failure(lambda: attempt("answer lost", 2).DeleteObject(**target))[0] == "UNKNOWN"
        assert store.GetObject(**target).data == b"newer"
        assert attempt("new call").DeleteObject(**target).revision
    finally:
        quota(node, "clear", "--account", CANONICAL_IDS["bob"])


def test_concurrent_changes_of_different_limits_all_take_effect(node):
    make_client(node).create_bucket(Bucket="contested")
    limits = ("max_bytes", "max_objects", "max_metadata_bytes")
    with concurrent.futures.ThreadPoolExecutor(len(limits)) as pool:
        for value in range(1000, 1010):
            calls = [pool.submit(ask, node, "POST", "/quotas", {"bucket": "contested", limit: value}) for limit in limits]
            assert [call.result()[0] for call in calls] == [200] * 3
            stored = ask(node, "GET", "/buckets/contested/info")[1]["quota"]
            assert [stored.get(limit) for limit in limits] == [value] * 3


def test_one_limit_changes_without_the_other_and_is_audited(node):
    make_client(node).create_bucket(Bucket="limits")
    for option, text, expected in (
        ("--bytes", "10GiB", (10 << 30, None)), ("--objects", "5", (10 << 30, 5)), ("--bytes", "1.1 tb", (11 * 10**11, 5)),
        ("--bytes", "none", (None, 5)), ("--objects", "0", (None, 0)),
    ):
        found = quota(node, "set", "--bucket", "limits", option, text)
        assert (found.get("max_bytes"), found.get("max_objects")) == expected
    wait_until(lambda: "bucket=limits max_bytes=none" in node.log_tail(), 10, node.log_tail)


@pytest.mark.parametrize("arguments, code, message", [
    ("--account nobody --bytes 1", 1, "no account 'nobody'"), ("--bucket absent --bytes 1", 1, "NoSuchBucket"),
    ("--bucket b --account bob --bytes 1", 64, "either"), ("--bucket b", 64, "--bytes, --objects"),
    ("--bucket b/logs --bytes 1", 64, "whole bucket"), ("--bucket b --objects 1.5", 64, "whole number"),
    *[(f"--bucket b --bytes={size}", 64, "like 10GiB") for size in ("-1", "1,5GB", "GiB", "1.5", "99999PiB")],
])
def test_mistakes_are_named(node, arguments, code, message):
    run = rustfs_admin("quota", "set", *arguments.split(), node=node)
    assert run.code == code and message in run.err, run


@pytest.mark.parametrize("change", [
    {"bucket": "b"}, {"max_bytes": 1}, {"bucket": "b", "account": "bob", "max_bytes": 1}, {"bucket": "b", "max_bytes": -1},
], ids=json.dumps)
def test_the_api_refuses_an_unclear_change(node, change):
    assert ask(node, "POST", "/quotas", change)[1]["code"] == "MalformedRequest"


def test_concurrent_uploads_through_three_nodes_fill_a_quota_exactly(own_cluster):
    cluster = own_cluster().start()
    follower = next(node for node in cluster.nodes if node is not cluster.wait_for_leader())
    clients = [make_client(node) for node in cluster.nodes]
    for name, size in (("small", 100), ("large", 140_000)):
        clients[0].create_bucket(Bucket=name)
        quota(follower, "set", "--bucket", name, "--bytes", 7 * size + size // 2)
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            puts = [pool.submit(clients[number % 3].put_object, Bucket=name, Key=str(number), Body=b"x" * size) for number in range(24)]
        assert sum(is_refused(put.result) for put in puts if put.exception()) == 17
        assert clients[1].list_objects_v2(Bucket=name)["KeyCount"] == 7 and use(follower, name) == (7 * size, 7)
    quota(follower, "set", "--bucket", "large", "--bytes", "1GB")
    assert rustfs_admin("lifecycle", "pause", node=follower).code == 0
    cluster.wait_until_equal()
    near = wait_until(lambda: ask(follower, "GET", "/metadata/status")[1].get("quotas_near_limit"), 20, "quotas in the status")
    assert [each["name"] for each in near] == ["small"]
    quota(follower, "set", "--account", clients[0].list_buckets()["Owner"]["ID"], "--metadata", "10")
    store = Store(follower.grpc_address)
    store.metadata += [("x-rustfs-request-id", "retried"), ("x-rustfs-attempt", "1")]
    store.DeleteObject(bucket="small", key="absent")
    wanted = ("Quota of bucket small: 93% used", "Lifecycle is paused", ": lasting_request_bytes ")

    def status():
        return rustfs_admin("metadata", "status", node=follower).out

    wait_until(lambda: (shown := status()) and all(text in shown for text in wanted), 20, status)


def test_a_rewind_that_runs_out_of_room_says_how_to_go_on(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="rewound")
    s3.put_bucket_versioning(Bucket="rewound", VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket="rewound", Key="k", Body=b"12345")
    written = s3.list_objects_v2(Bucket="rewound")["Contents"][0]["LastModified"].isoformat()
    # The deletion must be at least a millisecond later.
    time.sleep(0.002)
    s3.delete_object(Bucket="rewound", Key="k")
    quota(node, "set", "--bucket", "rewound", "--bytes", 9)
    run = rustfs_admin("bucket", "rewind", "--bucket", "rewound", "--to", written, "--yes", node=node)
    assert run.code == 1 and "Raise the quota" in run.err, run
