//! Says who a contact is, so that an erasure can ask first.
//!
//! Events are stored with a hash of their contact's id, and only a payload has a name. The id can be missing from the payload,
//! so a contact that was found by an event is named by a *reference*, which is that hash.
//!
//! Rejected: a route that erases the contact of an event. Its first step hides the event, so it could not be repeated.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::ids::{ContactHash, EventId, WorkspaceId};
use recadero_core::parsing::contact::Contact;
use recadero_core::parsing::text::one_line;
use recadero_core::store::event_log::{EventQuery, LoggedEvent};
use recadero_core::store::queued_event::QueuedEvent;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::auth::Proof;
use crate::access::scopes::Scopes;
use crate::request::path::{ContactPath, WorkspaceEventPath};
use crate::{Caller, Code, Problem, Service};

/// What a reference begins with.
const REFERENCE_PREFIX: &str = "~hash~";

/// The longest name, address or id that is shown, in characters.
const DETAIL_CHARS_MAX: usize = 60;

/// How many of a contact's latest events are tried for a name, and at how many endpoints each.
const EXAMINED_EVENTS_MAX: usize = 5;
const EXAMINED_ENDPOINTS_MAX: usize = 5;

/// Whose data an erasure would erase.
#[derive(Serialize, ToSchema)]
#[schema(as = Contact)]
pub struct ContactView {
    /// Stands for the contact in a path, in place of its id. It stays valid after the erasure.
    pub reference: String,
    /// Whether an event of the contact was found. Null if none was, and not everything could be searched.
    pub has_events: Option<bool>,
    /// The `contact` in the payload of one of these events. Null if no such payload is kept.
    pub person: Option<Person>,
    /// Whether some events were published with a `contact_id` that is not the id, address or number of the `contact` in their
    /// payload, such as that of an order. The erasure then covers the events with that id, and not those of the person.
    pub has_other_id: bool,
}

/// The `contact` of a payload. Long values are shortened.
#[derive(Serialize, ToSchema)]
pub struct Person {
    /// Its `firstName` and `lastName`, or else its `name`.
    pub name: Option<String>,
    /// Its `email`.
    pub email: Option<String>,
    /// Its `phone`.
    pub phone: Option<String>,
    /// Its `id`.
    pub id: Option<String>,
}

/// Find out whom an erasure would erase
///
/// Returns the person in the contact's latest events. It changes nothing. If it names a person, it is audited as a read of
/// payloads.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/contacts/{contact}",
    operation_id = "get_contact",
    tag = "Workspaces",
    params(ContactPath),
    responses((status = 200, body = ContactView)),
)]
pub async fn get(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: ContactPath,
) -> Result<Json<ContactView>, Problem> {
    Ok(Json(service.find_contact(&at.workspace, Proof::Token(&caller), &at.contact).await?))
}

/// Retrieve the contact of an event
///
/// Returns the person in the event, and the `reference` with which you can erase their data. If it names a person, it is audited
/// as a read of payloads.
///
/// The response is 404 if the event has no contact, or if nothing that is kept of it says which.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/events/{event}/contact",
    operation_id = "get_event_contact",
    tag = "Workspaces",
    params(WorkspaceEventPath),
    responses((status = 200, body = ContactView)),
)]
pub async fn of_event(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: WorkspaceEventPath,
) -> Result<Json<ContactView>, Problem> {
    let contact = service.contact_of_event(&at.workspace, Proof::Token(&caller), &at.event).await?;
    let detail = "no event with this id is kept, or it has no contact; the event may have expired or been erased";
    contact.map(Json).ok_or_else(|| Problem::new(Code::NotFound, detail))
}

/// Whether a text is a reference, and not an id.
pub fn is_reference(contact: &str) -> bool {
    parse_reference(contact).is_some()
}

/// The contacts that an id or a reference can mean.
pub(super) fn hashes_of(contact: &str) -> Vec<ContactHash> {
    parse_reference(contact).map_or_else(|| ContactHash::of_typed(contact), |hash| vec![hash])
}

fn parse_reference(text: &str) -> Option<ContactHash> {
    u64::from_str_radix(text.strip_prefix(REFERENCE_PREFIX)?, 16).ok().map(ContactHash)
}

impl Person {
    /// Returns `None` if the event's body has no contact, or the event was published for another one.
    pub fn of(event: &QueuedEvent) -> Option<Self> {
        let contact = Contact::of(&event.body).filter(|contact| !has_other_id(event, contact))?;
        let shown = |text: &str| Some(one_line(text, DETAIL_CHARS_MAX)).filter(|line| !line.is_empty());
        let full_name = format!("{} {}", contact.field("firstName"), contact.field("lastName"));
        Some(Self {
            name: shown(&full_name).or_else(|| shown(&contact.field("name"))),
            email: shown(&contact.field("email")),
            phone: shown(&contact.field("phone")),
            id: shown(&contact.field("id")),
        })
    }

    /// The name, or else what identifies the person.
    pub fn label(&self) -> Option<&str> {
        [&self.name, &self.email, &self.phone, &self.id].into_iter().find_map(Option::as_deref)
    }
}

fn has_other_id(event: &QueuedEvent, contact: &Contact<'_>) -> bool {
    let Some(own) = event.contact else { return false };
    !["id", "email", "phone"].into_iter().any(|name| ContactHash::of_typed(&contact.field(name)).contains(&own))
}

impl Service {
    /// Describes the contact with an id or a reference.
    pub async fn find_contact(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        contact: &str,
    ) -> Result<ContactView, Problem> {
        let query = EventQuery { limit: EXAMINED_EVENTS_MAX, with_payloads: true, ..EventQuery::default() };
        let mut is_certain = true;
        let mut events = Vec::new();
        for hash in hashes_of(contact) {
            let found = self.history(workspace).find_contact(hash, &query).await?;
            is_certain &= !found.has_more() && !found.missing.is_incomplete() && found.missing.limits().is_empty();
            for logged in found.rows.into_iter().take(EXAMINED_EVENTS_MAX) {
                events.push(self.with_payload(workspace, logged).await?);
            }
        }
        let has_events = if events.is_empty() { is_certain.then_some(false) } else { Some(true) };
        Ok(ContactView { has_events, ..self.describe(workspace, reader, contact.to_owned(), &events).await })
    }

    /// Describes the contact of an event. `None` if the event is not known, or has none.
    pub async fn contact_of_event(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        id: &EventId,
    ) -> Result<Option<ContactView>, Problem> {
        let Some(logged) = self.history(workspace).find_event(id).await?.rows.pop() else { return Ok(None) };
        let event = self.with_payload(workspace, logged).await?;
        let Some(ContactHash(hash)) = event.contact else { return Ok(None) };
        Ok(Some(self.describe(workspace, reader, format!("{REFERENCE_PREFIX}{hash:016x}"), &[event]).await))
    }

    /// The store may have a payload that the archive lacks.
    async fn with_payload(&self, workspace: &WorkspaceId, logged: LoggedEvent) -> Result<QueuedEvent, Problem> {
        if !logged.event.body.is_empty() {
            return Ok(logged.event);
        }
        for delivery in logged.deliveries.iter().take(EXAMINED_ENDPOINTS_MAX) {
            let located = self.history(workspace).locate_at(&delivery.endpoint, &logged.event.id, delivery.seq).await?;
            // The store's event can be another one with the same id.
            let is_same = |event: &QueuedEvent| logged.event.contact.is_none() || event.contact == logged.event.contact;
            if let Some(event) = located.map(|located| located.event).filter(is_same) {
                return Ok(event);
            }
        }
        Ok(logged.event)
    }

    /// Tells what the payloads say about a contact only to a reader who may see them.
    async fn describe(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        reference: String,
        events: &[QueuedEvent],
    ) -> ContactView {
        let mut view = ContactView { reference, has_events: Some(true), person: None, has_other_id: false };
        if !reader.access().has(Scopes::PAYLOADS_READ) {
            return view;
        }
        view.person = events.iter().filter_map(Person::of).min_by_key(|person| person.name.is_none());
        if view.person.is_some() {
            self.record_search(workspace, reader).await;
        }
        let is_of_other = |event: &QueuedEvent| Contact::of(&event.body).is_some_and(|it| has_other_id(event, &it));
        view.has_other_id = events.iter().any(is_of_other);
        view
    }
}
