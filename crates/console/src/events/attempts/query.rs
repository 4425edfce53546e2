//! Which part of an endpoint's log a page shows. The URL of the page has it.

use std::ops::Range;

use recadero_api::Problem;
use recadero_api::history::attempts::{Filter, OUTCOMES, StatusFilter};
use recadero_api::request::page::Params;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::clock::rfc3339;
use recadero_core::ids::ContactHash;
use recadero_core::store::records::Config;

use crate::events::event_log::Column;
use crate::events::send_again::Selection;
use crate::events::views::View;
use crate::widgets::sort::Sort;
use crate::widgets::time_field;
use crate::widgets::url_query::url_query;

/// Which part of the log is shown. An empty filter matches all attempts.
#[derive(Clone)]
pub struct LogQuery {
    pub outcome: String,
    /// A status or a class of them, as in the API.
    pub status: String,
    pub reason: String,
    pub event_type: String,
    pub event_id: String,
    pub contact_id: String,
    pub batch: String,
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
    /// A day as it was entered, the distances of its beginning and its end from UTC, and its period.
    pub day: String,
    pub day_offset: String,
    pub day_end_offset: String,
    pub day_ms: Option<Range<u64>>,
    pub before: Option<Before>,
    pub sort: Sort<Column>,
    pub is_live: bool,
}

/// Where a part of the log ends that reaches into the archive.
#[derive(Clone, Copy)]
pub enum Before {
    /// It has the attempts with lower numbers.
    Number(u64),
    /// It has the newest attempts, because the store has none whose number could be named.
    End,
}

impl Before {
    /// Reads the number that [`Self::end`] gives a URL.
    fn parse(text: &str) -> Option<Self> {
        match text.parse().ok()? {
            u64::MAX => Some(Self::End),
            number => Some(Self::Number(number)),
        }
    }

    /// The end of the range of the part's numbers, which can be open.
    pub fn end(self) -> u64 {
        match self {
            Self::Number(number) => number,
            Self::End => u64::MAX,
        }
    }
}

impl LogQuery {
    /// Reads the query of a page's URL. An unknown outcome, reason or status is ignored.
    pub fn of(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default().to_owned();
        let text_if = |name, is_known: fn(&str) -> bool| {
            let value = text(name);
            if is_known(&value) { value } else { String::new() }
        };
        let time = |name| time_field::parse(name, &text(name), &text("offset"));
        Ok(Self {
            outcome: text_if("outcome", |text| OUTCOMES.contains(&text)),
            status: text_if("status", |text| StatusFilter::parse(text).is_some()),
            reason: text_if("reason", |text| FailureReason::ALL.iter().any(|it| it.as_str() == text)),
            event_type: text("event_type"),
            event_id: text("event_id"),
            contact_id: text("contact_id"),
            batch: text("batch"),
            since_ms: time("since")?,
            until_ms: time("until")?,
            day: text("day"),
            day_offset: params.get("day").and(params.get("offset")).unwrap_or_default().to_owned(),
            day_end_offset: text("end_offset"),
            day_ms: time_field::parse_day("day", &text("day"), &text("offset"), params.get("end_offset"))?,
            before: Before::parse(&text("before")),
            sort: Sort::of(params),
            is_live: params.get("live").is_some(),
        })
    }

    pub fn filter(&self, config: &Config) -> Filter<'_> {
        let [outcome, reason, event_type, event_id, contact, batch] =
            [&self.outcome, &self.reason, &self.event_type, &self.event_id, &self.contact_id, &self.batch]
                .map(|text| Some(text.as_str()).filter(|it| !it.is_empty()));
        Filter {
            outcome,
            status: StatusFilter::parse(&self.status),
            reason,
            event_type,
            event_id,
            batch,
            contact: contact.map(|contact| ContactHash::of(contact).keyed(config.contact_key)),
            since_ms: self.since_ms.into_iter().chain(self.day_ms.as_ref().map(|day| day.start)).max(),
            until_ms: self.until_ms.into_iter().chain(self.day_ms.as_ref().map(|day| day.end)).min(),
        }
    }

    /// Whether it asks for something that can be older than the recent attempts.
    pub fn looks_back(&self) -> bool {
        let has_period = self.day_ms.is_some() || self.since_ms.is_some() || self.until_ms.is_some();
        has_period || self.before.is_some() || !self.event_id.is_empty() || !self.contact_id.is_empty()
    }

    /// What *Resend* takes. `None` if a replay cannot select the same events.
    pub fn to_selection(&self, config: &Config) -> Option<Selection> {
        if [&self.status, &self.reason, &self.event_id, &self.batch].iter().any(|text| !text.is_empty()) {
            return None;
        }
        let dropped = match self.outcome.as_str() {
            "" => None,
            "delivered" => Some(false),
            // The other events with a failed attempt have arrived since, or are still retried.
            "failed" => Some(true),
            _ => return None,
        };
        let Filter { since_ms, until_ms, .. } = self.filter(config);
        Some(Selection {
            dropped,
            reason: None,
            event_type: self.event_type.clone(),
            contact_id: self.contact_id.clone(),
            since_ms,
            until_ms,
            excludes_discarded: true,
            is_only_recent: false,
        })
    }

    /// The filters with their names in a URL. The first three are always visible.
    fn filters(&self) -> [(&'static str, String); 10] {
        let time = |at_ms: Option<u64>| at_ms.map(rfc3339).unwrap_or_default();
        [
            ("outcome", self.outcome.clone()),
            ("event_id", self.event_id.clone()),
            ("day", self.day.clone()),
            ("event_type", self.event_type.clone()),
            ("status", self.status.clone()),
            ("reason", self.reason.clone()),
            ("contact_id", self.contact_id.clone()),
            ("batch", self.batch.clone()),
            ("since", time(self.since_ms)),
            ("until", time(self.until_ms)),
        ]
    }

    pub fn has_filter(&self) -> bool {
        self.before.is_some() || self.filters().iter().any(|(_, value)| !value.is_empty())
    }

    /// Whether a filter is set that the links above the list do not show.
    pub fn has_more_filters(&self) -> bool {
        self.outcome == "skipped" || self.filters()[3..].iter().any(|(_, value)| !value.is_empty())
    }

    pub fn view(&self) -> View {
        match self.outcome.as_str() {
            "delivered" => View::Delivered,
            "failed" => View::Failed,
            _ => View::Sent,
        }
    }

    /// The filters and the order as the query of a URL, followed by another parameter.
    pub fn to_url_query(&self, name: &'static str, value: &str) -> String {
        let before = self.before.map(|before| before.end().to_string()).unwrap_or_default();
        let others = [
            ("offset", self.day_offset.clone()),
            ("end_offset", self.day_end_offset.clone()),
            ("before", before),
            ("sort", self.sort.to_param()),
        ];
        url_query(self.filters().into_iter().chain(others).chain([(name, value.to_owned())]))
    }
}
