//! Real deliverers on the memory store. Each customer is a workspace with one endpoint.

use recadero_core::events::event_types::EventTypes;
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, Part, ReservedPermits};
use recadero_core::store::records::{Config, Endpoint, Workspace};
use recadero_core::store::{AdminStore, QueryStore};
use recadero_core::webhook::{Request, Sender};
use recadero_delivery::egress::Egress;
use recadero_delivery::members::Members;
use recadero_delivery::{Components, Deliverer, Options};
use recadero_memory::store::MemoryStore;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::network::Network;

const PARTITIONS: u16 = 4;

pub async fn wait(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

struct VirtualTime(Instant);

impl TimeSource for VirtualTime {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000) + self.0.elapsed()
    }
}

/// What the operator's alert reads.
#[derive(Default)]
struct Metrics {
    has_outage: AtomicBool,
    postponed: AtomicU64,
}

impl Sink for Metrics {
    fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::EgressOutages { faults } => self.has_outage.store(!faults.is_empty(), Relaxed),
            TelemetryEvent::Postponed { .. } => drop(self.postponed.fetch_add(1, Relaxed)),
            _ => {}
        }
    }
}

struct Process {
    sender: Arc<dyn Sender>,
    metrics: Arc<Metrics>,
    stop: CancellationToken,
    running: JoinHandle<()>,
}

#[derive(Clone)]
pub struct Customer {
    pub lane: LaneId,
    pub host: String,
}

pub struct Installation {
    pub network: Arc<Network>,
    pub store: MemoryStore,
    policy: Arc<Policy>,
    clock: Clock,
    processes: Vec<Process>,
    last_number: AtomicU64,
}

impl Installation {
    /// The fourth failure disables an endpoint.
    pub fn new(seed: u64, mut policy: Policy) -> Self {
        policy.quota.limit = 3;
        let clock = Clock::new(VirtualTime(Instant::now()));
        Self {
            network: Network::new(seed),
            store: MemoryStore::new(policy.clone(), PARTITIONS, clock.clone()),
            policy: Arc::new(policy),
            clock,
            processes: Vec::new(),
            last_number: AtomicU64::new(0),
        }
    }

    /// Replaces the deliverers by so many new ones.
    pub async fn restart(&mut self, deliverers: usize) {
        for process in self.processes.drain(..) {
            process.stop.cancel();
            process.running.await.expect("the deliverer has not panicked");
        }
        self.processes = (0..deliverers).map(|_| self.start_process()).collect();
    }

    fn start_process(&self) -> Process {
        let number = self.last_number.fetch_add(1, Relaxed);
        let member = format!("deliverer {number}");
        let store = Arc::new(self.store.clone());
        let metrics = Arc::new(Metrics::default());
        let telemetry = Telemetry::new([metrics.clone() as Arc<dyn Sink>]);
        let stop = CancellationToken::new();
        let members = Members::new(Some(member.clone()), PARTITIONS);
        tokio::spawn(members.clone().send_heartbeats(store.clone(), telemetry.clone(), stop.clone()));
        let egress = Egress::new(self.network.clone(), store.clone(), self.clock.clone(), &self.policy);
        let sender = egress.sender.clone();
        let components = Components { store, egress, clock: self.clock.clone(), telemetry };
        let options = Options {
            seed: recadero_core::security::sha256::digest(&[member.as_bytes()]),
            member,
            partitions: PARTITIONS,
            policy: self.policy.clone(),
            event_types: Arc::new(EventTypes::new([])),
            inflight_max: 1024,
            slow_max: 16_384,
            grace: Duration::from_secs(20),
        };
        let running = tokio::spawn(Deliverer::new(options, components, members).run(stop.clone()));
        Process { sender, metrics, stop, running }
    }

    pub async fn add_customer(&self, host: &str) -> Customer {
        let number = self.last_number.fetch_add(1, Relaxed);
        // The store lists workspaces by name, which must not be the order of their creation.
        let workspace = WorkspaceId::trusted(format!("w{}", number * 7_919 % 100_003));
        let endpoint = EndpointId::trusted(format!("ep_{number}"));
        let record = Workspace { plan: "advanced".to_owned(), ..Workspace::default() };
        self.store.put_workspace(&workspace, &record).await.expect("put_workspace");
        let config = Config { version: 1, url: format!("https://{host}/{number}"), ..Config::for_tests() };
        self.store.put_endpoint(&workspace, &endpoint, &config).await.expect("put_endpoint");
        Customer { lane: LaneId { workspace, endpoint, generation: 1, index: 0 }, host: host.to_owned() }
    }

    /// Stores an event of a kilobyte. Returns whether there was room for it.
    pub async fn publish(&self, Customer { lane, .. }: &Customer) -> bool {
        let event = Append {
            workspace: lane.workspace.clone(),
            id: EventId::trusted(format!("e{}", self.last_number.fetch_add(1, Relaxed))),
            event_type: EventType::trusted("message.sent"),
            contact: None,
            traceparent: None,
            body: format!("{:1000}", "{}").into(),
            routing_version: self.store.routing(&lane.workspace).await.expect("routing").version,
            published_ms: None,
            lanes: vec![lane.clone()],
            part: Part::WHOLE,
            is_excluded_by_plan: false,
        };
        self.store.append_plainly(&[event], ReservedPermits::NONE).await.is_ok()
    }

    /// Sends a test event. Returns whether the customer gets its result.
    pub async fn press_test(&self, customer: &Customer) -> bool {
        let request = Request {
            workspace: customer.lane.workspace.clone(),
            begin_by: self.clock.monotonic(),
            url: Arc::new(format!("https://{}/", customer.host).parse().expect("a URL")),
            body: "{}".into(),
            headers: Default::default(),
            tokens: None,
            success: SuccessRule::Exactly200,
        };
        self.processes[0].sender.send(request).await.is_ok()
    }

    pub async fn delete(&self, Customer { lane, .. }: &Customer) {
        self.store.delete_endpoint(&lane.workspace, &lane.endpoint).await.expect("delete_endpoint");
    }

    pub async fn endpoint(&self, Customer { lane, .. }: &Customer) -> Endpoint {
        self.store.endpoint(&lane.workspace, &lane.endpoint).await.expect("endpoint").expect("it exists")
    }

    pub async fn is_disabled(&self, customer: &Customer) -> bool {
        self.endpoint(customer).await.disabled.is_some()
    }

    pub fn has_outage(&self) -> bool {
        self.processes.iter().any(|process| process.metrics.has_outage.load(Relaxed))
    }

    pub fn postponed(&self) -> u64 {
        self.processes.iter().map(|process| process.metrics.postponed.load(Relaxed)).sum()
    }
}
