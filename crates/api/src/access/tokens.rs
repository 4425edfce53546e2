//! Workspace tokens. Each gives access to one workspace, expires, and can be limited to some scopes.
//!
//! A token contains what it grants, signed with one of `RECADERO_TOKEN_KEYS`. Nothing is stored for it, so every
//! replica accepts a new token at once. Tokens are revoked in two ways:
//!
//! - Removing a key revokes all tokens that it signed.
//! - Increasing the token generation of a workspace revokes the workspace's tokens (`token_generations`).
//!
//! Because a token needs no record, publishing works without Redis. A staff token does have a record, so that it can be
//! revoked individually.
//!
//! Rejected: JSON Web Tokens. They would let the bearer choose the verification, and only Recadero reads the fields.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::security::sensitive::Sensitive;

use crate::access::grant::Grant;
use crate::access::signing_keys::{KeyIndex, Purpose, SigningKeys};
use crate::access::token_generations::TokenGenerations;

/// The prefix of every workspace token, by which people and secret scanners recognise it.
pub const PREFIX: &str = "rwt_";

/// The purpose of a bearer token.
const BEARER: Purpose = Purpose(b"recadero workspace token, first form\0");

/// The purpose of a grant that the store keeps for a one-time code.
const CODE: Purpose = Purpose(b"recadero one-time code, first form\0");

/// A grant, and the key that signed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignedGrant {
    /// The access that it gives.
    pub grant: Grant,
    pub key: KeyIndex,
}

/// Signs and verifies workspace tokens. `Debug` shows no keys.
#[derive(Clone)]
pub struct WorkspaceTokens {
    /// The keys in `RECADERO_TOKEN_KEYS`.
    pub keys: SigningKeys,
    pub generations: Arc<TokenGenerations>,
}

impl WorkspaceTokens {
    /// Uses these keys. Without keys, there are no workspace tokens.
    pub fn new(keys: &[Sensitive]) -> Self {
        let keys = SigningKeys::new(keys.iter().map(|key| key.reveal().as_bytes()));
        Self { keys, generations: Arc::default() }
    }

    /// Creates the token for a grant. `None` if there are no keys.
    pub fn sign(&self, grant: &Grant) -> Option<Sensitive> {
        let text = self.keys.sign(self.keys.first()?, BEARER, &grant.to_bytes());
        Some(Sensitive::new(format!("{PREFIX}{text}")))
    }

    /// The grant of a token at a Unix time. `None` if the signature is invalid or the token has expired.
    pub fn verify(&self, token: &str, now: Duration) -> Option<Grant> {
        self.verify_signed(token, now).map(|signed| signed.grant)
    }

    /// Like [`verify`](Self::verify), with the key that signed the token.
    pub fn verify_signed(&self, token: &str, now: Duration) -> Option<SignedGrant> {
        self.verify_for(BEARER, token.strip_prefix(PREFIX)?, now)
    }

    /// Signs a grant for the store to keep with a one-time code. The result is not a token.
    pub fn sign_for_code(&self, grant: &Grant) -> Option<String> {
        Some(self.keys.sign(self.keys.first()?, CODE, &grant.to_bytes()))
    }

    /// The grant of a one-time code, from the text that the store kept with it.
    pub fn verify_for_code(&self, text: &str, now: Duration) -> Option<SignedGrant> {
        self.verify_for(CODE, text, now)
    }

    fn verify_for(&self, purpose: Purpose, text: &str, now: Duration) -> Option<SignedGrant> {
        let verified = self.keys.verify(purpose, text)?;
        let grant = Grant::from_bytes(&verified.bytes)?;
        (now < Duration::from_secs(grant.until_s)).then_some(SignedGrant { grant, key: verified.key })
    }
}

impl fmt::Debug for WorkspaceTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WorkspaceTokens")
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use recadero_core::ids::WorkspaceId;

    use super::*;
    use crate::access::grant::TOKEN_NAME_CHARS_MAX;
    use crate::access::scopes::Scopes;

    const KEY: &str = "a-key-of-at-least-32-characters-1";
    const OTHER_KEY: &str = "a-key-of-at-least-32-characters-2";

    fn tokens(keys: &[&str]) -> WorkspaceTokens {
        WorkspaceTokens::new(&keys.iter().map(|key| Sensitive::new(*key)).collect::<Vec<_>>())
    }

    fn grant(workspace: &str, read_only: bool) -> Grant {
        let scopes = if read_only { Scopes::READ_ONLY } else { Scopes::ALL };
        let workspace = WorkspaceId::trusted(workspace);
        Grant { workspace, scopes, name: String::new(), until_s: 1_000, generation: 0 }
    }

    const NOW: Duration = Duration::from_secs(999);

    #[test]
    fn a_token_gives_its_grant_until_it_expires() {
        let longest = "w".repeat(128);
        let revoked = |grant| Grant { generation: u64::MAX, ..grant };
        let named = |name: String, scopes| Grant { name, scopes, ..grant("acme", false) };
        for grant in [
            grant("acme", false),
            grant("a", true),
            grant(&longest, true),
            revoked(grant(&longest, true)),
            named("CRM".to_owned(), Scopes::ALL),
            named(String::new(), Scopes::EVENTS_PUBLISH),
            revoked(named("😀".repeat(TOKEN_NAME_CHARS_MAX), Scopes::ENDPOINTS_WRITE)),
        ] {
            let token = tokens(&[KEY]).sign(&grant).unwrap();
            assert_eq!(tokens(&[KEY]).verify(token.reveal(), NOW), Some(grant.clone()));
            assert_eq!(tokens(&[KEY]).verify(token.reveal(), Duration::from_secs(1_000)), None, "expired");
            let stored = tokens(&[KEY]).sign_for_code(&grant).unwrap();
            assert_eq!(tokens(&[KEY]).verify_for_code(&stored, NOW).map(|signed| signed.grant), Some(grant));
            assert_eq!(tokens(&[KEY]).verify(&format!("{PREFIX}{stored}"), NOW), None, "not a token");
        }
    }

    #[test]
    fn the_first_key_signs_all_keys_verify_and_removing_one_revokes_its_tokens() {
        let token = tokens(&[KEY]).sign(&grant("acme", false)).unwrap();
        assert!(tokens(&[OTHER_KEY, KEY]).verify(token.reveal(), NOW).is_some(), "a new first key");
        assert_eq!(tokens(&[OTHER_KEY]).verify(token.reveal(), NOW), None);
        assert_eq!(tokens(&[]).verify(token.reveal(), NOW), None);
        assert!(tokens(&[]).sign(&grant("acme", false)).is_none());
    }

    #[test]
    fn a_token_with_any_byte_changed_is_invalid() {
        let token = tokens(&[KEY]).sign(&grant("acme", true)).unwrap();
        let bytes = URL_SAFE_NO_PAD.decode(token.reveal().strip_prefix(PREFIX).unwrap()).unwrap();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            let changed = format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(&changed));
            assert_eq!(tokens(&[KEY]).verify(&changed, NOW), None, "byte {at}");
        }
        let longer = URL_SAFE_NO_PAD.encode([&bytes[..], b"x"].concat());
        for invalid in ["", PREFIX, "rwt_AA", "rwt_!", &format!("{PREFIX}{longer}"), &token.reveal()[1..]] {
            assert_eq!(tokens(&[KEY]).verify(invalid, NOW), None, "{invalid}");
        }
    }
}
