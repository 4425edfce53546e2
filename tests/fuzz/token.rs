//! Target `token`: workspace tokens. A token that verifies must be exactly the text that one of the keys produces for
//! its grant. So no forged token is valid, and no token has a second spelling.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use recadero_api::WorkspaceTokens;
use recadero_api::access::scopes::Scopes;
use recadero_core::security::sensitive::Sensitive;
use sha2::Sha256;

/// The corpus has tokens signed with each of these keys, and with one that is no longer configured.
const KEYS: [&str; 2] = ["the-first-key-of-the-fuzz-targets-01", "the-other-key-of-the-fuzz-targets-02"];
/// Some tokens of the corpus have expired by then.
const NOW: Duration = Duration::from_secs(2_000_000_000);

pub const VERDICTS: &[&str] = &["valid", "valid, read-only", "invalid"];

pub fn check(input: &[u8]) -> String {
    let Ok(text) = std::str::from_utf8(input) else { return "not UTF-8".to_owned() };
    let with_keys =
        |keys: &[&str]| WorkspaceTokens::new(&keys.iter().map(|key| Sensitive::new(*key)).collect::<Vec<_>>());
    let tokens = with_keys(&KEYS);
    let grant = tokens.verify(text, NOW);
    assert_eq!(grant.is_some(), is_signed(text) && !has_expired(text), "the second implementation differs");
    assert_eq!(with_keys(&[]).verify(text, NOW), None, "a token is valid without keys");
    let Some(grant) = grant else { return "invalid".to_owned() };
    let is_canonical = KEYS.iter().any(|key| with_keys(&[key]).sign(&grant).unwrap().reveal() == text);
    assert!(is_canonical, "a second spelling of the token for {grant:?}");
    assert!(NOW.as_secs() < grant.until_s);
    assert_eq!(tokens.verify(text, Duration::from_secs(grant.until_s)), None, "the token does not expire");
    let verdict = if grant.scopes == Scopes::READ_ONLY { "valid, read-only" } else { "valid" };
    verdict.to_owned()
}

/// The decoded token: 32 bytes of signature, one byte of flags, 8 bytes with the end, and the workspace.
fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text.strip_prefix("rwt_")?).ok().filter(|bytes| bytes.len() > 41)
}

fn is_signed(text: &str) -> bool {
    let Some(bytes) = decode(text) else { return false };
    let (signature, grant) = bytes.split_at(32);
    KEYS.iter().any(|key| {
        let mut mac = Hmac::<Sha256>::new_from_slice(key.as_bytes()).unwrap();
        mac.update(b"recadero workspace token, first form\0");
        mac.update(grant);
        mac.finalize().into_bytes()[..] == *signature
    })
}

fn has_expired(text: &str) -> bool {
    let Some(bytes) = decode(text) else { return true };
    u64::from_be_bytes(bytes[33..41].try_into().unwrap()) <= NOW.as_secs()
}
