//! One node of three is promoted, and the old majority keeps running.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::Arc;

use rustfs_metadata_client::transport::{Channel, Http2, Transport};

use crate::*;

/// The first connection to this endpoint times out.
struct SlowStart(Http2, String, AtomicBool);

#[async_trait]
impl Transport for SlowStart {
    async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>> {
        if endpoint == self.1 && !self.2.swap(true, SeqCst) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.0.channel(endpoint).await
    }
}

#[tokio::test]
async fn a_client_uses_one_cluster_at_a_time() -> Result<()> {
    let nodes = ask("cluster").await;
    let (old, new) = (&nodes[0], &nodes[2]);
    let fixed = |nodes: &[&String]| Client::builder(nodes.to_vec(), root()).learn_members(false);
    let (learner, behind) = (Client::builder([new], root()).build()?, fixed(&[old]).build()?);
    let both = fixed(&[new, old]).failover_timeout(60 * SECOND).build()?;
    learner.create_bucket("split").await?;
    both.put_object("split", "before", "".into(), default()).await?;
    let reader = fixed(&[new, old]).failover_timeout(60 * SECOND).build()?;
    keys(&reader, "split").await?;
    let inherited = both.grant_lease(600 * SECOND).await?;
    until(|| learner.endpoints().len() == 3).await;
    ask(&format!("cut {new}")).await;
    let lease = learner.grant_lease(600 * SECOND).await?;
    let mut watch = learner.watch("split", WatchOptions { prefixes: vec!["stale".into()], ..default() }).await?;
    ask(&format!("promote {new}")).await;

    tokio::time::timeout(60 * SECOND, lease.lost()).await.expect("the lease outlives its cluster");
    behind.put_object("split", "stale", "".into(), default()).await?;
    assert_eq!(kind(watch.next().await), ErrorKind::PositionLost);
    learner.put_object("split", "learner", "".into(), default()).await?;
    assert_eq!(keys(&both, "split").await?, ["before", "learner"]);
    assert!(!inherited.is_held());
    let late = fixed(&[new, old]).build()?;
    keys(&late, "split").await?;
    let misled = Client::builder([old, new], root()).failover_timeout(60 * SECOND).build()?;
    assert_eq!(keys(&misled, "split").await?, ["before", "learner"]);
    keys(&reader, "split").await?;
    let transport = SlowStart(Http2::new(60 * SECOND), new.clone(), default());
    let distant = fixed(&[old, new]).failover_timeout(60 * SECOND).transport(transport, false).build()?;
    let moved = async { while distant.get_object("split", "learner", default()).await.is_err() {} };
    tokio::time::timeout(60 * SECOND, moved).await.expect("the client stays in the old cluster");

    ask(&format!("kill {new}")).await;
    for client in [both, late, misled] {
        assert!(client.with_timeout(SECOND / 2).put_object("split", "astray", "".into(), default()).await.is_err());
    }
    assert!(keys(&reader.with_timeout(SECOND / 2), "split").await.is_err());
    assert_eq!(keys(&behind, "split").await?, ["before", "stale"]);
    Ok(())
}
