//! The files that cannot be decoded, because they are damaged or need a key that this process lacks.
//!
//! Readers skip them and say so. Merges leave them where they are, so that an operator can put a copy in their place.
//!
//! If a damaged file may hold erasures of a workspace, that workspace's earlier records are hidden. Deleting the file
//! exposes nothing if its name lacks the flag `n`, or if the other file of its `.rca` and `.rcn` pair is intact.
//! Otherwise the erasures of its period must be repeated first.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use object_store::ObjectStoreExt;
use object_store::path::Path;
use parking_lot::Mutex;
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::store::journal::Gap;
use tokio::time::Instant;

use crate::Archive;
use crate::error::Error;
use crate::files::File;
use crate::table::{self, Pointer};

/// How often a damaged file is tried again.
const TRIED_EVERY: Duration = Duration::from_secs(30);

/// The damaged files that this process has come across.
#[derive(Default)]
pub struct DamagedFiles(Mutex<BTreeMap<Path, Damage>>);

#[derive(Clone)]
struct Damage {
    file: File,
    /// The block that has failed, unless the file cannot be opened.
    block: Option<Pointer>,
    cause: String,
    tried_at: Instant,
}

impl DamagedFiles {
    pub fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// What is wrong with a file, if anything is known.
    pub fn error_of(&self, path: &Path) -> Option<Error> {
        self.0.lock().get(path).map(|damage| Error::Unreadable { file: path.to_string(), cause: damage.cause.clone() })
    }

    /// The same for the first of all.
    pub fn any_error(&self) -> Option<Error> {
        let first = self.0.lock().keys().next().cloned();
        self.error_of(&first?)
    }
}

/// The periods of which a read has skipped records. Clones share them.
#[derive(Clone, Default)]
pub struct SkippedPeriods(Arc<Mutex<Vec<Gap>>>);

impl SkippedPeriods {
    pub fn add(&self, since_ms: u64, until_ms: u64) {
        let gap = Gap { since_ms, until_ms, records: 0 };
        let mut gaps = self.0.lock();
        if !gaps.contains(&gap) {
            gaps.push(gap);
        }
    }

    pub fn gaps(&self) -> Vec<Gap> {
        self.0.lock().clone()
    }

    /// Whether any of them has records of this time or later.
    pub fn has_any_since(&self, at_ms: u64) -> bool {
        self.0.lock().iter().any(|gap| gap.until_ms >= at_ms)
    }

    pub fn has_any(&self) -> bool {
        !self.0.lock().is_empty()
    }
}

impl Archive {
    /// Records and reports damage, and returns its error.
    pub(crate) fn note_damage(&self, file: &File, block: Option<Pointer>, cause: String) -> Error {
        let error = Error::Unreadable { file: file.path.to_string(), cause: cause.clone() };
        self.damaged
            .0
            .lock()
            .insert(file.path.clone(), Damage { file: file.clone(), block, cause, tried_at: Instant::now() });
        self.report(ArchiveWork::Read, &error);
        error
    }

    /// Forgets the files that were replaced by a copy, or deleted.
    pub(crate) async fn forget_repaired_files(&self) {
        let due: Vec<_> =
            self.damaged.0.lock().values().filter(|it| it.tried_at.elapsed() >= TRIED_EVERY).cloned().collect();
        for Damage { file, block, .. } in due {
            let trial = async {
                let size = self.parts.storage.objects.head(&file.path).await?.size;
                table::try_block(self, File { size, ..file.clone() }, block).await
            };
            if trial.await.err().is_none_or(|error| error.is_outdated_listing()) {
                self.damaged.0.lock().remove(&file.path);
                self.listings.forget_all();
            }
        }
    }
}
