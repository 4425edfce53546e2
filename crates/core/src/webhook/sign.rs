//! Signs webhook requests, which lets receivers verify that a request comes from Recadero.
//!
//! Each secret is used for two schemes:
//!
//! - `X-Webhook-Signature` signs the body. The key is the secret's text. Any language can verify it in two lines.
//! - Standard Webhooks (`webhook-signature`) signs the id, the time and the body. The key is the decoded secret.
//!   An imported secret that is not `whsec_` with base64 is the key as it is. Receivers can also refuse old and replayed requests, with existing libraries.
//!
//! A [`Secret`] holds an HMAC state for each key, so signing an event does not hash the key again. Create one per
//! endpoint and keep it, rather than one per event.

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD};
use base64::engine::{DecodePaddingMode, general_purpose};
use subtle::ConstantTimeEq as _;

use crate::security::sha256::{Digest, HmacKey};

mod custom;
mod diagnose;
mod ed25519;
mod verify;

pub use diagnose::{Context, Diagnosis, KeyPart, Mistake, TOLERANCE, Verdict, diagnose};
pub use ed25519::{InvalidPrivateKey, KeyPair, private_key};
pub use verify::{Received, VerificationError};

/// The number of random bytes in a new secret. Standard Webhooks requires 24 to 64.
pub const SECRET_BYTES: usize = 24;

/// The longest secret, in characters.
pub const SECRET_TEXT_MAX: usize = 1024;

/// The prefix of a Standard Webhooks secret.
pub const PREFIX: &str = "whsec_";

/// Base64 with optional padding. People paste secrets, and some tools drop the `=` at the end.
const LENIENT: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Decodes like Node's `Buffer.from(text, "base64")`, which ignores incomplete bytes at the end.
const IGNORING_THE_END: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// A secret shared with a receiver. Only [`Secret::expose`] shows it; `Debug` does not.
#[derive(Clone)]
pub struct Secret {
    text: Arc<str>,
    /// The key of `X-Webhook-Signature`.
    body_key: HmacKey,
    /// The key of `webhook-signature`.
    standard_key: HmacKey,
}

/// Why a text is not a valid secret. The message never contains the text.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SecretProblem {
    /// The text is empty or too long.
    #[error("a secret must have 1 to {SECRET_TEXT_MAX} characters")]
    Length,
    /// The text after `whsec_` is not valid base64.
    #[error("the part of a secret after `whsec_` must be base64")]
    NotBase64,
}

/// An HMAC-SHA256 in base64.
#[derive(Clone, Copy)]
pub struct Signature([u8; SIGNATURE_BYTES]);

/// The length of 32 bytes in base64.
pub const SIGNATURE_BYTES: usize = 44;

impl Secret {
    /// Creates a secret from random bytes: `whsec_` followed by their base64.
    pub fn from_random(random: [u8; SECRET_BYTES]) -> Self {
        Self::with_key(format!("{PREFIX}{}", STANDARD.encode(random)).into(), Some(&random))
    }

    /// The secret with exactly this text, which may be that of another sender.
    pub fn from_text(text: &str) -> Self {
        Self::with_key(text.into(), decoded(text).as_deref())
    }

    /// Whether a text is `whsec_` with base64, as Standard Webhooks specifies.
    pub fn is_standard(text: &str) -> bool {
        decoded(text).is_some()
    }

    /// Parses a secret that someone has copied. Unlike [`Secret::from_text`], it takes a damaged `whsec_…` for a mistake.
    ///
    /// # Errors
    ///
    /// If the text is empty or too long, or begins with `whsec_` without valid base64 after it.
    pub fn parse(text: &str) -> Result<Self, SecretProblem> {
        if text.is_empty() || text.chars().count() > SECRET_TEXT_MAX {
            return Err(SecretProblem::Length);
        }
        if text.starts_with(PREFIX) && !Self::is_standard(text) {
            return Err(SecretProblem::NotBase64);
        }
        Ok(Self::from_text(text))
    }

    /// The secret as text, for the store and for the API responses that show a new secret.
    pub fn expose(&self) -> &str {
        &self.text
    }

    /// The value of `X-Webhook-Signature`, which signs only the body.
    pub fn sign_body(&self, body: &[u8]) -> Signature {
        Signature::of(self.body_key.sign(&[body]))
    }

    /// A signature for `webhook-signature`, without the prefix `v1,`. It signs `id.timestamp.body`, with the timestamp
    /// in Unix seconds. Every secret makes one.
    pub fn sign_standard(&self, id: &str, timestamp: &str, body: &[u8]) -> Option<Signature> {
        let mac = self.standard_key.sign(&[id.as_bytes(), b".", timestamp.as_bytes(), b".", body]);
        Some(Signature::of(mac))
    }

    /// What a receiver with this secret answers to a challenge, in `webhook-challenge-response`.
    pub fn challenge_response(&self, challenge: &str) -> Option<String> {
        Some(format!("v1,{}", sign_challenge(&self.standard_key, challenge)))
    }

    fn with_key(text: Arc<str>, standard_key: Option<&[u8]>) -> Self {
        let body_key = HmacKey::new(text.as_bytes());
        let standard_key = standard_key.map_or_else(|| body_key.clone(), HmacKey::new);
        Self { text, body_key, standard_key }
    }
}

/// The key in a secret of Standard Webhooks. `None` for any other text.
fn decoded(text: &str) -> Option<Vec<u8>> {
    LENIENT.decode(text.strip_prefix(PREFIX)?).ok().filter(|key| !key.is_empty())
}

/// Signs a challenge as Standard Webhooks' endpoint verification does: with a key that signs nothing else.
fn sign_challenge(endpoint_key: &HmacKey, challenge: &str) -> String {
    STANDARD.encode(HmacKey::new(&endpoint_key.sign(&[b"wev-v1"])).sign(&[challenge.as_bytes()]))
}

impl PartialEq for Secret {
    fn eq(&self, other: &Self) -> bool {
        self.text.as_bytes().ct_eq(other.text.as_bytes()).into()
    }
}

impl Eq for Secret {}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

impl Signature {
    /// The base64 text.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).expect("base64 is ASCII")
    }

    /// The base64 text, as bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Compares in constant time.
    fn matches(&self, other: &str) -> bool {
        self.0.ct_eq(other.as_bytes()).into()
    }

    fn of(mac: Digest) -> Self {
        let mut text = [0; SIGNATURE_BYTES];
        general_purpose::STANDARD.encode_slice(mac, &mut text).expect("32 bytes are 44 characters of base64");
        Self(text)
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STANDARD_SECRET: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";

    #[test]
    fn x_webhook_signature_matches_the_contracts_test_vector() {
        let secret = Secret::parse("secret").unwrap();
        let signature = secret.sign_body(br#"{"event":"message","data":"test"}"#);
        assert_eq!(signature.as_str(), "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI=");
    }

    #[test]
    fn webhook_signature_matches_the_test_vector_of_standard_webhooks() {
        let secret = Secret::parse(STANDARD_SECRET).unwrap();
        let body = br#"{"email":"test@example.com","username":"test_user"}"#;
        let signature = secret.sign_standard("msg_27UH4WbU6Z5A5EzD8u03UvzRbpk", "1649367553", body).unwrap();
        assert_eq!(signature.as_str(), "tZ1I4/hDygAJgO5TYxiSd6Sd0kDW6hPenDe+bTa3Kkw=");
    }

    #[test]
    fn the_key_of_x_webhook_signature_includes_the_prefix() {
        let secret = Secret::parse(STANDARD_SECRET).unwrap();
        let without_prefix = Secret::parse(&STANDARD_SECRET[PREFIX.len()..]).unwrap();
        assert_ne!(secret.sign_body(b"{}").as_str(), without_prefix.sign_body(b"{}").as_str());
        let expected = Signature::of(HmacKey::new(STANDARD_SECRET.as_bytes()).sign(&[b"{}"]));
        assert_eq!(secret.sign_body(b"{}").as_str(), expected.as_str());
    }

    #[test]
    fn a_new_secret_has_the_standard_form_and_can_be_parsed() {
        let secret = Secret::from_random([7; SECRET_BYTES]);
        assert_eq!(secret.expose(), "whsec_BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH");
        let parsed = Secret::parse(secret.expose()).unwrap();
        assert_eq!(parsed, secret);
        assert_eq!(
            parsed.sign_standard("a", "1", b"{}").unwrap().as_str(),
            secret.sign_standard("a", "1", b"{}").unwrap().as_str()
        );
    }

    #[test]
    fn a_secret_of_another_form_is_the_key_of_webhook_signature_as_it_is() {
        for text in ["secret", " ñ\n", "whsec_", "whsec_not base64", &STANDARD_SECRET[PREFIX.len()..]] {
            let secret = Secret::from_text(text);
            let expected = Signature::of(HmacKey::new(text.as_bytes()).sign(&[b"a.1.{}"]));
            assert_eq!(secret.sign_standard("a", "1", b"{}").unwrap().as_str(), expected.as_str(), "{text}");
            assert_eq!(secret.expose(), text);
        }
    }

    #[test]
    fn debug_hides_the_secret() {
        assert_eq!(format!("{:?}", Secret::parse("whsec_AAAA").unwrap()), "Secret(…)");
    }

    #[test]
    fn an_invalid_secret_is_refused() {
        assert_eq!(Secret::parse("").unwrap_err(), SecretProblem::Length);
        assert_eq!(Secret::parse(&"x".repeat(SECRET_TEXT_MAX + 1)).unwrap_err(), SecretProblem::Length);
        assert_eq!(Secret::parse("whsec_").unwrap_err(), SecretProblem::NotBase64);
        assert_eq!(Secret::parse("whsec_not base64").unwrap_err(), SecretProblem::NotBase64);
        assert!(Secret::parse("whsec_AQI").is_ok(), "the padding may be missing");
    }
}
