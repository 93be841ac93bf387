"""Access control lists of buckets that have them, and what conditions can ask about objects and headers."""

import json

import pytest
import requests

from support.clients import error_of, make_client, raw
from support.server import Server, write_configuration

PUBLIC = "http://acs.amazonaws.com/groups/global/AllUsers"


def denied(call):
    return error_of(call)[:2] == (403, "AccessDenied")


def grants(reply):
    return {(grant["Grantee"].get("ID", grant["Grantee"].get("URI")), grant["Permission"]) for grant in reply["Grants"]}


@pytest.fixture
def owned(s3, bucket):
    """A bucket whose objects belong to who writes them."""
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    rules = s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]["Rules"]
    assert rules == [{"ObjectOwnership": "ObjectWriter"}]
    return bucket


@pytest.fixture(scope="module")
def ids(s3, bob):
    return [client.list_buckets()["Owner"]["ID"] for client in (s3, bob)]


def test_an_object_for_everyone(server, s3, owned, ids):
    root, _ = ids
    s3.put_object(Bucket=owned, Key="k", Body=b"body", ACL="public-read")
    s3.put_object(Bucket=owned, Key="large", Body=b"x" * 300_000, ACL="public-read")
    s3.put_object(Bucket=owned, Key="private", Body=b"body")
    statuses = {
        (method, path): raw(server, method, f"/{owned}{path}", sign=False).status
        for method, path in (
            ("GET", "/k"), ("HEAD", "/k"), ("GET", "/large"), ("GET", "/private"), ("HEAD", "/private"), ("GET", "/missing"), ("GET", ""),
            ("PUT", "/k"), ("DELETE", "/k"), ("GET", "/k?acl"), ("GET", "/k?tagging"), ("GET", "?acl"))
    }
    assert [request for request, status in statuses.items() if status == 200] == [("GET", "/k"), ("HEAD", "/k"), ("GET", "/large")]
    assert {status for status in statuses.values()} == {200, 403}
    assert grants(s3.get_object_acl(Bucket=owned, Key="k")) == {(root, "FULL_CONTROL"), (PUBLIC, "READ")}
    # A new object, a copy and a completed upload have the list of their own request.
    s3.copy_object(Bucket=owned, Key="copy", CopySource=f"{owned}/k")
    assert raw(server, "GET", f"/{owned}/copy", sign=False).status == 403
    upload = s3.create_multipart_upload(Bucket=owned, Key="parts", ACL="public-read")["UploadId"]
    tag = s3.upload_part(Bucket=owned, Key="parts", UploadId=upload, PartNumber=1, Body=b"part")["ETag"]
    parts = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
    s3.complete_multipart_upload(Bucket=owned, Key="parts", UploadId=upload, MultipartUpload=parts)
    assert raw(server, "GET", f"/{owned}/parts", sign=False).body == b"part"
    s3.put_object_acl(Bucket=owned, Key="k", ACL="private")
    assert raw(server, "GET", f"/{owned}/k", sign=False).status == 403
    s3.put_object_acl(Bucket=owned, Key="private", ACL="authenticated-read")
    assert raw(server, "GET", f"/{owned}/private", sign=False).status == 403
    assert raw(server, "GET", f"/{owned}/private", user="bob").status == 200


def test_an_object_of_somebody_else(server, s3, bob, owned, ids):
    root, bobs = ids
    assert denied(lambda: bob.put_object(Bucket=owned, Key="k", Body=b"bob's"))
    s3.put_bucket_acl(Bucket=owned, GrantWrite=f'id="{bobs}"')
    assert grants(s3.get_bucket_acl(Bucket=owned)) == {(root, "FULL_CONTROL"), (bobs, "WRITE")}
    bob.put_object(Bucket=owned, Key="k", Body=b"bob's")
    assert {item["Owner"]["ID"] for item in s3.list_objects_v2(Bucket=owned, FetchOwner=True)["Contents"]} == {bobs}
    # It is bob's alone, but the bucket's owner can give it away to nobody, and delete it.
    assert bob.get_object(Bucket=owned, Key="k")["Body"].read() == b"bob's"
    assert denied(lambda: s3.get_object(Bucket=owned, Key="k"))
    assert denied(lambda: s3.put_object_acl(Bucket=owned, Key="k", ACL="public-read"))
    assert denied(lambda: s3.copy_object(Bucket=owned, Key="stolen", CopySource=f"{owned}/k"))
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{owned}/*"}]}))
    assert raw(server, "GET", f"/{owned}/k", sign=False).status == 403
    s3.delete_bucket_policy(Bucket=owned)
    assert denied(lambda: bob.list_objects_v2(Bucket=owned))
    bob.put_object_acl(Bucket=owned, Key="k", ACL="bucket-owner-read")
    assert s3.get_object(Bucket=owned, Key="k")["Body"].read() == b"bob's"
    assert denied(lambda: s3.get_object_acl(Bucket=owned, Key="k"))
    bob.put_object_acl(Bucket=owned, Key="k", ACL="bucket-owner-full-control")
    assert grants(s3.get_object_acl(Bucket=owned, Key="k")) == {(bobs, "FULL_CONTROL"), (root, "FULL_CONTROL")}
    s3.put_object_acl(Bucket=owned, Key="k", GrantRead=f'uri="{PUBLIC}"')
    assert raw(server, "GET", f"/{owned}/k", sign=False).body == b"bob's"
    # Once the bucket's owner owns everything, the lists mean nothing any more.
    s3.put_bucket_acl(Bucket=owned, ACL="private")
    s3.put_bucket_ownership_controls(Bucket=owned, OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
    assert raw(server, "GET", f"/{owned}/k", sign=False).status == 403
    assert grants(s3.get_object_acl(Bucket=owned, Key="k")) == {(root, "FULL_CONTROL")}
    s3.delete_object(Bucket=owned, Key="k")


def test_writers_can_hand_objects_over(s3, bob, bucket, ids):
    root, bobs = ids
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerPreferred"}]})
    s3.put_bucket_acl(Bucket=bucket, GrantWrite=f"id={bobs}")
    bob.put_object(Bucket=bucket, Key="handed", Body=b"", ACL="bucket-owner-full-control")
    bob.put_object(Bucket=bucket, Key="kept", Body=b"")
    listed = s3.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"]
    assert {item["Key"]: item["Owner"]["ID"] for item in listed} == {"handed": root, "kept": bobs}
    assert denied(lambda: bob.get_object(Bucket=bucket, Key="handed"))


def test_a_bucket_for_everyone(server, s3, owned):
    s3.put_bucket_acl(Bucket=owned, ACL="public-read-write")
    assert raw(server, "PUT", f"/{owned}/k", body=b"anybody's", sign=False).status == 200
    assert s3.get_object(Bucket=owned, Key="k")["Body"].read() == b"anybody's"
    assert raw(server, "GET", f"/{owned}", sign=False).status == 200
    assert raw(server, "GET", f"/{owned}/k", sign=False).status == 403
    assert raw(server, "PUT", f"/{owned}/k", {"x-amz-acl": "public-read"}, body=b"", sign=False).status == 200
    block = {"BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": False, "RestrictPublicBuckets": False}
    s3.put_public_access_block(Bucket=owned, PublicAccessBlockConfiguration=block)
    assert raw(server, "GET", f"/{owned}", sign=False).status == 403
    for call in (
        lambda: s3.put_bucket_acl(Bucket=owned, ACL="public-read"), lambda: s3.put_object(Bucket=owned, Key="k", ACL="public-read"),
        lambda: s3.put_object_acl(Bucket=owned, Key="k", ACL="authenticated-read"),
    ):
        assert denied(call)
    s3.delete_public_access_block(Bucket=owned)
    assert raw(server, "DELETE", f"/{owned}/k", sign=False).status == 204


def test_to_write_is_not_to_open(server, s3, bob, owned, ids):
    """A policy that lets another account write does not let it publish."""
    policy = {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"CanonicalUser": ids[1]}, "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{owned}/*"}]}
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps(policy))
    assert denied(lambda: bob.put_object(Bucket=owned, Key="k", Body=b"", ACL="public-read"))
    policy["Statement"][0]["Action"] = ["s3:PutObject", "s3:PutObjectAcl"]
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps(policy))
    bob.put_object(Bucket=owned, Key="k", Body=b"open", ACL="public-read")
    assert raw(server, "GET", f"/{owned}/k", sign=False).body == b"open"
    # A public policy under a block admits nobody from outside, whatever a list says.
    policy["Statement"].append({"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{owned}"})
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps(policy))
    block = {"BlockPublicAcls": False, "IgnorePublicAcls": False, "BlockPublicPolicy": False, "RestrictPublicBuckets": True}
    s3.put_public_access_block(Bucket=owned, PublicAccessBlockConfiguration=block)
    assert raw(server, "GET", f"/{owned}/k", sign=False).status == 403
    assert denied(lambda: bob.put_object(Bucket=owned, Key="k", Body=b""))


def test_lists_that_are_none(server, s3, owned, ids):
    owner = {"Owner": {"ID": ids[0]}}
    for arguments, code in (
        ({"ACL": "anyone"}, "InvalidArgument"), ({"ACL": "log-delivery-write"}, "NotImplemented"),
        ({"GrantRead": "id=nobody"}, "InvalidArgument"), ({"GrantRead": "nobody"}, "InvalidArgument"),
        ({"GrantRead": "uri=http://example.com/"}, "InvalidArgument"),
        ({"GrantRead": "emailAddress=a@example.com"}, "UnresolvableGrantByEmailAddress"),
        ({"GrantWrite": 'uri="http://acs.amazonaws.com/groups/s3/LogDelivery"'}, "NotImplemented"),
        ({"ACL": "private", "GrantRead": f"id={ids[1]}"}, "InvalidRequest"),
        ({"AccessControlPolicy": {**owner, "Grants": [{"Grantee": {"Type": "CanonicalUser", "ID": "nobody"}, "Permission": "READ"}]}},
         "InvalidArgument"),
        ({"AccessControlPolicy": {**owner, "Grants": [{"Grantee": {"Type": "Group", "URI": PUBLIC}, "Permission": "ALL"}]}},
         "MalformedACLError"),
        ({"AccessControlPolicy": {"Owner": {"ID": ids[1]}, "Grants": []}}, "AccessDenied"),
    ):
        assert error_of(lambda: s3.put_bucket_acl(Bucket=owned, **arguments))[1] == code, arguments
    s3.put_bucket_acl(Bucket=owned, ACL="public-read")
    enforced = {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}
    refusal = (400, "InvalidBucketAclWithObjectOwnership")
    assert error_of(lambda: s3.put_bucket_ownership_controls(Bucket=owned, OwnershipControls=enforced))[:2] == refusal
    assert error_of(lambda: s3.create_bucket(Bucket=f"{owned}-b", ACL="public-read"))[:2] == refusal


def test_new_buckets_can_have_lists(workspace):
    configuration = write_configuration(workspace / "lists.yaml", "  object_ownership: ObjectWriter\n")
    server = Server(workspace / "lists", configuration=configuration)
    server.start()
    try:
        s3 = make_client(server)
        s3.create_bucket(Bucket="everyones", ACL="public-read")
        s3.put_object(Bucket="everyones", Key="k", Body=b"body", ACL="public-read")
        assert raw(server, "GET", "/everyones", sign=False).status == 200
        assert raw(server, "GET", "/everyones/k", sign=False).body == b"body"
        s3.create_bucket(Bucket="owners", ObjectOwnership="BucketOwnerEnforced")
        assert error_of(lambda: s3.put_object(Bucket="owners", Key="k", ACL="public-read"))[1] == "AccessControlListNotSupported"
    finally:
        server.stop()


def test_conditions_on_objects_and_headers(server, s3, bob, bucket, ids):
    def allow(action, condition, path="/*", effect="Allow"):
        return {
            "Effect": effect, "Principal": {"CanonicalUser": ids[1]}, "Action": action, "Resource": f"arn:aws:s3:::{bucket}{path}",
            "Condition": condition}

    def policy(*statements):
        s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))

    s3.put_object(Bucket=bucket, Key="open", Body=b"body", Tagging="class=open")
    s3.put_object(Bucket=bucket, Key="secret", Body=b"body", Tagging="class=secret")
    policy(
        allow(["s3:GetObject", "s3:GetObjectTagging", "s3:PutObjectTagging"], {"StringEquals": {"s3:ExistingObjectTag/class": "open"}}),
        allow("s3:PutObjectTagging", {"StringEquals": {"s3:RequestObjectTag/class": "secret"}}, effect="Deny"),
        allow("s3:PutObject", {"StringEquals": {"s3:x-amz-copy-source": f"{bucket}/open"}}, "/copies/*"),
        allow("s3:PutObject", {}, "/once/*"),
        allow("s3:PutObject", {"Null": {"s3:if-none-match": "true"}, "Bool": {"s3:ObjectCreationOperation": "true"}}, "/once/*", "Deny"),
    )
    assert bob.get_object(Bucket=bucket, Key="open")["Body"].read() == b"body"
    assert bob.get_object_tagging(Bucket=bucket, Key="open")["TagSet"]
    for call in (
        lambda: bob.get_object(Bucket=bucket, Key="secret"), lambda: bob.get_object_tagging(Bucket=bucket, Key="secret"),
        lambda: bob.get_object(Bucket=bucket, Key="missing"),
        lambda: bob.put_object_tagging(Bucket=bucket, Key="open", Tagging={"TagSet": [{"Key": "class", "Value": "secret"}]}),
        lambda: bob.put_object_tagging(Bucket=bucket, Key="secret", Tagging={"TagSet": [{"Key": "class", "Value": "open"}]}),
        lambda: bob.put_object(Bucket=bucket, Key="copies/k", Body=b""), lambda: bob.put_object(Bucket=bucket, Key="once/k", Body=b""),
        lambda: bob.copy_object(Bucket=bucket, Key="copies/k", CopySource=f"{bucket}/secret", TaggingDirective="REPLACE"),
    ):
        assert denied(call)
    for action in ("s3:PutObject", ["s3:DeleteObject", "s3:PutObject"]):
        useless = allow(action, {"StringEquals": {"s3:ExistingObjectTag/keep": "yes"}}, effect="Deny")
        assert error_of(lambda: policy(useless))[1] == "MalformedPolicy"
    bob.copy_object(Bucket=bucket, Key="copies/k", CopySource=f"{bucket}/open", TaggingDirective="REPLACE")
    bob.put_object(Bucket=bucket, Key="once/k", Body=b"", IfNoneMatch="*")
    bob.create_multipart_upload(Bucket=bucket, Key="once/parts")
    bob.put_object_tagging(Bucket=bucket, Key="open", Tagging={"TagSet": [{"Key": "class", "Value": "closed"}]})
    assert denied(lambda: bob.get_object(Bucket=bucket, Key="open"))


def test_the_public_access_block_of_an_account(server, s3, bucket):
    # The client of S3's Control API puts the account before the host, which is an address here.
    account = make_client(server, service="sts", signature_version="v4").get_caller_identity()["Account"]

    def control(method, *flags, account=account):
        body = "".join(f"<{flag}>true</{flag}>" for flag in flags)
        body = f"<PublicAccessBlockConfiguration>{body}</PublicAccessBlockConfiguration>".encode() if flags else b""
        return raw(server, method, "/v20180820/configuration/publicAccessBlock", {"x-amz-account-id": account}, body)

    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    policy = json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}]})
    s3.put_bucket_policy(Bucket=bucket, Policy=policy)
    assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 200
    assert control("GET").code == "NoSuchPublicAccessBlockConfiguration"
    try:
        assert control("PUT", "BlockPublicPolicy", "RestrictPublicBuckets").status == 201
        assert control("GET").body.count(b"true") == 2
        assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 403
        assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"body"
        assert denied(lambda: s3.put_bucket_policy(Bucket=bucket, Policy=policy))
        assert control("GET", account="111122223333").code == "AccessDenied"
        assert control("PUT", "BlockPublicAcls").status == 201
        public = {"Bucket": f"{bucket}-public", "ACL": "public-read", "ObjectOwnership": "ObjectWriter"}
        assert denied(lambda: s3.create_bucket(**public))
    finally:
        assert control("DELETE").status == 204
    assert raw(server, "GET", f"/{bucket}/k", sign=False).status == 200


def test_a_bucket_without_ownership_controls_has_lists(server, s3, bucket):
    def controls():
        return s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]

    enforced = {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}
    assert controls() == enforced
    for _ in range(2):
        s3.delete_bucket_ownership_controls(Bucket=bucket)
        assert error_of(controls)[:2] == (404, "OwnershipControlsNotFoundError")
        s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
        assert raw(server, "GET", f"/{bucket}", sign=False).status == 200
    s3.put_bucket_acl(Bucket=bucket, ACL="private")
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=enforced)
    assert controls() == enforced
    assert error_of(lambda: s3.put_bucket_acl(Bucket=bucket, ACL="public-read"))[1] == "AccessControlListNotSupported"


def test_whom_a_list_lets_write_may_give_the_new_object_a_list(server, s3, bob, owned, ids):
    def post():
        return requests.post(f"{server.s3_url}/{owned}", data={"key": "form", "acl": "public-read"}, files={"file": b"open"}, timeout=60)

    s3.put_bucket_acl(Bucket=owned, GrantWriteACP=f"id={ids[1]}")
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{owned}/*"}
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    assert post().status_code == 403
    assert denied(lambda: bob.put_object(Bucket=owned, Key="put", ACL="public-read"))
    s3.delete_bucket_policy(Bucket=owned)

    s3.put_bucket_acl(Bucket=owned, GrantWrite=f"id={ids[1]}")
    assert post().status_code == 403
    bob.put_object(Bucket=owned, Key="put", Body=b"open", ACL="public-read")
    bob.copy_object(Bucket=owned, Key="copy", CopySource=f"{owned}/put", ACL="public-read")
    bob.create_multipart_upload(Bucket=owned, Key="parts", ACL="public-read")
    s3.put_object(Bucket=owned, Key="private")
    assert denied(lambda: bob.put_object_acl(Bucket=owned, Key="private", ACL="public-read"))
    s3.put_bucket_acl(Bucket=owned, ACL="public-read-write")
    assert post().status_code == 204
    assert [raw(server, "GET", f"/{owned}/{key}", sign=False).body for key in ("form", "put", "copy")] == [b"open"] * 3

    # The bucket's owner can forbid it in two ways.
    s3.put_public_access_block(Bucket=owned, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    assert post().status_code == 403
    s3.delete_public_access_block(Bucket=owned)
    denial = {**statement, "Effect": "Deny", "Action": "s3:PutObjectAcl"}
    s3.put_bucket_policy(Bucket=owned, Policy=json.dumps({"Version": "2012-10-17", "Statement": [denial]}))
    assert post().status_code == 403
