//! The JSON schema of a client certificate.

use recadero_core::webhook::client_certificate::PEM_CHARS_MAX;
use utoipa::openapi::Schema;
use utoipa::openapi::schema::{AdditionalProperties, AnyOfBuilder, ObjectBuilder, Type};

use super::string;

pub fn client_certificate() -> Schema {
    let pem = |description: &str| string().description(Some(description)).max_length(Some(PEM_CHARS_MAX)).build();
    let certificate = ObjectBuilder::new()
        .property("certificate", pem("The certificate, followed by those of intermediate authorities, as PEM."))
        .property("private_key", pem("Its private key, as PEM without a passphrase."))
        .required("certificate")
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build();
    AnyOfBuilder::new()
        .description(Some(
            "The certificate that the receiver gets if it asks for one (mutual TLS). Null means none. The private key is never \
             returned. In a change, a key that is left out stays as it is. \
             The key is PKCS#8, PKCS#1 or SEC1: RSA with 2,048 to 4,096 bits, ECDSA with P-256 or P-384, or Ed25519. \
             The token server gets the certificate too. An expired certificate cannot be saved, but a saved one is \
             still presented after it expires.",
        ))
        .item(certificate)
        .item(ObjectBuilder::new().schema_type(Type::Null).build())
        .build()
        .into()
}
