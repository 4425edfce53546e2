//! Publishers that speak AMQP 1.0, which RabbitMQ 4 translates.

use std::process::Output;

use serde_json::json;
use tokio::process::Command;

use crate::command_line::dev::{call, connect};
use crate::command_line::doctor::start_name_server;
use crate::faults::installation::{QUEUE, queue_depth};
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{HTTP, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::Redis;
use crate::rig::{TIMEOUT, until};

async fn output(program: &str, arguments: &[&str]) -> Output {
    Command::new(program).args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().await.unwrap()
}

async fn execute(program: &str, arguments: &[&str]) {
    let output = output(program, arguments).await;
    assert!(output.status.success(), "{output:?}");
}

#[ignore = "needs RabbitMQ 4: run tests/run --all servers"]
#[tokio::test]
async fn json_from_an_amqp_1_0_client_is_delivered_and_a_map_is_rejected_with_its_cause() {
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::start(), Redis::start_with(&[]), Receiver::ok());
    let servers = [("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_REDIS_URL", &redis.url())];
    let process = Process::serve(&servers).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    connect(&process, "acme", &receiver.url()).await;
    execute("/usr/bin/python3", &["tests/it/configuration/machines/amqp_1_0.py", rabbit.url()]).await;
    let requests = receiver.wait_for(4, TIMEOUT).await;
    let ids: Vec<_> = requests.iter().map(|request| request.json()["event_id"].take()).collect();
    assert_eq!(ids, ["string", "long", "binary", "data"]);
    assert_eq!(requests[1].json()["text"], "ñ".repeat(300));
    until("the map is rejected", TIMEOUT, async || run(&["rejected", "list"], &servers).await.1.contains("AMQP 1.0"))
        .await;
}

#[ignore = "needs RabbitMQ 4: run tests/run --all servers"]
#[tokio::test]
async fn undeliverable_messages_are_recognised_and_the_runbook_moves_only_them_aside() {
    const CAUSE: &str = "such as a uuid";
    let port = Port::take();
    let listener = format!("management.tcp.port = {}", port.number());
    let lines = ["plugin:rabbitmq_management", &listener, "management.tcp.ip = 127.0.0.1"];
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::start_with(&lines), Redis::start_with(&[]), Receiver::ok());
    let servers = [
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_REDIS_URL", &redis.url()),
        ("RECADERO_NAME_SERVERS", &start_name_server()),
    ];
    let mut process = Process::serve(&servers).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    connect(&process, "acme", &receiver.url()).await;
    let block = async |process: &Process| {
        execute("/usr/bin/python3", &["tests/it/configuration/machines/undeliverable.py", rabbit.url()]).await;
        until("the log names the cause", TIMEOUT, async || process.log().contains(CAUSE)).await;
    };
    block(&process).await;
    let (status, health) = run(&["health", "--ops-addr", &process.ops().replace("http://", "")], &[]).await;
    assert!(status == 1 && health.contains(CAUSE), "{health}");
    let management = format!("http://127.0.0.1:{}", port.number());
    let (_, findings) = run(&["doctor", "--management-url", &management], &servers).await;
    assert!(findings.contains(CAUSE), "{findings}");

    let management = management.replace("//", "//guest:guest@");
    let shows = async |path: &str, text: &str| {
        let response = HTTP.get(format!("{management}/api/{path}")).send().await.unwrap();
        response.text().await.unwrap().contains(text)
    };
    let queue = format!("queues/%2f/{QUEUE}");
    let looks_unused = async || shows("connections", " monitor").await && shows(&queue, r#""consumers":0"#).await;
    until("the statistics show the blocked router, but no consumer", TIMEOUT, looks_unused).await;
    let begin = async || output("sh", &["deploy/rabbitmq/move-aside", "begin", &management, "%2f", QUEUE]).await;
    let refused = begin().await;
    assert!(!refused.status.success() && refused.stderr.starts_with(b"A router is connected"), "{refused:?}");
    assert!(!shows("queues", "recadero.undeliverable").await);
    process.term(TIMEOUT).await;
    let _others = Process::serve(&[&servers[..], &[("RECADERO_ROLES", "api,deliverer,notifier")]].concat()).await;
    until("the script accepts the other roles", TIMEOUT, async || begin().await.status.success()).await;
    let mut careful = Process::start(&["serve", "--amqp-prefetch=1", "--declare=false"], &servers);
    let requests = receiver.wait_for(26, TIMEOUT).await;
    careful.ready().await;
    execute("sh", &["deploy/rabbitmq/move-aside", "end", &management, "%2f", QUEUE]).await;
    careful.term(TIMEOUT).await;

    let ids: Vec<_> = requests.iter().map(|request| request.json()["event_id"].take()).collect();
    let expected: Vec<_> = (0..30).filter(|it| ![3, 6, 21, 25].contains(it)).map(|it| it.to_string()).collect();
    assert_eq!(ids, expected);
    assert_eq!(queue_depth(&rabbit, "recadero.undeliverable").await, 3);
    let (status, rejected) = run(&["rejected", "list"], &servers).await;
    assert_eq!((status, rejected.matches("not_json").count()), (0, 1), "{rejected}");
    // The queue has its own delivery limit again.
    block(&Process::serve(&servers).await).await;
    assert_eq!(run(&["rejected", "list"], &servers).await, (0, rejected));
}
