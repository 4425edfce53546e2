//! The webhooks of a workspace: a list, an introduction if there are none, or an explanation if the plan does not include
//! webhooks.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State as Shared;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_api::endpoints::Depth;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::WorkspaceId;
use recadero_core::report::state::StateName;
use recadero_core::store::records::Endpoint;

use super::endpoint_head::EndpointActions;
use super::figures::Undelivered;
use super::questions::FROM_LIST_QUERY;
use super::quota::Quota;
use super::state::StateWithCause;
use crate::events::found::{FoundEvents, SearchQuery};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::chart::SmallChart;
use crate::widgets::list_page::{ListPage, PageLinks};
use crate::widgets::sort::{Column as _, Heading};
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;
use crate::widgets::{chart, event_names, list_page};
use crate::workspace::notices;

mod cursor;
mod selection;

use selection::{Column, Position, Selection};

/// Endpoints per page.
const PAGE_ROWS: usize = 25;

/// The number of endpoints that are easier to look through than to filter.
const UNFILTERED_MAX: usize = 5;

/// The number of endpoints whose statistics are read at the same time.
const CONCURRENT_READS: usize = 16;

/// The number of event types that a row names.
const NAMES_MAX: usize = 2;

#[derive(Template)]
#[template(path = "console/webhooks/endpoints.html")]
struct Endpoints {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    rows: Vec<Row>,
    headings: [Heading; 6],
    links: PageLinks,
    selection: Selection,
    /// The events of a text that no webhook matches. It may be the id of an event or a contact.
    found: Option<FoundEvents>,
    /// The page that searches for these events, unless this one does.
    log_search: Option<String>,
    /// How many webhooks there are, or match the filter.
    count: String,
    /// Whether the workspace has no endpoints at all.
    is_empty: bool,
    /// Whether staff have opened an id that has neither settings nor endpoints.
    is_unknown: bool,
    /// Whether the plan includes webhooks.
    is_entitled: bool,
    current_plan: String,
    entitled_plans: String,
    /// Whether the list is long enough to be filtered, or is filtered.
    has_filters: bool,
    quota: Option<Quota>,
    /// Whether nobody would be told of a failure.
    lacks_recipients: bool,
}

impl Endpoints {
    fn has_urgent_rows(&self) -> bool {
        self.rows.iter().any(|row| row.is_urgent)
    }
}

struct Row {
    path: String,
    name: WebhookName,
    events: String,
    state: StateWithCause,
    /// Whether it was disabled automatically, and so waits for its owner.
    is_urgent: bool,
    undelivered: Undelivered,
    chart: SmallChart,
    actions: Option<EndpointActions>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}", get(list))
}

async fn list(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    Shared(service): Shared<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let texts = page.texts;
    let selection = Selection::of(&params);
    let seek = list_page::seek(&params, |text| Position::parse(text, selection.sort))?;
    let path = format!("{}/workspaces/{workspace}", page.base());
    let href = |sort, cursor: &str| format!("{path}?{}", selection.to_query(sort, cursor));
    let total = service.endpoint_ids(&workspace).await?.len();
    let (endpoints, matches) =
        selection.read(&service, page.url_access(), &workspace, &seek, PAGE_ROWS + 1, total).await?;
    let Some(list) = ListPage::new(&seek, endpoints, PAGE_ROWS, |(position, _)| position.to_text(selection.sort))
    else {
        return Ok(page.context.redirect_back(&href(selection.sort, "")));
    };
    let links = list.links(texts, |cursor| href(selection.sort, cursor));
    let heading = |by, label, class| selection.sort.heading(by, label, class, |sort| href(sort, ""));
    let headings = [
        heading(Column::Name, texts.terms.webhook, ""),
        heading(Column::Status, texts.terms.status, "w-status"),
        heading(Column::Queued, texts.figures.waiting, "w-2 number"),
        heading(Column::Dropped, texts.figures.dropped, "w-3 number"),
        heading(Column::Delivered, texts.webhooks.last_24_hours, "w-chart"),
        heading(Column::ResponseTime, texts.webhooks.response_time, "w-time"),
    ];
    let endpoints = list.rows.into_iter().map(|(_, endpoint)| endpoint);
    let rows = stream::iter(endpoints).map(|endpoint| row(&service, &page, &workspace, endpoint));
    let mut rows: Vec<_> = rows.buffered(CONCURRENT_READS).try_collect().await?;
    // On several pages, this would break the order from one page to the next.
    if selection.sort == Column::DEFAULT && total <= PAGE_ROWS {
        rows.sort_by_key(|row| !row.is_urgent);
    }
    let (mut found, mut log_search) = (None, None);
    match selection.text.trim() {
        "" => {}
        id if matches == 0 => {
            let query = SearchQuery { text: id.to_owned(), ..SearchQuery::default() };
            found = Some(FoundEvents::find(&service, &page, &workspace, &query, &Params::default()).await?);
        }
        id => log_search = Some(format!("{path}/events?{}", url_query([("query", id)]))),
    }
    let quota = if total == 0 { None } else { Quota::of_workspace(&service, &page, &workspace).await? };
    let (is_entitled, plan) =
        page.workspace.as_ref().map_or((false, ""), |workspace| (workspace.has_webhooks, workspace.plan.as_str()));
    let is_set = page.workspace.as_ref().is_some_and(|workspace| workspace.is_set);
    Ok(show(&Endpoints {
        breadcrumbs: page.breadcrumbs(Vec::new()),
        texts,
        rows,
        headings,
        links,
        count: match selection.has_filter() {
            false => (texts.webhooks.total)(total),
            true => (texts.webhooks.matches)(matches, total),
        },
        has_filters: total > UNFILTERED_MAX || selection.has_filter(),
        path,
        selection,
        found,
        log_search,
        is_empty: total == 0,
        is_unknown: page.is_staff() && total == 0 && !is_set,
        is_entitled,
        current_plan: (texts.webhooks.current_plan)(plan),
        entitled_plans: (texts.webhooks.available_plans)(&service.policy.plans.entitled.join(", ")),
        quota,
        lacks_recipients: total > 0 && is_entitled && notices::lacks_recipients(&service, &workspace).await,
        page,
    }))
}

async fn row(service: &Service, page: &Page, workspace: &WorkspaceId, endpoint: Endpoint) -> Result<Row, Problem> {
    let texts = page.texts;
    let hours = service.hours(workspace, &endpoint.id).await?;
    let report = service.report(page.url_access(), workspace, &endpoint, Depth::List).await;
    Ok(Row {
        path: format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id),
        name: WebhookName::of(&endpoint),
        events: event_summary(texts, &service.event_types, &endpoint),
        state: StateWithCause::new(service, texts, &endpoint, &report),
        is_urgent: report.state.name() == StateName::DisabledAutomatically,
        undelivered: Undelivered::of(&endpoint, service.now_ms()),
        chart: chart::small(texts, &hours),
        actions: EndpointActions::of(page, workspace, &endpoint, FROM_LIST_QUERY)
            .map(|actions| actions.leading_to(report.next_step, &endpoint.config)),
    })
}

/// The names of the first event types that an endpoint is subscribed to, and the number of the others.
fn event_summary(texts: &Texts, types: &EventTypes, endpoint: &Endpoint) -> String {
    let events = &endpoint.config.events;
    // One more name is as short as "and 1 more".
    if event_names::includes_all(events) || events.len() <= NAMES_MAX + 1 {
        return all_event_names(texts, types, endpoint);
    }
    let names: Vec<_> = events.iter().take(NAMES_MAX).map(|event| event_names::name(texts, types, event)).collect();
    (texts.webhooks.and_more)(&names.join(", "), events.len() - NAMES_MAX)
}

/// The names of all event types that an endpoint is subscribed to.
pub fn all_event_names(texts: &Texts, types: &EventTypes, endpoint: &Endpoint) -> String {
    let names = endpoint.config.events.iter().map(|event| event_names::name(texts, types, event));
    names.collect::<Vec<_>>().join(", ")
}
