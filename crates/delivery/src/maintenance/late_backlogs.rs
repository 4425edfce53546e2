//! Looks at late backlogs for the [warnings of delays](recadero_core::reporting::delay_warnings).

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Result;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_history::{Depth, Reporter};

use crate::components::Components;

/// A look that fails stays due for the next pass.
pub async fn look(components: &Components, policy: &Policy, late: &[(WorkspaceId, EndpointId)]) {
    let omissions = Omissions::new(&components.telemetry, "maintenance");
    for (workspace, endpoint) in late {
        let reporter = Reporter { store: &*components.store, policy, now_ms: components.clock.unix_ms() };
        let looked = look_at(reporter, workspace, endpoint).await;
        if omissions.unless_damaged(looked, || StorePart::Endpoint(workspace.clone(), endpoint.clone())).is_err() {
            return;
        }
    }
}

async fn look_at(reporter: Reporter<'_>, workspace: &WorkspaceId, id: &EndpointId) -> Result<()> {
    let Some(endpoint) = reporter.store.endpoint(workspace, id).await? else { return Ok(()) };
    // An outage of ours shows in an attempt that is overdue, which the report sees by itself.
    let report = reporter.report(workspace, &endpoint, false, Depth::Full).await;
    reporter.store.record_delay(workspace, id, report.delay_finding()).await
}
