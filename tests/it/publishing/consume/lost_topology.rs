//! A lost exchange, queue or binding is restored within ten seconds, or reported.

use std::time::Duration;

use lapin::options::ExchangeDeclareOptions;
use lapin::types::FieldTable;
use lapin::{Channel, Confirmation, ExchangeKind};

use super::any_properties::start;
use super::rejected_queue::{delivered_ids, until_listed, until_metric};
use crate::rig::publish::{EXCHANGE, Publisher, event};
use crate::rig::recadero::run;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const RESTORED_WITHIN: Duration = Duration::from_secs(10);
const RESTORED: &str = "recadero_topology_restored_total";

async fn channel(service: &Service) -> Channel {
    service.rabbit.connection().await.create_channel().await.unwrap()
}

/// Deletes the exchange for events, and declares it again as a publisher does.
async fn replace_exchange(channel: &Channel) {
    channel.exchange_delete(EXCHANGE.into(), Default::default()).await.unwrap();
    let durable = ExchangeDeclareOptions { durable: true, ..Default::default() };
    channel.exchange_declare(EXCHANGE.into(), ExchangeKind::Topic, durable, FieldTable::default()).await.unwrap();
}

/// Publishes an event until a queue takes it.
async fn until_routed(service: &Service, id: &str) {
    until(&format!("a queue takes the event {id}"), RESTORED_WITHIN, async || {
        let publisher = Publisher::connect(service.rabbit.url()).await;
        let confirmation = publisher.try_message(EXCHANGE, "message.sent", event("acme", id), b"{}").await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        confirmation.is_ok_and(|confirmation| confirmation == Confirmation::Ack(None))
    })
    .await;
}

async fn until_restored(service: &Service, entity: &str) {
    until(&format!("{entity} is restored"), RESTORED_WITHIN, async || {
        service.process.log().lines().any(|line| line.contains("topology restored") && line.contains(entity))
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lost_exchange_binding_or_queue_is_restored_logged_and_counted() {
    let (service, receiver, _) = start(&[]).await;
    let channel = channel(&service).await;
    replace_exchange(&channel).await;
    until_routed(&service, "exchange").await;
    until_restored(&service, "the bindings of the exchange recadero.events").await;
    assert_eq!(metric(&service.process, RESTORED).await, 1.0);

    channel.queue_unbind("recadero.events.0".into(), EXCHANGE.into(), "#".into(), FieldTable::default()).await.unwrap();
    until_routed(&service, "binding").await;
    receiver.wait_for(2, TIMEOUT).await;

    for queue in ["recadero.events.0", "recadero.rejected"] {
        channel.queue_delete(queue.into(), Default::default()).await.unwrap();
    }
    for exchange in ["recadero.outcomes", "recadero.rejected"] {
        channel.exchange_delete(exchange.into(), Default::default()).await.unwrap();
    }
    until_routed(&service, "queue").await;
    for entity in ["queue recadero.events.0", "queue recadero.rejected", "exchange recadero.outcomes"] {
        until_restored(&service, entity).await;
    }
    until_metric(&service, RESTORED, 5).await;
    assert_eq!(delivered_ids(&receiver, 3).await, ["exchange", "binding", "queue"]);
    service.publisher.event("message.sent", "acme", "invalid", b"{").await;
    until_listed(&service, 1).await;
    until_metric(&service, "recadero_topology_missing", 0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_hash_exchange_and_each_of_several_queues_are_restored() {
    let (service, receiver, _) = start(&[("RECADERO_AMQP_QUEUES", "3")]).await;
    let channel = channel(&service).await;
    channel.exchange_delete("recadero.events.hash".into(), Default::default()).await.unwrap();
    until_routed(&service, "hash").await;
    until_restored(&service, "the exchange recadero.events.hash").await;
    receiver.wait_for(1, TIMEOUT).await;
    channel.queue_delete("recadero.events.2".into(), Default::default()).await.unwrap();
    until_restored(&service, "the queue recadero.events.2").await;
    replace_exchange(&channel).await;
    until_routed(&service, "exchange").await;
    assert_eq!(delivered_ids(&receiver, 2).await, ["hash", "exchange"]);
    until_metric(&service, "recadero_broker_connected", 1).await;
}

/// A workspace that moved to another queue would lose the order of its events.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn declaring_the_bindings_again_moves_no_workspace_to_another_queue() {
    let (mut service, ..) = start(&[("RECADERO_AMQP_QUEUES", "3")]).await;
    service.process.term(TIMEOUT).await;
    let channel = channel(&service).await;
    let mut shares = Vec::new();
    for _ in 0..2 {
        let workspaces: Vec<_> = (0..100).map(|number| format!("w{number}")).collect();
        service.publisher.events(workspaces.iter().map(|name| ("message.sent", &**name, "1", &b"{}"[..]))).await;
        for queue in 0..3 {
            let purged = channel.queue_purge(format!("recadero.events.{queue}").into(), Default::default());
            shares.push(purged.await.unwrap());
        }
        let variables = [("RECADERO_AMQP_URL", service.rabbit.url()), ("RECADERO_AMQP_QUEUES", "3")];
        assert_eq!(run(&["topology"], &variables).await.0, 0);
    }
    assert_eq!((&shares[..3], shares.iter().sum::<u32>()), (&shares[3..], 200));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_may_not_declare_reports_what_is_lost() {
    let (mut service, ..) = start(&[]).await;
    service.process.kill9();
    service.process = service.start_another(&[("RECADERO_DECLARE", "false")]).await;
    let channel = channel(&service).await;
    replace_exchange(&channel).await;
    channel.exchange_delete("recadero.outcomes".into(), Default::default()).await.unwrap();
    until("both are reported", RESTORED_WITHIN, async || {
        let words = ["topology incomplete", "bindings of the exchange recadero.events", "exchange recadero.outcomes"];
        service.process.log().lines().any(|line| words.iter().all(|word| line.contains(word)))
    })
    .await;
    assert_eq!(metric(&service.process, "recadero_topology_missing").await, 1.0);
    let amqp = [("RECADERO_AMQP_URL", service.rabbit.url())];
    assert_eq!(run(&["topology", "--check"], &amqp).await.0, 1, "the process has declared nothing");
    assert_eq!(run(&["topology"], &amqp).await.0, 0);
    until_metric(&service, "recadero_topology_missing", 0).await;
    assert_eq!(metric(&service.process, RESTORED).await, 0.0);
}
