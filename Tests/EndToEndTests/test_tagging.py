"""Tags of objects and of buckets."""

import concurrent.futures
import json
import types
import xml.etree.ElementTree

import pytest

from support.clients import error_of, make_client, make_user, raw
from test_multipart import complete


def tag_set(tags):
    return {"TagSet": [{"Key": key, "Value": value} for key, value in tags.items()]}


def tags_of(s3, bucket, key, **options):
    return {tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(Bucket=bucket, Key=key, **options)["TagSet"]}


TAGS = {"plain": "value", "ünicode 語": "ß + - = . _ : / @", "empty": ""}


def test_tags_change_nothing_else(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body", Metadata={"m": "1"})
    before = s3.head_object(Bucket=bucket, Key="k")
    assert tags_of(s3, bucket, "k") == {} and "TagCount" not in before
    s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(TAGS))
    assert tags_of(s3, bucket, "k") == TAGS
    got = s3.get_object(Bucket=bucket, Key="k")
    assert got["TagCount"] == 3 and got["Body"].read() == b"body"
    after = s3.head_object(Bucket=bucket, Key="k")
    assert after.pop("TagCount") == 3
    for reply in (before, after):
        reply.pop("ResponseMetadata")
    assert after == before
    s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set({"other": "1"}))
    assert tags_of(s3, bucket, "k") == {"other": "1"}
    s3.delete_object_tagging(Bucket=bucket, Key="k")
    assert tags_of(s3, bucket, "k") == {}
    for call in (
        lambda: s3.get_object_tagging(Bucket=bucket, Key="absent"), lambda: s3.delete_object_tagging(Bucket=bucket, Key="absent"),
        lambda: s3.put_object_tagging(Bucket=bucket, Key="absent", Tagging=tag_set(TAGS)),
    ):
        assert error_of(call)[:2] == (404, "NoSuchKey")


def test_tags_in_headers(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x" * 200_000, Tagging="a=1&b+b=%C3%BC")
    assert tags_of(s3, bucket, "k") == {"a": "1", "b b": "ü"}
    source = {"Bucket": bucket, "Key": "k"}
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=source)
    assert tags_of(s3, bucket, "copy") == {"a": "1", "b b": "ü"}
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=source, TaggingDirective="REPLACE", Tagging="c=3")
    assert tags_of(s3, bucket, "copy") == {"c": "3"}
    s3.copy_object(Bucket=bucket, Key="k", CopySource=source, MetadataDirective="REPLACE", Metadata={"m": "1"})
    assert tags_of(s3, bucket, "k") == {"a": "1", "b b": "ü"}
    upload = s3.create_multipart_upload(Bucket=bucket, Key="parts", Tagging="m=p")["UploadId"]
    part = s3.upload_part(Bucket=bucket, Key="parts", UploadId=upload, PartNumber=1, Body=b"x")
    complete(s3, bucket, "parts", upload, [{"PartNumber": 1, "ETag": part["ETag"]}])
    assert tags_of(s3, bucket, "parts") == {"m": "p"}
    s3.put_object(Bucket=bucket, Key="k", Body=b"y")
    assert tags_of(s3, bucket, "k") == {}


def test_versions_have_their_own(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    old = s3.put_object(Bucket=bucket, Key="k", Body=b"1", Tagging="v=1")["VersionId"]
    new = s3.put_object(Bucket=bucket, Key="k", Body=b"2", Tagging="v=2")["VersionId"]
    reply = s3.put_object_tagging(Bucket=bucket, Key="k", VersionId=old, Tagging=tag_set({"v": "changed"}))
    assert reply["VersionId"] == old
    assert tags_of(s3, bucket, "k") == {"v": "2"} and tags_of(s3, bucket, "k", VersionId=old) == {"v": "changed"}
    assert s3.delete_object_tagging(Bucket=bucket, Key="k")["VersionId"] == new
    assert [entry["VersionId"] for entry in s3.list_object_versions(Bucket=bucket)["Versions"]] == [new, old]
    marker = s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    assert error_of(lambda: s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set({})))[0] == 404
    assert error_of(lambda: s3.get_object_tagging(Bucket=bucket, Key="k", VersionId=marker))[0] == 405
    assert tags_of(s3, bucket, "k", VersionId=old) == {"v": "changed"}
    s3.delete_object(Bucket=bucket, Key="k", VersionId=old)
    assert error_of(lambda: s3.get_object_tagging(Bucket=bucket, Key="k", VersionId=old))[:2] == (404, "NoSuchVersion")


@pytest.mark.parametrize(
    "tags", [{"k" * 129: ""}, {"k": "v" * 257}, {"aws:k": "v"}, {"k": "a,b"}, {str(n): "" for n in range(11)}], ids=str
)
def test_tags_that_cannot_be(s3, bucket, tags):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x", Tagging="before=1")
    assert error_of(lambda: s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(tags)))[:2] == (400, "InvalidTag")
    assert tags_of(s3, bucket, "k") == {"before": "1"}


def test_documents_that_are_none(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    for body in (b"", b"<Tagging>a</Tagging>", b"<x/>", b"<Tagging><TagSet><Tag><Key>a</Key></Tag></TagSet></Tagging>", b"garbage"):
        for path in (f"/{bucket}/k?tagging", f"/{bucket}?tagging"):
            reply = raw(server, "PUT", path, body=body)
            assert (reply.status, reply.code) == (400, "MalformedXML")
    reply = raw(server, "PUT", f"/{bucket}/k", {"x-amz-tagging": "a=1&a=2"}, b"y")
    assert (reply.status, reply.code) == (400, "InvalidArgument")


def test_tags_outlive_the_process(own_server):
    from support.clients import make_client

    own_server.start()
    s3 = make_client(own_server)
    s3.create_bucket(Bucket="outlive")
    s3.put_object(Bucket="outlive", Key="k", Body=b"x")
    s3.put_object_tagging(Bucket="outlive", Key="k", Tagging=tag_set(TAGS))
    s3.put_bucket_tagging(Bucket="outlive", Tagging=tag_set(TAGS))
    own_server.restart()
    s3 = make_client(own_server)
    assert tags_of(s3, "outlive", "k") == TAGS
    assert {tag["Key"]: tag["Value"] for tag in s3.get_bucket_tagging(Bucket="outlive")["TagSet"]} == TAGS


# Buckets


def test_bucket_tags(s3, alice, bucket):
    assert error_of(lambda: s3.get_bucket_tagging(Bucket=bucket))[:2] == (404, "NoSuchTagSet")
    for tags in (TAGS, {str(number): "x" * 256 for number in range(50)}, {"a": "1"}):
        s3.put_bucket_tagging(Bucket=bucket, Tagging=tag_set(tags))
        assert {tag["Key"]: tag["Value"] for tag in s3.get_bucket_tagging(Bucket=bucket)["TagSet"]} == tags
    too_many = tag_set({str(number): "" for number in range(51)})
    assert error_of(lambda: s3.put_bucket_tagging(Bucket=bucket, Tagging=too_many))[:2] == (400, "InvalidTag")
    assert error_of(lambda: alice.get_bucket_tagging(Bucket=bucket))[:2] == (403, "AccessDenied")
    assert error_of(lambda: alice.put_bucket_tagging(Bucket=bucket, Tagging=tag_set({})))[:2] == (403, "AccessDenied")
    for _ in range(2):
        s3.delete_bucket_tagging(Bucket=bucket)
        assert error_of(lambda: s3.get_bucket_tagging(Bucket=bucket))[:2] == (404, "NoSuchTagSet")
    assert error_of(lambda: s3.get_bucket_tagging(Bucket="no-such-bucket-here"))[:2] == (404, "NoSuchBucket")


def test_a_bucket_made_anew_has_no_tags(s3):
    s3.create_bucket(Bucket="made-anew")
    s3.put_bucket_tagging(Bucket="made-anew", Tagging=tag_set({"a": "1"}))
    s3.delete_bucket(Bucket="made-anew")
    s3.create_bucket(Bucket="made-anew")
    assert error_of(lambda: s3.get_bucket_tagging(Bucket="made-anew"))[:2] == (404, "NoSuchTagSet")
    s3.delete_bucket(Bucket="made-anew")


def bucket_tags(s3, bucket):
    return {tag["Key"]: tag["Value"] for tag in s3.get_bucket_tagging(Bucket=bucket)["TagSet"]}


def create_tagged(s3, bucket, tags):
    return s3.create_bucket(Bucket=bucket, CreateBucketConfiguration={"Tags": tag_set(tags)["TagSet"]})


def test_a_bucket_is_created_with_its_tags(s3, alice, bucket):
    name = f"{bucket}-tagged"
    for wrong in ({"aws:a": "1"}, {str(number): "" for number in range(51)}):
        assert error_of(lambda: create_tagged(s3, name, wrong))[:2] == (400, "InvalidTag")
        assert error_of(lambda: s3.head_bucket(Bucket=name))[0] == 404
    largest = {f"{number:02}" + "語" * 126: "語" * 255 + "é" for number in range(50)}
    for _ in range(2):
        create_tagged(s3, name, largest)
        assert bucket_tags(s3, name) == largest
    assert error_of(lambda: create_tagged(s3, name, TAGS))[:2] == (409, "BucketAlreadyOwnedByYou")
    assert error_of(lambda: create_tagged(alice, name, TAGS))[:2] == (409, "BucketAlreadyExists")
    s3.create_bucket(Bucket=name)
    assert bucket_tags(s3, name) == largest
    s3.delete_bucket(Bucket=name)
    # This is how a request finds the bucket when it is repeated after a failure between its two writes.
    create_tagged(s3, bucket, TAGS)
    assert bucket_tags(s3, bucket) == TAGS


def test_tags_at_creation_need_their_own_right(server, s3, bucket):
    name = f"{bucket}-tagged"
    plain = make_client(server, make_user(server, f"{bucket}-plain", {"Action": ["s3:CreateBucket", "s3:PutBucketTagging"]}))
    status, _, response = error_of(lambda: create_tagged(plain, name, TAGS))
    assert status == 403 and "is not authorized to perform: s3:TagResource" in response["Error"]["Message"]
    assert error_of(lambda: s3.head_bucket(Bucket=name))[0] == 404
    tagger = make_client(server, make_user(server, f"{bucket}-tagger", {"Action": ["s3:CreateBucket", "s3:TagResource"]}))
    create_tagged(tagger, name, TAGS)
    assert bucket_tags(s3, name) == TAGS
    s3.delete_bucket(Bucket=name)
    # CreateBucket is no way around the policy of a bucket that exists.
    denial = {"Effect": "Deny", "Principal": "*", "Action": "s3:TagResource", "Resource": f"arn:aws:s3:::{bucket}"}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [denial]}))
    assert error_of(lambda: create_tagged(tagger, bucket, TAGS))[:2] == (403, "AccessDenied")
    assert error_of(lambda: s3.get_bucket_tagging(Bucket=bucket))[1] == "NoSuchTagSet"


class Control:
    """The tags of a bucket through S3 Control. The server is the client's proxy, too: the host name begins with the account id."""

    def __init__(self, server, bucket, user="root"):
        account = make_client(server, user, "sts").get_caller_identity()["Account"]
        self.client = make_client(server, user, "s3control", proxies={"http": server.s3_url})
        self.resource = {"AccountId": account, "ResourceArn": f"arn:aws:s3:::{bucket}"}

    def tags(self, **other):
        return {tag["Key"]: tag["Value"] for tag in self.client.list_tags_for_resource(**{**self.resource, **other})["Tags"]}

    def tag(self, tags):
        self.client.tag_resource(**self.resource, Tags=tag_set(tags)["TagSet"])

    def untag(self, *keys):
        self.client.untag_resource(**self.resource, TagKeys=keys)


def test_s3_control_changes_single_tags(server, s3, bucket):
    control = Control(server, bucket)
    assert control.tags() == {}
    control.tag({"a": "1", "b +/=": "2"})
    control.tag({"a": "", "c": "3"})
    assert control.tags() == bucket_tags(s3, bucket) == {"a": "", "b +/=": "2", "c": "3"}
    control.untag("b +/=", "c", "missing")
    assert control.tags() == {"a": ""}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: control.tag({str(number): ""}), range(49)))
    assert len(control.tags()) == 50
    assert error_of(lambda: control.tag({"one more": ""}))[:2] == (400, "InvalidTag")
    control.untag(*control.tags())
    assert error_of(lambda: s3.get_bucket_tagging(Bucket=bucket))[1] == "NoSuchTagSet"


def test_tags_that_are_added_through_several_nodes_at_once_all_stay(own_cluster):
    cluster = own_cluster()
    cluster.start()
    servers = [types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}") for node in cluster.nodes]
    make_client(servers[0]).create_bucket(Bucket="tagged")
    controls = [Control(server, "tagged") for server in servers]
    controls[0].tag({"first": ""})
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        list(pool.map(lambda number: controls[number % 3].tag({str(number): ""}), range(45)))
    assert set(controls[1].tags()) == {"first", *map(str, range(45))}


def test_what_s3_control_refuses(server, bucket):
    control = Control(server, bucket)
    assert error_of(lambda: control.tags(AccountId="1" * 12))[:2] == (403, "AccessDenied")
    assert error_of(lambda: control.tags(ResourceArn="arn:aws:s3:::no-such-bucket-here"))[:2] == (404, "NoSuchBucket")
    assert error_of(Control(server, bucket, "alice").tags)[:2] == (403, "AccessDenied")
    headers = {"x-amz-account-id": control.resource["AccountId"]}
    for method, arn, refusal in [
        ("GET", f"arn:aws:s3:::{bucket}/key", "InvalidRequest"), ("DELETE", "", "InvalidRequest"),
        ("PUT", f"arn:aws:s3:::{bucket}", "MethodNotAllowed"), ("POST", f"arn:aws:s3:::{bucket}", "MalformedXML"),
        ("DELETE", f"arn:aws:s3:::{bucket}", "InvalidArgument"),
    ]:
        document = xml.etree.ElementTree.fromstring(raw(server, method, f"/v20180820/tags/{arn}", headers).body)
        assert (document.tag, document.findtext("Error/Code")) == ("ErrorResponse", refusal)
    for action in ("ListTagsForResource", "TagResource", "UntagResource"):
        user = Control(server, bucket, make_user(server, f"{bucket}-{action}", {"Action": f"s3:{action}"}))
        calls = {"ListTagsForResource": user.tags, "TagResource": lambda: user.tag(TAGS), "UntagResource": lambda: user.untag("a")}
        calls.pop(action)()
        assert [error_of(call)[:2] for call in calls.values()] == [(403, "AccessDenied")] * 2
