//! Notices when events arrive at a store without any workspace.
//!
//! Such events are acknowledged as unmatched, like those of a workspace without endpoints. That is right for a new
//! installation. Otherwise Redis has lost its data, or the process has the wrong URL or prefix, and every event is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::store::Store;
use recadero_core::store::seek::Seek;

/// The pause between two looks at the count of unmatched events.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The pause after the store had a workspace. Asking takes a command for each partition.
const CHECK_AGAIN_AFTER: Duration = Duration::from_secs(15);

/// Counts unmatched events.
#[derive(Default, Debug)]
pub struct UnmatchedEvents(AtomicU64);

impl Sink for UnmatchedEvents {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if matches!(event, TelemetryEvent::Unmatched { .. }) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl UnmatchedEvents {
    /// Emits [`TelemetryEvent::NoWorkspaces`]. It never returns.
    pub async fn watch(self: Arc<Self>, store: Arc<dyn Store>, telemetry: Telemetry) {
        let mut is_reported = false;
        loop {
            tokio::time::sleep(CHECK_EVERY).await;
            if !is_reported && self.0.load(Ordering::Relaxed) == 0 {
                continue;
            }
            // The heartbeat reports an outage.
            let Ok(workspaces) = store.workspaces(Seek::First, None, 1).await else { continue };
            let events = self.0.swap(0, Ordering::Relaxed);
            if !workspaces.is_empty() {
                if std::mem::take(&mut is_reported) {
                    telemetry.emit(&TelemetryEvent::NoWorkspaces { events: 0 });
                }
                tokio::time::sleep(CHECK_AGAIN_AFTER).await;
            } else if events > 0 {
                is_reported = true;
                telemetry.emit(&TelemetryEvent::NoWorkspaces { events });
            }
        }
    }
}
