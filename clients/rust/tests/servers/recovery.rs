//! A promoted cluster is given up. Each test needs its own nodes, so test_rust_client.py marks them as long.

use crate::*;

/// Returns a client that has not noticed the promotion of its first endpoint, that endpoint, and one of the old cluster.
async fn promoted() -> Result<(Client, String, String)> {
    let [old, _, new]: [String; 3] = ask("cluster").await.try_into().unwrap();
    let client = Client::builder([&new, &old], root()).learn_members(false).failover_timeout(60 * SECOND).build()?;
    client.create_bucket("before").await?;
    keys(&client, "before").await?;
    ask(&format!("cut {new}")).await;
    ask(&format!("promote {new}")).await;
    Ok((client, new, old))
}

#[tokio::test]
async fn a_client_that_missed_a_reinstatement_stays() -> Result<()> {
    let (client, new, old) = promoted().await?;
    ask(&format!("abandon {new}")).await;
    client.create_bucket("after").await?;
    keys(&Client::builder([old], root()).build()?, "after").await.map(drop)
}

#[tokio::test]
async fn a_client_follows_a_replacement_without_an_epoch() -> Result<()> {
    let (client, _, old) = promoted().await?;
    keys(&client, "before").await?;
    ask("replace").await;
    client.create_bucket("after").await?;
    keys(&Client::builder([old], root()).build()?, "after").await.map(drop)
}
