"""Who may use a bucket besides its owner: policies, anonymous requests, public access blocks, CORS."""

import json
import signal
import socket
import struct

import pytest

from support.clients import error_of, raw
from support.server import USERS, freeze


def statement(bucket, effect="Allow", principal="*", action="s3:GetObject", path="/*", **more):
    return {"Effect": effect, "Principal": principal, "Action": action, "Resource": f"arn:aws:s3:::{bucket}{path}", **more}


def put_policy(client, bucket, *statements):
    client.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))


def denied(call):
    return error_of(call)[:2] == (403, "AccessDenied")


def test_a_public_prefix(server, s3, bucket):
    for key in ("public/k", "private/k"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"body")
    assert error_of(lambda: s3.get_bucket_policy(Bucket=bucket))[1] == "NoSuchBucketPolicy"
    listing = {"Condition": {"StringLike": {"s3:prefix": "public/*"}}}
    put_policy(s3, bucket, statement(bucket, path="/public/*"), statement(bucket, action="s3:ListBucket", path="", **listing))
    assert s3.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"]["IsPublic"]
    statuses = {
        (method, path): raw(server, method, f"/{bucket}{path}", sign=False).status
        for method, path in (
            ("GET", "/public/k"), ("HEAD", "/public/k"), ("GET", "?prefix=public/"), ("GET", "/private/k"), ("GET", ""), ("PUT", "/public/k"),
            ("DELETE", "/public/k"), ("GET", "/public/k?tagging"), ("GET", "/public/k?acl"), ("GET", "?policy"), ("DELETE", ""),
            ("GET", "?versions"), ("GET", "?uploads"), ("POST", "/public/k?uploads"), ("PUT", "?policy"),
        )
    }
    allowed = [request for request, status in statuses.items() if status == 200]
    assert allowed == [("GET", "/public/k"), ("HEAD", "/public/k"), ("GET", "?prefix=public/")], statuses
    assert {status for status in statuses.values()} == {200, 403}
    assert raw(server, "GET", f"/{bucket}/public/missing", sign=False).code == "NoSuchKey"
    s3.delete_bucket_policy(Bucket=bucket)
    assert raw(server, "GET", f"/{bucket}/public/k", sign=False).status == 403


def test_another_account_writes_below_its_prefix(s3, bob, bucket):
    s3.put_object(Bucket=bucket, Key="secret", Body=b"secret")
    bobs_id = bob.list_buckets()["Owner"]["ID"]
    put_policy(
        s3, bucket,
        statement(bucket, principal={"CanonicalUser": bobs_id}, action=["s3:PutObject", "s3:DeleteObject"], path="/bob/*"))
    bob.put_object(Bucket=bucket, Key="bob/small", Body=b"x")
    bob.put_object(Bucket=bucket, Key="bob/large", Body=b"x" * 300_000)
    owners = {item["Owner"]["ID"] for item in s3.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"]}
    assert owners == {s3.list_buckets()["Owner"]["ID"]}
    assert denied(lambda: bob.put_object(Bucket=bucket, Key="other", Body=b"x"))
    assert denied(lambda: bob.put_object(Bucket=bucket, Key="other", Body=b"x" * 300_000))
    assert denied(lambda: bob.get_object(Bucket=bucket, Key="bob/small"))
    assert denied(lambda: bob.copy_object(Bucket=bucket, Key="bob/copy", CopySource=f"{bucket}/secret"))
    reply = bob.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "bob/small"}, {"Key": "secret"}]})
    assert [item["Key"] for item in reply["Deleted"]] == ["bob/small"]
    assert [(item["Key"], item["Code"]) for item in reply["Errors"]] == [("secret", "AccessDenied")]


def test_an_owner_can_repair_a_policy_that_denies_everything(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    put_policy(s3, bucket, statement(bucket, "Deny", action="s3:*"), statement(bucket, "Deny", action="s3:*", path=""))
    assert denied(lambda: s3.get_object(Bucket=bucket, Key="k"))
    assert denied(lambda: s3.list_objects_v2(Bucket=bucket))
    s3.delete_bucket_policy(Bucket=bucket)
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"body"


def test_a_copy_takes_tags_along_only_with_the_right_to(s3, bob, bucket):
    s3.put_object(Bucket=bucket, Key="tagged", Body=b"body", Tagging="a=b")
    bobs_id = {"CanonicalUser": bob.list_buckets()["Owner"]["ID"]}
    put_policy(s3, bucket, statement(bucket, principal=bobs_id, action=["s3:GetObject", "s3:PutObject"]))
    copy = {"Bucket": bucket, "Key": "copy", "CopySource": f"{bucket}/tagged"}
    assert denied(lambda: bob.copy_object(**copy))
    bob.copy_object(**copy, TaggingDirective="REPLACE")
    assert s3.get_object_tagging(Bucket=bucket, Key="copy")["TagSet"] == []
    rights = ["s3:GetObject", "s3:PutObject", "s3:GetObjectTagging", "s3:PutObjectTagging"]
    put_policy(s3, bucket, statement(bucket, principal=bobs_id, action=rights))
    bob.copy_object(**copy)
    assert s3.get_object_tagging(Bucket=bucket, Key="copy")["TagSet"] == [{"Key": "a", "Value": "b"}]


def test_conditions_on_the_request(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    browsers = {"Condition": {"StringLike": {"aws:Referer": "https://example.com/*"}, "IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}
    put_policy(s3, bucket, statement(bucket, **browsers))
    for referer, status in (("https://example.com/page", 200), ("https://example.org/", 403), ("https://example.com/" + "x" * 2000, 403)):
        assert raw(server, "GET", f"/{bucket}/k", {"Referer": referer}, sign=False).status == status
    assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 403
    page = {"Referer": "https://example.com/"}
    assert raw(server, "GET", f"/{bucket}/k?response-content-type=text/html", page, sign=False).code == "InvalidRequest"


def test_a_reset_does_not_hide_the_address_from_a_policy(server, s3, bucket):
    here = {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
    writing = {"action": "s3:PutObject", "path": "/k"}
    put_policy(s3, bucket, statement(bucket, **writing), statement(bucket, "Deny", **writing, Condition=here))
    # The server accepts the connection only after the reset.
    freeze(server.process)
    try:
        with socket.create_connection(server.address) as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.sendall(f"PUT /{bucket}/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nx".encode())
    finally:
        server.process.send_signal(signal.SIGCONT)
    assert raw(server, "PUT", f"/{bucket}/k", sign=False).status == 403
    s3.put_object(Bucket=bucket, Key="later", Body=b"")
    assert [each["Key"] for each in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["later"]


def test_a_policy_that_is_none_is_refused(s3, bucket):
    good = statement(bucket)
    for change in (
        {"Action": "s3:Nothing"}, {"Effect": "Perhaps"}, {"Resource": "arn:aws:s3:::another/*"}, {"Principal": {"AWS": "nobody"}},
        {"Condition": {"StringSmells": {"s3:prefix": "x"}}}, {"Condition": {"StringEquals": {"s3:nothing": "x"}}},
        {"Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}}, {"Extra": 1},
    ):
        assert error_of(lambda: put_policy(s3, bucket, {**good, **change}))[:2] == (400, "MalformedPolicy"), change
    assert error_of(lambda: s3.put_bucket_policy(Bucket=bucket, Policy="{" * 10_000))[1] == "MalformedPolicy"
    assert error_of(lambda: s3.get_bucket_policy(Bucket=bucket))[1] == "NoSuchBucketPolicy"


def test_a_public_access_block(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    put_policy(s3, bucket, statement(bucket))
    block = {"BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": True, "RestrictPublicBuckets": True}
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)
    assert s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"] == block
    assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 403
    assert denied(lambda: put_policy(s3, bucket, statement(bucket)))
    s3.delete_public_access_block(Bucket=bucket)
    assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 200


def test_acls_are_the_owners(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body", ACL="bucket-owner-full-control")
    owner = s3.list_buckets()["Owner"]["ID"]
    for grants in (s3.get_bucket_acl(Bucket=bucket)["Grants"], s3.get_object_acl(Bucket=bucket, Key="k")["Grants"]):
        assert [(grant["Grantee"]["ID"], grant["Permission"]) for grant in grants] == [(owner, "FULL_CONTROL")]
    s3.put_bucket_acl(Bucket=bucket, ACL="private")
    for call in (
        lambda: s3.put_object(Bucket=bucket, Key="k", Body=b"", ACL="public-read"),
        lambda: s3.put_object_acl(Bucket=bucket, Key="k", ACL="public-read"),
        lambda: s3.put_bucket_acl(Bucket=bucket, ACL="authenticated-read"),
    ):
        assert error_of(call)[:2] == (400, "AccessControlListNotSupported")


def test_cors(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    origin = {"Origin": "https://www.example.com"}
    ask = {**origin, "Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "content-type, X-Amz-Date"}
    assert raw(server, "OPTIONS", f"/{bucket}/k", ask, sign=False).code == "AccessForbidden"
    rule = {
        "AllowedMethods": ["GET", "PUT"], "AllowedOrigins": ["https://*.example.com"], "AllowedHeaders": ["*"], "ExposeHeaders": ["ETag"],
        "MaxAgeSeconds": 60,
    }
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [rule]})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == [rule]
    reply = raw(server, "OPTIONS", f"/{bucket}/k", ask, sign=False)
    assert reply.status == 200 and reply.headers["access-control-allow-origin"] == origin["Origin"]
    assert reply.headers["access-control-allow-headers"] == "content-type, x-amz-date"
    assert raw(server, "OPTIONS", f"/{bucket}/k", {**ask, "Origin": "https://example.org"}, sign=False).status == 403
    # A page sees a refusal, too.
    for sign, status in ((True, 200), (False, 403)):
        reply = raw(server, "GET", f"/{bucket}/k", dict(origin), sign=sign)
        assert reply.status == status and reply.headers["access-control-allow-origin"] == origin["Origin"]
        assert "Origin" in reply.headers["vary"]
    assert "access-control-allow-origin" not in raw(server, "GET", f"/{bucket}/k", {"Origin": "https://example.org"}).headers
    # Only a policy looks at the address of the page.
    assert raw(server, "GET", f"/{bucket}/k", {"Referer": "https://www.example.com/" + "x" * 2000}).status == 200
    s3.delete_bucket_cors(Bucket=bucket)
    assert error_of(lambda: s3.get_bucket_cors(Bucket=bucket))[1] == "NoSuchCORSConfiguration"


@pytest.mark.parametrize("user", ["alice", "bob"])
def test_strangers_may_do_nothing(server, s3, bucket, user):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    assert user in USERS
    for method, path in (("GET", ""), ("GET", "/k"), ("PUT", "/k"), ("DELETE", "/k"), ("GET", "?acl"), ("PUT", "?policy"), ("DELETE", "")):
        reply = raw(server, method, f"/{bucket}{path}", user=user)
        assert (reply.status, reply.code) == (403, "AccessDenied"), (method, path, reply)
