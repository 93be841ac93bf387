//! A command line for the store in `store.rs`.

mod store;

use std::env;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use rustfs_metadata_client::{Client, Condition, Credentials};
use store::{FileStore, Result};
use tokio::io::{stdin, AsyncBufReadExt, BufReader};

const COMMANDS: &str = "put KEY TEXT, put-if KEY REVISION TEXT, get KEY, delete KEY, list, collect";
const USAGE: &str = "usage: file_store BUCKET FOLDER HOST:PORT…
The bucket and the folder must exist. The credentials come from RUSTFS_ACCESS_KEY and RUSTFS_SECRET_KEY.
FILE_STORE_LEASE_SECONDS (default 30) is how long after a crash the unfinished files are released.
Each line of standard input is a command, and is answered by a line that starts with `ok` or `error`:";

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    if let Err(error) = run().await {
        eprintln!("{error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn run() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let ([bucket, folder, endpoints @ ..], Ok(access_key), Ok(secret_key)) =
        (&arguments[..], env::var("RUSTFS_ACCESS_KEY"), env::var("RUSTFS_SECRET_KEY"))
    else {
        return Err(format!("{USAGE}\n  {COMMANDS}").into());
    };
    if !Path::new(folder).is_dir() {
        return Err(format!("{folder} is not a folder").into());
    }
    let seconds = env::var("FILE_STORE_LEASE_SECONDS").map_or(Ok(30), |text| text.parse());
    let lease_ttl = Duration::from_secs(seconds.map_err(|_| "FILE_STORE_LEASE_SECONDS must be a whole number")?);
    let client = Client::builder(endpoints, Credentials::new(&access_key, &secret_key)).build()?;
    let store = FileStore { client, bucket: bucket.clone(), folder: folder.into(), lease_ttl };

    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match perform(&store, &line).await {
            Ok(answer) => println!("ok {answer}"),
            Err(error) => println!("error {error}"),
        }
    }
    Ok(())
}

async fn perform(store: &FileStore, line: &str) -> Result<String> {
    Ok(match line.split(' ').collect::<Vec<_>>()[..] {
        ["put", key, ref text @ ..] => store.put(key, text.join(" ").as_bytes(), Condition::None).await?.to_string(),
        ["put-if", key, revision, ref text @ ..] => {
            let revision = revision.parse().map_err(|_| format!("{revision} is not a revision"))?;
            store.put(key, text.join(" ").as_bytes(), Condition::Revision(revision)).await?.to_string()
        }
        ["get", key] => {
            let (revision, data) = store.get(key).await?;
            format!("{revision} {}", String::from_utf8_lossy(&data))
        }
        ["delete", key] => store.delete(key).await.map(|()| String::new())?,
        ["list"] => store.keys().await?.join(" "),
        ["collect"] => store.collect().await?.to_string(),
        _ => return Err(format!("the commands are: {COMMANDS}").into()),
    })
}
