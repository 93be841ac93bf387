//! Each call, against a single server.

use tokio::io::AsyncWriteExt;

use crate::*;

#[tokio::test]
async fn objects_keep_their_metadata_and_obey_conditions() -> Result<()> {
    let client = with_bucket("objects").await?;
    let engine: &dyn MetadataEngine = &client;
    let attributes = Attributes { content_type: "text/plain".into(), user_metadata: [("a".into(), "b".into())].into(), ..default() };
    let tags = Tags::from([("team".into(), "red".into())]);
    let options = PutOptions { attributes: attributes.clone(), tags: tags.clone(), ..when(Condition::Absent) };
    let put = engine.put_object("objects", "ключ", "abc".into(), options).await?;
    let info = engine.get_object("objects", "ключ", default()).await?.info;
    assert_eq!((info.attributes, info.revision, info.modified, info.size), (attributes, put.revision, put.modified, 3));

    let revision = engine.update_metadata("objects", "ключ", default(), Condition::None).await?;
    let Object { info, content, .. } = engine.get_object("objects", "ключ", default()).await?;
    assert_eq!((info.attributes, info.tags, info.revision, content), (default(), tags, revision, Some(Content::Data("abc".into()))));
    for condition in [Condition::Absent, Condition::Revision(0), Condition::Revision(put.revision), Condition::Etag("0".repeat(32))] {
        let error = engine.put_object("objects", "ключ", "".into(), when(condition)).await.unwrap_err();
        assert_eq!((error.kind(), error.revision()), (ErrorKind::PreconditionFailed, Some(revision)));
    }
    for condition in [Condition::Revision(put.revision), Condition::Etag("0".repeat(32))] {
        assert_eq!(kind(engine.update_metadata("objects", "ключ", default(), condition).await), ErrorKind::PreconditionFailed);
    }
    assert_eq!(kind(client.delete_bucket("objects").await), ErrorKind::InvalidState);
    assert!(engine.delete_object("objects", "ключ", default()).await?.revision > revision);
    assert_eq!(engine.get_object("objects", "ключ", default()).await.unwrap_err().code(), "NoSuchKey");
    assert_eq!(kind(engine.put_object("objects", &"k".repeat(40_000), "".into(), default()).await), ErrorKind::InvalidRequest);
    client.delete_bucket("objects").await
}

#[tokio::test]
async fn a_prefix_is_deleted_in_steps() -> Result<()> {
    let client = with_bucket("prefix").await?;
    let puts = (0..1000).fold(Transaction::new(), |puts, number| puts.put("prefix", &format!("a/{number}"), "", default()));
    client.commit(puts).await?;
    for key in ["a/last", "b"] {
        client.put_object("prefix", key, "".into(), default()).await?;
    }
    assert_eq!(kind(client.delete_prefix("prefix", "").await), ErrorKind::InvalidRequest);
    assert_eq!(client.delete_prefix("prefix", "a/").await?, 1001);
    assert_eq!(client.delete_prefix("prefix", "a/").await?, 0);
    client.get_object("prefix", "b", default()).await.map(drop)
}

#[tokio::test]
async fn bodies_of_every_size_come_back() -> Result<()> {
    let client = with_bucket("sizes").await?;
    for size in [0, 128 << 10, (128 << 10) + 1, 4 << 20, (4 << 20) + 1] {
        client.put_object("sizes", "k", streamed(pattern(size)), default()).await?;
        assert!(read_all(client.get_object_reader("sizes", "k", default()).await?).await == pattern(size), "{size}");
        assert_eq!(client.get_object("sizes", "k", default()).await?.content.is_some(), size <= 128 << 10);
    }
    client.put_object("sizes", "k", pattern(300_000).into(), default()).await?;
    let read = |range| client.get_object_reader("sizes", "k", GetOptions { range: Some(range), ..default() });
    assert_eq!(read_all(read(3..6).await?).await, [3, 4, 5]);
    assert_eq!(read_all(read(299_990..400_000).await?).await, pattern(300_000)[299_990..]);
    assert_eq!(kind(read(3..3).await), ErrorKind::InvalidRequest);
    assert_eq!(kind(read(400_000..400_001).await), ErrorKind::InvalidRequest);
    assert_eq!(client.put_object("missing", "k", pattern(9 << 20).into(), default()).await.unwrap_err().code(), "NoSuchBucket");
    Ok(())
}

#[tokio::test]
async fn broken_and_cancelled_uploads_store_nothing() -> Result<()> {
    let client = with_bucket("halves").await?;
    for (actual, announced) in [(1, 0), (1, 2), (5 << 20, (5 << 20) + 1), ((5 << 20) + 1, 5 << 20)] {
        let body = Body::reader(std::io::Cursor::new(pattern(actual)), announced);
        assert_eq!(kind(client.put_object("halves", "broken", body, default()).await), ErrorKind::Body);
    }
    let (mut writer, reader) = tokio::io::duplex(1 << 16);
    let half = pattern(5 << 20);
    tokio::select! {
        result = client.put_object("halves", "cancelled", Body::reader(reader, 10 << 20), default()) => panic!("{result:?}"),
        result = writer.write_all(&half) => result.unwrap(),
    }
    client.put_object("halves", "whole", half.into(), default()).await?;
    assert_eq!(keys(&client, "halves").await?, ["whole"]);
    Ok(())
}

#[tokio::test]
async fn open_and_cancelled_calls_do_not_block_others() -> Result<()> {
    let client = with_bucket("crowd").await?;
    let mut watches = Vec::new();
    for _ in 0..110 {
        watches.push(client.watch("crowd", default()).await?);
    }
    for turns in (0..4).cycle().take(300) {
        tokio::select! {
            biased;
            result = client.list_objects("crowd", default()) => drop(result?),
            () = async { for _ in 0..turns { tokio::task::yield_now().await } } => {}
        }
    }
    client.put_object("crowd", "k", "".into(), default()).await?;
    for mut watch in watches {
        assert_eq!(watch.next().await?.key, "k");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_transactions_stay_whole_under_load() -> Result<()> {
    let client = with_bucket("load").await?;
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..250 {
        let client = client.clone();
        tasks.spawn(async move {
            let put = |all: Transaction, name| all.put("load", &format!("{name}{number}"), "", when(Condition::Absent));
            let pair = client.commit(["a", "b"].into_iter().fold(Transaction::new(), put));
            let _ = tokio::time::timeout(Duration::from_millis(number), pair).await;
            client.commit(put(Transaction::new(), "c")).await
        });
    }
    while let Some(result) = tasks.join_next().await {
        result.unwrap()?;
    }
    let keys = keys(&client, "load").await?;
    let [a, b, c] = ["a", "b", "c"].map(|name| keys.iter().filter_map(|key| key.strip_prefix(name)).collect::<Vec<_>>());
    assert_eq!((a, c.len()), (b, 250));
    Ok(())
}

#[tokio::test]
async fn listings_have_pages_and_an_end() -> Result<()> {
    let client = with_bucket("pages").await?;
    let puts = ["a", "b/1", "b/2", "c", "d"].into_iter().fold(Transaction::new(), |all, key| all.put("pages", key, key, default()));
    client.commit(puts).await?;
    let options = ListOptions { delimiter: "/".into(), end_before: "d".into(), limit: 2, with_bodies: true, ..default() };
    let first = client.list_objects("pages", options.clone()).await?;
    assert_eq!((&first.objects[0].content, first.common_prefixes), (&Some(Content::Data("a".into())), vec!["b/".into()]));
    let last = client.list_objects("pages", ListOptions { start_after: first.next_start_after.unwrap(), ..options }).await?;
    assert_eq!((last.objects.len(), &*last.objects[0].key, last.common_prefixes, last.next_start_after), (1, "c", vec![], None));
    Ok(())
}

#[tokio::test]
async fn transactions_are_atomic() -> Result<()> {
    let client = with_bucket("atomic").await?;
    let put = Transaction::new().put("atomic", "dir/a", "1", default());
    let error = client.commit(put.clone().check_empty("atomic", "dir/")).await.unwrap_err();
    assert_eq!((error.kind(), error.operation()), (ErrorKind::PreconditionFailed, Some(1)));
    assert_eq!(kind(client.commit(put.clone().put("atomic", "b", streamed(pattern(1)), default())).await), ErrorKind::InvalidRequest);
    client.commit(Transaction::new().check_empty("atomic", "").check("atomic", "dir/a", Condition::Absent)).await?;

    let tags = Tags::from([("a".into(), "b".into())]);
    let results = client.commit(put.set_tags("atomic", "dir/a", tags.clone()).get("atomic", "dir/a").get("atomic", "b")).await?.results;
    let info = &results[2].object.as_ref().unwrap().info;
    assert_eq!((&info.etag, info.revision, &info.tags, &results[3].object), (&results[0].etag, results[1].revision, &tags, &None));
    Ok(())
}

#[tokio::test]
async fn an_external_body_is_released_with_its_last_version() -> Result<()> {
    let client = with_bucket("external").await?;
    client.enable_versioning("external").await?;
    let body = ExternalBody { description: "file".into(), size: 1 << 40, etag: "ab".repeat(32) };
    let first = client.put_object("external", "k", body.clone().into(), default()).await?;
    client.update_metadata("external", "k", Attributes { content_type: "a/b".into(), ..default() }, Condition::Etag(first.etag)).await?;
    let second = client.get_object("external", "k", default()).await?;
    assert_eq!((second.content, &*second.info.attributes.content_type), (Some(Content::External(body)), "a/b"));
    assert_eq!(kind(client.get_object_reader("external", "k", default()).await), ErrorKind::InvalidState);
    for version in [first.version_id, second.info.version_id] {
        assert_eq!(client.released_bodies("external", 0).await?, []);
        client.delete_object("external", "k", DeleteOptions { version_id: Some(version), ..default() }).await?;
    }
    let released = client.released_bodies("external", 0).await?;
    assert_eq!(released[0].description, "file");
    assert_eq!(client.acknowledge_released_bodies("external", &[released[0].id]).await?, 1);
    Ok(())
}

#[tokio::test]
async fn a_watch_delivers_whole_transactions_although_it_is_cancelled() -> Result<()> {
    let client = with_bucket("feed").await?;
    let mut watch = client.watch("feed", WatchOptions { with_bodies: true, ..default() }).await?;
    let start = watch.position();
    // These bodies fill several messages.
    client.commit((0..40).fold(Transaction::new(), |all, key| all.put("feed", &key.to_string(), pattern(100_000), default()))).await?;
    client.put_object("feed", "later", "".into(), default()).await?;
    let changes = loop {
        if let Ok(changes) = tokio::time::timeout(Duration::ZERO, watch.next_transaction()).await {
            break changes?;
        }
    };
    assert_eq!(changes.len(), 40);
    assert!(changes.iter().all(|change| change.content == Some(Content::Data(pattern(100_000)))));
    assert_eq!(watch.next().await?.key, "later");

    let resume = |after| client.watch("feed", WatchOptions { after: Some(after), ..default() });
    let mut again = resume(start).await?;
    assert_eq!(again.next().await?.key, "0");
    assert_eq!(resume(again.position()).await?.next().await?.key, "1");
    assert_eq!(kind(resume(Position { history: start.history ^ 2, ..start }).await), ErrorKind::PositionLost);
    Ok(())
}

#[tokio::test]
async fn a_watch_ends_with_its_bucket() -> Result<()> {
    let client = with_bucket("gone").await?;
    let mut watch = client.watch("gone", default()).await?;
    client.delete_bucket("gone").await?;
    assert_eq!(watch.next().await?.kind, ChangeKind::BucketDeleted);
    assert_eq!([kind(watch.next().await), kind(watch.next().await)], [ErrorKind::NotFound; 2]);
    Ok(())
}

#[tokio::test]
async fn a_lease_lasts_until_it_is_dropped() -> Result<()> {
    // A host that stalls rightly loses a short lease. Without renewals, the longest is lost too.
    for seconds in [2, 8, 32] {
        let bucket = format!("leased-{seconds}");
        let client = with_bucket(&bucket).await?;
        assert_eq!(kind(client.grant_lease(Duration::MAX).await), ErrorKind::InvalidRequest);
        match outlives_a_dropped_lease(&client, &bucket, seconds * SECOND).await {
            Ok(true) => return Ok(()),
            Err(error) if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Unavailable) => return Err(error),
            outcome => println!("with {seconds} seconds: {outcome:?}"),
        }
    }
    panic!("no lease was kept alive");
}

async fn outlives_a_dropped_lease(client: &Client, bucket: &str, ttl: Duration) -> Result<bool> {
    let mut watch = client.watch(bucket, default()).await?;
    let (kept, dropped) = (client.grant_lease(ttl).await?, client.grant_lease(ttl).await?);
    for (key, lease) in [("kept", &kept), ("dropped", &dropped)] {
        client.put_object(bucket, key, "".into(), PutOptions { lease: Some(lease.id()), ..default() }).await?;
        watch.next().await?;
    }
    drop(dropped);
    let change = watch.next().await?;
    let object = client.get_object(bucket, "kept", default()).await;
    if !kept.is_held() {
        return Ok(false);
    }
    assert_eq!((&*change.key, change.lease_ended), ("dropped", true));
    assert_eq!(object.unwrap().info.lease, Some(kept.id()));
    kept.revoke().await?;
    assert!(keys(client, bucket).await?.is_empty());
    Ok(true)
}
