//! The rows of the page's tables. They take further reads, so only those that are shown are made.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use futures_util::future::join_all;
use recadero_api::endpoints::Reported;
use recadero_api::history::attempts::Filter;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::damage::Omissions;
use recadero_core::store::records::{Attempt, Endpoint};

use super::owner;
use super::selection::{Entry, Tally};
use crate::layout::page::Page;
use crate::platform::workspace_link::{WorkspaceLink, readable_recipients, readable_record};
use crate::texts::{Text, Texts};
use crate::webhooks::state::StateWithCause;
use crate::widgets::result;
use crate::widgets::timestamp::{Age, Timestamp};
use crate::widgets::webhook_name::WebhookName;

/// The number of attempts in which the beginning of a webhook's failures is searched.
const ATTEMPTS_MAX: usize = 100;

pub struct Row {
    pub path: String,
    pub name: WebhookName,
    pub workspace: WorkspaceLink,
    pub state: StateWithCause,
    /// Whether the owner was told, if the webhook is disabled.
    pub notices: Vec<String>,
    /// The error of the last attempt, and when it was.
    pub last_error: Option<(String, Timestamp)>,
    /// The first failure after the last delivery: what the time means, and the time.
    pub failing_since: Option<(Text, Timestamp)>,
    pub queued: u64,
    pub oldest: Option<Age>,
}

/// A workspace with its selected webhooks.
pub struct WorkspaceRow {
    pub link: WorkspaceLink,
    pub plan: String,
    pub notified: String,
    pub tally: Tally,
}

/// The workspaces of the webhooks that are `shown`, those with the most `selected` ones first.
pub async fn workspaces(
    service: &Service,
    page: &Page,
    shown: &[&Reported],
    selected: &[&Entry],
    omissions: &Omissions,
) -> Vec<WorkspaceRow> {
    let mut tallies: BTreeMap<_, _> = shown.iter().map(|it| (&it.workspace, Tally::default())).collect();
    for entry in selected {
        if let Some(tally) = tallies.get_mut(&entry.reported.workspace) {
            tally.add(entry);
        }
    }
    let read = async |(id, tally): (&WorkspaceId, Tally)| {
        let record = readable_record(service, id, omissions).await;
        WorkspaceRow {
            link: WorkspaceLink::new(page, id, &record),
            notified: readable_recipients(service, id, &record, omissions).await,
            plan: if record.plan.is_empty() { service.policy.plans.default.clone() } else { record.plan },
            tally,
        }
    };
    let mut rows = join_all(tallies.into_iter().map(read)).await;
    rows.sort_by_key(|row| Reverse(row.tally.webhooks()));
    rows
}

pub async fn endpoints(service: &Service, page: &Page, shown: &[&Reported], omissions: &Omissions) -> Vec<Row> {
    let rows = join_all(shown.iter().map(|reported| row(service, page, reported, omissions))).await;
    // The log has the cause of a problem.
    omissions.include(rows.iter().any(Result::is_err));
    rows.into_iter().flatten().collect()
}

async fn row(service: &Service, page: &Page, reported: &Reported, omissions: &Omissions) -> Result<Row, Problem> {
    let Reported { workspace, endpoint, report } = reported;
    let texts = page.texts;
    let last_error = endpoint.last_attempt.as_ref().filter(|last| last.row.outcome != Outcome::Delivered);
    let failing_since = match last_error {
        Some(_) => failing_since(service, texts, workspace, endpoint).await?,
        None => None,
    };
    Ok(Row {
        path: format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id),
        name: WebhookName::of(endpoint),
        workspace: WorkspaceLink::find(service, page, workspace, omissions).await,
        state: StateWithCause::new(service, texts, endpoint, report),
        notices: owner::notices(service, texts, workspace, endpoint).await?,
        last_error: last_error.map(|last| {
            (result::label(texts, &last.row, endpoint.config.timeout_under(&service.policy)), Timestamp(last.at_ms))
        }),
        failing_since,
        queued: endpoint.backlog_events,
        oldest: endpoint.oldest_ms.map(|at_ms| Age::new(at_ms, service.now_ms())),
    })
}

/// The first failure after the last delivery, or the earliest one that was found.
async fn failing_since(
    service: &Service,
    texts: &Texts,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
) -> Result<Option<(Text, Timestamp)>, Problem> {
    let attempts = service.attempts(workspace, &endpoint.id, &Filter::default(), None, ATTEMPTS_MAX).await?;
    let is_delivered = |attempt: &&Attempt| attempt.row.outcome == Outcome::Delivered && !attempt.is_test();
    let is_older = attempts.len() == ATTEMPTS_MAX && !attempts.iter().any(|attempt| is_delivered(&attempt));
    let label = if is_older { texts.attention.failing_since_before } else { texts.attention.failing_since };
    let failures = attempts.iter().filter(|attempt| !attempt.is_test()).take_while(|attempt| !is_delivered(attempt));
    let first = failures.filter(|attempt| matches!(attempt.row.outcome, Outcome::Failed(_))).last();
    Ok(first.map(|first| (label, Timestamp(first.at_ms))))
}
