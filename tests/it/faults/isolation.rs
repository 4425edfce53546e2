//! Isolation: failing endpoints do not delay the events of others.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::StreamExt;

use super::figures::{format_duration, report};
use super::installation::{Installation, create_endpoint, create_endpoints, metric, set_plan};
use super::ledger::Ledger;
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};

/// Healthy endpoints.
const LANES: [u16; 8] = [1; 8];

/// The number of hanging endpoints per workspace.
const PER_WORKSPACE: usize = 250;

/// The maximum latency. Normally it is much lower. If hanging attempts kept their permits, it would be 100 seconds.
const ARRIVES_WITHIN: Duration = Duration::from_secs(30);

/// The longest and the median time from the publisher confirm to the request.
fn latency(ledger: &Ledger, receiver: &Receiver) -> (Duration, Duration) {
    let requests = receiver.requests();
    let arrived: HashMap<&str, _> =
        requests.iter().map(|request| (request.header("webhook-id").unwrap(), request.at)).collect();
    let mut latencies: Vec<Duration> =
        ledger.0.iter().map(|entry| arrived[entry.id.as_str()].saturating_duration_since(entry.confirmed_at)).collect();
    latencies.sort();
    (latencies[latencies.len() - 1], latencies[latencies.len() / 2])
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn thousands_of_endpoints_that_begin_to_hang_at_once_do_not_delay_others() {
    // As many endpoints per permit as 10,000 endpoints with the default options.
    let (hanging, permits) = sized((1_000, "64"), (6_000, "400"));
    let receiver = Receiver::ok().await;
    let black_hole = Receiver::start(|_| Response::hang()).await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_RETRY_DELAYS", "30s,60s,90s")
        .with("RECADERO_MAX_INFLIGHT", permits);
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let workspaces = hanging / PER_WORKSPACE;
    for number in 0..workspaces {
        set_plan(&process, &format!("hanging{number}")).await;
    }
    let making = (0..hanging).map(async |number| {
        let url = format!("{}/{number}", black_hole.url());
        create_endpoint(&process, &format!("hanging{}", number % workspaces), &url, 1).await;
    });
    futures_util::stream::iter(making).buffer_unordered(workspaces).collect::<Vec<()>>().await;

    let slow = TrafficPlan { batch: 8, pause: ms(20), ..TrafficPlan::new(LANES.len(), 100_000) };
    let traffic = Traffic::start(rabbit.url(), slow);
    receiver.wait_for(100, TIMEOUT).await;
    let publisher = Publisher::connect(rabbit.url()).await;
    for number in 0..workspaces {
        publisher.event("message.received", &format!("hanging{number}"), "hang", b"{}").await;
    }
    black_hole.wait_for(hanging, TIMEOUT).await;
    let in_slow = metric(&process, "deliveries_inflight", "pool=\"slow\"").await;
    tokio::time::sleep(Duration::from_secs(2)).await;

    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    let findings = ledger.verify(&receiver, &LANES);
    let (longest, median) = latency(&ledger, &receiver);
    findings.report(&[
        ("endpoints that hang", hanging.into()),
        ("in the slow pool", in_slow.into()),
        ("median latency", format_duration(median)),
        ("longest latency", format_duration(longest)),
    ]);
    assert!(longest < ARRIVES_WITHIN, "{longest:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dead_endpoint_with_a_full_backlog_does_not_delay_others() {
    const BACKLOG_MAX: u64 = 200;
    let receiver = Receiver::start(|request| match request.path.as_str() {
        "/w0" => Response::hang(),
        _ => Response::ok(),
    })
    .await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_BACKLOG_MAX_EVENTS", &BACKLOG_MAX.to_string())
        .with("RECADERO_MAX_INFLIGHT", "8");
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let plan = TrafficPlan { tenants: 1, id_prefix: "dead", ..TrafficPlan::new(1, sized(1_000, 20_000)) };
    Traffic::start(rabbit.url(), plan).finish().await;

    let others = TrafficPlan { batch: 8, ..TrafficPlan::new(LANES.len(), sized(800, 8_000)) };
    let mut ledger = Traffic::start(rabbit.url(), others).finish().await;
    ledger.0.retain(|entry| entry.tenant != 0);
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    let (longest, median) = latency(&ledger, &receiver);
    let waiting = super::installation::backlog(&process, 0).await;
    let dropped = metric(&process, "events_dropped_total", "reason=\"backlog_events\"").await;
    report(&[
        ("events of others", ledger.0.len().into()),
        ("median latency", format_duration(median)),
        ("longest latency", format_duration(longest)),
        ("waiting", waiting.into()),
        ("dropped", dropped.into()),
    ]);
    assert!(longest < ARRIVES_WITHIN, "{longest:?}");
    assert!(waiting <= BACKLOG_MAX + BACKLOG_MAX / 100 && dropped > 0.0, "{waiting} {dropped}");
}
