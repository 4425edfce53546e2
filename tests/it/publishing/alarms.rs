//! Events are delivered while RabbitMQ accepts no rejected messages, and no rejected message is lost.

use std::time::Duration;

use lapin::options::QueueDeleteOptions;

use crate::publishing::rejects::Rejected;
use crate::rig::cluster::Cluster;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Request};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const REJECTED_QUEUE: &str = "recadero.rejected";

/// Starts a service whose RabbitMQ can be controlled with `rabbitmqctl`.
async fn start() -> (Cluster, Service) {
    let (cluster, redis) = tokio::join!(Cluster::start(1, &[]), Redis::start(Options::default()));
    let url = cluster.nodes[0].url();
    let process = Process::serve(&[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_AMQP_URL", url)]).await;
    let publisher = Publisher::connect(url).await;
    let rabbit = Rabbit::at(url);
    (cluster, Service { process, publisher, redis, rabbit })
}

fn ids(requests: &[std::sync::Arc<Request>]) -> Vec<usize> {
    requests.iter().map(|request| request.header("webhook-id").unwrap().parse().unwrap()).collect()
}

async fn degraded(process: &Process) -> serde_json::Value {
    let (status, text) = process.probe("/readyz").await.unwrap();
    assert_eq!(status, 200, "{text}");
    let readiness: serde_json::Value = serde_json::from_str(&text).unwrap();
    readiness.pointer("/degraded/0").cloned().unwrap_or_default()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn during_a_memory_alarm_a_rejected_message_does_not_block_the_events_behind_it() {
    const EVENTS: usize = 3_000;
    let (cluster, mut service) = start().await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    service.process.term(TIMEOUT).await;
    service.publisher.event("message.sent", "acme", "bad", br#"{"no": json}"#).await;
    let published_ids: Vec<String> = (0..EVENTS).map(|number| number.to_string()).collect();
    service.publisher.events(published_ids.iter().map(|id| ("message.sent", "acme", id.as_str(), &b"{}"[..]))).await;
    cluster.ctl(0, &["set_vm_memory_high_watermark", "absolute", "10MB"]).await;
    service.process.restart().await;

    let requests = receiver.wait_for(EVENTS, TIMEOUT).await;
    assert_eq!(ids(&requests), (0..EVENTS).collect::<Vec<_>>());
    until("/readyz reports the cause", TIMEOUT, async || {
        let cause = degraded(&service.process).await;
        cause["what"] == "rejected" && cause["detail"].as_str().unwrap().starts_with("RabbitMQ cannot be reached")
    })
    .await;
    assert_eq!(metric(&service.process, "recadero_events_rejected_held").await, 1.0);

    cluster.ctl(0, &["set_vm_memory_high_watermark", "absolute", "1GB"]).await;
    let (reason, detail, (_, _, body)) = Rejected::consume(&service.rabbit).await.next().await;
    assert_eq!((reason.as_str(), &body[..]), ("not_json", &br#"{"no": json}"#[..]), "{detail}");
    until("/readyz reports nothing", TIMEOUT, async || degraded(&service.process).await.is_null()).await;
    assert_eq!(metric(&service.process, "recadero_events_rejected_held").await, 0.0);
    assert_eq!(receiver.count(), EVENTS);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_are_delivered_without_the_queue_for_rejected_messages_and_it_is_declared_again() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let connection = service.rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    channel.queue_delete(REJECTED_QUEUE.into(), QueueDeleteOptions::default()).await.unwrap();
    service.publisher.event("message.sent", "acme", "bad", b"{").await;
    service.publisher.event("message.sent", "acme", "0", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    until("the queue is declared again", TIMEOUT, async || {
        let channel = connection.create_channel().await.unwrap();
        let passive = lapin::options::QueueDeclareOptions { passive: true, ..Default::default() };
        channel.queue_declare(REJECTED_QUEUE.into(), passive, Default::default()).await.is_ok()
    })
    .await;
    let (reason, ..) = Rejected::consume(&service.rabbit).await.next().await;
    assert_eq!(reason, "not_json");
    assert_eq!(metric(&service.process, "recadero_broker_connected").await, 1.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_are_delivered_while_the_queue_for_rejected_messages_is_full() {
    const INVALID_EVENTS: usize = 300;
    let (cluster, service) = start().await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let full = r#"{"max-length":1,"overflow":"reject-publish"}"#;
    cluster.ctl(0, &["set_policy", "full", "^recadero.rejected$", full, "--apply-to", "queues"]).await;
    for number in 0..INVALID_EVENTS {
        service.publisher.event("message.sent", "acme", "bad", b"{").await;
        service.publisher.event("message.sent", "acme", &number.to_string(), b"{}").await;
    }
    let requests = receiver.wait_for(INVALID_EVENTS, TIMEOUT).await;
    assert_eq!(ids(&requests), (0..INVALID_EVENTS).collect::<Vec<_>>());
    cluster.ctl(0, &["clear_policy", "full"]).await;
    // RabbitMQ retries failed dead-lettering only every three minutes.
    until("all rejected messages are in the queue or wait for it", Duration::from_secs(30), async || {
        let queues = cluster.ctl(0, &["list_queues", "name", "messages"]).await;
        let messages = queues.lines().filter_map(|line| line.split('\t').nth(1)?.parse::<usize>().ok());
        messages.sum::<usize>() >= INVALID_EVENTS
    })
    .await;
}
