"""gRPC, transactions and renaming allow and tell no more than the same keys get by plain S3."""

import itertools
import time

import grpc
import pytest

from support.clients import make_client, raw
from support.cluster import wait_until
from support.rpc import METHODS, Store, failure, messages
from test_grpc import put, store  # noqa: F401
from test_iam import allow, iam, policy, user  # noqa: F401
from test_rename import fill

DENIED = ("PERMISSION_DENIED", "AccessDenied")
TAGS = [messages.Tag(key="scan", value="clean")]
MOVING = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"]


@pytest.fixture
def grant(server, iam, user):
    """Replaces the rights of `user`, and returns its store."""

    def grant(*statements):
        iam.put_user_policy(UserName=user[0], PolicyName="p", PolicyDocument=policy(*statements))
        return Store(server.grpc_address, user[1])

    return grant


def denied(call):
    return failure(call)[:2] == DENIED


def changes(watch):
    return (change for answer in watch for change in answer.changes)


def rest_of(watch):
    """What a watch still tells, and how it fails."""
    told = []
    return told, failure(lambda: told.extend(changes(watch)))[:2]


def enable_lists(s3, bucket):
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})


@pytest.mark.parametrize(
    "prefix, allowed", [("closed/", set()), ("open/", {"GetObject", "DownloadObject", "ListObjects", "check", "check_empty", "get"})])
def test_a_key_for_one_prefix_calls_nothing_else(store, grant, bucket, prefix, allowed):
    reader = grant(
        allow("s3:GetObject", f"{bucket}/open/*"), allow("s3:ListBucket", bucket, Condition={"StringLike": {"s3:prefix": "open/*"}}))
    whole, folder, target = {"bucket": bucket}, {"bucket": bucket, "prefix": prefix}, {"bucket": bucket, "key": f"{prefix}a"}
    etag = store.PutObject(object=target, data=b"body").etag
    upload = store.CreateMultipartUpload(**target).upload
    head = messages.UploadPartRequest(target={"upload": upload, "number": 1})
    part = store.UploadPart(stream=iter([head])).part
    requests = {
        "CreateBucket": {"bucket": f"{bucket}-x"}, "DeleteBucket": whole, "GetBucket": whole, "ListBuckets": {},
        "SetBucketVersioning": {**whole, "versioning": "ENABLED"},
        "PutObject": {"object": target, "data": b"x"}, "UploadObject": {"stream": iter([messages.UploadObjectRequest(object=target)])},
        "GetObject": target, "DownloadObject": target, "DeleteObject": target, "SetObjectTags": {**target, "tags": TAGS},
        "RenameObject": {**target, "new_key": "open/b"}, "RenamePrefix": {**folder, "new_prefix": "other/"}, "DeletePrefix": folder,
        "ListObjects": folder, "ListObjectVersions": folder, "ListMultipartUploads": folder,
        "CreateMultipartUpload": target, "UploadPart": {"stream": iter([head])}, "ListParts": {"upload": upload},
        "CompleteMultipartUpload": {"upload": upload, "parts": [part]}, "AbortMultipartUpload": {"upload": upload},
        "Commit": {"operations": [{"delete": target}]}, "Watch": {"buckets": [bucket], "prefixes": [prefix]},
        "ListReleasedBodies": whole, "AcknowledgeReleasedBodies": {**whole, "ids": [1]},
    }
    operations = {
        "check": target, "put": requests["PutObject"], "delete": target, "set_tags": requests["SetObjectTags"],
        "set_attributes": {**target, "etag": etag}, "get": target, "check_empty": {**whole, "prefix": f"{prefix}b"},
    }
    for_everyone = {"GrantLease", "KeepAlive", "RevokeLease", "GetLease", "GetFeatures"}
    assert set(requests) == set(METHODS) - for_everyone and set(operations) == set(messages.Operation.DESCRIPTOR.fields_by_name)

    def call(name):
        if name in operations:
            return reader.Commit(operations=[{name: operations[name]}])
        answer = getattr(reader, name)(**requests[name])
        return next(answer) if METHODS[name].server_streaming else answer

    def state():
        return store.GetObject(**target), store.GetBucket(**whole), store.ListMultipartUploads(**whole)

    before = state()
    for name in (*requests, *operations):
        assert call(name) if name in allowed else denied(lambda: call(name)), name
    assert state() == before


# Watch


def test_a_watch_needs_the_right_to_each_prefix(grant, bucket):
    watcher = grant(allow("s3:ListBucketVersions", bucket, Condition={"StringLike": {"s3:prefix": "open/*"}}))
    next(watcher.Watch(buckets=[bucket], prefixes=["open/a", "open/b"]))
    for prefixes in (["open/", "closed/"], ["closed/", "open/"], ["open/", ""]):
        assert denied(lambda: next(watcher.Watch(buckets=[bucket], prefixes=prefixes)))


def test_a_watch_tells_nothing_of_another_bucket_of_the_name(server):
    alice, bob, name = Store(server.grpc_address, "alice"), Store(server.grpc_address, "bob"), "handed-on"

    def use(owner, key):
        owner.CreateBucket(bucket=name)
        owner.PutObject(**put(name, key))
        owner.DeleteObject(bucket=name, key=key)

    use(alice, "earlier")
    alice.DeleteBucket(bucket=name)
    use(bob, "own")
    watch = bob.Watch(buckets=[name], from_oldest=True)
    assert [change.key for change in itertools.islice(changes(watch), 3)] == ["", "own", "own"]
    bob.DeleteBucket(bucket=name)
    use(alice, "later")
    told, end = rest_of(watch)
    # That depends on whether the node looks before the name is taken again.
    assert end in (DENIED, ("NOT_FOUND", "NoSuchBucket"))
    assert {change.kind for change in told} <= {messages.Change.BUCKET_DELETED}
    alice.DeleteBucket(bucket=name)


def test_the_deletion_of_a_bucket_is_the_last_that_is_told(store):
    for _ in range(3):
        store.CreateBucket(bucket="short-lived")
        watch = store.Watch(buckets=["short-lived"])
        next(watch)
        store.DeleteBucket(bucket="short-lived")
        told, end = rest_of(watch)
        assert ([change.kind for change in told], end) == ([messages.Change.BUCKET_DELETED], ("NOT_FOUND", "NoSuchBucket"))


@pytest.mark.parametrize("revoked", ["key", "user's policy", "bucket's policy"])
def test_a_watch_tells_nothing_after_a_revocation(store, s3, iam, user, grant, bucket, revoked):
    right = allow("s3:ListBucketVersions", bucket)
    watch = grant(right).Watch(buckets=[bucket])
    next(watch)
    if revoked == "key":
        iam.delete_access_key(UserName=user[0], AccessKeyId=user[1][0])
    elif revoked == "user's policy":
        iam.delete_user_policy(UserName=user[0], PolicyName="p")
    else:
        arn = iam.get_user(UserName=user[0])["User"]["Arn"]
        s3.put_bucket_policy(Bucket=bucket, Policy=policy({**right, "Effect": "Deny", "Principal": {"AWS": arn}}))
    store.PutObject(**put(bucket, "secret"))
    assert rest_of(watch) == ([], ("UNAUTHENTICATED", "InvalidAccessKeyId") if revoked == "key" else DENIED)


@pytest.mark.parametrize(("revoked", "prefix"), [("user", ""), ("bucket", ""), ("bucket", "s"), ("nothing", "s")])
def test_deleting_a_bucket_does_not_undo_a_revocation(server, store, s3, iam, user, grant, revoked, prefix):
    name, filler = f"lagging-{prefix}-{revoked}", "s" * 1000
    store.CreateBucket(bucket=name)
    right = allow("s3:ListBucketVersions", name)
    watcher = grant(right)
    # The window stays small, so the watch lags while nobody reads it.
    watcher.channel = grpc.insecure_channel(server.grpc_address, [("grpc.http2.bdp_probe", 0)])
    watch = watcher.Watch(buckets=[name], prefixes=[prefix])
    next(watch)
    for _ in range(4):
        store.Commit(operations=[{"put": put(name, filler)}] * 500)
    store.PutObject(**put(name, "still allowed"))
    if revoked == "user":
        iam.delete_user_policy(UserName=user[0], PolicyName="p")
    elif revoked == "bucket":
        s3.put_bucket_policy(Bucket=name, Policy=policy({**right, "Effect": "Deny", "Principal": "*"}))
    store.PutObject(**put(name, "secret"))
    for key in (filler, "still allowed", "secret"):
        store.DeleteObject(bucket=name, key=key)
    store.DeleteBucket(bucket=name)
    told, end = rest_of(watch)
    assert sum(change.key == "secret" for change in told) == (2 if revoked == "nothing" else 0)
    if end != DENIED:
        assert end == ("NOT_FOUND", "NoSuchBucket")
        assert [change.key for change in told[:2001]] == [filler] * 2000 + ["still allowed"]


def test_a_lagging_watch_of_a_deleted_bucket_outlasts_harmless_settings(server, store, s3, grant):
    name, filler = "lagging-harmless", "s" * 1000
    store.CreateBucket(bucket=name)
    for _ in range(4):
        store.Commit(operations=[{"put": put(name, filler)}] * 500)
    # The watch is admitted after this policy has come and gone.
    right = allow("s3:ListBucketVersions", name)
    s3.put_bucket_policy(Bucket=name, Policy=policy({**right, "Effect": "Deny", "Principal": "*"}))
    s3.delete_bucket_policy(Bucket=name)
    watcher = grant(right)
    watcher.channel = grpc.insecure_channel(server.grpc_address, [("grpc.http2.bdp_probe", 0)])
    watch = watcher.Watch(buckets=[name], from_oldest=True)
    next(watch)
    s3.put_bucket_tagging(Bucket=name, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    s3.put_bucket_cors(Bucket=name, CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    store.SetBucketVersioning(bucket=name, versioning="SUSPENDED")
    store.DeleteObject(bucket=name, key=filler, version_id="null")
    store.DeleteBucket(bucket=name)
    told, end = rest_of(watch)
    assert [change.kind for change in told[-2:]] == [messages.Change.OBJECT_DELETED, messages.Change.BUCKET_DELETED]
    assert end == ("NOT_FOUND", "NoSuchBucket")


@pytest.mark.parametrize("with_bodies", [False, True])
def test_deleting_a_bucket_does_not_readmit_another_account(server, store, s3, with_bodies):
    name, filler = f"lagging-foreign-{int(with_bodies)}", "s" * 1000
    store.CreateBucket(bucket=name)
    s3.put_bucket_policy(Bucket=name, Policy=policy({**allow("s3:ListBucketVersions", name), "Principal": "*"}))
    alice = Store(server.grpc_address, "alice")
    alice.channel = grpc.insecure_channel(server.grpc_address, [("grpc.http2.bdp_probe", 0)])
    watch = alice.Watch(buckets=[name], prefixes=["s", "t"], with_bodies=with_bodies)
    next(watch)
    for _ in range(4):
        store.Commit(operations=[{"put": put(name, filler)}] * 500)
    s3.delete_bucket_policy(Bucket=name)
    store.PutObject(**put(name, "secret"))
    for key in (filler, "secret"):
        store.DeleteObject(bucket=name, key=key)
    store.DeleteBucket(bucket=name)
    # Owning the new bucket gives no right to the old one.
    Store(server.grpc_address, "alice").CreateBucket(bucket=name)
    end = failure(lambda: any(change.key == "secret" for change in changes(watch)))
    assert end[1] in ("AccessDenied", "NoSuchBucket", "HistoryChanged")
    alice.DeleteBucket(bucket=name)


def test_a_watch_ends_when_its_right_expires(grant, bucket):
    end = int(time.time()) + 3
    watcher = grant(allow("s3:ListBucketVersions", bucket, Condition={"NumericLessThan": {"aws:EpochTime": str(end)}}))
    # On a machine that stalls it is refused from the start, which ends the same way.
    watch = watcher.Watch(buckets=[bucket], timeout=30)
    assert rest_of(watch) == ([], DENIED)
    assert time.time() >= end - 1


# Renaming


def test_tags_and_storage_class_decide_where_an_object_may_go(server, s3, user, grant, bucket):
    s3.put_object(Bucket=bucket, Key="in/x", Tagging="scan=clean", StorageClass="REDUCED_REDUNDANCY")
    source, writing = allow("s3:*", bucket, f"{bucket}/in/*"), ["s3:PutObject", "s3:PutObjectTagging"]
    pretence = {"x-amz-rename-source": "in/x", "x-amz-tagging": "scan=pending", "x-amz-storage-class": "STANDARD"}

    def only(wanted):
        return allow(writing, f"{bucket}/out/*", Condition={"StringEqualsIfExists": wanted})

    for destination in (
        allow("s3:PutObject", f"{bucket}/out/*"), only({"s3:RequestObjectTag/scan": "pending"}), only({"s3:x-amz-storage-class": "STANDARD"}),
    ):
        mover = grant(source, destination)
        assert denied(lambda: mover.RenameObject(bucket=bucket, key="in/x", new_key="out/x"))
        assert denied(lambda: mover.RenamePrefix(bucket=bucket, prefix="in/", new_prefix="out/"))
        reply = raw(server, "PUT", f"/{bucket}/out/x?renameObject", pretence, access_key=user[1][0], secret_key=user[1][1])
        assert reply.code == "AccessDenied"
    mover = grant(source, only({"s3:RequestObjectTag/scan": "clean", "s3:x-amz-storage-class": "REDUCED_REDUNDANCY"}))
    mover.RenameObject(bucket=bucket, key="in/x", new_key="out/x")


def test_an_object_may_go_where_its_tag_is_demanded(store, grant, bucket):
    store.PutObject(**put(bucket, "in/x", tags=TAGS))
    mover = grant(
        allow("s3:*", bucket, f"{bucket}/in/*"),
        allow(["s3:PutObject", "s3:PutObjectTagging"], f"{bucket}/out/*", Condition={"StringEquals": {"s3:RequestObjectTag/scan": "clean"}}))
    # Its request is decided before the object is known, and names no tag (docs/reference/access.md).
    assert denied(lambda: mover.RenameObject(bucket=bucket, key="in/x", new_key="out/x"))
    assert mover.RenamePrefix(bucket=bucket, prefix="in/", new_prefix="out/").count == 1


def test_a_public_object_moves_only_for_those_who_may_publish(s3, grant, bucket):
    enable_lists(s3, bucket)
    s3.put_object(Bucket=bucket, Key="in/x", ACL="public-read")
    renames = (
        lambda: mover.RenameObject(bucket=bucket, key="in/x", new_key="out/x"),
        lambda: mover.RenamePrefix(bucket=bucket, prefix="in/", new_prefix="out/"))
    mover = grant(allow(MOVING, bucket, f"{bucket}/*"))
    assert all(map(denied, renames))
    grant(allow([*MOVING, "s3:PutObjectAcl"], bucket, f"{bucket}/*"))
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    assert all(map(denied, renames))
    s3.delete_public_access_block(Bucket=bucket)
    renames[0]()


def test_a_prefix_has_500_objects_where_policies_decide(store, s3, grant, bucket):
    mover = grant(allow(MOVING, bucket, f"{bucket}/*"))
    fill(store, bucket, [f"a/{number}" for number in range(500)] + ["b/more"])
    assert mover.RenamePrefix(bucket=bucket, prefix="a/", new_prefix="b/").count == 500
    assert failure(lambda: mover.RenamePrefix(bucket=bucket, prefix="b/", new_prefix="c/"))[0] == "INVALID_ARGUMENT"
    assert store.RenamePrefix(bucket=bucket, prefix="b/", new_prefix="c/").count == 501
    enable_lists(s3, bucket)
    assert failure(lambda: store.RenamePrefix(bucket=bucket, prefix="c/", new_prefix="d/"))[0] == "INVALID_ARGUMENT"


# What answers give away


def test_a_check_does_not_tell_a_stranger_what_is_missing(server, s3, bucket):
    enable_lists(s3, bucket)
    s3.put_object(Bucket=bucket, Key="hidden")
    stranger = Store(server.grpc_address, "bob")
    for key, conditions in itertools.product(("hidden", "missing"), ({}, {"if_absent": True}, {"if_match": ["*"]})):
        assert denied(lambda: stranger.Commit(operations=[{"check": {"bucket": bucket, "key": key, "conditions": conditions}}]))


@pytest.mark.parametrize("reason", ["another prefix", "a denied key", "a bucket policy", "tags", "a revision", "a deletion"])
def test_an_allowed_put_does_not_decide_for_the_rest_of_its_transaction(store, s3, grant, bucket, reason):
    statements = [allow("s3:PutObject", f"{bucket}/in/*" if reason == "another prefix" else f"{bucket}/*")]
    denial = allow("s3:PutObject", f"{bucket}/last", Effect="Deny")
    last = {"put": put(bucket, "last")}
    if reason == "a denied key":
        statements.append(denial)
    elif reason == "a bucket policy":
        s3.put_bucket_policy(Bucket=bucket, Policy=policy({**denial, "Principal": "*"}))
    elif reason == "tags":
        last = {"put": put(bucket, "last", tags=TAGS)}
    elif reason == "a revision":
        last["put"]["object"].conditions.if_revision = 0
    elif reason == "a deletion":
        last = {"delete": {"bucket": bucket, "key": "last"}}
    writer = grant(*statements)
    allowed = [{"put": put(bucket, f"in/{number}")} for number in range(3)]
    # By then the node has the bucket's policy at hand.
    assert len(writer.Commit(operations=allowed).results) == 3
    assert failure(lambda: writer.Commit(operations=[*allowed, last])) == (*DENIED, 3)
    assert failure(lambda: store.GetObject(bucket=bucket, key="last"))[1] == "NoSuchKey"


def test_tags_are_told_to_those_who_may_read_them(store, grant, bucket):
    reader = grant(allow(["s3:GetObject", "s3:ListBucketVersions"], bucket, f"{bucket}/*"), allow("s3:GetObjectTagging", f"{bucket}/open"))
    watch = reader.Watch(buckets=[bucket])
    next(watch)
    for key, expected in (("open", TAGS), ("closed", [])):
        store.PutObject(**put(bucket, key, b"x", tags=TAGS))
        target = {"bucket": bucket, "key": key}
        for answer in (reader.GetObject(**target), reader.GetObject(**target, without_body=True), next(reader.DownloadObject(**target))):
            assert list(answer.object.attributes.tags) == expected
        assert list(next(changes(watch)).tags) == expected
    watch.cancel()


def test_comparing_an_etag_is_reading(server, store, user, grant, bucket):
    etag = store.PutObject(**put(bucket, "pin", b"1234", tags=TAGS)).etag
    store.PutObject(**put(bucket, "in/x"))
    guesser = grant(allow(["s3:GetObjectTagging", "s3:PutObject"], f"{bucket}/*"), allow("s3:*", f"{bucket}/in/*"))
    target = {"bucket": bucket, "key": "pin"}

    def rename(guess):
        headers = {"x-amz-rename-source": "in/x", "if-none-match": guess}
        return raw(server, "PUT", f"/{bucket}/pin?renameObject", headers, access_key=user[1][0], secret_key=user[1][1]).code

    guesser.Commit(operations=[{"check": {**target, "tags": TAGS}}])
    assert rename("*") == "PreconditionFailed"
    for guess in (etag, "0" * 32):
        assert denied(lambda: guesser.Commit(operations=[{"check": {**target, "tags": TAGS, "conditions": {"if_match": [guess]}}}]))
        assert denied(lambda: guesser.Commit(operations=[{"set_attributes": {**target, "etag": guess}}]))
        assert rename(guess) == "AccessDenied"


def test_the_log_has_refusals_and_changes_of_access(own_server):
    def wait_for_line(*texts):
        wait_until(lambda: any(all(text in line for text in texts) for _, line in own_server.lines), 20, own_server.log_tail)

    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="audited")
    s3.put_object(Bucket="audited", Key="k")
    assert denied(lambda: Store(own_server.grpc_address, "bob").GetBucket(bucket="audited"))
    wait_for_line("gRPC access denied", "BOBACCESSKEY", "GetBucket", "127.0.0.1")
    failure(Store(own_server.grpc_address, ("rustfsadmin", "guessed")).ListBuckets)
    wait_for_line("gRPC authentication refused", "rustfsadmin", "127.0.0.1")
    assert "guessed" not in own_server.log_tail()
    assert 'rustfs_metadata_grpc_calls_total{status="unauthenticated"} 1' in own_server.admin("/metrics")[1]
    for method, arguments in {
        "put_bucket_policy": {"Policy": policy(allow("s3:GetObject", "audited/*", Principal="*"))}, "delete_bucket_policy": {},
        "put_bucket_ownership_controls": {"OwnershipControls": {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}},
        "put_bucket_acl": {"ACL": "private"}, "put_object_acl": {"Key": "k", "ACL": "private"}, "delete_bucket_ownership_controls": {},
        "put_public_access_block": {"PublicAccessBlockConfiguration": {"BlockPublicAcls": True}}, "delete_public_access_block": {},
        "put_bucket_cors": {"CORSConfiguration": {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}},
        "delete_bucket_cors": {},
    }.items():
        getattr(s3, method)(Bucket="audited", **arguments)
        wait_for_line("S3 access changed", s3.meta.method_to_api_mapping[method], "rustfsadmin", "/audited")


def test_a_renaming_neither_shows_tags_nor_passes_a_rule_for_lists(s3, grant, bucket):
    enable_lists(s3, bucket)
    s3.put_object(Bucket=bucket, Key="in/tagged", Tagging="scan=clean")
    s3.put_object(Bucket=bucket, Key="in/public", ACL="public-read")
    s3.put_object(Bucket=bucket, Key="in/plain")
    rule = allow("s3:PutObject", f"{bucket}/out/*", Condition={"StringEquals": {"s3:x-amz-acl": "public-read"}})
    mover = grant(allow(MOVING, bucket, f"{bucket}/in/*"), allow("s3:*", f"{bucket}/out/*"), {**rule, "Effect": "Deny"})
    for key in ("in/tagged", "in/public"):
        assert denied(lambda: mover.RenameObject(bucket=bucket, key=key, new_key="out/x"))
    mover.RenameObject(bucket=bucket, key="in/plain", new_key="out/x")


def test_new_attributes_need_the_right_to_read_that_object(store, grant, bucket):
    etag = store.PutObject(**put(bucket, "tagged", tags=TAGS)).etag
    store.PutObject(**put(bucket, "plain"))
    rule = allow("s3:GetObject", f"{bucket}/*", Condition={"StringEquals": {"s3:ExistingObjectTag/scan": "clean"}})
    writer = grant(allow("s3:*", bucket, f"{bucket}/*"), {**rule, "Effect": "Deny"})
    writer.Commit(operations=[{"set_attributes": {"bucket": bucket, "key": "plain", "etag": etag}}])
    assert denied(lambda: writer.Commit(operations=[{"set_attributes": {"bucket": bucket, "key": "tagged", "etag": etag}}]))


def test_a_watch_does_not_go_on_in_a_bucket_that_was_made_anew(store, bucket):
    store.PutObject(**put(bucket, "k"))
    position = list(store.ListObjects(bucket=bucket))[-1].position
    store.DeleteObject(bucket=bucket, key="k")
    store.DeleteBucket(bucket=bucket)
    store.CreateBucket(bucket=bucket)
    assert rest_of(store.Watch(after=position, buckets=[bucket])) == ([], ("OUT_OF_RANGE", "HistoryChanged"))


def test_tags_of_versions_need_the_action_for_versions(store, grant, bucket):
    store.SetBucketVersioning(bucket=bucket, versioning=messages.Bucket.ENABLED)
    store.PutObject(**put(bucket, "k", tags=TAGS))
    for action, tags in (("s3:GetObjectTagging", []), ("s3:GetObjectVersionTagging", TAGS)):
        watch = grant(allow(["s3:ListBucketVersions", action], bucket, f"{bucket}/*")).Watch(buckets=[bucket], prefixes=["k"], from_oldest=True)
        assert list(next(changes(watch)).tags) == tags
        watch.cancel()
