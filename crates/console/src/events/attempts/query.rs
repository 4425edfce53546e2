//! Which part of an endpoint's log a page shows. The URL of the page has it.

use recadero_api::Problem;
use recadero_api::history::attempts::{Filter, StatusFilter};
use recadero_api::request::page::Params;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::ids::ContactHash;
use recadero_core::store::records::{Attempt, Config};

use crate::events::controls::Period;
use crate::events::event_log::Column;
use crate::events::send_again::Selection;
use crate::events::views::View;
use crate::widgets::sort::Sort;
use crate::widgets::url_query::url_query;

/// Which part of the log is shown. An empty filter matches all attempts.
#[derive(Clone)]
pub struct LogQuery {
    pub view: View,
    /// A status or a class of them, as in the API.
    pub status: String,
    pub reason: String,
    pub event_type: String,
    pub event_id: String,
    pub contact_id: String,
    pub batch: String,
    pub period: Period,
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
        Ok(Self {
            view: View::of_outcome(&text("outcome")),
            status: text_if("status", |text| StatusFilter::parse(text).is_some()),
            reason: text_if("reason", |text| FailureReason::ALL.iter().any(|it| it.as_str() == text)),
            event_type: text("event_type"),
            event_id: text("event_id"),
            contact_id: text("contact_id"),
            batch: text("batch"),
            period: Period::of(params)?,
            before: Before::parse(&text("before")),
            sort: Sort::of(params),
            is_live: params.get("live").is_some(),
        })
    }

    /// Selects attempts. A test is no outcome of an attempt, so [`Self::admits`] has to select those.
    pub fn filter(&self, config: &Config) -> Filter<'_> {
        let [reason, event_type, event_id, contact, batch] =
            [&self.reason, &self.event_type, &self.event_id, &self.contact_id, &self.batch]
                .map(|text| Some(text.as_str()).filter(|it| !it.is_empty()));
        Filter {
            outcome: if matches!(self.view, View::Sent | View::Tests) { None } else { Some(self.view.outcome()) },
            status: StatusFilter::parse(&self.status),
            reason,
            event_type,
            event_id,
            batch,
            contact: contact.map(|contact| ContactHash::of(contact).keyed(config.contact_key)),
            since_ms: self.period.start_ms(),
            until_ms: self.period.end_ms(),
        }
    }

    /// Whether the list has an attempt that [`Self::filter`] has selected.
    pub fn admits(&self, attempt: &Attempt) -> bool {
        self.view != View::Tests || attempt.is_test()
    }

    /// Whether the archive can have such attempts. It has no tests.
    pub fn can_be_archived(&self) -> bool {
        self.view != View::Tests
    }

    /// Whether it asks for something that can be older than the recent attempts.
    pub fn looks_back(&self) -> bool {
        let has_id = !self.event_id.is_empty() || !self.contact_id.is_empty();
        self.can_be_archived() && (self.period.is_set() || self.before.is_some() || has_id)
    }

    /// What *Resend* takes. `None` if a replay cannot select the same events.
    pub fn to_selection(&self) -> Option<Selection> {
        if [&self.status, &self.reason, &self.event_id, &self.batch].iter().any(|text| !text.is_empty()) {
            return None;
        }
        let dropped = match self.view {
            View::Sent => None,
            View::Delivered => Some(false),
            // The other events with a failed attempt have arrived since, or are still retried.
            View::Failed => Some(true),
            _ => return None,
        };
        Some(Selection {
            dropped,
            reason: None,
            event_type: self.event_type.clone(),
            contact_id: self.contact_id.clone(),
            since_ms: self.period.start_ms(),
            until_ms: self.period.end_ms(),
            excludes_discarded: true,
            is_only_recent: false,
        })
    }

    /// The filters with their names in a URL, without the period.
    fn filters(&self) -> [(&'static str, String); 7] {
        [
            ("outcome", self.view.outcome().to_owned()),
            ("event_id", self.event_id.clone()),
            ("event_type", self.event_type.clone()),
            ("status", self.status.clone()),
            ("reason", self.reason.clone()),
            ("contact_id", self.contact_id.clone()),
            ("batch", self.batch.clone()),
        ]
    }

    pub fn has_filter(&self) -> bool {
        self.before.is_some() || self.period.is_set() || self.filters().iter().any(|(_, value)| !value.is_empty())
    }

    /// The filters and the order as the query of a URL, followed by another parameter.
    pub fn to_url_query(&self, name: &'static str, value: &str) -> String {
        let before = self.before.map(|before| before.end().to_string()).unwrap_or_default();
        let others = [("before", before), ("sort", self.sort.to_param()), (name, value.to_owned())];
        url_query(self.filters().into_iter().chain(self.period.to_params()).chain(others))
    }
}
