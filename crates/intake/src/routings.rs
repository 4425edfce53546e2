//! A cache of the routing of each workspace.
//!
//! Entries may be outdated. The store checks the routing version of every event and returns the current routing if it
//! differs. The cache therefore needs no invalidation, only a bound.

use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard};

use lru::LruCache;
use recadero_core::decide::event_types::EventTypes;
use recadero_core::decide::ids::WorkspaceId;
use recadero_core::decide::route::{Routing, RoutingTable};

/// Maximum number of workspaces. A new one then replaces the one that was used least recently.
const WORKSPACES_MAX: NonZeroUsize = NonZeroUsize::new(16_384).expect("it is not 0");

pub(super) struct RoutingCache {
    tables: Mutex<LruCache<WorkspaceId, Arc<RoutingTable>>>,
    types: Arc<EventTypes>,
}

impl RoutingCache {
    pub(super) fn new(types: Arc<EventTypes>) -> Self {
        Self { tables: Mutex::new(LruCache::sparse(WORKSPACES_MAX)), types }
    }

    /// Returns the cached routing, or one with version 0, which never matches the current version in the store.
    pub(super) fn get(&self, workspace: &WorkspaceId) -> Arc<RoutingTable> {
        self.lock().get(workspace).cloned().unwrap_or_default()
    }

    pub(super) fn put(&self, workspace: WorkspaceId, routing: Routing) {
        self.lock().put(workspace, Arc::new(RoutingTable::new(routing, &self.types)));
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<WorkspaceId, Arc<RoutingTable>>> {
        self.tables.lock().expect("nothing panics while it holds this lock")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_bounded_and_keeps_entries_in_use() {
        let cache = RoutingCache::new(Arc::new(EventTypes::new([])));
        let named = |n: usize| WorkspaceId::trusted(format!("w{n}"));
        let busy = WorkspaceId::trusted("busy");
        cache.put(busy.clone(), Routing { version: 9, ..Routing::default() });
        for n in 0..WORKSPACES_MAX.get() * 3 {
            cache.put(named(n), Routing { version: 1, ..Routing::default() });
            assert_eq!(cache.get(&busy).version(), 9);
        }
        assert_eq!(cache.lock().len(), WORKSPACES_MAX.get());
        assert_eq!(cache.get(&named(0)).version(), 0, "evicted");
    }
}
