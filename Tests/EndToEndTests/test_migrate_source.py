"""`rustfs-admin migrate` and sources that page, throttle, encrypt or hide keys."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import base64
import collections
import hashlib
import json
import re
import time
import zlib

import pytest
from support.admin import rustfs_admin
from support.clients import make_client
from support.migration import PARTS, VARIABLES, fill, migrate, read, running_source, source  # noqa: F401
from support.source import MINIO

ENCRYPTION = "x-amz-server-side-encryption"
MISMATCH = "the data does not match its checksum"


@pytest.fixture
def server(own_server):
    return own_server.start()


@pytest.fixture
def s3(server):
    return make_client(server)


def entries(report, kind):
    return {each["what"]: each["why"] for each in report[kind]}


def keys(s3, bucket):
    return [each["Key"] for each in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def error(code):
    return f"<ErrorResponse><Error><Code>{code}</Code></Error></ErrorResponse>".encode()


def crc32(content):
    return zlib.crc32(content).to_bytes(4, "big")


def text(digest):
    return base64.b64encode(digest).decode()


@pytest.mark.long
def test_all_pages_of_the_list_of_buckets_are_read(source, server, s3):
    pages = {None: ("paged-1", "one"), "one": (None, "two"), "two": ("paged-2", "")}
    for name in ("paged-1", "paged-2"):
        fill(source, name, [])

    def page(method, target, *_):
        if target == "/":
            return 400, error("InvalidRequest")
        if target.startswith("/?") and "max-buckets=" in target:
            token = re.search(r"continuation-token=(\w+)", target)
            name, following = pages[token and token[1]]
            content = f"<Buckets>{f'<Bucket><Name>{name}</Name></Bucket>' if name else ''}</Buckets>"
            content += f"<ContinuationToken>{following}</ContinuationToken>"
            return 200, f"<ListAllMyBucketsResult>{content}</ListAllMyBucketsResult>".encode()
        return None

    source.fault = page
    command = ["migrate", "--from", source.url, "--to", server.s3_url]
    run = rustfs_admin(*command, environment=VARIABLES)
    assert run.code == 0, run
    assert [each["Name"] for each in s3.list_buckets()["Buckets"]] == ["paged-1", "paged-2"]
    pages["two"] = ("paged-2", "one")
    run = rustfs_admin(*command, environment=VARIABLES)
    assert run.code != 0 and "does not end" in run.err


@pytest.mark.long
def test_throttling_is_waited_out_at_every_step(source, server, s3):
    fill(source, "throttled", [("k", b"bytes")])
    refusals = {
        "?versioning": [(400, error("Throttling"))],
        "list-type": [(200, b"<ListBucketResult><Contents><Ke")] + [(503, error("SlowDown"))] * 4,
        "HEAD /throttled/k": [(429, b"")],
        "/k?tagging": [(400, error("RequestTimeout"))],
        "GET /throttled/k ": [(503, error("SlowDown"), {"retry-after": "1"})],
    }
    times = collections.defaultdict(list)

    def refuse(method, target, *_):
        step = next((step for step in refusals if step in f"{method} {target} "), None)
        times[step].append(time.monotonic())
        return refusals[step].pop() if refusals.get(step) else None

    source.fault = refuse
    assert migrate(source, server, "throttled")["copied"] == 1
    assert read(s3, "throttled", "k") == b"bytes" and not any(refusals.values())
    refused, repeated = times["GET /throttled/k "]
    assert repeated - refused >= 1


@pytest.mark.skipif(bool(MINIO), reason="MinIO does not have IAM's API")
def test_a_throttled_list_of_users_is_asked_for_again(source, server):
    fill(source, "throttled-iam", [])
    source.iam.create_user(UserName="dora")
    refusals = [(400, error("Throttling"))] * 2
    source.fault = lambda method, *_: method == "POST" and refusals and refusals.pop()
    assert migrate(source, server, "throttled-iam", "--from-iam", source.url)["users"] == 1


def test_objects_with_sse_s3_are_checked_by_their_etag(source, server, s3):
    fill(source, "sse-s3", [("small", b"the last part"), ("parts", PARTS), ("good", b"fine bytes")])
    headers = {ENCRYPTION: "AES256", "server": "AmazonS3"}
    source.fault = lambda method, target, status, body: (status, body.replace(b"the last part", b"the lost part"), headers)
    report = migrate(source, server, "sse-s3", code=1)
    assert entries(report, "failures") == dict.fromkeys(["sse-s3/small", "sse-s3/parts"], MISMATCH)
    assert (keys(s3, "sse-s3"), report["unchecked"]) == (["good"], 0)


def test_an_encrypted_object_of_minio_whose_etag_is_no_md5_must_come_twice_the_same(source, server, s3):
    fill(source, "sse-minio", [("small", b"other bytes"), ("parts", [PARTS[0], b"other bytes"]), ("shaky", b"shaky"), ("good", b"fine")])
    shaky = [b"shak1", b"shak2"]

    def fault(method, target, status, body):
        body = shaky.pop() if body == b"shaky" else body.replace(b"other bytes", b"plain bytes")
        return status, body, {ENCRYPTION: "AES256", "server": "MinIO"}

    source.fault = fault
    report = migrate(source, server, "sse-minio", code=1)
    assert (entries(report, "failures"), report["copied"], report["unchecked"]) == ({"sse-minio/shaky": MISMATCH}, 3, 2)
    assert keys(s3, "sse-minio") == ["good", "parts", "small"] and read(s3, "sse-minio", "small") == b"plain bytes"


def test_objects_with_sse_kms_are_checked_by_their_additional_checksum(source, server, s3):
    # The ETags are those of other bytes than the proxy sends, as with SSE-KMS.
    parts = [PARTS[0], b"plain bytes"]
    checksums = {
        "none": {},
        "small": {"x-amz-checksum-sha256": text(hashlib.sha256(parts[1]).digest())},
        "small-wrong": {"x-amz-checksum-crc32": text(crc32(b"wrong"))},
        "parts-whole": {"x-amz-checksum-crc32": text(crc32(b"".join(parts))), "x-amz-checksum-type": "FULL_OBJECT"},
        "parts-composite": {"x-amz-checksum-crc32": text(crc32(b"".join(map(crc32, parts)))) + "-2"},
        "parts-wrong": {"x-amz-checksum-crc32": text(crc32(b"wrong")) + "-2"},
    }
    fill(source, "sse-kms", [(key, [PARTS[0], b"other bytes"] if "parts" in key else b"other bytes") for key in checksums])

    def fault(method, target, status, body):
        headers = {ENCRYPTION: "aws:kms", **checksums.get(target.removeprefix("/sse-kms/"), {})}
        return status, body.replace(b"other bytes", b"plain bytes"), headers

    source.fault = fault
    report = migrate(source, server, "sse-kms", code=1)
    assert entries(report, "failures") == dict.fromkeys(["sse-kms/small-wrong", "sse-kms/parts-wrong"], MISMATCH)
    assert (keys(s3, "sse-kms"), report["unchecked"]) == (["none", "parts-composite", "parts-whole", "small"], 1)
    assert s3.head_object(Bucket="sse-kms", Key="small", ChecksumMode="ENABLED")["ChecksumSHA256"] in checksums["small"].values()


@pytest.mark.long
@pytest.mark.parametrize("versioned", [False, True])
def test_keys_that_minio_hides_are_reported_and_taken_by_name(source, server, s3, tmp_path, versioned):
    bucket = f"hidden-{int(versioned)}"
    fill(source, bucket, [("a/b", b"older"), ("a/b", b"hidden"), ("a", b"1"), ("z", b"2")], versioned=versioned)

    def like_minio(method, target, status, body):
        # Also for MinIO itself, which takes minutes to count.
        if target == "/minio/admin/v3/accountinfo":
            return 200, json.dumps({"Buckets": [{"name": bucket, "objects": 3}]}).encode()
        if not MINIO:
            body = re.sub(rb"(?s)<(Contents|Version)>((?!</\1>).)*<Key>a(/|%2F)b</Key>.*?</\1>", b"", body)
            body = re.sub(rb"<KeyCount>\d+", b"<KeyCount>%d" % (body.count(b"<Contents>") + body.count(b"<CommonPrefixes>")), body)
        return status, body, {"server": "MinIO"}

    source.fault = like_minio
    remarks = entries(migrate(source, server, bucket), "remarks")
    assert "--unlisted" in remarks["the source"] and "counts 3 keys, and 2 were found" in remarks[bucket]
    assert keys(s3, bucket) == ["a", "z"]

    names = tmp_path / "names"
    for copied, text, encoding in (
        (1, f"\r\n  {bucket}/a/b\r\n \t\r\n# drive 2\r\n\ufeff{bucket}/z\r\n", "utf-16"), (0, f"s3://{bucket}/a/b\r./{bucket}/z", "utf-8"),
    ):
        names.write_bytes(text.encode(encoding))
        report = migrate(source, server, bucket, "--unlisted", names)
        assert (report["copied"], list(entries(report, "remarks"))) == (copied, [f"{bucket}/a/b"])
    assert read(s3, bucket, "a/b") == b"hidden"

    names.write_text(f"{bucket}/absent\n")
    assert list(entries(migrate(source, server, bucket, "--unlisted", names, code=1), "failures")) == [f"{bucket}/absent"]
    for text in "no slash\n", f'"{bucket}/a/b"\n':
        names.write_text(text)
        assert "Line 1" in str(migrate(source, server, bucket, "--unlisted", names, code=66))
