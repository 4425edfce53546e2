//! Errors, as RFC 9457 `application/problem+json` with a stable code.

use std::time::Duration;

use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::messaging::rejects::ReplayError;
use recadero_core::store::StoreError;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::auth_rate_limiter;

mod code;
mod errors;

pub use code::Code;
pub use errors::Errors;
pub use recadero_texts::ProblemReason;

/// An error response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    code: Code,
    status: StatusCode,
    detail: String,
    field: Option<String>,
    /// How long the client should wait before it tries again, if that differs from the default of the status.
    retry_after: Option<Duration>,
    reason: Option<Box<ProblemReason>>,
    /// The body of a response that the detail is about. Only [`Problem::for_caller`] shows it.
    response: Option<Box<str>>,
    /// Further errors of the same request.
    others: Vec<Problem>,
}

impl Problem {
    /// An error. `detail` says what is wrong and what to do.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        let (status, detail) = (code.status(), detail.into());
        Self { code, status, detail, field: None, retry_after: None, reason: None, response: None, others: Vec::new() }
    }

    /// An error in one field. `sentence` says what is wrong with the field and what to do.
    pub fn with_field(code: Code, field: &str, sentence: impl std::fmt::Display) -> Self {
        Self { field: Some(field.to_owned()), ..Self::new(code, format!("{field}: {sentence}")) }
    }

    /// Uses another status of the code, if HTTP has a more precise one.
    #[must_use]
    pub fn with_status(self, status: StatusCode) -> Self {
        debug_assert!(self.code.statuses().contains(&status), "{:?} does not have the status {status}", self.code);
        Self { status, ..self }
    }

    /// Says how long the client should wait before it tries again.
    #[must_use]
    pub fn retry_after(self, wait: Duration) -> Self {
        Self { retry_after: Some(wait), ..self }
    }

    /// Adds the reason, which the console translates.
    #[must_use]
    pub fn with_reason(self, reason: ProblemReason) -> Self {
        Self { reason: Some(Box::new(reason)), ..self }
    }

    /// Adds the errors of another problem with the same request.
    #[must_use]
    pub fn and(mut self, mut other: Self) -> Self {
        let others = std::mem::take(&mut other.others);
        self.others.push(other);
        self.others.extend(others);
        self
    }

    /// This error and all others of the request.
    pub fn all(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.others)
    }

    /// The error in a field.
    pub fn in_field(&self, field: &str) -> Option<&Self> {
        self.all().find(|problem| problem.field() == Some(field))
    }

    /// The HTTP status.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// The error code.
    pub fn code(&self) -> Code {
        self.code
    }

    /// The field that the error is about, if there is one.
    pub fn field(&self) -> Option<&str> {
        self.field.as_deref()
    }

    /// The reason, if it has one that the console translates.
    pub fn reason(&self) -> Option<&ProblemReason> {
        self.reason.as_deref()
    }

    /// This error and all others, for a response that is not an error itself.
    pub(crate) fn to_list(&self) -> Vec<FieldError> {
        self.all().map(|it| FieldError { code: it.code, detail: it.detail.clone(), field: it.field.clone() }).collect()
    }

    /// The English sentence, without the name of the field that it is about.
    pub fn sentence(&self) -> &str {
        let field = self.field.as_deref();
        field.and_then(|field| self.detail.strip_prefix(field)?.strip_prefix(": ")).unwrap_or(&self.detail)
    }

    /// Adds the body of the response that the detail is about.
    pub(crate) fn with_response(self, body: String) -> Self {
        Self { response: (!body.is_empty()).then(|| body.into()), ..self }
    }

    /// Quotes that body in the detail, if the caller may read responses.
    pub(crate) fn for_caller(mut self, caller: &crate::Caller) -> Self {
        match self.response.take() {
            Some(body) if caller.may_read_payloads() => self.followed_by(&format!(" with the body {body:?}")),
            _ => self,
        }
    }

    /// Adds a text to the end of the detail.
    pub(crate) fn followed_by(mut self, text: &str) -> Self {
        self.detail += text;
        self
    }

    /// The endpoint has no event with this id, or keeps nothing about it any more.
    pub fn no_event() -> Self {
        Self::new(Code::NotFound, "this endpoint has no event with this id, or no longer has a record of it")
            .with_reason(ProblemReason::EventNotFound)
    }

    /// The endpoint's backlog continues in the archive, which cannot take a resent copy.
    pub fn resend_must_wait() -> Self {
        let detail = "a part of this endpoint's backlog waits in the archive; resend when it has caught up, or start a replay, \
                      which waits for that";
        Self::new(Code::Conflict, detail).with_reason(ProblemReason::ResendMustWait)
    }

    /// The workspace has no endpoint with this id.
    pub fn no_endpoint() -> Self {
        Self::new(Code::NotFound, "there is no such endpoint in this workspace")
            .with_reason(ProblemReason::EndpointNotFound)
    }
}

impl From<StoreError> for Problem {
    /// The cause is only logged. It may name servers, and the client can do nothing about it but try again.
    fn from(error: StoreError) -> Self {
        tracing::warn!(%error, "store operation failed");
        let detail = match error {
            StoreError::Unavailable(_) => "the store is unavailable; try again",
            StoreError::Full(_) => "the store is full; try again later",
            StoreError::NotDurable(_) => "the store cannot guarantee that data is kept; try again later",
            StoreError::Refused(_) => "the store rejected it; try again later",
        };
        Self::new(Code::StoreUnavailable, detail).with_reason(ProblemReason::StoreUnavailable)
    }
}

impl From<recadero_history::Error> for Problem {
    fn from(error: recadero_history::Error) -> Self {
        let timed_out = Self::new(Code::TimedOut, error.to_string());
        match error {
            recadero_history::Error::Store(error) => error.into(),
            recadero_history::Error::Backlog { searched, total } => {
                timed_out.with_reason(ProblemReason::SearchUnfinished { searched, total })
            }
            recadero_history::Error::Endpoints { .. } => timed_out,
        }
    }
}

impl From<BrokerError> for Problem {
    /// The cause is only logged, as for the store.
    fn from(error: BrokerError) -> Self {
        tracing::warn!(%error, "broker operation failed");
        let detail = match error {
            BrokerError::Unavailable(_) => "RabbitMQ is unavailable or did not confirm in time; try again",
            BrokerError::Refused(_) | BrokerError::Unroutable(_) => "RabbitMQ rejected it; try again later",
        };
        Self::new(Code::BrokerUnavailable, detail).with_reason(ProblemReason::BrokerUnavailable)
    }
}

impl From<ReplayError> for Problem {
    fn from(error: ReplayError) -> Self {
        match error {
            ReplayError::Broker(error) => error.into(),
            ReplayError::Unchecked(cause) => StoreError::Unavailable(cause).into(),
        }
    }
}

/// Details of an error (RFC 9457).
#[derive(Serialize, ToSchema)]
#[schema(as = Problem)]
pub struct Body<'a> {
    /// Always `about:blank`. Use `code` to distinguish errors.
    r#type: &'a str,
    /// The name of the HTTP status.
    title: &'a str,
    /// The HTTP status code.
    status: u16,
    /// The error code. It is stable, so programs can rely on it.
    code: Code,
    /// What is wrong and what to do, in one sentence.
    detail: &'a str,
    /// The field of the body, the parameter or the header that is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<&'a str>,
    /// All errors, if there are several. The fields above are those of the first one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    errors: Vec<FieldError>,
}

/// One of several errors.
#[derive(Serialize, ToSchema)]
pub(crate) struct FieldError {
    /// The error code.
    code: Code,
    /// What is wrong and what to do, in one sentence.
    detail: String,
    /// The field of the body that is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = self.status;
        let errors = if self.others.is_empty() { Vec::new() } else { self.to_list() };
        let body = Body {
            r#type: "about:blank",
            title: status.canonical_reason().unwrap_or_default(),
            status: status.as_u16(),
            code: self.code,
            detail: &self.detail,
            field: self.field.as_deref(),
            errors,
        };
        let mut response = (status, axum::Json(body)).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        let default_wait = match status {
            StatusCode::SERVICE_UNAVAILABLE => Some(Duration::from_secs(1)),
            StatusCode::TOO_MANY_REQUESTS => Some(auth_rate_limiter::WINDOW),
            _ => None,
        };
        if let Some(wait) = self.retry_after.or(default_wait) {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(wait.as_secs()));
        }
        // The console shows the problem as a page.
        response.extensions_mut().insert(self);
        response
    }
}

/// The error for a path that has no route.
pub async fn no_such_route(uri: Uri) -> Problem {
    Problem::new(Code::NotFound, format!("there is no route {}; GET /openapi.json lists all routes", uri.path()))
        .with_reason(ProblemReason::PageNotFound)
}

/// The error for a method that a route does not support. The `Allow` header lists those that it does.
pub async fn no_such_method(method: Method) -> Problem {
    Problem::new(Code::MethodNotAllowed, format!("{method} is not allowed here; use a method from the Allow header"))
        .with_reason(ProblemReason::FormsOnly)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_error_is_a_503_without_the_cause() {
        let cause = || "connection to 10.1.2.3 refused".to_owned();
        for error in [StoreError::Unavailable(cause()), StoreError::Full(cause()), StoreError::Refused(cause())] {
            let problem = Problem::from(error);
            assert_eq!(problem.code.as_str(), "store_unavailable");
            assert!(!problem.detail.contains("10.1.2.3"), "{problem:?}");
            let response = problem.into_response();
            assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
            assert_eq!(response.headers()[header::RETRY_AFTER], "1");
        }
    }
}
