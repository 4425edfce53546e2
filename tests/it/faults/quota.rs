//! The same event, or the failure that exceeds the quota, in several places at once.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use serde_json::json;

use super::TIMEOUT;
use super::figures::report;
use super::installation::{
    Installation, OutcomeQueue, create_endpoint, create_endpoints, metric, set_plan, until_idle,
};
use super::upstream::{Traffic, TrafficPlan};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_id_published_three_times_at_once_is_delivered_once() {
    let receiver = Receiver::ok().await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &[1]).await;
    let url = rabbit.url();
    let (one, two, three) = tokio::join!(Publisher::connect(url), Publisher::connect(url), Publisher::connect(url));
    const EVENTS: usize = 100;
    for number in 0..EVENTS {
        let id = format!("e{number}");
        let publish = |publisher| Publisher::event(publisher, "message.received", "w0", &id, b"{}");
        tokio::join!(publish(&one), publish(&two), publish(&three));
    }
    let known = async || metric(&process, "events_duplicate_total", "").await == 2.0 * EVENTS as f64;
    until("two of three messages are recognised as duplicates", TIMEOUT, known).await;
    until_idle(&process, 1).await;
    let ids: Vec<String> =
        receiver.requests().iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect();
    assert_eq!(ids, (0..EVENTS).map(|number| format!("e{number}")).collect::<Vec<_>>());
    report(&[("ids", EVENTS.into()), ("publishes", (3 * EVENTS).into()), ("deliveries", ids.len().into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_31st_failure_arriving_on_two_processes_at_once_disables_and_notifies_once() {
    // The responses to all requests are sent at the same time, two seconds after the first request.
    let release = OnceLock::new();
    let receiver = Receiver::start(move |_| {
        let release = release.get_or_init(|| Instant::now() + Duration::from_secs(2));
        Response::status(500).after(release.saturating_duration_since(Instant::now()))
    })
    .await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    // There are so few permits that neither process can attempt the event at all endpoints.
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with_many_partitions()
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_RETRY_DELAYS", "30s,60s,90s")
        .with("RECADERO_QUOTA_LIMIT", "30")
        .with("RECADERO_MAX_INFLIGHT", "24")
        .with("RECADERO_MAX_SLOW", "1");
    let (one, two) = tokio::join!(installation.serve(), installation.serve());
    set_plan(&one, "w0").await;
    for number in 0..31 {
        create_endpoint(&one, "w0", &format!("{}/{number}", receiver.url()), 1).await;
    }
    let notices = OutcomeQueue::bind(&rabbit, "endpoint.disabled").await;

    Traffic::start(rabbit.url(), TrafficPlan::new(1, 1)).finish().await;
    let failed = async |process| metric(process, "delivery_attempts_total", "outcome=\"failed\"").await;
    until("there are 31 failures", TIMEOUT, async || failed(&one).await + failed(&two).await >= 31.0).await;
    // Enough time for two rounds of the notifier, and for the attempts in progress.
    tokio::time::sleep(Duration::from_secs(3)).await;

    let (by_one, by_two) = (failed(&one).await, failed(&two).await);
    let disabled = async |process| metric(process, "endpoints_disabled_total", "reason=\"quota\"").await;
    let notices = notices.all().await;
    report(&[("failures", format!("{by_one} and {by_two}").into()), ("notices", notices.len().into())]);
    assert!(by_one > 0.0 && by_two > 0.0, "{by_one} {by_two}");
    assert_eq!(disabled(&one).await + disabled(&two).await, 1.0, "one endpoint is disabled once");
    assert_eq!(notices.len(), 1, "there is one notice: {notices:?}");
    let (_, endpoints) = one.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let endpoints = endpoints["data"].as_array().unwrap();
    let disabled: Vec<_> = endpoints.iter().filter(|endpoint| endpoint["status"] == "disabled").collect();
    assert_eq!((disabled.len(), &disabled[0]["disabled"]["reason"]), (1, &json!("quota")), "{disabled:?}");
    let (_, quota) = one.api("GET", "/v1/workspaces/w0/quota", None).await;
    assert_eq!(quota["used"], 30, "the failure of the endpoint has left the window: {quota}");
    let attempts = receiver.count();
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(receiver.count(), attempts, "no attempt starts after the endpoint was disabled");
}
