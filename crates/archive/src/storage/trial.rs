//! Tries the storage for `recadero doctor`, with the kinds of request that the service makes.

use futures_util::TryStreamExt;
use object_store::path::Path;
use object_store::{GetOptions, ObjectStoreExt};

use super::Storage;
use crate::error::{Error, Result};
use crate::table::UPLOAD_PART_BYTES;

const FOLDER: &str = "doctor";

/// The last bytes of each object.
const ENDING: &[u8] = b"recadero doctor";

/// What remains of an object after its deletion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeletedVersion {
    /// Nothing.
    Gone,
    /// It can be read by the id of its version.
    Readable,
    /// It had a version, and the request for that has failed. On Amazon's S3, it needs a permission of its own.
    Unknown,
}

impl Storage {
    /// The largest body of a request to the storage.
    pub const REQUEST_BYTES_MAX: usize = UPLOAD_PART_BYTES;

    /// Writes, lists, reads and deletes a small object with this number, and then looks for what remains of it.
    pub async fn try_small_object(&self, id: u64) -> Result<DeletedVersion> {
        let path = path(id);
        let version = self.objects.put(&path, ENDING.into()).await?.version;
        self.read_and_delete(&path, 0).await?;
        if matches!(version.as_deref(), None | Some("" | "null")) {
            return Ok(DeletedVersion::Gone);
        }
        // The id alone proves nothing: Garage returns one, and keeps no versions.
        Ok(match self.objects.get_opts(&path, GetOptions { version, ..GetOptions::default() }).await {
            Ok(_) => DeletedVersion::Readable,
            Err(object_store::Error::NotFound { .. }) => DeletedVersion::Gone,
            Err(_) => DeletedVersion::Unknown,
        })
    }

    /// Uploads an object in two parts, of which the first has the full size. Then lists, reads and deletes it.
    pub async fn try_large_object(&self, id: u64) -> Result<()> {
        let path = path(id);
        let mut upload = self.objects.put_multipart(&path).await?;
        let uploading = async {
            upload.put_part(vec![0_u8; UPLOAD_PART_BYTES].into()).await?;
            upload.put_part(ENDING.into()).await?;
            upload.complete().await
        };
        if let Err(error) = uploading.await {
            // If this fails too, the bucket's rule for unfinished uploads removes the parts.
            let _ = upload.abort().await;
            return Err(error.into());
        }
        self.read_and_delete(&path, UPLOAD_PART_BYTES as u64).await
    }

    async fn read_and_delete(&self, path: &Path, ending_at: u64) -> Result<()> {
        let listed = self.objects.list(Some(&FOLDER.into())).try_collect::<Vec<_>>().await;
        let read = self.objects.get_range(path, ending_at + 1..ending_at + ENDING.len() as u64).await;
        self.objects.delete(path).await?;
        if listed?.iter().all(|object| object.location != *path) || read? != ENDING[1..] {
            return Err(Error::Unreadable {
                file: path.to_string(),
                cause: "it is not there after writing".to_owned(),
            });
        }
        Ok(())
    }
}

fn path(id: u64) -> Path {
    format!("{FOLDER}/{id:016x}").into()
}
