//! Which dropped events the list shows. They are the filters of the API, and the URL of the page has them.

use recadero_api::Problem;
use recadero_api::history::dropped::DroppedFilter;
use recadero_api::request::page::Params;
use recadero_core::clock::rfc3339;
use recadero_core::ids::ContactHash;
use recadero_core::reporting::notice::DropReason;

use crate::events::send_again::Selection;
use crate::texts::{Text, Texts};
use crate::widgets::time_field;
use crate::widgets::url_query::url_query;

/// The values of the form. An empty one matches all events.
#[derive(Clone)]
pub struct Filters {
    pub reason: Option<DropReason>,
    pub event_type: String,
    pub event_id: String,
    pub contact_id: String,
    /// When the events were dropped.
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
}

impl Filters {
    /// Reads the query of the page's URL. An unknown reason is ignored.
    pub fn of(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default().to_owned();
        let time = |name| time_field::parse(name, &text(name), &text("offset"));
        Ok(Self {
            reason: DropReason::parse(&text("reason")).filter(|reason| reason.is_resendable()),
            event_type: text("event_type"),
            event_id: text("event_id"),
            contact_id: text("contact_id"),
            since_ms: time("since")?,
            until_ms: time("until")?,
        })
    }

    pub fn to_api(&self) -> DroppedFilter<'_> {
        let [event_type, event_id, contact_id] = [&self.event_type, &self.event_id, &self.contact_id]
            .map(|text| Some(text.as_str()).filter(|text| !text.is_empty()));
        DroppedFilter {
            reason: self.reason,
            event_type,
            event_id,
            contact: contact_id.map(ContactHash::of),
            span_ms: self.since_ms.unwrap_or(0)..self.until_ms.unwrap_or(u64::MAX),
        }
    }

    /// What *Resend* takes. `None` for a single event, which has a button of its own.
    pub fn to_selection(&self) -> Option<Selection> {
        self.event_id.is_empty().then(|| Selection {
            reason: self.reason,
            event_type: self.event_type.clone(),
            contact_id: self.contact_id.clone(),
            since_ms: self.since_ms,
            until_ms: self.until_ms,
            excludes_discarded: self.reason.is_none(),
            ..Selection::of_dropped_list()
        })
    }

    pub fn is_reason(&self, reason: &DropReason) -> bool {
        self.reason.as_ref() == Some(reason)
    }

    pub fn is_empty(&self) -> bool {
        self.to_url_query("").is_empty()
    }

    /// The filters as the query of a URL, with the position of a page.
    pub fn to_url_query(&self, cursor: &str) -> String {
        let time = |at_ms: Option<u64>| at_ms.map(rfc3339).unwrap_or_default();
        url_query([
            ("reason", self.reason.map_or("", DropReason::as_str)),
            ("event_type", &self.event_type),
            ("event_id", &self.event_id),
            ("contact_id", &self.contact_id),
            ("since", &time(self.since_ms)),
            ("until", &time(self.until_ms)),
            ("cursor", cursor),
        ])
    }
}

/// The reasons to filter by, with their names.
pub fn reasons(texts: &Texts) -> Vec<(DropReason, Text)> {
    let reasons = DropReason::ALL.into_iter().filter(|reason| reason.is_resendable());
    reasons.map(|reason| (reason, reason_name(texts, reason))).collect()
}

pub fn reason_name(texts: &Texts, reason: DropReason) -> Text {
    match reason {
        DropReason::Retries => texts.dropped.by_retries,
        DropReason::BacklogEvents | DropReason::BacklogBytes => texts.dropped.by_backlog,
        DropReason::BacklogAge => texts.dropped.by_age,
        DropReason::Discarded | DropReason::EndpointDeleted => texts.dropped.manually,
    }
}
