//! The public key of an endpoint, which verifies its Ed25519 signatures.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::credentials::signing::SigningKey;
use recadero_core::store::records::{Config, Endpoint};
use recadero_core::webhook::sign::{KeyPair, private_key};
use serde::Serialize;
use utoipa::ToSchema;

use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// The public key of an endpoint.
#[derive(Serialize, ToSchema)]
pub struct PublicKey {
    /// The key, `whpk_…`. Null if `ed25519` is off.
    public_key: Option<String>,
}

/// Retrieve the public key
///
/// The key verifies the Ed25519 signatures of an endpoint with `ed25519`. It is not secret.
///
/// `webhook-signature` then has two further signatures in base64. `v1a` signs `id.timestamp.body`, and `v2a` signs the
/// SHA-256 of `endpoint.id.timestamp.body`. Here, `id` and `timestamp` are the headers `webhook-id` and
/// `webhook-timestamp`, and `endpoint` is the id of the endpoint.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/public-key",
    operation_id = "get_public_key",
    tag = "Endpoints",
    params(EndpointPath),
    responses((status = 200, body = PublicKey)),
)]
pub async fn get(State(service): State<Arc<Service>>, at: EndpointPath) -> Result<Json<PublicKey>, Problem> {
    let endpoint = service.endpoint(&at.workspace, &at.endpoint).await?;
    Ok(Json(PublicKey { public_key: public_key(&endpoint) }))
}

/// The public key of an endpoint as text, if it has one.
pub fn public_key(endpoint: &Endpoint) -> Option<String> {
    let key = endpoint.config.signing_key.as_ref()?;
    Some(KeyPair::parse(endpoint.id.clone(), &key.private_key).ok()?.public_key())
}

/// Turns Ed25519 signatures on or off. `version` is that of the configuration with the change.
pub fn set_ed25519(config: &mut Config, is_on: bool, version: u64) {
    config.signing_key = match (is_on, config.signing_key.take()) {
        (false, _) => None,
        (true, Some(key)) => Some(key),
        (true, None) => Some(SigningKey { private_key: private_key(rand::random()), since_version: version }),
    };
}
