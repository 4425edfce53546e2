//! The credentials for an endpoint's receiver, in requests and responses.

use axum::http::header::AUTHORIZATION;
use recadero_core::decide::receiver_auth::{CREDENTIAL_CHARS_MAX, OAuth2Client, ReceiverAuth};
use recadero_core::store::records::Config;
use recadero_core::webhook::custom_headers::HeaderProblem;
use recadero_core::webhook::guard::Guard;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use crate::body::{not_null, object};
use crate::{Code, Errors, Problem, ProblemReason, fields};

/// How Recadero authenticates itself to the receiver. Secrets are left out.
#[derive(Serialize, ToSchema)]
#[schema(as = ReceiverAuth)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum AuthView {
    /// HTTP basic authentication.
    Basic {
        /// The user name.
        username: String,
    },
    /// Access tokens of a token server (OAuth 2, client credentials).
    OAuth2 {
        /// The URL of the token server.
        token_url: String,
        /// The client's id.
        client_id: String,
        /// The requested scope, if there is one.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(nullable = false)]
        scope: Option<String>,
    },
}

impl From<ReceiverAuth> for AuthView {
    fn from(auth: ReceiverAuth) -> Self {
        match auth {
            ReceiverAuth::Basic { username, .. } => Self::Basic { username },
            ReceiverAuth::OAuth2(OAuth2Client { token_url, client_id, scope, .. }) => {
                Self::OAuth2 { token_url, client_id, scope: Some(scope).filter(|scope| !scope.is_empty()) }
            }
        }
    }
}

/// Credentials in a request. A secret that is left out keeps its value, because clients cannot read it to send it again.
#[derive(Clone, Serialize)]
#[serde(transparent)]
pub struct AuthChange(Credentials);

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase", deny_unknown_fields)]
enum Credentials {
    Basic {
        username: String,
        #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
        password: Option<String>,
    },
    OAuth2 {
        token_url: String,
        client_id: String,
        #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
        client_secret: Option<String>,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        scope: String,
    },
}

impl<'de> Deserialize<'de> for AuthChange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        object(deserializer).map(Self)
    }
}

impl AuthChange {
    /// Basic authentication. Without a password, the current one stays.
    pub fn basic(username: String, password: Option<String>) -> Self {
        Self(Credentials::Basic { username, password })
    }

    /// Access tokens of a token server. Without a client secret, the current one stays.
    pub fn oauth2(token_url: String, client_id: String, client_secret: Option<String>, scope: String) -> Self {
        Self(Credentials::OAuth2 { token_url, client_id, client_secret, scope })
    }

    /// Applies the change to the current credentials and checks the result.
    pub fn apply(self, guard: &Guard, current: Option<&ReceiverAuth>) -> Result<ReceiverAuth, Problem> {
        let mut errors = Errors::default();
        match self.0 {
            Credentials::Basic { username, password } => {
                let current = current.and_then(|auth| match auth {
                    ReceiverAuth::Basic { password, .. } => Some(password),
                    ReceiverAuth::OAuth2(_) => None,
                });
                let username = errors.check(name("auth.username", username));
                let password = errors.check(secret("auth.password", password, current));
                errors.finish().map(|()| ReceiverAuth::Basic { username, password })
            }
            Credentials::OAuth2 { token_url, client_id, client_secret, scope } => {
                let token_url = errors.check(fields::url_in("auth.token_url", guard, &token_url));
                let current = match current {
                    Some(ReceiverAuth::OAuth2(client)) if client.token_url == token_url => Some(&client.client_secret),
                    // Someone who can change the URL must not get the current secret sent there. An invalid URL is empty
                    // here, and has an error of its own.
                    Some(ReceiverAuth::OAuth2(_)) if client_secret.is_none() && !token_url.is_empty() => {
                        let detail = "must be sent again, because the current one is for another token_url";
                        return Err(Problem::with_field(Code::Conflict, "auth.client_secret", detail)
                            .with_reason(ProblemReason::ClientSecretNeeded));
                    }
                    _ => None,
                };
                let client = OAuth2Client {
                    token_url,
                    client_id: errors.check(name("auth.client_id", client_id)),
                    client_secret: errors.check(secret("auth.client_secret", client_secret, current)),
                    scope: errors.check(fields::text("auth.scope", scope, CREDENTIAL_CHARS_MAX)),
                };
                errors.finish().map(|()| ReceiverAuth::OAuth2(client))
            }
        }
    }
}

/// Checks a user name or the id of a client.
fn name(field: &str, name: String) -> Result<String, Problem> {
    let name = fields::text(field, name, CREDENTIAL_CHARS_MAX)?;
    if name.is_empty() || name.contains(':') {
        let problem = Problem::with_field(Code::InvalidBody, field, "must not be empty or contain a colon");
        return Err(problem.with_reason(ProblemReason::InvalidUsername));
    }
    Ok(name)
}

/// Checks a new secret, or returns the current one. A secret may be empty.
fn secret(field: &str, new: Option<String>, current: Option<&String>) -> Result<String, Problem> {
    match new {
        Some(secret) => fields::text(field, secret, CREDENTIAL_CHARS_MAX),
        None => Ok(current.cloned().unwrap_or_default()),
    }
}

/// Checks that an endpoint's credentials and its custom headers do not set the same header.
pub fn check_headers(config: &Config) -> Result<(), Problem> {
    if config.auth.is_none() || !config.headers.iter().any(|(name, _)| AUTHORIZATION == *name.as_str()) {
        return Ok(());
    }
    let detail = "`authorization` cannot be a custom header of an endpoint with `auth`; remove one of them";
    Err(Problem::with_field(Code::InvalidBody, "headers", detail)
        .with_reason(ProblemReason::InvalidHeader(HeaderProblem::SetByRecadero(AUTHORIZATION))))
}
