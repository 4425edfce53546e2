//! One event at one endpoint: its state, its attempts and its payload.

use std::cmp::Reverse;
use std::time::Duration;

use async_trait::async_trait;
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
use crate::attempts::Attempts;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, FRONT, Limit, Missing, Reader, Records};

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
        let (mut records, mut missing) = self.records(endpoint, id, lookup.clone().found()).await?;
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
    pub async fn stored_resend(mut self, endpoint: &EndpointId, id: &EventId) -> store::Result<Vec<ResendFrom>> {
        let mut places = vec![ResendFrom::Kept, ResendFrom::Dropped];
        let located = self.look_in(endpoint, id, FRONT).await?.found();
        let Some(found @ LocatedEvent { place: None, .. }) = located else { return Ok(places) };
        let stored = self.payloads(endpoint, Some(found.clone())).await?;
        if stored.has_single_payload() && self.parts.archive.is_none() {
            return Ok(places);
        }
        self.archive_time_max = RESEND_CHECK_TIME_MAX;
        let shown = self.records(endpoint, id, stored.located).await?.0.payload();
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
        let (Records { archived, .. }, missing) = self.records(endpoint, id, located).await?;
        let Some(event) = archived.event else { return missing.require_finished().map(|()| None) };
        Ok(Some(ArchivedResend { events: vec![event], erased_ms: archived.erased_ms, replay: None }))
    }

    async fn records(
        &self,
        endpoint: &EndpointId,
        id: &EventId,
        located: Option<LocatedEvent>,
    ) -> store::Result<(Records, Missing)> {
        let mut answer = self.ask(&Event { endpoint, id, located: &located }).await?;
        let mut records = Records { located, ..answer.rows.pop().unwrap_or_default() };
        // After lost writes, later attempts can have lower numbers than those that only the archive has.
        let is_in_order = records.attempts.is_sorted_by_key(|attempt| Reverse(attempt.at_ms));
        if !is_in_order && Stored(self).writes_lost_ms().await.is_some() {
            records.attempts.sort_by_key(|attempt| Reverse(attempt.at_ms));
        }
        self.complete(endpoint, id, &mut records).await?;
        Ok((records, answer.missing))
    }
}

struct Event<'q> {
    endpoint: &'q EndpointId,
    id: &'q EventId,
    located: &'q Option<LocatedEvent>,
}

impl Question for Event<'_> {
    type Row = Records;
    type Cursor = u64;
    const ORDER: [Kind; 2] = [Kind::Archive, Kind::Store];

    fn unite(rows: Vec<Records>) -> Vec<Records> {
        Vec::from_iter(rows.into_iter().reduce(|mut stored, Records { archived, attempts, .. }| {
            if !stored.has_later_than(&archived) {
                stored.archived = archived;
            }
            // A row that only the archive has shows that the store's log is not whole up to then.
            let is_stored = |row: &Attempt| stored.attempts.iter().any(|own| own.at_ms == row.at_ms);
            let lacking_ms = attempts.iter().filter(|row| !is_stored(row)).map(|row| row.at_ms).max();
            stored.missing_until_ms = stored.missing_until_ms.max(lacking_ms);
            Records { attempts: Attempts::unite([attempts, stored.attempts].concat()), ..stored }
        }))
    }
}

#[async_trait]
impl<'q> Source<Event<'q>> for Archived<'_> {
    async fn read(&self, question: &Event<'q>, _: &Answer<Records>) -> store::Result<Answer<Records>> {
        let mut archived = self.1.event(self.0.workspace, question.endpoint, question.id).await?;
        let missing = missing_of(&archived);
        let covers_alone = missing.until_ms().is_none() && archived.event.is_some() && archived.state.is_some();
        let attempts = Attempts::unite(std::mem::take(&mut archived.attempts));
        Ok(Answer { covers_alone, ..Answer::new(vec![Records { attempts, archived, ..Records::default() }], missing) })
    }
}

#[async_trait]
impl<'q> Source<Event<'q>> for Stored<'_> {
    async fn read(&self, question: &Event<'q>, _: &Answer<Records>) -> store::Result<Answer<Records>> {
        let log = self.0.whole_log(question.endpoint, &|attempt| attempt.row.event_id == *question.id).await?;
        let missing_until_ms = log.missing.until_ms();
        let missing = if log.rows.is_empty() {
            Missing::of(ALL_TIME, Cause::NotKept)
        } else {
            self.with_lost_writes(&log.missing).await
        };
        let payloads = self.0.payloads(question.endpoint, question.located.clone()).await?;
        Ok(Answer::new(vec![Records { attempts: log.rows, missing_until_ms, ..payloads }], missing))
    }
}

/// What the archive lacks of the time since an event arrived, or of all time if it does not know the event.
pub(crate) fn missing_of(archived: &ArchivedEvent) -> Missing {
    let mut missing = Missing::of(archived.received_ms..archived.kept_since_ms, Cause::Expired);
    missing.add_gaps(archived.gaps.iter().copied(), Cause::Gap);
    missing.add_if(archived.is_incomplete, Cause::Unreadable);
    missing
}
