"""Objects and prefixes get other names: RenameObject of S3, and both calls of gRPC."""

import concurrent.futures
import datetime
import json
import os
import threading
import types

import pytest

from support.clients import error_of, make_client, raw
from support.rpc import Store, failure, messages
from support.server import USERS
from test_access_control_lists import owned  # noqa: F401
from test_grpc import external, put
from test_iam import allow, denied, iam, policy, user  # noqa: F401

FAILED = (412, "PreconditionFailed")
DAY = datetime.timedelta(days=1)


@pytest.fixture(scope="module")
def store(server):
    return Store(server.grpc_address)


def keys(s3, bucket):
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def body(s3, bucket, key, **options):
    return s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()


def multipart(s3, bucket, key):
    content = os.urandom(5 << 20) + b"end"
    upload = s3.create_multipart_upload(Bucket=bucket, Key=key, Metadata={"a": "b"})["UploadId"]
    parts = []
    for number, part in enumerate((content[: 5 << 20], content[5 << 20 :]), 1):
        etag = s3.upload_part(Bucket=bucket, Key=key, UploadId=upload, PartNumber=number, Body=part)["ETag"]
        parts.append({"PartNumber": number, "ETag": etag})
    s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload, MultipartUpload={"Parts": parts})
    return content


@pytest.mark.parametrize("size", [0, 1000, 300_000, None])
def test_an_object_keeps_all_but_its_key(s3, bucket, size):
    old, new = "a folder/ü+%2F", "new/ключ"
    if size is None:
        content = multipart(s3, bucket, old)
    else:
        content = os.urandom(size)
        s3.put_object(Bucket=bucket, Key=old, Body=content, Metadata={"a": "b"}, ContentType="a/b", ChecksumAlgorithm="SHA256")
    s3.put_object_tagging(Bucket=bucket, Key=old, Tagging={"TagSet": [{"Key": "t", "Value": "1"}]})
    before = s3.head_object(Bucket=bucket, Key=old, ChecksumMode="ENABLED")
    source = "a%20folder/%C3%BC%2B%252F"
    s3.rename_object(Bucket=bucket, Key=new, RenameSource=source)
    after = s3.head_object(Bucket=bucket, Key=new, ChecksumMode="ENABLED")
    del before["ResponseMetadata"], after["ResponseMetadata"]
    assert before == after and body(s3, bucket, new) == content and keys(s3, bucket) == [new]
    assert s3.get_object_tagging(Bucket=bucket, Key=new)["TagSet"] == [{"Key": "t", "Value": "1"}]
    assert error_of(lambda: s3.get_object(Bucket=bucket, Key=old))[:2] == (404, "NoSuchKey")


def test_sources_and_destinations_without_an_answer(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"a")

    def refusal(**options):
        return error_of(lambda: s3.rename_object(**{"Bucket": bucket, "Key": "b", "RenameSource": "a", **options}))[:2]

    assert refusal(RenameSource="missing") == (404, "NoSuchKey")
    assert refusal(RenameSource=f"another-{bucket}/a") == (404, "NoSuchKey")
    assert refusal(Key="a") == (400, "InvalidArgument")
    assert refusal(Key="k" * 1025) == (400, "KeyTooLongError")
    assert refusal(RenameSource="%zz") == refusal(ClientToken="a b") == (400, "InvalidArgument")
    assert refusal(Bucket=f"no-{bucket}") == (404, "NoSuchBucket")
    assert raw(server, "PUT", f"/{bucket}/b?renameObject").code == "InvalidArgument"
    assert keys(s3, bucket) == ["a"]
    # AWS documents a key, and a key behind its bucket. A key that is there is meant.
    s3.rename_object(Bucket=bucket, Key="b", RenameSource=f"{bucket}/a")
    s3.rename_object(Bucket=bucket, Key="c", RenameSource=f"/{bucket}/b")
    s3.put_object(Bucket=bucket, Key=f"{bucket}/c", Body=b"literally")
    s3.rename_object(Bucket=bucket, Key="d", RenameSource=f"{bucket}/c")
    assert (keys(s3, bucket), body(s3, bucket, "d")) == (["c", "d"], b"literally")


def test_conditions(s3, bucket):
    etag = s3.put_object(Bucket=bucket, Key="a", Body=b"a")["ETag"]
    other = s3.put_object(Bucket=bucket, Key="b", Body=b"b")["ETag"]
    written = s3.head_object(Bucket=bucket, Key="b")["LastModified"]

    def renames(key="b", **conditions):
        error = error_of(lambda: s3.rename_object(Bucket=bucket, Key=key, RenameSource="a", **conditions))[:2]
        assert error == FAILED
        return keys(s3, bucket) != ["a", "b"]

    for conditions in (
        {"DestinationIfNoneMatch": "*"}, {"DestinationIfMatch": etag}, {"DestinationIfModifiedSince": written},
        {"DestinationIfUnmodifiedSince": written - DAY}, {"SourceIfMatch": other}, {"SourceIfNoneMatch": etag},
        {"SourceIfNoneMatch": "*"}, {"SourceIfModifiedSince": written + DAY}, {"SourceIfUnmodifiedSince": written - DAY},
    ):
        assert not renames(**conditions), conditions
    # What is not there matches nothing, and was not modified.
    assert not renames("c", DestinationIfMatch="*") and not renames("c", DestinationIfModifiedSince=written - DAY)
    s3.rename_object(
        Bucket=bucket, Key="b", RenameSource="a", DestinationIfMatch=other, DestinationIfUnmodifiedSince=written + DAY, SourceIfMatch=etag,
        SourceIfModifiedSince=written - DAY)
    s3.rename_object(Bucket=bucket, Key="c", RenameSource="b", DestinationIfUnmodifiedSince=written, SourceIfNoneMatch=other)
    assert (keys(s3, bucket), body(s3, bucket, "c")) == (["c"], b"a")


def test_a_request_that_comes_again(s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"a")
    request = {"Bucket": bucket, "Key": "b", "RenameSource": "a", "ClientToken": "t" * 64, "DestinationIfNoneMatch": "*"}
    for _ in range(3):
        s3.rename_object(**request)
    assert keys(s3, bucket) == ["b"]
    with pytest.raises(s3.exceptions.IdempotencyParameterMismatch):
        s3.rename_object(**{**request, "RenameSource": "other"})
    s3.put_object(Bucket=bucket, Key="b", Body=b"new")
    assert error_of(lambda: s3.rename_object(**request))[:2] == (404, "NoSuchKey")


def test_versions_stay_where_they_were(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    versions = [s3.put_object(Bucket=bucket, Key="a", Body=content)["VersionId"] for content in (b"1", bytes(200_000))]
    index = s3.head_object(Bucket=bucket, Key="a")["ResponseMetadata"]["HTTPHeaders"].get("x-rustfs-applied-index")
    made = s3.rename_object(Bucket=bucket, Key="b", RenameSource="a")["ResponseMetadata"]["HTTPHeaders"]["x-amz-version-id"]
    assert keys(s3, bucket) == ["b"] and (index is None or int(index) > 0)
    listed = s3.list_object_versions(Bucket=bucket)
    assert [(each["Key"], each["VersionId"]) for each in listed["Versions"]] == [("a", versions[1]), ("a", versions[0]), ("b", made)]
    assert [(each["Key"], each["IsLatest"]) for each in listed["DeleteMarkers"]] == [("a", True)]
    # Both versions have the same bytes, each for as long as it is there.
    s3.delete_object(Bucket=bucket, Key="a", VersionId=versions[1])
    assert body(s3, bucket, "b") == bytes(200_000) and body(s3, bucket, "a", VersionId=versions[0]) == b"1"
    s3.delete_object(Bucket=bucket, Key="a", VersionId=listed["DeleteMarkers"][0]["VersionId"])
    assert body(s3, bucket, "a") == b"1"
    s3.rename_object(Bucket=bucket, Key="a", RenameSource="b")
    assert (keys(s3, bucket), body(s3, bucket, "a")) == (["a"], bytes(200_000))


def test_who_may_rename(server, s3, iam, user, bucket):  # noqa: F811
    name, credentials = user
    for key in ("in/a", "out/a"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"body")
    caller, rpc = make_client(server, credentials), Store(server.grpc_address, credentials)

    def rename(source="in/a", key="in/b"):
        return lambda: caller.rename_object(Bucket=bucket, Key=key, RenameSource=source)

    every = ["s3:GetObject", "s3:DeleteObject", "s3:PutObject"]
    for missing in every:
        actions = [action for action in every if action != missing]
        rights = policy(allow(actions, f"{bucket}/in/*"), allow("s3:ListBucket", bucket))
        iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=rights)
        assert denied(rename()), missing
        prefix = {"bucket": bucket, "prefix": "in/", "new_prefix": "in2/"}
        assert failure(lambda: rpc.RenamePrefix(**prefix))[:2] == ("PERMISSION_DENIED", "AccessDenied")
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(allow(every, f"{bucket}/in/*")))
    assert denied(rename("out/a")) and denied(rename(key="out/b"))
    assert denied(lambda: caller.rename_object(Bucket=bucket, Key="in/b", RenameSource="in/missing"))
    rename()()
    assert keys(s3, bucket) == ["in/b", "out/a"]
    # A bucket's policy can allow and forbid it, too.
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(
        {**allow("s3:DeleteObject", f"{bucket}/in/b", Principal="*"), "Effect": "Deny"}))
    assert denied(rename("in/b", "in/c")) and denied(lambda: s3.rename_object(Bucket=bucket, Key="c", RenameSource="in/b"))
    s3.delete_bucket_policy(Bucket=bucket)


def test_an_object_of_somebody_else(server, s3, bob, owned):  # noqa: F811
    root, other = s3.list_buckets()["Owner"]["ID"], bob.list_buckets()["Owner"]["ID"]
    s3.put_bucket_acl(Bucket=owned, GrantFullControl=f'id="{root}"', GrantWrite=f'id="{other}"')
    s3.put_object(Bucket=owned, Key="private", Body=b"body")
    s3.put_object(Bucket=owned, Key="open", Body=b"body", ACL="public-read")
    assert denied(lambda: bob.rename_object(Bucket=owned, Key="mine", RenameSource="private"))
    # The object takes its list along, and Bob may not give it one yet.
    assert denied(lambda: bob.rename_object(Bucket=owned, Key="mine", RenameSource="open"))
    everyone = 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'
    s3.put_object_acl(Bucket=owned, Key="open", GrantRead=everyone, GrantWriteACP=f'id="{other}"')
    bob.rename_object(Bucket=owned, Key="mine", RenameSource="open")
    listed = s3.get_object_acl(Bucket=owned, Key="mine")
    # It does not become theirs, and who could read it can do so still.
    assert listed["Owner"]["ID"] == root and len(listed["Grants"]) == 3
    assert raw(server, "GET", f"/{owned}/mine", sign=False).body == b"body"
    bob.put_object(Bucket=owned, Key="bobs", Body=b"bob's")
    assert denied(lambda: s3.rename_object(Bucket=owned, Key="ours", RenameSource="bobs"))
    assert keys(s3, owned) == ["bobs", "mine", "private"]


def test_by_grpc(store, s3, bucket):
    first = store.PutObject(**put(bucket, f"{bucket}/a", b"1", content_type="a/b"))
    request = external(bucket, "far", b"elsewhere")
    store.PutObject(object=request.object, external=request.external)
    store.RenameObject(bucket=bucket, key="far", new_key="farther")
    assert store.GetObject(bucket=bucket, key="farther").external == b"elsewhere"
    refused = ("FAILED_PRECONDITION", "PreconditionFailed", None)
    for conditions in (
        {"new_key_conditions": messages.Conditions(if_absent=True)}, {"conditions": messages.Conditions(if_match=["0" * 32])},
        {"new_key_conditions": messages.Conditions(if_match=[first.etag])},
    ):
        assert failure(lambda: store.RenameObject(bucket=bucket, key=f"{bucket}/a", new_key="farther", **conditions)) == refused
    # Here a key is what it says.
    assert failure(lambda: store.RenameObject(bucket=bucket, key="a", new_key="b")) == ("NOT_FOUND", "NoSuchKey", None)
    assert failure(lambda: store.RenameObject(bucket=bucket, key=f"{bucket}/farther", new_key="b")) == ("NOT_FOUND", "NoSuchKey", None)
    renamed = store.RenameObject(bucket=bucket, key=f"{bucket}/a", new_key="b", conditions=messages.Conditions(if_match=[first.etag]))
    assert (renamed.etag, renamed.version_id) == (first.etag, "null")
    found = store.GetObject(bucket=bucket, key="b")
    assert (found.data, found.object.attributes.content_type, keys(s3, bucket)) == (b"1", "a/b", ["b", "farther"])


def fill(store, bucket, names, size=1):
    for start in range(0, len(names), 500):
        store.Commit(operations=[
            messages.Operation(put=messages.PutObjectRequest(**put(bucket, name, b"x" * size))) for name in names[start : start + 500]])


def test_a_prefix_moves_as_a_whole_or_not_at_all(store, s3, bucket):
    names = [f"old/{number:04}" for number in range(1000)]
    fill(store, bucket, names + ["older", "new/0500"])

    def rename(prefix="old/", new_prefix="new/", **options):
        return lambda: store.RenamePrefix(bucket=bucket, prefix=prefix, new_prefix=new_prefix, **options)

    def listed():
        return [each.key for page in store.ListObjects(bucket=bucket) for each in page.objects]

    before = listed()
    assert failure(rename(if_absent=True)) == ("FAILED_PRECONDITION", "PreconditionFailed", None)
    for invalid in (rename(""), rename(new_prefix="old/er/"), rename("old", "ol"), rename(new_prefix="n" * 1024)):
        assert failure(invalid)[0] == "INVALID_ARGUMENT"
    assert listed() == before
    assert rename()().count == 1000
    assert listed() == [name.replace("old", "new") for name in names] + ["older"]
    assert rename()().count == 0
    fill(store, bucket, ["new/more"])
    error = pytest.raises(Exception, rename("new/", "old/")).value
    assert 'The prefix "new/" has more than the 1000 objects' in error.details()
    for half in range(2):
        fill(store, bucket, [f"big/{half}{number}" for number in range(35)], 120_000)
    assert "8400000 bytes" in pytest.raises(Exception, rename("big/", "old/")).value.details()


def test_nobody_sees_both_names_or_none(own_cluster):
    """Readers of all nodes, while an object and a prefix go back and forth."""
    cluster = own_cluster()
    cluster.start()
    clients = [make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}"), USERS["root"]) for node in cluster.nodes]
    stores = [Store(node.grpc_address) for node in cluster.nodes]
    clients[0].create_bucket(Bucket="moving")
    clients[0].put_object(Bucket="moving", Key="a/0", Body=bytes(200_000))
    fill(stores[0], "moving", [f"a/{number}" for number in range(1, 10)])
    done = threading.Event()

    def look(s3):
        seen = set()
        while not done.is_set() or len(seen) < 2:
            found = keys(s3, "moving")
            assert found in ([f"a/{number}" for number in range(10)], [f"b/{number}" for number in range(10)])
            seen.add(found[0])
        return seen

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        looking = [pool.submit(look, s3) for s3 in clients]
        try:
            for step in range(40):
                old, new = ("a/", "b/") if step % 2 == 0 else ("b/", "a/")
                assert stores[step % 3].RenamePrefix(bucket="moving", prefix=old, new_prefix=new, if_absent=True).count == 10
        finally:
            done.set()
        assert all(each.result() == {"a/0", "b/0"} for each in looking)
    for step, s3 in enumerate(clients * 2):
        s3.rename_object(Bucket="moving", Key=f"x{step}", RenameSource=f"x{step - 1}" if step else "a/0")
    assert all(body(s3, "moving", "x5") == bytes(200_000) for s3 in clients)


def test_the_longest_key_can_follow_the_name_of_its_bucket(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k" * 1024, Body=b"")
    s3.rename_object(Bucket=bucket, Key="short", RenameSource=f"/{bucket}/{'k' * 1024}")
    assert keys(s3, bucket) == ["short"]


def test_a_policy_against_overwrites_allows_conditional_renames(store, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a/k", Body=b"text")
    condition = {"Null": {"s3:if-none-match": "true"}, "Bool": {"s3:ObjectCreationOperation": "true"}}
    rule = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*", "Condition": condition}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [rule]}))
    assert denied(lambda: s3.rename_object(Bucket=bucket, RenameSource="a/k", Key="b/k"))
    # These conditions hold for an object that exists, so they prevent no overwrite.
    assert denied(lambda: s3.put_object(Bucket=bucket, Key="a/k", IfNoneMatch="0" * 32))
    assert denied(lambda: s3.rename_object(Bucket=bucket, RenameSource="a/k", Key="b/k", DestinationIfNoneMatch="0" * 32))
    dated = {"DestinationIfNoneMatch": ",", "DestinationIfUnmodifiedSince": "2098-01-01"}
    assert denied(lambda: s3.rename_object(Bucket=bucket, RenameSource="a/k", Key="b/k", **dated))
    s3.rename_object(Bucket=bucket, RenameSource="a/k", Key="b/k", DestinationIfNoneMatch="*")
    assert failure(lambda: store.RenameObject(bucket=bucket, key="b/k", new_key="c/k"))[1] == "AccessDenied"
    store.RenameObject(bucket=bucket, key="b/k", new_key="c/k", new_key_conditions={"if_absent": True})
    assert failure(lambda: store.RenamePrefix(bucket=bucket, prefix="c/", new_prefix="d/"))[1] == "AccessDenied"
    store.RenamePrefix(bucket=bucket, prefix="c/", new_prefix="d/", if_absent=True)
    assert keys(s3, bucket) == ["d/k"]
