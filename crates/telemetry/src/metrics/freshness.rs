//! Leaves out gauges that are no longer measured. Their last value would look like a quiet system.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use prometheus::proto::{Metric, MetricFamily};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::Clock;

/// How long a measurement is shown. Each is repeated every five seconds or more often.
const SHOWN_FOR: Duration = Duration::from_secs(15);

/// When gauges were measured, on the monotonic clock. They are named without their prefix, and with their queue if they
/// have one.
pub struct Freshness {
    clock: Clock,
    measured_at: Mutex<HashMap<(&'static str, String), Duration>>,
}

impl Freshness {
    pub fn new(clock: Clock) -> Self {
        Self { clock, measured_at: Mutex::default() }
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        let (gauges, queue): (&[&'static str], &str) = match event {
            TelemetryEvent::Census { .. } => (&["role_processes"], ""),
            TelemetryEvent::Queue { name, .. } => (&["intake_queue_messages", "intake_queue_lag_seconds"], name),
            TelemetryEvent::RejectedQueue { .. } => (&["rejected_queue_messages"], ""),
            TelemetryEvent::BacklogEvents { .. } => (&["backlog_events"], ""),
            TelemetryEvent::Backlog { .. } => {
                (&["backlog_oldest_age_seconds", "backlog_oldest_enabled_age_seconds"], "")
            }
            TelemetryEvent::Endpoints { .. } => (&["endpoints"], ""),
            TelemetryEvent::PacedEndpoints { .. } => (&["endpoints_paced"], ""),
            TelemetryEvent::Memory { .. } => (&["store_memory_bytes"], ""),
            TelemetryEvent::MemoryByKind { .. } => (&["store_memory_full_in_seconds"], ""),
            TelemetryEvent::ArchiveBacklog { .. } => {
                (&["archive_waiting_bytes", "archive_lag_seconds", "archive_holds_intake"], "")
            }
            TelemetryEvent::ArchivedBacklogs { .. } => (&["backlog_archived_events", "refill_stall_seconds"], ""),
            _ => return,
        };
        let now = self.clock.monotonic();
        let mut measured_at = self.measured_at.lock();
        measured_at.extend(gauges.iter().map(|gauge| ((*gauge, queue.to_owned()), now)));
    }

    /// Removes the series whose last measurement is too old.
    pub fn remove_outdated(&self, families: &mut Vec<MetricFamily>) {
        let now = self.clock.monotonic();
        let measured_at = self.measured_at.lock();
        for ((gauge, queue), _) in measured_at.iter().filter(|(_, at)| now >= **at + SHOWN_FOR) {
            let is_named = |family: &&mut MetricFamily| family.name().strip_prefix("recadero_") == Some(gauge);
            let is_of_other_queue = |series: &Metric| {
                series.get_label().iter().any(|label| label.name() == "queue" && label.value() != queue)
            };
            if let Some(family) = families.iter_mut().find(is_named) {
                family.mut_metric().retain(is_of_other_queue);
            }
        }
        families.retain(|family| !family.get_metric().is_empty());
    }
}
