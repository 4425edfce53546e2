//! Answers the requests of the API and the console.
//!
//! # What a read costs
//!
//! A read makes a few requests for each file that it opens, whatever the file's size. A partition usually has a file
//! per day, per hour of today and per minute of this hour: up to about 120 for 30 days. A process caches 32 MiB of what
//! it has read, and also the small files that list erasures and gaps. Its memory depends on the number of open files
//! and on how full their blocks are, and both have a limit.
//!
//! - A page of the event log opens the files of its events, the next few, and later files with resends or archive gaps.
//!   It opens every later file if one of its events still waits, was delivered late, or was dropped before a resend.
//! - `contains` opens each file of the period until the page is full, and reads all the workspace's payloads there.
//! - A lookup in the log by id opens the files from the newest back to the event's, in growing groups. For an unknown
//!   id, it opens all.
//! - An endpoint's attempts or sequence open the newest 4 files, then 32, until the page is full. They open all files
//!   if Redis has lost writes within the retention, or if the endpoint's id was restored.
//! - A contact's events, and an endpoint's event by id, can open every file. `since` and `until` reduce that.
//! - A dry run or a step of a replay can open every file of its period, and the later files that have the events'
//!   states. Further steps find most of them in the cache.
//!
//! `tests/run --all archive::costs` counts requests and bytes.

mod attempts;

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::archive::{
    self, ArchivedAttempts, ArchivedEvent, ArchivedSequence, AttemptQuery, Counted, Lack,
};
use recadero_core::store::event_log::{EventPage, EventQuery, LoggedEvent};
use recadero_core::store::event_state::per_number;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::Gap;
use recadero_core::store::journal::spill::DiscardedSpill;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::ReplayFilter;
use recadero_core::store::{self, StoreError};

use crate::entries::{Key, Kind};
use crate::error::{Error, Result};
use crate::states::{Queued, states};
use crate::view::{Extent, View};
use crate::{Archive, event_log};

/// The time limit of a read, including the wait for its turn.
pub const READ_TIME_MAX: Duration = Duration::from_secs(6);

/// The number of entries that are read for one event at an endpoint.
const EVENT_ENTRIES_MAX: usize = 10_000;

/// The number of attempts that are returned with an event.
const EVENT_ATTEMPTS_MAX: usize = 1_000;

#[async_trait]
impl archive::Archive for Archive {
    async fn logged_events(&self, workspace: &WorkspaceId, query: &EventQuery) -> store::Result<EventPage> {
        if query.is_ascending {
            return match self.within_limits(&self.follows, workspace, self.follow(workspace, query)).await {
                Ok(page) => Ok(page),
                Err(error) => self
                    .within_limits(&self.follows, workspace, self.follow_journal(workspace, query))
                    .await?
                    .ok_or(error),
            };
        }
        match self.answer(workspace, |view| event_log::descending(view, query)).await {
            Ok(page) => Ok(page),
            Err(error) => {
                self.within_limits(&self.reads, workspace, self.newest_events(workspace, query)).await?.ok_or(error)
            }
        }
    }

    async fn logged_event(&self, workspace: &WorkspaceId, id: &EventId) -> store::Result<Option<LoggedEvent>> {
        // An event that the journal has is the latest with its id, and all that became of it is there too.
        let recent = async {
            match self.view_of_tail(workspace).await? {
                Some(view) if !view.tail.is_cut_short() && view.tail.damage.is_none() => {
                    event_log::event(view, id).await
                }
                _ => Ok(None),
            }
        };
        match self.within_limits(&self.reads, workspace, recent).await? {
            Some(event) => Ok(Some(event)),
            None => self.answer(workspace, |view| event_log::event(view, id)).await,
        }
    }

    async fn event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
    ) -> store::Result<ArchivedEvent> {
        self.answer(workspace, |view| event(view, endpoint, id)).await
    }

    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        query: &AttemptQuery<'_>,
    ) -> store::Result<ArchivedAttempts> {
        self.answer(workspace, |view| attempts::list(view, endpoint, query)).await
    }

    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> store::Result<ArchivedSequence> {
        self.answer(workspace, |view| history(view, endpoint, after, limit)).await
    }

    async fn spilled(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        after: u64,
        limit: usize,
    ) -> store::Result<ArchivedSequence> {
        let Some(spill) = endpoint.spill else { return Ok(ArchivedSequence::default()) };
        let numbers = &(after.max(spill.cursor).saturating_add(1)..u64::MAX);
        let read = |view| async move {
            let events = queued(&view, &endpoint.id, numbers.clone(), spill.since_ms..u64::MAX, limit).await?;
            Ok(ArchivedSequence { events, lacks: lacks(&view) })
        };
        self.answer(workspace, read).await
    }

    async fn count_replay(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
    ) -> store::Result<Counted> {
        self.answer(workspace, |view| crate::replays::count(view, endpoint, filter)).await
    }

    async fn gaps(&self, workspace: &WorkspaceId, period: Range<u64>) -> store::Result<Vec<Gap>> {
        let period = &period;
        self.answer(workspace, |view| async move { view.expected_gaps(period).await }).await
    }

    async fn last_hole(&self, workspace: &WorkspaceId) -> store::Result<Option<Gap>> {
        let read = async {
            self.check_identity().await?;
            let status = self.status(Partition::of(workspace, self.parts.partitions)).await?;
            Ok(self.current_coverage(&status).await?.lost_records.last().map(|hole| hole.period))
        };
        self.within_limits(&self.reads, workspace, read).await
    }
}

impl Archive {
    /// Reads the files and the tail for a request.
    async fn answer<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        workspace: &'a WorkspaceId,
        read: impl Fn(View<'a>) -> F,
    ) -> store::Result<T> {
        self.within_limits(&self.reads, workspace, self.read(workspace, Extent::FilesAndTail, read)).await
    }

    /// Runs a read within the workspace's share of some permits, and the time limit.
    async fn within_limits<T>(
        &self,
        permits: &KeyedPermits<WorkspaceId>,
        workspace: &WorkspaceId,
        read: impl Future<Output = Result<T>>,
    ) -> store::Result<T> {
        let deadline = tokio::time::Instant::now() + READ_TIME_MAX;
        let turn = tokio::time::timeout_at(deadline, permits.acquire(workspace.clone())).await;
        let _permit = turn.map_err(|_| StoreError::Unavailable("too many requests read the archive".to_owned()))?;
        let answer = tokio::time::timeout_at(deadline, read).await;
        answer.unwrap_or(Err(Error::TimedOut)).map_err(|error| {
            self.report(ArchiveWork::Read, &error);
            match error {
                Error::Store(error) => error,
                error => StoreError::Unavailable(error.to_string()),
            }
        })
    }
}

async fn event(view: View<'_>, endpoint: &EndpointId, id: &EventId) -> Result<ArchivedEvent> {
    let keys = view.find(id, Some(endpoint), 0..u64::MAX, EVENT_ENTRIES_MAX).await?;
    let (mut keys, mut queued): (Vec<_>, Vec<_>) = keys.into_iter().partition(|key| Kind::of(key) == Kind::Attempt);
    keys.truncate(EVENT_ATTEMPTS_MAX);
    // An id can return after the dedupe window. The latest event counts.
    keys.extend(queued.pop());
    let mut entries = view.scan_for(&keys).await?;
    let kept_since_ms = view.kept_since_ms().max(view.coverage.began_ms);
    let mut found = ArchivedEvent { erased_ms: view.erased_ms, ..ArchivedEvent::default() };
    for key in &keys {
        let Some(entry) = entries.get(key).await? else { continue };
        let Some(entry) = view.privacy.apply(entry)? else { continue };
        if Kind::of(key) == Kind::Attempt {
            found.attempts.push(entry.attempt()?);
        } else {
            found.received_ms = entry.received_ms()?.unwrap_or(entry.at_ms);
            let delivery = states(&view, &[Queued::of(&entry, id.clone())]).await?.pop();
            found.state = delivery.and_then(|delivery| delivery.state).map(|(state, _)| state);
            found.seq = Some(entry.number());
            found.event_type = Some(entry.event()?.event_type);
            let mut payloads = view.scan_for(&[view.payload_key(&entry)]).await?;
            found.event = view.payload(&entry, &mut payloads).await?;
        }
    }
    if found.event.is_none() && view.awaits_records_since(found.received_ms) {
        return Err(view.may_have_event());
    }
    found.lacks.push(Lack::Expired(found.received_ms..kept_since_ms));
    if view.skipped_periods.has_any_since(found.received_ms) {
        found.lacks.push(Lack::Unreadable);
    }
    let gaps = view.expected_gaps(&(found.received_ms..u64::MAX)).await?;
    found.lacks.extend(gaps.into_iter().map(Lack::Gap));
    Ok(found)
}

/// A view with all that was recorded under an endpoint's numbers above `after`.
async fn since_number<'a>(view: &View<'a>, endpoint: &EndpointId, after: u64) -> Result<View<'a>> {
    for part in view.newest_parts(endpoint, &(0..u64::MAX)).await? {
        // Events are queued in the order of their numbers, and nothing is recorded of an event before that.
        let up_to_first = Key::queued(view.workspace, endpoint).between(0..after.saturating_add(2));
        if part.scan(up_to_first, 0..u64::MAX).await?.next().await?.is_some() {
            return Ok(part);
        }
    }
    Ok(view.clone())
}

async fn history(view: View<'_>, endpoint: &EndpointId, after: u64, limit: usize) -> Result<ArchivedSequence> {
    let part = since_number(&view, endpoint, after).await?;
    let mut ends = part.scan(Key::ends(view.workspace, endpoint).above(after), 0..u64::MAX).await?;
    let mut events: Vec<PastEvent> = Vec::new();
    while let Some(entry) = ends.next().await? {
        let record = entry.end()?;
        // A resent copy is listed under its own number.
        if record.seq != entry.number() {
            continue;
        }
        let earlier = events.pop_if(|earlier| earlier.seq == record.seq);
        if events.len() == limit {
            break;
        }
        // Only the store knows whether a restored event still waits.
        let decided = per_number(earlier.into_iter().chain([record]).collect());
        events.extend(decided.into_iter().filter(|event| event.state != EventState::Waiting));
    }
    for DiscardedSpill { numbers, at_ms } in view.archive.parts.store.discarded_spills(view.workspace, endpoint).await?
    {
        let numbers = numbers.start.max(after.saturating_add(1))..numbers.end;
        if !numbers.is_empty() {
            let discarded = queued(&part, endpoint, numbers, 0..at_ms + 1, limit).await?;
            let state = EventState::Dropped(DropReason::Discarded);
            events.extend(discarded.into_iter().map(|event| PastEvent { state, at_ms, ..event }));
        }
    }
    events = per_number(events);
    events.truncate(limit);
    Ok(ArchivedSequence { events, lacks: lacks(&view) })
}

/// The first `limit` events that were queued under some numbers within a period, as they were then.
async fn queued(
    view: &View<'_>,
    endpoint: &EndpointId,
    numbers: Range<u64>,
    period: Range<u64>,
    limit: usize,
) -> Result<Vec<PastEvent>> {
    let mut entries = view.scan(Key::queued(view.workspace, endpoint).between(numbers), period).await?;
    let mut events: Vec<PastEvent> = Vec::new();
    while let Some(entry) = entries.next().await? {
        let (seq, at_ms) = (entry.number(), entry.at_ms);
        // If a number was given out twice, the later record counts.
        events.pop_if(|earlier| earlier.seq == seq);
        if events.len() == limit {
            break;
        }
        if let Some(entry) = view.privacy.apply(entry)? {
            let event = entry.event()?;
            events.push(PastEvent {
                seq,
                id: event.id,
                event_type: event.event_type,
                state: EventState::Waiting,
                at_ms,
            });
        }
    }
    Ok(events)
}

fn lacks(view: &View<'_>) -> Vec<Lack> {
    if view.skipped_periods.has_any() { vec![Lack::Unreadable] } else { Vec::new() }
}
