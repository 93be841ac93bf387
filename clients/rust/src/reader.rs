use std::pin::Pin;
use std::task::{ready, Context, Poll};
use std::{fmt, io};

use bytes::Bytes;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::{sleep, Instant};

use crate::calls::{Mode, Request, Response, PAUSE};
use crate::proto::{self, download_object_response::Part};
use crate::task::Task;
use crate::{Client, Error, ErrorKind, GetOptions, ObjectInfo, Result};

/// The body of one version. If its node fails, it continues on another. Its `io::Error`s wrap an [`Error`].
pub struct ObjectReader {
    info: ObjectInfo,
    body: Pin<Box<dyn AsyncRead + Send + Sync>>,
}

impl ObjectReader {
    /// For other implementations of [`crate::MetadataEngine`].
    pub fn new(info: ObjectInfo, body: impl AsyncRead + Send + Sync + 'static) -> Self {
        Self { info, body: Box::pin(body) }
    }

    pub fn info(&self) -> &ObjectInfo {
        &self.info
    }

    pub(crate) async fn open(client: &Client, bucket: &str, key: &str, options: GetOptions) -> Result<Self> {
        let range = options.range.unwrap_or(0..u64::MAX);
        if range.is_empty() || options.without_body {
            return Err(Error::invalid("get_object_reader accepts neither an empty range nor without_body"));
        }
        let mut request = proto::DownloadObjectRequest {
            bucket: bucket.into(),
            key: key.into(),
            version_id: options.version_id.unwrap_or_default(),
            read: options.consistency.encode(options.min_index),
            offset: range.start,
            length: if range.end == u64::MAX { 0 } else { range.end - range.start },
            as_of: None,
        };
        let (response, info) = start(client, &request).await?;
        let remaining = range.end.min(info.size).saturating_sub(range.start);
        request.length = remaining;
        let (sender, pieces) = mpsc::channel(1);
        let _task = Task::spawn(Download { client: client.clone(), request, response, info: info.clone() }.run(sender));
        Ok(Self::new(info, Pieces { pieces, piece: Bytes::new(), remaining, _task }))
    }
}

impl AsyncRead for ObjectReader {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.body.as_mut().poll_read(context, buffer)
    }
}

impl fmt::Debug for ObjectReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ObjectReader").field("info", &self.info).finish_non_exhaustive()
    }
}

async fn start(client: &Client, request: &proto::DownloadObjectRequest) -> Result<(Response, ObjectInfo)> {
    let response = client.call(Request::new("DownloadObject", Mode::Stream, request)).await?;
    match response.first::<proto::DownloadObjectResponse>()?.part {
        Some(Part::Object(object)) => Ok((response, ObjectInfo::decode(object))),
        _ => Err(Error::new(ErrorKind::Other, "the download does not begin with the object's metadata")),
    }
}

struct Download {
    client: Client,
    /// Asks for the bytes that are still missing.
    request: proto::DownloadObjectRequest,
    response: Response,
    info: ObjectInfo,
}

impl Download {
    async fn run(mut self, pieces: mpsc::Sender<Result<Bytes>>) {
        while self.request.length > 0 {
            let piece = self.next().await;
            let has_failed = piece.is_err();
            if pieces.send(piece).await.is_err() || has_failed {
                return;
            }
        }
    }

    async fn next(&mut self) -> Result<Bytes> {
        let deadline = Instant::now() + self.client.timeout;
        let rest = || deadline.saturating_duration_since(Instant::now());
        loop {
            match self.response.next::<proto::DownloadObjectResponse>(&self.client, rest()).await.map(|message| message.part) {
                Ok(Some(Part::Data(data))) if data.len() as u64 <= self.request.length => {
                    self.request.offset += data.len() as u64;
                    self.request.length -= data.len() as u64;
                    if self.request.length == 0 {
                        // Dropping the stream before its trailers would make the node count the call as cancelled.
                        let _ = self.response.receive(deadline).await;
                    }
                    return Ok(data);
                }
                Ok(_) => return Err(Error::new(ErrorKind::Other, "the download contains an unexpected message")),
                Err(error) if rest() > PAUSE && matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Unauthenticated) => {
                    sleep(PAUSE).await;
                    self.resume(self.client.with_timeout(rest())).await?;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn resume(&mut self, client: Client) -> Result<()> {
        // Naming the version requires another permission, so that is the second choice.
        for (version_id, is_second) in [(self.request.version_id.clone(), false), (self.info.version_id.clone(), true)] {
            self.request.version_id = version_id;
            match start(&client, &self.request).await {
                Ok((response, info)) if (&info.etag, info.size, info.modified) == (&self.info.etag, self.info.size, self.info.modified) => {
                    self.response = response;
                    return Ok(());
                }
                Err(error) if is_second && error.kind() == ErrorKind::PermissionDenied => {}
                Err(error) if !error.is_verdict() => return Err(error),
                _ => {}
            }
        }
        Err(Error::new(ErrorKind::Conflict, "the object was replaced or deleted while it was being read"))
    }
}

struct Pieces {
    pieces: mpsc::Receiver<Result<Bytes>>,
    piece: Bytes,
    remaining: u64,
    _task: Task,
}

impl AsyncRead for Pieces {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        while self.piece.is_empty() && self.remaining > 0 {
            self.piece =
                ready!(self.pieces.poll_recv(context)).ok_or_else(|| Error::new(ErrorKind::Other, "the download has failed"))??;
            self.remaining -= self.piece.len() as u64;
        }
        let count = self.piece.len().min(buffer.remaining());
        buffer.put_slice(&self.piece.split_to(count));
        Poll::Ready(Ok(()))
    }
}
