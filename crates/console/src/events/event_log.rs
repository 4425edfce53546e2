//! The log of an endpoint by event: each event once, with all attempts that the log still has.
//!
//! An event's attempts can be anywhere in the log: other lanes continue while it waits for a retry, and it may be resent days
//! later. The whole log is therefore read for a page. It is bounded, and this takes a few milliseconds.
//!
//! Events are in the order of their latest attempts, or of the durations of these. The pages that follow ignore attempts that
//! were made after the first page was read, so that each event is on exactly one of them.
//!
//! With an archive, the log has no such bound. It is then read in parts, and each part is shown like a whole log.

use std::collections::HashMap;

use recadero_api::history::attempts::Filter;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::EventId;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::seek::Seek;
use recadero_history::{Answer, MissingAttempts, Reader};

use super::attempt_summary::AttemptSummary;
use crate::texts::Texts;
use crate::widgets::list_page::ListPage;
use crate::widgets::sort;
use crate::widgets::sort::Sort;

/// The number of attempts in a part of a log that reaches into the archive.
const PART_ATTEMPTS: usize = 1_000;

/// An event with its attempts.
pub struct LoggedEvent {
    pub latest: AttemptSummary,
    /// The name of its contact, once [`contacts::complete`](super::contacts::complete) has found it.
    pub contact: Option<String>,
    /// The attempts before the latest one, newest first.
    pub earlier: Vec<AttemptSummary>,
    /// Whether only earlier attempts match the filter, and have to be seen.
    pub is_open: bool,
    /// All of its attempts if the latest has failed, so that its state can be looked up. Otherwise none.
    pub undecided: Vec<Attempt>,
    /// Which attempts may be missing from these.
    pub missing: MissingAttempts,
}

impl LoggedEvent {
    /// Whether a list needs a column for contacts.
    pub fn any_has_contact(events: &[Self]) -> bool {
        events.iter().any(|event| event.contact.is_some())
    }
}

/// How many delivered events and failed attempts the log has, whatever the filter.
#[derive(Clone, Copy)]
pub struct Totals {
    pub delivered: u64,
    pub failed_attempts: u64,
    /// The time before which the log lacks attempts, if it lacks any.
    pub since_ms: Option<u64>,
}

/// What the log can be sorted by.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Column {
    Time,
    /// The duration of the latest attempt.
    Duration,
}

impl sort::Column for Column {
    const ALL: &'static [(Self, &'static str)] = &[(Self::Time, "time"), (Self::Duration, "duration")];
    const DEFAULT: Sort<Self> = Sort { by: Self::Time, is_descending: true };

    fn starts_descending(self) -> bool {
        true
    }
}

/// The place of an event in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Position {
    /// The number of the newest attempt that the first page knew.
    pub newest: u64,
    /// The duration of the event's latest attempt if the log is sorted by it, and its number.
    place: (u64, u64),
}

impl Position {
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split(' ').map(|number| number.parse().ok());
        let mut next = || numbers.next().flatten();
        Some(Self { newest: next()?, place: (next()?, next()?) })
    }
}

/// The log, or its newest part.
pub struct EventLog {
    /// The events with the latest attempt first.
    events: Vec<Event>,
    /// The number of the newest attempt, if there is one.
    pub newest: Option<u64>,
    pub totals: Totals,
    /// Older attempts may have numbers below this one.
    pub older: Option<u64>,
    /// Whether only some attempts were read, so that it is unknown what followed them.
    is_selection: bool,
    /// Whether the archive could not be read.
    pub is_incomplete: bool,
}

struct Event {
    /// Newest first, and never empty.
    attempts: Vec<Attempt>,
    /// The number of the newest attempt that matches the filter.
    matching: Option<u64>,
}

impl Event {
    fn place(&self, sort: Sort<Column>) -> (u64, u64) {
        let latest = &self.attempts[0];
        (if sort.by == Column::Duration { latest.row.duration_ms } else { 0 }, latest.number)
    }
}

impl EventLog {
    /// Reads the log up to an attempt. An event matches the filter if one of its attempts does.
    pub async fn read(
        service: &Service,
        at: &EndpointPath,
        filter: &Filter<'_>,
        newest: Option<u64>,
    ) -> Result<Self, Problem> {
        let before = newest.map(|newest| newest.saturating_add(1));
        Ok(Self::new(service.history(&at.workspace).log_without_responses(&at.endpoint, before).await?, filter))
    }

    /// Reads the newest attempts below a number that match a filter, of any age.
    pub async fn read_part(
        history: &Reader<'_>,
        endpoint: &Endpoint,
        filter: &Filter<'_>,
        before: Option<u64>,
    ) -> Result<Self, Problem> {
        let part = history.attempts(endpoint, filter, before, PART_ATTEMPTS).await?;
        let is_selection = filter.outcome.is_some()
            || filter.status.is_some()
            || filter.reason.is_some()
            || filter.batch.is_some()
            || filter.until_ms.is_some()
            || before.is_some();
        Ok(Self { is_selection, ..Self::new(part, filter) })
    }

    /// Groups attempts, newest first.
    pub fn new(log: Answer<Attempt>, filter: &Filter<'_>) -> Self {
        let newest = log.rows.first().map(|attempt| attempt.number);
        let older = log.next.filter(|number| *number > 1);
        let since_ms = log.missing.until_ms();
        let mut events: Vec<Event> = Vec::new();
        let mut indices: HashMap<EventId, usize> = HashMap::new();
        for attempt in log.rows {
            let index = *indices.entry(attempt.row.event_id.clone()).or_insert(events.len());
            if index == events.len() {
                events.push(Event { attempts: Vec::new(), matching: None });
            }
            let event = &mut events[index];
            event.matching = event.matching.or_else(|| matches(filter, &attempt).then_some(attempt.number));
            event.attempts.push(attempt);
        }
        let delivered = Filter { outcome: Some("delivered"), ..Filter::default() };
        let is_delivered = |event: &&Event| event.attempts.iter().any(|attempt| matches(&delivered, attempt));
        let delivered = events.iter().filter(is_delivered).count() as u64;
        let failed = Filter { outcome: Some("failed"), ..Filter::default() };
        let attempts = events.iter().flat_map(|event| &event.attempts);
        let failed_attempts = attempts.filter(|attempt| matches(&failed, attempt)).count() as u64;
        let totals = Totals { delivered, failed_attempts, since_ms };
        events.retain(|event| event.matching.is_some());
        Self { events, newest, totals, older, is_selection: false, is_incomplete: log.missing.is_interrupted() }
    }

    /// Keeps only the events whose latest attempt is wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&Attempt) -> bool) {
        self.events.retain(|event| is_wanted(&event.attempts[0]));
    }

    /// How many events match the filter.
    pub fn count(&self) -> usize {
        self.events.len()
    }

    /// Returns a page of at most `limit` events. `None` if the log no longer has those at the position.
    pub fn page(
        mut self,
        service: &Service,
        texts: &Texts,
        endpoint: &Endpoint,
        endpoint_path: &str,
        (seek, sort): (&Seek<Position>, Sort<Column>),
        limit: usize,
    ) -> Option<ListPage<LoggedEvent>> {
        self.events.sort_by(|a, b| sort.direct(a.place(sort).cmp(&b.place(sort))));
        let events = self.events.into_iter();
        let events = seek.select(events, limit + 1, |event, other| sort.direct(event.place(sort).cmp(&other.place)));
        let position = |event: &Event| {
            let (value, number) = event.place(sort);
            format!("{} {value} {number}", self.newest.unwrap_or_default())
        };
        let page = ListPage::new(seek, events, limit, position)?;
        let missing = match self.totals.since_ms {
            _ if self.is_selection => MissingAttempts::Any,
            Some(since_ms) => MissingAttempts::Until(since_ms),
            None => MissingAttempts::None,
        };
        let show = |event: Event| {
            let is_open = event.matching != event.attempts.first().map(|attempt| attempt.number);
            let last = event.attempts.first()?;
            let has_failed = matches!(last.row.outcome, Outcome::Failed(_)) && !last.is_test();
            let undecided = if has_failed { event.attempts.clone() } else { Vec::new() };
            let mut summaries = event
                .attempts
                .into_iter()
                .map(|attempt| AttemptSummary::new(service, texts, endpoint, endpoint_path, attempt));
            let mut latest = summaries.next()?;
            latest.next = None;
            Some(LoggedEvent { latest, contact: None, earlier: summaries.collect(), is_open, undecided, missing })
        };
        Some(page.filter_map(show))
    }
}

/// Test events and split batches are neither deliveries nor failures of the endpoint.
fn matches(filter: &Filter<'_>, attempt: &Attempt) -> bool {
    filter.matches(attempt) && !((attempt.is_test() || attempt.row.is_split()) && filter.outcome.is_some())
}

#[cfg(test)]
mod tests {
    use recadero_core::attempts::attempt::{ConnectTimes, FailureReason};
    use recadero_core::credentials::signing::SignedBy;
    use recadero_core::ids::EventType;
    use recadero_core::store::records::AttemptRow;

    use super::*;

    /// An attempt that is described like `3 e1 failed`.
    fn attempt(text: &str) -> Attempt {
        let [number, event, outcome] = text.split(' ').collect::<Vec<_>>()[..] else { panic!("{text}") };
        let is_failed = outcome == "failed";
        let row = AttemptRow {
            event_id: EventId::trusted(event),
            event_type: EventType::trusted("message.sent"),
            contact: None,
            attempt: 1,
            duration_ms: 1,
            outcome: if is_failed { Outcome::Failed(FailureReason::Timeout) } else { Outcome::Delivered },
            status: None,
            resend: false,
            excerpt: String::new(),
            response_headers: String::new(),
            detail: String::new(),
            remarks: Vec::new(),
            reconnected: false,
            connect_times: ConnectTimes::default(),
            signed_ms: 1,
            signed_by: SignedBy::default(),
            batch: None,
            config_version: 1,
            kept_whole: false,
            applied: None,
        };
        Attempt { number: number.parse().unwrap(), seq: 1, at_ms: 1, next_attempt_ms: is_failed.then_some(2), row }
    }

    fn log(filter: &Filter<'_>, attempts: &[&str]) -> EventLog {
        let mut log = Answer::default();
        log.rows.extend(attempts.iter().map(|text| attempt(text)));
        EventLog::new(log, filter)
    }

    #[test]
    fn an_event_is_listed_once_with_all_its_attempts_if_one_matches() {
        let attempts = ["5 e1 delivered", "4 e2 delivered", "3 e1 failed", "2 e3 failed", "1 e1 failed"];
        let numbers = |filter: &Filter<'_>| -> Vec<(Vec<u64>, Option<u64>)> {
            let events = log(filter, &attempts).events.into_iter();
            events.map(|it| (it.attempts.iter().map(|attempt| attempt.number).collect(), it.matching)).collect()
        };
        let all = [(vec![5, 3, 1], Some(5)), (vec![4], Some(4)), (vec![2], Some(2))];
        assert_eq!(numbers(&Filter::default()), all);
        let failed = Filter { outcome: Some("failed"), ..Filter::default() };
        assert_eq!(numbers(&failed), [(vec![5, 3, 1], Some(3)), (vec![2], Some(2))]);
    }
}
