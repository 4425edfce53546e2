//! Invalid messages: each is moved to `recadero.rejected` unchanged, with one of the contract's reasons.

use futures_util::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicAckOptions, BasicConsumeOptions};
use lapin::types::{AMQPValue, FieldTable};
use recadero_amqp::topology::Topology;
use recadero_core::messaging::publisher::DEFAULT_EXCHANGE;

use super::router_fixture::{FaultyStore, RunningRouter};
use crate::rig::publish::{EXCHANGE, Publisher, event, headers};
use crate::rig::rabbit::Rabbit;
use crate::rig::{STARTUP_TIMEOUT, until};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_invalid_message_is_rejected_with_its_properties_and_body_unchanged() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    *store.refused.lock().unwrap() = Some("refused".to_owned());
    let topology = Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues: 1 };
    recadero_amqp::prepare(&rabbit.url().parse().unwrap(), &topology, true).await.unwrap();
    let publisher = Publisher::connect(rabbit.url()).await;

    let event_type = "message.sent";
    let large = format!("{{\"a\":\"{}\"}}", "x".repeat(262_144));
    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    let no_workspace = || headers(&[]).with_message_id("1".into());
    let bad_workspace = headers(&[("workspace_id", AMQPValue::LongString("a b".into()))]).with_message_id("1".into());
    let no_id = headers(&[("workspace_id", AMQPValue::LongLongInt(7))]);
    let cases: Vec<(&str, &str, BasicProperties, &[u8])> = vec![
        ("too_large", event_type, event("acme", "1"), large.as_bytes()),
        ("not_json", event_type, event("acme", "1"), b"{"),
        ("not_json", event_type, event("acme", "1"), b"{\"a\":\"\xff\"}"),
        ("not_json", event_type, event("acme", "1"), b"{\"a\":1,\"a\":2}"),
        ("not_json", event_type, event("acme", "1"), b"{\"a\":\0}"),
        ("not_json", event_type, event("acme", "1"), deep.as_bytes()),
        ("not_json", event_type, event("acme", "1"), b""),
        ("not_an_object", event_type, event("acme", "1"), b"[]"),
        ("missing_workspace_id", event_type, no_workspace(), b"{}"),
        ("invalid_workspace_id", event_type, bad_workspace, b"{}"),
        ("missing_event_id", event_type, no_id, b"{}"),
        ("invalid_event_id", event_type, event("acme", "a b"), b"{}"),
        ("event_type_mismatch", event_type, event("acme", "1"), b"{\"event_type\":\"message.received\"}"),
        ("unknown_event_type", "no.such", event("acme", "1"), b"{}"),
        ("store_error", event_type, event("acme", "refused"), b"{}"),
    ];
    let mut expected = Vec::new();
    for (number, (reason, key, properties, body)) in cases.into_iter().enumerate() {
        // Properties of several kinds that Recadero does not use.
        let mut table = properties.headers().clone().unwrap();
        table.insert("tenant".into(), AMQPValue::FieldTable(FieldTable::default()));
        // RabbitMQ also routes by these keys.
        let copies = vec![AMQPValue::LongString("recadero.events.0".into()), AMQPValue::LongString(event_type.into())];
        table.insert("CC".into(), AMQPValue::FieldArray(copies.into()));
        table.insert("n".into(), AMQPValue::LongLongInt(number as i64));
        let properties = properties
            .with_headers(table)
            .with_content_type("application/json".into())
            .with_correlation_id(number.to_string().into())
            .with_priority(3)
            .with_timestamp(1_700_000_000)
            .with_app_id("upstream".into());
        // An expiration of one hour would later remove the copy from the queue of rejected messages.
        let expiring = properties.clone().with_expiration("3600000".into());
        publisher.message(EXCHANGE, key, expiring, body).await;
        // A valid event between any two invalid messages.
        publisher.event(event_type, "acme", &format!("valid-{number}"), b"{}").await;
        expected.push((reason, key, properties, body));
    }

    let router = RunningRouter::start(rabbit.url(), &store);
    let neighbours: Vec<_> = (0..expected.len()).map(|number| format!("valid-{number}")).collect();
    until("the valid events are in the lane", STARTUP_TIMEOUT, async || {
        store.backlog("acme").await == neighbours.len() as u64
    })
    .await;

    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let options = BasicConsumeOptions::default();
    let mut rejected =
        channel.basic_consume("recadero.rejected".into(), "".into(), options, FieldTable::default()).await.unwrap();
    for (reason, key, properties, body) in expected {
        let next = tokio::time::timeout(STARTUP_TIMEOUT, rejected.next()).await;
        let message = next.unwrap_or_else(|_| panic!("no message was rejected for {reason}")).unwrap().unwrap();
        let mut table = message.properties.headers().clone().unwrap().inner().clone();
        let text = |value: Option<AMQPValue>| value.unwrap().as_long_string().unwrap().to_string();
        assert_eq!(text(table.remove("recadero-reason")), reason);
        let detail = text(table.remove("recadero-detail"));
        assert!(!detail.is_empty() && !detail.contains('\n'), "{reason}: {detail:?}");
        assert!(matches!(table.remove("recadero-rejected-at"), Some(AMQPValue::LongLongInt(1..))), "{reason}");
        assert_eq!(text(table.remove("recadero-expiration")), "3600000", "{reason}");
        assert_eq!(message.properties.clone().with_headers(table.into()), properties, "{reason}");
        assert_eq!((message.routing_key.as_str(), &message.data[..]), (key, body), "{reason}");
        message.ack(BasicAckOptions::default()).await.unwrap();
    }
    let more = tokio::time::timeout(std::time::Duration::from_millis(300), rejected.next()).await;
    assert!(more.is_err(), "a message was rejected twice: {more:?}");
    router.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, neighbours, "the valid events are delivered in order");
}
