"""A header on several lines means what its lines mean when they are joined by commas, which is also what is signed."""

import http.client
import json

import pytest
from botocore.auth import HmacV1Auth, S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from support.clients import REGION, Reply, make_user
from support.server import USERS


@pytest.fixture(params=["version 4", "version 2"])
def ask(request, server):
    def send(method, target, lines, sent=None, user=USERS["root"]):
        """Signs `lines`, and sends them, or `sent` in their place."""
        signed = AWSRequest(method=method, url=server.s3_url + target)
        for name, value in lines:
            signed.headers.add_header(name, value)
        keys = Credentials(*user)
        (S3SigV4Auth(keys, "s3", REGION) if request.param == "version 4" else HmacV1Auth(keys)).add_auth(signed)
        connection = http.client.HTTPConnection(*server.address, timeout=60)
        try:
            connection.putrequest(method, target)
            for name, value in [*(line for line in signed.headers.items() if line not in lines), *(sent or lines)]:
                connection.putheader(name, value)
            connection.putheader("Content-Length", "0")
            connection.endheaders()
            return Reply(connection.getresponse())
        finally:
            connection.close()

    return send


def lines_of(name, *values):
    return [(name, value) for value in values]


@pytest.mark.parametrize("ask", ["version 4"], indirect=True)
def test_the_go_sdk_names_each_attribute_on_a_line_of_its_own(ask, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    reply = ask("GET", f"/{bucket}/k?attributes", lines_of("X-Amz-Object-Attributes", "ObjectSize", "StorageClass"))
    assert b"<StorageClass>STANDARD</StorageClass><ObjectSize>4</ObjectSize>" in reply.body


def test_lines_of_metadata_and_of_conditions_are_joined(ask, s3, bucket):
    assert ask("PUT", f"/{bucket}/k", [("x-amz-meta-a", "1"), ("x-amz-meta-b", "2"), ("X-Amz-Meta-A", "3")]).status == 200
    head = s3.head_object(Bucket=bucket, Key="k")
    assert head["Metadata"] == {"a": "1,3", "b": "2"}
    for tag, status in (('"other"', 412), (head["ETag"], 200)):
        assert ask("GET", f"/{bucket}/k", lines_of("If-Match", '"first"', tag)).status == status
        copy = [("x-amz-copy-source", f"{bucket}/k"), *lines_of("x-amz-copy-source-if-match", '"first"', tag)]
        assert ask("PUT", f"/{bucket}/copy", copy).status == status


def test_a_policy_sees_all_lines_of_a_grant(ask, server, s3, alice, bob, bucket):
    first, second = (f"id={client.list_buckets()['Owner']['ID']}" for client in (alice, bob))
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    assert ask("PUT", f"/{bucket}/k", lines_of("x-amz-grant-read", first, second)).status == 200
    assert {f"id={grant['Grantee']['ID']}" for grant in s3.get_object_acl(Bucket=bucket, Key="k")["Grants"]} >= {first, second}
    user = make_user(server, bucket, {"Action": "s3:*"})
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*",
        "Condition": {"StringNotEquals": {"s3:x-amz-grant-read": first}}}}))
    assert ask("PUT", f"/{bucket}/k", lines_of("x-amz-grant-read", first), user=user).status == 200
    assert ask("PUT", f"/{bucket}/k", lines_of("x-amz-grant-read", first, second), user=user).code == "AccessDenied"


def test_a_signed_value_cannot_be_cut_short_by_sending_it_on_two_lines(ask, s3, bucket):
    for key in ("report", "report,public"):
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    signed = lines_of("x-amz-copy-source", f"{bucket}/report,public")
    assert ask("PUT", f"/{bucket}/k", signed, lines_of("x-amz-copy-source", f"{bucket}/report", "public")).code == "InvalidArgument"
    assert ask("PUT", f"/{bucket}/k", signed).status == 200


@pytest.mark.parametrize("name, value", [("Content-Type", "text/plain"), ("x-amz-meta-a", "1")])
def test_a_line_cannot_be_added_to_a_signed_header(ask, bucket, name, value):
    assert ask("PUT", f"/{bucket}/k", lines_of(name, value), lines_of(name, value, "text/html")).code == "SignatureDoesNotMatch"


def test_headers_with_one_value_are_refused_when_they_have_two(ask, s3, bucket):
    for name, values, code in [
        ("x-amz-storage-class", ("STANDARD", "GLACIER"), "InvalidArgument"),
        ("x-amz-tagging", ("a=1", "b=2"), "InvalidArgument"),
        ("x-amz-checksum-crc32", ("AAAAAA==", "AAAAAQ=="), "InvalidRequest"),
        ("x-amz-expected-bucket-owner", (s3.list_buckets()["Owner"]["ID"], "another"), "AccessDenied"),
    ]:
        assert ask("PUT", f"/{bucket}/k", lines_of(name, *values)).code == code, name
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
