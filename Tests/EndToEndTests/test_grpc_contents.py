"""Revisions, leases and bodies in the listings and watches of gRPC."""

import itertools

import pytest
import test_grpc_access
import test_iam
from support.rpc import Store, messages
from test_grpc import put
from test_grpc_access import TAGS, changes
from test_iam import allow

grant, iam, user = test_grpc_access.grant, test_iam.iam, test_iam.user
SMALL = 128 << 10


@pytest.fixture
def store(server):
    return Store(server.grpc_address)


def listed(store, bucket, **fields):
    return [entry for page in store.ListObjects(bucket=bucket, **fields) for entry in page.objects]


def watched(store, bucket, count, **fields):
    kinds = ["OBJECT_CREATED", "OBJECT_DELETED", "TAGS_CHANGED"]
    return list(itertools.islice(changes(store.Watch(buckets=[bucket], from_oldest=True, kinds=kinds, **fields)), count))


def bodies(entries):
    return [getattr(entry.content, entry.content.WhichOneof("body")) if entry.HasField("content") else None for entry in entries]


def test_revisions_and_leases(store, bucket):
    lease = store.GrantLease(ttl_ms=600_000).lease
    leased = store.PutObject(object={"bucket": bucket, "key": "a", "lease": lease}, data=b"a").revision
    plain = store.PutObject(**put(bucket, "b")).revision
    assert [(entry.revision, entry.lease) for entry in listed(store, bucket)] == [(leased, lease), (plain, 0)]
    assert [entry.revision for entry in next(store.ListObjectVersions(bucket=bucket)).versions] == [leased, plain]
    assert bodies(listed(store, bucket) + watched(store, bucket, 2)) == [None] * 4
    deleted = store.DeleteObject(bucket=bucket, key="b").revision
    store.RevokeLease(lease=lease)
    *others, ended = watched(store, bucket, 4)
    assert [(change.revision, change.lease_ended) for change in others] == [(leased, False), (plain, False), (deleted, False)]
    assert ended.lease_ended and ended.revision > deleted


def test_small_bodies_are_included_as_written(store, s3, bucket):
    store.PutObject(**put(bucket, "empty"))
    s3.put_object(Bucket=bucket, Key="encrypted", Body=b"secret", ServerSideEncryption="AES256")
    store.PutObject(object={"bucket": bucket, "key": "external"}, external={"description": b"there", "size": 1 << 30, "etag": "0" * 32})
    s3.put_object(Bucket=bucket, Key="large", Body=bytes(SMALL + 1))
    for entries in (listed(store, bucket, with_bodies=True), watched(store, bucket, 4, with_bodies=True)):
        assert bodies(entries) == [b"", b"secret", b"there", None]
        assert entries[2].content == messages.Content(external=b"there")


def test_a_change_never_has_the_body_of_a_later_one(store, bucket):
    for key, data in (("a", b"old"), ("a", b"new"), ("b", b"gone")):
        store.PutObject(**put(bucket, key, data))
    store.DeleteObject(bucket=bucket, key="b")
    store.SetObjectTags(bucket=bucket, key="a", tags=TAGS)
    assert bodies(watched(store, bucket, 5, with_bodies=True)) == [None, b"new", None, None, b"new"]
    # Without a filter, the change of tags is sure to follow, and only it has the body.
    unfiltered = (each for each in changes(store.Watch(buckets=[bucket], from_oldest=True, with_bodies=True)) if each.key)
    assert bodies(itertools.islice(unfiltered, 5)) == [None, None, None, None, b"new"]


def test_a_body_needs_the_right_to_get_that_version(store, grant, bucket):
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    for key, data, tags in (("closed", b"1", TAGS), ("open/a", b"2", TAGS), ("open/a", b"3", TAGS), ("open/b", b"4", [])):
        store.PutObject(**put(bucket, key, data, tags=tags))
    clean = {"StringEquals": {"s3:ExistingObjectTag/scan": "clean"}}
    reader = grant(allow("s3:ListBucket*", bucket), allow("s3:GetObject", f"{bucket}/open/*", Condition=clean))
    assert bodies(listed(reader, bucket, with_bodies=True)) == [None, b"3", None]
    told = watched(reader, bucket, 4, with_bodies=True)
    assert bodies(told) == [None, None, b"3", None]
    assert not any(change.tags for change in told)
    past = {"as_of": {"index": told[1].position.index}, "with_bodies": True}
    assert bodies(listed(reader, bucket, **past)) == [None, None]
    assert bodies(listed(store, bucket, **past)) == bodies(watched(store, bucket, 2, with_bodies=True)) == [b"1", b"2"]


def test_a_decision_for_the_prefix_shows_no_body_that_a_statement_excepts(store, grant, bucket):
    written = {"closed/a": b"1", "open/a": b"2", "open/b.key": b"3", "open/c": b"4" * 1025, "open/d": b"5" * 1024}
    for key, data in written.items():
        store.PutObject(**put(bucket, key, data))
    rights = [allow("s3:ListBucket", bucket), allow("s3:GetObject", f"{bucket}/open/*")]
    reader, (_, *readable) = grant(*rights), written.values()
    assert bodies(listed(reader, bucket, with_bodies=True)) == [None, *readable]
    assert bodies(listed(reader, bucket, prefix="open/", with_bodies=True)) == readable
    assert bodies(listed(reader, bucket, prefix="closed/", with_bodies=True)) == [None]
    reader = grant(*rights, allow("s3:GetObject", f"{bucket}/*.key", Effect="Deny"))
    assert bodies(listed(reader, bucket, prefix="open/", with_bodies=True)) == [b"2", None, *readable[2:]]


def test_many_bodies_come_in_messages_that_a_client_accepts_and_can_resume_from(store, bucket):
    written = [bytes([number]) * SMALL for number in range(34)]
    for number, data in enumerate(written):
        store.PutObject(**put(bucket, f"k{number:02}", data))
    store.PutObject(**put(bucket, "k03/below"))
    pages = list(store.ListObjects(bucket=bucket, delimiter="/", with_bodies=True))
    assert bodies(entry for page in pages for entry in page.objects) == written
    names = [name for page in pages for name in sorted([*page.common_prefixes, *(entry.key for entry in page.objects)])]
    assert names == sorted(names) and len(names) == 35
    asked = {"buckets": [bucket], "prefixes": ["k"], "with_bodies": True}
    first = next(page for page in store.Watch(from_oldest=True, **asked) if page.changes)
    rest = changes(store.Watch(after=first.position, **asked))
    assert bodies(itertools.islice(itertools.chain(first.changes, rest), 34)) == written


def test_watchers_at_different_paces_get_each_change_once(store, bucket):
    prefixes = ["few/", "many/", "last"] * 3
    watches = [store.Watch(buckets=[bucket], prefixes=[prefix], with_bodies=place < 3) for place, prefix in enumerate(prefixes)]
    for watch in watches:
        next(watch)
    batches = [[f"few/{number}", *(f"many/{number}/{part}" for part in range(number % 8))] for number in range(80)] + [["last"]]
    for batch in batches:
        store.Commit(operations=[{"put": put(bucket, key)} for key in batch])
    for prefix, watch in zip(prefixes, watches):
        expected = [key for batch in batches for key in batch if key.startswith(prefix)]
        assert [change.key for change in itertools.islice(changes(watch), len(expected))] == expected


def test_a_contender_gets_the_changes_that_were_collected_for_it(server, bucket):
    store = Store(server.grpc_address)
    watch = store.Watch(buckets=[bucket], contender_prefix="lock/mine", progress_interval_ms=600_000)
    next(watch)
    keys, seen = ["lock/a", "lock/b", "lock/mine", "lock/c", "lock/d"], []
    for key in keys:
        store.PutObject(object={"bucket": bucket, "key": key})
    while len(seen) < len(keys):
        answer = next(watch)
        seen += [change.key for change in answer.changes]
        assert answer.position.index >= answer.changes[-1].position.index
    watch.cancel()
    assert seen == keys
