//! What the client knows about the cluster, and which node it uses. Nothing here does I/O.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::cluster::{Claim, Cluster};
use crate::session::Session;
use crate::{proto, Error, ErrorKind, Result};

pub(crate) struct Nodes {
    /// The configured endpoints, and then the learned ones.
    endpoints: Vec<Arc<str>>,
    configured_count: usize,
    current: usize,
    /// The current node has named our cluster since the client moved to it.
    is_confirmed: bool,
    /// A node of this cluster has shown that its release is recent enough.
    pub is_supported: bool,
    pub cluster: Cluster,
    pub has_chosen: bool,
    /// From the last answer to `GetFeatures`.
    pub session: Option<Arc<Session>>,
    learns_members: Option<bool>,
    /// A configured endpoint is a member's own loopback address, rather than that of a tunnel or a proxy.
    is_cluster_local: bool,
    uses_tls: bool,
}

impl Nodes {
    pub fn new(endpoints: Vec<String>, learns_members: Option<bool>, uses_tls: bool) -> Result<Self> {
        if endpoints.is_empty() {
            return Err(Error::invalid("at least one endpoint is required"));
        }
        if let Some(index) = endpoints.iter().position(|endpoint| !is_endpoint(endpoint)) {
            // The text may hold a secret, as in user:secret@host.
            return Err(Error::invalid(format!("endpoint {} must be host:port, without a scheme or credentials", index + 1)));
        }
        Ok(Self {
            configured_count: endpoints.len(),
            endpoints: endpoints.into_iter().map(Arc::from).collect(),
            current: 0,
            is_confirmed: false,
            is_supported: false,
            cluster: Cluster::new(),
            has_chosen: false,
            session: None,
            learns_members,
            is_cluster_local: false,
            uses_tls,
        })
    }

    pub fn endpoints(&self) -> &[Arc<str>] {
        &self.endpoints
    }

    pub fn learns_members(&self) -> bool {
        self.learns_members != Some(false)
    }

    pub fn current(&self) -> Arc<str> {
        self.endpoints[self.current].clone()
    }

    /// The first endpoint may be in a superseded cluster, so even a read waits for the choice.
    pub fn must_ask_for_cluster(&self) -> bool {
        self.cluster.id.is_empty() && self.configured_count > 1
    }

    pub fn is_configured(&self, endpoint: &Arc<str>) -> bool {
        self.endpoints[..self.configured_count].contains(endpoint)
    }

    /// Whether the node is known to belong to the cluster. A learned address may have been reused since the previous connection,
    /// even by an earlier release, which ignores the cluster that a call names.
    pub fn is_member(&self, endpoint: &Arc<str>, is_connection_checked: bool) -> bool {
        self.is_configured(endpoint) || is_connection_checked && self.is_confirmed && self.endpoints[self.current] == *endpoint
    }

    /// Moves on, unless another call has done so already.
    pub fn leave(&mut self, endpoint: &str) {
        if &*self.endpoints[self.current] == endpoint {
            self.current = (self.current + 1) % self.endpoints.len();
            self.is_confirmed = false;
        }
    }

    /// Takes in a node's answer to `GetFeatures`.
    pub fn learn(&mut self, source: &Arc<str>, features: proto::GetFeaturesResponse) -> Result<()> {
        // A single node names no cluster.
        let names_cluster = !features.cluster_id.is_empty();
        let is_ours = names_cluster && features.cluster_id == *self.cluster.id;
        if !is_ours && (names_cluster || !self.is_configured(source)) {
            self.leave(source);
            return Err(Error::new(ErrorKind::Unavailable, format!("{source} belongs to another cluster")));
        }
        let current = self.endpoints[self.current].clone();
        self.is_confirmed = current == *source || self.is_confirmed && is_ours;
        let mut former = self.endpoints.split_off(self.configured_count);
        let is_named = |given: &str| features.members.iter().any(|member| member.endpoint == given);
        self.is_cluster_local |= self.endpoints.iter().any(|given| is_loopback(given) && is_named(given));
        for member in features.members.iter().filter(|member| member.tls == self.uses_tls) {
            let endpoint = Arc::from(&*member.endpoint);
            // Even the check of the cluster id carries the keys, and only TLS shows who has an address by now.
            let is_safe = self.uses_tls || self.is_cluster_local && is_loopback(&endpoint);
            if self.learns_members.unwrap_or(is_safe) && is_endpoint(&endpoint) && !self.endpoints.contains(&endpoint) {
                self.endpoints.push(endpoint);
            }
        }
        // A node that restarts in a partition names only its own side, and the others are the way out. The list does not grow by this.
        let (named_count, former_count) = (self.endpoints.len() - self.configured_count, former.len());
        if is_ours && named_count * 2 < former_count {
            former.retain(|endpoint| !self.endpoints.contains(endpoint));
            self.endpoints.extend(former.into_iter().take(former_count - named_count));
        }
        if self.endpoints.get(self.current) != Some(&current) {
            self.current = self.endpoints.iter().position(|endpoint| *endpoint == current).unwrap_or(0);
        }
        self.is_supported = true;
        Ok(())
    }

    pub fn is_at_learned(&self) -> bool {
        self.current >= self.configured_count
    }

    /// The configured endpoints to ask for a promotion in this round. Having left them all makes one more likely.
    pub fn due_for_check(&self, round: u64) -> Vec<Arc<str>> {
        let is_due = self.is_at_learned() || round % 5 == 0 && self.configured_count > 1 && !self.cluster.id.is_empty();
        self.endpoints[..if is_due { self.configured_count } else { 0 }].to_vec()
    }

    /// Returns whether the claim calls for a choice. Only a configured node can say which cluster is ours.
    pub fn note(&mut self, claim: &Claim) -> bool {
        let is_configured = self.is_configured(&claim.endpoint);
        self.cluster.note(claim, is_configured);
        is_configured && (!self.has_chosen || self.cluster.is_challenged_by(claim))
    }

    pub fn choose(&mut self, claims: &[Claim]) {
        claims.iter().for_each(|claim| _ = self.note(claim));
        if let Some(chosen) = self.cluster.choose(claims, &self.endpoints[..self.configured_count]) {
            self.cluster.move_to(chosen);
            self.endpoints.truncate(self.configured_count);
            self.current = self.endpoints.iter().position(|endpoint| *endpoint == chosen.endpoint).unwrap_or(0);
            self.is_supported = false;
            claims.iter().for_each(|claim| _ = self.note(claim));
        }
        self.has_chosen = true;
    }
}

fn is_loopback(endpoint: &str) -> bool {
    endpoint.starts_with("localhost:") || endpoint.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
}

fn is_endpoint(text: &str) -> bool {
    !text.contains('@') && text.parse::<http::uri::Authority>().is_ok_and(|parsed| !parsed.host().is_empty() && parsed.port().is_some())
}
