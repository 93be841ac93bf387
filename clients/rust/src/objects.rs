//! What the cluster says about objects.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use crate::{proto, Content, LeaseId, Position, ReadConsistency, WriteConsistency};

pub type Tags = BTreeMap<String, String>;

/// The metadata that a caller gives to an object. Empty strings are not stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attributes {
    pub content_type: String,
    pub cache_control: String,
    pub content_disposition: String,
    pub content_encoding: String,
    pub content_language: String,
    pub expires: String,
    /// Names are lowercase. S3 clients see these as `x-amz-meta-…` headers.
    pub user_metadata: BTreeMap<String, String>,
}

impl Attributes {
    pub(crate) fn encode(self) -> proto::Attributes {
        proto::Attributes {
            content_type: self.content_type,
            cache_control: self.cache_control,
            content_disposition: self.content_disposition,
            content_encoding: self.content_encoding,
            content_language: self.content_language,
            expires: self.expires,
            user_metadata: self.user_metadata,
            tags: Vec::new(),
        }
    }
}

/// The metadata of one version of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectInfo {
    pub key: String,
    /// `null` in an unversioned bucket.
    pub version_id: String,
    pub etag: String,
    pub size: u64,
    pub modified: SystemTime,
    pub attributes: Attributes,
    /// Empty unless the caller may read the tags.
    pub tags: Tags,
    pub is_external: bool,
    /// Grows with every change to the object, and never repeats.
    pub revision: u64,
    pub lease: Option<LeaseId>,
}

impl ObjectInfo {
    pub(crate) fn decode(object: proto::Object) -> Self {
        let attributes = object.attributes.unwrap_or_default();
        Self {
            key: object.key,
            version_id: object.version_id,
            etag: object.etag,
            size: object.size,
            modified: time(object.modified_ms),
            attributes: Attributes {
                content_type: attributes.content_type,
                cache_control: attributes.cache_control,
                content_disposition: attributes.content_disposition,
                content_encoding: attributes.content_encoding,
                content_language: attributes.content_language,
                expires: attributes.expires,
                user_metadata: attributes.user_metadata,
            },
            tags: attributes.tags.into_iter().map(|tag| (tag.key, tag.value)).collect(),
            is_external: object.is_external,
            revision: object.revision,
            lease: LeaseId::decode(object.lease),
        }
    }
}

/// The result of a get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    pub info: ObjectInfo,
    /// `None` with `without_body`, and for stored bodies above 128 KiB.
    pub content: Option<Content>,
    /// The level that the read got.
    pub consistency: ReadConsistency,
}

impl Object {
    pub(crate) fn decode(response: proto::GetObjectResponse, consistency: ReadConsistency) -> Self {
        let info = ObjectInfo::decode(response.object.unwrap_or_default());
        let body = response.body.map(|body| match body {
            proto::get_object_response::Body::Data(data) => proto::content::Body::Data(data),
            proto::get_object_response::Body::External(description) => proto::content::Body::External(description),
        });
        let content = Content::decode(Some(proto::Content { body, external_parts: response.external_parts }), info.size, &info.etag);
        Self { info, content, consistency }
    }
}

/// The result of a put.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    pub version_id: String,
    pub etag: String,
    pub modified: SystemTime,
    /// 0 if the write was eventual.
    pub revision: u64,
    /// After a strong write, pass it as `min_index` to see the write in a weaker read.
    pub applied_index: u64,
    /// The level that the write got.
    pub consistency: WriteConsistency,
}

/// The result of a delete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deleted {
    /// The version that was deleted, or the delete marker that was created.
    pub version_id: String,
    pub is_delete_marker: bool,
    /// 0 if nothing changed, or if the write was eventual.
    pub revision: u64,
    pub applied_index: u64,
    /// The level that the write got.
    pub consistency: WriteConsistency,
}

/// The keys of a bucket at one moment, in byte order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listing {
    pub objects: Vec<ListedObject>,
    pub common_prefixes: Vec<String>,
    /// Set if the limit was reached, so that more keys may follow.
    pub next_start_after: Option<String>,
    /// Watch from here to receive every later change.
    pub position: Position,
    /// The level that the read got.
    pub consistency: ReadConsistency,
}

impl Listing {
    pub(crate) fn decode(pages: Vec<proto::ListObjectsResponse>, limit: u64, consistency: ReadConsistency) -> Self {
        let mut listing = Self { consistency, ..Self::default() };
        for page in pages {
            listing.objects.extend(page.objects.into_iter().map(|entry| ListedObject {
                content: Content::decode(entry.content, entry.size, &entry.etag),
                key: entry.key,
                etag: entry.etag,
                size: entry.size,
                modified: time(entry.modified_ms),
                revision: entry.revision,
                lease: LeaseId::decode(entry.lease),
            }));
            listing.common_prefixes.extend(page.common_prefixes);
            listing.position = Position::decode(page.position);
        }
        if (listing.objects.len() + listing.common_prefixes.len()) as u64 == limit {
            listing.next_start_after = listing.objects.last().map(|object| &object.key).max(listing.common_prefixes.last()).cloned();
        }
        listing
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedObject {
    pub key: String,
    pub etag: String,
    pub size: u64,
    pub modified: SystemTime,
    pub revision: u64,
    pub lease: Option<LeaseId>,
    /// With `with_bodies`, if the body is small or external and the caller may read it.
    pub content: Option<Content>,
}

pub(crate) fn time(milliseconds: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(milliseconds)
}

pub(crate) fn encode_tags(tags: Tags) -> Vec<proto::Tag> {
    tags.into_iter().map(|(key, value)| proto::Tag { key, value }).collect()
}
