//! The fields for the credentials of an endpoint's receiver.
//!
//! The form has the fields of all types. The style sheet shows those of the selected one.

use askama::Template;
use askama::filters::{HtmlSafe, Safe};
use recadero_api::Problem;
use recadero_api::receiver_auth::AuthChange;
use recadero_core::decide::receiver_auth::{OAuth2Client, ReceiverAuth};

use crate::access::form::FormData;
use crate::frame::page::Page;
use crate::frame::problem::explain;
use crate::texts::{Text, Texts};

/// The values of the fields as they were entered.
#[derive(Default)]
pub struct AuthValues {
    /// The type of the credentials, as in the API. Empty if there are none.
    kind: String,
    username: String,
    password: String,
    token_url: String,
    client_id: String,
    client_secret: String,
    scope: String,
}

impl AuthValues {
    pub fn from_form(form: &FormData) -> Self {
        let value = |name| form.get(name).to_owned();
        Self {
            kind: value("auth_type"),
            username: value("auth_username"),
            password: value("auth_password"),
            token_url: value("auth_token_url"),
            client_id: value("auth_client_id"),
            client_secret: value("auth_client_secret"),
            scope: value("auth_scope"),
        }
    }

    pub fn from_auth(auth: Option<&ReceiverAuth>) -> Self {
        match auth.cloned() {
            None => Self::default(),
            Some(ReceiverAuth::Basic { username, .. }) => {
                Self { kind: "basic".to_owned(), username, ..Self::default() }
            }
            Some(ReceiverAuth::OAuth2(OAuth2Client { token_url, client_id, scope, .. })) => {
                Self { kind: "oauth2".to_owned(), token_url, client_id, scope, ..Self::default() }
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.kind.is_empty()
    }

    /// Returns `None` if there are no credentials. An empty secret keeps the current one.
    pub fn to_change(&self) -> Option<AuthChange> {
        let secret = |value: &String| (!value.is_empty()).then(|| value.clone());
        match &*self.kind {
            "basic" => Some(AuthChange::basic(self.username.clone(), secret(&self.password))),
            "oauth2" => {
                let (token_url, client_id) = (self.token_url.clone(), self.client_id.clone());
                Some(AuthChange::oauth2(token_url, client_id, secret(&self.client_secret), self.scope.clone()))
            }
            _ => None,
        }
    }
}

/// A part of a form.
#[derive(Template)]
#[template(path = "console/auth_fields.html")]
pub struct AuthFields {
    texts: &'static Texts,
    kind: String,
    inputs: [Input; 6],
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
        ];
        Self { texts, kind: values.kind.clone(), inputs }
    }
}
