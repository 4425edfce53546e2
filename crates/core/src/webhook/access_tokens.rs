//! The access tokens that an endpoint's receiver requires (OAuth 2, client credentials; RFC 6749, section 4.4).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue};
use tokio::sync::Mutex;
use url::form_urlencoded::{Serializer, byte_serialize};
use url::{ParseError, Url};

use super::authorization;
use crate::attempts::attempt::Shortage;
use crate::attempts::egress::Reach;
use crate::attempts::remark::Remark;
pub use crate::attempts::remark::TOKEN_SERVER;
use crate::credentials::receiver_auth::{ClientAuth, OAuth2Client};

/// Where the tokens of an endpoint come from, and the last one. [`Sender`](super::Sender) fetches them.
///
/// The lock is held during a fetch, so attempts that need a token at the same time share one.
pub struct AccessTokens {
    /// The URL of the token server.
    pub url: Arc<Url>,
    /// The headers of a token request.
    pub headers: HeaderMap,
    /// The body of a token request.
    pub body: Bytes,
    /// The result of the last fetch.
    pub last: Mutex<Option<FetchedToken>>,
    /// Why the last fetch has failed, as a type. It is only used while `last` is locked.
    pub last_cause: Mutex<Option<Remark>>,
    /// How far the connection of the last fetch got.
    pub last_reach: Mutex<Reach>,
    /// Not part of `last`, because it is read during a fetch.
    shortage: parking_lot::Mutex<Option<Shortage>>,
}

/// The result of a fetch.
#[derive(Clone)]
pub struct FetchedToken {
    /// When the fetch ended, in monotonic time.
    pub at: Duration,
    /// The token, or why there is none.
    pub token: Result<AccessToken, String>,
}

/// An access token.
#[derive(Clone)]
pub struct AccessToken {
    /// The value of `Authorization`.
    pub authorization: HeaderValue,
    /// When to fetch a new token, in monotonic time.
    pub renew_at: Duration,
}

impl AccessTokens {
    /// Prepares the token requests of a client.
    ///
    /// # Errors
    ///
    /// If the URL is invalid.
    pub fn new(client: &OAuth2Client) -> Result<Self, ParseError> {
        let mut headers = HeaderMap::from_iter([
            (CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded")),
            (ACCEPT, HeaderValue::from_static("application/json")),
        ]);
        let mut body = Serializer::new(String::new());
        body.append_pair("grant_type", "client_credentials");
        if !client.scope.is_empty() {
            body.append_pair("scope", &client.scope);
        }
        body.extend_pairs(&client.params);
        match client.client_auth {
            ClientAuth::Basic => {
                let encode = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
                let credentials = authorization::basic(&encode(&client.client_id), &encode(&client.client_secret));
                headers.insert(AUTHORIZATION, credentials);
            }
            ClientAuth::Post => {
                body.append_pair("client_id", &client.client_id).append_pair("client_secret", &client.client_secret);
            }
        }
        Ok(Self {
            url: Arc::new(Url::parse(&client.token_url)?),
            headers,
            body: body.finish().into(),
            last: Mutex::new(None),
            last_cause: Mutex::new(None),
            last_reach: Mutex::default(),
            shortage: parking_lot::Mutex::default(),
        })
    }

    /// The resource of this process that the current or last fetch had to wait for.
    pub fn shortage(&self) -> Option<Shortage> {
        *self.shortage.lock()
    }

    /// Records what the current fetch has to wait for. `None` when a fetch begins.
    pub fn set_shortage(&self, shortage: Option<Shortage>) {
        *self.shortage.lock() = shortage;
    }
}

impl fmt::Debug for AccessTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AccessTokens")
    }
}
