//! A workspace.

use std::collections::BTreeMap;

use recadero_core::ids::{EndpointId, EventId};
use recadero_core::routing::route::{Routing, next_routing_version};
use recadero_core::store::records::Workspace;

use super::endpoint::EndpointState;
use super::error_quota::ErrorQuota;
use super::seen_ids::SeenIds;

/// The routing version of a workspace that never had a plan or an endpoint.
const ROUTING_VERSION_FIRST: u64 = 1;

/// The data of a workspace.
///
/// The routing version, the generation of the tokens and the event ids that were seen outlive the workspace. A router may
/// still have the old routing, and someone an old token.
pub struct WorkspaceState {
    /// What was set with `put_workspace`.
    pub record: Option<Workspace>,
    /// Whether it was deleted, and has had no record and no endpoint since.
    pub is_deleted: bool,
    /// Whether it had recipients of notices when it last lost an endpoint.
    pub is_kept_for_recipients: bool,
    pub routing_version: u64,
    pub token_generation: u64,
    pub endpoints: BTreeMap<EndpointId, EndpointState>,
    /// The ids of the endpoints, in the order of their creation.
    pub creation_order: Vec<EndpointId>,
    /// The endpoints that have an external id, by that id.
    pub external_ids: BTreeMap<String, EndpointId>,
    pub seen_ids: SeenIds,
    /// Events whose final part is missing, with the endpoint at which their last part ends.
    pub partial_events: BTreeMap<EventId, EndpointId>,
    /// The quota that all endpoints share, if that is its scope.
    pub error_quota: ErrorQuota,
}

impl Default for WorkspaceState {
    fn default() -> Self {
        Self {
            record: None,
            is_deleted: false,
            is_kept_for_recipients: false,
            routing_version: ROUTING_VERSION_FIRST,
            token_generation: 0,
            endpoints: BTreeMap::new(),
            creation_order: Vec::new(),
            external_ids: BTreeMap::new(),
            seen_ids: SeenIds::default(),
            partial_events: BTreeMap::new(),
            error_quota: ErrorQuota::default(),
        }
    }
}

impl WorkspaceState {
    pub fn plan(&self) -> Option<&str> {
        self.record.as_ref().map(|record| record.plan.as_str())
    }

    /// Whether the workspace was set, has endpoints, or has outlasted them.
    pub fn exists(&self) -> bool {
        self.record.is_some() || !self.endpoints.is_empty() || self.is_kept_for_recipients
    }

    /// Whether the data is that of a workspace that was never used, so it need not be stored.
    pub fn is_unused(&self) -> bool {
        let is_initial = self.routing_version == ROUTING_VERSION_FIRST && self.token_generation == 0;
        is_initial && !self.exists() && self.seen_ids.is_empty()
    }

    /// The endpoints in the order of their creation.
    pub fn endpoints_by_creation(&self) -> impl Iterator<Item = &EndpointState> {
        self.creation_order.iter().filter_map(|id| self.endpoints.get(id))
    }

    pub fn routing(&self) -> Routing {
        Routing {
            version: self.routing_version,
            plan: self.plan().map(str::to_owned),
            routes: self.endpoints_by_creation().map(EndpointState::route).collect(),
        }
    }

    /// Records that the routing has changed.
    pub fn raise_routing_version(&mut self, now_ms: u64) {
        self.routing_version = next_routing_version(self.routing_version, now_ms);
    }

    /// Revokes all tokens. The new generation is also higher than one that the store may have lost.
    pub fn raise_token_generation(&mut self, now_ms: u64) -> u64 {
        self.token_generation = now_ms.max(self.token_generation + 1);
        self.token_generation
    }
}
