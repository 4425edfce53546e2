//! Decides whether the version of a cached configuration identifies it.
//!
//! The store reports only the version of an endpoint's configuration, and omits the configuration if the deliverer has that
//! version. But a young endpoint can be deleted and created again with the same id, and its versions then start again.
//! A cached configuration is therefore used only if the store has sent one of the same creation:
//!
//! - when the endpoint was too old for its id to be used again, or
//! - under the routing version of the append that has leased the lane. Deleting an endpoint changes that version.
//!
//! Rejected: reading the configuration for each lease. It would cost every pre-lease a claim.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::decide::ids::{EndpointId, WorkspaceId};
use crate::decide::lru::Lru;
use crate::store::append::Append;
use crate::store::records::Config;
use crate::webhook::ID_REUSE_MAX;

/// The maximum number of endpoints: as many as can be prepared.
const ENDPOINTS_MAX: usize = 40_000;

/// Allows for clocks that differ between processes, and for slow requests.
const ID_REUSE_MARGIN: Duration = Duration::from_secs(4 * 60);

/// The endpoints whose cached configuration can be compared by its version.
pub struct KnownConfigs(Lru<EndpointId, Confirmation>);

struct Confirmation {
    creation: (u64, u64),
    /// The routing version for which it holds. `None` if it holds for all.
    routing_version: Option<u64>,
}

/// The routing versions with which the events of an append were routed. Cheap to clone.
#[derive(Clone, Default)]
pub struct RoutingVersions(Arc<BTreeMap<WorkspaceId, Option<u64>>>);

impl Default for KnownConfigs {
    fn default() -> Self {
        Self(Lru::new(ENDPOINTS_MAX))
    }
}

impl KnownConfigs {
    /// Whether the endpoint is still the one that `cached` belongs to. `routing_version` is the current one, if known.
    pub fn is_confirmed(&mut self, endpoint: &EndpointId, cached: &Config, routing_version: Option<u64>) -> bool {
        self.0.get(endpoint).is_some_and(|known| {
            known.creation == creation(cached)
                && (known.routing_version.is_none() || known.routing_version == routing_version)
        })
    }

    /// Records a configuration that the store has sent at the Unix time `now`. `routing_version` was current before the
    /// request for it.
    pub fn confirm(&mut self, endpoint: &EndpointId, config: &Config, routing_version: Option<u64>, now: Duration) {
        let is_young = now < Duration::from_millis(config.created_ms) + ID_REUSE_MAX + ID_REUSE_MARGIN;
        if !is_young || routing_version.is_some() {
            let routing_version = routing_version.filter(|_| is_young);
            self.0.insert(endpoint.clone(), Confirmation { creation: creation(config), routing_version });
        }
    }
}

/// The values that all versions of an endpoint share, and no other endpoint with the same id.
fn creation(config: &Config) -> (u64, u64) {
    (config.created_ms, config.contact_key)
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
    pub fn get(&self, workspace: &WorkspaceId) -> Option<u64> {
        *self.0.get(workspace)?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: Duration = ID_REUSE_MAX.saturating_add(ID_REUSE_MARGIN);

    #[test]
    fn a_young_endpoint_is_confirmed_for_one_routing_version() {
        let (mut known, id, config) = (KnownConfigs::default(), EndpointId::trusted("ep_a"), Config::for_tests());
        known.confirm(&id, &config, None, Duration::ZERO);
        assert!(!known.is_confirmed(&id, &config, None));
        known.confirm(&id, &config, Some(7), Duration::ZERO);
        let confirmed = [Some(7), Some(9), None].map(|version| known.is_confirmed(&id, &config, version));
        assert_eq!(confirmed, [true, false, false]);
    }

    #[test]
    fn an_old_endpoint_is_confirmed_for_good_but_not_its_predecessor() {
        let (mut known, id, config) = (KnownConfigs::default(), EndpointId::trusted("ep_a"), Config::for_tests());
        known.confirm(&id, &config, Some(7), OLD);
        assert!(known.is_confirmed(&id, &config, None) && known.is_confirmed(&id, &config, Some(9)));
        assert!(!known.is_confirmed(&id, &Config { contact_key: 1, ..config }, Some(7)));
    }
}
