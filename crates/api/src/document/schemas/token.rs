//! The JSON schemas of new tokens.

use serde_json::json;
use utoipa::openapi::schema::{AdditionalProperties, ArrayBuilder, ObjectBuilder};
use utoipa::openapi::{Object, Schema, Type};

use super::{all_of, or_null, string, text};
use crate::access::grant::{TOKEN_NAME_CHARS_MAX, TOKEN_TTL_MAX_S};
use crate::access::scopes;

/// Either `scopes` or `read_only` limits what the token can do.
pub fn new_token() -> Schema {
    let scopes = scopes(
        "What the token can do. `endpoints:write` includes `endpoints:read`. Defaults to `endpoints:write` and \
         `payloads:read`, so a token publishes only if you ask for `events:publish`.",
    );
    let read_only = "Short for the scopes `endpoints:read` and `payloads:read`. Defaults to `false`.";
    let read_only = ObjectBuilder::new().schema_type(or_null(Type::Boolean)).description(Some(read_only));
    let page = ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(
        "The page that `console_url` opens, as `RECADERO_CONSOLE_SIGN_IN_URL` gets it: the path of a page of this \
         workspace, such as `/console/workspaces/acme/notices`, without a query. Defaults to the list of its webhooks.",
    ));
    let not_both = json!({"anyOf": [
        {"properties": {"scopes": {"maxItems": 0}}},
        {"properties": {"read_only": {"enum": [false, null]}}},
    ]});
    ObjectBuilder::new()
        .description(Some("The settings of a new token. Set `scopes` or `read_only`, or neither."))
        .property("page", page)
        .property("ttl_seconds", ttl("one hour"))
        .property("name", text("The name of the token. The audit log and the console show it.", TOKEN_NAME_CHARS_MAX))
        .property("scopes", scopes.schema_type(or_null(Type::Array)))
        .property("read_only", read_only)
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .extensions(all_of(not_both))
        .build()
        .into()
}

/// A staff token needs a name.
pub fn new_staff_token() -> Schema {
    let scopes = scopes("What the token can do in each workspace. Defaults to `endpoints:read`, without payloads.");
    let name = text("Whom the token is for. The audit log and the console show it.", TOKEN_NAME_CHARS_MAX);
    ObjectBuilder::new()
        .description(Some("The settings of a new staff token."))
        .property(
            "name",
            string()
                .description(name.description)
                .max_length(name.max_length)
                .min_length(Some(1))
                .pattern(name.pattern),
        )
        .required("name")
        .property("scopes", scopes.schema_type(or_null(Type::Array)))
        .property("ttl_seconds", ttl("30 days"))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
        .into()
}

fn scopes(description: &str) -> ArrayBuilder {
    let names = string().enum_values(Some(scopes::NAMES.map(|(name, _)| name))).build();
    ArrayBuilder::new().description(Some(description)).items(names).min_items(Some(1))
}

fn ttl(default: &str) -> Object {
    ObjectBuilder::new()
        .schema_type(or_null(Type::Integer))
        .description(Some(format!("How long the token is valid, in seconds. Defaults to {default}.")))
        .minimum(Some(1))
        .maximum(Some(TOKEN_TTL_MAX_S))
        .build()
}
