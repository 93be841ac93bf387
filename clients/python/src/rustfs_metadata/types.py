"""What calls take and give. All values are immutable."""

from __future__ import annotations

import enum
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone

from ._generated import metadata_pb2 as m
from .errors import InvalidState

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def time_of(milliseconds: int) -> datetime:
    return _EPOCH + timedelta(milliseconds=milliseconds)


def modified_ms(modified: datetime | None) -> int:
    if modified is None:
        return 0
    if not isinstance(modified, datetime):
        raise TypeError(f"modified must be a datetime, not {type(modified).__name__}")
    milliseconds = (modified.astimezone(timezone.utc) - _EPOCH) // timedelta(milliseconds=1)
    if milliseconds <= 0:
        raise ValueError("modified must be later than the start of 1970")
    return milliseconds


def moment_message(as_of: datetime | int | None) -> m.Moment | None:
    if isinstance(as_of, datetime):
        return m.Moment(time_ms=(as_of.astimezone(timezone.utc) - _EPOCH) // timedelta(milliseconds=1))
    return None if as_of is None else m.Moment(index=as_of)


def texts(given: str | Iterable[str]) -> Iterable[str]:
    return [given] if isinstance(given, str) else given


def tags_of(tags: Iterable[m.Tag]) -> dict[str, str]:
    return {tag.key: tag.value for tag in tags}


def tag_messages(tags: Mapping[str, str]) -> list[m.Tag]:
    return [m.Tag(key=key, value=value) for key, value in tags.items()]


@dataclass(frozen=True)
class Position:
    """A place in the log of a cluster, good at any node. `str()` makes a text of it, and `parse` a position of the text."""

    history: int
    index: int
    offset: int

    def __str__(self) -> str:
        return f"{self.history}-{self.index}-{self.offset}"

    @classmethod
    def parse(cls, text: str) -> Position:
        """Raises ValueError if the text is no position."""
        try:
            history, index, offset = map(int, text.split("-"))
        except ValueError:
            raise ValueError(f"{text!r} is no position: expected the text that str() makes of one") from None
        return cls(history, index, offset)

    @classmethod
    def _of(cls, message: m.Position) -> Position:
        return cls(message.history, message.index, message.offset)

    def _message(self) -> m.Position:
        return m.Position(history=self.history, index=self.index, offset=self.offset)


# Which state a read may answer from. `min_index`: the state must contain this entry of the log, such as the `applied_index` of a write.


@dataclass(frozen=True)
class Linearizable:
    """Every write that was acknowledged before the read began."""

    min_index: int = 0

    def _message(self) -> m.ReadOptions:
        return m.ReadOptions(min_index=self.min_index)


@dataclass(frozen=True)
class BoundedStaleness:
    """Every write that was acknowledged longer ago than so many milliseconds."""

    milliseconds: int
    min_index: int = 0

    def _message(self) -> m.ReadOptions:
        return m.ReadOptions(
            consistency=m.ReadOptions.BOUNDED_STALENESS, max_staleness_ms=self.milliseconds, min_index=self.min_index)


@dataclass(frozen=True)
class Eventual:
    """Whatever the node has. It needs no quorum."""

    min_index: int = 0

    def _message(self) -> m.ReadOptions:
        return m.ReadOptions(consistency=m.ReadOptions.EVENTUAL, min_index=self.min_index)


@dataclass(frozen=True)
class Configured:
    """What the node's setting `read_consistency` says."""

    min_index: int = 0

    def _message(self) -> m.ReadOptions:
        return m.ReadOptions(consistency=m.ReadOptions.CONFIGURED, min_index=self.min_index)


Consistency = Linearizable | BoundedStaleness | Eventual | Configured


class WriteConsistency(enum.Enum):
    """When a write is answered."""

    STRONG = 0
    """When it is durable on a quorum, and applied."""
    EVENTUAL = 1
    """When it is durable on the leader, which may lose it. `modified` and `applied_index` say nothing of it then."""
    CONFIGURED = 2
    """What the node's setting `write_consistency` says. Like an eventual write, it is not retried after a lost response."""


class Versioning(enum.Enum):
    UNVERSIONED = 0
    ENABLED = 1
    SUSPENDED = 2


@dataclass(frozen=True)
class Bucket:
    name: str
    created: datetime
    owner: str
    versioning: Versioning
    consistency: str | None = field(default=None, compare=False)
    """As `ObjectInfo.consistency`."""

    @classmethod
    def _of(cls, message: m.Bucket, level: str | None = None) -> Bucket:
        return cls(message.name, time_of(message.created_ms), message.owner, Versioning(int(message.versioning)), level)


@dataclass(frozen=True)
class Attributes:
    """What is said of an object's bytes. Empty: nothing."""

    content_type: str = ""
    cache_control: str = ""
    content_disposition: str = ""
    content_encoding: str = ""
    content_language: str = ""
    expires: str = ""
    user_metadata: Mapping[str, str] = field(default_factory=dict)
    """Names in lower case. Clients of S3 see them as `x-amz-meta-…`."""
    tags: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def _of(cls, message: m.Attributes) -> Attributes:
        return cls(
            message.content_type, message.cache_control, message.content_disposition, message.content_encoding,
            message.content_language, message.expires, dict(message.user_metadata), tags_of(message.tags))

    def _message(self) -> m.Attributes:
        return m.Attributes(
            content_type=self.content_type, cache_control=self.cache_control, content_disposition=self.content_disposition,
            content_encoding=self.content_encoding, content_language=self.content_language, expires=self.expires,
            user_metadata=self.user_metadata, tags=tag_messages(self.tags))


@dataclass(frozen=True)
class ExternalBody:
    """Bytes that you keep in a store of your own."""

    description: bytes
    """Whatever that store needs: 1 byte to 64 KiB."""
    size: int
    etag: str
    """32 or 64 hexadecimal digits in lower case, perhaps with `-N` for N parts."""

    def _message(self) -> m.ExternalBody:
        return m.ExternalBody(description=self.description, size=self.size, etag=self.etag)


Body = bytes | ExternalBody | tuple[ExternalBody, ...]
"""The bytes, an external body, or the external parts of a multipart upload."""


def body_of(message: m.Content | m.GetObjectResponse, size: int, etag: str) -> Body | None:
    if message.HasField("data"):
        return message.data
    if message.HasField("external"):
        return ExternalBody(message.external, size, etag)
    return tuple(ExternalBody(part.description, part.size, part.etag) for part in message.external_parts) or None


@dataclass(frozen=True)
class ObjectInfo:
    """A version of an object, without its body."""

    bucket: str
    key: str
    version_id: str
    """`null` in a bucket that keeps no versions."""
    etag: str
    size: int
    modified: datetime
    owner: str
    attributes: Attributes
    is_external: bool
    """The bytes are elsewhere."""
    revision: int = 0
    """Grows with every change to the object, and never repeats."""
    lease: int = 0
    """The id of the lease that the object is attached to, or 0."""
    consistency: str | None = field(default=None, compare=False)
    """The level that the read got: `linearizable`, `bounded=MILLISECONDS` or `eventual`. None if the node did not say."""

    @classmethod
    def _of(cls, message: m.Object, level: str | None = None) -> ObjectInfo:
        return cls(
            message.bucket, message.key, message.version_id, message.etag, message.size, time_of(message.modified_ms), message.owner,
            Attributes._of(message.attributes), message.is_external, message.revision, message.lease, level)


@dataclass(frozen=True)
class Object:
    """A version of an object, with its body."""

    info: ObjectInfo
    body: Body

    @property
    def data(self) -> bytes:
        """The bytes. Raises `InvalidState` if they are elsewhere."""
        if isinstance(self.body, (ExternalBody, tuple)):
            raise InvalidState("The bytes of the object are elsewhere.", code="InvalidObjectState")
        return self.body


@dataclass(frozen=True)
class GetResult:
    """An object as a transaction read it."""

    info: ObjectInfo
    body: Body | None
    """None after `head_object`, or if the body is larger than 128 KiB."""

    @property
    def data(self) -> bytes:
        """The bytes. Raises `InvalidState` if they are elsewhere, or were not read."""
        if self.body is None:
            raise InvalidState("The body was not requested, or is larger than 128 KiB.", code="InvalidObjectState")
        return Object(self.info, self.body).data

    @classmethod
    def _of(cls, message: m.GetObjectResponse, level: str | None = "linearizable") -> GetResult:
        return cls(ObjectInfo._of(message.object, level), body_of(message, message.object.size, message.object.etag))


@dataclass(frozen=True)
class ListedObject:
    key: str
    etag: str
    size: int
    modified: datetime
    revision: int = 0
    lease: int = 0
    body: Body | None = None
    """With `with_bodies`: present if the body is external or at most 128 KiB, and the caller may read it."""


@dataclass(frozen=True)
class ListedVersion:
    key: str
    version_id: str
    is_latest: bool
    is_delete_marker: bool
    """It has neither an ETag nor a size."""
    etag: str
    size: int
    modified: datetime
    revision: int = 0


@dataclass(frozen=True)
class MultipartUpload:
    bucket: str
    key: str
    upload_id: str

    @classmethod
    def _of(cls, message: m.MultipartUpload) -> MultipartUpload:
        return cls(message.bucket, message.key, message.upload_id)

    def _message(self) -> m.MultipartUpload:
        return m.MultipartUpload(bucket=self.bucket, key=self.key, upload_id=self.upload_id)


@dataclass(frozen=True)
class ListedUpload:
    upload: MultipartUpload
    initiated: datetime


@dataclass(frozen=True)
class Part:
    number: int
    etag: str
    size: int = 0
    """A completion does not look at it."""

    @classmethod
    def _of(cls, message: m.Part) -> Part:
        return cls(message.number, message.etag, message.size)


@dataclass(frozen=True)
class DeletePrefixResult:
    count: int
    """Objects that were deleted, or hidden behind delete markers."""
    applied_index: int


@dataclass(frozen=True)
class RenamePrefixResult:
    count: int
    """Objects that were renamed."""
    applied_index: int


@dataclass(frozen=True)
class PutResult:
    version_id: str
    etag: str
    modified: datetime
    applied_index: int
    revision: int = 0
    """0 if the write is eventual."""
    consistency: str | None = field(default=None, compare=False)
    """The level that the write got: `strong` or `eventual`. None if the node did not say."""

    @classmethod
    def _of(cls, message: m.PutObjectResponse | m.RenameObjectResponse, level: str | None = "strong") -> PutResult:
        return cls(message.version_id, message.etag, time_of(message.modified_ms), message.applied_index, message.revision, level)


@dataclass(frozen=True)
class DeleteResult:
    version_id: str
    """The version that was deleted, or the delete marker that was made."""
    is_delete_marker: bool
    applied_index: int
    revision: int = 0
    """The revision of the deletion itself. 0 if nothing changed, or if the write is eventual."""
    consistency: str | None = field(default=None, compare=False)
    """As `PutResult.consistency`."""

    @classmethod
    def _of(cls, message: m.DeleteObjectResponse, level: str | None = "strong") -> DeleteResult:
        return cls(message.version_id, message.is_delete_marker, message.applied_index, message.revision, level)


class TagsResult(int):
    """The log index at which tags were set. It also carries the object's new revision."""

    revision: int = 0


@dataclass(frozen=True)
class ReleasedBody:
    """An external body that nothing refers to any more."""

    id: int
    key: str
    """The key that referred to it last."""
    description: bytes
    size: int
    released: datetime


@dataclass(frozen=True)
class LeaseInfo:
    ttl: float
    """In seconds, as it was granted."""
    remaining: float
    objects: tuple[tuple[str, str], ...]
    """With `with_objects`: the bucket and key of each attached object."""


class ChangeKind(enum.Enum):
    UNKNOWN = "unknown"
    """The service is newer than this client."""
    OBJECT_CREATED = "object-created"
    OBJECT_DELETED = "object-deleted"
    DELETE_MARKER_CREATED = "delete-marker-created"
    TAGS_CHANGED = "tags-changed"
    ACCESS_CONTROL_LIST_CHANGED = "access-control-list-changed"
    METADATA_CHANGED = "metadata-changed"
    BUCKET_CREATED = "bucket-created"
    BUCKET_DELETED = "bucket-deleted"
    BUCKET_CHANGED = "bucket-changed"


_KINDS = {getattr(m.Change, kind.name): kind for kind in ChangeKind}


@dataclass(frozen=True)
class Change:
    position: Position
    """Watch from here, to go on after this change."""
    kind: ChangeKind
    time: datetime
    bucket: str
    key: str
    """Empty: the change is one of the bucket."""
    version_id: str
    size: int
    etag: str
    tags: Mapping[str, str]
    actor: str
    """Who did it: the id of a user or a session, or an account's canonical id."""
    revision: int = 0
    body: Body | None = None
    """With `with_bodies`: as in a listing. Also None if the version has changed since, in which case a later change follows.

    With `kinds`, which may hide that change, it is present as long as the version has this ETag and size."""
    lease_ended: bool = False
    """The object was deleted because its lease ended."""

    @classmethod
    def _of(cls, message: m.Change) -> Change:
        return cls(
            Position._of(message.position), _KINDS.get(message.kind, ChangeKind.UNKNOWN), time_of(message.time_ms), message.bucket,
            message.key, message.version_id, message.size, message.etag, tags_of(message.tags), message.actor, message.revision,
            body_of(message.content, message.size, message.etag), message.lease_ended)
