//! Builds the headers of a webhook request.
//!
//! All values are written to one buffer and split off from it, so twelve headers need only two allocations.

use std::fmt::{Display, Write as _};
use std::time::Duration;

use bytes::{BufMut as _, BytesMut};
use http::header::{ACCEPT, CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, HeaderValue};

use super::custom_headers::CustomHeaders;
use super::header_names::{
    SET_BY_RECADERO, TRACEPARENT, WEBHOOK_ID, WEBHOOK_SIGNATURE, WEBHOOK_TIMESTAMP, X_WEBHOOK_ATTEMPT, X_WEBHOOK_BATCH,
    X_WEBHOOK_EVENT, X_WEBHOOK_EVENT_ID, X_WEBHOOK_ORIGINAL_SEQUENCE, X_WEBHOOK_RESEND, X_WEBHOOK_SEQUENCE,
    X_WEBHOOK_SIGNATURE, X_WEBHOOK_WORKSPACE,
};
use super::sign::{KeyPair, SIGNATURE_BYTES, Secret};
use crate::attempts::batch::BatchLabel;
use crate::credentials::custom_signature::CustomSignature;
pub use crate::events::trace::Traceparent;
use crate::ids::{EventId, EventType, WorkspaceId};

const AGENT: HeaderValue = HeaderValue::from_static(concat!("Recadero/", env!("CARGO_PKG_VERSION")));
const JSON: HeaderValue = HeaderValue::from_static("application/json");
const ANYTHING: HeaderValue = HeaderValue::from_static("*/*");
const TRUE: HeaderValue = HeaderValue::from_static("true");

/// Buffer space for the short values: the timestamp, the two numbers and the traceparent.
const SHORT_VALUES_BYTES: usize = 128;

/// The data of an attempt from which its headers are built.
#[derive(Clone, Copy, Debug)]
pub struct HeaderInput<'a> {
    pub event: &'a EventId,
    pub event_type: &'a EventType,
    /// The number of the event at its endpoint; 0 for a test event, which has none.
    pub seq: u64,
    /// The number of the attempt, from 1.
    pub attempt: u32,
    /// When the attempt begins, since the Unix epoch.
    pub at: Duration,
    pub body: &'a [u8],
    /// The secrets that sign `webhook-signature`, newest first. There are several during the overlap after a rotation.
    pub secrets: &'a [Secret],
    /// The secret that signs `X-Webhook-Signature`: the oldest one.
    pub body_secret: Option<&'a Secret>,
    /// The key for Ed25519 signatures, if the endpoint has them.
    pub key_pair: Option<&'a KeyPair>,
    /// The span of this attempt (see [`Traceparent::attempt`]), if the publisher sent a traceparent.
    pub traceparent: Option<Traceparent>,
    pub custom_headers: &'a CustomHeaders,
    /// Whether the event was resent or recovered.
    pub resend: bool,
}

/// Builds all headers except those that the HTTP client adds (`Host`, `Content-Length`).
pub fn build(input: &HeaderInput<'_>) -> HeaderMap {
    let HeaderInput { event, event_type, seq, attempt, at, body, secrets, body_secret, .. } = *input;
    let HeaderInput { key_pair, traceparent, custom_headers, resend, .. } = *input;
    let signatures_bytes = (secrets.len() + 1) * (SIGNATURE_BYTES + "v1, ".len());
    let text_bytes = event.as_str().len() + event_type.as_str().len() + signatures_bytes + SHORT_VALUES_BYTES;
    let mut text = BytesMut::with_capacity(text_bytes);
    let mut headers = HeaderMap::with_capacity(SET_BY_RECADERO.len() + 2 + custom_headers.len());

    headers.insert(CONTENT_TYPE, JSON);
    headers.insert(USER_AGENT, AGENT);
    // Some receivers refuse requests without this header.
    headers.insert(ACCEPT, ANYTHING);
    if let Some(secret) = body_secret {
        text.put_slice(secret.sign_body(body).as_bytes());
        headers.insert(X_WEBHOOK_SIGNATURE, split_value(&mut text));
    }
    let id = event.webhook_id();
    text.put_slice(id.as_bytes());
    headers.insert(WEBHOOK_ID, split_value(&mut text));
    if id != event.as_str() {
        headers.insert(X_WEBHOOK_EVENT_ID, display_value(&mut text, event));
    }
    let timestamp = display_value(&mut text, at.as_secs());
    let seconds = timestamp.to_str().expect("digits are ASCII");
    for signature in secrets.iter().filter_map(|secret| secret.sign_standard(&id, seconds, body)) {
        let separator: &[u8] = if text.is_empty() { b"v1," } else { b" v1," };
        text.put_slice(separator);
        text.put_slice(signature.as_bytes());
    }
    if let Some(key_pair) = key_pair {
        text.put_slice(if text.is_empty() { b"" } else { b" " });
        text.put_slice(key_pair.sign(&id, seconds, body).as_bytes());
    }
    if !text.is_empty() {
        headers.insert(WEBHOOK_SIGNATURE, split_value(&mut text));
    }
    headers.insert(WEBHOOK_TIMESTAMP, timestamp);
    text.put_slice(event_type.as_str().as_bytes());
    headers.insert(X_WEBHOOK_EVENT, split_value(&mut text));
    headers.insert(X_WEBHOOK_ATTEMPT, display_value(&mut text, attempt));
    if seq > 0 {
        headers.insert(X_WEBHOOK_SEQUENCE, display_value(&mut text, seq));
    }
    if let Some(span) = traceparent {
        headers.insert(TRACEPARENT, display_value(&mut text, span));
    }
    if resend {
        headers.insert(X_WEBHOOK_RESEND, TRUE);
    }
    // Last, so that they replace headers of Recadero that are not reserved.
    for (name, value) in custom_headers.iter() {
        headers.insert(name.clone(), value.clone());
    }
    headers
}

/// The same with a custom signature, which can name the workspace. For a batch, `input` has the body of the request, and
/// otherwise describes its first event.
pub(super) fn build_with(
    input: &HeaderInput<'_>,
    signature: Option<(&CustomSignature, &WorkspaceId)>,
    batch: Option<BatchLabel>,
    original_seq: Option<u64>,
) -> HeaderMap {
    let names =
        batch.map(|batch| (EventId::trusted(batch.id.to_string()), EventType::trusted(super::batch::EVENT_TYPE)));
    let input = names.as_ref().map_or(*input, |(event, event_type)| HeaderInput { event, event_type, ..*input });
    let mut headers = build(&input);
    if let Some(batch) = batch {
        headers.entry(X_WEBHOOK_BATCH).or_insert_with(|| HeaderValue::from(batch.events));
    } else if let Some(original_seq) = original_seq {
        headers.entry(X_WEBHOOK_ORIGINAL_SEQUENCE).or_insert_with(|| HeaderValue::from(original_seq));
    }
    if let Some((signature, workspace)) = signature {
        signature.add_headers(&mut headers, workspace, &input);
    }
    headers
}

/// Names the workspace, unless the endpoint has a custom header with that name.
pub fn add_workspace(headers: &mut HeaderMap, workspace: &WorkspaceId) {
    headers.entry(X_WEBHOOK_WORKSPACE).or_insert_with(|| display_value(&mut BytesMut::new(), workspace));
}

/// Writes a value to the buffer and splits it off.
fn display_value(text: &mut BytesMut, value: impl Display) -> HeaderValue {
    write!(text, "{value}").expect("writing to a buffer does not fail");
    split_value(text)
}

/// Splits off the text written since the last call, as a header value.
fn split_value(text: &mut BytesMut) -> HeaderValue {
    HeaderValue::from_maybe_shared(text.split().freeze())
        .expect("ids and types are checked at intake, and all other values are ASCII")
}

#[cfg(test)]
mod tests;
