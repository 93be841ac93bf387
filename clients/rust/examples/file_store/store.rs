//! An object store that keeps its data in a folder and its metadata in an unversioned bucket. Several processes may share both.
//!
//! Before a file is created, a *pending* object with a lease refers to it. One transaction then replaces that object with the real one.
//! However a put ends, the file is therefore either in use or will be reported as released, and `collect` never has to scan the folder.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use rustfs_metadata_client::{
    Client, Condition, Content, DeleteOptions, ErrorKind, ExternalBody, GetOptions, LeaseId, ListOptions, MetadataEngine, PutOptions,
    Transaction,
};
use tokio::fs::{self, File};
use tokio::io::AsyncWriteExt;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const OBJECTS: &str = "objects/";
const PENDING: &str = "pending/";
/// A lease can end during a long pause or outage. If that keeps happening, it is too short.
const PUT_ATTEMPTS_MAX: usize = 5;

pub struct FileStore {
    pub client: Client,
    pub bucket: String,
    pub folder: PathBuf,
    /// How long after the death of a process its unfinished files are released.
    pub lease_ttl: Duration,
}

impl FileStore {
    /// Returns the object's new revision.
    pub async fn put(&self, key: &str, data: &[u8], condition: Condition) -> Result<u64> {
        for _ in 0..PUT_ATTEMPTS_MAX {
            // A busier store would share one lease among its puts.
            let lease = self.client.grant_lease(self.lease_ttl).await?;
            let outcome = self.put_under_lease(key, data, condition.clone(), lease.id()).await;
            // If this fails, the lease expires instead.
            let _ = lease.revoke().await;
            if let Some(revision) = outcome? {
                return Ok(revision);
            }
        }
        Err(format!("{key} was not stored, because its lease ended {PUT_ATTEMPTS_MAX} times").into())
    }

    /// Returns `None` if the lease ended first, in which case nothing was stored.
    async fn put_under_lease(&self, key: &str, data: &[u8], condition: Condition, lease: LeaseId) -> Result<Option<u64>> {
        // Each attempt needs a new name, because a collector may be about to remove the previous one.
        let mut random = [0; 16];
        getrandom::getrandom(&mut random).map_err(|error| error.to_string())?;
        let name = hex(&random);
        let (pending, path) = (format!("{PENDING}{name}"), self.path(name.as_bytes()));
        let body = ExternalBody { description: name.into(), size: data.len() as u64, etag: sha256(data) };

        let leased = PutOptions { lease: Some(lease), ..Default::default() };
        let revision = match self.client.put_object(&self.bucket, &pending, body.clone().into(), leased).await {
            Err(error) if error.code() == "NoSuchLease" => return Ok(None),
            written => written?.revision,
        };

        let mut file = File::create(&path).await?;
        file.write_all(data).await?;
        // tokio writes in the background, and `sync_all` would not report that write's error.
        file.flush().await?;
        file.sync_all().await?;
        self.sync_folder().await?;

        let transaction = Transaction::new()
            .delete(&self.bucket, &pending, DeleteOptions { condition: Condition::Revision(revision), ..Default::default() })
            .put(&self.bucket, &object_key(key), body.clone(), PutOptions { condition, ..Default::default() });
        match self.client.commit(transaction).await {
            Err(error) if error.kind() == ErrorKind::PreconditionFailed && error.operation() == Some(0) => {
                // A repeated commit would fail in the same way if, say, a proxy dropped its request id.
                if self.refers_to(key, &body).await? {
                    return Err(format!("{key} was stored, but the cluster did not recognize a retry").into());
                }
                // The name has been released, and a collector may have come before the file existed.
                unless_missing(fs::remove_file(path).await)?;
                Ok(None)
            }
            // After any other error the file stays, since the transaction may have been committed.
            committed => Ok(Some(committed?.results[1].revision)),
        }
    }

    async fn refers_to(&self, key: &str, body: &ExternalBody) -> Result<bool> {
        match self.client.get_object(&self.bucket, &object_key(key), GetOptions::default()).await {
            Err(error) if error.code() == "NoSuchKey" => Ok(false),
            object => Ok(matches!(object?.content, Some(Content::External(found)) if found.description == body.description)),
        }
    }

    /// Returns the object's revision and data.
    pub async fn get(&self, key: &str) -> Result<(u64, Vec<u8>)> {
        let mut revision_without_file = None;
        loop {
            let object = self.client.get_object(&self.bucket, &object_key(key), GetOptions::default()).await?;
            let Some(Content::External(body)) = object.content else {
                return Err(format!("{key} was not written by this store").into());
            };
            let (revision, path) = (object.info.revision, self.path(&body.description));
            match unless_missing(fs::read(&path).await)? {
                Some(data) if sha256(&data) == body.etag => return Ok((revision, data)),
                Some(_) => return Err(format!("the file of {key} is damaged: {}", path.display()).into()),
                None if revision_without_file == Some(revision) => {
                    return Err(format!("the file of {key} is missing: {}", path.display()).into())
                }
                // The object may have been replaced, and its file collected, since we looked it up.
                None => revision_without_file = Some(revision),
            }
        }
    }

    pub async fn keys(&self) -> Result<Vec<String>> {
        let listing = self.client.list_objects(&self.bucket, ListOptions { prefix: OBJECTS.into(), ..Default::default() }).await?;
        Ok(listing.objects.iter().map(|object| object.key[OBJECTS.len()..].to_owned()).collect())
    }

    pub async fn delete(&self, key: &str) -> Result<()> {
        self.client.delete_object(&self.bucket, &object_key(key), DeleteOptions::default()).await?;
        Ok(())
    }

    /// Removes the files that nothing refers to any more, and returns their number. Call it regularly.
    pub async fn collect(&self) -> Result<u64> {
        let mut count = 0;
        loop {
            let released = self.client.released_bodies(&self.bucket, 0).await?;
            if released.is_empty() {
                return Ok(count);
            }
            for body in &released {
                unless_missing(fs::remove_file(self.path(&body.description)).await)?;
            }
            // A file that came back after a power loss would never be reported again.
            self.sync_folder().await?;
            let ids: Vec<u64> = released.iter().map(|body| body.id).collect();
            count += u64::from(self.client.acknowledge_released_bodies(&self.bucket, &ids).await?);
        }
    }

    /// Anybody who may write to the bucket can choose a description, so it must not lead outside the folder.
    fn path(&self, description: &[u8]) -> PathBuf {
        self.folder.join(sha256(description))
    }

    async fn sync_folder(&self) -> io::Result<()> {
        File::open(&self.folder).await?.sync_all().await
    }
}

fn object_key(key: &str) -> String {
    format!("{OBJECTS}{key}")
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn sha256(data: &[u8]) -> String {
    hex(&openssl::sha::sha256(data))
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}
