//! Metrics of what RabbitMQ and Redis do to events that Recadero cannot prevent.

use prometheus::{IntCounter, IntGauge, IntGaugeVec};
use recadero_core::observe::telemetry::{DurabilityGap, TelemetryEvent};

use super::clamp;
use super::factory::Factory;

pub struct ServerMetrics {
    with_priority: IntCounter,
    expired: IntCounter,
    rejected_queue: IntGauge,
    topology_restored: IntCounter,
    topology_missing: IntGauge,
    durability_degraded: IntGaugeVec,
}

impl ServerMetrics {
    pub fn new(make: &Factory<'_>) -> Self {
        let durability_degraded = make.gauges(
            "durability_degraded",
            "1 while writes to Redis do not wait for a replica. A replica counts as missing until it returns, \
                 for at most an hour",
            "reason",
        );
        for gap in DurabilityGap::ALL {
            durability_degraded.with_label_values(&[gap.as_str()]);
        }
        Self {
            with_priority: make
                .counter("events_with_priority_total", "Events with a priority, by which RabbitMQ 4 reorders them"),
            expired: make.counter(
                "events_expired_total",
                "Messages whose expiration passed in a queue of RabbitMQ. Every router counts those among the first \
                 1,000 in recadero.rejected while that queue has no consumer, and again after a restart. Take the \
                 maximum over processes",
            ),
            rejected_queue: make.gauge(
                "rejected_queue_messages",
                "Messages in the queue recadero.rejected. Take the maximum over processes",
            ),
            topology_restored: make
                .counter("topology_restored_total", "Lost exchanges, queues and bindings that were declared again"),
            topology_missing: make
                .gauge("topology_missing", "1 while an exchange, queue or binding is missing, even one of a source"),
            durability_degraded,
        }
    }

    pub fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Prioritized { .. } => self.with_priority.inc(),
            TelemetryEvent::Expired { count } => self.expired.inc_by(*count),
            TelemetryEvent::RejectedQueue { messages } => self.rejected_queue.set(clamp(*messages)),
            TelemetryEvent::TopologyRestored { .. } => self.topology_restored.inc(),
            TelemetryEvent::Topology { missing } => self.topology_missing.set(i64::from(missing.is_some())),
            TelemetryEvent::Durability { gap, is_open, .. } => {
                self.durability_degraded.with_label_values(&[gap.as_str()]).set(i64::from(*is_open));
            }
            _ => {}
        }
    }
}
