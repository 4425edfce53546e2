//! A key of the key ring.

use std::fmt;

use base64::prelude::*;
use ring::aead::{AES_256_GCM, LessSafeKey, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Prk};

const KEY_BYTES: usize = 32;
const ID_CHARS_MAX: usize = 32;
/// The size of the text by which two keys with the same id are told apart, in bytes before it is encoded.
const FINGERPRINT_BYTES: usize = 8;

/// A key with its id.
#[derive(Clone)]
pub struct EncryptionKey {
    id: String,
    secret: Prk,
}

impl fmt::Debug for EncryptionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("EncryptionKey").field(&self.id).finish()
    }
}

impl EncryptionKey {
    /// Parses `<id>:<32 bytes in base64>`.
    ///
    /// # Errors
    /// Says what is wrong, without the key.
    pub fn parse(text: &str) -> Result<Self, String> {
        const FORMAT: &str = "an entry must be <id>:<32 bytes in base64> (openssl rand -base64 32)";
        let (id, key) = text.split_once(':').ok_or(FORMAT)?;
        let is_id = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        if !(1..=ID_CHARS_MAX).contains(&id.len()) || !id.bytes().all(is_id) {
            return Err(format!("the id of a key must be 1 to {ID_CHARS_MAX} characters of A-Z a-z 0-9 . _ -"));
        }
        let key = BASE64_STANDARD.decode(key).map_err(|_| format!("the key {id} is not base64; {FORMAT}"))?;
        if key.len() != KEY_BYTES {
            return Err(format!("the key {id} has {} bytes, not {KEY_BYTES}; {FORMAT}", key.len()));
        }
        Ok(Self { id: id.to_owned(), secret: Prk::new_less_safe(HKDF_SHA256, &key) })
    }

    /// The id, which is no secret.
    pub fn id(&self) -> &str {
        &self.id
    }

    pub(super) fn id_length(&self) -> u8 {
        u8::try_from(self.id.len()).expect("an id has at most 32 characters")
    }

    /// The key of one value.
    pub(super) fn value_key(&self, workspace: &str, salt: &[u8]) -> LessSafeKey {
        let info = [b"value ", salt, workspace.as_bytes()];
        let key = self.secret.expand(&info, &AES_256_GCM).expect("the length is that of the algorithm");
        LessSafeKey::new(UnboundKey::from(key))
    }

    /// A text that only this key has, and from which it cannot be found out.
    pub(super) fn fingerprint(&self) -> String {
        let mut fingerprint = [0; KEY_BYTES];
        let text = self.secret.expand(&[b"fingerprint"], HKDF_SHA256);
        text.and_then(|text| text.fill(&mut fingerprint)).expect("the length is that of the algorithm");
        BASE64_URL_SAFE_NO_PAD.encode(&fingerprint[..FINGERPRINT_BYTES])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_key_is_described_without_showing_it() {
        let key = BASE64_STANDARD.encode([7; 32]);
        let parsed = EncryptionKey::parse(&format!("2026-01:{key}")).expect("it is valid");
        assert_eq!((parsed.id(), format!("{parsed:?}").as_str()), ("2026-01", "EncryptionKey(\"2026-01\")"));
        let long_id = format!("{}:{key}", "a".repeat(33));
        let short_key = format!("a:{}", BASE64_STANDARD.encode([7; 31]));
        for text in [&*key, &format!(":{key}"), &format!("a b:{key}"), &long_id, &short_key, &format!("a:{key}!")] {
            let error = EncryptionKey::parse(text).expect_err(text);
            assert!(!error.contains(&key[..16]), "{error}");
        }
    }

    #[test]
    fn keys_with_the_same_id_have_different_fingerprints() {
        let fingerprint = |byte: u8| {
            let key = EncryptionKey::parse(&format!("a:{}", BASE64_STANDARD.encode([byte; 32])));
            key.expect("it is valid").fingerprint()
        };
        assert_eq!(fingerprint(1), fingerprint(1));
        assert_ne!(fingerprint(1), fingerprint(2));
    }
}
