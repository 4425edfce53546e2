//! The way from a link to a session, through the platform's own sign-in (`RECADERO_CONSOLE_SIGN_IN_URL`).
//!
//! A link in an e-mail carries no secret, because e-mails are forwarded. The platform knows who the user is, and answers
//! with a `console_url` for the page that was asked for.

use axum::extract::Request;
use axum::http::header;
use recadero_api::console::console_page::ConsolePage;
use url::Url;

use crate::CONSOLE_PATH;
use crate::layout::request_context::RequestContext;

/// The page at which a sign-in arrives, for a path as browsers see it. `None` if it belongs to no workspace.
pub fn page_of(context: &RequestContext, path: &str) -> Option<ConsolePage> {
    ConsolePage::nearest(&format!("{CONSOLE_PATH}{}", path.strip_prefix(&*context.base)?))
}

/// The platform's sign-in for a page, if the operator has set one.
pub fn url(context: &RequestContext, page: &ConsolePage) -> Option<Url> {
    let mut url = context.options.sign_in_url.clone()?;
    url.query_pairs_mut().append_pair("workspace", page.workspace().as_str()).append_pair("page", &page.to_string());
    Some(url)
}

/// Whether the user has followed a link from outside, so that a redirect to another site works. The content security
/// policy stops one that follows a form of the console, and a sign-in usually refuses to appear in a frame.
pub fn is_link_from_outside(context: &RequestContext, request: &Request) -> bool {
    let referer = request.headers().get(header::REFERER).and_then(|value| Url::parse(value.to_str().ok()?).ok());
    let is_from_console = referer.is_some_and(|referer| referer.path().starts_with(&*context.base));
    request.method().is_safe() && !context.is_htmx && !context.is_embedded && !is_from_console
}
