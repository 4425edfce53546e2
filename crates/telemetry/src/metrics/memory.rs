//! Metrics of the store's memory, and of what was deleted to free some.
//!
//! Together, the deliverers update the estimates of 32 endpoints per second, and of many more above 60 % of the limit.

use prometheus::{Gauge, IntCounter, IntCounterVec, IntGaugeVec};
use recadero_core::memory_pressure::forecast::FORECAST_MAX;
use recadero_core::memory_pressure::report::Footprint;
use recadero_core::observe::telemetry::TelemetryEvent;

use super::clamp;
use super::factory::{Factory, options};

pub struct MemoryMetrics {
    bytes: IntGaugeVec,
    full_in: Gauge,
    evicted: IntCounterVec,
    overflowed: IntCounter,
}

impl MemoryMetrics {
    pub fn new(make: &Factory<'_>) -> Self {
        let metrics = Self {
            bytes: make.gauges(
                "store_memory_bytes",
                "Memory of the store: used, the limit (max; 0 if there is none), and estimates of what it is used \
                 for. The estimates leave out configuration, the audit log and buffers. The kind borrowed is the \
                 part of waiting and dropped that is beyond the plain limits. Take the maximum over processes",
                "kind",
            ),
            full_in: make.register(Gauge::with_opts(options(
                "store_memory_full_in_seconds",
                "Time until the store is full at the rate of the last ten minutes, without history that can be cut. \
                 It is at most 30 days, even without growth or a limit. Take the minimum over processes",
            ))),
            overflowed: make.register(IntCounter::with_opts(options(
                "dropped_overflow_total",
                "Events that were deleted from a dropped list because it was full",
            ))),
            evicted: make.counters(
                "store_evicted_total",
                "Rows of logs, payloads of delivered events and dropped events that were deleted to free memory",
                &["kind"],
            ),
        };
        metrics.record(&TelemetryEvent::Memory { used: 0, max: 0 });
        metrics.record(&TelemetryEvent::MemoryByKind { footprint: Footprint::default(), full_in: FORECAST_MAX });
        metrics.record(&TelemetryEvent::MemoryBorrowed { bytes: 0 });
        for kind in ["rows", "payloads", "dropped"] {
            metrics.count(kind, 0);
        }
        metrics
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Memory { used, max } => self.set(&[("used", *used), ("max", *max)]),
            TelemetryEvent::MemoryByKind { footprint, full_in } => {
                self.set(&footprint.kinds());
                self.full_in.set(full_in.as_secs_f64().round());
            }
            TelemetryEvent::MemoryBorrowed { bytes } => self.set(&[("borrowed", *bytes)]),
            TelemetryEvent::HistoryCut { rows, payloads } => {
                self.count("rows", *rows);
                self.count("payloads", *payloads);
            }
            TelemetryEvent::DroppedEvicted { count, .. } => self.count("dropped", *count),
            TelemetryEvent::DroppedOverflowed { count } => self.overflowed.inc_by(*count),
            _ => {}
        }
    }

    fn set(&self, kinds: &[(&str, u64)]) {
        for (kind, bytes) in kinds {
            self.bytes.with_label_values(&[*kind]).set(clamp(*bytes));
        }
    }

    fn count(&self, kind: &str, count: u64) {
        self.evicted.with_label_values(&[kind]).inc_by(count);
    }
}
