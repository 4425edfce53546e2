//! Answers the requests of the API and the console.

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::store::archive::{self, ArchivedAttempts, ArchivedEvent, AttemptQuery};
use recadero_core::store::history::PastEvent;
use recadero_core::store::journal::Gap;
use recadero_core::store::replays::ReplayFilter;
use recadero_core::store::{self, StoreError};

use crate::Archive;
use crate::entries::{Key, Kind};
use crate::error::{Error, Result};
use crate::view::View;

/// The time limit of a read, including the wait for its turn.
pub const READ_TIME_MAX: Duration = Duration::from_secs(6);

/// The number of attempts that a page examines.
const EXAMINED_ATTEMPTS_MAX: usize = 20_000;

/// The number of entries that are read for one event at an endpoint.
const EVENT_ENTRIES_MAX: usize = 10_000;

/// The number of attempts that are returned with an event.
const EVENT_ATTEMPTS_MAX: usize = 1_000;

#[async_trait]
impl archive::Archive for Archive {
    fn partition_count(&self) -> u16 {
        self.parts.partitions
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
        self.answer(workspace, |view| attempts(view, endpoint, query)).await
    }

    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> store::Result<(Vec<PastEvent>, bool)> {
        self.answer(workspace, |view| history(view, endpoint, after, limit)).await
    }

    async fn count(&self, workspace: &WorkspaceId, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<u64> {
        self.answer(workspace, |view| crate::replays::count(view, endpoint, filter)).await
    }

    async fn gaps(&self, workspace: &WorkspaceId, period: Range<u64>) -> store::Result<Vec<Gap>> {
        let period = &period;
        self.answer(workspace, |view| async move { Ok(crate::replays::joined(view.gaps(period).await?, period)) }).await
    }
}

impl Archive {
    /// Reads for a request, within the workspace's share and the time limit.
    async fn answer<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        workspace: &'a WorkspaceId,
        read: impl Fn(View<'a>) -> F,
    ) -> store::Result<T> {
        let deadline = tokio::time::Instant::now() + READ_TIME_MAX;
        let turn = tokio::time::timeout_at(deadline, self.reads.acquire(workspace.clone())).await;
        let _permit = turn.map_err(|_| StoreError::Unavailable("too many requests read the archive".to_owned()))?;
        let answer = tokio::time::timeout_at(deadline, self.read(workspace, read)).await;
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
    let mut found = ArchivedEvent { erased_ms: view.erased_ms, ..ArchivedEvent::default() };
    for key in &keys {
        let Some(entry) = entries.get(key).await? else { continue };
        let Some(entry) = view.privacy.apply(entry)? else { continue };
        if Kind::of(key) == Kind::Attempt {
            found.attempts.push(entry.attempt()?);
        } else {
            let mut payloads = view.scan_for(&[view.payload_key(&entry)]).await?;
            found.event = view.payload(&entry, &mut payloads).await?;
        }
    }
    if found.event.is_none() && view.passed_over.has_any() {
        return Err(StoreError::Unavailable("a damaged file of the archive may have the event".to_owned()).into());
    }
    Ok(found)
}

async fn attempts(view: View<'_>, endpoint: &EndpointId, query: &AttemptQuery<'_>) -> Result<ArchivedAttempts> {
    let keys = Key::attempts(view.workspace, endpoint).above(!query.before.unwrap_or(u64::MAX));
    // The attempts of one event are found by its id, however far apart they are.
    let (mut entries, mut wanted) = match &query.event {
        None => (view.scan(keys, query.period.clone()).await?, None),
        Some(id) => {
            let mut wanted = view.find(id, Some(endpoint), query.period.clone(), EVENT_ENTRIES_MAX).await?;
            wanted.retain(|key| keys.contains(key));
            (view.scan_for(&wanted).await?, Some(wanted.into_iter()))
        }
    };
    let mut found = ArchivedAttempts::default();
    for examined in 0.. {
        let entry = match &mut wanted {
            None => entries.next().await?,
            Some(wanted) => match wanted.next() {
                Some(key) => entries.get(&key).await?,
                None => None,
            },
        };
        let Some(entry) = entry else {
            found.examined_until = None;
            break;
        };
        let is_full = examined >= EXAMINED_ATTEMPTS_MAX || found.rows.len() >= query.limit;
        if is_full && found.examined_until != Some(!entry.number()) {
            break;
        }
        found.examined_until = Some(!entry.number());
        let Some(entry) = view.privacy.apply(entry)? else { continue };
        let attempt = entry.attempt()?;
        if (query.matches)(&attempt) {
            found.rows.push(attempt);
        }
    }
    Ok(ArchivedAttempts { is_incomplete: view.passed_over.has_any(), ..found })
}

async fn history(view: View<'_>, endpoint: &EndpointId, after: u64, limit: usize) -> Result<(Vec<PastEvent>, bool)> {
    let mut ends = view.scan(Key::ends(view.workspace, endpoint).above(after), 0..u64::MAX).await?;
    let mut events: Vec<PastEvent> = Vec::new();
    while let Some(entry) = ends.next().await? {
        // A dropped event that was restored ends a second time.
        events.pop_if(|earlier| earlier.seq == entry.number());
        if events.len() == limit {
            break;
        }
        events.push(entry.end()?);
    }
    Ok((events, view.passed_over.has_any()))
}
