//! Erases the data of a contact. The result is a receipt with the number of events and log entries.
//!
//! The contact's id is only in forms, never in a URL: browsers and proxies remember URLs.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::workspace::erasure::{Cursor, ErasureReceipt, STEPS_MAX};
use recadero_api::{Problem, Service};

use crate::access::form::FormData;
use crate::layout::page::{Breadcrumb, Page, show, show_as};
use crate::texts::{Text, Texts};
use crate::widgets::confirm::Question;
use crate::widgets::timestamp::Timestamp;

#[derive(Template)]
#[template(path = "console/workspace/erasure.html")]
struct ErasureForm {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    /// Whether the form was sent without a contact.
    is_refused: bool,
}

#[derive(Template)]
#[template(path = "console/workspace/erasure_receipt.html")]
struct Receipt {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    contact: String,
    receipt: ErasureReceipt,
    /// What is said in place of a success, if no data was found.
    no_match: Option<Text>,
    ended: Timestamp,
    archive_deadline: Option<Timestamp>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/erase", get(form).post(erase))
}

async fn form(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    page.require_write()?;
    let page = page.in_workspace(&service, &workspace).await?;
    Ok(show_form(page, format!("/workspaces/{workspace}/erase"), false))
}

fn show_form(page: Page, path: String, is_refused: bool) -> Response {
    let texts = page.texts;
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb::current(texts.erasure.title)]);
    let path = format!("{}{path}", page.base());
    let status = if is_refused { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
    show_as(status, &ErasureForm { page, breadcrumbs, texts, path, is_refused })
}

/// Asks for confirmation first, and then erases as much as one request may. The receipt has a button for the rest.
async fn erase(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
    form: FormData,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let texts = page.texts;
    let path = format!("/workspaces/{workspace}/erase");
    let contact = form.secret("contact_id").to_owned();
    if contact.is_empty() {
        return Ok(show_form(page, path, true));
    }
    let title = Breadcrumb { name: texts.erasure.title.to_owned(), path: Some(path.clone()) };
    if form.get("confirmed").is_empty() {
        let effects = [texts.erasure.effect, texts.erasure.no_effect, texts.confirm.cannot_undo];
        let question = Question {
            title: (texts.erasure.question)(&contact),
            effects: effects.map(str::to_owned).to_vec(),
            fields: vec![("contact_id", contact), ("confirmed", "1".to_owned())],
            button: texts.erasure.erase.to_owned(),
            is_dangerous: true,
            action: path.clone(),
            cancel: path,
            ..Question::default()
        };
        let breadcrumbs = page.breadcrumbs(vec![title]);
        return Ok(question.show(page, breadcrumbs));
    }
    // The erasure hides these events, so they are looked for first.
    let has_uncounted = service.has_uncounted_events(&workspace, &contact).await;
    let receipt = service.erase_contact(&workspace, &contact, params.cursor(Cursor::parse)?, STEPS_MAX).await?;
    let no_match = match (&receipt.note, has_uncounted) {
        (None, _) | (_, Some(true)) => None,
        (Some(_), Some(false)) if !receipt.archive_erased => Some(texts.erasure.no_match),
        (Some(_), _) => Some(texts.erasure.no_recent_match),
    };
    Ok(show(&Receipt {
        breadcrumbs: page.breadcrumbs(vec![title, Breadcrumb::current(texts.erasure.receipt)]),
        texts,
        path: format!("{}{path}", page.base()),
        contact,
        receipt,
        no_match,
        ended: Timestamp(service.now_ms()),
        archive_deadline: service.archive_deadline_ms().map(Timestamp),
        page,
    }))
}
