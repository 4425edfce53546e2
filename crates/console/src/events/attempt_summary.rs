//! An attempt in a list: what was sent, what came of it, and what happens next.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_api::Service;
use recadero_api::request::segment;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{ContactHash, EventId};
use recadero_core::store::history::EventState;
use recadero_core::store::records::{Attempt, AttemptRow, Consequence, Endpoint};
use recadero_history::Records;

use super::event::event_state::{Wait, badge};
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::{Timestamp, duration_ms};
use crate::widgets::{event_names, result};

pub struct AttemptSummary {
    pub number: u64,
    pub at: Timestamp,
    pub event_name: String,
    pub event_id: EventId,
    /// The page of the event, with this attempt.
    pub path: String,
    pub contact: Option<ContactHash>,
    /// Such as `Attempt 2 of 4`. Empty unless the attempt or an earlier one has failed.
    pub attempt: String,
    pub is_test: bool,
    pub is_resend: bool,
    pub is_split: bool,
    pub class: &'static str,
    pub result: String,
    pub duration: String,
    pub next: Option<Next>,
    /// What the receiver answered, such as `HTTP 200`, if `result` does not say.
    pub answer: Option<String>,
    /// When a retry was planned. It is shown only while the event waits for it.
    retry_ms: Option<u64>,
}

/// What follows a failed attempt.
pub struct Next {
    pub text: Text,
    pub at: Option<Timestamp>,
}

impl Next {
    /// What was recorded with the attempt.
    fn of(texts: &Texts, attempt: &Attempt) -> Option<Self> {
        if attempt.is_test() || !matches!(attempt.row.outcome, Outcome::Failed(_)) {
            return None;
        }
        let text = match attempt.consequence()? {
            Consequence::Retry if attempt.row.is_split() => texts.batches.after_split,
            Consequence::Retry => return None,
            Consequence::Held | Consequence::AutomaticTry => texts.log.held,
            Consequence::Dropped => texts.log.dropped,
        };
        Some(Self { text, at: None })
    }
}

/// How many attempts an event got at the time of a row.
fn attempts_max(service: &Service, row: &AttemptRow) -> usize {
    let attempts = row.limits().map_or(service.policy.retry_delays.len() + 1, |applied| applied.attempts);
    attempts.max(row.attempt as usize)
}

impl AttemptSummary {
    /// `endpoint_path` is the path of the endpoint's page.
    pub fn new(service: &Service, texts: &Texts, endpoint: &Endpoint, endpoint_path: &str, attempt: Attempt) -> Self {
        let next = Next::of(texts, &attempt);
        let is_automatic = attempt.consequence() == Some(Consequence::AutomaticTry);
        let (is_test, row) = (attempt.is_test(), attempt.row);
        let of_all =
            || format!("{} {}", texts.log.attempt, (texts.log.attempt_of)(row.attempt, attempts_max(service, &row)));
        Self {
            number: attempt.number,
            at: Timestamp(attempt.at_ms),
            event_name: event_names::name(texts, &service.event_types, &row.event_type),
            path: format!("{endpoint_path}/events/{}?attempt={}", path_segment(&row.event_id), attempt.number),
            contact: row.contact,
            attempt: match row.outcome {
                _ if is_automatic => texts.log.automatic_try.to_owned(),
                Outcome::Failed(_) if row.is_split() => texts.batches.split.to_owned(),
                Outcome::Failed(_) if !is_test => of_all(),
                Outcome::Delivered if row.attempt > 1 => (texts.event_list.later_attempt)(row.attempt),
                _ => String::new(),
            },
            is_test,
            is_resend: row.resend,
            is_split: row.is_split(),
            class: row.outcome.as_str(),
            result: result::label(texts, &row, endpoint.config.timeout_under(&service.policy)),
            duration: duration_ms(row.duration_ms),
            next,
            answer: match row.outcome {
                Outcome::Delivered => row.status.map(|status| format!("HTTP {status}")),
                Outcome::Failed(_) | Outcome::Skipped(_) => None,
            },
            retry_ms: if is_automatic { None } else { attempt.next_attempt_ms },
            event_id: row.event_id,
        }
    }

    /// Adds the time of the retry to the latest attempt of an event, if the event still waits for it.
    pub fn add_retry(&mut self, texts: &Texts, wait: Option<Wait>) {
        let is_planned = wait == Some(Wait::Retry) || wait == Some(Wait::Queued) && self.is_split;
        if is_planned && let Some(at_ms) = self.retry_ms {
            self.next = Some(Next { text: texts.log.retry_at, at: Some(Timestamp(at_ms)) });
        }
    }

    /// For a row that stands for its event, shows the state of the event, with the failure as its cause.
    pub fn show_present(&mut self, texts: &Texts, endpoint: &Endpoint, records: &Records) {
        let wait = Wait::of(endpoint, records.located.as_ref(), records.attempts.first());
        let is_stopped = endpoint.paused || endpoint.disabled.is_some();
        self.next = None;
        if let Some(state) = records.state() {
            let (class, label) = match state {
                EventState::Waiting if wait == Some(Wait::Held) => ("warn", texts.log.held),
                EventState::Delivered => ("healthy", texts.log.delivered_earlier),
                _ => badge(texts, Some(state)),
            };
            self.class = class;
            self.answer = Some(std::mem::replace(&mut self.result, label.to_owned()));
            if state == EventState::Waiting && self.is_split && !is_stopped {
                self.next = Some(Next { text: texts.batches.after_split, at: None });
            }
        }
        if !is_stopped {
            self.add_retry(texts, wait);
        }
    }
}

/// The characters of an event's id that are encoded in a path. The usual ids stay readable.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// An event's id as a segment of a path.
pub fn path_segment(event: &EventId) -> String {
    segment::protect(event.as_str()).unwrap_or_else(|| utf8_percent_encode(event.as_str(), ENCODED).to_string())
}
