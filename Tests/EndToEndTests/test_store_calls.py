"""End keys, empty prefixes, the ends of transactions, attributes of versioned objects, and ETags of 64 digits."""

import hashlib
import os

import pytest
import test_revisions
from support.rpc import Store, failure, messages
from test_grpc_access import TAGS, denied
from test_iam import allow
from test_revisions import INVALID, external, upload_part

store, target = test_revisions.store, test_revisions.target
grant, iam, user = test_revisions.grant, test_revisions.iam, test_revisions.user

LONG = hashlib.sha256(b"body").hexdigest()
FAILED = ("FAILED_PRECONDITION", "PreconditionFailed")


def puts(bucket, keys, data=b""):
    return [{"put": {"object": {"bucket": bucket, "key": key}, "data": data}} for key in keys]


def deletes(bucket, keys):
    return [{"delete": {"bucket": bucket, "key": key}} for key in keys]


def empty(bucket, prefix):
    return [{"check_empty": {"bucket": bucket, "prefix": prefix}}]


def retype(target, etag):
    return [{"set_attributes": {**target, "etag": etag, "attributes": {"content_type": "a/b"}}}]


def position(store, bucket):
    return list(store.ListObjects(bucket=bucket, limit=1))[-1].position


def with_request_id(address):
    store = Store(address)
    store.metadata.append(("x-rustfs-request-id", os.urandom(8).hex()))
    return store


def refusal(store, operations):
    return failure(lambda: store.Commit(operations=operations))


def test_the_features_are_announced(store):
    found = store.GetFeatures()
    assert found.transaction_ends and found.end_before and found.check_empty and found.versioned_set_attributes and found.long_etags


def test_a_listing_stops_before_its_end_key(store, bucket):
    keys = ["a", "a\0", "a\0b", "a/1", "a/2", "b", "b/1", "é"]
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    store.Commit(operations=puts(bucket, keys))
    past = {"index": position(store, bucket).index}
    for end in [*keys, "0", "a/", "a0", "ü"]:
        for prefix, after in [("", ""), ("a", ""), ("b", ""), ("", "a/1")]:
            asked = {"bucket": bucket, "prefix": prefix, "start_after": after, "end_before": end}
            expected = [key for key in keys if key.startswith(prefix) and after < key < end]
            assert [entry.key for page in store.ListObjects(**asked) for entry in page.objects] == expected
            assert [entry.key for page in store.ListObjectVersions(**asked) for entry in page.versions] == expected
        pages = store.ListObjects(bucket=bucket, delimiter="/", end_before=end, as_of=past)
        assert [name for page in pages for name in page.common_prefixes] == [name for name in ("a/", "b/") if name + "1" < end]


@pytest.mark.parametrize("is_versioned", [False, True])
def test_an_empty_prefix_guards_a_transaction(server, store, bucket, is_versioned):
    if is_versioned:
        store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    check = empty(bucket, "d/")
    store.Commit(operations=empty(bucket, "") + puts(bucket, ["d", "d/1", "d/2", "d0"]))
    assert refusal(store, check) == refusal(store, empty(bucket, "")) == (*FAILED, 0)
    assert refusal(store, deletes(bucket, ["d/1"]) + check) == (*FAILED, 1)
    assert store.GetObject(bucket=bucket, key="d/1").object.revision

    once, removal = with_request_id(server.grpc_address), deletes(bucket, ["d/1", "d/2"]) + check + deletes(bucket, ["d"])
    results = once.Commit(operations=removal).results
    assert [result.revision > 0 for result in results] == [True, True, False, True]
    assert once.Commit(operations=removal).results == results
    assert refusal(store, puts(bucket, ["d/3"]) + check) == (*FAILED, 1)
    store.Commit(operations=check * 16)
    assert refusal(store, check * 17)[::2] == ("INVALID_ARGUMENT", 16)
    assert refusal(store, empty(bucket, "x" * 1025))[::2] == ("INVALID_ARGUMENT", 0)


def test_the_checks_of_a_transaction_share_a_limit_on_delete_markers(store, bucket):
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    store.Commit(operations=deletes(bucket, map(str, range(1000))))
    store.Commit(operations=empty(bucket, "") * 10)
    assert refusal(store, empty(bucket, "") * 11)[::2] == ("INVALID_ARGUMENT", 10)


def test_a_prefix_is_checked_with_the_right_to_list_it(grant, bucket):
    lister = grant(
        allow("s3:ListBucket", bucket, Condition={"StringLike": {"s3:prefix": "open/*"}}), allow("s3:PutObject", f"{bucket}/*"),
        allow("s3:GetObject", f"{bucket}/*", Condition={"StringEquals": {"s3:ExistingObjectTag/scan": "clean"}}))
    lister.Commit(operations=empty(bucket, "open/") + puts(bucket, ["open/a"]))
    assert refusal(lister, empty(bucket, "open/")) == (*FAILED, 0)
    assert denied(lambda: lister.Commit(operations=empty(bucket, "")))
    assert denied(lambda: lister.Commit(operations=empty(bucket, "open")))


def test_a_watch_shows_where_transactions_end(store, bucket):
    def read(after, **options):
        """The keys up to the first message that is not within a transaction, and the positions before that."""
        keys, within = [], []
        for answer in store.Watch(buckets=[bucket], after=after, progress_interval_ms=3_600_000, **options):
            keys += [change.key for change in answer.changes]
            if not answer.mid_transaction:
                return keys, within
            within.append(answer.position)

    # A page of the feed has 1,000 changes, so it ends within the second transaction.
    start, first, second = position(store, bucket), ["a/0", "a/1"], ["a/2", *(f"b/{n}" for n in range(999))]
    for keys in (first, second):
        store.Commit(operations=puts(bucket, keys))
    keys, within = read(start)
    assert keys == first + second
    assert read(within[-1]) == (second[-2:], [])
    assert read(within[-1], prefixes=["a/"]) == ([], [])
    for with_bodies in (False, True):
        assert read(start, prefixes=["a/", "c/"], with_bodies=with_bodies) == ([*first, "a/2"], within[-1:])

    start, large = position(store, bucket), [f"c/{n}" for n in range(12)]
    store.Commit(operations=puts(bucket, large, bytes(128 << 10)))
    keys, within = read(start, with_bodies=True)
    assert keys == large and within


@pytest.mark.parametrize("size", [5, 200_000])
def test_new_attributes_make_a_version_with_the_same_body(store, s3, bucket, target, size):
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    body, named = os.urandom(size), {"Bucket": bucket, "Key": "k"}
    old = s3.put_object(**named, Body=body, ContentType="c/d", Tagging="scan=clean")
    assert refusal(store, retype(target, "0" * 32)) == (*FAILED, 0)
    new = store.Commit(operations=retype(target, old["ETag"].strip('"'))).results[0]
    assert s3.head_object(**named, VersionId=old["VersionId"])["ContentType"] == "c/d"
    store.DeleteObject(**target, version_id=old["VersionId"])
    found = s3.get_object(**named)
    assert (found["Body"].read(), found["ContentType"], found["VersionId"], found["TagCount"]) == (body, "a/b", new.version_id, 1)


def test_new_attributes_keep_the_past_the_lease_and_an_external_body(store, bucket, target):
    def released():
        return [body.description for body in store.ListReleasedBodies(bucket=bucket).bodies]

    store.PutObject(object=target, external=external(b"null"))
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    lease = store.GrantLease(ttl_ms=600_000).lease
    old = store.PutObject(object={**target, "lease": lease, "attributes": {"tags": TAGS}}, external=external(b"far"))
    past = {"index": position(store, bucket).index}
    new = store.Commit(operations=retype(target, old.etag)).results[0]
    assert store.GetObject(**target, as_of=past).object.attributes == messages.Attributes(tags=TAGS)
    store.SetBucketVersioning(bucket=bucket, versioning="SUSPENDED")
    assert [result.version_id for result in store.Commit(operations=retype(target, old.etag) * 2).results] == ["null"] * 2
    for version in (old, new):
        store.DeleteObject(**target, version_id=version.version_id)
    assert released() == [b"null"] and store.GetObject(**target).external == b"far"
    assert store.RevokeLease(lease=lease).count == 1
    assert released() == [b"null", b"far"]


def test_new_attributes_leave_the_lock_with_the_old_version(store, s3, bucket, target):
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    old, named = store.PutObject(object=target), {"Bucket": bucket, "Key": "k"}
    s3.put_object_legal_hold(**named, LegalHold={"Status": "ON"})
    new = store.Commit(operations=retype(target, old.etag)).results[0]
    for version, hold in [(old.version_id, "ON"), (new.version_id, None)]:
        found = s3.head_object(**named, VersionId=version)
        assert (found["ObjectLockMode"], found.get("ObjectLockLegalHoldStatus")) == ("GOVERNANCE", hold)
        s3.put_object_legal_hold(**named, VersionId=version, LegalHold={"Status": "OFF"})
        s3.delete_object(**named, VersionId=version, BypassGovernanceRetention=True)


def test_new_attributes_copy_a_bounded_amount(store, bucket, target):
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    old = store.PutObject(object=target, data=bytes(128 << 10))
    assert refusal(store, retype(target, old.etag) * 60)[::2] == ("INVALID_ARGUMENT", 56)
    assert store.GetObject(**target).object.version_id == old.version_id


@pytest.mark.parametrize("etag", [LONG, LONG + "-65535", LONG[:32] + "0" * 32])
def test_a_long_etag_is_shown_and_compared_in_full(server, store, s3, bucket, target, etag):
    start, once, named = position(store, bucket), with_request_id(server.grpc_address), {"Bucket": bucket, "Key": "k"}
    shown = [once.PutObject(object=target, external={"description": b"far", "size": 1, "etag": etag}) for _ in range(2)]
    shown += [
        store.Commit(operations=[*retype(target, etag), {"get": target}]).results[1].get.object, store.GetObject(**target).object,
        next(store.ListObjects(bucket=bucket)).objects[0], next(store.ListObjectVersions(bucket=bucket)).versions[0],
        next(store.Watch(buckets=[bucket], after=start)).changes[0],
    ]
    assert {entry.etag for entry in shown} == {etag}
    listed = s3.list_objects_v2(Bucket=bucket)["Contents"] + s3.list_object_versions(Bucket=bucket)["Versions"]
    assert {entry["ETag"] for entry in [*listed, s3.head_object(**named, IfMatch=etag)]} == {f'"{etag}"'}
    for other in (etag[:32] + etag[64:], etag[:63] + "f" + etag[64:]):
        assert refusal(store, retype(target, other)) == (*FAILED, 0)
        assert refusal(store, [{"delete": {**target, "conditions": {"if_match": [other]}}}]) == (*FAILED, 0)
        with pytest.raises(s3.exceptions.ClientError, match="412"):
            s3.head_object(**named, IfMatch=other)
    with pytest.raises(s3.exceptions.ClientError, match="InvalidObjectState"):
        s3.copy_object(**named, CopySource=named, MetadataDirective="REPLACE")
    assert store.RenameObject(**target, new_key="new", conditions={"if_match": [etag]}).etag == etag


@pytest.mark.parametrize("etag", [LONG[:63], LONG + "0", LONG[:32] + LONG[32:].upper(), LONG + "-0"])
def test_other_etags_are_refused(store, target, etag):
    assert failure(lambda: store.PutObject(object=target, external={"description": b"far", "etag": etag})) == INVALID


def test_parts_have_long_etags(store, target):
    upload = store.CreateMultipartUpload(**target).upload
    part = upload_part(store, upload, 1, {"description": b"far", "size": 1, "etag": LONG})
    assert store.ListParts(upload=upload).parts[0].etag == LONG
    assert failure(lambda: store.CompleteMultipartUpload(upload=upload, parts=[{"number": 1, "etag": LONG[:32]}]))[1] == "InvalidPart"
    assert store.CompleteMultipartUpload(upload=upload, parts=[part]).etag == hashlib.md5(bytes.fromhex(LONG)).hexdigest() + "-1"
    assert store.GetObject(**target).external_parts[0].etag == LONG
