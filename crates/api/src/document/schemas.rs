//! JSON schemas of request fields. None is stricter than its check in [`fields`](crate::request::fields), because generated
//! clients and gateways refuse what does not match. Other spellings that a check corrects, such as spaces around a value, are
//! not described.
//!
//! Three schemas depend on the installation: the event types that it accepts, those of them that have a sample, and
//! whether it accepts `http`. They are components, which [`openapi`](crate::document::openapi) fills in.
//!
//! Patterns use only syntax that ECMAScript, Python and Rust have in common. Where a complete pattern would be
//! unreadable, as for a URL, the description has the rules.
//!
//! Generators make poor types of alternatives, or none. A schema therefore has one plain type where it can, and its finer
//! rules in keywords that only validators read. A test in [`openapi`](crate::document::openapi) lists what to avoid.

mod client_certificate;
mod conditions;
pub mod import;
mod receiver_auth;
mod token;

use recadero_core::attempts::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BatchLimits};
use recadero_core::events::event_types::EventTypes;
use recadero_core::parsing::mail_address::MAIL_ADDRESS_BYTES_MAX;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::settings::subscription::ALL_EVENTS;
use recadero_core::settings::success::FINAL_STATUSES;
use recadero_core::webhook::custom_headers::{
    CUSTOM_HEADERS_MAX, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX, reserved_names,
};
use recadero_core::webhook::guard::URL_BYTES_MAX;
use recadero_core::webhook::sign::Mistake;
use serde_json::{Value, json};
use utoipa::openapi::extensions::Extensions;
use utoipa::openapi::schema::{
    AdditionalProperties, AnyOfBuilder, ArrayBuilder, ObjectBuilder, OneOfBuilder, SchemaType,
};
use utoipa::openapi::{KnownFormat, Object, Ref, RefOr, Schema, SchemaFormat, Type};

pub use self::client_certificate::client_certificate;
pub use self::conditions::{
    PATTERN, PATTERN_OPERATOR, PATTERN_TEST, condition_change, conditions, operator_definition, pattern,
    pattern_definition, test_definition,
};
pub use self::receiver_auth::{TOKEN_PARAMS, receiver_auth, shown_params, token_params};
pub use self::token::{new_staff_token, new_token};
use crate::request::fields::{DESCRIPTION_CHARS_MAX, EVENTS_MAX, METADATA_BYTES_MAX, NAME_CHARS_MAX, NOTIFY_MAX};

/// The name of the schema for the event types that an installation accepts.
pub const EVENT_TYPE: &str = "EventTypeName";

/// The name of the schema for the subscriptions that stand for several event types.
pub const WILDCARD: &str = "EventTypeWildcard";

/// The name of the schema for the event types that have a sample.
pub const SAMPLE_TYPE: &str = "SampleEventTypeName";

/// The name of the schema for the URL of an endpoint.
pub const ENDPOINT_URL: &str = "EndpointUrl";

/// Text without control characters.
const TEXT_PATTERN: &str = r"^[^\u0000-\u001f\u007f-\u009f]*$";

/// Visible ASCII characters, with spaces only between them.
const HEADER_VALUE_PATTERN: &str = "^([!-~]([ -~]*[!-~])?)?$";

/// `local@domain`.
const MAIL_PATTERN: &str = "^[^@]{1,64}@[^@]+$";

fn string() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String)
}

/// Further schemas that a value must match. A generator takes its type from a reference among them, and ignores other rules.
fn all_of(schema: Value) -> Option<Extensions> {
    Some(Extensions::from_iter([("allOf", json!([schema]))]))
}

fn or_null(of: Type) -> SchemaType {
    SchemaType::from_iter([of, Type::Null])
}

/// The schema of an event type: one of those that the installation accepts.
pub fn event_type(types: &EventTypes) -> Object {
    if types.accepts_unknown() {
        let description = "An event type. This installation also accepts types that it does not know.";
        return string().description(Some(description)).pattern(Some("^[A-Za-z0-9._-]{1,128}$")).build();
    }
    let description = "An event type that this installation accepts: one of the standard types, or one that \
                       the operator has added.";
    string().description(Some(description)).enum_values(Some(types.iter().map(|it| it.as_str()))).build()
}

/// The schema of a wildcard. `*` is one among others only where they can add unknown types to it.
pub fn wildcard(types: &EventTypes) -> Object {
    let pattern = match types.accepts_unknown() {
        true => r"^([A-Za-z0-9._-]{1,126}\.)?\*$",
        false => r"^[A-Za-z0-9._-]{1,126}\.\*$",
    };
    let description = "All event types that begin with the text before the asterisk.";
    string().description(Some(description)).pattern(Some(pattern)).examples(["contact.*"]).build()
}

/// The schema of an event type with a sample.
pub fn event_type_with_sample<'a>(described: impl IntoIterator<Item = &'a str>) -> Object {
    let description = "An event type that has a sample. `GET /v1/event-types` returns the samples.";
    string().description(Some(description)).enum_values(Some(described)).build()
}

/// The schema of the URL of an endpoint.
pub fn endpoint_url(allow_http: bool) -> Object {
    let schemes = if allow_http { "`https://` or `http://`" } else { "`https://`" };
    let description = format!(
        "The URL that events are delivered to. It must begin with {schemes}. It must not contain a user name, a \
         password or a fragment, or lead to a private address."
    );
    string()
        .description(Some(description))
        .max_length(Some(URL_BYTES_MAX))
        .examples(["https://example.com/hook"])
        .build()
}

pub fn url() -> Ref {
    Ref::from_schema_name(ENDPOINT_URL)
}

pub fn published_type() -> Ref {
    Ref::from_schema_name(EVENT_TYPE)
}

pub fn sample_type() -> Ref {
    Ref::from_schema_name(SAMPLE_TYPE)
}

/// The schema of a subscription: all event types, or some.
pub fn events() -> Schema {
    let list = |description: &str| {
        let list = ArrayBuilder::new().description(Some(description));
        list.min_items(Some(1)).max_items(Some(EVENTS_MAX))
    };
    let all = list("All event types, including types that are added later.");
    let all = all.items(string().enum_values(Some([ALL_EVENTS])).build());
    let some = list("The listed event types.").items(Ref::from_schema_name(EVENT_TYPE));
    let entry = AnyOfBuilder::new().item(Ref::from_schema_name(EVENT_TYPE)).item(Ref::from_schema_name(WILDCARD));
    let with_wildcards =
        list("The listed event types, and those of the wildcards.").items(RefOr::T(Schema::from(entry.build())));
    ArrayBuilder::new()
        .description(Some(
            "The event types to deliver, or `[\"*\"]` for all of them. \
             `order.*` stands for all types that begin with `order.`. `*` must be the only entry, unless the \
             installation accepts unknown types.",
        ))
        .items(string().build())
        .extensions(all_of(json!({"anyOf": [all.build(), some.build(), with_wildcards.build()]})))
        .examples([json!([ALL_EVENTS])])
        .build()
        .into()
}

fn text(description: &str, chars_max: usize) -> Object {
    ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .description(Some(description))
        .max_length(Some(chars_max))
        .pattern(Some(TEXT_PATTERN))
        .build()
}

pub fn description() -> Object {
    text("A description for display. Null is the same as an empty string.", DESCRIPTION_CHARS_MAX)
}

pub fn metadata() -> Object {
    let description = format!(
        "Your own texts, by name. They are stored and returned, and never sent to the receiver. A string sets an entry, \
         null removes it, and entries that are not listed stay. To remove all, set the field itself to null. All entries \
         together can have {METADATA_BYTES_MAX} bytes, as JSON without spaces."
    );
    let text = ObjectBuilder::new().schema_type(or_null(Type::String)).build();
    ObjectBuilder::new()
        .schema_type(or_null(Type::Object))
        .description(Some(description))
        .additional_properties(Some(AdditionalProperties::from(Schema::from(text))))
        .examples([json!({"team": "billing"})])
        .build()
}

pub fn workspace_name() -> Object {
    text("The name of the workspace, for display.", NAME_CHARS_MAX)
}

pub fn notify() -> Schema {
    let address = string().max_length(Some(MAIL_ADDRESS_BYTES_MAX)).pattern(Some(MAIL_PATTERN));
    ArrayBuilder::new()
        .schema_type(or_null(Type::Array))
        .description(Some("The e-mail addresses that receive notices, for example when an endpoint is disabled."))
        .items(address.build())
        .max_items(Some(NOTIFY_MAX))
        .examples([json!(["ops@example.com"])])
        .build()
        .into()
}

pub fn rate() -> Object {
    rate_of("The highest rate at which events are sent to the endpoint. Null means that the workspace's rate applies.")
}

pub fn batch() -> Object {
    let description = "Sends the events that wait in a lane in one request, in order. The body of every delivery is then \
        `{\"events\": [{\"id\", \"type\", \"sequence\", \"payload\"}, …]}`, and receivers recognise repeats by each `id`. A \
        limit that is left out has its default, also in an update. Null means that each event has a request of its own.";
    let limit = |meaning: &str, default: u32, maximum: u32| {
        let number = ObjectBuilder::new().schema_type(or_null(Type::Integer)).minimum(Some(1)).maximum(Some(maximum));
        number.description(Some(format!("{meaning} Defaults to {default}."))).build()
    };
    let default = BatchLimits::default();
    let events = "The maximum number of events in a request.";
    let bytes = "The maximum size of a request's body in bytes. A larger event is sent alone.";
    ObjectBuilder::new()
        .schema_type(or_null(Type::Object))
        .description(Some(description))
        .property("max_events", limit(events, default.max_events.into(), BATCH_EVENTS_MAX.into()))
        .property("max_bytes", limit(bytes, default.max_bytes, BATCH_BYTES_MAX))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .examples([json!(default)])
        .build()
}

pub fn on_exhausted() -> Object {
    let description = "What follows when the last attempt of an event has failed. `drop` drops the event. `hold` keeps it \
        and disables the endpoint, so one bad event stops all others until it is skipped. Null means that the operator's \
        default applies.";
    let rules = [Some(OnExhausted::Drop.as_str()), Some(OnExhausted::Hold.as_str()), None];
    let text_or_null = SchemaType::from_iter([Type::String, Type::Null]);
    ObjectBuilder::new().schema_type(text_or_null).enum_values(Some(rules)).description(Some(description)).build()
}

pub fn success() -> Schema {
    let description = "The statuses that count as delivered: `\"200\"`, `\"2xx\"` or a list such as `[200, 204]`. \
        A redirect is never followed. Without it, the operator's default applies. \
        The rule also applies to test events, challenges and automatic recovery.";
    let integer = || ObjectBuilder::new().schema_type(Type::Integer);
    let status = integer().minimum(Some(*FINAL_STATUSES.start())).maximum(Some(*FINAL_STATUSES.end()));
    OneOfBuilder::new()
        .description(Some(description))
        .item(string().enum_values(Some(["200", "2xx"])).build())
        .item(ArrayBuilder::new().items(status.build()).min_items(Some(1)).build())
        .item(integer().enum_values(Some([200])).build())
        .item(ObjectBuilder::new().schema_type(Type::Null).build())
        .build()
        .into()
}

pub fn body_format() -> Object {
    let description = "What the endpoint gets: `json` is the event itself, and the default. `slack`, `teams` and `discord` \
        are a readable message for that service, whose success rule and rate then apply. They cannot be combined with \
        `batch`.";
    let names = BodyFormat::ALL.map(|format| Some(format.as_str())).into_iter().chain([None]);
    ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .enum_values(Some(names))
        .description(Some(description))
        .build()
}

pub fn message_locale() -> Object {
    let description =
        "The language of chat messages. Without it, the endpoint stores the current one of its workspace.";
    let names = [Some("en"), Some("es"), None];
    ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .enum_values(Some(names))
        .description(Some(description))
        .build()
}

pub fn timeout_seconds() -> Object {
    let description = "The time limit of an attempt in seconds. More than the operator's maximum is refused with \
        `limit_reached`. Null means that the operator's default applies. \
        A change applies from the next attempt. If the operator lowers the maximum, the setting stays, but attempts \
        end at the maximum.";
    ObjectBuilder::new().schema_type(or_null(Type::Integer)).minimum(Some(1)).description(Some(description)).build()
}

pub fn workspace_rate() -> Object {
    rate_of("The rate for endpoints that have none of their own. Null means no limit.")
}

fn rate_of(description: &str) -> Object {
    let number = |of: SchemaType, description: &str, maximum: u32| {
        let number = ObjectBuilder::new().schema_type(of).description(Some(description));
        number.minimum(Some(1)).maximum(Some(maximum)).build()
    };
    let events = "The number of events that are sent in each period, at equal intervals. A batch counts as one.";
    let per_seconds = "The length of the period in seconds. Defaults to 1.";
    let burst = "How many events are sent without an interval after a pause. Defaults to 1.";
    ObjectBuilder::new()
        .schema_type(or_null(Type::Object))
        .description(Some(description))
        .property("events", number(Type::Integer.into(), events, Rate::EVENTS_MAX))
        .property("per_seconds", number(or_null(Type::Integer), per_seconds, Rate::PER_SECONDS_MAX))
        .property("burst", number(or_null(Type::Integer), burst, Rate::BURST_MAX))
        .required("events")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .examples([json!({"events": 10, "per_seconds": 1, "burst": 5})])
        .build()
}

pub fn headers() -> Object {
    let description = "Custom headers to send with each event, at most 10. Their values are secret and are never \
                       returned. Names are case-insensitive and must be unique. \
                       They cannot be `Host`, hop-by-hop headers or Recadero's own, except for these, whose values \
                       they replace: `X-Webhook-Sequence`, `X-Webhook-Original-Sequence`, `X-Webhook-Event-Id`, \
                       `X-Webhook-Test`, `X-Webhook-Batch`, and any that a later release adds.";
    headers_of(description, Type::String.into()).max_properties(Some(CUSTOM_HEADERS_MAX)).build()
}

pub fn header_change() -> Object {
    let description = "Custom headers to change, by name. A string sets the header, and null removes it. Headers that \
                       are not listed stay as they are. To remove all custom headers, set the field itself to null. \
                       Names are case-insensitive and must be unique.";
    headers_of(description, or_null(Type::String)).build()
}

fn headers_of(description: &str, value: SchemaType) -> ObjectBuilder {
    let value = ObjectBuilder::new()
        .schema_type(value)
        .max_length(Some(HEADER_VALUE_BYTES_MAX))
        .pattern(Some(HEADER_VALUE_PATTERN))
        .build();
    ObjectBuilder::new()
        .schema_type(or_null(Type::Object))
        .description(Some(description))
        .property_names(Some(string().pattern(Some(header_name_pattern())).build()))
        .additional_properties(Some(AdditionalProperties::from(Schema::from(value))))
        .examples([json!({"x-api-key": "secret"})])
}

/// Matches the names of headers, except those that Recadero or HTTP sets, in upper or lower case.
fn header_name_pattern() -> String {
    let any_case = |name: &str| -> String {
        let either = |letter: char| match letter.is_ascii_alphabetic() {
            true => format!("[{}{letter}]", letter.to_ascii_uppercase()),
            false => letter.to_string(),
        };
        name.chars().map(either).collect()
    };
    let (names, beginning) = reserved_names();
    let names: Vec<_> = names.iter().map(|name| any_case(name)).collect();
    let (names, beginning) = (names.join("|"), any_case(beginning));
    format!("^(?!({names})$|{beginning})[A-Za-z0-9!#$%&'*+.^_`|~-]{{1,{HEADER_NAME_BYTES_MAX}}}$")
}

/// The schema of the event types that are replayed.
pub fn replayed_types() -> Schema {
    ArrayBuilder::new()
        .schema_type(or_null(Type::Array))
        .description(Some("Events of these types."))
        .items(Ref::from_schema_name(EVENT_TYPE))
        .build()
        .into()
}

/// The schema of a reason for dropping an event.
pub fn drop_reason() -> Object {
    let reasons = DropReason::ALL.into_iter().filter(|reason| reason.is_resendable()).map(DropReason::as_str);
    let values = reasons.map(Value::from).chain([Value::Null]);
    ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .description(Some("Events that were dropped for this reason."))
        .enum_values(Some(values))
        .build()
}

/// The schema of a time span. Either end may be left out, but not both.
pub fn span() -> Schema {
    let time = |description: &str| {
        let time = ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(description));
        time.format(Some(SchemaFormat::KnownFormat(KnownFormat::DateTime))).build()
    };
    let since = "Recover events that were dropped at or after this time. Defaults to the oldest dropped event.";
    let until = "Recover events that were dropped before this time. Defaults to now.";
    ObjectBuilder::new()
        .description(Some("The time span to recover. Set `since`, `until` or both."))
        .property("since", time(since))
        .property("until", time(until))
        .min_properties(Some(1))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .extensions(Some(Extensions::from_iter([("if", has_text("since")), ("else", has_text("until"))])))
        .build()
        .into()
}

/// The rule that a field is neither missing nor null.
fn has_text(field: &str) -> Value {
    json!({"required": [field], "properties": {field: {"type": "string"}}})
}

/// The rules that a replay of the archive needs `filter.since`, and that one of missed events needs the archive and has no
/// state. The types of utoipa lack their keyword.
pub fn archive_needs_since() -> Extensions {
    let stateless = json!({"not": {"anyOf": [has_text("state"), has_text("reason")]}});
    let either = json!({
        "archive": {"anyOf": [
            {"properties": {"archive": {"const": false}}},
            {"required": ["filter"], "properties": {"filter": has_text("since")}},
        ]},
        "missed": {"anyOf": [
            {"properties": {"missed": {"const": false}}},
            {"required": ["archive"], "properties": {"archive": {"const": true}, "filter": stateless}},
        ]},
    });
    [("dependentSchemas", either)].into_iter().collect()
}

/// Base64 with padding. The unused bits of the last character are 0.
const BASE64_PATTERN: &str = "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$";

/// The schema of a request whose signatures are checked. It has either `body` or `body_base64`.
pub fn received_request() -> Schema {
    let headers = ObjectBuilder::new()
        .description(Some("The headers of the request. Their names are case-insensitive."))
        .additional_properties(Some(AdditionalProperties::from(Schema::from(string().build()))))
        .build();
    let received_at = ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .format(Some(SchemaFormat::KnownFormat(KnownFormat::DateTime)))
        .description(Some("When your receiver got the request. Defaults to now."))
        .build();
    let body =
        |description: &str| ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(description));
    let encoded = has_text("body_base64");
    ObjectBuilder::new()
        .description(Some("A request that your receiver got. Set `body` or `body_base64`."))
        .property("headers", headers)
        .property("body", body("The raw body as text."))
        .property("body_base64", body("The raw body in base64.").pattern(Some(BASE64_PATTERN)))
        .property("received_at", received_at)
        .required("headers")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .extensions(Some(Extensions::from_iter([
            ("if", has_text("body")),
            ("then", json!({"not": encoded})),
            ("else", encoded),
        ])))
        .build()
        .into()
}

/// The schema of the mistake that explains an invalid signature.
pub fn mistake() -> Object {
    let codes = Mistake::CODES.into_iter().map(Some).chain([None]);
    ObjectBuilder::new()
        .schema_type(or_null(Type::String))
        .description(Some("The mistake that explains an invalid signature. Null if the signature is valid."))
        .enum_values(Some(codes))
        .build()
}
