//! Puts dropped events back into the lanes of a disabled endpoint, so that its receiver gets an unbroken stream.
//!
//! Events are restored from the newest to the oldest, in steps. After each step, every lane therefore holds a stream without
//! a gap, and what is still dropped is older. A restoration that is interrupted or reaches a limit needs no record: the
//! endpoint is still disabled, and the next one continues.
//!
//! Resending cannot do this: it appends events, behind the newer ones that wait.

use std::time::Duration;

use crate::ids::{EndpointId, WorkspaceId};
use crate::store::lease::{LEASE_MARGIN, LEASE_POLL_INTERVAL};
use crate::store::{AdminStore, Result, StoreError};

/// The number of dropped events that one step examines.
pub const RESTORE_STEP_EVENTS: usize = 250;

/// A step also ends when it has restored this many bytes.
pub const RESTORE_STEP_BYTES: u64 = 1 << 20;

/// One step of a restoration.
///
/// The step examines the dropped events below a number, highest first. An event is restored unless
///
/// - the owner has discarded or skipped it, or
/// - an event with a higher number was delivered in its contact's lane, in any lane generation. Lanes that are no longer
///   stored count as one.
///
/// The restoration ends at the first event that would take the backlog beyond its limits.
///
/// A restored event keeps its number and its time. It goes to its contact's lane in the generation that has the events
/// around it, which is the oldest one if its own has ended. There it takes its place by number. It leaves the dropped list
/// and the history of drops. Kept payloads of skipped events with a higher number are deleted from that lane, and a lease
/// of the lane that has ended can no longer be committed. For the age limit, no event of the endpoint is older than the
/// step: otherwise those behind the restored ones would expire while they wait for them.
///
/// A step that is not the last one ends the automatic recovery of the endpoint: a probe would deliver an event before older
/// ones are restored.
///
/// Nothing happens if the endpoint is enabled or does not exist.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RestoreRequest {
    /// From the previous step, or `None` in the first one.
    pub below: Option<u64>,
    /// The maximum number of dropped events to examine.
    pub limit: usize,
    /// Whether the events are only counted, regardless of limits and leases.
    pub only_counts: bool,
}

/// The result of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RestoreStep {
    pub restored: u64,
    pub progress: RestoreProgress,
}

/// How a restoration continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestoreProgress {
    /// It has ended.
    Done {
        /// The number of dropped events that are no longer stored. The count starts again when an event is delivered
        /// that is newer than all of them.
        gone: u64,
    },
    /// With the events below this number.
    Below(u64),
    /// Nothing was done, because an attempt is in progress. Its outcome decides which events can be restored.
    Leased,
}

impl RestoreStep {
    /// The step of an endpoint that has nothing to restore.
    pub const NOTHING: Self = Self { restored: 0, progress: RestoreProgress::Done { gone: 0 } };
}

/// The result of a restoration.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Restored {
    /// The number of events that wait again.
    pub events: u64,
    /// As in [`RestoreProgress::Done`].
    pub gone: u64,
}

/// Restores all that can be restored. It first waits for attempts in progress, which take at most `timeout`.
///
/// # Errors
///
/// Those of the store. The events that were restored until then stay in their lanes.
pub async fn restore(
    store: &(impl AdminStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    timeout: Duration,
) -> Result<Restored> {
    run(store, workspace, endpoint, false, timeout + LEASE_MARGIN).await
}

/// Counts the events that [`restore`] would restore if the backlog had no limits.
///
/// # Errors
///
/// Those of the store.
pub async fn count_restorable(
    store: &(impl AdminStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
) -> Result<Restored> {
    run(store, workspace, endpoint, true, Duration::ZERO).await
}

async fn run(
    store: &(impl AdminStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    only_counts: bool,
    wait_max: Duration,
) -> Result<Restored> {
    let mut request = RestoreRequest { below: None, limit: RESTORE_STEP_EVENTS, only_counts };
    let (mut events, mut waited) = (0, Duration::ZERO);
    loop {
        let step = store.restore(workspace, endpoint, request).await?;
        events += step.restored;
        match step.progress {
            RestoreProgress::Done { gone } => return Ok(Restored { events, gone }),
            RestoreProgress::Below(seq) => request.below = Some(seq),
            RestoreProgress::Leased if waited > wait_max => {
                return Err(StoreError::Unavailable("attempts to this endpoint are still in progress".to_owned()));
            }
            RestoreProgress::Leased => {
                // The attempt may end with a drop, above the events that were examined.
                request.below = None;
                tokio::time::sleep(LEASE_POLL_INTERVAL).await;
                waited += LEASE_POLL_INTERVAL;
            }
        }
    }
}
