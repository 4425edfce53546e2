//! Challenges: the receiver of a new URL confirms that it wants events. Otherwise, anyone could have
//! events sent to somebody else's server.
//!
//! The receiver gets a signed request with a random text, and returns that text. The answer must have nothing else, so a
//! server that sends back every request confirms nothing.
//!
//! The libraries of Standard Webhooks sign the request's header `webhook-challenge` instead. That header has another random
//! text, because a server that sends back the headers would return it.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderName, HeaderValue};
use serde_json::{Value, json};
use subtle::ConstantTimeEq as _;

use super::prepared_endpoints::Purpose;
use super::sign::{KeyPair, Secret};
use super::{PreparedEndpoints, for_owner, probe};
use crate::attempts::attempt::{FailureReason, FinishedAttempt, Outcome, Postponed, SuccessRule};
use crate::ids::{EventId, EventType, LaneId};
use crate::parsing::masking::Mask;
use crate::process::clock::millis;
use crate::settings::body_format::BodyFormat;
use crate::store::lease::Lease;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Endpoint;

/// The event type of the request.
pub const EVENT_TYPE: &str = "endpoint.verification";

/// The header in which a receiver can return the challenge, instead of in the body.
pub const WEBHOOK_CHALLENGE: HeaderName = HeaderName::from_static("webhook-challenge");

/// The header in which a receiver can return its signature of the request's `webhook-challenge`.
pub const WEBHOOK_CHALLENGE_RESPONSE: HeaderName = HeaderName::from_static("webhook-challenge-response");

/// How much of an unexpected response is shown, in characters.
const BODY_CHARS_SHOWN: usize = 100;

/// Why a receiver has not confirmed its URL.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unconfirmed {
    /// Why the request failed. `None` if the receiver accepted it, but did not return the challenge.
    pub failure: Option<FailureReason>,
    /// The HTTP status, if there was a response.
    pub status: Option<u16>,
    /// What came back, in one line for the owner.
    pub detail: String,
    /// The beginning of the body that came back, without credentials. It is as private as any response.
    pub body: String,
}

/// Sends a new challenge to the URL of an endpoint, which need not be stored yet. `at` and `begin_by` are as in
/// [`PreparedEndpoints::send`].
///
/// # Errors
///
/// If a resource of this process was not available in time.
pub async fn send(
    endpoints: PreparedEndpoints,
    success: SuccessRule,
    lane: LaneId,
    mut endpoint: Endpoint,
    at: Duration,
    begin_by: Duration,
) -> Result<Result<(), Unconfirmed>, Postponed> {
    // A program answers the challenge, even if it passes messages on to a chat.
    endpoint.config.format = BodyFormat::Json;
    let challenge = format!("{:032x}", rand::random::<u128>());
    let lease = probe::lease(lane, endpoint, event(&challenge, millis(at)));
    let to_sign = STANDARD.encode(rand::random::<[u8; 32]>());
    let purpose = Purpose::Challenge(HeaderValue::try_from(&to_sign).expect("base64 is valid in a header"));
    let attempted = endpoints.send_with(&lease, None, purpose, at, begin_by).await?;
    let is_signed = has_signed(&to_sign, &attempted, &lease, millis(at));
    let confirmed =
        if is_signed { Ok(()) } else { check(&challenge, &attempted, success, &lease.config.credentials()) };
    if let Err(Unconfirmed { status, .. }) = &confirmed {
        let (LaneId { workspace, endpoint, .. }, detail) = (&lease.lane, attempted.detail());
        tracing::info!(%workspace, %endpoint, status, detail, "URL not verified");
    }
    Ok(confirmed)
}

/// The answer of a receiver to a request with this body: the challenge, or nothing to other events.
pub fn answer(body: &[u8]) -> String {
    let event: Value = serde_json::from_slice(body).unwrap_or_default();
    let challenge = event["challenge"].as_str().filter(|_| event["event_type"] == EVENT_TYPE);
    challenge.unwrap_or_default().to_owned()
}

fn event(challenge: &str, at_ms: u64) -> QueuedEvent {
    let id = format!("verification-{:032x}", rand::random::<u128>());
    let body = json!({"event_type": EVENT_TYPE, "event_id": id, "challenge": challenge}).to_string();
    QueuedEvent {
        id: EventId::trusted(id),
        event_type: EventType::trusted(EVENT_TYPE),
        contact: None,
        traceparent: None,
        at_ms,
        waited_ms: 0,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: body.into(),
    }
}

/// Whether the response has any 2xx status and a signature with one of the endpoint's active keys.
fn has_signed(to_sign: &str, attempted: &FinishedAttempt, Lease { lane, config, .. }: &Lease, at_ms: u64) -> bool {
    let is_success = attempted.status().is_some_and(|status| SuccessRule::Any2xx.accepts(status));
    let Some(response) = attempted.challenge_response.as_ref().filter(|_| is_success) else { return false };
    let secrets = config.secrets.signing(at_ms).iter().map(|secret| Secret::from_text(&secret.text));
    let pair = config.signing_key.iter().filter_map(|key| KeyPair::parse(lane.endpoint.clone(), &key.private_key).ok());
    let of_secrets = secrets.filter_map(|secret| secret.challenge_response(to_sign));
    of_secrets.chain(pair.map(|pair| pair.challenge_response(to_sign))).any(|expected| is_equal(&expected, response))
}

fn check(
    challenge: &str,
    attempted: &FinishedAttempt,
    success: SuccessRule,
    credentials: &Mask,
) -> Result<(), Unconfirmed> {
    let (outcome, shown) = for_owner(attempted.result.outcome(success), attempted);
    let (status, body) = (attempted.status(), attempted.excerpt());
    let failure = match outcome {
        Outcome::Failed(reason) => Some(reason),
        // Some frameworks turn a text into JSON, with quotation marks.
        _ if is_equal(challenge, body.trim().trim_matches('"')) => return Ok(()),
        _ if attempted.challenge.as_ref().is_some_and(|header| is_equal(challenge, header)) => return Ok(()),
        _ => None,
    };
    let body: String = credentials.apply(body).chars().take(BODY_CHARS_SHOWN).collect();
    let detail = match status {
        None => shown.detail(),
        Some(status @ 200..300) if attempted.challenge_response.is_some() => {
            format!(
                "HTTP {status} with a {WEBHOOK_CHALLENGE_RESPONSE} that was not made with the secret of this endpoint"
            )
        }
        Some(status) if body.is_empty() => format!("HTTP {status} without a body"),
        Some(status) => format!("HTTP {status}"),
    };
    Err(Unconfirmed { failure, status, detail, body })
}

/// Compares in constant time.
fn is_equal(challenge: &str, answer: &str) -> bool {
    challenge.as_bytes().ct_eq(answer.as_bytes()).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attempts::attempt::AttemptResult;

    fn response(status: u16, body: &str, header: Option<&str>) -> FinishedAttempt {
        let response = AttemptResult::Response { status, excerpt: body.to_owned() };
        let challenge = header.map(str::to_owned);
        FinishedAttempt { challenge, ..FinishedAttempt::new(response, Duration::ZERO) }
    }

    #[test]
    fn only_the_challenge_itself_confirms_a_url() {
        let sent = event("c0ffee", 0);
        let returned = String::from_utf8(sent.body.to_vec()).unwrap();
        for (status, body, header, expected) in [
            (200, answer(&sent.body).as_str(), None, Ok(())),
            (200, " \"c0ffee\" ", None, Ok(())),
            (200, "", Some("c0ffee"), Ok(())),
            (200, "thanks", Some("c0ffee"), Ok(())),
            (200, "", Some("c0ffe"), Err(("HTTP 200 without a body", ""))),
            (200, "c0ffeee", None, Err(("HTTP 200", "c0ffeee"))),
            (200, &returned, None, Err(("HTTP 200", &returned[..BODY_CHARS_SHOWN]))),
            (201, "c0ffee", Some("c0ffee"), Err(("HTTP 201", "c0ffee"))),
        ] {
            let checked = check("c0ffee", &response(status, body, header), SuccessRule::Exactly200, &Mask::default());
            assert_eq!(
                checked.as_ref().copied().map_err(|it| (&*it.detail, &*it.body)),
                expected,
                "{status} {body} {header:?}"
            );
        }
        assert_eq!(answer(br#"{"event_type":"message.sent","challenge":"c0ffee"}"#), "");
        assert_eq!(answer(b"not JSON"), "");
    }
}
