//! Signed texts: the base64 of a MAC and of the bytes that it covers.
//!
//! Each text is signed for one purpose, so a session is not accepted as a bearer token, nor a bearer token as a
//! session. Verifying a text returns the key that signed it. What is derived from the text is signed with the same key,
//! and so becomes invalid when the operator removes that key.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_core::security::sha256::HmacKey;

/// The longest text that is verified, in bytes.
const TEXT_BYTES_MAX: usize = 512;

/// The length of the MAC, in bytes.
const MAC_BYTES: usize = 32;

/// What a text is signed for. The MAC covers the purpose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Purpose(pub &'static [u8]);

/// Identifies a key in [`SigningKeys`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeyIndex(usize);

/// A list of keys. The first one signs new texts, and all of them verify.
#[derive(Clone)]
pub struct SigningKeys(Vec<HmacKey>);

/// The content of a text with a valid signature, and the key that signed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Verified {
    pub bytes: Vec<u8>,
    pub key: KeyIndex,
}

impl SigningKeys {
    pub fn new<K: AsRef<[u8]>>(keys: impl IntoIterator<Item = K>) -> Self {
        Self(keys.into_iter().map(|key| HmacKey::new(key.as_ref())).collect())
    }

    /// All keys, in their original order.
    pub fn indexes(&self) -> impl Iterator<Item = KeyIndex> {
        (0..self.0.len()).map(KeyIndex)
    }

    /// The key that signs new texts. `None` if there are no keys.
    pub fn first(&self) -> Option<KeyIndex> {
        self.indexes().next()
    }

    pub fn sign(&self, KeyIndex(key): KeyIndex, purpose: Purpose, bytes: &[u8]) -> String {
        let mac = self.0[key].sign(&[purpose.0, bytes]);
        URL_SAFE_NO_PAD.encode([&mac[..], bytes].concat())
    }

    /// Tries all keys. The duration does not depend on how much of the signature is right.
    pub fn verify(&self, purpose: Purpose, text: &str) -> Option<Verified> {
        if text.len() > TEXT_BYTES_MAX {
            return None;
        }
        let signed = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (mac, bytes) = signed.split_at_checked(MAC_BYTES)?;
        let mut verified_by = None;
        for (index, key) in self.0.iter().enumerate() {
            if key.verify(&[purpose.0, bytes], mac) {
                verified_by = Some(KeyIndex(index));
            }
        }
        Some(Verified { bytes: bytes.to_vec(), key: verified_by? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SESSION: Purpose = Purpose(b"session\0");
    const TOKEN: Purpose = Purpose(b"token\0");

    #[test]
    fn a_text_is_valid_for_its_purpose_only_and_while_its_key_exists() {
        let keys = SigningKeys::new(["new", "old"]);
        let old = SigningKeys::new(["old"]);
        let text = old.sign(old.first().unwrap(), SESSION, b"bytes");
        let verified = keys.verify(SESSION, &text).unwrap();
        assert_eq!(verified.bytes, b"bytes");
        assert_eq!(keys.sign(verified.key, SESSION, b"bytes"), text, "signed with the key that verified it");
        assert_eq!(keys.verify(TOKEN, &text), None);
        assert_eq!(SigningKeys::new(["new"]).verify(SESSION, &text), None);
        assert!(SigningKeys::new(Vec::<String>::new()).first().is_none());
    }
}
