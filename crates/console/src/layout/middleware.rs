//! The middleware around every page: provides the request's context, turns problems into pages, and sets the security
//! headers.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::header::{self, HeaderName, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use recadero_api::serve::admit::SessionCaller;
use recadero_api::{ConsoleOptions, Problem, Service};

use super::request_context::{LANGUAGE, RequestContext, SESSION};
use super::{error_page, flash, language, look};
use crate::CONSOLE_PATH;

/// Allows only the console's own files: no inline scripts or styles, and no forms to other sites. The logo and the sites
/// that may embed the console are the operator's choice.
fn content_security_policy(options: &ConsoleOptions) -> String {
    let logo = options.logo_url.as_ref().map(|url| format!(" {}", url.origin().ascii_serialization()));
    let ancestors = match options.embed_origins.as_slice() {
        [] => "'none'".to_owned(),
        origins => origins.join(" "),
    };
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'{}; connect-src 'self'; form-action \
         'self'; base-uri 'none'; frame-ancestors {ancestors}",
        logo.unwrap_or_default()
    )
}

/// Wraps the requests for pages. All other requests pass unchanged.
pub async fn receive(State(service): State<Arc<Service>>, mut request: Request, next: Next) -> Response {
    if !is_page(request.uri().path()) {
        return next.run(request).await;
    }
    let mut context = RequestContext::of(&service, &request);
    let mut response = match context.find_session(&service, request.headers()).await {
        Ok(()) => {
            if let Some(session) = &context.session {
                request.extensions_mut().insert(SessionCaller(session.caller.clone()));
            }
            request.extensions_mut().insert(context.clone());
            next.run(request).await
        }
        // Whether there is a session is unknown, so this is not the same as being signed out.
        Err(problem) => problem.into_response(),
    };
    if let Some(problem) = response.extensions_mut().remove::<Problem>() {
        response = error_page::page(&context, &problem);
    }
    if let Some(session) = context.demo_session.as_ref().filter(|_| !context.sets_cookie(&response, SESSION)) {
        context.set_cookie(&mut response, SESSION, &session.cookie, Some(session.lifetime));
    }
    if let Some(language) = context.requested_language {
        context.set_cookie(&mut response, LANGUAGE, language, Some(language::LIFETIME));
    }
    if context.is_look_new {
        let look = context.look.to_cookie();
        let lifetime = if look.is_empty() { Duration::ZERO } else { language::LIFETIME };
        context.set_cookie(&mut response, look::COOKIE, &look, Some(lifetime));
    }
    // A whole page has shown the message; a fragment has not.
    if context.flash.is_some() && !context.is_htmx && !context.sets_cookie(&response, flash::COOKIE) {
        context.set_cookie(&mut response, flash::COOKIE, "", Some(Duration::ZERO));
    }
    let headers = response.headers_mut();
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    // The origins are parsed URLs, so the policy is always valid in a header.
    let policy = HeaderValue::try_from(content_security_policy(&service.console));
    headers.insert(header::CONTENT_SECURITY_POLICY, policy.unwrap_or(HeaderValue::from_static("default-src 'none'")));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // With `no-referrer`, the browser would send forms with the origin "null".
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    let name = HeaderName::from_static("cross-origin-opener-policy");
    headers.insert(name, HeaderValue::from_static("same-origin"));
    response
}

/// Whether a path is a page of the console, and not one of its files.
fn is_page(path: &str) -> bool {
    let below = path.strip_prefix(CONSOLE_PATH);
    below.is_some_and(|path| path.is_empty() || path.starts_with('/') && !path.starts_with("/assets/"))
}
