"""A write wakes only its own watchers, and watchers that share a body do not share the right to it."""

import itertools
import json
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
import test_grpc_access
import test_iam
import test_starvation
from support.clients import make_client, make_user
from support.cluster import wait_until
from support.rpc import Store, failure
from test_grpc import put
from test_grpc_access import DENIED, TAGS, changes, rest_of
from test_iam import allow
from test_monitoring import value

grant, iam, user = test_grpc_access.grant, test_iam.iam, test_iam.user
limited_server = test_starvation.limited_server
NO_PROGRESS = {"progress_interval_ms": 3_600_000, "timeout": 60}


@pytest.fixture
def store(server):
    return Store(server.grpc_address)


def metric(server, name):
    return value(server.admin("/metrics")[1], f"rustfs_metadata_{name}")


def slow_store(server, user="root"):
    """It has a connection of its own, whose window stays small. So a watch lags while nobody reads it."""
    store = Store(server.grpc_address, user)
    store.channel = grpc.insecure_channel(server.grpc_address, [("grpc.http2.bdp_probe", 0), ("grpc.use_local_subchannel_pool", 1)])
    return store


def begun(watch):
    next(watch)
    return watch


def test_writes_of_other_keys_wake_no_watcher(server, store, bucket):
    watches = [begun(store.Watch(buckets=[bucket], prefixes=[f"quiet/{number}/"], **NO_PROGRESS)) for number in range(50)]
    assert metric(server, "watchers") >= 50
    before = metric(server, "watcher_wakeups_total")
    for number in range(100):
        store.PutObject(**put(bucket, f"quiet/{number}"))
    store.PutObject(**put(bucket, "quiet/7/own"))
    assert next(changes(watches[7])).key == "quiet/7/own"
    assert 1 <= metric(server, "watcher_wakeups_total") - before < 50
    for watch in watches:
        watch.cancel()
    wait_until(lambda: metric(server, "watchers") < 50, 30, lambda: "the watchers have not left")


def test_progress_reports_the_writes_of_others(store, bucket):
    watch = begun(store.Watch(buckets=[bucket], prefixes=["quiet/"], progress_interval_ms=100, timeout=60))
    store.PutObject(**put(bucket, "other"))
    *_, last = store.ListObjects(bucket=bucket)
    answer = next(answer for answer in watch if answer.position.index >= last.position.index)
    assert (list(answer.changes), answer.mid_transaction, answer.position.history) == ([], False, last.position.history)
    watch.cancel()


def test_an_idle_watch_ends_when_its_right_is_revoked(iam, user, grant, bucket):
    watch = begun(grant(allow("s3:ListBucketVersions", bucket)).Watch(buckets=[bucket], prefixes=["quiet/"], **NO_PROGRESS))
    iam.delete_user_policy(UserName=user[0], PolicyName="p")
    assert rest_of(watch) == ([], DENIED)


def test_a_watch_of_a_prefix_ends_with_its_bucket(store):
    store.CreateBucket(bucket="watched-by-prefix")
    watch = begun(store.Watch(buckets=["watched-by-prefix"], prefixes=["quiet/"], **NO_PROGRESS))
    store.DeleteBucket(bucket="watched-by-prefix")
    assert rest_of(watch) == ([], ("NOT_FOUND", "NoSuchBucket"))


def test_each_watcher_needs_its_own_right_to_a_shared_body(store, s3, grant, bucket):
    reader = grant(allow("s3:ListBucketVersions", bucket), allow("s3:GetObject", f"{bucket}/open/*"))
    callers = [store, reader] * 20
    watches = [changes(begun(caller.Watch(buckets=[bucket], with_bodies=True, **NO_PROGRESS))) for caller in callers]
    store.PutObject(**put(bucket, "closed", b"1", tags=TAGS))
    s3.put_object(Bucket=bucket, Key="open/encrypted", Body=b"2", ServerSideEncryption="AES256")
    store.PutObject(**put(bucket, "open/long", b"3" * 100_000, tags=TAGS))
    for caller, watch in zip(callers, watches):
        told = [(change.content.data, bool(change.tags)) for change in itertools.islice(watch, 3)]
        is_owner = caller is store
        assert told == [(b"1" if is_owner else b"", is_owner), (b"2", False), (b"3" * 100_000, is_owner)]


def test_a_slow_watcher_does_not_get_a_deleted_body_that_another_has_read(server, store, bucket):
    slow = slow_store(server)
    quick, late = (changes(begun(each.Watch(buckets=[bucket], with_bodies=True, **NO_PROGRESS))) for each in (store, slow))
    for number in range(20):
        store.PutObject(**put(bucket, f"filler/{number}", bytes(128 << 10)))
        next(quick)
    store.PutObject(**put(bucket, "secret", b"secret"))
    assert next(quick).content.data == b"secret"
    store.DeleteObject(bucket=bucket, key="secret")
    assert not next(change for change in late if change.key == "secret").HasField("content")


def test_slow_watchers_of_bodies_leave_memory_for_their_account(server, store, bucket):
    keys = [f"key/{number:02}" for number in range(20)]
    for key in keys:
        store.PutObject(**put(bucket, key, bytes(100_000)))
    watches = []
    for _ in range(60):
        slow = slow_store(server)
        watch = slow.Watch(buckets=[bucket], prefixes=["key/"], with_bodies=True, from_oldest=True, timeout=30)
        watches.append((slow, changes(itertools.chain([next(watch)], watch))))
    assert metric(server, 'client_memory_bytes{pool="transfers"}') < len(watches) << 20
    assert sum(len(page.objects) for page in store.ListObjects(bucket=bucket, with_bodies=True, timeout=10)) == len(keys)
    for _, watch in watches:
        told = [(change.key, len(change.content.data)) for change in itertools.islice(watch, len(keys))]
        assert told == [(key, 100_000) for key in keys]


def test_a_watcher_that_runs_out_of_memory_gets_the_last_changes_of_a_deleted_bucket(limited_server):
    server = limited_server(max_buffer_bytes=16 << 20)
    store, slow = Store(server.grpc_address), slow_store(server, make_user(server, "watcher", {"Action": "s3:*"}))
    for name in ("kept", "gone"):
        store.CreateBucket(bucket=name)

    def fill(prefix):
        for number in range(20):
            store.PutObject(**put("kept", f"{prefix}/{number}", bytes(100_000)))

    def waiting():
        return metric(server, "client_memory_waiting_requests")

    fill("first")
    watch = slow.Watch(buckets=["kept", "gone"], prefixes=["first/", "second/"], with_bodies=True, from_oldest=True, timeout=60)
    told = changes(watch)
    next(told)
    # All of this is in the watcher's second page.
    fill("second")
    store.PutObject(**put("gone", "second/last"))
    store.DeleteObject(bucket="gone", key="second/last")
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObjectTagging", "Resource": "arn:aws:s3:::gone/*"}
    make_client(server).put_bucket_policy(Bucket="gone", Policy=json.dumps({"Version": "2012-10-17", "Statement": [deny]}))
    store.PutObject(**put("gone", "second/unchecked"))
    store.DeleteObject(bucket="gone", key="second/unchecked")
    store.DeleteBucket(bucket="gone")
    next(change for change in told if change.key == "second/0")

    crowd = [slow_store(server) for _ in range(48)]
    stalled = [each.Watch(buckets=["kept"], with_bodies=True, from_oldest=True, timeout=60) for each in crowd]
    wait_until(lambda: waiting() > 0, 30, lambda: "the pool is not full")
    keys = []
    with ThreadPoolExecutor() as pool:
        ending = pool.submit(failure, lambda: keys.extend(change.key for change in told))
        # A later message of the page needs the memory that the crowd has taken meanwhile.
        wait_until(lambda: len(keys) >= 3, 30, lambda: "the watcher is not reading")
        for each in stalled:
            each.cancel()
        assert ending.result()[:2] == ("NOT_FOUND", "NoSuchBucket")
    assert keys == [f"second/{number}" for number in range(1, 20)] + ["second/last"] * 2
