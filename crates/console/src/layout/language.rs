//! The page's language: the browser's preference, or the one that was selected with the language button.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::post;
use recadero_api::{Problem, Service};

use super::page::Page;
use super::request_context::LANGUAGE;
use crate::access::form;
use crate::access::form::FormData;

/// How long the browser remembers the selected language.
pub const LIFETIME: Duration = Duration::from_secs(365 * 24 * 60 * 60);

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/language", post(select))
}

/// Stores the language and redirects to the page that the button was on.
async fn select(page: Page, headers: HeaderMap, body: Body) -> Result<Response, Problem> {
    form::require_same_origin(&headers)?;
    let form = FormData::read(body).await?;
    let language = if form.get("to") == "es" { "es" } else { "en" };
    let mut response = page.context.redirect_back(form.get("back"));
    page.context.set_cookie(&mut response, LANGUAGE, language, Some(LIFETIME));
    Ok(response)
}
