//! Processes that are stopped for longer than their leases and connections last, and then continue.

use std::time::{Duration, Instant};

use crate::faults::figures::format_duration;
use crate::faults::installation::{Installation, create_endpoints, metric, until_idle};
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 6] = [1, 1, 1, 1, 1, 4];

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_deliverer_stopped_in_mid_post_past_its_lease_repeats_one_event_per_lane_at_most() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(100))).await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url()).with_many_partitions();
    let router = installation.clone().with("RECADERO_ROLES", "router,api").serve().await;
    create_endpoints(&router, &receiver, &LANES).await;
    let deliverers = installation.with("RECADERO_ROLES", "deliverer");
    let mut one = deliverers.serve().await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(400, 2_000)));
    receiver.wait_for(30, TIMEOUT).await;

    // Almost all of the time, each lane has an attempt in progress.
    one.pause();
    let stopped = Instant::now();
    let two = deliverers.serve().await;
    let taken_over = async || metric(&two, "delivery_attempts_total", "outcome=\"delivered\"").await >= 30.0;
    until("the other deliverer has taken over the lanes", TIMEOUT, taken_over).await;
    let elapsed = stopped.elapsed();
    one.resume();

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&router, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("stops", 1.into()), ("taken over after", format_duration(elapsed))]);
    assert!(findings.repeats >= 1, "no attempt was in progress when the process was stopped: {findings}");
    assert!(findings.repeats_per_lane_max <= 1, "{findings}");
    assert!(elapsed > Duration::from_secs(8), "the lanes were taken over before their leases ended: {elapsed:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_router_stopped_until_another_took_its_queue_disturbs_nothing_when_it_resumes() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(5))).await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let amqp = format!("{}?heartbeat=2", rabbit.url());
    let installation = Installation::new(&redis.url(), &amqp);
    let deliverer = installation.clone().with("RECADERO_ROLES", "deliverer,api").serve().await;
    create_endpoints(&deliverer, &receiver, &LANES).await;
    let routers = installation.with("RECADERO_ROLES", "router");
    // The first consumer is the active one.
    let mut one = routers.serve().await;
    let two = routers.serve().await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    receiver.wait_for(200, TIMEOUT).await;
    assert_eq!(metric(&two, "events_received_total", "").await, 0.0, "only one router is active");

    let mut stops = 0;
    for _ in 0..sized(1, 5) {
        let before = metric(&two, "events_received_total", "").await;
        one.pause();
        stops += 1;
        let takes_over = async || metric(&two, "events_received_total", "").await > before + 100.0;
        until("the other router has taken over the queue", TIMEOUT, takes_over).await;
        one.resume();
        receiver.wait_for(receiver.count() + 100, TIMEOUT).await;
    }

    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&deliverer, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("stops", stops.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
}
