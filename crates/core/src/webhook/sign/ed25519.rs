//! Ed25519 signatures in `webhook-signature`. Receivers verify them with a public key, so nothing that they store can be
//! used to forge a request.
//!
//! There are two schemes, and a request has a signature for each:
//!
//! - `v1a` of the specification of Standard Webhooks 1.0 signs the same content as `v1`.
//! - `v2a` signs a hash, which also covers the endpoint's id. The project's libraries verify this scheme.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::signature::{Ed25519KeyPair, KeyPair as _};

use crate::ids::EndpointId;
use crate::security::sha256;

/// The number of random bytes of a private key.
pub const SEED_BYTES: usize = 32;

/// The prefix of a private key.
const PRIVATE_PREFIX: &str = "whsk_";

/// The prefix of a public key.
const PUBLIC_PREFIX: &str = "whpk_";

/// The key pair of an endpoint. `Debug` shows only the public key.
pub struct KeyPair {
    endpoint: EndpointId,
    pair: Ed25519KeyPair,
}

/// A text is not a private key. The message does not contain it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the private key is not `{PRIVATE_PREFIX}` with {SEED_BYTES} bytes in base64")]
pub struct InvalidPrivateKey;

/// Writes a new private key as text: `whsk_…`.
pub fn private_key(random: [u8; SEED_BYTES]) -> String {
    format!("{PRIVATE_PREFIX}{}", STANDARD.encode(random))
}

impl KeyPair {
    /// Derives the key pair of an endpoint from its private key.
    ///
    /// # Errors
    ///
    /// If the text is not a private key.
    pub fn parse(endpoint: EndpointId, private_key: &str) -> Result<Self, InvalidPrivateKey> {
        let seed = private_key.strip_prefix(PRIVATE_PREFIX).and_then(|text| STANDARD.decode(text).ok());
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed.ok_or(InvalidPrivateKey)?);
        Ok(Self { endpoint, pair: pair.map_err(|_| InvalidPrivateKey)? })
    }

    /// The public key as text: `whpk_…`.
    pub fn public_key(&self) -> String {
        format!("{PUBLIC_PREFIX}{}", STANDARD.encode(self.pair.public_key()))
    }

    /// The signatures for `webhook-signature`, separated by a space.
    pub fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        format!("{} {}", self.sign_v1a(id, timestamp, body), self.sign_v2a(id, timestamp, body))
    }

    /// What a receiver with the public key answers to a challenge, in `webhook-challenge-response`.
    pub fn challenge_response(&self, challenge: &str) -> String {
        let key = [self.pair.public_key().as_ref(), b".", self.endpoint.as_str().as_bytes()].concat();
        format!("v2a,{}", super::sign_challenge(&sha256::HmacKey::new(&key), challenge))
    }

    fn sign_v1a(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let content = [id.as_bytes(), b".", timestamp.as_bytes(), b".", body].concat();
        format!("v1a,{}", STANDARD.encode(self.pair.sign(&content)))
    }

    fn sign_v2a(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let content = sha256::digest(&[format!("{}.{id}.{timestamp}.", self.endpoint).as_bytes(), body]);
        format!("v2a,{}", STANDARD.encode(self.pair.sign(&content)))
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.public_key())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRIVATE_KEY: &str = "whsk_6Xb/dCcHpPea21PS1N9VY/NZW723CEc77N4rJCubMbc=";
    const PUBLIC_KEY: &str = "whpk_1SiA4o9hyqTCpIqC5V9HUakiiaeACeqfZTInDBbOir4=";
    const ID: &str = "msg_p5jXN8AQM9LWM0D4loKWxJek";
    const TIMESTAMP: &str = "1614265330";
    const BODY: &[u8] = br#"{"test": 2432232314}"#;

    fn key_pair() -> KeyPair {
        KeyPair::parse(EndpointId::trusted("ep_1"), PRIVATE_KEY).unwrap()
    }

    /// The vector is that of Svix, whose server introduced the scheme.
    #[test]
    fn v1a_matches_the_published_test_vector() {
        let expected = "v1a,hnO3f9T8Ytu9HwrXslvumlUpqtNVqkhqw/enGzPCXe5BdqzCInXqYXFymVJaA7AZdpXwVLPo3mNl8EM+m7TBAg==";
        assert_eq!(key_pair().sign_v1a(ID, TIMESTAMP, BODY), expected);
        assert_eq!(key_pair().public_key(), PUBLIC_KEY);
    }

    /// The signature was made with `WebhookAsymmetricSigner` of the Python package `standardwebhooks` 1.4.2.
    #[test]
    fn v2a_matches_the_library_of_standard_webhooks() {
        let expected = "v2a,u0yF0UE5pOuwH5Z6q0bm6yL+GvnHerxaJpe97/E1MgxLeYcOQ8PM+wEBaHII0wmXn+1fvkuyFShmrS5elC5tCg==";
        assert_eq!(key_pair().sign_v2a(ID, TIMESTAMP, BODY), expected);
    }

    #[test]
    fn a_private_key_is_parsed_strictly_and_not_shown() {
        assert_eq!(private_key([0; SEED_BYTES]), "whsk_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=");
        assert_eq!(format!("{:?}", key_pair()), PUBLIC_KEY);
        for invalid in ["", "whsk_", "whsk_AAAA", "whsk_?", PUBLIC_KEY, &PRIVATE_KEY[5..]] {
            assert_eq!(KeyPair::parse(EndpointId::trusted("ep_1"), invalid).unwrap_err(), InvalidPrivateKey);
        }
    }
}
