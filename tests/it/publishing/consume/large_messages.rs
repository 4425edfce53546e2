//! The memory for messages is bounded in bytes.

use std::time::Duration;

use serde_json::json;

use super::any_properties::start;
use super::rejected_queue::{delivered_ids, listed, until_listed, until_metric};
use crate::rig::amqp_bytes::RawMessage;
use crate::rig::rabbit::Rabbit;
use crate::rig::raw_publisher::RawPublisher;
use crate::rig::recadero::Process;
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::{publish::Publisher, until};
use crate::service::{Service, TIMEOUT};

const MIB: usize = 1 << 20;

fn event_of(id: &str, bytes: usize) -> RawMessage {
    RawMessage::event(id).with_body(format!("{{\"a\":\"{}\"}}", "x".repeat(bytes - 8)))
}

/// The most memory that the process has had, in MiB.
fn peak_mib(process: &Process) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", process.pid())).unwrap();
    let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    kib.trim_end_matches("kB").trim().parse::<usize>().unwrap() / 1024
}

/// A service with its own RabbitMQ, because these messages would slow down other tests.
async fn start_alone(lines: &[&str]) -> (Service, Receiver, RawPublisher) {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::start_with(lines));
    let process = Process::serve(&[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_AMQP_URL", rabbit.url())]).await;
    let (publisher, raw) = (Publisher::connect(rabbit.url()).await, RawPublisher::new(rabbit.url()));
    let (service, receiver) = (Service { process, publisher, redis, rabbit }, Receiver::ok().await);
    service.connect("acme", &receiver.url()).await;
    (service, receiver, raw)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_messages_are_rejected_listed_and_replayed_in_bounded_memory() {
    let lines = ["max_message_size = 134217728", "vm_memory_high_watermark.absolute = 3GB"];
    let (mut service, receiver, mut publisher) = start_alone(&lines).await;
    let idle_mib = peak_mib(&service.process);
    let assert_bounded = |service: &Service, step: &str| {
        let grown_mib = peak_mib(&service.process).saturating_sub(idle_mib);
        println!("{step}: {grown_mib} MiB more than the {idle_mib} MiB of an idle process");
        assert!(grown_mib < 100, "{step} takes {grown_mib} MiB");
    };
    service.process.pause();
    for number in 0..100 {
        publisher.publish(&event_of(&number.to_string(), 2 * MIB)).await;
    }
    publisher.publish(&RawMessage::event("good")).await;
    service.process.restart().await;
    assert_eq!(delivered_ids(&receiver, 1).await, ["good"]);
    let too_large = "recadero_events_rejected_total{reason=\"too_large\"}";
    until_metric(&service, too_large, 100).await;
    assert_bounded(&service, "rejecting");
    let rows = until_listed(&service, 100).await;
    assert!(rows.iter().all(|row| row["reason"] == "too_large" && row["body_bytes"] == 2 * MIB), "{}", rows[0]);
    assert_bounded(&service, "listing");
    let replayed = service.call("POST", "/v1/rejected/replay", json!({})).await["replayed"].as_u64().unwrap();
    until_metric(&service, too_large, 100 + replayed as usize).await;
    assert_bounded(&service, "replaying");

    // Only RabbitMQ ever has all of this body.
    let channel = service.rabbit.connection().await.create_channel().await.unwrap();
    channel.queue_purge("recadero.rejected".into(), Default::default()).await.unwrap();
    publisher.publish(&event_of("huge", 100 * MIB)).await;
    let row = until_listed(&service, 1).await.remove(0);
    assert_eq!((&row["reason"], &row["body_bytes"]), (&json!("too_large"), &json!(100 * MIB)));
    assert_eq!(row["body_excerpt"].as_str().unwrap().len(), 1024);
    assert_bounded(&service, "a message of 100 MiB");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_body_that_was_too_large_is_kept_whole() {
    let (mut service, receiver, mut publisher) = start_alone(&["max_message_size = 134217728"]).await;
    let large = event_of("large", 2 * MIB);
    publisher.publish(&large).await;
    until_listed(&service, 1).await;
    publisher.publish(&event_of("huge", 17 * MIB)).await;
    let rows = until_listed(&service, 2).await;
    service.process.kill9();
    service.process = service.start_another(&[("RECADERO_MAX_EVENT_BYTES", "4MiB")]).await;
    for row in &rows {
        assert_eq!(service.call("POST", "/v1/rejected/replay", json!({"id": row["id"]})).await["replayed"], 1);
    }
    let delivered = receiver.wait_for(1, TIMEOUT).await;
    assert!(delivered[0].body.starts_with(&large.body[..2 * MIB - 1]));
    until("the other is rejected again", TIMEOUT, async || {
        listed(&service).await.iter().map(|row| &row["body_bytes"]).eq([&json!(17 * MIB)])
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_events_wait_in_rabbitmq_while_the_store_is_away() {
    let log = publish_while_the_store_is_away(Duration::from_secs(6)).await;
    assert!(!log.contains("RabbitMQ unavailable"), "{log}");
}

#[tokio::test]
#[ignore = "takes two minutes"]
async fn large_events_keep_their_order_if_the_store_is_away_for_longer_than_rabbitmq_waits() {
    println!("{}", publish_while_the_store_is_away(Duration::from_secs(100)).await);
}

/// Publishes more than a router holds, and checks that all of it arrives in order. Returns the log.
async fn publish_while_the_store_is_away(outage: Duration) -> String {
    let (mut service, receiver, mut publisher) = start(&[]).await;
    // The connection waits for longer than two heartbeats.
    let url = format!("{}?heartbeat=2", service.rabbit.url());
    service.process.kill9();
    service.process = service.start_another(&[("RECADERO_AMQP_URL", &url)]).await;
    service.redis.pause();
    let ids: Vec<_> = (0..150).map(|number| number.to_string()).collect();
    for id in &ids {
        publisher.publish(&event_of(id, 250_000)).await;
    }
    tokio::time::sleep(outage).await;
    service.redis.resume();
    assert_eq!(delivered_ids(&receiver, ids.len()).await, ids);
    service.process.log()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_messages_that_cannot_be_rejected_leave_room_for_the_events_behind_them() {
    let (mut service, receiver, mut publisher) = start(&[]).await;
    service.process.kill9();
    service.process = service.start_another(&[("RECADERO_DECLARE", "false")]).await;
    let channel = service.rabbit.connection().await.create_channel().await.unwrap();
    channel.queue_delete("recadero.rejected".into(), Default::default()).await.unwrap();
    for number in 0..15 {
        publisher.publish(&event_of(&number.to_string(), 2 * MIB)).await;
    }
    publisher.publish(&RawMessage::event("good")).await;
    assert_eq!(delivered_ids(&receiver, 1).await, ["good"]);
}
