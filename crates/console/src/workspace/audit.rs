//! The audit log of a workspace or an endpoint, and for administrators the entries that belong to no workspace.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use recadero_api::access::auth::Staff;
use recadero_api::request::page::Params;
use recadero_api::request::path::{EndpointPath, WorkspacePath};
use recadero_api::workspace::audit_log::AuditFilter;
use recadero_api::workspace::erasure::{NOT_COUNTED, NOTHING_MATCHED};
use recadero_api::{Caller, Problem, Service};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::audit::{ActorKind, AuditAction};
use recadero_core::store::audit::{AUDIT_AGE_MAX, AUDIT_ENTRIES_MAX, AuditRow};

use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::widgets::list_page::{ListPage, PageLinks};
use crate::widgets::periods::Periods;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;
use crate::widgets::{list_page, time_field};

/// Entries per page.
const PAGE_ROWS: usize = 50;

#[derive(Template)]
#[template(path = "console/workspace/audit.html")]
struct AuditPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    log: AuditLog,
}

/// The entries about an endpoint.
#[derive(Template)]
#[template(path = "console/workspace/activity.html")]
struct ActivityPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    log: AuditLog,
}

/// The filters and the entries, as a part of a page.
#[derive(Template)]
#[template(path = "console/workspace/audit_log.html")]
struct AuditLog {
    periods: Periods,
    page: Page,
    texts: &'static Texts,
    /// Whether all entries are about the same endpoint.
    is_of_endpoint: bool,
    /// The path of the page, and of the workspace's webhooks.
    path: String,
    endpoints: String,
    filter: AuditFilter,
    rows: Vec<AuditRow>,
    /// The names of the rows' webhooks, unless they were deleted.
    names: BTreeMap<EndpointId, WebhookName>,
    /// How much of the past the log has.
    kept: String,
    links: PageLinks,
}

/// The template escapes its values.
impl HtmlSafe for AuditLog {}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/audit", get(list_platform))
        .route("/console/workspaces/{workspace}/audit", get(list_workspace))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/activity", get(list_endpoint))
}

async fn list_platform(
    page: Page,
    Extension(caller): Extension<Caller>,
    _: Staff,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    list(&service, &caller, page, None, None, &params).await
}

async fn list_workspace(
    page: Page,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    list(&service, &caller, page, Some(&workspace), None, &params).await
}

async fn list_endpoint(
    page: Page,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let tab = EndpointTab::find(&service, &page, &at, &endpoint, Tab::Activity).await?;
    list(&service, &caller, page, Some(&at.workspace), Some((tab, &at.endpoint)), &params).await
}

async fn list(
    service: &Service,
    caller: &Caller,
    page: Page,
    workspace: Option<&WorkspaceId>,
    endpoint: Option<(EndpointTab, &EndpointId)>,
    params: &Params,
) -> Result<Response, Problem> {
    let (texts, filter) = (page.texts, filter(params)?);
    let parent = workspace.map(|workspace| format!("{}/workspaces/{workspace}", page.base()));
    let path = match &endpoint {
        Some((tab, _)) => format!("{}/activity", tab.path),
        None => format!("{}/audit", parent.as_deref().unwrap_or(page.base())),
    };
    let href = |cursor: &str| format!("{path}?{}", to_url_query(&filter, cursor));
    let seek = list_page::seek(params, |text| text.parse().ok())?;
    let of_endpoint = endpoint.as_ref().map(|(_, id)| id.to_string());
    let selected = AuditFilter { endpoint: of_endpoint.or(filter.endpoint.clone()), ..filter.clone() };
    let rows = service.audit_log(workspace, &selected, seek, PAGE_ROWS + 1).await?;
    let rows = service.visible_audit_rows(caller, rows).await?;
    let Some(list) = ListPage::new(&seek, rows, PAGE_ROWS, |row| row.number.to_string()) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let names = match workspace.filter(|_| endpoint.is_none()) {
        Some(workspace) => webhook_names(service, &page, workspace, &list.rows).await?,
        None => BTreeMap::new(),
    };
    let log = AuditLog {
        periods: Periods::new(&page, service.now_ms()),
        names,
        texts,
        is_of_endpoint: endpoint.is_some(),
        links: list.links(texts, href),
        path,
        endpoints: parent.map(|parent| format!("{parent}/endpoints")).unwrap_or_default(),
        kept: (texts.audit.kept)(AUDIT_ENTRIES_MAX, &duration(AUDIT_AGE_MAX)),
        rows: list.rows,
        filter,
        page: page.clone(),
    };
    if let Some((tab, _)) = endpoint {
        return Ok(show(&ActivityPage { page, texts, tab, log }));
    }
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb::current(texts.audit.title)]);
    Ok(show(&AuditPage { page, breadcrumbs, texts, log }))
}

async fn webhook_names(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    rows: &[AuditRow],
) -> Result<BTreeMap<EndpointId, WebhookName>, Problem> {
    let ids: BTreeSet<_> = rows.iter().filter_map(|row| row.entry.endpoint.clone()).collect();
    let endpoints = service.endpoints_among(page.url_access(), workspace, &Vec::from_iter(ids)).await?;
    Ok(endpoints.iter().map(|endpoint| (endpoint.id.clone(), WebhookName::of(endpoint))).collect())
}

/// Reads the query of the page's URL. An unknown action or actor is ignored.
fn filter(params: &Params) -> Result<AuditFilter, Problem> {
    let text = |name| params.get(name).map(str::to_owned);
    let time = |name| time_field::parse(name, params.get(name).unwrap_or(""), params.get("offset").unwrap_or(""));
    Ok(AuditFilter {
        action: params.get("action").and_then(AuditAction::parse),
        actor: params.get("actor").and_then(ActorKind::parse),
        token: text("token"),
        endpoint: text("endpoint"),
        event_id: text("event_id"),
        since_ms: time("since")?,
        until_ms: time("until")?,
    })
}

/// The filter as the query of a URL, with a cursor.
fn to_url_query(filter: &AuditFilter, cursor: &str) -> String {
    let text = |value: &Option<String>| value.clone().unwrap_or_default();
    let time = |at_ms: Option<u64>| at_ms.map(rfc3339).unwrap_or_default();
    url_query([
        ("action", filter.action.map_or("", AuditAction::as_str).to_owned()),
        ("actor", filter.actor.map_or("", ActorKind::as_str).to_owned()),
        ("token", text(&filter.token)),
        ("endpoint", text(&filter.endpoint)),
        ("event_id", text(&filter.event_id)),
        ("since", time(filter.since_ms)),
        ("until", time(filter.until_ms)),
        ("cursor", cursor.to_owned()),
    ])
}

impl AuditLog {
    fn text(value: &Option<String>) -> &str {
        value.as_deref().unwrap_or("")
    }

    fn has_filter(&self) -> bool {
        self.filter != AuditFilter::default()
    }

    /// Whether one of the filters is set that few people need.
    fn has_more_filters(&self) -> bool {
        let AuditFilter { endpoint, event_id, since_ms, until_ms, .. } = &self.filter;
        endpoint.is_some() || event_id.is_some() || since_ms.is_some() || until_ms.is_some()
    }

    /// The actions to filter by: value, name, and whether it is selected.
    fn actions(&self) -> Vec<(&'static str, Text, bool)> {
        let choice =
            |action: &AuditAction| (action.as_str(), self.action(*action), self.filter.action == Some(*action));
        AuditAction::ALL.iter().map(choice).collect()
    }

    /// The same for actors.
    fn actors(&self) -> Vec<(&'static str, Text, bool)> {
        let choice = |kind: &ActorKind| (kind.as_str(), self.actor(*kind), self.filter.actor == Some(*kind));
        ActorKind::ALL.iter().map(choice).collect()
    }

    fn actor(&self, kind: ActorKind) -> Text {
        (self.texts.audit.actor)(kind)
    }

    fn action(&self, action: AuditAction) -> Text {
        (self.texts.audit.action)(action)
    }

    /// What is said in place of the action and the fields, if an erasure has found nothing.
    fn empty_erasure(&self, fields: &[String]) -> Option<Text> {
        match fields.first()?.as_str() {
            NOTHING_MATCHED => Some(self.texts.audit.nothing_matched),
            NOT_COUNTED => Some(self.texts.audit.not_counted),
            _ => None,
        }
    }

    /// The fields that an entry has changed.
    fn fields(&self, fields: &[String]) -> String {
        let shown = fields.iter().filter(|field| self.page.context.options.shows_plans || *field != "plan");
        shown.map(String::as_str).collect::<Vec<_>>().join(", ")
    }
}
