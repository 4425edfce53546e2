//! Erased data does not return from the rejected messages.

use lapin::options::ExchangeDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, ExchangeKind};
use serde_json::{Value, json};

use crate::publishing::sources::{file, path};
use crate::rig::publish::{EXCHANGE, event, headers};
use crate::rig::recadero::run;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// The type that is rejected until a process has this variable.
const FIX: (&str, &str) = ("RECADERO_EXTRA_EVENT_TYPES", "order.placed");

/// Runs `recadero rejected` with the service's servers, unless the variables name others.
async fn command(service: &Service, arguments: &[&str], variables: &[(&str, &str)]) -> (i32, String) {
    let redis_url = service.redis.url();
    let servers = [("RECADERO_AMQP_URL", service.rabbit.url()), ("RECADERO_REDIS_URL", &redis_url)];
    run(&[&["rejected"], arguments].concat(), &[&servers[..], variables].concat()).await
}

async fn until_rejected(service: &Service, count: usize) -> Vec<Value> {
    let list = async || service.call("GET", "/v1/rejected", Value::Null).await["data"].as_array().unwrap().clone();
    until("the messages are rejected", TIMEOUT, async || list().await.len() == count).await;
    list().await
}

async fn publish(service: &Service, properties: BasicProperties, contact: &str) {
    let body = json!({"contact": {"id": contact}}).to_string();
    service.publisher.message(EXCHANGE, "order.placed", properties, body.as_bytes()).await;
}

async fn erase(service: &Service, contact: &str) {
    service.call("DELETE", &format!("/v1/workspaces/acme/contacts/{contact}/data"), Value::Null).await;
}

async fn restart(service: &mut Service, variables: &[(&str, &str)]) {
    service.process.term(TIMEOUT).await;
    service.process = service.start_another(variables).await;
}

/// The ids of all deliveries up to an event that is published now.
async fn delivered(service: &Service, receiver: &Receiver) -> Vec<String> {
    service.publisher.event("message.sent", "acme", "last", b"{}").await;
    let ids = || Vec::from_iter(receiver.requests().iter().map(|it| it.header("webhook-id").unwrap().to_owned()));
    until("the last event arrives", TIMEOUT, async || ids().iter().any(|id| id == "last")).await;
    ids()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_replay_leaves_out_what_was_rejected_before_the_erasure_of_its_contact() {
    let mut service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    // RabbitMQ moves an expired message itself, without Recadero's headers.
    service.process.term(TIMEOUT).await;
    publish(&service, event("acme", "expired").with_expiration("1".into()), "marta").await;
    until("it has expired", TIMEOUT, async || command(&service, &["list"], &[]).await.1.contains("expiration")).await;
    service.process = service.start_another(&[]).await;
    publish(&service, event("acme", "before"), "marta").await;
    publish(&service, event("acme", "other"), "juan").await;
    until_rejected(&service, 3).await;
    erase(&service, "marta").await;
    publish(&service, event("acme", "after"), "marta").await;

    let rows = until_rejected(&service, 4).await;
    let are_hidden: Vec<_> = rows.iter().map(|it| it["reason"] == "erased" && it["body_excerpt"] == "").collect();
    assert_eq!(are_hidden, [true, true, false, false]);
    let (_, listed) = command(&service, &["list", "--json"], &[]).await;
    assert_eq!(listed.lines().map(|line| serde_json::from_str(line).unwrap()).collect::<Vec<Value>>(), rows);

    restart(&mut service, &[FIX]).await;
    let (status, output) = command(&service, &["replay"], &[]).await;
    assert!(status == 0 && output.starts_with("2 replayed\n2 left out"), "{output}");
    assert_eq!(delivered(&service, &receiver).await, ["other", "after", "last"]);
    until_rejected(&service, 0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_next_owner_of_a_workspace_id_gets_no_rejected_message_of_the_previous_one() {
    let mut service = Service::start(&[]).await;
    let (previous, next) = (Receiver::ok().await, Receiver::ok().await);
    service.connect("acme", &previous.url()).await;
    service.publisher.event("order.placed", "acme", "previous", b"{}").await;
    until_rejected(&service, 1).await;
    service.call("DELETE", "/v1/workspaces/acme", Value::Null).await;
    service.connect("acme", &next.url()).await;
    service.publisher.event("order.placed", "acme", "next", b"{}").await;
    until_rejected(&service, 2).await;
    restart(&mut service, &[FIX]).await;
    let replayed = service.call("POST", "/v1/rejected/replay", json!({})).await;
    assert_eq!(delivered(&service, &next).await, ["next", "last"]);
    assert_eq!(replayed, json!({"replayed": 1, "erased": 1, "left": 0}));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_erasure_covers_a_message_that_was_rejected_again_before_its_mapping_was_corrected() {
    let source = |workspace: &str| {
        let fields = "keys: ['#'], event_type: {routing_key: true}, event_id: random, order_key: {header: customer}";
        file(&format!("sources: [{{exchange: shop, workspace: {{body: {workspace}}}, {fields}}}]"))
    };
    let (wrong, right) = (source("/tennant"), source("/tenant"));
    let [wrong, right] = [&wrong, &right].map(|sources| [("RECADERO_SOURCES_FILE", path(sources))]);
    let mut service = Service::start(&[]).await;
    let channel = service.rabbit.connection().await.create_channel().await.unwrap();
    let durable = ExchangeDeclareOptions { durable: true, ..Default::default() };
    channel.exchange_declare("shop".into(), ExchangeKind::Topic, durable, FieldTable::default()).await.unwrap();
    restart(&mut service, &wrong).await;
    until("the source is bound", TIMEOUT, async || service.process.log().contains("source bound")).await;
    let of_marta = headers(&[("customer", AMQPValue::LongString("marta".into()))]);
    service.publisher.message("shop", "message.sent", of_marta, br#"{"tenant": "acme"}"#).await;
    until_rejected(&service, 1).await;
    erase(&service, "marta").await;
    assert_eq!(service.call("POST", "/v1/rejected/replay", json!({})).await["replayed"], 1);
    until_rejected(&service, 1).await;

    restart(&mut service, &right).await;
    let (status, output) = command(&service, &["replay"], &wrong).await;
    assert!(status == 0 && output.starts_with("0 replayed\n1 still rejected"), "{output}");
    let rows = until_rejected(&service, 1).await;
    let (_, listed) = command(&service, &["list"], &wrong).await;
    assert!(listed.contains("/tennant"), "it has the reason that its mapping gives: {listed}");
    let (status, output) = command(&service, &["replay"], &[]).await;
    assert!(status == 1 && output.contains("set RECADERO_SOURCES_FILE"), "{output}");
    let (status, output) = command(&service, &["replay", rows[0]["id"].as_str().unwrap()], &right).await;
    assert!(status == 0 && output.starts_with("0 replayed\n1 left out"), "{output}");
    until_rejected(&service, 0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_the_services_redis_the_command_lists_but_replays_nothing() {
    let service = Service::start(&[]).await;
    publish(&service, event("acme", "waiting"), "marta").await;
    let rows = until_rejected(&service, 1).await;
    let closed = crate::rig::ports::Port::take();
    let closed_url = format!("redis://127.0.0.1:{}", closed.number());
    for other in [("RECADERO_REDIS_URL", closed_url.as_str()), ("RECADERO_REDIS_PREFIX", "unused")] {
        let (status, output) = command(&service, &["replay"], &[other]).await;
        assert!(status == 1 && output.contains("nothing was replayed"), "{output}");
        let (status, output) = command(&service, &["list"], &[other]).await;
        assert!(status == 0 && output.contains("warning") && output.contains("waiting"), "{output}");
    }
    assert_eq!(until_rejected(&service, 1).await, rows);
}
