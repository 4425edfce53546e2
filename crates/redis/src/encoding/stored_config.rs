//! The configuration of an endpoint as it is stored: JSON, in which one field has the encrypted values of all secret fields.
//!
//! Scripts read some of the other fields. Fields are moved as text, because patterns have to keep their numbers as written.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::prelude::*;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::records::Config;
use serde_json::value::RawValue;

use crate::connection::reply::corrupt;
use crate::encoding::json::to_json;
use crate::encoding::unknown_fields::to_json_over;
use crate::encryption::{Encryption, Owner};

/// The fields of [`Config`] that are encrypted. URLs are among them, because many contain a token.
const SECRET_FIELDS: [&str; 8] =
    ["url", "past_urls", "headers", "auth", "client_certificate", "secrets", "signing_key", "contact_key"];

/// The field with their values.
const ENCRYPTED_FIELD: &str = "encrypted";

type Fields<'a> = BTreeMap<&'a str, &'a RawValue>;

/// A stored configuration after its decryption.
#[derive(Default)]
struct Decrypted {
    json: Vec<u8>,
    /// The names of the fields that were encrypted. A later release may have more of them.
    secret_fields: Vec<String>,
}

/// Encodes a configuration. `previous` is the stored one that it replaces, or empty. Unknown fields of that are kept.
pub(crate) fn encode(
    encryption: &Encryption,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    config: &Config,
    previous: &[u8],
) -> Vec<u8> {
    let owner = Owner::Config(workspace, endpoint);
    let previous = decrypt(encryption, owner, previous).unwrap_or_default();
    encrypt(encryption, owner, Decrypted { json: to_json_over(config, &previous.json), ..previous })
}

pub(crate) fn decode(
    encryption: &Encryption,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    json: &[u8],
) -> Result<Arc<Config>> {
    let decrypted = decrypt(encryption, Owner::Config(workspace, endpoint), json)?;
    serde_json::from_slice(&decrypted.json).map(Arc::new).map_err(|_| corrupt("a configuration"))
}

/// Encrypts a configuration with the first key. Returns `None` if it already is.
pub(crate) fn renew(
    encryption: &Encryption,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    json: &[u8],
) -> Result<Option<Vec<u8>>> {
    let owner = Owner::Config(workspace, endpoint);
    let fields: Fields<'_> = serde_json::from_slice(json).map_err(|_| corrupt("a configuration"))?;
    let encrypted = fields.get(ENCRYPTED_FIELD).and_then(|text| serde_json::from_str::<&str>(text.get()).ok());
    let encrypted = encrypted.and_then(|text| BASE64_STANDARD.decode(text).ok()).unwrap_or_default();
    if encryption.renew(owner, &encrypted)?.is_none() {
        return Ok(None);
    }
    Ok(Some(encrypt(encryption, owner, decrypt(encryption, owner, json)?)))
}

fn encrypt(encryption: &Encryption, owner: Owner<'_>, Decrypted { json, secret_fields }: Decrypted) -> Vec<u8> {
    if !encryption.is_on() {
        return json;
    }
    let mut fields: Fields<'_> = serde_json::from_slice(&json).expect("a configuration is an object");
    let names = SECRET_FIELDS.into_iter().chain(secret_fields.iter().map(String::as_str));
    let secret: Fields<'_> = names.filter_map(|name| fields.remove_entry(name)).collect();
    let encrypted = encryption.encrypt(owner, &to_json(&secret)).unwrap_or_default();
    let encrypted = serde_json::value::to_raw_value(&BASE64_STANDARD.encode(encrypted)).expect("it is text");
    fields.insert(ENCRYPTED_FIELD, &encrypted);
    to_json(&fields)
}

fn decrypt(encryption: &Encryption, owner: Owner<'_>, json: &[u8]) -> Result<Decrypted> {
    let corrupt = || corrupt("a configuration");
    let mut fields: Fields<'_> = serde_json::from_slice(json).map_err(|_| corrupt())?;
    let Some(encrypted) = fields.remove(ENCRYPTED_FIELD) else {
        return Ok(Decrypted { json: json.to_vec(), secret_fields: Vec::new() });
    };
    let encrypted: &str = serde_json::from_str(encrypted.get()).map_err(|_| corrupt())?;
    let secret = encryption.decrypt(owner, BASE64_STANDARD.decode(encrypted).map_err(|_| corrupt())?)?;
    let secret: Fields<'_> = serde_json::from_slice(&secret).map_err(|_| corrupt())?;
    let secret_fields = secret.keys().map(|name| (*name).to_owned()).collect();
    fields.extend(secret);
    Ok(Decrypted { json: to_json(&fields), secret_fields })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EncryptionKey;

    const PLAIN: &str = concat!(
        r#"{"version":2,"url":"https://a/","events":["*"],"description":"d","lanes":3,"headers":[["a","b"]],"#,
        r#""secrets":[{"text":"s","number":1,"until_ms":null}],"contact_key":5,"created_ms":6,"updated_ms":7}"#
    );

    fn ids() -> (WorkspaceId, EndpointId) {
        (WorkspaceId::trusted("w"), EndpointId::trusted("ep_a"))
    }

    #[test]
    fn stored_format_of_a_configuration() {
        let ((workspace, endpoint), encryption) = (ids(), Encryption::default());
        let config = decode(&encryption, &workspace, &endpoint, PLAIN.as_bytes()).expect("a configuration");
        assert_eq!(String::from_utf8_lossy(&encode(&encryption, &workspace, &endpoint, &config, &[])), PLAIN);
    }

    #[test]
    fn stored_format_of_an_encrypted_configuration() {
        let (start, end) = (
            r#"{"created_ms":6,"description":"d","encrypted":""#,
            r#"","events":["*"],"lanes":3,"updated_ms":7,"version":2}"#,
        );
        let encrypted = concat!(
            "AWVuYwFhAgICAgICAgICAgICAwMDAwMDAwMDAwMDd77QEUx+K9mBeQ7Gq8XyhNdCj0qZJQT8",
            "8/GkEt0hsvi4xtInsXE9jYva2Ph/kqjBq2wJ1kYXVpjWjliNPDdQTK59ai1xm8ZOHeW78R4P",
            "IEsAvTopBRGojk7trj9G59x+5/RSafLjQi3p+JYTQEsIZrA/1LAFaR7UvkdrFUK4"
        );
        let key = EncryptionKey::parse(&format!("a:{}", BASE64_STANDARD.encode([1; 32]))).expect("a key");
        let ((workspace, endpoint), encryption) = (ids(), Encryption::new(vec![key], false));
        let stored = [start, encrypted, end].concat();
        let config = decode(&encryption, &workspace, &endpoint, stored.as_bytes()).expect("a configuration");
        assert_eq!(String::from_utf8_lossy(&to_json(&*config)), PLAIN);
        let written = String::from_utf8(encode(&encryption, &workspace, &endpoint, &config, &[])).expect("text");
        assert!(written.starts_with(start) && written.ends_with(end), "{written}");
        assert_eq!(written.len(), stored.len());
    }
}
