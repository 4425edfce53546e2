//! What operators see of a running process: its log and its metrics.

use std::io::ErrorKind::WouldBlock;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::net::{TcpSocket, TcpStream};

use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

/// The fields of the log lines with this message.
fn lines(log: &str, message: &str) -> Vec<Value> {
    let lines = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap_or_else(|e| panic!("{line}: {e}")));
    lines.filter(|line| line["message"] == message).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_log_says_what_runs_and_what_is_in_progress_when_it_stops() {
    let variables = [
        ("RECADERO_LOG_FORMAT", "json"),
        ("RECADERO_LOG", "debug"),
        ("RECADERO_MAX_INFLIGTH", "7"),
        ("RECADERO_SHUTDOWN_GRACE", "1s"),
        ("RECADERO_TIMEOUT", "1m"),
    ];
    let mut service = Service::start(&variables).await;
    let receiver = Receiver::with_responses(vec![Response::status(500), Response::hang()]).await;
    let failing = service.connect("acme", &receiver.url()).await;
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    service.publisher.event("message.sent", "acme", "bad", b"{").await;
    receiver.wait_for(1, TIMEOUT).await;
    let hanging = service.connect("other", &receiver.url()).await;
    service.publisher.event("message.sent", "other", "e2", b"{}").await;
    receiver.wait_for(2, TIMEOUT).await;
    until("the metrics show the attempt", TIMEOUT, async || {
        // The failed attempt counts too until its commit has returned.
        metric(&service.process, r#"recadero_deliveries_inflight{pool="healthy"}"#).await == 0.0
            && metric(&service.process, r#"recadero_deliveries_inflight{pool="slow"}"#).await == 1.0
    })
    .await;
    until("the message is rejected", TIMEOUT, async || service.process.log().contains("message rejected")).await;
    service.process.term(TIMEOUT).await;
    let log = service.process.log();

    let started = &lines(&log, "recadero starting")[0];
    assert_eq!(
        (&started["version"], &started["roles"]),
        (&env!("CARGO_PKG_VERSION").into(), &"router+deliverer+api+notifier".into())
    );
    let addresses = &lines(&log, "addresses")[0];
    assert_eq!(addresses["redis"], service.redis.url());
    assert!(addresses["rabbitmq"].as_str().unwrap().starts_with("amqp://127.0.0.1:"), "{addresses}");
    assert_eq!(lines(&log, "limits")[0]["max_inflight"], 1024);
    let unknown = &lines(&log, "unknown environment variable; it has no effect")[0];
    assert_eq!(
        (&unknown["variable"], &unknown["nearest"]),
        (&"RECADERO_MAX_INFLIGTH".into(), &"RECADERO_MAX_INFLIGHT".into())
    );

    let routed = &lines(&log, "event routed")[0];
    assert_eq!((&routed["workspace"], &routed["event_id"]), (&"acme".into(), &"e1".into()), "{routed}");
    let failed = &lines(&log, "attempt failed")[0];
    let expected = json!(["acme", failing.id, "e1"]);
    assert_eq!(json!([failed["workspace"], failed["endpoint"], failed["event_id"]]), expected, "{failed}");
    let rejected = &lines(&log, "message rejected")[0];
    assert_eq!(
        json!([rejected["workspace"], rejected["event_id"], rejected["reason"]]),
        json!(["acme", "bad", "not_json"])
    );

    let stopping = &lines(&log, "stopping; finishing attempts in progress")[0];
    assert_eq!(
        json!([stopping["signal"], stopping["attempts"], stopping["grace"]]),
        json!(["SIGTERM", 1, "1s"]),
        "{stopping}"
    );
    assert!(!log.contains("Some(") && !log.contains("guest"), "{log}");
    drop(hanging);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_metrics_count_deliverable_events_and_those_in_rabbitmq() {
    // With one partition, maintenance soon reaches the endpoint.
    let mut service = Service::start(&[("RECADERO_PARTITIONS", "1")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.publisher.event("message.sent", "acme", "e0", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    let created = r#"method="POST",route="/v1/workspaces/{workspace}/endpoints",status="201""#;
    let created = format!("recadero_api_request_duration_seconds_count{{{created}}}");
    assert_eq!(metric(&service.process, &created).await, 1.0);
    until("the delivery is counted", TIMEOUT, async || {
        metric(&service.process, r#"recadero_delivery_latency_seconds_bucket{queued="false",le="5"}"#).await == 1.0
    })
    .await;
    assert_eq!(metric(&service.process, r#"recadero_deliveries_inflight_max{pool="healthy"}"#).await, 768.0);

    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    for number in 1..=3 {
        service.publisher.event("message.sent", "acme", &format!("e{number}"), b"{}").await;
    }
    let is_measured = async || service.process.metrics().await.contains("recadero_backlog_events{");
    until("the backlog is measured", TIMEOUT, is_measured).await;
    let backlog =
        async |status: &str| metric(&service.process, &format!("recadero_backlog_events{{status=\"{status}\"}}")).await;
    until("the events are counted as those of a disabled endpoint", TIMEOUT, async || {
        (backlog("enabled").await, backlog("disabled").await) == (0.0, 3.0)
    })
    .await;

    // While Redis is down, events stay in RabbitMQ. The second check finds that they have waited.
    service.redis.kill();
    for number in 4..=6 {
        service.publisher.event("message.sent", "acme", &format!("e{number}"), b"{}").await;
    }
    let lag = |metrics: &str| {
        let series = metrics
            .lines()
            .find_map(|line| line.strip_prefix("recadero_intake_queue_lag_seconds{queue=\"recadero.events.0\"} "));
        series.map(|value| value.parse::<f64>().unwrap())
    };
    until("the oldest message has waited for some time", TIMEOUT, async || {
        lag(&service.process.metrics().await).is_some_and(|lag| lag > 0.0)
    })
    .await;
    assert_eq!(metric(&service.process, r#"recadero_server_connected{server="rabbitmq"}"#).await, 1.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn idle_connections_to_the_ops_port_are_limited_and_do_not_block_probes() {
    const CONNECTIONS: u8 = 160;
    let service = Service::start(&[]).await;
    let ops = service.process.ops();
    let address = ops.trim_start_matches("http://").parse().unwrap();
    for (addresses, open_max) in [(1, 16), (16, 128)] {
        let mut connections = Vec::new();
        for number in 0..CONNECTIONS {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 1, 1 + number % addresses], 0).into()).unwrap();
            connections.push(socket.connect(address).await.unwrap());
        }
        let is_open = |stream: &&TcpStream| stream.try_read(&mut [0]).is_err_and(|error| error.kind() == WouldBlock);
        let is_limited = async || connections.iter().filter(is_open).count() <= open_max;
        // Shorter than the time after which idle connections are closed anyway.
        until("the connections beyond the limit are closed", Duration::from_secs(15), is_limited).await;
        let client = reqwest::Client::builder().timeout(Duration::from_secs(10)).build().unwrap();
        for path in ["healthz", "readyz", "metrics"] {
            assert_eq!(client.get(format!("{ops}/{path}")).send().await.unwrap().status(), 200, "{path}");
        }
    }
}
