//! Starts the routers once the store looks like the right one. A wrong one would discard every event as unmatched.

use std::sync::Arc;
use std::time::Duration;

use recadero_archive::{Archive, Refusal};
use recadero_core::observe::telemetry::{IntakeStop, TelemetryEvent};
use recadero_intake::first_workspace;
use recadero_intake::intake_health::IntakeHealth;
use recadero_intake::router::Router;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::Components;

/// An archive that does not answer within this time does not hold up the intake.
const ARCHIVE_WAIT_MAX: Duration = Duration::from_secs(5);
/// How often a foreign archive is examined again.
const EXAMINE_ARCHIVE_EVERY: Duration = Duration::from_secs(2);

/// The routers of a process, before they start.
pub(super) struct Intake {
    pub routers: Vec<Router>,
    pub health: Arc<IntakeHealth>,
    pub archive: Option<Arc<Archive>>,
}

impl Intake {
    pub async fn start(self, components: Components, tasks: TaskTracker, stop: CancellationToken) {
        let Components { store, broker, telemetry, .. } = &components;
        stop.run_until_cancelled(first_workspace::wait(&**store, &**broker, &self.health, telemetry)).await;
        if let Some(archive) = &self.archive {
            stop.run_until_cancelled(wait_for_own_archive(archive, &components, &self.health)).await;
        }
        for router in self.routers {
            tasks.spawn(router.run(stop.clone()));
        }
    }
}

/// A platform creates workspaces all the time, so a wrong store soon has one. The archive then still tells it from the right one.
async fn wait_for_own_archive(archive: &Archive, components: &Components, health: &IntakeHealth) {
    if !matches!(timeout(ARCHIVE_WAIT_MAX, archive.has_wrong_store()).await, Ok(Ok(true))) {
        return;
    }
    let telemetry = &components.telemetry;
    let reason = Some(IntakeStop::ForeignArchive);
    telemetry.emit(&TelemetryEvent::Intake { is_running: false, reason, detail: Some(&Refusal::Foreign.to_string()) });
    while !matches!(archive.has_wrong_store().await, Ok(false)) {
        first_workspace::prepare_broker(&*components.broker, health).await;
        sleep(EXAMINE_ARCHIVE_EVERY).await;
    }
    telemetry.emit(&TelemetryEvent::Intake { is_running: true, reason: None, detail: None });
}
