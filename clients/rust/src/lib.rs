#![doc = include_str!("../README.md")]

mod body;
mod calls;
mod choice;
mod client;
mod cluster;
mod credentials;
mod engine;
mod error;
mod http2;
mod lease;
mod nodes;
mod objects;
mod options;
mod reader;
mod session;
mod task;
#[cfg(feature = "tls")]
mod tls;
mod transaction;
pub mod transport;
mod watch;

#[allow(dead_code, clippy::all)]
#[path = "generated/rustfs.metadata.v1.rs"]
mod proto;

pub use async_trait::async_trait;
pub use bytes::Bytes;

pub use body::{Body, Content, ExternalBody, ReleasedBody};
pub use client::{Builder, Client};
pub use credentials::{Credentials, CredentialsProvider};
pub use engine::MetadataEngine;
pub use error::{Error, ErrorKind, Result};
pub use lease::{Lease, LeaseId};
pub use objects::{Attributes, Deleted, ListedObject, Listing, Object, ObjectInfo, Tags, Written};
pub use options::{Condition, DeleteOptions, GetOptions, ListOptions, PutOptions, ReadConsistency, WriteConsistency};
pub use reader::ObjectReader;
pub use transaction::{Committed, OperationResult, Transaction};
pub use watch::{Change, ChangeKind, Position, Watch, WatchOptions};
