//! Metrics of the data in the store: its format, and what is wrong with it.

use prometheus::{IntCounter, IntCounterVec, IntGauge, IntGaugeVec};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::StoreError;
use recadero_core::store::format::MigrationStep;

use super::clamp;
use super::factory::Factory;

/// Why a part of the store was skipped.
const DAMAGED: &str = "damaged";
const UNREACHABLE: &str = "unreachable";

/// The directions in which the store's clock can step.
const AHEAD: &str = "ahead";
const BACK: &str = "back";

pub struct StoredDataMetrics {
    format: IntGauge,
    migration_pending: IntGaugeVec,
    unknown_rows: IntCounter,
    data_lost: IntGauge,
    lost_writes: IntCounter,
    without_workspaces: IntGauge,
    skipped_parts: IntCounterVec,
    gauges_incomplete: IntGauge,
    clock_steps: IntCounterVec,
}

impl StoredDataMetrics {
    pub fn new(make: &Factory<'_>) -> Self {
        let metrics = Self {
            format: make.gauge("store_schema_version", "Format of the stored data"),
            migration_pending: make.gauges(
                "store_migration_pending",
                "1 while `recadero migrate` has to run, or `recadero migrate --clean`",
                "step",
            ),
            unknown_rows: make.counter(
                "store_unknown_rows_total",
                "Rows left out of lists, because a later release has written them",
            ),
            lost_writes: make.counter(
                "store_setbacks_total",
                "Times that a failover or a crash has undone the last writes. Each process counts those that it \
                 notices",
            ),
            data_lost: make.gauge("store_data_lost", "1 while the store lacks its data, and events wait in RabbitMQ"),
            without_workspaces: make.gauge(
                "store_without_workspaces",
                "1 if events wait in RabbitMQ because the store never had a workspace",
            ),
            skipped_parts: make.counters(
                "store_passed_over_total",
                "Times that an endpoint, a workspace or a partition failed and was skipped",
                &["reason"],
            ),
            gauges_incomplete: make.gauge(
                "gauges_incomplete",
                "1 while the gauges of backlogs, endpoints and memory are outdated, or lack a damaged or unreachable \
                 part of the store. After a lost connection, it can stay 1 for minutes",
            ),
            clock_steps: make.counters(
                "store_clock_steps_total",
                "Steps of Redis' clock by more than a minute, once for each partition that notices one",
                &["direction"],
            ),
        };
        metrics.set_pending(None);
        for direction in [AHEAD, BACK] {
            metrics.clock_steps.with_label_values(&[direction]);
        }
        for reason in [DAMAGED, UNREACHABLE] {
            metrics.skipped_parts.with_label_values(&[reason]);
        }
        metrics
    }

    pub fn set_format(&self, format: u64) {
        self.format.set(clamp(format));
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Format { format, pending } => {
                self.set_format(*format);
                self.set_pending(*pending);
            }
            TelemetryEvent::UnknownRows { count, .. } => self.unknown_rows.inc_by(*count),
            TelemetryEvent::WritesLost { .. } => self.lost_writes.inc(),
            TelemetryEvent::DataLost { loss } => self.data_lost.set(loss.is_some().into()),
            TelemetryEvent::NoWorkspaces { has_waiting_events } => {
                self.without_workspaces.set(i64::from(*has_waiting_events))
            }
            TelemetryEvent::FirstWorkspace => self.without_workspaces.set(0),
            TelemetryEvent::PassedOver { error, .. } => {
                let reason = if matches!(error, StoreError::Refused(_)) { DAMAGED } else { UNREACHABLE };
                self.skipped_parts.with_label_values(&[reason]).inc();
            }
            TelemetryEvent::Gauges { is_incomplete } => self.gauges_incomplete.set(i64::from(*is_incomplete)),
            TelemetryEvent::ClockStepped { step_ms, .. } => {
                self.clock_steps.with_label_values(&[if *step_ms > 0 { AHEAD } else { BACK }]).inc();
            }
            _ => {}
        }
    }

    fn set_pending(&self, pending: Option<MigrationStep>) {
        for step in MigrationStep::ALL {
            self.migration_pending.with_label_values(&[step.as_str()]).set(i64::from(pending == Some(step)));
        }
    }
}
