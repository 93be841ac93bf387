use std::collections::VecDeque;
use std::time::SystemTime;

use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::calls::{Mode, Request, Response, PAUSE};
use crate::objects::time;
use crate::task::Task;
use crate::{proto, Client, Content, Error, ErrorKind, Result};

/// A place in the change feed. Store all three fields to resume from it on any node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Position {
    /// Changes when the cluster is restored from a backup.
    pub history: u64,
    /// The log entry.
    pub index: u64,
    /// Distinguishes the changes of one log entry.
    pub offset: u32,
}

impl Position {
    pub(crate) fn decode(position: Option<proto::Position>) -> Self {
        let proto::Position { history, index, offset } = position.unwrap_or_default();
        Self { history, index, offset }
    }
}

#[derive(Clone, Debug, Default)]
pub struct WatchOptions {
    /// By default, the watch starts with the next change.
    pub after: Option<Position>,
    /// If empty, the watch reports all keys and the bucket itself.
    pub prefixes: Vec<String>,
    /// Includes small bodies and the descriptions of external ones.
    pub with_bodies: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ChangeKind {
    ObjectCreated,
    ObjectDeleted,
    DeleteMarkerCreated,
    TagsChanged,
    AccessControlListChanged,
    MetadataChanged,
    BucketCreated,
    BucketDeleted,
    BucketChanged,
    /// A kind from a later release.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    pub position: Position,
    pub kind: ChangeKind,
    pub time: SystemTime,
    /// Empty for a change to the bucket itself.
    pub key: String,
    pub version_id: String,
    pub size: u64,
    pub etag: String,
    pub revision: u64,
    /// With `with_bodies`, as in a listing. It is absent if the body has been replaced since.
    pub content: Option<Content>,
    /// The object was deleted because its lease ended.
    pub lease_ended: bool,
}

impl Change {
    fn decode(change: proto::Change) -> Self {
        use proto::change::Kind;
        Self {
            kind: match change.kind() {
                Kind::ObjectCreated => ChangeKind::ObjectCreated,
                Kind::ObjectDeleted => ChangeKind::ObjectDeleted,
                Kind::DeleteMarkerCreated => ChangeKind::DeleteMarkerCreated,
                Kind::TagsChanged => ChangeKind::TagsChanged,
                Kind::AccessControlListChanged => ChangeKind::AccessControlListChanged,
                Kind::MetadataChanged => ChangeKind::MetadataChanged,
                Kind::BucketCreated => ChangeKind::BucketCreated,
                Kind::BucketDeleted => ChangeKind::BucketDeleted,
                Kind::BucketChanged => ChangeKind::BucketChanged,
                Kind::Unknown => ChangeKind::Unknown,
            },
            content: Content::decode(change.content, change.size, &change.etag),
            position: Position::decode(change.position),
            time: time(change.time_ms),
            key: change.key,
            version_id: change.version_id,
            size: change.size,
            etag: change.etag,
            revision: change.revision,
            lease_ended: change.lease_ended,
        }
    }
}

/// The changes of a bucket, in order and each once. If its node fails, it continues on another.
///
/// After an error of the kind `Unavailable` or `Unauthenticated`, call it again to go on. Other errors are final.
#[derive(Debug)]
pub struct Watch {
    pages: mpsc::Receiver<Result<Option<proto::WatchResponse>>>,
    changes: VecDeque<Change>,
    /// Of the last change that the caller has got.
    delivered: Position,
    /// Of the last page.
    received: Position,
    is_mid_transaction: bool,
    _feed: Task,
}

impl Client {
    /// Starts a watch. It reports every change that is made after this call returns.
    pub async fn watch(&self, bucket: &str, options: WatchOptions) -> Result<Watch> {
        let request = proto::WatchRequest {
            after: options.after.map(|Position { history, index, offset }| proto::Position { history, index, offset }),
            buckets: vec![bucket.into()],
            prefixes: options.prefixes,
            with_bodies: options.with_bodies,
            // A proxy built on gRPC closes a connection at the fourth ping since it last sent data.
            progress_interval_ms: (self.shared.failover_timeout.as_millis() * 2 / 3).min(10_000) as u32,
            ..Default::default()
        };
        let mut feed = Feed { client: self.clone(), request, response: None };
        let mut page = feed.next().await?;
        if options.after.is_none() {
            // Start at a position that the node has named, so that the caller can always resume.
            while page.mid_transaction {
                page = feed.next().await?;
            }
            page.changes.clear();
        }
        let start = options.after.unwrap_or(Position::decode(page.position.clone()));
        let (sender, pages) = mpsc::channel(1);
        let mut watch = Watch {
            pages,
            changes: VecDeque::new(),
            delivered: start,
            received: start,
            is_mid_transaction: false,
            _feed: Task::spawn(feed.run(sender)),
        };
        watch.append(page);
        Ok(watch)
    }
}

impl Watch {
    /// Waits for the next change. Cancelling it loses nothing.
    pub async fn next(&mut self) -> Result<Change> {
        loop {
            if let Some(change) = self.changes.pop_front() {
                self.delivered = change.position;
                return Ok(change);
            }
            self.receive().await?;
        }
    }

    /// Waits for all changes of the next log entry, which holds one or more whole transactions. Cancelling it loses nothing.
    pub async fn next_transaction(&mut self) -> Result<Vec<Change>> {
        loop {
            let first = self.changes.front().map(|change| change.position.index);
            if let Some(index) = first.filter(|&index| !self.is_mid_transaction || index < self.received.index) {
                let count = self.changes.partition_point(|change| change.position.index == index);
                self.delivered = self.changes[count - 1].position;
                return Ok(self.changes.drain(..count).collect());
            }
            self.receive().await?;
        }
    }

    /// Every change up to here has been returned. Pass it as `after` to resume.
    pub fn position(&self) -> Position {
        if self.changes.is_empty() {
            self.received
        } else {
            self.delivered
        }
    }

    async fn receive(&mut self) -> Result<()> {
        let page = self.pages.recv().await.ok_or_else(|| Error::new(ErrorKind::Other, "the watch's runtime has shut down"))??;
        if let Some(page) = page {
            self.append(page);
        }
        Ok(())
    }

    fn append(&mut self, page: proto::WatchResponse) {
        self.delivered = self.position();
        self.changes.extend(page.changes.into_iter().map(Change::decode));
        (self.received, self.is_mid_transaction) = (Position::decode(page.position), page.mid_transaction);
    }
}

struct Feed {
    client: Client,
    request: proto::WatchRequest,
    response: Option<Response>,
}

impl Feed {
    async fn run(mut self, pages: mpsc::Sender<Result<Option<proto::WatchResponse>>>) {
        while let Ok(slot) = pages.reserve().await {
            match self.next().await {
                Ok(page) => slot.send(Ok(Some(page))),
                Err(error) if matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Unauthenticated) => {
                    slot.send(Err(error));
                    // This fills the channel until the caller asks again, so that no outdated error waits for it.
                    let _ = pages.send(Ok(None)).await;
                    sleep(PAUSE).await;
                }
                Err(error) => {
                    drop(slot);
                    while pages.send(Err(error.clone())).await.is_ok() {}
                }
            }
        }
    }

    async fn next(&mut self) -> Result<proto::WatchResponse> {
        use ErrorKind::{PermissionDenied, Unauthenticated, Unavailable};
        // The client looks out for a promotion only while its other calls go to a learned member too.
        self.response = self.response.take().filter(|response| {
            let nodes = self.client.nodes();
            nodes.is_configured(&response.endpoint) || !nodes.is_configured(&nodes.current())
        });
        let page: proto::WatchResponse = loop {
            let Some(response) = &mut self.response else {
                let request = Request::new("Watch", Mode::Stream, &self.request);
                break self.response.insert(self.client.call(request).await?).first()?;
            };
            // The node reports its progress regularly. Behind a proxy that answers pings, only this reveals that it is frozen.
            match response.next(&self.client, self.client.timeout.max(self.client.shared.failover_timeout * 2)).await {
                // The provider may have newer credentials than those that the stream began with.
                Err(error) if matches!(error.kind(), Unavailable | Unauthenticated | PermissionDenied) => self.response = None,
                page => break page?,
            }
            sleep(PAUSE).await;
        };
        self.request.after.clone_from(&page.position);
        Ok(page)
    }
}
