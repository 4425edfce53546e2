//! The names of the headers that Recadero sets.

use http::HeaderName;
use http::header::{CONTENT_TYPE, USER_AGENT};

/// The signature of the body, made with the text of the endpoint's secret.
pub const X_WEBHOOK_SIGNATURE: HeaderName = HeaderName::from_static("x-webhook-signature");
/// The event type.
pub const X_WEBHOOK_EVENT: HeaderName = HeaderName::from_static("x-webhook-event");
/// The number of the attempt: 1, 2, 3 or 4.
pub const X_WEBHOOK_ATTEMPT: HeaderName = HeaderName::from_static("x-webhook-attempt");
/// The number of the event at its endpoint.
pub const X_WEBHOOK_SEQUENCE: HeaderName = HeaderName::from_static("x-webhook-sequence");
/// The number that a resent event had first.
pub const X_WEBHOOK_ORIGINAL_SEQUENCE: HeaderName = HeaderName::from_static("x-webhook-original-sequence");
/// `true` on resent and recovered events.
pub const X_WEBHOOK_RESEND: HeaderName = HeaderName::from_static("x-webhook-resend");
/// `true` on test events, and on no delivery.
pub const X_WEBHOOK_TEST: HeaderName = HeaderName::from_static("x-webhook-test");
/// The id of the workspace. It is not signed.
pub const X_WEBHOOK_WORKSPACE: HeaderName = HeaderName::from_static("x-webhook-workspace");
/// The number of events in the body, only on batches.
pub const X_WEBHOOK_BATCH: HeaderName = HeaderName::from_static("x-webhook-batch");
/// The event's id, only if `webhook-id` is derived from it.
pub const X_WEBHOOK_EVENT_ID: HeaderName = HeaderName::from_static("x-webhook-event-id");
/// Standard Webhooks: the event's id, or a value that is derived from it.
pub const WEBHOOK_ID: HeaderName = HeaderName::from_static("webhook-id");
/// Standard Webhooks: the time of this attempt, in Unix seconds.
pub const WEBHOOK_TIMESTAMP: HeaderName = HeaderName::from_static("webhook-timestamp");
/// Standard Webhooks: the signatures.
pub const WEBHOOK_SIGNATURE: HeaderName = HeaderName::from_static("webhook-signature");
/// W3C Trace Context.
pub const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");

/// The headers that Recadero sets on deliveries. A custom header replaces those that are not [`RESERVED`].
pub const SET_BY_RECADERO: [HeaderName; 11] = [
    CONTENT_TYPE,
    USER_AGENT,
    X_WEBHOOK_SIGNATURE,
    X_WEBHOOK_EVENT,
    X_WEBHOOK_ATTEMPT,
    X_WEBHOOK_SEQUENCE,
    X_WEBHOOK_RESEND,
    WEBHOOK_ID,
    WEBHOOK_TIMESTAMP,
    WEBHOOK_SIGNATURE,
    TRACEPARENT,
];

/// The headers of Recadero that cannot be custom headers of an endpoint.
///
/// Never add to this list: an endpoint may have a custom header with the new name, and its receiver relies on the value.
pub const RESERVED: [HeaderName; 10] = [
    CONTENT_TYPE,
    USER_AGENT,
    X_WEBHOOK_SIGNATURE,
    X_WEBHOOK_EVENT,
    X_WEBHOOK_ATTEMPT,
    X_WEBHOOK_RESEND,
    WEBHOOK_ID,
    WEBHOOK_TIMESTAMP,
    WEBHOOK_SIGNATURE,
    TRACEPARENT,
];

/// The headers whose specifications write their names in lower case. They are sent so over HTTP/1.1; in all other
/// names, each word begins with a capital.
pub const LOWER_CASE: [HeaderName; 4] = [WEBHOOK_ID, WEBHOOK_TIMESTAMP, WEBHOOK_SIGNATURE, TRACEPARENT];
