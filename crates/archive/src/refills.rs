//! The feed of backlogs that [continue in the archive](recadero_core::store::journal::spill). It keeps their lanes at the right size.
//!
//! Each endpoint has a loop of its own, so none waits for another's reads. A step changes the store in one operation, which names the
//! cursor and the last erasure that it has read. A crash or a second feed thus repeats nothing.

mod absences;
mod plan;
mod read;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::{ArchiveWork, TelemetryEvent};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::journal::spill::{Shrink, SpillState, Window};
use tokio::time::{Instant, sleep, timeout};

use self::plan::Plan;
use self::read::Wanted;
use crate::error::{Error, Result};
use crate::view::Extent;
use crate::{Archive, Owner};

/// How often endpoints that spill are looked for, and the memory is read.
const SEARCH_EVERY: Duration = Duration::from_secs(2);

/// The pause after a step that has changed nothing. It doubles, up to a limit for endpoints that send, and one for the others.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(2);
const IDLE_PAUSE_MAX: Duration = Duration::from_secs(10);

/// The number of steps that read the archive at the same time, and a workspace's share of them.
const READS_MAX: usize = 8;
const READS_PER_WORKSPACE_MAX: usize = 2;

/// The time limit of such a step.
const READ_TIME_MAX: Duration = Duration::from_secs(30);

type Target = (WorkspaceId, EndpointId);

struct Feed<'a> {
    archive: &'a Archive,
    owner: &'a dyn Owner,
    reads: KeyedPermits<WorkspaceId>,
    /// The usage of the fullest node.
    memory: Mutex<(u64, u64)>,
    /// The endpoints that have a loop.
    backlogs: Mutex<BTreeMap<Target, Backlog>>,
}

#[derive(Default)]
struct Backlog {
    events: u64,
    /// Since when its lanes have had room, and have got nothing.
    wanting_since: Option<Instant>,
}

impl Archive {
    /// Feeds the endpoints of the owner's partitions, for ever.
    pub(crate) async fn feed(&self, owner: &dyn Owner) {
        if !self.parts.policy.holds_backlogs {
            return;
        }
        let reads = KeyedPermits::new(READS_MAX, READS_PER_WORKSPACE_MAX);
        let feed = Feed { archive: self, owner, reads, memory: Mutex::default(), backlogs: Mutex::default() };
        let mut loops = FuturesUnordered::new();
        let mut search = Box::pin(feed.search_after(Duration::ZERO));
        loop {
            tokio::select! {
                biased;
                new = &mut search => {
                    loops.extend(new.into_iter().map(|target| feed.run(target)));
                    search = Box::pin(feed.search_after(SEARCH_EVERY));
                }
                Some(()) = loops.next() => {}
            }
        }
    }
}

impl Feed<'_> {
    /// Reports the backlogs, and returns the endpoints that need a loop.
    async fn search_after(&self, pause: Duration) -> Vec<Target> {
        sleep(pause).await;
        let store = &*self.archive.parts.store;
        let mut found = self.archive.find_among_own(self.owner, |some| async move { store.spilled(&some).await }).await;
        if !found.is_empty()
            && let Ok(usage) = store.memory_usage().await
        {
            *self.memory.lock() = usage.fullest;
        }
        let mut backlogs = self.backlogs.lock();
        found.retain(|target| match backlogs.entry(target.clone()) {
            Entry::Occupied(_) => false,
            Entry::Vacant(vacant) => {
                vacant.insert(Backlog::default());
                true
            }
        });
        let events = backlogs.values().map(|backlog| backlog.events).sum();
        let wanting_since = backlogs.values().filter_map(|backlog| backlog.wanting_since).min();
        let stall = wanting_since.map(|since| since.elapsed()).unwrap_or_default();
        self.archive.parts.telemetry.emit(&TelemetryEvent::ArchivedBacklogs { events, stall });
        found
    }

    /// Feeds an endpoint until its spill ends, or its partition has another owner.
    async fn run(&self, target: Target) {
        let (workspace, endpoint) = &target;
        let mut pause = PAUSE_MIN;
        while self.owner.owns(self.archive.partition_of(workspace)) {
            let mut pause_max = PAUSE_MAX;
            let step = match self.archive.parts.store.spill_state(workspace, endpoint).await {
                Ok(None) => break,
                Ok(Some(state)) => {
                    pause_max = if state.may_send { PAUSE_MAX } else { IDLE_PAUSE_MAX };
                    Box::pin(self.step(&target, state)).await
                }
                Err(error) => Err(error.into()),
            };
            match step {
                Ok(true) => {
                    pause = PAUSE_MIN;
                    tokio::task::yield_now().await;
                    continue;
                }
                Ok(false) => pause = pause_max.min(2 * pause),
                Err(error) => {
                    self.archive.report(ArchiveWork::Read, &error);
                    pause = pause_max;
                }
            }
            sleep(pause).await;
        }
        self.backlogs.lock().remove(&target);
    }

    /// Refills or shrinks the lanes. Returns whether the cursor has moved.
    async fn step(&self, target: &Target, state: SpillState) -> Result<bool> {
        let mut plan = Plan::of(&state, &self.archive.parts.limits, *self.memory.lock());
        if !matches!(plan, Plan::Refill(_)) && self.is_expiring(&state) {
            plan = Plan::Refill(Window::ONE);
        }
        self.note(target, |backlog| {
            backlog.events = state.spill.events;
            let is_wanting = matches!(plan, Plan::Refill(_));
            backlog.wanting_since = is_wanting.then(|| backlog.wanting_since.unwrap_or_else(Instant::now));
        });
        match plan {
            Plan::Rest => Ok(false),
            Plan::Refill(room) => self.reading(target, self.refill(target, state, room)).await,
            Plan::Shrink(keep) => self.reading(target, self.shrink(target, keep)).await,
        }
    }

    /// Whether the archive may have deleted the next events. They must not count as waiting until the lanes have room.
    fn is_expiring(&self, SpillState { spill, rules, .. }: &SpillState) -> bool {
        let age = Duration::from_millis(self.archive.parts.clock.unix_ms().saturating_sub(spill.since_ms));
        spill.events > 0 && rules.archived_for.is_some_and(|archived_for| age > archived_for)
    }

    async fn reading(&self, (workspace, _): &Target, work: impl Future<Output = Result<bool>>) -> Result<bool> {
        let _permit = self.reads.acquire(workspace.clone()).await;
        timeout(READ_TIME_MAX, work).await.unwrap_or(Err(Error::TimedOut))
    }

    async fn refill(&self, target: &Target, state: SpillState, room: Window) -> Result<bool> {
        let (workspace, endpoint) = target;
        let wanted = Wanted { workspace, endpoint, spill: state.spill, age: state.rules.age, room };
        let Some(refill) = self.archive.next_refill(&wanted).await? else { return Ok(false) };
        let Some(refilled) = self.archive.parts.store.refill(workspace, endpoint, &refill).await? else {
            return Ok(false);
        };
        self.note(target, |backlog| backlog.wanting_since = None);
        self.owner.notify_ready(refilled.ready);
        if let Some(reason) = refill.absence.reason().filter(|_| refilled.absent > 0) {
            let (workspace, endpoint) = target.clone();
            let dropped = DroppedEvents { reason, workspace, endpoint, count: refilled.absent };
            self.archive.parts.telemetry.emit(&(&dropped).into());
        }
        Ok(true)
    }

    async fn shrink(&self, (workspace, endpoint): &Target, keep: Window) -> Result<bool> {
        let periods = self.archive.read(workspace, Extent::Files, read::periods_with_all_payloads).await?;
        // A restart leaves a gap, in which the endpoint has probably got nothing.
        for archived in periods.into_iter().rev() {
            if self.archive.parts.store.shrink(workspace, endpoint, &Shrink { keep, archived }).await? > 0 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn note(&self, target: &Target, change: impl FnOnce(&mut Backlog)) {
        if let Some(backlog) = self.backlogs.lock().get_mut(target) {
            change(backlog);
        }
    }
}
