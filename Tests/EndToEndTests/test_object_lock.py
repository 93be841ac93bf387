"""Object lock: every way to set it, every way to remove a version, and who may do which."""

import datetime
import functools
import time
import uuid

import pytest
from support.admin import rustfs_admin
from support.clients import error_of, make_client, make_user, raw
from support.cluster import wait_until
from support.rpc import Store, failure
from test_access import denied, put_policy, statement
from test_clocks import present
from test_forms import send, signed

NOW = datetime.datetime.now(datetime.UTC).replace(microsecond=0)
BYPASS = {"BypassGovernanceRetention": True}


def after(days):
    return NOW + datetime.timedelta(days=days)


def lock(mode="COMPLIANCE", days=2):
    return {"ObjectLockMode": mode, "ObjectLockRetainUntilDate": after(days)}


def retention(mode, days):
    return {"Mode": mode, "RetainUntilDate": after(days)}


def by_default(**fields):
    return {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": fields}}


def put(s3, bucket, key="k", **options):
    """Returns the arguments that name the new version."""
    return {"Bucket": bucket, "Key": key, "VersionId": s3.put_object(Bucket=bucket, Key=key, Body=b"body", **options)["VersionId"]}


def put_in_parts(s3, bucket, key, **options):
    upload = {"Bucket": bucket, "Key": key, "UploadId": s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"body")["ETag"]}
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})


def is_locked(s3, version, **options):
    status, code, response = error_of(lambda: s3.delete_object(**version, **options))
    return (status, code) == (403, "AccessDenied") and "object lock" in response["Error"]["Message"]


@pytest.fixture
def locked(s3):
    """A bucket with object lock. Nobody can remove it afterwards."""
    name = f"locked-{uuid.uuid4()}"
    s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    return name


def test_lock_is_enabled_later_and_then_keeps_versioning_on(s3, bucket):
    def configure(document):
        s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=document)

    def set_versioning(status):
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})

    yearly = by_default(Mode="COMPLIANCE", Years=1)
    assert error_of(lambda: put(s3, bucket, **lock()))[:2] == (400, "InvalidRequest")
    assert error_of(lambda: configure(yearly))[:2] == (409, "InvalidBucketState")
    assert error_of(lambda: s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True))[1] == "BucketAlreadyOwnedByYou"
    set_versioning("Enabled")
    earlier = put(s3, bucket)
    for document in (yearly, {"ObjectLockEnabled": "Enabled"}):
        configure(document)
        assert s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"] == document
        assert error_of(lambda: s3.get_object_retention(**earlier))[:2] == (404, "NoSuchObjectLockConfiguration")
    assert error_of(lambda: set_versioning("Suspended"))[:2] == (409, "InvalidBucketState")
    for period, code in [({"Days": 1, "Years": 1}, "MalformedXML"), ({"Days": 0}, "InvalidArgument"), ({"Years": 101}, "InvalidArgument")]:
        assert error_of(functools.partial(configure, by_default(Mode="GOVERNANCE", **period)))[:2] == (400, code)


def test_an_invalid_lock_stores_nothing(server, s3, locked):
    for options in (lock(days=-1), lock("compliance"), {"ObjectLockMode": "COMPLIANCE"}, {"ObjectLockLegalHoldStatus": "on"}):
        assert error_of(functools.partial(put, s3, locked, **options))[:2] == (400, "InvalidArgument"), options
    headers = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": after(1).isoformat()}
    assert b"Content-MD5" in raw(server, "PUT", f"/{locked}/k", headers, payload_hash="UNSIGNED-PAYLOAD").body
    assert raw(server, "PUT", f"/{locked}/k", {"x-amz-object-lock-event-hold": "ON"}).code == "NotImplemented"
    assert "Versions" not in s3.list_object_versions(Bucket=locked)


@pytest.mark.parametrize("is_explicit", [True, False])
def test_every_kind_of_upload_gets_its_own_lock_or_the_default(server, s3, locked, is_explicit):
    s3.put_object_lock_configuration(Bucket=locked, ObjectLockConfiguration=by_default(Mode="GOVERNANCE", Days=5))
    options = lock() if is_explicit else {}
    fields = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": after(2).isoformat()}
    put(s3, locked, "source", **lock(days=9))
    put(s3, locked, "put", **options)
    s3.copy_object(Bucket=locked, Key="copy", CopySource=f"{locked}/source", **options)
    put_in_parts(s3, locked, "parts", **options)
    assert send(signed(s3, locked, "form", fields if is_explicit else {})).status_code == 204
    Store(server.grpc_address).PutObject(object={"bucket": locked, "key": "grpc"})
    for key in ("put", "copy", "parts", "form", "grpc"):
        head = s3.head_object(Bucket=locked, Key=key)
        default = ("GOVERNANCE", head["LastModified"] + datetime.timedelta(days=5))
        expected = ("COMPLIANCE", after(2)) if is_explicit and key != "grpc" else default
        assert (head["ObjectLockMode"], head["ObjectLockRetainUntilDate"].replace(microsecond=0)) == expected, key
        assert is_locked(s3, {"Bucket": locked, "Key": key, "VersionId": head["VersionId"]})


def test_nothing_removes_a_version_in_compliance_mode(server, s3, locked):
    empty = present()
    version, free = put(s3, locked, **lock()), put(s3, locked, "free")
    assert is_locked(s3, version, **BYPASS)
    for weaker in ({}, retention("COMPLIANCE", 1), retention("GOVERNANCE", 9)):
        assert denied(functools.partial(s3.put_object_retention, **version, Retention=weaker, **BYPASS))
    s3.put_object_retention(**version, Retention=retention("COMPLIANCE", 3))
    both = [{"Key": each["Key"], "VersionId": each["VersionId"]} for each in (version, free)]
    result = s3.delete_objects(Bucket=locked, Delete={"Objects": both}, **BYPASS)
    assert result["Deleted"] == both[1:] and [(each["Key"], each["Code"]) for each in result["Errors"]] == [("k", "AccessDenied")]
    store, target = Store(server.grpc_address), {"bucket": locked, "key": "k", "version_id": version["VersionId"]}
    assert failure(lambda: store.DeleteObject(**target))[0] == "PERMISSION_DENIED"
    assert failure(lambda: store.Commit(operations=[{"delete": target}]))[0] == "PERMISSION_DENIED"

    # These succeed, because they only add versions and markers.
    s3.put_object_tagging(**version, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    s3.rename_object(Bucket=locked, Key="moved", RenameSource="k")
    s3.rename_object(Bucket=locked, Key="k", RenameSource="moved")
    run = rustfs_admin("bucket", "rewind", "--bucket", locked, "--to", empty, "--yes", "--endpoint", server.admin_url)
    assert run.code == 0 and s3.list_objects_v2(Bucket=locked)["KeyCount"] == 0, run
    assert s3.get_object(**version)["Body"].read() == b"body"
    assert s3.get_object_retention(**version)["Retention"] == retention("COMPLIANCE", 3)


def test_a_retention_ends_at_its_date(server, s3, locked):
    end = int(time.time()) + 3
    version = put(s3, locked, ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=end)["VersionId"]
    wait_until(lambda: raw(server, "DELETE", f"/{locked}/k?versionId={version}").status == 204, 60, "the deletion")
    assert time.time() >= end


def test_a_legal_hold_binds_until_it_is_lifted(s3, locked):
    version = put(s3, locked, ObjectLockLegalHoldStatus="ON")
    assert s3.get_object(**version)["ObjectLockLegalHoldStatus"] == "ON" and is_locked(s3, version, **BYPASS)
    s3.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
    assert s3.get_object_legal_hold(**version)["LegalHold"] == {"Status": "OFF"}
    s3.delete_object(**version)


def test_a_bypass_needs_the_header_and_the_permission_for_that_key(s3, bob, locked):
    put_policy(
        s3, locked, statement(locked, action=["s3:DeleteObjectVersion", "s3:PutObjectRetention"]),
        statement(locked, action="s3:BypassGovernanceRetention", path="/open*"))
    closed, first, second = (put(s3, locked, key, **lock("GOVERNANCE")) for key in ("closed", "open-1", "open-2"))
    assert is_locked(s3, first) and is_locked(bob, first) and is_locked(bob, closed, **BYPASS)
    assert denied(lambda: bob.put_object_retention(**closed, Retention={}, **BYPASS))
    assert denied(lambda: bob.put_object_retention(**first, Retention={}))
    bob.put_object_retention(**first, Retention={}, **BYPASS)
    bob.delete_object(**first)
    both = [{"Key": each["Key"], "VersionId": each["VersionId"]} for each in (closed, second)]
    assert bob.delete_objects(Bucket=locked, Delete={"Objects": both}, **BYPASS)["Deleted"] == both[1:]
    s3.delete_object(**closed, **BYPASS)


def test_setting_and_seeing_a_lock_need_permissions_of_their_own(server, s3, locked):
    user = make_client(server, make_user(server, locked, {"Action": ["s3:PutObject", "s3:GetObject", "s3:CreateBucket"]}))
    put(user, locked)
    assert denied(lambda: put(user, locked, **lock()))
    assert denied(lambda: user.create_multipart_upload(Bucket=locked, Key="k", ObjectLockLegalHoldStatus="ON"))
    assert send(signed(user, locked, fields={"x-amz-object-lock-legal-hold": "ON"})).status_code == 403
    assert denied(lambda: user.create_bucket(Bucket=f"{locked}-2", ObjectLockEnabledForBucket=True))
    put(s3, locked, **lock(), ObjectLockLegalHoldStatus="ON")
    assert [name for name in user.head_object(Bucket=locked, Key="k") if name.startswith("ObjectLock")] == []


@pytest.mark.parametrize("condition", [
    {"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": 10}},
    {"DateGreaterThan": {"s3:object-lock-retain-until-date": f"{after(10):%Y-%m-%dT%H:%M:%SZ}"}},
    {"StringEquals": {"s3:object-lock-mode": "COMPLIANCE"}},
])
def test_policies_limit_retentions_in_headers_and_documents(s3, locked, condition):
    put_policy(s3, locked, statement(locked, "Deny", action="s3:PutObjectRetention", Condition=condition))
    version = put(s3, locked)
    assert denied(lambda: put(s3, locked, **lock("COMPLIANCE", 11)))
    assert denied(lambda: s3.put_object_retention(**version, Retention=retention("COMPLIANCE", 11)))
    put_in_parts(s3, locked, "parts", **lock("GOVERNANCE", 10))
    s3.put_object_retention(**version, Retention=retention("GOVERNANCE", 10))


def test_a_header_does_not_hide_the_document_from_policies(server, s3, locked):
    only_on = {"StringEquals": {"s3:object-lock-legal-hold": "ON"}}
    put_policy(s3, locked, statement(locked, action="s3:PutObjectLegalHold", Condition=only_on))
    put(s3, locked)
    for hold, status in ((b"ON", 200), (b"OFF", 403)):
        body = b"<LegalHold><Status>%b</Status></LegalHold>" % hold
        assert raw(server, "PUT", f"/{locked}/k?legal-hold", {"x-amz-object-lock-legal-hold": "ON"}, body, "bob").status == status


def test_a_signed_payload_is_enough_for_a_retention(server, s3, locked):
    headers = {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": after(1).isoformat()}
    assert raw(server, "PUT", f"/{locked}/k", headers, b"text", payload_hash="0" * 64).code == "XAmzContentSHA256Mismatch"
    assert raw(server, "PUT", f"/{locked}/k", headers, b"text").status == 200
    assert s3.head_object(Bucket=locked, Key="k")["ObjectLockMode"] == "GOVERNANCE"
