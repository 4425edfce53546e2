//! Reads the details that an e-mail shows in addition to its notice. They are bounded and contain no secrets.
//!
//! A notice itself is small, because the script of the hot path records it. The attempts log and the error quota still
//! have the details when the e-mail is sent.

use recadero_core::decide::ids::{EndpointId, WorkspaceId};
use recadero_core::decide::notice::{DisableReason, Notice, NoticeKind};
use recadero_core::decide::policy::Policy;
use recadero_core::failures::{FailureCause, count_causes, recent_failures};
use recadero_core::store::records::{Attempt, Endpoint, Workspace};
use recadero_core::store::{Result, Store};

/// The maximum number of other endpoints that an e-mail lists.
const OTHERS_MAX: usize = 5;

/// The current details of a notice's endpoint and workspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Facts {
    /// `None` if the workspace was never set.
    pub workspace: Option<Workspace>,
    /// `None` if the endpoint has been deleted since.
    pub endpoint: Option<Endpoint>,
    /// The causes of the failed attempts in the quota window before the notice, most frequent first.
    pub causes: Vec<(FailureCause, u32)>,
    /// The last failed attempt before the notice. Failures are left out if the notice is not about any.
    pub last: Option<Attempt>,
    /// For a notice about the error quota: other endpoints with failed attempts in the window, most failures first.
    pub others: Vec<(EndpointId, u32)>,
}

/// Reads the details for a notice.
///
/// # Errors
///
/// Those of the store.
pub async fn read(store: &dyn Store, policy: &Policy, notice: &Notice) -> Result<Facts> {
    let (workspace, endpoint) = (&notice.workspace, &notice.endpoint);
    let failures = match notice.kind {
        NoticeKind::Enabled => Vec::new(),
        _ if notice.is_about_certificate() => Vec::new(),
        _ => recent_failures(store, policy, workspace, endpoint, notice.at_ms).await?,
    };
    Ok(Facts {
        workspace: store.workspace(workspace).await?,
        endpoint: store.endpoint(workspace, endpoint).await?,
        causes: count_causes(&failures),
        last: failures.into_iter().next(),
        others: match notice.reason == DisableReason::Quota.as_str() {
            true => others(store, workspace, endpoint).await?,
            false => Vec::new(),
        },
    })
}

async fn others(store: &dyn Store, workspace: &WorkspaceId, except: &EndpointId) -> Result<Vec<(EndpointId, u32)>> {
    let mut others = store.quota(workspace).await?.by_endpoint;
    others.retain(|(endpoint, _)| endpoint != except);
    others.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    others.truncate(OTHERS_MAX);
    Ok(others)
}
