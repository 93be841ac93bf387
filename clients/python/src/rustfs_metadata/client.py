"""The client."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from types import TracebackType
from typing import BinaryIO

from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from ._upload import Upload
from .streams import Download, Listing, VersionListing, Watch
from .transaction import Transaction, conditions, delete_request, put_request, tags_request
from .types import (
    Attributes, Bucket, ChangeKind, Consistency, DeleteResult, ExternalBody, Linearizable, ListedUpload, MultipartUpload, Object,
    ObjectInfo, Part, Position, PutResult, RenamePrefixResult, Versioning, WriteConsistency, moment_message, texts, time_of)

_SMALL_BODY_BYTES_MAX = 128 << 10


class Client:
    """Calls the nodes of a cluster. May be used by several threads.

    `endpoints`: `host:port` of each node's gRPC endpoint. The first one is asked until it fails, then the next.
    `tls`: True for the authorities that are generally trusted, or a PEM file with the right ones. Without it keys cross the network in
    the clear.
    `timeout`: seconds for a call, with all its attempts; of a stream, until it begins. Each call can have its own.

    A call goes on at another node when one is gone, or could not do it. A write is repeated only if it was certainly not done. Otherwise
    it raises `OutcomeUnknown`."""

    def __init__(
        self, endpoints: Sequence[str], *, access_key: str, secret_key: str, session_token: str | None = None,
        tls: bool | str | os.PathLike[str] = False, timeout: float = 30,
    ) -> None:
        self._nodes = Nodes(endpoints, access_key, secret_key, session_token, tls, timeout)

    def close(self) -> None:
        """Ends all calls."""
        self._nodes.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()

    # Buckets. Writes return the index of the log at which they are applied.

    def create_bucket(self, bucket: str, *, timeout: float | None = None) -> int:
        request = m.CreateBucketRequest(bucket=bucket)
        return self._nodes.unary("CreateBucket", request, m.CreateBucketResponse, timeout).applied_index

    def delete_bucket(self, bucket: str, *, timeout: float | None = None) -> int:
        request = m.DeleteBucketRequest(bucket=bucket)
        return self._nodes.unary("DeleteBucket", request, m.DeleteBucketResponse, timeout).applied_index

    def get_bucket(self, bucket: str, *, read: Consistency = Linearizable(), timeout: float | None = None) -> Bucket:
        request = m.GetBucketRequest(bucket=bucket, read=read._message())
        return Bucket._of(self._nodes.unary("GetBucket", request, m.GetBucketResponse, timeout, is_read=True).bucket)

    def list_buckets(self, *, prefix: str = "", timeout: float | None = None) -> Iterator[Bucket]:
        """The buckets of the caller's account, in the order of their names."""
        request = m.ListBucketsRequest(prefix=prefix)
        while True:
            page = self._nodes.unary("ListBuckets", request, m.ListBucketsResponse, timeout, is_read=True)
            yield from map(Bucket._of, page.buckets)
            if not page.next_start_after:
                return
            request.start_after = page.next_start_after

    def set_bucket_versioning(self, bucket: str, versioning: Versioning, *, timeout: float | None = None) -> int:
        """`ENABLED` or `SUSPENDED`."""
        if not isinstance(versioning, Versioning):
            raise TypeError("versioning must be Versioning.ENABLED or Versioning.SUSPENDED")
        request = m.SetBucketVersioningRequest(bucket=bucket, versioning=versioning.name)
        return self._nodes.unary("SetBucketVersioning", request, m.SetBucketVersioningResponse, timeout).applied_index

    # Objects

    def put_object(
        self, bucket: str, key: str, body: bytes | ExternalBody, *, attributes: Attributes | None = None, if_absent: bool = False,
        if_match: str | Iterable[str] = (), write: WriteConsistency = WriteConsistency.STRONG, timeout: float | None = None,
    ) -> PutResult:
        """Makes an object's newest version.

        `if_absent`: there must be no object. `if_match`: it must have this ETag, or one of these; `*`: there must be one.
        `write`: a body of more than 128 KiB is always written strongly.
        Raises `PreconditionFailed`, or `NotFound` if there is none to match."""
        if not isinstance(body, ExternalBody) and len(body) > _SMALL_BODY_BYTES_MAX:
            return self.upload_object(bucket, key, body, attributes=attributes, if_absent=if_absent, if_match=if_match, timeout=timeout)
        request = put_request(bucket, key, body, attributes, if_absent, if_match)
        request.MergeFrom(m.PutObjectRequest(consistency=write.name))
        return PutResult._of(self._nodes.unary("PutObject", request, m.PutObjectResponse, timeout))

    def upload_object(
        self, bucket: str, key: str, source: bytes | BinaryIO | Iterable[bytes], *, attributes: Attributes | None = None,
        if_absent: bool = False, if_match: str | Iterable[str] = (), timeout: float | None = None,
    ) -> PutResult:
        """As `put_object`, for bodies of any size: from a file that is open for reading bytes, or from pieces.

        `timeout`: until an attempt is the last one. An attempt itself takes as long as it needs. What can be read only once is sent only
        once."""
        target = put_request(bucket, key, b"", attributes, if_absent, if_match).object
        upload = Upload("UploadObject", m.UploadObjectRequest(object=target), m.PutObjectResponse, source)
        return PutResult._of(self._nodes.ask(upload.send, timeout, upload.may_repeat))

    def get_object(
        self, bucket: str, key: str, *, version_id: str = "", as_of: datetime | int | None = None, read: Consistency = Linearizable(),
        timeout: float | None = None,
    ) -> Object:
        """The newest version, or that of `version_id`, with its whole body in memory. `download_object` has it piece by piece.

        `as_of`: the version that was the newest at a time, or at an index of the log. The bucket must have had versioning then."""
        request = m.GetObjectRequest(bucket=bucket, key=key, version_id=version_id, as_of=moment_message(as_of), read=read._message())
        answer = self._nodes.unary("GetObject", request, m.GetObjectResponse, timeout, is_read=True)
        info = ObjectInfo._of(answer.object)
        if answer.HasField("external"):
            return Object(info, ExternalBody(answer.external, info.size, info.etag))
        if answer.HasField("data"):
            return Object(info, answer.data)
        with self.download_object(bucket, key, version_id=version_id, as_of=as_of, read=read) as download:
            return Object(download.info, download.read())

    def head_object(
        self, bucket: str, key: str, *, version_id: str = "", as_of: datetime | int | None = None, read: Consistency = Linearizable(),
        timeout: float | None = None,
    ) -> ObjectInfo:
        request = m.GetObjectRequest(
            bucket=bucket, key=key, version_id=version_id, as_of=moment_message(as_of), read=read._message(), without_body=True)
        return ObjectInfo._of(self._nodes.unary("GetObject", request, m.GetObjectResponse, timeout, is_read=True).object)

    def download_object(
        self, bucket: str, key: str, *, version_id: str = "", offset: int = 0, length: int | None = None,
        as_of: datetime | int | None = None, read: Consistency = Linearizable(),
    ) -> Download:
        """The bytes of a version, piece by piece: at most `length` of them (at least 1) from `offset` on."""
        if length is not None and length < 1:
            raise ValueError("length must be at least 1")
        return Download(self._nodes, m.DownloadObjectRequest(
            bucket=bucket, key=key, version_id=version_id, as_of=moment_message(as_of), read=read._message(), offset=offset,
            length=length or 0))

    def delete_object(
        self, bucket: str, key: str, *, version_id: str = "", if_match: str | Iterable[str] = (),
        write: WriteConsistency = WriteConsistency.STRONG, timeout: float | None = None,
    ) -> DeleteResult:
        """Deletes an object, or hides it behind a delete marker where the bucket keeps versions. It succeeds if there is none.

        `version_id`: this version goes for good."""
        request = delete_request(bucket, key, version_id, if_match)
        request.MergeFrom(m.DeleteObjectRequest(consistency=write.name))
        return DeleteResult._of(self._nodes.unary("DeleteObject", request, m.DeleteObjectResponse, timeout))

    def rename_object(
        self, bucket: str, key: str, new_key: str, *, if_absent: bool = False, if_match: str | Iterable[str] = (),
        source_if_match: str | Iterable[str] = (), timeout: float | None = None,
    ) -> PutResult:
        """Gives an object another key, at one instant. An object that has the new key is replaced.

        `if_absent`, `if_match`: of what is at the new key, as for `put_object`. `source_if_match`: of the object that is renamed."""
        request = m.RenameObjectRequest(
            bucket=bucket, key=key, new_key=new_key, conditions=conditions(False, source_if_match),
            new_key_conditions=conditions(if_absent, if_match))
        return PutResult._of(self._nodes.unary("RenameObject", request, m.RenameObjectResponse, timeout))

    def rename_prefix(
        self, bucket: str, prefix: str, new_prefix: str, *, if_absent: bool = False, timeout: float | None = None
    ) -> RenamePrefixResult:
        """Renames all objects of a prefix, or none. They are at most 1,000, or 500 where policies decide.

        `if_absent`: there must be no object at any of the new keys."""
        request = m.RenamePrefixRequest(bucket=bucket, prefix=prefix, new_prefix=new_prefix, if_absent=if_absent)
        answer = self._nodes.unary("RenamePrefix", request, m.RenamePrefixResponse, timeout)
        return RenamePrefixResult(answer.count, answer.applied_index)

    def set_object_tags(
        self, bucket: str, key: str, tags: Mapping[str, str], *, version_id: str = "", timeout: float | None = None
    ) -> int:
        """Replaces the tags of a version. That makes no new one."""
        request = tags_request(bucket, key, tags, version_id)
        return self._nodes.unary("SetObjectTags", request, m.SetObjectTagsResponse, timeout).applied_index

    def list_objects(
        self, bucket: str, *, prefix: str = "", delimiter: str = "", start_after: str = "", limit: int = 0,
        as_of: datetime | int | None = None, read: Consistency = Linearizable(),
    ) -> Listing:
        """All keys, or the first `limit` of them. With a delimiter, keys that have it behind the prefix are shown as one common prefix."""
        return Listing(self._nodes, m.ListObjectsRequest(
            bucket=bucket, prefix=prefix, delimiter=delimiter, start_after=start_after, limit=limit, as_of=moment_message(as_of),
            read=read._message()))

    def list_object_versions(
        self, bucket: str, *, prefix: str = "", delimiter: str = "", start_after: str = "", limit: int = 0,
        read: Consistency = Linearizable(),
    ) -> VersionListing:
        """As `list_objects`, with all versions and delete markers."""
        return VersionListing(self._nodes, m.ListObjectVersionsRequest(
            bucket=bucket, prefix=prefix, delimiter=delimiter, start_after=start_after, limit=limit, read=read._message()))

    # Multipart uploads, which are those of S3

    def create_multipart_upload(
        self, bucket: str, key: str, *, attributes: Attributes | None = None, timeout: float | None = None
    ) -> MultipartUpload:
        request = m.CreateMultipartUploadRequest(bucket=bucket, key=key, attributes=attributes._message() if attributes else None)
        return MultipartUpload._of(self._nodes.unary("CreateMultipartUpload", request, m.CreateMultipartUploadResponse, timeout).upload)

    def upload_part(
        self, upload: MultipartUpload, number: int, source: bytes | BinaryIO | Iterable[bytes], *, timeout: float | None = None
    ) -> Part:
        """`number`: 1 to 10,000. Each part but the last has at least 5 MiB. `source` and `timeout` are those of `upload_object`."""
        head = m.UploadPartRequest(target=m.UploadPartRequest.Target(upload=upload._message(), number=number))
        sending = Upload("UploadPart", head, m.UploadPartResponse, source)
        return Part._of(self._nodes.ask(sending.send, timeout, sending.may_repeat).part)

    def complete_multipart_upload(
        self, upload: MultipartUpload, parts: Iterable[Part], *, if_absent: bool = False, if_match: str | Iterable[str] = (),
        timeout: float | None = None,
    ) -> PutResult:
        """Makes an object of the parts, which are in the order of their numbers. Repeated after success, it answers the same again."""
        request = m.CompleteMultipartUploadRequest(
            upload=upload._message(), parts=[m.Part(number=part.number, etag=part.etag) for part in parts],
            conditions=conditions(if_absent, if_match))
        return PutResult._of(self._nodes.unary("CompleteMultipartUpload", request, m.PutObjectResponse, timeout))

    def abort_multipart_upload(self, upload: MultipartUpload, *, timeout: float | None = None) -> int:
        request = m.AbortMultipartUploadRequest(upload=upload._message())
        return self._nodes.unary("AbortMultipartUpload", request, m.AbortMultipartUploadResponse, timeout).applied_index

    def list_parts(self, upload: MultipartUpload, *, read: Consistency = Linearizable(), timeout: float | None = None) -> list[Part]:
        request = m.ListPartsRequest(upload=upload._message(), read=read._message())
        return list(map(Part._of, self._nodes.unary("ListParts", request, m.ListPartsResponse, timeout, is_read=True).parts))

    def list_multipart_uploads(
        self, bucket: str, *, prefix: str = "", read: Consistency = Linearizable(), timeout: float | None = None
    ) -> Iterator[ListedUpload]:
        """Those that are neither completed nor aborted, by key and then the oldest first."""
        request = m.ListMultipartUploadsRequest(bucket=bucket, prefix=prefix, read=read._message())
        while True:
            page = self._nodes.unary("ListMultipartUploads", request, m.ListMultipartUploadsResponse, timeout, is_read=True)
            for each in page.uploads:
                yield ListedUpload(MultipartUpload._of(each.upload), time_of(each.initiated_ms))
            if not page.is_truncated:
                return
            request.start_after.CopyFrom(page.uploads[-1].upload)

    # Several at once, and what others do

    def transaction(self, *, timeout: float | None = None) -> Transaction:
        return Transaction(self._nodes, timeout)

    def watch(
        self, buckets: str | Iterable[str], *, prefixes: str | Iterable[str] = (), kinds: Iterable[ChangeKind] = (),
        after: Position | None = None, from_oldest: bool = False,
    ) -> Watch:
        """Every change in some buckets: after a position, from the oldest that is kept, or from now on.

        `prefixes`: only of keys that begin with one of them. `kinds`: only of these kinds."""
        if after and not isinstance(after, Position):
            raise TypeError("after must be a Position; Position.parse reads one from text")
        return Watch(self._nodes, m.WatchRequest(
            buckets=texts(buckets), prefixes=texts(prefixes), kinds=[kind.name for kind in kinds],
            after=after._message() if after else None, from_oldest=from_oldest))
