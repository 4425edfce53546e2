//! Replays of the archive. Each step appends some events and records that in one operation, so a crash repeats none.
//!
//! The operation that appends the events also checks that no erasure has come since they were read.
//!
//! The [pacer](recadero_core::store::replays::pacer) says how many events a step appends, unless they are about to expire.

mod count;
mod feed;
mod missed;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::{ArchiveWork, TelemetryEvent};
use recadero_core::store::journal::{ArchivedResend, Gap, replay_room};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::pacer::expiry_margin_ms;
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState, ResendableEvent};
use tokio::time::Instant;

pub use self::count::count;
use self::feed::Feed;
use crate::entries::Key;
use crate::error::{Error, Result};
use crate::states::{Queued, last_known_states};
use crate::table::Entry;
use crate::view::{EXAMINED_EVENTS_MAX, Extent, SEARCH_TIME_MAX, View};
use crate::{Archive, Owner};

/// The events and the bytes that a step appends. It takes at most half of the endpoint's room.
const STEP_EVENTS_MAX: u64 = 250;
const STEP_BYTES_MAX: u64 = 1 << 20;

/// A step reads no further payload after this time. Those that are not where their events were queued take a search each.
const PAYLOADS_TIME_MAX: Duration = Duration::from_secs(10);

/// The time limit of a step, so that one that hangs does not hold up the other replays.
const STEP_TIME_MAX: Duration = Duration::from_secs(30);

/// The number of replays that a process advances at the same time.
const STEPS_AT_ONCE: usize = 4;

/// How often new replays are looked for.
const SEARCH_EVERY: Duration = Duration::from_secs(2);

/// The pause when no endpoint has room.
const ROOM_PAUSE: Duration = Duration::from_millis(100);

/// The longest pause after the store has refused events.
const REFUSAL_PAUSE_MAX: Duration = Duration::from_secs(60);

/// The number of gaps that a replay names. The last one covers all further ones.
const GAPS_MAX: usize = 20;

/// What a step has done.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Advanced,
    /// The endpoint has no room yet.
    Waiting,
    /// The store has refused the events that were read, probably for their size. They are read again when the backlog is
    /// down to so many events, or at that time.
    Refused {
        backlog_events: u64,
        until: Instant,
    },
    /// Nothing is to be done before the next search.
    Idle,
}

/// Queued events that match a filter.
#[derive(Default)]
struct Selected {
    entries: Vec<Entry>,
    /// The number of the last event that was examined.
    examined_until: u64,
    examined: usize,
    has_more: bool,
}

/// The events that a step appends.
struct Batch {
    /// Each with the [`Replay::after`] that follows it.
    events: Vec<(QueuedEvent, u64)>,
    /// The next [`Replay::after`].
    after: u64,
    has_more: bool,
}

impl Batch {
    /// Leaves all but the first events to later steps.
    fn truncate(&mut self, count: usize) {
        if self.events.len() > count {
            self.events.truncate(count);
            self.after = self.events.last().map_or(self.after, |(_, after)| *after);
            self.has_more = true;
        }
    }
}

impl Archive {
    /// Advances the replays of the owner's partitions, for ever.
    pub(crate) async fn replay(&self, owner: &dyn Owner) {
        let mut feeds: BTreeMap<(WorkspaceId, EndpointId), Feed> = BTreeMap::new();
        loop {
            let search_at = Instant::now() + SEARCH_EVERY;
            let mut known = std::mem::take(&mut feeds);
            let store = &*self.parts.store;
            // These are the running replays of either kind.
            for target in self.find_among_own(owner, |some| async move { store.replaying(&some).await }).await {
                let feed = known.remove(&target).unwrap_or_else(|| Feed::new(String::new()));
                feeds.insert(target, feed);
            }
            while !feeds.is_empty() && Instant::now() < search_at {
                let mut steps = Vec::new();
                for (target, feed) in &mut feeds {
                    steps.push(self.try_step(owner, target, feed));
                }
                let steps: Vec<_> = stream::iter(steps).buffered(STEPS_AT_ONCE).collect().await;
                feeds.retain(|_, feed| feed.last_step != Step::Idle);
                if !steps.contains(&Step::Advanced) {
                    tokio::time::sleep(ROOM_PAUSE).await;
                }
            }
            tokio::time::sleep_until(search_at).await;
        }
    }

    async fn try_step(&self, owner: &dyn Owner, target: &(WorkspaceId, EndpointId), feed: &mut Feed) -> Step {
        let step = tokio::time::timeout(STEP_TIME_MAX, self.step(owner, target, feed)).await;
        feed.last_step = step.unwrap_or(Err(Error::TimedOut)).unwrap_or_else(|error| {
            self.report(ArchiveWork::Read, &error);
            Step::Idle
        });
        feed.last_step
    }

    async fn step(&self, owner: &dyn Owner, target: &(WorkspaceId, EndpointId), feed: &mut Feed) -> Result<Step> {
        let (workspace, id) = target;
        let store = &self.parts.store;
        let Some(replay) = store.replay(workspace, id).await? else { return Ok(Step::Idle) };
        if replay.state != ReplayState::Running || !replay.filter.archive {
            return Ok(Step::Idle);
        }
        let Some(endpoint) = store.endpoint(workspace, id).await? else { return Ok(Step::Idle) };
        if endpoint.status() != EndpointStatus::Enabled || endpoint.spill.is_some() {
            return Ok(Step::Idle);
        }
        if replay.id != feed.replay_id {
            *feed = Feed::new(replay.id.clone());
        }
        let (events_room, bytes_room) = replay_room(&self.parts.limits);
        let step_max = STEP_EVENTS_MAX.min(events_room / 2).max(1);
        let wanted = feed.wanted(&endpoint, &replay, step_max, events_room);
        if let refused @ Step::Refused { backlog_events, until } = feed.last_step
            && endpoint.backlog_events > backlog_events
            && Instant::now() < until
        {
            return Ok(refused);
        }
        if wanted == 0 {
            return Ok(Step::Waiting);
        }
        // The period can reach up to the request, and so can what became of its events.
        let partition = Partition::of(workspace, self.parts.partitions);
        if self.status(partition).await?.archived_until_ms() <= replay.created_ms
            && self.write_segments(&[partition]).await?
        {
            return Ok(Step::Advanced);
        }
        let (replay, endpoint) = (&replay, &endpoint);
        let size = (if feed.is_sparse { step_max } else { wanted }, STEP_BYTES_MAX.min(bytes_room / 2));
        let (request, is_urgent) =
            self.read(workspace, Extent::Files, |view| self.next_request(view, endpoint, replay, size, wanted)).await?;
        let Some(ready) = self.journal()?.resend_archived(workspace, id, &request).await? else {
            let backlog_events = endpoint.backlog_events.saturating_sub(request.events.len() as u64);
            return Ok(Step::Refused { backlog_events, until: Instant::now() + REFUSAL_PAUSE_MAX });
        };
        owner.notify_ready(ready);
        let count = request.events.len() as u64;
        feed.pacer.record_step(count);
        feed.is_sparse = count < wanted;
        feed.is_urgent = is_urgent;
        if count > 0 {
            self.parts.telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint: id, count, event_id: None });
        }
        Ok(Step::Advanced)
    }

    /// Reads the next events of a replay, up to a number and a size, and takes `wanted` of them. Also returns whether they
    /// are about to expire.
    async fn next_request(
        &self,
        view: View<'_>,
        endpoint: &Endpoint,
        replay: &Replay,
        size: (u64, u64),
        wanted: u64,
    ) -> Result<(ArchivedResend, bool)> {
        let mut batch = if replay.filter.missed {
            missed::select(&view, &endpoint.id, &replay.filter, (replay.after, replay.created_ms), size).await?.0
        } else {
            self.next_routed(&view, endpoint, replay, size).await?
        };
        batch.truncate(wanted as usize);
        let Batch { events, after, has_more } = batch;
        let events: Vec<_> = events.into_iter().map(|(event, _)| event).collect();
        let expired_ms = self.retained_since_ms(&view.status).max(view.privacy.since_ms());
        let urgent_until_ms = expired_ms + expiry_margin_ms(self.parts.policy.retention);
        let is_urgent = events.last().is_some_and(|last| last.at_ms < urgent_until_ms);
        let resent = replay.resent + events.len() as u64;
        let period = replay.filter.period();
        let mut gaps = [replay.gaps.clone(), view.skipped_periods.gaps()].concat();
        if !has_more {
            gaps.extend(view.gaps(&period).await?);
        }
        let replay = Replay {
            gaps: joined(gaps, &period),
            version: replay.version + 1,
            state: if has_more { ReplayState::Running } else { ReplayState::Done },
            matched: if has_more { replay.matched.max(resent) } else { resent },
            resent,
            after,
            ..replay.clone()
        };
        Ok((ArchivedResend { events, erased_ms: view.erased_ms, replay: Some(replay) }, is_urgent))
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
        let keys: Vec<_> = selected.entries.iter().map(|queued| view.payload_key(queued)).collect();
        let mut payloads = view.scan_for(&keys).await?;
        let mut events = Vec::new();
        let mut bytes = 0;
        for queued in &selected.entries {
            let Some(event) = view.payload(queued, &mut payloads).await? else { continue };
            bytes += event.body.len() as u64;
            if (bytes > bytes_max || view.began_at.elapsed() >= PAYLOADS_TIME_MAX) && !events.is_empty() {
                return Ok(Batch { events, after: queued.number() - 1, has_more: true });
            }
            events.push((event, queued.number()));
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
            selected.entries.push(entry);
        }
    }
    Ok(selected)
}
