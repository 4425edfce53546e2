//! Erases the data of a contact. The result is a receipt with the number of events and log entries.
//!
//! The contact's id is only in forms and in a [`handover`], never in a URL: browsers and proxies remember URLs.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::workspace::erasure::{Cursor, STEPS_MAX};
use recadero_api::{Problem, Service, audit};
use recadero_core::ids::WorkspaceId;
use serde::{Deserialize, Serialize};

use crate::access::form::FormData;
use crate::layout::handover;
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
struct ReceiptPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    contact: String,
    receipt: Receipt,
    /// What is said in place of a success, if no data was found.
    no_match: Option<Text>,
    ended: Timestamp,
    archive_deadline: Option<Timestamp>,
}

/// What a form hands to the next page.
#[derive(Serialize, Deserialize)]
struct Erasure {
    contact: String,
    /// `None` until the user has confirmed.
    receipt: Option<Receipt>,
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    matched: Matched,
    waiting_events: u64,
    payloads: u64,
    dropped_events: u64,
    attempts: u64,
    archive_erased: bool,
    next_cursor: Option<String>,
    ended_ms: u64,
    archive_deadline_ms: Option<u64>,
}

/// Whether there was data of the contact.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum Matched {
    Something,
    Nothing,
    /// The store had none, and the archive may have had some.
    NothingRecent,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/erase", get(show_page).post(erase))
}

async fn show_page(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let page = page.in_workspace(&service, &workspace).await?;
    let path = format!("/workspaces/{workspace}/erase");
    Ok(match handover::read(&page, &path, &params) {
        Some(erasure) => show_erasure(page, path, erasure),
        None => show_form(page, path, false),
    })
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
    let path = format!("/workspaces/{workspace}/erase");
    let contact = form.secret("contact_id").to_owned();
    if contact.is_empty() {
        return Ok(show_form(page, path, true));
    }
    let mut receipt = None;
    if form.get("confirmed").is_empty() {
        audit::describe_void();
    } else {
        receipt = Some(erase_contact(&service, &workspace, &contact, params.cursor(Cursor::parse)?).await?);
    }
    let erasure = Erasure { contact, receipt };
    Ok(handover::redirect(&page, &path, &erasure).unwrap_or_else(|| show_erasure(page, path, erasure)))
}

async fn erase_contact(
    service: &Service,
    workspace: &WorkspaceId,
    contact: &str,
    cursor: Option<Cursor>,
) -> Result<Receipt, Problem> {
    // The erasure hides these events, so they are looked for first.
    let has_uncounted = service.has_uncounted_events(workspace, contact).await;
    let erased = service.erase_contact(workspace, contact, cursor, STEPS_MAX).await?;
    Ok(Receipt {
        matched: match (&erased.note, has_uncounted) {
            (None, _) | (_, Some(true)) => Matched::Something,
            (Some(_), Some(false)) if !erased.archive_erased => Matched::Nothing,
            (Some(_), _) => Matched::NothingRecent,
        },
        waiting_events: erased.waiting_events,
        payloads: erased.payloads,
        dropped_events: erased.dropped_events,
        attempts: erased.attempts,
        archive_erased: erased.archive_erased,
        next_cursor: erased.next_cursor,
        ended_ms: service.now_ms(),
        archive_deadline_ms: service.archive_deadline_ms(),
    })
}

/// Responds with the question, or with the receipt.
fn show_erasure(page: Page, path: String, Erasure { contact, receipt }: Erasure) -> Response {
    let texts = page.texts;
    let title = Breadcrumb { name: texts.erasure.title.to_owned(), path: Some(path.clone()) };
    let Some(receipt) = receipt else {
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
        return question.show(page, breadcrumbs);
    };
    show(&ReceiptPage {
        breadcrumbs: page.breadcrumbs(vec![title, Breadcrumb::current(texts.erasure.receipt)]),
        texts,
        path: format!("{}{path}", page.base()),
        contact,
        no_match: match receipt.matched {
            Matched::Something => None,
            Matched::Nothing => Some(texts.erasure.no_match),
            Matched::NothingRecent => Some(texts.erasure.no_recent_match),
        },
        ended: Timestamp(receipt.ended_ms),
        archive_deadline: receipt.archive_deadline_ms.map(Timestamp),
        receipt,
        page,
    })
}
