//! Emits the traces, log lines and metrics of what a worker has handled.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt, Outcome};
use recadero_core::attempts::health::FailureScope;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::observe::trace::{AttemptAttributes, EventAttributes};
use recadero_core::reporting::notice::{DisableReason, DropReason, EnableReason};
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::lease::{CommitResult, Follower, Lease, NextStep, Pool};
use recadero_core::store::queued_event::QueuedEvent;

use super::{HandledEvent, WorkerContext};
use crate::stalls::LaneStalls;

/// A handled event with the result of its commit.
pub(super) struct Report<'a> {
    pub context: &'a WorkerContext,
    pub lease: &'a Lease,
    pub handled: &'a HandledEvent,
    pub committed: &'a CommitResult,
    /// Whether its batch was split.
    pub is_split: bool,
    /// As in [`Predecessors`](crate::predecessors::Predecessors).
    pub predecessor_ended_at: Option<Duration>,
    pub stalls: &'a LaneStalls,
}

impl Report<'_> {
    pub fn emit(&self) {
        let Self { context, lease, handled, committed, .. } = self;
        let (telemetry, lane, head) = (&context.components.telemetry, &lease.lane, &*lease.event);
        self.trace(head, lease.attempt);
        if matches!(committed.next_step, NextStep::Lost) {
            let traceparent = head.traceparent.as_deref();
            return telemetry.emit(&TelemetryEvent::LeaseLost { lane, event_id: &head.id, traceparent });
        }
        if let Outcome::Skipped(reason) = handled.outcome {
            return self.skipped(head, reason);
        }
        if lease.attempt == 1 && lease.retry_cycle == 1 {
            self.first_attempt(head);
        }
        if let Some(batch) = &handled.batch {
            let (split, status) = (self.split(), self.status());
            telemetry.emit(&TelemetryEvent::BatchSent { lane, batch: batch.label, event_id: &head.id, split, status });
            if split.is_some() {
                return;
            }
        }
        let reconnected = handled.attempted.as_ref().is_some_and(|attempted| attempted.transport.reconnected);
        self.attempted(head, lease.attempt, reconnected);
        if let Some(batch) = handled.batch.as_ref().filter(|_| handled.outcome == Outcome::Delivered) {
            batch.followers.iter().for_each(|follower| self.follower(follower));
        }
        self.consequences();
    }

    fn status(&self) -> Option<u16> {
        self.handled.attempted.as_ref().and_then(FinishedAttempt::status)
    }

    /// The failure for which the batch was split, if it was.
    fn split(&self) -> Option<FailureReason> {
        let Outcome::Failed(reason) = self.handled.outcome else { return None };
        self.is_split.then_some(reason)
    }

    fn follower(&self, follower: &Follower) {
        match follower.skip_reason(&self.lease.config) {
            Some(reason) => self.skipped(&follower.event, reason),
            None => {
                self.trace(&follower.event, 1);
                self.first_attempt(&follower.event);
                self.attempted(&follower.event, 1, false);
            }
        }
    }

    fn first_attempt(&self, event: &QueuedEvent) {
        if event.resend {
            return;
        }
        let in_lane = self.handled.signed_at.saturating_sub(Duration::from_millis(event.at_ms));
        let stalled = Duration::from_millis(self.stalls.charged_ms(event.at_ms)).min(in_lane);
        let in_broker = Duration::from_millis(event.waited_ms);
        let first_attempt =
            TelemetryEvent::FirstAttempt { delay: in_broker + in_lane, platform_delay: in_broker + stalled };
        self.context.components.telemetry.emit(&first_attempt);
    }

    fn trace(&self, event: &QueuedEvent, attempt: u32) {
        let Self { context, lease, handled, .. } = self;
        let Some(attempted) = &handled.attempted else { return };
        let event_attributes = EventAttributes {
            workspace: &lease.lane.workspace,
            id: &event.id,
            event_type: &event.event_type,
            bytes: event.body.len(),
        };
        let step = AttemptAttributes {
            lane: &lease.lane,
            event: event_attributes,
            traceparent: event.traceparent.as_deref(),
            attempt,
            url: &lease.config.url,
        };
        context.components.telemetry.traces().record_attempt(&step, attempted, handled.outcome, handled.signed_at);
    }

    fn skipped(&self, event: &QueuedEvent, reason: SkipReason) {
        // The events of a deleted endpoint are already counted as dropped.
        if !matches!(self.committed.next_step, NextStep::Gone) {
            self.context.components.telemetry.emit(&TelemetryEvent::Skipped {
                lane: &self.lease.lane,
                event_id: &event.id,
                event_type: &event.event_type,
                traceparent: event.traceparent.as_deref(),
                reason,
            });
        }
    }

    fn attempted(&self, event: &QueuedEvent, attempt: u32, reconnected: bool) {
        let Self { context, lease, handled, committed, predecessor_ended_at, .. } = self;
        let is_delivered = handled.outcome == Outcome::Delivered;
        let received = Duration::from_millis(event.at_ms);
        let retry_in = match committed.next_step {
            NextStep::Waiting { wait, .. } if !is_delivered && !committed.dropped => Some(wait),
            _ => None,
        };
        let detail = handled.attempted.as_ref().map(FinishedAttempt::detail).filter(|detail| !detail.is_empty());
        context.components.telemetry.emit(&TelemetryEvent::Attempted {
            lane: &lease.lane,
            event_id: &event.id,
            event_type: &event.event_type,
            traceparent: event.traceparent.as_deref(),
            attempt,
            outcome: handled.outcome,
            status: self.status(),
            detail: detail.as_deref(),
            duration: handled.duration(),
            reconnected,
            latency: (is_delivered && !event.resend).then(|| handled.ended_at_unix.saturating_sub(received)),
            queued: lease.attempt > 1
                || lease.pool == Pool::Suspect
                || predecessor_ended_at.is_some_and(|ended_at| received < ended_at),
            retry_in,
        });
    }

    /// Reports the drop of the head, and a change of the endpoint's status.
    fn consequences(&self) {
        let Self { context, lease, handled, committed, .. } = self;
        let (telemetry, lane) = (&context.components.telemetry, &lease.lane);
        if committed.dropped {
            telemetry.emit(&TelemetryEvent::Dropped {
                reason: DropReason::Retries,
                count: 1,
                workspace: &lane.workspace,
                endpoint: Some(&lane.endpoint),
                event_id: Some(&lease.event.id),
                traceparent: lease.event.traceparent.as_deref(),
            });
        }
        if committed.disabled {
            let body = handled.attempted.as_ref().map_or("", FinishedAttempt::excerpt);
            telemetry.emit(&TelemetryEvent::Disabled {
                workspace: &lane.workspace,
                endpoint: &lane.endpoint,
                reason: match lease.config.failure_scope(handled.outcome, self.status(), body, &context.policy) {
                    _ if committed.exhausted => DisableReason::Exhausted,
                    FailureScope::Gone => DisableReason::Gone,
                    FailureScope::Event | FailureScope::Endpoint | FailureScope::TokenServer => DisableReason::Quota,
                },
            });
        }
        if committed.recovered {
            let (workspace, endpoint) = (&lane.workspace, &lane.endpoint);
            telemetry.emit(&TelemetryEvent::Enabled { workspace, endpoint, reason: EnableReason::Recovered });
        }
    }
}
