//! What it costs when a customer reaches a bound on memory. With `RECADERO_FAULTS=full`, the figures are benchmarks.

use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::json;

use super::behind::{Servers, create, evicted, received, until_routed};
use super::failover::{start_replica, until_in_sync};
use super::figures::report;
use super::installation::{backlog, metric};
use super::long_outage::peak_mib;
use super::memory::{MIB, call, publish};
use super::{TIMEOUT, ms, sized};
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::until;

async fn create_disabled(process: &Process, receiver: &Receiver, lanes: u16) -> String {
    let path = create(process, 0, receiver, json!({"lanes": lanes})).await;
    call(process, "POST", &format!("{path}/disable")).await;
    path
}

async fn figure(redis: &Redis, name: &str) -> f64 {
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

fn report_costs(before: [f64; 2], after: [f64; 2]) {
    report(&[
        ("ratio of commands", (after[0] / before[0]).into()),
        ("ratio of Redis's time", (after[1] / before[1]).into()),
    ]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_at_the_ceiling_costs_little_and_its_neighbour_keeps_its_history() {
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
    receiver.wait_for(350, TIMEOUT).await;
    let singles = sized(25, 100);
    let without = cost_of(&servers, 0..singles, ms(200)).await;

    let mut published = singles;
    while evicted(&process).await == 0.0 {
        servers.publish(0, published..published + 25).await;
        published += 25;
        until_routed(&process, 350 + published).await;
    }
    until("the loan has paid", TIMEOUT, async || servers.percent_used().await <= 80).await;
    let with = cost_of(&servers, published..published + singles, ms(200)).await;
    report_costs(without, with);
    let log = call(&process, "GET", &format!("{neighbour}/attempts?limit=500")).await;
    assert_eq!(log["data"].as_array().unwrap().len(), 350);
    assert!(log["reach"]["cut_at"].is_null(), "payloads were cut");
    assert!(with[0] < 2.0 * without[0] && servers.percent_used().await >= 75);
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
async fn small_rate(servers: &Servers, receiver: &Receiver) -> f64 {
    let first = receiver.count();
    let events = sized(500, 5_000);
    let started = Instant::now();
    publish(&servers.publisher, 1..2, first..first + events, 500).await;
    receiver.wait_for(first + events, TIMEOUT).await;
    events as f64 / started.elapsed().as_secs_f64()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_events_wait_for_memory_without_a_retry_and_neighbours_do_not() {
    let (servers, fast) = (Servers::start(0).await, Receiver::ok().await);
    let gate = tokio::sync::watch::Sender::new(0);
    let script_gate = gate.clone();
    let slow = Receiver::start(move |request| Response::ok().gated(&script_gate, request)).await;
    let installation = servers.installation().with("RECADERO_TIMEOUT", "60s");
    let process = installation.with("RECADERO_MAX_ENDPOINTS", "1000").serve().await;
    create(&process, 1, &fast, json!({})).await;
    let tenants = 2..sized(5, 12);
    let lanes = 500 * tenants.len();
    for number in 0..lanes {
        create(&process, 2 + number / 500, &slow, json!({})).await;
    }
    let alone = small_rate(&servers, &fast).await;

    publish(&servers.publisher, tenants.clone(), 0..tenants.len(), 250_000).await;
    slow.wait_for(750, TIMEOUT).await;
    let during = small_rate(&servers, &fast).await;
    let beside = small_rate(&servers, &fast).await;
    let delivered = fast.count();
    publish(&servers.publisher, 1..2, delivered..delivered + 1, 250_000).await;
    fast.wait_for(delivered + 1, TIMEOUT).await;
    let in_flight = slow.count();

    gate.send_replace(usize::MAX);
    let mut arrived = 0;
    until("all events arrive", 2 * TIMEOUT, async || {
        arrived += slow.take_requests().len();
        arrived >= lanes
    })
    .await;
    report(&[
        ("lanes", lanes.into()),
        ("in flight", in_flight.into()),
        ("MiB of serve at most", peak_mib(&process).into()),
        ("neighbour's rate while they start", (during / alone).into()),
        ("neighbour's rate afterwards", (beside / alone).into()),
    ]);
    assert!(in_flight <= 1_100 && peak_mib(&process) < 700);
    assert_eq!(arrived, lanes);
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
    report_costs(below, full);
    assert!(full[1] <= 2.0 * below[1]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_handover_near_the_end_of_a_long_backlog_succeeds_when_it_is_repeated() {
    let (servers, receiver) = (Servers::start(0).await, Receiver::ok().await);
    let installation = servers.installation().with("RECADERO_BACKLOG_MAX_EVENTS", "1000000");
    let process = installation.with("RECADERO_AMQP_PREFETCH", "1000").serve().await;
    let path = create_disabled(&process, &receiver, 1).await;
    let events = sized(10_000, 900_000);
    for first in (0..events).step_by(5_000) {
        publish_spread(&servers, first..first + 5_000).await;
        until_routed(&process, first + 5_000).await;
    }
    let after = json!({"after": (events - 3).to_string()});
    let mut requests = 1;
    while process.api("POST", &format!("{path}/enable"), Some(&after)).await.0 == 503 {
        requests += 1;
        assert!(requests < 30, "the requests make no progress");
    }
    assert_eq!(received(&receiver, 0, events - 1).await, [events - 2, events - 1]);
    report(&[("events", events.into()), ("requests", requests.into())]);
}
