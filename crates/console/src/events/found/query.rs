//! What a search of a workspace's events looks for, and how far it has got. The URL of the page has it.

use recadero_api::history::event_search::{EventSearch, Stage};
use recadero_api::request::fields;
use recadero_api::request::page::Params;
use recadero_api::{Code, Problem, ProblemReason, Service};
use recadero_core::parsing::search_term::Place;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::event_log::{EventQuery, LogCursor};

use crate::events::controls::Period;
use crate::layout::problem;
use crate::widgets::url_query::url_query;

/// The values of the parameter `in`.
const PLACES: [(&str, Place); 3] =
    [("bodies", Place::Anywhere), ("contacts", Place::Contact), ("others", Place::Elsewhere)];

/// The values of the form, and the position. An empty value matches all events.
#[derive(Clone, Default)]
pub struct SearchQuery {
    pub text: String,
    pub event_type: String,
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
    /// Where the bodies are searched. `None` while the text is tried as an id.
    pub place: Option<Place>,
    pub cursor: Option<LogCursor>,
    /// Where the other events continue, while only those of matching contacts are looked for.
    pub others: Option<LogCursor>,
    /// How many events the earlier steps have added to the page. `None` in the first step of a page.
    pub found: Option<usize>,
    /// Whether earlier pages had events.
    pub is_later_page: bool,
}

impl SearchQuery {
    pub fn of(service: &Service, params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default();
        let period = Period::of(params)?;
        let invalid = || problem::new(Code::InvalidQuery, ProblemReason::InvalidAddress);
        let cursor = |name| params.get(name).map(|cursor| LogCursor::parse(cursor).ok_or_else(invalid)).transpose();
        // A pattern or a list would match no event, so it is refused as an unknown type.
        if text("event_type").contains(['*', ',']) {
            fields::known_event_type(&service.event_types, "event_type", text("event_type"))?;
        }
        Ok(Self {
            text: text("query").to_owned(),
            event_type: params.event_type(&service.event_types).unwrap_or_default().to_owned(),
            since_ms: period.start_ms(),
            until_ms: period.end_ms(),
            place: PLACES.into_iter().find(|(name, _)| *name == text("in")).map(|(_, place)| place),
            cursor: cursor("cursor")?,
            others: cursor("others")?,
            found: text("found").parse().ok(),
            is_later_page: params.get("later").is_some(),
        })
    }

    pub fn has_filter(&self) -> bool {
        !self.text.is_empty() || !self.event_type.is_empty() || self.since_ms.is_some() || self.until_ms.is_some()
    }

    /// Whether an earlier step or page has found an event.
    pub fn has_found(&self) -> bool {
        self.is_later_page || self.others.is_some() || self.found.is_some_and(|found| found > 0)
    }

    pub fn to_search(&self, limit: usize) -> EventSearch<'_> {
        let stage = if let Some(place) = self.place {
            Stage::Payloads(place)
        } else if self.has_found() {
            Stage::MoreIds
        } else {
            Stage::Ids
        };
        let query = EventQuery {
            event_type: (!self.event_type.is_empty()).then(|| self.event_type.clone()),
            since_ms: self.since_ms,
            until_ms: self.until_ms,
            cursor: self.cursor,
            limit,
            ..EventQuery::default()
        };
        EventSearch { text: &self.text, query, stage }
    }

    /// The same search in the bodies: from their beginning, unless it is there already.
    pub fn in_bodies(&self) -> Self {
        if self.place.is_some() {
            return self.clone();
        }
        Self { place: Some(Place::Anywhere), cursor: None, found: None, is_later_page: false, ..self.clone() }
    }

    /// The step that goes on from here, but only for the events of matching contacts. It adds them to the same page.
    pub fn for_contacts(self) -> Self {
        Self { place: Some(Place::Contact), others: self.cursor, found: Some(0), is_later_page: false, ..self }
    }

    /// The page with the events that such steps leave out. `None` for any other step.
    pub fn for_others(&self) -> Option<Self> {
        let cursor = Some(self.others?);
        Some(Self {
            place: Some(Place::Elsewhere),
            cursor,
            others: None,
            found: None,
            is_later_page: true,
            ..self.clone()
        })
    }

    pub fn to_url_query(&self) -> String {
        let place = PLACES.into_iter().find(|(_, place)| Some(*place) == self.place);
        url_query([
            ("query", self.text.as_str()),
            ("event_type", &self.event_type),
            ("since", &self.since_ms.map(rfc3339).unwrap_or_default()),
            ("until", &self.until_ms.map(rfc3339).unwrap_or_default()),
            ("in", place.map_or("", |(name, _)| name)),
            ("cursor", &self.cursor.map(|cursor| cursor.to_string()).unwrap_or_default()),
            ("others", &self.others.map(|cursor| cursor.to_string()).unwrap_or_default()),
            ("found", &self.found.map(|found| found.to_string()).unwrap_or_default()),
            ("later", if self.is_later_page { "1" } else { "" }),
        ])
    }
}
