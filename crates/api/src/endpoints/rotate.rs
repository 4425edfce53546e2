//! The signing secrets of endpoints: shows and rotates them.

use std::sync::{Arc, OnceLock};

use axum::Extension;
use axum::extract::State;
use recadero_core::credentials::signing::{OVERLAP_HOURS, SECRETS_MAX, TooManySecrets};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::records::{Config, Endpoint};
use serde::Deserialize;
use utoipa::ToSchema;

use super::create::new_secret;
use super::{EndpointView, concurrent_change};
use crate::request::body::{Body, integer_or_null};
use crate::request::conditional::{IfMatch, Tagged};
use crate::request::fields;
use crate::request::page::Params;
use crate::request::path::EndpointPath;
use crate::{Caller, Code, Problem, ProblemReason, Service, UrlAccess, problem};

/// Options for rotating a secret.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rotate {
    /// How long the previous secret stays active, in hours. Defaults to 24.
    #[serde(default, deserialize_with = "integer_or_null")]
    #[schema(minimum = 1, maximum = 72)]
    overlap_hours: Option<u16>,
}

/// Reveal a secret
///
/// Returns the endpoint with its current signing secret. Nothing changes, but read-only tokens cannot use this operation.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/reveal-secret",
    operation_id = "reveal_secret",
    tag = "Endpoints",
    params(
        EndpointPath,
        ("export" = Option<String>, Query, nullable = false, pattern = "^(true|false)?$",
            description = "With `true`, the response also has `export`, with all secrets. Requires an admin token."),
    ),
    responses((status = 200, body = EndpointView, headers(("ETag" = String)))),
)]
pub async fn reveal_secret(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    params: Params,
) -> Result<Tagged<EndpointView>, Problem> {
    let exports = params.one_of("export", [true, false], |it| if it { "true" } else { "false" })? == Some(true);
    if exports && !matches!(caller, Caller::Admin) {
        return Err(Problem::with_field(Code::Forbidden, "export", "requires an admin token")
            .with_reason(ProblemReason::AdminRequired));
    }
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    let export = if exports { Some(service.export(&at.workspace, &endpoint).await?) } else { None };
    let mut revealed = EndpointView::with_secret(&at.workspace, endpoint, &service, &caller).await;
    revealed.body.export = export;
    Ok(revealed)
}

/// Rotate a secret
///
/// Creates a new signing secret for the endpoint. The response contains the secret.
///
/// The previous secret stays active for `overlap_hours`, or until you finish the rotation. Until then, `webhook-signature` has
/// one signature for each active secret, and `X-Webhook-Signature` is made with the previous secret.
///
/// A custom signature that can hold several values has one for each secret, newest first. Any other is made with the
/// oldest active secret.
///
/// If you rotate again during an overlap, three secrets sign. The oldest keeps its end, and the second-oldest signs at
/// least as long. For example, if 20 hours are left and you rotate with an overlap of one hour, both sign for 20 more
/// hours. Unknown fields of this request are ignored.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret",
    operation_id = "rotate_secret",
    tag = "Endpoints",
    params(
        EndpointPath,
        IfMatch,
    ),
    request_body = Rotate,
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
        (status = 409, description = "`conflict`: another request changed the endpoint at the same time; \
            `limit_reached`: the endpoint already has 8 active secrets",
            body = problem::Body, content_type = "application/problem+json"),
        (status = 412, description = "`conflict`: the endpoint has changed since the version in `If-Match`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn rotate_secret(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    known: IfMatch,
    Body(rotate): Body<Rotate>,
) -> Result<Tagged<EndpointView>, Problem> {
    let overlap_hours = rotate.overlap_hours.unwrap_or(OVERLAP_HOURS);
    let endpoint = service.rotate_secret(&at.workspace, &at.endpoint, &known, overlap_hours).await?;
    Ok(EndpointView::with_secret(&at.workspace, endpoint, &service, &caller).await)
}

/// Finish a rotation
///
/// From now on, only the newest secret signs events. If no older secret is active, nothing changes.
///
/// For a few seconds, a request that was about to be sent can still have the old signature.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret/finish",
    operation_id = "finish_secret_rotation",
    tag = "Endpoints",
    params(
        EndpointPath,
        IfMatch,
    ),
    responses(
        (status = 200, body = EndpointView, headers(("ETag" = String))),
        (status = 409, description = "`conflict`: another request changed the endpoint at the same time",
            body = problem::Body, content_type = "application/problem+json"),
        (status = 412, description = "`conflict`: the endpoint has changed since the version in `If-Match`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn finish_secret_rotation(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    known: IfMatch,
) -> Result<Tagged<EndpointView>, Problem> {
    let endpoint = service.finish_secret_rotation(&at.workspace, &at.endpoint, &known).await?;
    Ok(EndpointView::tagged(&at.workspace, endpoint, &service, &caller).await)
}

impl Service {
    /// Creates a new secret for an endpoint. The previous one stays active for some hours.
    pub async fn rotate_secret(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
        overlap_hours: u16,
    ) -> Result<Endpoint, Problem> {
        let overlap_hours = fields::overlap_hours(overlap_hours)?;
        let edit = |config: &mut Config, now_ms| {
            config.secrets.rotate(new_secret(), now_ms, overlap_hours)?;
            Ok(())
        };
        // Returned as edited and not read again: a client must not get the secret of another rotation.
        self.update_config(workspace, id, known, edit).await
    }

    /// Deactivates the older secrets of an endpoint, if there are any.
    pub async fn finish_secret_rotation(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
    ) -> Result<Endpoint, Problem> {
        // If another rotation gets in between, it must not be finished: the receivers do not have its secret yet.
        let newest = OnceLock::new();
        let edit = |config: &mut Config, now_ms| {
            let number = config.secrets.newest().map(|secret| secret.number);
            if *newest.get_or_init(|| number) != number {
                return Err(concurrent_change());
            }
            config.secrets.finish(now_ms);
            Ok(())
        };
        self.update_config(workspace, id, known, edit).await
    }
}

impl From<TooManySecrets> for Problem {
    fn from(_: TooManySecrets) -> Self {
        let detail = format!("the endpoint already has {SECRETS_MAX} active secrets; finish the rotation first");
        Self::new(Code::LimitReached, detail).with_reason(ProblemReason::SecretLimit { limit: SECRETS_MAX })
    }
}
