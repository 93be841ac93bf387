"""The most expensive legal form of each gRPC call."""

from collections.abc import Callable
from typing import Any

from . import stock
from .stock import ATTRIBUTES, ETAG, INLINE, LARGE, key
from .table import Load, Noisy, add, row
from .tenant import Rpc, Tenant

KEYS = [key(number) for number in range(1000)]
PIECES = [{"data": LARGE[: 13 << 20]}, {"data": LARGE[13 << 20 :]}]


def read(t: Noisy, method: str, bucket: Callable[[Tenant], str], **fields: Any) -> Load:
    return t.stock.rpc(method, bucket=bucket(t.stock), **fields)


add("grpc:GetFeatures", lambda t: t.rpc("GetFeatures"))
add("grpc:CreateBucket", lambda t: [[t.rpc("CreateBucket", bucket=f"{t.name}-{number}")] for number in range(5000)])
add(
    "grpc:DeleteBucket",
    lambda t: [[t.rpc(method, bucket=stock.full_upload(t, t.bucket).bucket) for method in ("DeleteBucket", "CreateBucket")]],
)
add("grpc:GetBucket", lambda t: stock.user(t).rpc("GetBucket", bucket=t.bucket))
add("grpc:ListBuckets", lambda t: stock.with_buckets(t.stock).rpc("ListBuckets"))
add(
    "grpc:SetBucketVersioning",
    lambda t: [[t.rpc("SetBucketVersioning", bucket=t.bucket, versioning=state)] for state in ("ENABLED", "SUSPENDED")],
)

add("grpc:GetObject", read, heavy=True, method="GetObject", bucket=stock.parted, key="0")
add("grpc:GetObject+inline", read, method="GetObject", bucket=stock.bodies, key="0")
add("grpc:DeleteObject+policies", lambda t: stock.user(t).rpc("DeleteObject", bucket=t.bucket, key=key(0)))
add("grpc:DownloadObject", read, heavy=True, method="DownloadObject", bucket=stock.bodies, key="large")
add("grpc:ListObjects", read, heavy=True, method="ListObjects", bucket=stock.bodies, with_bodies=True)
add("grpc:ListObjects+markers", read, method="ListObjects", bucket=stock.markers, delimiter="/")
add("grpc:ListObjectVersions", read, heavy=True, method="ListObjectVersions", bucket=stock.long_keys)
add("grpc:ListMultipartUploads", read, heavy=True, method="ListMultipartUploads", bucket=stock.long_keys)
add("grpc:ListParts", lambda t: t.stock.rpc("ListParts", upload=stock.full_upload(t.stock, t.stock.bucket)), heavy=True)

add("grpc:UploadObject", lambda t: t.rpc("UploadObject", {"object": {"bucket": t.bucket, "key": key(0)}}, *PIECES), heavy=True)
add(
    "grpc:DeleteObject",
    lambda t: [
        [t.stock.rpc("DeleteObject", bucket=stock.parted(t.stock), key="1", version_id=each)] for each in stock.parted_versions(t.stock, 5)
    ],
)
add("grpc:RenameObject", lambda t: [[t.rpc("RenameObject", bucket=stock.parted(t), key=old, new_key=new) for old, new in ("01", "10")]])
add(
    "grpc:SetObjectTags",
    lambda t: [[t.stock.rpc("SetObjectTags", bucket=stock.parted(t.stock), key="0", tags=stock.tags(10, letter))] for letter in "vw"],
)
add("grpc:CreateMultipartUpload", lambda t: t.rpc("CreateMultipartUpload", bucket=t.bucket, key=key(0), attributes=ATTRIBUTES))
add("grpc:CompleteMultipartUpload", lambda t: [[stock.completion(t, stock.full_upload(t, t.bucket, name))] for name in "01"], heavy=True)
add("grpc:AbortMultipartUpload", lambda t: [[t.rpc("AbortMultipartUpload", upload=stock.full_upload(t, t.bucket, name))] for name in "01"])
add("grpc:Commit", lambda t: stock.puts(t, t.bucket, KEYS, INLINE[:6000]), heavy=True)
add("grpc:Commit+policies", lambda t: stock.puts(stock.user(t), t.bucket, KEYS), heavy=True)
add("grpc:Commit+empty", lambda t: t.rpc("Commit", operations=[{"check_empty": {"bucket": t.bucket, "prefix": "absent/"}}] * 16))


@row("grpc:PutObject", heavy=True, consistency="STRONG")
@row("grpc:PutObject+eventual", heavy=True, consistency="EVENTUAL")
def put(t: Noisy, consistency: str) -> Load:
    return t.rpc("PutObject", object={"bucket": t.bucket, "key": key(0), "attributes": ATTRIBUTES}, data=INLINE, consistency=consistency)


@row("grpc:UploadPart", heavy=True)
def upload_part(t: Noisy) -> Load:
    upload = t.send(t.rpc("CreateMultipartUpload", bucket=t.bucket, key=key(0))).upload
    return t.rpc("UploadPart", {"target": {"upload": upload, "number": 1}}, *PIECES)


@row("grpc:Commit+reads", heavy=True, writes=False)
@row("grpc:Commit+results", heavy=True, writes=True)
def commit_reads(t: Noisy, writes: bool) -> Load:
    """With a write and a request id, the results go through the log and are stored."""
    operations = [{"get": {"bucket": stock.bodies(t), "key": str(number)}} for number in range(8)]
    if not writes:
        return t.rpc("Commit", operations=operations)
    operations.append({"delete": {"bucket": t.bucket, "key": "absent"}})
    return [[t.rpc("Commit", operations=operations, request_id=str(number))] for number in range(5000)]


@row("grpc:Commit+tags")
def commit_tags(t: Noisy) -> Load:
    """A small request that changes large objects."""
    changes = [{"bucket": stock.bodies(t), "key": str(n % 100), "tags": [{"key": "turn", "value": str(n)}]} for n in range(1000)]
    return t.rpc("Commit", operations=[{"set_tags": change} for change in changes])


@row("grpc:RenamePrefix", heavy=True, has_policies=False)
@row("grpc:RenamePrefix+policies", heavy=True, has_policies=True)
def rename_prefix(t: Noisy, has_policies: bool) -> Load:
    t.send(stock.puts(t, t.bucket, KEYS[:500] if has_policies else KEYS, INLINE[:6000]))
    caller = stock.user(t) if has_policies else t
    there, back = (caller.rpc("RenamePrefix", bucket=t.bucket, prefix=old, new_prefix=new) for old, new in ("ab", "ba"))
    return [[there, back], [back, there]]


@row("grpc:DeletePrefix", heavy=True, has_policies=False)
@row("grpc:DeletePrefix+policies", heavy=True, has_policies=True)
def delete_prefix(t: Noisy, has_policies: bool) -> Load:
    caller = stock.user(t) if has_policies else t
    return [[stock.puts(t, t.bucket, KEYS), caller.rpc("DeletePrefix", bucket=t.bucket, prefix="a")]]


@row("grpc:Watch", heavy=True)
def watch(t: Noisy) -> Load:
    t.send_at_once(stock.puts(t, t.bucket, [f"{number:02}"], INLINE) for number in range(100))
    return stock.user(t).rpc("Watch", from_oldest=True, buckets=[t.bucket], prefixes=[f"{n:02}" for n in range(100)], with_bodies=True)


def release(t: Tenant, count: int, size: int) -> None:
    """Each overwrite queues the previous description."""
    bodies = ({"description": LARGE[number : number + size], "size": 1, "etag": ETAG} for number in range(count + 1))
    t.send_at_once(t.rpc("PutObject", object={"bucket": t.bucket, "key": key(0)}, external=body) for body in bodies)


@row("grpc:ListReleasedBodies", heavy=True)
def list_released(t: Noisy) -> Load:
    release(t, 100, 64 << 10)
    return t.rpc("ListReleasedBodies", bucket=t.bucket)


@row("grpc:AcknowledgeReleasedBodies")
def acknowledge(t: Noisy) -> Load:
    release(t, 1000, 16 << 10)
    ids = [0]
    while page := t.send(t.rpc("ListReleasedBodies", bucket=t.bucket, after=ids[-1])).bodies:
        ids += [body.id for body in page]
    return t.rpc("AcknowledgeReleasedBodies", bucket=t.bucket, ids=ids[1:])


def grant(t: Tenant) -> Rpc:
    return t.rpc("GrantLease", ttl_ms=3_600_000)


def full_lease(t: Tenant, prefix: str) -> int:
    lease: int = t.send(grant(t)).lease
    t.send(stock.puts(t, t.bucket, [key(number, prefix) for number in range(1000)], lease=lease))
    return lease


add("grpc:GrantLease", lambda t: t.rpc("GrantLease", ttl_ms=2000), heavy=True)
add("grpc:KeepAlive", lambda t: t.rpc("KeepAlive", *[{"leases": [each.lease for each in t.send_at_once([grant(t)] * 1000)]}] * 20))
add("grpc:GetLease", lambda t: t.rpc("GetLease", lease=full_lease(t, "a"), with_objects=True), heavy=True)
add("grpc:RevokeLease", lambda t: [[t.rpc("RevokeLease", lease=full_lease(t, prefix))] for prefix in "abcde"])
