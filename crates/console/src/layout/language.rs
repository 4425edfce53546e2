//! The page's language: the browser's preference, or the one that was selected with the language button.
//!
//! On a page with a long form, the button sends that form, with the language in its query as a link has it. The form returns
//! translated, with its input.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::post;
use recadero_api::{Problem, Service, audit};

use super::page::Page;
use super::request_context::LANGUAGE;
use crate::access::form;
use crate::access::form::FormData;

/// How long the browser remembers the selected language.
pub const LIFETIME: Duration = Duration::from_secs(365 * 24 * 60 * 60);

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/language", post(select))
}

/// Whether the language button has sent this form. The handler must then only show it again.
pub fn is_requested_by_form(page: &Page) -> bool {
    let is_requested = page.context.requested_language.is_some();
    if is_requested {
        audit::describe_void();
    }
    is_requested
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
