//! Asks all nodes before the client chooses a cluster, since one node cannot say whether its own has been superseded.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{timeout_at, Instant};

use crate::calls::random;
use crate::cluster::Claim;
use crate::session::Session;
use crate::{proto, Client, Error, ErrorKind, Result};

/// The longest that a silent endpoint delays the first call.
const START_WAIT_MAX: Duration = Duration::from_secs(2);

impl Client {
    /// Takes in a node's answer to `GetFeatures`, and fails unless the node may get a call.
    pub(crate) async fn learn(&self, source: &Arc<str>, features: proto::GetFeaturesResponse, deadline: Instant) -> Result<()> {
        // An older server would ignore the fields that it does not know, such as `if_revision`. This flag came with 1.0.0.
        if !features.transaction_ends {
            let need = "this client needs rustfs-metadata 1.0.0 or later (cluster version 14)";
            return Err(Error::new(ErrorKind::Unsupported, format!("{need}; upgrade all nodes of {source}'s cluster")));
        }
        let is_first = !self.nodes().has_chosen;
        if is_first || !features.cluster_id.is_empty() {
            self.consider(Claim::in_answer(source, &features), deadline).await;
        }
        let session = Session::new(random()?, features.session_ticket);
        let mut nodes = self.nodes();
        if is_first && !(nodes.has_chosen && *nodes.cluster.id == features.cluster_id) {
            return Err(Error::new(ErrorKind::Unavailable, format!("{source} is not known to be in the client's cluster")));
        }
        nodes.learn(source, features)?;
        nodes.session = Some(session);
        Ok(())
    }

    pub(crate) async fn check_for_promotion(&self, endpoint: &Arc<str>) {
        let Some(claim) = self.claim_of(endpoint, Instant::now() + self.timeout).await else { return };
        let is_reason = {
            let mut nodes = self.nodes();
            // Only a newer cluster is a reason to leave a configured node that works.
            !claim.id.is_empty() && nodes.note(&claim) && (nodes.is_at_learned() || nodes.cluster.is_superseded_by(&claim.epoch))
        };
        if is_reason {
            self.consider(claim, Instant::now() + self.timeout).await;
        }
    }

    /// Waits for the choice until `deadline`. It goes on after that, so that a short timeout neither prevents nor rushes a move.
    pub(crate) async fn consider(&self, claim: Claim, deadline: Instant) {
        if !self.nodes().note(&claim) {
            return;
        }
        if let Ok(turn) = self.shared.choosing.clone().try_lock_owned() {
            let (client, now, failover) = (self.clone(), Instant::now(), self.shared.failover_timeout);
            let at_start = START_WAIT_MAX.min(failover / 10).min(deadline.saturating_duration_since(now) / 2);
            let is_first = !self.nodes().has_chosen;
            let ends = now + if is_first { at_start } else { failover / 3 };
            tokio::spawn(async move {
                let source = claim.endpoint.clone();
                let mut claims = client.ask_others(&source, ends).await;
                claims.push(claim);
                client.nodes().choose(&claims);
                drop(turn);
                if is_first && claims.len() < client.endpoints().len() && !client.nodes().learns_members() {
                    // No later check would find a promoted node that was merely too slow for the first call.
                    let claims = client.ask_others(&source, Instant::now() + failover).await;
                    let mut nodes = client.nodes();
                    if !nodes.cluster.id.is_empty() && claims.iter().any(|claim| nodes.cluster.is_superseded_by(&claim.epoch)) {
                        nodes.choose(&claims);
                    }
                }
            });
        }
        drop(timeout_at(deadline, self.shared.choosing.lock()).await);
    }

    async fn ask_others(&self, source: &Arc<str>, deadline: Instant) -> Vec<Claim> {
        let (mut questions, mut claims) = (JoinSet::new(), Vec::new());
        let endpoints = self.nodes().endpoints().to_vec();
        for endpoint in endpoints.into_iter().filter(|endpoint| endpoint != source) {
            let client = self.clone();
            questions.spawn(async move { client.claim_of(&endpoint, deadline).await });
        }
        while let Some(answer) = questions.join_next().await {
            claims.extend(answer.ok().flatten());
        }
        claims
    }
}
