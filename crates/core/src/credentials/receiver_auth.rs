//! How Recadero authenticates itself to an endpoint's receiver, in addition to the signatures.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::names;

/// The longest user name, password, client id, client secret or scope, in characters.
pub const CREDENTIAL_CHARS_MAX: usize = 500;

/// The maximum number of further fields of a token request.
pub const TOKEN_PARAMS_MAX: usize = 10;

/// The fields of a token request that Recadero sets.
pub const OWN_TOKEN_PARAMS: [&str; 4] = ["grant_type", "scope", "client_id", "client_secret"];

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
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct OAuth2Client {
    /// The URL of the token server.
    pub token_url: String,
    pub client_id: String,
    pub client_secret: String,
    /// The requested scope, which may be empty.
    pub scope: String,
    /// Further fields of the token request, such as `audience`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "ClientAuth::is_default")]
    pub client_auth: ClientAuth,
}

names! {
    /// Where a client puts its credentials in a token request (RFC 6749, section 2.3.1).
    #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
    pub enum ClientAuth {
        /// In the header `Authorization`.
        #[default]
        Basic = "basic",
        /// In the body.
        Post = "post",
    }
    with serde, all;
}

impl ClientAuth {
    /// Whether it is `basic`.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl fmt::Debug for ReceiverAuth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Basic { .. } => "Basic(…)",
            Self::OAuth2(_) => "OAuth2(…)",
        })
    }
}
