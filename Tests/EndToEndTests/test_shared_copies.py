"""Copies that use the files of their source."""

import io
import json
import os

import pytest
from boto3.s3.transfer import TransferConfig
from support.clients import make_client
from support.server import wait_for

MIB = 1 << 20
BODY = os.urandom(11 * MIB)
SOURCE = {"Bucket": "first", "Key": "source"}


@pytest.fixture
def s3(own_server):
    own_server.start()
    client = make_client(own_server)
    for name in ("first", "second"):
        client.create_bucket(Bucket=name)
    return client


def in_parts(size):
    return TransferConfig(multipart_threshold=size, multipart_chunksize=size)


def read(client, bucket, key):
    return client.get_object(Bucket=bucket, Key=key)["Body"].read()


@pytest.mark.parametrize("part_size,file_count", [(5 * MIB, 3), (6 * MIB, 5)])
def test_a_managed_copy_shares_the_parts_that_it_takes_whole(own_server, s3, part_size, file_count):
    s3.upload_fileobj(io.BytesIO(BODY), "first", "source", Config=in_parts(5 * MIB))
    s3.copy(SOURCE, "second", "copy", Config=in_parts(part_size))
    assert len(own_server.body_files()) == file_count
    same_etag = s3.head_object(**SOURCE)["ETag"] == s3.head_object(Bucket="second", Key="copy")["ETag"]
    assert same_etag == (file_count == 3)
    method = "shared" if file_count == 3 else "written"
    assert f's3_copied_bytes_total{{method="{method}"}} {len(BODY)}' in own_server.admin("/metrics")[1]
    s3.delete_object(**SOURCE)
    assert read(s3, "second", "copy") == BODY
    s3.delete_object(Bucket="second", Key="copy")
    wait_for(lambda: not own_server.body_files())


def test_new_metadata_makes_a_version_without_new_files(own_server, s3):
    s3.put_bucket_versioning(Bucket="first", VersioningConfiguration={"Status": "Enabled"})
    old = s3.put_object(**SOURCE, Body=BODY, ContentType="a/old")
    new = s3.copy_object(**SOURCE, CopySource=SOURCE, MetadataDirective="REPLACE", ContentType="a/new")
    assert new["VersionId"] != old["VersionId"] and new["CopyObjectResult"]["ETag"] == old["ETag"]
    assert len(own_server.body_files()) == 1
    assert s3.head_object(**SOURCE, VersionId=old["VersionId"])["ContentType"] == "a/old"
    s3.delete_object(**SOURCE, VersionId=old["VersionId"])
    own_server.restart()
    assert read(make_client(own_server), "first", "source") == BODY


def test_another_account_gets_files_of_its_own(own_server, s3):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::first/*"}
    s3.delete_public_access_block(Bucket="first")
    s3.put_bucket_policy(Bucket="first", Policy=json.dumps({"Statement": [statement]}))
    s3.put_object(**SOURCE, Body=BODY)
    bob = make_client(own_server, "bob")
    bob.create_bucket(Bucket="theirs")
    bob.copy_object(Bucket="theirs", Key="copy", CopySource=SOURCE)
    assert len(own_server.body_files()) == 2
    assert read(bob, "theirs", "copy") == BODY


@pytest.mark.parametrize("algorithm,shares", [(None, True), ("SHA1", True), ("CRC32C", False), ("SHA256", False)])
def test_a_copy_of_a_multipart_object_keeps_its_parts_if_its_checksum_allows(own_server, s3, algorithm, shares):
    s3.upload_fileobj(io.BytesIO(BODY), "first", "source", {"ChecksumAlgorithm": "SHA1"}, Config=in_parts(5 * MIB))
    source = s3.head_object(**SOURCE, ChecksumMode="ENABLED")
    s3.copy_object(Bucket="second", Key="copy", CopySource=SOURCE, **({"ChecksumAlgorithm": algorithm} if algorithm else {}))
    copy = s3.head_object(Bucket="second", Key="copy", ChecksumMode="ENABLED")
    assert len(own_server.body_files()) == (3 if shares else 4)
    assert (copy["ETag"] == source["ETag"]) == shares
    if algorithm in (None, "SHA1"):
        assert copy["ChecksumSHA1"] == source["ChecksumSHA1"]
    else:
        assert "-" not in copy[f"Checksum{algorithm}"]
    s3.delete_object(**SOURCE)
    assert read(s3, "second", "copy") == BODY
