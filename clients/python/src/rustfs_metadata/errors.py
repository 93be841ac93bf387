"""What can go wrong, as exceptions. All are a `MetadataError`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import grpc
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet

_DOMAIN = "rustfs.metadata"


class MetadataError(Exception):
    """The service has refused a call, or no node could be asked."""

    def __init__(
        self, message: str, *, code: str = "", status: grpc.StatusCode = grpc.StatusCode.UNKNOWN, operation: int | None = None
    ) -> None:
        super().__init__(message)
        self.message = message
        self.code = code
        """The code that S3 has for it, such as `NoSuchKey`. Empty if no node has answered."""
        self.status = status
        """The status of gRPC."""
        self.operation = operation
        """Which operation of a transaction was refused, counted from 0."""
        self.revision: int | None = None
        """After a failed condition: the object's current revision, or 0 if it does not exist. None if the node did not say."""
        # Set if the node is in another cluster than the call named. Its id, which is empty for a single node, and its epoch.
        self._other_cluster: tuple[str, int] | None = None

    def __str__(self) -> str:
        place = "" if self.operation is None else f" (operation {self.operation})"
        return f"{self.code or self.status.name}: {self.message}{place}"


class InvalidRequest(MetadataError):
    """The service does not accept this, whatever its state."""


class NotFound(MetadataError):
    """There is no such bucket, object, version or lease."""


class AlreadyExists(MetadataError):
    """There is such a bucket."""


class PreconditionFailed(MetadataError):
    """`if_absent`, `if_match`, `if_revision` or a check does not hold. Nothing was changed."""


class InvalidState(MetadataError):
    """What is there does not allow it: a bucket is not empty, the bytes of an object are elsewhere."""


class PermissionDenied(MetadataError):
    """No policy allows it."""


class Unauthenticated(MetadataError):
    """The keys are wrong, or a session has expired."""


class Unavailable(MetadataError):
    """No node could do it in time. Nothing was changed: try again."""


class OutcomeUnknown(MetadataError):
    """A write may have been done, or may still be. Look before you repeat it."""

    def __str__(self) -> str:
        return f"The write may have been done: {super().__str__()}"


class Unsupported(MetadataError):
    """The call needs a feature that not every node of the cluster has. Nothing was changed."""


class LeaseLost(MetadataError):
    """A lease has ended, or could not be renewed in time."""


class LockLost(MetadataError):
    """A lock was lost before it was released, so someone else may have held it in the meantime."""


class PositionLost(MetadataError):
    """A watch cannot go on from its position. List again, and watch from there."""


class ChangesExpired(PositionLost):
    """Changes after the position are not kept any more."""

    oldest_index: int | None = None
    """The index of the log from which on they are kept, if the node has said it."""


class HistoryChanged(PositionLost):
    """The state was replaced by that of a backup."""


_BY_CODE: dict[str, type[MetadataError]] = {
    "ChangesExpired": ChangesExpired,
    "HistoryChanged": HistoryChanged,
    "PreconditionFailed": PreconditionFailed,
}
_BY_STATUS: dict[grpc.StatusCode, type[MetadataError]] = {
    grpc.StatusCode.INVALID_ARGUMENT: InvalidRequest,
    grpc.StatusCode.OUT_OF_RANGE: InvalidRequest,
    grpc.StatusCode.NOT_FOUND: NotFound,
    grpc.StatusCode.ALREADY_EXISTS: AlreadyExists,
    grpc.StatusCode.FAILED_PRECONDITION: InvalidState,
    grpc.StatusCode.PERMISSION_DENIED: PermissionDenied,
    grpc.StatusCode.UNAUTHENTICATED: Unauthenticated,
    grpc.StatusCode.UNAVAILABLE: Unavailable,
    grpc.StatusCode.UNKNOWN: OutcomeUnknown,
}
# What gRPC says of a call that it could not send. A text that is not among these makes the outcome unknown, which is never wrong.
_UNSENT = ("failed to connect to all addresses", "errors resolving ", "DNS resolution failed")
# What gRPC itself refuses before a service sees it.
_REFUSED = (grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.RESOURCE_EXHAUSTED)


def error_of(error: grpc.RpcError, *, is_read: bool = False) -> MetadataError:
    """What a failed call means. Of a read the outcome does not matter."""
    status, message = error.code(), error.details() or ""
    code, numbers = _information(error)
    if code:
        kind = _BY_CODE.get(code) or _BY_STATUS.get(status, MetadataError)
    elif status is grpc.StatusCode.UNAVAILABLE and message.startswith(_UNSENT):
        kind = Unavailable
    elif status is grpc.StatusCode.INVALID_ARGUMENT:
        # A message beyond the limits is refused before it is decoded.
        kind = InvalidRequest
    elif status in _REFUSED:
        kind = MetadataError
    else:
        kind = OutcomeUnknown
    if is_read and kind is OutcomeUnknown:
        kind = Unavailable
    failure = kind(message, code=code, status=status, operation=numbers.get(b"operation"))
    failure.revision = numbers.get(b"revision")
    if code == "WrongCluster":
        failure._other_cluster = str(numbers.get(b"cluster_id", "")), numbers.get(b"cluster_epoch", 0)
    if isinstance(failure, ChangesExpired):
        failure.oldest_index = numbers.get(b"oldest_index")
    return failure


def _information(error: grpc.RpcError) -> tuple[str, dict[bytes, int]]:
    """The reason and the numbers in the metadata, from the `google.rpc.ErrorInfo` in the `google.rpc.Status` of a call.

    They are read without their generated messages: another copy of these would collide with that of googleapis-common-protos."""
    for header in error.trailing_metadata() or ():
        if header.key != "grpc-status-details-bin" or not isinstance(header.value, bytes):
            continue
        for detail in (data for number, data in _fields(header.value) if number == 3):
            content = dict(_fields(detail))
            if not content.get(1, b"").endswith(b"/google.rpc.ErrorInfo"):
                continue
            information = list(_fields(content.get(2, b"")))
            if (2, _DOMAIN.encode()) not in information:
                continue
            metadata = [dict(_fields(data)) for number, data in information if number == 3]
            numbers = {entry.get(1, b""): int(entry[2]) for entry in metadata if entry.get(2, b"").isdigit()}
            return dict(information).get(1, b"").decode(errors="replace"), numbers
    return "", {}


def _fields(message: bytes) -> Iterator[tuple[int, Any]]:
    """The fields of a message by their numbers."""
    fields = UnknownFieldSet(Empty.FromString(message))
    for index in range(len(fields)):
        yield fields[index].field_number, fields[index].data
