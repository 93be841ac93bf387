"""Everything that clients can learn about a node's data, as one JSON document."""

import hashlib
import json
from collections.abc import Callable, Collection
from typing import Any

from botocore.exceptions import ClientError
from support.clients import make_client
from support.cluster import Node

BUCKET_CALLS = ["get_bucket_versioning", "get_bucket_tagging", "list_objects_v2"]
ACCESS_CALLS = [
    "get_bucket_policy", "get_bucket_cors", "get_bucket_acl", "get_public_access_block", "get_bucket_ownership_controls",
    "get_bucket_notification_configuration",
]


def content(name: str, size: int) -> bytes:
    """Differs from object to object and from block to block, and compresses well."""
    return b"".join(f"{name} {block}\n".encode().ljust(65_536, b".") for block in range(size // 65_536 + 1))[:size]


def s3_client(node: Node) -> Any:
    """Signs a header with two spaces in a row. That avoids a shortcut for signatures in which debug builds of 9f87a51 crash."""
    s3 = make_client(node)
    s3.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header("note", "two  spaces"))
    return s3


def answer(call: Callable[..., dict[str, Any]], **arguments: Any) -> dict[str, Any]:
    """A body is given by its hash, an error by its code."""
    try:
        found = call(**arguments)
    except ClientError as error:
        return {"Error": error.response["Error"]["Code"]}
    del found["ResponseMetadata"]
    if "Body" in found:
        found["Body"] = hashlib.sha256(found["Body"].read()).hexdigest()
    return found


def describe_bucket(s3: Any, bucket: str, with_access: bool) -> dict[str, Any]:
    found = {call: answer(getattr(s3, call), Bucket=bucket) for call in BUCKET_CALLS + (ACCESS_CALLS if with_access else [])}
    found["versions"] = answer(s3.list_object_versions, Bucket=bucket)
    for version in found["versions"].get("Versions", []):
        name = {"Bucket": bucket, "Key": version["Key"], "VersionId": version["VersionId"]}
        version["object"] = answer(s3.get_object, **name, ChecksumMode="ENABLED")
        version["tags"] = answer(s3.get_object_tagging, **name)
        version["attributes"] = answer(s3.get_object_attributes, **name, ObjectAttributes=["Checksum", "ObjectParts", "ObjectSize"])
        if with_access:
            version["acl"] = answer(s3.get_object_acl, **name)
    found["uploads"] = answer(s3.list_multipart_uploads, Bucket=bucket)
    for upload in found["uploads"].get("Uploads", []):
        upload["parts"] = answer(s3.list_parts, Bucket=bucket, Key=upload["Key"], UploadId=upload["UploadId"])
    return found


def describe(node: Node, user_key: list[str] | None, buckets: Collection[str] = ()) -> dict[str, Any]:
    """`user_key`: the access key and secret key of the user; None for a release without users. `buckets`: by default, all."""
    s3 = s3_client(node)
    found = {"list": answer(s3.list_buckets)}
    names = buckets or [each["Name"] for each in found["list"]["Buckets"]]
    found["buckets"] = {name: describe_bucket(s3, name, bool(user_key)) for name in names}
    if user_key:
        iam, user = make_client(node, service="iam"), make_client(node, tuple(user_key))
        found["iam"] = answer(iam.get_account_authorization_details, Filter=["User", "Group", "Role", "LocalManagedPolicy"])
        found["keys"] = answer(iam.list_access_keys, UserName="carol")
        found["user"] = {
            "allowed": answer(user.get_object, Bucket="plain", Key="small"), "denied": answer(user.get_object, Bucket="history", Key="kept")}
    return json.loads(json.dumps(found, default=str))


def changes(node: Node, after: str | None = None) -> dict[str, Any]:
    code, text = node.admin("/metadata/changes" + (f"?after={after}" if after else ""), timeout=60)
    assert code == 200, text
    return json.loads(text)
