//! What a caller can ask for.

use std::ops::Range;
use std::time::Duration;

use crate::objects::encode_tags;
use crate::{proto, Attributes, LeaseId, Tags};

/// How fresh a read must be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadConsistency {
    /// Sees every strong write that was acknowledged before the read began.
    #[default]
    Linearizable,
    /// Sees every strong write that was acknowledged longer ago than this.
    BoundedStaleness(Duration),
    /// Reads the node's state, whatever its age, and needs no quorum.
    Eventual,
    /// The node's `read_consistency` setting.
    Configured,
}

impl ReadConsistency {
    pub(crate) fn encode(self, min_index: u64) -> Option<proto::ReadOptions> {
        use proto::read_options::Consistency;
        let (level, max_staleness_ms) = match self {
            Self::Linearizable => (Consistency::Linearizable, 0),
            Self::BoundedStaleness(bound) if bound.as_millis() == 0 => (Consistency::Linearizable, 0),
            Self::BoundedStaleness(bound) => (Consistency::BoundedStaleness, bound.as_millis().try_into().unwrap_or(u32::MAX)),
            Self::Eventual => (Consistency::Eventual, 0),
            Self::Configured => (Consistency::Configured, 0),
        };
        Some(proto::ReadOptions { consistency: level.into(), max_staleness_ms, min_index })
    }

    /// A node names the level only if a weak one was requested or configured.
    pub(crate) fn granted(self, level: Option<&str>) -> Self {
        match level {
            None if self == Self::Configured => Self::Linearizable,
            Some("linearizable") => Self::Linearizable,
            Some("eventual") => Self::Eventual,
            _ => level
                .and_then(|level| level.strip_prefix("bounded=")?.parse().ok())
                .map_or(self, |bound| Self::BoundedStaleness(Duration::from_millis(bound))),
        }
    }
}

/// When a write is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WriteConsistency {
    /// Once it is durable on a quorum and has been applied.
    #[default]
    Strong,
    /// Once it is durable on the leader. It can be lost with the leader, and is not retried after a lost answer.
    Eventual,
    /// The node's `write_consistency` setting. Such a write is not retried after a lost answer either.
    Configured,
}

impl WriteConsistency {
    pub(crate) fn encode(self) -> i32 {
        i32::from(match self {
            Self::Strong => proto::WriteConsistency::Strong,
            Self::Eventual => proto::WriteConsistency::Eventual,
            Self::Configured => proto::WriteConsistency::Configured,
        })
    }

    /// A node names the level only if a weak one was requested or configured.
    pub(crate) fn granted(self, level: Option<&str>) -> Self {
        match level {
            None if self == Self::Configured => Self::Strong,
            Some("strong") => Self::Strong,
            Some("eventual") => Self::Eventual,
            _ => self,
        }
    }
}

/// What must be true of an object for a write to take place.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Condition {
    #[default]
    None,
    Absent,
    Exists,
    Etag(String),
    /// Revision 0 means that the object must not exist.
    Revision(u64),
}

impl Condition {
    pub(crate) fn encode(self) -> Option<proto::Conditions> {
        let mut conditions = proto::Conditions::default();
        match self {
            Self::None => return None,
            Self::Absent => conditions.if_absent = true,
            Self::Exists => conditions.if_match.push("*".into()),
            Self::Etag(etag) => conditions.if_match.push(etag),
            Self::Revision(revision) => conditions.revision = Some(proto::conditions::Revision::IfRevision(revision)),
        }
        Some(conditions)
    }
}

#[derive(Clone, Debug, Default)]
pub struct PutOptions {
    pub attributes: Attributes,
    pub tags: Tags,
    pub condition: Condition,
    /// The object is deleted when this lease ends.
    pub lease: Option<LeaseId>,
    /// A put is always strong in a transaction, with a condition or a lease, and with a large or external body.
    pub consistency: WriteConsistency,
}

impl PutOptions {
    pub(crate) fn encode(self, bucket: &str, key: &str) -> proto::ObjectToPut {
        proto::ObjectToPut {
            bucket: bucket.into(),
            key: key.into(),
            attributes: Some(proto::Attributes { tags: encode_tags(self.tags), ..self.attributes.encode() }),
            conditions: self.condition.encode(),
            lease: self.lease.map_or(0, |lease| lease.0.get()),
            modified_ms: 0,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct GetOptions {
    /// By default, the latest version is read.
    pub version_id: Option<String>,
    pub consistency: ReadConsistency,
    /// The read must see at least this log index, such as the `applied_index` of a write.
    pub min_index: u64,
    /// Returns only the metadata. Only for `get_object`.
    pub without_body: bool,
    /// The bytes to read. The end may lie beyond the body. Only for `get_object_reader`.
    pub range: Option<Range<u64>>,
}

#[derive(Clone, Debug, Default)]
pub struct DeleteOptions {
    /// Deletes this version permanently.
    pub version_id: Option<String>,
    pub condition: Condition,
    /// A delete is always strong in a transaction, and with a condition or a version.
    pub consistency: WriteConsistency,
}

impl DeleteOptions {
    pub(crate) fn encode(self, bucket: &str, key: &str, consistency: WriteConsistency) -> proto::DeleteObjectRequest {
        proto::DeleteObjectRequest {
            bucket: bucket.into(),
            key: key.into(),
            version_id: self.version_id.unwrap_or_default(),
            conditions: self.condition.encode(),
            consistency: consistency.encode(),
        }
    }
}

/// Empty strings and zeros mean no restriction.
#[derive(Clone, Debug, Default)]
pub struct ListOptions {
    pub prefix: String,
    /// Keys that contain the delimiter after the prefix are grouped into common prefixes.
    pub delimiter: String,
    pub start_after: String,
    pub end_before: String,
    /// The most objects and common prefixes to return. Set it for large buckets, because a listing is held in memory.
    pub limit: u64,
    /// Includes small bodies and the descriptions of external ones.
    pub with_bodies: bool,
    pub consistency: ReadConsistency,
    /// The listing must see at least this log index.
    pub min_index: u64,
}
