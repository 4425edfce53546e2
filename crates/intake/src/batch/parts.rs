//! Divides an event for many lanes into parts, so events of other workspaces can be appended in between.
//!
//! Parts follow the order of the endpoints' ids, which stays the same when endpoints are created or deleted. Only the store
//! knows for certain which parts it has. If the router is wrong, the store ignores the part and says where to continue.
//!
//! An event for more than 128 lanes has parts of 64. After a crash, no lane may get it twice, so the store remembers
//! the last endpoint to which it was appended. If the event is rejected halfway, the remaining endpoints get it when an
//! operator runs `recadero rejected replay`.
//!
//! Finding the lanes takes steps too, because some conditions need seconds for a large event.
//!
//! Rejected: remembering an id for each part. A new endpoint changes which lanes belong to which part.

use std::time::Duration;

use recadero_core::events::event::Event;
use recadero_core::ids::{EndpointId, LaneId};
use recadero_core::routing::route::RoutingTable;
use recadero_core::settings::policy::Plans;
use recadero_core::store::append::{Append, Part};
use tokio::time::Instant;

/// How long a workspace's events are routed before others get a turn. An endpoint's conditions are not interrupted.
pub(super) const ROUTING_STEP: Duration = Duration::from_millis(50);

/// The lanes of an event, and how many of them have it.
#[derive(Default)]
pub(super) struct Parts {
    /// The version of the routing that determined `lanes`, or 0.
    routing_version: u64,
    /// The number of subscribed endpoints that are decided, and whether others are left.
    decided: usize,
    has_undecided: bool,
    /// In the order of their endpoints.
    lanes: Vec<LaneId>,
    /// For each subscribed endpoint that has a condition for the event, whether the event fulfils it.
    pub(super) verdicts: Vec<(EndpointId, bool)>,
    /// The endpoint at which the last stored part ends.
    pub(super) stored_until: Option<EndpointId>,
}

impl Parts {
    /// Takes one step to determine the lanes, unless they are those of this routing already. Returns whether all are known.
    pub(super) fn route(&mut self, event: &Event, routing: &RoutingTable, plans: &Plans) -> bool {
        if self.routing_version != routing.version() {
            self.routing_version = routing.version();
            self.lanes.clear();
            self.decided = 0;
        } else if !self.has_undecided {
            return true;
        }
        let began_at = Instant::now();
        let mut until = None;
        let mut decisions = routing.decisions(event, plans, self.decided);
        for route in decisions.by_ref() {
            self.lanes.extend(route.map(|route| route.lane(&event.workspace, event.contact)));
            self.decided += 1;
            let now = Instant::now();
            // The first decision of a step parses the event. The others get at least as much time.
            if now >= *until.get_or_insert_with(|| now + ROUTING_STEP.max(now - began_at)) {
                break;
            }
        }
        self.has_undecided = decisions.len() > 0;
        if self.has_undecided {
            return false;
        }
        self.lanes.sort_unstable_by(|a, b| a.endpoint.cmp(&b.endpoint));
        let has_lane = |endpoint| self.lanes.binary_search_by_key(&endpoint, |lane| &lane.endpoint).is_ok();
        let endpoints = routing.with_condition(&event.event_type, plans);
        self.verdicts = endpoints.map(|endpoint| (endpoint.clone(), has_lane(endpoint))).collect();
        true
    }

    /// Frees the memory of the lanes if more than so many endpoints were decided. The next step then starts again.
    pub(super) fn forget_lanes_beyond(&mut self, endpoints_max: usize) {
        if self.decided > endpoints_max {
            *self = Self { stored_until: self.stored_until.take(), ..Self::default() };
        }
    }

    /// The number of lanes in all parts.
    pub(super) fn lane_count(&self) -> usize {
        self.lanes.len()
    }

    /// The next part. It is the whole event if that has at most `whole_lanes_max` lanes. Otherwise it has half as many.
    pub(super) fn next(&self, event: &Event, whole_lanes_max: usize) -> Append {
        let after = self.stored_until.clone();
        let rest = &self.lanes[self.lanes.partition_point(|lane| Some(&lane.endpoint) <= after.as_ref())..];
        let count = if self.lanes.len() > whole_lanes_max { whole_lanes_max.div_ceil(2) } else { rest.len() };
        let (lanes, later) = rest.split_at(count.min(rest.len()));
        let until = lanes.last().filter(|_| !later.is_empty()).map(|lane| lane.endpoint.clone());
        Append::of_part(event, self.routing_version, lanes.to_vec(), Part { after, until })
    }
}
