//! Metrics of the archive. They are 0 without one.

use prometheus::{Gauge, IntCounter, IntCounterVec, IntGauge};
use recadero_core::observe::telemetry::{ArchiveWork, TelemetryEvent};

use super::clamp;
use super::factory::{Factory, options};

pub struct ArchiveMetrics {
    waiting: IntGauge,
    waiting_max: IntGauge,
    lag: Gauge,
    holds_intake: IntGauge,
    backlog: IntGauge,
    refill_stall: Gauge,
    stored: IntCounter,
    lost: IntCounter,
    errors: IntCounterVec,
    refused: IntGauge,
    damaged: IntGauge,
}

impl ArchiveMetrics {
    pub fn new(make: &Factory<'_>) -> Self {
        let errors = make.counters("archive_errors_total", "Times that work on the archive failed", &["work"]);
        for work in ArchiveWork::ALL {
            errors.with_label_values(&[work.as_str()]);
        }
        let lag = options(
            "archive_lag_seconds",
            "How long the oldest record has waited for the archive. Take the maximum over processes",
        );
        Self {
            waiting: make.gauge(
                "archive_waiting_bytes",
                "Size of all records that wait in Redis for the archive. Take the maximum over processes",
            ),
            waiting_max: make.gauge(
                "archive_waiting_max_bytes",
                "Size at which the intake waits for the archive, or records are evicted. Take the maximum over processes",
            ),
            lag: make.register(Gauge::with_opts(lag)),
            holds_intake: make.gauge(
                "archive_holds_intake",
                "1 while events wait in RabbitMQ until the archive has caught up. Take the maximum over processes",
            ),
            backlog: make.gauge(
                "backlog_archived_events",
                "Waiting events that only the archive has. They are part of `recadero_backlog_events`. Take the sum over processes",
            ),
            refill_stall: make.register(Gauge::with_opts(options(
                "refill_stall_seconds",
                "The longest time for which an endpoint has had room for events that wait in the archive, and has got none. \
                 Take the maximum over processes",
            ))),
            stored: make.counter("archive_records_total", "Events, attempts and drops stored in the archive"),
            lost: make
                .counter("archive_lost_records_total", "Records that were lost before they could reach the archive"),
            errors,
            refused: make.gauge(
                "archive_refused",
                "1 while the archive belongs to another store, or is missing. Take the maximum over processes",
            ),
            damaged: make.gauge(
                "archive_damaged_files",
                "Files of the archive that this process cannot decode. They count until they are restored or \
                 deleted. Take the maximum over processes",
            ),
        }
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::ArchiveBacklog { bytes, bytes_max, lag, holds_intake } => {
                self.holds_intake.set((*holds_intake).into());
                self.waiting.set(clamp(*bytes));
                self.waiting_max.set(clamp(*bytes_max));
                self.lag.set(lag.as_secs_f64());
            }
            TelemetryEvent::ArchivedBacklogs { events, stall } => {
                self.backlog.set(clamp(*events));
                self.refill_stall.set(stall.as_secs_f64());
            }
            TelemetryEvent::Archived { records } => self.stored.inc_by(*records),
            TelemetryEvent::ArchiveLost { records, .. } => self.lost.inc_by(*records),
            TelemetryEvent::ArchiveFailed { work, .. } => self.errors.with_label_values(&[work.as_str()]).inc(),
            TelemetryEvent::ArchiveState { is_refused, damaged_files } => {
                self.refused.set((*is_refused).into());
                self.damaged.set(clamp(*damaged_files as u64));
            }
            _ => {}
        }
    }
}
