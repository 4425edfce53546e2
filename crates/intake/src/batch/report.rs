//! What became of an event, for the telemetry of its acknowledgement.

use recadero_core::events::event::Event;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::observe::trace::StartedSpan;
use recadero_core::store::append::AppendOutcome;

use super::AppendResult;

/// What remains of an [`Item`](super::Item) once the store has answered.
pub(crate) struct Report {
    /// The event without its body.
    pub(super) event: Event,
    pub(super) priority: Option<u8>,
    pub(super) span: Option<StartedSpan>,
    pub(super) result: Option<AppendResult>,
    pub(super) filtered: usize,
}

impl Report {
    /// Emits the telemetry of an acknowledged message. A message may be redelivered several times because a router, the
    /// store or RabbitMQ failed. Since this is called at the acknowledgement, it counts once, and with the result of the
    /// first append as far as that is known.
    pub(crate) fn emit(&self, queue: usize, telemetry: &Telemetry) {
        let Self { event, priority, span, result, filtered } = self;
        let (event_type, workspace, event_id) = (&event.event_type, &event.workspace, &event.id);
        let traceparent = event.traceparent.as_deref();
        telemetry.emit(&TelemetryEvent::Received { event });
        // Many libraries send 0 unasked, and RabbitMQ treats 4 like no priority.
        if let Some(priority @ (1..=3 | 5..)) = *priority {
            telemetry.emit(&TelemetryEvent::Prioritized { event, priority });
        }
        let lanes = result.as_ref().map_or(0, |result| result.lanes);
        telemetry.traces().end_append(*span, event.into(), queue, lanes);
        if *filtered > 0 && result.as_ref().is_some_and(|result| result.outcome != AppendOutcome::Duplicate) {
            telemetry.emit(&TelemetryEvent::Filtered { event_type, endpoints: *filtered });
        }
        match result {
            None => {}
            Some(AppendResult { is_conflict: true, .. }) => {
                telemetry.emit(&TelemetryEvent::Duplicate { workspace, event_id, traceparent });
                telemetry.emit(&TelemetryEvent::IdConflict { event });
            }
            Some(AppendResult { outcome: AppendOutcome::Duplicate, is_repeat: false, .. }) => {
                telemetry.emit(&TelemetryEvent::Duplicate { workspace, event_id, traceparent });
            }
            Some(AppendResult { lanes: 0, is_workspace_deleted, .. }) => {
                telemetry.emit(&TelemetryEvent::Unmatched { workspace, event_id, traceparent });
                if *is_workspace_deleted {
                    telemetry.emit(&TelemetryEvent::OfDeletedWorkspace { event });
                }
            }
            Some(AppendResult { lanes, .. }) => {
                let lanes = *lanes;
                telemetry.emit(&TelemetryEvent::Routed { event_type, workspace, event_id, lanes, traceparent });
            }
        }
    }
}
