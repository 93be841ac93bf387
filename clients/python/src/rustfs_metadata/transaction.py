"""Changes that are made together, or not at all."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from types import TracebackType

from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from .lease import Lease, lease_id
from .types import Attributes, DeleteResult, ExternalBody, GetResult, PutResult, modified_ms, tag_messages, texts


def conditions(if_absent: bool, if_match: str | Iterable[str], if_revision: int | None = None) -> m.Conditions:
    return m.Conditions(if_absent=if_absent, if_match=texts(if_match), if_revision=if_revision)


def put_request(
    bucket: str, key: str, body: bytes | ExternalBody, attributes: Attributes | None, if_absent: bool, if_match: str | Iterable[str],
    if_revision: int | None = None, lease: Lease | int | None = None, modified: datetime | None = None,
) -> m.PutObjectRequest:
    target = m.ObjectToPut(
        bucket=bucket, key=key, attributes=attributes._message() if attributes else None,
        conditions=conditions(if_absent, if_match, if_revision), lease=lease_id(lease), modified_ms=modified_ms(modified))
    if isinstance(body, ExternalBody):
        return m.PutObjectRequest(object=target, external=body._message())
    if isinstance(body, tuple) and any(isinstance(part, ExternalBody) for part in body):
        raise TypeError("external parts need a multipart upload")
    if isinstance(body, (str, int)):
        raise TypeError(f"body must be bytes, not {type(body).__name__}")
    return m.PutObjectRequest(object=target, data=bytes(body))


def delete_request(
    bucket: str, key: str, version_id: str, if_match: str | Iterable[str], if_revision: int | None = None
) -> m.DeleteObjectRequest:
    return m.DeleteObjectRequest(bucket=bucket, key=key, version_id=version_id, conditions=conditions(False, if_match, if_revision))


def tags_request(
    bucket: str, key: str, tags: Mapping[str, str], version_id: str, if_match: str | Iterable[str] = (), if_revision: int | None = None
) -> m.SetObjectTagsRequest:
    wanted = conditions(False, if_match, if_revision)
    return m.SetObjectTagsRequest(
        bucket=bucket, key=key, version_id=version_id, tags=tag_messages(tags), conditions=wanted if wanted.ByteSize() else None)


class Transaction:
    """Collects up to 1,000 operations, and makes them at the end of its `with` block. Each sees what those before it did.

    If one is refused, none is made, and the block raises its error, whose `operation` has its place. If the block itself raises something,
    nothing is made either."""

    def __init__(self, nodes: Nodes, timeout: float | None) -> None:
        self._nodes, self._timeout = nodes, timeout
        self._operations: list[m.Operation] = []
        self.results: list[PutResult | DeleteResult | GetResult | None] = []
        """After the block: one for each operation. None: it has none."""
        self.revisions: list[int] = []
        """After the block: the revision that each operation made or read. 0 for a check."""
        self.applied_index = 0
        """After the block: the entry of the log that has it."""

    def check(
        self, bucket: str, key: str, *, if_absent: bool = False, if_match: str | Iterable[str] = (), version_id: str = "",
        tags: Mapping[str, str] | None = None, if_revision: int | None = None,
    ) -> None:
        """What has to be so of an object. `version_id`: the newest version must be this one. `tags`: it must have these, perhaps others."""
        check = m.Check(
            bucket=bucket, key=key, conditions=conditions(if_absent, if_match, if_revision), version_id=version_id,
            tags=tag_messages(tags or {}))
        self._operations.append(m.Operation(check=check))

    def check_empty(self, bucket: str, prefix: str) -> None:
        """No object's key may start with the prefix at this point. Delete markers and unfinished uploads do not count."""
        self._operations.append(m.Operation(check_empty=m.CheckEmpty(bucket=bucket, prefix=prefix)))

    def get_object(self, bucket: str, key: str) -> None:
        """Reads an object at this point. Its result is a `GetResult`, or None if there is no object. Reads may total 1 MiB."""
        self._operations.append(m.Operation(get=m.Get(bucket=bucket, key=key)))

    def head_object(self, bucket: str, key: str) -> None:
        """As `get_object`, without the body."""
        self._operations.append(m.Operation(get=m.Get(bucket=bucket, key=key, without_body=True)))

    def put_object(
        self, bucket: str, key: str, body: bytes | ExternalBody, *, attributes: Attributes | None = None, if_absent: bool = False,
        if_match: str | Iterable[str] = (), if_revision: int | None = None, lease: Lease | int | None = None,
        modified: datetime | None = None,
    ) -> None:
        """As that of the client, with at most 128 KiB. The bodies of a transaction have at most 7 MiB together."""
        request = put_request(bucket, key, body, attributes, if_absent, if_match, if_revision, lease, modified)
        self._operations.append(m.Operation(put=request))

    def delete_object(
        self, bucket: str, key: str, *, version_id: str = "", if_match: str | Iterable[str] = (), if_revision: int | None = None
    ) -> None:
        self._operations.append(m.Operation(delete=delete_request(bucket, key, version_id, if_match, if_revision)))

    def set_object_tags(
        self, bucket: str, key: str, tags: Mapping[str, str], *, version_id: str = "", if_match: str | Iterable[str] = (),
        if_revision: int | None = None,
    ) -> None:
        self._operations.append(m.Operation(set_tags=tags_request(bucket, key, tags, version_id, if_match, if_revision)))

    def set_attributes(self, bucket: str, key: str, attributes: Attributes, *, etag: str = "", if_revision: int | None = None) -> None:
        """Replaces the attributes of an object that has this ETag or revision. In a versioned bucket, that makes a new version.

        Bytes and tags stay, so `attributes` must have no tags. An access control list goes."""
        update = m.SetAttributes(bucket=bucket, key=key, etag=etag, attributes=attributes._message())
        if if_revision is not None:
            update.conditions.if_revision = if_revision
        self._operations.append(m.Operation(set_attributes=update))

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, traceback: TracebackType | None) -> None:
        if kind is not None or not self._operations:
            return
        answer = self._nodes.unary("Commit", m.CommitRequest(operations=self._operations), m.CommitResponse, self._timeout)
        self.applied_index = answer.applied_index
        for result in answer.results:
            self.revisions.append(result.revision)
            if result.HasField("put"):
                self.results.append(PutResult._of(result.put))
            elif result.get.HasField("object"):
                self.results.append(GetResult._of(result.get))
            else:
                self.results.append(DeleteResult._of(result.delete) if result.HasField("delete") else None)
