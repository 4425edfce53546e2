//! Endpoints of all workspaces, for the platform's support.
//!
//! The store keeps lists of the endpoints that [need attention](super::attention) and of those with backlogs, so a request
//! does not visit every endpoint. Only a search reads all configurations.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::damage::Omissions;
use recadero_core::store::records::Endpoint;
use serde::Serialize;
use utoipa::ToSchema;

use super::attention::Place;
use super::{EndpointView, Reported};
use crate::access::auth::Staff;
use crate::request::page::{Page, Params};
use crate::{Caller, Code, Problem, Service, UrlAccess};

/// A page reads at least this many places at a time, because many of their endpoints may have recovered.
const PLACES_PER_STEP_MIN: usize = 128;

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
    /// Failing endpoints, by their ids; then disabled ones, the last one first.
    Failing,
    /// The most waiting events first.
    Backlog,
    /// The oldest waiting event first.
    Oldest,
}

/// List endpoints of all workspaces
///
/// Lists the endpoints that fail or are disabled. With the order `failing` and without `query`, the pages cover all of them.
/// Otherwise there is one page. Backlogs are compared as of the last maintenance, which is a few seconds ago.
/// Requires an admin token or a staff token.
#[utoipa::path(
    get,
    path = "/v1/endpoints",
    operation_id = "find_endpoints",
    tag = "Endpoints",
    params(
        ("limit" = Option<usize>, Query, nullable = false, minimum = 1,
            description = "The number of endpoints to return. Defaults to 50, and values above 500 are treated as 500."),
        ("cursor" = Option<String>, Query, nullable = false, description = "`next_cursor` of the previous page."),
        ("sort" = Option<String>, Query, nullable = false, pattern = "^(failing|backlog|oldest)?$",
            description = "`failing` (default): endpoints whose report is `failing`, `retrying` or `limited` because of \
                their events, then disabled ones; `backlog`: those with the most waiting events first; `oldest`: those with the oldest waiting event first."),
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
    params.allow_only(&["limit", "cursor", "sort", "status", "query"])?;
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
    let (access, limit, omissions) = (UrlAccess::of(&caller), params.limit()?, service.omissions());
    let after = params.cursor(Place::parse)?;
    let view = |Reported { workspace, endpoint, report }| FoundEndpoint {
        workspace,
        endpoint: EndpointView::of(endpoint, &report, &service, &caller),
    };
    let page = match (order, params.get("query")) {
        (Order::Failing, None) => {
            let endpoints = service.failing_endpoints(access, status, after, limit + 1, &omissions).await?;
            Page::of(endpoints, limit, |endpoint| Place::of(endpoint).to_text(), view)
        }
        _ if after.is_some() => return Err(invalid("cursor", "is only for the order failing, without a query")),
        (_, query) => {
            let mut endpoints = service.find_endpoints(access, query, status, order, &omissions).await?;
            endpoints.truncate(limit);
            let data = service.with_reports(access, endpoints).await.into_iter().map(view).collect();
            Page { data, next_cursor: None, incomplete: false }
        }
    };
    Ok(Json(Page { incomplete: omissions.is_incomplete(), ..page }))
}

impl Service {
    /// At most `limit` of the failing and the disabled endpoints that follow a place.
    async fn failing_endpoints(
        &self,
        access: UrlAccess,
        status: Option<EndpointStatus>,
        after: Option<Place>,
        limit: usize,
        omissions: &Omissions,
    ) -> Result<Vec<Reported>, Problem> {
        let mut places = self.attention(omissions).await?;
        places.retain(|place| after.as_ref().is_none_or(|after| place > after));
        match status {
            Some(EndpointStatus::Enabled) => places.retain(|place| !place.is_disabled()),
            Some(EndpointStatus::Disabled | EndpointStatus::Paused) => places.retain(Place::is_disabled),
            None => {}
        }
        let mut found = Vec::new();
        for places in places.chunks(limit.max(PLACES_PER_STEP_MIN)) {
            let mut endpoints = self.reported_at(access, places, omissions).await;
            endpoints.retain(|it| status.is_none_or(|status| it.endpoint.status() == status));
            // The cursor is the place of the last endpoint, so one that was disabled or enabled meanwhile would move it.
            endpoints.retain(|it| places.binary_search(&Place::of(it)).is_ok());
            found.extend(
                endpoints.into_iter().filter(|it| it.endpoint.disabled.is_some() || it.report.state.has_failures()),
            );
            if found.len() >= limit {
                break;
            }
        }
        found.truncate(limit);
        Ok(found)
    }

    /// The endpoints of all workspaces that match a query. Without one, those with the largest or the oldest backlogs.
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
            None if order == Order::Backlog => self.overview(PAGE_ROWS_MAX, omissions).await?.largest,
            None => self.overview(PAGE_ROWS_MAX, omissions).await?.oldest,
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
}
