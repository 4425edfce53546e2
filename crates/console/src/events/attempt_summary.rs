//! An attempt in a list: what was sent, what came of it, and what happens next.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_api::Service;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{ContactHash, EventId};
use recadero_core::store::records::{Attempt, AttemptRow, Endpoint};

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
}

/// What follows a failed attempt.
pub struct Next {
    pub text: Text,
    pub at: Option<Timestamp>,
}

impl Next {
    pub fn of(service: &Service, texts: &Texts, attempt: &Attempt) -> Option<Self> {
        if attempt.is_test() || !matches!(attempt.row.outcome, Outcome::Failed(_)) {
            return None;
        }
        Some(match attempt.next_attempt_ms {
            Some(at_ms) => Self { text: texts.log.retry_at, at: Some(Timestamp(at_ms)) },
            None if attempt.row.is_split() => Self { text: texts.batches.after_split, at: None },
            None if attempt.row.attempt as usize >= attempts_max(service, &attempt.row) => {
                Self { text: texts.log.dropped, at: None }
            }
            // The failure has disabled the webhook, and the event stays in the queue.
            None => Self { text: texts.log.on_hold, at: None },
        })
    }
}

/// How many attempts an event got at the time of a row.
pub fn attempts_max(service: &Service, row: &AttemptRow) -> usize {
    let attempts = row.applied.map_or(service.policy.retry_delays.len() + 1, |applied| applied.attempts);
    attempts.max(row.attempt as usize)
}

impl AttemptSummary {
    /// `endpoint_path` is the path of the endpoint's page.
    pub fn new(service: &Service, texts: &Texts, endpoint: &Endpoint, endpoint_path: &str, attempt: Attempt) -> Self {
        let next = Next::of(service, texts, &attempt);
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
            event_id: row.event_id,
        }
    }

    /// Corrects the last attempt of an event that is in the queue. Its row does not say that the event was held or restored,
    /// or that the endpoint has stopped since.
    pub fn still_waits(&mut self, texts: &Texts, endpoint: &Endpoint) {
        let is_stopped = endpoint.paused || endpoint.disabled.is_some();
        if let Some(next) = self.next.as_mut().filter(|next| is_stopped || next.at.is_none() && !self.is_split) {
            *next = Next { text: texts.log.on_hold, at: None };
        }
    }
}

/// The characters of an event's id that are encoded in a path. The usual ids stay readable.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// An event's id as a segment of a path.
pub fn path_segment(event: &EventId) -> String {
    utf8_percent_encode(event.as_str(), ENCODED).to_string()
}
