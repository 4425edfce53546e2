//! Which dropped events the list shows. They are the filters of the API, and the URL of the page has them.

use recadero_api::history::dropped::DroppedFilter;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::ids::ContactHash;
use recadero_core::reporting::notice::DropReason;

use crate::events::controls::{self, Field, Period};
use crate::events::send_again::Selection;
use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::periods::Periods;
use crate::widgets::url_query::url_query;

/// The values of the form. An empty one matches all events.
#[derive(Clone)]
pub struct Filters {
    pub reason: Option<DropReason>,
    pub event_type: String,
    pub event_id: String,
    pub contact_id: String,
    /// When the events were dropped.
    pub period: Period,
}

impl Filters {
    /// Reads the query of the page's URL. An unknown reason is ignored.
    pub fn of(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default().to_owned();
        Ok(Self {
            reason: DropReason::parse(&text("reason")).filter(|reason| reason.is_resendable()),
            event_type: text("event_type"),
            event_id: text("event_id"),
            contact_id: text("contact_id"),
            period: Period::of(params)?,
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
            span_ms: self.period.start_ms().unwrap_or(0)..self.period.end_ms().unwrap_or(u64::MAX),
        }
    }

    /// What *Resend* takes. `None` for a single event, which has a button of its own.
    pub fn to_selection(&self) -> Option<Selection> {
        self.event_id.is_empty().then(|| Selection {
            reason: self.reason,
            event_type: self.event_type.clone(),
            contact_id: self.contact_id.clone(),
            since_ms: self.period.start_ms(),
            until_ms: self.period.end_ms(),
            excludes_discarded: self.reason.is_none(),
            ..Selection::of_dropped_list()
        })
    }

    /// The fields that show these filters.
    pub fn to_controls(&self, service: &Service, page: &Page) -> controls::Filters {
        let texts = page.texts;
        let reason = self.reason.map_or("", DropReason::as_str);
        controls::Filters {
            period: self.period.clone(),
            since_label: texts.dropped.since,
            until_label: texts.dropped.until,
            recent: Periods::new(page, service.now_ms()),
            fields: vec![
                Field::event_type(service, texts, &self.event_type),
                Field::choice("reason", texts.terms.reason, reason, texts.terms.any, reasons(texts)),
                Field::typed("event_id", texts.log.event_id, &self.event_id),
                Field::typed("contact_id", texts.log.contact_id, &self.contact_id),
            ],
        }
    }

    pub fn is_empty(&self) -> bool {
        self.to_url_query("").is_empty()
    }

    /// The filters as the query of a URL, with the position of a page.
    pub fn to_url_query(&self, cursor: &str) -> String {
        let own = [
            ("reason", self.reason.map_or("", DropReason::as_str).to_owned()),
            ("event_type", self.event_type.clone()),
            ("event_id", self.event_id.clone()),
            ("contact_id", self.contact_id.clone()),
        ];
        url_query(own.into_iter().chain(self.period.to_params()).chain([("cursor", cursor.to_owned())]))
    }
}

/// The reasons to filter by, with their names.
fn reasons(texts: &Texts) -> Vec<(String, String)> {
    let reasons = DropReason::ALL.into_iter().filter(|reason| reason.is_resendable());
    reasons.map(|reason| (reason.as_str().to_owned(), reason_name(texts, reason).to_owned())).collect()
}

pub fn reason_name(texts: &Texts, reason: DropReason) -> Text {
    match reason {
        DropReason::Retries => texts.dropped.by_retries,
        DropReason::BacklogEvents | DropReason::BacklogBytes => texts.dropped.by_backlog,
        DropReason::BacklogAge => texts.dropped.by_age,
        DropReason::Discarded | DropReason::EndpointDeleted => texts.dropped.manually,
    }
}
