//! Selects the events of a replay from the store. That is done once, so the replay sends what was counted.
//!
//! The store has an event once for each copy that was delivered or dropped, and these can be far apart.
//!
//! A selection has up to 1,000 runs of numbers. If it needs more, every matching copy beyond the last run is sent, so
//! an event that was resent earlier can arrive more than once.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{ReplayFilter, ResendableEvent};
use crate::ids::EventId;
use crate::reporting::notice::DropReason;
use crate::store::event_state::{Fact, Origin};
use crate::store::history::EventState;
use crate::store::journal::REPLAY_BACKLOG_MAX;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::{Attempt, ResendFrom};

/// The runs of consecutive numbers that a selection stores. Many operations read it with the state of its endpoint.
const RUNS_MAX: usize = 1_000;

/// An event or a resent copy whose payload the store has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredCopy {
    pub event: ResendableEvent,
    pub origin: Origin,
}

impl StoredCopy {
    /// `dropped` says why and when it was dropped.
    pub fn new(seq: u64, event: &QueuedEvent, dropped: Option<(DropReason, u64)>) -> Self {
        let origin = Origin::of(event, dropped.is_some());
        let QueuedEvent { id, event_type, contact, at_ms, .. } = event.clone();
        Self { event: ResendableEvent { seq, id, event_type, contact, received_ms: at_ms, dropped }, origin }
    }

    /// The number that its event had first, if that is known.
    pub fn first_seq(&self) -> Option<u64> {
        self.origin.first_seq(self.event.seq)
    }

    /// Only the log says whether a kept payload was delivered or skipped.
    pub fn fact(&self) -> Fact {
        let ResendableEvent { seq, received_ms, dropped, .. } = self.event;
        match dropped {
            Some((reason, at_ms)) => Fact { seq, state: Some(EventState::Dropped(reason)), at_ms },
            None => Fact { seq, state: None, at_ms: received_ms },
        }
    }
}

/// The numbers at which a replay sends an event.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Selection {
    /// The first and the last number of each run, in order, and whether its events are taken out of the dropped list.
    runs: Vec<(u64, u64, bool)>,
    /// Above this number, the filter alone selects.
    until: u64,
}

impl Selection {
    /// Selects each matching event once, and counts them. `copies` are in the order of their numbers. `log` has the rows of
    /// their ids, newest first.
    pub fn of(filter: &ReplayFilter, copies: &[StoredCopy], log: &[Attempt]) -> (Self, u64) {
        let mut by_id: BTreeMap<&EventId, (Vec<&StoredCopy>, Vec<&Attempt>)> = BTreeMap::new();
        for copy in copies {
            by_id.entry(&copy.event.id).or_default().0.push(copy);
        }
        for attempt in log.iter().rev() {
            by_id.entry(&attempt.row.event_id).or_default().1.push(attempt);
        }
        let selected: BTreeSet<_> = by_id.values().flat_map(|(copies, log)| select(filter, copies, log)).collect();

        let mut runs: Vec<(u64, u64, bool)> = Vec::new();
        for &(seq, is_dropped) in &selected {
            match runs.last_mut() {
                Some((_, last, were_dropped)) if *last + 1 == seq && *were_dropped == is_dropped => *last = seq,
                _ => runs.push((seq, seq, is_dropped)),
            }
        }
        let last_seq = copies.last().map_or(0, |last| last.event.seq);
        let until = runs.get(RUNS_MAX).map_or(last_seq, |(first, _, _)| first - 1);
        runs.truncate(RUNS_MAX);
        (Self { runs, until }, selected.len() as u64)
    }

    /// Where the payload comes from, if the replay sends an event at this number.
    pub fn source_of(&self, filter: &ReplayFilter, event: &ResendableEvent) -> Option<ResendFrom> {
        let is_dropped = if event.seq > self.until {
            filter.matches(event).then_some(event.dropped.is_some())?
        } else {
            let &(first, _, is_dropped) = self.runs.get(self.runs.partition_point(|(_, last, _)| *last < event.seq))?;
            (first <= event.seq).then_some(is_dropped)?
        };
        Some(if is_dropped { ResendFrom::Dropped } else { ResendFrom::Kept })
    }

    /// How many of its events above a number come before its last kept payload, including that one. Each delivery deletes a kept
    /// payload, so all of these have to be queued at once. 0 if they are too many for that.
    pub fn events_through_last_kept(&self, after: u64) -> u64 {
        let Some(last_kept) = self.runs.iter().rposition(|(_, _, is_dropped)| !is_dropped) else { return 0 };
        let events_above = |seq: u64| -> u64 {
            self.runs[..=last_kept].iter().map(|&(first, last, _)| last.saturating_sub(seq.max(first - 1))).sum()
        };
        if events_above(0) <= REPLAY_BACKLOG_MAX { events_above(after) } else { 0 }
    }

    /// Whether it leaves everything to the filter.
    pub fn is_absent(&self) -> bool {
        self.until == 0
    }
}

/// Selects among the copies with one id. Returns for each event the number of its first matching copy, and whether one is in
/// the dropped list. That one is then moved, so that it leaves the list.
fn select(filter: &ReplayFilter, copies: &[&StoredCopy], log: &[&Attempt]) -> Vec<(u64, bool)> {
    let matches = |copy: &StoredCopy| {
        let (state, ended_ms) = match copy.event.dropped {
            // Also if its event was delivered: the owner has asked for this copy, and has not got it.
            Some((reason, at_ms)) => (EventState::Dropped(reason), at_ms),
            // A filter treats delivered and skipped events alike.
            None => {
                let row = log.iter().rfind(|row| row.seq == copy.event.seq);
                (EventState::Delivered, row.map_or(copy.event.received_ms, |row| row.at_ms))
            }
        };
        filter.matches_in(copy.event.clone(), Some((state, ended_ms)))
    };
    let place_of = |source: &StoredCopy| {
        let first = copies.iter().find(|copy| copy.first_seq() == source.first_seq() && matches(copy));
        first.map(|copy| copy.event.seq)
    };
    // The store resends by id: the one in the dropped list, and the latest kept payload unless a copy with the id waits.
    let dropped = copies.iter().find(|copy| copy.event.dropped.is_some()).and_then(|copy| place_of(copy));
    let kept = copies.iter().rfind(|copy| copy.event.dropped.is_none()).and_then(|copy| place_of(copy));
    let kept = kept.filter(|kept| dropped.is_none_or(|dropped| *kept < dropped));
    kept.map(|seq| (seq, false)).into_iter().chain(dropped.map(|seq| (seq, true))).collect()
}
