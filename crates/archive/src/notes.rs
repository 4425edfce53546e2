//! Erasures and gaps. They are about the records of other files too, so a file with notes has a small second one beside it,
//! with only those. Readers take that copy, and the file itself if the copy is missing or damaged.
//!
//! Losing an erasure would expose erased data. If both copies are damaged, reads hide everything that may have been
//! erased, but merges do not delete it.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::{Arc, Weak};

use futures_util::{StreamExt, TryStreamExt, stream};
use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::process::clock::HOUR_MS;
use recadero_core::store::journal::{Erasure, Gap, JournalStatus, POSITIONS_PER_MS};

use crate::Archive;
use crate::coverage::Coverage;
use crate::entries::{Key, Kind};
use crate::error::{Error, Result};
use crate::files::{File, Label};
use crate::privacy::Privacy;
use crate::table::{Bounds, Entry, OPENED_AT_ONCE, Scan, Writer};

/// The number of workspaces whose erasures are kept in memory, and for how long. Reading them anew drops the expired ones.
const KNOWN_WORKSPACES_MAX: NonZeroUsize = NonZeroUsize::new(128).expect("it is not 0");
const KNOWN_FOR_MS: u64 = HOUR_MS;

/// Writes a file, and the copy of its notes.
pub struct FileWriter<'a> {
    file: Writer<'a>,
    copy: Option<Writer<'a>>,
}

impl<'a> FileWriter<'a> {
    pub fn new(archive: &'a Archive, partition: Partition, label: Label) -> Result<Self> {
        let folder = archive.folder(partition);
        let writer = |name: String| Writer::new(archive, format!("{folder}/{name}").into(), label.clone());
        let copy = if label.has_notes { Some(writer(label.name_of_copy())?) } else { None };
        Ok(Self { file: writer(label.name())?, copy })
    }

    pub async fn push(&mut self, entry: Entry) -> Result<()> {
        if let Some(copy) = &mut self.copy
            && matches!(Kind::of(&entry.key), Kind::Erasure | Kind::Gap | Kind::Hole)
        {
            copy.push(entry.clone()).await?;
        }
        self.file.push(entry).await
    }

    pub async fn finish(self) -> Result<()> {
        for writer in [self.file].into_iter().chain(self.copy) {
            writer.finish().await?;
        }
        Ok(())
    }

    pub async fn abort(self) {
        for writer in [self.file].into_iter().chain(self.copy) {
            writer.abort().await;
        }
    }
}

/// The erasures of the workspaces that were read last. Each has a later time than the one before, so only new ones are read.
pub struct KnownErasures(Mutex<LruCache<WorkspaceId, Known>>);

impl Default for KnownErasures {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(KNOWN_WORKSPACES_MAX)))
    }
}

#[derive(Clone, Default)]
struct Known {
    privacy: Privacy,
    /// The time of the last erasure in it.
    erased_ms: u64,
    /// When the first one was read.
    began_ms: u64,
    /// The last listing whose notes were read.
    files: Option<Weak<[File]>>,
}

impl Archive {
    /// The rules that follow from a workspace's erasures, and the periods whose notes cannot be read. `since_ms` is the time of
    /// the oldest entry that they will be applied to; earlier erasures cover nothing then.
    pub(crate) async fn erasures(
        &self,
        workspace: &WorkspaceId,
        mut erasures: Vec<Erasure>,
        (status, files, coverage): (&JournalStatus, &Arc<[File]>, &Coverage),
        since_ms: u64,
    ) -> Result<(Privacy, Vec<Gap>)> {
        let is_current =
            |it: &&Known| it.began_ms > status.writes_lost_ms && status.now_ms.abs_diff(it.began_ms) < KNOWN_FOR_MS;
        let known = self.known_erasures.0.lock().get(workspace).filter(is_current).cloned();
        let mut known = known.unwrap_or(Known { began_ms: status.now_ms, ..Known::default() });
        let mut unreadable = Vec::from_iter(coverage.lost_notes.iter().map(|hole| hole.period));
        let listing = Arc::downgrade(files);
        if !known.files.replace(listing.clone()).is_some_and(|earlier| earlier.ptr_eq(&listing)) {
            let after_ms = known.erased_ms.max(since_ms.saturating_sub(1));
            let bounds = Bounds { keys: Key::erasures(workspace).above(after_ms), period: after_ms + 1..u64::MAX };
            for entry in self.read_notes(files, &bounds, &mut unreadable).await? {
                erasures.push(entry.erasure()?);
            }
        }
        erasures.retain(|erasure| erasure.at_ms > known.erased_ms);
        known.erased_ms = erasures.iter().map(|erasure| erasure.at_ms).fold(known.erased_ms, u64::max);
        known.privacy = known.privacy.with(erasures);
        if since_ms == 0 && unreadable.is_empty() {
            self.known_erasures.0.lock().put(workspace.clone(), known.clone());
        }
        Ok((known.privacy, unreadable))
    }

    /// The recorded gaps of a period, and the periods whose notes cannot be read. With a workspace, only those that may concern it.
    pub(crate) async fn stored_gaps(
        &self,
        (status, files): (&JournalStatus, &[File]),
        period: &Range<u64>,
        workspace: Option<&WorkspaceId>,
    ) -> Result<Vec<Gap>> {
        let bounds = Bounds { keys: Key::gaps().range(), period: period.start..u64::MAX };
        let mut versions = Vec::new();
        let mut unreadable = Vec::new();
        for entry in self.read_notes(files, &bounds, &mut unreadable).await? {
            versions.push(entry.gap()?);
        }
        versions.extend(status.last_gap.map(|gap| (gap, status.gap_of.clone())));
        let concerns = |only: &Option<WorkspaceId>| only.is_none() || workspace.is_none() || only.as_ref() == workspace;
        let recorded = longest_versions(versions).filter(|(_, only)| concerns(only)).map(|(gap, _)| gap);
        Ok(recorded.chain(unreadable).filter(|gap| gap.touches(period)).collect())
    }

    /// The notes within the bounds, in order. The periods of files in which they cannot be read are added to `unreadable`.
    async fn read_notes(&self, files: &[File], bounds: &Bounds, unreadable: &mut Vec<Gap>) -> Result<Vec<Entry>> {
        let mut reads = Vec::new();
        for file in files {
            if file.label.has_notes && file.label.touches(&bounds.period) {
                reads.push(async move { self.notes_of(file, bounds).await.map(|notes| (file, notes)) });
            }
        }
        let mut entries = Vec::new();
        for (file, notes) in stream::iter(reads).buffered(OPENED_AT_ONCE).try_collect::<Vec<_>>().await? {
            match notes {
                Some(notes) => entries.extend(notes),
                None => {
                    // A gap is stored in the file that follows it.
                    let since_ms = file.label.oldest_ms.min(file.label.positions.start() / POSITIONS_PER_MS);
                    unreadable.push(Gap { since_ms, until_ms: file.label.newest_ms, records: 0 });
                }
            }
        }
        entries.sort_by(|one, other| one.key.cmp(&other.key));
        Ok(entries)
    }

    async fn notes_of(&self, file: &File, bounds: &Bounds) -> Result<Option<Vec<Entry>>> {
        for source in file.copy().into_iter().chain([file.clone()]) {
            let read = async {
                let mut scan = Scan::open(self, vec![source], bounds.clone(), None).await?;
                let mut entries = Vec::new();
                while let Some(entry) = scan.next().await? {
                    entries.push(entry);
                }
                Ok(entries)
            };
            match read.await {
                Err(Error::Unreadable { .. }) => {}
                result => return result.map(Some),
            }
        }
        Ok(None)
    }
}

/// A gap, and the only workspace that it concerns.
type GapOf = (Gap, Option<WorkspaceId>);

/// A gap that has grown is stored again with the same beginning. A restored store can then bring back a shorter version.
fn longest_versions(mut versions: Vec<GapOf>) -> impl Iterator<Item = GapOf> {
    versions.sort_by_key(|(gap, _)| gap.until_ms);
    let by_beginning: BTreeMap<u64, GapOf> =
        versions.into_iter().map(|(gap, only)| (gap.since_ms, (gap, only))).collect();
    by_beginning.into_values()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_version_of_a_gap_counts_and_among_equals_the_latest() {
        let gap = |since_ms, until_ms, records| (Gap { since_ms, until_ms, records }, None);
        let versions = vec![gap(1, 5, 0), gap(1, 9, 2), gap(20, 21, 0), gap(1, 9, 3), gap(1, 5, 0)];
        assert_eq!(Vec::from_iter(longest_versions(versions)), [gap(1, 9, 3), gap(20, 21, 0)]);
    }
}
