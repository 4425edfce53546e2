//! The audit log of a workspace.

use std::collections::VecDeque;

use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::reporting::audit::{AuditAction, AuditEntry};
use recadero_core::reporting::notice::Notice;
use recadero_core::store::audit::{AUDIT_AGE_MAX, AUDIT_ENTRIES_MAX, AUDIT_NUMBERS_PER_MS, AUDIT_READS_MAX, AuditRow};

use super::Operation;

/// The entries of a workspace, newest first.
#[derive(Default)]
pub struct AuditLog {
    rows: VecDeque<AuditRow>,
}

impl AuditLog {
    /// Adds an entry. Returns `false` if it is there already.
    fn push(&mut self, entry: AuditEntry, now_ms: u64) -> bool {
        if self.rows.iter().any(|row| row.entry == entry) {
            return false;
        }
        let number = (now_ms * AUDIT_NUMBERS_PER_MS).max(self.rows.front().map_or(0, |newest| newest.number + 1));
        let is_read = is_read(&entry);
        self.rows.push_front(AuditRow { number, entry });
        if is_read {
            self.limit_reads();
        }
        while self.rows.len() > AUDIT_ENTRIES_MAX || self.rows.back().is_some_and(|oldest| is_old(oldest, now_ms)) {
            self.rows.pop_back();
        }
        true
    }

    /// Deletes the oldest entry about a payload that was read, if there are too many of them.
    fn limit_reads(&mut self) {
        let mut reads = self.rows.iter().enumerate().filter(|(_, row)| is_read(&row.entry));
        if let Some((excess, _)) = reads.nth(AUDIT_READS_MAX) {
            self.rows.remove(excess);
        }
    }

    /// The entries that are not too old, newest first.
    pub fn rows(&self, now_ms: u64) -> impl Iterator<Item = &AuditRow> {
        self.rows.iter().take_while(move |row| !is_old(row, now_ms))
    }
}

fn is_read(entry: &AuditEntry) -> bool {
    entry.action == AuditAction::PayloadRead
}

fn is_old(row: &AuditRow, now_ms: u64) -> bool {
    row.at_ms() + millis(AUDIT_AGE_MAX) <= now_ms
}

impl Operation<'_> {
    /// Adds an entry to the log of a workspace, and a notice about it to the outbox.
    pub fn record_audit(&mut self, workspace: &WorkspaceId, entry: AuditEntry) {
        if !self.audit_logs.entry(workspace.clone()).or_default().push(entry.clone(), self.now_ms) {
            return;
        }
        let notice = Notice::of_audit(entry, workspace.clone(), self.now_ms);
        self.outbox(workspace).record_unless_full(&notice);
    }
}
