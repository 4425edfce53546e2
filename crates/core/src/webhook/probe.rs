//! Sends a test event to an endpoint at once, outside the lanes.
//!
//! It is sent like any other attempt, with the same headers, signatures and time limit; only its lease is made up. The
//! store does not know of it. A test event delays no other event, does not appear in the attempts log and does not
//! count in the error quota.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue};

use super::{PreparedEndpoints, Sender, attempt_row};
use crate::decide::attempt::{FinishedAttempt, Outcome, Postponed, SuccessRule};
use crate::decide::ids::LaneId;
use crate::store::lease::{Lease, Pool, ReadAhead, Token};
use crate::store::queued_event::QueuedEvent;
use crate::store::records::{AttemptRow, Endpoint};

/// Sends a test event and returns the result as a row of the attempts log. `at` and `begin_by` are as in
/// [`PreparedEndpoints::send`].
///
/// # Errors
///
/// If a resource of this process was not available in time.
pub async fn probe(
    sender: Arc<dyn Sender>,
    success: SuccessRule,
    lane: LaneId,
    endpoint: Endpoint,
    event: QueuedEvent,
    at: Duration,
    begin_by: Duration,
) -> Result<AttemptRow, Postponed> {
    let lease = lease(lane, endpoint, event);
    let attempted = send(sender, &lease, None, at, begin_by).await?;
    let outcome = attempted.result.outcome(success);
    if let Outcome::Failed(reason) = outcome {
        let LaneId { workspace, endpoint, .. } = &lease.lane;
        let (event_id, detail) = (&lease.event.id, attempted.detail());
        tracing::info!(%workspace, %endpoint, %event_id, %reason, detail, "test event failed");
    }
    Ok(attempt_row(&lease, outcome, Some(&attempted), at))
}

/// A lease that the store does not know.
pub(super) fn lease(lane: LaneId, endpoint: Endpoint, event: QueuedEvent) -> Lease {
    Lease {
        lane,
        token: Token(0),
        seq: 0,
        retry_cycle: 1,
        attempt: 1,
        enable_epoch: endpoint.enable_epoch,
        pool: Pool::Healthy,
        event: Arc::new(event),
        config: Arc::new(endpoint.config),
        has_more: false,
        read_ahead: ReadAhead::default(),
    }
}

/// Sends the event of such a lease. The endpoint is prepared for this request only.
pub(super) async fn send(
    sender: Arc<dyn Sender>,
    lease: &Lease,
    header: Option<(HeaderName, HeaderValue)>,
    at: Duration,
    begin_by: Duration,
) -> Result<FinishedAttempt, Postponed> {
    PreparedEndpoints::new(sender).send_with(lease, header, at, begin_by).await
}
