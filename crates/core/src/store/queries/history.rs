//! What became of an endpoint's events, by their numbers.

use crate::attempts::attempt::Outcome;
use crate::ids::{EndpointId, EventId, EventType, WorkspaceId};
use crate::reporting::notice::DropReason;
use crate::settings::subscription::SkipReason;
use crate::store::records::Attempt;
use crate::store::{PAGE_ROWS_MAX, QueryStore, Result};

/// An event that an endpoint has or had.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PastEvent {
    /// The number of the event at its endpoint.
    pub seq: u64,
    pub id: EventId,
    pub event_type: EventType,
    /// What became of it.
    pub state: EventState,
    /// When it reached this state, in Unix milliseconds.
    pub at_ms: u64,
}

impl PastEvent {
    /// The event of an attempt that delivered it, or that was skipped. `None` for a failed attempt.
    pub fn of_attempt(attempt: &Attempt) -> Option<Self> {
        let state = match attempt.row.outcome {
            Outcome::Delivered => EventState::Delivered,
            Outcome::Skipped(reason) => EventState::Skipped(reason),
            Outcome::Failed(_) => return None,
        };
        let (id, event_type) = (attempt.row.event_id.clone(), attempt.row.event_type.clone());
        Some(Self { seq: attempt.seq, id, event_type, state, at_ms: attempt.at_ms })
    }
}

/// The record of a drop.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PastDrop {
    pub event: PastEvent,
    /// Whether it is known to be a resent copy. Records of formats before 7 do not say.
    pub is_copy: bool,
}

/// What became of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventState {
    /// It is in a lane.
    Waiting,
    Delivered,
    Skipped(SkipReason),
    /// It was dropped. If it was resent later, that copy has a number of its own.
    Dropped(DropReason),
}

impl EventState {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Delivered => "delivered",
            Self::Skipped(_) => "skipped",
            Self::Dropped(_) => "dropped",
        }
    }

    /// Why it was skipped or dropped, by the name on the wire.
    pub fn reason(self) -> Option<&'static str> {
        match self {
            Self::Waiting | Self::Delivered => None,
            Self::Skipped(reason) => Some(reason.as_str()),
            Self::Dropped(reason) => Some(reason.as_str()),
        }
    }
}

/// A part of an endpoint's history.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct History {
    /// The events that are known, in the order of their numbers.
    pub events: Vec<PastEvent>,
    /// The argument `after` for the next part, or `None` if there are no higher numbers.
    pub next: Option<u64>,
}

impl History {
    /// The part with the `limit` numbers above `after`. If none of them is known, it is empty, and the next part begins with
    /// the first one that is. `last_seq` is the highest number of the endpoint.
    pub fn part(mut events: Vec<PastEvent>, after: u64, limit: usize, last_seq: u64) -> Self {
        events.retain(|event| event.seq > after);
        events.sort_by_key(|event| event.seq);
        let end = after.saturating_add(limit as u64);
        let first_known = events.first().map(|first| first.seq);
        let next = match first_known {
            Some(first) if first > end => Some(first - 1),
            Some(_) => Some(end),
            None => None,
        };
        events.retain(|event| event.seq <= end);
        Self { events, next: next.filter(|next| *next < last_seq) }
    }
}

/// Returns the number of the first event with this id. `None` if there is none, or if an earlier event is no longer known,
/// because that one may have had the id too.
///
/// # Errors
///
/// Those of the store.
pub async fn first_seq(
    store: &(impl QueryStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    event: &EventId,
) -> Result<Option<u64>> {
    let mut known_until = 0;
    loop {
        let part = store.history(workspace, endpoint, known_until, PAGE_ROWS_MAX).await?;
        if part.events.is_empty() {
            return Ok(None);
        }
        for past in part.events {
            if past.seq > known_until + 1 {
                return Ok(None);
            }
            if past.id == *event {
                return Ok(Some(past.seq));
            }
            known_until = past.seq;
        }
    }
}

/// How far back the attempts log of an endpoint reaches. Times are in Unix milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LogReach {
    /// When the oldest attempt in the log ended.
    pub oldest_ms: Option<u64>,
    /// When an attempt ended after which none is missing: the oldest summary, the oldest of the older failures or the
    /// oldest recent row, whichever is the first for which this holds.
    pub complete_since_ms: Option<u64>,
    /// When history was last cut to free memory.
    pub cut_ms: Option<u64>,
}
