//! Processes whose clocks are wrong.

use crate::faults::installation::{Installation, create_endpoints, delivered, until_idle};
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_workers_whose_clocks_are_two_hours_apart_keep_order_retries_and_quota() {
    // Every fifth event fails at its first attempt.
    let fails = |id: &str| id.bytes().map(u32::from).sum::<u32>() % 5 == 0;
    let receiver = Receiver::start(move |request| {
        let first = request.header("x-webhook-attempt") == Some("1");
        // A 500 in several lanes would be an outage, during which a request uses no attempt and is repeated.
        let refusal = if request.path == "/w7" { 422 } else { 500 };
        let status = if first && fails(request.header("webhook-id").unwrap()) { refusal } else { 200 };
        Response::status(status).after(ms(20))
    })
    .await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with_many_partitions()
        .with("RECADERO_RETRY_DELAYS", "50ms,50ms,50ms");
    let (slow, fast) = (
        installation.clone().with("RECADERO_TEST_CLOCK_AHEAD", "-3600"),
        installation.with("RECADERO_TEST_CLOCK_AHEAD", "3600"),
    );
    let (slow, fast) = tokio::join!(slow.serve(), fast.serve());
    create_endpoints(&slow, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_200, 10_000)));
    until("both processes deliver events", TIMEOUT, async || {
        delivered(&slow).await >= 50.0 && delivered(&fast).await >= 50.0
    })
    .await;

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&fast, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    // With one lane, every failure counts. Those of several lanes can overlap.
    let single_lane = LANES.iter().take_while(|lanes| **lanes == 1).count();
    let mut counted = 0;
    for tenant in 0..single_lane {
        let (_, quota) = slow.api("GET", &format!("/v1/workspaces/w{tenant}/quota"), None).await;
        counted += usize::try_from(quota["used"].as_u64().unwrap()).unwrap();
    }
    let failed = ledger.0.iter().filter(|event| fails(&event.id)).count();
    let must_count = ledger.0.iter().filter(|event| fails(&event.id) && event.tenant < single_lane).count();
    // The timestamps of both clocks occur, so both processes delivered events.
    let stamps: Vec<u64> =
        receiver.requests().iter().map(|it| it.header("webhook-timestamp").unwrap().parse().unwrap()).collect();
    let apart = stamps.iter().max().unwrap() - stamps.iter().min().unwrap();
    findings.report(&[
        ("clocks apart", format!("{apart} s").into()),
        ("failures", failed.into()),
        ("counted", counted.into()),
    ]);
    assert!(apart >= 7_200, "the timestamps are only {apart} s apart");
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!((findings.retries, counted), (failed, must_count));
}
