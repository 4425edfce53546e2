//! Maintenance of the partitions that this process owns, and the gauges for them.
//!
//! A *visit* maintains one endpoint: it deletes what has expired, and applies the limits. A *pass* is a series of visits
//! through one partition. Passes advance in short *rounds*, with a pause between them.
//!
//! - **What is due** is done in a pass through each partition every ten seconds. That pass also yields the gauges of the
//!   oldest events. The other gauges come from counters that are read in every round.
//! - **The sweep** visits all endpoints, at a fixed rate: a few in every round, a hundred thousand within an hour. It repairs
//!   lanes. It [rests](sweep_rest) while nothing changes.
//! - **Moves.** A visit finds events that wait in lanes from before a change of `lanes`, and [`Moves`] takes them to the new ones.
//! - **Delays.** A visit finds backlogs that are late, and the pass over what is due [looks at them](late_backlogs).
//! - **Memory.** The sweep also measures the endpoints, for [`Memory`]. If the store has a limit, its memory is read
//!   between the rounds. The sweep hurries when memory gets short, and more so while more has to be freed than is known.
//!
//! What fails is [skipped](recadero_core::store::damage), and the next pass tries it again.
//!
//! # Why there is a schedule
//!
//! Only short-lived keys and the audit log expire by themselves. Checking all endpoints for the rest would take longer
//! with every customer, so each partition has a schedule of visits. An idle endpoint costs nothing until its oldest log
//! row expires.
//!
//! - Rows may stay 1 % longer than their limit, so that they can be deleted in groups.
//! - The fast path schedules no visit, because that would cost every delivery a command. Maintenance samples the due
//!   lanes instead, to find healthy lanes that have fallen behind.
//! - Partitions are served in turn. A workspace with thousands of due endpoints delays only its own partition, by two
//!   seconds per thousand.
//! - The sweep speeds up if a partition has no schedule or the limits have changed, so neither case needs a migration.

mod late_backlogs;
mod sweep_rest;
mod walk;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::Partition;
use recadero_core::memory_pressure::is_near_pressure;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::journal::spill::Spillable;
use recadero_core::store::maintenance::{MaintenanceStep, PartitionStats};
use recadero_core::store::{Result, StoreError};
use tokio_util::sync::CancellationToken;

use self::sweep_rest::SweepRest;
use self::walk::{Arrival, Budget, OldestEvents, Walk};
use crate::components::Components;
use crate::members::Members;
use crate::memory::{Memory, Urgency};
use crate::moves::Moves;
use crate::partition_reads;
use crate::scheduler::Waker;

/// The pause between two rounds.
const ROUND_PAUSE: Duration = Duration::from_secs(2);

/// The pause between two passes over what is due in a partition. The next round follows within [`ROUND_PAUSE`].
const DUE_PAUSE: Duration = Duration::from_secs(8);

/// What a round may spend on that. Its last step may exceed this, as it may every limit of a round.
const DUE_VISITS_PER_ROUND: u64 = 1_024;
const DUE_TIME_MAX: Duration = Duration::from_secs(1);

/// The number of endpoints that the sweeps of all processes visit in a round. Each has the share of its partitions.
const SWEPT_PER_ROUND: u64 = 64;

/// Above this memory usage, in thousandths of the limit, only time limits the sweep. Cuts of history need its estimates soon.
const HURRY_ABOVE_PERMILLE: u64 = 600;

/// How long a round may spend on such a sweep, or on finding partitions empty.
const ROUND_TIME_MAX: Duration = Duration::from_millis(20);

/// The same limit while memory is short, when freed memory is soon used again.
const ROUND_TIME_MAX_UNDER_PRESSURE: Duration = Duration::from_millis(100);

/// The pause between two looks at the memory of a store that has a limit.
const LOOK_PAUSE: Duration = Duration::from_millis(250);

/// The same while history grows faster than it is found.
const RACING_PAUSE: Duration = Duration::from_millis(10);

/// Runs maintenance until `stop`.
pub async fn run(
    partitions: u16,
    policy: Arc<Policy>,
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    memory: Memory,
    stop: CancellationToken,
) {
    let cut = memory.cut_deliveries(stop.clone());
    tokio::join!(biased; cut, run_rounds(partitions, policy, components, members, waker, memory, stop));
}

async fn run_rounds(
    partitions: u16,
    policy: Arc<Policy>,
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    memory: Memory,
    stop: CancellationToken,
) {
    let clock = components.clock.clone();
    let mut maintenance = Maintenance {
        memory,
        moves: Moves::new(components.clone(), waker.clone(), stop.clone()),
        urgency: Urgency::default(),
        components,
        policy,
        waker,
        partitions,
        due: Walk::starting_at(Partition(0)),
        due_again_at: BTreeMap::new(),
        // If each process began with the first partition, frequent restarts would keep the sweep from the last.
        sweep: Walk::starting_at(Partition((clock.unix_ms() % u64::from(partitions.max(1))) as u16)),
        sweep_rest: SweepRest::default(),
        swept_in_advance: 0,
        is_filling: false,
        is_near_pressure: false,
        suppressed_notices: None,
    };
    let mut full_round_at = clock.monotonic();
    loop {
        let pause = match maintenance.urgency {
            Urgency::Unlimited => ROUND_PAUSE,
            Urgency::Watching | Urgency::Searching => LOOK_PAUSE,
            Urgency::Racing => RACING_PAUSE,
        };
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
        let mine = (0..partitions).map(Partition).filter(|partition| members.is_mine(*partition)).collect::<Vec<_>>();
        maintenance.due.keep_only(&mine);
        maintenance.due_again_at.retain(|partition, _| mine.contains(partition));
        maintenance.sweep.keep_only(&mine);
        maintenance.memory.keep_only(&mine);
        let is_full = pause == ROUND_PAUSE || clock.monotonic().saturating_sub(full_round_at) >= ROUND_PAUSE;
        // The heartbeat reports a store that is unavailable. The gauges keep their values then.
        if maintenance.round(&mine, is_full, &stop).await.is_err() {
            maintenance.components.telemetry.emit(&TelemetryEvent::Gauges { is_incomplete: true });
        }
        if is_full {
            full_round_at = clock.monotonic();
        }
    }
}

struct Maintenance {
    components: Components,
    policy: Arc<Policy>,
    waker: Waker,
    /// The number of partitions of the store.
    partitions: u16,
    due: Walk,
    /// When the next pass over what is due may begin in each partition, in monotonic time.
    due_again_at: BTreeMap<Partition, Duration>,
    sweep: Walk,
    sweep_rest: SweepRest,
    /// By how many endpoints the sweep has exceeded its rate.
    swept_in_advance: u64,
    /// Whether the memory usage without loans is above [`HURRY_ABOVE_PERMILLE`].
    is_filling: bool,
    is_near_pressure: bool,
    memory: Memory,
    moves: Moves,
    urgency: Urgency,
    /// The number of notices suppressed because the outbox was full, as of the last round.
    suppressed_notices: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Work {
    Due,
    Sweep,
}

impl Maintenance {
    /// Maintains endpoints and frees memory. Only a full round also updates the gauges.
    async fn round(&mut self, mine: &[Partition], is_full: bool, stop: &CancellationToken) -> Result<()> {
        // After an error, the next round does not hurry.
        let urgency = self.urgency;
        self.urgency = urgency.min(Urgency::Watching);
        if is_full || urgency >= Urgency::Searching {
            self.sweep(mine, urgency, stop).await?;
        }
        if is_full {
            self.maintain_due(mine, urgency, stop).await?;
        }
        self.moves.start_due();
        // None of the following depends on another. Each reports its own failures, or the store does.
        let usage = self.components.store.memory_usage().await?;
        self.is_filling = self.memory.permille_without_loans(usage) > HURRY_ABOVE_PERMILLE;
        self.is_near_pressure = is_near_pressure(usage.fullest);
        if let Ok(urgency) = self.memory.relieve(usage).await {
            self.urgency = urgency;
        }
        if is_full {
            let is_complete = self.report(mine, usage).await.unwrap_or(false);
            self.memory.report().await?;
            self.components.telemetry.emit(&TelemetryEvent::Gauges { is_incomplete: !is_complete });
        }
        Ok(())
    }

    /// Reports the partitions that have failed, unless the whole store is unavailable.
    async fn report_failures(&self, failures: Vec<(Partition, StoreError)>) -> Result<()> {
        if failures.iter().any(|(_, error)| !matches!(error, StoreError::Refused(_))) {
            self.components.store.memory_usage().await?;
        }
        let omissions = Omissions::new(&self.components.telemetry, "maintenance");
        for (partition, error) in failures {
            omissions.add(&StorePart::Partition(partition), &error);
        }
        Ok(())
    }

    async fn maintain_due(&mut self, mine: &[Partition], urgency: Urgency, stop: &CancellationToken) -> Result<()> {
        let now = self.components.clock.monotonic();
        let is_due = |partition: &Partition| self.due_again_at.get(partition).is_none_or(|at| *at <= now);
        let due: Vec<Partition> = mine.iter().copied().filter(is_due).collect();
        let time = if self.is_short(urgency) { ROUND_TIME_MAX_UNDER_PRESSURE } else { DUE_TIME_MAX };
        let mut budget = Budget::new(DUE_VISITS_PER_ROUND, time, time);
        let failures = self.walk(Work::Due, &due, &mut budget, stop).await;
        self.report_failures(failures).await
    }

    async fn sweep(&mut self, mine: &[Partition], urgency: Urgency, stop: &CancellationToken) -> Result<()> {
        let is_hurried = self.is_filling || urgency >= Urgency::Searching;
        let share = (SWEPT_PER_ROUND * mine.len() as u64).div_ceil(self.partitions.into());
        let mut budget = if is_hurried {
            let time = if self.is_short(urgency) { ROUND_TIME_MAX_UNDER_PRESSURE } else { ROUND_TIME_MAX };
            Budget::new(u64::MAX, time, time)
        } else {
            Budget::new(share.saturating_sub(self.swept_in_advance), DUE_TIME_MAX, ROUND_TIME_MAX)
        };
        let now = self.components.clock.monotonic();
        let mut awake = mine.to_vec();
        awake.retain(|partition| is_hurried || !self.sweep_rest.is_resting(*partition, now));
        let failures = self.walk(Work::Sweep, &awake, &mut budget, stop).await;
        let swept = self.swept_in_advance + budget.visited();
        self.swept_in_advance = if is_hurried { 0 } else { swept.saturating_sub(share) };
        self.report_failures(failures).await
    }

    fn is_short(&self, urgency: Urgency) -> bool {
        urgency == Urgency::Racing || self.memory.is_under_pressure()
    }

    fn walk_of(&mut self, work: Work) -> &mut Walk {
        match work {
            Work::Due => &mut self.due,
            Work::Sweep => &mut self.sweep,
        }
    }

    /// Continues through partitions while the budget lasts, at most once. Returns those that have failed.
    async fn walk(
        &mut self,
        work: Work,
        partitions: &[Partition],
        budget: &mut Budget,
        stop: &CancellationToken,
    ) -> Vec<(Partition, StoreError)> {
        let mut failures = Vec::new();
        let clock = self.components.clock.clone();
        let mut waiting = self.walk_of(work).in_order(partitions);
        while let Some(partition) = waiting.pop_front() {
            if stop.is_cancelled() || budget.is_spent() {
                self.walk_of(work).next = partition;
                break;
            }
            let started_at = clock.monotonic();
            let cursor = self.walk_of(work).cursors.remove(&partition);
            let (cursor, visited) = self.step(work, partition, cursor).await.unwrap_or_else(|error| {
                failures.push((partition, error));
                (None, 1)
            });
            budget.spend(visited, clock.monotonic().saturating_sub(started_at));
            if let Some(cursor) = cursor {
                self.walk_of(work).cursors.insert(partition, cursor);
                match work {
                    // Otherwise all partitions would wait for a workspace at whose thousands of endpoints something is due.
                    Work::Due => waiting.push_back(partition),
                    // Evictions wait for the end of a pass.
                    Work::Sweep => waiting.push_front(partition),
                }
            }
        }
        failures
    }

    /// Carries out one step of a pass. Returns where the next one continues, and the number of endpoints that it has visited.
    async fn step(&mut self, work: Work, partition: Partition, cursor: Option<u64>) -> Result<(Option<u64>, u64)> {
        let step = match work {
            Work::Due => self.components.store.maintain_due(partition, cursor).await,
            Work::Sweep => self.components.store.maintain(partition, cursor).await,
        };
        let mut step = match step {
            Ok(step) => step,
            Err(error) => {
                self.walk_of(work).abandon_pass(partition);
                // Evictions wait for a new report from each partition of the node, and damage does not end by itself.
                if work == Work::Sweep && matches!(error, StoreError::Refused(_)) {
                    let _ = self.memory.record(partition, cursor.is_none(), &MaintenanceStep::default()).await;
                }
                return Err(error);
            }
        };
        if let Some(step_ms) = step.clock_step_ms {
            self.components.telemetry.emit(&TelemetryEvent::ClockStepped { partition, step_ms });
        }
        if step.has_shortened_waits {
            self.components.telemetry.emit(&TelemetryEvent::WaitsShortened { partition });
        }
        for dropped in &step.dropped {
            self.components.telemetry.emit(&dropped.into());
        }
        let count = self.components.store.take_overflowed();
        if count > 0 {
            self.components.telemetry.emit(&TelemetryEvent::DroppedOverflowed { count });
        }
        for (workspace, endpoint) in &step.expiring_certificates {
            tracing::warn!(%workspace, %endpoint, "client certificate expires soon");
        }
        if !step.ready.is_empty() {
            self.waker.notify_ready(std::mem::take(&mut step.ready));
        }
        self.begin_spills(&step.spillable).await;
        if work == Work::Due {
            late_backlogs::look(&self.components, &self.policy, &step.late).await;
        }
        let now = self.components.clock.monotonic();
        self.walk_of(work).record(partition, &step, now);
        match work {
            Work::Due if step.next.is_none() => drop(self.due_again_at.insert(partition, now + DUE_PAUSE)),
            Work::Due => {}
            Work::Sweep => {
                // A small partition is swept in one step, and more often than every ten seconds.
                if cursor.is_none() && step.next.is_none() {
                    self.due.adopt_last_pass(partition, &self.sweep);
                }
                if step.next.is_none() && !step.is_incomplete {
                    let is_empty = cursor.is_none() && step.visited == 0;
                    self.sweep_rest.record_pass(partition, is_empty, now);
                }
                self.memory.record(partition, cursor.is_none(), &step).await?;
            }
        }
        Ok((step.next, step.visited))
    }

    /// After an error, the next visit finds the endpoint again.
    async fn begin_spills(&self, spillable: &[Spillable]) {
        for it in spillable.iter().filter(|it| it.is_due(self.is_near_pressure)) {
            let _ = self.components.store.begin_spill(&it.workspace, &it.endpoint).await;
        }
    }

    /// Updates the gauges. Returns whether they cover all partitions of this process, and all nodes.
    async fn report(&mut self, mine: &[Partition], memory: MemoryUsage) -> Result<bool> {
        let store = &self.components.store;
        let omissions = Omissions::new(&self.components.telemetry, "gauges");
        let stats =
            partition_reads::read(&**store, &omissions, mine, |it| *it, |some| store.partition_stats(some)).await?;
        let counts: PartitionStats = stats.into_iter().map(|(_, stats)| stats).sum();
        self.sweep_rest.record_counts(&counts, self.components.clock.monotonic());
        let PartitionStats { backlog_events, held_events, suppressed_notices, endpoints } = counts;
        // The sum rises when a partition that was skipped returns.
        let previous = self.suppressed_notices.take();
        if !omissions.is_incomplete() {
            self.suppressed_notices = Some(suppressed_notices);
        }
        if previous.is_some_and(|previous| suppressed_notices > previous) {
            tracing::warn!(
                suppressed_notices,
                shed = suppressed_notices,
                "outbox full: suppressing notices about drops, quota warnings and the audit log"
            );
        }
        let passes = || self.due.last_passes();
        let oldest = passes().fold(OldestEvents::default(), |oldest, pass| oldest.merge(pass.oldest));
        let now = self.components.clock.monotonic();
        let age = |arrived_at: Option<Arrival>| {
            let arrived_at = arrived_at.filter(|_| backlog_events > 0);
            arrived_at.map(|arrived_at| arrived_at.age(now)).unwrap_or_default()
        };
        let (oldest, oldest_enabled) = (age(oldest.of_all), age(oldest.of_enabled));
        let telemetry = &self.components.telemetry;
        telemetry.emit(&TelemetryEvent::Backlog { oldest, oldest_enabled });
        let count_of = |counts: &[(EndpointStatus, u64)], status| {
            counts.iter().find(|(known, _)| *known == status).map_or(0, |(_, count)| *count)
        };
        let held: u64 = held_events.iter().map(|(_, count)| count).sum();
        for status in [EndpointStatus::Enabled, EndpointStatus::Disabled, EndpointStatus::Paused] {
            telemetry.emit(&TelemetryEvent::Endpoints { status, count: count_of(&endpoints, status) });
            let count = match status {
                EndpointStatus::Enabled => backlog_events.saturating_sub(held),
                EndpointStatus::Disabled | EndpointStatus::Paused => count_of(&held_events, status),
            };
            telemetry.emit(&TelemetryEvent::BacklogEvents { status, count });
        }
        let count = passes().map(|pass| pass.paced_endpoints).sum();
        telemetry.emit(&TelemetryEvent::PacedEndpoints { count });
        telemetry.emit(&TelemetryEvent::Memory { used: memory.used, max: memory.max });
        Ok(!omissions.is_incomplete()
            && !memory.is_incomplete
            && !passes().chain(self.sweep.last_passes()).any(|pass| pass.is_incomplete))
    }
}
