//! Tests against real servers, which Tests/EndToEndTests/test_rust_client.py starts and disturbs.

mod access;
mod calls;
mod failover;
mod recovery;
mod retries;
mod split;

use std::time::{Duration, Instant};

use rustfs_metadata_client::*;
use tokio::io::AsyncReadExt;

const SECOND: Duration = Duration::from_secs(1);

/// Has test_rust_client.py carry out a command, and returns the words of its answer.
async fn ask(command: &str) -> Vec<String> {
    assert!(std::env::var_os("RUSTFS_TEST_DRIVER").is_some(), "run these tests with `script/test e2e -k test_rust`");
    println!("\n> {command}");
    let answer = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()).await;
    answer.unwrap().unwrap().unwrap().split_whitespace().map(String::from).collect()
}

fn root() -> Credentials {
    Credentials::new("rustfsadmin", "rustfsadmin")
}

fn default<T: Default>() -> T {
    T::default()
}

fn when(condition: Condition) -> PutOptions {
    PutOptions { condition, ..default() }
}

/// A client of the single server, with a new bucket.
async fn with_bucket(bucket: &str) -> Result<Client> {
    let client = Client::builder(ask("server").await, root()).build()?;
    client.create_bucket(bucket).await?;
    Ok(client)
}

/// The period is a prime, so that misplaced pieces show.
fn pattern(size: usize) -> Bytes {
    Bytes::from((0..251).collect::<Vec<u8>>().repeat(size / 251 + 1)).slice(..size)
}

fn streamed(data: Bytes) -> Body {
    let size = data.len() as u64;
    Body::reader(std::io::Cursor::new(data), size)
}

async fn read_all(mut reader: ObjectReader) -> Vec<u8> {
    let mut data = Vec::new();
    reader.read_to_end(&mut data).await.unwrap();
    data
}

async fn keys(client: &Client, bucket: &str) -> Result<Vec<String>> {
    Ok(client.list_objects(bucket, default()).await?.objects.into_iter().map(|object| object.key).collect())
}

#[track_caller]
fn kind<T: std::fmt::Debug>(result: Result<T>) -> ErrorKind {
    result.unwrap_err().kind()
}

async fn until(condition: impl Fn() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < 60 * SECOND, "the condition never held");
        tokio::time::sleep(SECOND / 100).await;
    }
}
