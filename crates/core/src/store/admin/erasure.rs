//! Erases the data of a contact.
//!
//! - Waiting events lose their payload, but keep their place and number. They are skipped with the reason `erased`.
//! - An attempt in progress ends normally. It is not retried, and its row is erased too.
//! - Rows of the attempts log lose the response, the detail and the contact's hash.
//! - A response to a batch can quote any member, so it is erased if the batch had an event of the contact. The log does
//!   not record the members of a batch that failed or was split, so the responses to all such batches of the workspace
//!   are erased.

use std::ops::{Add, AddAssign};

use async_trait::async_trait;

use crate::ids::{ContactHash, EndpointId, WorkspaceId};
use crate::store::Result;
use crate::store::journal::{Erased, Marked};

/// Erases the data of a contact.
#[async_trait]
pub trait ErasureStore: Send + Sync {
    /// Erases what an endpoint stores about a contact, in one bounded step. The first step gets the default position, each
    /// further one [`ErasureStep::next`] of the previous one. `contact_key` is that of the endpoint's configuration.
    ///
    /// - **Waiting events** stay in their lanes as [tombstones](crate::store::queued_event::QueuedEvent::tombstone), which are
    ///   skipped. A lane does not wait to retry one.
    /// - **An event that is being attempted** becomes a tombstone too, but its worker has the body. The attempt ends as
    ///   usual, and its row is recorded [without the contact](crate::store::records::AttemptRow::without_contact).
    /// - **Events that a worker has read ahead** are not sent: the lane's lease does not continue with the next event.
    ///   If the lease is over, it can no longer commit.
    /// - **Kept payloads** and the **dropped events** are deleted, and **rows of the attempts log** keep what does not
    ///   identify the contact.
    /// - **The response to a batch** of several events can quote any of them. It is kept only if the batch was delivered and
    ///   none of its rows has the contact. The log does not know the events of a batch that has failed.
    ///
    /// The 64-bit hash identifies the contact. Two contacts of a workspace have the same one with a probability of 1 to
    /// 10^19, so bodies are not read.
    async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
        contact_key: u64,
        from: ErasurePosition,
    ) -> Result<ErasureStep>;

    /// Records an erasure for the archive. Its time is now, or else just after the workspace's previous one. It is refused
    /// while [too many](crate::store::journal::ERASURES_BYTES_MAX) wait.
    ///
    /// - **An archive that is off** can be turned on again with its files. The erasure is therefore recorded if the workspace's
    ///   partition has ever had a journal, whatever the options of the live processes are.
    /// - **It may also stay off**, and must not block erasures for ever. If too many have
    ///   [waited too long](crate::store::journal::ERASURES_REFUSED_MS_MAX), one erasure of the whole history replaces them.
    /// - **[`Erased::Workspace`]** is for a workspace that has only a history. It revokes the tokens, and unless the workspace
    ///   exists, it counts as [deleted](crate::store::AdminStore::delete_workspace). That operation records its own erasure.
    async fn mark_erased(&self, workspace: &WorkspaceId, subject: &Erased) -> Result<Marked>;
}

/// The position at which a step continues. Only the store knows what it means.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ErasurePosition {
    pub part: u8,
    pub after: u64,
}

/// The result of a step.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ErasureStep {
    /// What this step has erased.
    pub erased: ErasedData,
    /// The position of the next step, or `None` after the last one.
    pub next: Option<ErasurePosition>,
}

/// How much was erased.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ErasedData {
    /// Events in lanes, including those that were being attempted.
    pub waiting_events: u64,
    /// Payloads of delivered and skipped events.
    pub payloads: u64,
    /// Dropped events that could be resent.
    pub dropped_events: u64,
    /// Rows of the attempts log.
    pub attempts: u64,
}

impl Add for ErasedData {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            waiting_events: self.waiting_events + other.waiting_events,
            payloads: self.payloads + other.payloads,
            dropped_events: self.dropped_events + other.dropped_events,
            attempts: self.attempts + other.attempts,
        }
    }
}

impl AddAssign for ErasedData {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}
