//! A router between a real RabbitMQ and a memory store that can be made to fail.

use recadero_core::events::sources::Sources;
use recadero_core::routing::route::Routing;
use recadero_core::settings::policy::IdConflicts;
use recadero_core::store::condition_counts::EndpointCounts;
use recadero_core::store::short_forms::ShortForms;
use recadero_intake::intake_health::IntakeHealth;
use recadero_intake::router::Components;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use recadero_amqp::topology::Topology;
use recadero_amqp::{AmqpBroker, AmqpPublisher, AmqpUrl};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::DEFAULT_EXCHANGE;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{
    Append, AppendOptions, Appended, Appender, DiskSync, MemoryUsage, PermitReservation, ReadyNotifier, ReservedPermits,
};
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Lease, NextStep, Token};
use recadero_core::store::records::PutResult;
use recadero_core::store::{AdminStore, AppendStore, LeaseStore, QueryStore, Result, StoreError};
use recadero_intake::router::{Options, Router, STORE_WAIT_MAX, WHOLE_LANES_MAX};
use recadero_memory::store::MemoryStore;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::fixtures::{attempt_row, endpoint_config, workspace_on};

pub const PARTITIONS: u16 = 8;

/// A memory store that can be made to fail.
#[derive(Clone)]
pub struct FaultyStore {
    pub memory: MemoryStore,
    /// Refuse every event, like a full store.
    pub full: Arc<AtomicBool>,
    /// Append events, but never report that they are durable.
    pub never_durable: Arc<AtomicBool>,
    /// Refuse the event with this id.
    pub refused: Arc<Mutex<Option<String>>>,
    /// The number of appended events.
    pub appended: Arc<AtomicUsize>,
}

impl FaultyStore {
    /// Creates an empty store without faults.
    pub fn new() -> Self {
        Self {
            memory: MemoryStore::new(Policy::default(), PARTITIONS, Clock::system()),
            full: Arc::default(),
            never_durable: Arc::default(),
            refused: Arc::default(),
            appended: Arc::default(),
        }
    }

    /// Sets a plan that includes webhooks, and creates an endpoint that subscribes to all events.
    pub async fn create_endpoint(&self, workspace: &str) {
        let id = WorkspaceId::trusted(workspace);
        self.memory.put_workspace(&id, &workspace_on("advanced")).await.unwrap();
        let put = self.memory.put_endpoint(&id, &endpoint(workspace), &endpoint_config(1, 1)).await.unwrap();
        assert_eq!(put, PutResult::Done);
    }

    /// The number of events in the backlog of a workspace's endpoint.
    pub async fn backlog(&self, workspace: &str) -> u64 {
        let id = WorkspaceId::trusted(workspace);
        self.memory.endpoint(&id, &endpoint(workspace)).await.unwrap().map_or(0, |endpoint| endpoint.backlog_events)
    }

    /// Delivers all events of a workspace's endpoint. Returns their ids and bodies in order.
    pub async fn deliver_all(&self, workspace: &str) -> Vec<(String, String)> {
        let id = WorkspaceId::trusted(workspace);
        let lane = LaneId { workspace: id, endpoint: endpoint(workspace), generation: 1, index: 0 };
        let request = ClaimRequest::new(lane, Token(1), None);
        let claims = self.memory.claim_uncached(&[request]).await.unwrap();
        let Some(Claim::Leased(mut lease)) = claims.into_iter().next() else { return Vec::new() };
        let mut events = Vec::new();
        loop {
            let body = String::from_utf8(lease.event.body.to_vec()).unwrap();
            events.push((lease.event.id.to_string(), body));
            let committed = self.memory.commit(&[commit_delivery(&lease)]).await.unwrap();
            match committed.into_iter().next().unwrap().next_step {
                NextStep::Next(next) => lease = next,
                NextStep::Idle => return events,
                other => panic!("{other:?}"),
            }
        }
    }

    /// Delivers all events of a workspace's endpoint. Returns their ids in order.
    pub async fn deliver_all_ids(&self, workspace: &str) -> Vec<String> {
        self.deliver_all(workspace).await.into_iter().map(|(id, _)| id).collect()
    }
}

fn endpoint(workspace: &str) -> EndpointId {
    EndpointId::trusted(format!("ep_{workspace}"))
}

fn commit_delivery(lease: &Lease) -> Commit {
    Commit::of(lease, attempt_row(lease, Outcome::Delivered), AfterFailure::Drop)
}

/// A running router. Its connections close when it is dropped.
pub struct RunningRouter {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl RunningRouter {
    /// Declares one queue, and routes its events into a store.
    pub fn start(url: &str, store: &FaultyStore) -> Self {
        let topology = Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues: 1 };
        let broker = Arc::new(broker(url, topology));
        Self::of(broker, 0, store)
    }

    /// Routes the events of one queue into a store.
    pub fn of(broker: Arc<dyn Broker>, queue: usize, store: &FaultyStore) -> Self {
        let options = Options {
            queue,
            prefetch: Some(512),
            whole_lanes_max: WHOLE_LANES_MAX,
            event_bytes_max: 262_144,
            partitions: PARTITIONS,
            types: Arc::new(EventTypes::new([])),
            plans: Policy::default().plans,
            store_wait_max: STORE_WAIT_MAX,
            seed: queue as u64,
            id_conflicts: IdConflicts::Reject,
            keeps_unrouted: false,
        };
        let components = Components {
            broker,
            store: Arc::new(store.clone()),
            ephemeral_store: Arc::new(store.memory.clone()),
            ready_notifier: Arc::new(NoDeliverers),
            intake_health: Arc::new(IntakeHealth::new(queue + 1, Telemetry::default())),
            routers: Arc::new(Default::default),
            gate: Default::default(),
            clock: Clock::system(),
            telemetry: Telemetry::default(),
        };
        let router = Router::new(options, components);
        let stop = CancellationToken::new();
        let task = tokio::spawn(router.run(stop.clone()));
        Self { stop, task }
    }

    /// Stops the router gracefully.
    pub async fn stop(self) {
        self.stop.cancel();
        self.task.await.unwrap();
    }

    /// Aborts the router, like a crash: batches in progress are neither finished nor acknowledged.
    pub async fn kill(self) {
        self.task.abort();
        assert!(self.task.await.unwrap_err().is_cancelled());
    }
}

/// Creates a broker that opens its own connections.
pub fn broker(url: &str, topology: Topology) -> AmqpBroker {
    let url: AmqpUrl = url.parse().unwrap();
    AmqpBroker::new(&url, topology, Sources::default(), true, Arc::new(AmqpPublisher::new(&url)))
}

struct NoDeliverers;

impl ReadyNotifier for NoDeliverers {
    fn notify_ready(&self, _: Vec<LaneId>) {}

    fn may_reserve(&self, _: Partition) -> bool {
        false
    }

    fn reserve(&self, _: &[Append]) -> Option<Box<dyn PermitReservation>> {
        None
    }
}

struct FaultyAppender(Box<dyn Appender>, FaultyStore);

#[async_trait]
impl Appender for FaultyAppender {
    async fn append(&self, items: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended> {
        if self.1.full.load(Ordering::SeqCst) {
            return Err(StoreError::Full("injected by the test".to_owned()));
        }
        let refused = self.1.refused.lock().unwrap().clone();
        if refused.is_some_and(|refused| items.iter().any(|item| item.id.as_str() == refused)) {
            return Err(StoreError::Refused("WRONGTYPE injected by the test".to_owned()));
        }
        let appended = self.0.append(items, permits, options).await?;
        self.1.appended.fetch_add(appended.outcomes.len(), Ordering::SeqCst);
        Ok(appended)
    }

    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>> {
        self.0.routings(workspaces).await
    }

    async fn try_write(&self) -> Result<()> {
        self.persist().await.map(drop)
    }

    async fn persist(&self) -> Result<Option<DiskSync>> {
        if self.1.never_durable.load(Ordering::SeqCst) {
            std::future::pending::<()>().await;
        }
        self.0.persist().await
    }
}

#[async_trait]
impl AppendStore for FaultyStore {
    async fn open_appender(&self) -> Result<Box<dyn Appender>> {
        Ok(Box::new(FaultyAppender(self.memory.open_appender().await?, self.clone())))
    }

    fn append_format(&self) -> u64 {
        self.memory.append_format()
    }

    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()> {
        self.memory.count_conditions(counts).await
    }

    fn call_group(&self, partition: Partition) -> u16 {
        self.memory.call_group(partition)
    }

    async fn memory_usage(&self) -> Result<MemoryUsage> {
        self.memory.memory_usage().await
    }
}
