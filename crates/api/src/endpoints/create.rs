//! Creates endpoints.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use recadero_core::decide::conditions::{Conditions, PatternJson};
use recadero_core::decide::ids::WorkspaceId;
use recadero_core::decide::policy::OnExhausted;
use recadero_core::decide::signing::Secrets;
use recadero_core::decide::success::SuccessRule;
use recadero_core::store::records::{Config, Endpoint, PutResult};
use recadero_core::webhook::sign::Secret;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::EndpointView;
use super::import::{Import, InitialStatus, OlderSecret};
use super::public_key::set_ed25519;
use crate::batch::BatchChange;
use crate::body::{Body, integer_or_null, null_as_default};
use crate::client_certificate::CertificateChange;
use crate::idempotency::IdempotencyKey;
use crate::path::WorkspacePath;
use crate::rate::RateChange;
use crate::receiver_auth::AuthChange;
use crate::{Api, Caller, Errors, Problem, audit, client_certificate, fields, problem, receiver_auth, schemas};

/// The settings of a new endpoint.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[schema(as = NewEndpoint)]
#[serde(deny_unknown_fields)]
pub struct Create {
    /// The URL that events are delivered to.
    #[schema(schema_with = schemas::url)]
    pub url: String,
    /// The event types to deliver, or `["*"]` for all of them.
    #[schema(schema_with = schemas::events)]
    pub events: Vec<String>,
    /// A description for display.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(schema_with = schemas::description, required = false)]
    pub description: String,
    /// Conditions on the content of events, by event type. Events of that type are only delivered if they match the
    /// pattern. Patterns have the syntax of Amazon EventBridge.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(schema_with = schemas::conditions, required = false)]
    pub conditions: BTreeMap<String, PatternJson>,
    /// The number of lanes. With one lane, events are delivered in order, one at a time. With more, events of different
    /// contacts are delivered at the same time, and only the events of each contact are in order. Defaults to 1.
    #[serde(default = "one", deserialize_with = "or_one")]
    #[schema(value_type = Option<u16>, minimum = 1, maximum = 64, required = false)]
    pub lanes: u16,
    /// Custom headers to send with each event, at most 10. Their values are secret and are never returned.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(schema_with = schemas::headers, required = false)]
    pub headers: BTreeMap<String, String>,
    /// The credentials for the receiver, if it requires any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::receiver_auth, required = false)]
    pub auth: Option<AuthChange>,
    /// The certificate for the receiver, if it requires one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::client_certificate, required = false)]
    pub client_certificate: Option<CertificateChange>,
    /// Whether events are also signed with Ed25519, which receivers verify with a public key. Defaults to false.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "std::ops::Not::not")]
    #[schema(value_type = Option<bool>, required = false)]
    pub ed25519: bool,
    /// The highest rate at which events are sent. Without it, the rate of the workspace applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::rate, required = false)]
    pub rate: Option<RateChange>,
    /// The limits of batches. Without it, each event has a request of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::batch, required = false)]
    pub batch: Option<BatchChange>,
    /// Whether the endpoint may be enabled automatically after too many failed attempts have disabled it. The operator
    /// decides whether and when such endpoints are tried again. Defaults to false.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "std::ops::Not::not")]
    #[schema(value_type = Option<bool>, required = false)]
    pub recover: bool,
    /// What follows when the last attempt of an event has failed. Without it, the operator's default applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::on_exhausted, required = false)]
    pub on_exhausted: Option<OnExhausted>,
    /// The statuses that count as delivered. Without it, the operator's default applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::success, required = false)]
    pub success: Option<SuccessRule>,
    /// The platform's own id of the endpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::external_id, required = false)]
    pub external_id: Option<String>,
    /// The signing secret that the receiver already has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::secret, required = false)]
    pub secret: Option<String>,
    /// A secret that also signs for some time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::previous_secret, required = false)]
    pub previous_secret: Option<String>,
    /// When that secret ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::previous_secret_until, required = false)]
    pub previous_secret_until: Option<String>,
    /// Further secrets that also sign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::older_secrets, required = false)]
    pub older_secrets: Option<Vec<OlderSecret>>,
    /// The private key of the Ed25519 signatures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::ed25519_key, required = false)]
    pub ed25519_key: Option<String>,
    /// The status at the creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::import::initial_status, required = false)]
    pub status: Option<InitialStatus>,
    /// Whether the endpoint is created even if the workspace's plan does not include webhooks or its event types. The plan
    /// still decides what is delivered. Requires an admin token. Defaults to false.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "std::ops::Not::not")]
    #[schema(value_type = Option<bool>, required = false)]
    pub ignore_plan: bool,
}

impl Create {
    pub(super) fn import(&self) -> Import<'_> {
        Import {
            external_id: self.external_id.as_deref().map(Some),
            secret: self.secret.as_deref(),
            previous_secret: self.previous_secret.as_deref(),
            previous_secret_until: self.previous_secret_until.as_deref(),
            older_secrets: self.older_secrets.as_deref().unwrap_or_default(),
            ed25519_key: self.ed25519_key.as_deref(),
            status: self.status.unwrap_or_default(),
            ignore_plan: self.ignore_plan,
        }
    }
}

fn one() -> u16 {
    1
}

fn or_one<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    integer_or_null(deserializer).map(|lanes| lanes.unwrap_or_else(one))
}

/// Create an endpoint
///
/// The response contains the signing secret of the endpoint.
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
        (status = 409, description = "`limit_reached`: the workspace has too many endpoints; `conflict`: the key was \
            already used with a different body, or another endpoint has the `external_id`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    key: IdempotencyKey,
    Body(create): Body<Create>,
) -> Result<impl IntoResponse, Problem> {
    create.import().authorize(&caller)?;
    let (endpoint, unverified) = api.create_endpoint(&workspace, &key, create).await?;
    let location = format!("/v1/workspaces/{}/endpoints/{}", workspace.path_segment(), endpoint.id);
    let mut created = EndpointView::with_secret(endpoint, &api);
    created.body.add_warnings(&api.event_types);
    created.body.verification_error = unverified.map(|problem| problem.sentence().to_owned());
    Ok((StatusCode::CREATED, [(header::LOCATION, location)], created))
}

impl Api {
    /// Checks the settings of a new endpoint and completes them.
    pub fn new_config(&self, create: Create) -> Result<Config, Problem> {
        let now_ms = self.now_ms();
        let import = create.import();
        let conditions = create.conditions.clone().into_iter().map(|(name, pattern)| (name, Some(pattern))).collect();
        let conditions = fields::conditions(&self.event_types, conditions)
            .and_then(|change| fields::merge_conditions(&Conditions::default(), &change));
        let mut errors = Errors::default();
        let mut config = Config {
            version: 1,
            url: errors.check(fields::url(&self.guard, &create.url)),
            events: errors.check(fields::events(&self.event_types, create.events.clone())),
            conditions: errors.check(conditions),
            description: errors.check(fields::text(
                "description",
                create.description.clone(),
                fields::DESCRIPTION_CHARS_MAX,
            )),
            lanes: errors.check(fields::lanes(create.lanes)),
            rate: errors.check(create.rate.map(|rate| rate.apply(None)).transpose()),
            auth: errors.check(create.auth.clone().map(|auth| auth.apply(&self.guard, None)).transpose()),
            headers: errors.check(fields::headers(create.headers.clone())),
            external_id: None,
            secrets: Secrets::default(),
            signing_key: None,
            client_certificate: None,
            unverified: import.status == InitialStatus::Unverified
                || (self.policy.verify_urls && import.fields().is_empty()),
            starts_disabled: import.status == InitialStatus::Disabled,
            batch: errors.check(create.batch.map(BatchChange::check).transpose()),
            success: errors.check(self.check_success(create.success, None)),
            recover: create.recover,
            on_exhausted: create.on_exhausted,
            past_urls: Vec::new(),
            timeout_seconds: None,
            contact_key: rand::random(),
            created_ms: now_ms,
            updated_ms: now_ms,
        };
        errors.check(receiver_auth::check_headers(&config));
        errors.check(client_certificate::change(&mut config, Some(create.client_certificate.clone()), now_ms));
        set_ed25519(&mut config, create.ed25519, 1);
        errors.check(import.apply(&mut config, 1, now_ms));
        errors.finish().map(|()| config)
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
        let config = self.new_config(create)?;
        self.require_format_of(&config)?;
        if !ignores_plan {
            self.require_plan(workspace).await?;
            self.require_event_types(workspace, None, &config.events).await?;
        }
        let claimed = self.claim_id(workspace, key, &request).await?;
        audit::describe(|details| (details.endpoint, details.fields) = (Some(claimed.id.clone()), imported.clone()));
        let mut unverified = None;
        match self.store.put_endpoint(workspace, &claimed.id, &config).await? {
            PutResult::Conflict if claimed.may_exist() => audit::describe_void(),
            put => {
                if let Err(problem) = self.check_put(put) {
                    self.release_id(&claimed).await?;
                    return Err(problem);
                }
                // The endpoint exists now, whatever happens, and the client needs its secret.
                if config.unverified && imported.is_empty() {
                    unverified = self.enable_endpoint(workspace, &claimed.id, false).await.err();
                }
            }
        }
        Ok((self.endpoint(workspace, &claimed.id).await?, unverified))
    }
}

/// Creates a random secret, `whsec_…`.
pub fn new_secret() -> String {
    Secret::from_random(rand::random()).expose().to_owned()
}
