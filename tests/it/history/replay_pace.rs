//! How a large replay shares its receiver with live events, on virtual time.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::time::Duration;

use object_store::memory::InMemory;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Config;
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState, Selection};
use recadero_core::store::{AdminStore, QueryStore, ReplayStore};
use recadero_delivery::replays::Replays;
use tokio_util::sync::CancellationToken;

use super::archive::on_virtual_time::{SoleOwner, start, with_archive};
use crate::in_process_service::{InProcessService, PARTITIONS, Reply, advance, event_ids};
use crate::store::contract::replays::new_replay;

const SECOND: Duration = Duration::from_secs(1);
const REQUEST_TIME: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Source {
    Store,
    Archive,
}

const SOURCES: [Source; 2] = [Source::Store, Source::Archive];

/// An endpoint whose owner has discarded some events, `old-0` and so on.
struct Customer {
    service: InProcessService,
    workspace: WorkspaceId,
    endpoint: EndpointId,
    source: Source,
    events: u64,
}

impl Customer {
    async fn new(source: Source, events: u64, lanes: u16) -> Self {
        let policy = if source == Source::Archive { with_archive() } else { Policy::default() };
        Self::with(policy, source, events, lanes, REQUEST_TIME).await
    }

    async fn with(policy: Policy, source: Source, events: u64, lanes: u16, request_time: Duration) -> Self {
        let policy = Policy { gentle_enable: false, ..policy };
        let limits = policy.limits.clone();
        let service = InProcessService::new(policy, move |_| Reply::Status(200, request_time));
        if source == Source::Archive {
            // The service's own driver has no archive.
            let replays = Replays {
                store: Arc::new(service.store.clone()),
                archive: Some(start(&service, Arc::new(InMemory::new()), false)),
                owner: Arc::new(SoleOwner),
                partitions: PARTITIONS,
                limits,
                clock: service.clock.clone(),
                telemetry: Telemetry::default(),
            };
            tokio::spawn(replays.run(CancellationToken::new()));
        }
        let workspace = service.create_workspace("w").await;
        let endpoint = service.create_endpoint(&workspace, "a", lanes).await;
        service.store.disable(&workspace, &endpoint).await.unwrap();
        for number in 0..events {
            service.publish(&workspace, &format!("old-{number}"), number).await;
        }
        advance(SECOND).await;
        service.store.enable_fully(&workspace, &endpoint, true).await.unwrap();
        advance(10 * SECOND).await;
        Self { service, workspace, endpoint, source, events }
    }

    async fn start_replay(&self) {
        let now_ms = self.service.clock.unix_ms();
        let archive = self.source == Source::Archive;
        let filter = ReplayFilter { archive, since_ms: Some(0), until_ms: Some(now_ms), ..ReplayFilter::default() };
        let mut replay =
            Replay { filter, matched: self.events, until: self.events, created_ms: now_ms, ..new_replay(1) };
        if !archive {
            let mut copies = self.service.store.stored_copies(&self.workspace, &self.endpoint, 0, 500).await.unwrap();
            copies.retain(|copy| copy.event.seq <= self.events);
            (replay.selection, _) = Selection::of(&replay.filter, &copies, &[]);
        }
        assert!(self.service.store.put_replay(&self.workspace, &self.endpoint, &replay).await.unwrap());
    }

    async fn replay(&self) -> Replay {
        self.service.store.replay(&self.workspace, &self.endpoint).await.unwrap().unwrap()
    }

    async fn backlog(&self) -> u64 {
        self.service.store.endpoint(&self.workspace, &self.endpoint).await.unwrap().unwrap().backlog_events
    }

    /// Waits until all events of the replay are delivered. Returns the time from its first request to its last.
    async fn finish(&self) -> Duration {
        let began_at = self.service.now();
        while self.replay().await.state == ReplayState::Running || self.backlog().await > 0 {
            assert!(self.service.now() < began_at + 2_000 * SECOND, "the replay does not end");
            advance(SECOND).await;
        }
        let requests = self.service.requests("a");
        requests[requests.len() - 1].at - requests[0].at
    }

    /// Publishes `live-0` and so on at equal intervals. Returns when each was published.
    async fn publish_live(&self, events: u64, interval: Duration) -> Vec<Duration> {
        let mut times = Vec::new();
        for number in 0..events {
            times.push(self.service.now());
            self.service.publish(&self.workspace, &format!("live-{number}"), number).await;
            advance(interval).await;
        }
        times
    }

    fn longest_wait(&self, published: &[Duration]) -> Duration {
        let requests = self.service.requests("a");
        let wait = |(number, at): (usize, &Duration)| {
            let id = format!("live-{number}");
            requests.iter().find(|request| request.event == id).expect("it has arrived").at - *at
        };
        published.iter().enumerate().map(wait).max().unwrap()
    }

    fn copies(&self) -> Vec<String> {
        let mut ids = event_ids(&self.service.requests("a")).iter().map(ToString::to_string).collect::<Vec<_>>();
        ids.retain(|id| id.starts_with("old-"));
        ids
    }

    fn all_old(&self) -> Vec<String> {
        (0..self.events).map(|number| format!("old-{number}")).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_live_event_waits_seconds_and_the_replay_keeps_the_pace_of_the_receiver() {
    for source in SOURCES {
        let customer = Customer::new(source, 3_000, 1).await;
        customer.start_replay().await;
        let published = customer.publish_live(100, 3 * SECOND).await;
        let took = customer.finish().await;
        let wait = customer.longest_wait(&published);
        println!("{source:?}: 3,100 events in {took:?}; the longest wait is {wait:?}");
        assert_eq!(customer.copies(), customer.all_old(), "{source:?}");
        assert!(wait < 10 * SECOND, "{source:?}: {wait:?}");
        assert!(took.mul_f64(0.8) < 3_000 * REQUEST_TIME, "{source:?}: {took:?}");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_replay_keeps_several_lanes_busy_even_if_the_receiver_is_slow() {
    for (events, lanes, request_time) in [(3_000, 16, REQUEST_TIME), (1_600, 8, 4 * SECOND)] {
        let customer = Customer::with(Policy::default(), Source::Store, events, lanes, request_time).await;
        customer.start_replay().await;
        let took = customer.finish().await;
        let best = request_time * events as u32 / u32::from(lanes);
        println!("{lanes} lanes: {took:?} instead of {best:?}");
        assert!(took.mul_f64(0.8) < best, "{lanes} lanes: {took:?} instead of {best:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_replay_fills_batches() {
    for source in SOURCES {
        let customer = Customer::new(source, 3_000, 1).await;
        let Customer { service, workspace, endpoint, .. } = &customer;
        let config = service.store.endpoint(workspace, endpoint).await.unwrap().unwrap().config;
        let config = Config { version: 2, batch: Some(BatchLimits::default()), ..config };
        service.store.put_endpoint(workspace, endpoint, &config).await.unwrap();
        customer.start_replay().await;
        let took = customer.finish().await;
        println!("{source:?}: {took:?}");
        assert_eq!(customer.replay().await.resent, 3_000);
        assert!(took.mul_f64(0.8) < 30 * REQUEST_TIME, "{source:?}: {took:?}");
        service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_deliverer_withdraws_the_copies_of_a_cancelled_replay() {
    for source in SOURCES {
        let customer = Customer::new(source, 1_500, 1).await;
        customer.start_replay().await;
        advance(30 * SECOND).await;
        let running = customer.replay().await;
        let cancelled = Replay { version: running.version + 1, state: ReplayState::Cancelled, ..running };
        assert!(customer.service.store.put_replay(&customer.workspace, &customer.endpoint, &cancelled).await.unwrap());
        let before = customer.copies().len();
        advance(200 * SECOND).await;
        let followed = customer.copies().len() - before;
        assert!(before > 200 && followed <= 10, "{source:?}: {followed} copies have followed {before}");
        let counts = customer.replay().await.counts();
        let sent = customer.copies().len() as u64;
        assert_eq!((counts.delivered, counts.waiting, counts.unsent), (sent, 0, 1_500 - sent), "{source:?}");
        let endpoint = customer.service.store.endpoint(&customer.workspace, &customer.endpoint).await.unwrap().unwrap();
        assert_eq!((endpoint.dropped.events, endpoint.is_replaying), (1_500 - sent, false), "{source:?}");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn live_events_that_keep_the_receiver_busy_do_not_starve_a_replay() {
    for source in SOURCES {
        let customer = Customer::new(source, 300, 1).await;
        for number in 0..200 {
            customer.service.publish(&customer.workspace, &format!("burst-{number}"), number).await;
        }
        advance(SECOND).await;
        customer.start_replay().await;
        customer.publish_live(1_000, REQUEST_TIME).await;
        let resent = customer.replay().await.resent;
        assert!((80..=110).contains(&resent), "{source:?}: {resent} beside 1,000 deliveries");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_replay_pauses_while_more_than_a_thousand_events_wait() {
    for source in SOURCES {
        let customer = Customer::new(source, 300, 1).await;
        customer.publish_live(1_500, Duration::from_millis(1)).await;
        customer.start_replay().await;
        advance(45 * SECOND).await;
        assert_eq!(customer.replay().await.resent, 0, "{source:?}");
        customer.finish().await;
        assert_eq!(customer.copies(), customer.all_old(), "{source:?}");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_small_replay_to_a_slow_receiver_holds_up_live_events_for_seconds() {
    for source in SOURCES {
        let policy = if source == Source::Archive { with_archive() } else { Policy::default() };
        let customer = Customer::with(policy, source, 150, 1, SECOND).await;
        customer.start_replay().await;
        let published = customer.publish_live(20, 5 * SECOND).await;
        customer.finish().await;
        let wait = customer.longest_wait(&published);
        assert!(wait < 10 * SECOND, "{source:?}: {wait:?}");
        let replay = customer.replay().await;
        assert_eq!((replay.state, replay.counts().delivered), (ReplayState::Done, 150), "{source:?}");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn events_that_are_about_to_expire_do_not_wait_for_room() {
    const RETENTION: Duration = Duration::from_secs(600);
    for source in SOURCES {
        let mut policy = if source == Source::Archive { with_archive() } else { Policy::default() };
        policy.limits.dropped_retention = RETENTION;
        if let Some(archive) = &mut policy.archive {
            archive.retention = RETENTION;
        }
        let customer = Customer::with(policy, source, 900, 1, REQUEST_TIME).await;
        advance(RETENTION - 40 * SECOND).await;
        customer.start_replay().await;
        customer.finish().await;
        assert_eq!(customer.copies(), customer.all_old(), "{source:?}");
        customer.service.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn kept_payloads_are_added_before_the_replay_has_pushed_them_out() {
    let mut policy = Policy::default();
    policy.limits.log_payloads = 100;
    let mut customer = Customer::with(policy, Source::Store, 300, 1, REQUEST_TIME).await;
    customer.publish_live(50, REQUEST_TIME).await;
    advance(SECOND).await;
    customer.events += 50;
    customer.start_replay().await;
    customer.finish().await;
    assert_eq!(customer.replay().await.resent, 350);
}
