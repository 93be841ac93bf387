from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CONFIGURED: WriteConsistency
DESCRIPTOR: _descriptor.FileDescriptor
EVENTUAL: WriteConsistency
STRONG: WriteConsistency

class AbortMultipartUploadRequest(_message.Message):
    __slots__ = ["upload"]
    UPLOAD_FIELD_NUMBER: _ClassVar[int]
    upload: MultipartUpload
    def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ...) -> None: ...

class AbortMultipartUploadResponse(_message.Message):
    __slots__ = ["applied_index"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    def __init__(self, applied_index: _Optional[int] = ...) -> None: ...

class AcknowledgeReleasedBodiesRequest(_message.Message):
    __slots__ = ["bucket", "ids"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    IDS_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    ids: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, bucket: _Optional[str] = ..., ids: _Optional[_Iterable[int]] = ...) -> None: ...

class AcknowledgeReleasedBodiesResponse(_message.Message):
    __slots__ = ["applied_index", "count"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    count: int
    def __init__(self, count: _Optional[int] = ..., applied_index: _Optional[int] = ...) -> None: ...

class Attributes(_message.Message):
    __slots__ = ["cache_control", "content_disposition", "content_encoding", "content_language", "content_type", "expires", "tags", "user_metadata"]
    class UserMetadataEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CACHE_CONTROL_FIELD_NUMBER: _ClassVar[int]
    CONTENT_DISPOSITION_FIELD_NUMBER: _ClassVar[int]
    CONTENT_ENCODING_FIELD_NUMBER: _ClassVar[int]
    CONTENT_LANGUAGE_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_FIELD_NUMBER: _ClassVar[int]
    TAGS_FIELD_NUMBER: _ClassVar[int]
    USER_METADATA_FIELD_NUMBER: _ClassVar[int]
    cache_control: str
    content_disposition: str
    content_encoding: str
    content_language: str
    content_type: str
    expires: str
    tags: _containers.RepeatedCompositeFieldContainer[Tag]
    user_metadata: _containers.ScalarMap[str, str]
    def __init__(self, content_type: _Optional[str] = ..., cache_control: _Optional[str] = ..., content_disposition: _Optional[str] = ..., content_encoding: _Optional[str] = ..., content_language: _Optional[str] = ..., expires: _Optional[str] = ..., user_metadata: _Optional[_Mapping[str, str]] = ..., tags: _Optional[_Iterable[_Union[Tag, _Mapping]]] = ...) -> None: ...

class Bucket(_message.Message):
    __slots__ = ["created_ms", "name", "owner", "versioning"]
    class Versioning(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    CREATED_MS_FIELD_NUMBER: _ClassVar[int]
    ENABLED: Bucket.Versioning
    NAME_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    SUSPENDED: Bucket.Versioning
    UNVERSIONED: Bucket.Versioning
    VERSIONING_FIELD_NUMBER: _ClassVar[int]
    created_ms: int
    name: str
    owner: str
    versioning: Bucket.Versioning
    def __init__(self, name: _Optional[str] = ..., created_ms: _Optional[int] = ..., owner: _Optional[str] = ..., versioning: _Optional[_Union[Bucket.Versioning, str]] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["actor", "bucket", "content", "etag", "key", "kind", "lease_ended", "position", "revision", "size", "tags", "time_ms", "version_id"]
    class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    ACCESS_CONTROL_LIST_CHANGED: Change.Kind
    ACTOR_FIELD_NUMBER: _ClassVar[int]
    BUCKET_CHANGED: Change.Kind
    BUCKET_CREATED: Change.Kind
    BUCKET_DELETED: Change.Kind
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONTENT_FIELD_NUMBER: _ClassVar[int]
    DELETE_MARKER_CREATED: Change.Kind
    ETAG_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    LEASE_ENDED_FIELD_NUMBER: _ClassVar[int]
    METADATA_CHANGED: Change.Kind
    OBJECT_CREATED: Change.Kind
    OBJECT_DELETED: Change.Kind
    POSITION_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    TAGS_CHANGED: Change.Kind
    TAGS_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    UNKNOWN: Change.Kind
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    actor: str
    bucket: str
    content: Content
    etag: str
    key: str
    kind: Change.Kind
    lease_ended: bool
    position: Position
    revision: int
    size: int
    tags: _containers.RepeatedCompositeFieldContainer[Tag]
    time_ms: int
    version_id: str
    def __init__(self, position: _Optional[_Union[Position, _Mapping]] = ..., kind: _Optional[_Union[Change.Kind, str]] = ..., time_ms: _Optional[int] = ..., bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., size: _Optional[int] = ..., etag: _Optional[str] = ..., tags: _Optional[_Iterable[_Union[Tag, _Mapping]]] = ..., actor: _Optional[str] = ..., revision: _Optional[int] = ..., content: _Optional[_Union[Content, _Mapping]] = ..., lease_ended: bool = ...) -> None: ...

class Check(_message.Message):
    __slots__ = ["bucket", "conditions", "key", "tags", "version_id"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TAGS_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    conditions: Conditions
    key: str
    tags: _containers.RepeatedCompositeFieldContainer[Tag]
    version_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ..., version_id: _Optional[str] = ..., tags: _Optional[_Iterable[_Union[Tag, _Mapping]]] = ...) -> None: ...

class CheckEmpty(_message.Message):
    __slots__ = ["bucket", "prefix"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ...) -> None: ...

class CommitRequest(_message.Message):
    __slots__ = ["operations"]
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    operations: _containers.RepeatedCompositeFieldContainer[Operation]
    def __init__(self, operations: _Optional[_Iterable[_Union[Operation, _Mapping]]] = ...) -> None: ...

class CommitResponse(_message.Message):
    __slots__ = ["applied_index", "results"]
    class Result(_message.Message):
        __slots__ = ["delete", "get", "put", "revision", "version_id"]
        DELETE_FIELD_NUMBER: _ClassVar[int]
        GET_FIELD_NUMBER: _ClassVar[int]
        PUT_FIELD_NUMBER: _ClassVar[int]
        REVISION_FIELD_NUMBER: _ClassVar[int]
        VERSION_ID_FIELD_NUMBER: _ClassVar[int]
        delete: DeleteObjectResponse
        get: GetObjectResponse
        put: PutObjectResponse
        revision: int
        version_id: str
        def __init__(self, put: _Optional[_Union[PutObjectResponse, _Mapping]] = ..., delete: _Optional[_Union[DeleteObjectResponse, _Mapping]] = ..., get: _Optional[_Union[GetObjectResponse, _Mapping]] = ..., revision: _Optional[int] = ..., version_id: _Optional[str] = ...) -> None: ...
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    results: _containers.RepeatedCompositeFieldContainer[CommitResponse.Result]
    def __init__(self, results: _Optional[_Iterable[_Union[CommitResponse.Result, _Mapping]]] = ..., applied_index: _Optional[int] = ...) -> None: ...

class CompleteMultipartUploadRequest(_message.Message):
    __slots__ = ["conditions", "lease", "parts", "upload"]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    UPLOAD_FIELD_NUMBER: _ClassVar[int]
    conditions: Conditions
    lease: int
    parts: _containers.RepeatedCompositeFieldContainer[Part]
    upload: MultipartUpload
    def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ..., lease: _Optional[int] = ...) -> None: ...

class Conditions(_message.Message):
    __slots__ = ["if_absent", "if_match", "if_revision"]
    IF_ABSENT_FIELD_NUMBER: _ClassVar[int]
    IF_MATCH_FIELD_NUMBER: _ClassVar[int]
    IF_REVISION_FIELD_NUMBER: _ClassVar[int]
    if_absent: bool
    if_match: _containers.RepeatedScalarFieldContainer[str]
    if_revision: int
    def __init__(self, if_absent: bool = ..., if_match: _Optional[_Iterable[str]] = ..., if_revision: _Optional[int] = ...) -> None: ...

class Content(_message.Message):
    __slots__ = ["data", "external", "external_parts"]
    DATA_FIELD_NUMBER: _ClassVar[int]
    EXTERNAL_FIELD_NUMBER: _ClassVar[int]
    EXTERNAL_PARTS_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    external: bytes
    external_parts: _containers.RepeatedCompositeFieldContainer[ExternalBody]
    def __init__(self, data: _Optional[bytes] = ..., external: _Optional[bytes] = ..., external_parts: _Optional[_Iterable[_Union[ExternalBody, _Mapping]]] = ...) -> None: ...

class CreateBucketRequest(_message.Message):
    __slots__ = ["bucket"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    def __init__(self, bucket: _Optional[str] = ...) -> None: ...

class CreateBucketResponse(_message.Message):
    __slots__ = ["applied_index"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    def __init__(self, applied_index: _Optional[int] = ...) -> None: ...

class CreateMultipartUploadRequest(_message.Message):
    __slots__ = ["attributes", "bucket", "key", "modified_ms"]
    ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
    attributes: Attributes
    bucket: str
    key: str
    modified_ms: int
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., attributes: _Optional[_Union[Attributes, _Mapping]] = ..., modified_ms: _Optional[int] = ...) -> None: ...

class CreateMultipartUploadResponse(_message.Message):
    __slots__ = ["applied_index", "upload"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    UPLOAD_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    upload: MultipartUpload
    def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ..., applied_index: _Optional[int] = ...) -> None: ...

class DeleteBucketRequest(_message.Message):
    __slots__ = ["bucket"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    def __init__(self, bucket: _Optional[str] = ...) -> None: ...

class DeleteBucketResponse(_message.Message):
    __slots__ = ["applied_index"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    def __init__(self, applied_index: _Optional[int] = ...) -> None: ...

class DeleteObjectRequest(_message.Message):
    __slots__ = ["bucket", "conditions", "consistency", "key", "version_id"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    conditions: Conditions
    consistency: WriteConsistency
    key: str
    version_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ..., consistency: _Optional[_Union[WriteConsistency, str]] = ...) -> None: ...

class DeleteObjectResponse(_message.Message):
    __slots__ = ["applied_index", "is_delete_marker", "revision", "version_id"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    IS_DELETE_MARKER_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    is_delete_marker: bool
    revision: int
    version_id: str
    def __init__(self, version_id: _Optional[str] = ..., is_delete_marker: bool = ..., applied_index: _Optional[int] = ..., revision: _Optional[int] = ...) -> None: ...

class DeletePrefixRequest(_message.Message):
    __slots__ = ["bucket", "prefix", "start_after"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_AFTER_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    prefix: str
    start_after: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., start_after: _Optional[str] = ...) -> None: ...

class DeletePrefixResponse(_message.Message):
    __slots__ = ["applied_index", "count", "has_more", "next_start_after"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    HAS_MORE_FIELD_NUMBER: _ClassVar[int]
    NEXT_START_AFTER_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    count: int
    has_more: bool
    next_start_after: str
    def __init__(self, count: _Optional[int] = ..., applied_index: _Optional[int] = ..., has_more: bool = ..., next_start_after: _Optional[str] = ...) -> None: ...

class DownloadObjectRequest(_message.Message):
    __slots__ = ["as_of", "bucket", "key", "length", "offset", "read", "version_id"]
    AS_OF_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LENGTH_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    as_of: Moment
    bucket: str
    key: str
    length: int
    offset: int
    read: ReadOptions
    version_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., offset: _Optional[int] = ..., length: _Optional[int] = ..., as_of: _Optional[_Union[Moment, _Mapping]] = ...) -> None: ...

class DownloadObjectResponse(_message.Message):
    __slots__ = ["data", "object"]
    DATA_FIELD_NUMBER: _ClassVar[int]
    OBJECT_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    object: Object
    def __init__(self, object: _Optional[_Union[Object, _Mapping]] = ..., data: _Optional[bytes] = ...) -> None: ...

class ExternalBody(_message.Message):
    __slots__ = ["description", "etag", "size"]
    DESCRIPTION_FIELD_NUMBER: _ClassVar[int]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    description: bytes
    etag: str
    size: int
    def __init__(self, description: _Optional[bytes] = ..., size: _Optional[int] = ..., etag: _Optional[str] = ...) -> None: ...

class Get(_message.Message):
    __slots__ = ["bucket", "key", "without_body"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    WITHOUT_BODY_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    key: str
    without_body: bool
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., without_body: bool = ...) -> None: ...

class GetBucketRequest(_message.Message):
    __slots__ = ["bucket", "read"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    read: ReadOptions
    def __init__(self, bucket: _Optional[str] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ...) -> None: ...

class GetBucketResponse(_message.Message):
    __slots__ = ["bucket"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    bucket: Bucket
    def __init__(self, bucket: _Optional[_Union[Bucket, _Mapping]] = ...) -> None: ...

class GetFeaturesRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class GetFeaturesResponse(_message.Message):
    __slots__ = ["check_empty", "cluster_epoch", "cluster_id", "coordination", "end_before", "long_etags", "members", "node_id", "session_ticket", "transaction_ends", "versioned_set_attributes"]
    CHECK_EMPTY_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_EPOCH_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    COORDINATION_FIELD_NUMBER: _ClassVar[int]
    END_BEFORE_FIELD_NUMBER: _ClassVar[int]
    LONG_ETAGS_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    SESSION_TICKET_FIELD_NUMBER: _ClassVar[int]
    TRANSACTION_ENDS_FIELD_NUMBER: _ClassVar[int]
    VERSIONED_SET_ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    check_empty: bool
    cluster_epoch: str
    cluster_id: str
    coordination: bool
    end_before: bool
    long_etags: bool
    members: _containers.RepeatedCompositeFieldContainer[Member]
    node_id: int
    session_ticket: int
    transaction_ends: bool
    versioned_set_attributes: bool
    def __init__(self, coordination: bool = ..., transaction_ends: bool = ..., end_before: bool = ..., check_empty: bool = ..., versioned_set_attributes: bool = ..., long_etags: bool = ..., cluster_id: _Optional[str] = ..., members: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., node_id: _Optional[int] = ..., cluster_epoch: _Optional[str] = ..., session_ticket: _Optional[int] = ...) -> None: ...

class GetLeaseRequest(_message.Message):
    __slots__ = ["lease", "with_objects"]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    WITH_OBJECTS_FIELD_NUMBER: _ClassVar[int]
    lease: int
    with_objects: bool
    def __init__(self, lease: _Optional[int] = ..., with_objects: bool = ...) -> None: ...

class GetLeaseResponse(_message.Message):
    __slots__ = ["objects", "remaining_ms", "ttl_ms"]
    class AttachedObject(_message.Message):
        __slots__ = ["bucket", "key"]
        BUCKET_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        bucket: str
        key: str
        def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ...) -> None: ...
    OBJECTS_FIELD_NUMBER: _ClassVar[int]
    REMAINING_MS_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    objects: _containers.RepeatedCompositeFieldContainer[GetLeaseResponse.AttachedObject]
    remaining_ms: int
    ttl_ms: int
    def __init__(self, ttl_ms: _Optional[int] = ..., remaining_ms: _Optional[int] = ..., objects: _Optional[_Iterable[_Union[GetLeaseResponse.AttachedObject, _Mapping]]] = ...) -> None: ...

class GetObjectRequest(_message.Message):
    __slots__ = ["as_of", "bucket", "key", "read", "version_id", "without_body"]
    AS_OF_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    WITHOUT_BODY_FIELD_NUMBER: _ClassVar[int]
    as_of: Moment
    bucket: str
    key: str
    read: ReadOptions
    version_id: str
    without_body: bool
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., without_body: bool = ..., as_of: _Optional[_Union[Moment, _Mapping]] = ...) -> None: ...

class GetObjectResponse(_message.Message):
    __slots__ = ["data", "external", "external_parts", "object"]
    DATA_FIELD_NUMBER: _ClassVar[int]
    EXTERNAL_FIELD_NUMBER: _ClassVar[int]
    EXTERNAL_PARTS_FIELD_NUMBER: _ClassVar[int]
    OBJECT_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    external: bytes
    external_parts: _containers.RepeatedCompositeFieldContainer[ExternalBody]
    object: Object
    def __init__(self, object: _Optional[_Union[Object, _Mapping]] = ..., data: _Optional[bytes] = ..., external: _Optional[bytes] = ..., external_parts: _Optional[_Iterable[_Union[ExternalBody, _Mapping]]] = ...) -> None: ...

class GrantLeaseRequest(_message.Message):
    __slots__ = ["ttl_ms"]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    ttl_ms: int
    def __init__(self, ttl_ms: _Optional[int] = ...) -> None: ...

class GrantLeaseResponse(_message.Message):
    __slots__ = ["applied_index", "lease", "ttl_ms"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    lease: int
    ttl_ms: int
    def __init__(self, lease: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., applied_index: _Optional[int] = ...) -> None: ...

class KeepAliveRequest(_message.Message):
    __slots__ = ["leases"]
    LEASES_FIELD_NUMBER: _ClassVar[int]
    leases: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, leases: _Optional[_Iterable[int]] = ...) -> None: ...

class KeepAliveResponse(_message.Message):
    __slots__ = ["results"]
    class Result(_message.Message):
        __slots__ = ["lease", "ttl_ms"]
        LEASE_FIELD_NUMBER: _ClassVar[int]
        TTL_MS_FIELD_NUMBER: _ClassVar[int]
        lease: int
        ttl_ms: int
        def __init__(self, lease: _Optional[int] = ..., ttl_ms: _Optional[int] = ...) -> None: ...
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[KeepAliveResponse.Result]
    def __init__(self, results: _Optional[_Iterable[_Union[KeepAliveResponse.Result, _Mapping]]] = ...) -> None: ...

class ListBucketsRequest(_message.Message):
    __slots__ = ["prefix", "start_after"]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_AFTER_FIELD_NUMBER: _ClassVar[int]
    prefix: str
    start_after: str
    def __init__(self, prefix: _Optional[str] = ..., start_after: _Optional[str] = ...) -> None: ...

class ListBucketsResponse(_message.Message):
    __slots__ = ["buckets", "next_start_after"]
    BUCKETS_FIELD_NUMBER: _ClassVar[int]
    NEXT_START_AFTER_FIELD_NUMBER: _ClassVar[int]
    buckets: _containers.RepeatedCompositeFieldContainer[Bucket]
    next_start_after: str
    def __init__(self, buckets: _Optional[_Iterable[_Union[Bucket, _Mapping]]] = ..., next_start_after: _Optional[str] = ...) -> None: ...

class ListMultipartUploadsRequest(_message.Message):
    __slots__ = ["bucket", "prefix", "read", "start_after"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    START_AFTER_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    prefix: str
    read: ReadOptions
    start_after: MultipartUpload
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., start_after: _Optional[_Union[MultipartUpload, _Mapping]] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ...) -> None: ...

class ListMultipartUploadsResponse(_message.Message):
    __slots__ = ["is_truncated", "uploads"]
    class Entry(_message.Message):
        __slots__ = ["initiated_ms", "upload"]
        INITIATED_MS_FIELD_NUMBER: _ClassVar[int]
        UPLOAD_FIELD_NUMBER: _ClassVar[int]
        initiated_ms: int
        upload: MultipartUpload
        def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ..., initiated_ms: _Optional[int] = ...) -> None: ...
    IS_TRUNCATED_FIELD_NUMBER: _ClassVar[int]
    UPLOADS_FIELD_NUMBER: _ClassVar[int]
    is_truncated: bool
    uploads: _containers.RepeatedCompositeFieldContainer[ListMultipartUploadsResponse.Entry]
    def __init__(self, uploads: _Optional[_Iterable[_Union[ListMultipartUploadsResponse.Entry, _Mapping]]] = ..., is_truncated: bool = ...) -> None: ...

class ListObjectVersionsRequest(_message.Message):
    __slots__ = ["bucket", "delimiter", "end_before", "limit", "prefix", "read", "start_after"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    DELIMITER_FIELD_NUMBER: _ClassVar[int]
    END_BEFORE_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    START_AFTER_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    delimiter: str
    end_before: str
    limit: int
    prefix: str
    read: ReadOptions
    start_after: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., delimiter: _Optional[str] = ..., start_after: _Optional[str] = ..., limit: _Optional[int] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., end_before: _Optional[str] = ...) -> None: ...

class ListObjectVersionsResponse(_message.Message):
    __slots__ = ["common_prefixes", "position", "versions"]
    class Entry(_message.Message):
        __slots__ = ["etag", "is_delete_marker", "is_latest", "key", "modified_ms", "revision", "size", "version_id"]
        ETAG_FIELD_NUMBER: _ClassVar[int]
        IS_DELETE_MARKER_FIELD_NUMBER: _ClassVar[int]
        IS_LATEST_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
        REVISION_FIELD_NUMBER: _ClassVar[int]
        SIZE_FIELD_NUMBER: _ClassVar[int]
        VERSION_ID_FIELD_NUMBER: _ClassVar[int]
        etag: str
        is_delete_marker: bool
        is_latest: bool
        key: str
        modified_ms: int
        revision: int
        size: int
        version_id: str
        def __init__(self, key: _Optional[str] = ..., version_id: _Optional[str] = ..., is_latest: bool = ..., is_delete_marker: bool = ..., etag: _Optional[str] = ..., size: _Optional[int] = ..., modified_ms: _Optional[int] = ..., revision: _Optional[int] = ...) -> None: ...
    COMMON_PREFIXES_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    VERSIONS_FIELD_NUMBER: _ClassVar[int]
    common_prefixes: _containers.RepeatedScalarFieldContainer[str]
    position: Position
    versions: _containers.RepeatedCompositeFieldContainer[ListObjectVersionsResponse.Entry]
    def __init__(self, versions: _Optional[_Iterable[_Union[ListObjectVersionsResponse.Entry, _Mapping]]] = ..., common_prefixes: _Optional[_Iterable[str]] = ..., position: _Optional[_Union[Position, _Mapping]] = ...) -> None: ...

class ListObjectsRequest(_message.Message):
    __slots__ = ["as_of", "bucket", "delimiter", "end_before", "limit", "prefix", "read", "start_after", "with_bodies"]
    AS_OF_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    DELIMITER_FIELD_NUMBER: _ClassVar[int]
    END_BEFORE_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    START_AFTER_FIELD_NUMBER: _ClassVar[int]
    WITH_BODIES_FIELD_NUMBER: _ClassVar[int]
    as_of: Moment
    bucket: str
    delimiter: str
    end_before: str
    limit: int
    prefix: str
    read: ReadOptions
    start_after: str
    with_bodies: bool
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., delimiter: _Optional[str] = ..., start_after: _Optional[str] = ..., limit: _Optional[int] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., as_of: _Optional[_Union[Moment, _Mapping]] = ..., with_bodies: bool = ..., end_before: _Optional[str] = ...) -> None: ...

class ListObjectsResponse(_message.Message):
    __slots__ = ["common_prefixes", "objects", "position"]
    class Entry(_message.Message):
        __slots__ = ["content", "etag", "key", "lease", "modified_ms", "revision", "size"]
        CONTENT_FIELD_NUMBER: _ClassVar[int]
        ETAG_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        LEASE_FIELD_NUMBER: _ClassVar[int]
        MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
        REVISION_FIELD_NUMBER: _ClassVar[int]
        SIZE_FIELD_NUMBER: _ClassVar[int]
        content: Content
        etag: str
        key: str
        lease: int
        modified_ms: int
        revision: int
        size: int
        def __init__(self, key: _Optional[str] = ..., etag: _Optional[str] = ..., size: _Optional[int] = ..., modified_ms: _Optional[int] = ..., revision: _Optional[int] = ..., lease: _Optional[int] = ..., content: _Optional[_Union[Content, _Mapping]] = ...) -> None: ...
    COMMON_PREFIXES_FIELD_NUMBER: _ClassVar[int]
    OBJECTS_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    common_prefixes: _containers.RepeatedScalarFieldContainer[str]
    objects: _containers.RepeatedCompositeFieldContainer[ListObjectsResponse.Entry]
    position: Position
    def __init__(self, objects: _Optional[_Iterable[_Union[ListObjectsResponse.Entry, _Mapping]]] = ..., common_prefixes: _Optional[_Iterable[str]] = ..., position: _Optional[_Union[Position, _Mapping]] = ...) -> None: ...

class ListPartsRequest(_message.Message):
    __slots__ = ["read", "upload"]
    READ_FIELD_NUMBER: _ClassVar[int]
    UPLOAD_FIELD_NUMBER: _ClassVar[int]
    read: ReadOptions
    upload: MultipartUpload
    def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ...) -> None: ...

class ListPartsResponse(_message.Message):
    __slots__ = ["parts"]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    parts: _containers.RepeatedCompositeFieldContainer[Part]
    def __init__(self, parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ...) -> None: ...

class ListReleasedBodiesRequest(_message.Message):
    __slots__ = ["after", "bucket", "limit"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    after: int
    bucket: str
    limit: int
    def __init__(self, bucket: _Optional[str] = ..., after: _Optional[int] = ..., limit: _Optional[int] = ...) -> None: ...

class ListReleasedBodiesResponse(_message.Message):
    __slots__ = ["bodies", "queue_length"]
    BODIES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_LENGTH_FIELD_NUMBER: _ClassVar[int]
    bodies: _containers.RepeatedCompositeFieldContainer[ReleasedBody]
    queue_length: int
    def __init__(self, bodies: _Optional[_Iterable[_Union[ReleasedBody, _Mapping]]] = ..., queue_length: _Optional[int] = ...) -> None: ...

class Member(_message.Message):
    __slots__ = ["endpoint", "node_id", "tls", "voter"]
    ENDPOINT_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    TLS_FIELD_NUMBER: _ClassVar[int]
    VOTER_FIELD_NUMBER: _ClassVar[int]
    endpoint: str
    node_id: int
    tls: bool
    voter: bool
    def __init__(self, node_id: _Optional[int] = ..., endpoint: _Optional[str] = ..., tls: bool = ..., voter: bool = ...) -> None: ...

class Moment(_message.Message):
    __slots__ = ["index", "time_ms"]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    index: int
    time_ms: int
    def __init__(self, time_ms: _Optional[int] = ..., index: _Optional[int] = ...) -> None: ...

class MultipartUpload(_message.Message):
    __slots__ = ["bucket", "key", "upload_id"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    UPLOAD_ID_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    key: str
    upload_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., upload_id: _Optional[str] = ...) -> None: ...

class Object(_message.Message):
    __slots__ = ["attributes", "bucket", "etag", "is_external", "key", "lease", "modified_ms", "owner", "revision", "size", "version_id"]
    ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    IS_EXTERNAL_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    attributes: Attributes
    bucket: str
    etag: str
    is_external: bool
    key: str
    lease: int
    modified_ms: int
    owner: str
    revision: int
    size: int
    version_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., etag: _Optional[str] = ..., size: _Optional[int] = ..., modified_ms: _Optional[int] = ..., owner: _Optional[str] = ..., attributes: _Optional[_Union[Attributes, _Mapping]] = ..., is_external: bool = ..., revision: _Optional[int] = ..., lease: _Optional[int] = ...) -> None: ...

class ObjectToPut(_message.Message):
    __slots__ = ["attributes", "bucket", "conditions", "key", "lease", "modified_ms"]
    ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
    attributes: Attributes
    bucket: str
    conditions: Conditions
    key: str
    lease: int
    modified_ms: int
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., attributes: _Optional[_Union[Attributes, _Mapping]] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ..., lease: _Optional[int] = ..., modified_ms: _Optional[int] = ...) -> None: ...

class Operation(_message.Message):
    __slots__ = ["check", "check_empty", "delete", "get", "put", "set_attributes", "set_tags"]
    CHECK_EMPTY_FIELD_NUMBER: _ClassVar[int]
    CHECK_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    SET_ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    SET_TAGS_FIELD_NUMBER: _ClassVar[int]
    check: Check
    check_empty: CheckEmpty
    delete: DeleteObjectRequest
    get: Get
    put: PutObjectRequest
    set_attributes: SetAttributes
    set_tags: SetObjectTagsRequest
    def __init__(self, check: _Optional[_Union[Check, _Mapping]] = ..., put: _Optional[_Union[PutObjectRequest, _Mapping]] = ..., delete: _Optional[_Union[DeleteObjectRequest, _Mapping]] = ..., set_tags: _Optional[_Union[SetObjectTagsRequest, _Mapping]] = ..., set_attributes: _Optional[_Union[SetAttributes, _Mapping]] = ..., get: _Optional[_Union[Get, _Mapping]] = ..., check_empty: _Optional[_Union[CheckEmpty, _Mapping]] = ...) -> None: ...

class Part(_message.Message):
    __slots__ = ["etag", "number", "size"]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    etag: str
    number: int
    size: int
    def __init__(self, number: _Optional[int] = ..., etag: _Optional[str] = ..., size: _Optional[int] = ...) -> None: ...

class Position(_message.Message):
    __slots__ = ["history", "index", "offset"]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    history: int
    index: int
    offset: int
    def __init__(self, history: _Optional[int] = ..., index: _Optional[int] = ..., offset: _Optional[int] = ...) -> None: ...

class PutObjectRequest(_message.Message):
    __slots__ = ["consistency", "data", "external", "object"]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    EXTERNAL_FIELD_NUMBER: _ClassVar[int]
    OBJECT_FIELD_NUMBER: _ClassVar[int]
    consistency: WriteConsistency
    data: bytes
    external: ExternalBody
    object: ObjectToPut
    def __init__(self, object: _Optional[_Union[ObjectToPut, _Mapping]] = ..., data: _Optional[bytes] = ..., external: _Optional[_Union[ExternalBody, _Mapping]] = ..., consistency: _Optional[_Union[WriteConsistency, str]] = ...) -> None: ...

class PutObjectResponse(_message.Message):
    __slots__ = ["applied_index", "etag", "modified_ms", "revision", "version_id"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    etag: str
    modified_ms: int
    revision: int
    version_id: str
    def __init__(self, version_id: _Optional[str] = ..., etag: _Optional[str] = ..., modified_ms: _Optional[int] = ..., applied_index: _Optional[int] = ..., revision: _Optional[int] = ...) -> None: ...

class ReadOptions(_message.Message):
    __slots__ = ["consistency", "max_staleness_ms", "min_index"]
    class Consistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    BOUNDED_STALENESS: ReadOptions.Consistency
    CONFIGURED: ReadOptions.Consistency
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    EVENTUAL: ReadOptions.Consistency
    LINEARIZABLE: ReadOptions.Consistency
    MAX_STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    MIN_INDEX_FIELD_NUMBER: _ClassVar[int]
    consistency: ReadOptions.Consistency
    max_staleness_ms: int
    min_index: int
    def __init__(self, consistency: _Optional[_Union[ReadOptions.Consistency, str]] = ..., max_staleness_ms: _Optional[int] = ..., min_index: _Optional[int] = ...) -> None: ...

class ReleasedBody(_message.Message):
    __slots__ = ["description", "id", "key", "released_ms", "size"]
    DESCRIPTION_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    RELEASED_MS_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    description: bytes
    id: int
    key: str
    released_ms: int
    size: int
    def __init__(self, id: _Optional[int] = ..., key: _Optional[str] = ..., description: _Optional[bytes] = ..., size: _Optional[int] = ..., released_ms: _Optional[int] = ...) -> None: ...

class RenameObjectRequest(_message.Message):
    __slots__ = ["bucket", "conditions", "key", "new_key", "new_key_conditions"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    NEW_KEY_CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    NEW_KEY_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    conditions: Conditions
    key: str
    new_key: str
    new_key_conditions: Conditions
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., new_key: _Optional[str] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ..., new_key_conditions: _Optional[_Union[Conditions, _Mapping]] = ...) -> None: ...

class RenameObjectResponse(_message.Message):
    __slots__ = ["applied_index", "etag", "modified_ms", "revision", "version_id"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    MODIFIED_MS_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    etag: str
    modified_ms: int
    revision: int
    version_id: str
    def __init__(self, version_id: _Optional[str] = ..., etag: _Optional[str] = ..., modified_ms: _Optional[int] = ..., applied_index: _Optional[int] = ..., revision: _Optional[int] = ...) -> None: ...

class RenamePrefixRequest(_message.Message):
    __slots__ = ["bucket", "if_absent", "new_prefix", "prefix"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    IF_ABSENT_FIELD_NUMBER: _ClassVar[int]
    NEW_PREFIX_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    if_absent: bool
    new_prefix: str
    prefix: str
    def __init__(self, bucket: _Optional[str] = ..., prefix: _Optional[str] = ..., new_prefix: _Optional[str] = ..., if_absent: bool = ...) -> None: ...

class RenamePrefixResponse(_message.Message):
    __slots__ = ["applied_index", "count"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    count: int
    def __init__(self, count: _Optional[int] = ..., applied_index: _Optional[int] = ...) -> None: ...

class RevokeLeaseRequest(_message.Message):
    __slots__ = ["lease"]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    lease: int
    def __init__(self, lease: _Optional[int] = ...) -> None: ...

class RevokeLeaseResponse(_message.Message):
    __slots__ = ["applied_index", "count"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    count: int
    def __init__(self, count: _Optional[int] = ..., applied_index: _Optional[int] = ...) -> None: ...

class SetAttributes(_message.Message):
    __slots__ = ["attributes", "bucket", "conditions", "etag", "key"]
    ATTRIBUTES_FIELD_NUMBER: _ClassVar[int]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    ETAG_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    attributes: Attributes
    bucket: str
    conditions: Conditions
    etag: str
    key: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., etag: _Optional[str] = ..., attributes: _Optional[_Union[Attributes, _Mapping]] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ...) -> None: ...

class SetBucketVersioningRequest(_message.Message):
    __slots__ = ["bucket", "versioning"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    VERSIONING_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    versioning: Bucket.Versioning
    def __init__(self, bucket: _Optional[str] = ..., versioning: _Optional[_Union[Bucket.Versioning, str]] = ...) -> None: ...

class SetBucketVersioningResponse(_message.Message):
    __slots__ = ["applied_index"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    def __init__(self, applied_index: _Optional[int] = ...) -> None: ...

class SetObjectTagsRequest(_message.Message):
    __slots__ = ["bucket", "conditions", "key", "tags", "version_id"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TAGS_FIELD_NUMBER: _ClassVar[int]
    VERSION_ID_FIELD_NUMBER: _ClassVar[int]
    bucket: str
    conditions: Conditions
    key: str
    tags: _containers.RepeatedCompositeFieldContainer[Tag]
    version_id: str
    def __init__(self, bucket: _Optional[str] = ..., key: _Optional[str] = ..., version_id: _Optional[str] = ..., tags: _Optional[_Iterable[_Union[Tag, _Mapping]]] = ..., conditions: _Optional[_Union[Conditions, _Mapping]] = ...) -> None: ...

class SetObjectTagsResponse(_message.Message):
    __slots__ = ["applied_index", "revision"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    revision: int
    def __init__(self, applied_index: _Optional[int] = ..., revision: _Optional[int] = ...) -> None: ...

class Tag(_message.Message):
    __slots__ = ["key", "value"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: str
    value: str
    def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...

class UploadObjectRequest(_message.Message):
    __slots__ = ["data", "object"]
    DATA_FIELD_NUMBER: _ClassVar[int]
    OBJECT_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    object: ObjectToPut
    def __init__(self, object: _Optional[_Union[ObjectToPut, _Mapping]] = ..., data: _Optional[bytes] = ...) -> None: ...

class UploadPartRequest(_message.Message):
    __slots__ = ["data", "target"]
    class Target(_message.Message):
        __slots__ = ["external", "number", "upload"]
        EXTERNAL_FIELD_NUMBER: _ClassVar[int]
        NUMBER_FIELD_NUMBER: _ClassVar[int]
        UPLOAD_FIELD_NUMBER: _ClassVar[int]
        external: ExternalBody
        number: int
        upload: MultipartUpload
        def __init__(self, upload: _Optional[_Union[MultipartUpload, _Mapping]] = ..., number: _Optional[int] = ..., external: _Optional[_Union[ExternalBody, _Mapping]] = ...) -> None: ...
    DATA_FIELD_NUMBER: _ClassVar[int]
    TARGET_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    target: UploadPartRequest.Target
    def __init__(self, target: _Optional[_Union[UploadPartRequest.Target, _Mapping]] = ..., data: _Optional[bytes] = ...) -> None: ...

class UploadPartResponse(_message.Message):
    __slots__ = ["applied_index", "part"]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    PART_FIELD_NUMBER: _ClassVar[int]
    applied_index: int
    part: Part
    def __init__(self, part: _Optional[_Union[Part, _Mapping]] = ..., applied_index: _Optional[int] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["after", "buckets", "contender_prefix", "from_oldest", "kinds", "prefixes", "progress_interval_ms", "with_bodies"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    BUCKETS_FIELD_NUMBER: _ClassVar[int]
    CONTENDER_PREFIX_FIELD_NUMBER: _ClassVar[int]
    FROM_OLDEST_FIELD_NUMBER: _ClassVar[int]
    KINDS_FIELD_NUMBER: _ClassVar[int]
    PREFIXES_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    WITH_BODIES_FIELD_NUMBER: _ClassVar[int]
    after: Position
    buckets: _containers.RepeatedScalarFieldContainer[str]
    contender_prefix: str
    from_oldest: bool
    kinds: _containers.RepeatedScalarFieldContainer[Change.Kind]
    prefixes: _containers.RepeatedScalarFieldContainer[str]
    progress_interval_ms: int
    with_bodies: bool
    def __init__(self, after: _Optional[_Union[Position, _Mapping]] = ..., from_oldest: bool = ..., buckets: _Optional[_Iterable[str]] = ..., prefixes: _Optional[_Iterable[str]] = ..., progress_interval_ms: _Optional[int] = ..., kinds: _Optional[_Iterable[_Union[Change.Kind, str]]] = ..., with_bodies: bool = ..., contender_prefix: _Optional[str] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["changes", "mid_transaction", "position"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    MID_TRANSACTION_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    mid_transaction: bool
    position: Position
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., position: _Optional[_Union[Position, _Mapping]] = ..., mid_transaction: bool = ...) -> None: ...

class WriteConsistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
