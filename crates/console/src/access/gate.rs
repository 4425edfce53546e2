//! Access to the pages: requires a session, and checks every form before a handler runs. What each page and form needs,
//! and what it leaves in the audit log, is in `api::operations`.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use recadero_api::access::auth::{Proof, perform};
use recadero_api::access::operations::Operation;
use recadero_api::{Code, Problem, ProblemReason, Service};

use super::form::{CSRF, FormData, require_same_origin, wrong_session};
use super::platform_sign_in;
use crate::layout::problem;
use crate::layout::request_context::RequestContext;
use crate::page_not_found;

/// Admits requests that have a session with the necessary access. A form must come from a page of that session.
pub async fn admit(
    State(service): State<Arc<Service>>,
    path: MatchedPath,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(context) = request.extensions().get::<RequestContext>().cloned() else {
        return not_signed_in().into_response();
    };
    if let Some(redirect) = redirect_to_platform(&context, &request) {
        return redirect;
    }
    let Some(session) = &context.session else { return redirect_to_sign_in(&context) };
    let Some(operation) = Operation::find(request.method(), path.as_str()) else {
        return page_not_found().into_response();
    };
    if !request.method().is_safe() {
        request = match read_form(&context, request).await {
            Ok(request) => request,
            Err(problem) => return problem.into_response(),
        };
    }
    perform(&service, operation, Proof::Session(session), request, next).await.into_response()
}

async fn read_form(context: &RequestContext, request: Request) -> Result<Request, Problem> {
    let session = context.session.as_ref().ok_or_else(not_signed_in)?;
    require_same_origin(request.headers())?;
    let (parts, body) = request.into_parts();
    let form = FormData::read(body).await?;
    if !session.verify_csrf_token(form.get(CSRF)) {
        return Err(wrong_session());
    }
    let mut request = Request::from_parts(parts, Body::empty());
    request.extensions_mut().insert(form);
    Ok(request)
}

fn not_signed_in() -> Problem {
    problem::new(Code::Unauthorized, ProblemReason::SignInRequired)
}

/// Redirects a link to the platform's sign-in, unless the browser has a session for the link's workspace.
fn redirect_to_platform(context: &RequestContext, request: &Request) -> Option<Response> {
    let page = platform_sign_in::page_of(context, &context.path)?;
    let has_access = context.session.as_ref().is_some_and(|session| session.caller.has_access_to(page.workspace()));
    if has_access || !platform_sign_in::is_link_from_outside(context, request) {
        return None;
    }
    Some(Redirect::to(platform_sign_in::url(context, &page)?.as_str()).into_response())
}

/// Redirects to the sign-in page, which leads back to the requested page.
fn redirect_to_sign_in(context: &RequestContext) -> Response {
    let next: String = url::form_urlencoded::byte_serialize(context.path.as_bytes()).collect();
    context.redirect(&format!("/sign-in?next={next}"))
}
