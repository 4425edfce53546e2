//! Other people's messages and settings keep their meaning: ids, bodies and types.
//!
//! The sources are those of the guide. CloudEvents, NestJS, Symfony and Celery publish with their own libraries. For
//! Spring, MassTransit and Debezium, the tests write messages in the documented form.

mod libraries;
mod settings;

use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use lapin::options::{ExchangeBindOptions, ExchangeDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, ExchangeKind};
use serde_json::{Value, json};

use crate::command_line::doctor::start_name_server;
use crate::publishing::sources::{file, path};
use crate::rig::publish::{EXCHANGE, Publisher, event, headers};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const GUIDE: &str = include_str!("../../../docs/guides/sources.md");
const TYPES: (&str, &str) = ("RECADERO_EXTRA_EVENT_TYPES", "order.placed,order.paid");

fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).unwrap();
    encoder.finish().unwrap()
}

fn with_headers(texts: &[(&str, &str)]) -> BasicProperties {
    headers(&texts.iter().map(|(name, text)| (*name, AMQPValue::LongString((*text).into()))).collect::<Vec<_>>())
}

/// All sources of the guide, as one file.
fn sources_of_guide() -> String {
    let blocks = GUIDE.split("```yaml\nsources:\n").skip(1).map(|block| block.split_once("```").unwrap().0);
    format!("sources:\n{}", blocks.collect::<String>())
}

/// A service with the sources of the guide, and the receiver of the workspace 7.
async fn start_with_guide(variables: &[(&str, &str)]) -> (Service, Receiver) {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let (sources, channel) = (sources_of_guide(), rabbit.connection().await.create_channel().await.unwrap());
    let exchanges = sources.lines().filter_map(|line| line.strip_prefix("  - exchange: "));
    let durable = ExchangeDeclareOptions { durable: true, ..Default::default() };
    let others = ["Shop:GiftOrderPaid", "Shop:Unlisted"];
    for name in exchanges.map(|name| name.trim_matches('\'')).chain(others) {
        channel.exchange_declare(name.into(), ExchangeKind::Topic, durable, FieldTable::default()).await.unwrap();
    }
    for name in others {
        let (options, arguments) = (ExchangeBindOptions::default(), FieldTable::default());
        channel.exchange_bind("Shop:OrderPaid".into(), name.into(), "#".into(), options, arguments).await.unwrap();
    }
    let (redis_url, sources) = (redis.url(), file(&sources));
    let servers = [("RECADERO_REDIS_URL", redis_url.as_str()), ("RECADERO_AMQP_URL", rabbit.url())];
    let process =
        Process::serve(&[&servers[..], &[TYPES, ("RECADERO_SOURCES_FILE", path(&sources))], variables].concat()).await;
    let service = Service { process, publisher: Publisher::connect(rabbit.url()).await, redis, rabbit };
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    (service, receiver)
}

/// The id and the body of the first deliveries, which must have the type `order.paid`.
async fn paid_orders(receiver: &Receiver, count: usize) -> Vec<String> {
    let requests = receiver.wait_for(count, TIMEOUT).await;
    assert!(requests.iter().all(|request| request.header("x-webhook-event") == Some("order.paid")));
    requests.iter().map(|request| format!("{} {}", request.header("webhook-id").unwrap(), request.text())).collect()
}

async fn until_metric(service: &Service, series: &str, value: f64) {
    until(&format!("{series} is {value}"), TIMEOUT, async || metric(&service.process, series).await == value).await;
}

/// Publishes three seats with one id, the first of them twice, and another event. Waits until that has arrived.
async fn publish_seats(service: &Service) {
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    for (number, seat) in [1, 2, 1, 3].into_iter().enumerate() {
        let body = json!({"event_id": "concert-7", "seat": seat}).to_string();
        service.publisher.event("message.sent", "acme", &format!("m{number}"), body.as_bytes()).await;
    }
    service.publisher.event("message.sent", "acme", "last", br#"{"seat": 4}"#).await;
    let seats: Vec<_> = receiver.wait_for(2, TIMEOUT).await.iter().map(|it| it.json()["seat"].clone()).collect();
    assert_eq!(seats, [1, 4]);
    until_metric(service, "recadero_events_id_conflicts_total", 2.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_known_id_with_other_content_is_discarded_counted_and_logged_on_request() {
    let service = Service::start(&[("RECADERO_ID_CONFLICTS", "discard")]).await;
    publish_seats(&service).await;
    assert_eq!(metric(&service.process, "recadero_events_duplicate_total").await, 3.0);
    let log = service.process.log();
    let warnings: Vec<_> = log.lines().filter(|line| line.contains("other content")).collect();
    assert!(matches!(warnings[..], [line] if line.contains("concert-7") && line.contains("its own id")), "{log}");
    assert_eq!(service.call("GET", "/v1/rejected", Value::Null).await["data"], json!([]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_known_id_with_other_content_is_kept_as_rejected() {
    let service = Service::start(&[]).await;
    publish_seats(&service).await;
    let rejected = service.call("GET", "/v1/rejected", Value::Null).await;
    let kept = rejected["data"].as_array().unwrap().iter().map(|it| format!("{} {}", it["reason"], it["message_id"]));
    assert_eq!(kept.collect::<Vec<_>>(), [r#""id_conflict" "m1""#, r#""id_conflict" "m3""#]);
    assert!(rejected["data"][0]["detail"].as_str().unwrap().contains("with a new id"), "{rejected}");
    assert_eq!(metric(&service.process, "recadero_events_duplicate_total").await, 1.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_sources_of_the_guide_read_spring_masstransit_and_debezium() {
    let (service, receiver) = start_with_guide(&[]).await;
    let spring = with_headers(&[("__TypeId__", "com.shop.OrderPaid")]).with_message_id("spring".into());
    let spring = spring.with_content_encoding("gzip:UTF-8".into());
    service.publisher.message("spring.events", "orders", spring, &gzip(br#"{"tenant":7}"#)).await;
    let masstransit = "\u{feff}{\"messageId\": \"mt\", \"message\": {\"tenant\": \"7\"}}";
    service.publisher.message("Shop:GiftOrderPaid", "", BasicProperties::default(), masstransit.as_bytes()).await;
    let outbox = json!({"schema": {"type": "string"}, "payload": "{\"tenant\": 7, \"total\": 1.50}"}).to_string();
    let debezium = with_headers(&[("eventType", "order.paid"), ("id", "outbox")]);
    service.publisher.message("outbox.events", "orders", debezium, outbox.as_bytes()).await;
    service.publisher.message(EXCHANGE, "order.paid", event("7", "own"), &gzip("\u{feff}{ }".as_bytes())).await;
    let expected = [
        r#"spring {"tenant":7}"#,
        r#"mt {"tenant": "7"}"#,
        r#"outbox {"tenant": 7, "total": 1.50}"#,
        r#"own {"event_type":"order.paid","event_id":"own"}"#,
    ];
    assert_eq!(paid_orders(&receiver, 4).await, expected);
}

#[tokio::test]
async fn publish_check_shows_renamed_types_other_exchanges_and_compressed_bodies() {
    let body =
        base64::Engine::encode(&base64::engine::general_purpose::STANDARD, gzip(br#"{"tenant":7,"eventId":"1"}"#));
    let samples = [
        json!({"exchange": "messages", "headers": {"type": "App\\Message\\OrderPaid"}, "body_base64": body}),
        json!({"exchange": "Shop:OrderPaid_delay", "body": {"messageId": "2", "message": {"tenant": 7}}}),
        json!({"exchange": "messages", "headers": {"type": "App\\Message\\Other"}, "body": {}}),
    ];
    let (sources, samples) = (file(&sources_of_guide()), file(&samples.map(|it| it.to_string()).join("\n")));
    let (status, output) =
        run(&["publish", "--check", "--file", path(&samples), "--sources-file", path(&sources)], &[TYPES]).await;
    for expected in [
        "  event_type  order.paid (renamed from App\\Message\\OrderPaid)\n",
        "  payload     {\"tenant\":7,\"eventId\":\"1\"}\n",
        "  source      Shop:OrderPaid (published to Shop:OrderPaid_delay)\n",
        "line 3: ignored: source messages: this installation does not know the event type",
    ] {
        assert!(status == 0 && output.contains(expected), "{expected} in {output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn doctor_and_the_console_show_the_ignored_types_with_their_exchanges() {
    let (service, _receiver) = start_with_guide(&[("RECADERO_UNKNOWN_EVENT_TYPES", "ignore")]).await;
    let publisher = &service.publisher;
    publisher.message("messages", "", with_headers(&[("type", "App\\<b>Refund")]), b"not JSON").await;
    publisher.message("nest.events", "", BasicProperties::default(), br#"{"pattern": "cart.left"}"#).await;
    publisher.message("Shop:Unlisted", "some.key", BasicProperties::default(), b"{}").await;
    for number in 0..100 {
        publisher.event(&format!("order.{number}.paid"), "7", "1", b"{}").await;
    }
    let (redis_url, name_server, closed) = (service.redis.url(), start_name_server(), crate::rig::ports::Port::take());
    let management = format!("http://127.0.0.1:{}", closed.number());
    let variables = [
        ("RECADERO_REDIS_URL", &*redis_url),
        ("RECADERO_AMQP_URL", service.rabbit.url()),
        ("RECADERO_NAME_SERVERS", &name_server),
    ];
    let diagnose = async || run(&["doctor", "--management-url", &management], &variables).await.1;
    until("doctor lists them", TIMEOUT, async || diagnose().await.matches("was ignored at").count() == 3 + 16).await;
    let findings = diagnose().await;
    for expected in [
        r#""App\<b>Refund" from the exchange messages"#,
        r#""cart.left" from the exchange nest.events"#,
        r#""some.key" from the exchange Shop:Unlisted"#,
        r#""order.0.paid" from Recadero's exchange"#,
    ] {
        assert!(findings.contains(expected), "{expected} in {findings}");
    }
    let page = crate::operations::roles::page_for_operators(&service.process).await;
    assert!(page.contains("<code>cart.left</code>") && page.contains("<code>Shop:Unlisted</code>"), "{page}");
    assert!(page.contains("Refund") && !page.contains("<b>Refund"), "{page}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn bodies_that_inflate_are_refused_or_taken_in_turn_under_a_cap_on_memory() {
    const MEBIBYTE: usize = 1 << 20;
    let service = Service::start(&[("RECADERO_MAX_EVENT_BYTES", "4MiB"), ("RECADERO_ROLES", "router,api")]).await;
    let status = || std::fs::read_to_string(format!("/proc/{}/status", service.process.pid())).unwrap();
    let bytes = |name| {
        status().lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse::<usize>().ok())
    };
    let cap = format!("--data={}", bytes("VmData:").unwrap() * 1024 + 200 * MEBIBYTE);
    let pid = service.process.pid().to_string();
    assert!(std::process::Command::new("prlimit").args(["--pid", &pid, &cap]).status().unwrap().success());

    let spaces = gzip(&vec![b' '; MEBIBYTE]);
    service.publisher.message(EXCHANGE, "message.sent", event("acme", "3GiB"), &spaces.repeat(3 << 10)).await;
    until_metric(&service, "recadero_events_rejected_total{reason=\"too_large\"}", 1.0).await;

    // Each is within the limit, but not all together. They arrive while the store does not answer.
    let large = [gzip(br#"{"text": ""#), spaces, gzip(br#""}"#)].concat();
    service.redis.cli(&["CLIENT", "PAUSE", "3000", "WRITE"]).await;
    for number in 0..300 {
        service.publisher.message(EXCHANGE, "message.sent", event("acme", &number.to_string()), &large).await;
    }
    let is_done = async || metric(&service.process, "recadero_events_unmatched_total").await == 300.0;
    until("all are taken", 4 * TIMEOUT, is_done).await;
}
