"""The inputs with which `script/bench calls` times each gRPC call."""

import functools
import itertools
import os
from collections.abc import Callable
from typing import Any

# A request's fields, or those of each message in a stream.
Fields = dict[str, Any]
Request = Fields | list[Fields]
# Makes a call, and returns its last response.
Send = Callable[[str, Request], Any]

BUCKET, VERSIONED = "bench", "bench-versioned"
KIB, MIB = 1 << 10, 1 << 20
PIECE_BYTES = 256 * KIB
OPERATIONS_MAX = 1000
LEASE_MS = 600_000


class Inputs:
    """`by_call` has functions that each prepare what one call needs and return its request."""

    def __init__(self, send: Send) -> None:
        self.send, self.numbers = send, itertools.count()
        send("CreateBucket", {"bucket": VERSIONED})
        send("SetBucketVersioning", {"bucket": VERSIONED, "versioning": "ENABLED"})
        # For calls that change nothing.
        stored, folder, upload = functools.cache(self.stored), functools.cache(self.folder), functools.cache(self.upload)
        lease, released, uploads = functools.cache(self.lease), functools.cache(self.released), functools.cache(self.uploads)
        leases = functools.cache(lambda count: [self.lease(0) for _ in range(count)])

        def by(unit: str, amounts: tuple[int, ...], make: Callable[[int], Request]) -> dict[str, Callable[[], Request]]:
            return {f"{amount:,} {unit}": functools.partial(make, amount) for amount in amounts}

        small, large, many = (256, 100 * KIB), (256, 16 * MIB), (10, 1000)
        self.by_call: dict[str, dict[str, Callable[[], Request]]] = {
            "CreateBucket": {"": lambda: {"bucket": self.name()}},
            "DeleteBucket": {"": self.bucket},
            "GetBucket": {"": lambda: {"bucket": BUCKET}},
            "ListBuckets": {"one": lambda: {"prefix": VERSIONED}, "all": dict},
            "SetBucketVersioning": {"": lambda: self.bucket() | {"versioning": "ENABLED"}},
            "PutObject": by("bytes", (256, 4 * KIB, 100 * KIB), lambda size: {"object": self.key(), "data": os.urandom(size)}),
            "UploadObject": by("bytes", large, lambda size: [{"object": self.key()}, *pieces(size)]),
            "GetObject": by("bytes", (256, 4 * KIB, 100 * KIB), stored),
            "DownloadObject": by("bytes", large, stored),
            "DeleteObject": by("bytes", small, self.stored),
            "RenameObject": by("bytes", small, lambda size: self.stored(size) | {"new_key": self.name()}),
            "RenamePrefix": by("keys", many, lambda count: self.folder(count) | {"new_prefix": self.name() + "/"}),
            "DeletePrefix": by("keys", many, self.folder),
            "SetObjectTags": by("tags", (1, 10), lambda count: stored(256) | {"tags": tags(count, self.name())}),
            "ListObjects": by("keys", (10, 10_000), folder)
            | by("values", (10, 10_000), lambda count: folder(count) | {"with_bodies": True}),
            "ListObjectVersions": by("versions", (10, 10_000), lambda count: folder(count, VERSIONED)),
            "CreateMultipartUpload": {"": self.key},
            "UploadPart": by("bytes", large, lambda size: [{"target": {"upload": self.upload(0), "number": 1}}, *pieces(size)]),
            "CompleteMultipartUpload": by("external parts", (1, 100), self.completion),
            "AbortMultipartUpload": by("external parts", (1, 100), lambda count: {"upload": self.upload(count)}),
            "ListParts": by("parts", (1, 100), lambda count: {"upload": upload(count)}),
            "ListMultipartUploads": by("uploads", (1, 300), uploads),
            "Commit": by("puts", (1, 10, 1000), lambda count: {"operations": puts(BUCKET, self.name(), count)})
            | by("gets", (10, 100), lambda count: {"operations": [{"get": stored(256)}] * count}),
            "Watch": {"until its first message": lambda: {"buckets": [BUCKET], "prefixes": [self.name()]}},
            "ListReleasedBodies": by("bodies", many, released),
            "AcknowledgeReleasedBodies": by("bodies", many, self.acknowledgement),
            "GrantLease": {"": lambda: {"ttl_ms": LEASE_MS}},
            "KeepAlive": by("leases", (1, 300), lambda count: [{"leases": leases(count)}]),
            "RevokeLease": by("objects", (0, 100), lambda count: {"lease": self.lease(count)}),
            "GetLease": by("objects", (0, 100), lambda count: {"lease": lease(count), "with_objects": True}),
            "GetFeatures": {"": dict},
        }

    def name(self) -> str:
        return f"{next(self.numbers) * 0x9E3779B97F4A7C15 % (1 << 64):016x}"

    def key(self) -> Fields:
        return {"bucket": BUCKET, "key": self.name()}

    def bucket(self) -> Fields:
        bucket = {"bucket": self.name()}
        self.send("CreateBucket", bucket)
        return bucket

    def stored(self, size: int) -> Fields:
        key = self.key()
        self.send("UploadObject", [{"object": key}, *pieces(size)])
        return key

    def folder(self, count: int, bucket: str = BUCKET) -> Fields:
        prefix = self.name() + "/"
        for first in range(0, count, OPERATIONS_MAX):
            self.send("Commit", {"operations": puts(bucket, f"{prefix}{first}", min(OPERATIONS_MAX, count - first))})
        return {"bucket": bucket, "prefix": prefix}

    def upload(self, part_count: int) -> Any:
        upload = self.send("CreateMultipartUpload", self.key()).upload
        for number in range(1, part_count + 1):
            self.send("UploadPart", [{"target": {"upload": upload, "number": number, "external": external_body()}}])
        return upload

    def completion(self, part_count: int) -> Fields:
        upload = self.upload(part_count)
        return {"upload": upload, "parts": self.send("ListParts", {"upload": upload}).parts}

    def uploads(self, count: int) -> Fields:
        prefix = self.name()
        for number in range(count):
            self.send("CreateMultipartUpload", {"bucket": BUCKET, "key": f"{prefix}/{number}"})
        return {"bucket": BUCKET, "prefix": prefix}

    def lease(self, object_count: int) -> int:
        lease: int = self.send("GrantLease", {"ttl_ms": LEASE_MS}).lease
        if object_count:
            self.send("Commit", {"operations": puts(BUCKET, self.name(), object_count, lease=lease)})
        return lease

    def released(self, count: int) -> Fields:
        """A new bucket with so many bodies in its queue."""
        bucket = self.bucket()
        keys = [bucket | {"key": str(number)} for number in range(count)]
        self.send("Commit", {"operations": [{"put": {"object": key, "external": external_body()}} for key in keys]})
        self.send("Commit", {"operations": [{"delete": key} for key in keys]})
        return bucket | {"limit": count}

    def acknowledgement(self, count: int) -> Fields:
        queue = self.released(count)
        return {"bucket": queue["bucket"], "ids": [body.id for body in self.send("ListReleasedBodies", queue).bodies]}


def pieces(size: int) -> list[Fields]:
    return [{"data": os.urandom(min(size, PIECE_BYTES))}] * -(-size // PIECE_BYTES)


def puts(bucket: str, prefix: str, count: int, **fields: object) -> list[Fields]:
    return [{"put": {"object": {"bucket": bucket, "key": f"{prefix}-{n}", **fields}, "data": os.urandom(256)}} for n in range(count)]


def tags(count: int, value: str) -> list[Fields]:
    return [{"key": f"tag-{number}", "value": value} for number in range(count)]


def external_body() -> Fields:
    return {"description": os.urandom(100), "size": 5 * MIB, "etag": os.urandom(16).hex()}
