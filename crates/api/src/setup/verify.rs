//! Explains why the signature of a delivery does not verify, for developers of receivers.
//!
//! The route only reads, but read-only tokens cannot use it, like every other `POST`. They do not see the signatures of
//! deliveries either: with a valid signature, they could send the event in Recadero's name, and this route says whether
//! a signature is valid.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::webhook::chat_body;
use recadero_core::webhook::header_names::{
    WEBHOOK_ID, WEBHOOK_SIGNATURE, WEBHOOK_TIMESTAMP, X_WEBHOOK_EVENT_ID, X_WEBHOOK_SIGNATURE,
};
use recadero_core::webhook::sign::{Context, Diagnosis, Secret, TOLERANCE, Verdict, diagnose};
use recadero_history::FRONT;
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::document::schemas;
use crate::request::body::Body;
use crate::request::path::EndpointPath;
use crate::request::time;
use crate::{Code, Problem, Service, UrlAccess};

/// A request as a receiver got it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReceivedRequest {
    headers: BTreeMap<String, String>,
    body: Option<String>,
    body_base64: Option<String>,
    received_at: Option<String>,
}

impl PartialSchema for ReceivedRequest {
    fn schema() -> RefOr<Schema> {
        schemas::received_request().into()
    }
}

impl ToSchema for ReceivedRequest {}

/// The result of checking the signatures of a request.
#[derive(Serialize, ToSchema)]
#[schema(as = SignatureCheck)]
pub struct SignatureCheck {
    /// The result for the header `webhook-signature`.
    webhook_signature: SignatureVerdict,
    /// The result for the header `X-Webhook-Signature`.
    x_webhook_signature: SignatureVerdict,
    /// The result for the custom signature. Only present if this installation sends one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    custom_signature: Option<SignatureVerdict>,
}

/// The result for one signature.
#[derive(Serialize, ToSchema)]
pub struct SignatureVerdict {
    /// Whether the signature is valid.
    valid: bool,
    /// Which of the endpoint's active secrets made the signature. 1 is the current one, 2 the previous one.
    secrets: Vec<usize>,
    /// The mistake that explains an invalid signature. Null if the signature is valid.
    #[schema(schema_with = schemas::mistake)]
    mistake: Option<&'static str>,
    /// An explanation in one sentence. Null if there is nothing to say.
    detail: Option<String>,
}

impl From<&Diagnosis> for SignatureCheck {
    fn from(diagnosis: &Diagnosis) -> Self {
        let Diagnosis { standard, body, custom } = diagnosis;
        let custom_signature = custom.as_ref().map(|(_, verdict)| verdict.into());
        Self { webhook_signature: standard.into(), x_webhook_signature: body.into(), custom_signature }
    }
}

impl From<&Verdict> for SignatureVerdict {
    fn from(verdict: &Verdict) -> Self {
        match verdict {
            Ok(positions) => {
                const EARLIER: &str = "the signature was made with an earlier secret, because a rotation is in progress; a \
                                       receiver that only knows the current secret refuses it";
                let detail = (!positions.contains(&0)).then(|| EARLIER.to_owned());
                let secrets = positions.iter().map(|position| position + 1).collect();
                Self { valid: true, secrets, mistake: None, detail }
            }
            Err(mistake) => {
                let (code, detail) = (mistake.code(), mistake.to_string());
                Self { valid: false, secrets: Vec::new(), mistake: Some(code), detail: Some(detail) }
            }
        }
    }
}

/// Check signatures
///
/// Verifies the signatures of a request that your receiver got. If one is invalid, the response says which mistake
/// explains it, for example that the body was parsed and written again.
///
/// To find out why your code computes another signature, send your signature in place of the one in the header.
///
/// The response never contains a secret. Read-only tokens cannot use this operation.
///
/// It needs the scopes `endpoints:write` and `payloads:read`. These are the values of `mistake`:
///
/// - `missing_header`: the signature, its id or its time is missing.
/// - `invalid_timestamp`: the time is not a number.
/// - `outside_tolerance`: the signature is correct, but its time is over 5 minutes from `received_at`.
/// - `previous_secret`, `other_endpoint`: it uses an earlier secret, or that of another endpoint.
/// - `wrong_key`: it uses the wrong part of the secret.
/// - `only_body_signed`: it omits the id and the time.
/// - `hexadecimal`, `wrong_format`: it is correct, but wrongly encoded or formatted.
/// - `outer_whitespace`, `reserialized`: it fits the body with other whitespace around it, or serialised differently.
/// - `body_changed`: it fits the payload that was sent, which is still kept and differs from this body.
/// - `unknown`: there is no known explanation.
///
/// Ed25519 signatures are not checked. If a custom signature replaces one of Recadero's headers, both have the same
/// result. If the body or the workspace is very large, not every mistake is tested.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/verify",
    operation_id = "verify_signatures",
    tag = "Endpoints",
    params(EndpointPath),
    request_body = ReceivedRequest,
    responses((status = 200, body = SignatureCheck)),
)]
pub(crate) async fn check_signatures(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    Body(request): Body<ReceivedRequest>,
) -> Result<Json<SignatureCheck>, Problem> {
    let headers = request.headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let headers = signature_headers(service.policy.signature.as_deref(), headers);
    let body = match (request.body, request.body_base64) {
        (Some(body), None) => body.into(),
        (None, Some(encoded)) => {
            let invalid = |_| Problem::with_field(Code::InvalidBody, "body_base64", "is not padded base64");
            STANDARD.decode(encoded).map_err(invalid)?.into()
        }
        (None, None) => return Err(Problem::with_field(Code::InvalidBody, "body", "is missing")),
        (Some(_), Some(_)) => {
            return Err(Problem::with_field(Code::InvalidBody, "body_base64", "cannot be combined with body"));
        }
    };
    let received_ms = request.received_at.map(|at| time::unix_ms("received_at", &at)).transpose()?;
    let received_ms = received_ms.unwrap_or_else(|| service.now_ms());
    let diagnosis = service.diagnose_signatures(&at.workspace, &at.endpoint, headers, body, received_ms).await?;
    Ok(Json((&diagnosis).into()))
}

/// The headers that matter for signatures, of names and values that a person may have copied from anywhere.
pub fn signature_headers<'a>(
    signature: Option<&CustomSignature>,
    headers: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> HeaderMap {
    let mut known = vec![WEBHOOK_ID, WEBHOOK_TIMESTAMP, WEBHOOK_SIGNATURE, X_WEBHOOK_SIGNATURE, X_WEBHOOK_EVENT_ID];
    // A custom signature can cover the type.
    known.push(recadero_core::webhook::header_names::X_WEBHOOK_EVENT);
    known.extend(signature.into_iter().flat_map(CustomSignature::names).map(|it| it.name.clone()));
    // The console reads an underscore in a pasted name as a hyphen, because CGI writes it so.
    let is_same = |known: &str, name: &str| {
        known.replace('_', "-").eq_ignore_ascii_case(name) || known.eq_ignore_ascii_case(name)
    };
    let known = headers.into_iter().filter_map(|(name, value)| {
        let name = known.iter().find(|known| is_same(known.as_str(), name.trim()))?;
        Some((name.clone(), HeaderValue::from_str(value.trim()).ok()?))
    });
    known.collect()
}

/// What [`diagnose`] needs to know. It is owned, because the search runs on another thread.
struct Evidence {
    signature: Option<Arc<CustomSignature>>,
    headers: HeaderMap,
    body: Bytes,
    received: Duration,
    /// All secrets of the endpoint, newest first.
    secrets: Vec<Secret>,
    /// How many of them sign.
    signing: usize,
    others: Vec<(EndpointId, Secret)>,
    sent_body: Option<Bytes>,
}

impl Evidence {
    /// When the request was sent, as far as it says. The text of a chat message depends on that.
    fn sent_at(&self) -> Duration {
        let seconds = self.headers.get(WEBHOOK_TIMESTAMP).and_then(|header| header.to_str().ok()?.parse().ok());
        seconds.map_or(self.received, Duration::from_secs)
    }

    /// The search can take a tenth of a second, in which the thread could not serve other requests.
    async fn diagnose(self) -> Result<(Self, Diagnosis), Problem> {
        let search = move || {
            let (signing, expired) = self.secrets.split_at(self.signing.min(self.secrets.len()));
            let context = Context {
                signing,
                expired,
                others: &self.others,
                sent_body: self.sent_body.as_deref(),
                now: self.received,
                tolerance: TOLERANCE,
            };
            let diagnosis = diagnose(self.signature.as_deref(), &self.headers, &self.body, &context);
            (self, diagnosis)
        };
        let stopping = |_| Problem::new(Code::Overloaded, "the service is stopping; try again");
        tokio::task::spawn_blocking(search).await.map_err(stopping)
    }
}

impl Service {
    /// Verifies the signatures of a request that a receiver of this endpoint got, and explains those that are invalid.
    /// `received_ms` is when it was received, in Unix milliseconds.
    pub async fn diagnose_signatures(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        headers: HeaderMap,
        body: Bytes,
        received_ms: u64,
    ) -> Result<Diagnosis, Problem> {
        let config = self.endpoint_for(UrlAccess::WHOLE, workspace, id).await?.config;
        let evidence = Evidence {
            signature: self.policy.signature.as_deref().map(|it| Arc::new(it.for_url(&config.url).into_owned())),
            headers,
            body,
            received: Duration::from_millis(received_ms),
            secrets: config.secrets.iter().map(|secret| Secret::from_text(&secret.text)).collect(),
            signing: config.secrets.signing(received_ms).len(),
            others: Vec::new(),
            sent_body: None,
        };
        let (mut evidence, diagnosis) = evidence.diagnose().await?;
        if !diagnosis.is_unexplained() {
            return Ok(diagnosis);
        }
        // Few requests need this, and a workspace can have thousands of endpoints.
        let id_header = evidence.headers.get(X_WEBHOOK_EVENT_ID).or(evidence.headers.get(WEBHOOK_ID));
        let event = id_header.and_then(|id| EventId::parse(id.to_str().ok()?));
        if let Some(event) = event {
            // An event that was sent does not wait far from the front.
            let located = self.store.look_up(workspace, id, &event, FRONT).await?.found();
            if let Some(LocatedEvent { event, .. }) = located {
                let occasion = chat_body::occasion_of(&event, evidence.sent_at());
                let message = chat_body::of_event(&self.event_types, workspace, &config, &event, occasion);
                evidence.sent_body = Some(message.unwrap_or(event.body));
            }
        }
        for other in self.store.endpoints(workspace).await?.iter().filter(|other| other.id != *id) {
            let secrets = other.config.secrets.iter().map(|secret| Secret::from_text(&secret.text));
            evidence.others.extend(secrets.map(|secret| (other.id.clone(), secret)));
        }
        Ok(evidence.diagnose().await?.1)
    }
}
