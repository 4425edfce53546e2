//! Reads the entries that belong to a page, which lie all over the files.
//!
//! One scan would wait for the storage once for each, and a scan for each would read the same blocks again and again. So
//! neighbours share a scan, and the scans run at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use futures_util::future::try_join_all;
use recadero_core::ids::{EndpointId, EventId};
use tokio::sync::Semaphore;

use super::View;
use super::walk::{FIRST_FILES, GROWTH};
use crate::entries::{Key, position_of};
use crate::error::Result;
use crate::files::{last_position, overlapping};
use crate::table::{Entry, OPENED_AT_ONCE};

/// Lookups without natural neighbours are divided into at most this many batches, of at least so many.
const BATCHES_MAX: usize = 8;
const BATCH_LOOKUPS_MIN: usize = 8;

/// The number of files in which an endpoint's newest rows are looked for first. It may have none in some of them.
const NEWEST_FILES: usize = 4;

/// Keys, and when their entries were recorded. The keys of two lookups are the same or apart.
#[derive(Clone)]
pub struct Lookup {
    pub keys: Range<Bytes>,
    pub period: Range<u64>,
}

/// The entries that lookups have found, by their keys.
pub type Found = BTreeMap<Bytes, Entry>;

pub fn in_batches(mut lookups: Vec<Lookup>) -> Vec<Vec<Lookup>> {
    lookups.sort_by(|one, other| one.keys.start.cmp(&other.keys.start));
    lookups.chunks(lookups.len().div_ceil(BATCHES_MAX).max(BATCH_LOOKUPS_MIN)).map(<[Lookup]>::to_vec).collect()
}

impl View<'_> {
    /// A view of the tail, the files that have these positions, and so many files behind each of those.
    pub fn near(&self, positions: &BTreeSet<u64>, further_files: usize) -> Self {
        let mut files = Vec::new();
        let mut end = 0;
        for (index, file) in self.files.iter().enumerate() {
            if positions
                .range(file.label.positions.start()..)
                .next()
                .is_some_and(|it| file.label.positions.contains(it))
            {
                end = index + 1 + further_files;
            }
            if index < end {
                files.push(file.clone());
            }
        }
        Self { files: files.into(), ..self.clone() }
    }

    /// Where the first file behind a position begins that a [`near`](Self::near) view lacks.
    pub fn first_left_out(&self, near: &Self, position: u64) -> Option<u64> {
        let is_behind = |start: &u64| *start > position;
        let mut kept = near.files.iter().map(|file| *file.label.positions.start()).filter(is_behind);
        let mut all = self.files.iter().map(|file| *file.label.positions.start()).filter(is_behind);
        all.find(|start| kept.next() != Some(*start))
    }

    /// A view of the tail, and of the files that may queue an earlier event.
    pub fn revisions(&self) -> Self {
        Self { files: self.files.iter().filter(|file| !file.label.is_plain).cloned().collect(), ..self.clone() }
    }

    /// No record after this time queues an earlier event.
    pub fn revised_ms(&self) -> u64 {
        self.revisions().files.iter().map(|file| file.label.newest_ms).fold(self.tail.revised_ms, u64::max)
    }

    /// The key of the latest event with an id. It opens the newest files first, and stops when no other can have a later one.
    pub async fn find_latest(&self, event: &EventId) -> Result<Option<Bytes>> {
        let mut older = self.files.to_vec();
        let mut count = FIRST_FILES;
        let mut latest: Option<Bytes> = None;
        loop {
            let files = older.split_off(older.len().saturating_sub(count));
            let mut ids = self.scan_files(files, Key::id(self.workspace, event, None).range(), 0..u64::MAX).await?;
            while let Some(id) = ids.next().await? {
                latest = latest.max(Some(id.target()));
            }
            if older.is_empty() || latest.as_ref().is_some_and(|key| position_of(key) >= last_position(&older)) {
                return Ok(latest);
            }
            count = count.saturating_mul(GROWTH);
        }
    }

    /// Views of the tail and of more and more of a period's newest files, but never of all. The other files have only lower
    /// numbers of the endpoint's attempts and events. There is no such view if the endpoint may have used a number twice.
    pub async fn newest_parts(&self, endpoint: &EndpointId, period: &Range<u64>) -> Result<Vec<Self>> {
        let mut groups = overlapping(&self.files);
        groups.retain(|group| group.iter().any(|file| file.label.touches(period)));
        let mut parts = Vec::new();
        if groups.len() <= NEWEST_FILES || self.status.writes_lost_ms >= self.kept_since_ms() {
            return Ok(parts);
        }
        let endpoint = self.archive.parts.store.endpoint(self.workspace, endpoint).await?;
        if endpoint.is_none_or(|endpoint| endpoint.config.has_restored_id) {
            return Ok(parts);
        }
        let mut count = NEWEST_FILES;
        while count < groups.len() {
            let first = groups.len() - count;
            // Files that were written after the tail was read can have later records than it, and cannot be left out.
            if last_position(groups[first - 1]) <= self.tail.start.position {
                parts.push(Self { files: groups[first..].concat().into(), ..self.clone() });
            }
            count *= GROWTH;
        }
        Ok(parts)
    }

    /// Finds all entries of the lookups. The caller applies the privacy.
    pub async fn look_up(&self, batches: Vec<Vec<Lookup>>) -> Result<Found> {
        self.look_up_some(batches, |_| true, usize::MAX).await
    }

    /// The same with the first `limit` wanted entries of each lookup.
    pub async fn look_up_some(
        &self,
        batches: Vec<Vec<Lookup>>,
        is_wanted: fn(&Entry) -> bool,
        limit: usize,
    ) -> Result<Found> {
        let mut by_files: BTreeMap<(usize, Vec<usize>), Vec<Lookup>> = BTreeMap::new();
        for (batch, lookups) in batches.into_iter().enumerate() {
            for lookup in lookups {
                let files = (0..self.files.len()).filter(|file| self.files[*file].label.touches(&lookup.period));
                by_files.entry((batch, files.collect())).or_default().push(lookup);
            }
        }
        let open_files = &Semaphore::new(OPENED_AT_ONCE);
        let mut scans = Vec::new();
        for ((_, files), lookups) in by_files {
            let permits = u32::try_from(files.len().min(OPENED_AT_ONCE)).expect("it is a small number");
            scans.push(async move {
                let _permits = open_files.acquire_many(permits).await.expect("the semaphore is never closed");
                Box::pin(self.scan_lookups(lookups, is_wanted, limit)).await
            });
        }
        Ok(try_join_all(scans).await?.into_iter().flatten().map(|entry| (entry.key.clone(), entry)).collect())
    }

    async fn scan_lookups(
        &self,
        mut lookups: Vec<Lookup>,
        is_wanted: fn(&Entry) -> bool,
        limit: usize,
    ) -> Result<Vec<Entry>> {
        lookups.sort_by(|one, other| one.keys.start.cmp(&other.keys.start));
        let mut found = Vec::new();
        let Some((first, last)) = lookups.first().zip(lookups.last()) else { return Ok(found) };
        let since_ms = lookups.iter().map(|lookup| lookup.period.start).fold(u64::MAX, u64::min);
        let until_ms = lookups.iter().map(|lookup| lookup.period.end).fold(0, u64::max);
        let mut scan = self.scan(first.keys.start.clone()..last.keys.end.clone(), since_ms..until_ms).await?;
        for Lookup { keys, .. } in &lookups {
            scan.seek(&keys.start);
            let earlier = found.len();
            while found.len() - earlier < limit
                && let Some(entry) = scan.next_if(|key| key < &keys.end[..]).await?
            {
                if is_wanted(&entry) {
                    // Otherwise it would keep its whole block in memory.
                    let key = Bytes::copy_from_slice(&entry.key);
                    found.push(Entry { key, at_ms: entry.at_ms, value: Bytes::copy_from_slice(&entry.value) });
                }
            }
        }
        Ok(found)
    }
}
