"""Client for the gRPC interface of rustfs-metadata. `Client` is where to begin."""

from .client import Client
from .errors import (
    AlreadyExists, ChangesExpired, HistoryChanged, InvalidRequest, InvalidState, MetadataError, NotFound, OutcomeUnknown,
    PermissionDenied, PositionLost, PreconditionFailed, Unauthenticated, Unavailable)
from .streams import Download, Listing, VersionListing, Watch
from .transaction import Transaction
from .types import (
    Attributes, BoundedStaleness, Bucket, Change, ChangeKind, Consistency, DeleteResult, Eventual, ExternalBody, Linearizable,
    ListedObject, ListedUpload, ListedVersion, MultipartUpload, Object, ObjectInfo, Part, Position, PutResult, RenamePrefixResult,
    Versioning, WriteConsistency)

__all__ = [
    "AlreadyExists", "Attributes", "BoundedStaleness", "Bucket", "Change", "ChangeKind", "ChangesExpired", "Client", "Consistency",
    "DeleteResult", "Download", "Eventual", "ExternalBody", "HistoryChanged", "InvalidRequest", "InvalidState", "Linearizable",
    "ListedObject", "ListedUpload", "ListedVersion", "Listing", "MetadataError", "MultipartUpload", "NotFound", "Object", "ObjectInfo",
    "OutcomeUnknown", "Part", "PermissionDenied", "Position", "PositionLost", "PreconditionFailed", "PutResult", "RenamePrefixResult",
    "Transaction", "Unauthenticated", "Unavailable", "VersionListing", "Versioning", "Watch", "WriteConsistency",
]
