//! Recadero processes that are killed, stopped and replaced while the servers keep running.

mod clock;
mod stops;

use std::time::{Duration, Instant, UNIX_EPOCH};

use super::figures::format_duration;
use super::installation::{Installation, create_endpoints, delivered, until_idle};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

/// Eleven endpoints with one lane, and one with eight.
const LANES: [u16; 12] = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 8];

/// The duration of a lease: `RECADERO_TIMEOUT` plus ten seconds.
const LEASE: Duration = Duration::from_secs(11);

/// The time limit for a graceful shutdown on a busy machine. Attempts take 400 ms, and the grace period is 20 seconds.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Long enough to detect a process that does not wait for its attempts.
const RESPONSE_DELAY: Duration = Duration::from_millis(400);

/// Starts Redis, RabbitMQ and a receiver that responds after `delay`.
async fn servers(delay: Duration) -> (Redis, Rabbit, Receiver) {
    let receiver = Receiver::start(move |_| Response::ok().after(delay)).await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    (redis, rabbit, receiver)
}

/// A healthy lane without a rate is due in the future only while it is leased.
async fn leased_lanes(redis: &Redis) -> Vec<String> {
    let future = format!("({}", UNIX_EPOCH.elapsed().unwrap().as_millis());
    let keys: Vec<String> = redis::from_redis_value(redis.cli(&["KEYS", "*:due_healthy"]).await).unwrap();
    let mut lanes = Vec::new();
    for key in &keys {
        let leased = redis.cli(&["ZRANGEBYSCORE", key, &future, "+inf"]).await;
        lanes.extend(redis::from_redis_value::<Vec<String>>(leased).unwrap());
    }
    lanes
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn killing_one_of_two_processes_repeats_at_most_one_event_per_lane() {
    let (redis, rabbit, receiver) = servers(ms(20)).await;
    let installation = Installation::new(&redis.url(), rabbit.url()).with_many_partitions();
    let (mut one, two) = tokio::join!(installation.serve(), installation.serve());
    create_endpoints(&two, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(2_000, 20_000)));
    let shared = async || delivered(&one).await >= 100.0 && delivered(&two).await >= 100.0;
    until("both processes deliver events", TIMEOUT, shared).await;

    one.kill9();
    let killed = Instant::now();

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&two, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", 1.into()), ("all delivered after", format_duration(killed.elapsed()))]);
    assert!(findings.repeats_per_lane_max <= 1 && findings.late == 0, "{findings}");
    assert!(findings.longest_gap < LEASE + Duration::from_secs(9), "lanes continue when their leases end: {findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sigterm_drains_without_any_repeat() {
    let (redis, rabbit, receiver) = servers(RESPONSE_DELAY).await;
    let mut process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(300, 3_000)));
    receiver.wait_for(60, TIMEOUT).await;

    let start = Instant::now();
    assert_eq!(process.term(DRAIN_TIMEOUT).await, 0, "exit status");
    let elapsed = start.elapsed();
    assert_eq!(leased_lanes(&redis).await, Vec::<String>::new(), "the process has given back its leases");

    process.restart().await;
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("drained in", format_duration(elapsed))]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert!(findings.longest_gap < LEASE, "the lanes did not wait for their leases to end: {findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_rolling_restart_under_traffic_loses_and_repeats_nothing() {
    let (redis, rabbit, receiver) = servers(RESPONSE_DELAY).await;
    let installation = Installation::new(&redis.url(), rabbit.url()).with_many_partitions();
    let (mut one, mut two) = tokio::join!(installation.serve(), installation.serve());
    create_endpoints(&two, &receiver, &LANES).await;
    let plan = TrafficPlan { pause: ms(500), ..TrafficPlan::new(LANES.len(), sized(2_000, 20_000)) };
    let traffic = Traffic::start(rabbit.url(), plan);
    receiver.wait_for(60, TIMEOUT).await;

    let mut restarts = 0;
    for _ in 0..sized(2, 10) {
        for process in [&mut one, &mut two] {
            let before = receiver.count();
            assert_eq!(process.term(DRAIN_TIMEOUT).await, 0, "exit status");
            process.restart().await;
            receiver.wait_for(before + 40, TIMEOUT).await;
            restarts += 1;
        }
    }
    let published_during_restarts = !traffic.is_finished();

    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&two, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("restarts", restarts.into())]);
    assert!(published_during_restarts, "publishing ended before the restarts");
    assert_eq!(findings.repeats, 0, "{findings}");
    assert!(findings.longest_gap < LEASE, "the lanes did not wait for their leases to end: {findings}");
}
