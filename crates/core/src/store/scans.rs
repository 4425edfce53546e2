//! Operations that go through a backlog. A store may pace them, so each has a time limit and says how far it has come.
//!
//! When a request runs out of time:
//!
//! - Looking up an event gets 503 `timed_out` and never 404. If the log knows the event, it is returned with
//!   `incomplete`.
//! - Enabling with `after` gets 503 `timed_out`. The same request continues where that one has stopped.
//! - An erasure gets 202 with a cursor. A discard gets 202, and continues.
//!
//! With an archive, a lookup needs a scan only if the archive lacks a period in which waiting events arrived. Enabling
//! with `after` always scans, because it needs the oldest waiting event with that id.

use std::time::Duration;

use super::history::PastEvent;
use super::queue_place::LocatedEvent;
use super::records::StatusChange;

/// A search for a contact examines this many waiting events of a lane.
pub const CONTACT_EVENTS_MAX: usize = 500;

/// Which waiting events a lookup examines, besides the current and the resent ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// The one with this number.
    Number(u64),
    /// The oldest ones, and as many more as this time allows.
    Within(Duration),
}

/// The result of a lookup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lookup<T = Box<LocatedEvent>> {
    Found(T),
    Absent,
    /// The time was over first.
    Unfinished(Progress),
}

impl Lookup {
    /// The result of a lookup that has finished.
    pub fn of(located: Option<LocatedEvent>) -> Self {
        located.map_or(Self::Absent, |located| Self::Found(Box::new(located)))
    }

    /// The event, if it was found.
    pub fn found(self) -> Option<LocatedEvent> {
        match self {
            Self::Found(located) => Some(*located),
            Self::Absent | Self::Unfinished(_) => None,
        }
    }
}

/// How many events a scan has examined, and how many it has not reached.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    pub searched: u64,
    pub left: u64,
}

/// The waiting events that a search has found.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Matches {
    /// In the order of their numbers.
    pub events: Vec<PastEvent>,
    /// The number of waiting events that it has not reached. Those in the lanes of other contacts need not count.
    pub left: u64,
}

/// A discard that has not ended yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Discard {
    /// Whether the endpoint is enabled afterwards. It is not if it was disabled on request meanwhile.
    pub enables: bool,
}

/// The result of enabling an endpoint within a time limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Enabling {
    pub change: StatusChange,
    /// The number of events that were dropped.
    pub discarded: u64,
    /// Whether the store is still discarding. It enables the endpoint afterwards.
    pub is_pending: bool,
}
