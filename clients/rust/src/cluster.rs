//! Which cluster the client uses. After a promotion, the old one may keep running beside the new one.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

pub(crate) struct Cluster {
    /// Empty until a node has named one.
    pub id: Arc<str>,
    /// Dropping it ends the stay.
    stay: watch::Sender<()>,
    former_ids: HashSet<Arc<str>>,
    /// The first and the last refusal by a former cluster since ours has answered.
    refusals: Option<(Instant, Instant)>,
    patience: Duration,
}

impl Cluster {
    pub fn new(failover_timeout: Duration) -> Self {
        Self { id: "".into(), stay: watch::channel(()).0, former_ids: HashSet::new(), refusals: None, patience: failover_timeout * 5 }
    }

    pub fn stay(&self) -> Stay {
        Stay(self.stay.subscribe())
    }

    pub fn note_answer(&mut self) {
        self.refusals = None;
    }

    /// An election must not send the client back to the old majority. But an operator may have reinstated that, so a former cluster
    /// counts as new again once calls have found no other for a while.
    pub fn note_refusal(&mut self, id: &str, now: Instant) {
        if self.former_ids.contains(id) {
            let first = self.refusals.filter(|&(_, last)| now - last <= self.patience).map_or(now, |(first, _)| first);
            self.refusals = Some((first, now));
            if now - first >= self.patience {
                self.former_ids.remove(id);
            }
        }
    }

    /// Returns whether the cluster was new, and is now ours.
    pub fn move_to(&mut self, id: &str) -> bool {
        if *self.id == *id || self.former_ids.contains(id) {
            return false;
        }
        let former = std::mem::replace(&mut self.id, id.into());
        if !former.is_empty() {
            self.former_ids.insert(former);
            (self.stay, self.refusals) = (watch::channel(()).0, None);
        }
        // At a single node, calls name no cluster, so no refusal would ever lead back to a former one.
        if id.is_empty() {
            self.former_ids.clear();
        }
        true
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
