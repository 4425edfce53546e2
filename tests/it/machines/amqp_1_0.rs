//! Publishers that speak AMQP 1.0, which RabbitMQ 4 translates.

use serde_json::json;
use tokio::process::Command;

use crate::dev::{call, connect};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::Redis;
use crate::rig::{TIMEOUT, until};

#[ignore = "needs RabbitMQ 4: run tests/run --all servers"]
#[tokio::test]
async fn json_from_an_amqp_1_0_client_is_delivered_and_a_map_is_rejected_with_its_cause() {
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::start(), Redis::start_with(&[]), Receiver::ok());
    let servers = [("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_REDIS_URL", &redis.url())];
    let process = Process::serve(&servers).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    connect(&process, "acme", &receiver.url()).await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/machines/amqp_1_0.py");
    let output = Command::new("/usr/bin/python3").args([script, rabbit.url()]).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let requests = receiver.wait_for(4, TIMEOUT).await;
    let ids: Vec<_> = requests.iter().map(|request| request.json()["event_id"].take()).collect();
    assert_eq!(ids, ["string", "long", "binary", "data"]);
    assert_eq!(requests[1].json()["text"], "ñ".repeat(300));
    until("the map is rejected", TIMEOUT, async || run(&["rejected", "list"], &servers).await.1.contains("AMQP 1.0"))
        .await;
}
