//! The configurations of endpoints that the store need not send again with a lease.
//!
//! The version of a configuration does not identify it. An endpoint can be deleted and created again with the same id, and
//! a failover can lose a change whose version the next change gets. But every change gives the workspace's routing a
//! version that is never used again. A configuration is therefore known only for the routing version under which the
//! store sent it.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use recadero_core::flow::sized_cache::SizedCache;
use recadero_core::ids::{EndpointId, LaneId, WorkspaceId};
use recadero_core::store::append::Append;
use recadero_core::store::lease::CachedConfig;
use recadero_core::store::records::Config;

/// The maximum memory of the configurations. It has room for some 100,000 usual ones.
const BYTES_MAX: usize = 128 << 20;

/// The configuration of each endpoint, with the routing version for which it holds.
pub struct KnownConfigs(Mutex<Cache>);

type Cache = SizedCache<(WorkspaceId, EndpointId), CachedConfig>;

/// The routing versions with which the events of an append were routed. Cheap to clone.
#[derive(Clone)]
pub struct RoutingVersions(Arc<BTreeMap<WorkspaceId, Option<u64>>>);

impl Default for KnownConfigs {
    fn default() -> Self {
        Self(Mutex::new(SizedCache::new(BYTES_MAX)))
    }
}

impl KnownConfigs {
    /// The configuration of a lane's endpoint, if it was sent under the routing version of this append.
    pub fn get(&self, lane: &LaneId, routings: &RoutingVersions) -> Option<Arc<Config>> {
        let current = routings.get(&lane.workspace)?;
        let cached = self.latest(lane)?;
        (cached.routing_version == current).then_some(cached.config)
    }

    /// The configuration that the store has last sent for a lane's endpoint. Only the store knows whether it still holds.
    pub fn latest(&self, lane: &LaneId) -> Option<CachedConfig> {
        self.0.lock().get(&(lane.workspace.clone(), lane.endpoint.clone())).cloned()
    }

    /// Records a configuration that the store has sent with the reply to this append.
    pub fn insert(&self, lane: &LaneId, routings: &RoutingVersions, config: &Arc<Config>) {
        if let Some(routing_version) = routings.get(&lane.workspace) {
            self.put(lane, CachedConfig { routing_version, config: config.clone() });
        }
    }

    pub fn put(&self, lane: &LaneId, cached: CachedConfig) {
        let key = (lane.workspace.clone(), lane.endpoint.clone());
        let bytes = cached.config.memory_bytes();
        self.0.lock().put(key, cached, bytes);
    }
}

impl RoutingVersions {
    /// The versions in an append.
    pub fn of(items: &[Append]) -> Self {
        let mut versions = BTreeMap::new();
        for item in items {
            let version = versions.entry(item.workspace.clone()).or_insert(Some(item.routing_version));
            *version = version.filter(|version| *version == item.routing_version);
        }
        Self(Arc::new(versions))
    }

    /// The version that was current if the append has leased a lane of the workspace. `None` if its events had several.
    fn get(&self, workspace: &WorkspaceId) -> Option<u64> {
        *self.0.get(workspace)?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_is_known_for_one_routing_version() {
        let (known, lane) = (KnownConfigs::default(), LaneId::parse("acme/ep_a.1.0").unwrap());
        let routings = |version| RoutingVersions(Arc::new([(lane.workspace.clone(), Some(version))].into()));
        known.insert(&lane, &routings(7), &Arc::new(Config::for_tests()));
        assert_eq!([6, 7, 8].map(|version| known.get(&lane, &routings(version)).is_some()), [false, true, false]);
    }
}
