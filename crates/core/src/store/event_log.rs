//! The log of a workspace's events, a view of the [archive](super::archive).

use std::fmt;
use std::ops::Range;

use super::archive::Lack;
use super::history::EventState;
use super::queued_event::QueuedEvent;
use crate::ids::{ContactHash, EndpointId};
use crate::parsing::search_term::SearchTerm;

/// The number of deliveries that an event has in a list.
pub const LISTED_DELIVERIES_MAX: usize = 20;

/// Selects a page of events. A filter that is `None` matches all.
#[derive(Clone, Default, Debug)]
pub struct EventQuery {
    pub event_type: Option<String>,
    pub contact: Option<ContactHash>,
    /// Events whose payload is kept and has all of these terms.
    pub contains: Vec<SearchTerm>,
    /// Events received at or after this time, in Unix milliseconds.
    pub since_ms: Option<u64>,
    /// Events received before this time, in Unix milliseconds.
    pub until_ms: Option<u64>,
    /// Where the previous page has ended.
    pub cursor: Option<LogCursor>,
    /// Whether the oldest event comes first.
    pub is_ascending: bool,
    pub with_payloads: bool,
    /// The maximum number of events.
    pub limit: usize,
}

impl EventQuery {
    /// Whether it searches the payloads.
    pub fn is_search(&self) -> bool {
        !self.contains.is_empty()
    }

    /// When the events were received, in Unix milliseconds.
    pub fn period(&self) -> Range<u64> {
        self.since_ms.unwrap_or(0)..self.until_ms.unwrap_or(u64::MAX)
    }
}

/// A place in the log. It means the same to every process.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LogCursor {
    /// The [position](super::journal::POSITIONS_PER_MS) of the last record that was examined.
    pub position: u64,
    /// The time up to which gaps were reported, in Unix milliseconds.
    pub at_ms: u64,
    /// Whether its reader has once reached the end of the log.
    pub has_caught_up: bool,
}

impl LogCursor {
    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<Self> {
        let numbers: Vec<u64> = text.split('-').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let [position, at_ms, has_caught_up @ (0 | 1)] = numbers[..] else { return None };
        Some(Self { position, at_ms, has_caught_up: has_caught_up == 1 })
    }
}

impl fmt::Display for LogCursor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}-{}", self.position, self.at_ms, u8::from(self.has_caught_up))
    }
}

/// The result of an [`EventQuery`].
#[derive(Clone, Default, Debug)]
pub struct EventPage {
    pub events: Vec<LoggedEvent>,
    /// Where the next page begins. In ascending order there always is one.
    pub next: Option<LogCursor>,
    /// Whether further events may follow already.
    pub has_more: bool,
    /// Whether the page has ended at a bound of work, before it was full.
    pub has_stopped_early: bool,
    /// What has expired from the log, the gaps that the page has passed in their order, and whether further records cannot be read.
    pub lacks: Vec<Lack>,
}

/// An event, and what became of it.
#[derive(Clone, Debug)]
pub struct LoggedEvent {
    /// Its body is empty if it is not kept, or was not asked for.
    pub event: QueuedEvent,
    /// One for each endpoint that got it, in the order of their ids.
    pub deliveries: Vec<Delivery>,
    /// Whether a list has left some out.
    pub has_more_deliveries: bool,
    /// Whether a part of the archive that cannot be read may have further deliveries, or later states.
    pub is_incomplete: bool,
}

impl LoggedEvent {
    /// Leaves as many deliveries as a list has. Those that have succeeded go first, so that none hides a failure.
    pub fn shorten(&mut self) {
        self.has_more_deliveries |= self.deliveries.len() > LISTED_DELIVERIES_MAX;
        self.deliveries.sort_by_key(|delivery| match delivery.state {
            Some((EventState::Dropped(_), _)) => 0,
            Some((EventState::Waiting, _)) => 1,
            Some((EventState::Skipped(_), _)) | None => 2,
            Some((EventState::Delivered, _)) => 3,
        });
        self.deliveries.truncate(LISTED_DELIVERIES_MAX);
        self.deliveries.sort_by(|one, other| one.endpoint.cmp(&other.endpoint));
    }
}

/// An event at one endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery {
    /// It may have been deleted since.
    pub endpoint: EndpointId,
    /// The number of the event there.
    pub seq: u64,
    /// What became of it and when, in Unix milliseconds. `None` if that is not known.
    pub state: Option<(EventState, u64)>,
}
