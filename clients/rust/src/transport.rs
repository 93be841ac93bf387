//! The boundary between the client and the network. Implement it to use another HTTP/2 or TLS library.

use std::collections::HashMap;
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;

pub use crate::http2::Http2;

/// Carries gRPC calls. It must not retry them, and should fail those whose node has stopped answering.
#[async_trait]
pub trait Transport: Send + Sync + 'static {
    /// Finds or makes a connection to `endpoint`, which is `host:port`, with room for another call.
    ///
    /// An error of the kind `InvalidData` means that waiting will not help, as with an untrusted certificate.
    async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>>;
}

/// Carries one call at a time. It must never reconnect, because the address may have passed to another cluster.
#[async_trait]
pub trait Channel: Send + Sync {
    /// A flag that all channels of one connection share. It starts as false, and the client sets it once it has checked the cluster id.
    fn is_checked(&self) -> &AtomicBool;

    /// Starts a call, without waiting for the response.
    async fn open(self: Arc<Self>, path: &str, headers: &[(&'static str, &str)]) -> io::Result<Box<dyn Call>>;
}

/// One call. Dropping it must reset the stream rather than end it, or the server would store half of an upload.
#[async_trait]
pub trait Call: Send {
    /// Sends an encoded message, to which it adds gRPC's length prefix. After an error, `receive` must report the cause.
    async fn send(&mut self, message: Bytes, is_last: bool) -> io::Result<()>;

    /// Waits for the next part of the response.
    async fn receive(&mut self) -> io::Result<Received>;
}

/// A part of a response.
#[derive(Debug)]
pub enum Received {
    /// An encoded message, without its length prefix.
    Message(Bytes),
    /// The trailers as they were sent, including `grpc-status`. For a response that consists only of headers, those headers.
    End(HashMap<String, String>),
}
