//! Measures the put rate for `script/bench`, with the same load and output as the `put` of Benchmarks/grpc-load.

use std::env;
use std::error::Error;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use rustfs_metadata_client::{Client, Credentials, MetadataEngine, PutOptions};

const USAGE: &str = "usage: put_load BUCKET PREFIX WRITERS BYTES SECONDS HOST:PORT… (one connection for each HOST:PORT)";
const WARM_UP: Duration = Duration::from_secs(1);

static NEXT_KEY: AtomicU64 = AtomicU64::new(0);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [bucket, prefix, writers, size, seconds, endpoints @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let clients = endpoints
        .iter()
        .map(|endpoint| Client::builder([endpoint], Credentials::new("rustfsadmin", "rustfsadmin")).learn_members(false).build())
        .collect::<Result<Vec<_>, _>>()?;
    let value = Bytes::from(vec![b'b'; size.parse()?]);
    let start = Instant::now() + WARM_UP;
    let end = start + Duration::try_from_secs_f64(seconds.parse()?)?;

    let mut tasks = Vec::new();
    for client in clients.iter().cycle().take(writers.parse()?) {
        let (client, bucket, prefix, value) = (client.clone(), bucket.clone(), prefix.clone(), value.clone());
        tasks.push(tokio::spawn(async move {
            let (mut latencies, mut sent) = (Vec::new(), Instant::now());
            while sent < end {
                let key = format!("{prefix}{}", NEXT_KEY.fetch_add(1, Ordering::Relaxed));
                client.put_object(&bucket, &key, value.clone().into(), PutOptions::default()).await?;
                let answered = Instant::now();
                if answered >= start {
                    latencies.push(answered - sent);
                }
                sent = answered;
            }
            Ok::<_, rustfs_metadata_client::Error>(latencies)
        }));
    }
    let mut latencies = Vec::new();
    for task in tasks {
        latencies.extend(task.await??);
    }

    let rate = latencies.len() as f64 / start.elapsed().as_secs_f64();
    latencies.sort_unstable();
    let p99 = latencies.get(latencies.len() * 99 / 100).ok_or(USAGE)?.as_micros();
    // A failed put has ended the program above.
    println!("all_requests={} requests_per_second={rate:.0} p99_us={p99} errors=0", NEXT_KEY.load(Ordering::Relaxed));
    Ok(())
}
