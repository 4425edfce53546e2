//! The search of administrators. It finds workspaces, webhooks and events, and goes there if there is only one result.
//!
//! Contacts are only found within a workspace, because each webhook's log hashes their ids with a key of its own.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_api::attempts::Filter;
use recadero_api::auth::Admin;
use recadero_api::page::Params;
use recadero_api::{Api, Problem};
use recadero_core::decide::ids::{ContactHash, EventId, WorkspaceId};
use recadero_core::store::records::Endpoint;
use recadero_core::store::seek::Seek;

use crate::events::attempt_summary::path_segment;
use crate::frame::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// Results of each kind.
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
    workspaces: Vec<WorkspaceId>,
    webhooks: Vec<Webhook>,
    /// Which logs were searched, if not all of them.
    searched: Option<String>,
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

pub fn routes() -> Router<Arc<Api>> {
    Router::new().route("/console/search", get(search))
}

async fn search(page: Page, _: Admin, State(api): State<Arc<Api>>, params: Params) -> Result<Response, Problem> {
    let query = params.get("query").unwrap_or_default().trim().to_owned();
    let (mut workspaces, mut webhooks, mut searched) = (Vec::new(), Vec::new(), None);
    if !query.is_empty() {
        workspaces = api.store.workspaces(Seek::First, Some(&query), RESULTS_MAX).await?;
        if workspaces.iter().any(|workspace| workspace.as_str() == query) {
            return Ok(page.context.redirect(&format!("/workspaces/{query}")));
        }
        let found = api.store.find_endpoints(&query, RESULTS_MAX).await?;
        let found = api.read_endpoints(&found).await?;
        webhooks = found.iter().map(|(workspace, endpoint)| Webhook::of(workspace, endpoint)).collect();
        if workspaces.is_empty() && webhooks.is_empty() {
            LogResults { webhooks, searched } = find_event(&api, page.texts, &query).await?;
        }
        if workspaces.is_empty()
            && webhooks.is_empty()
            && let Some(path) = path_within_workspace(&api, &query).await?
        {
            return Ok(page.context.redirect(&path));
        }
    }
    if let ([], [only], None) = (&*workspaces, &*webhooks, &searched) {
        return Ok(page.context.redirect(&only.path));
    }
    let texts = page.texts;
    let breadcrumbs = vec![Breadcrumb::current(texts.search.title)];
    Ok(show(&Results { page, breadcrumbs, texts, query, workspaces, webhooks, searched }))
}

/// The pages of an event at each webhook that has a record of it.
async fn find_event(api: &Api, texts: &Texts, query: &str) -> Result<LogResults, Problem> {
    let mut found = LogResults::default();
    let Some(event) = EventId::parse(query) else { return Ok(found) };
    for workspace in api.store.find_event(&event).await?.into_iter().take(WORKSPACES_MAX) {
        let LogResults { webhooks, searched } = find_in_logs(api, texts, &workspace, query).await?;
        found.webhooks.extend(webhooks);
        found.searched = found.searched.or(searched);
    }
    Ok(found)
}

/// The path of the search within a workspace, for a workspace's id that is followed by a space and another id.
async fn path_within_workspace(api: &Api, query: &str) -> Result<Option<String>, Problem> {
    let Some((workspace, id)) = query.split_once(' ') else { return Ok(None) };
    let Some(workspace) = WorkspaceId::parse(workspace) else { return Ok(None) };
    let query = url_query([("query", id.trim())]);
    let is_known = api.store.workspace(&workspace).await?.is_some();
    Ok(is_known.then(|| format!("/workspaces/{workspace}?{query}")))
}

/// Searches the logs of a workspace for the id of an event or a contact.
pub async fn find_in_logs(api: &Api, texts: &Texts, workspace: &WorkspaceId, id: &str) -> Result<LogResults, Problem> {
    let endpoints = api.store.endpoints(workspace).await?;
    let count = endpoints.len();
    let find = async |endpoint: Endpoint| {
        let page = find_in_log(api, workspace, &endpoint, id).await?;
        let webhook = Webhook::of(workspace, &endpoint);
        Ok::<_, Problem>(page.map(|page| Webhook { path: webhook.path.clone() + &page, ..webhook }))
    };
    let found: Vec<_> = stream::iter(endpoints.into_iter().take(ENDPOINTS_MAX))
        .map(find)
        .buffered(CONCURRENT_READS)
        .try_collect()
        .await?;
    let searched = (count > ENDPOINTS_MAX).then(|| (texts.search.searched)(ENDPOINTS_MAX, count));
    Ok(LogResults { webhooks: found.into_iter().flatten().collect(), searched })
}

/// The page of the event with this id, or the log of the contact with this id. The path is that below the webhook's.
async fn find_in_log(
    api: &Api,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    id: &str,
) -> Result<Option<String>, Problem> {
    if let Some(event) = EventId::parse(id)
        && api.event(workspace, &endpoint.id, &event).await?.is_some()
    {
        return Ok(Some(format!("/events/{}", path_segment(&event))));
    }
    let contact = ContactHash::of(id).keyed(endpoint.config.contact_key);
    let filter = Filter { contact: Some(contact), ..Filter::default() };
    let attempts = api.attempts(workspace, &endpoint.id, &filter, None, 1).await?;
    let query = url_query([("contact_id", id)]);
    Ok((!attempts.is_empty()).then(|| format!("/attempts?{query}")))
}
