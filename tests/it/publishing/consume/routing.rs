//! Events reach their lanes in order, without loss or duplicates, even if a router or RabbitMQ crashes.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lapin::Confirmation;
use lapin::options::QueueDeclareOptions;
use lapin::types::FieldTable;
use recadero_amqp::topology::Topology;
use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use recadero_core::messaging::publisher::DEFAULT_EXCHANGE;

use super::router_fixture::{FaultyStore, RunningRouter, broker};
use crate::rig::publish::{self, EXCHANGE, Publisher};
use crate::rig::rabbit::Rabbit;
use crate::rig::{STARTUP_TIMEOUT, until};

const EVENT_TYPE: &str = "message.sent";

fn one_queue() -> Topology {
    Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues: 1 }
}

async fn declare(url: &str) {
    recadero_amqp::prepare(&url.parse().unwrap(), &one_queue(), true).await.unwrap();
}

/// Publishes events with these numbers as ids, and the bodies `{"n":…}`.
async fn publish(rabbit: &Rabbit, workspace: &str, numbers: std::ops::Range<usize>) {
    let publisher = Publisher::connect(rabbit.url()).await;
    let events: Vec<_> = numbers.map(|n| (n.to_string(), format!("{{\"n\":{n}}}"))).collect();
    publisher.events(events.iter().map(|(id, body)| (EVENT_TYPE, workspace, id.as_str(), body.as_bytes()))).await;
}

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|n| n.to_string()).collect()
}

/// The number of messages in the queue that no consumer has.
async fn queue_depth(rabbit: &Rabbit) -> u32 {
    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let options = QueueDeclareOptions { passive: true, ..Default::default() };
    channel.queue_declare("recadero.events.0".into(), options, FieldTable::default()).await.unwrap().message_count()
}

async fn until_backlog(store: &FaultyStore, workspace: &str, count: usize) {
    until("all events are in the lane", STARTUP_TIMEOUT, async || store.backlog(workspace).await == count as u64).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_nine_event_types_reach_the_lane_in_order_and_unchanged() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    declare(rabbit.url()).await;
    let router = RunningRouter::start(rabbit.url(), &store);
    let publisher = Publisher::connect(rabbit.url()).await;
    for known in KNOWN_EVENT_TYPES {
        let id = event_id(known.sample);
        publisher.event(known.event_type, "acme", &id, known.sample.as_bytes()).await;
    }
    until_backlog(&store, "acme", 9).await;
    router.stop().await;
    let expected: Vec<_> =
        KNOWN_EVENT_TYPES.iter().map(|known| (event_id(known.sample), known.sample.to_owned())).collect();
    assert_eq!(store.deliver_all("acme").await, expected);
    assert_eq!(queue_depth(&rabbit).await, 0, "all messages are acknowledged");
}

fn event_id(sample: &str) -> String {
    let event: serde_json::Value = serde_json::from_str(sample).unwrap();
    event["event_id"].as_str().unwrap().to_owned()
}

/// The second router is a standby consumer while the first holds a batch that it never acknowledges.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn unacknowledged_events_of_a_crashed_router_are_appended_once_and_in_order() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    declare(rabbit.url()).await;
    publish(&rabbit, "acme", 0..3000).await;
    let never_durable = FaultyStore { never_durable: std::sync::Arc::new(true.into()), ..store.clone() };
    for _ in 0..3 {
        let first = RunningRouter::start(rabbit.url(), &never_durable);
        until("a batch is in the store, but not acknowledged", STARTUP_TIMEOUT, async || {
            never_durable.appended.swap(0, Ordering::SeqCst) > 0
        })
        .await;
        first.kill().await;
    }
    let first = RunningRouter::start(rabbit.url(), &never_durable);
    until("another batch is in the store", STARTUP_TIMEOUT, async || never_durable.appended.load(Ordering::SeqCst) > 0)
        .await;
    let second = RunningRouter::start(rabbit.url(), &store);
    tokio::time::sleep(Duration::from_millis(300)).await;
    first.kill().await;
    until_backlog(&store, "acme", 3000).await;
    second.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, numbers(3000));
    assert_eq!(queue_depth(&rabbit).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn when_a_router_stops_the_next_one_continues_in_order() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    declare(rabbit.url()).await;
    publish(&rabbit, "acme", 0..4000).await;
    // Each router takes over from the previous one, which is stopped while it appends events.
    let mut router = RunningRouter::start(rabbit.url(), &store);
    for part in 1..8 {
        until("more events are in the lane", STARTUP_TIMEOUT, async || store.backlog("acme").await >= part * 400).await;
        let next = RunningRouter::start(rabbit.url(), &store);
        router.stop().await;
        router = next;
    }
    until_backlog(&store, "acme", 4000).await;
    router.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, numbers(4000));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn confirmed_events_are_appended_in_order_when_rabbitmq_is_killed() {
    let mut rabbit = Rabbit::start().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    declare(rabbit.url()).await;
    let router = RunningRouter::start(rabbit.url(), &store);
    let url = rabbit.url().to_owned();
    // Publishes one event after the other, and repeats each until it is confirmed.
    let publishing = tokio::spawn(async move {
        let mut publisher = None;
        for n in 0..1500 {
            let (id, body) = (n.to_string(), format!("{{\"n\":{n}}}"));
            loop {
                if publisher.is_none() {
                    publisher = Publisher::try_connect(&url).await.ok();
                }
                let Some(connected) = &publisher else {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                };
                match connected.try_message(EXCHANGE, EVENT_TYPE, publish::event("acme", &id), body.as_bytes()).await {
                    Ok(Confirmation::Ack(None)) => break,
                    _ => publisher = None,
                }
            }
        }
    });
    for part in [300, 900] {
        until("some events are in the lane", STARTUP_TIMEOUT, async || store.backlog("acme").await >= part).await;
        // RabbitMQ 3.10 loses the leader of a quorum queue that is killed right after its declaration.
        tokio::time::sleep(Duration::from_secs(2)).await;
        rabbit.restart().await;
    }
    publishing.await.unwrap();
    until_backlog(&store, "acme", 1500).await;
    router.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, numbers(1500));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_the_store_is_full_events_stay_in_rabbitmq_in_order() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    store.create_endpoint("acme").await;
    declare(rabbit.url()).await;
    store.full.store(true, Ordering::SeqCst);
    let router = RunningRouter::start(rabbit.url(), &store);
    publish(&rabbit, "acme", 0..2000).await;
    until("the router has as many messages as its prefetch allows", STARTUP_TIMEOUT, async || {
        queue_depth(&rabbit).await <= 2000 - 512
    })
    .await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(store.backlog("acme").await, 0);
    assert_eq!(queue_depth(&rabbit).await, 2000 - 512, "the router does not take more messages");
    store.full.store(false, Ordering::SeqCst);
    until_backlog(&store, "acme", 2000).await;
    router.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, numbers(2000));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_several_queues_the_order_of_each_workspace_is_kept() {
    let rabbit = Rabbit::shared().await;
    let store = FaultyStore::new();
    let topology = Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues: 4 };
    let broker = std::sync::Arc::new(broker(rabbit.url(), topology.clone()));
    recadero_amqp::prepare(&rabbit.url().parse().unwrap(), &topology, true).await.unwrap();
    let workspaces: Vec<_> = (0..20).map(|n| format!("workspace-{n}")).collect();
    for workspace in &workspaces {
        store.create_endpoint(workspace).await;
        publish(&rabbit, workspace, 0..100).await;
    }
    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    for queue in 0..4 {
        let options = QueueDeclareOptions { passive: true, ..Default::default() };
        let queue = channel.queue_declare(topology.queue(queue).into(), options, FieldTable::default()).await.unwrap();
        assert!(queue.message_count() > 0, "each queue has events");
    }
    let mut routers = Vec::new();
    for queue in 0..4 {
        routers.push(RunningRouter::of(broker.clone(), queue, &store));
    }
    for workspace in &workspaces {
        until_backlog(&store, workspace, 100).await;
        assert_eq!(store.deliver_all_ids(workspace).await, numbers(100));
    }
    for router in routers {
        router.stop().await;
    }
}
