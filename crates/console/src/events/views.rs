//! The filters above the list of events, each with its count.
//!
//! They look like filters of one list, but lead to three pages: the log, the queue and the dropped list are kept apart in the
//! store, each in its own order.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::history::attempts::Filter;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::store::records::Endpoint;

use super::event_log::{EventLog, Totals};
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::Timestamp;

/// Which events the list shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum View {
    /// All events of the log, with test events.
    Sent,
    Delivered,
    Waiting,
    Failed,
    Dropped,
}

#[derive(Template)]
#[template(path = "console/events/event_views.html")]
pub struct Views {
    texts: &'static Texts,
    links: [Link; 5],
    /// The time before which the counts of the log lack events.
    since: Option<Timestamp>,
}

/// The template escapes its values.
impl HtmlSafe for Views {}

struct Link {
    href: String,
    label: Text,
    count: u64,
    is_current: bool,
}

impl Views {
    /// `path` is that of the endpoint's page.
    pub fn new(texts: &'static Texts, path: &str, endpoint: &Endpoint, totals: Totals, current: View) -> Self {
        let labels = &texts.event_list;
        let links = [
            (View::Sent, "attempts", labels.sent, totals.all),
            (View::Delivered, "attempts?outcome=delivered", labels.delivered, totals.delivered),
            (View::Waiting, "queue", labels.waiting, endpoint.backlog_events),
            (View::Failed, "attempts?outcome=failed", texts.figures.failed, totals.failed_attempts),
            (View::Dropped, "dropped", labels.dropped, endpoint.dropped.events),
        ];
        let link = |(view, page, label, count)| Link {
            href: format!("{path}/{page}"),
            label,
            count,
            is_current: view == current,
        };
        Self { texts, links: links.map(link), since: totals.since_ms.map(Timestamp) }
    }

    /// The filters for a page that does not read the log itself.
    pub async fn find(
        service: &Service,
        texts: &'static Texts,
        (at, path): (&EndpointPath, &str),
        endpoint: &Endpoint,
        current: View,
    ) -> Result<Self, Problem> {
        let totals = EventLog::read(service, at, &Filter::default(), None).await?.totals;
        Ok(Self::new(texts, path, endpoint, totals, current))
    }
}
