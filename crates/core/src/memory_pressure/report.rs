//! What the memory of the store is used for. Stores estimate all of these sizes, in bytes of their own memory.

use std::cmp::Reverse;
use std::iter::Sum;
use std::ops::Add;

use serde::{Deserialize, Serialize};

use super::history::HistoryKind;
use crate::ids::{EndpointId, Partition, WorkspaceId};

/// The number of workspaces in each list of a report.
pub const WORKSPACES_LISTED: usize = 5;

/// Memory by kind.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Footprint {
    /// Events in lanes.
    pub waiting: u64,
    /// Events in dropped lists.
    pub dropped: u64,
    /// Attempts logs, kept payloads and records of drops.
    pub history: u64,
    /// Event ids that were seen. They belong to a partition, and not to an endpoint.
    pub ids: u64,
    /// The part of `history` that cuts of deliveries can free.
    pub spare_deliveries: u64,
    /// The part of `history` that cuts of failures can free.
    pub spare_failures: u64,
    /// The part of `waiting` and `dropped` that can be evicted from inactive endpoints.
    pub evictable: u64,
    /// The part that can be evicted from endpoints that are [behind](super::behind), and not inactive.
    pub behind: u64,
}

impl Footprint {
    /// The kinds with their names, which label `recadero_store_memory_bytes`.
    pub fn kinds(&self) -> [(&'static str, u64); 4] {
        [("waiting", self.waiting), ("dropped", self.dropped), ("history", self.history), ("ids", self.ids)]
    }

    /// The memory of all kinds.
    pub fn total(&self) -> u64 {
        self.kinds().iter().map(|(_, bytes)| bytes).sum()
    }

    /// What cuts of one kind of history can free.
    pub fn spare(&self, kind: HistoryKind) -> u64 {
        match kind {
            HistoryKind::Deliveries => self.spare_deliveries,
            HistoryKind::Failures => self.spare_failures,
        }
    }
}

impl Add for Footprint {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            waiting: self.waiting + other.waiting,
            dropped: self.dropped + other.dropped,
            history: self.history + other.history,
            ids: self.ids + other.ids,
            spare_deliveries: self.spare_deliveries + other.spare_deliveries,
            spare_failures: self.spare_failures + other.spare_failures,
            evictable: self.evictable + other.evictable,
            behind: self.behind + other.behind,
        }
    }
}

impl Sum for Footprint {
    fn sum<I: Iterator<Item = Self>>(footprints: I) -> Self {
        footprints.fold(Self::default(), Add::add)
    }
}

/// The memory of an endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndpointMemory {
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    pub footprint: Footprint,
    /// Whether it is enabled, and its workspace has a plan with webhooks.
    pub may_send: bool,
}

/// What a round of maintenance has found in a partition.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct MemoryReport {
    /// The memory of the whole partition.
    pub footprint: Footprint,
    /// Whether the round began under memory pressure, and nothing was evicted since. Other reports may be minutes old, and
    /// justify no eviction.
    pub is_under_pressure: bool,
    /// The workspaces with the most memory, largest first.
    pub largest: Vec<(WorkspaceId, u64)>,
    /// The workspaces with the most memory that can be evicted from inactive endpoints, largest first.
    pub evictable: Vec<(WorkspaceId, u64)>,
    /// The same for endpoints that are behind. During the drain time, all enabled endpoints count as such.
    pub behind: Vec<(WorkspaceId, u64)>,
    /// The number of workspaces that get events: they have an endpoint, and a plan with webhooks.
    pub served_workspaces: u64,
    /// When the [drain time](super::drain_time) ends, in Unix milliseconds, or 0.
    pub drain_until_ms: u64,
}

impl MemoryReport {
    /// Adds endpoints. They must be all those of their workspaces, and those of one workspace must follow each other.
    pub fn add(&mut self, endpoints: &[EndpointMemory]) {
        for endpoints in endpoints.chunk_by(|a, b| a.workspace == b.workspace) {
            let sum: Footprint = endpoints.iter().map(|endpoint| endpoint.footprint).sum();
            self.footprint = self.footprint + sum;
            rank(&mut self.largest, &endpoints[0].workspace, sum.total());
            rank(&mut self.evictable, &endpoints[0].workspace, sum.evictable);
            rank(&mut self.behind, &endpoints[0].workspace, sum.behind);
        }
    }
}

/// Sets the size of a workspace in a list of the largest ones.
pub fn rank(list: &mut Vec<(WorkspaceId, u64)>, workspace: &WorkspaceId, bytes: u64) {
    list.retain(|(other, _)| other != workspace);
    if bytes > 0 {
        list.push((workspace.clone(), bytes));
        list.sort_by_key(|(_, bytes)| Reverse(*bytes));
        list.truncate(WORKSPACES_LISTED);
    }
}

/// A node of the store: a single server, or a primary of a Cluster.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct NodeMemory {
    /// The bytes that it uses, and its limit; 0 if there is none.
    pub usage: (u64, u64),
    /// Its partitions in order, each with the last report. One that never had a report has the default.
    pub partitions: Vec<(Partition, MemoryReport)>,
}

impl NodeMemory {
    /// Its first partition, which identifies it among the nodes.
    pub fn first_partition(&self) -> Partition {
        self.partitions.first().map_or(Partition(0), |(first, _)| *first)
    }

    /// The memory of all its partitions.
    pub fn footprint(&self) -> Footprint {
        self.partitions.iter().map(|(_, report)| report.footprint).sum()
    }

    /// The memory in use that no cut of history can free.
    pub fn firm_bytes(&self) -> u64 {
        let footprint = self.footprint();
        self.usage.0.saturating_sub(footprint.spare_deliveries + footprint.spare_failures)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_adds_up_the_endpoints_of_a_workspace_and_lists_the_largest() {
        let endpoint = |workspace: u64, history, evictable| EndpointMemory {
            workspace: WorkspaceId::trusted(format!("w{workspace}")),
            endpoint: EndpointId::trusted("ep_a"),
            footprint: Footprint { waiting: evictable, history, evictable, ..Footprint::default() },
            may_send: false,
        };
        let mut report = MemoryReport::default();
        report.add(&[endpoint(0, 4, 1), endpoint(0, 3, 2)]);
        report.add(&(1..=6).map(|workspace| endpoint(workspace, workspace, 0)).collect::<Vec<_>>());
        let text = |list: &[(WorkspaceId, u64)]| list.iter().map(|(id, bytes)| format!("{id}={bytes}")).collect();
        let [largest, evictable]: [Vec<_>; 2] = [text(&report.largest), text(&report.evictable)];
        assert_eq!(largest, ["w0=10", "w6=6", "w5=5", "w4=4", "w3=3"]);
        assert_eq!((evictable, report.footprint.total()), (vec!["w0=3".to_owned()], 31));
    }
}
