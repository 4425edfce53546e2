//! Endpoints: list, enable, disable and delete. `create`, `update` and `rotate` have files of their own.

use std::cmp::Ordering;
use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::parsing::input::typed::clean;
use recadero_core::settings::subscription::is_subscribed;
use recadero_core::store::StoreError;
use recadero_core::store::records::{Config, Endpoint, PutResult};
use recadero_core::store::scans::Discard;
use recadero_core::store::seek::Seek;
use serde::Deserialize;
use utoipa::ToSchema;

use self::settings::Settings;
use crate::request::body::Body;
use crate::request::conditional::{IfMatch, Tagged};
use crate::request::page::{Page, PageParams, Params};
use crate::request::path::{EndpointPath, WorkspacePath};
use crate::{Caller, Code, Problem, ProblemReason, Service, UrlAccess, audit, problem};

pub mod across;
pub mod attention;
mod chat;
pub mod check;
pub mod create;
pub mod destination;
pub(crate) mod egress_outage;
mod export;
mod health;
pub mod import;
pub mod lost;
pub mod matching;
pub mod public_key;
mod put;
mod report;
mod requests;
pub(crate) mod restored_ids;
pub mod rotate;
mod settings;
mod shown;
mod switch;
pub mod update;
pub(crate) mod url_access;
mod verification;

pub use recadero_history::Depth;
pub use report::Reported;
pub use shown::EndpointView;
pub use switch::Enabled;
pub(crate) use switch::SWITCHES;

/// How often an update is tried if other updates get in between.
const UPDATE_ATTEMPTS_MAX: usize = 4;

/// Options for enabling an endpoint.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Enable {
    /// The id of a waiting event. Another sender has delivered everything up to and including it, so these events are
    /// removed, and only later ones are delivered. `backlog` can then only be `deliver`.
    #[schema(nullable = false, max_length = 128, pattern = "^(?:[!-~]{3,128}|[!-~]?[!-,/-~-]|[!-,/-~-][.])$")]
    #[serde(default, deserialize_with = "null_as_empty")]
    after: Option<String>,
    /// What to do with the events that are waiting. Defaults to `all`, or to `deliver` with `after`.
    backlog: Option<Backlog>,
}

/// What to do with the events that are waiting: `deliver` delivers them in order, `all` also restores the events that were
/// dropped since the last delivery, and `discard` drops them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize, ToSchema)]
#[schema(as = WhatWaited)]
#[serde(rename_all = "lowercase")]
pub enum Backlog {
    Deliver,
    Discard,
    All,
}

/// List endpoints
///
/// Lists the endpoints of a workspace in the order of their creation.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints",
    operation_id = "list_endpoints",
    tag = "Endpoints",
    params(
        WorkspacePath,
        PageParams,
        ("external_id" = Option<String>, Query, nullable = false,
            description = "Only return the endpoint with this external id."),
    ),
    responses(
        (status = 200, body = Page<EndpointView>),
    ),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    params: Params,
) -> Result<Json<Page<EndpointView>>, Problem> {
    params.allow_only(&["limit", "cursor", "external_id"])?;
    let limit = params.limit()?;
    let after = params.cursor(parse_cursor)?;
    let access = UrlAccess::of(&caller);
    let endpoints = match params.get("external_id") {
        None => service.endpoints_at(access, &workspace, &Seek::after(after), limit + 1).await?,
        Some(external_id) => {
            let id = service.resolve_external_id(&workspace, external_id).await?;
            service.endpoints_among(access, &workspace, id.as_slice()).await?
        }
    };
    let endpoints = endpoints.into_iter().map(|endpoint| (workspace.clone(), endpoint)).collect();
    let reported = service.with_reports(access, endpoints).await;
    let view = |it: Reported| EndpointView::of(it.endpoint, &it.report, &service, &caller);
    Ok(Json(Page::of(reported, limit, |it| cursor(&it.endpoint), view)))
}

/// The position of an endpoint in the list, as a cursor contains it.
fn cursor(endpoint: &Endpoint) -> String {
    format!("{} {}", endpoint.config.created_ms, endpoint.id)
}

fn parse_cursor(text: &str) -> Option<(u64, EndpointId)> {
    let (created_ms, id) = text.split_once(' ')?;
    Some((created_ms.parse().ok()?, EndpointId::trusted(id)))
}

/// Retrieve an endpoint
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}",
    operation_id = "get_endpoint",
    tag = "Endpoints",
    params(EndpointPath),
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
    ),
)]
pub async fn get(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
) -> Result<Tagged<EndpointView>, Problem> {
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    let report = service.report(UrlAccess::MASKED, &at.workspace, &endpoint, Depth::Full).await;
    let discard = service.discard(&at.workspace, &endpoint).await?;
    let version = endpoint.config.version;
    let mut view = Tagged { version, body: EndpointView::of(endpoint, &report, &service, &caller) };
    view.body.lost = report.missing.lost.map(lost::LostView::new);
    view.body.health.add_outlook(&report);
    if let Some(discard) = discard {
        view.body.health.add_discard(discard);
    }
    Ok(view)
}

/// Delete an endpoint
///
/// Drops the events that are waiting for the endpoint.
#[utoipa::path(
    delete,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}",
    operation_id = "delete_endpoint",
    tag = "Endpoints",
    params(
        EndpointPath,
        IfMatch,
    ),
    responses(
        (status = 204, description = "The endpoint is deleted."),
        (status = 412, description = "`conflict`: the endpoint has changed since the version in `If-Match`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn delete(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    known: IfMatch,
) -> Result<StatusCode, Problem> {
    service.delete_endpoint(&at.workspace, &at.endpoint, &known).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Enable an endpoint
///
/// Resets the endpoint's failed attempts in the error quota. By default, `backlog` is `all`: the events that were dropped
/// since the last delivery of their lane are put back at their places, as far as the limits of the backlog allow. Then all
/// waiting events are delivered in order. The response has `restored`, `left` and `gone`. If the request fails, the endpoint
/// stays disabled and nothing is lost: repeat it.
///
/// With `deliver`, the dropped events stay in the dropped list. With `discard`, the waiting ones are dropped too. If the
/// endpoint is enabled already, nothing is discarded, and `warnings` says so.
///
/// If the endpoint is disabled with the reason `unverified`, its receiver gets the event
/// `endpoint.verification` first, and must return its `challenge`.
///
/// With `all`, the request first waits for attempts in progress. It restores the newest events first, and nothing if
/// the endpoint is already enabled. Restored events keep their sequence numbers, begin with attempt 1, and are not
/// marked as resent. The age limit starts again for all waiting events. After a failed request, the endpoint does not
/// recover automatically.
///
/// With `discard`, a very long backlog can outlast the request, which then returns 202. The discard cannot be
/// cancelled, continues across restarts, and keeps the events that arrive meanwhile. When it ends, the endpoint is
/// enabled, unless you have disabled it again. Until then, `all` gets 409, and a request with `deliver` or without
/// `backlog` only waits for it.
///
/// With `after`, the named event and all earlier ones leave the lanes, the dropped list and the sequence, without a
/// notice. The later events keep their numbers. If a resent copy of the named event waits, the id means the original,
/// and the copy is still sent. If the original can no longer be found, the response is 409: name another event. A
/// request that fails midway can be repeated. If a very long backlog outlasts the request, it gets 503 `timed_out`,
/// and the next one continues. If several waiting events have the id, it means the oldest of them, but the newest
/// 100,000 events are searched before older ones.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/enable",
    operation_id = "enable_endpoint",
    tag = "Endpoints",
    params(EndpointPath),
    request_body = Enable,
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
        (status = 202, body = EndpointView, headers(("ETag" = String)),
            description = "A long backlog is still being discarded. The endpoint is enabled when that ends."),
        (status = 409, description = "`conflict`: the event of `after` does not wait, or the endpoint is enabled already",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn enable(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    Body(enable): Body<Enable>,
) -> Result<(StatusCode, Tagged<EndpointView>), Problem> {
    if let Some(after) = enable.after {
        let removed = service
            .enable_endpoint_after(&at.workspace, &at.endpoint, &last_delivered(&after, enable.backlog)?)
            .await?;
        let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
        let mut view = EndpointView::tagged(&at.workspace, endpoint, &service, &caller).await;
        view.body.add_handover(removed);
        return Ok((StatusCode::OK, view));
    }
    let backlog = match enable.backlog {
        Some(backlog) => backlog,
        None => service.default_backlog(&at.workspace, &at.endpoint).await?,
    };
    let enabled = service.enable_endpoint(&at.workspace, &at.endpoint, backlog).await;
    let enabled = enabled.map_err(|problem| problem.for_caller(&caller))?;
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    let mut view = EndpointView::tagged(&at.workspace, endpoint, &service, &caller).await;
    if enabled.is_pending {
        view.body.health.add_discard(Discard { enables: true });
    }
    if backlog == Backlog::All {
        view.body.add_restoration(enabled);
    }
    if backlog == Backlog::Discard && enabled.was_enabled {
        view.body.warn_of_kept_backlog();
    }
    Ok((if enabled.is_pending { StatusCode::ACCEPTED } else { StatusCode::OK }, view))
}

/// Null in `after` is refused like an empty id. If it counted as missing, a script whose lookup has failed would have everything
/// delivered again.
fn null_as_empty<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Option::<String>::deserialize(deserializer).map(|id| Some(id.unwrap_or_default()))
}

/// Checks the field `after`.
fn last_delivered(after: &str, backlog: Option<Backlog>) -> Result<EventId, Problem> {
    if matches!(backlog, Some(Backlog::All | Backlog::Discard)) {
        return Err(Problem::with_field(
            Code::InvalidBody,
            "after",
            "delivers the events behind it; leave out backlog",
        ));
    }
    EventId::parse(&clean(after))
        .ok_or_else(|| Problem::with_field(Code::InvalidBody, "after", "must be the id of an event"))
}

/// Disable an endpoint
///
/// No new attempts are made. Events wait until the endpoint is enabled again.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/disable",
    operation_id = "disable_endpoint",
    tag = "Endpoints",
    params(EndpointPath),
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
    ),
)]
pub async fn disable(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
) -> Result<Tagged<EndpointView>, Problem> {
    service.disable_endpoint(&at.workspace, &at.endpoint).await?;
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    Ok(EndpointView::tagged(&at.workspace, endpoint, &service, &caller).await)
}

/// Whether the receiver at a changed URL has to answer a challenge, if the operator requires verified URLs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NewUrl {
    Challenged,
    /// The change is an import.
    Trusted,
}

fn concurrent_change() -> Problem {
    Problem::new(Code::Conflict, "another request changed the endpoint at the same time; read it again and retry")
        .with_reason(ProblemReason::EndpointChanged)
}

impl Service {
    /// Applies an edit to the configuration of an endpoint, and stores a new version if that changes anything. If another
    /// request was faster, the edit is applied again, but not if the client sent `If-Match`. Returns the endpoint as
    /// edited.
    async fn update_config(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
        edit: impl Fn(&mut Config, u64) -> Result<(), Problem>,
    ) -> Result<Endpoint, Problem> {
        self.update_config_with(workspace, id, known, NewUrl::Challenged, edit).await
    }

    async fn update_config_with(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
        new_url: NewUrl,
        edit: impl Fn(&mut Config, u64) -> Result<(), Problem>,
    ) -> Result<Endpoint, Problem> {
        for _ in 0..UPDATE_ATTEMPTS_MAX {
            let (mut endpoint, mut config) = self.endpoint_to_edit(workspace, id).await?;
            let before = endpoint.config;
            known.check(before.version)?;
            let now_ms = self.now_ms();
            edit(&mut config, now_ms)?;
            self.complete_locale(workspace, &mut config).await?;
            let is_changed = *config != before;
            if is_changed {
                config.version += 1;
                config.updated_ms = now_ms;
            }
            endpoint.config = Config::clone(&config);
            let settings = Settings::of(&config);
            audit::describe(|details| {
                details.fields = settings.differences(&Settings::of(&before));
                details.is_void = !is_changed;
            });
            if new_url == NewUrl::Trusted {
                audit::describe_imported_keys(&before, &endpoint.config);
            }
            if !is_changed {
                // The request may repeat one whose change a failover can still undo. Storing the same configuration
                // changes nothing, and succeeds only when that cannot happen.
                match self.store.put_endpoint(workspace, id, &config).await {
                    Ok(PutResult::Conflict | PutResult::Missing) => continue,
                    Ok(_) | Err(StoreError::Full(_)) => return Ok(endpoint),
                    Err(error) => return Err(error.into()),
                }
            }
            // The URL of a channel was never challenged, and needs that as soon as it has another format.
            let is_unproven = endpoint.config.url != before.url || before.is_on_chat_host();
            if is_unproven && !before.unverified && new_url == NewUrl::Challenged {
                self.verify_url(workspace, &endpoint).await?;
            }
            match self.store.put_endpoint(workspace, id, &config).await? {
                PutResult::Conflict if known.is_set() => return Err(known.stale()),
                PutResult::Conflict => {}
                put => {
                    self.check_put(put)?;
                    return Ok(endpoint);
                }
            }
        }
        Err(concurrent_change())
    }

    /// At most `limit` endpoints of a workspace at a position in the list, which is in the order of their creation.
    pub async fn endpoints_at(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        seek: &Seek<(u64, EndpointId)>,
        limit: usize,
    ) -> Result<Vec<Endpoint>, Problem> {
        let ids = self.endpoint_ids(workspace).await?;
        if let Some(seek) = seek.as_ref().try_map(|(_, id)| ids.iter().position(|other| other == id)) {
            let page = seek.select(ids.into_iter().enumerate(), limit, |(index, _), position| index.cmp(position));
            let page: Vec<_> = page.into_iter().map(|(_, id)| id).collect();
            return self.endpoints_among(access, workspace, &page).await;
        }
        // The endpoint at the position was deleted, so the page is found by creation time. Endpoints of the same
        // millisecond may be repeated, but none is left out.
        let same_time = if seek.is_backward() { Ordering::Less } else { Ordering::Greater };
        let endpoints = self.endpoints(access, workspace).await?.into_iter();
        Ok(seek.select(endpoints, limit, |endpoint, (created_ms, _)| {
            endpoint.config.created_ms.cmp(created_ms).then(same_time)
        }))
    }

    /// Returns an endpoint, or the error `not_found`.
    pub async fn endpoint_for(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        id: &EndpointId,
    ) -> Result<Endpoint, Problem> {
        let mut endpoint = self.store.endpoint(workspace, id).await?;
        access.mask(endpoint.as_mut_slice());
        self.check_egress(endpoint.as_slice()).await;
        endpoint.ok_or_else(Problem::no_endpoint)
    }

    /// The same for code that does not need its URL, which is masked.
    pub(crate) async fn endpoint(&self, workspace: &WorkspaceId, id: &EndpointId) -> Result<Endpoint, Problem> {
        self.endpoint_for(UrlAccess::MASKED, workspace, id).await
    }

    /// Returns an endpoint, or an error unless the plan of its workspace includes webhooks.
    pub async fn entitled_endpoint(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        id: &EndpointId,
    ) -> Result<Endpoint, Problem> {
        let endpoint = self.endpoint_for(access, workspace, id).await?;
        self.require_plan(workspace).await?;
        Ok(endpoint)
    }

    /// All endpoints of a workspace, in the order of their creation.
    pub async fn endpoints(&self, access: UrlAccess, workspace: &WorkspaceId) -> Result<Vec<Endpoint>, Problem> {
        let mut endpoints = self.store.endpoints(workspace).await?;
        access.mask(&mut endpoints);
        self.check_egress(&endpoints).await;
        Ok(endpoints)
    }

    /// Those of the endpoints that exist.
    pub async fn endpoints_among(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        ids: &[EndpointId],
    ) -> Result<Vec<Endpoint>, Problem> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let mut endpoints = self.store.endpoints_among(workspace, ids).await?;
        access.mask(&mut endpoints);
        self.check_egress(&endpoints).await;
        Ok(endpoints)
    }

    /// The ids of a workspace's endpoints, in the order of their creation. The endpoints are not read for this.
    pub async fn endpoint_ids(&self, workspace: &WorkspaceId) -> Result<Vec<EndpointId>, StoreError> {
        Ok(self.store.routing(workspace).await?.routes.into_iter().map(|route| route.endpoint).collect())
    }

    /// The ids of the endpoints that subscribe to an event type.
    pub async fn subscribers(
        &self,
        workspace: &WorkspaceId,
        event_type: &EventType,
    ) -> Result<Vec<EndpointId>, Problem> {
        let routes = self.store.routing(workspace).await?.routes.into_iter();
        Ok(routes.filter(|route| is_subscribed(&route.events, event_type)).map(|route| route.endpoint).collect())
    }

    /// The current time, in Unix milliseconds.
    pub fn now_ms(&self) -> u64 {
        self.clock.unix_ms()
    }
}
