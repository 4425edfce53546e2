//! The event ids that a workspace has seen.

use std::collections::BTreeMap;

use recadero_core::ids::EventId;
use recadero_core::leases::clock_steps::CLOCK_TOLERANCE_MS;

/// The number of buckets in a dedupe window.
const BUCKETS_PER_WINDOW: u64 = 4;

/// The ids that were seen within the dedupe window, in buckets of time. An id is in the bucket in which it was last seen,
/// and possibly in earlier ones. It is forgotten with its last bucket.
#[derive(Default)]
pub struct SeenIds {
    /// With the digest of the first event of each id.
    buckets: BTreeMap<u64, BTreeMap<EventId, [u8; 4]>>,
}

impl SeenIds {
    /// Adds an id to the current bucket.
    pub fn insert(&mut self, id: &EventId, content: [u8; 4], now_ms: u64, window_ms: u64) {
        self.buckets.entry(bucket_at(now_ms, window_ms)).or_default().insert(id.clone(), content);
    }

    /// The digest of the event that has this id, if the id is known.
    pub fn content_of(&self, id: &EventId) -> Option<[u8; 4]> {
        self.buckets.values().find_map(|ids| ids.get(id).copied())
    }

    /// Keeps the current bucket and as many before it as the window has.
    pub fn expire(&mut self, now_ms: u64, window_ms: u64) {
        let oldest = bucket_at(now_ms, window_ms).saturating_sub(BUCKETS_PER_WINDOW);
        self.buckets.retain(|bucket, _| *bucket >= oldest);
    }

    /// Moves the ids of later buckets into the current one. There are such buckets after the clock has stepped back.
    pub fn merge_later_buckets(&mut self, now_ms: u64, window_ms: u64) {
        let later = self.buckets.split_off(&(bucket_at(now_ms + CLOCK_TOLERANCE_MS, window_ms) + 1));
        for ids in later.into_values() {
            self.buckets.entry(bucket_at(now_ms, window_ms)).or_default().extend(ids);
        }
    }

    /// The number of ids in all buckets.
    pub fn count(&self) -> u64 {
        self.buckets.values().map(|ids| ids.len() as u64).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.buckets.is_empty()
    }
}

fn bucket_at(now_ms: u64, window_ms: u64) -> u64 {
    now_ms / (window_ms / BUCKETS_PER_WINDOW).max(1)
}
