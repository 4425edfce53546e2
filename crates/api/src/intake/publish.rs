//! Publishes events over HTTP, for publishers without AMQP.
//!
//! The body is published to RabbitMQ unchanged. From there it is an event like any other, with the same checks, order
//! and deduplication. An event that the router would reject is already refused here, so that the publisher sees the
//! error.
//!
//! The workspace's plan is not checked. The platform decides what it publishes, and without webhooks there is no
//! endpoint that the event could go to.

mod limit;

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request, State};
use axum::http::header::CONTENT_ENCODING;
use axum::http::{HeaderMap, StatusCode};
use recadero_core::events::event::{
    Header, PublishedMessage, RejectReason, Rejection, decode, reject_invalid_json, reject_non_object,
};
use recadero_core::events::event_types::EventTypes;
use recadero_core::events::message::{CONTACT_HEADER, TRACEPARENT_HEADER};
use recadero_core::events::trace::Traceparent;
use recadero_core::ids::{EventId, EventType, WorkspaceId};
use recadero_core::json::{self, Field};
use recadero_core::messaging::publisher::OutgoingMessage;
use recadero_core::parsing::input::{file, typed};
use serde::Serialize;
use utoipa::ToSchema;
use uuid::Uuid;

pub use self::limit::PublishLimiter;
use crate::document::schemas;
use crate::request::idempotency::IdempotencyKey;
use crate::request::page::Params;
use crate::request::path::WorkspacePath;
use crate::{Code, Problem, Service};

/// How long to wait until RabbitMQ confirms an event. This is less than a request may take.
const CONFIRM_WAIT_MAX: Duration = Duration::from_secs(15);

/// The longest `contact_id` of a request.
const CONTACT_BYTES_MAX: usize = 1_024;

/// What a request says about its event, apart from the body.
struct Envelope<'a> {
    content_encoding: Option<&'a str>,
    /// For a body without an id.
    id: Option<EventId>,
    contact: Option<&'a str>,
    traceparent: Option<&'a str>,
}

/// An event. It can have any other fields.
#[derive(ToSchema)]
#[schema(as = NewEvent)]
pub struct Event {
    /// The type of the event.
    #[schema(schema_with = schemas::published_type)]
    #[expect(dead_code, reason = "only describes the body, which is published unchanged")]
    event_type: String,
    /// The id of the event. If you leave it out, one is generated.
    #[schema(pattern = "^(?!\\.{1,2}$)[!-~]{1,128}$")]
    #[expect(dead_code, reason = "only describes the body, which is published unchanged")]
    event_id: Option<String>,
}

/// An event that RabbitMQ has confirmed.
#[derive(Serialize, ToSchema)]
#[schema(as = PublishedEvent)]
pub struct PublishedEvent {
    /// The id of the event.
    #[schema(value_type = String)]
    event_id: EventId,
}

/// Publish an event
///
/// The event is delivered to the endpoints of the workspace that subscribe to its type. The response is sent when
/// RabbitMQ has confirmed the event.
///
/// To repeat a request safely, set an `event_id`, or send an `Idempotency-Key`. An event that is published again within
/// the deduplication window is delivered only once. Another event with the same id also gets 202, and then joins the
/// rejected messages.
///
/// If the request has a `traceparent` header, the deliveries continue its trace.
///
/// A workspace can publish 5,000 copies per second. An event counts as one copy, plus one for each endpoint that
/// subscribes to its type. Above this limit, the response is 429 `rate_limited`.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/events",
    operation_id = "publish_event",
    tag = "Events",
    params(
        WorkspacePath,
        ("Idempotency-Key" = Option<String>, Header, nullable = false, pattern = "^[!-~]{1,255}$",
            description = "A key of your choice that makes it safe to repeat the request."),
        ("contact_id" = Option<String>, Query, nullable = false, max_length = 1024,
            description = "Who or what the event is about, instead of the body's `contact.id`. The logs find the event by it. \
                It also chooses the event's lane, and an erasure of this contact covers the event."),
    ),
    request_body = Event,
    responses((status = 202, body = PublishedEvent)),
)]
pub async fn publish(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
    key: IdempotencyKey,
    headers: HeaderMap,
    params: Result<Params, Problem>,
    request: Request,
) -> Result<(StatusCode, Json<PublishedEvent>), Problem> {
    // Other parameters are ignored, even if they are repeated.
    let mut parameters = url::form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
    let untrimmed = parameters.find(|(name, _)| typed::clean(name).eq_ignore_ascii_case("contact_id"));
    let contact_bytes = untrimmed.map(|(_, value)| value.len());
    let params = if contact_bytes.is_some() { params? } else { Params::default() };
    let contact = params.get("contact_id");
    if contact_bytes.is_some_and(|bytes| bytes > CONTACT_BYTES_MAX) {
        let sentence = format!("must have at most {CONTACT_BYTES_MAX} bytes");
        return Err(Problem::with_field(Code::InvalidQuery, "contact_id", sentence));
    }
    let body = Bytes::from_request(request, &()).await.map_err(|rejection| match rejection.status() {
        StatusCode::PAYLOAD_TOO_LARGE => too_large(service.event_bytes_max),
        _ => Problem::new(Code::InvalidBody, "the request body ended too early; send it again"),
    })?;
    // What is not text has an error of its own, the same as over AMQP.
    let body = match file::text(&body) {
        Ok(Cow::Borrowed(text)) => body.slice_ref(text.as_bytes()),
        Ok(Cow::Owned(text)) => text.into(),
        Err(_) => body,
    };
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let envelope = Envelope {
        content_encoding: text(CONTENT_ENCODING.as_str()),
        id: key.event_id(&workspace),
        contact,
        traceparent: text(TRACEPARENT_HEADER),
    };
    let event_id = service.publish(envelope, &service.limiters.published, &workspace, body).await?;
    Ok((StatusCode::ACCEPTED, Json(PublishedEvent { event_id })))
}

impl Service {
    /// Publishes a body as an event of a workspace, and waits until RabbitMQ has confirmed it. If the body has no id,
    /// the event gets the id of the envelope, or a new one.
    async fn publish(
        &self,
        Envelope { content_encoding, id, contact, traceparent }: Envelope<'_>,
        limiter: &PublishLimiter,
        workspace: &WorkspaceId,
        body: Bytes,
    ) -> Result<EventId, Problem> {
        if body.len() > self.event_bytes_max {
            return Err(too_large(self.event_bytes_max));
        }
        let (event_type, own_id) = event_type_and_id(&body, content_encoding)?;
        let added_id = own_id.is_none().then(|| id.unwrap_or_else(|| EventId::trusted(Uuid::new_v4().to_string())));
        let published = PublishedMessage {
            routing_key: &event_type,
            body: &body,
            content_encoding,
            message_id: added_id.as_ref().map(EventId::as_str),
            workspace_id: Header::Text(workspace.as_str()),
            contact_id: contact.map_or(Header::Absent, Header::Text),
            traceparent,
        };
        // An event of an ignored type is published like any other. The router counts and discards it.
        let ignored = self.event_types.ignores(&event_type).then(|| EventTypes::new(EventType::parse(&event_type)));
        let types = ignored.as_ref().unwrap_or(&self.event_types);
        let event = decode(&published, types, self.event_bytes_max).map_err(invalid_event)?;
        limiter.check(self, workspace, &event.event_type).await?;
        // The original body: with the id added, it could be larger than the limit.
        let mut message = OutgoingMessage::event(&self.exchange, workspace, &event.event_type, Some(&event.id), body)
            .published_at(self.now_ms());
        if let Some(contact) = contact {
            message = message.with_header(CONTACT_HEADER, contact);
        }
        let traces = self.telemetry.traces();
        let span = traces.begin_publish(event.traceparent.as_deref().and_then(Traceparent::parse));
        let context = span.map(|span| span.context.to_string());
        if let Some(traceparent) = context.as_deref().or(event.traceparent.as_deref()) {
            message = message.with_header(TRACEPARENT_HEADER, traceparent);
        }
        let published = tokio::time::timeout(CONFIRM_WAIT_MAX, self.publisher.publish(vec![message])).await;
        let error = match &published {
            Ok(Ok(())) => None,
            Ok(Err(_)) => Some("broker_unavailable"),
            Err(_) => Some("timed_out"),
        };
        traces.end_publish(span, (&event).into(), error);
        match published {
            Ok(published) => published?,
            Err(_) => {
                let detail = "RabbitMQ did not confirm the event in time; try again";
                return Err(Problem::new(Code::BrokerUnavailable, detail));
            }
        }
        Ok(event.id)
    }
}

/// The event type in a body, and its id, if it has one.
fn event_type_and_id(body: &[u8], content_encoding: Option<&str>) -> Result<(String, Option<String>), Problem> {
    let document = json::compact(body).map_err(|error| invalid_event(reject_invalid_json(error, content_encoding)))?;
    if !document.is_object() {
        return Err(invalid_event(reject_non_object(&document)));
    }
    let event_type = match document.event_type() {
        Field::Text(text) => text.into_owned(),
        Field::Absent => return Err(Problem::with_field(Code::InvalidBody, "event_type", "is missing")),
        Field::LoneSurrogate(_) => {
            let sentence = "must be valid Unicode, without unpaired surrogates";
            return Err(Problem::with_field(Code::InvalidBody, "event_type", sentence));
        }
        _ => return Err(Problem::with_field(Code::InvalidBody, "event_type", "must be a string")),
    };
    let id = match document.event_id() {
        Field::Text(text) => Some(text.into_owned()),
        Field::Absent | Field::Null => None,
        // Decoding the event reports the error.
        Field::LoneSurrogate(_) | Field::Number(_) | Field::Other => Some(String::new()),
    };
    Ok((event_type, id))
}

/// The error for a body that is not a valid event.
fn invalid_event(rejection: Rejection) -> Problem {
    let Rejection { reason, detail } = rejection;
    match reason {
        RejectReason::TooLarge => Problem::new(Code::TooLarge, detail),
        RejectReason::UnknownEventType => Problem::with_field(Code::InvalidEventType, "event_type", detail),
        RejectReason::EventTypeMismatch => Problem::with_field(Code::InvalidBody, "event_type", detail),
        RejectReason::InvalidEventId | RejectReason::MissingEventId | RejectReason::EventIdMismatch => {
            Problem::with_field(Code::InvalidBody, "event_id", detail)
        }
        _ => Problem::new(Code::InvalidBody, detail),
    }
}

fn too_large(bytes_max: usize) -> Problem {
    Problem::new(Code::TooLarge, format!("the request body is larger than {bytes_max} bytes"))
}
