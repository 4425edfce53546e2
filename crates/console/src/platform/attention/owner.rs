//! Whether the owner of a disabled webhook was told.

use std::time::Duration;

use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::Endpoint;

use crate::texts::Texts;

/// After this time, a notice without a result is not waiting: its result is no longer known.
const WAITING_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// What became of the notice on each of the workspace's channels.
pub async fn notices(
    service: &Service,
    texts: &Texts,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
) -> Result<Vec<String>, Problem> {
    // There is no notice about a new endpoint that is not verified yet.
    let Some(disabled) = endpoint.disabled.filter(|disabled| disabled.reason != DisableReason::Unverified) else {
        return Ok(Vec::new());
    };
    let is_recent = service.now_ms().saturating_sub(disabled.at_ms) < millis(WAITING_MAX);
    let mut notices = Vec::new();
    for (channel, status) in service.disabling_notices(workspace, endpoint).await? {
        if status.is_some() || is_recent {
            notices.push((texts.attention.notice)(channel, status));
        }
    }
    Ok(notices)
}
