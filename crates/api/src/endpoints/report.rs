//! The [report](recadero_core::report) of an endpoint, and its JSON.

use futures_util::{StreamExt, stream};
use recadero_core::advice::cause::Cause;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{Config, Endpoint};
use recadero_history::{Depth, Reporter};
use recadero_texts::{Explanation, Locale};
use serde::Serialize;
use utoipa::ToSchema;

use crate::history::attempts::ExplanationView;
use crate::{Service, UrlAccess};

/// The number of reports that a list reads at the same time.
const CONCURRENT_READS: usize = 32;

/// An endpoint in a list.
pub struct Reported {
    pub workspace: WorkspaceId,
    pub endpoint: Endpoint,
    pub report: Report,
}

impl Service {
    /// The report of an endpoint that was just read. `access` is for the URL of another endpoint that it may blame.
    pub async fn report(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        depth: Depth,
    ) -> Report {
        let reporter = Reporter { store: &*self.store, policy: &self.policy, now_ms: self.now_ms() };
        let mut report = reporter.report(workspace, endpoint, self.is_postponed(endpoint), depth).await;
        if let Some(blame) = &mut report.blame {
            access.mask(blame.endpoint.as_mut_slice());
        }
        report
    }

    /// Adds their reports to the endpoints of a list.
    pub async fn with_reports(&self, access: UrlAccess, endpoints: Vec<(WorkspaceId, Endpoint)>) -> Vec<Reported> {
        let add_report = async |(workspace, endpoint): (WorkspaceId, Endpoint)| {
            let report = self.report(access, &workspace, &endpoint, Depth::List).await;
            Reported { workspace, endpoint, report }
        };
        stream::iter(endpoints).map(add_report).buffered(CONCURRENT_READS).collect().await
    }
}

/// How an endpoint is doing, and what to do about it. Later releases may add values.
#[derive(Serialize, ToSchema)]
#[schema(as = Report)]
pub struct ReportView {
    /// - `new`: there was no attempt in the time that the log covers.
    /// - `healthy`: events are delivered.
    /// - `behind`: nothing needs a repair, but new events wait for more than a minute.
    /// - `limited`: events wait because the receiver answers 429 if it gets more.
    /// - `dropped`: nothing fails, but the receiver lacks events that can be resent.
    /// - `excluding`: in the last 24 hours, the conditions have excluded every event that they apply to.
    /// - `postponed`: events wait because of an outage on the platform's side.
    /// - `retrying`: an event has failed, and will be retried.
    /// - `failing`: the receiver has an outage, its last event or test has failed, or something else answers in its place.
    /// - `disabled-automatically`, `disabled-manually`, `unverified`: the endpoint is disabled.
    /// - `paused`: the workspace's plan does not include webhooks.
    state: &'static str,
    /// Why events do not arrive, or arrive late, such as `timeout`, `not_found`, `bot_filter`, `too_many`, `own_rate` or
    /// `shared_quota`. Null if nothing is wrong, or the cause is not known.
    cause: Option<&'static str>,
    /// The cause in sentences.
    explanation: Option<ExplanationView>,
    /// With the cause `shared_quota`, the id of the endpoint that had most of the failures. It may have been deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    caused_by: Option<EndpointId>,
    /// What the owner should do next: `test`, `change_url`, `accept_status`, `change_format`, `finish_rotation`, `set_rate`,
    /// `lower_rate`, `speed_up`, `enable` or `resend`. Null if there is nothing to do.
    next_step: Option<&'static str>,
    /// When the events were received that got 200 with the challenge of a bot filter or the error of a chat service. They
    /// count as delivered. It is returned for seven days, or until a replay has covered the period.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    swallowed: Option<SwallowedView>,
}

/// A period to use as `filter.since` and `filter.until` of a replay.
#[derive(Serialize, ToSchema)]
#[schema(as = Swallowed)]
struct SwallowedView {
    /// None of the events was received earlier.
    #[schema(format = DateTime)]
    since: String,
    /// All were received before this time.
    #[schema(format = DateTime)]
    until: String,
}

impl ReportView {
    pub(super) fn of(report: &Report, config: &Config, policy: &Policy) -> Self {
        let blame = report.blame.as_ref().filter(|_| report.cause == Some(Cause::SharedQuota));
        let swallowed_ms = report.missing.swallowed_ms.as_ref();
        Self {
            state: report.state.name().as_str(),
            cause: report.cause.map(Cause::as_str),
            explanation: Explanation::of_report(Locale::En, report, config, policy).map(ExplanationView::from),
            caused_by: blame.map(|blame| blame.id.clone()),
            next_step: report.next_step.map(NextStep::as_str),
            swallowed: swallowed_ms.map(|ms| SwallowedView { since: rfc3339(ms.start), until: rfc3339(ms.end) }),
        }
    }
}
