//! Recovers the endpoints of a host after its outage.
//!
//! A request does this for a page of endpoints, with the same operations as their owners would use. What it has begun is in the
//! store, and what it has not reached still needs attention. So a recovery has no record of its own, and can be repeated.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use futures_util::{StreamExt, stream};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::host::HostPattern;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::damage::Omissions;
use recadero_core::store::interventions::BUSY_HOSTS_MAX;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::auth::Admin;
use crate::endpoints::Backlog;
use crate::history::replays::already_running;
use crate::request::body::Body;
use crate::request::idempotency::IdempotencyKey;
use crate::request::path::HostPath;
use crate::request::time;
use crate::{Code, Problem, Service, UrlAccess, audit, problem};

/// The endpoints that one request recovers, and how many of them at the same time. Each can take seconds.
const ENDPOINTS_PER_PAGE: usize = 16;
const ENDPOINTS_AT_ONCE: usize = 8;

/// How many endpoints are read at a time, to find those of the host.
const ENDPOINTS_PER_READ: usize = 256;

type Path = (WorkspaceId, EndpointId);

/// A request to recover the endpoints of a host.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecovery {
    /// When the outage began, or earlier.
    #[schema(format = DateTime)]
    since: String,
    /// `next_cursor` of the previous response.
    cursor: Option<String>,
    /// Only list the endpoints.
    #[serde(default)]
    dry_run: bool,
}

/// A page of the endpoints of a recovery.
#[derive(Serialize, ToSchema)]
#[schema(as = HostRecovery)]
pub struct RecoveryView {
    /// The endpoints that needed something.
    data: Vec<RecoveredView>,
    /// Repeat the request with this as `cursor`, until it is null.
    next_cursor: Option<String>,
    /// Present and true if some endpoints could not be read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    incomplete: bool,
}

/// What a recovery has done for an endpoint, or would do.
#[derive(Serialize, ToSchema)]
#[schema(as = RecoveredEndpoint)]
pub struct RecoveredView {
    /// The id of its workspace.
    #[schema(value_type = String)]
    workspace: WorkspaceId,
    /// The id of the endpoint.
    #[schema(value_type = String)]
    endpoint: EndpointId,
    /// Whether it was enabled.
    enabled: bool,
    /// If it stays disabled, when that happened: before `since`, or because its receiver said that it is gone. Otherwise null.
    #[schema(format = DateTime)]
    disabled_at: Option<String>,
    /// The dropped events that wait again in their order.
    restored: u64,
    /// The dropped events that a replay sends, behind newer ones.
    replayed: u64,
    /// The dropped events that stay, for example because they were received before `since`.
    left: u64,
    /// Why it could not be recovered in full. Null if it was.
    error: Option<String>,
}

/// Recover the endpoints of a host
///
/// Enables the endpoints of the host that were disabled automatically since a time, and restores their dropped events in order.
/// The other dropped events that were received since then are replayed, also at endpoints that have stayed enabled. Their owners
/// are told that the outage is over. Endpoints that a person or a 410 has disabled, and discarded events, are left alone.
///
/// For 24 hours, a 429 of the host uses no attempt and no error quota, so its limits only delay the events.
///
/// A request recovers up to 16 endpoints. It is safe to repeat. Requires an admin token.
#[utoipa::path(
    post,
    path = "/v1/hosts/{host}/recover",
    operation_id = "recover_host",
    tag = "Incidents",
    params(HostPath),
    request_body = NewRecovery,
    responses(
        (status = 200, body = RecoveryView),
        (status = 409, description = "`conflict`: the store needs `recadero migrate`; `limit_reached`: 100 hosts were \
            recovered within a day", body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn recover(
    State(service): State<Arc<Service>>,
    _: Admin,
    HostPath(host): HostPath,
    Body(request): Body<NewRecovery>,
) -> Result<Json<RecoveryView>, Problem> {
    let since_ms = time::unix_ms("since", &request.since)?;
    let after = request.cursor.as_deref().map(parse_cursor).transpose()?;
    let omissions = service.omissions();
    let endpoints = service.endpoints_on(&host, after.as_ref(), &omissions).await?;
    let last = endpoints.last().filter(|_| endpoints.len() == ENDPOINTS_PER_PAGE);
    let next_cursor = last.map(|(workspace, endpoint)| format!("{workspace}/{}", endpoint.id));
    let begins = after.is_none() && !request.dry_run && !endpoints.is_empty();
    if begins && !service.intervene(|record, now_ms| Ok(record.mark_busy(&host, now_ms))).await? {
        let detail =
            format!("{BUSY_HOSTS_MAX} hosts were recovered within a day; name several at once, as in *.example.com");
        return Err(Problem::new(Code::LimitReached, detail));
    }
    let recoveries: Vec<_> =
        endpoints.iter().map(|it| service.recover_endpoint(it, since_ms, request.dry_run)).collect();
    let results: Vec<_> = stream::iter(recoveries).buffered(ENDPOINTS_AT_ONCE).collect().await;
    audit::describe(|details| details.is_void = !begins);
    let data = results.into_iter().flatten().collect();
    Ok(Json(RecoveryView { data, next_cursor, incomplete: omissions.is_incomplete() }))
}

fn parse_cursor(text: &str) -> Result<Path, Problem> {
    let invalid = || Problem::with_field(Code::InvalidBody, "cursor", "must be `next_cursor` of the previous response");
    let (workspace, endpoint) = text.split_once('/').ok_or_else(invalid)?;
    Ok((WorkspaceId::parse(workspace).ok_or_else(invalid)?, EndpointId::trusted(endpoint)))
}

impl Service {
    /// The next page of a host's endpoints that may need attention, in the order of their ids. Enabling does not change that.
    async fn endpoints_on(
        &self,
        host: &HostPattern,
        after: Option<&Path>,
        omissions: &Omissions,
    ) -> Result<Vec<(WorkspaceId, Endpoint)>, Problem> {
        let attention = omissions.take(self.store.attention().await?);
        let mut paths = attention.troubled;
        paths.extend(attention.disabled.into_iter().map(|(_, path)| path));
        let paths: Vec<Path> = paths.into_iter().filter(|path| Some(path) > after).collect();
        let mut found = Vec::new();
        for paths in paths.chunks(ENDPOINTS_PER_READ) {
            let endpoints = self.readable_endpoints(UrlAccess::MASKED, paths, omissions).await;
            found.extend(endpoints.into_iter().filter(|(_, endpoint)| host.matches(&endpoint.config.url)));
            if found.len() >= ENDPOINTS_PER_PAGE {
                break;
            }
        }
        found.truncate(ENDPOINTS_PER_PAGE);
        Ok(found)
    }

    /// Returns `None` if the endpoint needs nothing, or is not the recovery's to change.
    async fn recover_endpoint(
        &self,
        (workspace, endpoint): &(WorkspaceId, Endpoint),
        since_ms: u64,
        is_dry_run: bool,
    ) -> Option<RecoveredView> {
        let reason = endpoint.disabled.map(|disabled| disabled.reason);
        if matches!(reason, Some(DisableReason::Manual | DisableReason::Unverified)) || endpoint.paused {
            return None;
        }
        let stays_disabled = endpoint.disabled.filter(|it| it.at_ms < since_ms || it.reason == DisableReason::Gone);
        let mut view = RecoveredView {
            workspace: workspace.clone(),
            endpoint: endpoint.id.clone(),
            enabled: false,
            disabled_at: stays_disabled.map(|disabled| rfc3339(disabled.at_ms)),
            restored: 0,
            replayed: 0,
            left: endpoint.dropped.missed(),
            error: None,
        };
        if stays_disabled.is_some() {
            return Some(RecoveredView { left: 0, ..view });
        }
        let result = self.enable_and_replay(endpoint, since_ms, is_dry_run, &mut view).await;
        view.error = result.err().map(|problem| problem.sentence().to_owned());
        let has_changed = view.enabled || view.replayed > 0;
        if has_changed && !is_dry_run {
            self.record_recovery(workspace, &endpoint.id).await;
        }
        (has_changed || view.left > 0 || view.error.is_some()).then_some(view)
    }

    /// Notes each step in `view`, so that an error hides none.
    async fn enable_and_replay(
        &self,
        endpoint: &Endpoint,
        since_ms: u64,
        is_dry_run: bool,
        view: &mut RecoveredView,
    ) -> Result<(), Problem> {
        let (workspace, id) = (&view.workspace.clone(), &endpoint.id);
        if endpoint.disabled.is_some() {
            view.restored = if is_dry_run {
                self.restorable_events(workspace, id).await?
            } else {
                self.enable_endpoint(workspace, id, Backlog::All).await?.restored
            };
            view.enabled = true;
            view.left = view.left.saturating_sub(view.restored);
        }
        // The archive may have what the dropped list has lost.
        let has_lost_events = endpoint.dropped.gone > 0 || endpoint.loss.is_some_and(|loss| loss.last_ms >= since_ms);
        if view.left == 0 && !has_lost_events {
            return Ok(());
        }
        let mut filter = ReplayFilter {
            since_ms: Some(since_ms),
            dropped: Some(true),
            exclude_discarded: true,
            ..ReplayFilter::default()
        };
        let running = self.find_replay(workspace, id).await?.filter(|replay| replay.state == ReplayState::Running);
        let sends_all = |it: &Replay| {
            let is_own = it.filter.dropped == Some(true) && it.filter.exclude_discarded && it.filter.takes_any_event();
            is_own && it.filter.period().start <= since_ms && it.counts().failed == 0
        };
        if running.as_ref().is_some_and(sends_all) {
            // The recovery is repeated, and the replay of its last run has not ended.
            view.left = 0;
            return Ok(());
        }
        let plan = if has_lost_events {
            self.plan_from_any_source(workspace, endpoint, &filter).await?
        } else {
            self.history(workspace).plan_from(id, &filter).await?
        };
        let has_events = plan.events > 0 || plan.is_estimate();
        if has_events && running.is_some() {
            return Err(already_running(running.as_ref()));
        }
        filter = plan.filter;
        if is_dry_run {
            view.replayed = plan.events.saturating_sub(view.restored);
        } else if has_events {
            view.replayed = self.start_replay(workspace, id, &IdempotencyKey(None), filter).await?.matched;
        }
        view.left = view.left.saturating_sub(view.replayed);
        Ok(())
    }
}
