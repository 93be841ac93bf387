"""What clients do with their defaults, before anybody has set them up for this service."""

import subprocess
import time
import urllib.request

import boto3
import botocore.config
import minio
import pytest

from support.clients import error_of, raw
from support.server import USERS, Server, write_configuration


def defaults(server, region=None, **options):
    """boto3 with nothing but keys and an address."""
    return boto3.client(
        "s3", endpoint_url=server.s3_url, aws_access_key_id=USERS["root"][0], aws_secret_access_key=USERS["root"][1],
        region_name=region, **options)


def s3cmd(server, *words):
    host, port = server.address
    return subprocess.run(
        ["s3cmd", "--config=/dev/null", f"--access_key={USERS['root'][0]}", f"--secret_key={USERS['root'][1]}", "--no-ssl",
         f"--host={host}:{port}", f"--host-bucket={host}:{port}", *words],
        capture_output=True, text=True, timeout=60)


def put(url, body, content_type=None):
    """By curl, which adds no type of its own."""
    command = ["curl", "--silent", "--show-error", "--write-out", "%{http_code}", "--upload-file", "-", url]
    if content_type:
        command[1:1] = ["--header", f"Content-Type: {content_type}"]
    return subprocess.run(command, input=body, capture_output=True, check=True, timeout=60).stdout.decode()[-3:]


def test_presigned_urls_of_boto3_without_any_configuration(server, s3, bucket):
    client = defaults(server)
    given = {"Bucket": bucket, "Key": "a b+c/ü", "ContentType": "text/x", "Metadata": {"colour": "dark blue"}, "Tagging": "a=b"}
    url = client.generate_presigned_url("put_object", Params=given)
    assert "AWSAccessKeyId" in url
    assert put(url, b"presigned") == "200"
    got = s3.get_object(Bucket=bucket, Key="a b+c/ü")
    assert got["Body"].read() == b"presigned" and got["ContentType"] == "text/x"
    assert got["Metadata"] == {"colour": "dark blue"} and got["TagCount"] == 1
    assert put(url, b"again", "text/x") == "200"
    assert put(url, b"other", "text/y") == "400"
    url = client.generate_presigned_url("get_object", Params={
        "Bucket": bucket, "Key": "a b+c/ü", "ResponseContentDisposition": 'attachment; filename="a & b"'})
    with urllib.request.urlopen(url) as reply:
        assert reply.read() == b"again" and reply.headers["Content-Disposition"] == 'attachment; filename="a & b"'
    target = url.removeprefix(server.s3_url)
    assert raw(server, "GET", target + "&versionId=null", sign=False).code == "SignatureDoesNotMatch"
    assert raw(server, "DELETE", target, sign=False).code == "SignatureDoesNotMatch"
    expired = client.generate_presigned_url("get_object", Params={"Bucket": bucket, "Key": "k"}, ExpiresIn=-1)
    assert b"expired" in raw(server, "GET", expired.removeprefix(server.s3_url), sign=False).body


def test_a_link_of_version_2_cannot_be_edited_to_show_more(server, s3, bucket):
    def follow(url):
        return raw(server, "GET", url.removeprefix(server.s3_url), sign=False)

    folder = {"Bucket": bucket, "Prefix": "dana/"}
    for operation in ("list_objects", "list_objects_v2", "list_object_versions", "list_multipart_uploads"):
        reply = follow(defaults(server).generate_presigned_url(operation, folder).replace("prefix=dana%2F&", ""))
        assert reply.status == 403 and b"requires Signature Version 4" in reply.body, operation
        assert follow(s3.generate_presigned_url(operation, folder)).status == 200
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    url = defaults(server).generate_presigned_url(
        "get_object", {"Bucket": bucket, "Key": "k", "ResponseContentType": "text", "VersionId": "null"})
    assert follow(url).body == b"x"
    assert follow(url.replace("&versionId=null", "").replace("type=text", "type=text%26versionId%3Dnull")).code == "AccessDenied"


def test_signature_version_2_in_the_header(server, bucket):
    client = defaults(server, config=botocore.config.Config(signature_version="s3"))
    client.put_object(Bucket=bucket, Key="k", Body=b"x", Metadata={"a": "b"}, ContentType="text/x")
    assert client.get_object(Bucket=bucket, Key="k")["Metadata"] == {"a": "b"}
    upload = client.create_multipart_upload(Bucket=bucket, Key="parts")["UploadId"]
    part = client.upload_part(Bucket=bucket, Key="parts", UploadId=upload, PartNumber=1, Body=b"y")
    client.complete_multipart_upload(
        Bucket=bucket, Key="parts", UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    assert client.list_objects_v2(Bucket=bucket, Prefix="p")["KeyCount"] == 1
    client.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k"}, {"Key": "parts"}]})


def test_signature_version_2_can_be_turned_off(own_server, workspace):
    own_server.configuration = write_configuration(workspace / "version-4.yaml")
    text = own_server.configuration.read_text()
    own_server.configuration.write_text(text.replace("s3:\n", "s3:\n  signature_v2: false\n"))
    own_server.start()
    url = defaults(own_server).generate_presigned_url("list_objects_v2", Params={"Bucket": "bucket"})
    reply = raw(own_server, "GET", url.removeprefix(own_server.s3_url), sign=False)
    assert (reply.status, reply.code) == (400, "InvalidRequest") and b"AWS4-HMAC-SHA256" in reply.body


def test_s3cmd_signurl(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a file+1", Body=b"x")
    url = s3cmd(server, "signurl", f"s3://{bucket}/a file+1", str(int(time.time()) + 60)).stdout.strip()
    with urllib.request.urlopen(url) as reply:
        assert reply.read() == b"x"


def test_s3cmd_does_not_repeat_what_is_refused(server, bucket, tmp_path):
    """It sent an object again for 45 seconds after each 501."""
    (tmp_path / "file").write_bytes(b"x")
    begin = time.monotonic()
    result = s3cmd(server, "--add-header=x-amz-write-offset-bytes:0", "put", tmp_path / "file", f"s3://{bucket}/k")
    assert result.returncode != 0 and "x-amz-write-offset-bytes implies" in result.stderr
    assert time.monotonic() - begin < 10


@pytest.fixture(scope="module")
def far_server(workspace):
    """A server whose region no client expects."""
    server = Server(
        workspace / "far", configuration=write_configuration(workspace / "far.yaml"), environment={"RUSTFS_REGION": "far-away-1"})
    server.start()
    yield server
    server.stop()


def test_clients_find_the_region(far_server):
    right = defaults(far_server, region="far-away-1")
    right.create_bucket(Bucket="far", CreateBucketConfiguration={"LocationConstraint": "far-away-1"})
    right.put_object(Bucket="far", Key="k", Body=b"x")

    astray = defaults(far_server, region="eu-west-1")
    assert astray.list_buckets()["Buckets"][0]["Name"] == "far"
    assert astray.get_bucket_location(Bucket="far")["LocationConstraint"] == "far-away-1"
    assert astray.get_object(Bucket="far", Key="k")["Body"].read() == b"x"
    reply = raw(far_server, "HEAD", "/far")
    assert reply.status == 400 and reply.headers["x-amz-bucket-region"] == "far-away-1"

    host, port = far_server.address
    unaware = minio.Minio(f"{host}:{port}", access_key=USERS["root"][0], secret_key=USERS["root"][1], secure=False)
    assert [entry.object_name for entry in unaware.list_objects("far")] == ["k"]
    assert unaware.get_object("far", "k").read() == b"x"


def test_what_a_bucket_is_not_set_up_for(server, s3, bucket):
    for call, code in (
        (s3.get_bucket_lifecycle_configuration, "NoSuchLifecycleConfiguration"),
        (s3.get_bucket_encryption, "ServerSideEncryptionConfigurationNotFoundError"),
        (s3.get_object_lock_configuration, "ObjectLockConfigurationNotFoundError"),
        (s3.get_bucket_website, "NoSuchWebsiteConfiguration"),
        (s3.get_bucket_replication, "ReplicationConfigurationNotFoundError"),
    ):
        assert error_of(lambda: call(Bucket=bucket))[:2] == (404, code)
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=bucket)
    assert "QueueConfigurations" not in s3.get_bucket_notification_configuration(Bucket=bucket)
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == "BucketOwner"
    assert "Status" not in s3.get_bucket_accelerate_configuration(Bucket=bucket)
    for listing in (
        s3.list_bucket_analytics_configurations, s3.list_bucket_inventory_configurations, s3.list_bucket_metrics_configurations,
        s3.list_bucket_intelligent_tiering_configurations,
    ):
        assert listing(Bucket=bucket)["IsTruncated"] is False
    s3.put_bucket_request_payment(Bucket=bucket, RequestPaymentConfiguration={"Payer": "BucketOwner"})
    s3.put_bucket_accelerate_configuration(Bucket=bucket, AccelerateConfiguration={"Status": "Suspended"})
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={})
    s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={})
    s3.delete_bucket_lifecycle(Bucket=bucket)
    enabled = {"Status": "Enabled"}
    refused = error_of(lambda: s3.put_bucket_accelerate_configuration(Bucket=bucket, AccelerateConfiguration=enabled))
    assert refused[:2] == (501, "NotImplemented")
