//! The webhooks of the OpenAPI document: the requests that endpoints receive, one for each event type of the catalogue, a
//! batch, and the one that verifies a URL.

use recadero_core::events::event_types::{Description, relocate_references};
use recadero_core::webhook::{batch, challenge};
use serde_json::{Value, json};
use utoipa::openapi::extensions::Extensions;
use utoipa::openapi::path::{OperationBuilder, ParameterBuilder, ParameterIn, PathItem, Paths, PathsBuilder};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::schema::SchemaType;
use utoipa::openapi::{
    ArrayBuilder, Content, ContentBuilder, Deprecated, HttpMethod, ObjectBuilder, Ref, RefOr, Required,
    ResponseBuilder, Schema, Type,
};

/// The headers that a receiver needs. The description of the document lists the others, once for all event types.
const HEADERS: [(&str, &str); 5] = [
    ("webhook-id", "The id of the event or batch. That of an event stays the same when it is sent again."),
    ("webhook-timestamp", "When this attempt was made, in seconds since the Unix epoch."),
    ("webhook-signature", "The signatures of Standard Webhooks, separated by spaces."),
    ("X-Webhook-Signature", "The base64 of HMAC-SHA256 over the body, with the secret of the endpoint as the key."),
    ("X-Webhook-Event", "The event type, or `batch`."),
];

const ORIGINAL_SEQUENCE: &str =
    "The sequence number that a resent event had first. Compare it, so that old data does not replace newer data.";

/// The name of the schema of an event type's events. No other schema has a dot in its name.
fn schema_name(description: &Description) -> String {
    format!("Event.{}", description.event_type)
}

/// The schema of an event type's events, and its name.
pub fn event_schema(description: &Description) -> (String, RefOr<Schema>) {
    let name = schema_name(description);
    let mut schema = description.schema_or_shape();
    relocate_references(&mut schema, &format!("{}/allOf/0", Ref::from_schema_name(&name).ref_location));
    // The types of utoipa do not have all keywords of JSON Schema. An extension can contain anything, but only one has a
    // fixed order.
    let extension = Extensions::from_iter([("allOf", Value::from(vec![schema]))]);
    let object = ObjectBuilder::new()
        .schema_type(SchemaType::AnyValue)
        .title(Some(description.names.en.as_str()))
        .extensions(Some(extension));
    (name, object.build().into())
}

/// The webhook of an event type, and its name.
pub fn event_webhook(description: &Description) -> (String, PathItem) {
    (description.event_type.to_string(), PathItem::new(HttpMethod::Post, event(description)))
}

/// The webhooks of every installation: the challenge and the batch.
pub fn fixed() -> Paths {
    let paths = PathsBuilder::new().path(challenge::EVENT_TYPE, PathItem::new(HttpMethod::Post, verification()));
    // No event type has a space in its name.
    paths.path("batch of events", PathItem::new(HttpMethod::Post, batch_of_events())).build()
}

/// The request that asks a receiver whether it wants events.
fn verification() -> OperationBuilder {
    let text = |meaning: &str| ObjectBuilder::new().schema_type(Type::String).description(Some(meaning)).build();
    let schema = ["event_type", "event_id", "challenge"].into_iter().fold(ObjectBuilder::new(), |schema, field| {
        schema.property(field, text(if field == "challenge" { "The text to return." } else { "" })).required(field)
    });
    let sample = json!({"event_type": challenge::EVENT_TYPE, "event_id": "verification-5a1f", "challenge": "0c6e95d5"});
    let content = ContentBuilder::new().schema(Some(schema.build())).example(Some(sample)).build();
    let returned = ContentBuilder::new().schema(Some(text("The text of `challenge`, and nothing else."))).build();
    let confirmed = ResponseBuilder::new()
        .description("The URL is verified. Instead of the body, the header `webhook-challenge` can have the text.")
        .content("text/plain", returned);
    receive(challenge::EVENT_TYPE, content, confirmed).summary(Some("URL Verification")).description(Some(
        "Sent to a new URL if the platform verifies URLs. Events follow once the receiver has returned the text. \
         The status must count as delivered, and only white space and quotes may surround the text. Or follow \
         Standard Webhooks: sign the request's header `webhook-challenge`, and return the result in \
         `webhook-challenge-response` with any 2xx. A challenge is used once, is not in the attempts log, and does \
         not count towards the error quota.",
    ))
}

/// What an endpoint with batches gets instead of single events.
fn batch_of_events() -> OperationBuilder {
    let value = |of: SchemaType, meaning: &str| ObjectBuilder::new().schema_type(of).description(Some(meaning)).build();
    let fields = [
        ("id", Type::String.into(), "The id of the event. Recognise repeats by it, not by `webhook-id`."),
        ("type", Type::String.into(), "The event type."),
        ("sequence", SchemaType::from_iter([Type::Integer, Type::Null]), "The number of the event. Null in a test."),
        ("payload", SchemaType::AnyValue, "The body that the event has without batches."),
    ];
    let member = fields.into_iter().fold(ObjectBuilder::new(), |member, (name, of, meaning)| {
        member.property(name, value(of, meaning)).required(name)
    });
    let member = member.property("original_sequence", value(Type::Integer.into(), ORIGINAL_SEQUENCE));
    let events = ArrayBuilder::new().items(member.build()).min_items(Some(1)).build();
    let schema = ObjectBuilder::new().property("events", events).required("events").build();
    let sample = json!({"events": [{"id": "evt-1", "type": "message.sent", "sequence": 41, "payload": {}}]});
    let content = ContentBuilder::new().schema(Some(schema)).example(Some(sample)).build();
    let size = ParameterBuilder::new().name("X-Webhook-Batch").parameter_in(ParameterIn::Header);
    let size = size.required(Required::True).description(Some("The number of events."));
    receive(batch::EVENT_TYPE, content, ResponseBuilder::new().description("All of its events are delivered."))
        // An event type can have the name `batch` too.
        .operation_id(Some("accept_batch"))
        .parameter(size.schema(Some(ObjectBuilder::new().schema_type(Type::Integer).build())))
        .summary(Some("Batch of Events"))
        .description(Some(
            "Every delivery to an endpoint with `batch` has this body. Its events are in order. \
             Its `webhook-id` is `batch_` and 16 hexadecimal digits. `X-Webhook-Attempt`, `X-Webhook-Sequence`, \
             `X-Webhook-Resend` and `traceparent` are those of its first event. Resent events are batched only with \
             other resent events.",
        ))
}

fn event(description: &Description) -> OperationBuilder {
    let Description { event_type, names, uses, sample, deprecated, plans, .. } = description;
    let mut text = if uses.en.is_empty() { String::new() } else { format!("Typical uses: {}.", uses.en) };
    if !plans.is_empty() {
        text.push_str(&format!("\n\nOnly for workspaces on these plans: {}.", plans.join(", ")));
    }
    let content = ContentBuilder::new()
        .schema(Some(Ref::from_schema_name(schema_name(description))))
        .example(serde_json::from_str(sample).ok())
        .build();
    let delivered =
        ResponseBuilder::new().description("The event is delivered. Any other status means a failed attempt.");
    let test = ParameterBuilder::new()
        .name("X-Webhook-Test")
        .parameter_in(ParameterIn::Header)
        .required(Required::False)
        .description(Some("`true` on a test event, whose data is invented. Respond with 200, and do not act on it."))
        .schema(Some(ObjectBuilder::new().schema_type(Type::String).build()));
    let original = ParameterBuilder::new()
        .name("X-Webhook-Original-Sequence")
        .parameter_in(ParameterIn::Header)
        .required(Required::False)
        .description(Some(ORIGINAL_SEQUENCE))
        .schema(Some(ObjectBuilder::new().schema_type(Type::Integer).build()));
    receive(event_type.as_str(), content, delivered)
        .parameter(test)
        .parameter(original)
        .summary(Some(names.en.as_str()))
        .description(Some(text.trim_start()))
        .deprecated(deprecated.then_some(Deprecated::True))
}

/// A request to an endpoint with this content, and the response that it expects.
fn receive(event_type: &str, content: Content, response: ResponseBuilder) -> OperationBuilder {
    let text_schema = || ObjectBuilder::new().schema_type(Type::String).build();
    let headers = HEADERS.map(|(name, meaning)| {
        let header = ParameterBuilder::new().name(name).parameter_in(ParameterIn::Header).required(Required::True);
        header.description(Some(meaning)).schema(Some(text_schema())).build()
    });
    let body = RequestBodyBuilder::new().content("application/json", content).required(Some(Required::True)).build();
    OperationBuilder::new()
        .operation_id(Some(format!("receive_{event_type}")))
        .tag("Webhooks")
        .parameters(Some(headers))
        .request_body(Some(body))
        // Receivers check signatures, not tokens.
        .securities(Some([]))
        .response("200", response.build())
}
