//! The records of the events with one id at one endpoint, and what follows from them.
//!
//! The archive knows an event's copies by their numbers, so its state comes first. The store finds them by the event's id.
//! If several events share an id and the archive lacks the latest, the result can be inexact:
//!
//! - It can show an earlier event, unless the latest is in the dropped list or was attempted before it was resent.
//! - The state is unknown if a copy was delivered, and nothing says of which event it was a copy.
//! - After a replay of an earlier event, the latest can lack its payload.

use recadero_core::ids::{EndpointId, EventId, EventType};
use recadero_core::store::Result;
use recadero_core::store::archive::ArchivedEvent;
use recadero_core::store::event_state::{Fact, FactsOfId, Origin};
use recadero_core::store::history::{EventState, PastDrop, PastEvent};
use recadero_core::store::journal::as_resent;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, DroppedEvent};
use recadero_core::store::replays::StoredCopy;

use crate::Reader;
use crate::answer::ALL_TIME;

/// Which attempts of an event may be missing from those that a caller has read. Of two values, the greater includes the other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum MissingAttempts {
    #[default]
    None,
    /// Those up to this time, in Unix milliseconds.
    Until(u64),
    /// Those of any time, because only some rows of the log were read.
    Any,
}

impl MissingAttempts {
    /// Those up to a time, if there is one.
    pub(crate) fn up_to(until_ms: Option<u64>) -> Self {
        until_ms.map_or(Self::None, Self::Until)
    }

    /// The end of their period, which can be open.
    fn period_end_ms(self) -> Option<u64> {
        match self {
            Self::None => None,
            Self::Until(until_ms) => Some(until_ms),
            Self::Any => Some(ALL_TIME.end),
        }
    }
}

/// What the sources have about the events with one id.
#[derive(Default)]
pub struct Records {
    /// Newest first.
    pub attempts: Vec<Attempt>,
    pub located: Option<LocatedEvent>,
    /// Which rows `attempts` may lack.
    pub(crate) missing: MissingAttempts,
    /// What else the store says about their numbers: that they wait, or how they have ended.
    pub(crate) numbers: Vec<(PastEvent, Origin)>,
    /// The one in the dropped list.
    pub(crate) listed: Option<StoredCopy>,
    pub(crate) listed_payload: Option<QueuedEvent>,
    pub(crate) archived: ArchivedEvent,
}

impl Reader<'_> {
    /// Completes some attempts of an event, newest first, with what else the store has.
    pub async fn records_with(
        &self,
        endpoint: &EndpointId,
        id: &EventId,
        attempts: Vec<Attempt>,
        missing: MissingAttempts,
    ) -> Result<Records> {
        let located = self.locate_at(endpoint, id, attempts.first().map_or(0, |last| last.seq)).await?;
        let mut records = Records { attempts, missing, ..self.payloads(endpoint, located).await? };
        self.complete(endpoint, id, &mut records).await?;
        Ok(records)
    }

    /// The records of a located payload, which can hide another one with its id in the dropped list.
    pub(crate) async fn payloads(&self, endpoint: &EndpointId, located: Option<LocatedEvent>) -> Result<Records> {
        let mut records = Records { located, ..Records::default() };
        if let Some(located) = &records.located
            && let Some(DroppedEvent { seq, dropped_ms, reason, event }) =
                self.parts.store.dropped_event(self.workspace, endpoint, &located.event.id).await?
        {
            records.listed = Some(StoredCopy::new(seq, &event, Some((reason, dropped_ms))));
            records.listed_payload = Some(event);
        }
        Ok(records)
    }

    /// Adds the store's records that take longer to find, if the state is unknown without them.
    pub(crate) async fn complete(&self, endpoint: &EndpointId, id: &EventId, records: &mut Records) -> Result<()> {
        if records.state().is_none() {
            for PastDrop { event, is_copy } in self.parts.store.drops_of(self.workspace, endpoint, id).await? {
                records.numbers.push((event, if is_copy { Origin::Copy } else { Origin::Unknown }));
            }
            if let Some(seq) = records.attempts.first().map(|last| last.seq) {
                records.add_waiting(&self.parts.store.waiting_among(self.workspace, endpoint, &[seq]).await?);
            }
        }
        Ok(())
    }
}

impl Records {
    /// The state of the latest event with the id.
    pub fn state(&self) -> Option<EventState> {
        self.archived.state.or_else(|| self.latest_fact()?.state)
    }

    /// The fact that decides the state of the latest event, unless the archive knows that state.
    pub(crate) fn latest_fact(&self) -> Option<Fact> {
        self.facts().of_latest(self.missing.period_end_ms())
    }

    pub(crate) fn facts(&self) -> FactsOfId {
        let mut facts = FactsOfId::default();
        for attempt in self.attempts.iter().rev() {
            facts.add_attempt(attempt);
        }
        let listed = self.listed.iter().map(|listed| (listed.fact(), listed.origin));
        let numbers = self.numbers.iter().map(|(event, origin)| (Fact::from(event), *origin));
        for (fact, origin) in listed.chain(numbers).chain(self.located_fact()) {
            facts.add(fact, origin);
        }
        facts
    }

    /// What the located payload shows, unless it is the one in the dropped list.
    fn located_fact(&self) -> Option<(Fact, Origin)> {
        let LocatedEvent { event, place } = self.located.as_ref()?;
        let origin = Origin::of(event, false);
        // The store does not return the payload's number, so it counts as the one after all that are known.
        let known = self.attempts.iter().map(|it| it.seq).chain(self.numbers.iter().map(|(it, _)| it.seq));
        let highest = known.chain(self.listed.iter().map(|it| it.event.seq)).chain(event.original_seq).max();
        let fact = Fact { seq: highest.unwrap_or(0) + 1, state: None, at_ms: event.at_ms };
        if place.is_some() {
            return Some((Fact { state: Some(EventState::Waiting), ..fact }, origin));
        }
        let listed = self.listed.as_ref().map(|listed| (listed.event.received_ms, listed.origin));
        if listed == Some((event.at_ms, Origin::of(event, true))) {
            return None;
        }
        // It is the latest kept payload, so the latest row that is no failure is its own.
        let end = self.attempts.iter().find(|attempt| PastEvent::of_attempt(attempt).is_some());
        if let Some(end) = end.filter(|end| end.at_ms >= event.at_ms) {
            return Some((end.into(), origin));
        }
        // Without that row, only the times show whether an event is later than the one in the dropped list.
        let is_later = listed.is_some_and(|(listed_ms, _)| listed_ms < event.at_ms);
        Some((fact, if event.resend || is_later { origin } else { Origin::Unknown }))
    }

    /// Whether the store has a later event with the id than this one of the archive. It has arrived during a gap.
    pub(crate) fn has_later_than(&self, archived: &ArchivedEvent) -> bool {
        let Some(seq) = archived.seq else { return false };
        self.attempts.iter().any(|attempt| !attempt.row.resend && attempt.seq > seq)
            || self.located.as_ref().is_some_and(|it| !it.event.resend && it.event.at_ms > archived.received_ms)
            || self.listed.as_ref().is_some_and(|it| it.origin == Origin::NeverResent && it.event.seq > seq)
    }

    /// Whether the store has one payload with the id, which is no copy.
    pub(crate) fn has_single_payload(&self) -> bool {
        let Some(LocatedEvent { event, .. }) = &self.located else { return false };
        !event.resend && self.listed_payload.as_ref().is_none_or(|listed| listed == event)
    }

    /// The payload that waits, or else one that is not known to be of an earlier event with the id.
    pub(crate) fn payload(&self) -> Option<LocatedEvent> {
        if self.located.as_ref().is_some_and(|located| located.place.is_some()) {
            return self.located.clone();
        }
        let archived = &self.archived;
        let is_earlier = |event: &QueuedEvent| {
            event.at_ms < archived.event.as_ref().map_or(archived.received_ms, |event| event.at_ms)
                || matches!(Origin::of(event, false), Origin::CopyOf(seq) if Some(seq) < archived.seq)
        };
        let stored = self.stored_payload().filter(|event| !is_earlier(event)).cloned();
        stored.or_else(|| archived.event.clone().map(as_resent)).map(|event| LocatedEvent { event, place: None })
    }

    fn stored_payload(&self) -> Option<&QueuedEvent> {
        let located = &self.located.as_ref()?.event;
        let latest = self.facts().latest_first_seq();
        let is_latest = |first_seq: Option<u64>| first_seq.is_none() || first_seq == latest;
        let listed = self.listed.as_ref().filter(|listed| is_latest(listed.first_seq()));
        // An event that was dropped and never resent has no kept payload.
        let is_own = self.located_fact().is_some_and(|(fact, origin)| is_latest(origin.first_seq(fact.seq)))
            && listed.is_none_or(|listed| listed.origin != Origin::NeverResent);
        if is_own || self.archived.state.is_some() { Some(located) } else { listed.and(self.listed_payload.as_ref()) }
    }

    /// The event's type and the time of its first record. `None` if there is no record.
    pub(crate) fn type_and_time(&self) -> Option<(EventType, u64)> {
        let archived = self.archived.event_type.iter().map(|event_type| (event_type, self.archived.received_ms));
        let located = self.located.iter().map(|located| (&located.event.event_type, located.event.at_ms));
        let attempts = self.attempts.iter().map(|attempt| (&attempt.row.event_type, attempt.at_ms));
        let listed = self.listed.iter().map(|listed| (&listed.event.event_type, listed.event.received_ms));
        let numbers = self.numbers.iter().map(|(event, _)| (&event.event_type, event.at_ms));
        let all = archived.chain(located).chain(attempts).chain(listed).chain(numbers);
        Some((all.clone().next()?.0.clone(), all.map(|(_, at_ms)| at_ms).min()?))
    }

    /// Records that the latest attempt's event waits, if its number is among these.
    pub(crate) fn add_waiting(&mut self, waiting: &[u64]) {
        if let Some(last) = self.attempts.first().filter(|last| waiting.contains(&last.seq)) {
            let (id, event_type) = (last.row.event_id.clone(), last.row.event_type.clone());
            let event = PastEvent { seq: last.seq, id, event_type, state: EventState::Waiting, at_ms: last.at_ms };
            self.numbers.push((event, Origin::Unknown));
        }
    }
}
