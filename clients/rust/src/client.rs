use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, Weak};
use std::time::Duration;

use crate::calls::{Mode, Request};
use crate::nodes::Nodes;
use crate::task::Task;
use crate::transport::{Http2, Transport};
use crate::{proto, CredentialsProvider, Error, ReleasedBody, Result};

/// Keeps deadlines from overflowing.
const TIMEOUT_MAX: Duration = Duration::from_secs(10 * 365 * 86_400);

/// A client of a cluster or a single node. Clones share their connections. The calls on objects are in [`crate::MetadataEngine`].
#[derive(Clone)]
pub struct Client {
    pub(crate) shared: Arc<Shared>,
    pub(crate) timeout: Duration,
}

pub(crate) struct Shared {
    pub transport: Box<dyn Transport>,
    pub credentials: Box<dyn CredentialsProvider>,
    pub failover_timeout: Duration,
    /// Held while the client chooses its cluster.
    pub choosing: Arc<tokio::sync::Mutex<()>>,
    nodes: Mutex<Nodes>,
    member_task: OnceLock<Option<[Task; 2]>>,
}

impl Client {
    /// Each endpoint is the `host:port` of a node's gRPC service.
    pub fn builder(endpoints: impl IntoIterator<Item = impl Into<String>>, credentials: impl CredentialsProvider) -> Builder {
        Builder {
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            credentials: Box::new(credentials),
            timeout: Duration::from_secs(30),
            failover_timeout: Duration::from_secs(3),
            learns_members: None,
            network: Network::Plain,
        }
    }

    /// Returns a clone whose calls have another timeout.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { shared: self.shared.clone(), timeout: timeout.min(TIMEOUT_MAX) }
    }

    /// The configured endpoints, followed by those that the client has learned.
    pub fn endpoints(&self) -> Vec<String> {
        self.nodes().endpoints().iter().map(ToString::to_string).collect()
    }

    pub async fn create_bucket(&self, bucket: &str) -> Result<()> {
        self.call(Request::new("CreateBucket", Mode::Write, &proto::CreateBucketRequest { bucket: bucket.into() })).await.map(drop)
    }

    /// Deletes an empty bucket.
    pub async fn delete_bucket(&self, bucket: &str) -> Result<()> {
        self.call(Request::new("DeleteBucket", Mode::Write, &proto::DeleteBucketRequest { bucket: bucket.into() })).await.map(drop)
    }

    /// Makes the bucket keep the earlier versions of its objects.
    pub async fn enable_versioning(&self, bucket: &str) -> Result<()> {
        let message = proto::SetBucketVersioningRequest { bucket: bucket.into(), versioning: proto::bucket::Versioning::Enabled.into() };
        self.call(Request::new("SetBucketVersioning", Mode::Write, &message)).await.map(drop)
    }

    /// Deletes all objects of a prefix, which must not be empty, and returns their number. A versioned bucket gets delete markers.
    ///
    /// It takes steps of 1,000 objects, and the timeout applies to each. If one fails, those before it stay done. An object that is
    /// written meanwhile may survive.
    pub async fn delete_prefix(&self, bucket: &str, prefix: &str) -> Result<u64> {
        let mut message = proto::DeletePrefixRequest { bucket: bucket.into(), prefix: prefix.into(), start_after: String::new() };
        let mut count = 0;
        loop {
            let step: proto::DeletePrefixResponse = self.call(Request::new("DeletePrefix", Mode::Write, &message)).await?.first()?;
            count += u64::from(step.count);
            if !step.has_more {
                return Ok(count);
            }
            message.start_after = step.next_start_after;
        }
    }

    /// Lists up to 1,000 released bodies whose ids are greater than `after`, oldest first. Only an empty list means that none is left.
    pub async fn released_bodies(&self, bucket: &str, after: u64) -> Result<Vec<ReleasedBody>> {
        let message = proto::ListReleasedBodiesRequest { bucket: bucket.into(), after, limit: 0 };
        let page: proto::ListReleasedBodiesResponse = self.call(Request::new("ListReleasedBodies", Mode::Read, &message)).await?.first()?;
        Ok(page.bodies.into_iter().map(ReleasedBody::decode).collect())
    }

    /// Removes up to 1,000 bodies from the queue, after you have freed their data. Returns how many were still in it.
    pub async fn acknowledge_released_bodies(&self, bucket: &str, ids: &[u64]) -> Result<u32> {
        let message = proto::AcknowledgeReleasedBodiesRequest { bucket: bucket.into(), ids: ids.into() };
        let response = self.call(Request::new("AcknowledgeReleasedBodies", Mode::Write, &message)).await?;
        Ok(response.first::<proto::AcknowledgeReleasedBodiesResponse>()?.count)
    }

    pub(crate) fn nodes(&self) -> MutexGuard<'_, Nodes> {
        self.shared.nodes.lock().unwrap()
    }

    /// Keeps the members up to date from the first call on, even while the client is idle.
    pub(crate) fn follow_members(&self) {
        self.shared.member_task.get_or_init(|| {
            let shared = Arc::downgrade(&self.shared);
            let follow = async move {
                // A node that has just started does not know all endpoints yet.
                for seconds in [1, 2, 4].into_iter().chain(std::iter::repeat(30)) {
                    let Some(shared) = shared.upgrade() else { return };
                    // After a failure, the known members stay.
                    let _ = Self { timeout: shared.failover_timeout * 3, shared }.refresh_members().await;
                    tokio::time::sleep(Duration::from_secs(seconds)).await;
                }
            };
            self.nodes().learns_members().then(|| [Task::spawn(follow), Task::spawn(Self::follow_promotions(Arc::downgrade(&self.shared)))])
        });
    }

    async fn follow_promotions(shared: Weak<Shared>) {
        for round in 0.. {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let Some(shared) = shared.upgrade() else { return };
            let client = Self { timeout: shared.failover_timeout, shared };
            let endpoints = client.nodes().due_for_check(round);
            for endpoint in endpoints {
                client.check_for_promotion(&endpoint).await;
            }
        }
    }

    async fn refresh_members(self) -> Result<()> {
        let response = self.call(Request::features()).await?;
        let features = response.first()?;
        self.learn(&response.endpoint, features, tokio::time::Instant::now() + self.timeout).await
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("endpoints", &self.endpoints()).field("timeout", &self.timeout).finish_non_exhaustive()
    }
}

/// The settings of a [`Client`].
#[must_use]
pub struct Builder {
    endpoints: Vec<String>,
    credentials: Box<dyn CredentialsProvider>,
    timeout: Duration,
    failover_timeout: Duration,
    learns_members: Option<bool>,
    network: Network,
}

enum Network {
    Plain,
    #[cfg(feature = "tls")]
    Tls(Option<Vec<u8>>),
    Custom(Box<dyn Transport>, bool),
}

impl Builder {
    /// How long a call may take with all of its retries, or a transfer without progress. The default is 30 seconds.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout: timeout.min(TIMEOUT_MAX), ..self }
    }

    /// The time within which the client leaves a silent node, from 0.3 seconds to an hour. The default is 3 seconds.
    pub fn failover_timeout(self, failover_timeout: Duration) -> Self {
        Self { failover_timeout, ..self }
    }

    /// Whether the client also uses the endpoints that the cluster announces. By default it does so with TLS, or on loopback.
    /// Without TLS, `true` sends the credentials to whoever has a member's address by then.
    pub fn learn_members(self, learns_members: bool) -> Self {
        Self { learns_members: Some(learns_members), ..self }
    }

    /// Uses TLS, and trusts only the certificates in this PEM text.
    #[cfg(feature = "tls")]
    pub fn tls(self, authorities: impl Into<Vec<u8>>) -> Self {
        Self { network: Network::Tls(Some(authorities.into())), ..self }
    }

    /// Uses TLS, and trusts the authorities of the system.
    #[cfg(feature = "tls")]
    pub fn tls_with_system_roots(self) -> Self {
        Self { network: Network::Tls(None), ..self }
    }

    /// Replaces the built-in transport, including its TLS. The client learns only members that match `uses_tls`.
    pub fn transport(self, transport: impl Transport, uses_tls: bool) -> Self {
        Self { network: Network::Custom(Box::new(transport), uses_tls), ..self }
    }

    /// Checks the settings. The client connects at its first call.
    pub fn build(self) -> Result<Client> {
        let Self { endpoints, credentials, timeout, failover_timeout, learns_members, network } = self;
        if !(300..=3_600_000).contains(&failover_timeout.as_millis()) {
            return Err(Error::invalid("failover_timeout must be from 0.3 to 3600 seconds"));
        }
        let (transport, uses_tls): (Box<dyn Transport>, _) = match network {
            Network::Plain => (Box::new(Http2::new(failover_timeout)), false),
            #[cfg(feature = "tls")]
            Network::Tls(authorities) => (Box::new(Http2::new(failover_timeout).with_tls(authorities.as_deref())?), true),
            Network::Custom(transport, uses_tls) => (transport, uses_tls),
        };
        let nodes = Mutex::new(Nodes::new(endpoints, learns_members, uses_tls)?);
        let shared = Shared { transport, credentials, failover_timeout, choosing: Arc::default(), nodes, member_task: OnceLock::new() };
        Ok(Client { shared: Arc::new(shared), timeout })
    }
}
