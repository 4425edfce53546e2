//! Creates endpoints.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::records::{Config, Endpoint, PutResult};
use recadero_core::webhook::sign::Secret;

use super::EndpointView;
use super::import::InitialStatus;
pub use super::requests::Create;
use super::restored_ids::id_taken;
use super::settings::{Settings, Target};
use crate::request::body::Body;
use crate::request::idempotency::IdempotencyKey;
use crate::request::path::WorkspacePath;
use crate::{Caller, Problem, Service, UrlAccess, audit, problem};

/// Create an endpoint
///
/// Needs the scopes `endpoints:write` and `payloads:read`. The response contains the signing secret of the endpoint.
///
/// If the operator requires verified URLs, the receiver gets the event `endpoint.verification` now, and must return its
/// `challenge`. Otherwise the endpoint stays disabled with the reason `unverified`, and `verification_error` says why.
/// Enable the endpoint to try again.
///
/// With an admin token, an endpoint can be imported with its `secret`, `external_id` and `status`. Its receiver gets no
/// challenge then.
///
/// To repeat a request safely, send an `Idempotency-Key`. The same request with the same key, repeated within 24 hours,
/// returns the endpoint that was already created.
///
/// The same key with another body gets 409 `conflict`. If the workspace's plan does not include webhooks, the response
/// is 403 `plan_required`.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints",
    operation_id = "create_endpoint",
    tag = "Endpoints",
    params(
        WorkspacePath,
        ("Idempotency-Key" = Option<String>, Header, nullable = false, pattern = "^[!-~]{1,255}$",
            description = "A key of your choice that makes it safe to repeat the request."),
    ),
    request_body = Create,
    responses(
        (status = 201, body = EndpointView, headers(("ETag" = String), ("Location" = String))),
        (status = 409, description = "`limit_reached`: the workspace has too many endpoints, or `timeout_seconds` is \
            above the operator's maximum; `conflict`: the key was already used with a different body, or another endpoint \
            has the `external_id`, or the `id` cannot be restored",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    key: IdempotencyKey,
    Body(create): Body<Create>,
) -> Result<impl IntoResponse, Problem> {
    create.import().authorize(&caller)?;
    let warnings = create.import().warnings();
    let (endpoint, unverified) = service.create_endpoint(&workspace, &key, create).await?;
    let prefix = crate::service::path_prefix(service.public_url.as_ref());
    let location = format!("{prefix}/v1/workspaces/{}/endpoints/{}", workspace.path_segment(), endpoint.id);
    let mut created = EndpointView::with_secret(&workspace, endpoint, &service, &caller).await;
    created.body.add_warnings(&service.event_types, warnings);
    created.body.verification_error = unverified.map(|problem| problem.for_caller(&caller).sentence().to_owned());
    Ok((StatusCode::CREATED, [(header::LOCATION, location)], created))
}

impl Service {
    /// Checks the settings of a new endpoint and completes them.
    pub fn new_config(&self, create: Create) -> Result<Config, Problem> {
        let now_ms = self.now_ms();
        let import = create.import();
        import.id.map(|id| self.check_restored_id(id)).transpose()?;
        let recover = create.recover.0.unwrap_or(self.policy.recover_by_default);
        let mut config = Config { version: 0, recover, ..Config::initial(String::new(), Vec::new(), now_ms) };
        Settings::apply(self, &mut config, &create.to_patch(), Target::New, now_ms)?;
        let must_verify = self.policy.verify_urls && import.fields().is_empty() && !config.is_on_chat_host();
        Ok(Config {
            version: 1,
            past_urls: Vec::new(),
            unverified: must_verify || import.status == InitialStatus::Unverified,
            starts_disabled: import.status == InitialStatus::Disabled,
            contact_key: rand::random(),
            has_restored_id: import.id.is_some(),
            ..config
        })
    }

    /// Creates an endpoint, or returns the one that was already created with the key. If its URL has to be verified, also
    /// returns why that has failed.
    pub async fn create_endpoint(
        &self,
        workspace: &WorkspaceId,
        key: &IdempotencyKey,
        create: Create,
    ) -> Result<(Endpoint, Option<Problem>), Problem> {
        let request = serde_json::to_string(&create).expect("texts and numbers are JSON");
        let (imported, ignores_plan) = (create.import().fields(), create.ignore_plan);
        let restored_id = create.id.clone().map(EndpointId::trusted);
        let mut config = self.config_to_create(create)?;
        self.complete_locale(workspace, &mut config).await?;
        if !ignores_plan {
            self.require_plan(workspace).await?;
            self.require_event_types(workspace, None, &config.events).await?;
        }
        let claimed = match restored_id {
            Some(id) => {
                self.reserve_restored_id(workspace, &id).await?;
                self.claim_given_id(workspace, key, &request, id).await?
            }
            None => self.claim_id(workspace, key, &request).await?,
        };
        audit::describe(|details| (details.endpoint, details.fields) = (Some(claimed.id.clone()), imported.clone()));
        let mut unverified = None;
        match self.store.put_endpoint(workspace, &claimed.id, &config).await? {
            PutResult::Conflict if claimed.may_exist() => audit::describe_void(),
            PutResult::Conflict if config.has_restored_id => return Err(id_taken(workspace)),
            put => {
                if let Err(problem) = self.check_put(put) {
                    self.release_id(&claimed).await?;
                    return Err(problem);
                }
                // The endpoint exists now, whatever happens, and the client needs its secret.
                if config.unverified && imported.is_empty() {
                    unverified = self.enable_endpoint(workspace, &claimed.id, super::Backlog::Deliver).await.err();
                }
            }
        }
        Ok((self.endpoint_for(UrlAccess::WHOLE, workspace, &claimed.id).await?, unverified))
    }
}

/// Creates a random secret, `whsec_…`.
pub fn new_secret() -> String {
    Secret::from_random(rand::random()).expose().to_owned()
}
