//! The archive as the source of a replay.
//!
//! The operation that appends the events also checks that no erasure has come since they were read.

mod count;
mod missed;

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::EndpointId;
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store;
use recadero_core::store::history::EventState;
use recadero_core::store::journal::{ArchivedResend, Gap, replay_room};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::pacer::expiry_margin_ms;
use recadero_core::store::replays::source::{ReplaySource, STEP_EVENTS_MAX, Step, Stepped};
use recadero_core::store::replays::{Replay, ReplayFilter, ResendableEvent};

pub use self::count::count;
use crate::Archive;
use crate::entries::Key;
use crate::error::{Error, Result};
use crate::states::{Queued, last_known_states};
use crate::table::Entry;
use crate::view::{EXAMINED_EVENTS_MAX, Extent, SEARCH_TIME_MAX, View};

/// The bytes that a step appends. It takes at most half of the endpoint's room.
const STEP_BYTES_MAX: u64 = 1 << 20;

/// A step reads no further payload after this time. Those that are not where their events were queued take a search each.
const PAYLOADS_TIME_MAX: Duration = Duration::from_secs(10);

/// The time limit of a step, so that one that hangs does not hold up the other replays.
const STEP_TIME_MAX: Duration = Duration::from_secs(30);

/// The number of gaps that a replay names. The last one covers all further ones.
const GAPS_MAX: usize = 20;

/// Queued events that match a filter.
#[derive(Default)]
struct Selected {
    /// Each with the reason for which it is dropped, if it is.
    entries: Vec<(Entry, Option<DropReason>)>,
    /// The number of the last event that was examined.
    examined_until: u64,
    examined: usize,
    has_more: bool,
}

/// The events that a step appends.
struct Batch {
    events: Vec<Found>,
    /// The next [`Replay::after`].
    after: u64,
    has_more: bool,
}

struct Found {
    event: QueuedEvent,
    dropped: Option<DropReason>,
    /// The [`Replay::after`] that follows it.
    after: u64,
}

impl Batch {
    /// Leaves all but the first events to later steps.
    fn truncate(&mut self, count: usize) {
        if self.events.len() > count {
            self.events.truncate(count);
            self.after = self.events.last().map_or(self.after, |last| last.after);
            self.has_more = true;
        }
    }
}

#[async_trait]
impl ReplaySource for Archive {
    async fn queue_next(&self, step: Step<'_>) -> store::Result<Stepped> {
        let stepped = tokio::time::timeout(STEP_TIME_MAX, self.step(step)).await;
        Ok(stepped.unwrap_or(Err(Error::TimedOut)).unwrap_or_else(|error| {
            self.report(ArchiveWork::Read, &error);
            Stepped::Failed
        }))
    }
}

impl Archive {
    async fn step(&self, step: Step<'_>) -> Result<Stepped> {
        let Step { workspace, endpoint, replay, .. } = step;
        // The period can reach up to the request, and so can what became of its events.
        let partition = self.partition_of(workspace);
        if self.status(partition).await?.archived_until_ms() <= replay.created_ms
            && self.write_segments(&[partition]).await?
        {
            return Ok(Stepped::Prepared);
        }
        let (request, is_expiring) = self.read(workspace, Extent::Files, |view| self.next_request(view, step)).await?;
        let events = request.events.len() as u64;
        Ok(match self.journal()?.resend_archived(workspace, &endpoint.id, &request).await? {
            Some(ready) => Stepped::Queued { events, ready, is_expiring },
            None => Stepped::Refused { events },
        })
    }

    /// Reads the next events of a replay. Also returns whether they are about to expire.
    async fn next_request(&self, view: View<'_>, step: Step<'_>) -> Result<(ArchivedResend, bool)> {
        let Step { endpoint, replay, .. } = step;
        let (events_room, bytes_room) = replay_room(&self.parts.limits);
        let wanted = step.events_max.min(events_room / 2).max(1);
        let size = (if step.is_sparse { STEP_EVENTS_MAX } else { wanted }, STEP_BYTES_MAX.min(bytes_room / 2));
        let mut batch = if replay.filter.missed {
            missed::select(&view, &endpoint.id, &replay.filter, (replay.after, replay.created_ms), size).await?.0
        } else {
            self.next_routed(&view, endpoint, replay, size).await?
        };
        batch.truncate(wanted as usize);

        let period = replay.filter.period();
        let mut gaps = [replay.gaps.clone(), view.skipped_periods.gaps()].concat();
        if !batch.has_more {
            gaps.extend(view.gaps(&period).await?);
        }
        let mut next =
            Replay { version: replay.version + 1, gaps: joined(gaps, &period), after: batch.after, ..replay.clone() };
        next.add_copies(batch.events.iter().map(|found| found.dropped));
        next.matched = if batch.has_more { next.matched.max(next.resent) } else { next.resent };
        next.progress.has_queued_all = !batch.has_more;

        let events: Vec<_> = batch.events.into_iter().map(|found| found.event).collect();
        let expired_ms = self.retained_since_ms(&view.status).max(view.privacy.since_ms());
        let expiring_until_ms = expired_ms + expiry_margin_ms(self.parts.policy.retention);
        let is_expiring = events.last().is_some_and(|last| last.at_ms < expiring_until_ms);
        Ok((ArchivedResend { events, erased_ms: view.erased_ms, replay: Some(next) }, is_expiring))
    }

    /// Reads the next events that the endpoint had.
    async fn next_routed(
        &self,
        view: &View<'_>,
        endpoint: &Endpoint,
        replay: &Replay,
        (events_max, bytes_max): (u64, u64),
    ) -> Result<Batch> {
        let mut selected = select(view, &endpoint.id, &replay.filter, replay.after, events_max).await?;
        // Few events may have the wanted state, and a step for each few would take long.
        let mut examined = selected.examined;
        while selected.entries.is_empty()
            && selected.has_more
            && examined < EXAMINED_EVENTS_MAX
            && view.began_at.elapsed() < SEARCH_TIME_MAX
        {
            let after = selected.examined_until;
            selected = select(view, &endpoint.id, &replay.filter, after, events_max).await?;
            examined += selected.examined;
        }
        let keys: Vec<_> = selected.entries.iter().map(|(queued, _)| view.payload_key(queued)).collect();
        let mut payloads = view.scan_for(&keys).await?;
        let mut events = Vec::new();
        let mut bytes = 0;
        for (queued, dropped) in &selected.entries {
            let Some(event) = view.payload(queued, &mut payloads).await? else { continue };
            bytes += event.body.len() as u64;
            if (bytes > bytes_max || view.began_at.elapsed() >= PAYLOADS_TIME_MAX) && !events.is_empty() {
                return Ok(Batch { events, after: queued.number() - 1, has_more: true });
            }
            events.push(Found { event, dropped: *dropped, after: queued.number() });
        }
        Ok(Batch { events, after: selected.examined_until, has_more: selected.has_more })
    }
}

/// The parts of these gaps within a period, in order and without overlaps.
pub fn joined(mut gaps: Vec<Gap>, period: &Range<u64>) -> Vec<Gap> {
    gaps.retain(|gap| gap.touches(period));
    gaps.sort_by_key(|gap| gap.since_ms);
    let mut joined: Vec<Gap> = Vec::new();
    for gap in gaps {
        let until_ms = gap.until_ms.min(period.end);
        let is_full = joined.len() == GAPS_MAX;
        match joined.last_mut() {
            Some(last) if is_full || gap.since_ms <= last.until_ms => last.until_ms = last.until_ms.max(until_ms),
            _ => joined.push(Gap { since_ms: gap.since_ms.max(period.start), until_ms, records: 0 }),
        }
    }
    joined
}

/// Selects events with a number above `after`, in order. It looks up the states of at most `limit`.
async fn select(
    view: &View<'_>,
    endpoint: &EndpointId,
    filter: &ReplayFilter,
    after: u64,
    limit: u64,
) -> Result<Selected> {
    let mut queued = view.scan(Key::queued(view.workspace, endpoint).above(after), filter.period()).await?;
    let any_state = ReplayFilter { dropped: None, reason: None, recalls: Vec::new(), ..filter.clone() };
    let mut selected = Selected { examined_until: after, has_more: true, ..Selected::default() };
    let mut candidates: Vec<(Entry, ResendableEvent)> = Vec::new();
    while selected.examined < EXAMINED_EVENTS_MAX && (candidates.len() as u64) < limit {
        let Some(entry) = queued.next().await? else {
            selected.has_more = false;
            break;
        };
        selected.examined += 1;
        selected.examined_until = entry.number();
        let Some(entry) = view.privacy.apply(entry)? else { continue };
        let event = entry.queued()?;
        // A failover can lose an append, and its repetition then has the same number.
        let is_repeat =
            candidates.last().is_some_and(|(last, _)| last.number() == event.seq && last.value == entry.value);
        if any_state.matches(&event) && !is_repeat {
            candidates.push((entry, event));
        }
    }
    let asked: Vec<_> = candidates.iter().map(|(entry, event)| Queued::of(entry, event.id.clone())).collect();
    let deliveries = last_known_states(view, &asked).await?;
    for ((entry, event), delivery) in candidates.into_iter().zip(deliveries) {
        if filter.matches_in(event, delivery.state) {
            let dropped = match delivery.state {
                Some((EventState::Dropped(reason), _)) => Some(reason),
                _ => None,
            };
            selected.entries.push((entry, dropped));
        }
    }
    Ok(selected)
}
