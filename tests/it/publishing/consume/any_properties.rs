//! Whatever RabbitMQ confirms is delivered or rejected, and the next event arrives.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use lapin::types::AMQPValue;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use super::rejected_queue::{delivered_ids, listed, until_listed};
use crate::publishing::rejects::Rejected;
use crate::rig::amqp_bytes::{CORRELATION_ID, MESSAGE_ID, PRIORITY, RawMessage, nested, sized};
use crate::rig::publish::EXCHANGE;
use crate::rig::raw_publisher::RawPublisher;
use crate::rig::recadero::run;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const BINARY: &[u8] = b"\x01\x9f\xc3\x28\xff\xfe\x00\x80\x81\x82\x83\x84\x85\x86\x87\x88";

pub async fn start(variables: &[(&str, &str)]) -> (Service, Receiver, RawPublisher) {
    let (service, receiver) = (Service::start(variables).await, Receiver::ok().await);
    service.connect("acme", &receiver.url()).await;
    let publisher = RawPublisher::new(service.rabbit.url());
    (service, receiver, publisher)
}

fn assert_stayed_connected(service: &Service) {
    let log = service.process.log();
    assert!(!log.contains("RabbitMQ unavailable"), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_is_delivered_if_only_unused_properties_are_odd() {
    let (service, receiver, mut publisher) = start(&[]).await;
    for message in [
        RawMessage::event("0").with_text(CORRELATION_ID, BINARY),
        RawMessage::event("1").with_header(b"a\xf1o", b"V"),
        RawMessage::event("2").with_header(b"table", &sized(b'F', b"\x01\xffV")),
        RawMessage::event("3").with_header(b"deep", &nested(128, true)),
        RawMessage::event("4").with_header(b"wide", &sized(b'A', &[b'V'; 100_000])),
        RawMessage::event("5").with_header(b"recadero-unreadable", &sized(b'S', b"forged")),
        RawMessage::event("6").with_header(b"recadero-body-bytes", b"B\x07"),
    ] {
        publisher.publish(&message).await;
    }
    assert_eq!(delivered_ids(&receiver, 7).await, ["0", "1", "2", "3", "4", "5", "6"]);
    assert_stayed_connected(&service);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_message_whose_used_properties_are_odd_is_rejected_with_the_cause() {
    let (service, receiver, mut publisher) = start(&[]).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;
    let deep = RawMessage::event("1").with_header(b"deep", &nested(20_000, false));
    let odd_key = RawMessage { routing_key: b"message.sent\xff".to_vec(), ..RawMessage::event("2") };
    let odd_id = RawMessage::event("3").with_text(MESSAGE_ID, &[0xff; 255]);
    let invalid = RawMessage::event("4").with_header(b"deep", &nested(128, true)).with_body("{");
    let not_json = |id, levels| RawMessage::event(id).with_header(b"deep", &nested(levels, true)).with_body("{");
    for (message, expected_reason, (note, names)) in [
        (not_json("5", 64), "not_json", ("recadero-omitted", "deep")),
        (not_json("6", 63).with_text(CORRELATION_ID, b"a\0b"), "not_json", ("recadero-repaired", "correlation_id")),
        (deep, "invalid_properties", ("recadero-omitted", "deep")),
        (odd_key, "unknown_event_type", ("recadero-repaired", "routing key")),
        (odd_id, "invalid_event_id", ("recadero-repaired", "message_id")),
        (invalid.with_text(CORRELATION_ID, BINARY), "not_json", ("recadero-repaired", "correlation_id")),
    ] {
        publisher.publish(&message).await;
        let (reason, detail, (_, properties, body)) = rejected.next().await;
        assert_eq!((reason.as_str(), body), (expected_reason, message.body), "{detail}");
        let headers = properties.headers().clone().unwrap();
        assert_eq!(headers.inner()[note], AMQPValue::LongString(names.into()));
        assert!(headers.contains_key("workspace_id") && properties.message_id().is_some());
    }
    publisher.publish(&RawMessage::event("good")).await;
    assert_eq!(delivered_ids(&receiver, 1).await, ["good"]);
    assert_stayed_connected(&service);
}

/// RabbitMQ adds a header to a message that it delivers again.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn properties_that_fill_a_frame_can_be_redelivered() {
    let (mut service, receiver, mut publisher) = start(&[]).await;
    service.process.pause();
    publisher.publish(&RawMessage::event("full").filled_by(b"padding")).await;
    publisher.publish(&RawMessage::event("invalid").with_body("{").filled_by(b"recadero-padding")).await;
    publisher.publish(&RawMessage::event("good")).await;
    service.process.restart().await;
    assert_eq!(delivered_ids(&receiver, 2).await, ["full", "good"]);
    let rows = until_listed(&service, 1).await;
    assert_eq!((&rows[0]["reason"], &rows[0]["workspace"]), (&json!("not_json"), &json!("acme")));
    assert_stayed_connected(&service);
}

/// RabbitMQ puts a message there as it was published if it expires, or if it cannot be rejected in another way.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn odd_messages_among_the_rejected_ones_can_be_listed_and_replayed() {
    let (service, receiver, mut publisher) = start(&[]).await;
    for message in [
        RawMessage::event("0").with_text(CORRELATION_ID, BINARY),
        RawMessage::event("1").with_header(b"deep", &nested(3_000, false)),
        RawMessage::event("2").filled_by(b"padding"),
        RawMessage::event("3").with_header(b"recadero-expiration", &sized(b'S', b"soon")),
        RawMessage { routing_key: BINARY.to_vec(), ..RawMessage::event("4") },
    ] {
        assert!(publisher.try_publish("recadero.rejected", &message).await);
    }
    let rows = until_listed(&service, 5).await;
    assert_eq!(listed(&service).await, rows);
    let redis_url = service.redis.url();
    let servers = [("RECADERO_AMQP_URL", service.rabbit.url()), ("RECADERO_REDIS_URL", &redis_url)];
    let (status, output) = run(&["rejected", "list"], &servers).await;
    assert_eq!((status, output.lines().count()), (0, 5), "{output}");
    // RabbitMQ returns the message, because this exchange has no queues.
    let id = rows[2]["id"].as_str().unwrap();
    let (status, output) = run(&["rejected", "replay", "--amqp-exchange", "recadero.outcomes", id], &servers).await;
    assert!(status == 1 && output.contains("no queue is bound"), "{output}");

    assert_eq!(service.call("POST", "/v1/rejected/replay", json!({})).await, json!({"replayed": 5, "left": 0}));
    assert_eq!(delivered_ids(&receiver, 4).await, ["0", "1", "2", "3"]);
    assert_eq!(until_listed(&service, 1).await[0]["reason"], "unknown_event_type");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_with_a_priority_are_delivered_counted_and_logged() {
    let (service, receiver, mut publisher) = start(&[]).await;
    for (id, priority) in [("none", None), ("zero", Some(0)), ("low", Some(1)), ("high", Some(5))] {
        let mut message = RawMessage::event(id);
        message.properties[PRIORITY] = priority.map(|priority| vec![priority]);
        publisher.publish(&message).await;
    }
    receiver.wait_for(4, TIMEOUT).await;
    let is_logged = async || service.process.log().contains("event has a priority");
    until("the priority is logged", TIMEOUT, is_logged).await;
    assert_eq!(service.process.log().matches("only some events have priority 0").count(), 1);
    let received = "recadero_events_received_total{event_type=\"message.sent\"}";
    until("all are acknowledged", TIMEOUT, async || metric(&service.process, received).await == 4.0).await;
    let counted = async || metric(&service.process, "recadero_events_with_priority_total").await == 2.0;
    until("two events are counted", TIMEOUT, counted).await;
}

/// With `RECADERO_FUZZ_SECONDS`, it tries new seeds for that long. `RECADERO_FUZZ_SEED` repeats one.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn after_a_message_with_any_properties_the_next_event_arrives() {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let (duration, start) = (number("RECADERO_FUZZ_SECONDS").map(Duration::from_secs), Instant::now());
    try_seed(number("RECADERO_FUZZ_SEED").unwrap_or(0)).await;
    while duration.is_some_and(|duration| start.elapsed() < duration) {
        try_seed(rand::random()).await;
    }
}

async fn try_seed(seed: u64) {
    const MESSAGES: usize = 200;
    println!("seed {seed}");
    let (service, receiver, mut publisher) = start(&[]).await;
    let (mut random, mut confirmed) = (StdRng::seed_from_u64(seed), BTreeSet::new());
    for number in 0..MESSAGES {
        let id = format!("odd-{number}");
        let mut message = RawMessage::random(&id, &mut random);
        // Events of other workspaces, and those whose ids repeat, would be neither delivered nor rejected.
        let has_own_workspace = message.headers.windows(12).filter(|name| name == b"workspace_id").count() > 1;
        if has_own_workspace || message.properties[MESSAGE_ID] != RawMessage::event(&id).properties[MESSAGE_ID] {
            message.body.push(b'}');
        }
        if publisher.try_publish(EXCHANGE, &message).await {
            confirmed.insert(id);
        }
        let good = format!("good-{number}");
        publisher.publish(&RawMessage::event(&good)).await;
        let has_arrived =
            async || receiver.requests().iter().any(|request| request.header("webhook-id") == Some(&good));
        until(&format!("{good} arrives"), TIMEOUT, has_arrived).await;
    }
    assert!(confirmed.len() > MESSAGES * 3 / 4, "RabbitMQ confirmed only {} messages", confirmed.len());
    let is_settled = async || {
        let name = |body: &str| body.split('"').nth(3).unwrap().to_owned();
        let excerpt = |row: Value| name(row["body_excerpt"].as_str().unwrap());
        let mut settled: BTreeSet<_> = listed(&service).await.into_iter().map(excerpt).collect();
        settled.extend(receiver.requests().iter().map(|request| name(request.text())));
        settled.is_superset(&confirmed)
    };
    until("each message is delivered or rejected", TIMEOUT, is_settled).await;
    assert_eq!(service.call("POST", "/v1/rejected/replay", json!({})).await["left"], 0);
    until("each replayed message is delivered or rejected", TIMEOUT, is_settled).await;
    assert_stayed_connected(&service);
}
