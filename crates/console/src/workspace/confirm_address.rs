//! The page behind the link that confirms an address. It needs no session, because e-mails are often read on a phone.
//!
//! Mail scanners fetch every link, so opening the page changes nothing. Only its button confirms.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::workspace::notice_addresses::{CONFIRMATION_PAGE, LinkedAddress};
use recadero_api::{Problem, Service};

use crate::CONSOLE_PATH;
use crate::access::form::{FormData, require_same_origin};
use crate::layout::page::{Page, show_as};
use crate::texts::{Text, Texts};
use crate::widgets::url_query::with_query;

#[derive(Template)]
#[template(path = "console/workspace/confirm_address.html")]
struct ConfirmAddress<'a> {
    page: Page,
    texts: &'static Texts,
    title: Text,
    action: String,
    code: &'a str,
    /// `None` if the link does not work.
    linked: Option<LinkedAddress>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route(CONFIRMATION_PAGE, get(ask).post(confirm))
}

async fn ask(page: Page, State(service): State<Arc<Service>>, params: Params) -> Result<Response, Problem> {
    let texts = page.texts;
    let code = params.get("code").unwrap_or_default();
    let linked = service.linked_address(code).await?;
    let (status, title) = match &linked {
        Some(linked) if linked.is_confirmed => (StatusCode::OK, texts.confirmation.done_title),
        Some(_) => (StatusCode::OK, texts.confirmation.title),
        None => (StatusCode::NOT_FOUND, texts.confirmation.invalid_title),
    };
    Ok(show_as(status, &ConfirmAddress { texts, title, action: path(&page), code, linked, page }))
}

/// Confirms, and returns to the link's page, which shows the result.
async fn confirm(
    page: Page,
    State(service): State<Arc<Service>>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let form = FormData::read(body).await?;
    service.confirm_address(form.get("code")).await?;
    Ok(page.context.redirect_back(&with_query(&path(&page), [("code", form.get("code"))])))
}

/// The page's path as browsers see it.
fn path(page: &Page) -> String {
    format!("{}{}", page.base(), CONFIRMATION_PAGE.trim_start_matches(CONSOLE_PATH))
}
