//! The journal of a partition.

use std::collections::{BTreeMap, VecDeque};

use recadero_core::ids::WorkspaceId;
use recadero_core::store::journal::{Erased, Erasure, Gap, Record};

/// A journal, with what waits beside it. The fields are those of `JournalPart` and `JournalStatus`.
#[derive(Default)]
pub struct Journal {
    pub records: VecDeque<(u64, Record)>,
    pub bytes: u64,
    /// The number of records that were trimmed or cut.
    pub removed: u64,
    pub position: u64,
    pub trims: u64,
    pub cleaned_ms: u64,
    pub gap: Option<Gap>,
    pub last_gap: Option<Gap>,
    pub erasures: Vec<(WorkspaceId, Erasure)>,
    /// The time of each workspace's last erasure.
    pub erased_ms: BTreeMap<WorkspaceId, u64>,
}

impl Journal {
    pub fn push(&mut self, now_ms: u64, record: Record) {
        self.bytes += record.size() as u64;
        self.records.push_back((now_ms, record));
    }

    pub fn pop(&mut self) -> Option<(u64, Record)> {
        let (at_ms, record) = self.records.pop_front()?;
        self.bytes -= record.size() as u64;
        self.removed += 1;
        Some((at_ms, record))
    }

    /// Records an erasure, and returns its time.
    pub fn mark_erased(&mut self, workspace: &WorkspaceId, subject: Erased, now_ms: u64) -> u64 {
        let erased_ms = self.erased_ms.entry(workspace.clone()).or_default();
        *erased_ms = now_ms.max(*erased_ms + 1);
        self.erasures.push((workspace.clone(), Erasure { at_ms: *erased_ms, subject }));
        *erased_ms
    }

    pub fn erasures_of(&self, workspace: &WorkspaceId) -> Vec<Erasure> {
        self.erasures.iter().filter(|(owner, _)| owner == workspace).map(|(_, erasure)| erasure.clone()).collect()
    }
}
