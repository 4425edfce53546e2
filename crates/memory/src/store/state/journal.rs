//! The journal of a partition.

use std::collections::{BTreeMap, VecDeque};

use recadero_core::ids::WorkspaceId;
use recadero_core::store::journal::{Erased, Erasure, Filed, Gap, Record};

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
    pub expired_ms: u64,
    pub filed: Filed,
    pub gap: Option<Gap>,
    pub last_gap: Option<Gap>,
    pub gap_of: Option<WorkspaceId>,
    pub earlier_gap: Option<Gap>,
    /// How often a workspace was cut.
    pub cuts: u64,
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

    /// Deletes the oldest records of a workspace until at most `bytes` are left. Returns their times.
    pub fn cut_workspace(&mut self, workspace: &WorkspaceId, bytes: u64) -> Vec<u64> {
        let mut lost = Vec::new();
        let records = Vec::from(std::mem::take(&mut self.records));
        for millisecond in records.chunk_by(|one, other| one.0 == other.0) {
            let is_cut = self.bytes > bytes;
            // The order of the records of one operation is not defined, so what is left must not depend on it.
            let is_shared = millisecond.iter().any(|(_, it)| it.workspace().is_some_and(|it| it != workspace));
            for (at_ms, record) in millisecond {
                if !is_cut || record.workspace() != Some(workspace) {
                    self.records.push_back((*at_ms, record.clone()));
                    continue;
                }
                lost.push(*at_ms);
                self.bytes -= record.size() as u64;
                if is_shared {
                    self.push(*at_ms, Record::Nothing);
                } else {
                    self.removed += 1;
                }
            }
        }
        self.cuts += u64::from(!lost.is_empty());
        lost
    }

    /// Adds lost records to the gap that waits. With a `workspace`, all are of that one.
    pub fn add_gap(&mut self, mut gap: Gap, workspace: Option<&WorkspaceId>) {
        if workspace != self.gap_of.as_ref() {
            self.gap_of = if self.gap.is_some() { None } else { workspace.cloned() };
            if self.gap_of.is_some() {
                self.earlier_gap = self.last_gap;
            }
        }
        if let Some(known) = self.gap {
            gap.since_ms = gap.since_ms.min(known.since_ms);
            gap.until_ms = gap.until_ms.max(known.until_ms);
            gap.records += known.records;
        }
        self.gap = Some(gap);
        self.last_gap = Some(gap);
    }

    pub fn mark_erased(&mut self, workspace: &WorkspaceId, subject: Erased, now_ms: u64) {
        let erased_ms = self.erased_ms.entry(workspace.clone()).or_default();
        *erased_ms = now_ms.max(*erased_ms + 1);
        self.erasures.push((workspace.clone(), Erasure { at_ms: *erased_ms, subject }));
    }

    pub fn erasures_of(&self, workspace: &WorkspaceId) -> Vec<Erasure> {
        self.erasures.iter().filter(|(owner, _)| owner == workspace).map(|(_, erasure)| erasure.clone()).collect()
    }
}
