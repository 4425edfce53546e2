//! Signing in with a token or with a one-time code (the API's `console_url`), and signing out.
//!
//! Neither stays in the browser's history: the token is posted, and the code is valid once and followed by a redirect.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Router, middleware};
use recadero_api::access::auth::client_address;
use recadero_api::access::scopes::Scopes;
use recadero_api::access::tokens::SignedGrant;
use recadero_api::console::console_session::{Credential, NewSession};
use recadero_api::request::page::Params;
use recadero_api::{Caller, Code, Problem, ProblemReason, Service};
use recadero_core::ids::WorkspaceId;
use url::Url;

use super::form::{self, FormData};
use super::platform_sign_in;
use crate::layout::flash::Flash;
use crate::layout::page::{Page, show, show_as};
use crate::layout::request_context::SESSION;
use crate::layout::{home, problem};
use crate::texts::{Text, Texts};

/// The question before a link replaces the session of another workspace.
#[derive(Template)]
#[template(path = "console/access/enter.html")]
struct SwitchWorkspace {
    page: Page,
    texts: &'static Texts,
    current: String,
    workspace: WorkspaceId,
    code: String,
}

#[derive(Template)]
#[template(path = "console/access/sign_in.html")]
struct SignIn {
    page: Page,
    texts: &'static Texts,
    /// The path to continue to.
    next: String,
    error: Option<Text>,
    /// Whether the error is about the token field.
    is_token_invalid: bool,
}

impl SignIn {
    /// The platform's sign-in for the page to continue to.
    fn platform_url(&self) -> Option<Url> {
        let context = &self.page.context;
        platform_sign_in::url(context, &platform_sign_in::page_of(context, &self.next)?)
    }
}

pub fn routes(service: &Arc<Service>) -> Router<Arc<Service>> {
    let admit = middleware::from_fn_with_state(Arc::clone(service), super::gate::admit);
    let sign_out = Router::new().route("/console/sign-out", post(sign_out)).route_layer(admit);
    Router::new()
        .route("/console/sign-in", get(show_form).post(with_token))
        .route("/console/enter", get(with_code).post(with_confirmed_code))
        .merge(sign_out)
}

async fn show_form(page: Page, params: Params) -> Response {
    let next = params.get("next").unwrap_or_default().to_owned();
    let texts = page.texts;
    show(&SignIn { page, texts, next, error: None, is_token_invalid: false })
}

async fn with_token(
    page: Page,
    State(service): State<Arc<Service>>,
    mut request: Request,
) -> Result<Response, Problem> {
    form::require_same_origin(request.headers())?;
    let body = std::mem::take(request.body_mut());
    let form = FormData::read(body).await?;
    let (token, next) = (form.get("token"), form.get("next").to_owned());
    let Some(credential) = Credential::of_token(&service, token).await? else {
        let problem = service.invalid_token(client_address(request.extensions()));
        let texts = page.texts;
        let is_limited = problem.code() == Code::RateLimited;
        let error = Some(if is_limited { texts.sign_in.rate_limited } else { texts.sign_in.invalid_token });
        return Ok(show_as(problem.status(), &SignIn { page, texts, next, error, is_token_invalid: true }));
    };
    let response = page.context.redirect_back(&next);
    sign_in(&page, &service, &credential, response).await
}

/// Opens a session, which replaces the browser's current one.
async fn sign_in(
    page: &Page,
    service: &Service,
    credential: &Credential,
    mut response: Response,
) -> Result<Response, Problem> {
    let caller = credential.caller();
    if !caller.has(Scopes::ENDPOINTS_READ) {
        return Err(problem::new(Code::Forbidden, ProblemReason::ScopeRequired));
    }
    if let Some(session) = &page.context.session {
        session.end(service).await?;
    }
    let session = NewSession::open(service, credential).await?;
    page.context.set_cookie(&mut response, SESSION, &session.cookie, Some(session.lifetime));
    service.record_sign_in(&caller).await;
    Ok(response)
}

/// Signs in with the code of a link. If the browser is signed in to another workspace, the user has to confirm: a link
/// from someone else must not switch the workspace unnoticed. A host page decides that for its frame, which has no *Sign out*.
async fn with_code(
    page: Page,
    State(service): State<Arc<Service>>,
    params: Params,
    request: Request,
) -> Result<Response, Problem> {
    // Link previews send HEAD requests, which must not use up the code.
    if request.method() == Method::HEAD {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let code = params.get("code").unwrap_or_default().to_owned();
    let address = client_address(request.extensions());
    let is_chosen_by_host = page.is_bare() && comes_from_host_page(&page, request.headers());
    if let Some(session) = page.context.own_session()
        && !(is_chosen_by_host && session.caller.workspace().is_some())
        && service.may_look_up(&code, address)
        && let Some(SignedGrant { grant, .. }) = service.peek_code(&code).await?
        && session.caller.workspace() != Some(&grant.workspace)
    {
        let texts = page.texts;
        let current = match session.caller.workspace() {
            Some(workspace) => (texts.sign_in.signed_in_to)(workspace.as_str()),
            None if session.caller == Caller::Admin => texts.sign_in.signed_in_as_admin.to_owned(),
            None => texts.sign_in.signed_in_as_staff.to_owned(),
        };
        return Ok(show(&SwitchWorkspace { page, texts, current, workspace: grant.workspace, code }));
    }
    redeem_code(page, &service, &code, address).await
}

/// Any site can make a browser request a frame, although only the listed ones can show it.
fn comes_from_host_page(page: &Page, headers: &HeaderMap) -> bool {
    let referrer = headers.get(header::REFERER).and_then(|value| Url::parse(value.to_str().ok()?).ok());
    referrer.is_some_and(|url| page.context.options.embed_origins.contains(&url.origin().ascii_serialization()))
}

async fn with_confirmed_code(
    page: Page,
    State(service): State<Arc<Service>>,
    mut request: Request,
) -> Result<Response, Problem> {
    form::require_same_origin(request.headers())?;
    let form = FormData::read(std::mem::take(request.body_mut())).await?;
    if page.context.own_session().is_some_and(|session| !session.verify_csrf_token(form.get(form::CSRF))) {
        return Err(form::wrong_session());
    }
    redeem_code(page, &service, form.get("code"), client_address(request.extensions())).await
}

async fn redeem_code(page: Page, service: &Service, code: &str, address: IpAddr) -> Result<Response, Problem> {
    let signed = if service.may_look_up(code, address) { service.redeem_code(code).await? } else { None };
    let Some(signed) = signed else {
        let problem = service.invalid_token(address);
        let texts = page.texts;
        let is_limited = problem.code() == Code::RateLimited;
        // Usually the same person has already used the link, so it still leads to their page.
        if let (Some(session), false) = (page.context.own_session(), is_limited) {
            let path = home::start_path(&session.caller);
            return Ok(Flash::failure(texts.sign_in.invalid_link).redirect(&page, &path));
        }
        let error = Some(if is_limited { texts.sign_in.rate_limited } else { texts.sign_in.invalid_link });
        let form = SignIn { page, texts, next: String::new(), error, is_token_invalid: false };
        return Ok(show_as(problem.status(), &form));
    };
    let first_page = service.take_page_of_code(code, &signed.grant.workspace).await?;
    let credential = Credential::Workspace(signed);
    let path = first_page.map_or_else(|| home::start_path(&credential.caller()), |first| first.below_console());
    let response = page.context.redirect(&path);
    sign_in(&page, service, &credential, response).await
}

async fn sign_out(page: Page, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    if let Some(session) = &page.context.session {
        session.end(&service).await?;
    }
    let mut response = page.context.redirect("/sign-in");
    page.context.set_cookie(&mut response, SESSION, "", Some(Duration::ZERO));
    Ok(response)
}
