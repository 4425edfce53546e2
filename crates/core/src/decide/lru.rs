//! A bounded map that evicts the entry that was used least recently, so a cache keeps what is in use.

use std::borrow::Borrow;
use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

/// A map with a maximum number of entries. Reading or writing an entry counts as a use.
pub struct Lru<K, V> {
    entries_max: usize,
    /// Each value with the number of its last use.
    entries: HashMap<K, (u64, V)>,
    by_use: BTreeMap<u64, K>,
    last_use: u64,
}

impl<K: Clone + Eq + Hash, V> Lru<K, V> {
    /// Creates an empty map.
    pub fn new(entries_max: usize) -> Self {
        Self { entries_max, entries: HashMap::new(), by_use: BTreeMap::new(), last_use: 0 }
    }

    /// The value of a key.
    pub fn get<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (used, value) = self.entries.get_mut(key)?;
        if *used != self.last_use
            && let Some(key) = self.by_use.remove(used)
        {
            self.last_use += 1;
            *used = self.last_use;
            self.by_use.insert(*used, key);
        }
        Some(value)
    }

    /// Sets the value of a key. If the map is full, a new key replaces the one that was used least recently.
    pub fn insert(&mut self, key: K, value: V) {
        self.last_use += 1;
        self.by_use.insert(self.last_use, key.clone());
        if let Some((used, _)) = self.entries.insert(key, (self.last_use, value)) {
            self.by_use.remove(&used);
        } else if self.entries.len() > self.entries_max
            && let Some((_, unused)) = self.by_use.pop_first()
        {
            self.entries.remove(&unused);
        }
    }

    /// Removes a key.
    pub fn remove<Q: Eq + Hash + ?Sized>(&mut self, key: &Q)
    where
        K: Borrow<Q>,
    {
        if let Some((used, _)) = self.entries.remove(key) {
            self.by_use.remove(&used);
        }
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_map_evicts_the_entry_that_was_used_least_recently() {
        let mut map = Lru::new(3);
        for key in ["read", "written", "unused"] {
            map.insert(key, 0);
        }
        map.get("read");
        map.insert("written", 1);
        map.insert("new", 2);
        let values = ["read", "written", "unused", "new"].map(|key| map.get(key).copied());
        assert_eq!(values, [Some(0), Some(1), None, Some(2)]);
        map.remove("new");
        assert_eq!((map.len(), map.by_use.len()), (2, 2));
    }
}
