//! Works on one leased lane: sends the head, alone or in a batch, commits the outcome, and continues with the next event
//! until its turn is over.

mod report;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use recadero_core::attempts::attempt::{FinishedAttempt, Outcome, Postponed, Shortage};
use recadero_core::attempts::retry::{self, AfterFailure};
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Policy;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::StoreError;
use recadero_core::store::lease::{Commit, Lease, NextStep, Pool, ReadAhead};
use recadero_core::store::records::{Applied, AppliedLimits};
use recadero_core::webhook::batch::Batch;
use recadero_core::webhook::{BEGIN_WITHIN, PreparedEndpoints, attempt_row};

use self::report::Report;
use crate::batches::BatchBudget;
use crate::commits::CommitQueue;
use crate::components::Components;
use crate::egress::Judge;
use crate::egress::postponed::PostponedLanes;
use crate::known_configs::KnownConfigs;
use crate::large_events::{self, LargeEvents};
use crate::members::Members;
use crate::memory::Delays;
use crate::per_pool::PerPool;
use crate::permits::AttemptSlot;
use crate::predecessors::Predecessors;
use crate::stalls::{LaneStalls, Stalls};

/// A turn is over after this many events or batches, if other lanes wait for the permit or another process owns the partition.
const TURN_EVENTS_MAX: u32 = 64;

/// A turn is also over after this time, under the same conditions.
const TURN_TIME_MAX: Duration = Duration::from_millis(250);

/// The store guesses the size of the events that it reads ahead. If they are larger than this, they are read again later.
const READ_AHEAD_BYTES_MAX: usize = 64 << 10;

/// What all workers of a deliverer share.
pub struct WorkerContext {
    pub components: Components,
    pub policy: Arc<Policy>,
    pub partitions: u16,
    pub commits: CommitQueue,
    pub known_configs: KnownConfigs,
    pub endpoints: PreparedEndpoints,
    /// Says which deliverer owns which partition.
    pub members: Arc<Members>,
    /// Whether ready lanes are waiting for a permit.
    pub contended: PerPool<AtomicBool>,
    /// Set at shutdown. No attempt may start after that.
    pub draining: AtomicBool,
    pub predecessors: Predecessors,
    pub stalls: Stalls,
    pub batches: BatchBudget,
    pub large_events: LargeEvents,
    pub delays: Arc<Delays>,
    /// `None` if the process makes no probes.
    pub judge: Option<Arc<Judge>>,
    pub postponed: PostponedLanes,
}

impl WorkerContext {
    /// Whether an operator has paused all deliveries. No attempt may start then.
    pub fn is_paused(&self) -> bool {
        self.components.store.interventions().is_paused()
    }
}

/// The state in which a worker left its lane.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Yielded {
    /// The lane needs no worker now: it is idle, held, postponed or deleted, or its lease was lost.
    NothingToDo,
    /// The lane has more events, and any deliverer may claim it.
    Ready,
    /// The lane is due after this time.
    Waiting(Pool, Duration),
}

/// Delivers the events of a lane until the lane is empty, its turn is over, or an attempt fails.
/// `requested_at` is when the lease was requested, in monotonic time.
pub async fn work(context: &WorkerContext, slot: &AttemptSlot, lease: Box<Lease>, requested_at: Duration) -> Yielded {
    let lane = lease.lane.clone();
    let mut predecessor_ended_at = context.predecessors.get(&lane);
    let store = &*context.components.store;
    let mut stalls = context.stalls.take(store, &lease).await;
    stalls.begin(&lease, lease.due_ms.unwrap_or_else(|| context.components.clock.unix_ms()));
    let yielded = deliver(context, slot, lease, requested_at, &mut predecessor_ended_at, &mut stalls).await;
    let is_mine = context.members.is_mine(Partition::of(&lane.workspace, context.partitions));
    if !is_mine || context.draining.load(Ordering::Relaxed) {
        stalls.pass_on(store, &lane).await;
    } else if predecessor_ended_at.is_some() || stalls.may_apply_later() {
        context.stalls.keep(lane.clone(), stalls);
    }
    context.predecessors.set(lane, predecessor_ended_at);
    yielded
}

async fn deliver(
    context: &WorkerContext,
    slot: &AttemptSlot,
    mut lease: Box<Lease>,
    mut requested_at: Duration,
    predecessor_ended_at: &mut Option<Duration>,
    stalls: &mut LaneStalls,
) -> Yielded {
    let clock = &context.components.clock;
    let turn_started_at = clock.monotonic();
    let mut events = 0;
    loop {
        if lease.read_ahead.bytes() > READ_AHEAD_BYTES_MAX {
            lease.read_ahead = ReadAhead::default();
        }
        let event = &lease.event;
        let interventions = context.components.store.interventions();
        let is_recalled = !event.is_erased() && interventions.is_recalled(&lease.lane.workspace, event);
        let skip = if is_recalled { Some(SkipReason::Recalled) } else { event.skip_reason(&lease.config) };
        let large_bytes = if skip.is_none() { large_events::bytes_of(&lease) } else { None };
        let memory = large_bytes.and_then(|bytes| context.large_events.try_begin(&lease.lane, bytes));
        if let Some(bytes) = large_bytes
            && memory.is_none()
        {
            large_events::wait(context, lease, bytes).await;
            return Yielded::NothingToDo;
        }
        let timeout = lease.config.timeout_under(&context.policy);
        if skip.is_none() && timeout != context.policy.timeout {
            match context.components.store.renew(&lease, timeout).await {
                Ok(true) => {}
                Err(error @ StoreError::Refused(_)) => {
                    // Another claim would fail in the same way, so the lane waits until its lease ends.
                    tracing::warn!(%error, lane = %lease.lane, "could not renew a lease");
                    return Yielded::NothingToDo;
                }
                Ok(false) | Err(_) => return give_back(context, &lease).await,
            }
        }
        let (batch, _reserved_bytes) = match lease.config.batch.filter(|_| skip.is_none()) {
            Some(limits) => {
                Some(context.batches.fill(&*context.components.store, &lease, limits, &interventions).await).unzip()
            }
            None => (None, None),
        };
        let now = clock.monotonic();
        let is_late = now.saturating_sub(requested_at) > BEGIN_WITHIN;
        // A recall that came while this worker has waited for the store may cover the head or its batch.
        let is_outdated = context.components.store.interventions().version != interventions.version;
        if context.draining.load(Ordering::Relaxed) || is_late || is_outdated || interventions.is_paused() {
            return give_back(context, &lease).await;
        }
        let handled = match skip {
            Some(reason) => HandledEvent::skipped(context, &lease, reason),
            None => match attempt(context, slot, &lease, batch, now, requested_at + BEGIN_WITHIN).await {
                Ok(handled) => handled,
                Err(Postponed(shortage)) => {
                    let (lane, event_id, traceparent) = (&lease.lane, &event.id, event.traceparent.as_deref());
                    let telemetry = &context.components.telemetry;
                    telemetry.emit(&TelemetryEvent::Postponed { lane, event_id, traceparent, shortage });
                    return postpone(context, slot, &lease, shortage).await;
                }
            },
        };
        events += 1;
        stalls.end(millis(handled.signed_at));

        let turn_time = handled.ended_at.saturating_sub(turn_started_at);
        let is_turn_over = events >= TURN_EVENTS_MAX || turn_time > TURN_TIME_MAX;
        let is_contended = context.contended[lease.pool].load(Ordering::Relaxed);
        let partition = Partition::of(&lease.lane.workspace, context.partitions);
        let must_yield = is_turn_over && (is_contended || !context.members.is_mine(partition));
        let takes_next = !(slot.is_slow() || must_yield || context.draining.load(Ordering::Relaxed));
        requested_at = clock.monotonic();
        let mut commit = commit_of(&lease, &handled, takes_next, &context.policy);
        if commit.row.status == Some(429) {
            commit.is_host_busy = interventions.busy_until_ms(&lease.config.url, clock.unix_ms()).is_some();
        }
        let pool = commit.pool_after(lease.pool);
        let is_split = commit.row.is_split();
        let committed = context.commits.commit(partition, commit, handled.ended_at).await;
        Report {
            context,
            lease: &lease,
            handled: &handled,
            committed: &committed,
            is_split,
            predecessor_ended_at: *predecessor_ended_at,
            stalls,
        }
        .emit();
        let is_empty = matches!(committed.next_step, NextStep::Idle | NextStep::Lost | NextStep::Gone);
        *predecessor_ended_at = (!is_empty).then_some(handled.ended_at_unix);
        match committed.next_step {
            NextStep::Next(next_lease) => {
                lease = next_lease;
                stalls.begin(&lease, millis(handled.ended_at_unix));
            }
            NextStep::Ready => return Yielded::Ready,
            NextStep::Waiting { wait, .. } => return Yielded::Waiting(pool, wait),
            NextStep::Idle | NextStep::Held | NextStep::Lost | NextStep::Gone => return Yielded::NothingToDo,
        }
    }
}

async fn attempt(
    context: &WorkerContext,
    slot: &AttemptSlot,
    lease: &Lease,
    batch: Option<Batch>,
    now: Duration,
    begin_by: Duration,
) -> Result<HandledEvent, Postponed> {
    let clock = &context.components.clock;
    let signed_at = clock.unix();
    slot.begin(now);
    let attempted = context.endpoints.send(lease, batch.as_ref(), signed_at, begin_by).await?;
    if attempted.status().is_some() {
        context.postponed.record_answer(&lease.lane);
        if let Some(judge) = &context.judge {
            judge.record_answer(lease, &attempted);
        }
    }
    let probe_time = attempted.transport.probe_time;
    let success = lease.config.success_under(&context.policy);
    let outcome = lease.config.outcome_of(&attempted, success);
    slot.end(outcome == Outcome::Delivered && attempted.transport.connect_times.is_empty());
    let on_exhausted = lease.config.on_exhausted.unwrap_or(context.policy.on_exhausted);
    Ok(HandledEvent {
        outcome,
        next: retry::after_failure(lease.attempt, &context.policy.retry_delays).under(on_exhausted),
        attempted: Some(attempted),
        batch,
        signed_at,
        ended_at: clock.monotonic().saturating_sub(probe_time),
        ended_at_unix: clock.unix().saturating_sub(probe_time),
    })
}

/// Leaves a lane whose attempt was postponed. The attempt has already waited for a resource, but not for a server.
async fn postpone(context: &WorkerContext, slot: &AttemptSlot, lease: &Lease, shortage: Shortage) -> Yielded {
    slot.end(false);
    // During an outage, `egress::watch` decides whether the drain time starts.
    if !shortage.is_outage() || context.judge.is_none() {
        context.delays.record_postponed(shortage);
    }
    if !shortage.is_outage() {
        return give_back(context, lease).await;
    }
    context.postponed.add(context, lease).await;
    Yielded::NothingToDo
}

async fn give_back(context: &WorkerContext, lease: &Lease) -> Yielded {
    match context.components.store.give_back(&[(lease.lane.clone(), lease.token)]).await {
        Ok(()) => Yielded::Ready,
        // The lane is due again when the lease expires.
        Err(_) => Yielded::NothingToDo,
    }
}

/// An event that was attempted or skipped, and what follows according to the rules.
struct HandledEvent {
    /// `None` if the event was skipped.
    attempted: Option<FinishedAttempt>,
    /// The batch that began with it.
    batch: Option<Batch>,
    outcome: Outcome,
    next: AfterFailure,
    /// The Unix time in the signature. For a skipped event, when it was skipped.
    signed_at: Duration,
    /// Monotonic time.
    ended_at: Duration,
    ended_at_unix: Duration,
}

impl HandledEvent {
    fn skipped(context: &WorkerContext, lease: &Lease, reason: SkipReason) -> Self {
        let clock = &context.components.clock;
        let (unix, monotonic) = (clock.unix(), clock.monotonic());
        Self {
            attempted: None,
            batch: None,
            outcome: Outcome::Skipped(reason),
            next: retry::after_failure(lease.attempt, &context.policy.retry_delays),
            signed_at: unix,
            ended_at: monotonic,
            ended_at_unix: unix,
        }
    }

    fn duration(&self) -> Duration {
        self.attempted.as_ref().map_or(Duration::ZERO, |attempted| attempted.duration)
    }
}

/// The commit of a lease whose event is skipped.
#[cfg(test)]
pub fn skipped_commit_for_tests(context: &WorkerContext, lease: &Lease) -> Commit {
    commit_of(lease, &HandledEvent::skipped(context, lease, SkipReason::Unsubscribed), false, &context.policy)
}

fn commit_of(lease: &Lease, handled: &HandledEvent, takes_next: bool, policy: &Policy) -> Commit {
    let attempted = handled.attempted.as_ref();
    let retry_after =
        attempted.and_then(|attempted| attempted.retry_after).map(|wait| wait.min(policy.retry_after_max));
    let retry_after = retry_after.map(|wait| wait.min(lease.config.format.retry_after_max()));
    let mut row = attempt_row(lease, handled.outcome, attempted, handled.signed_at);
    row.batch = handled.batch.as_ref().map(|batch| batch.label);
    row.kept_whole = row.is_split() && retry_after.is_some_and(|wait| !wait.is_zero());
    if matches!(handled.outcome, Outcome::Failed(_)) {
        let timeout_ms = millis(lease.config.timeout_under(policy));
        row.applied = Applied::of(Some(AppliedLimits { timeout_ms, attempts: policy.retry_delays.len() + 1 }), None);
    }
    let followers = handled.batch.as_ref().map(|batch| batch.followers.clone()).unwrap_or_default();
    Commit { wants_next: takes_next, retry_after, followers, ..Commit::of(lease, row, handled.next) }.with_spread()
}
