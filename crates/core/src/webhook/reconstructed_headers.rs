//! Reconstructs the request headers of a past attempt.
//!
//! The headers are not stored. They follow from the event, the endpoint's secrets and the row in the attempts log,
//! which says which secrets signed. A header is left out if it can no longer be reconstructed: a signature whose secret
//! or body is gone, or the trace of an event that is gone.
//!
//! Rejected:
//!
//! - Storing the headers with each row. The log would be three times as large.
//! - Inferring the secrets from the time of the attempt. Clocks differ, and the end of an overlap can be changed.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue};

use super::batch::body_of_one;
use super::custom_headers::CustomHeaders;
use super::headers::{self, HeaderInput, Traceparent};
use super::probe::test_header;
use super::sign::{KeyPair, Secret};
use crate::credentials::custom_signature::CustomSignature;
use crate::credentials::signing::SigningSecret;
use crate::ids::{EndpointId, WorkspaceId};
use crate::store::queued_event::QueuedEvent;
use crate::store::records::{Attempt, AttemptRow, Config};

/// Replaces the values of custom headers, which are secrets.
pub const HIDDEN: &str = "(hidden)";

/// The body of an attempt's request. `None` for a batch with further events.
pub fn body(attempt: &Attempt, event: &QueuedEvent) -> Option<Bytes> {
    match attempt.row.batch {
        None => Some(event.body.clone()),
        Some(batch) => (batch.events == 1).then(|| body_of_one(attempt.seq, event)),
    }
}

/// The headers of an attempt. `event` is `None` if its payload is no longer kept.
pub fn headers(
    signature: Option<(&CustomSignature, &WorkspaceId)>,
    endpoint: &EndpointId,
    attempt: &Attempt,
    event: Option<&QueuedEvent>,
    config: &Config,
) -> HeaderMap {
    let row: &AttemptRow = &attempt.row;
    let at = Duration::from_millis(row.signed_ms);
    let custom_headers = config.headers.iter().map(|(name, _)| (name.clone(), HIDDEN.to_owned()));
    let custom_headers = CustomHeaders::check(custom_headers).unwrap_or_default();
    let custom_headers = match &config.auth {
        None => custom_headers,
        Some(_) => custom_headers.with_authorization(HeaderValue::from_static(HIDDEN)),
    };
    // A message depends on the catalogue and the release, so it cannot be built again with certainty.
    let body = if config.may_have_sent_message(row) { None } else { event.and_then(|event| body(attempt, event)) };
    let has_signed = |secret: &&SigningSecret| body.is_some() && row.signed_by.contains(secret.number);
    let signers: Vec<_> = config.secrets.iter().filter(has_signed).collect();
    let secrets: Vec<_> = signers.iter().map(|secret| Secret::from_text(&secret.text)).collect();
    let has_oldest = signers.last().is_some_and(|secret| secret.number == row.signed_by.oldest);
    let key = config.signing_key.as_ref().filter(|key| body.is_some() && key.since_version <= row.config_version);
    let key_pair = key.and_then(|key| KeyPair::parse(endpoint.clone(), &key.private_key).ok());
    let traceparent = event.and_then(|event| Traceparent::parse(event.traceparent.as_deref()?));
    let input = HeaderInput {
        event: &row.event_id,
        event_type: &row.event_type,
        seq: attempt.seq,
        attempt: row.attempt,
        at,
        body: body.as_deref().unwrap_or_default(),
        secrets: &secrets,
        body_secret: secrets.last().filter(|_| has_oldest),
        key_pair: key_pair.as_ref(),
        traceparent: traceparent.map(|trace| trace.attempt(endpoint, &row.event_id, row.attempt, at)),
        custom_headers: &custom_headers,
        resend: row.resend,
    };
    let url = config.url_in(row.config_version);
    let for_url = signature.zip(url).map(|((signature, _), url)| signature.for_url(url));
    let signature = signature.map(|(signature, workspace)| (for_url.as_deref().unwrap_or(signature), workspace));
    let original_seq = event.and_then(|event| event.original_of(attempt.seq));
    let mut headers = headers::build_with(&input, signature, row.batch, original_seq);
    headers.extend(test_header(config).filter(|_| attempt.is_test()));
    headers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attempts::attempt::{ConnectTimes, Outcome};
    use crate::credentials::signing::{SECRETS_MAX, Secrets, SignedBy};
    use crate::ids::{EventId, EventType};
    use crate::webhook::header_names;

    const BODY: &[u8] = b"{}";

    /// The value of `X-Webhook-Signature`, and the number of signatures in `webhook-signature`.
    fn signatures(secrets: &Secrets, signed_by: SignedBy) -> (Option<String>, usize) {
        let row = AttemptRow {
            event_id: EventId::trusted("e"),
            event_type: EventType::trusted("t"),
            contact: None,
            attempt: 1,
            duration_ms: 1,
            outcome: Outcome::Delivered,
            status: Some(200),
            excerpt: String::new(),
            detail: String::new(),
            remarks: Vec::new(),
            response_headers: String::new(),
            reconnected: false,
            connect_times: ConnectTimes::default(),
            signed_ms: 1_000,
            signed_by,
            batch: None,
            resend: false,
            config_version: 1,
            kept_whole: false,
            applied: None,
        };
        let event = QueuedEvent {
            id: row.event_id.clone(),
            event_type: row.event_type.clone(),
            body: BODY.into(),
            at_ms: 0,
            waited_ms: 0,
            contact: None,
            traceparent: None,
            resend: false,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
        };
        let config = Config { secrets: secrets.clone(), ..Config::for_tests() };
        let attempt = Attempt { number: 1, seq: 1, at_ms: 2_000, next_attempt_ms: None, row };
        let headers = headers(None, &EndpointId::trusted("ep_a"), &attempt, Some(&event), &config);
        let text = |name| headers.get(name).map(|value| value.to_str().unwrap().to_owned());
        let standard = text(header_names::WEBHOOK_SIGNATURE).unwrap_or_default();
        (text(header_names::X_WEBHOOK_SIGNATURE), standard.split_whitespace().count())
    }

    fn secret(number: usize) -> String {
        format!("whsec_AAA{number}")
    }

    fn body_signature(number: usize) -> Option<String> {
        Some(Secret::parse(&secret(number)).unwrap().sign_body(BODY).as_str().to_owned())
    }

    #[test]
    fn signatures_use_the_secrets_of_the_attempt_not_the_current_ones() {
        let mut secrets = Secrets::new(secret(1));
        secrets.rotate(secret(2), 1_000, 24).unwrap();
        secrets.rotate(secret(3), 1_001, 24).unwrap();
        assert!(secrets.finish(1_002));
        for (oldest, newest) in [(1, 1), (1, 2), (1, 3), (2, 3), (3, 3)] {
            let count = usize::try_from(newest - oldest + 1).unwrap();
            let expected = (body_signature(usize::try_from(oldest).unwrap()), count);
            assert_eq!(signatures(&secrets, SignedBy { oldest, newest }), expected);
        }
    }

    #[test]
    fn a_signature_is_left_out_if_its_secret_is_gone() {
        let mut secrets = Secrets::new(secret(1));
        for number in 2..=SECRETS_MAX + 1 {
            secrets.rotate(secret(number), 1_000, 24).unwrap();
            secrets.finish(1_000);
        }
        assert_eq!(signatures(&secrets, SignedBy { oldest: 1, newest: 2 }), (None, 1));
    }
}
