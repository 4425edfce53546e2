//! Which events of a webhook are resent. It travels in hidden fields, from a list to the confirmation.

use recadero_api::history::dropped::DroppedFilter;
use recadero_api::request::fields;
use recadero_api::{Problem, Service};
use recadero_core::ids::{ContactHash, EventType};
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::replays::{ReplayFilter, StoredCopy};

use crate::access::form::FormData;
use crate::events::dropped::reason_name;
use crate::texts::Texts;
use crate::widgets::time_field;

/// The field `until` names the last second of the period, which is included.
const SECOND_MS: u64 = 1_000;

/// An empty value matches all events.
#[derive(Clone, Default)]
pub struct Selection {
    /// Only dropped events, or only the others.
    pub dropped: Option<bool>,
    pub reason: Option<DropReason>,
    pub event_type: String,
    pub contact_id: String,
    /// When the events were received.
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
    /// Whether the events that the owner has skipped or discarded are left out.
    pub excludes_discarded: bool,
    /// Whether the archive is left out, because the events were counted in the store.
    pub is_only_recent: bool,
}

impl Selection {
    /// The events of the dropped list that were dropped against the owner's will.
    pub fn of_dropped_list() -> Self {
        Self { dropped: Some(true), excludes_discarded: true, is_only_recent: true, ..Self::default() }
    }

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
            excludes_discarded: !form.get("exclude_discarded").is_empty(),
            is_only_recent: !form.get("only_recent").is_empty(),
        })
    }

    /// The fields that [`Self::of`] reads.
    pub fn fields(&self) -> Vec<(&'static str, String)> {
        let state = self.dropped.map_or("", |dropped| if dropped { "dropped" } else { "delivered" });
        let last_ms = self.until_ms.map(|until_ms| until_ms.saturating_sub(SECOND_MS));
        let mut fields = vec![
            ("state", state.to_owned()),
            ("reason", self.reason.map_or("", DropReason::as_str).to_owned()),
            ("event_type", self.event_type.clone()),
            ("contact_id", self.contact_id.clone()),
            ("since", self.since_ms.map(rfc3339).unwrap_or_default()),
            ("until", last_ms.map(rfc3339).unwrap_or_default()),
        ];
        fields.retain(|(_, value)| !value.is_empty());
        if self.excludes_discarded {
            fields.push(("exclude_discarded", "1".to_owned()));
        }
        if self.is_only_recent {
            fields.push(("only_recent", "1".to_owned()));
        }
        fields
    }

    pub fn has_period_of_drops(&self) -> bool {
        self.dropped == Some(true) && self.since_ms.or(self.until_ms).is_some()
    }

    /// Turns a period in which events were dropped into the one in which they arrived, which can be days earlier. Lists go
    /// by the first, and replays by the second.
    pub fn move_to_arrivals(&mut self, copies: &[StoredCopy]) {
        let filter = DroppedFilter {
            reason: self.reason,
            event_type: (!self.event_type.is_empty()).then_some(self.event_type.as_str()),
            event_id: None,
            contact: self.contact(),
            span_ms: self.since_ms.unwrap_or(0)..u64::MAX,
        };
        let mut within = Vec::new();
        let mut later = Vec::new();
        for event in copies.iter().map(|copy| &copy.event).filter(|event| filter.matches(event)) {
            match event.dropped.zip(self.until_ms) {
                Some(((_, dropped_ms), until_ms)) if dropped_ms >= until_ms => later.push(event.received_ms),
                _ => within.push(event.received_ms),
            }
        }
        let last_ms = within.iter().copied().max().unwrap_or(0);
        later.retain(|received_ms| *received_ms > last_ms);
        self.since_ms = self.since_ms.map(|since_ms| within.into_iter().fold(since_ms, u64::min));
        self.until_ms = self.until_ms.map(|until_ms| later.into_iter().fold(until_ms, u64::min));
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
            contact: self.contact(),
            exclude_discarded: self.excludes_discarded,
            ..ReplayFilter::default()
        })
    }

    /// The selection in one line, without its period.
    pub fn describe(&self, texts: &Texts) -> String {
        let state = match self.dropped {
            Some(true) => texts.replay.dropped,
            Some(false) => texts.replay.delivered,
            None => texts.replay.dropped_and_delivered,
        };
        let mut parts = vec![state.to_owned()];
        for (name, value) in [
            (texts.terms.reason, self.reason.map_or("", |reason| reason_name(texts, reason))),
            (texts.terms.event_type, &self.event_type),
            (texts.log.contact_id, &self.contact_id),
        ] {
            if !value.is_empty() {
                parts.push(format!("{name}: {value}"));
            }
        }
        parts.join(" · ")
    }

    fn contact(&self) -> Option<ContactHash> {
        (!self.contact_id.is_empty()).then(|| ContactHash::of(&self.contact_id))
    }
}
