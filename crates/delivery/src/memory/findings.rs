//! What maintenance has found in a partition, round by round.

use std::collections::BTreeMap;

use recadero_core::decide::ids::WorkspaceId;
use recadero_core::decide::memory_pressure::EvictionCandidate;
use recadero_core::decide::memory_pressure::report::MemoryReport;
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
    /// The inactive endpoints of the workspaces that the report lists as evictable.
    inactive: Vec<Inactive>,
}

/// An endpoint whose events can be evicted.
#[derive(Clone)]
pub struct Inactive {
    pub candidate: EvictionCandidate,
    /// The memory that this frees.
    pub memory: u64,
}

impl Findings {
    pub fn report(&self) -> Option<&MemoryReport> {
        self.complete.as_ref().map(|round| &round.report)
    }

    pub fn begin_round(&mut self, is_under_pressure: bool) {
        let report = MemoryReport { is_under_pressure, ..MemoryReport::default() };
        self.current = Some(Round { report, inactive: Vec::new() });
    }

    pub fn add(&mut self, step: &MaintenanceStep) {
        let Some(Round { report, inactive }) = &mut self.current else { return };
        report.footprint.ids += step.ids_bytes;
        report.add(&step.memory);
        let evictable = step.memory.iter().filter(|it| it.footprint.evictable > 0);
        let evictable: BTreeMap<_, _> =
            evictable.map(|it| ((&it.workspace, &it.endpoint), it.footprint.evictable)).collect();
        inactive.extend(step.eviction_candidates.iter().filter_map(|candidate| {
            let memory = *evictable.get(&(&candidate.workspace, &candidate.endpoint))?;
            Some(Inactive { candidate: candidate.clone(), memory })
        }));
        inactive.retain(|it| report.evictable.iter().any(|(listed, _)| *listed == it.candidate.workspace));
    }

    /// Returns whether the report has changed.
    pub fn end_round(&mut self) -> bool {
        let Some(round) = self.current.take() else { return false };
        // A partition without a report counts as empty.
        let has_changed = self.report().unwrap_or(&MemoryReport::default()) != &round.report;
        self.complete = Some(round);
        has_changed
    }

    /// Returns the inactive endpoints of a workspace for an eviction. After it, the partition has to be measured again:
    /// what an event frees depends on who else has its body.
    pub fn take_inactive(&mut self, workspace: &WorkspaceId) -> Vec<Inactive> {
        for round in [&mut self.complete, &mut self.current].into_iter().flatten() {
            round.report.is_under_pressure = false;
        }
        let Some(round) = &mut self.complete else { return Vec::new() };
        round.inactive.extract_if(.., |it| it.candidate.workspace == *workspace).collect()
    }
}
