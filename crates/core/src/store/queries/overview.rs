//! A summary of the whole store. It shows operators which of a hundred thousand endpoints need attention.

use std::collections::BTreeSet;

use crate::attempts::endpoint_status::EndpointStatus;
use crate::ids::{EndpointId, WorkspaceId};
use crate::store::PAGE_ROWS_MAX;

/// A summary of the whole store.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Overview {
    /// The number of events in all lanes.
    pub backlog_events: u64,
    /// The number of endpoints by status. A status without endpoints is missing.
    pub endpoints: Vec<(EndpointStatus, u64)>,
    /// Endpoints with the most events in their lanes first, as of their last maintenance.
    pub largest: Vec<(WorkspaceId, EndpointId)>,
    /// Endpoints with events in their lanes, those with the oldest event first, as of their last maintenance.
    pub oldest: Vec<(WorkspaceId, EndpointId)>,
    /// Whether a partition was [skipped](crate::store::damage).
    pub is_incomplete: bool,
}

/// All endpoints that may need a person. Their [reports](crate::report) say which do.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Attention {
    /// The disabled endpoints, each with the time at which it was disabled, in Unix milliseconds.
    pub disabled: Vec<(u64, (WorkspaceId, EndpointId))>,
    /// The endpoints with a suspect lane that is due, and those that [are troubled](crate::store::records::Endpoint::is_troubled).
    /// One that has recovered stays until its next maintenance, and one that only a limit has troubled is missing until then.
    pub troubled: BTreeSet<(WorkspaceId, EndpointId)>,
}

impl Overview {
    /// Sorts endpoints by their ranks and returns the first `limit`, each only once.
    pub fn first<P: Ord>(
        mut ranked: Vec<(P, (WorkspaceId, EndpointId))>,
        limit: usize,
    ) -> Vec<(WorkspaceId, EndpointId)> {
        ranked.sort();
        let mut seen = BTreeSet::new();
        let endpoints = ranked.into_iter().map(|(_, endpoint)| endpoint);
        endpoints.filter(|endpoint| seen.insert(endpoint.clone())).take(limit.min(PAGE_ROWS_MAX)).collect()
    }
}
