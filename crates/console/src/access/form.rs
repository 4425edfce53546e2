//! Forms: their fields, and the checks that protect them against requests of other sites.
//!
//! A form can outlive its session, for example if the platform opens the console in a second tab. Such a form must not change
//! anything, but its input should not be lost. A handler that shows it again takes a [`Submission`].

use axum::body::{Body, to_bytes};
use axum::extract::FromRequestParts;
use axum::http::header::{self, HeaderMap};
use axum::http::request::Parts;
use recadero_api::request::body::FORM_BYTES_MAX;
use recadero_api::{Code, Problem, ProblemReason, audit};
use recadero_core::parsing::input::typed;
use url::Url;

use crate::layout::problem;

/// The field of every form that contains the session's CSRF token.
pub const CSRF: &str = "csrf";

/// A form's fields in their order. Empty unless the gate has read a form.
#[derive(Clone, Default)]
pub struct FormData(Vec<(String, String)>);

/// A form that the console's own origin has sent.
#[derive(Clone, Default)]
pub struct Submission {
    pub form: FormData,
    /// Whether it lacks this session's CSRF token. The handler must then change nothing and send nothing.
    pub is_of_other_session: bool,
}

impl FormData {
    /// Reads a body of `application/x-www-form-urlencoded`.
    pub async fn read(body: Body) -> Result<Self, Problem> {
        let too_large = || problem::new(Code::TooLarge, ProblemReason::FormTooLarge { bytes_max: FORM_BYTES_MAX });
        let bytes = to_bytes(body, FORM_BYTES_MAX).await.map_err(|_| too_large())?;
        Ok(Self(url::form_urlencoded::parse(&bytes).map(|(name, value)| (name.into(), value.into())).collect()))
    }

    /// Reads what [`Self::to_query`] has written.
    pub fn from_query(query: &str) -> Self {
        Self(url::form_urlencoded::parse(query.as_bytes()).into_owned().collect())
    }

    /// The fields as the query of a URL, without the CSRF token.
    pub fn to_query(&self) -> String {
        let fields = self.0.iter().filter(|(name, _)| name != CSRF);
        url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish()
    }

    /// The value of a field without white space and invisible characters around it, or an empty string.
    pub fn get(&self, name: &str) -> &str {
        typed::trim(self.secret(name))
    }

    /// The value of a field that may begin or end with any character other than white space.
    pub fn secret(&self, name: &str) -> &str {
        self.exact(name).trim()
    }

    /// The value of a field as it was typed. A password can begin or end with a space.
    pub fn exact(&self, name: &str) -> &str {
        self.0.iter().find(|(field, _)| field == name).map_or("", |(_, value)| value)
    }

    /// All values of a field, such as the selected checkboxes.
    pub fn get_all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(field, _)| field == name).map(|(_, value)| value.as_str())
    }
}

impl<S: Send + Sync> FromRequestParts<S> for FormData {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Submission { form, is_of_other_session } = Submission::from_request_parts(parts, state).await?;
        if is_of_other_session { Err(wrong_session()) } else { Ok(form) }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Submission {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        let submission: Self = parts.extensions.get().cloned().unwrap_or_default();
        if submission.is_of_other_session {
            audit::describe_void();
        }
        Ok(submission)
    }
}

pub fn wrong_session() -> Problem {
    problem::new(Code::Forbidden, ProblemReason::FormOfOtherSession)
}

pub fn read_only() -> Problem {
    problem::new(Code::Forbidden, ProblemReason::ReadOnlyAccess)
}

/// Refuses forms that a page of another site sends. Browsers report that in `Sec-Fetch-Site`, older ones only in
/// `Origin`.
pub fn require_same_origin(headers: &HeaderMap) -> Result<(), Problem> {
    let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or("?"));
    let is_same_origin = match (text("sec-fetch-site"), text("origin")) {
        (Some(site), _) => matches!(site, "same-origin" | "none"),
        (None, Some(origin)) => authority(origin).is_some_and(|origin| Some(&*origin) == text(header::HOST.as_str())),
        // The client is not a browser, so no other site can have caused the request.
        (None, None) => true,
    };
    if is_same_origin { Ok(()) } else { Err(problem::new(Code::Forbidden, ProblemReason::FormOfOtherSite)) }
}

/// The host and port of an origin, in the form of the `Host` header.
fn authority(origin: &str) -> Option<String> {
    let url = Url::parse(origin).ok()?;
    let host = url.host_str()?;
    Some(url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}")))
}
