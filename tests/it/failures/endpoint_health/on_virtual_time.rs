//! Outages, rates and gentle starts with exact times.

use recadero_core::store::short_forms::ShortForms;
mod rate_limits;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{Config, PutResult};
use recadero_core::store::seek::Seek;
use recadero_core::store::{AdminStore, QueryStore};

use crate::faults::sized;
use crate::in_process_service::{InProcessService, ReceivedRequest, Reply, advance, event_ids};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
/// How long a receiver takes to accept an event.
const DELIVERY_TIME: Duration = Duration::from_millis(20);
const CONTACTS: u64 = 500;

/// An endpoint with the name of its workspace.
struct Target {
    workspace: WorkspaceId,
    endpoint: EndpointId,
}

impl InProcessService {
    async fn create_target(&self, name: &str, lanes: u16) -> Target {
        let workspace = self.create_workspace(name).await;
        Target { endpoint: self.create_endpoint(&workspace, name, lanes).await, workspace }
    }

    /// Publishes the events `e0`, `e1`, …. The contacts take turns.
    async fn publish_events(&self, target: &Target, events: u64) {
        for number in 0..events {
            self.publish(&target.workspace, &format!("e{number}"), number % CONTACTS).await;
        }
    }

    async fn configure(&self, target: &Target, change: impl Fn(Config) -> Config) {
        let current = self.store.endpoint(&target.workspace, &target.endpoint).await.unwrap().unwrap().config;
        let config = Config { version: current.version + 1, ..change(current) };
        assert_eq!(
            self.store.put_endpoint(&target.workspace, &target.endpoint, &config).await.unwrap(),
            PutResult::Done
        );
    }

    async fn set_rate(&self, target: &Target, rate: Rate) {
        self.configure(target, |config| Config { rate: Some(rate), ..config }).await;
    }

    /// Publishes 15 events per second for this long, as [`Self::publish_events`] names them. Returns when each was published.
    async fn publish_steadily(&self, target: &Target, duration: Duration) -> Vec<Duration> {
        let mut times = Vec::new();
        for number in 0..15 * duration.as_secs() {
            times.push(self.now());
            self.publish(&target.workspace, &format!("e{number}"), number % CONTACTS).await;
            advance(SECOND / 15).await;
        }
        times
    }

    /// How long each event waited for its first request. `published` has the times of publishing.
    fn delays(&self, path: &str, published: &[Duration]) -> Vec<Duration> {
        let first: BTreeMap<_, _> = self.requests(path).into_iter().rev().map(|it| (it.event, it.at)).collect();
        published.iter().enumerate().map(|(number, at)| first[&format!("e{number}")] - *at).collect()
    }

    /// The numbers of failures in the error quota, dropped events and waiting events. The endpoint must be enabled.
    async fn consequences(&self, target: &Target) -> (u32, usize, u64) {
        let endpoint = self.store.endpoint(&target.workspace, &target.endpoint).await.unwrap().unwrap();
        assert_eq!(endpoint.disabled, None);
        let dropped = self.store.dropped(&target.workspace, &target.endpoint, Seek::First, 500).await.unwrap();
        (self.store.quota(&target.workspace).await.unwrap().used, dropped.len(), endpoint.backlog_events)
    }
}

/// Checks that all events of [`InProcessService::publish_events`] were attempted, those of each contact in order.
fn assert_complete_and_in_order(requests: &[ReceivedRequest], events: u64) {
    let mut of_contact: BTreeMap<u64, Vec<ReceivedRequest>> = BTreeMap::new();
    for request in requests {
        of_contact.entry(request.contact.unwrap()).or_default().push(request.clone());
    }
    for contact in 0..CONTACTS.min(events) {
        let expected = (contact..events).step_by(CONTACTS as usize).map(|number| format!("e{number}"));
        assert_eq!(event_ids(&of_contact[&contact]), expected.collect::<Vec<_>>(), "contact {contact}");
    }
}

/// A receiver that responds with 503 during an outage.
fn unavailable_until(end: Duration) -> impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static {
    move |request| match request.at < end {
        true => Reply::Status(503, DELIVERY_TIME),
        false => Reply::Status(200, DELIVERY_TIME),
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_two_seconds_counts_once_and_all_events_arrive_within_40_seconds() {
    let service = InProcessService::new(Policy::default(), unavailable_until(2 * SECOND));
    let target = service.create_target("a", 64).await;
    service.publish_events(&target, 1_000).await;
    advance(40 * SECOND).await;
    assert_eq!(service.consequences(&target).await, (1, 0, 0));
    assert_complete_and_in_order(&service.requests("a"), 1_000);
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_ten_minutes_has_no_worse_consequences_for_64_lanes_than_for_one() {
    let service = InProcessService::new(Policy::default(), unavailable_until(10 * MINUTE));
    let (one, many) = (service.create_target("one", 1).await, service.create_target("many", 64).await);
    for target in [&one, &many] {
        service.publish_events(target, 1_000).await;
    }
    advance(13 * MINUTE).await;
    let (one, many) = (service.consequences(&one).await, service.consequences(&many).await);
    println!("failures, dropped and waiting events: {many:?}, with one lane {one:?}");
    assert!(many.0 <= one.0 && many.1 <= one.1);
    assert_eq!((one.2, many.2), (0, 0), "all other events are delivered");
    for path in ["one", "many"] {
        assert_complete_and_in_order(&service.requests(path), 1_000);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_process_continues_with_the_same_prober() {
    let mut service = InProcessService::new(Policy::default(), unavailable_until(100 * SECOND));
    let target = service.create_target("a", 64).await;
    service.publish_events(&target, 1_000).await;
    advance(10 * SECOND).await;
    service.stop();
    service.start_process("two");
    advance(90 * SECOND).await;
    let requests = service.requests("a");
    let probes: Vec<_> = requests.iter().filter(|request| request.at > 10 * SECOND).collect();
    let attempts: Vec<_> = probes.iter().map(|probe| (probe.at.as_secs(), probe.attempt)).collect();
    assert_eq!(attempts, [(16, 1), (30, 2), (32, 1), (64, 1), (90, 3)], "the retries of the prober, and trials");
    advance(100 * SECOND).await;
    assert_eq!(service.consequences(&target).await, (3, 0, 0));
}

/// A receiver that fails for the events with these numbers, and accepts all others.
fn failing_for(numbers: &'static [u64], reply: Reply) -> impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static {
    move |request| match numbers.iter().any(|number| request.event == format!("e{number}")) {
        true => reply,
        false => Reply::Status(200, DELIVERY_TIME),
    }
}

#[tokio::test(start_paused = true)]
async fn one_event_that_always_fails_delays_only_its_own_lane() {
    for reply in [Reply::Hang, Reply::Status(503, DELIVERY_TIME)] {
        let service = InProcessService::new(Policy::default(), failing_for(&[10], reply));
        let target = service.create_target("a", 64).await;
        let published = service.publish_steadily(&target, 210 * SECOND).await;
        advance(10 * SECOND).await;
        assert_eq!(service.consequences(&target).await, (4, 1, 0));
        let delayed = service.delays("a", &published).into_iter().filter(|delay| *delay > SECOND / 2).count();
        assert!(delayed * 100 < 3 * published.len(), "{delayed} of {} events waited", published.len());
    }
}

#[tokio::test(start_paused = true)]
async fn a_few_bad_events_at_once_delay_the_other_lanes_by_seconds_and_are_dropped() {
    const BAD: &[u64] = &[0, 1, 2, 3];
    for reply in [Reply::Hang, Reply::Status(500, DELIVERY_TIME)] {
        let service = InProcessService::new(Policy::default(), failing_for(BAD, reply));
        let target = service.create_target("a", 64).await;
        let published = service.publish_steadily(&target, 3 * MINUTE).await;
        advance(10 * MINUTE).await;
        assert_eq!(service.consequences(&target).await, (16, BAD.len(), 0));
        let delayed = service.delays("a", &published).into_iter().filter(|delay| *delay > 5 * SECOND).count();
        assert!(delayed * 64 <= 2 * BAD.len() * published.len(), "{delayed} of {} events waited", published.len());
    }
}

#[tokio::test(start_paused = true)]
async fn an_overload_of_a_minute_in_which_half_of_the_requests_fail_disables_nothing() {
    for (failure, backlog) in
        [(Reply::Status(500, DELIVERY_TIME), 0), (Reply::Status(503, SECOND), 3_000), (Reply::Hang, 0)]
    {
        let random = Mutex::new(StdRng::seed_from_u64(backlog));
        let service = InProcessService::new(Policy::default(), move |request| {
            let fails = request.at < MINUTE && random.lock().unwrap().random_bool(0.5);
            if fails { failure } else { Reply::Status(200, DELIVERY_TIME) }
        });
        let target = service.create_target("a", 64).await;
        service.publish_events(&target, backlog).await;
        service.publish_steadily(&target, MINUTE).await;
        advance(2 * MINUTE).await;
        let (failures, dropped, waiting) = service.consequences(&target).await;
        println!("{failure:?}: {failures} failures");
        assert!(
            failures <= 5 && (dropped, waiting) == (0, 0),
            "{failures} failures, {dropped} dropped, {waiting} wait"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_receiver_costs_many_lanes_and_batches_what_it_costs_one_lane() {
    let service = InProcessService::new(Policy::default(), |_| Reply::Status(500, DELIVERY_TIME));
    let mut targets = Vec::new();
    for (path, lanes, batch) in [("one", 1, None), ("many", 64, None), ("batches", 8, Some(BatchLimits::default()))] {
        let target = service.create_target(path, lanes).await;
        service.configure(&target, |config| Config { batch, ..config }).await;
        service.publish_events(&target, 1_000).await;
        targets.push((path, lanes, target));
    }
    advance(25 * MINUTE).await;
    for (path, lanes, Target { workspace, endpoint }) in targets {
        let state = service.store.endpoint(&workspace, &endpoint).await.unwrap().unwrap();
        let requests = service.requests(path);
        let minutes = requests.last().unwrap().at.as_secs() / 60;
        println!(
            "{path}: {} requests, {} dropped, disabled after {minutes} minutes",
            requests.len(),
            state.dropped.events
        );
        assert_eq!((state.disabled.is_some(), state.dropped.events, minutes), (true, 7, 22), "{path}");
        // Each lane may have a request in progress, or split two batches, before the outage is known.
        let at_first = if path == "batches" { 3 * lanes } else { lanes };
        assert!(requests.len() <= 31 + 7 + usize::from(at_first), "{path}: {} requests", requests.len());
    }
}

/// The number of requests in the second that begins with each request between two times.
fn per_second(requests: &[ReceivedRequest], from: Duration, to: Duration) -> Vec<usize> {
    let begins = requests.iter().map(|request| request.at).filter(|at| (from..to - SECOND).contains(at));
    let count = |begin| requests.iter().filter(|request| (begin..begin + SECOND).contains(&request.at)).count();
    begins.map(count).collect()
}

#[tokio::test(start_paused = true)]
async fn three_processes_together_keep_the_rate_of_an_endpoint() {
    let mut service = InProcessService::new(Policy::default(), |_| Reply::Status(200, DELIVERY_TIME));
    service.start_process("two");
    service.start_process("three");
    let (slow, other) = (service.create_target("slow", 64).await, service.create_target("other", 8).await);
    service.set_rate(&slow, Rate { events: 10, per_seconds: 1, burst: 1 }).await;
    service.publish_events(&slow, 5_000).await;
    advance(5 * SECOND).await;
    service.publish_events(&other, 200).await;
    advance(2 * SECOND).await;
    assert_eq!(service.requests("other").len(), 200, "other endpoints are not affected");

    let begin = service.now();
    advance(MINUTE).await;
    let at_ten = per_second(&service.requests("slow"), begin, service.now());
    assert!(at_ten.len() > 500 && at_ten.iter().all(|count| (9..=11).contains(count)), "{at_ten:?}");

    service.set_rate(&slow, Rate { events: 50, per_seconds: 1, burst: 1 }).await;
    advance(SECOND).await;
    let begin = service.now();
    advance(10 * SECOND).await;
    let at_fifty = per_second(&service.requests("slow"), begin, service.now());
    assert!(at_fifty.len() > 400 && at_fifty.iter().all(|count| (48..=52).contains(count)), "{at_fifty:?}");
    advance(2 * MINUTE).await;
    assert_eq!(service.consequences(&slow).await, (0, 0, 0));
    assert_complete_and_in_order(&service.requests("slow"), 5_000);
}

/// A receiver that fails with this status while it has had more than `max` requests in the last second.
fn overloaded_above(max: usize, status: u16) -> impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static {
    let recent = Mutex::new(VecDeque::new());
    move |request| {
        let mut recent = recent.lock().unwrap();
        recent.push_back(request.at);
        while recent.front().is_some_and(|first| *first + SECOND <= request.at) {
            recent.pop_front();
        }
        Reply::Status(if recent.len() > max { status } else { 200 }, DELIVERY_TIME)
    }
}

#[tokio::test(start_paused = true)]
async fn an_endpoint_that_is_enabled_with_a_large_backlog_stays_enabled_if_it_fails_above_50_per_second() {
    let (events, duration) = sized((7_000, 3 * MINUTE), (100_000, 30 * MINUTE));
    for status in [500, 503] {
        let service = InProcessService::new(Policy::default(), overloaded_above(50, status));
        let target = service.create_target("a", 64).await;
        assert!(service.store.disable(&target.workspace, &target.endpoint).await.unwrap().is_some());
        service.publish_events(&target, events).await;
        advance(MINUTE).await;
        assert_eq!(service.store.enable_fully(&target.workspace, &target.endpoint, false).await.unwrap(), Some(0));
        advance(duration).await;
        let (failures, dropped, waiting) = service.consequences(&target).await;
        let per_second = (events - waiting) / duration.as_secs();
        println!("{status}: {failures} failures, {dropped} dropped, {per_second} events per second");
        assert!(failures <= 10 && dropped == 0, "{failures} failures, {dropped} dropped");
        assert!(per_second >= 5, "{per_second} events per second");
    }
}

/// Enables an endpoint with one lane and 3,000 waiting events. `works` says whether the receiver accepts a request, and
/// each takes 10 ms. Returns the number of failed requests, and the time until no event waits.
async fn catch_up(works: impl FnMut(Duration) -> bool + Send + 'static) -> (usize, Duration) {
    const EVENTS: u64 = 3_000;
    let works = Mutex::new(works);
    let service = InProcessService::new(Policy::default(), move |request| {
        let status = if works.lock().unwrap()(request.at) { 200 } else { 503 };
        Reply::Status(status, Duration::from_millis(10))
    });
    let target = service.create_target("a", 1).await;
    service.store.disable(&target.workspace, &target.endpoint).await.unwrap();
    service.publish_events(&target, EVENTS).await;
    advance(SECOND).await;
    service.store.enable_fully(&target.workspace, &target.endpoint, false).await.unwrap();
    while service.consequences(&target).await.2 > 0 {
        assert!(service.now() < 120 * MINUTE, "the endpoint does not catch up");
        advance(SECOND).await;
    }
    let requests = service.requests("a");
    assert_complete_and_in_order(&requests, EVENTS);
    let (_, dropped, _) = service.consequences(&target).await;
    let failures = requests.len() + dropped - EVENTS as usize;
    println!("{failures} failures, {dropped} dropped, caught up after {} s", service.now().as_secs());
    (failures, service.now())
}

#[tokio::test(start_paused = true)]
async fn after_enabling_a_receiver_that_returns_late_soon_gets_full_speed() {
    let (failures, time) = catch_up(|at| at > 4 * MINUTE).await;
    assert_eq!(failures, 6);
    // The seventh attempt is after 270 seconds, and the events take 30 seconds at full speed.
    assert!(time < (270 + 30 + 30) * SECOND, "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn after_enabling_a_receiver_that_flaps_catches_up() {
    let (failures, time) = catch_up(|at| at.as_secs() % 200 >= 100).await;
    assert!(failures <= 8 && time < 10 * MINUTE, "{failures} failures in {time:?}");
}

#[tokio::test(start_paused = true)]
async fn after_enabling_a_receiver_that_collapses_above_20_per_second_stays_enabled() {
    let mut recent = VecDeque::new();
    let mut down_until = Duration::ZERO;
    let works = move |at| {
        recent.push_back(at);
        recent.retain(|earlier| *earlier + SECOND > at);
        if recent.len() > 20 {
            down_until = at + MINUTE;
        }
        at >= down_until
    };
    let (failures, time) = catch_up(works).await;
    assert!(failures <= 10 && time < 15 * MINUTE, "{failures} failures in {time:?}");
}
