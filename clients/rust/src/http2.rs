//! gRPC over HTTP/2.

use std::collections::HashMap;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::{Ping, PingPong, RecvStream, SendStream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::task::Task;
use crate::transport::{Call, Channel, Received, Transport};

/// A node allows 100, and counts cancelled calls until their work has ended.
const CALLS_PER_CONNECTION: usize = 90;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
const MESSAGE_BYTES_MAX: usize = 64 << 20;
const PREFIX_BYTES: usize = 5;

type Pool = tokio::sync::Mutex<Vec<Arc<Connection>>>;

/// The default transport. It opens one connection to a node, and more when that one is full.
pub struct Http2 {
    pools: Mutex<HashMap<String, Arc<Pool>>>,
    failover_timeout: Duration,
    #[cfg(feature = "tls")]
    tls: Option<tokio_native_tls::TlsConnector>,
}

impl Http2 {
    /// A transport without TLS, which gives up on a silent node within `failover_timeout`.
    pub fn new(failover_timeout: Duration) -> Self {
        Self {
            pools: Mutex::default(),
            failover_timeout,
            #[cfg(feature = "tls")]
            tls: None,
        }
    }

    /// Turns on TLS. It trusts the given PEM certificates, or else those of the system.
    #[cfg(feature = "tls")]
    pub fn with_tls(self, authorities: Option<&[u8]>) -> crate::Result<Self> {
        Ok(Self { tls: Some(crate::tls::connector(authorities)?), ..self })
    }

    async fn connection(&self, endpoint: &str) -> io::Result<Arc<Connection>> {
        let pool = self.pools.lock().unwrap().entry(endpoint.to_owned()).or_default().clone();
        let mut pool = pool.lock().await;
        pool.retain(|connection| !connection.driver.is_finished());
        // The pool holds one reference, and each slot another.
        while let Some(index) = pool.iter().position(|connection| Arc::strong_count(connection) <= CALLS_PER_CONNECTION) {
            match pool[index].sender.clone().ready().await {
                Ok(_) => return Ok(pool[index].clone()),
                Err(_) => pool.remove(index),
            };
        }
        let connection = Arc::new(Box::pin(self.connect(endpoint)).await?);
        pool.push(connection.clone());
        Ok(connection)
    }

    async fn connect(&self, endpoint: &str) -> io::Result<Connection> {
        let socket = TcpStream::connect(endpoint).await?;
        socket.set_nodelay(true)?;
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls {
            return self.handshake(Box::new(crate::tls::connect(tls, endpoint, socket).await?), format!("https://{endpoint}")).await;
        }
        self.handshake(Box::new(socket), format!("http://{endpoint}")).await
    }

    async fn handshake(&self, socket: Box<dyn Socket>, origin: String) -> io::Result<Connection> {
        let (sender, mut connection) = h2::client::Builder::new()
            .enable_push(false)
            .initial_window_size(STREAM_WINDOW_BYTES)
            // Streams that nobody reads must not block the others.
            .initial_connection_window_size(STREAM_WINDOW_BYTES * 2 * CALLS_PER_CONNECTION as u32)
            .handshake(socket)
            .await
            .map_err(io::Error::other)?;
        let mut pings = connection.ping_pong().expect("a new connection has its ping handle");
        // The kernel accepts connections for a frozen process. A write that was sent there would be in doubt.
        tokio::select! {
            Ok(_) = pings.ping(Ping::opaque()) => {}
            _ = &mut connection => return Err(io::Error::other("the HTTP/2 handshake failed; check the port, and whether it requires TLS")),
        }
        let activity = Arc::new(Activity::default());
        let silence = until_silent(pings, activity.clone(), self.failover_timeout);
        let driver = Task::spawn(async move {
            tokio::select! {
                biased;
                _ = connection => {}
                _ = silence => {}
            }
        });
        Ok(Connection { sender, origin, is_checked: AtomicBool::new(false), activity: Arc::downgrade(&activity), driver })
    }
}

#[async_trait]
impl Transport for Http2 {
    async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>> {
        let connection = timeout(self.failover_timeout * 2 / 3, self.connection(endpoint)).await.map_err(|_| silent())??;
        Ok(Arc::new(Slot(connection)))
    }
}

/// The room for one call on a connection.
struct Slot(Arc<Connection>);

#[async_trait]
impl Channel for Slot {
    fn is_checked(&self) -> &AtomicBool {
        &self.0.is_checked
    }

    async fn open(self: Arc<Self>, path: &str, headers: &[(&'static str, &str)]) -> io::Result<Box<dyn Call>> {
        let mut sender = self.0.sender.clone();
        let mut request = http::Request::post([self.0.origin.as_str(), path].concat());
        for &(name, value) in [("content-type", "application/grpc"), ("te", "trailers")].iter().chain(headers) {
            let mut value = http::HeaderValue::from_str(value)
                .map_err(|_| io::Error::new(io::ErrorKind::InvalidData, format!("{name} contains a control character")))?;
            // Unique values would only push the others out of the compression table.
            value.set_sensitive(matches!(name, "x-rustfs-request-id" | "x-rustfs-call"));
            request = request.header(name, value);
        }
        let (response, output) = sender.send_request(request.body(()).map_err(io::Error::other)?, false).map_err(io::Error::other)?;
        let activity = self.0.activity.upgrade().ok_or_else(silent)?;
        Ok(Box::new(Stream { output, response, input: None, buffer: BytesMut::new(), activity, _slot: self }))
    }
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

struct Connection {
    sender: SendRequest<Bytes>,
    origin: String,
    is_checked: AtomicBool,
    activity: std::sync::Weak<Activity>,
    driver: Task,
}

/// Shared between a connection's driver and its open calls.
#[derive(Default)]
struct Activity {
    has_progress: AtomicBool,
    is_silent: AtomicBool,
}

impl Activity {
    fn explain(&self, error: h2::Error) -> io::Error {
        if self.is_silent.load(Relaxed) {
            return silent();
        }
        io::Error::other(error)
    }
}

fn silent() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "the node does not answer")
}

/// Pings the node while calls are open. A node that is merely slow still answers.
async fn until_silent(mut pings: PingPong, activity: Arc<Activity>, failover_timeout: Duration) {
    loop {
        sleep(failover_timeout / 3).await;
        if Arc::strong_count(&activity) == 1 {
            continue;
        }
        activity.has_progress.store(false, Relaxed);
        let mut pong = pin!(pings.ping(Ping::opaque()));
        while timeout(failover_timeout / 2, &mut pong).await.is_err() {
            // On a slow link, the ping waits behind the data.
            if !activity.has_progress.swap(false, Relaxed) {
                return activity.is_silent.store(true, Relaxed);
            }
        }
    }
}

struct Stream {
    output: SendStream<Bytes>,
    response: ResponseFuture,
    input: Option<RecvStream>,
    buffer: BytesMut,
    activity: Arc<Activity>,
    _slot: Arc<Slot>,
}

#[async_trait]
impl Call for Stream {
    async fn send(&mut self, message: Bytes, is_last: bool) -> io::Result<()> {
        let mut frame = BytesMut::with_capacity(PREFIX_BYTES + message.len());
        frame.put_u8(0);
        frame.put_u32(message.len() as u32);
        frame.put(message);
        let mut frame = frame.freeze();
        if is_last {
            return self.output.send_data(frame, true).map_err(io::Error::other);
        }
        // h2 would buffer a whole upload, so wait until the node has room.
        while !frame.is_empty() {
            self.output.reserve_capacity(frame.len());
            while self.output.capacity() == 0 {
                poll_fn(|context| self.output.poll_capacity(context)).await.ok_or(io::ErrorKind::BrokenPipe)?.map_err(io::Error::other)?;
                self.activity.has_progress.store(true, Relaxed);
            }
            let piece = frame.split_to(self.output.capacity().min(frame.len()));
            self.output.send_data(piece, false).map_err(io::Error::other)?;
        }
        Ok(())
    }

    async fn receive(&mut self) -> io::Result<Received> {
        let explain = |error| self.activity.explain(error);
        let input = match &mut self.input {
            Some(input) => input,
            None => {
                let (head, input) = (&mut self.response).await.map_err(explain)?.into_parts();
                if head.headers.contains_key("grpc-status") {
                    return Ok(end(&head.headers));
                } else if head.status != http::StatusCode::OK {
                    return Err(io::Error::other(format!("the response has the HTTP status {}", head.status)));
                }
                self.input.insert(input)
            }
        };
        loop {
            if let Some(message) = take_message(&mut self.buffer)? {
                return Ok(Received::Message(message));
            }
            let Some(data) = input.data().await.transpose().map_err(explain)? else { break };
            self.activity.has_progress.store(true, Relaxed);
            input.flow_control().release_capacity(data.len()).map_err(explain)?;
            self.buffer.put(data);
        }
        match input.trailers().await.map_err(explain)? {
            Some(trailers) if self.buffer.is_empty() => Ok(end(&trailers)),
            _ => Err(io::Error::other("the response is incomplete")),
        }
    }
}

fn take_message(buffer: &mut BytesMut) -> io::Result<Option<Bytes>> {
    let Some(mut prefix) = buffer.get(..PREFIX_BYTES) else { return Ok(None) };
    let (flags, length) = (prefix.get_u8(), prefix.get_u32() as usize);
    if flags != 0 || length > MESSAGE_BYTES_MAX {
        return Err(io::Error::other("a message is compressed or too large"));
    }
    Ok((buffer.len() >= PREFIX_BYTES + length).then(|| buffer.split_to(PREFIX_BYTES + length).freeze().slice(PREFIX_BYTES..)))
}

fn end(trailers: &http::HeaderMap) -> Received {
    Received::End(trailers.iter().map(|(name, value)| (name.as_str().into(), String::from_utf8_lossy(value.as_bytes()).into())).collect())
}
