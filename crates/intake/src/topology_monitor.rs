//! Has the broker restore lost exchanges, queues and bindings, and reports what was or is missing.
//!
//! A consumer notices only the loss of its queue. Without a binding it just receives nothing, while RabbitMQ confirms
//! the events that it drops.

use std::time::Duration;

use recadero_core::messaging::broker::{Broker, TopologyStatus};
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};

/// The time between two checks. A loss is restored within ten seconds even if one check fails.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// Checks the topology again and again. Returns if the broker cannot lose it.
pub(super) async fn run(broker: &dyn Broker, telemetry: &Telemetry) {
    let mut reported = None;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let TopologyStatus { restored, missing } = match broker.check_topology().await {
            Ok(Some(status)) => status,
            Ok(None) => return,
            // The routers report that RabbitMQ is unavailable.
            Err(_) => continue,
        };
        for entity in &restored {
            telemetry.emit(&TelemetryEvent::TopologyRestored { entity });
        }
        if missing != reported {
            telemetry.emit(&TelemetryEvent::Topology { missing: missing.as_deref() });
            reported = missing;
        }
    }
}
