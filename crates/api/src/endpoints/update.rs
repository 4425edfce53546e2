//! Updates endpoints.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::store::records::{Config, Endpoint};

pub use super::requests::Patch;
use super::settings::{Settings, Target};
use super::{EndpointView, NewUrl};
use crate::request::body::Body;
use crate::request::conditional::{IfMatch, Tagged};
use crate::request::path::EndpointPath;
use crate::{Caller, Problem, Service, UrlAccess, audit, problem};

/// Update an endpoint
///
/// Changes the fields that are set in the request; the others keep their values. To avoid overwriting the change of
/// another client, send the `ETag` of the endpoint in `If-Match`. If the operator requires verified URLs, the receiver at a
/// new URL gets the event `endpoint.verification` first, and must return its `challenge`.
///
/// With an admin token, `external_id` and the secrets can be set as in an import, and there is no challenge then. A different
/// `secret` replaces the active ones at once.
///
/// An event type that the endpoint has can stay in `events` and `conditions`, even if it has left the catalogue.
///
/// Null resets an optional setting, but `lanes`, `ed25519` and `recover` cannot be null. A new `url` also applies to
/// the events that already wait. It needs verification even if only its path or query differs; if that fails, the
/// response is 422 `unverified_url`, and nothing is saved. The URL of an endpoint that is still `unverified` can be
/// changed freely.
///
/// A new `url` needs the scope `payloads:read`. If its scheme, host or port differs, the request must send the custom headers
/// and the secret of `auth` again, remove them, or have `move_credentials`.
#[utoipa::path(
    patch,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}",
    operation_id = "change_endpoint",
    tag = "Endpoints",
    params(
        EndpointPath,
        IfMatch,
    ),
    request_body = Patch,
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
        (status = 409, description = "`conflict`: other requests changed the endpoint at the same time, or `lanes` was \
            changed too often while events are waiting, or another endpoint has the `external_id`, or credentials \
            would move without `move_credentials`; \
            `limit_reached`: too many custom headers, or `timeout_seconds` is above the operator's maximum",
            body = problem::Body, content_type = "application/problem+json"),
        (status = 412, description = "`conflict`: the endpoint has changed since the version in `If-Match`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn patch(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    known: IfMatch,
    Body(patch): Body<Patch>,
) -> Result<Tagged<EndpointView>, Problem> {
    patch.import().authorize(&caller)?;
    let warnings = patch.import().warnings();
    let endpoint = service.update_endpoint(&caller, &at.workspace, &at.endpoint, &known, patch).await;
    let endpoint = endpoint.map_err(|problem| problem.for_caller(&caller))?;
    let mut changed = EndpointView::tagged(&at.workspace, endpoint, &service, &caller).await;
    changed.body.add_warnings(&service.event_types, warnings);
    Ok(changed)
}

/// What a valid patch says.
pub struct Parsed {
    /// The event types that the endpoint then subscribes to.
    events: Vec<EventType>,
}

impl Service {
    /// Checks a patch without regard to the endpoint, except that it may keep the event types of the `current` configuration.
    pub fn parse_patch(&self, patch: &Patch, current: Option<&Config>) -> Result<Parsed, Problem> {
        let now_ms = self.now_ms();
        let mut config = Config::initial(String::new(), Vec::new(), now_ms);
        if let Some(current) = current {
            config.events.clone_from(&current.events);
            config.conditions.clone_from(&current.conditions);
        }
        Settings::apply(self, &mut config, patch, Target::Unknown, now_ms)?;
        Ok(Parsed { events: config.events })
    }

    /// Updates the configuration of an endpoint.
    pub async fn update_endpoint(
        &self,
        caller: &Caller,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
        patch: Patch,
    ) -> Result<Endpoint, Problem> {
        let names_types = patch.events.is_some() || patch.conditions.is_some();
        let current = if names_types { self.store.endpoint(workspace, id).await? } else { None };
        let parsed = self.parse_patch(&patch, current.as_ref().map(|endpoint| &endpoint.config))?;
        self.require_event_types(workspace, Some(id), &parsed.events).await?;
        let new_url = if patch.import().fields().is_empty() { NewUrl::Challenged } else { NewUrl::Trusted };
        let edit = |config: &mut Config, now_ms| {
            let moves_credentials = patch.moving_credentials(config).is_some();
            audit::describe(|details| details.moves_credentials = moves_credentials);
            Settings::change(self, caller, config, &patch, now_ms)
        };
        self.update_config_with(workspace, id, known, new_url, edit).await?;
        // Read again, because the change can affect the endpoint's health.
        self.endpoint_for(UrlAccess::WHOLE, workspace, id).await
    }
}
