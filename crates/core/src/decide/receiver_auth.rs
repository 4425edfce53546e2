//! How Recadero authenticates itself to an endpoint's receiver, in addition to the signatures (contract, section 3).

use std::fmt;

use serde::{Deserialize, Serialize};

/// The longest user name, password, client id, client secret or scope, in characters.
pub const CREDENTIAL_CHARS_MAX: usize = 500;

/// The credentials for a receiver. They are secrets, so `Debug` shows only their kind.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum ReceiverAuth {
    /// HTTP basic authentication (RFC 7617).
    Basic {
        /// The user name, without a colon.
        username: String,
        /// The password, which may be empty.
        password: String,
    },
    /// Access tokens of a token server (OAuth 2).
    OAuth2(OAuth2Client),
}

/// A client of a token server, which gets access tokens with its own credentials (RFC 6749, section 4.4).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub struct OAuth2Client {
    /// The URL of the token server.
    pub token_url: String,
    pub client_id: String,
    pub client_secret: String,
    /// The requested scope, which may be empty.
    pub scope: String,
}

impl fmt::Debug for ReceiverAuth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Basic { .. } => "Basic(…)",
            Self::OAuth2(_) => "OAuth2(…)",
        })
    }
}
