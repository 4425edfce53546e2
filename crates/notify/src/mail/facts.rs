//! Reads the details that an e-mail shows in addition to its notice. They are bounded and contain no secrets.
//!
//! A notice itself is small, because the script of the hot path records it. The attempts log and the error quota still
//! have the details when the e-mail is sent.
//!
//! The log has more failures than the quota counts, because overlapping ones count once. An e-mail therefore lists only as
//! many of the newest as the quota has counted, so that its numbers add up.

use std::time::Duration;

use recadero_core::failures::{FailureCause, count_causes, recent_failures};
use recadero_core::ids::EndpointId;
use recadero_core::report::Report;
use recadero_core::reporting::loss::Loss;
use recadero_core::reporting::notice::Notice;
use recadero_core::settings::policy::{Policy, QuotaScope};
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::records::{Attempt, Endpoint, QuotaUse, Workspace};
use recadero_core::store::{Result, Store};
use recadero_history::{Depth, Reporter};
use recadero_texts::Occasion;

use super::EmailWriter;

/// The maximum number of other endpoints that an e-mail lists.
const OTHERS_MAX: usize = 5;

/// A notice is usually sent within this time.
const LATE_AFTER_MS: u64 = 3_000;

/// How long a notice waits to learn about an egress outage.
const ASK_TIME_MAX: Duration = Duration::from_secs(1);

/// The current details of a notice's endpoint and workspace.
#[derive(Clone, Debug)]
pub struct Facts {
    /// The name of the platform that writes.
    pub platform: String,
    /// `None` if the workspace was never set.
    pub workspace: Option<Workspace>,
    /// The endpoint that the e-mail is about. `None` if it has been deleted since.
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
    /// For a notice about a large backlog: whether an outage on the platform's side has kept the events waiting.
    pub is_our_outage: bool,
    /// How the endpoint is doing now. `None` if it has been deleted.
    pub report: Option<Report>,
}

impl Facts {
    /// How long the archive can send the workspace's events again.
    pub fn archived_for(&self, policy: &Policy) -> Option<Duration> {
        self.workspace.as_ref().map(|workspace| workspace.retention).unwrap_or_default().archived_for(policy)
    }
}

/// What an e-mail says about lost events.
#[derive(Clone, Copy, Debug)]
pub struct Lost {
    pub events: u64,
    pub copies: u64,
    pub is_archived: bool,
    pub is_archive_incomplete: bool,
}

impl Lost {
    /// The count of the outage that a notice belongs to. Without one, what the endpoint's dropped list says, which forgets a
    /// loss at the next delivery.
    pub fn of(notice: &Notice, facts: &Facts, policy: &Policy) -> Self {
        let endpoint = facts.endpoint.as_ref();
        if let Some((endpoint, lost)) = endpoint.zip(facts.report.as_ref().and_then(|report| report.missing.lost))
            && (lost.loss.is_of_last_outage(endpoint.enable_epoch) || notice.at_ms <= lost.loss.last_ms)
        {
            let Loss { events, copies, .. } = lost.loss;
            return Self {
                events,
                copies,
                is_archived: lost.is_archived,
                is_archive_incomplete: lost.is_archive_incomplete,
            };
        }
        let events = endpoint.map_or(0, |endpoint| endpoint.dropped.gone);
        Self { events, copies: 0, is_archived: facts.archived_for(policy).is_some(), is_archive_incomplete: false }
    }
}

/// Reads the details for a notice.
///
/// # Errors
///
/// Those of the store.
pub async fn read(writer: &EmailWriter, notice: &Notice) -> Result<Facts> {
    let (store, policy) = (&*writer.store, &*writer.policy);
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
    let endpoint = store.endpoint(workspace, id).await?;
    let last_attempt = endpoint.as_ref().and_then(|endpoint| endpoint.last_attempt.as_ref());
    let mut failures = match occasion {
        Occasion::Recovered | Occasion::HostRecovered | Occasion::Certificate | Occasion::Swallowed => Vec::new(),
        // Earlier failures are not the cause, or were days ago. What matters is whether the next attempt would fail as well.
        Occasion::Expiring
        | Occasion::Behind
        | Occasion::Delayed
        | Occasion::Filling
        | Occasion::Waiting
        | Occasion::Aging
        | Occasion::Evicted => last_attempt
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
    let is_our_outage = match (&endpoint, occasion) {
        (Some(endpoint), Occasion::Filling | Occasion::Evicted) => is_our_outage(store, notice, endpoint).await,
        _ => false,
    };
    let mut report = None;
    if let Some(endpoint) = &endpoint {
        let reporter = Reporter { store, policy, now_ms: writer.clock.unix_ms() };
        report = Some(reporter.report(workspace, endpoint, is_our_outage, Depth::Full).await);
    }
    Ok(Facts {
        is_our_outage,
        report,
        platform: writer.platform.clone(),
        workspace: store.workspace(workspace).await?,
        quota_used: worst.is_some().then_some(quota.used),
        causes: count_causes(&failures),
        last: failures.into_iter().next(),
        others: others(store, notice, &quota.by_endpoint).await?,
        endpoint,
    })
}

/// Whether a pause or an egress outage delayed the endpoint at the time of the notice.
async fn is_our_outage(store: &dyn Store, notice: &Notice, endpoint: &Endpoint) -> bool {
    // An outage can spare an endpoint. If the notice is sent late, the last attempt cannot show that.
    let is_late = endpoint.last_attempt.as_ref().is_some_and(|last| last.at_ms > notice.at_ms + LATE_AFTER_MS);
    if !is_late && !endpoint.is_overdue(notice.at_ms) {
        return false;
    }
    if store.interventions().is_paused() {
        return true;
    }
    // These keys may be on another node than the workspace, and the notice is sent without them if that is unavailable.
    let exists = async |key| matches!(tokio::time::timeout(ASK_TIME_MAX, store.get(&key)).await, Ok(Ok(Some(_))));
    exists(EphemeralKey::egress_outage()).await || exists(EphemeralKey::egress_outage_at(notice.at_ms)).await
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
