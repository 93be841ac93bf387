//! Settings, TLS and credentials.

use crate::*;

#[test]
fn bad_settings_are_refused() {
    for endpoints in [&[][..], &["127.0.0.1"], &["http://127.0.0.1:1"], &["127.0.0.1:1,127.0.0.1:2"], &[":1"], &["127.0.0.1:65536"]] {
        assert_eq!(kind(Client::builder(endpoints.iter().copied(), root()).build()), ErrorKind::InvalidRequest);
    }
    for endpoint in ["user:secret@127.0.0.1:1", "https://user:secret@127.0.0.1", "user:secret"] {
        let error = Client::builder(["127.0.0.1:1", endpoint], root()).build().unwrap_err();
        assert!(error.to_string().contains("endpoint 2") && !format!("{error:?}").contains("secret"), "{error}");
    }
    assert!(Client::builder(["[::1]:1"], root()).build().is_ok());
    assert_eq!(kind(Client::builder(["[::1]:1"], root()).failover_timeout(Duration::ZERO).build()), ErrorKind::InvalidRequest);
    assert_eq!(format!("{:?}", root().with_session_token("token")), "Credentials { .. }");
}

#[cfg(feature = "tls")]
#[tokio::test]
async fn tls_verifies_the_authority_and_the_name() -> Result<()> {
    let answer = ask("tls").await;
    let (endpoint, [authority, stranger]) = (&answer[0], [1, 2].map(|index| std::fs::read(&answer[index]).unwrap()));
    let builder = |endpoint: &str| Client::builder([endpoint], root()).timeout(Duration::MAX);
    let client = builder(endpoint).tls([&*stranger, &*authority].concat()).build()?;
    client.create_bucket("secret").await?;
    client.put_object("secret", "k", pattern(1 << 20).into(), default()).await?;
    assert!(read_all(client.get_object_reader("secret", "k", default()).await?).await == pattern(1 << 20));

    let other_name = builder(&endpoint.replace("127.0.0.1", "localhost")).tls(authority);
    for wrong in [builder(endpoint).tls(stranger), builder(endpoint).tls_with_system_roots(), other_name] {
        let error = wrong.build()?.create_bucket("never").await.unwrap_err();
        assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("certificate verify failed"), "{error}");
    }
    assert_eq!(kind(builder(endpoint).timeout(SECOND / 5).build()?.create_bucket("never").await), ErrorKind::Unavailable);
    assert_eq!(kind(builder(endpoint).tls("ca.pem").build()), ErrorKind::InvalidRequest);
    Ok(())
}

#[tokio::test]
async fn calls_and_watches_pick_up_new_credentials() -> Result<()> {
    let owner = with_bucket("rotated").await?;
    let (key, session) = (ask("create_key").await, ask("create_session").await);
    let (credentials, provider) = tokio::sync::watch::channel(Credentials::new(&key[0], &key[1]));
    let client = Client::builder(owner.endpoints(), provider).build()?;
    let mut watch = client.watch("rotated", default()).await?;
    ask(&format!("delete_key {}", key[0])).await;
    assert_eq!(kind(keys(&client, "rotated").await), ErrorKind::Unauthenticated);
    owner.put_object("rotated", "meanwhile", "".into(), default()).await?;
    assert_eq!(kind(watch.next().await), ErrorKind::Unauthenticated);

    credentials.send_replace(Credentials::new(&session[0], &session[1]).with_session_token(&session[2]));
    assert_eq!(keys(&client, "rotated").await?, ["meanwhile"]);
    assert_eq!(watch.next().await?.key, "meanwhile");
    Ok(())
}

#[tokio::test]
async fn the_timeout_covers_the_credentials_provider() -> Result<()> {
    struct Stuck;

    #[async_trait]
    impl CredentialsProvider for Stuck {
        async fn credentials(&self) -> std::io::Result<Credentials> {
            std::future::pending().await
        }
    }

    let client = Client::builder(ask("server").await, Stuck).timeout(SECOND / 100).build()?;
    assert_eq!(client.create_bucket("never").await.unwrap_err().to_string(), "the credentials provider: timed out");
    Ok(())
}
