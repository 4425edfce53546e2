//! What it costs when a customer reaches a bound on memory. With `RECADERO_FAULTS=full`, the figures are benchmarks.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use recadero_core::ids::ContactHash;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::store::append::Append;
use recadero_redis::RedisStore;
use serde_json::{Value, json};

use super::behind::{Servers, create, evicted, received, until_routed};
use super::long_outage::peak_mib;
use super::{MIB, call, publish};
use crate::faults::failover::{start_replica, until_in_sync};
use crate::faults::figures::{format_duration, report};
use crate::faults::installation::{backlog, key, metric, until_idle};
use crate::faults::upstream::incompressible;
use crate::faults::{TIMEOUT, ms, sized};
use crate::operations::formats::store_options;
use crate::rig::recadero::{PARTITIONS, Process};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::until;
use crate::store::store_fixture::{StoreFixture, contact, ev};

async fn create_disabled(process: &Process, receiver: &Receiver, lanes: u16) -> String {
    let path = create(process, 0, receiver, json!({"lanes": lanes})).await;
    call(process, "POST", &format!("{path}/disable")).await;
    path
}

pub(crate) async fn figure(redis: &Redis, name: &str) -> f64 {
    let info = redis.info("default").await;
    info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.trim().parse().ok()).unwrap()
}

/// Publishes events of many contacts for `w0`.
async fn publish_spread(servers: &Servers, numbers: Range<usize>) {
    let events: Vec<_> = numbers.map(|it| (it.to_string(), json!({"contact": {"id": it}}).to_string())).collect();
    servers.publisher.events(events.iter().map(|(id, body)| ("message.sent", "w0", &**id, body.as_bytes()))).await;
}

/// The commands and the seconds of CPU that Redis uses while `w0` gets single events with this pause.
async fn cost_of(servers: &Servers, numbers: Range<usize>, pause: Duration) -> [f64; 2] {
    let redis = &servers.redis;
    let used = async || {
        let seconds = figure(redis, "used_cpu_user").await + figure(redis, "used_cpu_sys").await;
        [figure(redis, "total_commands_processed").await, seconds]
    };
    let before = used().await;
    for number in numbers {
        tokio::join!(publish_spread(servers, number..number + 1), tokio::time::sleep(pause));
    }
    let after = used().await;
    [after[0] - before[0], after[1] - before[1]]
}

fn median_and_range(rounds: impl Iterator<Item = f64>) -> Value {
    let mut rounds = Vec::from_iter(rounds);
    rounds.sort_by(f64::total_cmp);
    format!("{:.2} ({:.2} to {:.2})", rounds[rounds.len() / 2], rounds[0], rounds[rounds.len() - 1]).into()
}

/// Each round has the cost before a bound is reached, and the cost at the bound.
fn report_costs(rounds: &[([f64; 2], [f64; 2])]) {
    let ratio = |kind: usize| median_and_range(rounds.iter().map(|(before, after)| after[kind] / before[kind]));
    report(&[("rounds", rounds.len().into()), ("ratio of commands", ratio(0)), ("ratio of Redis's time", ratio(1))]);
}

/// An installation in which `w0` is disabled and may borrow, `w1` has delivered 350 events, and the others are idle. Also returns
/// the path of the endpoint of `w1`.
async fn lending_installation() -> (Servers, Process, String) {
    let (servers, receiver) = (Servers::start(32 * MIB).await, Receiver::ok().await);
    let installation = servers
        .installation()
        .with("RECADERO_PARTITIONS", sized("8", "64"))
        .with("RECADERO_BACKLOG_BORROW", "true")
        .with("RECADERO_BACKLOG_MAX_BYTES", "2MiB");
    let process = installation.serve().await;
    create_disabled(&process, &receiver, 1).await;
    let neighbour = create(&process, 1, &receiver, json!({})).await;
    for tenant in 2..sized(100, 1_000) {
        create(&process, tenant, &receiver, json!({})).await;
    }
    publish(&servers.publisher, 1..2, 0..350, 500).await;
    // The receiver ends with this function, so its last response must have arrived.
    until_routed(&process, 350).await;
    until_idle(&process, 2).await;
    (servers, process, neighbour)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_at_the_ceiling_costs_little_and_its_neighbour_keeps_its_history() {
    let (without_loan, _its_process, _) = lending_installation().await;
    let (servers, process, neighbour) = lending_installation().await;
    let mut published = 0;
    while evicted(&process).await == 0.0 {
        servers.publish(0, published..published + 25).await;
        published += 25;
        until_routed(&process, 350 + published).await;
    }
    until("the loan has paid", TIMEOUT, async || servers.percent_used().await <= 80).await;
    let mut costs = async |events: usize| {
        let singles = published..published + events;
        published = singles.end;
        tokio::join!(cost_of(&without_loan, singles.clone(), ms(200)), cost_of(&servers, singles, ms(200)))
    };
    // Most commands come from the sweep, in a burst every two seconds. It may be resting, so the first events do not count.
    costs(25).await;
    let mut rounds = Vec::new();
    for _ in 0..sized(1, 5) {
        rounds.push(costs(60).await);
    }
    report_costs(&rounds);
    let log = call(&process, "GET", &format!("{neighbour}/attempts?limit=500")).await;
    assert_eq!(log["data"].as_array().unwrap().len(), 350);
    assert!(log["reach"]["cut_at"].is_null(), "payloads were cut");
    assert!(rounds.iter().all(|(without, with)| with[0] < 2.0 * without[0]), "{rounds:?}");
    assert!(servers.percent_used().await >= 75);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn damaged_lists_of_borrowers_are_reported_and_memory_is_still_freed() {
    let (servers, receiver) = (Servers::start(16 * MIB).await, Receiver::ok().await);
    let installation = servers.installation().with("RECADERO_PARTITIONS", &PARTITIONS);
    let process = installation.with("RECADERO_BACKLOG_BORROW", "true").serve().await;
    let mut lists = (0..).map(|tenant| key(tenant, "borrowers"));
    let first = lists.next().unwrap();
    servers.redis.cli(&["SET", &first, "text"]).await;
    servers.redis.cli(&["HSET", &lists.find(|other| *other != first).unwrap(), "no endpoint", "?"]).await;
    create_disabled(&process, &receiver, 1).await;
    let neighbour = create(&process, 1, &receiver, json!({})).await;
    servers.publish(1, 0..50).await;
    receiver.wait_for(50, TIMEOUT).await;
    servers.publish(0, 0..900).await;
    until_routed(&process, 950).await;
    until("events are evicted", TIMEOUT, async || evicted(&process).await > 0.0).await;
    assert!(!call(&process, "GET", &format!("{neighbour}/attempts")).await["reach"]["cut_at"].is_null());
    assert!(metric(&process, "store_passed_over_total", "").await > 0.0);
    report(&[("evicted", evicted(&process).await.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn beside_a_loan_history_keeps_about_a_tenth_of_the_memory_and_the_largest_goes_first() {
    let (servers, receiver) = (Servers::start(32 * MIB).await, Receiver::ok().await);
    let installation = servers.installation().with("RECADERO_BACKLOG_BORROW", "true");
    let process = installation.with("RECADERO_BACKLOG_MAX_BYTES", "2MiB").serve().await;
    create_disabled(&process, &receiver, 1).await;
    let small = create(&process, 1, &receiver, json!({})).await;
    publish(&servers.publisher, 1..2, 0..50, 500).await;
    for tenant in 2..12 {
        create(&process, tenant, &receiver, json!({})).await;
        servers.publish(tenant, 0..50).await;
    }
    receiver.wait_for(550, TIMEOUT).await;
    servers.publish(0, 0..2_000).await;
    until_routed(&process, 2_550).await;
    let share = async || metric(&process, "store_memory_bytes", "kind=\"history\"").await / (32 * MIB) as f64;
    until("history is cut", TIMEOUT, async || evicted(&process).await > 0.0 && share().await <= 0.11).await;
    assert!(share().await > 0.05, "{}", share().await);
    assert!(call(&process, "GET", &format!("{small}/attempts")).await["reach"]["cut_at"].is_null());
    report(&[("share of history", share().await.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_buffer_of_a_hanging_replica_costs_no_event() {
    let (servers, receiver) = (Servers::start(32 * MIB).await, Receiver::ok().await);
    let mut replica = start_replica(servers.redis.port()).await;
    until_in_sync(&servers.redis).await;
    let process = servers.installation().serve().await;
    create_disabled(&process, &receiver, 1).await;
    servers.publish(0, 0..600).await;
    until_routed(&process, 600).await;
    replica.pause();
    while figure(&servers.redis, "used_memory").await < (30 * MIB) as f64 {
        servers.redis.cli(&["SET", "other", &"x".repeat(100_000)]).await;
    }
    // The gauge follows every eighth look at the memory, and an eviction needs two.
    let mut readings = Vec::new();
    until("the deliverer has looked often", TIMEOUT, async || {
        readings
            .push(metric(&process, "store_operation_duration_seconds_count", "operation=\"partition_stats\"").await);
        readings.dedup();
        readings.len() > 3
    })
    .await;
    assert_eq!(backlog(&process, 0).await, 600);
    report(&[("events", 600.into()), ("lost", 0.into())]);
}

/// The events per second that `w1` gets.
async fn small_rate(servers: &Servers, receiver: &Receiver, published: &mut usize) -> f64 {
    // The slow receivers answer only after two such measurements, which must end within their timeout.
    let events = sized(500, 1_500);
    let started = Instant::now();
    publish(&servers.publisher, 1..2, *published..*published + events, 500).await;
    *published += events;
    until_received(receiver, events).await;
    events as f64 / started.elapsed().as_secs_f64()
}

/// A body of 250 kB for each lane of an endpoint.
fn large_body_for_each_of(lanes: u64) -> Vec<String> {
    let filler = incompressible(250_000);
    let contact_of = |lane| (0..1_000).find(|id: &u64| ContactHash::of(&id.to_string()).0 % lanes == lane).unwrap();
    (0..lanes).map(|lane| json!({"contact": {"id": contact_of(lane)}, "filler": filler}).to_string()).collect()
}

/// Waits for exactly this many requests, and forgets them.
async fn until_received(receiver: &Receiver, events: usize) {
    let mut arrived = 0;
    until("all events arrive", 2 * TIMEOUT, async || {
        arrived += receiver.take_requests().len();
        arrived >= events
    })
    .await;
    assert_eq!(arrived, events);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_events_wait_for_memory_without_a_retry_and_neighbours_do_not() {
    let (servers, fast) = (Servers::start(0).await, Receiver::ok().await);
    let gate = tokio::sync::watch::Sender::new(0);
    let script_gate = gate.clone();
    let slow = Receiver::start(move |request| Response::ok().gated(&script_gate, request)).await;
    let installation = servers.installation().with("RECADERO_TIMEOUT", "60s");
    let process = installation.with("RECADERO_MAX_ENDPOINTS", "50").serve().await;
    create(&process, 1, &fast, json!({})).await;
    let tenants = 2..sized(5, 12);
    let lanes = 500 * tenants.len();
    for number in 0..lanes / 10 {
        create(&process, 2 + number / 50, &slow, json!({"lanes": 10})).await;
    }
    let bodies = large_body_for_each_of(10);

    let mut published = 0;
    let mut in_flight = 0;
    let mut rounds = Vec::new();
    for _ in 0..sized(1, 3) {
        let alone = small_rate(&servers, &fast, &mut published).await;
        gate.send_replace(0);
        for body in &bodies {
            for tenant in tenants.clone() {
                servers
                    .publisher
                    .event("message.sent", &format!("w{tenant}"), &published.to_string(), body.as_bytes())
                    .await;
                published += 1;
            }
        }
        slow.wait_for(750, TIMEOUT).await;
        let during = small_rate(&servers, &fast, &mut published).await;
        let beside = small_rate(&servers, &fast, &mut published).await;
        rounds.push((during / alone, beside / alone));
        publish(&servers.publisher, 1..2, published..published + 1, 250_000).await;
        published += 1;
        until_received(&fast, 1).await;
        in_flight = slow.count().max(in_flight);
        gate.send_replace(usize::MAX);
        until_received(&slow, lanes).await;
    }
    report(&[
        ("lanes", lanes.into()),
        ("rounds", rounds.len().into()),
        ("in flight", in_flight.into()),
        ("MiB of serve at most", peak_mib(&process).into()),
        ("neighbour's rate while they start", median_and_range(rounds.iter().map(|(during, _)| *during))),
        ("neighbour's rate afterwards", median_and_range(rounds.iter().map(|(_, beside)| *beside))),
    ]);
    assert!(in_flight <= 1_100 && peak_mib(&process) < 700);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn single_events_for_a_full_backlog_cost_little_more_than_below_its_limit() {
    let (servers, receiver) = (Servers::start(0).await, Receiver::ok().await);
    let installation = servers.installation().with("RECADERO_BACKLOG_MAX_EVENTS", "10000");
    let process = installation.with("RECADERO_DROPPED_MAX_EVENTS", "100").serve().await;
    create_disabled(&process, &receiver, 64).await;
    publish_spread(&servers, 0..9_500).await;
    until_routed(&process, 9_500).await;
    let below = cost_of(&servers, 9_500..10_000, ms(10)).await;
    let full = cost_of(&servers, 10_000..10_500, ms(10)).await;
    report_costs(&[(below, full)]);
    assert!(full[1] <= 2.0 * below[1]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_handover_near_the_end_of_a_long_backlog_continues_until_it_is_done() {
    let (servers, receiver) = (Servers::start(0).await, Receiver::ok().await);
    let installation = servers.installation().with("RECADERO_PARTITIONS", &PARTITIONS);
    let installation = installation.with("RECADERO_BACKLOG_MAX_EVENTS", "1000000");
    let process = installation.with("RECADERO_BACKLOG_MAX_BYTES", "1GiB").serve().await;
    let path = create_disabled(&process, &receiver, 1).await;
    let events = 900_000;
    append_directly(&servers.redis, events).await;
    let after = json!({"after": (events - 3).to_string()});
    let started = Instant::now();
    // How many requests it takes depends on the machine.
    let mut requests = 0;
    loop {
        let (status, body) = process.api("POST", &format!("{path}/enable"), Some(&after)).await;
        requests += 1;
        if status == 200 {
            assert!(requests > 1 || body["removed"] == events - 2, "{body}");
            break;
        }
        assert!(status == 503 && body["code"] == "timed_out" && requests < 20, "request {requests}: {body}");
    }
    report(&[("events", events.into()), ("requests", requests.into()), ("time", format_duration(started.elapsed()))]);
    assert_eq!(received(&receiver, 0, events - 1).await, [events - 2, events - 1]);
}

/// Stores events for `w0`. Through RabbitMQ, so many would take minutes.
async fn append_directly(redis: &Redis, events: usize) {
    let mut options = store_options(redis);
    options.policy.limits.backlog_events = 1_000_000;
    options.policy.limits.backlog_bytes = 1 << 30;
    let policy = options.policy.clone();
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.unwrap();
    let fixture = StoreFixture::with_store(Arc::new(store), policy).await;
    let mut event = fixture.event("w0", "0", contact(1)).await;
    event.body = json!({"filler": incompressible(200)}).to_string().into();
    for first in (0..events).step_by(1_000) {
        let numbered = |number: usize| Append { id: ev(&number.to_string()), ..event.clone() };
        fixture.append(&Vec::from_iter((first..first + 1_000).map(numbered))).await;
    }
}
