//! Which events of a webhook are sent again. It travels in hidden fields, from a list to the confirmation.

use recadero_api::request::fields;
use recadero_api::{Problem, Service};
use recadero_core::clock::rfc3339;
use recadero_core::ids::{ContactHash, EventType};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::replays::ReplayFilter;

use crate::access::form::FormData;
use crate::events::dropped::reason_name;
use crate::texts::Texts;
use crate::widgets::time_field;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::url_query::url_query;

/// The field `until` names the last second of the period, which is included.
const SECOND_MS: u64 = 1_000;

/// An empty value matches all events.
pub struct Selection {
    /// Only dropped events, or only the others.
    pub dropped: Option<bool>,
    pub reason: Option<DropReason>,
    pub event_type: String,
    pub contact_id: String,
    /// When the events were received.
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
}

impl Selection {
    pub fn of(form: &FormData) -> Result<Self, Problem> {
        let time = |name| time_field::parse(name, form.get(name), form.get("offset"));
        Ok(Self {
            dropped: match form.get("state") {
                "dropped" => Some(true),
                "delivered" => Some(false),
                _ => None,
            },
            reason: DropReason::parse(form.get("reason")),
            event_type: form.get("event_type").to_owned(),
            contact_id: form.get("contact_id").to_owned(),
            since_ms: time("since")?,
            until_ms: time("until")?.map(|last_ms| last_ms + SECOND_MS),
        })
    }

    /// The fields that [`Self::of`] reads.
    pub fn fields(&self) -> Vec<(&'static str, String)> {
        let state = self.dropped.map_or("", |dropped| if dropped { "dropped" } else { "delivered" });
        self.with_filters(("state", state), self.until_ms.map(|until_ms| until_ms.saturating_sub(SECOND_MS)))
    }

    /// The query of the list with these filters, with its question mark.
    pub fn to_list_query(&self) -> String {
        let outcome = if self.dropped == Some(false) { "delivered" } else { "" };
        let query = url_query(self.with_filters(("outcome", outcome), self.until_ms));
        if query.is_empty() { query } else { format!("?{query}") }
    }

    pub fn to_filter(&self, service: &Service) -> Result<ReplayFilter, Problem> {
        let mut event_types = Vec::new();
        if !self.event_type.is_empty() {
            // A list can have events of a type that is not accepted any more.
            let known = fields::known_event_type(&service.event_types, "event_type", &self.event_type);
            event_types.push(known.or_else(|problem| EventType::parse(&self.event_type).ok_or(problem))?);
        }
        Ok(ReplayFilter {
            since_ms: self.since_ms,
            until_ms: self.until_ms,
            event_types,
            reason: self.reason,
            dropped: self.dropped,
            contact: (!self.contact_id.is_empty()).then(|| ContactHash::of(&self.contact_id)),
            ..ReplayFilter::default()
        })
    }

    /// The selection in one line.
    pub fn describe(&self, texts: &Texts) -> String {
        let state = match self.dropped {
            Some(true) => texts.replay.dropped,
            Some(false) => texts.replay.delivered,
            None => texts.replay.dropped_and_delivered,
        };
        let time = |at_ms: Option<u64>| at_ms.map(|at_ms| Timestamp(at_ms).text()).unwrap_or_default();
        let mut parts = vec![state.to_owned()];
        for (name, value) in [
            (texts.terms.reason, self.reason.map_or("", |reason| reason_name(texts, reason))),
            (texts.terms.event_type, &self.event_type),
            (texts.log.contact_id, &self.contact_id),
            (texts.replay.since, &time(self.since_ms)),
            (texts.replay.until, &time(self.until_ms)),
        ] {
            if !value.is_empty() {
                parts.push(format!("{name}: {value}"));
            }
        }
        parts.join(" · ")
    }

    /// A value for the state, followed by those of the other filters that are set.
    fn with_filters(&self, (name, state): (&'static str, &str), until_ms: Option<u64>) -> Vec<(&'static str, String)> {
        let mut values = vec![
            (name, state.to_owned()),
            ("reason", self.reason.map_or("", DropReason::as_str).to_owned()),
            ("event_type", self.event_type.clone()),
            ("contact_id", self.contact_id.clone()),
            ("since", self.since_ms.map(rfc3339).unwrap_or_default()),
            ("until", until_ms.map(rfc3339).unwrap_or_default()),
        ];
        values.retain(|(_, value)| !value.is_empty());
        values
    }
}
