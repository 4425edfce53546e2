//! The credentials for an endpoint's receiver, in requests and responses.

use std::collections::BTreeMap;

use axum::http::header::AUTHORIZATION;
use recadero_core::credentials::receiver_auth::{
    CREDENTIAL_CHARS_MAX, ClientAuth, OAuth2Client, OWN_TOKEN_PARAMS, ReceiverAuth, TOKEN_PARAMS_MAX,
};
use recadero_core::parsing::input::typed;
use recadero_core::store::records::Config;
use recadero_core::webhook::custom_headers::HeaderProblem;
use recadero_core::webhook::guard::Guard;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::request::body::{not_null, patch_or_default};
use crate::request::fields;
use crate::{Code, Errors, Problem, ProblemReason};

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
        /// Further fields of the token request, if there are any.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        #[schema(schema_with = crate::document::schemas::shown_params, required = false)]
        params: BTreeMap<String, String>,
        /// `post` if the client's credentials are sent in the body. Left out for the default, `basic`.
        #[serde(skip_serializing_if = "ClientAuth::is_default")]
        #[schema(value_type = String, required = false)]
        client_auth: ClientAuth,
    },
}

impl From<ReceiverAuth> for AuthView {
    fn from(auth: ReceiverAuth) -> Self {
        match auth {
            ReceiverAuth::Basic { username, .. } => Self::Basic { username },
            ReceiverAuth::OAuth2(OAuth2Client { token_url, client_id, scope, params, client_auth, .. }) => {
                let scope = Some(scope).filter(|scope| !scope.is_empty());
                Self::OAuth2 { token_url, client_id, scope, params, client_auth }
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
        /// These two also keep their values if they are left out.
        #[serde(default, deserialize_with = "patch_or_default", skip_serializing_if = "Option::is_none")]
        params: Option<BTreeMap<String, String>>,
        #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
        client_auth: Option<Option<String>>,
    },
}

impl<'de> Deserialize<'de> for AuthChange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = Map::deserialize(deserializer)?;
        if let Some(Value::String(kind)) = fields.get_mut("type") {
            *kind = typed::clean(kind).to_ascii_lowercase();
        }
        Credentials::deserialize(Value::Object(fields)).map(Self).map_err(serde::de::Error::custom)
    }
}

impl AuthChange {
    /// Basic authentication. Without a password, the current one stays.
    pub fn basic(username: String, password: Option<String>) -> Self {
        Self(Credentials::Basic { username, password })
    }

    /// Access tokens of a token server. With an empty client secret, the current one stays.
    pub fn oauth2(client: OAuth2Client) -> Self {
        let OAuth2Client { token_url, client_id, client_secret, scope, params, client_auth } = client;
        let client_secret = Some(client_secret).filter(|secret| !secret.is_empty());
        let (params, client_auth) = (Some(params), Some(Some(client_auth.as_str().to_owned())));
        Self(Credentials::OAuth2 { token_url, client_id, client_secret, scope, params, client_auth })
    }

    /// Whether it has a password or a client secret, so that the current one does not stay.
    pub(crate) fn has_secret(&self) -> bool {
        match &self.0 {
            Credentials::Basic { password, .. } => password.is_some(),
            Credentials::OAuth2 { client_secret, .. } => client_secret.is_some(),
        }
    }

    /// The same with an empty client secret in place of none, so that it does not stand for the current one.
    #[must_use]
    pub fn with_every_secret(mut self) -> Self {
        if let Credentials::OAuth2 { client_secret, .. } = &mut self.0 {
            client_secret.get_or_insert_default();
        }
        self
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
                let username = errors.check(user_name(username));
                let password = errors.check(secret("auth.password", password, current));
                errors.finish().map(|()| ReceiverAuth::Basic { username, password })
            }
            Credentials::OAuth2 { token_url, client_id, client_secret, scope, params, client_auth } => {
                let token_url = errors.check(fields::url_in("auth.token_url", guard, &token_url));
                let current = match current {
                    Some(ReceiverAuth::OAuth2(client)) if client.token_url == token_url => Some(client),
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
                    client_id: errors.check(self::client_id(client_id)),
                    client_secret: errors.check(secret(
                        "auth.client_secret",
                        client_secret,
                        current.map(|it| &it.client_secret),
                    )),
                    scope: errors.check(fields::text("auth.scope", scope, CREDENTIAL_CHARS_MAX)),
                    params: errors
                        .check(token_params(params.or_else(|| Some(current?.params.clone())).unwrap_or_default())),
                    client_auth: match client_auth {
                        None => current.map(|client| client.client_auth).unwrap_or_default(),
                        Some(name) => errors.check(self::client_auth(name.as_deref().unwrap_or("basic"))),
                    },
                };
                errors.finish().map(|()| ReceiverAuth::OAuth2(client))
            }
        }
    }
}

/// Checks the id of a client. It is encoded when it is sent, so it may contain a colon.
fn client_id(id: String) -> Result<String, Problem> {
    let field = "auth.client_id";
    if id.is_empty() {
        let problem = Problem::with_field(Code::InvalidBody, field, "must not be empty");
        return Err(problem.with_reason(ProblemReason::MissingClientId));
    }
    fields::text(field, id, CREDENTIAL_CHARS_MAX)
}

fn client_auth(name: &str) -> Result<ClientAuth, Problem> {
    // OpenID Connect's names have this prefix.
    let name = typed::trim(name).trim_start_matches("client_secret_");
    let invalid = || Problem::with_field(Code::InvalidBody, "auth.client_auth", "must be basic or post");
    typed::choice(name, ClientAuth::ALL, |it| it.as_str()).ok_or_else(invalid)
}

/// Checks the further fields of a token request.
fn token_params(params: BTreeMap<String, String>) -> Result<BTreeMap<String, String>, Problem> {
    let field = "auth.params";
    let invalid = |sentence: String| {
        let reason = ProblemReason::InvalidTokenParameters { limit: TOKEN_PARAMS_MAX };
        Problem::with_field(Code::InvalidBody, field, sentence).with_reason(reason)
    };
    if params.len() > TOKEN_PARAMS_MAX {
        return Err(invalid(format!("has {} fields; the maximum is {TOKEN_PARAMS_MAX}", params.len())));
    }
    let check = |(name, value): (String, String)| match name.as_str() {
        "" => Err(invalid("a name is empty".to_owned())),
        own if OWN_TOKEN_PARAMS.contains(&own) => Err(invalid(format!("Recadero sets {own} itself; remove it here"))),
        _ => Ok((fields::text(field, name, CREDENTIAL_CHARS_MAX)?, fields::text(field, value, CREDENTIAL_CHARS_MAX)?)),
    };
    params.into_iter().map(check).collect()
}

fn user_name(name: String) -> Result<String, Problem> {
    let field = "auth.username";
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
