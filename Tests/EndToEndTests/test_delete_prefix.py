"""gRPC's DeletePrefix."""

# ruff: noqa: F811

import datetime

from support.rpc import Store, failure
from test_grpc import put, store  # noqa: F401
from test_grpc_access import denied, grant  # noqa: F401
from test_iam import allow, iam, user  # noqa: F401
from test_rename import fill
from test_request_ids import attempt


def keys(store, bucket):
    return [each.key for page in store.ListObjects(bucket=bucket) for each in page.objects]


def test_each_call_deletes_a_thousand_objects_and_says_where_to_go_on(server, store, bucket):
    names = [f"old/{number:04}" for number in range(1002)]
    fill(store, bucket, [*names, "old", "older"])
    assert failure(lambda: store.DeletePrefix(bucket=bucket))[:2] == ("INVALID_ARGUMENT", "InvalidRequest")
    assert failure(lambda: store.DeletePrefix(bucket="no-such-bucket", prefix="old/"))[1] == "NoSuchBucket"
    assert denied(lambda: Store(server.grpc_address, "alice").DeletePrefix(bucket=bucket, prefix="old/"))
    first = store.DeletePrefix(bucket=bucket, prefix="old/")
    assert (first.count, first.has_more, first.next_start_after) == (1000, True, names[999])
    assert keys(store, bucket) == ["old", *names[1000:], "older"]
    store.PutObject(**put(bucket, names[0]))
    second = store.DeletePrefix(bucket=bucket, prefix="old/", start_after=first.next_start_after)
    assert (second.count, second.has_more) == (2, False)
    assert keys(store, bucket) == ["old", names[0], "older"]
    for prefix in ("absent/", "o" * 3000):
        nothing = store.DeletePrefix(bucket=bucket, prefix=prefix)
        assert (nothing.count, nothing.has_more) == (0, False)


def test_a_repeated_step_deletes_nothing_more(server, store, bucket):
    fill(store, bucket, [f"a/{number:04}" for number in range(1001)])
    for number in (None, None, 1):
        step = attempt(server, bucket, number).DeletePrefix(bucket=bucket, prefix="a/")
        assert (step.count, step.has_more, keys(store, bucket)) == (1000, True, ["a/1000"])
    assert store.DeletePrefix(bucket=bucket, prefix="a/", start_after=step.next_start_after).count == 1


def test_one_protected_key_stops_the_whole_step(store, grant, bucket):
    fill(store, bucket, ["a/1", "a/kept", "b/1"])
    deleting = allow("s3:DeleteObject", f"{bucket}/*")
    assert denied(lambda: grant(deleting).DeletePrefix(bucket=bucket, prefix="b/"))
    cleaner = grant(deleting, allow("s3:ListBucket", bucket), allow("s3:DeleteObject", f"{bucket}/a/kept") | {"Effect": "Deny"})
    assert denied(lambda: cleaner.DeletePrefix(bucket=bucket, prefix="a/"))
    assert cleaner.DeletePrefix(bucket=bucket, prefix="b/").count == 1
    assert keys(store, bucket) == ["a/1", "a/kept"]


def test_a_locked_version_is_hidden_once_and_stays(store, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    locked = s3.put_object(Bucket=bucket, Key="a/1", Body=b"kept", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
    assert [store.DeletePrefix(bucket=bucket, prefix="a/").count for _ in range(2)] == [1, 0]
    assert len(s3.list_object_versions(Bucket=bucket)["DeleteMarkers"]) == 1
    assert store.GetObject(bucket=bucket, key="a/1", version_id=locked["VersionId"]).data == b"kept"
    s3.delete_object(Bucket=bucket, Key="a/1", VersionId=locked["VersionId"], BypassGovernanceRetention=True)


def test_watchers_see_each_deletion_and_a_lease_lets_go(store, bucket):
    lease = store.GrantLease(ttl_ms=600_000).lease
    for key in ("a/1", "a/2"):
        store.PutObject(object={"bucket": bucket, "key": key, "lease": lease})
    position = list(store.ListObjects(bucket=bucket))[-1].position
    store.DeletePrefix(bucket=bucket, prefix="a/")
    watch = store.Watch(buckets=[bucket], after=position)
    changes = (change for answer in watch for change in answer.changes)
    seen = [next(changes), next(changes)]
    watch.cancel()
    assert [(change.kind, change.key) for change in seen] == [(seen[0].OBJECT_DELETED, key) for key in ("a/1", "a/2")]
    assert seen[0].position.index == seen[1].position.index
    assert store.RevokeLease(lease=lease).count == 0
