//! A cache of the routing of each workspace.
//!
//! Entries may be outdated. The store checks the routing version of every event and returns the current routing if it
//! differs. The cache therefore needs no invalidation, only a bound.

use std::sync::Arc;

use parking_lot::Mutex;
use recadero_core::events::event_types::EventTypes;
use recadero_core::flow::sized_cache::SizedCache;
use recadero_core::ids::WorkspaceId;
use recadero_core::routing::route::{Routing, RoutingTable};

/// The maximum memory of the cache. It has room for some 60,000 workspaces with two endpoints.
const BYTES_MAX: usize = 64 << 20;

/// About what a workspace, a route and a subscribed type take with their indexes, and a byte of a condition once it is parsed.
const WORKSPACE_BYTES: usize = 400;
const ROUTE_BYTES: usize = 150;
const TYPE_BYTES: usize = 150;
const CONDITION_BYTES: usize = 8;

pub(super) struct RoutingCache {
    tables: Mutex<SizedCache<WorkspaceId, Arc<RoutingTable>>>,
    types: Arc<EventTypes>,
}

impl RoutingCache {
    pub(super) fn new(types: Arc<EventTypes>) -> Self {
        Self { tables: Mutex::new(SizedCache::new(BYTES_MAX)), types }
    }

    /// Returns the cached routing, or one with version 0, which never matches the current version in the store.
    pub(super) fn get(&self, workspace: &WorkspaceId) -> Arc<RoutingTable> {
        self.tables.lock().get(workspace).cloned().unwrap_or_default()
    }

    pub(super) fn put(&self, workspace: WorkspaceId, routing: Routing) {
        let routes: usize = routing.routes.iter().map(|route| ROUTE_BYTES + TYPE_BYTES * route.events.len()).sum();
        let bytes = WORKSPACE_BYTES + routes + CONDITION_BYTES * routing.conditions_size();
        self.tables.lock().put(workspace, Arc::new(RoutingTable::new(routing, &self.types)), bytes);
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
        for n in 0..BYTES_MAX / WORKSPACE_BYTES {
            cache.put(named(n), Routing { version: 1, ..Routing::default() });
            assert_eq!(cache.get(&busy).version(), 9);
        }
        assert_eq!(cache.get(&named(1)).version(), 1);
        assert_eq!(cache.get(&named(0)).version(), 0, "evicted");
    }
}
