//! The audit log.
//!
//! Each workspace has a log. Entries that belong to no workspace have one of their own. A log outlives its workspace,
//! because it also says who deleted it.
//!
//! The store itself records that an endpoint was disabled or enabled automatically, in the same step. The API records what
//! people do, after it was done.

use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use super::seek::Seek;
use crate::ids::WorkspaceId;
use crate::reporting::audit::AuditEntry;

/// How long an entry is kept.
pub const AUDIT_AGE_MAX: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// The maximum number of entries of a workspace. Older ones are deleted.
pub const AUDIT_ENTRIES_MAX: usize = 10_000;

/// How many of these entries can be about payloads that were read. A reader can make any number of them, and must not
/// push out the entries about changes.
pub const AUDIT_READS_MAX: usize = 5_000;

/// An entry is numbered with its time in milliseconds, multiplied by this. If that number is taken, it gets the next one.
pub const AUDIT_NUMBERS_PER_MS: u64 = 1_000;

/// Records and returns entries of the audit log.
#[async_trait]
pub trait AuditStore: Send + Sync {
    /// Adds an entry to the log of a workspace, with the current time, and a notice about it to the outbox. A full outbox
    /// only counts the notice. Has no effect if the log has this entry already.
    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) -> Result<()>;

    /// Returns at most `limit` entries, newest first. Their positions are their numbers.
    async fn audit_log(&self, workspace: Option<&WorkspaceId>, seek: Seek<u64>, limit: usize) -> Result<Vec<AuditRow>>;
}

/// An entry as the log has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuditRow {
    /// The position in the log: the time in microseconds, or one more than that of the previous entry if that is higher.
    pub number: u64,
    pub entry: AuditEntry,
}

impl AuditRow {
    /// When the entry was recorded, in Unix milliseconds.
    pub fn at_ms(&self) -> u64 {
        self.number / AUDIT_NUMBERS_PER_MS
    }
}
