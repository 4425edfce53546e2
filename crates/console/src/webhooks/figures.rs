//! The numbers about an endpoint: its waiting and dropped events, and its attempts of the last 24 hours.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::store::records::{Endpoint, HourStats};

use crate::texts::Texts;
use crate::widgets::timestamp::{Age, Timestamp};

/// The events that an endpoint's receiver does not have.
pub struct Undelivered {
    pub waiting: u64,
    /// The age of the oldest waiting event.
    pub oldest: Option<Age>,
    pub dropped: u64,
    /// Events that were dropped too, but are not in the dropped list. No page shows "0 dropped" beside them.
    pub lost: u64,
    /// When the first dropped event can no longer be recovered.
    pub expires: Option<Timestamp>,
}

impl Undelivered {
    pub fn of(endpoint: &Endpoint, now_ms: u64) -> Self {
        Self {
            waiting: endpoint.backlog_events,
            oldest: endpoint.oldest_ms.map(|at_ms| Age::new(at_ms, now_ms)),
            dropped: endpoint.dropped.events,
            lost: endpoint.dropped.gone,
            expires: endpoint.dropped.expires_ms.map(Timestamp),
        }
    }
}

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/figures.html")]
pub struct Figures {
    texts: &'static Texts,
    /// The path of the endpoint's page.
    path: String,
    undelivered: Undelivered,
    /// The numbers of delivered and of failed attempts.
    attempts: Option<(u64, u64)>,
}

/// The template escapes its values.
impl HtmlSafe for Figures {}

impl Figures {
    pub fn new(texts: &'static Texts, path: String, undelivered: Undelivered) -> Self {
        Self { texts, path, undelivered, attempts: None }
    }

    pub fn with_attempts(self, hours: &[HourStats]) -> Self {
        let sum = |count: fn(&HourStats) -> u64| hours.iter().map(count).sum();
        Self { attempts: Some((sum(|hour| hour.delivered), sum(|hour| hour.failed))), ..self }
    }
}
