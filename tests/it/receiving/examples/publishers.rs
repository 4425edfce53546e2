//! `docs/guides/publishing.md`: the events that the publishers report as confirmed arrive in order, with their trace
//! context and their time of publication.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::UNIX_EPOCH;

use lapin::options::{BasicGetOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;

use super::{build_rust_example, example};
use crate::rig::node;
use crate::rig::publish::EXCHANGE;
use crate::rig::python::python;
use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

async fn run(mut command: Command) -> String {
    let result = tokio::task::spawn_blocking(move || command.stderr(Stdio::inherit()).output().unwrap()).await.unwrap();
    assert!(result.status.success(), "{}", result.status);
    String::from_utf8(result.stdout).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_of_the_example_publishers_arrive_in_order() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;

    let mut python = Command::new(python().await);
    python.arg(example("publisher.py"));
    let mut node = Command::new("node");
    node.arg(example("publisher.js")).env("NODE_PATH", node::packages());
    let rust = Command::new(build_rust_example("publisher"));

    let connection = service.rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let exclusive = QueueDeclareOptions { exclusive: true, ..QueueDeclareOptions::default() };
    channel.queue_declare("copies".into(), exclusive, FieldTable::default()).await.unwrap();
    let bind = QueueBindOptions::default();
    channel.queue_bind("copies".into(), EXCHANGE.into(), "#".into(), bind, FieldTable::default()).await.unwrap();
    let now_ms = || i64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let started_ms = now_ms();

    let mut confirmed = Vec::new();
    for mut command in [python, node, rust] {
        command.env("AMQP_URL", service.rabbit.url()).env("WORKSPACE", "acme");
        let output = run(command).await;
        confirmed.extend(output.lines().map(|line| line.strip_prefix("confirmed ").expect(line).to_owned()));
    }
    assert_eq!(confirmed.len(), 9, "{confirmed:?}");
    receiver.wait_for(9, TIMEOUT).await;
    let requests = receiver.requests();
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(ids, confirmed);
    let texts: BTreeSet<_> = requests.iter().map(|r| r.json()["message"]["message"]["text"].to_string()).collect();
    assert_eq!(texts, BTreeSet::from(["\"¡Hola!\"".to_owned()]));
    // Each event has its own trace, which the delivery continues.
    let traces: BTreeSet<_> =
        requests.iter().map(|request| request.header("traceparent").unwrap()[3..35].to_owned()).collect();
    assert_eq!(traces.len(), 9, "{traces:?}");
    for id in confirmed {
        let copy = channel.basic_get("copies".into(), BasicGetOptions { no_ack: true }).await.unwrap().unwrap();
        let published = &copy.properties.headers().as_ref().unwrap().inner()["timestamp_in_ms"];
        let is_recent = published.as_long_long_int().is_some_and(|ms| (started_ms..=now_ms()).contains(&ms));
        assert!(is_recent, "{id}: {published:?}");
    }
}
