//! Faults at chosen moments, made by a transport that wraps the real one.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::Arc;

use rustfs_metadata_client::transport::{Call, Channel, Http2, Received, Transport};

use crate::*;

/// Sees the method and each part of its response. It may change the part, and returns whether the connection breaks instead.
type Fault = Arc<dyn Fn(&str, &mut Received) -> bool + Send + Sync>;

struct Faulty(Http2, Fault);
struct FaultyChannel(Arc<dyn Channel>, Fault);
struct FaultyCall(Box<dyn Call>, Fault, String);

#[async_trait]
impl Transport for Faulty {
    async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>> {
        Ok(Arc::new(FaultyChannel(self.0.channel(endpoint).await?, self.1.clone())))
    }
}

#[async_trait]
impl Channel for FaultyChannel {
    fn is_checked(&self) -> &AtomicBool {
        self.0.is_checked()
    }

    async fn open(self: Arc<Self>, path: &str, headers: &[(&'static str, &str)]) -> io::Result<Box<dyn Call>> {
        // The server does not know the cluster id that a fault has made up.
        let headers: Vec<_> = headers.iter().copied().filter(|&header| header != ("x-rustfs-cluster-id", "ours")).collect();
        Ok(Box::new(FaultyCall(self.0.clone().open(path, &headers).await?, self.1.clone(), path.rsplit('/').next().unwrap().into())))
    }
}

#[async_trait]
impl Call for FaultyCall {
    async fn send(&mut self, message: Bytes, is_last: bool) -> io::Result<()> {
        self.0.send(message, is_last).await
    }

    async fn receive(&mut self) -> io::Result<Received> {
        let mut part = self.0.receive().await?;
        if self.1(&self.2, &mut part) {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        Ok(part)
    }
}

fn faulty(builder: Builder, fault: impl Fn(&str, &mut Received) -> bool + Send + Sync + 'static) -> Client {
    builder.transport(Faulty(Http2::new(60 * SECOND), Arc::new(fault)), false).build().unwrap()
}

/// A client that loses the part with this index among the responses to a method.
fn losing(healthy: &Client, method: &'static str, index: usize) -> Client {
    let count = AtomicUsize::new(0);
    faulty(Client::builder(healthy.endpoints(), root()), move |name, _| name == method && count.fetch_add(1, SeqCst) == index)
}

#[tokio::test]
async fn a_write_whose_answer_is_lost_takes_effect_once() -> Result<()> {
    let healthy = Client::builder(ask("cluster").await, root()).build()?;
    healthy.create_bucket("once").await?;
    for (method, body) in [("PutObject", "small".into()), ("UploadObject", streamed(pattern(1 << 20)))] {
        let put = losing(&healthy, method, 0).put_object("once", method, body, when(Condition::Absent)).await?;
        assert_eq!(healthy.get_object("once", method, default()).await?.info.revision, put.revision);
    }
    losing(&healthy, "Commit", 0).commit(Transaction::new().put("once", "k", "", when(Condition::Absent))).await?;
    let refused = losing(&healthy, "PutObject", 0).put_object("once", "k", "".into(), when(Condition::Absent)).await;
    assert_eq!(kind(refused), ErrorKind::PreconditionFailed);
    Ok(())
}

#[tokio::test]
async fn a_write_without_a_valid_ticket_has_a_request_id() -> Result<()> {
    let healthy = with_bucket("tickets").await?;
    // A later value of `session_ticket` replaces the server's: none, and one that was never given out.
    for (key, ticket, response_count) in [("none", &b"\x70\x00"[..], 3), ("future", b"\x70\xff\xff\xff\xff\xff\xff\xff\xff\x0f", 4)] {
        let count = Arc::new(AtomicUsize::new(0));
        let seen = count.clone();
        let client = faulty(Client::builder(healthy.endpoints(), root()), move |method, part| {
            if let ("GetFeatures", Received::Message(features)) = (method, part) {
                *features = [&features[..], ticket].concat().into();
            }
            // The first response that reports success is lost.
            method == "PutObject" && seen.fetch_add(1, SeqCst) == response_count - 3
        });
        client.put_object("tickets", key, "".into(), when(Condition::Absent)).await?;
        assert_eq!(count.load(SeqCst), response_count);
    }
    Ok(())
}

#[tokio::test]
async fn a_write_that_cannot_be_repeated_stays_in_doubt() -> Result<()> {
    let healthy = with_bucket("doubt").await?;
    let eventual = PutOptions { consistency: WriteConsistency::Eventual, ..default() };
    for (method, body) in [("PutObject", "".into()), ("UploadObject", streamed(pattern(5 << 20)))] {
        assert_eq!(kind(losing(&healthy, method, 0).put_object("doubt", method, body, eventual.clone()).await), ErrorKind::OutcomeUnknown);
    }
    assert_eq!(keys(&healthy, "doubt").await?.len(), 2);
    Ok(())
}

#[tokio::test]
async fn only_a_write_that_is_not_in_doubt_changes_its_credentials() -> Result<()> {
    let healthy = with_bucket("caller").await?;
    let wrong = Credentials::new("rustfsadmin", "wrong");
    let (credentials, provider) = tokio::sync::watch::channel(wrong.clone());
    let client = faulty(Client::builder(healthy.endpoints(), provider).learn_members(false), move |method, _| {
        let previous = credentials.send_replace(if method == "PutObject" { wrong.clone() } else { root() });
        method == "PutObject" && previous == root()
    });
    let put = client.put_object("caller", "k", "".into(), when(Condition::Absent)).await?;
    assert_eq!(healthy.get_object("caller", "k", default()).await?.info.revision, put.revision);
    Ok(())
}

#[tokio::test]
async fn a_download_resumes_only_with_the_same_body() -> Result<()> {
    let healthy = with_bucket("resumed").await?;
    for is_versioned in [false, true] {
        healthy.put_object("resumed", "k", pattern(6 << 20).into(), default()).await?;
        let mut reader = losing(&healthy, "DownloadObject", 4).get_object_reader("resumed", "k", default()).await?;
        healthy.put_object("resumed", "k", vec![0; 6 << 20].into(), default()).await?;
        if is_versioned {
            assert!(read_all(reader).await == pattern(6 << 20));
        } else {
            assert!(reader.read_to_end(&mut Vec::new()).await.unwrap_err().to_string().contains("replaced"));
            assert!(reader.read(&mut [0]).await.is_err());
            healthy.enable_versioning("resumed").await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_download_resumes_without_the_permission_for_versions() -> Result<()> {
    let (owner, key) = (with_bucket("newest").await?, ask("create_key newest s3:GetObject").await);
    let start = || {
        let count = AtomicUsize::new(0);
        let builder = Client::builder(owner.endpoints(), Credentials::new(&key[0], &key[1]));
        let client = faulty(builder, move |name, _| name == "DownloadObject" && count.fetch_add(1, SeqCst) == 4);
        async move { client.get_object_reader("newest", "k", default()).await }
    };
    owner.put_object("newest", "k", pattern(6 << 20).into(), default()).await?;
    assert!(read_all(start().await?).await == pattern(6 << 20));
    let mut reader = start().await?;
    owner.put_object("newest", "k", vec![0; 6 << 20].into(), default()).await?;
    let error = reader.read_to_end(&mut Vec::new()).await.unwrap_err();
    assert!(error.to_string().contains("replaced"), "{error}");
    Ok(())
}

#[tokio::test]
async fn a_lease_whose_renewals_go_unanswered_is_lost() -> Result<()> {
    let client = faulty(Client::builder(ask("server").await, root()), |method, _| method == "KeepAlive");
    match client.with_timeout(5 * SECOND).grant_lease(SECOND).await {
        Ok(lease) => {
            lease.lost().await;
            assert!(!lease.is_held());
            lease.revoke().await?;
        }
        // A slow grant needs a renewal at once.
        Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable),
    }
    Ok(())
}

#[tokio::test]
async fn a_server_before_1_0_0_gets_no_request() -> Result<()> {
    let healthy = with_bucket("older").await?;
    let client = faulty(Client::builder(healthy.endpoints(), root()), |method, part| {
        if let ("GetFeatures", Received::Message(features)) = (method, part) {
            *features = Bytes::from_static(b"\x08\x01"); // Only `coordination`.
        }
        false
    });
    let (listing, put) = tokio::join!(client.list_objects("older", default()), client.put_object("older", "k", "".into(), default()));
    assert_eq!([kind(listing), kind(put)], [ErrorKind::Unsupported; 2]);
    assert!(keys(&healthy, "older").await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_learned_address_of_another_cluster_gets_no_write() -> Result<()> {
    /// Once there is a target, the configured node is down, and the addresses of the others lead to the target.
    struct Reused(Http2, String, tokio::sync::watch::Receiver<Option<String>>);

    #[async_trait]
    impl Transport for Reused {
        async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>> {
            let target = self.2.borrow().clone();
            match target {
                None => self.0.channel(&self.1).await,
                Some(_) if endpoint == self.1 => Err(io::ErrorKind::ConnectionRefused.into()),
                Some(target) => self.0.channel(&target).await,
            }
        }
    }

    let (nodes, stranger) = (ask("cluster").await, with_bucket("foreign").await?);
    let (target, targets) = tokio::sync::watch::channel(None);
    let client =
        Client::builder(&nodes[..1], root()).transport(Reused(Http2::new(60 * SECOND), nodes[0].clone(), targets), false).build()?;
    client.create_bucket("foreign").await?;
    until(|| client.endpoints().len() == 3).await;
    target.send_replace(Some(nodes[1].clone()));
    client.put_object("foreign", "ours", "".into(), default()).await?;

    // No call has failed at the current address, so only the new connection gives a reason to check it again.
    target.send_replace(stranger.endpoints().pop());
    assert_eq!(kind(client.with_timeout(SECOND / 2).put_object("foreign", "k", "".into(), default()).await), ErrorKind::Unavailable);
    assert!(keys(&stranger, "foreign").await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn concurrent_calls_move_to_another_cluster_only_once() -> Result<()> {
    let new = with_bucket("moved").await?;
    new.put_object("moved", "k", "".into(), default()).await?;
    let endpoints = [ask("cluster").await.remove(0), new.endpoints().remove(0)];
    let once = ["ListObjects", "ListReleasedBodies"].map(|method| (method, AtomicBool::new(true)));
    let client = faulty(Client::builder(endpoints, root()).learn_members(false), move |name, _| {
        once.iter().any(|(method, is_due)| *method == name && is_due.swap(false, SeqCst))
    });
    client.create_bucket("left").await?;
    tokio::try_join!(keys(&client, "moved"), client.released_bodies("moved", 0))?;
    assert_eq!(keys(&client, "moved").await?, ["k"]);
    Ok(())
}

#[tokio::test]
async fn a_node_that_restarts_in_a_partition_does_not_erase_the_members() -> Result<()> {
    let server = with_bucket("restarted").await?.endpoints().remove(0);
    let member = server.replace("127.0.0.1", "localhost");
    let named = [&[0x5a, member.len() as u8 + 2, 0x12, member.len() as u8], member.as_bytes()].concat();
    let later_count = Arc::new(AtomicUsize::new(0));
    let (count, is_restarted) = (later_count.clone(), Arc::new(AtomicBool::new(false)));
    let flag = is_restarted.clone();
    let forget = move |method: &str, part: &mut Received| {
        if let ("GetFeatures", Received::Message(features)) = (method, part) {
            let is_later = flag.load(SeqCst);
            count.fetch_add(is_later.into(), SeqCst);
            *features = [&features[..], if is_later { &[] } else { &named[..] }, b"\x52\x04ours"].concat().into();
        }
        false
    };
    let transport = Faulty(Http2::new(60 * SECOND), Arc::new(forget));
    let client = Client::builder([&server], root()).transport(transport, false).learn_members(true).build()?;
    keys(&client, "restarted").await?;
    until(|| client.endpoints().len() == 2).await;
    is_restarted.store(true, SeqCst);
    // The second answer shows that the client has taken in the first.
    until(|| later_count.load(SeqCst) >= 2).await;
    assert_eq!(client.endpoints(), [server, member]);
    Ok(())
}

#[tokio::test]
async fn the_client_goes_around_a_tunnel_only_if_asked() -> Result<()> {
    struct Tunnel(Http2, String);

    #[async_trait]
    impl Transport for Tunnel {
        async fn channel(&self, _: &str) -> io::Result<Arc<dyn Channel>> {
            self.0.channel(&self.1).await
        }
    }

    let node = ask("cluster").await.remove(0);
    let builder = || Client::builder(["tunnel:1"], root()).transport(Tunnel(Http2::new(60 * SECOND), node.clone()), false);
    let (asked, usual) = (builder().learn_members(true).build()?, builder().build()?);
    asked.create_bucket("tunnel").await?;
    until(|| asked.endpoints().len() == 4).await;
    usual.put_object("tunnel", "k", "".into(), default()).await?;
    assert_eq!(usual.endpoints(), ["tunnel:1"]);
    Ok(())
}

#[tokio::test]
async fn other_hosts_are_learned_only_with_tls_or_if_asked() -> Result<()> {
    /// Every address leads to the one server.
    struct Pinned(Faulty, String);

    #[async_trait]
    impl Transport for Pinned {
        async fn channel(&self, _: &str) -> io::Result<Arc<dyn Channel>> {
            self.0.channel(&self.1).await
        }
    }

    const MEMBERS: [&str; 5] = ["127.0.0.1:1", "[::1]:2", "localhost:3", "192.0.2.1:4", "127.0.0.1.invalid:5"];
    let server = with_bucket("hosts").await?.endpoints().remove(0);
    for (uses_tls, is_asked, count) in [(false, false, 3), (true, false, 5), (false, true, 5)] {
        let announce = move |method: &str, part: &mut Received| {
            if let ("GetFeatures", Received::Message(features)) = (method, part) {
                for endpoint in MEMBERS {
                    // Appends a member with `tls` and `endpoint`.
                    let head = [0x5a, endpoint.len() as u8 + 4, 0x18, uses_tls.into(), 0x12, endpoint.len() as u8];
                    *features = [&features[..], &head, endpoint.as_bytes()].concat().into();
                }
            }
            false
        };
        let transport = Pinned(Faulty(Http2::new(60 * SECOND), Arc::new(announce)), server.clone());
        let builder = Client::builder([MEMBERS[0]], root()).transport(transport, uses_tls);
        let client = if is_asked { builder.learn_members(true) } else { builder }.build()?;
        client.put_object("hosts", "k", "".into(), default()).await?;
        assert_eq!(client.endpoints(), MEMBERS[..count]);
    }
    Ok(())
}

#[tokio::test]
async fn a_lower_epoch_is_followed_only_if_it_has_replaced_our_cluster() -> Result<()> {
    /// Every address but `down:1` leads to the one server, which first poses as a promoted cluster, and then refuses calls for that.
    struct Replaced(Faulty, String, Arc<AtomicBool>);

    #[async_trait]
    impl Transport for Replaced {
        async fn channel(&self, endpoint: &str) -> io::Result<Arc<dyn Channel>> {
            if endpoint == "down:1" && self.2.load(SeqCst) {
                return Err(io::ErrorKind::ConnectionRefused.into());
            }
            self.0.channel(&self.1).await
        }
    }

    let server = with_bucket("replaced").await?.endpoints().remove(0);
    for (endpoints, follows) in [(&["a:1", "b:1", "down:1"][..], true), (&["a:1", "down:1"][..], false)] {
        let is_replaced = Arc::new(AtomicBool::new(false));
        let flag = is_replaced.clone();
        let pose = move |method: &str, part: &mut Received| {
            if let (false, Received::Message(features)) = (flag.fetch_or(method != "GetFeatures", SeqCst), part) {
                *features = [&features[..], b"\x52\x017\x6a\x015"].concat().into();
                // Cluster 7, epoch 5.
            }
            false
        };
        let transport = Replaced(Faulty(Http2::new(60 * SECOND), Arc::new(pose)), server.clone(), is_replaced);
        let builder = Client::builder(endpoints.to_vec(), root()).transport(transport, false).learn_members(false);
        let client = builder.failover_timeout(60 * SECOND).timeout(SECOND * if follows { 30 } else { 2 }).build()?;
        assert_eq!(keys(&client, "replaced").await.is_ok(), follows);
    }
    Ok(())
}
