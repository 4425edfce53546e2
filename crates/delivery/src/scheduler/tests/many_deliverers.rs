//! Tests of eight deliverers that divide the polls, on virtual time.

use crate::egress::Egress;
use recadero_core::events::event_types::EventTypes;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, ReservedPermits};
use recadero_core::store::records::{Config, Workspace};
use recadero_core::store::{AdminStore, QueryStore, Store};
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use recadero_memory::store::MemoryStore;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{event, lane};
use crate::members::Members;
use crate::{Components, Deliverer, Options};

const PARTITIONS: u16 = 64;
const LANES: u16 = 64;

struct Virtual(Instant);

impl TimeSource for Virtual {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000) + self.0.elapsed()
    }
}

/// Counts the polls of all partitions.
#[derive(Default)]
struct FullPolls(AtomicUsize);

impl Sink for FullPolls {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if matches!(event, TelemetryEvent::PartitionsPolled { .. }) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The sender of one deliverer. Each attempt succeeds after four seconds.
#[derive(Default)]
struct SlowSender {
    requests: AtomicUsize,
}

#[async_trait]
impl Sender for SlowSender {
    async fn send(&self, _: Request) -> Result<FinishedAttempt, Postponed> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        let duration = Duration::from_secs(4);
        sleep(duration).await;
        Ok(FinishedAttempt::new(AttemptResult::Response { status: 200, excerpt: String::new() }, duration))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

struct Installation {
    store: MemoryStore,
    senders: Vec<Arc<SlowSender>>,
    full_polls: Arc<FullPolls>,
}

impl Installation {
    /// Has eight members. So many of them, in the order in which they would own the partition of [`lane`], only send
    /// heartbeats.
    async fn start(stuck: usize) -> Self {
        let clock = Clock::new(Virtual(Instant::now()));
        let store = MemoryStore::new(Policy::default(), PARTITIONS, clock.clone());
        let workspace = Workspace { plan: "advanced".to_owned(), ..Workspace::default() };
        store.put_workspace(&lane().workspace, &workspace).await.unwrap();
        let config = Config { lanes: LANES, ..Config::for_tests() };
        store.put_endpoint(&lane().workspace, &lane().endpoint, &config).await.unwrap();
        let mut installation = Self { store, senders: Vec::new(), full_polls: Arc::default() };
        for (rank, name) in names_by_rank().into_iter().enumerate() {
            installation.add_member(name, rank < stuck, &clock);
        }
        sleep(Duration::from_secs(20)).await;
        installation
    }

    fn add_member(&mut self, name: String, is_stuck: bool, clock: &Clock) {
        let store: Arc<dyn Store> = Arc::new(self.store.clone());
        let members = Members::new(Some(name.clone()), PARTITIONS);
        tokio::spawn(members.clone().send_heartbeats(store.clone(), Telemetry::default(), CancellationToken::new()));
        if is_stuck {
            return;
        }
        let sender = Arc::new(SlowSender::default());
        self.senders.push(sender.clone());
        let options = Options {
            member: name,
            partitions: PARTITIONS,
            policy: Arc::default(),
            inflight_max: 2,
            slow_max: 0,
            event_types: Arc::new(EventTypes::new([])),
            grace: Duration::ZERO,
            seed: [self.senders.len() as u8; 32],
        };
        let telemetry = Telemetry::new([self.full_polls.clone() as Arc<dyn Sink>]);
        let egress = Egress::new(sender, store.clone(), clock.clone(), &options.policy);
        let components = Components { store, egress, clock: clock.clone(), telemetry };
        tokio::spawn(Deliverer::new(options, components, members).run(CancellationToken::new()));
    }

    /// Appends an event to so many lanes, and notifies nobody.
    async fn append(&self, lanes: u16) {
        let routing_version = self.store.routing(&lane().workspace).await.unwrap().version;
        for index in 0..lanes {
            let event = Append { routing_version, ..event(&index.to_string(), vec![LaneId { index, ..lane() }]) };
            self.store.append_plainly(&[event], ReservedPermits::NONE).await.unwrap();
        }
    }

    fn working_deliverers(&self) -> usize {
        self.senders.iter().filter(|sender| sender.requests.load(Ordering::Relaxed) > 0).count()
    }

    async fn full_polls_in_a_minute(&self) -> usize {
        self.full_polls.0.store(0, Ordering::Relaxed);
        sleep(Duration::from_secs(60)).await;
        self.full_polls.0.load(Ordering::Relaxed)
    }
}

/// Eight names. Each owns the partition of [`lane`] when those before it have left.
fn names_by_rank() -> Vec<String> {
    let mut alive: Vec<String> = (0..8).map(|number| format!("member-{number}")).collect();
    let observer = Members::new(None, PARTITIONS);
    let mut names = Vec::new();
    while !alive.is_empty() {
        observer.update(alive.clone());
        let owner = observer.owner(Partition::of(&lane().workspace, PARTITIONS)).expect("some are alive");
        alive.retain(|name| *name != owner);
        names.push(owner);
    }
    names
}

/// Times after the start, with every phase of the polls.
fn phases() -> impl Iterator<Item = Duration> {
    (0..10_000).step_by(1_150).map(Duration::from_millis)
}

#[tokio::test(start_paused = true)]
async fn an_idle_deliverer_polls_all_partitions_only_every_ten_seconds() {
    let installation = Installation::start(0).await;
    assert_eq!(installation.full_polls_in_a_minute().await, 8 * 6);
    installation.append(LANES).await;
    assert!(installation.full_polls_in_a_minute().await > 8 * 6, "they help each other");
    assert_eq!(installation.full_polls_in_a_minute().await, 8 * 6, "the help ends with the backlog");
}

#[tokio::test(start_paused = true)]
async fn the_lane_of_a_stuck_owner_is_attempted_a_second_after_it_is_overdue() {
    for phase in phases() {
        let installation = Installation::start(1).await;
        sleep(phase).await;
        installation.append(1).await;
        sleep(Duration::from_millis(1_250)).await;
        assert_eq!(installation.working_deliverers(), 1, "{phase:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn all_deliverers_help_an_owner_that_has_no_free_permits() {
    for phase in phases() {
        let installation = Installation::start(0).await;
        sleep(phase).await;
        installation.append(LANES).await;
        sleep(Duration::from_millis(1_750)).await;
        assert_eq!(installation.working_deliverers(), 8, "{phase:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lane_is_attempted_even_if_its_owner_and_its_deputy_are_stuck() {
    let installation = Installation::start(2).await;
    installation.append(1).await;
    sleep(Duration::from_millis(10_250)).await;
    assert_eq!(installation.working_deliverers(), 1);
}
