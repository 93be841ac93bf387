use async_trait::async_trait;
use tokio::time::Instant;

use crate::body::{Upload, SMALL_BYTES_MAX};
use crate::calls::{Mode, Request};
use crate::objects::time;
use crate::{
    proto, Attributes, Body, Client, Committed, Condition, DeleteOptions, Deleted, Error, ErrorKind, GetOptions, ListOptions, Listing,
    Object, ObjectReader, PutOptions, Result, Transaction, WriteConsistency, Written,
};

/// What an object store needs from its metadata center. It can be used as `Arc<dyn MetadataEngine>`.
#[async_trait]
pub trait MetadataEngine: Send + Sync {
    /// Writes the latest version of an object.
    async fn put_object(&self, bucket: &str, key: &str, body: Body, options: PutOptions) -> Result<Written>;

    /// Reads an object's metadata, along with a small body or the description of an external one.
    async fn get_object(&self, bucket: &str, key: &str, options: GetOptions) -> Result<Object>;

    /// Streams a body of any size. It fails with `InvalidState` if the body is external.
    async fn get_object_reader(&self, bucket: &str, key: &str, options: GetOptions) -> Result<ObjectReader>;

    /// Lists keys from a single consistent state.
    async fn list_objects(&self, bucket: &str, options: ListOptions) -> Result<Listing>;

    /// Deletes an object, or adds a delete marker in a versioned bucket. Without a condition, it succeeds even if there is no object.
    async fn delete_object(&self, bucket: &str, key: &str, options: DeleteOptions) -> Result<Deleted>;

    /// Replaces an object's attributes, and returns its new revision. The body and the tags stay, and any access control list is removed.
    async fn update_metadata(&self, bucket: &str, key: &str, attributes: Attributes, condition: Condition) -> Result<u64>;

    /// Applies a batch of operations atomically.
    async fn commit(&self, transaction: Transaction) -> Result<Committed>;
}

#[async_trait]
impl MetadataEngine for Client {
    async fn put_object(&self, bucket: &str, key: &str, body: Body, options: PutOptions) -> Result<Written> {
        let (request, level) = put_request(bucket, key, body, options).await?;
        let response = self.call(request).await?;
        let proto::PutObjectResponse { version_id, etag, modified_ms, applied_index, revision } = response.first()?;
        let consistency = level.granted(response.level.as_deref());
        Ok(Written { version_id, etag, modified: time(modified_ms), revision, applied_index, consistency })
    }

    async fn get_object(&self, bucket: &str, key: &str, options: GetOptions) -> Result<Object> {
        if options.range.is_some() {
            return Err(Error::invalid("a range requires get_object_reader"));
        }
        let message = proto::GetObjectRequest {
            bucket: bucket.into(),
            key: key.into(),
            version_id: options.version_id.unwrap_or_default(),
            read: options.consistency.encode(options.min_index),
            without_body: options.without_body,
            as_of: None,
        };
        let response = self.call(Request::new("GetObject", Mode::Read, &message)).await?;
        Ok(Object::decode(response.first()?, options.consistency.granted(response.level.as_deref())))
    }

    async fn get_object_reader(&self, bucket: &str, key: &str, options: GetOptions) -> Result<ObjectReader> {
        ObjectReader::open(self, bucket, key, options).await
    }

    async fn list_objects(&self, bucket: &str, options: ListOptions) -> Result<Listing> {
        let ListOptions { prefix, delimiter, start_after, end_before, limit, with_bodies, consistency, min_index } = options;
        let (bucket, read) = (bucket.into(), consistency.encode(min_index));
        let message =
            proto::ListObjectsRequest { bucket, prefix, delimiter, start_after, end_before, limit, with_bodies, read, as_of: None };
        let response = self.call(Request::new("ListObjects", Mode::Read, &message)).await?;
        Ok(Listing::decode(response.all()?, limit, consistency.granted(response.level.as_deref())))
    }

    async fn delete_object(&self, bucket: &str, key: &str, options: DeleteOptions) -> Result<Deleted> {
        let (level, mode) = write_mode(options.consistency, options.condition == Condition::None && options.version_id.is_none());
        let response = self.call(Request::new("DeleteObject", mode, &options.encode(bucket, key, level))).await?;
        let proto::DeleteObjectResponse { version_id, is_delete_marker, applied_index, revision } = response.first()?;
        Ok(Deleted { version_id, is_delete_marker, revision, applied_index, consistency: level.granted(response.level.as_deref()) })
    }

    async fn update_metadata(&self, bucket: &str, key: &str, attributes: Attributes, condition: Condition) -> Result<u64> {
        let began = Instant::now();
        let client = || self.with_timeout(self.timeout.saturating_sub(began.elapsed()));
        // The server needs to know which body is meant.
        let accepts_any = matches!(condition, Condition::None | Condition::Exists);
        loop {
            let mut condition = condition.clone();
            if accepts_any {
                let options = GetOptions { without_body: true, ..Default::default() };
                condition = Condition::Etag(client().get_object(bucket, key, options).await?.info.etag);
            }
            match client().commit(Transaction::new().update_metadata(bucket, key, attributes.clone(), condition)).await {
                Err(error) if accepts_any && error.kind() == ErrorKind::PreconditionFailed => {
                    if began.elapsed() >= self.timeout {
                        return Err(error.with_kind(ErrorKind::Conflict));
                    }
                }
                result => return Ok(result?.results.first().map_or(0, |result| result.revision)),
            }
        }
    }

    async fn commit(&self, transaction: Transaction) -> Result<Committed> {
        Ok(Committed::decode(self.call(transaction.into_request()?).await?.first()?))
    }
}

async fn put_request(bucket: &str, key: &str, body: Body, options: PutOptions) -> Result<(Request, WriteConsistency)> {
    let is_plain = options.condition == Condition::None && options.lease.is_none() && !matches!(body, Body::External(_));
    let (level, mode) = write_mode(options.consistency, is_plain);
    let object = options.encode(bucket, key);
    let unary = |object, body| {
        let message = proto::PutObjectRequest { object: Some(object), body: Some(body), consistency: level.encode() };
        Ok((Request::new("PutObject", mode, &message), level))
    };
    let upload = match body {
        Body::External(body) => return unary(object, body.encode()),
        Body::Data(data) => Upload::of_data(data),
        Body::Reader(reader, size) => Upload::of_reader(reader, size).await?,
    };
    if upload.head.len() <= SMALL_BYTES_MAX {
        return unary(object, proto::put_object_request::Body::Data(upload.head));
    }
    let message = proto::UploadObjectRequest { part: Some(proto::upload_object_request::Part::Object(object)) };
    Ok((Request { upload: Some(upload), ..Request::new("UploadObject", Mode::Write, &message) }, WriteConsistency::Strong))
}

/// A write that the server would make strong anyway is protected against retries, so that it can fail over.
fn write_mode(wanted: WriteConsistency, may_be_weak: bool) -> (WriteConsistency, Mode) {
    if may_be_weak && wanted != WriteConsistency::Strong {
        (wanted, Mode::WeakWrite)
    } else {
        (WriteConsistency::Strong, Mode::Write)
    }
}
