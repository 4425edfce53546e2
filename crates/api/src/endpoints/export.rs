//! What another installation needs of an endpoint, beyond what everyone who can read it sees.

use std::collections::BTreeMap;

use recadero_core::credentials::receiver_auth::ReceiverAuth;
use recadero_core::credentials::signing::SigningSecret;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::records::Endpoint;
use serde::Serialize;
use utoipa::ToSchema;

use super::import::{InitialStatus, OlderSecret};
use crate::setup::client_certificate::CertificateChange;
use crate::setup::receiver_auth::AuthChange;
use crate::{Problem, Service, audit};

/// The secrets and the status of an endpoint, as fields of the request that creates it elsewhere. Those that the endpoint
/// does not need are left out.
#[derive(Serialize, ToSchema)]
#[schema(as = EndpointExport)]
pub struct Export {
    /// The newest signing secret.
    secret: String,
    /// The secret before it, while it is active.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    previous_secret: Option<String>,
    /// When that secret ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    previous_secret_until: Option<String>,
    /// Further active secrets, each with `secret` and `until`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>, required = false)]
    older_secrets: Vec<OlderSecret>,
    /// The private key of the Ed25519 signatures.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    ed25519_key: Option<String>,
    /// The custom headers with their values.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(required = false)]
    headers: BTreeMap<String, String>,
    /// The credentials for the receiver, with their secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object, required = false)]
    auth: Option<AuthChange>,
    /// The client certificate with its private key.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object, required = false)]
    client_certificate: Option<CertificateChange>,
    /// `enabled`, `disabled` or `unverified`. An endpoint that may recover automatically counts as enabled.
    #[schema(value_type = String)]
    status: InitialStatus,
    /// Set if the workspace's plan would not allow the endpoint to be created.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    ignore_plan: bool,
}

impl Service {
    /// Exports an endpoint, and names the revealed fields in the audit log.
    pub(super) async fn export(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Export, Problem> {
        let (config, plan) = (&endpoint.config, self.plan(workspace).await?);
        let ending = |secret: &SigningSecret| {
            Some(OlderSecret { secret: secret.text.clone(), until: rfc3339(secret.until_ms?) })
        };
        let mut older = config.secrets.signing(self.now_ms()).iter().filter_map(ending);
        let (previous_secret, previous_secret_until) = older.next().map(|it| (it.secret, it.until)).unzip();
        let export = Export {
            secret: config.secrets.newest().map(|secret| secret.text.clone()).unwrap_or_default(),
            previous_secret,
            previous_secret_until,
            older_secrets: older.collect(),
            ed25519_key: config.signing_key.as_ref().map(|key| key.private_key.clone()),
            headers: config.headers.iter().cloned().collect(),
            auth: config.auth.clone().map(|auth| match auth {
                ReceiverAuth::Basic { username, password } => AuthChange::basic(username, Some(password)),
                ReceiverAuth::OAuth2(client) => AuthChange::oauth2(client).with_every_secret(),
            }),
            client_certificate: config
                .client_certificate
                .clone()
                .map(|it| CertificateChange::new(it.chain, Some(it.private_key))),
            status: match endpoint.disabled {
                None => InitialStatus::Enabled,
                Some(_) if config.unverified => InitialStatus::Unverified,
                // An import would disable it as if by hand, and so for good.
                Some(disabled) if config.recover && disabled.reason.allows_recovery() => InitialStatus::Enabled,
                Some(_) => InitialStatus::Disabled,
            },
            ignore_plan: self.check_plan(&plan).is_err() || self.check_event_types(&plan, &[], &config.events).is_err(),
        };
        audit::describe_fields([
            ("secret", true),
            ("previous_secret", export.previous_secret.is_some()),
            ("older_secrets", !export.older_secrets.is_empty()),
            ("ed25519_key", export.ed25519_key.is_some()),
            ("headers", !export.headers.is_empty()),
            ("auth", export.auth.is_some()),
            ("client_certificate", export.client_certificate.is_some()),
        ]);
        Ok(export)
    }
}
