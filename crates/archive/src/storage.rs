//! Where the files are: a folder, or a bucket of S3.
//!
//! Requests to the storage depend on partitions and time, not on workspaces. A partition with an event per minute and a
//! daily erasure makes about these, which `tests/run the_requests_of_a_day` counts:
//!
//! | requests | per day |
//! |---|---|
//! | files written: one per minute, hour and day | 1,465 |
//! | files read by merges | 1,465 |
//! | files deleted | 1,465 |
//! | listings, one per ten minutes | 144 |
//! | reads of `identity.json`; partitions that a process writes in the same second share one | 1,580 |
//!
//! A large file takes several requests, and a file with erasures or gaps comes with a small second file. A partition
//! with more than 2 MiB of records per minute writes more files, and an idle one writes none. Erasures and memory
//! pressure can make a partition write a file every ten seconds.

mod connector;
mod s3;
mod trial;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt};
use percent_encoding::percent_decode_str;
use recadero_core::ids::Partition;
use url::Url;

pub use self::trial::DeletedVersion;
use crate::error::{Error, Result};
use crate::files::File;
use crate::{Archive, table};

/// The time limit of a listing. Files that were merged outlast it, so no listing misses both them and their successor.
pub const LISTING_TIME_MAX: Duration = Duration::from_secs(5);

/// A file that is being written to a folder has this character in its name.
const UNFINISHED_MARK: char = '#';

/// Such a file is abandoned if it has not changed for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(60 * 60);

/// The value of `RECADERO_ARCHIVE_URL`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Location {
    /// A folder of this machine.
    Folder(PathBuf),
    /// A bucket, and the prefix of all objects.
    S3(String, Path),
}

impl Location {
    /// Parses `file:///folder` or `s3://bucket/prefix`. An error does not repeat the text, which may have a password.
    pub fn parse(text: &str) -> std::result::Result<Self, String> {
        const EXPECTED: &str = "expected s3://bucket/prefix, or file:///folder with three slashes";
        let url = Url::parse(text).map_err(|_| format!("invalid URL: {EXPECTED}"))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err("must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY".to_owned());
        }
        if url.query().is_some() || url.fragment().is_some() || url.port().is_some() {
            return Err("must not have a port or a query; set AWS_ENDPOINT_URL and AWS_REGION".to_owned());
        }
        let location = match (url.scheme(), url.host_str()) {
            ("file", None) if text.contains("//") => url.to_file_path().ok().map(Self::Folder),
            // Ceph names the bucket of another tenant with an encoded colon.
            ("s3", Some(bucket)) if s3::is_name(&bucket.replace("%3A", "")) => {
                let prefix = percent_decode_str(url.path()).decode_utf8().ok().and_then(|path| Path::parse(path).ok());
                prefix.map(|prefix| Self::S3(bucket.to_owned(), prefix))
            }
            _ => None,
        };
        location.ok_or_else(|| format!("invalid URL: {EXPECTED}"))
    }

    /// Prepares the access to the files, with the variables `AWS_*`. This connects to nothing.
    pub fn open(&self) -> Result<Storage> {
        match self {
            Self::Folder(folder) => {
                let prefix = Path::from_absolute_path(folder).map_err(object_store::Error::from)?;
                let objects = PrefixStore::new(LocalFileSystem::new().with_fsync(true), prefix);
                Ok(Storage { objects: Arc::new(objects), folder: Some(folder.clone()) })
            }
            Self::S3(bucket, prefix) => Ok(Storage::of(Arc::new(PrefixStore::new(s3::open(bucket)?, prefix.clone())))),
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(folder) => write!(f, "file://{}", folder.display()),
            Self::S3(bucket, prefix) => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

/// The access to the files.
#[derive(Clone)]
pub struct Storage {
    pub(crate) objects: Arc<dyn ObjectStore>,
    folder: Option<PathBuf>,
}

impl Storage {
    /// Any object store.
    pub fn of(objects: Arc<dyn ObjectStore>) -> Self {
        Self { objects, folder: None }
    }

    /// Files in the memory of this process.
    pub fn in_memory() -> Self {
        Self::of(Arc::new(object_store::memory::InMemory::new()))
    }

    /// Deletes all objects, as `recadero bench` does with its own.
    pub async fn delete_all(&self) -> Result<()> {
        if let Some(folder) = &self.folder {
            return if folder.exists() { Ok(tokio::fs::remove_dir_all(folder).await?) } else { Ok(()) };
        }
        let paths = self.objects.list(None).map_ok(|object| object.location);
        self.objects.delete_stream(Box::pin(paths)).try_collect::<Vec<_>>().await?;
        Ok(())
    }
}

impl Archive {
    /// The folder of a partition. With another number of partitions, it would have other workspaces.
    pub(crate) fn folder(&self, partition: Partition) -> String {
        format!("v{}/{}-{:04}", table::VERSION, self.parts.partitions, partition.0)
    }

    /// The files of a partition, by their first positions. Other objects are ignored.
    pub(crate) async fn list(&self, partition: Partition) -> Result<Vec<File>> {
        tokio::time::timeout(LISTING_TIME_MAX, self.list_below(self.folder(partition)))
            .await
            .map_err(|_| Error::TimedOut)?
    }

    /// The files of all partitions, whatever their number.
    pub(crate) async fn list_all(&self) -> Result<Vec<File>> {
        self.list_below(format!("v{}", table::VERSION)).await
    }

    async fn list_below(&self, folder: String) -> Result<Vec<File>> {
        let objects = self.parts.storage.objects.list(Some(&folder.into())).try_collect::<Vec<_>>().await?;
        let mut files: Vec<_> = objects.into_iter().filter_map(|it| File::parse(it.location, it.size)).collect();
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files.dedup_by(|next, file| {
            let is_copy = next.label == file.label;
            if is_copy {
                file.copy = Some((next.path.clone(), next.size));
            }
            is_copy
        });
        Ok(files)
    }

    /// Deletes a file and the copy of its notes, unless they are gone.
    pub(crate) async fn delete(&self, file: &File) -> Result<()> {
        if let Some((copy, _)) = &file.copy {
            self.delete_object(copy).await?;
        }
        self.delete_object(&file.path).await
    }

    /// Fails if the storage refuses deletions in a partition's folder.
    pub(crate) async fn try_deleting(&self, partition: Partition) -> Result<()> {
        self.delete_object(&format!("{}/nothing", self.folder(partition)).into()).await
    }

    async fn delete_object(&self, path: &Path) -> Result<()> {
        match self.parts.storage.objects.delete(path).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            result => Ok(result?),
        }
    }

    /// Deletes what killed processes have left unfinished in a folder. No listing shows it, so no cleaning would reach it.
    pub(crate) async fn delete_abandoned(&self, partition: Partition) -> Result<()> {
        let Some(root) = &self.parts.storage.folder else { return Ok(()) };
        let Ok(mut entries) = tokio::fs::read_dir(root.join(self.folder(partition))).await else { return Ok(()) };
        while let Some(entry) = entries.next_entry().await? {
            if entry.file_name().to_string_lossy().contains(UNFINISHED_MARK)
                && let Ok(metadata) = entry.metadata().await
                && metadata.modified()?.elapsed().is_ok_and(|age| age > ABANDONED_AFTER)
            {
                tokio::fs::remove_file(entry.path()).await?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_a_folder_or_a_bucket() {
        for (text, shown) in [
            ("file:///var/lib/my%20archive", "file:///var/lib/my archive"),
            ("FILE:///archive", "file:///archive"),
            ("s3://history", "s3://history/"),
            ("s3://history/webhooks/eu/", "s3://history/webhooks/eu"),
        ] {
            assert_eq!(Location::parse(text).unwrap().to_string(), shown);
        }
    }

    #[test]
    fn other_locations_are_refused_without_repeating_them() {
        for (text, advice) in [
            ("/var/archive", "three slashes"),
            ("file://archive/folder", "three slashes"),
            ("file:archive", "three slashes"),
            ("gs://history", "s3://bucket/prefix"),
            ("s3:///prefix", "s3://bucket/prefix"),
            ("s3://key:hunter2@history", "AWS_ACCESS_KEY_ID"),
            ("s3://minio:9000/history", "AWS_ENDPOINT_URL"),
            ("s3://history?region=eu-west-1", "AWS_REGION"),
        ] {
            let problem = Location::parse(text).unwrap_err();
            assert!(problem.contains(advice) && !problem.contains("hunter2"), "{text}: {problem}");
        }
    }
}
