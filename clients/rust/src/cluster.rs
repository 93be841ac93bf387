//! Which cluster the client uses. After a promotion, the old one may keep running beside the new one.

use std::sync::Arc;

use tokio::sync::watch;

pub(crate) struct Cluster {
    /// Empty until a node has named one.
    pub id: Arc<str>,
    /// Dropping it ends the stay.
    stay: watch::Sender<()>,
    /// The highest that its nodes have named. Epochs compare as text.
    epoch: String,
}

impl Cluster {
    pub fn new() -> Self {
        Self { id: "".into(), stay: watch::channel(()).0, epoch: String::new() }
    }

    pub fn stay(&self) -> Stay {
        Stay(self.stay.subscribe())
    }

    pub fn is_superseded_by(&self, epoch: &str) -> bool {
        epoch > self.epoch.as_str()
    }

    /// A reinstatement raises the epoch, and keeps the id.
    pub fn note_epoch(&mut self, id: &str, epoch: &str) {
        if *self.id == *id && self.is_superseded_by(epoch) {
            self.epoch = epoch.into();
        }
    }

    /// Returns whether the cluster was another one, and is now ours. It never is if ours supersedes it.
    pub fn move_to(&mut self, id: &str, epoch: &str) -> bool {
        if *self.id == *id || epoch < self.epoch.as_str() {
            return false;
        }
        if !self.id.is_empty() {
            self.stay = watch::channel(()).0;
        }
        (self.id, self.epoch) = (id.into(), epoch.into());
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
