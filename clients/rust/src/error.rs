use std::collections::{BTreeMap, HashMap};
use std::{fmt, io};

use prost::Message;

pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The classes of errors that callers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The request or the client's settings are invalid.
    InvalidRequest,
    /// There is no such bucket, object, version or lease.
    NotFound,
    /// The bucket exists already.
    AlreadyExists,
    /// A condition does not hold.
    PreconditionFailed,
    /// The state does not allow the call, for example because the bucket is not empty or the body is external.
    InvalidState,
    /// Another write got in the way. Try again.
    Conflict,
    /// A policy or an object lock denies the call.
    PermissionDenied,
    /// The credentials are wrong or have expired, or their provider failed.
    Unauthenticated,
    /// A message is too large, a quota is reached, or the disk is full.
    ResourceExhausted,
    /// No node served the call in time. It had no effect.
    Unavailable,
    /// The write may have taken effect, or may still do so.
    OutcomeUnknown,
    /// Not every node of the cluster supports the call.
    Unsupported,
    /// A watch cannot continue from its position. List again.
    PositionLost,
    /// The reader of an upload failed, or its length was wrong. Nothing was stored.
    Body,
    /// See the error's code and message.
    Other,
}

/// Why a call failed.
#[derive(Clone, Debug)]
pub struct Error {
    kind: ErrorKind,
    message: String,
    info: ErrorInfo,
    /// The node will fail in the same way until somebody changes a setting.
    pub(crate) is_permanent: bool,
}

impl Error {
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), info: ErrorInfo::default(), is_permanent: false }
    }

    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The S3 error code, such as `NoSuchKey`. It is empty if the error does not come from the service.
    pub fn code(&self) -> &str {
        &self.info.reason
    }

    /// The zero-based index of the operation that made a transaction fail.
    pub fn operation(&self) -> Option<usize> {
        self.info.metadata.get("operation")?.parse().ok()
    }

    /// After a failed condition, the object's current revision, or 0 if it does not exist.
    pub fn revision(&self) -> Option<u64> {
        self.info.metadata.get("revision")?.parse().ok()
    }

    /// The id and the epoch of the node's cluster, if the call named another one. They are empty for a single node.
    pub(crate) fn other_cluster(&self) -> Option<(&str, &str)> {
        let field = |name| self.info.metadata.get(name).map_or("", String::as_str);
        (self.code() == "WrongCluster").then(|| (field("cluster_id"), field("cluster_epoch")))
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::InvalidRequest, message)
    }

    pub(crate) fn with_kind(self, kind: ErrorKind) -> Self {
        Self { kind, ..self }
    }

    /// For a call that cannot have changed anything.
    pub(crate) fn without_effect(self) -> Self {
        match self.kind {
            ErrorKind::OutcomeUnknown => self.with_kind(ErrorKind::Unavailable),
            _ => self,
        }
    }

    /// Goes by the code, because a retry that is rejected has the kind `OutcomeUnknown`.
    pub(crate) fn rejects_credentials(&self) -> bool {
        matches!(self.code(), "ExpiredToken" | "InvalidAccessKeyId" | "InvalidToken" | "SignatureDoesNotMatch")
    }

    /// A retry gets these only after the node has ruled out the earlier attempts.
    pub(crate) fn is_verdict(&self) -> bool {
        use ErrorKind::*;
        !self.code().is_empty() && matches!(self.kind, AlreadyExists | InvalidRequest | InvalidState | NotFound | PreconditionFailed)
    }

    pub(crate) fn check(trailers: &HashMap<String, String>) -> Result<()> {
        let field = |name| trailers.get(name).map_or("", String::as_str);
        let status = field("grpc-status");
        if status == "0" {
            return Ok(());
        }
        let (message, info) = details(field("grpc-status-details-bin"))
            .unwrap_or_else(|| (format!("gRPC status {status}: {}", field("grpc-message")), ErrorInfo::default()));
        let kind = match (status, info.reason.as_str()) {
            ("3", _) => ErrorKind::InvalidRequest,
            ("8", _) => ErrorKind::ResourceExhausted,
            ("12", _) => ErrorKind::Unsupported,
            // Without a reason, the status may come from a proxy that has passed the call on.
            ("1" | "2" | "4", _) | (_, "") => ErrorKind::OutcomeUnknown,
            (_, "ChangesExpired" | "HistoryChanged") => ErrorKind::PositionLost,
            (_, "PreconditionFailed") => ErrorKind::PreconditionFailed,
            ("5", _) => ErrorKind::NotFound,
            ("6", _) => ErrorKind::AlreadyExists,
            ("7", _) => ErrorKind::PermissionDenied,
            ("9", _) => ErrorKind::InvalidState,
            ("10", _) => ErrorKind::Conflict,
            ("11", _) => ErrorKind::InvalidRequest,
            ("14", _) => ErrorKind::Unavailable,
            ("16", _) => ErrorKind::Unauthenticated,
            _ => ErrorKind::Other,
        };
        Err(Self { info, ..Self::new(kind, message) })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.kind == ErrorKind::OutcomeUnknown {
            f.write_str("the write may have taken effect: ")?;
        }
        if !self.code().is_empty() {
            write!(f, "{}: ", self.code())?;
        }
        f.write_str(&self.message)?;
        self.operation().map_or(Ok(()), |index| write!(f, " (operation {index})"))
    }
}

impl std::error::Error for Error {}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        let kind = match error.kind {
            ErrorKind::InvalidRequest => io::ErrorKind::InvalidInput,
            ErrorKind::NotFound => io::ErrorKind::NotFound,
            ErrorKind::AlreadyExists => io::ErrorKind::AlreadyExists,
            ErrorKind::PermissionDenied | ErrorKind::Unauthenticated => io::ErrorKind::PermissionDenied,
            _ => io::ErrorKind::Other,
        };
        Self::new(kind, error)
    }
}

fn details(trailer: &str) -> Option<(String, ErrorInfo)> {
    let status = Status::decode(&*base64::decode(trailer).ok()?).ok()?;
    let detail = status.details.iter().find(|detail| detail.type_url.ends_with("/google.rpc.ErrorInfo"))?;
    let info = ErrorInfo::decode(&*detail.value).ok()?;
    (info.domain == "rustfs.metadata").then_some((status.message, info))
}

// These three are from google.rpc and google.protobuf. Generating them would add a dependency.

#[derive(Message)]
struct Status {
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<Any>,
}

#[derive(Message)]
struct Any {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(bytes, tag = "2")]
    value: Vec<u8>,
}

#[derive(Clone, Message)]
struct ErrorInfo {
    #[prost(string, tag = "1")]
    reason: String,
    #[prost(string, tag = "2")]
    domain: String,
    #[prost(btree_map = "string, string", tag = "3")]
    metadata: BTreeMap<String, String>,
}
