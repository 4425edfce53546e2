//! Keeps recently read parts of files. Files never change, unless they are damaged and then restored.

use bytes::Bytes;
use lru::LruCache;
use object_store::path::Path;
use parking_lot::Mutex;

const BYTES_MAX: usize = 32 << 20;

/// What a part takes besides its bytes.
const OVERHEAD_BYTES: usize = 256;

/// Parts by their file and offset, as they are stored.
pub struct Cache(Mutex<Parts>);

struct Parts {
    by_place: LruCache<(Path, u64), Bytes>,
    bytes: usize,
}

impl Default for Cache {
    fn default() -> Self {
        Self(Mutex::new(Parts { by_place: LruCache::unbounded(), bytes: 0 }))
    }
}

impl Cache {
    pub(super) fn get(&self, file: &Path, offset: u64) -> Option<Bytes> {
        self.0.lock().by_place.get(&(file.clone(), offset)).cloned()
    }

    pub(super) fn remove(&self, file: &Path, offset: u64) {
        let mut parts = self.0.lock();
        parts.bytes -= parts.by_place.pop(&(file.clone(), offset)).map_or(0, |part| part.len() + OVERHEAD_BYTES);
    }

    pub(super) fn insert(&self, file: &Path, offset: u64, part: &[u8]) {
        let mut parts = self.0.lock();
        // The client's buffer may be much larger than the part.
        let replaced = parts.by_place.put((file.clone(), offset), Bytes::copy_from_slice(part));
        parts.bytes += part.len() + OVERHEAD_BYTES;
        parts.bytes -= replaced.map_or(0, |replaced| replaced.len() + OVERHEAD_BYTES);
        while parts.bytes > BYTES_MAX
            && let Some((_, oldest)) = parts.by_place.pop_lru()
        {
            parts.bytes -= oldest.len() + OVERHEAD_BYTES;
        }
    }
}
