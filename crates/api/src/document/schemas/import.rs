//! The fields that only an administrator can set.

use recadero_core::webhook::sign::SECRET_TEXT_MAX;
use utoipa::openapi::schema::{AdditionalProperties, ArrayBuilder, ObjectBuilder};
use utoipa::openapi::{Array, KnownFormat, Object, SchemaFormat, Type};

use super::{TEXT_PATTERN, or_null};
use crate::endpoints::import::{EXTERNAL_ID_CHARS_MAX, OLDER_SECRETS_MAX};

/// 32 bytes in base64, after the prefix.
const PRIVATE_KEY_PATTERN: &str = "^whsk_[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$";

fn optional_text(description: &str) -> ObjectBuilder {
    let description = format!("{description} Requires an admin token.");
    ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(description))
}

fn as_secret(text: ObjectBuilder) -> Object {
    text.min_length(Some(1)).max_length(Some(SECRET_TEXT_MAX)).build()
}

fn as_time(text: ObjectBuilder) -> Object {
    text.format(Some(SchemaFormat::KnownFormat(KnownFormat::DateTime))).build()
}

pub fn restored_id() -> Object {
    let description = "The id that the endpoint had before Redis lost its data, under which the archive has its history. \
                       It is only accepted while the service waits for that data. \
                       At other times, or if any workspace has the id, the response is 409.";
    optional_text(description).pattern(Some("^ep_[0-9A-Za-z]{1,60}$")).build()
}

pub fn external_id() -> Object {
    let text = optional_text("Your own id of the endpoint, which is unique in its workspace. Null means none.");
    text.min_length(Some(1)).max_length(Some(EXTERNAL_ID_CHARS_MAX)).pattern(Some(TEXT_PATTERN)).build()
}

pub fn secret() -> Object {
    as_secret(optional_text(
        "The signing secret that the receiver already has: any text, with or without `whsec_`. \
         It is stored exactly as given, and cannot be an Ed25519 key.",
    ))
}

pub fn previous_secret() -> Object {
    as_secret(optional_text("A secret that also signs, as after a rotation, until `previous_secret_until`."))
}

pub fn previous_secret_until() -> Object {
    as_time(optional_text(
        "When `previous_secret` ends. Defaults to 24 hours after it is first imported. \
         If the time has passed, the secret is left out.",
    ))
}

pub fn older_secrets() -> Array {
    let older = ObjectBuilder::new()
        .property("secret", as_secret(super::string()))
        .required("secret")
        .property("until", as_time(super::string()))
        .required("until")
        .additional_properties(Some(AdditionalProperties::FreeForm(false)));
    let description = "Further secrets that also sign, each until its end. Requires an admin token.";
    let list = ArrayBuilder::new().schema_type(or_null(Type::Array)).description(Some(description));
    list.items(older.build()).max_items(Some(OLDER_SECRETS_MAX)).build()
}

pub fn ed25519_key() -> Object {
    let text = optional_text("The private key of the Ed25519 signatures, `whsk_…`. It turns `ed25519` on.");
    text.pattern(Some(PRIVATE_KEY_PATTERN)).build()
}

pub fn initial_status() -> Object {
    let description = "The status at the creation. With `disabled`, events wait until the endpoint is enabled. With \
        `unverified`, its receiver also has to answer a challenge then. Both require an admin token. Defaults to `enabled`. \
        `disabled` has the reason `manual`, so it is not recovered automatically. It causes no notice.";
    let text = ObjectBuilder::new().schema_type(or_null(Type::String)).description(Some(description));
    text.enum_values(Some([Some("enabled"), Some("disabled"), Some("unverified"), None])).build()
}
