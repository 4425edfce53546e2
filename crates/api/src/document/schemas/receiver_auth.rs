//! The JSON schema of the credentials for a receiver.

use recadero_core::credentials::receiver_auth::{CREDENTIAL_CHARS_MAX, OWN_TOKEN_PARAMS, TOKEN_PARAMS_MAX};
use serde_json::json;
use utoipa::openapi::schema::{AdditionalProperties, ObjectBuilder, OneOfBuilder, SchemaType};
use utoipa::openapi::{Object, Ref, Schema, Type};

use super::{TEXT_PATTERN, all_of, string, url};

/// The name of the schema for the further fields of a token request.
pub const TOKEN_PARAMS: &str = "TokenParams";

/// Text without control characters and colons, and not empty.
const NAME_PATTERN: &str = r"^[^:\u0000-\u001f\u007f-\u009f]+$";

pub fn receiver_auth() -> Schema {
    OneOfBuilder::new()
        .description(Some(
            "How Recadero authenticates itself to the receiver, in addition to the signatures. Null means not at all. \
             Secrets are never returned. In a change, a secret that is left out stays as it is, but a new token URL needs the \
             client secret again. \
             A new URL resets `params` and `client_auth`. An endpoint with `auth` cannot have `Authorization` in its \
             `headers`. Basic authentication is encoded in UTF-8.",
        ))
        .item(basic())
        .item(oauth2())
        .item(ObjectBuilder::new().schema_type(Type::Null).build())
        .examples([json!({"type": "basic", "username": "recadero", "password": "secret"})])
        .build()
        .into()
}

/// The further fields of a token request.
pub fn token_params() -> ObjectBuilder {
    let description = "Further fields of the token request, if there are any.";
    ObjectBuilder::new().description(Some(description)).additional_properties(Some(string()))
}

/// Those fields in a response.
pub fn shown_params() -> Object {
    token_params().extensions(all_of(json!(Ref::from_schema_name(TOKEN_PARAMS)))).build()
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
        .description(Some(
            "Access tokens of a token server (OAuth 2, client credentials). \
             The server must answer within 4 seconds, with any 2xx and an `access_token` in JSON or a form. The \
             token types `mac`, `dpop` and `pop` are refused. A token is reused until 30 seconds before it expires.",
        ))
        .property("type", string().enum_values(Some(["oauth2"])).build())
        .property("token_url", url())
        .property("client_id", ObjectBuilder::from(text("The client's id.", TEXT_PATTERN)).min_length(Some(1)))
        .property("client_secret", text("The client's secret.", TEXT_PATTERN))
        .property("scope", text("The requested scope.", TEXT_PATTERN))
        .property("params", params())
        .property("client_auth", client_auth())
        .required("type")
        .required("token_url")
        .required("client_id")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
}

fn params() -> Object {
    let name = format!("^(?!({})$){}", OWN_TOKEN_PARAMS.join("|"), TEXT_PATTERN.trim_start_matches('^'));
    ObjectBuilder::new()
        .schema_type(SchemaType::from_iter([Type::Object, Type::Null]))
        .description(Some(
            "Further fields of the token request. They are not secret. In a change, they stay if left out.",
        ))
        .property_names(Some(ObjectBuilder::from(text("The name of a field.", &name)).min_length(Some(1)).build()))
        .additional_properties(Some(ObjectBuilder::from(text("Its value.", TEXT_PATTERN))))
        .max_properties(Some(TOKEN_PARAMS_MAX))
        .examples([json!({"audience": "https://api.example.com"})])
        .build()
}

fn client_auth() -> Object {
    ObjectBuilder::new()
        .schema_type(SchemaType::from_iter([Type::String, Type::Null]))
        .description(Some(
            "Where the client's credentials are sent: in a header (`basic`, the default) or in the body (`post`). In a change, it \
             stays if left out.",
        ))
        .enum_values(Some([json!("basic"), json!("post"), json!(null)]))
        .build()
}

fn text(description: &str, pattern: &str) -> Object {
    string().description(Some(description)).max_length(Some(CREDENTIAL_CHARS_MAX)).pattern(Some(pattern)).build()
}
