//! Decides what became of an event at an endpoint (contract, *State of an event*).
//!
//! An event has a number at its endpoint, and each resent copy has another. The store and the archive record [`Fact`]s about
//! these numbers. Lists, pages and replays only collect facts, and [`decide`] turns them into the event's state.

mod by_id;

use std::collections::BTreeMap;

pub use self::by_id::{FactsOfId, Origin};
use super::history::{EventState, PastEvent};
use super::records::{Attempt, Consequence};
use crate::reporting::notice::DropReason;

/// Something that was recorded about an event, or about one of its copies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fact {
    /// The number of the event or the copy.
    pub seq: u64,
    /// The state that it has reached. `None` if the record does not say.
    pub state: Option<EventState>,
    /// When that was, in Unix milliseconds.
    pub at_ms: u64,
}

impl From<&PastEvent> for Fact {
    fn from(event: &PastEvent) -> Self {
        Self { seq: event.seq, state: Some(event.state), at_ms: event.at_ms }
    }
}

impl From<&Attempt> for Fact {
    fn from(attempt: &Attempt) -> Self {
        let state = match attempt.consequence() {
            Some(Consequence::Dropped) => Some(EventState::Dropped(DropReason::Retries)),
            // That a retry was planned does not show that the event still waits.
            _ => PastEvent::of_attempt(attempt).map(|end| end.state),
        };
        Self { seq: attempt.seq, state, at_ms: attempt.at_ms }
    }
}

/// Returns the fact that is an event's state. The facts of each number come in the order in which they were recorded.
/// Records up to `missing_until_ms` may be missing.
///
/// 1. An event that was delivered once stays delivered.
/// 2. Otherwise it waits while any copy does.
/// 3. Otherwise its state is unknown if a delivery may have gone unseen: a copy has no end, or records are missing.
/// 4. Otherwise it is dropped or skipped, like its latest copy.
pub fn decide(facts: impl IntoIterator<Item = Fact>, missing_until_ms: Option<u64>) -> Option<Fact> {
    let mut by_number: BTreeMap<u64, Fact> = BTreeMap::new();
    for fact in facts {
        let known = by_number.entry(fact.seq).or_insert(fact);
        if known.state != Some(EventState::Delivered) {
            *known = fact;
        }
    }
    let first_with = |state| by_number.values().find(|fact| fact.state == Some(state)).copied();
    if let Some(fact) = first_with(EventState::Delivered).or_else(|| first_with(EventState::Waiting)) {
        return Some(fact);
    }
    let latest = *by_number.values().next_back()?;
    let is_in_doubt = by_number.values().any(|fact| fact.state.is_none() || Some(fact.at_ms) <= missing_until_ms);
    Some(if is_in_doubt { Fact { state: None, ..latest } } else { latest })
}

/// Decides each number on its own, as an endpoint's sequence lists them. The records of each come in their order.
pub fn per_number(mut records: Vec<PastEvent>) -> Vec<PastEvent> {
    records.sort_by_key(|record| record.seq);
    let decided = |records: &[PastEvent]| {
        // After the store has lost writes, another event can have got the number.
        let last = records.last()?;
        let fact = decide(records.iter().filter(|record| record.id == last.id).map(Fact::from), None)?;
        Some(PastEvent { state: fact.state?, at_ms: fact.at_ms, ..last.clone() })
    };
    records.chunk_by(|one, other| one.seq == other.seq).filter_map(decided).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAITING: Option<EventState> = Some(EventState::Waiting);
    const DELIVERED: Option<EventState> = Some(EventState::Delivered);
    const DROPPED: Option<EventState> = Some(EventState::Dropped(DropReason::Retries));

    fn decided(facts: &[(u64, Option<EventState>)], missing_until_ms: Option<u64>) -> (u64, Option<EventState>) {
        let facts = facts.iter().map(|&(seq, state)| Fact { seq, state, at_ms: 10 * seq });
        decide(facts, missing_until_ms).map(|fact| (fact.seq, fact.state)).unwrap()
    }

    #[test]
    fn delivered_stays_delivered() {
        for later in [WAITING, DELIVERED, DROPPED, None] {
            assert_eq!(decided(&[(1, DROPPED), (2, DELIVERED), (2, later), (3, later)], Some(99)), (2, DELIVERED));
        }
    }

    #[test]
    fn a_dropped_event_waits_again_when_it_is_resent_or_restored() {
        assert_eq!(decided(&[(1, DROPPED), (2, WAITING), (3, DROPPED)], Some(99)), (2, WAITING));
        assert_eq!(decided(&[(1, DROPPED), (1, WAITING)], None), (1, WAITING));
        assert_eq!(decided(&[(1, DROPPED), (2, WAITING), (2, DROPPED)], None), (2, DROPPED));
    }

    #[test]
    fn missing_evidence_is_never_a_drop() {
        assert_eq!(decided(&[(1, None), (2, DROPPED)], None), (2, None));
        assert_eq!(decided(&[(1, DROPPED), (2, DROPPED)], Some(10)), (2, None));
        assert_eq!(decided(&[(1, DROPPED), (2, DROPPED)], Some(9)), (2, DROPPED));
        assert_eq!(decide([], None), None);
    }
}
