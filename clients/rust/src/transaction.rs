use crate::calls::{Mode, Request};
use crate::objects::encode_tags;
use crate::proto::{self, operation::Operation};
use crate::{Attributes, Body, Condition, DeleteOptions, Error, Object, PutOptions, ReadConsistency, Result, Tags, WriteConsistency};

/// Up to 1,000 operations that take effect together or not at all. Each sees the effects of those before it.
#[derive(Clone, Debug, Default)]
#[must_use = "a transaction does nothing until it is committed"]
pub struct Transaction {
    operations: Vec<Result<Operation>>,
}

impl Transaction {
    pub fn new() -> Self {
        Self::default()
    }

    /// Writes an object whose body is external or has at most 128 KiB. The bodies may total 7 MiB.
    pub fn put(self, bucket: &str, key: &str, body: impl Into<Body>, options: PutOptions) -> Self {
        let body = match body.into() {
            Body::Data(data) => proto::put_object_request::Body::Data(data),
            Body::External(body) => body.encode(),
            Body::Reader(..) => return self.refuse("a transaction cannot stream a body"),
        };
        self.push(Operation::Put(proto::PutObjectRequest { object: Some(options.encode(bucket, key)), body: Some(body), consistency: 0 }))
    }

    pub fn delete(self, bucket: &str, key: &str, options: DeleteOptions) -> Self {
        self.push(Operation::Delete(options.encode(bucket, key, WriteConsistency::Strong)))
    }

    /// Replaces an object's attributes. The condition must be an ETag or a revision.
    pub fn update_metadata(self, bucket: &str, key: &str, attributes: Attributes, condition: Condition) -> Self {
        let (etag, conditions) = match condition {
            Condition::Etag(etag) => (etag, None),
            Condition::Revision(_) => (String::new(), condition.encode()),
            _ => return self.refuse("update_metadata requires an ETag or a revision"),
        };
        let (bucket, key, attributes) = (bucket.into(), key.into(), Some(attributes.encode()));
        self.push(Operation::SetAttributes(proto::SetAttributes { bucket, key, etag, attributes, conditions }))
    }

    /// Replaces an object's tags.
    pub fn set_tags(self, bucket: &str, key: &str, tags: Tags) -> Self {
        let (bucket, key, tags) = (bucket.into(), key.into(), encode_tags(tags));
        self.push(Operation::SetTags(proto::SetObjectTagsRequest { bucket, key, tags, ..Default::default() }))
    }

    /// Requires a condition to hold, without changing the object.
    pub fn check(self, bucket: &str, key: &str, condition: Condition) -> Self {
        let (bucket, key, conditions) = (bucket.into(), key.into(), condition.encode());
        self.push(Operation::Check(proto::Check { bucket, key, conditions, ..Default::default() }))
    }

    /// Requires that no object's key starts with the prefix.
    pub fn check_empty(self, bucket: &str, prefix: &str) -> Self {
        self.push(Operation::CheckEmpty(proto::CheckEmpty { bucket: bucket.into(), prefix: prefix.into() }))
    }

    /// Reads an object. The reads of a transaction may total 1 MiB.
    pub fn get(self, bucket: &str, key: &str) -> Self {
        self.push(Operation::Get(proto::Get { bucket: bucket.into(), key: key.into(), without_body: false }))
    }

    fn push(mut self, operation: Operation) -> Self {
        self.operations.push(Ok(operation));
        self
    }

    fn refuse(mut self, reason: &str) -> Self {
        self.operations.push(Err(Error::invalid(reason)));
        self
    }

    pub(crate) fn into_request(self) -> Result<Request> {
        let operations = self.operations.into_iter().collect::<Result<Vec<_>>>()?;
        let only_reads = operations.iter().all(|each| matches!(each, Operation::Get(_) | Operation::Check(_) | Operation::CheckEmpty(_)));
        let operations = operations.into_iter().map(|each| proto::Operation { operation: Some(each) }).collect();
        Ok(Request::new("Commit", if only_reads { Mode::Read } else { Mode::Write }, &proto::CommitRequest { operations }))
    }
}

/// The result of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// One for each operation, in order.
    pub results: Vec<OperationResult>,
    pub applied_index: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperationResult {
    /// The revision that the operation made or read. 0 for a check.
    pub revision: u64,
    /// Set by a put, a delete and an update of metadata.
    pub version_id: String,
    /// Set by a put.
    pub etag: String,
    /// Set by a get, if the object exists.
    pub object: Option<Object>,
}

impl Committed {
    pub(crate) fn decode(response: proto::CommitResponse) -> Self {
        use proto::commit_response::result::Result::{Delete, Get, Put};
        let results = response.results.into_iter().map(|each| {
            let mut result = OperationResult { revision: each.revision, version_id: each.version_id, ..Default::default() };
            match each.result {
                Some(Put(put)) => (result.version_id, result.etag) = (put.version_id, put.etag),
                Some(Delete(delete)) => result.version_id = delete.version_id,
                Some(Get(get)) => result.object = get.object.is_some().then(|| Object::decode(get, ReadConsistency::Linearizable)),
                None => {}
            }
            result
        });
        Self { results: results.collect(), applied_index: response.applied_index }
    }
}
