"""Small valid S3 requests. The rows of chaos.neighbours are the largest ones, which are too slow to send by the thousand."""

import base64
import hashlib
from typing import NamedTuple

from support.cluster import ROOT

from chaos.neighbours.s3_rows import SETTINGS, leaves, xml
from chaos.neighbours.stock import LARGE, document
from chaos.neighbours.tenant import Tenant, element

DATE = "Wed, 01 Jan 2020 00:00:00 GMT"
SMALLER = {"?cors": "xml/cors", "?lifecycle": "xml/lifecycle", "?notification": "xml/notifications", "?policy": "policy/bucket"}


class Seed(NamedTuple):
    method: str
    target: str
    body: bytes = b""
    headers: dict[str, str] | None = None


def amz(prefix: str = "", **values: str) -> dict[str, str]:
    return {f"x-amz-{prefix}{name.replace('_', '-')}": value for name, value in values.items()}


def customer_key(prefix: str = "") -> dict[str, str]:
    key, digest = (base64.b64encode(each).decode() for each in (LARGE[:32], hashlib.md5(LARGE[:32]).digest()))
    return amz(f"{prefix}server-side-encryption-customer-", algorithm="AES256", key=key, key_md5=digest)


def settings(t: Tenant, bucket: str) -> list[Seed]:
    """In a bucket of their own, because a policy or a retention would stop the other requests."""
    t.send(t.s3("PUT", f"/{bucket}", headers=amz(object_ownership="ObjectWriter", bucket_object_lock_enabled="true")))
    t.send(t.s3("PUT", f"/{bucket}/object"))
    trust = document({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": t.account}})
    t.send(t.iam("CreateRole", RoleName=bucket, AssumeRolePolicyDocument=trust))
    lock = amz("object-lock-", mode="GOVERNANCE", retain_until_date="2100-01-01T00:00:00.000Z", legal_hold="ON")
    found = [Seed("PUT", f"/{bucket}/object", b"data", lock | amz(grant_read=f'id="{t.name}"'))]
    own = {":::logs": f":::{bucket}", '"Resource":"*"': f'"Resource":"arn:aws:s3:::{bucket}/a*"', '"c"': f'"{t.name}"'}
    own |= {"111122223333": t.account, "Reader": bucket, "2020-": "2100-"}
    for target, largest in SETTINGS.values():
        text = (ROOT / "Fuzz/Seeds" / SMALLER[target]).read_text() if target in SMALLER else largest(t, 0)
        for old, new in own.items():
            text = text.replace(old, new)
        found += [Seed("PUT", f"/{bucket}{target}", text.encode()), Seed("GET", f"/{bucket}{target}")]
    return found


def objects(t: Tenant, bucket: str) -> list[Seed]:
    b, etag = f"/{bucket}", hashlib.md5(b"data").hexdigest()
    t.send_all(t.s3("PUT", path, body) for path, body in ((b, b""), (f"{b}/object", b"data"), (f"{b}/old", b"data")))
    t.send(t.s3("PUT", f"{b}/sealed", LARGE[:140_000], customer_key()))
    parted, upload, ending = (
        f"{b}/{key}?uploadId=" + element(t.send(t.s3("POST", f"{b}/{key}?uploads")), "UploadId") for key in ("parted", "open", "ending")
    )
    t.send_all(t.s3("PUT", f"{each}&partNumber=1", b"data") for each in (parted, upload, ending))
    parts = xml("CompleteMultipartUpload/Part", leaves(PartNumber=1, ETag=etag)).encode()
    t.send(t.s3("POST", parted, parts))
    token = element(t.send(t.s3("GET", f"{b}?list-type=2&max-keys=1")), "NextContinuationToken")
    deletion = xml("Object", leaves(Key="new", VersionId="null", ETag=etag, Size=4, LastModifiedTime=DATE))
    kms = amz("server-side-encryption-", aws_kms_key_id="first", context=base64.b64encode(b'{"name":"value"}').decode())
    source = amz(copy_source=f"{b}/sealed?versionId=null", copy_source_if_modified_since=DATE) | customer_key("copy-source-")
    return [
        Seed("PUT", f"{b}-2", xml("CreateBucketConfiguration/Tags/Tag", leaves(Key="a", Value="b")).encode()),
        Seed("PUT", f"{b}/new", b"data", amz(tagging="a=1&b=2", meta_a="=?UTF-8?B?w6k=?=", storage_class="GLACIER") | {"expires": DATE}),
        Seed("PUT", f"{b}/new", b"data", amz(checksum_crc32="rfPzYw==", rustfs_last_modified="2020-01-01T00:00:00Z")),
        Seed("PUT", f"{b}/new", b"data", kms | amz(server_side_encryption="aws:kms")),
        Seed("PUT", f"{b}/new", b"data", customer_key() | {"x-rustfs-if-revision": "1", "x-rustfs-write-consistency": "strong"}),
        Seed("PUT", f"{b}/old", b"", source | amz(metadata_directive="REPLACE", tagging_directive="COPY")),
        Seed("PUT", f"{b}/new?renameObject", b"", amz(rename_source=f"{b}/old", rename_source_if_modified_since=DATE, client_token="1")),
        Seed("PUT", f"{upload}&partNumber=2", b"", source | amz(copy_source_range="bytes=1-65536")),
        Seed("POST", f"{b}/new?uploads", b"", amz(checksum_algorithm="CRC32", checksum_type="FULL_OBJECT")),
        Seed("POST", ending, parts, amz(mp_object_size="4")),
        Seed("POST", f"{b}?delete", xml("Delete", leaves(Quiet="false"), deletion).encode()),
        Seed("POST", f"{b}/new?restore", xml("RestoreRequest/Days", "1").encode()),
        Seed("DELETE", f"{b}/new?versionId=null", b"", amz(if_match_size="4", if_match_last_modified_time=DATE)),
        Seed("GET", f"{b}/sealed", b"", customer_key() | {"range": "bytes=65535-131072"}),
        Seed("GET", f"{b}/new?response-content-type=text/plain", b"", {"range": "bytes=-2", "if-modified-since": DATE}),
        Seed("PUT", f"{b}?versioning", xml("VersioningConfiguration/Status", "Enabled").encode()),
        Seed("GET", f"{b}/object", b"", {"x-rustfs-as-of": "2020-01-01T00:00:00Z", "x-rustfs-read-consistency": "eventual"}),
        Seed("HEAD", f"{b}/parted?partNumber=1", b"", amz(checksum_mode="ENABLED", expected_bucket_owner=t.account)),
        Seed("GET", f"{b}/parted?attributes", b"", amz(object_attributes="ObjectParts,ETag", max_parts="1", part_number_marker="0")),
        Seed("GET", f"{upload}&max-parts=1&part-number-marker=0"),
        Seed("GET", f"{b}?list-type=2&max-keys=2&continuation-token={token}&delimiter=/&encoding-type=url"),
        Seed("GET", f"{b}?versions&max-keys=2&prefix=o&key-marker=object&version-id-marker=null"),
        Seed("GET", f"{b}?uploads&max-uploads=1&key-marker=open&upload-id-marker={upload.partition('=')[2]}"),
        Seed("GET", "/?max-buckets=1&prefix=f"),
    ]
