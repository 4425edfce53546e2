//! Updates endpoints.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use recadero_core::decide::conditions::{Conditions, PatternJson};
use recadero_core::decide::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::decide::policy::OnExhausted;
use recadero_core::decide::success::SuccessRule;
use recadero_core::store::records::{Config, Endpoint};
use serde::Deserialize;
use utoipa::ToSchema;

use super::import::{Import, OlderSecret};
use super::{EndpointView, NewUrl, public_key};
use crate::batch::BatchChange;
use crate::body::{Body, integer_not_null, not_null, patch_or_default};
use crate::client_certificate::CertificateChange;
use crate::conditional::{IfMatch, Tagged};
use crate::path::EndpointPath;
use crate::rate::RateChange;
use crate::receiver_auth::AuthChange;
use crate::{Api, Caller, Code, Errors, Problem, client_certificate, fields, problem, receiver_auth, schemas};

/// Changes to an endpoint, by the rules of JSON Merge Patch (RFC 7396). Fields that are left out keep their values.
#[derive(Default, Deserialize, ToSchema)]
#[schema(as = EndpointChange)]
#[serde(deny_unknown_fields)]
pub struct Patch {
    /// The URL that events are delivered to.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::url)]
    pub url: Option<String>,
    /// The event types to deliver, or `["*"]` for all of them.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::events)]
    pub events: Option<Vec<String>>,
    /// Conditions to change, by event type. Null removes a condition, or all of them if the field itself is null.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::condition_change)]
    pub conditions: Option<Option<BTreeMap<String, Option<PatternJson>>>>,
    /// A description for display.
    #[serde(default, deserialize_with = "patch_or_default")]
    #[schema(schema_with = schemas::description)]
    pub description: Option<String>,
    /// The number of lanes: how many events can be delivered at the same time. With more than one lane, events are only
    /// in order for each contact.
    #[serde(default, deserialize_with = "integer_not_null")]
    #[schema(minimum = 1, maximum = 64, nullable = false)]
    pub lanes: Option<u16>,
    /// Custom headers to change, by name. Null removes a header, or all of them if the field itself is null.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::header_change)]
    pub headers: Option<Option<BTreeMap<String, Option<String>>>>,
    /// The credentials for the receiver. A secret that is left out stays as it is, and null removes the credentials.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::receiver_auth)]
    pub auth: Option<Option<AuthChange>>,
    /// The certificate for the receiver. A private key that is left out stays as it is, and null removes both.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::client_certificate)]
    pub client_certificate: Option<Option<CertificateChange>>,
    /// Whether events are also signed with Ed25519. Turning it off and on again creates a new key.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    pub ed25519: Option<bool>,
    /// The rate at which events are sent. Null removes it, and the rate of the workspace applies.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::rate)]
    pub rate: Option<Option<RateChange>>,
    /// The limits of batches, which replace both current ones. Null turns batches off.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::batch)]
    pub batch: Option<Option<BatchChange>>,
    /// Whether the endpoint may be enabled automatically after too many failed attempts have disabled it.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    pub recover: Option<bool>,
    /// What follows when the last attempt of an event has failed. Null removes it, and the operator's default applies.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::on_exhausted)]
    pub on_exhausted: Option<Option<OnExhausted>>,
    /// The statuses that count as delivered. Null removes it, and the operator's default applies.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::success)]
    pub success: Option<Option<SuccessRule>>,
    /// The platform's own id of the endpoint. Null removes it.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(schema_with = schemas::import::external_id)]
    pub external_id: Option<Option<String>>,
    /// The signing secret that the receiver already has.
    #[serde(default)]
    #[schema(schema_with = schemas::import::secret)]
    pub secret: Option<String>,
    /// A secret that also signs for some time.
    #[serde(default)]
    #[schema(schema_with = schemas::import::previous_secret)]
    pub previous_secret: Option<String>,
    /// When that secret ends.
    #[serde(default)]
    #[schema(schema_with = schemas::import::previous_secret_until)]
    pub previous_secret_until: Option<String>,
    /// Further secrets that also sign.
    #[serde(default)]
    #[schema(schema_with = schemas::import::older_secrets)]
    pub older_secrets: Option<Vec<OlderSecret>>,
    /// The private key of the Ed25519 signatures.
    #[serde(default)]
    #[schema(schema_with = schemas::import::ed25519_key)]
    pub ed25519_key: Option<String>,
}

impl Patch {
    pub(super) fn import(&self) -> Import<'_> {
        Import {
            external_id: self.external_id.as_ref().map(Option::as_deref),
            secret: self.secret.as_deref(),
            previous_secret: self.previous_secret.as_deref(),
            previous_secret_until: self.previous_secret_until.as_deref(),
            older_secrets: self.older_secrets.as_deref().unwrap_or_default(),
            ed25519_key: self.ed25519_key.as_deref(),
            ..Import::default()
        }
    }
}

/// Update an endpoint
///
/// Changes the fields that are set in the request; the others keep their values. To avoid overwriting the change of
/// another client, send the `ETag` of the endpoint in `If-Match`. If the operator requires verified URLs, the receiver at a
/// new URL gets the event `endpoint.verification` first, and must return its `challenge`.
///
/// With an admin token, `external_id` and the secrets can be set as in an import, and there is no challenge then. A different
/// `secret` replaces the active ones at once.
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
            changed too often while events are waiting, or another endpoint has the `external_id`; `limit_reached`: too many custom headers",
            body = problem::Body, content_type = "application/problem+json"),
        (status = 412, description = "`conflict`: the endpoint has changed since the version in `If-Match`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn patch(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    known: IfMatch,
    Body(patch): Body<Patch>,
) -> Result<Tagged<EndpointView>, Problem> {
    patch.import().authorize(&caller)?;
    let endpoint = api.update_endpoint(&at.workspace, &at.endpoint, &known, patch).await?;
    let mut changed = EndpointView::tagged(endpoint, &api);
    changed.body.add_warnings(&api.event_types);
    Ok(changed)
}

/// The fields of a patch that were parsed. Each is `None` if the patch does not have it.
pub struct Parsed {
    url: Option<String>,
    events: Option<Vec<EventType>>,
    description: Option<String>,
    lanes: Option<u16>,
    conditions: Option<Option<fields::ConditionChange>>,
}

impl Api {
    /// Checks a patch without regard to the endpoint.
    pub fn parse_patch(&self, patch: &Patch) -> Result<Parsed, Problem> {
        let description = |text| fields::text("description", text, fields::DESCRIPTION_CHARS_MAX);
        let conditions = |change| fields::conditions(&self.event_types, change);
        let mut errors = Errors::default();
        let parsed = Parsed {
            url: errors.check(patch.url.as_ref().map(|url| fields::url(&self.guard, url)).transpose()),
            events: errors
                .check(patch.events.clone().map(|events| fields::events(&self.event_types, events)).transpose()),
            conditions: errors
                .check(patch.conditions.clone().map(|change| change.map(conditions).transpose()).transpose()),
            description: errors.check(patch.description.clone().map(description).transpose()),
            lanes: errors.check(patch.lanes.map(fields::lanes).transpose()),
        };
        if let Some(Some(rate)) = patch.rate {
            errors.check(rate.apply(None).map(Some));
        }
        errors.check(patch.batch.flatten().map(BatchChange::check).transpose());
        if let Some(Some(auth)) = patch.auth.clone() {
            errors.check(auth.apply(&self.guard, None).map(Some));
        }
        if let Some(Some(change)) = &patch.headers {
            errors.check(fields::header_change(change));
        }
        errors.check(patch.import().check(self.now_ms()));
        errors.finish().map(|()| parsed)
    }

    /// Updates the configuration of an endpoint.
    pub async fn update_endpoint(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        known: &IfMatch,
        patch: Patch,
    ) -> Result<Endpoint, Problem> {
        let parsed = self.parse_patch(&patch)?;
        self.require_event_types(workspace, Some(id), parsed.events.as_deref().unwrap_or_default()).await?;
        let new_url = if patch.import().fields().is_empty() { NewUrl::Challenged } else { NewUrl::Trusted };
        let edit = |config: &mut Config, now_ms| self.apply_patch(config, &patch, &parsed, now_ms);
        self.update_config_with(workspace, id, known, new_url, edit).await?;
        // Read again, because the change can affect the endpoint's health.
        self.endpoint(workspace, id).await
    }

    /// Changes a configuration, and checks the result.
    pub(super) fn apply_patch(
        &self,
        config: &mut Config,
        patch: &Patch,
        parsed: &Parsed,
        now_ms: u64,
    ) -> Result<(), Problem> {
        let Parsed { url, events, description, lanes, conditions } = parsed;
        let current = config.clone();
        config.change_url(url.clone().unwrap_or(current.url.clone()));
        match conditions {
            None => {}
            Some(None) => config.conditions = Conditions::default(),
            Some(Some(change)) => config.conditions = fields::merge_conditions(&current.conditions, change)?,
        }
        config.events = events.clone().unwrap_or(current.events.clone());
        config.description = description.clone().unwrap_or(current.description.clone());
        config.lanes = lanes.unwrap_or(current.lanes);
        match patch.headers.clone() {
            None => {}
            Some(None) => config.headers.clear(),
            Some(Some(change)) => config.headers = fields::merge_headers(&current.headers, change)?,
        }
        if let Some(auth) = patch.auth.clone() {
            config.auth = auth.map(|auth| auth.apply(&self.guard, current.auth.as_ref())).transpose()?;
        }
        receiver_auth::check_headers(config)?;
        client_certificate::change(config, patch.client_certificate.clone(), now_ms)?;
        if let Some(is_on) = patch.ed25519.filter(|_| patch.ed25519_key.is_none()) {
            public_key::set_ed25519(config, is_on, current.version + 1);
        }
        if let Some(rate) = patch.rate {
            config.rate = rate.map(|rate| rate.apply(current.rate)).transpose()?;
        }
        if let Some(batch) = patch.batch {
            config.batch = batch.map(BatchChange::check).transpose()?;
        }
        config.recover = patch.recover.unwrap_or(current.recover);
        config.on_exhausted = patch.on_exhausted.unwrap_or(current.on_exhausted);
        config.success = self.check_success(patch.success.unwrap_or(current.success), current.success)?;
        patch.import().apply(config, current.version + 1, now_ms)
    }

    /// Refuses a new success rule if the operator forbids those of endpoints. One from before does not block other changes.
    pub(super) fn check_success(
        &self,
        rule: Option<SuccessRule>,
        current: Option<SuccessRule>,
    ) -> Result<Option<SuccessRule>, Problem> {
        if self.policy.endpoint_success || rule.is_none() || rule == current {
            return Ok(rule);
        }
        let statuses = self.policy.success.in_words("2xx", "or");
        let sentence = format!(
            "is not allowed by the operator (RECADERO_ENDPOINT_SUCCESS); leave it out, and make the receiver answer {statuses}"
        );
        Err(Problem::with_field(Code::InvalidBody, "success", sentence))
    }
}
