//! Sorts out which records belong to an event. The store finds them by an id, which a later event can have too.

use std::collections::BTreeMap;

use super::{Fact, decide};
use crate::store::history::EventState;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Attempt;

/// What a record says about the event that has its number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The event got this number when it arrived.
    First,
    /// The same, and the dropped list still has it. A resend would have taken it out, so it has no copy.
    NeverResent,
    /// It is a copy of the event with this first number.
    CopyOf(u64),
    /// It is a copy of some event with the id.
    Copy,
    /// The record does not say.
    Unknown,
}

impl Origin {
    /// The origin of a stored payload.
    pub fn of(event: &QueuedEvent, is_dropped: bool) -> Self {
        match event.original_seq {
            Some(original) if event.resend && original > 0 => Self::CopyOf(original),
            _ if event.resend => Self::Copy,
            _ if is_dropped => Self::NeverResent,
            _ => Self::First,
        }
    }

    /// The first number of the event that has the number `seq`, if it is known.
    pub fn first_seq(self, seq: u64) -> Option<u64> {
        match self {
            Self::First | Self::NeverResent => Some(seq),
            Self::CopyOf(original) => Some(original),
            Self::Copy | Self::Unknown => None,
        }
    }
}

/// The facts about all events with one id. Those of each number are in the order in which they were recorded.
#[derive(Default, Debug)]
pub struct FactsOfId(Vec<(Fact, Origin)>);

impl FactsOfId {
    /// Adds a fact.
    pub fn add(&mut self, fact: Fact, origin: Origin) {
        self.0.push((fact, origin));
    }

    /// Adds a row of the log.
    pub fn add_attempt(&mut self, attempt: &Attempt) {
        self.add(attempt.into(), if attempt.row.resend { Origin::Copy } else { Origin::First });
    }

    /// [Decides](decide) the state of the latest event.
    pub fn of_latest(&self, missing_until_ms: Option<u64>) -> Option<Fact> {
        self.of_event(self.latest_first_seq(), missing_until_ms)
    }

    /// The first number of the latest event, if a record gives it.
    pub fn latest_first_seq(&self) -> Option<u64> {
        self.first_seqs().into_values().max()
    }

    /// [Decides](decide) the state of the event with this first number. `None` stands for an event of which only copies and
    /// drops are recorded.
    pub fn of_event(&self, first_seq: Option<u64>, missing_until_ms: Option<u64>) -> Option<Fact> {
        let first_seqs = self.first_seqs();
        let has_no_copy =
            self.0.iter().any(|(fact, origin)| *origin == Origin::NeverResent && Some(fact.seq) == first_seq);
        let mut own = Vec::new();
        for (fact, _) in &self.0 {
            match first_seqs.get(&fact.seq) {
                Some(of) if Some(*of) == first_seq => own.push(*fact),
                Some(_) => {}
                None if has_no_copy || Some(fact.seq) < first_seq => {}
                None => {
                    let may_be_anothers = first_seqs.values().any(|of| Some(*of) != first_seq && *of < fact.seq);
                    let is_in_doubt = may_be_anothers && fact.state == Some(EventState::Delivered);
                    own.push(if is_in_doubt { Fact { state: None, ..*fact } } else { *fact });
                }
            }
        }
        // A copy shows that the event had an earlier number, even if nothing is left of that.
        let earliest = *own.iter().min_by_key(|fact| fact.seq)?;
        let begins_with_copy = self.0.iter().any(|(fact, origin)| fact.seq == earliest.seq && *origin == Origin::Copy);
        if begins_with_copy || first_seq.is_some_and(|seq| seq < earliest.seq) {
            own.push(Fact { seq: first_seq.unwrap_or(0), state: None, ..earliest });
        }
        decide(own, if has_no_copy { None } else { missing_until_ms })
    }

    /// The first number of the event for each number whose records give it.
    fn first_seqs(&self) -> BTreeMap<u64, u64> {
        self.0.iter().filter_map(|(fact, origin)| Some((fact.seq, origin.first_seq(fact.seq)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reporting::notice::DropReason;

    const DELIVERED: Option<EventState> = Some(EventState::Delivered);
    const DROPPED: Option<EventState> = Some(EventState::Dropped(DropReason::Retries));

    /// The facts have the numbers from 11 on.
    fn latest(records: &[(Origin, Option<EventState>)]) -> Option<EventState> {
        let mut facts = FactsOfId::default();
        for (seq, &(origin, state)) in (11..).zip(records) {
            facts.add(Fact { seq, state, at_ms: seq }, origin);
        }
        facts.of_latest(None).unwrap().state
    }

    #[test]
    fn a_dropped_copy_does_not_show_that_its_event_was_dropped() {
        assert_eq!(latest(&[(Origin::Copy, DROPPED)]), None);
        assert_eq!(latest(&[(Origin::CopyOf(1), DROPPED)]), None);
        assert_eq!(latest(&[(Origin::Unknown, DROPPED), (Origin::CopyOf(11), DROPPED)]), DROPPED);
    }

    #[test]
    fn the_delivery_of_another_event_with_the_id_does_not_count() {
        let with = |second, copy| latest(&[(Origin::First, DELIVERED), (second, DROPPED), (copy, DELIVERED)]);
        assert_eq!(with(Origin::First, Origin::CopyOf(11)), DROPPED);
        assert_eq!(with(Origin::First, Origin::CopyOf(12)), DELIVERED);
        assert_eq!(with(Origin::First, Origin::Copy), None);
        assert_eq!(with(Origin::NeverResent, Origin::Copy), DROPPED);
    }
}
