//! Keeps events out of a store that never had a workspace.
//!
//! Such a store would discard every event as unmatched. It is new, or else the process has the wrong URL or prefix, or Redis
//! has lost its data while no process ran. The routers do not subscribe, so those of another process keep their queues. The
//! queues are declared all the same, so that events can wait there.

use std::time::Duration;

use recadero_core::messaging::broker::Broker;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::store::MembershipStore;
use tokio::time::sleep;

use crate::intake_health::IntakeHealth;

/// How often the store is asked. It answers from its last check, without a command.
const ASK_STORE_EVERY: Duration = Duration::from_millis(50);
/// How often the broker and its queues are checked.
const CHECK_BROKER_EVERY: Duration = Duration::from_secs(1);

/// Returns when the store has or had a workspace. Until then, it reports the broker and whether events wait.
pub async fn wait(
    store: &dyn MembershipStore,
    broker: &dyn Broker,
    intake_health: &IntakeHealth,
    telemetry: &Telemetry,
) {
    if !store.awaits_first_workspace() {
        return;
    }
    let has_workspace = async {
        while store.awaits_first_workspace() {
            sleep(ASK_STORE_EVERY).await;
        }
    };
    tokio::select! {
        biased;
        () = has_workspace => telemetry.emit(&TelemetryEvent::FirstWorkspace),
        () = watch_broker(broker, intake_health, telemetry) => {}
    }
}

/// Declares the queues and reports the broker, in place of routers that have not started. Returns whether that has worked.
pub async fn prepare_broker(broker: &dyn Broker, intake_health: &IntakeHealth) -> bool {
    let error = broker.prepare().await.err();
    for queue in 0..broker.queues() {
        intake_health.update_broker(queue, error.as_ref());
    }
    error.is_none()
}

/// Never returns.
async fn watch_broker(broker: &dyn Broker, intake_health: &IntakeHealth, telemetry: &Telemetry) {
    let mut has_waiting_events = false;
    telemetry.emit(&TelemetryEvent::NoWorkspaces { has_waiting_events });
    loop {
        if prepare_broker(broker, intake_health).await && has_messages(broker).await != has_waiting_events {
            has_waiting_events = !has_waiting_events;
            telemetry.emit(&TelemetryEvent::NoWorkspaces { has_waiting_events });
        }
        sleep(CHECK_BROKER_EVERY).await;
    }
}

/// A queue whose size the broker hides may have some.
async fn has_messages(broker: &dyn Broker) -> bool {
    for queue in 0..broker.queues() {
        if broker.queue_depth(queue).await.is_ok_and(|depth| depth.is_none_or(|depth| depth.ready > 0)) {
            return true;
        }
    }
    false
}
