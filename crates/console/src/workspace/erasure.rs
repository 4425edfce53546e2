//! Erases the data of a contact. It starts from an event or from an id, asks with the person's name, and ends with a receipt.
//!
//! The contact's id and name are only in forms and in a [`handover`], never in a URL: browsers and proxies remember URLs.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use recadero_api::access::auth::Proof;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::workspace::contacts::{ContactView, Person, is_reference};
use recadero_api::workspace::erasure::{Cursor, STEPS_MAX};
use recadero_api::{Problem, Service, audit};
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::store::queued_event::QueuedEvent;
use serde::{Deserialize, Serialize};

use crate::access::form::FormData;
use crate::events::workspace_event;
use crate::layout::flash::Flash;
use crate::layout::handover;
use crate::layout::page::{Breadcrumb, Page, show, show_as};
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::Timestamp;
use crate::widgets::url_query::url_query;

#[derive(Template)]
#[template(path = "console/workspace/erasure.html")]
struct ErasureForm {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    /// The page on which a person can be searched for.
    events: String,
    /// Whether the form was sent without a contact.
    is_refused: bool,
}

#[derive(Template)]
#[template(path = "console/workspace/erasure_question.html")]
struct QuestionPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    events: String,
    cancel: String,
    title: String,
    contact: ContactView,
}

#[derive(Template)]
#[template(path = "console/workspace/erasure_receipt.html")]
struct ReceiptPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    events: String,
    contact: String,
    /// Whether that is an id, which the user knows.
    is_id: bool,
    receipt: Receipt,
    ended: Timestamp,
    archive_deadline: Option<Timestamp>,
}

/// What a form hands to the next page.
#[derive(Serialize, Deserialize)]
struct Erasure {
    /// An id or a reference.
    contact: String,
    /// `None` until the user has confirmed.
    receipt: Option<Receipt>,
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    /// Whom the question has named. Empty if it has named nobody.
    name: String,
    matched: Option<bool>,
    waiting_events: u64,
    payloads: u64,
    dropped_events: u64,
    attempts: u64,
    archived_events: Option<u64>,
    archive_uncounted: bool,
    archive_erased: bool,
    /// Whether an earlier request has erased a part.
    is_continued: bool,
    next_cursor: Option<String>,
    ended_ms: u64,
    archive_deadline_ms: Option<u64>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/erase", get(show_page).post(erase))
}

/// The link to the question about an event's contact, if it has one and the user may erase it.
pub fn link(page: &Page, workspace: &WorkspaceId, event: &QueuedEvent) -> Option<String> {
    let is_possible = may_start_from_event(page) && event.contact.is_some();
    is_possible.then(|| format!("{}{}?{}", page.base(), path(workspace), url_query([("event", event.id.as_str())])))
}

/// Who the contact of an event is belongs to its payload.
fn may_start_from_event(page: &Page) -> bool {
    page.may_write() && page.may_read_payloads()
}

/// The path of all three pages, below the console's.
fn path(workspace: &WorkspaceId) -> String {
    format!("/workspaces/{workspace}/erase")
}

fn events_link(page: &Page, workspace: &WorkspaceId) -> String {
    format!("{}/workspaces/{workspace}/events", page.base())
}

async fn show_page(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let page = page.in_workspace(&service, &workspace).await?;
    if let Some(event) = params.get("event").and_then(EventId::parse)
        && may_start_from_event(&page)
    {
        return match service.contact_of_event(&workspace, reader(&page)?, &event).await? {
            Some(contact) => Ok(show_question(page, &workspace, contact, Some(&event))),
            None => Ok(Flash::warning(page.texts.erasure.event_gone).redirect(&page, &path(&workspace))),
        };
    }
    match handover::read(&page, &path(&workspace), &params) {
        Some(erasure) => show_erasure(&service, page, &workspace, erasure).await,
        None => Ok(show_form(page, &workspace, false)),
    }
}

fn reader(page: &Page) -> Result<Proof<'_>, Problem> {
    page.context.session.as_ref().map(Proof::Session).ok_or_else(crate::page_not_found)
}

fn show_form(page: Page, workspace: &WorkspaceId, is_refused: bool) -> Response {
    let texts = page.texts;
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb::current(texts.erasure.title)]);
    let path = format!("{}{}", page.base(), path(workspace));
    let events = events_link(&page, workspace);
    let status = if is_refused { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
    show_as(status, &ErasureForm { page, breadcrumbs, texts, path, events, is_refused })
}

/// Asks for confirmation first, and then erases as much as one request may. The receipt has a button for the rest.
async fn erase(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
    form: FormData,
) -> Result<Response, Problem> {
    let is_confirmed = !form.get("confirmed").is_empty();
    if !is_confirmed {
        audit::describe_void();
    }
    let page = page.in_workspace(&service, &workspace).await?;
    let contact = form.secret("contact_id").to_owned();
    if contact.is_empty() {
        return Ok(show_form(page, &workspace, true));
    }
    let mut receipt = None;
    if is_confirmed {
        let cursor = params.cursor(Cursor::parse)?;
        receipt = Some(erase_contact(&service, &workspace, &contact, form.get("name"), cursor).await?);
    }
    let erasure = Erasure { contact, receipt };
    match handover::redirect(&page, &path(&workspace), &erasure) {
        Some(redirect) => Ok(redirect),
        None => show_erasure(&service, page, &workspace, erasure).await,
    }
}

async fn erase_contact(
    service: &Service,
    workspace: &WorkspaceId,
    contact: &str,
    name: &str,
    cursor: Option<Cursor>,
) -> Result<Receipt, Problem> {
    let is_continued = cursor.is_some();
    let erased = service.erase_contact(workspace, contact, cursor, STEPS_MAX).await?;
    Ok(Receipt {
        name: name.to_owned(),
        matched: erased.matched,
        waiting_events: erased.waiting_events,
        payloads: erased.payloads,
        dropped_events: erased.dropped_events,
        attempts: erased.attempts,
        archived_events: erased.archived_events,
        archive_uncounted: erased.archive_uncounted,
        archive_erased: erased.archive_erased,
        is_continued,
        next_cursor: erased.next_cursor,
        ended_ms: service.now_ms(),
        archive_deadline_ms: service.archive_deadline_ms(),
    })
}

/// Responds with the question, or with the receipt.
async fn show_erasure(
    service: &Arc<Service>,
    page: Page,
    workspace: &WorkspaceId,
    Erasure { contact, receipt }: Erasure,
) -> Result<Response, Problem> {
    let Some(receipt) = receipt else {
        let contact = service.find_contact(workspace, reader(&page)?, &contact).await?;
        return Ok(show_question(page, workspace, contact, None));
    };
    let texts = page.texts;
    Ok(show(&ReceiptPage {
        breadcrumbs: breadcrumbs(&page, workspace, texts.erasure.receipt),
        texts,
        path: format!("{}{}", page.base(), path(workspace)),
        events: events_link(&page, workspace),
        is_id: !is_reference(&contact),
        contact,
        ended: Timestamp(receipt.ended_ms),
        archive_deadline: receipt.archive_deadline_ms.map(Timestamp),
        receipt,
        page,
    }))
}

/// `event` is the one from which the user has come.
fn show_question(page: Page, workspace: &WorkspaceId, contact: ContactView, event: Option<&EventId>) -> Response {
    let texts = page.texts;
    let title = match (contact.person.as_ref().and_then(|person| person.name.as_deref()), event) {
        (Some(name), _) => (texts.erasure.question_by_name)(name),
        (None, Some(event)) => (texts.erasure.question_by_event)(event.as_str()),
        (None, None) => (texts.erasure.question)(&contact.reference),
    };
    let cancel = event.map_or_else(|| path(workspace), |event| workspace_event::path(workspace, event));
    show(&QuestionPage {
        breadcrumbs: breadcrumbs(&page, workspace, texts.erasure.erase),
        texts,
        path: format!("{}{}", page.base(), path(workspace)),
        events: events_link(&page, workspace),
        cancel: format!("{}{cancel}", page.base()),
        title,
        contact,
        page,
    })
}

impl QuestionPage {
    /// What tells a person from a namesake, with its labels.
    fn details<'a>(&self, person: &'a Person) -> Vec<(Text, &'a str)> {
        let Texts { erasure, log, .. } = self.texts;
        let details = [(erasure.phone, &person.phone), (erasure.email, &person.email), (log.contact_id, &person.id)];
        details.into_iter().filter_map(|(label, value)| Some((label, value.as_deref()?))).collect()
    }
}

fn breadcrumbs(page: &Page, workspace: &WorkspaceId, current: &str) -> Vec<Breadcrumb> {
    let form = Breadcrumb { name: page.texts.erasure.title.to_owned(), path: Some(path(workspace)) };
    page.breadcrumbs(vec![form, Breadcrumb::current(current)])
}
