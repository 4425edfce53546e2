//! The header `Prefer` (RFC 7240), with which a client asks for a response without a body.

use std::convert::Infallible;

use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::IntoParams;

/// The preferences of a client. Unknown ones are ignored.
#[derive(IntoParams)]
#[into_params(names("Prefer"), parameter_in = Header)]
pub struct Prefer(
    /// With `return=minimal`, the response is 204 and has no body.
    #[param(nullable = false)]
    Option<String>,
);

impl Prefer {
    /// Responds with `body`, or with 204 if the client does not want it.
    pub fn respond(&self, body: impl Serialize) -> Response {
        match self.is_minimal() {
            true => (StatusCode::NO_CONTENT, [("preference-applied", "return=minimal")]).into_response(),
            false => Json(body).into_response(),
        }
    }

    /// Only the first `return` counts, and its parameters do not.
    fn is_minimal(&self) -> bool {
        let preferences = self.0.iter().flat_map(|text| text.split(','));
        let mut pairs = preferences.filter_map(|preference| preference.split(';').next()?.split_once('='));
        let first = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("return"));
        first.is_some_and(|(_, value)| value.trim().trim_matches('"') == "minimal")
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Prefer {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Infallible> {
        let values: Vec<_> = parts.headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok()).collect();
        Ok(Self((!values.is_empty()).then(|| values.join(","))))
    }
}
