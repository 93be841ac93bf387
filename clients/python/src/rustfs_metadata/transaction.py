"""Changes that are made together, or not at all."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import TracebackType

from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from .types import Attributes, DeleteResult, ExternalBody, PutResult, tag_messages, texts


def conditions(if_absent: bool, if_match: str | Iterable[str]) -> m.Conditions:
    return m.Conditions(if_absent=if_absent, if_match=texts(if_match))


def put_request(
    bucket: str, key: str, body: bytes | ExternalBody, attributes: Attributes | None, if_absent: bool, if_match: str | Iterable[str]
) -> m.PutObjectRequest:
    target = m.ObjectToPut(
        bucket=bucket, key=key, attributes=attributes._message() if attributes else None, conditions=conditions(if_absent, if_match))
    if isinstance(body, ExternalBody):
        external = m.ExternalBody(description=body.description, size=body.size, etag=body.etag)
        return m.PutObjectRequest(object=target, external=external)
    if isinstance(body, (str, int)):
        raise TypeError(f"body must be bytes, not {type(body).__name__}")
    return m.PutObjectRequest(object=target, data=bytes(body))


def delete_request(
    bucket: str, key: str, version_id: str, if_match: str | Iterable[str]
) -> m.DeleteObjectRequest:
    return m.DeleteObjectRequest(bucket=bucket, key=key, version_id=version_id, conditions=conditions(False, if_match))


def tags_request(bucket: str, key: str, tags: Mapping[str, str], version_id: str) -> m.SetObjectTagsRequest:
    return m.SetObjectTagsRequest(bucket=bucket, key=key, version_id=version_id, tags=tag_messages(tags))


class Transaction:
    """Collects up to 1,000 operations, and makes them at the end of its `with` block. Each sees what those before it did.

    If one is refused, none is made, and the block raises its error, whose `operation` has its place. If the block itself raises something,
    nothing is made either."""

    def __init__(self, nodes: Nodes, timeout: float | None) -> None:
        self._nodes, self._timeout = nodes, timeout
        self._operations: list[m.Operation] = []
        self.results: list[PutResult | DeleteResult | None] = []
        """After the block: one for each operation. None: it has none."""
        self.applied_index = 0
        """After the block: the entry of the log that has it."""

    def check(
        self, bucket: str, key: str, *, if_absent: bool = False, if_match: str | Iterable[str] = (), version_id: str = "",
        tags: Mapping[str, str] | None = None,
    ) -> None:
        """What has to be so of an object. `version_id`: the newest version must be this one. `tags`: it must have these, perhaps others."""
        check = m.Check(
            bucket=bucket, key=key, conditions=conditions(if_absent, if_match), version_id=version_id, tags=tag_messages(tags or {}))
        self._operations.append(m.Operation(check=check))

    def put_object(
        self, bucket: str, key: str, body: bytes | ExternalBody, *, attributes: Attributes | None = None, if_absent: bool = False,
        if_match: str | Iterable[str] = (),
    ) -> None:
        """As that of the client, with at most 128 KiB. The bodies of a transaction have at most 7 MiB together."""
        self._operations.append(m.Operation(put=put_request(bucket, key, body, attributes, if_absent, if_match)))

    def delete_object(self, bucket: str, key: str, *, version_id: str = "", if_match: str | Iterable[str] = ()) -> None:
        self._operations.append(m.Operation(delete=delete_request(bucket, key, version_id, if_match)))

    def set_object_tags(self, bucket: str, key: str, tags: Mapping[str, str], *, version_id: str = "") -> None:
        self._operations.append(m.Operation(set_tags=tags_request(bucket, key, tags, version_id)))

    def set_attributes(self, bucket: str, key: str, attributes: Attributes, *, etag: str) -> None:
        """Replaces the attributes of an object that has this ETag. Not in a bucket whose versioning is enabled.

        Bytes and tags stay, so `attributes` must have no tags. An access control list goes."""
        update = m.SetAttributes(bucket=bucket, key=key, etag=etag, attributes=attributes._message())
        self._operations.append(m.Operation(set_attributes=update))

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, traceback: TracebackType | None) -> None:
        if kind is not None or not self._operations:
            return
        answer = self._nodes.unary("Commit", m.CommitRequest(operations=self._operations), m.CommitResponse, self._timeout)
        self.applied_index = answer.applied_index
        for result in answer.results:
            if result.HasField("put"):
                self.results.append(PutResult._of(result.put))
            else:
                self.results.append(DeleteResult._of(result.delete) if result.HasField("delete") else None)
