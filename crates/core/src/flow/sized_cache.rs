//! A cache that is bounded by the memory of its entries, which may differ a thousandfold.
//!
//! A router keeps 64 MiB of routings per queue, which covers about 60,000 workspaces. A deliverer keeps 128 MiB of
//! endpoints' configurations. A miss costs an extra read from the store. Each call to the store names the version that
//! it has, so an outdated entry is replaced, never used.
//!
//! Rejected: a bound on the number of entries. It would be too low for many small customers, or too high for a few with
//! long conditions.

use std::hash::Hash;

use lru::LruCache;

/// When it is full, the entries that were used least recently are evicted. The newest one always stays.
pub struct SizedCache<K: Hash + Eq, V> {
    entries: LruCache<K, (V, usize)>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Hash + Eq, V> SizedCache<K, V> {
    /// An empty cache.
    pub fn new(bytes_max: usize) -> Self {
        Self { entries: LruCache::unbounded(), bytes: 0, bytes_max }
    }

    /// The memory that its entries take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns an entry, which counts as used.
    pub fn get(&mut self, key: &K) -> Option<&V> {
        self.entries.get(key).map(|(value, _)| value)
    }

    /// Adds or replaces an entry that takes about this much memory.
    pub fn put(&mut self, key: K, value: V, bytes: usize) {
        self.bytes += bytes;
        if let Some((_, replaced)) = self.entries.put(key, (value, bytes)) {
            self.bytes -= replaced;
        }
        while self.bytes > self.bytes_max
            && self.entries.len() > 1
            && let Some((_, (_, evicted))) = self.entries.pop_lru()
        {
            self.bytes -= evicted;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_entry_replaces_several_small_ones_that_were_not_used() {
        let mut cache = SizedCache::new(100);
        for key in [1, 2, 3, 4, 4, 4] {
            cache.put(key, (), 25);
        }
        cache.get(&1);
        cache.put(5, (), 50);
        assert_eq!([1, 2, 3, 4, 5].map(|key| cache.get(&key).is_some()), [true, false, false, true, true]);
        cache.put(6, (), 1_000);
        assert_eq!([5, 6].map(|key| cache.get(&key).is_some()), [false, true]);
    }
}
