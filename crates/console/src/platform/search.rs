//! The search of administrators. It finds workspaces, webhooks and events. It goes straight to a workspace whose id was
//! entered, and to a webhook or event that is the only result.
//!
//! Only the store's memory of recent ids covers all workspaces. Older events and contacts are found within a workspace.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, stream};
use recadero_api::access::auth::Staff;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::parsing::search_text::SearchText;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::records::Endpoint;
use recadero_core::store::search::{Found, Search};

use super::workspace_link::{WorkspaceLink, readable_recipients, readable_record};
use crate::events::workspace_event;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::timestamp::duration;
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// The number of results after which a page ends.
const RESULTS_MAX: usize = 25;

/// The number of workspaces that are read at the same time.
const CONCURRENT_READS: usize = 8;

#[derive(Template)]
#[template(path = "console/platform/search.html")]
struct Results {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    query: String,
    /// With their e-mail addresses.
    workspaces: Vec<(WorkspaceLink, String)>,
    webhooks: Vec<(Webhook, WorkspaceLink)>,
    /// The pages of the event with this id, in each workspace that has one.
    events: Vec<(String, WorkspaceLink)>,
    older_events: String,
    /// The URL of the next step, if there are workspaces left to search.
    further: Option<String>,
    /// Whether a part of the store was skipped.
    is_incomplete: bool,
}

struct Webhook {
    name: WebhookName,
    workspace: WorkspaceId,
    /// Below the console's path.
    path: String,
}

impl Webhook {
    fn of(workspace: &WorkspaceId, endpoint: &Endpoint) -> Self {
        let path = format!("/workspaces/{workspace}/endpoints/{}", endpoint.id);
        Self { name: WebhookName::of(endpoint), workspace: workspace.clone(), path }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/search", get(search))
}

async fn search(
    page: Page,
    _: Staff,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let query = params.get("query").unwrap_or_default().trim().to_owned();
    let (texts, after) = (page.texts, params.get("after").and_then(WorkspaceId::parse));
    let omissions = service.omissions();
    // Any word can be the id of a workspace whose partition fails.
    if let Some(id) = WorkspaceId::parse(&query)
        && let Some(Some(_)) =
            omissions.unless_failed(service.find_workspace(&id).await, || StorePart::Workspace(id.clone()))
    {
        return Ok(page.context.redirect(&format!("/workspaces/{id}")));
    }
    let is_first_step = after.is_none();
    let found = match SearchText::new(&query) {
        Some(text) => {
            service
                .search(
                    &Search { after, url_part: page.url_access().searched_part(), ..Search::new(text, RESULTS_MAX) },
                    &omissions,
                )
                .await?
        }
        None => Found::default(),
    };
    let mut events = Vec::new();
    if let Some(event) = EventId::parse(&query).filter(|_| is_first_step) {
        for workspace in service.workspaces_of_event(&event, &omissions).await?.into_iter().take(RESULTS_MAX) {
            let link = WorkspaceLink::find(&service, &page, &workspace, &omissions).await;
            events.push((workspace_event::path(&workspace, &event), link));
        }
    }
    let endpoints = service.readable_endpoints(page.url_access(), &found.endpoints, &omissions).await;
    let webhooks: Vec<_> = endpoints.iter().map(|(workspace, endpoint)| Webhook::of(workspace, endpoint)).collect();
    if is_first_step && found.workspaces.is_empty() {
        let is_whole = found.next.is_none() && !omissions.is_incomplete();
        let path = match (&*webhooks, &*events) {
            ([], []) => path_within_workspace(&service, &query, &omissions).await,
            ([Webhook { path, .. }], []) | ([], [(path, _)]) if is_whole => Some(path.clone()),
            _ => None,
        };
        if let Some(path) = path {
            return Ok(page.context.redirect(&path));
        }
    }
    let with_addresses = async |id: WorkspaceId| {
        let record = readable_record(&service, &id, &omissions).await;
        (WorkspaceLink::new(&page, &id, &record), readable_recipients(&service, &id, &record, &omissions).await)
    };
    let with_workspace = async |webhook: Webhook| {
        let workspace = WorkspaceLink::find(&service, &page, &webhook.workspace, &omissions).await;
        (webhook, workspace)
    };
    let workspaces = stream::iter(found.workspaces).map(with_addresses).buffered(CONCURRENT_READS).collect().await;
    let webhooks = stream::iter(webhooks).map(with_workspace).buffered(CONCURRENT_READS).collect().await;
    let further = found.next.map(|after| url_query([("query", &*query), ("after", after.as_str())]));
    let further = further.map(|step| format!("{}/search?{step}", page.base()));
    let breadcrumbs = vec![Breadcrumb::current(texts.search.title)];
    Ok(show(&Results {
        page,
        breadcrumbs,
        texts,
        query,
        workspaces,
        webhooks,
        events,
        older_events: (texts.search.older_events)(&duration(service.policy.limits.dedupe_window)),
        further,
        is_incomplete: omissions.is_incomplete(),
    }))
}

/// The path of the search within a workspace, for a workspace's id that is followed by a space and another id.
async fn path_within_workspace(service: &Service, query: &str, omissions: &Omissions) -> Option<String> {
    let (workspace, id) = query.split_once(' ')?;
    let workspace = WorkspaceId::parse(workspace)?;
    let query = url_query([("query", id.trim())]);
    let found = omissions
        .unless_failed(service.find_workspace(&workspace).await, || StorePart::Workspace(workspace.clone()))?;
    // If the log cannot be read, its page says so.
    if found.is_none() && !service.has_logged_events(&workspace).await.unwrap_or(true) {
        return None;
    }
    Some(format!("/workspaces/{workspace}/events?{query}"))
}
