//! Measures how much CPU time and memory Redis needs for an event. This is not a promise, so the test is run manually:
//!
//! ```text
//! cargo test --features testing --test it -- --ignored --nocapture what_an_event_costs_redis
//! ```

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use bytes::Bytes;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{EventType, LaneId, Partition};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::routing::route;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, Appender, Part, ReservedPermits};
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Lease, NextStep, Token};
use recadero_core::store::{AdminStore, AppendStore, LeaseStore, QueryStore};
use recadero_redis::RedisStore;

use super::backends::{PARTITIONS, redis_options};
use super::store_fixture::{contact, ep, ev, partition_of, ws};
use crate::fixtures::{attempt_row, endpoint_config, workspace_on};
use crate::rig::redis::Redis;

const ENDPOINTS: usize = 64;
const EVENTS: usize = 32_000;
const GROUP_APPENDED: usize = 64;
const GROUP_COMMITTED: usize = 8;
const BODY_BYTES: usize = 1_024;
const ROUNDS: usize = 2_000;

/// The CPU time that the server has used, in microseconds, and the bytes of memory that it uses.
async fn usage(server: &Redis) -> (f64, f64) {
    let info = server.query(&["INFO", "everything"]).await.expect("INFO");
    let info: String = redis::from_redis_value(info).expect("a string");
    let value = |name: &str| {
        let line = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        line.and_then(|value| value.parse::<f64>().ok()).expect("INFO has the value")
    };
    let seconds = value("used_cpu_user_main_thread") + value("used_cpu_sys_main_thread");
    (seconds * 1e6, value("used_memory"))
}

fn event(number: usize, routing_version: u64, lanes: &[LaneId]) -> Append {
    let lane = lanes[number % lanes.len()].clone();
    Append {
        workspace: ws("w"),
        id: ev(&format!("0193f5a0-7000-7000-8000-{number:012}")),
        event_type: EventType::trusted("message.sent"),
        contact: contact(number as u64),
        traceparent: None,
        body: body(number),
        routing_version,
        published_ms: None,
        lanes: vec![lane],
        part: Part::WHOLE,
        is_excluded_by_plan: false,
    }
}

/// A different body for each event. Lua identifies strings by a hash of some of their bytes, so similar bodies would
/// distort the result.
fn body(number: usize) -> Bytes {
    let mut state = number as u64;
    let letters = (0..BODY_BYTES).map(|_| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        b'a' + u8::try_from((state >> 33) % 26).expect("a letter")
    });
    letters.collect()
}

fn delivery(lease: &Lease) -> Commit {
    Commit::of(lease, attempt_row(lease, Outcome::Delivered), AfterFailure::Drop)
}

/// Measures the cost without a backlog: each event finds its lane idle, and leaves it idle.
async fn cost_of_idle_lanes(
    server: &Redis,
    store: &RedisStore,
    intake: &dyn Appender,
    routing_version: u64,
    lanes: &[LaneId],
    leases: bool,
) {
    let config = Arc::new(endpoint_config(1, 1));
    let (mut overhead_us, mut append_us, mut claim_us, mut commit_us) = (0.0, 0.0, 0.0, 0.0);
    for round in 1..=ROUNDS {
        let events: Vec<Append> = (0..lanes.len())
            .map(|lane| {
                event(
                    (2 * round + usize::from(leases)) * 1_000_000 + lane * 1_000 + lanes.len(),
                    routing_version,
                    &lanes[lane..=lane],
                )
            })
            .collect();
        let start = usage(server).await.0;
        let before = usage(server).await.0;
        let token = Token(round as u64);
        let permits = if leases { lanes.len() } else { 0 };
        let appended = intake.append_plainly(&events, ReservedPermits { token, count: permits }).await.expect("append");
        assert_eq!((appended.pre_leases.len(), appended.ready.len()), (permits, lanes.len() - permits));
        let append = usage(server).await.0;
        let requests: Vec<_> =
            appended.ready.into_iter().map(|lane| ClaimRequest::new(lane, token, Some(config.clone()))).collect();
        let claims = store.claim_uncached(&requests).await.expect("claim");
        let claimed = usage(server).await.0;
        let claimed_commits = claims.iter().map(|claim| match claim {
            Claim::Leased(lease) => delivery(lease),
            other => panic!("expected a lease: {other:?}"),
        });
        let pre_leases = appended.pre_leases.into_iter();
        let commits: Vec<_> =
            claimed_commits.chain(pre_leases.map(|pre_lease| delivery(&pre_lease.lease(config.clone())))).collect();
        let committed = store.commit(&commits).await.expect("commit");
        assert!(committed.iter().all(|committed| matches!(committed.next_step, NextStep::Idle)));
        let done = usage(server).await.0;
        overhead_us += before - start;
        append_us += append - before;
        claim_us += claimed - append;
        commit_us += done - claimed;
    }
    // Reading the values also takes CPU time.
    let each = |us: f64| (us - overhead_us) / (ROUNDS * lanes.len()) as f64;
    println!(
        "idle lanes, {} at once: append {:.1}{}, claim {:.1}, commit {:.1} us of CPU per event",
        lanes.len(),
        each(append_us),
        if leases { " with pre-leases" } else { "" },
        each(claim_us),
        each(commit_us)
    );
}

#[tokio::test]
#[ignore = "a measurement, not a test"]
async fn what_an_event_costs_redis() {
    let server = Redis::start_with(&[]).await;
    let store = RedisStore::open(redis_options(&server, Policy::default()), Renewal::default(), Telemetry::default())
        .await
        .expect("opens");
    store.put_workspace(&ws("w"), &workspace_on("advanced")).await.expect("put");
    for endpoint in 0..ENDPOINTS {
        store.put_endpoint(&ws("w"), &ep(&format!("ep_{endpoint:016}")), &endpoint_config(1, 1)).await.expect("put");
    }
    let routing = store.routing(&ws("w")).await.expect("routing");
    let lanes: Vec<LaneId> =
        routing.routes.iter().map(|route: &route::Route| route.lane(&ws("w"), contact(0))).collect();
    let partition: Partition = Partition::of(&ws("w"), PARTITIONS);
    assert_eq!(partition, partition_of("w"));

    let intake = store.open_appender().await.expect("appender");
    let before = usage(&server).await;
    let events: Vec<Append> = (0..EVENTS).map(|number| event(number, routing.version, &lanes)).collect();
    for group in events.chunks(GROUP_APPENDED) {
        let appended = intake.append_plainly(group, ReservedPermits::NONE).await.expect("append");
        assert_eq!(appended.outcomes.len(), group.len());
    }
    let appended = usage(&server).await;
    let per_event = |from: f64, to: f64| (to - from) / EVENTS as f64;
    println!("append: {:.1} us of CPU per event in groups of {GROUP_APPENDED}", per_event(before.0, appended.0));
    println!("memory: {:.0} bytes per waiting event of {BODY_BYTES}", per_event(before.1, appended.1));

    let mut leases = Vec::new();
    for (number, lane) in lanes.iter().enumerate() {
        let request = ClaimRequest::new(lane.clone(), Token(number as u64 + 1), None);
        match store.claim_uncached(&[request]).await.expect("claim").pop() {
            Some(Claim::Leased(lease)) => leases.push(*lease),
            other => panic!("expected a lease: {other:?}"),
        }
    }
    let claimed = usage(&server).await;
    let mut delivered = 0;
    while !leases.is_empty() {
        let mut next = Vec::new();
        for group in leases.chunks(GROUP_COMMITTED) {
            let commits: Vec<Commit> = group.iter().map(delivery).collect();
            for committed in store.commit(&commits).await.expect("commit") {
                delivered += 1;
                if let NextStep::Next(lease) = committed.next_step {
                    next.push(*lease);
                }
            }
        }
        leases = next;
    }
    assert_eq!(delivered, EVENTS);
    let committed = usage(&server).await;
    println!("commit: {:.1} us of CPU per event in groups of {GROUP_COMMITTED}", per_event(claimed.0, committed.0));
    for group in [1, 8, 32] {
        for leases in [false, true] {
            cost_of_idle_lanes(&server, &store, &*intake, routing.version, &lanes[..group], leases).await;
        }
    }
    let stats = server.query(&["INFO", "commandstats"]).await.expect("INFO");
    let stats: String = redis::from_redis_value(stats).expect("a string");
    println!("{stats}");
}
