//! Maintenance of the partitions that this process owns, and the gauges for them.
//!
//! - **Gauges** come from counters that are read in every round.
//! - **Maintenance** visits one endpoint after another. Each round spends a limited time on it, and the next round
//!   continues where it stopped. A few endpoints are visited in every round, a hundred thousand within some minutes.
//!   That is soon enough, because the limits that it enforces are measured in hours.
//! - **Replays.** Each round moves some events of every running replay ([`replays`]).
//! - **Eviction.** Maintenance also finds the inactive endpoints. Under memory pressure the largest of their backlogs
//!   are evicted ([`decide::memory_pressure`](recadero_core::decide::memory_pressure)), and rounds are longer and more
//!   frequent, to find all candidates.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::decide::endpoint_status::EndpointStatus;
use recadero_core::decide::ids::Partition;
use recadero_core::decide::memory_pressure::{EvictionCandidate, EvictionCandidates, MemoryPressure, bytes_to_free};
use recadero_core::decide::notice::DropReason;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::maintenance::PartitionStats;
use tokio_util::sync::CancellationToken;

use crate::components::Components;
use crate::members::Members;
use crate::replays;
use crate::scheduler::Waker;

/// The pause between two rounds.
const ROUND_PAUSE: Duration = Duration::from_secs(2);

/// How long a round may spend on maintenance. Its last step may exceed this.
const ROUND_TIME_MAX: Duration = Duration::from_millis(20);

/// The same limits under memory pressure, when freed memory is soon used again.
const ROUND_PAUSE_UNDER_PRESSURE: Duration = Duration::from_millis(500);
const ROUND_TIME_MAX_UNDER_PRESSURE: Duration = Duration::from_millis(100);

/// The maximum number of evictions in a round. Each drops a limited number of events.
const EVICTIONS_PER_ROUND_MAX: usize = 64;

/// Runs maintenance until `stop`.
pub async fn run(
    partitions: u16,
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    stop: CancellationToken,
) {
    let mut maintenance = Maintenance {
        components,
        waker,
        position: (Partition(0), None),
        oldest: BTreeMap::new(),
        paced_endpoints: BTreeMap::new(),
        candidates: EvictionCandidates::default(),
        pressure: MemoryPressure::default(),
        suppressed_notices: None,
    };
    loop {
        let pause = if maintenance.pressure.is_active() { ROUND_PAUSE_UNDER_PRESSURE } else { ROUND_PAUSE };
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
        let mine = (0..partitions).map(Partition).filter(|partition| members.is_mine(*partition)).collect::<Vec<_>>();
        maintenance.oldest.retain(|partition, _| mine.contains(partition));
        maintenance.paced_endpoints.retain(|partition, _| mine.contains(partition));
        // The heartbeat reports a store that is unavailable. The gauges keep their values then, because those of an
        // incomplete round would be wrong.
        let _ = maintenance.round(&mine, partitions, &stop).await;
    }
}

struct Maintenance {
    components: Components,
    waker: Waker,
    /// Where the next step continues.
    position: (Partition, Option<u64>),
    /// The oldest events of each partition, as of its last complete pass, and of the pass in progress.
    oldest: BTreeMap<Partition, (OldestEvents, OldestEvents)>,
    /// The number of paced endpoints in each partition, as of its last complete pass, and of the pass in progress.
    paced_endpoints: BTreeMap<Partition, (u64, u64)>,
    candidates: EvictionCandidates,
    pressure: MemoryPressure,
    /// The number of notices suppressed because the outbox was full, as of the last round.
    suppressed_notices: Option<u64>,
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
    async fn round(&mut self, mine: &[Partition], partitions: u16, stop: &CancellationToken) -> Result<()> {
        self.maintain(mine, stop).await?;
        replays::advance(&self.components, &self.waker, mine).await?;
        let memory = self.components.store.memory_usage().await?;
        if self.pressure.update(memory.fullest) {
            let (used, max) = memory.fullest;
            tracing::warn!(used, max, "Redis memory above 80 %: evicting the backlog of inactive endpoints");
        }
        // Each deliverer frees a share of the excess, in proportion to its partitions.
        let share = u64::try_from(mine.len()).unwrap_or(u64::MAX);
        let bytes = bytes_to_free(memory.fullest).saturating_mul(share) / u64::from(partitions.max(1));
        self.evict(bytes, stop).await?;
        self.report(mine, memory).await
    }

    /// Drops the oldest events of the largest candidates until `bytes` are free.
    async fn evict(&mut self, mut bytes: u64, stop: &CancellationToken) -> Result<()> {
        let mut dropped = Vec::new();
        for _ in 0..EVICTIONS_PER_ROUND_MAX {
            let largest = self.candidates.largest().filter(|_| bytes > 0 && !stop.is_cancelled());
            let Some(candidate) = largest.cloned() else { break };
            let evicted = self.components.store.evict(&candidate, bytes).await?;
            bytes = bytes.saturating_sub(evicted.freed_bytes);
            if evicted.dropped > 0 {
                let (workspace, endpoint) = (candidate.workspace.clone(), candidate.endpoint.clone());
                let (reason, count) = (DropReason::BacklogBytes, evicted.dropped);
                DroppedEvents { reason, workspace, endpoint, count }.add_to(&mut dropped);
            }
            if !evicted.ready.is_empty() {
                self.waker.notify_ready(evicted.ready);
            }
            let left = if evicted.freed_bytes == 0 { 0 } else { candidate.bytes.saturating_sub(evicted.freed_bytes) };
            self.candidates.update(EvictionCandidate { bytes: left, ..candidate });
        }
        for dropped in &dropped {
            self.components.telemetry.emit(&dropped.into());
        }
        Ok(())
    }

    async fn maintain(&mut self, mine: &[Partition], stop: &CancellationToken) -> Result<()> {
        let clock = self.components.clock.clone();
        let started_at = clock.monotonic();
        let time_max = if self.pressure.is_active() { ROUND_TIME_MAX_UNDER_PRESSURE } else { ROUND_TIME_MAX };
        for _ in mine {
            let (last, cursor) = self.position;
            // The partition of the last step, or the next one that this process owns, or the first one again.
            let next = mine.iter().find(|partition| **partition >= last).or(mine.first());
            let Some(partition) = next.copied() else { return Ok(()) };
            let mut cursor = cursor.filter(|_| partition == last);
            loop {
                if stop.is_cancelled() || clock.monotonic().saturating_sub(started_at) > time_max {
                    self.position = (partition, cursor);
                    return Ok(());
                }
                cursor = self.step(partition, cursor).await?;
                if cursor.is_none() {
                    break;
                }
            }
            self.position = (Partition(partition.0.wrapping_add(1)), None);
        }
        Ok(())
    }

    /// Carries out one step of a partition's maintenance and returns where the next one continues.
    async fn step(&mut self, partition: Partition, cursor: Option<u64>) -> Result<Option<u64>> {
        let step = self.components.store.maintain(partition, cursor).await?;
        for dropped in &step.dropped {
            self.components.telemetry.emit(&dropped.into());
        }
        for (workspace, endpoint) in &step.expiring_certificates {
            tracing::warn!(%workspace, %endpoint, "client certificate expires soon");
        }
        if !step.ready.is_empty() {
            self.waker.notify_ready(step.ready);
        }
        step.eviction_candidates.into_iter().for_each(|candidate| self.candidates.update(candidate));
        let now = self.components.clock.monotonic();
        let arrived_at = |age_ms: u64| (age_ms > 0).then(|| now.saturating_sub(Duration::from_millis(age_ms)));
        let oldest =
            OldestEvents { of_all: arrived_at(step.oldest_ms), of_enabled: arrived_at(step.oldest_enabled_ms) };
        let (complete, in_progress) = self.oldest.entry(partition).or_default();
        *in_progress = in_progress.merge(oldest);
        let (paced, paced_in_progress) = self.paced_endpoints.entry(partition).or_default();
        *paced_in_progress += step.paced_endpoints;
        if step.next.is_none() {
            *complete = std::mem::take(in_progress);
            *paced = std::mem::take(paced_in_progress);
        }
        Ok(step.next)
    }

    async fn report(&mut self, mine: &[Partition], memory: MemoryUsage) -> Result<()> {
        let PartitionStats { backlog_events, held_events, suppressed_notices, endpoints } =
            self.components.store.partition_stats(mine).await?;
        if suppressed_notices > self.suppressed_notices.replace(suppressed_notices).unwrap_or(suppressed_notices) {
            tracing::warn!(
                suppressed_notices,
                shed = suppressed_notices,
                "outbox full: suppressing notices about drops, quota warnings and the audit log"
            );
        }
        let passes = self.oldest.values();
        let oldest = passes.fold(OldestEvents::default(), |oldest, (complete, _)| oldest.merge(*complete));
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
        let count = self.paced_endpoints.values().map(|(paced, _)| paced).sum();
        telemetry.emit(&TelemetryEvent::PacedEndpoints { count });
        telemetry.emit(&TelemetryEvent::Memory { used: memory.used, max: memory.max });
        Ok(())
    }
}
