//! Frees memory in the store, by the rules of
//! [`decide::memory_pressure`](recadero_core::decide::memory_pressure).
//!
//! Maintenance finds the endpoints that have something to give up. What it has found in each partition is reported
//! through the store, because the other partitions of a node may belong to other deliverers.

mod cutter;
mod findings;
mod histories;
mod look_pause;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::decide::ids::{Partition, WorkspaceId};
use recadero_core::decide::memory_pressure::forecast::{FORECAST_MAX, Forecast};
use recadero_core::decide::memory_pressure::history::HistoryKind;
use recadero_core::decide::memory_pressure::relief::{Relief, evictions, lower_largest, scale};
use recadero_core::decide::memory_pressure::report::{EndpointMemory, NodeMemory};
use recadero_core::decide::memory_pressure::{EvictionCandidate, MemoryPressure, history_to_free};
use recadero_core::decide::notice::DropReason;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::maintenance::MaintenanceStep;
use tokio_util::sync::CancellationToken;

use self::cutter::Cutter;
use self::findings::{Findings, Inactive};
pub use self::histories::Histories;
use crate::components::Components;
use crate::members::Members;
use crate::scheduler::Waker;

/// How long events of a workspace are evicted before the memory is read again.
const EVICTION_TIME_MAX: Duration = Duration::from_secs(1);

/// What the memory of the store requires of maintenance.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Urgency {
    /// There is no limit.
    #[default]
    Unlimited,
    /// There is enough memory, or enough was freed.
    Watching,
    /// More has to be freed than is known.
    Searching,
    /// The same, and history is growing back.
    Racing,
}

pub struct Memory {
    components: Components,
    waker: Waker,
    pressure: MemoryPressure,
    /// The partitions that this process owns.
    findings: BTreeMap<Partition, Findings>,
    histories: Arc<Histories>,
    cutter: Arc<Cutter>,
    /// What is known of each node, by its first partition.
    nodes: BTreeMap<Partition, Node>,
}

#[derive(Default)]
struct Node {
    forecast: Forecast,
    /// The bytes of events that had to be evicted at the last look, and were not.
    events_due: u64,
}

impl Memory {
    pub fn new(components: Components, members: Arc<Members>, waker: Waker, histories: Arc<Histories>) -> Self {
        let cutter = Arc::new(Cutter::new(components.clone(), members, histories.clone()));
        let (findings, nodes) = Default::default();
        Self { components, waker, pressure: MemoryPressure::default(), findings, histories, cutter, nodes }
    }

    /// Cuts the history of deliveries until `stop`. It has to run beside the calls of the other methods.
    pub fn cut_deliveries(&self, stop: CancellationToken) -> impl Future<Output = ()> + use<> {
        let cutter = self.cutter.clone();
        async move { cutter.run(&stop).await }
    }

    pub fn is_under_pressure(&self) -> bool {
        self.pressure.is_active()
    }

    /// Forgets the partitions that other deliverers have taken over.
    pub fn keep_only(&mut self, mine: &[Partition]) {
        self.findings.retain(|partition, _| mine.contains(partition));
    }

    /// Takes in a step of maintenance, and reports its partition after the last one.
    pub async fn record(&mut self, partition: Partition, is_first: bool, step: &MaintenanceStep) -> Result<()> {
        for EndpointMemory { workspace, endpoint, footprint } in &step.memory {
            self.histories.set(partition, workspace, endpoint, footprint);
        }
        let findings = self.findings.entry(partition).or_default();
        if is_first {
            findings.begin_round(self.pressure.is_active());
        }
        findings.add(step);
        if step.next.is_none() && findings.end_round() {
            self.put_report(partition).await?;
        }
        Ok(())
    }

    /// Frees what this process has to free of failures and events.
    pub async fn relieve(&mut self, usage: MemoryUsage) -> Result<Urgency> {
        let (used, max) = usage.fullest;
        let urgency = if max == 0 { Urgency::Unlimited } else { self.cutter.wake().max(Urgency::Watching) };
        if self.pressure.update(usage.fullest) {
            tracing::warn!(used, max, "Redis memory above 80 %: cutting history, then evicting inactive backlogs");
        }
        if history_to_free(usage.fullest) == 0 {
            self.nodes.values_mut().for_each(|node| node.events_due = 0);
            return Ok(urgency.min(Urgency::Watching));
        }
        for node in self.components.store.memory_reports().await? {
            self.relieve_node(&node).await?;
        }
        Ok(if self.pressure.is_active() { urgency.max(Urgency::Searching) } else { urgency })
    }

    /// Reports the memory of the whole store by kind, and the forecast.
    pub async fn report(&mut self) -> Result<()> {
        let (nodes, now) = (self.components.store.memory_reports().await?, self.components.clock.monotonic());
        let forecast = |node: &NodeMemory| self.node(node).forecast.update(now, (node.firm_bytes(), node.usage.1));
        let full_in = nodes.iter().map(forecast).min().unwrap_or(FORECAST_MAX);
        let footprint = nodes.iter().map(NodeMemory::footprint).sum();
        self.components.telemetry.emit(&TelemetryEvent::MemoryByKind { footprint, full_in });
        // A failover or another deliverer may have replaced a report.
        for (partition, stored) in nodes.iter().flat_map(|node| &node.partitions) {
            if self.findings.get(partition).and_then(Findings::report).is_some_and(|report| report != stored) {
                self.put_report(*partition).await?;
            }
        }
        Ok(())
    }

    fn node(&mut self, node: &NodeMemory) -> &mut Node {
        self.nodes.entry(node.partitions.first().map_or(Partition(0), |(first, _)| *first)).or_default()
    }

    async fn put_report(&self, partition: Partition) -> Result<()> {
        match self.findings.get(&partition).and_then(Findings::report) {
            Some(report) => self.components.store.put_memory_report(partition, report).await,
            None => Ok(()),
        }
    }

    async fn relieve_node(&mut self, node: &NodeMemory) -> Result<()> {
        let relief = Relief::of(node);
        self.cutter.cut(node, HistoryKind::Failures, relief.failures).await?;
        // A burst of deliveries is not in the reports at once. So events go only if two looks in a row require it.
        let bytes = relief.events.min(self.node(node).events_due);
        self.node(node).events_due = if bytes == 0 { relief.events } else { 0 };
        for ((partition, workspace), bytes) in evictions(node, bytes) {
            self.evict(partition, workspace, bytes).await?;
        }
        Ok(())
    }

    /// Evicts the oldest events of a workspace, if its partition belongs to this process. Endpoints of the same size lose
    /// as many, which frees the bodies that they share.
    async fn evict(&mut self, partition: Partition, workspace: &WorkspaceId, bytes: u64) -> Result<()> {
        let Some(findings) = self.findings.get_mut(&partition) else { return Ok(()) };
        let inactive = findings.take_inactive(workspace);
        self.put_report(partition).await?;
        let started_at = self.components.clock.monotonic();
        for (Inactive { candidate, memory }, bytes) in
            lower_largest(inactive.iter().map(|it| (it, it.memory)).collect(), bytes)
        {
            // The store counts bodies as they were published, and not the memory that they take.
            let mut published = scale(candidate.bytes, bytes, *memory);
            while published > 0 && self.components.clock.monotonic().saturating_sub(started_at) < EVICTION_TIME_MAX {
                let freed = self.evict_from(candidate, published).await?;
                published = if freed == 0 { 0 } else { published.saturating_sub(freed) };
            }
        }
        Ok(())
    }

    /// Evicts in one bounded step, and tells of it. Returns the bytes of the bodies.
    async fn evict_from(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<u64> {
        let Components { store, telemetry, .. } = &self.components;
        let (evicted, EvictionCandidate { workspace, endpoint, .. }) =
            (store.evict(candidate, bytes).await?, candidate);
        if evicted.deleted > 0 {
            telemetry.emit(&TelemetryEvent::DroppedEvicted { workspace, endpoint, count: evicted.deleted });
        }
        if evicted.dropped > 0 {
            let (reason, count) = (DropReason::BacklogBytes, evicted.dropped);
            let dropped = DroppedEvents { reason, workspace: workspace.clone(), endpoint: endpoint.clone(), count };
            telemetry.emit(&(&dropped).into());
        }
        if !evicted.ready.is_empty() {
            self.waker.notify_ready(evicted.ready);
        }
        Ok(evicted.freed_bytes)
    }
}
