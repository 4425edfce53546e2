//! The OpenAPI 3.1 document at `/openapi.json`, and the headers of the page to try the API at `/docs`.
//!
//! The document is generated from the handlers' annotations. What all operations have in common, authentication and
//! error responses, is added here.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::routing::get;
use bytes::Bytes;
use recadero_core::events::event_types::EventTypes;
use url::Url;
use utoipa::openapi::path::{Operation, ParameterIn};
use utoipa::openapi::schema::AdditionalProperties;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Content, InfoBuilder, LicenseBuilder, OpenApi, Ref, RefOr, Required, ResponseBuilder, Schema};

use super::swagger_ui;
use crate::Service;
use crate::document::schemas;
use crate::{Code, documented_routes};

mod streamed;
mod webhooks;

pub use streamed::streamed;

/// The path of the document.
pub const DOCUMENT: &str = "/openapi.json";

const SCHEME: &str = "token";

const DESCRIPTION: &str = "Manage workspaces and their endpoints, publish events, inspect deliveries and resend events.

**Authentication**: send `Authorization: Bearer TOKEN` with an admin, staff or workspace token. A workspace token \
gives access to one workspace only.

**Scopes**: a request outside the scopes of its token gets 403 `forbidden`. `endpoints:read` allows every `GET` of a \
workspace that returns no payload. `endpoints:write` adds the other requests below `/endpoints` and `/notices`, and \
erasure. `payloads:read` allows retrieving an event of an endpoint, and adds the payload to other responses. \
`events:publish` allows publishing.

**Formats**: bodies are JSON, and times are RFC 3339. A date without a time means 00:00 in UTC. A request that \
changes a resource returns that resource.

**Pagination**: lists accept `limit` and `cursor`, and return `{data, next_cursor}`. To get the next page, send \
`next_cursor` as `cursor`. On the last page it is null. \
Filters can be combined. If the data of a list cannot be read in full, the request fails with 503. Only searches \
across workspaces and lists that use the archive return what they have, and set `incomplete`.

**Deliveries**: the body is the published event as compact JSON. Keys keep their order, and numbers their spelling. \
A character is escaped only if JSON requires it, or if it is half of a surrogate pair. The payload of an event from a \
source is sent byte for byte. Besides the headers of its webhook, a delivery has these:

- `Content-Type`: `application/json`
- `User-Agent`: `Recadero/` and the version, unless the operator has chosen another
- `X-Webhook-Attempt`: the number of the attempt, from 1
- `X-Webhook-Sequence`: the number of the event at its endpoint, which needs 64 bits. Test events have none.
- `X-Webhook-Workspace`: the id of the workspace, unless the operator has turned that off. It is not signed.
- `X-Webhook-Resend`: `true`, only on resent events
- `X-Webhook-Event-Id`: the id of the event, only if it has a dot. Standard Webhooks separates the signed parts with \
dots, so `webhook-id` is then `msg_` and the first 32 hexadecimal digits of the SHA-256 of the id.
- `traceparent`: continues the trace of the publisher

**Errors**: an error response contains problem details (RFC 9457) with one of these codes:";

/// The page's content security policy. It loads its own files only, and Swagger UI sets styles from its code.
const PAGE_POLICY: &str = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; \
                           frame-ancestors 'none'; base-uri 'none'; form-action 'none'";

/// The settings of an installation that change its document.
pub struct Installation<'a> {
    /// The event types that it accepts.
    pub event_types: &'a EventTypes,
    /// Whether the URL of an endpoint may begin with `http://`.
    pub allow_http: bool,
}

/// The document of an installation.
pub fn document(installation: &Installation<'_>) -> OpenApi {
    let mut document = without_events(installation);
    let described = installation.event_types.descriptions();
    document.components.get_or_insert_default().schemas.extend(described.iter().map(webhooks::event_schema));
    for (name, webhook) in described.iter().map(webhooks::event_webhook) {
        document.webhooks.get_or_insert_default().paths.entry(name).or_insert(webhook);
    }
    document
}

/// The document without the schemas and the webhooks of event types.
fn without_events(installation: &Installation<'_>) -> OpenApi {
    let mut document = documented_routes(usize::MAX).into_openapi();
    document.info = InfoBuilder::new()
        .title("Recadero")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(format!("{DESCRIPTION}\n\n{}", codes())))
        .license(Some(LicenseBuilder::new().name("Apache-2.0").identifier(Some("Apache-2.0")).build()))
        .build();
    let components = document.components.get_or_insert_default();
    let url = schemas::endpoint_url(installation.allow_http);
    components.schemas.insert(schemas::EVENT_TYPE.to_owned(), schemas::event_type(installation.event_types).into());
    components.schemas.insert(schemas::WILDCARD.to_owned(), schemas::wildcard(installation.event_types).into());
    let described = installation.event_types.descriptions();
    let with_sample = match described {
        [] => schemas::event_type(installation.event_types),
        _ => schemas::event_type_with_sample(described.iter().map(|of| of.event_type.as_str())),
    };
    components.schemas.insert(schemas::SAMPLE_TYPE.to_owned(), with_sample.into());
    components.schemas.insert(schemas::ENDPOINT_URL.to_owned(), url.into());
    components.schemas.insert(schemas::PATTERN.to_owned(), schemas::pattern_definition().into());
    components.schemas.insert(schemas::PATTERN_TEST.to_owned(), schemas::test_definition().into());
    components.schemas.insert(schemas::PATTERN_OPERATOR.to_owned(), schemas::operator_definition().into());
    components.schemas.insert(schemas::TOKEN_PARAMS.to_owned(), schemas::token_params().build().into());
    components.schemas.values_mut().for_each(remove_empty_defaults);
    if let Some(RefOr::T(Schema::Object(event))) = components.schemas.get_mut("NewEvent") {
        // Without this keyword, generated clients leave out the content of the event.
        event.additional_properties = Some(Box::new(AdditionalProperties::FreeForm(true)));
    }
    if let Some(RefOr::T(Schema::Object(replay))) = components.schemas.get_mut("NewReplay") {
        replay.extensions = Some(schemas::archive_needs_since());
    }
    components.add_security_scheme(SCHEME, SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer)));
    document.security = Some(vec![SecurityRequirement::new(SCHEME, [] as [String; 0])]);
    let optional = optional_bodies(&document);
    for item in document.paths.paths.values_mut() {
        let operations =
            [&mut item.get, &mut item.put, &mut item.post, &mut item.patch, &mut item.delete].into_iter().flatten();
        operations.for_each(|operation| complete(operation, &optional));
    }
    document.webhooks = Some(webhooks::fixed());
    document
}

/// Removes the defaults that `#[serde(default)]` gives if they are null or an object. Generators fail on an object.
fn remove_empty_defaults(schema: &mut RefOr<Schema>) {
    let RefOr::T(Schema::Object(object)) = schema else { return };
    for field in object.properties.values_mut() {
        let default = match field {
            RefOr::Ref(reference) => &mut reference.default,
            RefOr::T(Schema::Object(field)) => &mut field.default,
            RefOr::T(Schema::OneOf(field)) => &mut field.default,
            RefOr::T(_) => continue,
        };
        default.take_if(|default| default.is_null() || default.is_object());
    }
}

/// All error codes with their statuses and meanings, as a Markdown list.
fn codes() -> String {
    let row = |code: &Code| {
        let statuses: Vec<_> = code.statuses().iter().map(StatusCode::as_str).collect();
        format!("- `{}` ({}): {}\n", code.as_str(), statuses.join(", "), code.meaning())
    };
    Code::ALL.iter().map(row).collect()
}

/// References to the schemas without a required field. A request body with such a schema is optional.
fn optional_bodies(document: &OpenApi) -> BTreeSet<String> {
    let schemas = document.components.iter().flat_map(|components| &components.schemas);
    let optional = schemas.filter(|(_, schema)| requires_nothing(schema));
    optional.map(|(name, _)| Ref::from_schema_name(name).ref_location).collect()
}

fn requires_nothing(schema: &RefOr<Schema>) -> bool {
    matches!(schema, RefOr::T(Schema::Object(object)) if object.required.is_empty() && object.min_properties.is_none())
}

/// Adds the error responses that every operation can have, and says whether its request body is required.
fn complete(operation: &mut Operation, optional: &BTreeSet<String>) {
    if let Some(RefOr::T(body)) = &mut operation.request_body {
        let has_optional_schema = |content: &RefOr<Content>| {
            let RefOr::T(Content { schema: Some(RefOr::Ref(schema)), .. }) = content else { return false };
            optional.contains(&schema.ref_location)
        };
        let is_optional = body.content.values().all(has_optional_schema);
        body.required = Some(if is_optional { Required::False } else { Required::True });
    }
    let has_parameter_in = |location: ParameterIn| {
        let mut parameters = operation.parameters.iter().flatten();
        parameters.any(|parameter| matches!(parameter, RefOr::T(parameter) if parameter.parameter_in == location))
    };
    let (in_path, in_query, body) =
        (has_parameter_in(ParameterIn::Path), has_parameter_in(ParameterIn::Query), operation.request_body.is_some());
    let mut errors = vec![
        StatusCode::UNAUTHORIZED,
        StatusCode::FORBIDDEN,
        StatusCode::TOO_MANY_REQUESTS,
        StatusCode::SERVICE_UNAVAILABLE,
    ];
    if in_path {
        errors.push(StatusCode::NOT_FOUND);
    }
    if in_path || in_query || body {
        errors.push(StatusCode::UNPROCESSABLE_ENTITY);
    }
    if body {
        errors.push(StatusCode::PAYLOAD_TOO_LARGE);
    }
    for response in operation.responses.responses.values_mut() {
        if let RefOr::T(response) = response
            && response.description.is_empty()
        {
            response.description = "Success".to_owned();
        }
    }
    for status in errors {
        let description = Code::describe(status);
        let content = Content::new(Some(Ref::from_schema_name("Problem")));
        let response = ResponseBuilder::new().description(description).content("application/problem+json", content);
        operation.responses.responses.entry(status.as_str().to_owned()).or_insert_with(|| response.build().into());
    }
}

/// Serves the document, and a page that shows it.
pub(crate) fn pages(public_url: Option<&Url>, installation: &Installation<'_>) -> Router<Arc<Service>> {
    // Anyone can ask for the document, so all responses share one copy.
    let document = Bytes::from(serde_json::to_vec(&streamed(installation, public_url)).expect("a document is JSON"));
    let pages = swagger_ui::routes()
        .route(DOCUMENT, get(async move || ([(header::CONTENT_TYPE, "application/json")], document)));
    pages.layer(axum::middleware::map_response(async |mut response: Response| {
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(PAGE_POLICY));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        response
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// Collects what breaks a generator of clients, in this value and below it. `tests/clients/run` runs the generators.
    fn find_obstacles(value: &Value, place: &str, found: &mut Vec<String>) {
        let is_field = place.rsplit('/').nth(1) == Some("properties");
        let alternatives = || ["anyOf", "oneOf"].into_iter().filter_map(|keyword| value[keyword].as_array()).flatten();
        let count = |of: &str| alternatives().filter(|alternative| alternative["type"] == of).count();
        let is_rule = place.contains("/allOf/");
        let obstacles = [
            (is_field && value["type"] == "null", "a field that can only be null"),
            (value["items"] == false || value["prefixItems"].is_array(), "a tuple"),
            (value["default"].is_object() || value["default"].is_array(), "an object or a list as a default"),
            (!is_rule && count("array") > 1, "several lists as alternatives; use all_of"),
            (value["anyOf"].is_array() && count("object") > 1 && !place.contains("/Pattern"), "anyOf; use oneOf"),
        ];
        found.extend(obstacles.iter().filter(|(is_there, _)| *is_there).map(|(_, what)| format!("{place}: {what}")));
        let fields = value.as_object().into_iter().flatten().map(|(name, inner)| (name.clone(), inner));
        let elements = value.as_array().into_iter().flatten().enumerate().map(|(at, inner)| (at.to_string(), inner));
        for (name, inner) in fields.chain(elements).filter(|(name, _)| !name.starts_with("example")) {
            find_obstacles(inner, &format!("{place}/{name}"), found);
        }
    }

    #[test]
    fn the_document_has_nothing_that_breaks_a_generator_of_clients() {
        let mut found = Vec::new();
        find_obstacles(
            &serde_json::to_value(document(&Installation { event_types: &EventTypes::new([]), allow_http: false }))
                .expect("a document"),
            "",
            &mut found,
        );
        assert_eq!(found, [] as [&str; 0]);
        let field = serde_json::json!({"properties": {"a": {"type": "null", "items": false, "default": {}}}});
        find_obstacles(&field, "", &mut found);
        assert_eq!(found.len(), 3, "{found:?}");
    }

    #[test]
    fn the_document_lists_every_code_with_its_statuses() {
        let document =
            serde_json::to_value(document(&Installation { event_types: &EventTypes::new([]), allow_http: false }))
                .expect("a document");
        let listed = &document["components"]["schemas"]["Code"]["enum"];
        assert_eq!(*listed, serde_json::to_value(Code::ALL).expect("codes"));
        let known = |word: &str| Code::ALL.iter().find(|code| code.as_str() == word).copied();
        let mut named = BTreeSet::new();
        let operations = document["paths"].as_object().into_iter().flatten().flat_map(|(_, item)| item.as_object());
        for (path, operation) in operations.flatten() {
            for (status, response) in operation["responses"].as_object().into_iter().flatten() {
                if response["content"].get("application/problem+json").is_none() {
                    continue;
                }
                let description = response["description"].as_str().unwrap_or_default();
                let codes: Vec<_> = description.split('`').skip(1).step_by(2).filter_map(known).collect();
                assert!(!codes.is_empty(), "{path} {status}: {description}");
                for code in codes {
                    let has_status = code.statuses().iter().any(|of_code| of_code.as_str() == status);
                    assert!(has_status, "{path}: {code:?} does not have the status {status}");
                    named.insert(code.as_str());
                }
            }
        }
        // No operation has this code: it is for methods that a path does not have.
        named.insert(Code::MethodNotAllowed.as_str());
        assert_eq!(named, Code::ALL.iter().map(|code| code.as_str()).collect());
        let text = document["info"]["description"].as_str().unwrap_or_default();
        let row = |code: &&Code| text.contains(&format!("- `{}` ({}", code.as_str(), code.status().as_str()));
        assert_eq!(Code::ALL.iter().filter(row).count(), Code::ALL.len(), "{text}");
        assert_ne!(document["components"]["schemas"]["Code"], Value::Null);
    }
}
