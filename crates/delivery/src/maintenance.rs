//! Maintenance of the partitions that this process owns, and the gauges for them.
//!
//! - **Gauges** come from counters that are read in every round.
//! - **Maintenance** visits one endpoint after another. Each round spends a limited time on it, and the next round
//!   continues where it stopped. A few endpoints are visited in every round, a hundred thousand within some minutes.
//!   That is soon enough, because the limits that it enforces are measured in hours.
//! - **Replays.** Each round moves some events of every running replay ([`replays`]).
//! - **Memory.** Maintenance also measures the endpoints, for [`Memory`]. If the store has a limit, its memory is read
//!   between the rounds. While more has to be freed than is known, rounds are longer and more frequent.
//!
//! What fails is [passed over](recadero_core::store::damage), and the next pass tries it again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::decide::endpoint_status::EndpointStatus;
use recadero_core::decide::ids::Partition;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::maintenance::{MaintenanceStep, PartitionStats};
use recadero_core::store::{Result, StoreError};
use tokio_util::sync::CancellationToken;

use crate::components::Components;
use crate::members::Members;
use crate::memory::{Memory, Urgency};
use crate::scheduler::Waker;
use crate::{partition_reads, replays};

/// The pause between two rounds.
const ROUND_PAUSE: Duration = Duration::from_secs(2);

/// How long a round may spend on maintenance. Its last step may exceed this.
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
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    memory: Memory,
    stop: CancellationToken,
) {
    let cut = memory.cut_deliveries(stop.clone());
    tokio::join!(biased; cut, run_rounds(partitions, components, members, waker, memory, stop));
}

async fn run_rounds(
    partitions: u16,
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    memory: Memory,
    stop: CancellationToken,
) {
    let clock = components.clock.clone();
    let mut maintenance = Maintenance {
        memory,
        urgency: Urgency::default(),
        components,
        waker,
        position: (Partition(0), None),
        partitions,
        passes: BTreeMap::new(),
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
        maintenance.passes.retain(|partition, _| mine.contains(partition));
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
    waker: Waker,
    /// Where the next step continues.
    position: (Partition, Option<u64>),
    /// The number of partitions of the store.
    partitions: u16,
    /// The last pass through each partition that has ended, and the pass in progress.
    passes: BTreeMap<Partition, (Pass, Pass)>,
    memory: Memory,
    urgency: Urgency,
    /// The number of notices suppressed because the outbox was full, as of the last round.
    suppressed_notices: Option<u64>,
}

/// What a pass through a partition has found for the gauges.
#[derive(Clone, Copy, Default)]
struct Pass {
    oldest: OldestEvents,
    paced_endpoints: u64,
    is_incomplete: bool,
}

/// When the oldest waiting events arrived, in monotonic time.
#[derive(Clone, Copy, Default)]
struct OldestEvents {
    of_all: Option<Duration>,
    /// Among the events of enabled endpoints.
    of_enabled: Option<Duration>,
}

impl OldestEvents {
    /// The older one of each.
    fn merge(self, other: Self) -> Self {
        let min = |one: Option<Duration>, other| [one, other].into_iter().flatten().min();
        Self { of_all: min(self.of_all, other.of_all), of_enabled: min(self.of_enabled, other.of_enabled) }
    }
}

impl Maintenance {
    /// Maintains endpoints and frees memory. Only a full round also advances replays and updates the gauges.
    async fn round(&mut self, mine: &[Partition], is_full: bool, stop: &CancellationToken) -> Result<()> {
        // After an error, the next round does not hurry.
        let urgency = self.urgency;
        self.urgency = urgency.min(Urgency::Watching);
        if is_full || urgency >= Urgency::Searching {
            let failures = self.maintain(mine, urgency, stop).await;
            self.report_failures(failures).await?;
        }
        // None of the following depends on another. Each reports its own failures, or the store does.
        if is_full {
            let _ = replays::advance(&self.components, &self.waker, mine, self.partitions).await;
        }
        let usage = self.components.store.memory_usage().await?;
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

    /// Maintains partitions for a limited time. Returns those that have failed.
    async fn maintain(
        &mut self,
        mine: &[Partition],
        urgency: Urgency,
        stop: &CancellationToken,
    ) -> Vec<(Partition, StoreError)> {
        let mut failures = Vec::new();
        let clock = self.components.clock.clone();
        let started_at = clock.monotonic();
        let is_short = urgency == Urgency::Racing || self.memory.is_under_pressure();
        let time_max = if is_short { ROUND_TIME_MAX_UNDER_PRESSURE } else { ROUND_TIME_MAX };
        for _ in mine {
            let (last, cursor) = self.position;
            // The partition of the last step, or the next one that this process owns, or the first one again.
            let next = mine.iter().find(|partition| **partition >= last).or(mine.first());
            let Some(partition) = next.copied() else { break };
            let mut cursor = cursor.filter(|_| partition == last);
            loop {
                if stop.is_cancelled() || clock.monotonic().saturating_sub(started_at) > time_max {
                    self.position = (partition, cursor);
                    return failures;
                }
                cursor = self.step(partition, cursor).await.unwrap_or_else(|error| {
                    failures.push((partition, error));
                    None
                });
                if cursor.is_none() {
                    break;
                }
            }
            self.position = (Partition(partition.0.wrapping_add(1)), None);
        }
        failures
    }

    /// Carries out one step of a partition's maintenance and returns where the next one continues.
    async fn step(&mut self, partition: Partition, cursor: Option<u64>) -> Result<Option<u64>> {
        let mut step = match self.components.store.maintain(partition, cursor).await {
            Ok(step) => step,
            Err(error) => {
                self.abandon_pass(partition, cursor.is_none(), &error).await;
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
        for (workspace, endpoint) in &step.expiring_certificates {
            tracing::warn!(%workspace, %endpoint, "client certificate expires soon");
        }
        if !step.ready.is_empty() {
            self.waker.notify_ready(std::mem::take(&mut step.ready));
        }
        let now = self.components.clock.monotonic();
        let arrived_at = |age_ms: u64| (age_ms > 0).then(|| now.saturating_sub(Duration::from_millis(age_ms)));
        let oldest =
            OldestEvents { of_all: arrived_at(step.oldest_ms), of_enabled: arrived_at(step.oldest_enabled_ms) };
        let (ended, in_progress) = self.passes.entry(partition).or_default();
        in_progress.oldest = in_progress.oldest.merge(oldest);
        in_progress.paced_endpoints += step.paced_endpoints;
        in_progress.is_incomplete |= step.is_incomplete;
        if step.next.is_none() {
            *ended = std::mem::take(in_progress);
        }
        self.memory.record(partition, cursor.is_none(), &step).await?;
        Ok(step.next)
    }

    /// Ends a pass whose step has failed. The gauges keep what the previous one has found.
    async fn abandon_pass(&mut self, partition: Partition, is_first_step: bool, error: &StoreError) {
        let (ended, in_progress) = self.passes.entry(partition).or_default();
        ended.is_incomplete = true;
        *in_progress = Pass::default();
        // Evictions wait for a new report from each partition of the node, and damage does not end by itself.
        if matches!(error, StoreError::Refused(_)) {
            let _ = self.memory.record(partition, is_first_step, &MaintenanceStep::default()).await;
        }
    }

    /// Updates the gauges. Returns whether they cover all partitions of this process, and all nodes.
    async fn report(&mut self, mine: &[Partition], memory: MemoryUsage) -> Result<bool> {
        let store = &self.components.store;
        let omissions = Omissions::new(&self.components.telemetry, "gauges");
        let stats =
            partition_reads::read(&**store, &omissions, mine, |it| *it, |some| store.partition_stats(some)).await?;
        let PartitionStats { backlog_events, held_events, suppressed_notices, endpoints } =
            stats.into_iter().map(|(_, stats)| stats).sum();
        // The sum rises when a partition that was passed over returns.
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
        let passes = || self.passes.values().map(|(ended, _)| ended);
        let oldest = passes().fold(OldestEvents::default(), |oldest, pass| oldest.merge(pass.oldest));
        let now = self.components.clock.monotonic();
        let age = |arrived_at: Option<Duration>| {
            let arrived_at = arrived_at.filter(|_| backlog_events > 0);
            arrived_at.map(|arrived_at| now.saturating_sub(arrived_at)).unwrap_or_default()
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
        Ok(!omissions.is_incomplete() && !memory.is_incomplete && !passes().any(|pass| pass.is_incomplete))
    }
}
