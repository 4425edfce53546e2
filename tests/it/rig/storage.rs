//! An object storage whose requests pass a gate, which can delay, count and fail them. The simulation, the tests of the API
//! and a benchmark include this file.

// Each of them uses a part.
#![allow(dead_code)]

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use recadero_archive::Storage;

#[async_trait]
pub trait Gate: Send + Sync + 'static {
    /// Whether a request reaches the storage.
    async fn admits(&self) -> bool;

    /// Whether its reply returns.
    async fn returns(&self) -> bool {
        true
    }

    /// Learns the size of what a read returns.
    fn carries(&self, _bytes: u64) {}
}

#[derive(Clone)]
struct Gated(Arc<dyn ObjectStore>, Arc<dyn Gate>);

pub fn gated(objects: Arc<dyn ObjectStore>, gate: Arc<dyn Gate>) -> Storage {
    Storage::of(Arc::new(Gated(objects, gate)))
}

/// The name and the content of each file with blocks.
pub async fn objects(objects: &dyn ObjectStore) -> Vec<(String, Vec<u8>)> {
    let mut all = Vec::new();
    for object in objects.list(None).try_collect::<Vec<_>>().await.unwrap() {
        if object.location.as_ref() == "identity.json" {
            continue;
        }
        let content = objects.get(&object.location).await.unwrap().bytes().await.unwrap();
        all.push((object.location.to_string(), content.to_vec()));
    }
    all
}

/// The blocks of a file that is not encrypted, decompressed. Its last bytes are no block.
pub fn blocks(file: &[u8]) -> std::io::Result<Vec<u8>> {
    zstd::decode_all(&file[..file.len() - 24])
}

impl Gated {
    async fn pass<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        let away = || Error::Generic { store: "test", source: "it is away".into() };
        if !self.1.admits().await {
            return Err(away());
        }
        let reply = request.await;
        if self.1.returns().await { reply } else { Err(away()) }
    }
}

#[async_trait]
impl ObjectStore for Gated {
    async fn put_opts(&self, path: &Path, payload: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.pass(self.0.put_opts(path, payload, options)).await
    }

    async fn put_multipart_opts(&self, path: &Path, options: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        self.pass(self.0.put_multipart_opts(path, options)).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.pass(self.0.get_opts(path, options)).await.inspect(|got| self.1.carries(got.range.end - got.range.start))
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let storage = self.clone();
        let delete = move |path: Path| {
            let storage = storage.clone();
            async move { storage.pass(storage.0.delete(&path)).await.map(|()| path) }
        };
        paths.and_then(delete).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let (storage, prefix) = (self.clone(), prefix.cloned());
        let listing =
            async move { storage.pass(async { storage.0.list(prefix.as_ref()).try_collect::<Vec<_>>().await }).await };
        stream::once(listing).map_ok(|objects| stream::iter(objects).map(Ok)).try_flatten().boxed()
    }

    async fn list_with_delimiter(&self, _: Option<&Path>) -> Result<ListResult> {
        panic!("the archive lists whole folders")
    }

    async fn copy_opts(&self, _: &Path, _: &Path, _: CopyOptions) -> Result<()> {
        panic!("the archive copies nothing")
    }
}

impl fmt::Display for Gated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "gated {}", self.0)
    }
}

impl fmt::Debug for Gated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
