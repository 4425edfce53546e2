//! Reports how many messages wait in the broker's queues, and for how long.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join3;
use recadero_core::messaging::broker::{Broker, RejectedQueue};
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::intake_health::IntakeHealth;
use crate::topology_monitor;

/// How often the queues are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Checks the queues and the topology until `stop` is cancelled, as far as the broker shows them.
pub async fn run(
    broker: Arc<dyn Broker>,
    intake_health: Arc<IntakeHealth>,
    telemetry: Telemetry,
    stop: CancellationToken,
) {
    let watching = join3(
        watch_event_queues(&*broker, &intake_health, &telemetry),
        watch_rejected_queue(&*broker, &telemetry),
        topology_monitor::run(&*broker, &telemetry),
    );
    stop.run_until_cancelled(watching).await;
}

async fn watch_event_queues(broker: &dyn Broker, intake_health: &IntakeHealth, telemetry: &Telemetry) {
    loop {
        sleep(CHECK_INTERVAL).await;
        for queue in 0..broker.queues() {
            let depth = match broker.queue_depth(queue).await {
                Ok(Some(depth)) => depth,
                Ok(None) => continue,
                // The routers report the error.
                Err(_) => break,
            };
            let lag = intake_health.positions.lag(queue, depth.ready);
            telemetry.emit(&TelemetryEvent::Queue { name: &depth.name, ready: depth.ready, lag });
        }
    }
}

async fn watch_rejected_queue(broker: &dyn Broker, telemetry: &Telemetry) {
    loop {
        sleep(CHECK_INTERVAL).await;
        // The routers report a lost connection, and the check of the topology a missing queue.
        let Ok(Some(RejectedQueue { messages, newly_expired })) = broker.rejected_queue().await else { continue };
        telemetry.emit(&TelemetryEvent::RejectedQueue { messages });
        if newly_expired > 0 {
            telemetry.emit(&TelemetryEvent::Expired { count: newly_expired });
        }
    }
}
