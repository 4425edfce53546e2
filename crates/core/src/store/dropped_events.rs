//! Events that an operation dropped to enforce limits.

use crate::ids::{EndpointId, WorkspaceId};
use crate::observe::telemetry::TelemetryEvent;
use crate::reporting::notice::DropReason;

/// Events of one endpoint that were dropped for the same reason.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DroppedEvents {
    pub reason: DropReason,
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    pub count: u64,
}

impl DroppedEvents {
    /// Adds events to those of the same endpoint with the same reason.
    pub fn add_to(self, all: &mut Vec<Self>) {
        let key = |dropped: &Self| (dropped.reason, dropped.workspace.clone(), dropped.endpoint.clone());
        match all.iter_mut().find(|other| key(other) == key(&self)) {
            Some(known) => known.count += self.count,
            None => all.push(self),
        }
    }
}

impl<'a> From<&'a DroppedEvents> for TelemetryEvent<'a> {
    fn from(dropped: &'a DroppedEvents) -> Self {
        let DroppedEvents { reason, workspace, endpoint, count } = dropped;
        let (event_id, traceparent) = (None, None);
        Self::Dropped { reason: *reason, count: *count, workspace, endpoint: Some(endpoint), event_id, traceparent }
    }
}
