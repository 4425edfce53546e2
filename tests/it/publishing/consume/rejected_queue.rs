//! The order of `recadero.rejected`, its size, and the events that expire into it.

use std::sync::Arc;

use recadero_amqp::{AmqpPublisher, AmqpRejectedMessages};
use recadero_core::messaging::rejects::RejectedMessages;
use serde_json::{Value, json};

use super::any_properties::start;
use crate::rig::amqp_bytes::{EXPIRATION, RawMessage};
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

/// The first 500 rejected messages.
pub async fn listed(service: &Service) -> Vec<Value> {
    service.call("GET", "/v1/rejected?limit=500", Value::Null).await["data"].as_array().unwrap().clone()
}

pub async fn until_listed(service: &Service, count: usize) -> Vec<Value> {
    let mut rows = Vec::new();
    until(&format!("{count} messages are rejected"), TIMEOUT, async || {
        rows = listed(service).await;
        rows.len() == count
    })
    .await;
    rows
}

/// Waits for this many deliveries, and returns their ids.
pub async fn delivered_ids(receiver: &Receiver, count: usize) -> Vec<String> {
    let requests = receiver.wait_for(count, TIMEOUT).await;
    requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
}

pub async fn until_metric(service: &Service, series: &str, value: usize) {
    // A gauge is absent until it is measured.
    let line = format!("{series} {value}");
    until(&line, TIMEOUT, async || service.process.metrics().await.lines().any(|it| it == line)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn rejected_messages_are_replayed_in_their_order_after_they_were_listed() {
    let (service, receiver, _) = start(&[]).await;
    let mut expected = Vec::new();
    // More than one step of a replay takes, and more than can be listed.
    for count in [450, 1_250] {
        let ids: Vec<_> = (0..count).map(|number| format!("{count}-{number}")).collect();
        let messages = ids.iter().map(|id| (crate::rig::publish::event("acme", id), "{}".to_owned())).collect();
        service.publisher.all("recadero.rejected", "message.sent", messages).await;
        let rows = listed(&service).await;
        let one = service.call("POST", "/v1/rejected/replay", json!({"id": rows[7]["id"]})).await;
        assert_eq!(one["replayed"], 1);
        while service.call("POST", "/v1/rejected/replay", json!({})).await["left"] != 0 {}
        expected.extend([&ids[7..8], &ids[..7], &ids[8..]].concat());
        assert!(delivered_ids(&receiver, expected.len()).await == expected, "{count} messages arrive in another order");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_readers_of_a_process_that_begin_at_once_both_get_the_head_of_the_queue() {
    let (mut service, ..) = start(&[]).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    // More than one reader holds.
    let messages = (0..1_050).map(|id| (crate::rig::publish::event("acme", &id.to_string()), "{}".to_owned()));
    service.publisher.all("recadero.rejected", "message.sent", messages.collect()).await;
    let url = service.rabbit.url().parse().unwrap();
    let readers =
        [(); 2].map(|()| AmqpRejectedMessages::new(&url, Arc::new(AmqpPublisher::new(&url)), Default::default()));
    for _ in 0..3 {
        for listed in futures_util::future::join_all(readers.iter().map(|reader| reader.list(0, 1))).await {
            assert_eq!(listed.unwrap()[0].properties.message_id.as_deref(), Some("0"));
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_expire_during_an_outage_are_named_counted_and_can_be_replayed() {
    let (mut service, receiver, mut publisher) = start(&[]).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    for id in ["1", "2", "3"] {
        publisher.publish(&RawMessage::event(id).with_text(EXPIRATION, b"1")).await;
    }
    service.process.restart().await;
    publisher.publish(&RawMessage::event("invalid").with_body("{")).await;
    let rows = until_listed(&service, 4).await;
    assert_eq!(rows[0]["reason"], "expired");
    assert!(rows[0]["detail"].as_str().unwrap().contains("expiration"), "{}", rows[0]);
    until_metric(&service, "recadero_rejected_queue_messages", 4).await;
    until_metric(&service, "recadero_events_expired_total", 3).await;
    assert!(service.process.log().contains("events expired in RabbitMQ"));

    // The queue is read again, and the same messages are not counted again.
    assert!(publisher.try_publish("recadero.rejected", &RawMessage::event("4")).await);
    until_metric(&service, "recadero_rejected_queue_messages", 5).await;
    service.call("POST", "/v1/rejected/replay", json!({})).await;
    assert_eq!(delivered_ids(&receiver, 4).await, ["1", "2", "3", "4"]);
    assert_eq!(metric(&service.process, "recadero_events_expired_total").await, 3.0);
}
