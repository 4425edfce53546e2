//! The JSON schema of the credentials for a receiver.

use recadero_core::decide::receiver_auth::CREDENTIAL_CHARS_MAX;
use serde_json::json;
use utoipa::openapi::schema::{AdditionalProperties, AnyOfBuilder, ObjectBuilder};
use utoipa::openapi::{Object, Schema, Type};

use super::{TEXT_PATTERN, string, url};

/// Text without control characters and colons, and not empty.
const NAME_PATTERN: &str = r"^[^:\u0000-\u001f\u007f-\u009f]+$";

pub fn receiver_auth() -> Schema {
    AnyOfBuilder::new()
        .description(Some(
            "How Recadero authenticates itself to the receiver, in addition to the signatures. Null means not at all. \
             Secrets are never returned. In a change, a secret that is left out stays as it is, but a new token URL needs the \
             client secret again.",
        ))
        .item(basic())
        .item(oauth2())
        .item(ObjectBuilder::new().schema_type(Type::Null).build())
        .examples([json!({"type": "basic", "username": "recadero", "password": "secret"})])
        .build()
        .into()
}

fn basic() -> Object {
    ObjectBuilder::new()
        .description(Some("HTTP basic authentication."))
        .property("type", string().enum_values(Some(["basic"])).build())
        .property("username", text("The user name.", NAME_PATTERN))
        .property("password", text("The password.", TEXT_PATTERN))
        .required("type")
        .required("username")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
}

fn oauth2() -> Object {
    ObjectBuilder::new()
        .description(Some("Access tokens of a token server (OAuth 2, client credentials)."))
        .property("type", string().enum_values(Some(["oauth2"])).build())
        .property("token_url", url())
        .property("client_id", text("The client's id.", NAME_PATTERN))
        .property("client_secret", text("The client's secret.", TEXT_PATTERN))
        .property("scope", text("The requested scope.", TEXT_PATTERN))
        .required("type")
        .required("token_url")
        .required("client_id")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
}

fn text(description: &str, pattern: &str) -> Object {
    string().description(Some(description)).max_length(Some(CREDENTIAL_CHARS_MAX)).pattern(Some(pattern)).build()
}
