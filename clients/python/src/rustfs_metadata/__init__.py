"""Client for the gRPC interface of rustfs-metadata. `Client` is where to begin."""

from .client import Client
from .credentials import Credentials
from .errors import (
    AlreadyExists, ChangesExpired, HistoryChanged, InvalidRequest, InvalidState, LeaseLost, LockLost, MetadataError, NotFound,
    OutcomeUnknown, PermissionDenied, PositionLost, PreconditionFailed, Unauthenticated, Unavailable, Unsupported)
from .lease import Lease
from .recipes import Election, Leader, Lock
from .streams import Download, Listing, VersionListing, Watch
from .transaction import Transaction
from .types import (
    Attributes, Body, BoundedStaleness, Bucket, Change, ChangeKind, Configured, Consistency, DeletePrefixResult, DeleteResult, Eventual,
    ExternalBody, GetResult, LeaseInfo, Linearizable, ListedObject, ListedUpload, ListedVersion, MultipartUpload, Object, ObjectInfo,
    Part, Position, PutResult, ReleasedBody, RenamePrefixResult, TagsResult, Versioning, WriteConsistency)

__all__ = [
    "AlreadyExists", "Attributes", "Body", "BoundedStaleness", "Bucket", "Change", "ChangeKind", "ChangesExpired", "Client", "Configured",
    "Consistency", "Credentials", "DeletePrefixResult", "DeleteResult", "Download", "Election", "Eventual", "ExternalBody", "GetResult",
    "HistoryChanged", "InvalidRequest", "InvalidState", "Leader", "Lease", "LeaseInfo", "LeaseLost", "Linearizable", "ListedObject",
    "ListedUpload", "ListedVersion", "Listing", "Lock", "LockLost", "MetadataError", "MultipartUpload", "NotFound", "Object",
    "ObjectInfo", "OutcomeUnknown", "Part", "PermissionDenied", "Position", "PositionLost", "PreconditionFailed", "PutResult",
    "ReleasedBody", "RenamePrefixResult", "TagsResult", "Transaction", "Unauthenticated", "Unavailable", "Unsupported", "VersionListing",
    "Versioning", "Watch", "WriteConsistency",
]
