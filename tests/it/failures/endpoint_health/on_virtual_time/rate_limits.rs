//! Receivers that answer 429, with the default delays and quota.

use std::sync::Mutex;
use std::time::Duration;

use recadero_core::parsing::host::HostPattern;
use recadero_core::settings::policy::Policy;
use recadero_core::store::interventions::Interventions;
use recadero_core::store::{InterventionStore, QueryStore};

use super::{DELIVERY_TIME, MINUTE, SECOND, Target, assert_complete_and_in_order};
use crate::faults::sized;
use crate::in_process_service::{InProcessService, ReceivedRequest, Reply, advance};

/// How a receiver counts requests.
#[derive(Clone, Copy, Debug)]
enum Limiter {
    FixedWindow,
    TokenBucket,
}

/// A receiver that accepts so many requests in a period.
#[derive(Clone, Copy, Debug)]
struct Limit {
    requests: u32,
    period: Duration,
    limiter: Limiter,
    has_retry_after: bool,
}

impl Limit {
    fn receiver(self) -> impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static {
        // The requests that are left, and the time of the last one.
        let state = Mutex::new((f64::from(self.requests), Duration::ZERO));
        move |request| {
            let (left, last) = &mut *state.lock().unwrap();
            let full = f64::from(self.requests);
            let periods = request.at.div_duration_f64(self.period);
            let last_periods = last.div_duration_f64(self.period);
            *last = request.at;
            let wait_periods = match self.limiter {
                Limiter::FixedWindow => {
                    if periods.floor() > last_periods.floor() {
                        *left = full;
                    }
                    1.0 - periods.fract()
                }
                Limiter::TokenBucket => {
                    *left = full.min(*left + (periods - last_periods) * full);
                    1.0 / full
                }
            };
            if *left >= 1.0 {
                *left -= 1.0;
                Reply::Status(200, DELIVERY_TIME)
            } else if self.has_retry_after {
                let seconds = (self.period.as_secs_f64() * wait_periods).ceil();
                Reply::RetryAfter(Duration::from_secs_f64(seconds), DELIVERY_TIME)
            } else {
                Reply::Status(429, DELIVERY_TIME)
            }
        }
    }
}

/// Waits until no event does. The endpoint must stay enabled, and drop nothing. Returns the most failures in its quota.
async fn drain(service: &InProcessService, target: &Target) -> u32 {
    let mut failures_max = 0;
    loop {
        advance(10 * SECOND).await;
        let (failures, dropped, waiting) = service.consequences(target).await;
        assert_eq!(dropped, 0);
        failures_max = failures_max.max(failures);
        if waiting == 0 {
            return failures_max;
        }
    }
}

/// Sends an import to each kind of receiver with this limit.
async fn assert_pace_is_found(requests: u32, period: Duration) {
    let events = sized(3_300, 20_000);
    for limiter in [Limiter::FixedWindow, Limiter::TokenBucket] {
        for (has_retry_after, lanes) in [(false, 1), (false, 16), (true, 1), (true, 16)] {
            let limit = Limit { requests, period, limiter, has_retry_after };
            let service = InProcessService::new(Policy::default(), limit.receiver());
            let target = service.create_target("a", lanes).await;
            service.publish_events(&target, events).await;
            let failures = drain(&service, &target).await;
            let received = service.requests("a");
            assert_complete_and_in_order(&received, events);
            let allowed = received.last().unwrap().at.div_duration_f64(period) * f64::from(requests);
            let share = events as f64 / allowed;
            println!("{limit:?}, {lanes} lanes: {share:.2} of the limit, at most {failures} failures in the quota");
            assert!(share >= 0.6 && failures <= 1);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_allows_10_per_second_gets_an_import_and_stays_enabled() {
    assert_pace_is_found(10, SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_allows_2_per_second_gets_an_import_and_stays_enabled() {
    assert_pace_is_found(2, SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_allows_100_per_minute_gets_an_import_and_stays_enabled() {
    assert_pace_is_found(100, MINUTE).await;
}

#[tokio::test(start_paused = true)]
async fn repeated_bursts_of_15_do_not_disable_a_receiver_that_allows_10_per_second() {
    const BURSTS: u64 = 80;
    for (pause, lanes) in [(20 * SECOND, 1), (20 * SECOND, 16), (45 * SECOND, 1), (45 * SECOND, 16)] {
        let limit = Limit { requests: 10, period: SECOND, limiter: Limiter::FixedWindow, has_retry_after: false };
        let service = InProcessService::new(Policy::default(), limit.receiver());
        let target = service.create_target("a", lanes).await;
        let mut failures_max = 0;
        for burst in 0..BURSTS {
            for number in 15 * burst..15 * (burst + 1) {
                service.publish(&target.workspace, &format!("e{number}"), number % super::CONTACTS).await;
            }
            advance(pause).await;
            failures_max = failures_max.max(service.consequences(&target).await.0);
        }
        drain(&service, &target).await;
        println!("every {pause:?}, {lanes} lanes: at most {failures_max} failures in the quota");
        assert!(failures_max <= 15, "the owner is not even warned");
        assert_complete_and_in_order(&service.requests("a"), 15 * BURSTS);
    }
}

/// The requests from the tenth to the thirtieth minute to a receiver that takes 100 ms, and answers 429 once in 100 seconds. It also
/// refuses all requests at first, for this long.
async fn requests_with_rare_failures(at_first: Duration) -> usize {
    let next = Mutex::new(100 * SECOND);
    let service = InProcessService::new(Policy::default(), move |request| {
        let mut next = next.lock().unwrap();
        let is_due = request.at >= *next;
        if is_due {
            *next += 100 * SECOND;
        }
        Reply::Status(if is_due || request.at < at_first { 429 } else { 200 }, SECOND / 10)
    });
    let target = service.create_target("a", 1).await;
    service.publish_events(&target, 18_000).await;
    advance(30 * MINUTE).await;
    let endpoint = service.store.endpoint(&target.workspace, &target.endpoint).await.unwrap().unwrap();
    assert!(endpoint.disabled.is_none() && endpoint.backlog_events > 0);
    service.requests("a").iter().filter(|request| request.at >= 10 * MINUTE).count()
}

#[tokio::test(start_paused = true)]
async fn a_receiver_with_one_429_in_100_seconds_is_not_slowed_down() {
    for at_first in [Duration::ZERO, 61 * SECOND] {
        // 12,000 requests fit into that time. Each of twelve 429s pauses them for up to two seconds.
        let requests = requests_with_rare_failures(at_first).await;
        assert!(requests >= 11_400, "{requests} after 429s for {at_first:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn all_lanes_that_were_refused_together_continue_within_seconds() {
    let service = InProcessService::new(Policy::default(), move |request| {
        Reply::Status(if (SECOND..2 * SECOND).contains(&request.at) { 429 } else { 200 }, SECOND / 10)
    });
    let target = service.create_target("a", 8).await;
    service.publish_events(&target, 200).await;
    advance(15 * SECOND).await;
    assert_eq!(service.consequences(&target).await, (0, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn six_limited_receivers_of_one_workspace_each_get_most_of_their_limit() {
    let limit = |requests, period, limiter, has_retry_after| Limit { requests, period, limiter, has_retry_after };
    let limits = [
        limit(10, SECOND, Limiter::FixedWindow, false),
        limit(10, SECOND, Limiter::TokenBucket, true),
        limit(100, MINUTE, Limiter::FixedWindow, false),
        limit(100, MINUTE, Limiter::FixedWindow, true),
        limit(2, SECOND, Limiter::FixedWindow, true),
        limit(2, SECOND, Limiter::TokenBucket, false),
    ];
    let receivers = limits.map(Limit::receiver);
    let service = InProcessService::new(Policy::default(), move |request| {
        receivers[request.path.parse::<usize>().unwrap()](request)
    });
    let workspace = service.create_workspace("w").await;
    let mut targets = Vec::new();
    for (path, lanes) in [1, 16, 1, 16, 64, 1].into_iter().enumerate() {
        let endpoint = service.create_endpoint(&workspace, &path.to_string(), lanes).await;
        targets.push(Target { workspace: workspace.clone(), endpoint });
    }
    let minutes = sized(30, 120);
    service.publish_events(&targets[0], 600 * minutes).await;
    advance(MINUTE * u32::try_from(minutes).unwrap()).await;
    for (target, limit) in targets.iter().zip(limits) {
        let (failures, dropped, waiting) = service.consequences(target).await;
        let allowed = minutes as f64 * MINUTE.div_duration_f64(limit.period) * f64::from(limit.requests);
        let share = (600 * minutes - waiting) as f64 / allowed;
        println!("{limit:?}: {share:.2} of the limit, {failures} failures in the quota");
        assert!(share >= 0.7 && dropped == 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_only_answers_429_is_disabled_even_if_it_has_worked() {
    for works_for in [Duration::ZERO, SECOND] {
        let service = InProcessService::new(Policy::default(), move |request| {
            Reply::Status(if request.at < works_for { 200 } else { 429 }, DELIVERY_TIME)
        });
        let target = service.create_target("a", 1).await;
        service.publish_events(&target, 200).await;
        advance(30 * MINUTE).await;
        let endpoint = service.store.endpoint(&target.workspace, &target.endpoint).await.unwrap().unwrap();
        assert!(endpoint.disabled.is_some(), "{works_for:?}");
    }
}

/// 200 workspaces get so many events each, for one host. Returns how many of them are dropped.
async fn drops_at_a_shared_host(requests_per_second: u32, events: u64, is_marked_busy: bool) -> usize {
    let limiter = Limiter::FixedWindow;
    let limit = Limit { requests: requests_per_second, period: SECOND, limiter, has_retry_after: false };
    let service = InProcessService::new(Policy::default(), limit.receiver());
    if is_marked_busy {
        let mut interventions = Interventions { version: 1, ..Interventions::default() };
        interventions.mark_busy(&HostPattern::parse("127.0.0.1").unwrap(), service.clock.unix_ms());
        assert!(service.store.put_interventions(&interventions).await.unwrap());
    }
    let mut targets = Vec::new();
    for number in 0..200 {
        targets.push(service.create_target(&format!("w{number}"), 1).await);
    }
    // The broker in memory holds 100,000 events.
    for targets in targets.chunks(usize::try_from(50_000 / events).unwrap()) {
        for target in targets {
            service.publish_events(target, events).await;
        }
        advance(SECOND).await;
    }
    loop {
        advance(MINUTE).await;
        let (mut dropped, mut waiting) = (0, 0);
        for target in &targets {
            let consequences = service.consequences(target).await;
            dropped += consequences.1;
            waiting += consequences.2;
        }
        if waiting == 0 {
            println!("{events} events each: {dropped} dropped, after {:?}", service.now());
            return dropped;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn single_events_of_200_workspaces_all_arrive_at_a_host_with_a_limit() {
    for requests_per_second in [20, 50] {
        assert_eq!(drops_at_a_shared_host(requests_per_second, 1, false).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn imports_of_200_workspaces_all_arrive_at_a_host_with_a_limit() {
    assert_eq!(drops_at_a_shared_host(50, sized(100, 1_000), false).await, 0);
}

#[tokio::test(start_paused = true)]
async fn backlogs_of_200_workspaces_all_arrive_at_five_a_second_only_if_their_host_is_marked_busy() {
    assert_eq!(drops_at_a_shared_host(5, 20, true).await, 0);
    assert!(drops_at_a_shared_host(5, 20, false).await > 0, "spread retries would be enough");
}
