//! The audit log. See `audit/audit.lua`.

pub(crate) mod scripts;

use async_trait::async_trait;
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::reporting::audit::{AuditAction, AuditEntry};
use recadero_core::store::audit::{AUDIT_AGE_MAX, AuditRow, AuditStore};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use self::scripts::{AuditLog, RecordAudit};
use crate::RedisStore;
use crate::encoding::json::to_json;
use crate::queries::page_of;
use crate::scripts::arguments::Key;
use crate::scripts::replies::Pairs;

#[async_trait]
impl AuditStore for RedisStore {
    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) -> Result<()> {
        let workspace = log_of(workspace);
        let is_read = entry.action == AuditAction::PayloadRead;
        let is_for_owner = entry.action.is_for_owner();
        let record = RecordAudit { id: entry.id.clone(), entry: to_json(entry).into(), is_read, is_for_owner };
        let call = self.workspace_call(&workspace, &record);
        self.run_change(StoreOperation::RecordAudit, self.partition(&workspace), &call).await
    }

    async fn audit_log(&self, workspace: Option<&WorkspaceId>, seek: Seek<u64>, limit: usize) -> Result<Vec<AuditRow>> {
        let (workspace, limit) = (&log_of(workspace), limit.min(PAGE_ROWS_MAX));
        let read = |position| async move {
            let log = Key(self.keys.audit_log(self.partition(workspace), workspace));
            let call =
                self.call(&AuditLog { log, page: page_of(seek, position, limit), age_max_ms: millis(AUDIT_AGE_MAX) });
            let Pairs(entries) = self.timed(StoreOperation::AuditLog, self.connections.run(&call)).await?;
            let row =
                |(entry, number): (String, u64)| (number, parse_entry(&entry).map(|entry| AuditRow { number, entry }));
            Ok(entries.into_iter().map(row).collect())
        };
        let mut rows = self.known_page("audit", limit, read).await?;
        if seek.is_backward() {
            rows.reverse();
        }
        Ok(rows)
    }
}

pub(super) fn parse_entry(json: &str) -> Option<AuditEntry> {
    serde_json::from_str(json).ok()
}

/// The log of entries that belong to no workspace has an empty name. No workspace has one.
pub(crate) fn log_of(workspace: Option<&WorkspaceId>) -> WorkspaceId {
    workspace.cloned().unwrap_or_else(|| WorkspaceId::trusted(""))
}
