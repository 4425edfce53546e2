//! Takes an endpoint over from another sender: the events that the other sender has delivered are
//! removed, and the endpoint is enabled.
//!
//! Events are removed from the oldest to the newest, in steps, and the step that removes the named event also enables the
//! endpoint. A handover that is interrupted therefore needs no record: the named event still waits, and the same request
//! continues.
//!
//! Discarding cannot do this: it announces the events as dropped, and offers them for resending.

use std::time::Duration;

use crate::ids::{EndpointId, WorkspaceId};
use crate::store::lease::{LEASE_MARGIN, LEASE_POLL_INTERVAL};
use crate::store::{AdminStore, Result, StoreError};

/// The number of events that one step removes.
pub const HANDOVER_STEP_EVENTS: usize = 1_000;

/// One step of a handover.
///
/// The step removes the events up to a number, lowest first: those in the dropped list, and then those that wait. They
/// leave no notice, and those that are gone are no longer counted.
///
/// If none is left, the drops up to that number leave the history, and the endpoint is enabled as by [`AdminStore::enable`].
/// Otherwise its automatic recovery ends: a probe would deliver an event that is to be removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HandoverRequest {
    /// The number of the last event that the other sender has delivered.
    pub last_seq: u64,
    /// The maximum number of events to remove.
    pub limit: usize,
}

/// The result of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HandoverStep {
    /// This many events were removed, and the endpoint was enabled.
    Done(u64),
    /// This many events were removed, and more are left.
    More(u64),
    /// Nothing was done, because an attempt is in progress.
    Leased,
    /// Nothing was done, because the endpoint is enabled or does not exist.
    NotDisabled,
}

/// Removes the events up to a number and enables the endpoint. It first waits for attempts in progress, which take at most
/// `timeout`. `count` gets the number of events that each step has removed.
/// Returns `false` if something else has enabled or deleted the endpoint.
///
/// # Errors
///
/// Those of the store. The endpoint may then still be disabled.
pub async fn hand_over(
    store: &(impl AdminStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    last_seq: u64,
    timeout: Duration,
    mut count: impl FnMut(u64),
) -> Result<bool> {
    let request = HandoverRequest { last_seq, limit: HANDOVER_STEP_EVENTS };
    let mut waited = Duration::ZERO;
    loop {
        match store.hand_over(workspace, endpoint, request).await? {
            HandoverStep::Done(removed) => {
                count(removed);
                return Ok(true);
            }
            HandoverStep::NotDisabled => return Ok(false),
            HandoverStep::More(removed) => count(removed),
            HandoverStep::Leased if waited > timeout + LEASE_MARGIN => {
                return Err(StoreError::Unavailable("attempts to this endpoint are still in progress".to_owned()));
            }
            HandoverStep::Leased => {
                tokio::time::sleep(LEASE_POLL_INTERVAL).await;
                waited += LEASE_POLL_INTERVAL;
            }
        }
    }
}
