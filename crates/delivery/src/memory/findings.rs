//! What maintenance has found in a partition, round by round.

use std::collections::BTreeMap;

use recadero_core::ids::WorkspaceId;
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::report::{EndpointMemory, MemoryReport};
use recadero_core::store::maintenance::MaintenanceStep;

#[derive(Default)]
pub struct Findings {
    /// The last complete round.
    complete: Option<Round>,
    /// The round in progress, unless this process has not seen its beginning.
    current: Option<Round>,
}

#[derive(Default)]
struct Round {
    report: MemoryReport,
    /// The endpoints that can lose events, of the workspaces that the report lists for that.
    backlogs: Vec<Backlog>,
}

/// An endpoint whose events can be evicted.
#[derive(Clone)]
pub struct Backlog {
    pub candidate: EvictionCandidate,
    /// The memory that this frees.
    pub memory: u64,
    /// Otherwise it is inactive.
    pub is_behind: bool,
    pub may_send: bool,
}

impl Findings {
    pub fn report(&self) -> Option<&MemoryReport> {
        self.complete.as_ref().map(|round| &round.report)
    }

    pub fn begin_round(&mut self, is_under_pressure: bool) {
        let report = MemoryReport { is_under_pressure, ..MemoryReport::default() };
        self.current = Some(Round { report, backlogs: Vec::new() });
    }

    /// Adds a step. `endpoints` takes the place of its [`MaintenanceStep::memory`].
    pub fn add(&mut self, step: &MaintenanceStep, endpoints: &[EndpointMemory]) {
        let Some(Round { report, backlogs }) = &mut self.current else { return };
        report.footprint.ids += step.ids_bytes;
        report.served_workspaces += step.served_workspaces.len() as u64;
        report.add(endpoints);
        let by_id: BTreeMap<_, _> = endpoints.iter().map(|it| ((&it.workspace, &it.endpoint), it)).collect();
        backlogs.extend(step.eviction_candidates.iter().filter_map(|candidate| {
            let EndpointMemory { footprint, may_send, .. } = by_id.get(&(&candidate.workspace, &candidate.endpoint))?;
            let memory = footprint.evictable + footprint.behind;
            Some(Backlog { candidate: candidate.clone(), memory, is_behind: footprint.behind > 0, may_send: *may_send })
        }));
        let listed = report.evictable.iter().chain(&report.behind);
        backlogs.retain(|it| it.memory > 0 && listed.clone().any(|(listed, _)| *listed == it.candidate.workspace));
    }

    /// Returns whether the report has changed.
    pub fn end_round(&mut self, drain_until_ms: u64) -> bool {
        let Some(mut round) = self.current.take() else { return false };
        round.report.drain_until_ms = drain_until_ms;
        // A partition without a report counts as empty.
        let has_changed = self.report().unwrap_or(&MemoryReport::default()) != &round.report;
        self.complete = Some(round);
        has_changed
    }

    /// The endpoints of a workspace that are behind.
    pub fn behind(&self, workspace: &WorkspaceId) -> Vec<EvictionCandidate> {
        let backlogs = self.complete.iter().flat_map(|round| &round.backlogs);
        let behind = backlogs.filter(|it| it.is_behind && it.candidate.workspace == *workspace);
        behind.map(|it| it.candidate.clone()).collect()
    }

    /// Returns the endpoints of a workspace for an eviction. After it, the partition has to be measured again: what an event
    /// frees depends on who else has its body.
    pub fn take_backlogs(&mut self, workspace: &WorkspaceId) -> Vec<Backlog> {
        for round in [&mut self.complete, &mut self.current].into_iter().flatten() {
            round.report.is_under_pressure = false;
        }
        let Some(round) = &mut self.complete else { return Vec::new() };
        round.backlogs.extract_if(.., |it| it.candidate.workspace == *workspace).collect()
    }
}
