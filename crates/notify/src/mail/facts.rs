//! Reads the details that an e-mail shows in addition to its notice. They are bounded and contain no secrets.
//!
//! A notice itself is small, because the script of the hot path records it. The attempts log and the error quota still
//! have the details when the e-mail is sent.
//!
//! The log has more failures than the quota counts, because overlapping ones count once. An e-mail therefore lists only as
//! many of the newest as the quota has counted, so that its numbers add up.

use recadero_core::failures::{FailureCause, count_causes, recent_failures};
use recadero_core::ids::EndpointId;
use recadero_core::reporting::notice::Notice;
use recadero_core::settings::policy::{Policy, QuotaScope};
use recadero_core::store::records::{Attempt, Endpoint, QuotaUse, Workspace};
use recadero_core::store::{Result, Store};
use recadero_texts::Occasion;

/// The maximum number of other endpoints that an e-mail lists.
const OTHERS_MAX: usize = 5;

/// The current details of a notice's endpoint and workspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Facts {
    /// The name of the platform that writes.
    pub platform: String,
    /// `None` if the workspace was never set.
    pub workspace: Option<Workspace>,
    /// The endpoint that the e-mail is about. `None` if it has been deleted since. Its `dropped.gone` counts all
    /// events that were lost in the outage, even if that is over.
    pub endpoint: Option<Endpoint>,
    /// For a warning about a shared quota: how many failures it counts. `endpoint` is then the one with most of them.
    /// `None` if failures have left the window since the notice, whose own count and endpoint are shown instead.
    pub quota_used: Option<u32>,
    /// The causes of the endpoint's latest failed attempts, most frequent first.
    pub causes: Vec<(FailureCause, u32)>,
    /// The last of these attempts. Failures are left out if the notice is not about any.
    pub last: Option<Attempt>,
    /// For a notice about the error quota: other endpoints with failed attempts in the window, most failures first.
    pub others: Vec<(Endpoint, u32)>,
}

/// Reads the details for a notice.
///
/// # Errors
///
/// Those of the store.
pub async fn read(store: &dyn Store, policy: &Policy, platform: &str, notice: &Notice) -> Result<Facts> {
    let (workspace, occasion) = (&notice.workspace, Occasion::of(notice));
    let mut quota = match occasion {
        Occasion::QuotaWarning | Occasion::Quota => store.quota(workspace).await?,
        _ => QuotaUse::default(),
    };
    // Among equals, the endpoint of the notice comes first.
    quota.by_endpoint.sort_by_key(|(endpoint, count)| (std::cmp::Reverse(*count), *endpoint != notice.endpoint));
    let is_warning = occasion == Occasion::QuotaWarning;
    let is_shared = policy.quota.scope == QuotaScope::Workspace;
    let is_current = is_warning && is_shared && Some(u64::from(quota.used)) >= notice.count;
    let worst = quota.by_endpoint.first().filter(|_| is_current).cloned();
    let (id, counted) = match &worst {
        Some((id, count)) => (id, u64::from(*count)),
        None if is_warning => (&notice.endpoint, notice.count.unwrap_or_default()),
        None => (&notice.endpoint, u64::from(policy.quota.limit) + 1),
    };
    let mut endpoint = store.endpoint(workspace, id).await?;
    if let Some(endpoint) = &mut endpoint
        && let Some(loss) = store.loss(workspace, id).await?
    {
        let is_of_this_outage = loss.is_of_last_outage(endpoint.enable_epoch) && loss.is_recent(notice.at_ms);
        if is_of_this_outage || notice.at_ms <= loss.last_ms {
            endpoint.dropped.gone = loss.events;
        }
    }
    let last_attempt = endpoint.as_ref().and_then(|endpoint| endpoint.last_attempt.as_ref());
    let mut failures = match occasion {
        Occasion::Recovered | Occasion::Certificate => Vec::new(),
        // Earlier failures are not the cause, or were days ago. What matters is whether the next attempt would fail as well.
        Occasion::Expiring | Occasion::Behind | Occasion::Evicted => last_attempt
            .filter(|last| FailureCause::of(last).is_some() && !last.row.is_split())
            .into_iter()
            .cloned()
            .collect(),
        _ => {
            let latest_ms = last_attempt.filter(|_| worst.is_some()).map_or(0, |last| last.at_ms);
            recent_failures(store, policy, workspace, id, notice.at_ms.max(latest_ms)).await?
        }
    };
    failures.truncate(usize::try_from(counted).unwrap_or(usize::MAX));
    quota.by_endpoint.retain(|(other, _)| other != id && (worst.is_some() || !is_warning));
    quota.by_endpoint.truncate(OTHERS_MAX);
    Ok(Facts {
        platform: platform.to_owned(),
        workspace: store.workspace(workspace).await?,
        quota_used: worst.is_some().then_some(quota.used),
        causes: count_causes(&failures),
        last: failures.into_iter().next(),
        others: others(store, notice, &quota.by_endpoint).await?,
        endpoint,
    })
}

async fn others(store: &dyn Store, notice: &Notice, counts: &[(EndpointId, u32)]) -> Result<Vec<(Endpoint, u32)>> {
    if counts.is_empty() {
        return Ok(Vec::new());
    }
    let ids: Vec<_> = counts.iter().map(|(id, _)| id.clone()).collect();
    let with_count = |endpoint: Endpoint| {
        let (_, count) = counts.iter().find(|(id, _)| *id == endpoint.id)?;
        Some((endpoint, *count))
    };
    Ok(store.endpoints_among(&notice.workspace, &ids).await?.into_iter().filter_map(with_count).collect())
}
