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

use super::form::{CSRF, FormData, Submission, require_same_origin, wrong_session};
use super::platform_sign_in;
use crate::layout::request_context::RequestContext;
use crate::layout::{error_page, problem};
use crate::page_not_found;

/// The forms that reach their handler even if a page of another session has sent them. Each handler takes a [`Submission`].
/// The origin, the scopes and the workspace are checked as for any form.
const FORMS_THAT_KEEP_INPUT: [&str; 9] = [
    // These return with their input.
    "/console/workspaces/{workspace}/endpoints/new",
    "/console/workspaces/{workspace}/endpoints/{endpoint}/edit",
    "/console/workspaces/{workspace}/endpoints/{endpoint}/test",
    "/console/workspaces/{workspace}/notices/{channel}",
    // These only read, so they work as usual.
    "/console/workspaces/{workspace}/endpoints/check",
    "/console/workspaces/{workspace}/endpoints/preview",
    "/console/workspaces/{workspace}/endpoints/match",
    "/console/workspaces/{workspace}/endpoints/warnings",
    "/console/workspaces/{workspace}/endpoints/{endpoint}/signatures",
];

/// Admits requests that have a session with the necessary access. Only a form of that session can change something.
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
    let Some(session) = &context.session else {
        let has_input =
            !request.method().is_safe() && !context.is_htmx && FORMS_THAT_KEEP_INPUT.contains(&path.as_str());
        return if has_input { ask_to_send_again(context) } else { redirect_to_sign_in(&context) };
    };
    let Some(operation) = Operation::find(request.method(), path.as_str()) else {
        return page_not_found().into_response();
    };
    if !request.method().is_safe() {
        request = match read_form(&context, path.as_str(), request).await {
            Ok(request) => request,
            Err(problem) => return problem.into_response(),
        };
    }
    perform(&service, operation, Proof::Session(session), request, next).await.into_response()
}

async fn read_form(context: &RequestContext, route: &str, request: Request) -> Result<Request, Problem> {
    let session = context.session.as_ref().ok_or_else(not_signed_in)?;
    require_same_origin(request.headers())?;
    let (parts, body) = request.into_parts();
    let form = FormData::read(body).await?;
    let is_of_other_session = !session.verify_csrf_token(form.get(CSRF));
    if is_of_other_session && !FORMS_THAT_KEEP_INPUT.contains(&route) {
        return Err(wrong_session());
    }
    let mut request = Request::from_parts(parts, Body::empty());
    request.extensions_mut().insert(Submission { form, is_of_other_session });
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

/// After a redirect, the browser would forget the form's input. On this page, *Reload* sends it again.
fn ask_to_send_again(context: RequestContext) -> Response {
    let problem = problem::new(Code::Unauthorized, ProblemReason::FormWithoutSession);
    error_page::page(&context.repeating_on_reload(), &problem)
}

/// Redirects to the sign-in page, which leads back to the requested page. A background request gets 401 instead, so that its
/// page stays open with what the user has typed.
fn redirect_to_sign_in(context: &RequestContext) -> Response {
    if context.is_htmx {
        return not_signed_in().into_response();
    }
    let next: String = url::form_urlencoded::byte_serialize(context.path.as_bytes()).collect();
    context.redirect(&format!("/sign-in?next={next}"))
}
