//! Frees memory in the store, by the rules of
//! [`memory_pressure`](recadero_core::memory_pressure).
//!
//! Maintenance finds the endpoints that have something to give up. What it has found in each partition is reported
//! through the store, because the other partitions of a node may belong to other deliverers.
//!
//! An endpoint, partition or node whose call fails is reported and skipped.

mod cutter;
mod delays;
mod findings;
mod histories;
mod lender;
mod look_pause;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{can_pay, repayment, without_loans};
use recadero_core::memory_pressure::forecast::{FORECAST_MAX, Forecast};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::relief::{BehindRule, Evictions, Holder, Relief, lower_largest, scale};
use recadero_core::memory_pressure::report::{EndpointMemory, NodeMemory};
use recadero_core::memory_pressure::{
    EvictionCandidate, MemoryPressure, bytes_to_free, critical_bytes, history_to_free, usage_permille,
};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::damage::StorePart;
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::maintenance::{Evicted, MaintenanceStep};
use recadero_core::store::{Result, StoreError};
use tokio_util::sync::CancellationToken;

use self::cutter::Cutter;
pub use self::delays::Delays;
use self::findings::{Backlog, Findings};
pub use self::histories::Histories;
use self::lender::{Lender, Lent};
use crate::components::Components;
use crate::members::Members;
use crate::scheduler::Waker;

/// How long events of a workspace are evicted before the memory is read again.
const EVICTION_TIME_MAX: Duration = Duration::from_secs(1);

/// How long an endpoint whose eviction was refused counts as having nothing to evict. Smaller ones would otherwise be spared
/// for it.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);

/// Backlogs that spill have this long to leave a store that is about to stop the intake. Only then do they lose what has stayed.
const SHRINK_TIME: Duration = Duration::from_secs(60);

/// How long after a warning the store is not asked again. It decides whether another one is due.
const WARNING_PAUSE: Duration = Duration::from_secs(10 * 60);

/// The pause before borrowed memory is measured again for its gauge: for each borrower, if there is none, and if
/// none is to be expected.
const PAUSE_PER_BORROWER: Duration = Duration::from_millis(50);
const PAUSE_WITHOUT_BORROWERS: Duration = Duration::from_secs(10);
const PAUSE_WITHOUT_BORROWING: Duration = Duration::from_secs(60);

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
    /// Since when the intake has been about to stop, in monotonic time.
    critical_since: Option<Duration>,
    /// The partitions that this process owns.
    findings: BTreeMap<Partition, Findings>,
    histories: Arc<Histories>,
    cutter: Arc<Cutter>,
    lender: Arc<Lender>,
    /// Whether this process has `RECADERO_BACKLOG_BORROW`. It takes borrowed memory back either way.
    lends: bool,
    /// When the gauge of borrowed memory is due, in monotonic time.
    report_borrowed_at: Duration,
    /// What is known of each node, by its first partition.
    nodes: BTreeMap<Partition, Node>,
    delays: Arc<Delays>,
    /// Whether this process has read the reports. Its own would otherwise replace the drain time of its predecessor.
    has_read_reports: bool,
    /// Until when endpoints are left alone, in monotonic time.
    refused_until: BTreeMap<(WorkspaceId, EndpointId), Duration>,
    warned_until: BTreeMap<(WorkspaceId, EndpointId), Duration>,
}

#[derive(Default)]
struct Node {
    forecast: Forecast,
    /// The bytes of events that had to be evicted at the last look, and were not.
    events_due: u64,
    /// The memory that had to be freed at the last look, beyond the history of deliveries.
    borrowed_due: u64,
}

impl Memory {
    pub fn new(
        components: Components,
        members: Arc<Members>,
        waker: Waker,
        histories: Arc<Histories>,
        delays: Arc<Delays>,
        lends: bool,
    ) -> Self {
        let lender = Arc::new(Lender::new(components.clone(), members.clone(), waker.clone()));
        let cutter = Arc::new(Cutter::new(components.clone(), members, histories.clone(), lender.clone()));
        Self {
            components,
            waker,
            pressure: MemoryPressure::default(),
            critical_since: None,
            findings: BTreeMap::new(),
            histories,
            cutter,
            lender,
            lends,
            report_borrowed_at: Duration::ZERO,
            nodes: BTreeMap::new(),
            delays,
            has_read_reports: false,
            refused_until: BTreeMap::new(),
            warned_until: BTreeMap::new(),
        }
    }

    /// Cuts the history of deliveries until `stop`. It has to run beside the calls of the other methods.
    pub fn cut_deliveries(&self, stop: CancellationToken) -> impl Future<Output = ()> + use<> {
        let cutter = self.cutter.clone();
        async move { cutter.run(&stop).await }
    }

    pub fn is_under_pressure(&self) -> bool {
        self.pressure.is_active()
    }

    /// How full the fullest node is without its loans, in thousandths of the limit.
    pub fn permille_without_loans(&self, usage: MemoryUsage) -> u64 {
        let (used, max) = self.lender.fullest_without_loans().unwrap_or(usage.fullest);
        usage_permille(used, max)
    }

    /// Forgets the partitions that other deliverers have taken over.
    pub fn keep_only(&mut self, mine: &[Partition]) {
        self.findings.retain(|partition, _| mine.contains(partition));
    }

    /// Takes in a step of maintenance, and reports its partition after the last one.
    pub async fn record(&mut self, partition: Partition, is_first: bool, step: &MaintenanceStep) -> Result<()> {
        for EndpointMemory { workspace, endpoint, footprint, .. } in &step.memory {
            self.histories.set(partition, workspace, endpoint, footprint, footprint.spare_deliveries);
        }
        if !self.has_read_reports {
            // An error is reported when the reports are read at the end of the round.
            let _ = self.read_reports().await;
            self.has_read_reports = true;
        }
        let endpoints: Vec<_> = step.memory.iter().map(|endpoint| self.as_reported(endpoint)).collect();
        let findings = self.findings.entry(partition).or_default();
        if is_first {
            findings.begin_round(self.pressure.is_active());
        }
        findings.add(step, &endpoints);
        if step.next.is_none() && findings.end_round(self.delays.drain_until_ms()) {
            self.put_report(partition).await;
        }
        Ok(())
    }

    /// Frees what this process has to free of failures and events.
    pub async fn relieve(&mut self, usage: MemoryUsage) -> Result<Urgency> {
        let (_, max) = usage.fullest;
        let urgency = if max == 0 { Urgency::Unlimited } else { self.cutter.wake().max(Urgency::Watching) };
        let now = self.components.clock.monotonic();
        self.critical_since = (critical_bytes(usage.fullest) > 0).then(|| self.critical_since.unwrap_or(now));
        self.refused_until.retain(|_, until| *until > now);
        self.warned_until.retain(|_, until| *until > now);
        let has_room = history_to_free(usage.fullest) == 0;
        let is_calm = bytes_to_free(usage.fullest) == 0 && !self.pressure.is_active();
        if has_room || is_calm && self.lender.fullest_without_loans().is_some() {
            self.pressure.update(usage.fullest);
            self.nodes.values_mut().for_each(|node| (node.events_due, node.borrowed_due) = (0, 0));
            return Ok(if has_room { urgency.min(Urgency::Watching) } else { urgency });
        }
        let nodes = self.read_reports().await?;
        let rule = self.behind_rule(&nodes);
        let mut usages = Vec::new();
        for node in &nodes {
            let Ok(lent) = self.lender.lent(node).await else { continue };
            usages.push(without_loans(node.usage, lent));
            if can_pay(node.usage, lent) {
                self.repay(node).await;
                continue;
            }
            match self.without_borrowed(node).await {
                Some(node) => self.relieve_node(&node, rule).await,
                None => self.node(node).events_due = 0,
            }
        }
        let fullest = usages.into_iter().max_by_key(|(used, max)| usage_permille(*used, *max));
        let (used, max) = fullest.unwrap_or(usage.fullest);
        if self.pressure.update((used, max)) {
            tracing::warn!(used, max, "Redis memory above 80 %: cutting history, then evicting inactive backlogs");
        }
        Ok(if self.pressure.is_active() { urgency.max(Urgency::Searching) } else { urgency })
    }

    /// Lets loans pay for the shortage of a node, if two looks in a row have found one.
    async fn repay(&mut self, node: &NodeMemory) {
        let needed = repayment(node.usage, self.cutter.unprotected(node));
        let memory = needed.min(std::mem::replace(&mut self.node(node).borrowed_due, needed));
        self.node(node).events_due = 0;
        if memory > 0 {
            // The heartbeat reports a store that is unavailable.
            let _ = self.lender.take_back(node, memory).await;
        }
    }

    /// Reports the memory of the whole store by kind, and the forecast.
    pub async fn report(&mut self) -> Result<()> {
        let (nodes, now) = (self.read_reports().await?, self.components.clock.monotonic());
        let forecast = |node: &NodeMemory| self.node(node).forecast.update(now, (node.firm_bytes(), node.usage.1));
        let full_in = nodes.iter().map(forecast).min().unwrap_or(FORECAST_MAX);
        let footprint = nodes.iter().map(NodeMemory::footprint).sum();
        self.components.telemetry.emit(&TelemetryEvent::MemoryByKind { footprint, full_in });
        // A failover or another deliverer may have replaced a report.
        for (partition, stored) in nodes.iter().flat_map(|node| &node.partitions) {
            if self.findings.get(partition).and_then(Findings::report).is_some_and(|report| report != stored) {
                self.put_report(*partition).await;
            }
        }
        if now >= self.report_borrowed_at {
            self.report_borrowed(&nodes).await?;
        }
        Ok(())
    }

    async fn report_borrowed(&mut self, nodes: &[NodeMemory]) -> Result<()> {
        let mut borrowers = Vec::new();
        for node in nodes {
            borrowers.extend(self.lender.borrowers(node).await?);
        }
        let bytes = borrowers.iter().map(|borrower| borrower.memory).sum();
        self.components.telemetry.emit(&TelemetryEvent::MemoryBorrowed { bytes });
        let pause = match u32::try_from(borrowers.len()).unwrap_or(u32::MAX) {
            0 if !self.lends => PAUSE_WITHOUT_BORROWING,
            0 => PAUSE_WITHOUT_BORROWERS,
            count => PAUSE_PER_BORROWER * count,
        };
        self.report_borrowed_at = self.components.clock.monotonic() + pause;
        Ok(())
    }

    fn node(&mut self, node: &NodeMemory) -> &mut Node {
        self.nodes.entry(node.first_partition()).or_default()
    }

    async fn read_reports(&self) -> Result<Vec<NodeMemory>> {
        let nodes = self.components.store.memory_reports().await?;
        for (_, report) in nodes.iter().flat_map(|node| &node.partitions) {
            self.delays.adopt(report.drain_until_ms);
        }
        Ok(nodes)
    }

    /// Returns whether the store has the report. If not, [`Self::report`] tries again.
    async fn put_report(&self, partition: Partition) -> bool {
        let Some(report) = self.findings.get(&partition).and_then(Findings::report) else { return true };
        let result = self.components.store.put_memory_report(partition, report).await;
        result.inspect_err(|error| report_failure(&self.components, Failed::Partition(partition), error)).is_ok()
    }

    /// What a measurement adds to the report of its partition.
    fn as_reported(&self, measured: &EndpointMemory) -> EndpointMemory {
        let mut footprint = measured.footprint;
        if self.refused_until.contains_key(&(measured.workspace.clone(), measured.endpoint.clone())) {
            footprint.evictable = 0;
            footprint.behind = 0;
        } else if measured.may_send && self.delays.is_draining() {
            footprint.evictable = 0;
            footprint.behind = footprint.waiting + footprint.dropped;
        } else if !measured.may_send && !self.have_backlogs_had_time_to_shrink() {
            // Only one that spills has this while it may not send.
            footprint.behind = 0;
        }
        EndpointMemory { footprint, ..measured.clone() }
    }

    fn have_backlogs_had_time_to_shrink(&self) -> bool {
        self.critical_since.is_some_and(|since| self.components.clock.monotonic() >= since + SHRINK_TIME)
    }

    /// A full node stops the intake for the workspaces of all nodes.
    fn behind_rule(&self, nodes: &[NodeMemory]) -> BehindRule {
        let reports = nodes.iter().flat_map(|node| &node.partitions).map(|(_, report)| report);
        if self.delays.is_draining() {
            BehindRule::Draining
        } else if reports.map(|report| report.served_workspaces).sum::<u64>() > 1 {
            BehindRule::Evicted
        } else {
            BehindRule::Kept
        }
    }

    /// Takes back as much borrowed memory as a node needs. Returns the node as it is afterwards, or `None` while borrowed
    /// events may be left, which have to go before anything else.
    async fn without_borrowed(&mut self, node: &NodeMemory) -> Option<NodeMemory> {
        // As with other events, two looks in a row must require it.
        let needed = Relief::of(node).failures;
        let memory = needed.min(std::mem::replace(&mut self.node(node).borrowed_due, needed));
        if bytes_to_free(node.usage) == 0 {
            return Some(node.clone());
        }
        // The lender skips damaged borrowers. So an error means that the node is unavailable, also for any other relief.
        match self.lender.take_back(node, memory).await.ok()? {
            Lent::Nothing => Some(node.clone()),
            Lent::Remaining => None,
            Lent::TakenBack => {
                let nodes = self.read_reports().await.ok()?;
                let after = nodes.into_iter().find(|after| after.first_partition() == node.first_partition())?;
                // The store stops when the memory is freed. If the estimates were low, borrowed events are left then.
                (after.usage.0 + memory > node.usage.0).then_some(after)
            }
        }
    }

    async fn relieve_node(&mut self, node: &NodeMemory, rule: BehindRule) {
        let relief = Relief::of(node);
        self.cutter.cut(node, HistoryKind::Failures, relief.failures).await;
        // The archive frees the journals, by writing or by cutting them.
        let needed = if relief.events == 0 { 0 } else { relief.events.saturating_sub(self.journal_bytes(node).await) };
        // A burst of deliveries is not in the reports at once. So events go only if two looks in a row require it.
        let bytes = needed.min(self.node(node).events_due);
        self.node(node).events_due = if bytes == 0 { needed } else { 0 };
        let Evictions { losses, includes_behind, warned } = Evictions::of(node, bytes, rule);
        for holder in warned {
            self.warn(holder).await;
        }
        for (holder, bytes) in losses {
            self.evict(holder, bytes, includes_behind).await;
        }
    }

    async fn journal_bytes(&self, node: &NodeMemory) -> u64 {
        let Some(store) = self.components.store.journal() else { return 0 };
        let partitions: Vec<_> = node.partitions.iter().map(|(partition, _)| *partition).collect();
        store.journal_status(&partitions).await.into_iter().flatten().map(|journal| journal.bytes).sum()
    }

    /// Warns the owner of a workspace of its endpoints that are behind, if its partition belongs to this process.
    async fn warn(&mut self, (partition, workspace): Holder<'_>) {
        let Some(findings) = self.findings.get(&partition) else { return };
        for candidate in findings.behind(workspace) {
            let key = (workspace.clone(), candidate.endpoint.clone());
            if self.warned_until.contains_key(&key) {
                continue;
            }
            match self.components.store.warn_behind(&candidate).await {
                Ok(true) => {
                    let endpoint = &candidate.endpoint;
                    tracing::warn!(%workspace, %endpoint, "endpoint is behind; above 90 % of Redis memory it loses events");
                }
                Ok(false) => {}
                Err(StoreError::Unavailable(_)) => return,
                Err(error) => report_failure(&self.components, Failed::Endpoint(&candidate), &error),
            }
            self.warned_until.insert(key, self.components.clock.monotonic() + WARNING_PAUSE);
        }
    }

    /// Evicts the oldest events of a workspace, if its partition belongs to this process. Endpoints of the same size lose
    /// as many, which frees the bodies that they share.
    async fn evict(&mut self, (partition, workspace): Holder<'_>, bytes: u64, includes_behind: bool) {
        let Some(findings) = self.findings.get_mut(&partition) else { return };
        let mut backlogs = findings.take_backlogs(workspace);
        backlogs.retain(|backlog| includes_behind || !backlog.is_behind);
        // Other deliverers must know that the report is outdated, or they would evict for the same bytes again.
        if !self.put_report(partition).await {
            return;
        }
        let until = self.components.clock.monotonic() + EVICTION_TIME_MAX;
        for (backlog, bytes) in lower_largest(backlogs.iter().map(|it| (it, it.memory)).collect(), bytes) {
            match self.evict_from(backlog, bytes, until).await {
                Ok(()) => {}
                Err(StoreError::Unavailable(_)) => return,
                Err(error) => {
                    report_failure(&self.components, Failed::Endpoint(&backlog.candidate), &error);
                    let key = (workspace.clone(), backlog.candidate.endpoint.clone());
                    self.refused_until.insert(key, self.components.clock.monotonic() + REFUSED_PAUSE);
                }
            }
        }
    }

    /// Frees this much of an endpoint's memory, or what it can until the monotonic time `until`.
    async fn evict_from(&self, backlog: &Backlog, bytes: u64, until: Duration) -> Result<()> {
        // The store counts bodies as they were published, and not the memory that they take.
        let mut published = scale(backlog.candidate.bytes, bytes, backlog.memory);
        while published > 0 && self.components.clock.monotonic() < until {
            // The drain time may have begun after the measurement.
            if backlog.may_send && self.delays.is_draining() {
                break;
            }
            let freed = self.evict_step(backlog, published).await?;
            published = if freed == 0 { 0 } else { published.saturating_sub(freed) };
        }
        Ok(())
    }

    /// Evicts in one bounded step, and tells of it. Returns the bytes of the bodies.
    async fn evict_step(&self, Backlog { candidate, is_behind, .. }: &Backlog, bytes: u64) -> Result<u64> {
        let store = &self.components.store;
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let evicted = if *is_behind {
            store.evict_behind(candidate, bytes).await?
        } else {
            store.evict(candidate, bytes).await?
        };
        Ok(report_eviction(&self.components, &self.waker, workspace, endpoint, evicted))
    }
}

/// Tells of a step of an eviction. Returns the bytes of the bodies.
fn report_eviction(
    components: &Components,
    waker: &Waker,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    evicted: Evicted,
) -> u64 {
    let telemetry = &components.telemetry;
    if evicted.deleted > 0 {
        telemetry.emit(&TelemetryEvent::DroppedEvicted { workspace, endpoint, count: evicted.deleted });
    }
    if evicted.dropped > 0 {
        let (reason, count) = (DropReason::BacklogBytes, evicted.dropped);
        let dropped = DroppedEvents { reason, workspace: workspace.clone(), endpoint: endpoint.clone(), count };
        telemetry.emit(&(&dropped).into());
    }
    if !evicted.ready.is_empty() {
        waker.notify_ready(evicted.ready);
    }
    evicted.freed_bytes
}

/// What a call that has failed was about.
#[derive(Clone, Copy)]
enum Failed<'a> {
    Partition(Partition),
    Endpoint(&'a EvictionCandidate),
}

/// The heartbeat reports a store that is unavailable.
fn report_failure(components: &Components, failed: Failed<'_>, error: &StoreError) {
    let part = match failed {
        _ if matches!(error, StoreError::Unavailable(_)) => return,
        Failed::Partition(partition) => StorePart::Partition(partition),
        Failed::Endpoint(EvictionCandidate { workspace, endpoint, .. }) => {
            StorePart::Endpoint(workspace.clone(), endpoint.clone())
        }
    };
    components.telemetry.emit(&TelemetryEvent::PassedOver { work: "memory", part: &part, error });
}
