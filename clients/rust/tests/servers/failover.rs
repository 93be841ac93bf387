//! Three nodes, of which the first one leads at the start of each test.

use crate::*;

#[tokio::test]
async fn the_client_outlives_the_only_node_that_it_was_given() -> Result<()> {
    let leader = ask("cluster").await.remove(0);
    let (client, fixed) = (Client::builder([&leader], root()).build()?, Client::builder([&leader], root()).learn_members(false).build()?);
    fixed.create_bucket("killed").await?;
    client.put_object("killed", "large", pattern(6 << 20).into(), default()).await?;
    until(|| client.endpoints().len() == 3).await;
    let reader = client.get_object_reader("killed", "large", default()).await?;
    let mut watch = client.watch("killed", default()).await?;

    let kill = tokio::spawn(async move { ask(&format!("kill {leader}")).await });
    let (mut revisions, mut is_last) = (vec![0], false);
    while !is_last {
        is_last = kill.is_finished();
        let unchanged = when(Condition::Revision(revisions[revisions.len() - 1]));
        revisions.push(client.put_object("killed", "counter", "".into(), unchanged).await?.revision);
    }
    for &revision in &revisions[1..] {
        assert_eq!(watch.next().await?.revision, revision);
    }
    assert!(read_all(reader).await == pattern(6 << 20));
    assert_eq!(kind(fixed.with_timeout(SECOND / 5).create_bucket("never").await), ErrorKind::Unavailable);
    Ok(())
}

#[tokio::test]
async fn concurrent_writes_in_a_session_take_effect_once_while_the_leader_dies() -> Result<()> {
    let nodes = ask("cluster").await;
    let client = Client::builder(&nodes, root()).build()?;
    client.create_bucket("slots").await?;
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let mut writers = tokio::task::JoinSet::new();
    for number in 0..32 {
        let (client, stopped) = (client.clone(), stopped.clone());
        writers.spawn(async move {
            let (mut revision, mut is_last) = (0, false);
            while !is_last {
                is_last = *stopped.borrow();
                revision = client.put_object("slots", &number.to_string(), "".into(), when(Condition::Revision(revision))).await?.revision;
            }
            Ok::<_, Error>(())
        });
    }
    ask(&format!("kill {}", nodes[0])).await;
    stop.send_replace(true);
    while let Some(writer) = writers.join_next().await {
        writer.unwrap()?;
    }
    assert_ne!(ask(&format!("session_writes {} {}", nodes[1], nodes[2])).await, ["0"]);
    Ok(())
}

#[tokio::test]
async fn a_frozen_node_is_left_and_timeouts_hold() -> Result<()> {
    let mut nodes = ask("cluster").await;
    nodes.reverse();
    // The first client can leave only through pings, and the others never do.
    let client = Client::builder(&nodes, root()).timeout(Duration::MAX).learn_members(false).build()?;
    let patient =
        |nodes| Client::builder(nodes, root()).failover_timeout(3600 * SECOND).timeout(Duration::MAX).learn_members(false).build();
    let (stuck, cancelling) = (patient(&nodes[..1])?, patient(&nodes)?);
    stuck.create_bucket("frozen").await?;
    let mut watch = client.watch("frozen", default()).await?;
    ask(&format!("freeze {}", nodes[0])).await;

    let (small, large) = tokio::join!(
        client.put_object("frozen", "small", "".into(), when(Condition::Absent)),
        client.put_object("frozen", "large", streamed(pattern(1 << 20)), when(Condition::Absent)),
    );
    let mut revisions = [small?.revision, large?.revision];
    revisions.sort();
    assert_eq!([watch.next().await?.revision, watch.next().await?.revision], revisions);

    let stuck = stuck.with_timeout(SECOND / 10);
    assert_eq!(kind(stuck.put_object("frozen", "doubt", "".into(), default()).await), ErrorKind::OutcomeUnknown);
    assert_eq!(kind(stuck.put_object("frozen", "half", pattern(1 << 20).into(), default()).await), ErrorKind::Unavailable);
    assert_eq!(kind(keys(&stuck, "frozen").await), ErrorKind::Unavailable);
    assert_eq!(kind(stuck.watch("frozen", default()).await), ErrorKind::Unavailable);
    assert!(tokio::time::timeout(SECOND / 10, keys(&cancelling, "frozen")).await.is_err());
    assert_eq!(keys(&cancelling, "frozen").await?, ["large", "small"]);
    Ok(())
}

#[tokio::test]
async fn a_node_without_a_quorum_is_left_but_serves_eventual_reads() -> Result<()> {
    let mut nodes = ask("cluster").await;
    nodes.reverse();
    let (client, stuck) = (Client::builder(&nodes, root()).build()?, Client::builder(&nodes[..1], root()).learn_members(false).build()?);
    client.create_bucket("cut").await?;
    let old = stuck.put_object("cut", "k", "old".into(), default()).await?;
    let mut watch = client.watch("cut", default()).await?;
    ask(&format!("cut {}", nodes[0])).await;

    let new = client.put_object("cut", "k", "new".into(), when(Condition::Revision(old.revision))).await?;
    assert_eq!(watch.next().await?.revision, new.revision);
    let stale = stuck.get_object("cut", "k", GetOptions { consistency: ReadConsistency::Eventual, ..default() }).await?;
    assert_eq!((stale.info.revision, stale.consistency), (old.revision, ReadConsistency::Eventual));
    assert_eq!(kind(stuck.with_timeout(SECOND / 5).get_object("cut", "k", default()).await), ErrorKind::Unavailable);
    Ok(())
}

#[tokio::test]
async fn results_name_the_level_that_they_got() -> Result<()> {
    use {ReadConsistency as Read, WriteConsistency as Write};
    let client = Client::builder(ask("cluster").await, root()).build()?;
    client.create_bucket("levels").await?;
    let put = |consistency| client.put_object("levels", "k", "".into(), PutOptions { consistency, ..default() });
    assert_eq!(put(Write::Eventual).await?.consistency, Write::Eventual);
    assert_eq!(put(Write::Configured).await?.consistency, Write::Strong);
    client.enable_versioning("levels").await?;
    let Written { consistency, applied_index: min_index, .. } = put(Write::Eventual).await?;
    assert_eq!(consistency, Write::Strong);
    let bounded = Read::BoundedStaleness(5 * SECOND);
    for (consistency, granted) in [(Read::Configured, Read::Linearizable), (bounded, bounded)] {
        assert_eq!(client.get_object("levels", "k", GetOptions { consistency, min_index, ..default() }).await?.consistency, granted);
        assert_eq!(client.list_objects("levels", ListOptions { consistency, ..default() }).await?.consistency, granted);
    }
    Ok(())
}
