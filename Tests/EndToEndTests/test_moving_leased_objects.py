"""A lease does not reach an object that somebody else has moved."""

import pytest
from support.clients import make_user, raw
from support.rpc import Store


@pytest.mark.parametrize("is_versioned", [False, True])
def test_a_lease_follows_only_the_renames_of_its_holder(server, s3, bucket, is_versioned):
    if is_versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    root = Store(server.grpc_address)
    holder, other = (Store(server.grpc_address, make_user(server, f"{bucket}-{name}", {"Action": "s3:*"})) for name in ("holder", "other"))
    lease = holder.GrantLease(ttl_ms=600_000).lease

    def put(name):
        holder.PutObject(object={"bucket": bucket, "key": f"in/{name}", "lease": lease}, data=b"x")
        return f"in/{name}"

    for name, mover in (("holder", holder), ("other", other), ("root", root)):
        mover.RenameObject(bucket=bucket, key=put(name), new_key=f"out/{name}")
        mover.RenamePrefix(bucket=bucket, prefix=put(name), new_prefix=f"out/{name}-prefix")
    assert raw(server, "PUT", f"/{bucket}/out/s3?renameObject=", {"x-amz-rename-source": put("s3")}).status == 200
    source = f"{bucket}/{put('source')}"
    s3.copy_object(Bucket=bucket, Key="out/copy", CopySource=source)
    upload = {"Bucket": bucket, "Key": "out/parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    etag = s3.upload_part_copy(**upload, PartNumber=1, CopySource=source)["CopyPartResult"]["ETag"]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    other.Commit(operations=[{"put": {"object": {"bucket": bucket, "key": put("replaced")}, "data": b"y"}}])

    assert holder.RevokeLease(lease=lease).count == 3
    assert [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]] == [
        "in/replaced", "out/copy", "out/other", "out/other-prefix", "out/parts", "out/root", "out/root-prefix", "out/s3"]
