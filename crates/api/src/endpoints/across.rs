//! Endpoints of all workspaces, for the platform's support.
//!
//! The store keeps bounded lists of the endpoints that need attention, so a request does not visit every endpoint. Only a
//! search reads all configurations.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use futures_util::{StreamExt, stream};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::damage::Omissions;
use recadero_core::store::records::Endpoint;
use serde::Serialize;
use utoipa::ToSchema;

use super::EndpointView;
use crate::access::auth::Staff;
use crate::request::page::{Page, Params};
use crate::{Caller, Code, Problem, Service, UrlAccess};

/// The number of workspaces that are read at the same time.
const CONCURRENT_READS: usize = 16;

/// An endpoint with its workspace.
#[derive(Serialize, ToSchema)]
#[schema(as = EndpointOfWorkspace)]
pub struct FoundEndpoint {
    /// The id of the endpoint's workspace.
    #[schema(value_type = String)]
    workspace: WorkspaceId,
    /// The endpoint.
    endpoint: EndpointView,
}

/// How the endpoints are sorted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    /// Failing endpoints, the next retry first; then disabled ones, the last one first.
    Failing,
    /// The most waiting events first.
    Backlog,
    /// The oldest waiting event first.
    Oldest,
}

/// List endpoints of all workspaces
///
/// Lists the endpoints that need attention, without pages. Backlogs are compared as of the last maintenance, which is a
/// few seconds ago. Requires an admin token or a staff token.
#[utoipa::path(
    get,
    path = "/v1/endpoints",
    operation_id = "find_endpoints",
    tag = "Endpoints",
    params(
        ("limit" = Option<usize>, Query, nullable = false, minimum = 1,
            description = "The number of endpoints to return. Defaults to 50, and values above 500 are treated as 500."),
        ("sort" = Option<String>, Query, nullable = false, pattern = "^(failing|backlog|oldest)?$",
            description = "`failing` (default): endpoints whose last attempt failed, then disabled ones; `backlog`: those \
                with the most waiting events first; `oldest`: those with the oldest waiting event first."),
        ("status" = Option<String>, Query, nullable = false, pattern = "^(enabled|disabled|paused)?$",
            description = "Only return endpoints with this status."),
        ("query" = Option<String>, Query, nullable = false,
            description = "Search all endpoints for this id, or for URLs that contain this text. Without the scope \
                `endpoints:write`, it must be a part of the host, or the whole URL."),
    ),
    responses((status = 200, body = Page<FoundEndpoint>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    _: Staff,
    Extension(caller): Extension<Caller>,
    params: Params,
) -> Result<Json<Page<FoundEndpoint>>, Problem> {
    params.allow_only(&["limit", "sort", "status", "query"])?;
    let invalid = |name, sentence| Problem::with_field(Code::InvalidQuery, name, sentence);
    let order = match params.get("sort").map(str::to_ascii_lowercase).as_deref() {
        None | Some("failing") => Order::Failing,
        Some("backlog") => Order::Backlog,
        Some("oldest") => Order::Oldest,
        Some(_) => return Err(invalid("sort", "must be failing, backlog or oldest")),
    };
    let status = match params.get("status").map(str::to_ascii_lowercase).as_deref() {
        None => None,
        Some("enabled") => Some(EndpointStatus::Enabled),
        Some("disabled") => Some(EndpointStatus::Disabled),
        Some("paused") => Some(EndpointStatus::Paused),
        Some(_) => return Err(invalid("status", "must be enabled, disabled or paused")),
    };
    let omissions = service.omissions();
    let endpoints =
        service.find_endpoints(UrlAccess::of(&caller), params.get("query"), status, order, &omissions).await?;
    let view =
        |(workspace, endpoint)| FoundEndpoint { workspace, endpoint: EndpointView::of(endpoint, &service, &caller) };
    let data = endpoints.into_iter().take(params.limit()?).map(view).collect();
    Ok(Json(Page { data, next_cursor: None, incomplete: omissions.is_incomplete() }))
}

impl Service {
    /// The endpoints of all workspaces that match a query. Without one, those that come first in the order.
    async fn find_endpoints(
        &self,
        access: UrlAccess,
        query: Option<&str>,
        status: Option<EndpointStatus>,
        order: Order,
        omissions: &Omissions,
    ) -> Result<Vec<(WorkspaceId, Endpoint)>, Problem> {
        let found = match query {
            Some(query) => {
                omissions.take(self.store.find_endpoints(query, access.searched_part(), PAGE_ROWS_MAX).await?)
            }
            None => {
                let overview = self.overview(PAGE_ROWS_MAX, omissions).await?;
                match order {
                    Order::Failing => [overview.suspect, overview.disabled].concat(),
                    Order::Backlog => overview.largest,
                    Order::Oldest => overview.oldest,
                }
            }
        };
        let mut endpoints = self.readable_endpoints(access, &found, omissions).await;
        endpoints.retain(|(_, endpoint)| status.is_none_or(|status| endpoint.status() == status));
        match order {
            Order::Failing => {}
            Order::Backlog => endpoints.sort_by_key(|(_, endpoint)| Reverse(endpoint.backlog_events)),
            Order::Oldest => endpoints.sort_by_key(|(_, endpoint)| (endpoint.oldest_ms.is_none(), endpoint.oldest_ms)),
        }
        Ok(endpoints)
    }

    /// Reads endpoints, those of a workspace together, and keeps their order. Deleted and repeated ones are left out, and
    /// those that cannot be read are skipped.
    pub async fn readable_endpoints(
        &self,
        access: UrlAccess,
        wanted: &[(WorkspaceId, EndpointId)],
        omissions: &Omissions,
    ) -> Vec<(WorkspaceId, Endpoint)> {
        let mut by_workspace = BTreeMap::<&WorkspaceId, Vec<EndpointId>>::new();
        for (workspace, endpoint) in wanted {
            let endpoints = by_workspace.entry(workspace).or_default();
            if !endpoints.contains(endpoint) {
                endpoints.push(endpoint.clone());
            }
        }
        let read = async |(workspace, ids): (&WorkspaceId, Vec<EndpointId>)| {
            let mut endpoints = omissions.endpoints_among(&*self.store, workspace, &ids).await;
            self.check_egress(&endpoints).await;
            access.mask(&mut endpoints);
            let keyed = endpoints.into_iter().map(|endpoint| ((workspace.clone(), endpoint.id.clone()), endpoint));
            keyed.collect::<Vec<_>>()
        };
        let endpoints: Vec<Vec<_>> = stream::iter(by_workspace).map(read).buffered(CONCURRENT_READS).collect().await;
        let mut endpoints: BTreeMap<_, _> = endpoints.into_iter().flatten().collect();
        let in_order = wanted.iter().filter_map(|key| endpoints.remove_entry(key));
        in_order.map(|((workspace, _), endpoint)| (workspace, endpoint)).collect()
    }
}
