//! One event at one endpoint: its state, its attempts and its payload.
//!
//! Each source has one set of [`Records`] instead of rows, so this question does not go through the merge. The archive is asked
//! first. It answers alone if it has the payload, the state, and all records since the event arrived.

use std::cmp::Reverse;
use std::time::Duration;

use recadero_core::ids::{EndpointId, EventId, EventType};
use recadero_core::store;
use recadero_core::store::archive::ArchivedEvent;
use recadero_core::store::history::EventState;
use recadero_core::store::journal::ArchivedResend;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, ResendFrom};
use recadero_core::store::scans::Lookup;

use crate::answer::ALL_TIME;
use crate::attempts::unite;
use crate::merge::BySource;
use crate::reader::{Stored, within};
use crate::{Answer, Cause, Error, FRONT, Limit, Missing, MissingAttempts, Reader, Records};

/// The maximum number of attempts that are returned for one event.
const ATTEMPTS_MAX: usize = 1_000;

/// How long the resend of a payload that the store has waits for the archive.
const RESEND_CHECK_TIME_MAX: Duration = Duration::from_secs(1);

/// An event at an endpoint.
pub struct EventRecord {
    pub event_type: EventType,
    /// `None` if it is unknown.
    pub state: Option<EventState>,
    /// The event if its payload is kept. A delivered event has a place while a resent copy waits.
    pub located: Option<LocatedEvent>,
    /// Newest first.
    pub attempts: Vec<Attempt>,
}

impl Reader<'_> {
    /// Returns the latest event with an id as the only row, if anything is recorded about it.
    pub async fn event(&self, endpoint: &EndpointId, id: &EventId) -> Result<Answer<EventRecord>, Error> {
        // The queue comes first: an event that leaves it meanwhile is then in the log.
        let lookup = self.look_up(endpoint, id).await?;
        let (mut records, mut missing) = self.records(endpoint, id, lookup.clone().found(), None).await?;
        if let Lookup::Unfinished(progress) = lookup {
            missing.add(ALL_TIME, Cause::NotSearched(Limit::Backlog(progress)));
        }
        let mut answer = Answer::new(Vec::new(), missing);
        if let Some((event_type, _)) = records.type_and_time() {
            let state = records.state();
            let located = records.payload();
            records.attempts.truncate(ATTEMPTS_MAX);
            answer.rows.push(EventRecord { event_type, state, located, attempts: records.attempts });
        }
        answer.unless_empty_by_failure()
    }

    /// Returns only the payload of that event.
    pub async fn payload(&self, endpoint: &EndpointId, id: &EventId) -> Result<Option<QueuedEvent>, Error> {
        // The logs are only needed to choose between several payloads with the id.
        let stored = self.payloads(endpoint, self.look_in(endpoint, id, FRONT).await?.found()).await?;
        let is_only = stored.has_single_payload() && self.parts.archive.is_none();
        if let Some(located) = stored.located.filter(|located| is_only || located.place.is_some()) {
            return Ok(Some(located.event));
        }
        let mut answer = self.event(endpoint, id).await?;
        answer.rows.retain(|record| record.located.is_some());
        Ok(answer.unless_empty_by_failure()?.rows.pop().and_then(|record| Some(record.located?.event)))
    }

    /// Where the store may have that payload. Nowhere if it only has earlier events with the id.
    ///
    /// A resend must work while the archive is unavailable, so it can then send such an earlier event.
    pub async fn stored_resend(&self, endpoint: &EndpointId, id: &EventId) -> store::Result<Vec<ResendFrom>> {
        let mut places = vec![ResendFrom::Kept, ResendFrom::Dropped];
        let located = self.look_in(endpoint, id, FRONT).await?.found();
        let Some(found @ LocatedEvent { place: None, .. }) = located else { return Ok(places) };
        let stored = self.payloads(endpoint, Some(found.clone())).await?;
        if stored.has_single_payload() && self.parts.archive.is_none() {
            return Ok(places);
        }
        let (records, _) = self.records(endpoint, id, stored.located, Some(RESEND_CHECK_TIME_MAX)).await?;
        let shown = records.payload();
        places.clear();
        for (place, event) in [(ResendFrom::Dropped, stored.listed_payload), (ResendFrom::Kept, Some(found.event))] {
            if event.zip(shown.as_ref()).is_some_and(|(event, shown)| event.body == shown.event.body) {
                places.push(place);
            }
        }
        Ok(places)
    }

    /// The request that resends that payload, if the archive has it.
    pub async fn archived_resend(&self, endpoint: &EndpointId, id: &EventId) -> Result<Option<ArchivedResend>, Error> {
        let located = self.look_in(endpoint, id, FRONT).await?.found();
        let (Records { archived, .. }, missing) = self.records(endpoint, id, located, None).await?;
        let Some(event) = archived.event else { return missing.require_finished().map(|()| None) };
        Ok(Some(ArchivedResend { events: vec![event], erased_ms: archived.erased_ms, replay: None }))
    }

    /// The records of both sources. After `archive_time_max`, the archive counts as unreadable.
    async fn records(
        &self,
        endpoint: &EndpointId,
        id: &EventId,
        located: Option<LocatedEvent>,
        archive_time_max: Option<Duration>,
    ) -> store::Result<(Records, Missing)> {
        let archived = match self.parts.archive {
            Some(archive) => Some(within(archive_time_max, archive.event(self.workspace, endpoint, id)).await),
            None => None,
        };
        let (mut records, missing) = match archived {
            None => self.stored_records(endpoint, id, located).await?,
            Some(Err(error)) => {
                let (stored, stored_missing) = self.stored_records(endpoint, id, located).await?;
                (stored, Missing::after_failure(error).in_both(stored_missing))
            }
            Some(Ok(archived)) if covers_alone(&archived) => (of_archive_alone(archived, located), Missing::default()),
            Some(Ok(archived)) => {
                let (stored, stored_missing) = self.stored_records(endpoint, id, located).await?;
                let missing = Missing::of_archive(&archived.lacks).in_both(stored_missing);
                (join(stored, archived), missing)
            }
        };
        // After lost writes, later attempts can have lower numbers than those that only the archive has.
        let is_in_order = records.attempts.is_sorted_by_key(|attempt| Reverse(attempt.at_ms));
        if !is_in_order && Stored(self).writes_lost_ms().await.is_some() {
            records.attempts.sort_by_key(|attempt| Reverse(attempt.at_ms));
        }
        self.complete(endpoint, id, &mut records).await?;
        Ok((records, missing))
    }

    async fn stored_records(
        &self,
        endpoint: &EndpointId,
        id: &EventId,
        located: Option<LocatedEvent>,
    ) -> store::Result<(Records, Missing)> {
        let log = self.whole_log(endpoint, &|attempt| attempt.row.event_id == *id).await?;
        let missing_attempts = MissingAttempts::up_to(log.missing.until_ms());
        let missing = if log.rows.is_empty() {
            Missing::of(ALL_TIME, Cause::NotKept)
        } else {
            Stored(self).with_lost_writes(&log.missing).await
        };
        let payloads = self.payloads(endpoint, located).await?;
        Ok((Records { attempts: log.rows, missing: missing_attempts, ..payloads }, missing))
    }
}

fn covers_alone(archived: &ArchivedEvent) -> bool {
    let lacks_nothing = Missing::of_archive(&archived.lacks).until_ms().is_none();
    lacks_nothing && archived.event.is_some() && archived.state.is_some()
}

/// The records if the store's log is not needed. Only the store knows the event's place in the queue.
fn of_archive_alone(mut archived: ArchivedEvent, located: Option<LocatedEvent>) -> Records {
    let attempts = unite(BySource { stored: Vec::new(), archived: std::mem::take(&mut archived.attempts) });
    Records { attempts, located, archived, ..Records::default() }
}

/// Adds the archive's records to those of the store.
fn join(mut stored: Records, mut archived: ArchivedEvent) -> Records {
    let archived_attempts = std::mem::take(&mut archived.attempts);
    if !stored.has_later_than(&archived) {
        stored.archived = archived;
    }
    // A row that only the archive has shows that the store's log is not whole up to then.
    let is_stored = |row: &Attempt| stored.attempts.iter().any(|own| own.at_ms == row.at_ms);
    let lacking_ms = archived_attempts.iter().filter(|row| !is_stored(row)).map(|row| row.at_ms).max();
    stored.missing = stored.missing.max(MissingAttempts::up_to(lacking_ms));
    stored.attempts = unite(BySource { stored: stored.attempts, archived: archived_attempts });
    stored
}
