//! The states by which a webhook's events are listed. The common ones are links in a row, and the others are in a menu.
//!
//! They look like filters of one list, but lead to three pages: the log, the queue and the dropped list are kept apart in the
//! store, each in its own order. *Sent* has no count, because it overlaps the others: a sum would suggest that events are
//! missing.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::records::Endpoint;

use super::controls::Period;
use super::event_log::{EventLog, Totals};
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::Timestamp;
use crate::widgets::url_query::with_query;

/// The filters that stay when the state changes, beside the period. The queue has no filters.
const SHARED_FILTERS: [&str; 3] = ["event_type", "event_id", "contact_id"];

/// Which events the list shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum View {
    /// All events of the log, with test events.
    Sent,
    Delivered,
    Waiting,
    Dropped,
    Failed,
    Tests,
    Skipped,
}

impl View {
    /// The part of the log that the parameter `outcome` names. An unknown value is ignored.
    pub fn of_outcome(outcome: &str) -> Self {
        let views = [Self::Delivered, Self::Failed, Self::Tests, Self::Skipped];
        views.into_iter().find(|view| view.outcome() == outcome).unwrap_or(Self::Sent)
    }

    /// The value of the parameter `outcome`.
    pub fn outcome(self) -> &'static str {
        match self {
            Self::Sent | Self::Waiting | Self::Dropped => "",
            Self::Delivered => "delivered",
            Self::Failed => "failed",
            Self::Tests => "test",
            Self::Skipped => "skipped",
        }
    }
}

#[derive(Template)]
#[template(path = "console/events/event_views.html")]
pub struct Views {
    texts: &'static Texts,
    current: View,
    links: [Link; 4],
    folded: [Link; 4],
    /// The time before which the counts of the log lack events.
    pub since: Option<Timestamp>,
}

/// The template escapes its values.
impl HtmlSafe for Views {}

struct Link {
    href: String,
    label: Text,
    count: Option<u64>,
    is_current: bool,
}

impl Views {
    /// `path` is that of the endpoint's page, and `params` are those of the current list.
    pub fn new(
        texts: &'static Texts,
        (path, params): (&str, &Params),
        endpoint: &Endpoint,
        totals: Totals,
        current: View,
    ) -> Self {
        let filtered = |list: &str, own: (&'static str, &str)| {
            let names = SHARED_FILTERS.into_iter().chain(Period::PARAMS);
            let shared = names.map(|name| (name, params.get(name).unwrap_or_default()));
            with_query(&format!("{path}/{list}"), [own].into_iter().chain(shared))
        };
        // The counts are those of whole lists, so they would not match a link that keeps a filter.
        let has_period = Period::of(params).is_ok_and(|period| period.is_set());
        let is_filtered = has_period || SHARED_FILTERS.iter().any(|name| params.get(name).is_some());
        let link = |view: View, label, count| {
            let count = if is_filtered && view != View::Waiting { None } else { count };
            let href = match view {
                View::Waiting => format!("{path}/queue"),
                View::Dropped => filtered("dropped", ("reason", "")),
                _ => filtered("attempts", ("outcome", view.outcome())),
            };
            Link { href, label, count, is_current: view == current }
        };
        let labels = &texts.event_list;
        let discarded = filtered("dropped", ("reason", DropReason::Discarded.as_str()));
        Self {
            texts,
            current,
            links: [
                link(View::Sent, labels.sent, None),
                link(View::Delivered, labels.delivered, Some(totals.delivered)),
                link(View::Waiting, labels.waiting, Some(endpoint.backlog_events)),
                link(View::Dropped, labels.dropped, Some(endpoint.dropped.events)),
            ],
            folded: [
                link(View::Failed, texts.figures.failed, Some(totals.failed_attempts)),
                link(View::Tests, labels.tests, None),
                link(View::Skipped, labels.skipped, None),
                Link { href: discarded, label: labels.discarded, count: None, is_current: false },
            ],
            since: if is_filtered { None } else { totals.since_ms.map(Timestamp) },
        }
    }

    /// The states for a page that does not read the log itself.
    pub async fn find(
        service: &Service,
        texts: &'static Texts,
        (at, path, params): (&EndpointPath, &str, &Params),
        endpoint: &Endpoint,
        current: View,
    ) -> Result<Self, Problem> {
        let totals = EventLog::read(service, at, &Filter::default(), None).await?.totals;
        Ok(Self::new(texts, (path, params), endpoint, totals, current))
    }

    pub fn outcome(&self) -> &'static str {
        self.current.outcome()
    }

    /// The name of the current state, if the menu hides it.
    pub fn folded_label(&self) -> Option<Text> {
        self.folded.iter().find(|link| link.is_current).map(|link| link.label)
    }
}
