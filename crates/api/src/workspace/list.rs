//! The list of workspaces. It can include their endpoints, which saves a request for each workspace.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::ids::{EndpointId, WORKSPACE_RULE, WorkspaceId};
use recadero_core::parsing::input::typed::trim;
use recadero_core::store::damage::StorePart;
use recadero_core::store::seek::Seek;

use super::workspaces::WorkspaceView;
use crate::access::auth::Staff;
use crate::endpoints::{EndpointView, Reported};
use crate::request::page::{LIMIT_MAX, Page, PageParams, Params};
use crate::{Caller, Code, Problem, Service, UrlAccess};

/// How many workspaces of a page are read from the store at the same time.
const RECORDS_AT_ONCE: usize = 16;

/// List workspaces
///
/// Lists the workspaces that were created with `PUT` or have endpoints, in the order of their ids. Requires an admin
/// token or a staff token.
///
/// With `include=endpoints`, a page has up to 500 endpoints. A workspace whose endpoints do not all fit, or cannot all be
/// read, lacks the field `endpoints`: list them with a request of their own.
#[utoipa::path(
    get,
    path = "/v1/workspaces",
    operation_id = "list_workspaces",
    tag = "Workspaces",
    params(
        PageParams,
        ("query" = Option<String>, Query, nullable = false,
            description = "Only return workspaces whose id contains this text."),
        ("ids" = Option<String>, Query, nullable = false,
            description = "Only return the workspaces with these ids: at most 500, comma-separated."),
        ("include" = Option<String>, Query, nullable = false, pattern = "^(endpoints)?$",
            description = "`endpoints` adds the endpoints of each workspace."),
    ),
    responses((status = 200, body = Page<WorkspaceView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    _: Staff,
    Extension(caller): Extension<Caller>,
    params: Params,
) -> Result<Json<Page<WorkspaceView>>, Problem> {
    params.allow_only(&["limit", "cursor", "query", "ids", "include"])?;
    let limit = params.limit()?;
    let after = params.cursor(WorkspaceId::parse)?;
    let query = params.get("query");
    let named = params.get_even_if_empty("ids").map(parse_ids).transpose()?;
    let includes_endpoints = params.one_of("include", ["endpoints"], |name| name)?.is_some();
    let omissions = service.omissions();
    let is_named = named.is_some();
    let ids = match named {
        Some(mut ids) => {
            ids.retain(|id| after.as_ref().is_none_or(|after| id > after));
            ids.retain(|id| query.is_none_or(|query| id.as_str().contains(query)));
            ids.into_iter().take(limit + 1).collect()
        }
        None => service.workspace_ids(Seek::after(after.as_ref()), query, limit + 1, &omissions).await?,
    };
    let ids = Page::of(ids, limit, |id| id.to_string(), |id| id);
    let view = async |id: WorkspaceId| {
        let read = if is_named { service.find_workspace(&id).await } else { service.workspace(&id).await.map(Some) };
        let found = omissions.unless_damaged(read, || StorePart::Workspace(id.clone()))?.flatten();
        Ok::<_, Problem>(found.map(|found| WorkspaceView::new(id, found)))
    };
    let views: Vec<_> = stream::iter(ids.data).map(view).buffered(RECORDS_AT_ONCE).try_collect().await?;
    // Programs take the list without a query for all workspaces that exist.
    if query.is_none() {
        omissions.finish(()).require_complete()?;
    }
    let mut data: Vec<_> = views.into_iter().flatten().collect();
    if includes_endpoints {
        service.add_endpoints(&mut data, &caller).await;
    }
    Ok(Json(Page { data, next_cursor: ids.next_cursor, incomplete: omissions.is_incomplete() }))
}

fn parse_ids(list: &str) -> Result<BTreeSet<WorkspaceId>, Problem> {
    let invalid = |sentence: String| Problem::with_field(Code::InvalidQuery, "ids", sentence);
    let ids: Option<BTreeSet<_>> = list.split(',').map(|id| WorkspaceId::parse(trim(id))).collect();
    let ids = ids.ok_or_else(|| invalid(format!("must be ids with commas between them; {WORKSPACE_RULE}")))?;
    if ids.len() > LIMIT_MAX {
        return Err(invalid(format!("must have at most {LIMIT_MAX} ids")));
    }
    Ok(ids)
}

impl Service {
    /// Gives each workspace all its endpoints or none.
    async fn add_endpoints(&self, workspaces: &mut [WorkspaceView], caller: &Caller) {
        let ids: Vec<_> = workspaces.iter().map(|workspace| workspace.id.clone()).collect();
        let read_ids = async |id: WorkspaceId| (self.endpoint_ids(&id).await.ok(), id);
        let listed: Vec<_> = stream::iter(ids).map(read_ids).buffered(RECORDS_AT_ONCE).collect().await;
        let mut paths: Vec<(WorkspaceId, EndpointId)> = Vec::new();
        let mut counts = BTreeMap::new();
        for (endpoints, workspace) in listed {
            let Some(endpoints) = endpoints.filter(|ids| paths.len() + ids.len() <= LIMIT_MAX) else { continue };
            counts.insert(workspace.clone(), endpoints.len());
            paths.extend(endpoints.into_iter().map(|endpoint| (workspace.clone(), endpoint)));
        }

        let access = UrlAccess::of(caller);
        let endpoints = self.readable_endpoints(access, &paths, &self.omissions()).await;
        let mut views = BTreeMap::<_, Vec<_>>::new();
        for Reported { workspace, endpoint, report } in self.with_reports(access, endpoints).await {
            views.entry(workspace).or_default().push(EndpointView::of(endpoint, &report, self, caller));
        }
        for workspace in workspaces {
            let views = views.remove(&workspace.id).unwrap_or_default();
            if counts.get(&workspace.id) == Some(&views.len()) {
                workspace.endpoints = Some(views);
            }
        }
    }
}
