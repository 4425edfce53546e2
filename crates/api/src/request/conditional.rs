//! `ETag` and `If-Match` (RFC 9110): if two clients edit an endpoint at the same time, the second one gets an error
//! instead of overwriting the first one's change.
//!
//! The tag of an endpoint is the version of its configuration. Its backlog and last attempt do not change the tag: no
//! client can overwrite them. If the tag does not match, the response is 412, as in RFC 9110, with the code `conflict`.
//!
//! A proxy that compresses a response changes its tag: nginx makes it `W/"1"`, and Apache `"1-gzip"`. Such a tag still names
//! the version, so it matches, although RFC 9110 asks for a strong comparison.
//!
//! `If-None-Match: *` does the same for two clients that create a workspace.

use std::convert::Infallible;

use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::IntoParams;

use crate::{Code, Problem, ProblemReason};

/// The versions that the client expects. Without the header, every version matches.
#[derive(IntoParams)]
#[into_params(names("If-Match"), parameter_in = Header)]
pub struct IfMatch(
    /// The `ETag` that you expect. If the endpoint has a different one, nothing is changed.
    #[param(nullable = false)]
    Option<String>,
);

impl IfMatch {
    /// Matches every version.
    pub fn any() -> Self {
        Self(None)
    }

    /// Matches one version: the one that a page was rendered from.
    pub fn version(version: u64) -> Self {
        Self(Some(tag(version)))
    }

    /// Returns an error unless the version matches.
    pub fn check(&self, version: u64) -> Result<(), Problem> {
        let Some(known) = &self.0 else { return Ok(()) };
        let matches = known.split(',').map(str::trim).any(|known| known == "*" || version_of(known) == Some(version));
        if matches { Ok(()) } else { Err(self.stale()) }
    }

    /// Whether the client sent the header. If not, a change that conflicts with another one can be repeated on the new
    /// version.
    pub fn is_set(&self) -> bool {
        self.0.is_some()
    }

    /// The error for a change of a resource that has changed since the client read it.
    pub fn stale(&self) -> Problem {
        let detail = "the endpoint has changed since you read it; read it again and send its new ETag in If-Match";
        Problem::new(Code::Conflict, detail)
            .with_status(StatusCode::PRECONDITION_FAILED)
            .with_reason(ProblemReason::EndpointChanged)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for IfMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        let values: Vec<_> = parts.headers.get_all(header::IF_MATCH).iter().collect();
        let text = values.iter().map(|value| value.to_str().unwrap_or("?")).collect::<Vec<_>>().join(",");
        Ok(Self((!values.is_empty()).then_some(text)))
    }
}

/// Whether the client only wants to create a workspace. Other values than `*` match nothing, because it has no tag.
#[derive(IntoParams)]
#[into_params(names("If-None-Match"), parameter_in = Header)]
pub(crate) struct IfNoneMatch(
    /// With `*`, nothing is changed if the workspace already has settings.
    #[param(nullable = false)]
    Option<String>,
);

impl IfNoneMatch {
    pub fn is_any(&self) -> bool {
        self.0.as_deref() == Some("*")
    }
}

impl<S: Send + Sync> FromRequestParts<S> for IfNoneMatch {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Infallible> {
        let value = parts.headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
        Ok(Self(value.map(str::to_owned)))
    }
}

/// A response body with the `ETag` of its version.
pub struct Tagged<T> {
    pub version: u64,
    pub body: T,
}

impl<T: Serialize> IntoResponse for Tagged<T> {
    fn into_response(self) -> Response {
        let tag = HeaderValue::from_str(&tag(self.version)).expect("digits and quotes");
        ([(HeaderName::from_static("etag"), tag)], Json(self.body)).into_response()
    }
}

/// The version in a tag, which a proxy may have changed.
fn version_of(tag: &str) -> Option<u64> {
    let quoted = tag.strip_prefix("W/").unwrap_or(tag);
    let text = quoted.strip_prefix('"')?.strip_suffix('"')?;
    let version = text.split_once('-').map_or(text, |(version, _encoding)| version);
    version.parse().ok()
}

fn tag(version: u64) -> String {
    format!("\"{version}\"")
}
