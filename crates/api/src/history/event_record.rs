//! All that is recorded about one event at one endpoint, and the state that follows from it.
//!
//! The archive knows an event's copies by their numbers, so its answer comes first. The store finds them by the event's id.
//!
//! Records can be missing after a gap in the archive, a handover, or the deletion of the endpoint, and when the log
//! reaches its limits. The state is then unknown.
//!
//! If several events share an id and the archive lacks the latest, the answer can be inexact:
//!
//! - It can show an earlier event, unless the latest is in the dropped list or was attempted before it was resent.
//! - The state is unknown if a copy was delivered, and nothing says of which event it was a copy.
//! - After a replay of an earlier event, the latest can lack its payload.
//!
//! If the store has only an earlier event's payload, a resend asks the archive for the latest. Without an answer within
//! a second, it can send the earlier payload.

use std::cmp::Reverse;

use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::archive::{Archive, ArchivedEvent};
use recadero_core::store::event_state::{Fact, FactsOfId, Origin};
use recadero_core::store::history::{EventState, PastDrop, PastEvent};
use recadero_core::store::journal::{Gap, as_resent};
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, DroppedEvent};
use recadero_core::store::replays::StoredCopy;
use recadero_core::store::scans::Lookup;

use crate::history::archived::merge_attempts;
use crate::history::lookup::unfinished;
use crate::{Problem, Service};

/// The maximum number of attempts that are returned for one event.
const ATTEMPTS_MAX: usize = 1_000;

/// Stands in for the number of a located payload, which the store does not return.
const LOCATED_SEQ: u64 = u64::MAX;

/// An event at an endpoint.
pub struct EventRecord {
    pub event_type: EventType,
    /// `None` if it is unknown.
    pub state: Option<EventState>,
    /// The event if its payload is kept. A delivered event has a place while a resent copy waits.
    pub located: Option<LocatedEvent>,
    /// Newest first.
    pub attempts: Vec<Attempt>,
    /// Whether attempts may be missing, because the archive or a part of it cannot be read, or the search of the
    /// backlog did not finish.
    pub is_incomplete: bool,
    /// The gaps of the archive that may have had attempts which the store lacks too.
    pub gaps: Vec<Gap>,
}

/// What the store has about the events with one id.
#[derive(Default)]
pub struct StoredRecords {
    /// Newest first.
    pub attempts: Vec<Attempt>,
    /// The time up to which the log lacks rows, if it lacks any.
    pub missing_until_ms: Option<u64>,
    pub located: Option<LocatedEvent>,
    drops: Vec<PastDrop>,
    pub(crate) waiting: Vec<PastEvent>,
    /// The one in the dropped list.
    pub(crate) listed: Option<StoredCopy>,
    listed_payload: Option<QueuedEvent>,
}

impl StoredRecords {
    /// The state of the latest event with the id.
    pub fn state(&self) -> Option<EventState> {
        self.facts().of_latest(self.missing_until_ms)?.state
    }

    fn facts(&self) -> FactsOfId {
        let mut facts = FactsOfId::default();
        for attempt in self.attempts.iter().rev() {
            facts.add_attempt(attempt);
        }
        if let Some(listed) = &self.listed {
            facts.add(listed.fact(), listed.origin);
        }
        for PastDrop { event, is_copy } in &self.drops {
            facts.add(event.into(), if *is_copy { Origin::Copy } else { Origin::Unknown });
        }
        for event in &self.waiting {
            facts.add(event.into(), Origin::Unknown);
        }
        if let Some((fact, origin)) = self.located_fact() {
            facts.add(fact, origin);
        }
        facts
    }

    /// What the located payload shows, unless it is the one in the dropped list.
    fn located_fact(&self) -> Option<(Fact, Origin)> {
        let LocatedEvent { event, place } = self.located.as_ref()?;
        let origin = Origin::of(event, false);
        let fact = Fact { seq: LOCATED_SEQ, state: None, at_ms: event.at_ms };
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

    /// The payload that waits, or else one that is not known to be of an earlier event with the id.
    fn latest_payload(&self) -> Option<LocatedEvent> {
        let located = self.located.as_ref()?;
        let latest = self.facts().latest_first_seq();
        let is_latest = |first_seq: Option<u64>| first_seq.is_none() || first_seq == latest;
        let listed = self.listed.as_ref().filter(|listed| is_latest(listed.first_seq()));
        // An event that was dropped and never resent has no kept payload.
        let is_own = self.located_fact().is_some_and(|(fact, origin)| is_latest(origin.first_seq(fact.seq)))
            && listed.is_none_or(|listed| listed.origin != Origin::NeverResent);
        if is_own || located.place.is_some() {
            return Some(located.clone());
        }
        listed.and(self.listed_payload.clone()).map(|event| LocatedEvent { event, place: None })
    }

    /// The event's type and the time of its first record. `None` if there is no record.
    pub(crate) fn type_and_time(&self) -> Option<(EventType, u64)> {
        let located = self.located.iter().map(|located| (&located.event.event_type, located.event.at_ms));
        let attempts = self.attempts.iter().map(|attempt| (&attempt.row.event_type, attempt.at_ms));
        let listed = self.listed.iter().map(|listed| (&listed.event.event_type, listed.event.received_ms));
        let others = self.drops.iter().map(|drop| &drop.event).chain(&self.waiting);
        let all = located.chain(attempts).chain(listed).chain(others.map(|other| (&other.event_type, other.at_ms)));
        Some((all.clone().next()?.0.clone(), all.map(|(_, at_ms)| at_ms).min()?))
    }

    /// Records that the latest attempt's event waits, if its number is among these.
    pub(crate) fn add_waiting(&mut self, waiting: &[u64]) {
        if let Some(Attempt { seq, at_ms, row, .. }) = self.attempts.first().filter(|last| waiting.contains(&last.seq))
        {
            let (id, event_type) = (row.event_id.clone(), row.event_type.clone());
            self.waiting.push(PastEvent { seq: *seq, id, event_type, state: EventState::Waiting, at_ms: *at_ms });
        }
    }
}

/// Some rows of the log that the store has.
#[derive(Default)]
pub(crate) struct StoredRows {
    /// Newest first.
    pub rows: Vec<Attempt>,
    /// The time up to which the log lacks rows, if it lacks any.
    pub missing_until_ms: Option<u64>,
}

impl Service {
    /// Returns what is recorded about the latest event with an id. `None` if that is nothing.
    pub async fn event_record(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
    ) -> Result<Option<EventRecord>, Problem> {
        self.event_record_with(self.archive(), workspace, endpoint, id).await
    }

    /// The same from the store and this archive, or from the store alone.
    pub(super) async fn event_record_with(
        &self,
        archive: Option<&dyn Archive>,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
    ) -> Result<Option<EventRecord>, Problem> {
        // The queue comes first: an event that leaves it meanwhile is then in the log.
        let (located, stopped) = match self.look_up(workspace, endpoint, id).await? {
            Lookup::Unfinished(progress) => (None, Some(progress)),
            lookup => (lookup.found(), None),
        };
        let mut is_incomplete = stopped.is_some();
        let mut archived = match archive {
            None => Default::default(),
            Some(archive) => match archive.event(workspace, endpoint, id).await {
                Ok(archived) => archived,
                // A waiting event must be within reach while the archive is not.
                Err(_) if located.is_some() || stopped.is_some() => {
                    is_incomplete = true;
                    Default::default()
                }
                Err(error) => return Err(error.into()),
            },
        };
        let has_all_attempts = self.has_all_attempts(workspace, &archived).await?;
        let log = if has_all_attempts {
            StoredRows::default()
        } else {
            self.stored_rows(workspace, endpoint, |attempt| attempt.row.event_id == *id).await?
        };
        if !has_all_attempts
            && self.has_later_event(workspace, endpoint, &archived, &log.rows, located.as_ref()).await?
        {
            archived = ArchivedEvent { seq: None, state: None, event_type: None, event: None, ..archived };
        }
        let stored_rows = log.rows.len();
        let mut attempts = merge_attempts(log.rows, archived.attempts);
        // After a setback, later attempts can have lower numbers than those that the store has lost.
        if !attempts.is_sorted_by_key(|attempt| Reverse(attempt.at_ms)) && self.was_set_back(workspace).await? {
            attempts.sort_by_key(|attempt| Reverse(attempt.at_ms));
        }
        // The archive's rows alone do not show that nothing has followed them.
        let missing_until_ms = if attempts.len() > stored_rows { Some(u64::MAX) } else { log.missing_until_ms };
        let mut stored = StoredRecords { attempts, missing_until_ms, located, ..StoredRecords::default() };
        if archived.state.is_none() {
            self.complete_records(workspace, endpoint, id, &mut stored).await?;
        }
        let state = archived.state.or_else(|| stored.state());
        let Some(event_type) = archived.event_type.or(stored.type_and_time().map(|(event_type, _)| event_type)) else {
            return stopped.map_or(Ok(None), |progress| Err(unfinished(progress)));
        };
        if archived.state.is_none() {
            stored.located = stored.latest_payload();
        }
        stored.attempts.truncate(ATTEMPTS_MAX);
        // The payload that the store keeps can be that of an earlier event with the id.
        let archived_event_ms = match &archived.event {
            Some(event) => event.at_ms,
            None if archived.seq.is_some() => archived.received_ms,
            None => 0,
        };
        stored.located.take_if(|LocatedEvent { event, place }| {
            let is_earlier_copy = matches!(Origin::of(event, false), Origin::CopyOf(seq) if Some(seq) < archived.seq);
            place.is_none() && (event.at_ms < archived_event_ms || is_earlier_copy)
        });
        let located =
            stored.located.or(archived.event.map(|event| LocatedEvent { event: as_resent(event), place: None }));
        is_incomplete |= archived.is_incomplete;
        // A log that has expired as a whole shows no missing rows.
        let log_lacks_until_ms = if stored_rows == 0 { Some(u64::MAX) } else { log.missing_until_ms };
        let mut gaps = Vec::new();
        if let Some(archive) = archive
            && !has_all_attempts
            && let Some(until_ms) = log_lacks_until_ms.filter(|until_ms| *until_ms >= archived.received_ms)
        {
            match archive.gaps(workspace, archived.received_ms..until_ms.saturating_add(1)).await {
                Ok(found) => gaps = found,
                Err(_) => is_incomplete = true,
            }
        }
        Ok(Some(EventRecord { event_type, state, located, attempts: stored.attempts, is_incomplete, gaps }))
    }

    /// Whether the store has a later event with the id of the archive's, which arrived during a gap.
    async fn has_later_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        archived: &ArchivedEvent,
        rows: &[Attempt],
        located: Option<&LocatedEvent>,
    ) -> Result<bool, Problem> {
        let Some(archived_seq) = archived.seq else { return Ok(false) };
        if rows.iter().any(|attempt| !attempt.row.resend && attempt.seq > archived_seq) {
            return Ok(true);
        }
        let Some(LocatedEvent { event, .. }) = located else { return Ok(false) };
        if !event.resend && event.at_ms > archived.received_ms {
            return Ok(true);
        }
        // The payload of the earlier event hides one in the dropped list.
        let listed = self.store.dropped_event(workspace, endpoint, &event.id).await?;
        Ok(listed.is_some_and(|listed| !listed.event.resend && listed.seq > archived_seq))
    }

    /// Whether the archive has been complete since an event arrived. The store's log, which has no index, is then not read.
    pub(super) async fn has_all_attempts(
        &self,
        workspace: &WorkspaceId,
        archived: &ArchivedEvent,
    ) -> Result<bool, Problem> {
        let ArchivedEvent { event: Some(event), state: Some(_), is_incomplete: false, .. } = archived else {
            return Ok(false);
        };
        self.is_archived_since(workspace, event.at_ms).await
    }

    /// Completes some attempts of an event, newest first, with what else the store has. The log lacks rows up to
    /// `missing_until_ms`.
    pub async fn records_with(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
        attempts: Vec<Attempt>,
        missing_until_ms: Option<u64>,
    ) -> Result<StoredRecords, Problem> {
        let located =
            self.locate_numbered(workspace, endpoint, id, attempts.first().map_or(0, |last| last.seq)).await?;
        let mut records = StoredRecords { attempts, missing_until_ms, located, ..StoredRecords::default() };
        self.complete_records(workspace, endpoint, id, &mut records).await?;
        Ok(records)
    }

    /// Adds what the store has besides attempts and the payload, as far as the state needs it.
    pub(crate) async fn complete_records(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
        records: &mut StoredRecords,
    ) -> Result<(), Problem> {
        if records.located.is_some()
            && let Some(DroppedEvent { seq, dropped_ms, reason, event }) =
                self.store.dropped_event(workspace, endpoint, id).await?
        {
            records.listed = Some(StoredCopy::new(seq, &event, Some((reason, dropped_ms))));
            records.listed_payload = Some(event);
        }
        if records.state().is_none() {
            records.drops = self.store.drops_of(workspace, endpoint, id).await?;
            if let Some(seq) = records.attempts.first().map(|last| last.seq) {
                records.add_waiting(&self.store.waiting_among(workspace, endpoint, &[seq]).await?);
            }
        }
        Ok(())
    }

    /// Reads the whole log that the store has, and keeps the wanted rows.
    pub(crate) async fn stored_rows(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        is_wanted: impl Fn(&Attempt) -> bool,
    ) -> Result<StoredRows, Problem> {
        let mut log = StoredRows::default();
        // The number and the time of the last row that was read.
        let mut last: Option<(u64, u64)> = None;
        let mut has_more = true;
        // The log is bounded, so the loop ends.
        while has_more {
            let rows = self.store.attempts(workspace, endpoint, last.map(|(number, _)| number), PAGE_ROWS_MAX).await?;
            has_more = rows.len() == PAGE_ROWS_MAX;
            for attempt in rows {
                let gap = last.filter(|(number, _)| *number != attempt.number + 1);
                log.missing_until_ms = log.missing_until_ms.or(gap.map(|(_, at_ms)| at_ms));
                last = Some((attempt.number, attempt.at_ms));
                if is_wanted(&attempt) {
                    log.rows.push(attempt);
                }
            }
        }
        let lost_start = last.filter(|(number, _)| *number > 1);
        log.missing_until_ms = log.missing_until_ms.or(lost_start.map(|(_, at_ms)| at_ms));
        Ok(log)
    }
}
