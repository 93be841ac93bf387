//! Which cluster the client uses. After a promotion, the old one may keep running beside the new one.

use std::collections::HashSet;
use std::sync::Arc;

use tokio::sync::watch;

use crate::{proto, Error};

/// The cluster that a node says it is in. A single node has an empty id.
pub(crate) struct Claim {
    pub endpoint: Arc<str>,
    pub id: String,
    pub epoch: String,
}

impl Claim {
    pub fn in_answer(endpoint: &Arc<str>, features: &proto::GetFeaturesResponse) -> Self {
        Self { endpoint: endpoint.clone(), id: features.cluster_id.clone(), epoch: features.cluster_epoch.clone() }
    }

    pub fn in_refusal(endpoint: &Arc<str>, error: &Error) -> Option<Self> {
        error.other_cluster().map(|(id, epoch)| Self { endpoint: endpoint.clone(), id: id.into(), epoch: epoch.into() })
    }
}

pub(crate) struct Cluster {
    /// Empty until a node has named one.
    pub id: Arc<str>,
    /// Dropping it ends the stay.
    stay: watch::Sender<()>,
    /// The highest that its nodes have named. Epochs compare as text.
    epoch: String,
    /// The configured endpoints that have named this id and epoch.
    homes: HashSet<Arc<str>>,
    superseded: HashSet<Arc<str>>,
}

impl Cluster {
    pub fn new() -> Self {
        Self { id: "".into(), stay: watch::channel(()).0, epoch: String::new(), homes: HashSet::new(), superseded: HashSet::new() }
    }

    pub fn stay(&self) -> Stay {
        Stay(self.stay.subscribe())
    }

    pub fn is_superseded_by(&self, epoch: &str) -> bool {
        epoch > self.epoch.as_str()
    }

    pub fn note(&mut self, claim: &Claim, is_configured: bool) {
        if *self.id != claim.id {
            return;
        }
        // A reinstatement raises the epoch and keeps the id, but not all the nodes.
        if claim.epoch > self.epoch {
            (self.epoch, self.homes) = (claim.epoch.clone(), HashSet::new());
        }
        if is_configured && claim.epoch == self.epoch {
            self.homes.insert(claim.endpoint.clone());
        }
    }

    pub fn is_challenged_by(&self, claim: &Claim) -> bool {
        *self.id != claim.id && (claim.epoch >= self.epoch || self.homes.contains(&claim.endpoint) && !self.superseded.contains(&*claim.id))
    }

    /// Returns the claim that the client should move to. The last one has raised the question, and wins a tie.
    pub fn choose<'a>(&self, claims: &'a [Claim], configured: &[Arc<str>]) -> Option<&'a Claim> {
        let best = claims.iter().filter(|claim| configured.contains(&claim.endpoint)).max_by_key(|claim| &claim.epoch)?;
        if best.epoch >= self.epoch {
            return (*self.id != best.id).then_some(best);
        }
        // A lower epoch wins only where it has replaced our cluster. Silence is no evidence of that.
        let source = claims.last()?;
        let taken = self.homes.iter().filter(|&home| claims.iter().any(|claim| claim.endpoint == *home && claim.id == source.id));
        (2 * taken.count() > self.homes.len() && claims.iter().all(|claim| *self.id != claim.id)).then_some(source)
    }

    pub fn move_to(&mut self, claim: &Claim) {
        if !self.id.is_empty() {
            self.stay = watch::channel(()).0;
            if claim.epoch > self.epoch {
                self.superseded.insert(self.id.clone());
            }
        }
        (self.id, self.epoch, self.homes) = (claim.id.as_str().into(), claim.epoch.clone(), HashSet::new());
    }
}

/// The client's time with one cluster. Responses and leases are void once it is over.
#[derive(Clone, Debug)]
pub(crate) struct Stay(watch::Receiver<()>);

impl Stay {
    pub fn is_over(&self) -> bool {
        self.0.has_changed().is_err()
    }

    pub async fn over(&self) {
        // Nothing is ever sent.
        let _ = self.0.clone().changed().await;
    }
}
