#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Position {
    #[prost(uint64, tag = "1")]
    pub history: u64,
    #[prost(uint64, tag = "2")]
    pub index: u64,
    #[prost(uint32, tag = "3")]
    pub offset: u32,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ReadOptions {
    #[prost(enumeration = "read_options::Consistency", tag = "1")]
    pub consistency: i32,
    #[prost(uint32, tag = "2")]
    pub max_staleness_ms: u32,
    #[prost(uint64, tag = "3")]
    pub min_index: u64,
}
/// Nested message and enum types in `ReadOptions`.
pub mod read_options {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
    #[repr(i32)]
    pub enum Consistency {
        Linearizable = 0,
        BoundedStaleness = 1,
        Eventual = 2,
        Configured = 3,
    }
    impl Consistency {
        /// String value of the enum field names used in the ProtoBuf definition.
        ///
        /// The values are not transformed in any way and thus are considered stable
        /// (if the ProtoBuf definition does not change) and safe for programmatic use.
        pub fn as_str_name(&self) -> &'static str {
            match self {
                Consistency::Linearizable => "LINEARIZABLE",
                Consistency::BoundedStaleness => "BOUNDED_STALENESS",
                Consistency::Eventual => "EVENTUAL",
                Consistency::Configured => "CONFIGURED",
            }
        }
        /// Creates an enum from field names used in the ProtoBuf definition.
        pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
            match value {
                "LINEARIZABLE" => Some(Self::Linearizable),
                "BOUNDED_STALENESS" => Some(Self::BoundedStaleness),
                "EVENTUAL" => Some(Self::Eventual),
                "CONFIGURED" => Some(Self::Configured),
                _ => None,
            }
        }
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Moment {
    #[prost(oneof = "moment::Moment", tags = "1, 2")]
    pub moment: ::core::option::Option<moment::Moment>,
}
/// Nested message and enum types in `Moment`.
pub mod moment {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Moment {
        #[prost(uint64, tag = "1")]
        TimeMs(u64),
        #[prost(uint64, tag = "2")]
        Index(u64),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Tag {
    #[prost(string, tag = "1")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub value: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Bucket {
    #[prost(string, tag = "1")]
    pub name: ::prost::alloc::string::String,
    #[prost(uint64, tag = "2")]
    pub created_ms: u64,
    #[prost(string, tag = "3")]
    pub owner: ::prost::alloc::string::String,
    #[prost(enumeration = "bucket::Versioning", tag = "4")]
    pub versioning: i32,
}
/// Nested message and enum types in `Bucket`.
pub mod bucket {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
    #[repr(i32)]
    pub enum Versioning {
        Unversioned = 0,
        Enabled = 1,
        Suspended = 2,
    }
    impl Versioning {
        /// String value of the enum field names used in the ProtoBuf definition.
        ///
        /// The values are not transformed in any way and thus are considered stable
        /// (if the ProtoBuf definition does not change) and safe for programmatic use.
        pub fn as_str_name(&self) -> &'static str {
            match self {
                Versioning::Unversioned => "UNVERSIONED",
                Versioning::Enabled => "ENABLED",
                Versioning::Suspended => "SUSPENDED",
            }
        }
        /// Creates an enum from field names used in the ProtoBuf definition.
        pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
            match value {
                "UNVERSIONED" => Some(Self::Unversioned),
                "ENABLED" => Some(Self::Enabled),
                "SUSPENDED" => Some(Self::Suspended),
                _ => None,
            }
        }
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CreateBucketRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CreateBucketResponse {
    #[prost(uint64, tag = "1")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeleteBucketRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeleteBucketResponse {
    #[prost(uint64, tag = "1")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetBucketRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "2")]
    pub read: ::core::option::Option<ReadOptions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetBucketResponse {
    #[prost(message, optional, tag = "1")]
    pub bucket: ::core::option::Option<Bucket>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListBucketsRequest {
    #[prost(string, tag = "1")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub start_after: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListBucketsResponse {
    #[prost(message, repeated, tag = "1")]
    pub buckets: ::prost::alloc::vec::Vec<Bucket>,
    #[prost(string, tag = "2")]
    pub next_start_after: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct SetBucketVersioningRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(enumeration = "bucket::Versioning", tag = "2")]
    pub versioning: i32,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct SetBucketVersioningResponse {
    #[prost(uint64, tag = "1")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Conditions {
    #[prost(bool, tag = "1")]
    pub if_absent: bool,
    #[prost(string, repeated, tag = "2")]
    pub if_match: ::prost::alloc::vec::Vec<::prost::alloc::string::String>,
    #[prost(oneof = "conditions::Revision", tags = "3")]
    pub revision: ::core::option::Option<conditions::Revision>,
}
/// Nested message and enum types in `Conditions`.
pub mod conditions {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Revision {
        #[prost(uint64, tag = "3")]
        IfRevision(u64),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Attributes {
    #[prost(string, tag = "1")]
    pub content_type: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub cache_control: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub content_disposition: ::prost::alloc::string::String,
    #[prost(string, tag = "4")]
    pub content_encoding: ::prost::alloc::string::String,
    #[prost(string, tag = "5")]
    pub content_language: ::prost::alloc::string::String,
    #[prost(string, tag = "6")]
    pub expires: ::prost::alloc::string::String,
    #[prost(btree_map = "string, string", tag = "7")]
    pub user_metadata: ::prost::alloc::collections::BTreeMap<::prost::alloc::string::String, ::prost::alloc::string::String>,
    #[prost(message, repeated, tag = "8")]
    pub tags: ::prost::alloc::vec::Vec<Tag>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ExternalBody {
    #[prost(bytes = "bytes", tag = "1")]
    pub description: ::prost::bytes::Bytes,
    #[prost(uint64, tag = "2")]
    pub size: u64,
    #[prost(string, tag = "3")]
    pub etag: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Content {
    #[prost(message, repeated, tag = "3")]
    pub external_parts: ::prost::alloc::vec::Vec<ExternalBody>,
    #[prost(oneof = "content::Body", tags = "1, 2")]
    pub body: ::core::option::Option<content::Body>,
}
/// Nested message and enum types in `Content`.
pub mod content {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Body {
        #[prost(bytes, tag = "1")]
        Data(::prost::bytes::Bytes),
        #[prost(bytes, tag = "2")]
        External(::prost::bytes::Bytes),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ObjectToPut {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "3")]
    pub attributes: ::core::option::Option<Attributes>,
    #[prost(message, optional, tag = "4")]
    pub conditions: ::core::option::Option<Conditions>,
    #[prost(uint64, tag = "5")]
    pub lease: u64,
    #[prost(uint64, tag = "6")]
    pub modified_ms: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct PutObjectRequest {
    #[prost(message, optional, tag = "1")]
    pub object: ::core::option::Option<ObjectToPut>,
    #[prost(enumeration = "WriteConsistency", tag = "4")]
    pub consistency: i32,
    #[prost(oneof = "put_object_request::Body", tags = "2, 3")]
    pub body: ::core::option::Option<put_object_request::Body>,
}
/// Nested message and enum types in `PutObjectRequest`.
pub mod put_object_request {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Body {
        #[prost(bytes, tag = "2")]
        Data(::prost::bytes::Bytes),
        #[prost(message, tag = "3")]
        External(super::ExternalBody),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct UploadObjectRequest {
    #[prost(oneof = "upload_object_request::Part", tags = "1, 2")]
    pub part: ::core::option::Option<upload_object_request::Part>,
}
/// Nested message and enum types in `UploadObjectRequest`.
pub mod upload_object_request {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Part {
        #[prost(message, tag = "1")]
        Object(super::ObjectToPut),
        #[prost(bytes, tag = "2")]
        Data(::prost::bytes::Bytes),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct PutObjectResponse {
    #[prost(string, tag = "1")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub etag: ::prost::alloc::string::String,
    #[prost(uint64, tag = "3")]
    pub modified_ms: u64,
    #[prost(uint64, tag = "4")]
    pub applied_index: u64,
    #[prost(uint64, tag = "5")]
    pub revision: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Object {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(string, tag = "4")]
    pub etag: ::prost::alloc::string::String,
    #[prost(uint64, tag = "5")]
    pub size: u64,
    #[prost(uint64, tag = "6")]
    pub modified_ms: u64,
    #[prost(string, tag = "7")]
    pub owner: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "8")]
    pub attributes: ::core::option::Option<Attributes>,
    #[prost(bool, tag = "9")]
    pub is_external: bool,
    #[prost(uint64, tag = "10")]
    pub revision: u64,
    #[prost(uint64, tag = "11")]
    pub lease: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetObjectRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "4")]
    pub read: ::core::option::Option<ReadOptions>,
    #[prost(bool, tag = "5")]
    pub without_body: bool,
    #[prost(message, optional, tag = "6")]
    pub as_of: ::core::option::Option<Moment>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetObjectResponse {
    #[prost(message, optional, tag = "1")]
    pub object: ::core::option::Option<Object>,
    #[prost(message, repeated, tag = "4")]
    pub external_parts: ::prost::alloc::vec::Vec<ExternalBody>,
    #[prost(oneof = "get_object_response::Body", tags = "2, 3")]
    pub body: ::core::option::Option<get_object_response::Body>,
}
/// Nested message and enum types in `GetObjectResponse`.
pub mod get_object_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Body {
        #[prost(bytes, tag = "2")]
        Data(::prost::bytes::Bytes),
        #[prost(bytes, tag = "3")]
        External(::prost::bytes::Bytes),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DownloadObjectRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "4")]
    pub read: ::core::option::Option<ReadOptions>,
    #[prost(uint64, tag = "5")]
    pub offset: u64,
    #[prost(uint64, tag = "6")]
    pub length: u64,
    #[prost(message, optional, tag = "7")]
    pub as_of: ::core::option::Option<Moment>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DownloadObjectResponse {
    #[prost(oneof = "download_object_response::Part", tags = "1, 2")]
    pub part: ::core::option::Option<download_object_response::Part>,
}
/// Nested message and enum types in `DownloadObjectResponse`.
pub mod download_object_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Part {
        #[prost(message, tag = "1")]
        Object(super::Object),
        #[prost(bytes, tag = "2")]
        Data(::prost::bytes::Bytes),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeleteObjectRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "4")]
    pub conditions: ::core::option::Option<Conditions>,
    #[prost(enumeration = "WriteConsistency", tag = "5")]
    pub consistency: i32,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeleteObjectResponse {
    #[prost(string, tag = "1")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(bool, tag = "2")]
    pub is_delete_marker: bool,
    #[prost(uint64, tag = "3")]
    pub applied_index: u64,
    #[prost(uint64, tag = "4")]
    pub revision: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RenameObjectRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub new_key: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "4")]
    pub conditions: ::core::option::Option<Conditions>,
    #[prost(message, optional, tag = "5")]
    pub new_key_conditions: ::core::option::Option<Conditions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RenameObjectResponse {
    #[prost(string, tag = "1")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub etag: ::prost::alloc::string::String,
    #[prost(uint64, tag = "3")]
    pub modified_ms: u64,
    #[prost(uint64, tag = "4")]
    pub applied_index: u64,
    #[prost(uint64, tag = "5")]
    pub revision: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RenamePrefixRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub new_prefix: ::prost::alloc::string::String,
    #[prost(bool, tag = "4")]
    pub if_absent: bool,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RenamePrefixResponse {
    #[prost(uint32, tag = "1")]
    pub count: u32,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeletePrefixRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub start_after: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct DeletePrefixResponse {
    #[prost(uint32, tag = "1")]
    pub count: u32,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
    #[prost(bool, tag = "3")]
    pub has_more: bool,
    #[prost(string, tag = "4")]
    pub next_start_after: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct SetObjectTagsRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(message, repeated, tag = "4")]
    pub tags: ::prost::alloc::vec::Vec<Tag>,
    #[prost(message, optional, tag = "5")]
    pub conditions: ::core::option::Option<Conditions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct SetObjectTagsResponse {
    #[prost(uint64, tag = "1")]
    pub applied_index: u64,
    #[prost(uint64, tag = "2")]
    pub revision: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListObjectsRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub delimiter: ::prost::alloc::string::String,
    #[prost(string, tag = "4")]
    pub start_after: ::prost::alloc::string::String,
    #[prost(uint64, tag = "5")]
    pub limit: u64,
    #[prost(message, optional, tag = "6")]
    pub read: ::core::option::Option<ReadOptions>,
    #[prost(message, optional, tag = "7")]
    pub as_of: ::core::option::Option<Moment>,
    #[prost(bool, tag = "8")]
    pub with_bodies: bool,
    #[prost(string, tag = "9")]
    pub end_before: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListObjectsResponse {
    #[prost(message, repeated, tag = "1")]
    pub objects: ::prost::alloc::vec::Vec<list_objects_response::Entry>,
    #[prost(string, repeated, tag = "2")]
    pub common_prefixes: ::prost::alloc::vec::Vec<::prost::alloc::string::String>,
    #[prost(message, optional, tag = "3")]
    pub position: ::core::option::Option<Position>,
}
/// Nested message and enum types in `ListObjectsResponse`.
pub mod list_objects_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Entry {
        #[prost(string, tag = "1")]
        pub key: ::prost::alloc::string::String,
        #[prost(string, tag = "2")]
        pub etag: ::prost::alloc::string::String,
        #[prost(uint64, tag = "3")]
        pub size: u64,
        #[prost(uint64, tag = "4")]
        pub modified_ms: u64,
        #[prost(uint64, tag = "5")]
        pub revision: u64,
        #[prost(uint64, tag = "6")]
        pub lease: u64,
        #[prost(message, optional, tag = "7")]
        pub content: ::core::option::Option<super::Content>,
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListObjectVersionsRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub delimiter: ::prost::alloc::string::String,
    #[prost(string, tag = "4")]
    pub start_after: ::prost::alloc::string::String,
    #[prost(uint64, tag = "5")]
    pub limit: u64,
    #[prost(message, optional, tag = "6")]
    pub read: ::core::option::Option<ReadOptions>,
    #[prost(string, tag = "7")]
    pub end_before: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListObjectVersionsResponse {
    #[prost(message, repeated, tag = "1")]
    pub versions: ::prost::alloc::vec::Vec<list_object_versions_response::Entry>,
    #[prost(string, repeated, tag = "2")]
    pub common_prefixes: ::prost::alloc::vec::Vec<::prost::alloc::string::String>,
    #[prost(message, optional, tag = "3")]
    pub position: ::core::option::Option<Position>,
}
/// Nested message and enum types in `ListObjectVersionsResponse`.
pub mod list_object_versions_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Entry {
        #[prost(string, tag = "1")]
        pub key: ::prost::alloc::string::String,
        #[prost(string, tag = "2")]
        pub version_id: ::prost::alloc::string::String,
        #[prost(bool, tag = "3")]
        pub is_latest: bool,
        #[prost(bool, tag = "4")]
        pub is_delete_marker: bool,
        #[prost(string, tag = "5")]
        pub etag: ::prost::alloc::string::String,
        #[prost(uint64, tag = "6")]
        pub size: u64,
        #[prost(uint64, tag = "7")]
        pub modified_ms: u64,
        #[prost(uint64, tag = "8")]
        pub revision: u64,
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct MultipartUpload {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub upload_id: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Part {
    #[prost(uint32, tag = "1")]
    pub number: u32,
    #[prost(string, tag = "2")]
    pub etag: ::prost::alloc::string::String,
    #[prost(uint64, tag = "3")]
    pub size: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CreateMultipartUploadRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "3")]
    pub attributes: ::core::option::Option<Attributes>,
    #[prost(uint64, tag = "4")]
    pub modified_ms: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CreateMultipartUploadResponse {
    #[prost(message, optional, tag = "1")]
    pub upload: ::core::option::Option<MultipartUpload>,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct UploadPartRequest {
    #[prost(oneof = "upload_part_request::Part", tags = "1, 2")]
    pub part: ::core::option::Option<upload_part_request::Part>,
}
/// Nested message and enum types in `UploadPartRequest`.
pub mod upload_part_request {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Target {
        #[prost(message, optional, tag = "1")]
        pub upload: ::core::option::Option<super::MultipartUpload>,
        #[prost(uint32, tag = "2")]
        pub number: u32,
        #[prost(message, optional, tag = "3")]
        pub external: ::core::option::Option<super::ExternalBody>,
    }
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Part {
        #[prost(message, tag = "1")]
        Target(Target),
        #[prost(bytes, tag = "2")]
        Data(::prost::bytes::Bytes),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct UploadPartResponse {
    #[prost(message, optional, tag = "1")]
    pub part: ::core::option::Option<Part>,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CompleteMultipartUploadRequest {
    #[prost(message, optional, tag = "1")]
    pub upload: ::core::option::Option<MultipartUpload>,
    #[prost(message, repeated, tag = "2")]
    pub parts: ::prost::alloc::vec::Vec<Part>,
    #[prost(message, optional, tag = "3")]
    pub conditions: ::core::option::Option<Conditions>,
    #[prost(uint64, tag = "4")]
    pub lease: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct AbortMultipartUploadRequest {
    #[prost(message, optional, tag = "1")]
    pub upload: ::core::option::Option<MultipartUpload>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct AbortMultipartUploadResponse {
    #[prost(uint64, tag = "1")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListPartsRequest {
    #[prost(message, optional, tag = "1")]
    pub upload: ::core::option::Option<MultipartUpload>,
    #[prost(message, optional, tag = "2")]
    pub read: ::core::option::Option<ReadOptions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListPartsResponse {
    #[prost(message, repeated, tag = "1")]
    pub parts: ::prost::alloc::vec::Vec<Part>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListMultipartUploadsRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "3")]
    pub start_after: ::core::option::Option<MultipartUpload>,
    #[prost(message, optional, tag = "4")]
    pub read: ::core::option::Option<ReadOptions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListMultipartUploadsResponse {
    #[prost(message, repeated, tag = "1")]
    pub uploads: ::prost::alloc::vec::Vec<list_multipart_uploads_response::Entry>,
    #[prost(bool, tag = "2")]
    pub is_truncated: bool,
}
/// Nested message and enum types in `ListMultipartUploadsResponse`.
pub mod list_multipart_uploads_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Entry {
        #[prost(message, optional, tag = "1")]
        pub upload: ::core::option::Option<super::MultipartUpload>,
        #[prost(uint64, tag = "2")]
        pub initiated_ms: u64,
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Check {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "3")]
    pub conditions: ::core::option::Option<Conditions>,
    #[prost(string, tag = "4")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(message, repeated, tag = "5")]
    pub tags: ::prost::alloc::vec::Vec<Tag>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CheckEmpty {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub prefix: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct SetAttributes {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub etag: ::prost::alloc::string::String,
    #[prost(message, optional, tag = "4")]
    pub attributes: ::core::option::Option<Attributes>,
    #[prost(message, optional, tag = "5")]
    pub conditions: ::core::option::Option<Conditions>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Get {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(bool, tag = "3")]
    pub without_body: bool,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Operation {
    #[prost(oneof = "operation::Operation", tags = "1, 2, 3, 4, 5, 6, 7")]
    pub operation: ::core::option::Option<operation::Operation>,
}
/// Nested message and enum types in `Operation`.
pub mod operation {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Oneof)]
    pub enum Operation {
        #[prost(message, tag = "1")]
        Check(super::Check),
        #[prost(message, tag = "2")]
        Put(super::PutObjectRequest),
        #[prost(message, tag = "3")]
        Delete(super::DeleteObjectRequest),
        #[prost(message, tag = "4")]
        SetTags(super::SetObjectTagsRequest),
        #[prost(message, tag = "5")]
        SetAttributes(super::SetAttributes),
        #[prost(message, tag = "6")]
        Get(super::Get),
        #[prost(message, tag = "7")]
        CheckEmpty(super::CheckEmpty),
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CommitRequest {
    #[prost(message, repeated, tag = "1")]
    pub operations: ::prost::alloc::vec::Vec<Operation>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct CommitResponse {
    #[prost(message, repeated, tag = "1")]
    pub results: ::prost::alloc::vec::Vec<commit_response::Result>,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
/// Nested message and enum types in `CommitResponse`.
pub mod commit_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Result {
        #[prost(uint64, tag = "4")]
        pub revision: u64,
        #[prost(string, tag = "5")]
        pub version_id: ::prost::alloc::string::String,
        #[prost(oneof = "result::Result", tags = "1, 2, 3")]
        pub result: ::core::option::Option<result::Result>,
    }
    /// Nested message and enum types in `Result`.
    pub mod result {
        #[allow(clippy::derive_partial_eq_without_eq)]
        #[derive(Clone, PartialEq, ::prost::Oneof)]
        pub enum Result {
            #[prost(message, tag = "1")]
            Put(super::super::PutObjectResponse),
            #[prost(message, tag = "2")]
            Delete(super::super::DeleteObjectResponse),
            #[prost(message, tag = "3")]
            Get(super::super::GetObjectResponse),
        }
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct WatchRequest {
    #[prost(message, optional, tag = "1")]
    pub after: ::core::option::Option<Position>,
    #[prost(bool, tag = "2")]
    pub from_oldest: bool,
    #[prost(string, repeated, tag = "3")]
    pub buckets: ::prost::alloc::vec::Vec<::prost::alloc::string::String>,
    #[prost(string, repeated, tag = "4")]
    pub prefixes: ::prost::alloc::vec::Vec<::prost::alloc::string::String>,
    #[prost(uint32, tag = "5")]
    pub progress_interval_ms: u32,
    #[prost(enumeration = "change::Kind", repeated, tag = "6")]
    pub kinds: ::prost::alloc::vec::Vec<i32>,
    #[prost(bool, tag = "7")]
    pub with_bodies: bool,
    #[prost(string, tag = "8")]
    pub contender_prefix: ::prost::alloc::string::String,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Change {
    #[prost(message, optional, tag = "1")]
    pub position: ::core::option::Option<Position>,
    #[prost(enumeration = "change::Kind", tag = "2")]
    pub kind: i32,
    #[prost(uint64, tag = "3")]
    pub time_ms: u64,
    #[prost(string, tag = "4")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(string, tag = "5")]
    pub key: ::prost::alloc::string::String,
    #[prost(string, tag = "6")]
    pub version_id: ::prost::alloc::string::String,
    #[prost(uint64, tag = "7")]
    pub size: u64,
    #[prost(string, tag = "8")]
    pub etag: ::prost::alloc::string::String,
    #[prost(message, repeated, tag = "9")]
    pub tags: ::prost::alloc::vec::Vec<Tag>,
    #[prost(string, tag = "10")]
    pub actor: ::prost::alloc::string::String,
    #[prost(uint64, tag = "11")]
    pub revision: u64,
    #[prost(message, optional, tag = "12")]
    pub content: ::core::option::Option<Content>,
    #[prost(bool, tag = "13")]
    pub lease_ended: bool,
}
/// Nested message and enum types in `Change`.
pub mod change {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
    #[repr(i32)]
    pub enum Kind {
        Unknown = 0,
        ObjectCreated = 1,
        ObjectDeleted = 2,
        DeleteMarkerCreated = 3,
        TagsChanged = 4,
        AccessControlListChanged = 5,
        MetadataChanged = 6,
        BucketCreated = 7,
        BucketDeleted = 8,
        BucketChanged = 9,
    }
    impl Kind {
        /// String value of the enum field names used in the ProtoBuf definition.
        ///
        /// The values are not transformed in any way and thus are considered stable
        /// (if the ProtoBuf definition does not change) and safe for programmatic use.
        pub fn as_str_name(&self) -> &'static str {
            match self {
                Kind::Unknown => "UNKNOWN",
                Kind::ObjectCreated => "OBJECT_CREATED",
                Kind::ObjectDeleted => "OBJECT_DELETED",
                Kind::DeleteMarkerCreated => "DELETE_MARKER_CREATED",
                Kind::TagsChanged => "TAGS_CHANGED",
                Kind::AccessControlListChanged => "ACCESS_CONTROL_LIST_CHANGED",
                Kind::MetadataChanged => "METADATA_CHANGED",
                Kind::BucketCreated => "BUCKET_CREATED",
                Kind::BucketDeleted => "BUCKET_DELETED",
                Kind::BucketChanged => "BUCKET_CHANGED",
            }
        }
        /// Creates an enum from field names used in the ProtoBuf definition.
        pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
            match value {
                "UNKNOWN" => Some(Self::Unknown),
                "OBJECT_CREATED" => Some(Self::ObjectCreated),
                "OBJECT_DELETED" => Some(Self::ObjectDeleted),
                "DELETE_MARKER_CREATED" => Some(Self::DeleteMarkerCreated),
                "TAGS_CHANGED" => Some(Self::TagsChanged),
                "ACCESS_CONTROL_LIST_CHANGED" => Some(Self::AccessControlListChanged),
                "METADATA_CHANGED" => Some(Self::MetadataChanged),
                "BUCKET_CREATED" => Some(Self::BucketCreated),
                "BUCKET_DELETED" => Some(Self::BucketDeleted),
                "BUCKET_CHANGED" => Some(Self::BucketChanged),
                _ => None,
            }
        }
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct WatchResponse {
    #[prost(message, repeated, tag = "1")]
    pub changes: ::prost::alloc::vec::Vec<Change>,
    #[prost(message, optional, tag = "2")]
    pub position: ::core::option::Option<Position>,
    #[prost(bool, tag = "3")]
    pub mid_transaction: bool,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ReleasedBody {
    #[prost(uint64, tag = "1")]
    pub id: u64,
    #[prost(string, tag = "2")]
    pub key: ::prost::alloc::string::String,
    #[prost(bytes = "bytes", tag = "3")]
    pub description: ::prost::bytes::Bytes,
    #[prost(uint64, tag = "4")]
    pub size: u64,
    #[prost(uint64, tag = "5")]
    pub released_ms: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListReleasedBodiesRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(uint64, tag = "2")]
    pub after: u64,
    #[prost(uint32, tag = "3")]
    pub limit: u32,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ListReleasedBodiesResponse {
    #[prost(message, repeated, tag = "1")]
    pub bodies: ::prost::alloc::vec::Vec<ReleasedBody>,
    #[prost(uint64, tag = "2")]
    pub queue_length: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct AcknowledgeReleasedBodiesRequest {
    #[prost(string, tag = "1")]
    pub bucket: ::prost::alloc::string::String,
    #[prost(uint64, repeated, tag = "2")]
    pub ids: ::prost::alloc::vec::Vec<u64>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct AcknowledgeReleasedBodiesResponse {
    #[prost(uint32, tag = "1")]
    pub count: u32,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GrantLeaseRequest {
    #[prost(uint64, tag = "1")]
    pub ttl_ms: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GrantLeaseResponse {
    #[prost(uint64, tag = "1")]
    pub lease: u64,
    #[prost(uint64, tag = "2")]
    pub ttl_ms: u64,
    #[prost(uint64, tag = "3")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct KeepAliveRequest {
    #[prost(uint64, repeated, tag = "1")]
    pub leases: ::prost::alloc::vec::Vec<u64>,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct KeepAliveResponse {
    #[prost(message, repeated, tag = "1")]
    pub results: ::prost::alloc::vec::Vec<keep_alive_response::Result>,
}
/// Nested message and enum types in `KeepAliveResponse`.
pub mod keep_alive_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct Result {
        #[prost(uint64, tag = "1")]
        pub lease: u64,
        #[prost(uint64, tag = "2")]
        pub ttl_ms: u64,
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RevokeLeaseRequest {
    #[prost(uint64, tag = "1")]
    pub lease: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct RevokeLeaseResponse {
    #[prost(uint32, tag = "1")]
    pub count: u32,
    #[prost(uint64, tag = "2")]
    pub applied_index: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetLeaseRequest {
    #[prost(uint64, tag = "1")]
    pub lease: u64,
    #[prost(bool, tag = "2")]
    pub with_objects: bool,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetLeaseResponse {
    #[prost(uint64, tag = "1")]
    pub ttl_ms: u64,
    #[prost(uint64, tag = "2")]
    pub remaining_ms: u64,
    #[prost(message, repeated, tag = "3")]
    pub objects: ::prost::alloc::vec::Vec<get_lease_response::AttachedObject>,
}
/// Nested message and enum types in `GetLeaseResponse`.
pub mod get_lease_response {
    #[allow(clippy::derive_partial_eq_without_eq)]
    #[derive(Clone, PartialEq, ::prost::Message)]
    pub struct AttachedObject {
        #[prost(string, tag = "1")]
        pub bucket: ::prost::alloc::string::String,
        #[prost(string, tag = "2")]
        pub key: ::prost::alloc::string::String,
    }
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetFeaturesRequest {}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct GetFeaturesResponse {
    #[prost(bool, tag = "1")]
    pub coordination: bool,
    #[prost(bool, tag = "2")]
    pub transaction_ends: bool,
    #[prost(bool, tag = "3")]
    pub end_before: bool,
    #[prost(bool, tag = "4")]
    pub check_empty: bool,
    #[prost(bool, tag = "5")]
    pub versioned_set_attributes: bool,
    #[prost(bool, tag = "6")]
    pub long_etags: bool,
    #[prost(string, tag = "10")]
    pub cluster_id: ::prost::alloc::string::String,
    #[prost(message, repeated, tag = "11")]
    pub members: ::prost::alloc::vec::Vec<Member>,
    #[prost(uint64, tag = "12")]
    pub node_id: u64,
    #[prost(string, tag = "13")]
    pub cluster_epoch: ::prost::alloc::string::String,
    #[prost(uint64, tag = "14")]
    pub session_ticket: u64,
}
#[allow(clippy::derive_partial_eq_without_eq)]
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct Member {
    #[prost(uint64, tag = "1")]
    pub node_id: u64,
    #[prost(string, tag = "2")]
    pub endpoint: ::prost::alloc::string::String,
    #[prost(bool, tag = "3")]
    pub tls: bool,
    #[prost(bool, tag = "4")]
    pub voter: bool,
}
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
#[repr(i32)]
pub enum WriteConsistency {
    Strong = 0,
    Eventual = 1,
    Configured = 2,
}
impl WriteConsistency {
    /// String value of the enum field names used in the ProtoBuf definition.
    ///
    /// The values are not transformed in any way and thus are considered stable
    /// (if the ProtoBuf definition does not change) and safe for programmatic use.
    pub fn as_str_name(&self) -> &'static str {
        match self {
            WriteConsistency::Strong => "STRONG",
            WriteConsistency::Eventual => "EVENTUAL",
            WriteConsistency::Configured => "CONFIGURED",
        }
    }
    /// Creates an enum from field names used in the ProtoBuf definition.
    pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
        match value {
            "STRONG" => Some(Self::Strong),
            "EVENTUAL" => Some(Self::Eventual),
            "CONFIGURED" => Some(Self::Configured),
            _ => None,
        }
    }
}
