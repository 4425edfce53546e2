//! The fields for the credentials of an endpoint's receiver.
//!
//! The form has the fields of all types. The style sheet shows those of the selected one.

use std::collections::BTreeMap;

use askama::Template;
use askama::filters::{HtmlSafe, Safe};
use recadero_api::setup::receiver_auth::AuthChange;
use recadero_api::{Code, Problem, ProblemReason};
use recadero_core::credentials::receiver_auth::{ClientAuth, OAuth2Client, ReceiverAuth, TOKEN_PARAMS_MAX};
use recadero_core::parsing::input::typed::trim;

use crate::access::form::FormData;
use crate::layout::page::Page;
use crate::layout::problem::{self, explain};
use crate::texts::{Text, Texts};

/// The values of the fields as they were entered.
#[derive(Clone, Default)]
pub struct AuthValues {
    /// The type of the credentials, as in the API. Empty if there are none.
    kind: String,
    username: String,
    password: String,
    token_url: String,
    client_id: String,
    client_secret: String,
    scope: String,
    /// One per line: a name, an equals sign and a value.
    params: String,
    client_auth: ClientAuth,
}

impl AuthValues {
    pub fn from_form(form: &FormData) -> Self {
        let value = |name| form.get(name).to_owned();
        Self {
            kind: value("auth_type"),
            username: value("auth_username"),
            password: form.exact("auth_password").to_owned(),
            token_url: value("auth_token_url"),
            client_id: value("auth_client_id"),
            client_secret: form.exact("auth_client_secret").to_owned(),
            scope: value("auth_scope"),
            params: value("auth_params"),
            client_auth: if form.get("auth_client_auth") == "post" { ClientAuth::Post } else { ClientAuth::Basic },
        }
    }

    /// The values that a browser sends if nothing is changed.
    pub fn from_auth(auth: Option<&ReceiverAuth>) -> Self {
        let value = |text: &str| trim(text).to_owned();
        match auth.cloned() {
            None => Self::default(),
            Some(ReceiverAuth::Basic { username, .. }) => {
                Self { kind: "basic".to_owned(), username: value(&username), ..Self::default() }
            }
            Some(ReceiverAuth::OAuth2(OAuth2Client { token_url, client_id, scope, params, client_auth, .. })) => {
                let params =
                    params.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("\n");
                Self {
                    kind: "oauth2".to_owned(),
                    token_url,
                    client_id: value(&client_id),
                    scope: value(&scope),
                    params: value(&params),
                    client_auth,
                    ..Self::default()
                }
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.kind.is_empty()
    }

    /// Whether a password or a client secret was entered.
    pub fn has_secret(&self) -> bool {
        !self.password.is_empty() || !self.client_secret.is_empty()
    }

    /// The values of the selected type, without its secret.
    pub fn summary(&self) -> String {
        let values: Vec<&str> = match &*self.kind {
            "basic" => vec!["Basic", &self.username],
            "oauth2" => vec!["OAuth 2", &self.token_url, &self.client_id, &self.scope, self.client_auth.as_str()],
            _ => return String::new(),
        };
        let values = values.into_iter().chain(self.params.lines());
        values.filter(|value| !value.is_empty()).collect::<Vec<_>>().join(", ")
    }

    /// Empties the secrets. Returns the id and the label of the selected type's field, if it was filled in.
    pub fn withhold_secret(&mut self, texts: &Texts) -> Option<(&'static str, Text)> {
        let password = std::mem::take(&mut self.password);
        let client_secret = std::mem::take(&mut self.client_secret);
        match &*self.kind {
            "basic" if !password.is_empty() => Some(("auth_password", texts.auth.password)),
            "oauth2" if !client_secret.is_empty() => Some(("auth_client_secret", texts.auth.client_secret)),
            _ => None,
        }
    }

    /// Returns `None` if there are no credentials. An empty secret keeps the current one.
    pub fn to_change(&self) -> Result<Option<AuthChange>, Problem> {
        let password = Some(self.password.clone()).filter(|password| !password.is_empty());
        Ok(match &*self.kind {
            "basic" => Some(AuthChange::basic(self.username.clone(), password)),
            "oauth2" => Some(AuthChange::oauth2(OAuth2Client {
                token_url: self.token_url.clone(),
                client_id: self.client_id.clone(),
                client_secret: self.client_secret.clone(),
                scope: self.scope.clone(),
                params: self.parse_params()?,
                client_auth: self.client_auth,
            })),
            _ => None,
        })
    }

    fn parse_params(&self) -> Result<BTreeMap<String, String>, Problem> {
        let reason = ProblemReason::InvalidTokenParameters { limit: TOKEN_PARAMS_MAX };
        let invalid = || problem::with_field(Code::InvalidBody, "auth.params", reason.clone());
        let mut params = BTreeMap::new();
        for line in self.params.lines().map(trim).filter(|line| !line.is_empty()) {
            let (name, value) = line.split_once('=').ok_or_else(invalid)?;
            if params.insert(trim(name).to_owned(), trim(value).to_owned()).is_some() {
                return Err(invalid());
            }
        }
        Ok(params)
    }
}

/// A part of a form.
#[derive(Template)]
#[template(path = "console/setup/auth_fields.html")]
pub struct AuthFields {
    texts: &'static Texts,
    kind: String,
    inputs: [Input; 7],
    is_post: bool,
}

/// The template escapes its values.
impl HtmlSafe for AuthFields {}

struct Input {
    /// The type of credentials that has the field.
    of: &'static str,
    name: &'static str,
    kind: &'static str,
    label: Text,
    value: Safe<String>,
    error: Option<String>,
}

impl AuthFields {
    pub fn new(page: &Page, texts: &'static Texts, values: &AuthValues, problem: Option<&Problem>) -> Self {
        let input = |of, name: &'static str, kind, label, value: &str| {
            let error = problem.and_then(|problem| problem.in_field(&name.replacen('_', ".", 1)));
            let error = error.map(|error| explain(texts, error).text);
            Input { of, name, kind, label, value: page.form_value(value), error }
        };
        let inputs = [
            input("basic", "auth_username", "text", texts.auth.username, &values.username),
            input("basic", "auth_password", "password", texts.auth.password, &values.password),
            input("oauth2", "auth_token_url", "url", texts.auth.token_url, &values.token_url),
            input("oauth2", "auth_client_id", "text", texts.auth.client_id, &values.client_id),
            input("oauth2", "auth_client_secret", "password", texts.auth.client_secret, &values.client_secret),
            input("oauth2", "auth_scope", "text", texts.auth.scope, &values.scope),
            input("oauth2", "auth_params", "lines", texts.auth.params, &values.params),
        ];
        Self { texts, kind: values.kind.clone(), inputs, is_post: values.client_auth == ClientAuth::Post }
    }
}
