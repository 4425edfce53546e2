//! Maintenance of the partitions that this process owns, and the gauges for them.
//!
//! - **Gauges** come from counters that are read in every round.
//! - **Maintenance** visits one endpoint after another. Each round spends a limited time on it, and the next round
//!   continues where it stopped. A few endpoints are visited in every round, a hundred thousand within some minutes.
//!   That is soon enough, because the limits that it enforces are measured in hours.
//! - **Replays.** Each round moves some events of every running replay ([`replays`]).
//! - **Memory.** Maintenance also measures the endpoints, for [`Memory`]. If the store has a limit, its memory is read
//!   between the rounds. While more has to be freed than is known, rounds are longer and more frequent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::decide::endpoint_status::EndpointStatus;
use recadero_core::decide::ids::Partition;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::maintenance::PartitionStats;
use tokio_util::sync::CancellationToken;

use crate::components::Components;
use crate::members::Members;
use crate::memory::{Memory, Urgency};
use crate::replays;
use crate::scheduler::Waker;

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
        oldest: BTreeMap::new(),
        paced_endpoints: BTreeMap::new(),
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
        maintenance.oldest.retain(|partition, _| mine.contains(partition));
        maintenance.paced_endpoints.retain(|partition, _| mine.contains(partition));
        maintenance.memory.keep_only(&mine);
        let is_full = pause == ROUND_PAUSE || clock.monotonic().saturating_sub(full_round_at) >= ROUND_PAUSE;
        // The heartbeat reports a store that is unavailable. The gauges keep their values then, because those of an
        // incomplete round would be wrong.
        let _ = maintenance.round(&mine, is_full, &stop).await;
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
    /// The oldest events of each partition, as of its last complete pass, and of the pass in progress.
    oldest: BTreeMap<Partition, (OldestEvents, OldestEvents)>,
    /// The number of paced endpoints in each partition, as of its last complete pass, and of the pass in progress.
    paced_endpoints: BTreeMap<Partition, (u64, u64)>,
    memory: Memory,
    urgency: Urgency,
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
    /// Maintains endpoints and frees memory. Only a full round also advances replays and updates the gauges.
    async fn round(&mut self, mine: &[Partition], is_full: bool, stop: &CancellationToken) -> Result<()> {
        // After an error, the next round does not hurry.
        let urgency = self.urgency;
        self.urgency = urgency.min(Urgency::Watching);
        if is_full || urgency >= Urgency::Searching {
            self.maintain(mine, urgency, stop).await?;
        }
        if is_full {
            replays::advance(&self.components, &self.waker, mine).await?;
        }
        let usage = self.components.store.memory_usage().await?;
        self.urgency = self.memory.relieve(usage).await?;
        if is_full {
            self.report(mine, usage).await?;
            self.memory.report().await?;
        }
        Ok(())
    }

    async fn maintain(&mut self, mine: &[Partition], urgency: Urgency, stop: &CancellationToken) -> Result<()> {
        let clock = self.components.clock.clone();
        let started_at = clock.monotonic();
        let is_short = urgency == Urgency::Racing || self.memory.is_under_pressure();
        let time_max = if is_short { ROUND_TIME_MAX_UNDER_PRESSURE } else { ROUND_TIME_MAX };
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
        let mut step = self.components.store.maintain(partition, cursor).await?;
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
        let (complete, in_progress) = self.oldest.entry(partition).or_default();
        *in_progress = in_progress.merge(oldest);
        let (paced, paced_in_progress) = self.paced_endpoints.entry(partition).or_default();
        *paced_in_progress += step.paced_endpoints;
        if step.next.is_none() {
            *complete = std::mem::take(in_progress);
            *paced = std::mem::take(paced_in_progress);
        }
        self.memory.record(partition, cursor.is_none(), &step).await?;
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
