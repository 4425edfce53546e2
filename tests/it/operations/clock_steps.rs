//! The clock of a real Redis steps, while that of the binary does not.

use serde_json::json;

use crate::deliverer_fixture::DelivererFixture;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::{TIMEOUT, until};

async fn start() -> (Redis, DelivererFixture) {
    let redis = Redis::start(Options { adjustable_clock: true, ..Options::default() }).await;
    let fixture = DelivererFixture::start(&redis.url(), &[("RECADERO_RETRY_DELAYS", "4s,4s,4s")]).await;
    (redis, fixture)
}

/// Returns the receivers of two lanes, of which one has just begun to wait for a retry and one for its rate.
async fn waiting_lanes(fixture: &DelivererFixture) -> [Receiver; 2] {
    let failing = Receiver::with_responses(vec![Response::status(500), Response::ok()]).await;
    let paced = Receiver::ok().await;
    let endpoints = [
        fixture.create_endpoint("failing", json!({"url": failing.url()})).await,
        fixture.create_endpoint("paced", json!({"url": paced.url(), "rate": {"events": 1, "per_seconds": 4}})).await,
    ];
    for (workspace, id) in [("failing", "1"), ("paced", "1"), ("paced", "2")] {
        fixture.publish(workspace, id).await;
    }
    for endpoint in &endpoints {
        fixture.until_answer("the first attempt is recorded", endpoint, |it| !it["last_attempt"].is_null()).await;
    }
    [failing, paced]
}

async fn until_logged(fixture: &DelivererFixture, text: &str) {
    until(text, TIMEOUT, async || fixture.process.log().contains(text)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn lanes_continue_after_redis_clock_has_stepped_back_an_hour_during_a_restart() {
    let (redis, mut fixture) = start().await;
    let receivers = waiting_lanes(&fixture).await;
    fixture.process.kill9();
    redis.shift_clock(-3_600);
    fixture.process.restart().await;

    for receiver in &receivers {
        receiver.wait_for(2, TIMEOUT).await;
    }
    until_logged(&fixture, "stored waits shortened").await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_jump_of_redis_clock_by_four_days_drops_nothing_and_its_correction_stalls_no_lane() {
    let (redis, fixture) = start().await;
    let receiver = Receiver::ok().await;
    let disabled = fixture.create_endpoint("disabled", json!({"url": receiver.url()})).await;
    fixture.post(&format!("{disabled}/disable"), json!({})).await;
    fixture.publish("disabled", "1").await;
    fixture.until_metric("backlog_events", "status=\"disabled\"", |count| count == 1.0).await;

    redis.shift_clock(4 * 86_400);
    fixture.until_metric("store_clock_steps_total", "direction=\"ahead\"", |partitions| partitions == 16.0).await;
    until_logged(&fixture, "expiry is suspended").await;
    let receivers = waiting_lanes(&fixture).await;
    redis.shift_clock(0);

    for receiver in &receivers {
        receiver.wait_for(2, TIMEOUT).await;
    }
    until_logged(&fixture, "clock has stepped back").await;
    assert_eq!(fixture.process.api("GET", &disabled, None).await.1["backlog"]["events"], 1);
}
