//! A broker and a store with injected failures. An operation fails either before it takes effect or afterwards, when
//! only the reply is lost. They wrap the in-process broker and the in-memory store.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use recadero_core::events::message::{Message, Tag};
use recadero_core::ids::WorkspaceId;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::messaging::broker::{Broker, QueueDepth, Subscription};
use recadero_core::messaging::publisher::{BrokerError, OutgoingMessage};
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::process::roles::Performers;
use recadero_core::routing::route::Routing;
use recadero_core::store::append::{
    Append, AppendOptions, AppendStore, Appended, Appender, DiskSync, MemoryUsage, PermitReservation, PreLease,
    ReadyNotifier, ReservedPermits,
};
use recadero_core::store::condition_counts::EndpointCounts;
use recadero_core::store::lease::Token;
use recadero_core::store::records::Config;
use recadero_core::store::{Result, StoreError};
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use tokio::task::yield_now;
use tokio::time::Instant;

/// Operations that can fail.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Op {
    Subscribe,
    Next,
    Ack,
    AckEach,
    DeadLetter,
    Reject,
    OpenAppender,
    Append,
    Persist,
    Sync,
}

/// How an operation fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Failure {
    /// Without any effect.
    Before,
    /// After it took effect: only the reply is lost.
    After,
    /// It never returns.
    Hang,
}

type Check = Box<dyn Fn(&[Append]) -> Option<StoreError> + Send>;

/// The planned failures and a count of the operations.
#[derive(Default)]
pub(super) struct Faults {
    /// Which operation fails, at which call (from 1), and how.
    pub(super) plan: Mutex<Vec<(Op, usize, Failure)>>,
    pub(super) check: Mutex<Option<Check>>,
    /// How long the store stays unavailable after a planned failure.
    pub(super) outage: Mutex<Duration>,
    back_at: Mutex<Option<Instant>>,
    pub(super) memory_usage: Mutex<MemoryUsage>,
    pub(super) append_duration: Mutex<Duration>,
    pub(super) persist_duration: Mutex<Duration>,
    /// How long events wait for the disk after they were persisted, if they do.
    pub(super) sync_duration: Mutex<Option<Duration>>,
    /// Its reference count shows how many publishes of rejected messages are in progress.
    pub(super) rejecting: Arc<()>,
    /// Whether the broker refuses publishes.
    pub(super) alarm: Mutex<bool>,
    pub(super) closed: tokio::sync::Notify,
    /// What the census says.
    pub(super) routers: Mutex<Performers>,
    counts: Mutex<BTreeMap<Op, usize>>,
}

impl Faults {
    pub(super) fn count(&self, op: Op) -> usize {
        self.counts.lock().get(&op).copied().unwrap_or(0)
    }

    pub(super) fn check(&self, check: impl Fn(&[Append]) -> Option<StoreError> + Send + 'static) {
        *self.check.lock() = Some(Box::new(check));
    }

    async fn next_failure(&self, op: Op) -> Option<Failure> {
        // There is an await before and after every effect, so a test can stop the router at each of them.
        yield_now().await;
        let count = {
            let mut counts = self.counts.lock();
            let count = counts.entry(op).or_default();
            *count += 1;
            *count
        };
        let failure = self.plan.lock().iter().find(|(of, nth, _)| *of == op && *nth == count).map(|fault| fault.2);
        if failure == Some(Failure::Hang) {
            std::future::pending::<()>().await;
        }
        if failure.is_some() {
            *self.back_at.lock() = Some(Instant::now() + *self.outage.lock());
        }
        failure
    }

    fn is_store_down(&self) -> bool {
        self.back_at.lock().is_some_and(|back_at| Instant::now() < back_at)
    }
}

fn broker_error() -> BrokerError {
    BrokerError::Unavailable("injected failure".to_owned())
}

fn store_error() -> StoreError {
    StoreError::Unavailable("injected failure".to_owned())
}

pub(super) struct FlakyBroker(pub(super) LocalBroker, pub(super) Arc<Faults>);

#[async_trait]
impl Broker for FlakyBroker {
    fn queues(&self) -> usize {
        1
    }

    async fn prepare(&self) -> std::result::Result<(), BrokerError> {
        Ok(())
    }

    async fn subscribe(&self, queue: usize, prefetch: u16) -> std::result::Result<Box<dyn Subscription>, BrokerError> {
        let failure = self.1.next_failure(Op::Subscribe).await;
        let inner = self.0.subscribe(queue, prefetch).await?;
        if failure.is_some() {
            Err(broker_error())
        } else {
            Ok(Box::new(FlakySubscription(inner, Arc::clone(&self.1))))
        }
    }

    async fn queue_depth(&self, queue: usize) -> std::result::Result<Option<QueueDepth>, BrokerError> {
        self.0.queue_depth(queue).await
    }

    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> std::result::Result<(), BrokerError> {
        let _in_progress = Arc::clone(&self.1.rejecting);
        let failure = self.1.next_failure(Op::Reject).await;
        if *self.1.alarm.lock() {
            return Err(broker_error());
        }
        if failure != Some(Failure::Before) {
            self.0.reject(rejected).await?;
        }
        yield_now().await;
        failure.map_or(Ok(()), |_| Err(broker_error()))
    }
}

struct FlakySubscription(Box<dyn Subscription>, Arc<Faults>);

#[async_trait]
impl Subscription for FlakySubscription {
    async fn next(&mut self, limit: usize) -> std::result::Result<Vec<Message>, BrokerError> {
        let failure = self.1.next_failure(Op::Next).await;
        if failure == Some(Failure::Before) {
            return Err(broker_error());
        }
        let messages = tokio::select! {
            biased;
            () = self.1.closed.notified() => return Err(broker_error()),
            messages = self.0.next(limit) => messages?,
        };
        if failure.is_some() { Err(broker_error()) } else { Ok(messages) }
    }

    async fn closed(&mut self) -> BrokerError {
        self.1.closed.notified().await;
        broker_error()
    }

    async fn ack(&mut self, up_to: Tag) -> std::result::Result<(), BrokerError> {
        let failure = self.1.next_failure(Op::Ack).await;
        if failure != Some(Failure::Before) {
            self.0.ack(up_to).await?;
        }
        yield_now().await;
        failure.map_or(Ok(()), |_| Err(broker_error()))
    }

    async fn ack_each(&mut self, tags: &[Tag]) -> std::result::Result<(), BrokerError> {
        let failure = self.1.next_failure(Op::AckEach).await;
        if failure != Some(Failure::Before) {
            self.0.ack_each(tags).await?;
        }
        yield_now().await;
        failure.map_or(Ok(()), |_| Err(broker_error()))
    }

    async fn dead_letter(&mut self, tags: &[Tag]) -> std::result::Result<(), BrokerError> {
        let failure = self.1.next_failure(Op::DeadLetter).await;
        if failure != Some(Failure::Before) {
            self.0.dead_letter(tags).await?;
        }
        yield_now().await;
        failure.map_or(Ok(()), |_| Err(broker_error()))
    }

    async fn close(self: Box<Self>) {
        self.0.close().await;
    }
}

pub(super) struct FlakyStore(pub(super) MemoryStore, pub(super) Arc<Faults>);

/// Panics if it is used after a failure, which is a mistake of the caller.
struct FlakyAppender(Box<dyn Appender>, Arc<Faults>, AtomicBool);

impl FlakyAppender {
    fn fail<T>(&self, error: StoreError) -> Result<T> {
        self.2.store(true, Ordering::Relaxed);
        Err(error)
    }

    fn assert_usable(&self) {
        assert!(!self.2.load(Ordering::Relaxed), "an appender was used after it had failed");
    }
}

#[async_trait]
impl Appender for FlakyAppender {
    async fn append(&self, items: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended> {
        self.assert_usable();
        let failure = self.1.next_failure(Op::Append).await;
        if failure == Some(Failure::Before) {
            return self.fail(store_error());
        }
        if let Some(error) = self.1.check.lock().as_ref().and_then(|check| check(items)) {
            return self.fail(error);
        }
        let duration = *self.1.append_duration.lock();
        if !duration.is_zero() {
            tokio::time::sleep(duration).await;
        }
        let appended = self.0.append(items, permits, options).await?;
        yield_now().await;
        if failure.is_some() { self.fail(store_error()) } else { Ok(appended) }
    }

    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>> {
        self.0.routings(workspaces).await
    }

    async fn try_write(&self) -> Result<()> {
        self.persist().await.map(drop)
    }

    async fn persist(&self) -> Result<Option<DiskSync>> {
        let duration = *self.1.persist_duration.lock();
        if !duration.is_zero() {
            tokio::time::sleep(duration).await;
        }
        self.assert_usable();
        if self.1.next_failure(Op::Persist).await.is_some() {
            return self.fail(store_error());
        }
        let Some(duration) = *self.1.sync_duration.lock() else { return Ok(None) };
        let faults = Arc::clone(&self.1);
        Ok(Some(Box::pin(async move {
            tokio::time::sleep(duration).await;
            faults.next_failure(Op::Sync).await.map_or(Ok(()), |_| Err(store_error()))
        })))
    }
}

#[async_trait]
impl AppendStore for FlakyStore {
    async fn open_appender(&self) -> Result<Box<dyn Appender>> {
        match self.1.next_failure(Op::OpenAppender).await {
            None if self.1.is_store_down() => Err(store_error()),
            None => {
                Ok(Box::new(FlakyAppender(self.0.open_appender().await?, Arc::clone(&self.1), AtomicBool::default())))
            }
            Some(_) => Err(store_error()),
        }
    }

    async fn memory_usage(&self) -> Result<MemoryUsage> {
        Ok(*self.1.memory_usage.lock())
    }

    fn append_format(&self) -> u64 {
        self.0.append_format()
    }

    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()> {
        self.0.count_conditions(counts).await
    }

    fn call_group(&self, partition: Partition) -> u16 {
        partition.0
    }
}

/// Records telemetry events, ready lanes and the fate of permit reservations.
#[derive(Default)]
pub(super) struct Recorder {
    pub(super) telemetry: Mutex<Vec<String>>,
    pub(super) woken: Mutex<Vec<LaneId>>,
    /// How many permits each append can reserve.
    pub(super) permits: AtomicUsize,
    pub(super) reservations: Arc<Mutex<ReservationLog>>,
}

#[derive(Default)]
pub(super) struct ReservationLog {
    pub(super) pre_leases: Vec<LaneId>,
    /// Lanes of appends that got no reply.
    pub(super) unanswered: Vec<LaneId>,
    /// The number of events of each append.
    pub(super) sizes: Vec<usize>,
}

struct FakeReservation {
    log: Arc<Mutex<ReservationLog>>,
    lanes: Vec<LaneId>,
    permits: ReservedPermits,
}

impl PermitReservation for FakeReservation {
    fn permits(&self) -> ReservedPermits {
        self.permits
    }

    fn unknown_configs(&self) -> BTreeSet<LaneId> {
        BTreeSet::new()
    }

    fn use_configs(&self, _: Vec<(LaneId, Arc<Config>)>) {}

    fn use_pre_leases(mut self: Box<Self>, pre_leases: Vec<PreLease>) {
        self.lanes.clear();
        self.log.lock().pre_leases.extend(pre_leases.into_iter().map(|lease| lease.lane));
    }
}

impl Drop for FakeReservation {
    fn drop(&mut self) {
        self.log.lock().unanswered.append(&mut self.lanes);
    }
}

impl Recorder {
    /// The number of telemetry events whose debug output starts with `prefix`.
    pub(super) fn count(&self, prefix: &str) -> usize {
        self.telemetry.lock().iter().filter(|event| event.starts_with(prefix)).count()
    }
}

impl Sink for Recorder {
    fn record(&self, event: &TelemetryEvent<'_>) {
        self.telemetry.lock().push(format!("{event:?}"));
    }
}

impl ReadyNotifier for Recorder {
    fn notify_ready(&self, lanes: Vec<LaneId>) {
        self.woken.lock().extend(lanes);
    }

    fn may_reserve(&self, _: Partition) -> bool {
        true
    }

    fn reserve(&self, items: &[Append]) -> Option<Box<dyn PermitReservation>> {
        self.reservations.lock().sizes.push(items.len());
        let lanes = items.iter().flat_map(|item| item.lanes.clone()).collect();
        let count = self.permits.load(Ordering::Relaxed);
        let permits = ReservedPermits { token: Token(1), count };
        (count > 0).then(|| {
            Box::new(FakeReservation { log: self.reservations.clone(), lanes, permits }) as Box<dyn PermitReservation>
        })
    }
}

/// How often a waiting test checks its condition.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
