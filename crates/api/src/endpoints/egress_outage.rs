//! Whether an endpoint's events wait because of an outage on the platform's side.
//!
//! The deliverers only say that there is one. It concerns the endpoints whose next attempt is overdue.
//!
//! Rejected: a record per endpoint. An outage would write one for every lane, every few seconds.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use recadero_core::process::clock::millis;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::records::Endpoint;

use crate::Service;

/// The shortest time between two questions to the store.
const ASK_INTERVAL_MS: u64 = 1_000;

/// How long an outage is shown after the store has reported it. A request shows its endpoints within this time.
const SHOWN_FOR_MS: u64 = 5_000;

/// How long a request waits for the answer. It may come from another node than the workspace's.
const ASK_TIME_MAX: Duration = Duration::from_millis(500);

/// What this process has last heard, in monotonic milliseconds.
#[derive(Default)]
pub(crate) struct EgressOutage {
    next_question_ms: AtomicU64,
    shown_until_ms: AtomicU64,
}

impl Service {
    /// Asks the store about an outage, if one could explain why any of these endpoints waits.
    pub(crate) async fn check_egress(&self, endpoints: &[Endpoint]) {
        let EgressOutage { next_question_ms, shown_until_ms } = &self.egress_outage;
        let at_ms = millis(self.clock.monotonic());
        if at_ms < next_question_ms.load(Ordering::Relaxed) || !endpoints.iter().any(|it| it.is_overdue(self.now_ms()))
        {
            return;
        }
        let answer = tokio::time::timeout(ASK_TIME_MAX, self.store.get(&EphemeralKey::egress_outage())).await;
        let is_outage = matches!(answer, Ok(Ok(Some(_))));
        shown_until_ms.store(if is_outage { at_ms + SHOWN_FOR_MS } else { 0 }, Ordering::Relaxed);
        next_question_ms.store(at_ms + ASK_INTERVAL_MS, Ordering::Relaxed);
    }

    /// Whether a pause or an outage on the platform's side delays an endpoint that was just read.
    pub(crate) fn is_postponed(&self, endpoint: &Endpoint) -> bool {
        if self.are_deliveries_paused() {
            return endpoint.backlog_events > 0;
        }
        let is_outage = millis(self.clock.monotonic()) < self.egress_outage.shown_until_ms.load(Ordering::Relaxed);
        is_outage && endpoint.is_overdue(self.now_ms())
    }
}
