//! Creates, lists and revokes staff tokens.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use recadero_core::process::clock::rfc3339;
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::StaffGrant;
use crate::access::auth::Admin;
use crate::access::grant::TOKEN_NAME_CHARS_MAX;
use crate::access::scopes::Scopes;
use crate::access::sessions::check_ttl;
use crate::document::schemas;
use crate::request::body::{Body, integer_or_null};
use crate::request::fields;
use crate::request::page::Page;
use crate::request::path::StaffTokenPath;
use crate::{Code, Problem, Service, audit, problem};

/// The default lifetime of a staff token, in seconds: 30 days.
const TTL_DEFAULT_S: u64 = 30 * 24 * 60 * 60;

/// The settings of a new staff token.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewStaffToken {
    name: String,
    scopes: Option<Vec<String>>,
    #[serde(default, deserialize_with = "integer_or_null")]
    ttl_seconds: Option<u64>,
}

impl PartialSchema for NewStaffToken {
    fn schema() -> RefOr<Schema> {
        schemas::new_staff_token().into()
    }
}

impl ToSchema for NewStaffToken {}

/// A token for all workspaces.
#[derive(Serialize, ToSchema)]
#[schema(as = StaffToken)]
pub struct StaffTokenView {
    /// The id of the token, by which it is revoked.
    id: String,
    /// Whom the token is for.
    name: String,
    /// What the token can do in each workspace.
    scopes: Vec<&'static str>,
    /// When the token expires.
    #[schema(format = DateTime)]
    expires_at: String,
    /// The token, `rst_…`. Send it as a bearer token, or sign in to the console with it. Only the response to its creation
    /// has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    token: Option<String>,
    /// Texts for people about limits that the scopes do not suggest. Only the response to its creation can have them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    warnings: Vec<&'static str>,
}

impl From<StaffGrant> for StaffTokenView {
    fn from(grant: StaffGrant) -> Self {
        Self {
            id: grant.id(),
            scopes: grant.scopes.names().collect(),
            expires_at: rfc3339(grant.until_s * 1000),
            name: grant.name,
            token: None,
            warnings: Vec::new(),
        }
    }
}

/// Create a staff token
///
/// The token gives access to all workspaces, within its scopes, and the audit log shows its name. It cannot change
/// workspaces, create tokens, export secrets or read rejected messages. Requires an admin token.
///
/// The token also ends when its key is removed from `RECADERO_TOKEN_KEYS`. While Redis is unavailable, requests with it
/// get 503 `store_unavailable`.
#[utoipa::path(
    post,
    path = "/v1/staff-tokens",
    operation_id = "create_staff_token",
    tag = "Workspaces",
    request_body = NewStaffToken,
    responses(
        (status = 201, body = StaffTokenView),
        (status = 409, description = "`conflict`: `RECADERO_TOKEN_KEYS` is not set; \
            `limit_reached`: there are 1,024 staff tokens",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(service): State<Arc<Service>>,
    _: Admin,
    Body(settings): Body<NewStaffToken>,
) -> Result<(StatusCode, Json<StaffTokenView>), Problem> {
    let ttl = Duration::from_secs(check_ttl(settings.ttl_seconds.unwrap_or(TTL_DEFAULT_S))?);
    let name = fields::text("name", settings.name, TOKEN_NAME_CHARS_MAX)?;
    if name.is_empty() {
        return Err(Problem::with_field(Code::InvalidBody, "name", "is empty; name the person who will use the token"));
    }
    let scopes = settings.scopes.map_or(Ok(Scopes::ENDPOINTS_READ), |names| Scopes::parse(&names))?;
    audit::describe(|details| details.token = Some(name.clone()));
    let (grant, token) = service.create_staff_token(name, scopes, ttl).await?;
    Ok((StatusCode::CREATED, Json(StaffTokenView { token: Some(token), warnings: scopes.warnings(), ..grant.into() })))
}

/// List staff tokens
///
/// Lists the staff tokens that are valid, by name and without pages. Requires an admin token.
#[utoipa::path(
    get,
    path = "/v1/staff-tokens",
    operation_id = "list_staff_tokens",
    tag = "Workspaces",
    responses((status = 200, body = Page<StaffTokenView>)),
)]
pub async fn list(State(service): State<Arc<Service>>, _: Admin) -> Result<Json<Page<StaffTokenView>>, Problem> {
    let data = service.staff_grants().await?.into_iter().map(StaffTokenView::from).collect();
    Ok(Json(Page::with_cursor(data, None)))
}

/// Revoke a staff token
///
/// The token and the console sessions that it opened end at once. Requires an admin token.
#[utoipa::path(
    delete,
    path = "/v1/staff-tokens/{id}",
    operation_id = "revoke_staff_token",
    tag = "Workspaces",
    params(StaffTokenPath),
    responses((status = 204, description = "The token is revoked.")),
)]
pub async fn revoke(
    State(service): State<Arc<Service>>,
    _: Admin,
    StaffTokenPath(id): StaffTokenPath,
) -> Result<StatusCode, Problem> {
    let unknown = || Problem::new(Code::NotFound, "there is no valid staff token with this id");
    let grant = service.revoke_staff_token(&id).await?.ok_or_else(unknown)?;
    audit::describe(|details| details.token = Some(grant.name));
    Ok(StatusCode::NO_CONTENT)
}
