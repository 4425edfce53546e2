//! The audit log. See `lua/include/audit.lua`.

use async_trait::async_trait;
use recadero_core::clock::millis;
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::audit::{AuditAction, AuditEntry};
use recadero_core::store::audit::{AUDIT_AGE_MAX, AuditRow, AuditStore};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use crate::connection::ScriptCall;
use crate::json::to_json;
use crate::queries::add_position;
use crate::reply::{array, corrupt, string};
use crate::{RedisStore, scripts};

#[async_trait]
impl AuditStore for RedisStore {
    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) -> Result<()> {
        let workspace = log_of(workspace);
        let mut frame = self.frame();
        frame.add_workspace(&workspace);
        let mut call = self.call(&scripts::RECORD_AUDIT, &frame.sorted());
        let is_read = entry.action == AuditAction::PayloadRead;
        call.arg(entry.id.clone()).arg(to_json(entry)).arg(u8::from(is_read).to_string());
        self.run_change(StoreOperation::RecordAudit, self.partition(&workspace), &call).await.map(drop)
    }

    async fn audit_log(&self, workspace: Option<&WorkspaceId>, seek: Seek<u64>, limit: usize) -> Result<Vec<AuditRow>> {
        let (workspace, limit) = (&log_of(workspace), limit.min(PAGE_ROWS_MAX));
        let read = |position| async move {
            let keys = vec![self.keys.audit_log(self.partition(workspace), workspace)];
            let mut call = ScriptCall { script: &scripts::AUDIT_LOG, keys, arguments: vec![self.now()] };
            add_position(&mut call, seek, position);
            call.arg(limit.to_string()).arg(millis(AUDIT_AGE_MAX).to_string());
            let reply = array(self.timed(StoreOperation::AuditLog, self.connections.run(&call)).await?)?;
            let mut reply = reply.into_iter();
            let mut rows = Vec::new();
            while let (Some(entry), Some(number)) = (reply.next(), reply.next()) {
                let number = string(number)?.parse().map_err(|_| corrupt("the number of an audit log's entry"))?;
                rows.push((number, parse_entry(&string(entry)?).map(|entry| AuditRow { number, entry })));
            }
            Ok(rows)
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
fn log_of(workspace: Option<&WorkspaceId>) -> WorkspaceId {
    workspace.cloned().unwrap_or_else(|| WorkspaceId::trusted(""))
}
