//! The texts about what a receiver requires of requests.

use super::Text;

/// The credentials for the receiver.
pub struct Auth {
    pub title: Text,
    pub hint: Text,
    pub kind: Text,
    pub basic: Text,
    pub oauth2: Text,
    pub username: Text,
    pub password: Text,
    pub token_url: Text,
    pub client_id: Text,
    pub client_secret: Text,
    pub scope: Text,
    pub params: Text,
    pub client_auth: Text,
    pub in_header: Text,
    pub in_body: Text,
}

/// The client certificate for the receiver.
pub struct Certificate {
    pub title: Text,
    pub hint: Text,
    pub certificate: Text,
    pub private_key: Text,
    pub fingerprint: Text,
    /// Followed by a time.
    pub expires: Text,
    pub expired: Text,
    pub replace: Text,
}

/// The page with the signing secret, and Ed25519 signatures.
pub struct Signing {
    pub title: Text,
    pub ed25519: Text,
    pub ed25519_hint: Text,
    pub public_key: Text,
}
