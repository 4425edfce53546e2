//! Records and returns entries of the audit log.

use async_trait::async_trait;
use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::audit::AuditEntry;
use recadero_core::store::audit::{AuditRow, AuditStore};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use super::MemoryStore;

#[async_trait]
impl AuditStore for MemoryStore {
    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) -> Result<()> {
        self.lock().change().1.record_audit(&log_of(workspace), entry.clone());
        Ok(())
    }

    async fn audit_log(&self, workspace: Option<&WorkspaceId>, seek: Seek<u64>, limit: usize) -> Result<Vec<AuditRow>> {
        let state = self.lock();
        let Some(log) = state.audit_logs.get(&log_of(workspace)) else { return Ok(Vec::new()) };
        let rows: Vec<&AuditRow> = log.rows(state.now_ms).collect();
        let rows = seek.select(rows.into_iter(), limit.min(PAGE_ROWS_MAX), |row, number| number.cmp(&row.number));
        Ok(rows.into_iter().cloned().collect())
    }
}

/// The log of entries that belong to no workspace has an empty name. No workspace has one.
fn log_of(workspace: Option<&WorkspaceId>) -> WorkspaceId {
    workspace.cloned().unwrap_or_else(|| WorkspaceId::trusted(""))
}
