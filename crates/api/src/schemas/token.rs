//! The JSON schema of a new workspace token.

use utoipa::openapi::schema::{AdditionalProperties, AnyOfBuilder, ArrayBuilder, ObjectBuilder};
use utoipa::openapi::{Object, Schema, Type};

use super::{or_null, string, text};
use crate::grant::{TOKEN_NAME_CHARS_MAX, TOKEN_TTL_MAX_S};
use crate::scopes;

/// Either `scopes` or `read_only` limits what the token can do.
pub fn new_token() -> Schema {
    let names = string().enum_values(Some(scopes::NAMES.map(|(name, _)| name))).build();
    let scopes = ArrayBuilder::new()
        .description(Some(
            "What the token can do. `endpoints:write` includes `endpoints:read`. Defaults to everything.",
        ))
        .items(names)
        .min_items(Some(1));
    let read_only = "Short for the scopes `endpoints:read` and `payloads:read`. Defaults to `false`.";
    let read_only = || ObjectBuilder::new().schema_type(or_null(Type::Boolean)).description(Some(read_only));
    let no_scopes = ObjectBuilder::new().schema_type(Type::Null).build();
    AnyOfBuilder::new()
        .description(Some("The settings of a new token. Set `scopes` or `read_only`, or neither."))
        .item(with(no_scopes, read_only().build()))
        .item(with(scopes.build(), read_only().enum_values(Some([Some(false), None])).build()))
        .build()
        .into()
}

fn with(scopes: impl Into<Schema>, read_only: Object) -> Object {
    let ttl = ObjectBuilder::new()
        .schema_type(or_null(Type::Integer))
        .description(Some("How long the token is valid, in seconds. Defaults to one hour."))
        .minimum(Some(1))
        .maximum(Some(TOKEN_TTL_MAX_S))
        .build();
    let page = ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(
        "The page that `console_url` opens, as `RECADERO_CONSOLE_SIGN_IN_URL` gets it: the path of a page of this \
         workspace, such as `/console/workspaces/acme/notices`, without a query. Defaults to the list of its webhooks.",
    ));
    ObjectBuilder::new()
        .property("page", page)
        .property("ttl_seconds", ttl)
        .property("name", text("The name of the token. The audit log and the console show it.", TOKEN_NAME_CHARS_MAX))
        .property("scopes", scopes.into())
        .property("read_only", read_only)
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
}
