//! Sends a test event to an endpoint at once, outside the lanes.
//!
//! It is sent like any other attempt, with the same headers, signatures and time limit; only its lease is made up, and
//! `X-Webhook-Test` marks it. A test event delays no other event and does not count in the error quota.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue};

use super::PreparedEndpoints;
use super::batch::Batch;
use super::header_names::X_WEBHOOK_TEST;
use super::log_row::test_row;
use super::prepared_endpoints::Purpose;
use crate::attempts::attempt::{Outcome, Postponed, SuccessRule};
use crate::ids::LaneId;
use crate::store::lease::{Lease, Pool, ReadAhead, Token};
use crate::store::queued_event::QueuedEvent;
use crate::store::records::{AttemptRow, Config, Endpoint};

/// Sends a test event and returns the result as a row of the attempts log. `at` and `begin_by` are as in
/// [`PreparedEndpoints::send`].
///
/// # Errors
///
/// If a resource of this process was not available in time.
pub async fn probe(
    endpoints: PreparedEndpoints,
    success: SuccessRule,
    lane: LaneId,
    endpoint: Endpoint,
    event: QueuedEvent,
    at: Duration,
    begin_by: Duration,
) -> Result<AttemptRow, Postponed> {
    let lease = lease(lane, endpoint, event);
    let batch = lease.config.batch.map(|_| Batch::new(&lease, Vec::new(), 0));
    let attempted = endpoints.send_with(&lease, batch.as_ref(), Purpose::Test, at, begin_by).await?;
    let outcome = lease.config.outcome_of(&attempted, success);
    if let Outcome::Failed(reason) = outcome {
        let LaneId { workspace, endpoint, .. } = &lease.lane;
        let (event_id, detail) = (&lease.event.id, attempted.detail());
        tracing::info!(%workspace, %endpoint, %event_id, %reason, detail, "test event failed");
    }
    Ok(AttemptRow { batch: batch.map(|batch| batch.label), ..test_row(&lease, outcome, &attempted, at) })
}

/// The header that marks a test event. A custom header with its name replaces it, like any header that is not reserved.
pub(super) fn test_header(config: &Config) -> Option<(HeaderName, HeaderValue)> {
    let is_custom = config.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(X_WEBHOOK_TEST.as_str()));
    (!is_custom).then(|| (X_WEBHOOK_TEST, HeaderValue::from_static("true")))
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
        due_ms: None,
        read_ahead: ReadAhead::default(),
    }
}
