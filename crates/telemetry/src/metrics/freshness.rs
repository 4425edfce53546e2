//! Leaves out gauges that this process does not measure, or no longer does. Their value would look like a quiet system.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use prometheus::proto::{Metric, MetricFamily};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::Clock;

/// How long a measurement is shown. Each is repeated every five seconds or more often.
const SHOWN_FOR: Duration = Duration::from_secs(15);

/// What one kind of telemetry event measures.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Measurement {
    Census,
    Queue,
    RejectedQueue,
    BacklogEvents,
    BacklogAge,
    Endpoints,
    PacedEndpoints,
    Memory,
    Forecast,
    ArchiveBacklog,
    ArchivedBacklogs,
}

impl Measurement {
    /// The measurement of a gauge, by its name without the prefix. `None` if a process always knows its value.
    fn of(gauge: &str) -> Option<Self> {
        Some(match gauge {
            "role_processes" => Self::Census,
            "intake_queue_messages" | "intake_queue_lag_seconds" => Self::Queue,
            "rejected_queue_messages" => Self::RejectedQueue,
            "backlog_events" => Self::BacklogEvents,
            "backlog_oldest_age_seconds" | "backlog_oldest_enabled_age_seconds" => Self::BacklogAge,
            "endpoints" => Self::Endpoints,
            "endpoints_paced" => Self::PacedEndpoints,
            "store_memory_bytes" => Self::Memory,
            "store_memory_full_in_seconds" => Self::Forecast,
            "archive_waiting_bytes" | "archive_lag_seconds" | "archive_holds_intake" => Self::ArchiveBacklog,
            "backlog_archived_events" | "refill_stall_seconds" => Self::ArchivedBacklogs,
            _ => return None,
        })
    }
}

/// When each measurement was last made, on the monotonic clock. That of a queue has its name.
pub struct Freshness {
    clock: Clock,
    measured_at: Mutex<HashMap<(Measurement, String), Duration>>,
}

impl Freshness {
    pub fn new(clock: Clock) -> Self {
        Self { clock, measured_at: Mutex::default() }
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        let (measurement, queue) = match event {
            TelemetryEvent::Census { .. } => (Measurement::Census, ""),
            TelemetryEvent::Queue { name, .. } => (Measurement::Queue, *name),
            TelemetryEvent::RejectedQueue { .. } => (Measurement::RejectedQueue, ""),
            TelemetryEvent::BacklogEvents { .. } => (Measurement::BacklogEvents, ""),
            TelemetryEvent::Backlog { .. } => (Measurement::BacklogAge, ""),
            TelemetryEvent::Endpoints { .. } => (Measurement::Endpoints, ""),
            TelemetryEvent::PacedEndpoints { .. } => (Measurement::PacedEndpoints, ""),
            TelemetryEvent::Memory { .. } => (Measurement::Memory, ""),
            TelemetryEvent::MemoryByKind { .. } => (Measurement::Forecast, ""),
            TelemetryEvent::ArchiveBacklog { .. } => (Measurement::ArchiveBacklog, ""),
            TelemetryEvent::ArchivedBacklogs { .. } => (Measurement::ArchivedBacklogs, ""),
            _ => return,
        };
        self.measured_at.lock().insert((measurement, queue.to_owned()), self.clock.monotonic());
    }

    /// Removes the series without a recent measurement.
    pub fn remove_unmeasured(&self, families: &mut Vec<MetricFamily>) {
        let now = self.clock.monotonic();
        let measured_at = self.measured_at.lock();
        for family in families.iter_mut() {
            let Some(measurement) = family.name().strip_prefix("recadero_").and_then(Measurement::of) else { continue };
            family.mut_metric().retain(|series: &Metric| {
                let queue = series.get_label().iter().find(|label| label.name() == "queue");
                let queue = queue.map(|label| label.value().to_owned()).unwrap_or_default();
                measured_at.get(&(measurement, queue)).is_some_and(|at| now < *at + SHOWN_FOR)
            });
        }
        families.retain(|family| !family.get_metric().is_empty());
    }
}
