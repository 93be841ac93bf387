use std::num::NonZeroU64;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, sleep_until, timeout_at, Instant};

use crate::calls::{Mode, Request};
use crate::cluster::Stay;
use crate::task::Task;
use crate::{proto, Client, Error, ErrorKind, Result};

/// Identifies a lease within its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LeaseId(pub NonZeroU64);

impl LeaseId {
    pub(crate) fn decode(id: u64) -> Option<Self> {
        NonZeroU64::new(id).map(Self)
    }
}

/// A lease that is renewed in the background. Once it is dropped or lost, it expires, and its objects are deleted.
#[derive(Debug)]
#[must_use = "a lease is renewed only until it is dropped"]
pub struct Lease {
    client: Client,
    id: LeaseId,
    held_until: watch::Receiver<Instant>,
    /// Even if the next cluster has the lease, it may lack the objects that were attached to it.
    stay: Stay,
    _renewal: Task,
}

impl Client {
    /// Creates a lease with a time to live from 1 second to 30 days. It needs at least 5 seconds to survive a frozen leader.
    pub async fn grant_lease(&self, ttl: Duration) -> Result<Lease> {
        let began = Instant::now();
        let message = proto::GrantLeaseRequest { ttl_ms: ttl.as_millis().try_into().unwrap_or(u64::MAX) };
        let response = self.call(Request::new("GrantLease", Mode::Write, &message)).await?;
        let (granted, stay) = (response.first::<proto::GrantLeaseResponse>()?, response.stay.clone());
        drop(response);
        let id = LeaseId::decode(granted.lease).ok_or_else(|| Error::new(ErrorKind::Other, "the granted lease has no id"))?;
        let ttl = Duration::from_millis(granted.ttl_ms);
        let mut until = expiry(began, ttl);
        // After a failover, it is unknown which attempt started the countdown.
        if began.elapsed() > ttl / 3 {
            let renewed = self.with_timeout(self.timeout.saturating_sub(began.elapsed())).keep_alive(id).await?;
            until = renewed.ok_or_else(|| Error::new(ErrorKind::Unavailable, "the lease expired before its grant was confirmed"))?;
        }
        let (sender, held_until) = watch::channel(until);
        // A node that holds up one keep-alive must leave time to try another.
        let _renewal = Task::spawn(renew(self.with_timeout(ttl / 3), id, ttl, sender, stay.clone()));
        Ok(Lease { client: self.clone(), id, held_until, stay, _renewal })
    }

    /// Returns how long the lease is now certain to last, or `None` if it has ended.
    async fn keep_alive(&self, id: LeaseId) -> Result<Option<Instant>> {
        let response = self.call(Request::new("KeepAlive", Mode::Read, &proto::KeepAliveRequest { leases: vec![id.0.get()] })).await?;
        let result = response.first::<proto::KeepAliveResponse>()?.results.pop();
        Ok(result.filter(|result| result.ttl_ms > 0).map(|result| expiry(response.sent, Duration::from_millis(result.ttl_ms))))
    }
}

impl Lease {
    pub fn id(&self) -> LeaseId {
        self.id
    }

    /// Whether the lease has been renewed in time, and the client still uses its cluster. Once false, it stays false.
    /// A revocation shows at the next renewal.
    pub fn is_held(&self) -> bool {
        !self.stay.is_over() && *self.held_until.borrow() > Instant::now()
    }

    /// Waits until the lease is no longer held.
    pub async fn lost(&self) {
        let mut held_until = self.held_until.clone();
        while self.is_held() {
            let until = *held_until.borrow();
            tokio::select! {
                () = sleep_until(until) => {}
                () = self.stay.over() => {}
                Ok(()) = held_until.changed() => {}
            }
        }
    }

    /// Ends the lease now, and deletes its objects. It succeeds if the lease has ended already.
    pub async fn revoke(self) -> Result<()> {
        // In another cluster, the id may be that of somebody else's lease.
        if self.stay.is_over() {
            return Ok(());
        }
        match self.client.call(Request::new("RevokeLease", Mode::Write, &proto::RevokeLeaseRequest { lease: self.id.0.get() })).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

/// Allows for our clock running slower than the leader's.
fn expiry(sent: Instant, ttl: Duration) -> Instant {
    sent + (ttl - ttl / 100)
}

async fn renew(client: Client, id: LeaseId, ttl: Duration, held_until: watch::Sender<Instant>, stay: Stay) {
    loop {
        let until = *held_until.borrow();
        sleep(until.saturating_duration_since(Instant::now()).saturating_sub(ttl * 2 / 3)).await;
        if Instant::now() >= until || stay.is_over() {
            return;
        }
        let began = Instant::now();
        match timeout_at(until, client.keep_alive(id)).await {
            // The clock is read under the lock, so that a lease that anybody has seen as lost stays lost.
            Ok(Ok(renewed)) => held_until.send_modify(|until| *until = renewed.filter(|_| Instant::now() < *until).unwrap_or(began)),
            // Even rejected credentials may be replaced in time.
            Ok(Err(_)) => sleep_until(began + ttl / 20).await,
            Err(_) => return,
        }
    }
}
