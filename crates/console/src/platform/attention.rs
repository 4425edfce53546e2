//! What is wrong now, for administrators: failing endpoints, next retry first, disabled ones, most recent first, and the
//! workspaces that they belong to.
//!
//! Both lists have at most [`LIST_MAX`] endpoints. They are the ones that the store finds with a bounded read per
//! partition ([`overview`](recadero_core::store::QueryStore::overview)), without visiting every endpoint.

use std::collections::BTreeMap;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State as Shared;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, stream};
use recadero_api::access::auth::Staff;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::roles::Census;
use recadero_core::store::damage::Omissions;
use recadero_core::store::ignored_types::IgnoredType;
use recadero_core::store::records::{Attempt, Endpoint};

use self::selection::{Count, Criterion, Selection, SelectionLink};
use super::workspace_link::{WorkspaceLink, readable_recipients, readable_record};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::state::{State, StateWithCause};
use crate::widgets::result;
use crate::widgets::timestamp::{Age, Timestamp};
use crate::widgets::webhook_name::WebhookName;

mod owner;
mod selection;

/// The lists, by their names in the page's URL.
const FAILING: &str = "failing";
const DISABLED: &str = "disabled";

/// Endpoints per list.
const LIST_MAX: usize = 25;

/// The number of attempts in which the beginning of a webhook's failures is searched.
const ATTEMPTS_MAX: usize = 100;

/// The number of workspaces that are read at the same time.
const CONCURRENT_READS: usize = 16;

#[derive(Template)]
#[template(path = "console/platform/attention.html")]
struct NeedsAttention {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    /// What is wrong with the installation itself.
    faults: Vec<Text>,
    figures: [Figure; 6],
    /// Whether no webhook needs attention.
    is_all_well: bool,
    /// Whether a part of the store was skipped.
    is_incomplete: bool,
    path: String,
    selection: Selection,
    /// How many webhooks have the same cause or host, with the title of each group.
    groups: [(Text, Vec<Count>); 2],
    workspaces: Vec<WorkspaceRow>,
    lists: Vec<List>,
    list_limit: String,
    /// The event types that were discarded, and when.
    ignored: Vec<(IgnoredType, Timestamp)>,
}

struct Figure {
    name: Text,
    value: String,
    /// Selects the webhooks that are counted, if there is a list of them.
    link: Option<SelectionLink>,
}

struct List {
    id: &'static str,
    title: Text,
    empty: Text,
    rows: Vec<Row>,
}

struct Row {
    path: String,
    name: WebhookName,
    workspace: WorkspaceLink,
    state: StateWithCause,
    /// Whether the owner was told, if the webhook is disabled.
    notices: Vec<String>,
    /// The error of the last attempt, and when it was.
    last_error: Option<(String, Timestamp)>,
    /// The first failure after the last delivery: what the time means, and the time.
    failing_since: Option<(Text, Timestamp)>,
    queued: u64,
    oldest: Option<Age>,
}

/// A workspace with the webhooks that are in the lists.
struct WorkspaceRow {
    link: WorkspaceLink,
    plan: String,
    notified: String,
    failing: usize,
    disabled: usize,
    queued: u64,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/trouble", get(needs_attention))
}

/// A line for lost data, or else one for each role that no process performs.
fn faults(service: &Service, texts: &'static Texts) -> Vec<Text> {
    if service.is_data_lost() {
        return vec![texts.attention.data_lost];
    }
    let missing =
        service.census().into_iter().flat_map(Census::roles).filter(|(_, performers)| performers.is_missing());
    missing.map(|(role, _)| (texts.attention.missing_role)(role)).collect()
}

async fn needs_attention(
    page: Page,
    _: Staff,
    Shared(service): Shared<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let (texts, selection) = (page.texts, Selection::of(&params));
    let path = format!("{}/trouble", page.base());
    let omissions = service.omissions();
    let overview = service.overview(LIST_MAX, &omissions).await?;
    let mut disabled = service.readable_endpoints(page.url_access(), &overview.disabled, &omissions).await;
    disabled.retain(|(_, endpoint)| endpoint.disabled.is_some());
    let mut failing = service.readable_endpoints(page.url_access(), &overview.suspect, &omissions).await;
    failing.retain(|(_, endpoint)| endpoint.disabled.is_none());
    let oldest_ms = disabled.iter().chain(&failing).filter_map(|(_, endpoint)| endpoint.oldest_ms).min();
    let oldest = oldest_ms.map_or(texts.terms.none.to_owned(), |at_ms| Age::new(at_ms, service.now_ms()).text());
    let count = |status| {
        let count = overview.endpoints.iter().find(|(other, _)| *other == status).map_or(0, |(_, count)| *count);
        count.to_string()
    };
    let figure = |name, value| Figure { name, value, link: None };
    let linked = |name, value, list| Figure { name, value, link: Some(selection.link(&path, Criterion::List, list)) };
    let more = if overview.suspect.len() < LIST_MAX { "" } else { "+" };
    let figures = [
        linked(texts.attention.failing, format!("{}{more}", failing.len()), FAILING),
        linked(texts.attention.disabled, count(EndpointStatus::Disabled), DISABLED),
        figure(texts.attention.paused, count(EndpointStatus::Paused)),
        figure(texts.attention.enabled, count(EndpointStatus::Enabled)),
        figure(texts.queue.title, overview.backlog_events.to_string()),
        figure(texts.terms.oldest_event, oldest),
    ];
    let listed: Vec<_> = failing.iter().chain(&disabled).collect();
    let is_all_well = listed.is_empty();
    let groups = [
        (texts.attention.by_cause, selection.count_causes(&service, texts, &path, &listed)),
        (texts.attention.by_host, selection.count_hosts(texts, &path, &listed)),
    ];
    failing.retain(|(_, endpoint)| selection.has_list(FAILING) && selection.matches(endpoint));
    disabled.retain(|(_, endpoint)| selection.has_list(DISABLED) && selection.matches(endpoint));
    let workspaces = workspaces(&service, &page, &failing, &disabled, &omissions).await;
    let mut lists = vec![
        List {
            id: FAILING,
            title: texts.attention.failing_list,
            empty: texts.attention.none_failing,
            rows: rows(&service, &page, failing, &omissions).await,
        },
        List {
            id: DISABLED,
            title: texts.attention.disabled_list,
            empty: texts.attention.none_disabled,
            rows: rows(&service, &page, disabled, &omissions).await,
        },
    ];
    lists.retain(|list| selection.has_list(list.id));
    let breadcrumbs = vec![Breadcrumb::current(texts.attention.title)];
    let list_limit = (texts.attention.list_limit)(LIST_MAX);
    let ignored = service.ignored_types(&omissions).await;
    Ok(show(&NeedsAttention {
        ignored: ignored.into_iter().map(|ignored| (ignored.clone(), Timestamp(ignored.at_ms))).collect(),
        breadcrumbs,
        texts,
        faults: faults(&service, texts),
        figures,
        is_all_well,
        is_incomplete: omissions.is_incomplete(),
        path,
        selection,
        groups,
        workspaces,
        lists,
        list_limit,
        page,
    }))
}

/// The workspaces of the endpoints, those with the most failing and disabled webhooks first.
async fn workspaces(
    service: &Service,
    page: &Page,
    failing: &[(WorkspaceId, Endpoint)],
    disabled: &[(WorkspaceId, Endpoint)],
    omissions: &Omissions,
) -> Vec<WorkspaceRow> {
    let mut found = BTreeMap::<&WorkspaceId, (usize, usize, u64)>::new();
    for (workspace, endpoint) in failing {
        let (failing, _, queued) = found.entry(workspace).or_default();
        (*failing, *queued) = (*failing + 1, *queued + endpoint.backlog_events);
    }
    for (workspace, endpoint) in disabled {
        let (_, disabled, queued) = found.entry(workspace).or_default();
        (*disabled, *queued) = (*disabled + 1, *queued + endpoint.backlog_events);
    }
    let read = async |(id, (failing, disabled, queued)): (&WorkspaceId, (usize, usize, u64))| {
        let record = readable_record(service, id, omissions).await;
        WorkspaceRow {
            link: WorkspaceLink::new(page, id, &record),
            notified: readable_recipients(service, id, &record, omissions).await,
            plan: if record.plan.is_empty() { service.policy.plans.default.clone() } else { record.plan },
            failing,
            disabled,
            queued,
        }
    };
    let mut rows: Vec<_> = stream::iter(found).map(read).buffered(CONCURRENT_READS).collect().await;
    rows.sort_by_key(|row: &WorkspaceRow| std::cmp::Reverse(row.failing + row.disabled));
    rows
}

async fn rows(
    service: &Service,
    page: &Page,
    endpoints: Vec<(WorkspaceId, Endpoint)>,
    omissions: &Omissions,
) -> Vec<Row> {
    let rows = stream::iter(endpoints).map(|endpoint| row(service, page, endpoint, omissions));
    let rows: Vec<_> = rows.buffered(CONCURRENT_READS).collect().await;
    // The log has the cause of a problem.
    omissions.include(rows.iter().any(Result::is_err));
    rows.into_iter().flatten().collect()
}

async fn row(
    service: &Service,
    page: &Page,
    (workspace, endpoint): (WorkspaceId, Endpoint),
    omissions: &Omissions,
) -> Result<Row, Problem> {
    let texts = page.texts;
    let state = State::find(service, &workspace, &endpoint).await?;
    let last_error = endpoint.last_attempt.as_ref().filter(|last| last.row.outcome != Outcome::Delivered);
    let failing_since = match last_error {
        Some(_) => failing_since(service, texts, &workspace, &endpoint).await?,
        None => None,
    };
    let workspace_path = format!("{}/workspaces/{workspace}", page.base());
    Ok(Row {
        path: format!("{workspace_path}/endpoints/{}", endpoint.id),
        name: WebhookName::of(&endpoint),
        workspace: WorkspaceLink::find(service, page, &workspace, omissions).await,
        state: StateWithCause::new(service, texts, state, &endpoint),
        notices: owner::notices(service, texts, &workspace, &endpoint).await?,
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
