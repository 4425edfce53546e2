//! Tests of reservations, and of the leases that an append takes with them.

use crate::egress::Egress;
use recadero_core::events::event_types::EventTypes;
use recadero_core::store::append::ReadyNotifier;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
mod busy_lanes;
mod many_deliverers;
mod quiet_lanes;
mod turns;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{
    Append, AppendOptions, Appender, Part, PermitReservation, PreLease, ReservedPermits,
};
use recadero_core::store::lease::{DueQuery, Pool};
use recadero_core::store::records::{Config, Workspace};
use recadero_core::store::{AdminStore, LeaseStore, QueryStore};
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{PreparedEndpoints, Request, Sender};
use recadero_memory::store::MemoryStore;
use tokio_util::sync::CancellationToken;

use super::{Scheduler, Waker};
use crate::announce::Announcer;
use crate::commits::CommitQueue;
use crate::members::Members;
use crate::{Components, Options};

const PARTITIONS: u16 = 4;

const TIMEOUT: Duration = Duration::from_secs(20);

/// A clock that stands still, so no lease expires.
struct FrozenTime;

impl TimeSource for FrozenTime {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000)
    }
}

/// A receiver that accepts every event. It records the id and the path of each request.
#[derive(Default)]
struct Receiver(Mutex<Vec<String>>);

#[async_trait]
impl Sender for Receiver {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let event = request.headers["webhook-id"].to_str().unwrap();
        self.0.lock().push(format!("{event}{}", request.url.path()));
        Ok(FinishedAttempt::new(AttemptResult::Response { status: 200, excerpt: String::new() }, Duration::ZERO))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

struct SchedulerFixture {
    store: MemoryStore,
    receiver: Arc<Receiver>,
    scheduler: Scheduler,
    waker: Waker,
    announcer: Announcer,
}

impl SchedulerFixture {
    /// Has one endpoint, in the workspace `acme`.
    async fn new(inflight_max: usize) -> Self {
        Self::with_member(Some("me".to_owned()), inflight_max).await
    }

    async fn with_member(own_name: Option<String>, inflight_max: usize) -> Self {
        let policy = Policy::default();
        let store = MemoryStore::new(policy.clone(), PARTITIONS, Clock::new(FrozenTime));
        let workspace = Workspace { plan: "advanced".to_owned(), ..Workspace::default() };
        store.put_workspace(&lane().workspace, &workspace).await.unwrap();
        store.put_endpoint(&lane().workspace, &lane().endpoint, &endpoint_config(1)).await.unwrap();
        let receiver = Arc::new(Receiver::default());
        let components = Components {
            store: Arc::new(store.clone()),
            egress: Egress { sender: receiver.clone(), judge: None },
            clock: Clock::new(FrozenTime),
            telemetry: Telemetry::default(),
        };
        let options = Options {
            member: "me".to_owned(),
            partitions: PARTITIONS,
            policy: Arc::new(policy),
            inflight_max,
            slow_max: 10,
            event_types: Arc::new(EventTypes::new([])),
            grace: Duration::from_secs(1),
            seed: [1; 32],
        };
        let commits = CommitQueue::new(PARTITIONS, components.clone());
        let endpoints = PreparedEndpoints::new(receiver.clone(), Arc::default(), Arc::new(EventTypes::new([])));
        let members = Members::new(own_name, PARTITIONS);
        let (scheduler, waker) = Scheduler::new(&options, components, commits, endpoints, members.clone());
        let shared_store = Arc::new(store.clone());
        let announcer =
            Announcer::start(members, Some(waker.clone()), PARTITIONS, shared_store, CancellationToken::new());
        Self { store, receiver, scheduler, waker, announcer }
    }

    fn reserve(&self) -> Option<Box<dyn PermitReservation>> {
        self.reserve_for(vec![lane()])
    }

    /// Reserves permits as a router does.
    fn reserve_for(&self, lanes: Vec<LaneId>) -> Option<Box<dyn PermitReservation>> {
        let may_reserve = self.announcer.may_reserve(home());
        may_reserve.then(|| self.announcer.reserve(&[event("1", lanes)])).flatten()
    }

    /// Appends an event to the idle lane, with a reservation.
    async fn append(&self, id: &str) {
        let reservation = self.reserve().expect("permits are free");
        let leases = append(&self.store, id, reservation.permits()).await;
        reservation.use_pre_leases(leases);
    }

    fn free(&self) -> usize {
        self.scheduler.permits.free(Pool::Healthy)
    }

    /// Runs the scheduler until the receiver has `count` requests, and returns them.
    async fn run_until(self, count: usize) -> Vec<String> {
        let stop = CancellationToken::new();
        let running = tokio::spawn(self.scheduler.run(stop.clone()));
        until(async || self.receiver.0.lock().len() >= count).await;
        stop.cancel();
        running.await.unwrap();
        self.receiver.0.lock().clone()
    }
}

fn event(id: &str, lanes: Vec<LaneId>) -> Append {
    Append {
        workspace: lane().workspace,
        id: EventId::trusted(id),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        traceparent: None,
        body: "{}".into(),
        routing_version: 0,
        published_ms: None,
        lanes,
        part: Part::WHOLE,
        is_excluded_by_plan: false,
    }
}

/// Appends an event to the idle lane and returns the lease that this takes.
async fn append(store: &MemoryStore, id: &str, permits: ReservedPermits) -> Vec<PreLease> {
    let routing_version = store.routing(&lane().workspace).await.unwrap().version;
    let event = Append { routing_version, ..event(id, vec![lane()]) };
    let leases = store.append_plainly(&[event], permits).await.unwrap().pre_leases;
    assert_eq!(leases.len(), 1);
    leases
}

async fn count_due(store: &MemoryStore) -> usize {
    let query = DueQuery { partition: home(), pool: Pool::Healthy, limit: 10 };
    store.due(&[query]).await.unwrap()[0].len()
}

async fn until_given_back(store: &MemoryStore) {
    until(async || count_due(store).await > 0).await;
}

/// Each version has its own path.
fn endpoint_config(version: u64) -> Config {
    Config { version, url: format!("https://receiver.test/{version}"), ..Config::for_tests() }
}

fn lane() -> LaneId {
    let (workspace, endpoint) = (WorkspaceId::trusted("acme"), EndpointId::trusted("ep_1"));
    LaneId { workspace, endpoint, generation: 1, index: 0 }
}

fn home() -> Partition {
    Partition::of(&lane().workspace, PARTITIONS)
}

#[tokio::test]
async fn a_reserved_permit_is_free_again_if_the_append_leases_nothing() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("twelve permits are free");
    assert_eq!((reservation.permits().count, fixture.free()), (1, 11));
    reservation.use_pre_leases(vec![]);
    assert_eq!(fixture.free(), 12);
}

#[tokio::test]
async fn appends_leave_an_eighth_of_the_permits_to_claims_besides_the_kept_ones() {
    let fixture = SchedulerFixture::new(64).await;
    let reserve = |count| fixture.reserve_for((0..count).map(|index| LaneId { index, ..lane() }).collect());
    let first = fixture.reserve_for(vec![lane(); 9]).expect("permits are free");
    assert_eq!(first.permits().count, 1, "there is only one lane");
    let second = reserve(100).expect("permits are free");
    assert_eq!((second.permits().count, fixture.free()), (35, 12));
    assert!(reserve(1).is_none());
    drop(second);
    assert!(reserve(256).is_some());
    assert!(reserve(257).is_none(), "the starts of so many lanes of one workspace are spread out");
    assert!(SchedulerFixture::new(2).await.reserve().is_none(), "the only permit is for claims");
}

#[tokio::test]
async fn a_full_append_to_many_workspaces_gets_a_permit_for_each_lane() {
    let fixture = SchedulerFixture::new(1024).await;
    let lanes = (0..512).map(|number| LaneId { workspace: WorkspaceId::trusted(format!("w{number}")), ..lane() });
    assert_eq!(fixture.reserve_for(lanes.collect()).expect("permits are free").permits().count, 512);
}

#[tokio::test]
async fn the_scheduler_is_woken_when_reserved_permits_become_free() {
    let mut fixture = SchedulerFixture::new(16).await;
    fixture.reserve().expect("permits are free").use_pre_leases(vec![]);
    assert!(fixture.scheduler.ready_notifications.try_recv().is_ok());
}

#[tokio::test]
async fn a_configuration_that_comes_with_the_append_saves_the_claim() {
    let mut fixture = SchedulerFixture::new(16).await;
    let routing_version = fixture.store.routing(&lane().workspace).await.unwrap().version;
    let events = [Append { routing_version, ..event("1", vec![lane()]) }];
    let reservation = fixture.waker.reserve(&events).expect("permits are free");
    let options = AppendOptions { unknown_configs: reservation.unknown_configs(), ..AppendOptions::default() };
    assert_eq!(options.unknown_configs, [lane()].into());
    let appended = fixture.store.append(&events, reservation.permits(), &options).await.unwrap();
    reservation.use_configs(appended.configs);
    assert!(reservation.unknown_configs().is_empty());
    reservation.use_pre_leases(appended.pre_leases);
    let leased = fixture.scheduler.events.1.try_recv().expect("the lane was leased");
    fixture.scheduler.handle_event(leased);
    assert_eq!(fixture.scheduler.claiming.healthy, 0);
    until_delivered(fixture, "1/1").await;
}

#[tokio::test]
async fn nothing_is_reserved_under_contention_at_shutdown_or_in_partitions_of_others() {
    assert!(SchedulerFixture::with_member(None, 16).await.reserve().is_none(), "another process owns the partition");
    let mut fixture = SchedulerFixture::new(16).await;
    fixture.scheduler.context.contended.healthy.store(true, Ordering::Relaxed);
    assert!(fixture.reserve().is_none());
    fixture.scheduler.dispatch();
    assert!(fixture.reserve().is_some(), "no lane waits any more");
    fixture.scheduler.context.draining.store(true, Ordering::Relaxed);
    assert!(fixture.reserve().is_none());
}

#[tokio::test]
async fn pre_leased_lanes_are_delivered_and_their_permits_released() {
    let mut fixture = SchedulerFixture::new(16).await;
    for id in ["1", "2"] {
        fixture.append(id).await;
        fixture = until_delivered(fixture, &format!("{id}/1")).await;
    }
}

#[tokio::test]
async fn a_pre_lease_uses_the_current_configuration() {
    let mut fixture = SchedulerFixture::new(16).await;
    for version in [1, 2] {
        fixture.store.put_endpoint(&lane().workspace, &lane().endpoint, &endpoint_config(version)).await.unwrap();
        fixture.append(&format!("e{version}")).await;
        fixture = until_delivered(fixture, &format!("e{version}/{version}")).await;
    }
}

#[tokio::test]
async fn a_lane_that_waits_for_its_turn_has_no_permit() {
    let mut fixture = SchedulerFixture::new(16).await;
    let rate = Some(Rate { events: 1, per_seconds: 3_600, burst: 1 });
    let config = Config { rate, ..endpoint_config(2) };
    fixture.store.put_endpoint(&lane().workspace, &lane().endpoint, &config).await.unwrap();
    let lanes = [lane(), LaneId { index: 1, ..lane() }];
    let routing_version = fixture.store.routing(&lane().workspace).await.unwrap().version;
    let event = Append { routing_version, ..event("1", lanes.to_vec()) };
    fixture.store.append_plainly(&[event], ReservedPermits::NONE).await.unwrap();
    fixture.scheduler.enqueue_all(Pool::Healthy, lanes.to_vec());
    fixture.scheduler.dispatch();
    let fixture = until_delivered(fixture, "1/2").await;
    assert_eq!((fixture.free(), fixture.scheduler.waiting.len()), (12, 1));
}

/// Handles the scheduler's events until a request has arrived and all permits are free.
async fn until_delivered(mut fixture: SchedulerFixture, request: &str) -> SchedulerFixture {
    while fixture.receiver.0.lock().last().is_none_or(|last| last != request) || fixture.free() < 12 {
        let event = tokio::time::timeout(TIMEOUT, fixture.scheduler.events.1.recv()).await;
        fixture.scheduler.handle_event(event.expect("an event").expect("the scheduler has a sender of its own"));
    }
    fixture
}

/// A cancelled token, for a scheduler that only shuts down.
fn stopped() -> CancellationToken {
    let stop = CancellationToken::new();
    stop.cancel();
    stop
}

async fn until(condition: impl AsyncFn() -> bool) {
    let holds = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, holds).await.expect("the condition holds in time");
}

#[tokio::test]
async fn a_lease_is_given_back_if_the_append_was_not_answered() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("permits are free");
    append(&fixture.store, "1", reservation.permits()).await;
    assert_eq!(count_due(&fixture.store).await, 0);
    drop(reservation);
    assert_eq!(fixture.free(), 12);
    until_given_back(&fixture.store).await;
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_given_back_if_the_append_takes_effect_after_it_was_abandoned() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("permits are free");
    let permits = reservation.permits();
    drop(reservation);
    tokio::time::sleep(Duration::from_millis(900)).await;
    append(&fixture.store, "1", permits).await;
    until_given_back(&fixture.store).await;
}

#[tokio::test]
async fn a_pre_lease_is_given_back_after_the_deliverer_has_ended() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("permits are free");
    let leases = append(&fixture.store, "1", reservation.permits()).await;
    drop(fixture.scheduler);
    reservation.use_pre_leases(leases);
    until_given_back(&fixture.store).await;
}

#[tokio::test]
async fn a_pre_lease_is_given_back_at_shutdown() {
    let fixture = SchedulerFixture::new(16).await;
    fixture.append("1").await;
    fixture.scheduler.run(stopped()).await;
    assert_eq!(count_due(&fixture.store).await, 1);
    assert!(fixture.receiver.0.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn shutdown_waits_for_appends_in_progress() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("permits are free");
    let running = tokio::spawn(fixture.scheduler.run(stopped()));
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(!running.is_finished(), "the append is still in progress");
    assert!(fixture.waker.reserve(&[event("2", vec![lane()])]).is_none(), "no append gets a reservation now");
    let leases = append(&fixture.store, "1", reservation.permits()).await;
    reservation.use_pre_leases(leases);
    running.await.unwrap();
    assert_eq!(count_due(&fixture.store).await, 1, "the lease was given back before the scheduler ended");
}

#[tokio::test]
async fn a_lane_that_begins_to_wait_for_memory_during_a_shutdown_is_given_back() {
    let fixture = SchedulerFixture::new(16).await;
    let reservation = fixture.reserve().expect("permits are free");
    let lease = append(&fixture.store, "1", reservation.permits()).await.remove(0).lease(Arc::new(endpoint_config(1)));
    reservation.use_pre_leases(vec![]);
    let context = fixture.scheduler.context();
    fixture.scheduler.run(stopped()).await;
    assert_eq!(count_due(&fixture.store).await, 0);
    crate::large_events::wait(&context, Box::new(lease), 1 << 20).await;
    assert_eq!(count_due(&fixture.store).await, 1);
}
