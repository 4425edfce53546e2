//! The exchanges and queues in RabbitMQ, and the commands `topology` and `publish`.

use clap::Parser;
use lapin::options::QueueDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use recadero::cli::{publish, topology};
use recadero_amqp::topology::Topology;
use recadero_amqp::{AmqpPublisher, AmqpUrl, prepare};
use recadero_core::ids::{EventType, WorkspaceId};
use recadero_core::messaging::publisher::{BrokerError, DEFAULT_EXCHANGE, OutgoingMessage, Publisher};

use super::router_fixture::{FaultyStore, RunningRouter};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::redis::{Options, Redis};
use crate::rig::{STARTUP_TIMEOUT, until};
use crate::service::metric;

#[derive(Parser)]
enum Cli {
    Publish(Box<publish::Options>),
    Topology(topology::Options),
}

/// Runs a command like the binary. An error contains the text that the binary would print.
async fn run(rabbit: &Rabbit, arguments: &[&str]) -> Result<(), String> {
    let all = ["recadero", arguments[0], "--amqp-url", rabbit.url()].into_iter().chain(arguments[1..].iter().copied());
    let cli = Cli::try_parse_from(all).unwrap();
    let running = tokio::task::spawn_blocking(|| match cli {
        Cli::Publish(options) => publish::run(*options),
        Cli::Topology(options) => topology::run(options),
    });
    running.await.unwrap().map_err(|error| format!("{error:#}"))
}

fn topology_with(queues: u16) -> Topology {
    Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues }
}

fn url(rabbit: &Rabbit) -> AmqpUrl {
    rabbit.url().parse().unwrap()
}

fn expect_refused(error: BrokerError) -> String {
    match error {
        BrokerError::Refused(text) => text,
        other => panic!("{other:?}"),
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_check_declares_nothing_and_a_declaration_can_be_repeated() {
    let rabbit = Rabbit::shared().await;
    for _ in 0..2 {
        let missing = run(&rabbit, &["topology", "--check"]).await.unwrap_err();
        assert!(missing.contains("recadero.rejected does not exist; `recadero topology` declares it"), "{missing}");
    }
    run(&rabbit, &["topology"]).await.unwrap();
    run(&rabbit, &["topology"]).await.unwrap();
    run(&rabbit, &["topology", "--check"]).await.unwrap();
    let report = prepare(&url(&rabbit), &topology_with(1), false).await.unwrap().to_string();
    for name in ["exchange recadero.events\n", "queue recadero.events.0\n", "exchange recadero.outcomes\n"] {
        assert!(report.contains(name), "{report}");
    }
}

/// A start also checks for queues that exist only if the number of queues was different before.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_first_start_logs_no_errors_about_missing_queues() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let servers = [("RECADERO_REDIS_URL", &*redis.url()), ("RECADERO_AMQP_URL", rabbit.url())];
    let log = Process::serve(&servers).await.log();
    // The options and the Redis of this test would not do for production.
    let is_warning = |line: &str| line.contains("WARN") && !line.contains("incomplete setup");
    assert!(log.contains("RabbitMQ connected") && !log.contains("ERROR") && !log.lines().any(is_warning), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_notifier_declares_or_checks_the_exchange_for_outcomes() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let redis = redis.url();
    let notifier = |declare| {
        let servers = [("RECADERO_REDIS_URL", &*redis), ("RECADERO_AMQP_URL", rabbit.url())];
        [servers[0], servers[1], ("RECADERO_ROLES", "notifier"), ("RECADERO_DECLARE", declare)]
    };
    let checking = Process::start(&["serve"], &notifier("false"));
    let reports_exchange = async || {
        let response = checking.probe("/readyz").await;
        response.is_some_and(|(status, text)| status == 503 && text.contains("recadero.outcomes does not exist; `rec"))
    };
    until("/readyz reports the missing exchange", STARTUP_TIMEOUT, reports_exchange).await;
    drop(Process::serve(&notifier("true")).await);

    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let passive = lapin::options::ExchangeDeclareOptions { passive: true, ..Default::default() };
    let declared = channel.exchange_declare(
        "recadero.outcomes".into(),
        lapin::ExchangeKind::Topic,
        passive,
        FieldTable::default(),
    );
    declared.await.unwrap();
    let ready = async || checking.probe("/readyz").await.is_some_and(|(status, _)| status == 200);
    until("the checking process finds the exchange", STARTUP_TIMEOUT, ready).await;
}

/// The cause of a lost connection is logged only once.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn broker_connected_is_1_only_if_all_queues_are_consumed() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    prepare(&url(&rabbit), &topology_with(3), true).await.unwrap();
    let servers = [("RECADERO_REDIS_URL", &*redis.url()), ("RECADERO_AMQP_URL", rabbit.url())];
    let others = [("RECADERO_AMQP_QUEUES", "3"), ("RECADERO_DECLARE", "false")];
    let process = Process::serve(&[servers[0], servers[1], others[0], others[1]]).await;
    crate::faults::installation::set_plan(&process, "acme").await;
    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    for queue in 0..2 {
        channel.queue_delete(topology_with(3).queue(queue).into(), Default::default()).await.unwrap();
    }
    until("broker_connected is 0", STARTUP_TIMEOUT, async || {
        metric(&process, "recadero_broker_connected").await == 0.0
    })
    .await;
    // The third queue is still consumed, and the process keeps trying to consume the others.
    for _ in 0..20 {
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        assert_eq!(metric(&process, "recadero_broker_connected").await, 0.0);
    }
    prepare(&url(&rabbit), &topology_with(3), true).await.unwrap();
    until("broker_connected is 1", STARTUP_TIMEOUT, async || {
        metric(&process, "recadero_broker_connected").await == 1.0
    })
    .await;
    let log = process.log();
    let causes: Vec<_> =
        log.lines().filter_map(|line| line.split_once("RabbitMQ unavailable")).map(|line| line.1).collect();
    let distinct: std::collections::BTreeSet<_> = causes.iter().collect();
    assert!(causes.len() == distinct.len() && !causes.is_empty(), "{log}");
    assert!(
        causes.iter().any(|cause| cause.contains("recadero.events.") && cause.contains("amqp://127.0.0.1:")),
        "{log}"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_error_names_the_setting_that_differs() {
    let rabbit = Rabbit::shared().await;
    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    let durable = QueueDeclareOptions { durable: true, ..Default::default() };
    channel.queue_declare("recadero.events.0".into(), durable, arguments).await.unwrap();
    let text = expect_refused(prepare(&url(&rabbit), &topology_with(1), true).await.unwrap_err());
    assert!(
        text.starts_with("the queue recadero.events.0 exists with different settings: PRECONDITION_FAILED"),
        "{text}"
    );
    assert!(text.contains("x-"), "the message names the argument that differs: {text}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_missing_plugin_is_told_from_a_hash_exchange_with_different_settings() {
    let (without_plugin, rabbit) = tokio::join!(Rabbit::start_with(&["no-plugins"]), Rabbit::shared());
    let text = expect_refused(prepare(&url(&without_plugin), &topology_with(2), true).await.unwrap_err());
    assert!(text.contains("`rabbitmq-plugins enable rabbitmq_consistent_hash_exchange`"), "{text}");

    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let durable = lapin::options::ExchangeDeclareOptions { durable: true, ..Default::default() };
    let name = "recadero.events.hash".into();
    channel.exchange_declare(name, lapin::ExchangeKind::Fanout, durable, FieldTable::default()).await.unwrap();
    let text = expect_refused(prepare(&url(&rabbit), &topology_with(2), true).await.unwrap_err());
    assert!(text.starts_with("the exchange recadero.events.hash exists with different settings"), "{text}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_different_number_of_queues_is_refused() {
    for (first, then) in [(1, 3), (3, 1), (3, 2), (2, 3)] {
        let rabbit = Rabbit::shared().await;
        prepare(&url(&rabbit), &topology_with(first), true).await.unwrap();
        for declare in [true, false] {
            let text = expect_refused(prepare(&url(&rabbit), &topology_with(then), declare).await.unwrap_err());
            assert!(text.contains(&format!("RECADERO_AMQP_QUEUES is {then}")), "{first} to {then}: {text}");
        }
        prepare(&url(&rabbit), &topology_with(first), true).await.unwrap();
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_message_that_no_queue_takes_is_an_error() {
    let rabbit = Rabbit::shared().await;
    let publisher = AmqpPublisher::new(&url(&rabbit));
    let (workspace, event_type) = (WorkspaceId::trusted("acme"), EventType::trusted("message.sent"));
    let event = || OutgoingMessage::event(DEFAULT_EXCHANGE, &workspace, &event_type, None, "{}".into());
    let text = expect_refused(publisher.publish(vec![event()]).await.unwrap_err());
    assert!(text.contains("no exchange 'recadero.events'"), "{text}");

    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let durable = lapin::options::ExchangeDeclareOptions { durable: true, ..Default::default() };
    let none = FieldTable::default;
    channel.exchange_declare(DEFAULT_EXCHANGE.into(), lapin::ExchangeKind::Topic, durable, none()).await.unwrap();
    let unroutable = BrokerError::Unroutable(DEFAULT_EXCHANGE.to_owned());
    assert_eq!(publisher.publish(vec![event()]).await.unwrap_err(), unroutable, "the exchange has no queues");

    prepare(&url(&rabbit), &topology_with(1), true).await.unwrap();
    let both = futures_util::future::join_all((0..50).map(|_| publisher.publish(vec![event(), event()]))).await;
    assert!(both.iter().all(Result::is_ok), "{both:?}");
    publisher
        .publish(vec![OutgoingMessage::outcome("event.dropped", "1", "{}".into())])
        .await
        .expect("an outcome needs no queue");
    let long = OutgoingMessage::outcome(&"x".repeat(256), "1", "{}".into());
    expect_refused(publisher.publish(vec![long]).await.unwrap_err());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn during_a_memory_alarm_publishing_fails_without_a_long_wait() {
    let rabbit = Rabbit::start_with(&["vm_memory_high_watermark.absolute = 20MB"]).await;
    prepare(&url(&rabbit), &topology_with(1), true).await.unwrap();
    let publisher = AmqpPublisher::new(&url(&rabbit));
    let (workspace, event_type) = (WorkspaceId::trusted("acme"), EventType::trusted("message.sent"));
    let event = || vec![OutgoingMessage::event(DEFAULT_EXCHANGE, &workspace, &event_type, None, "{}".into())];
    let first = publisher.publish(event()).await.unwrap_err();
    let BrokerError::Unavailable(first) = first else { panic!("{first}") };
    assert!(first.starts_with("amqp://127.0.0.1:") && first.ends_with("/%2F: timed out after 10 s"), "{first}");
    let started = std::time::Instant::now();
    let second = publisher.publish(event()).await.unwrap_err();
    assert!(second.to_string().ends_with("a memory or disk alarm"), "{second}");
    assert!(started.elapsed() < std::time::Duration::from_secs(10), "only the first call waits for the timeout");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_publish_command_sends_the_samples_and_the_lines_of_a_file() {
    let rabbit = Rabbit::shared().await;
    let text = run(&rabbit, &["publish"]).await.unwrap_err();
    assert!(text.contains("9 events were not confirmed") && text.contains("`recadero topology` declares it"), "{text}");

    run(&rabbit, &["topology"]).await.unwrap();
    let store = FaultyStore::new();
    store.create_endpoint("demo").await;
    store.create_endpoint("acme").await;
    let router = RunningRouter::start(rabbit.url(), &store);
    run(&rabbit, &["publish"]).await.unwrap();
    run(&rabbit, &["publish", "--type", "message.sent", "--count", "20", "--rate", "200"]).await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("events.ndjson");
    let lines: String =
        (0..600).map(|n| format!("{{\"event_type\":\"message.sent\",\"event_id\":\"{n}\"}}\n")).collect();
    std::fs::write(&file, lines).unwrap();
    run(&rabbit, &["publish", "--workspace", "acme", "--file", file.to_str().unwrap()]).await.unwrap();
    until("all events are in their lanes", STARTUP_TIMEOUT, async || {
        (store.backlog("demo").await, store.backlog("acme").await) == (29, 600)
    })
    .await;
    router.stop().await;
    assert_eq!(store.deliver_all_ids("acme").await, (0..600).map(|n| n.to_string()).collect::<Vec<_>>());
}
