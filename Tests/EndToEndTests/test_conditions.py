"""A condition of a policy is either evaluated as on AWS, or the policy is refused."""

import base64
import datetime
import functools
import hashlib
import http.client
import json
import ssl
from unittest import mock

import boto3
import pytest
import requests
from support.clients import REGION, error_of, make_client, make_user, raw
from support.server import USERS
from test_process import start_with_tls
from test_python_client import connect

from rustfs_metadata import PermissionDenied  # isort: skip  (test_python_client has found it)


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def deny(bucket, action, condition):
    return {"Effect": "Deny", "Action": action, "Resource": f"arn:aws:s3:::{bucket}/*", "Condition": condition}


def test_a_denial_that_could_deny_nothing_is_refused(server, s3, bucket):
    statement = deny(bucket, "s3:GetObject", {"StringLike": {"s3:prefix": "private/*"}})
    iam = make_client(server, service="iam")
    for call in (
        lambda: s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement | {"Principal": "*"})),
        lambda: iam.create_policy(PolicyName=bucket, PolicyDocument=policy(statement)),
    ):
        status, _, response = error_of(call)
        assert status == 400 and "no request for these actions has s3:prefix" in response["Error"]["Message"]


def test_a_prefix_counts_for_listings_and_for_missing_keys(server, s3, bucket):
    for key in ("open/k", "closed/k"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"body")
    arn, anybody = f"arn:aws:s3:::{bucket}", {"Effect": "Allow", "Principal": "*"}
    in_folder = anybody | {"Condition": {"StringLike": {"s3:prefix": "open/*"}}}
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(in_folder | {"Action": "s3:*", "Resource": [arn, f"{arn}/*"]}))
    assert raw(server, "GET", f"/{bucket}?prefix=open/", sign=False).status == 200
    assert raw(server, "GET", f"/{bucket}/closed/k?prefix=open/", sign=False).status == 403
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(
        in_folder | {"Action": "s3:ListBucket", "Resource": arn}, anybody | {"Action": "s3:GetObject", "Resource": f"{arn}/*"}))
    targets = ("open/missing", "closed/missing", "closed/missing?prefix=open/")
    assert [raw(server, "GET", f"/{bucket}/{target}", sign=False).status for target in targets] == [404, 403, 403]
    # That a key was there once is more than a listing tells.
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.delete_object(Bucket=bucket, Key="open/k")
    deleted = requests.get(f"{server.s3_url}/{bucket}/open/k", timeout=30)
    assert deleted.status_code == 404 and not {"x-amz-delete-marker", "x-amz-version-id"} & set(map(str.lower, deleted.headers))


def test_only_sessions_say_that_they_have_no_second_factor(server, s3, bucket):
    keys = make_user(server, f"mfa-{bucket}"[:64], {"Action": "s3:*"})
    session = make_client(server, keys, "sts").get_session_token()["Credentials"]
    temporary = boto3.client(
        "s3", endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=session["AccessKeyId"],
        aws_secret_access_key=session["SecretAccessKey"], aws_session_token=session["SessionToken"])

    def put(client):
        return client.put_object(Bucket=bucket, Key="k", Body=b"")

    def deny_by(operator):
        statement = deny(bucket, "s3:PutObject", {operator: {"aws:MultiFactorAuthPresent": "false"}})
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement | {"Principal": "*"}))

    deny_by("Bool")
    assert put(make_client(server, keys))["ETag"]
    assert error_of(lambda: put(temporary))[0] == 403
    deny_by("BoolIfExists")
    assert error_of(lambda: put(make_client(server, keys)))[0] == 403


@pytest.mark.parametrize("minutes, statuses", [(1, [200, 204]), (20, [403, 403])])
def test_a_policy_limits_the_age_of_urls_and_forms(server, s3, bucket, minutes, statuses):
    statement = deny(bucket, "s3:PutObject", {"NumericGreaterThan": {"s3:signatureAge": 600_000}})
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement | {"Principal": "*"}))
    then = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=minutes)
    with mock.patch("botocore.auth.get_current_datetime", return_value=then):
        url, form = s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k"}), s3.generate_presigned_post(bucket, "k")
    replies = [requests.put(url, data=b"x", timeout=30), requests.post(form["url"], form["fields"], files={"file": b"x"}, timeout=30)]
    assert [reply.status_code for reply in replies] == statuses
    assert s3.put_object(Bucket=bucket, Key="k", Body=b"")["ETag"]


def test_the_age_of_a_url_counts_for_the_source_of_a_copy(s3, bucket):
    s3.put_object(Bucket=bucket, Key="source", Body=b"body")
    statement = deny(bucket, "s3:GetObject", {"NumericGreaterThan": {"s3:signatureAge": 600_000}})
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement | {"Principal": "*"}))
    source = f"{bucket}/source"
    for minutes, status in (1, 200), (20, 403):
        then = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=minutes)
        with mock.patch("botocore.auth.get_current_datetime", return_value=then):
            url = s3.generate_presigned_url("copy_object", {"Bucket": bucket, "Key": "copy", "CopySource": source})
        assert requests.put(url, headers={"x-amz-copy-source": source}, timeout=30).status_code == status


def allow_anybody(s3, bucket, condition, *others):
    arn = f"arn:aws:s3:::{bucket}"
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": [arn, f"{arn}/*"], "Condition": condition}
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement, *others))


def test_a_version_counts_only_where_one_is_meant(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    allow_anybody(s3, bucket, {"StringEquals": {"s3:VersionId": "null"}})
    requests_ = [("GET", "/k"), ("PUT", "/k"), ("GET", ""), ("GET", "?policy"), ("POST", "/k?uploads")]
    statuses = [raw(server, method, f"/{bucket}{path}{'&' if '?' in path else '?'}versionId=null", sign=False).status
                for method, path in requests_]
    assert statuses == [200, 403, 403, 403, 403]


TAGGING = b"<Tagging><TagSet/></Tagging>"


@pytest.mark.parametrize("key, header, value", [
    ("s3:x-amz-storage-class", "x-amz-storage-class", "STANDARD"), ("s3:x-amz-acl", "x-amz-acl", "bucket-owner-full-control"),
    ("s3:x-amz-website-redirect-location", "x-amz-website-redirect-location", "/a"), ("s3:if-none-match", "if-none-match", "*"),
    ("s3:object-lock-legal-hold", "x-amz-object-lock-legal-hold", "OFF"), ("s3:RequestObjectTag/a", "x-amz-tagging", "a=b"),
])
def test_a_header_counts_only_where_it_is_acted_on(server, s3, bucket, key, header, value):
    allow_anybody(s3, bucket, {"StringEquals": {key: value.removeprefix("a=")}})
    assert raw(server, "PUT", f"/{bucket}/k", sign=False).status == 403
    # The tags need a second action, which sees the same headers.
    assert raw(server, "PUT", f"/{bucket}/k", {"x-amz-tagging": "a=b", header: value}, sign=False).status == 200
    upload = s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    for method, path, body in (
        ("GET", "/k", b""), ("DELETE", "/k", b""), ("GET", "", b""), ("DELETE", "?policy", b""), ("PUT", "/k?tagging", TAGGING),
        ("PUT", f"/k?partNumber=1&uploadId={upload}", b"part"),
    ):
        assert raw(server, method, f"/{bucket}{path}", {header: value}, body, sign=False).status == 403, (method, path)


def test_sources_do_not_see_the_headers_of_their_targets(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="source", Body=b"body", StorageClass="REDUCED_REDUNDANCY")
    condition = {"StringEquals": {"s3:x-amz-storage-class": "REDUCED_REDUNDANCY"}}
    header = {"x-amz-storage-class": "REDUCED_REDUNDANCY"}

    def statuses():
        return [raw(server, "PUT", f"/{bucket}/copy", header | {"x-amz-copy-source": f"{bucket}/source"}, user="bob").status,
                raw(server, "PUT", f"/{bucket}/moved?renameObject", header | {"x-amz-rename-source": "source"}, user="bob").status]

    allow_anybody(s3, bucket, condition)
    assert statuses() == [403, 403]
    allow_anybody(s3, bucket, condition, {
        "Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject", "s3:DeleteObject"], "Resource": f"arn:aws:s3:::{bucket}/source"})
    assert statuses() == [200, 200]


@pytest.mark.parametrize("tags", [{}, {"x-amz-tagging-directive": "REPLACE", "x-amz-tagging": "a=b"}])
def test_an_invalid_header_that_is_ignored_does_not_hide_the_tags(server, s3, bucket, tags):
    s3.put_object(Bucket=bucket, Key="source", Body=b"body", Tagging="a=b")
    headers = {"x-amz-copy-source": f"{bucket}/source", "x-amz-meta-a": "x" * 3000} | tags
    for forbidden, status in (("b", 403), ("other", 200)):
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(
            {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/*"},
            deny(bucket, "s3:PutObject", {"StringEquals": {"s3:RequestObjectTag/a": forbidden}}) | {"Principal": "*"}))
        assert raw(server, "PUT", f"/{bucket}/copy", headers, user="bob").status == status
        rename = {"x-amz-rename-source": "source", "x-amz-meta-a": "x" * 3000}
        assert raw(server, "PUT", f"/{bucket}/moved?renameObject", rename, user="bob").status == status


def test_a_form_is_decided_by_the_fields_that_an_upload_acts_on(server, s3, bucket):
    def post(field, value):
        return requests.post(f"{server.s3_url}/{bucket}", {"key": "k", field: value}, files={"file": b"x"}, timeout=30).status_code

    for field, value, status in ("x-amz-storage-class", "STANDARD", 204), ("x-amz-metadata-directive", "COPY", 403):
        allow_anybody(s3, bucket, {"StringEquals": {f"s3:{field}": value}})
        assert post(field, value) == status


def test_each_key_of_a_deletion_has_its_own_version_and_etag(server, s3, bob, bucket):
    etag = s3.put_object(Bucket=bucket, Key="k", Body=b"body")["ETag"]

    def outcome(**item):
        answer = bob.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k", **item}]})
        return answer["Errors"][0]["Code"] if "Errors" in answer else "deleted"

    allow_anybody(s3, bucket, {"Null": {"s3:if-match": "false"}})
    assert outcome(ETag=etag) == "AccessDenied", "the answer would tell of an object that bob may not read"
    reading = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    allow_anybody(s3, bucket, {"Null": {"s3:if-match": "false"}}, reading)
    assert [outcome(), outcome(ETag=etag)] == ["AccessDenied", "deleted"]
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    allow_anybody(s3, bucket, {"StringEquals": {"s3:VersionId": "null"}})
    body = b"<Delete><Object><Key>k</Key></Object></Delete>"
    reply = raw(server, "POST", f"/{bucket}?delete&versionId=null", {"content-md5": md5(body)}, body, user="bob")
    assert [reply.code, outcome(VersionId="null")] == ["AccessDenied", "deleted"]


def md5(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def test_a_policy_demands_signed_bodies(server, s3, bucket):
    def statuses():
        url = s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k"})
        return [raw(server, "PUT", f"/{bucket}/k", body=b"one").status, raw(server, "PUT", f"/{bucket}/k", body=b"two").status,
                raw(server, "PUT", f"/{bucket}/k", body=b"one", payload_hash="UNSIGNED-PAYLOAD").status,
                requests.put(url, data=b"one", timeout=30).status_code]

    for value, expected in ("UNSIGNED-PAYLOAD", [200, 200, 403, 403]), (hashlib.sha256(b"one").hexdigest(), [403, 200, 200, 200]):
        statement = deny(bucket, "s3:PutObject", {"StringEquals": {"s3:x-amz-content-sha256": value}})
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(statement | {"Principal": "*"}))
        assert statuses() == expected


def test_a_policy_demands_a_version_of_tls(own_server, tmp_path):
    start_with_tls(own_server, tmp_path)
    certificate = tmp_path / "cert.pem"
    s3 = boto3.client("s3", endpoint_url=own_server.s3_url, region_name=REGION, verify=str(certificate),
                      aws_access_key_id="rustfsadmin", aws_secret_access_key="rustfsadmin")
    s3.create_bucket(Bucket="modern")
    allow_anybody(s3, "modern", {"NumericGreaterThan": {"s3:TlsVersion": 1.2}})
    for version, status in (ssl.TLSVersion.TLSv1_2, 403), (ssl.TLSVersion.TLSv1_3, 200):
        context = ssl.create_default_context(cafile=certificate)
        context.maximum_version = version
        connection = http.client.HTTPSConnection(*own_server.address, context=context, timeout=30)
        connection.request("GET", "/modern")
        assert connection.getresponse().status == status
        connection.close()
    form = requests.post(f"{own_server.s3_url}/modern", {"key": "k"}, files={"file": b"x"}, verify=certificate, timeout=30)
    assert form.status_code == 204
    with connect(own_server, keys=USERS["bob"], tls=certificate) as client:
        assert client.get_object("modern", "k").data == b"x"


def test_policies_see_the_region_of_the_service(own_server):
    own_server.environment = {"RUSTFS_REGION": "eu-west-1"}
    own_server.start()

    def client(service, keys):
        return boto3.client(service, endpoint_url=own_server.s3_url, region_name="eu-west-1", aws_access_key_id=keys[0],
                            aws_secret_access_key=keys[1])

    for region in "eu-west-1", "eu-west-2":
        keys = make_user(own_server, region, {"Action": "*", "Condition": {"StringEquals": {"aws:RequestedRegion": region}}})
        maker = make_user(
            own_server, f"in-{region}", {"Action": "s3:*", "Condition": {"StringEquals": {"s3:LocationConstraint": region}}})
        for call in (
            client("s3", keys).list_buckets, client("iam", keys).list_users,
            functools.partial(client("s3", maker).create_bucket, Bucket=region, CreateBucketConfiguration={"LocationConstraint": region}),
        ):
            assert call() if region == "eu-west-1" else error_of(call)[0] == 403
        assert error_of(client("s3", maker).list_buckets)[0] == 403


def test_a_policy_demands_tags_for_buckets(server, s3, bucket):
    condition = {"StringEquals": {"aws:RequestTag/team": "red"}, "ForAllValues:StringEquals": {"aws:TagKeys": ["team", "cost"]}}
    keys = make_user(server, f"tags-{bucket}", {"Action": "s3:*", "Condition": condition})
    user, name = make_client(server, keys), f"{bucket}-tagged"

    def create(**tags):
        configuration = {"CreateBucketConfiguration": {"Tags": [{"Key": key, "Value": value} for key, value in tags.items()]}}
        return user.create_bucket(Bucket=name, **(configuration if tags else {}))

    for tags in {}, {"team": "blue"}, {"team": "red", "other": "x"}:
        assert error_of(functools.partial(create, **tags))[1] == "AccessDenied"
    with connect(server, keys=keys) as client, pytest.raises(PermissionDenied):
        client.create_bucket(name)
    assert error_of(lambda: s3.head_bucket(Bucket=name))[0] == 404
    create(team="red")
    account = {"x-amz-account-id": make_client(server, service="sts").get_caller_identity()["Account"]}
    target = f"/v20180820/tags/arn%3Aaws%3As3%3A%3A%3A{name}"

    def tag(value, **signer):
        body = f"<TagResourceRequest><Tags><Tag><Key>team</Key><Value>{value}</Value></Tag></Tags></TagResourceRequest>"
        return raw(server, "POST", target, account, body.encode(), **signer).status

    assert [tag(value, access_key=keys[0], secret_key=keys[1]) for value in ("blue", "red")] == [403, 204]
    s3.put_bucket_policy(Bucket=name, Policy=policy({
        "Effect": "Deny", "Principal": "*", "Action": ["s3:TagResource", "s3:UntagResource"], "Resource": f"arn:aws:s3:::{name}",
        "Condition": {"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}}}))
    assert tag("blue") == 403
    assert [raw(server, "DELETE", f"{target}?tagKeys={key}", account).status for key in ("team", "cost")] == [403, 204]
    assert s3.get_bucket_tagging(Bucket=name)["TagSet"] == [{"Key": "team", "Value": "red"}]
    s3.delete_bucket(Bucket=name)


def test_a_parameter_does_not_make_a_request_presigned(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    allow_anybody(s3, bucket, {"StringEquals": {"s3:authType": "REST-QUERY-STRING"}})
    assert raw(server, "GET", f"/{bucket}/k?Signature=x", user="bob").status == 403
    for version in "s3", "s3v4":
        bob = make_client(server, "bob", signature_version=version)
        url = bob.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "k"})
        assert requests.get(url, timeout=30).status_code == 200
        # The decision about a missing key is one about a listing, with another query.
        url = bob.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "missing"})
        assert requests.get(url, timeout=30).status_code == 404
