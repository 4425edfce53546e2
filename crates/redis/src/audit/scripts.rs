//! The scripts of the audit log.

use bytes::Bytes;

use crate::queries::scripts::Page;
use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;
use crate::scripts::replies::Pairs;

declare_scripts! {
    RecordAudit = "record_audit" {
        id: String,
        /// As JSON.
        entry: Bytes,
        /// Whether it is about a payload that was read.
        is_read: bool,
        /// Whether its notice also goes to the owner of the workspace.
        is_for_owner: bool,
    } -> ();

    /// Returns entries with their numbers, those next to the position first.
    AuditLog = "audit_log" {
        log: Key,
        page: Page,
        age_max_ms: u64,
    } -> Pairs<String, u64>;
}
