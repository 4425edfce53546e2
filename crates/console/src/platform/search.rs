//! The search of administrators. It finds workspaces, webhooks and events. It goes straight to a workspace whose id was
//! entered, and to a webhook or event that is the only result.
//!
//! Contacts are only found within a workspace, because each webhook's log hashes their ids with a key of its own.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, stream};
use recadero_api::access::auth::Staff;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::attempts::batch::BatchId;
use recadero_core::ids::{ContactHash, EventId, WorkspaceId};
use recadero_core::parsing::search_text::SearchText;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::records::Endpoint;
use recadero_core::store::search::{Found, Search};

use super::workspace_link::{WorkspaceLink, readable_record};
use crate::events::attempt_summary::path_segment;
use crate::frame::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// The number of results after which a page ends.
const RESULTS_MAX: usize = 25;

/// The number of workspaces that are searched for an event. Usually only one has it.
const WORKSPACES_MAX: usize = 3;

/// The number of a workspace's webhooks whose logs are searched, and of those that are searched at the same time.
const ENDPOINTS_MAX: usize = 100;
const CONCURRENT_READS: usize = 8;

#[derive(Template)]
#[template(path = "console/search.html")]
struct Results {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    query: String,
    /// With their e-mail addresses.
    workspaces: Vec<(WorkspaceLink, String)>,
    webhooks: Vec<(Webhook, WorkspaceLink)>,
    /// Which logs were searched, if not all of them.
    searched: Option<String>,
    /// The URL of the next step, if there are workspaces left to search.
    further: Option<String>,
    /// Whether a part of the store was passed over.
    is_incomplete: bool,
}

/// What the logs of a workspace have on an id.
#[derive(Default)]
pub struct LogResults {
    pub webhooks: Vec<Webhook>,
    /// Which logs were searched, if not all of them.
    pub searched: Option<String>,
}

/// A webhook, or a part of its log.
pub struct Webhook {
    pub name: WebhookName,
    workspace: WorkspaceId,
    /// Below the console's path.
    pub path: String,
}

impl Webhook {
    fn of(workspace: &WorkspaceId, endpoint: &Endpoint) -> Self {
        let path = format!("/workspaces/{workspace}/endpoints/{}", endpoint.id);
        Self { name: WebhookName::of(&endpoint.config), workspace: workspace.clone(), path }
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
        Some(text) => service.search(&Search { after, ..Search::new(text, RESULTS_MAX) }, &omissions).await?,
        None => Found::default(),
    };
    let LogResults { mut webhooks, searched } =
        if is_first_step { find_event(&service, texts, &query, &omissions).await? } else { LogResults::default() };
    let endpoints = service.readable_endpoints(&found.endpoints, &omissions).await;
    webhooks.extend(endpoints.iter().map(|(workspace, endpoint)| Webhook::of(workspace, endpoint)));
    if is_first_step && found.workspaces.is_empty() {
        let path = match &*webhooks {
            [] => path_within_workspace(&service, &query, &omissions).await,
            [only] if searched.is_none() && found.next.is_none() && !omissions.is_incomplete() => {
                Some(only.path.clone())
            }
            _ => None,
        };
        if let Some(path) = path {
            return Ok(page.context.redirect(&path));
        }
    }
    let with_addresses = async |id: WorkspaceId| {
        let record = readable_record(&service, &id, &omissions).await;
        (WorkspaceLink::new(&page, &id, &record), record.notify.join(", "))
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
        searched,
        further,
        is_incomplete: omissions.is_incomplete(),
    }))
}

/// The pages of an event at each webhook that has a record of it.
async fn find_event(
    service: &Service,
    texts: &Texts,
    query: &str,
    omissions: &Omissions,
) -> Result<LogResults, Problem> {
    let mut found = LogResults::default();
    let Some(event) = EventId::parse(query) else { return Ok(found) };
    for workspace in service.workspaces_of_event(&event, omissions).await?.into_iter().take(WORKSPACES_MAX) {
        let LogResults { webhooks, searched } = search_logs(service, texts, &workspace, query, omissions).await;
        found.webhooks.extend(webhooks);
        found.searched = found.searched.or(searched);
    }
    Ok(found)
}

/// The path of the search within a workspace, for a workspace's id that is followed by a space and another id.
async fn path_within_workspace(service: &Service, query: &str, omissions: &Omissions) -> Option<String> {
    let (workspace, id) = query.split_once(' ')?;
    let workspace = WorkspaceId::parse(workspace)?;
    let query = url_query([("query", id.trim())]);
    let state =
        omissions.unless_failed(service.workspace(&workspace).await, || StorePart::Workspace(workspace.clone()))?;
    state.is_set.then(|| format!("/workspaces/{workspace}?{query}"))
}

/// Searches the logs of a workspace for the id of an event or a contact.
pub async fn find_in_logs(service: &Service, texts: &Texts, workspace: &WorkspaceId, id: &str) -> LogResults {
    let omissions = service.omissions();
    let mut results = search_logs(service, texts, workspace, id, &omissions).await;
    if omissions.is_incomplete() {
        results.searched = Some(texts.search.is_incomplete.to_owned());
    }
    results
}

async fn search_logs(
    service: &Service,
    texts: &Texts,
    workspace: &WorkspaceId,
    id: &str,
    omissions: &Omissions,
) -> LogResults {
    let ids =
        omissions.unless_failed(service.endpoint_ids(workspace).await, || StorePart::Workspace(workspace.clone()));
    let Some(ids) = ids else { return LogResults::default() };
    let count = ids.len();
    let wanted: Vec<_> = ids.into_iter().take(ENDPOINTS_MAX).map(|id| (workspace.clone(), id)).collect();
    let find = async |(_, endpoint): (WorkspaceId, Endpoint)| {
        // The log has the cause of a problem.
        let page =
            find_in_log(service, workspace, &endpoint, id).await.inspect_err(|_| omissions.include(true)).ok()??;
        let webhook = Webhook::of(workspace, &endpoint);
        Some(Webhook { path: webhook.path.clone() + &page, ..webhook })
    };
    let endpoints = service.readable_endpoints(&wanted, omissions).await;
    let found: Vec<_> = stream::iter(endpoints).map(find).buffered(CONCURRENT_READS).collect().await;
    let searched = (count > ENDPOINTS_MAX).then(|| (texts.search.searched)(ENDPOINTS_MAX, count));
    LogResults { webhooks: found.into_iter().flatten().collect(), searched }
}

/// The page of the event with this id, or the log of the batch or contact with it. The path is that below the webhook's.
async fn find_in_log(
    service: &Service,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    id: &str,
) -> Result<Option<String>, Problem> {
    if let Some(event) = EventId::parse(id)
        && service.event(workspace, &endpoint.id, &event).await?.is_some()
    {
        return Ok(Some(format!("/events/{}", path_segment(&event))));
    }
    if BatchId::parse(id).is_some() {
        let filter = Filter { batch: Some(id), ..Filter::default() };
        if !service.attempts(workspace, &endpoint.id, &filter, None, 1).await?.is_empty() {
            return Ok(Some(format!("/attempts?{}", url_query([("batch", id)]))));
        }
    }
    let contact = ContactHash::of(id).keyed(endpoint.config.contact_key);
    let filter = Filter { contact: Some(contact), ..Filter::default() };
    let attempts = service.attempts(workspace, &endpoint.id, &filter, None, 1).await?;
    let query = url_query([("contact_id", id)]);
    Ok((!attempts.is_empty()).then(|| format!("/attempts?{query}")))
}
