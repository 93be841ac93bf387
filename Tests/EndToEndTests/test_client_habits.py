"""Less common things that S3 clients send, and what they expect back."""

import pytest
from support.clients import error_of, raw


def test_an_empty_expect_header_expects_nothing(server, bucket):
    assert raw(server, "PUT", f"/{bucket}/k", {"Expect": ""}, b"text").status == 200


@pytest.mark.parametrize("versioned", [False, True])
def test_a_deletion_by_size_or_time_can_be_repeated(s3, bucket, versioned):
    if versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    where = {"Bucket": bucket, "Key": "k"}
    s3.put_object(**where, Body=b"text")
    head = s3.head_object(**where)
    assert error_of(lambda: s3.delete_object(**where, IfMatchSize=5))[0] == 412
    for condition in ({"IfMatchSize": 4}, {"IfMatchSize": 4}, {"IfMatchLastModifiedTime": head["LastModified"]}):
        s3.delete_object(**where, **condition)
    assert s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k", "Size": 4}]})["Deleted"] == [{"Key": "k"}]
    assert error_of(lambda: s3.delete_object(**where, IfMatchSize=4, IfMatch=head["ETag"]))[0] == 404
    assert len(s3.list_object_versions(Bucket=bucket).get("DeleteMarkers", [])) == versioned


def test_a_delete_marker_that_stays_is_not_reported_as_deleted(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    marker = {"Key": "k", "VersionId": s3.delete_object(Bucket=bucket, Key="k")["VersionId"]}
    assert error_of(lambda: s3.delete_object(Bucket=bucket, **marker, IfMatchSize=0))[0] == 404
    assert s3.delete_objects(Bucket=bucket, Delete={"Objects": [marker | {"Size": 0}]})["Errors"][0]["Code"] == "NoSuchKey"
    s3.delete_object(Bucket=bucket, **marker)
    s3.delete_object(Bucket=bucket, **marker, IfMatchSize=0)


def test_a_write_while_versioning_is_suspended_names_no_version(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    where = {"Bucket": bucket, "Key": "k"}
    upload = where | {"UploadId": s3.create_multipart_upload(**where)["UploadId"]}
    parts = [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1)["ETag"]}]
    assert "VersionId" not in s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    assert "VersionId" not in s3.put_object(**where)
    assert "VersionId" not in s3.copy_object(Bucket=bucket, Key="copy", CopySource=where)
    assert s3.head_object(**where)["VersionId"] == "null"


def test_an_archived_object_is_restored_at_once(server, s3, bucket):
    def restore(key):
        return s3.restore_object(Bucket=bucket, Key=key, RestoreRequest={"Days": 2})["ResponseMetadata"]["HTTPStatusCode"]

    for name in ("GLACIER", "DEEP_ARCHIVE", "GLACIER_IR"):
        s3.put_object(Bucket=bucket, Key=name, StorageClass=name)
    for name in ("GLACIER", "DEEP_ARCHIVE"):
        assert restore(name) == 200
        assert s3.head_object(Bucket=bucket, Key=name)["Restore"].startswith('ongoing-request="false", expiry-date=')
    assert "Restore" not in s3.head_object(Bucket=bucket, Key="GLACIER_IR")
    assert error_of(lambda: restore("GLACIER_IR"))[:2] == (403, "InvalidObjectState")
    assert error_of(lambda: restore("missing"))[:2] == (404, "NoSuchKey")
    assert raw(server, "POST", f"/{bucket}/GLACIER?restore", sign=False).code == "AccessDenied"
    elsewhere = {"OutputLocation": {"S3": {"BucketName": bucket, "Prefix": "restored/"}}}
    assert error_of(lambda: s3.restore_object(Bucket=bucket, Key="GLACIER", RestoreRequest=elsewhere))[1] == "NotImplemented"
