//! Egress outages: they are never a customer's failure, and a
//! customer's failure is never taken for one.

mod customers;
mod dead_hosts;
mod probes;
mod real_network;
mod server_fixture;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use recadero_core::webhook::challenge;
use serde_json::{Value, json};

use self::server_fixture::{NameServer, Proxy, ProxyState};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT, metric};

/// With these, two failed attempts would drop an event and disable its endpoint.
const STRICT: [(&str, &str); 2] = [("RECADERO_RETRY_DELAYS", "100ms"), ("RECADERO_QUOTA_LIMIT", "1")];

async fn publish(service: &Service, workspace: &str, id: &str) {
    service.publisher.event("message.sent", workspace, id, b"{}").await;
}

async fn postponed(service: &Service, reason: &str) -> f64 {
    metric(&service.process, &format!("recadero_deliveries_postponed_total{{reason=\"{reason}\"}}")).await
}

async fn until_postponed(service: &Service, reason: &str, count: f64) {
    until("attempts are postponed", TIMEOUT, async || postponed(service, reason).await >= count).await;
}

/// Waits until the events of an endpoint have arrived, and checks that the log has nothing else.
async fn assert_only_delivered(service: &Service, endpoint: &Endpoint, ids: &[&str]) {
    until("the events are delivered", TIMEOUT, async || service.attempts(endpoint).await.len() >= ids.len()).await;
    let attempts = service.attempts(endpoint).await;
    let rows: Vec<_> = attempts.iter().map(|row| json!([row["event_id"], row["attempt"], row["outcome"]])).collect();
    assert_eq!(rows, ids.iter().map(|id| json!([id, 1, "delivered"])).collect::<Vec<_>>());
    assert_eq!(service.failures(&endpoint.workspace).await, 0);
}

/// The reason of an endpoint's first attempt.
async fn first_failure(service: &Service, endpoint: &Endpoint) -> Value {
    until("an attempt is recorded", TIMEOUT, async || !service.attempts(endpoint).await.is_empty()).await;
    service.attempts(endpoint).await[0]["reason"].clone()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_the_proxy_is_unusable_events_and_notices_wait_and_nothing_is_counted() {
    let receiver = Receiver::start(|_| Response::ok().body(r#"{"access_token":"t","token_type":"bearer"}"#)).await;
    let mut proxy = Proxy::start(ProxyState::Unauthorized).await;
    let service = Service::start(&[STRICT[0], STRICT[1], ("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    let plain = service.connect("acme", &receiver.url()).await;
    let auth = json!({"type": "oauth2", "token_url": receiver.url(), "client_id": "c", "client_secret": "s"});
    let with_token = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "auth": auth})).await;
    let noticed = service.connect("other", &receiver.url()).await;
    service.call("PUT", "/v1/workspaces/other/notices/webhook", json!({"url": receiver.url() + "/notice"})).await;
    let started = Instant::now();
    service.call_endpoint(&noticed, "POST", "/disable", Value::Null).await;
    publish(&service, "acme", "1").await;
    publish(&service, "acme", "2").await;

    until("the proxy is asked again", TIMEOUT, async || proxy.connections() >= 5).await;
    assert_eq!(service.attempts(&plain).await, Vec::<Value>::new());
    // Two lanes and a notice, each at most every two seconds.
    assert!(proxy.connections() as u64 <= 3 * (started.elapsed().as_secs() / 2 + 1), "{}", proxy.connections());
    let test_event = json!({"event_type": "message.sent"});
    let (status, problem) = service.process.api("POST", &format!("{}/test", plain.path()), Some(&test_event)).await;
    assert!(status == 503 && problem.to_string().contains("the receiver is not at fault"), "{status} {problem}");
    proxy.set(ProxyState::Closing);
    until_postponed(&service, "proxy", postponed(&service, "proxy").await + 2.0).await;
    proxy.stop().await;
    until_postponed(&service, "proxy", postponed(&service, "proxy").await + 2.0).await;

    proxy.set(ProxyState::Working);
    proxy.listen().await;
    assert_only_delivered(&service, &plain, &["1", "2"]).await;
    assert_only_delivered(&service, &with_token, &["1", "2"]).await;
    until("the notice arrives", TIMEOUT, async || !receiver.requests_at("/notice").is_empty()).await;
    assert_eq!(metric(&service.process, r#"recadero_notices_total{channel="webhook",outcome="failed"}"#).await, 0.0);
    assert!(service.process.log().contains("it answers 407"), "{}", service.process.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_attempt_that_is_cut_off_because_the_proxy_stops_is_not_recorded() {
    let receiver = Receiver::with_responses(vec![Response::hang(), Response::ok()]).await;
    let mut proxy = Proxy::start(ProxyState::Working).await;
    let service = Service::start(&[STRICT[0], ("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    publish(&service, "acme", "1").await;
    receiver.wait_for(1, TIMEOUT).await;
    proxy.stop().await;
    until("the attempt ends", TIMEOUT, async || {
        let log = service.process.log();
        log.contains("egress proxy unavailable") || !service.attempts(&endpoint).await.is_empty()
    })
    .await;
    proxy.listen().await;
    assert_only_delivered(&service, &endpoint, &["1"]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn neither_a_recovery_nor_a_challenge_fails_because_the_proxy_is_down() {
    let receiver = Receiver::start(|request| match challenge::answer(&request.body) {
        answer if answer.is_empty() && request.number < 3 => Response::status(500),
        answer => Response::ok().body(answer),
    })
    .await;
    let mut proxy = Proxy::start(ProxyState::Working).await;
    let url = proxy.url();
    let variables = [("RECADERO_EGRESS_PROXY", &*url), ("RECADERO_RECOVERY", "3s"), ("RECADERO_VERIFY_URLS", "true")];
    let service = Service::start(&[&STRICT[..], &variables].concat()).await;
    let endpoint = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "recover": true})).await;
    publish(&service, "acme", "1").await;
    publish(&service, "acme", "2").await;
    service.until_endpoint(&endpoint, "the quota disables it", |shown| shown["status"] == "disabled").await;
    proxy.stop().await;

    let (status, problem) =
        service.process.api("PATCH", &endpoint.path(), Some(&json!({"url": receiver.url() + "/new"}))).await;
    assert_eq!((status, &problem["code"]), (503, &json!("overloaded")), "{problem}");
    until_postponed(&service, "proxy", 1.0).await;
    assert_eq!(service.attempts(&endpoint).await.len(), 2);
    proxy.listen().await;
    service.until_endpoint(&endpoint, "it recovers", |shown| shown["status"] == "enabled").await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_limits_of_a_backlog_apply_while_the_proxy_is_unusable() {
    let (receiver, proxy) = (Receiver::ok().await, Proxy::start(ProxyState::Unauthorized).await);
    let service = Service::start(&[
        ("RECADERO_EGRESS_PROXY", &proxy.url()),
        ("RECADERO_BACKLOG_MAX_AGE", "1s"),
        ("RECADERO_PARTITIONS", "1"),
    ])
    .await;
    let endpoint = service.connect("acme", &receiver.url().replace("http:", "https:")).await;
    publish(&service, "acme", "1").await;
    let dropped = async || metric(&service.process, r#"recadero_events_dropped_total{reason="backlog_age"}"#).await;
    until("the event is dropped for its age", TIMEOUT, async || dropped().await > 0.0).await;
    assert_eq!(service.attempts(&endpoint).await, Vec::<Value>::new());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn what_a_receiver_does_behind_a_working_proxy_is_its_failure() {
    let receiver = Receiver::start(|request| match request.path.as_str() {
        "/407" => Response::status(407).header("proxy-authenticate", "Basic"),
        _ => Response::close(),
    })
    .await;
    let mut gone = Receiver::ok().await;
    gone.stop();
    let proxy = Proxy::start(ProxyState::Working).await;
    let service = Service::start(&[("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    for (workspace, url, reason) in [
        ("a", receiver.url() + "/407", "status"),
        ("b", receiver.url() + "/closes", "protocol"),
        ("c", gone.url(), "connect"),
        ("d", receiver.url().replace("127.0.0.1", server_fixture::FORBIDDEN), "connect"),
    ] {
        let endpoint = service.connect(workspace, &url).await;
        publish(&service, workspace, "1").await;
        assert_eq!(first_failure(&service, &endpoint).await, reason, "{url}");
        assert_eq!(service.failures(workspace).await, 1);
    }
    assert_eq!(postponed(&service, "proxy").await, 0.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_the_name_servers_are_down_events_wait_and_nothing_is_counted() {
    // With the shorter time limit, attempts end before their lookups do.
    tokio::join!(assert_events_wait_for_the_name_servers("5s"), assert_events_wait_for_the_name_servers("1s"));
}

async fn assert_events_wait_for_the_name_servers(timeout: &str) {
    let is_up = Arc::new(AtomicBool::new(false));
    let answers = is_up.clone();
    let names = NameServer::start(move |_| answers.load(Ordering::SeqCst)).await;
    let variables = [STRICT[0], STRICT[1], ("RECADERO_NAME_SERVERS", &names.address()), ("RECADERO_TIMEOUT", timeout)];
    let (service, receiver) = (Service::start(&variables).await, Receiver::ok().await);
    let named = service.connect("acme", &receiver.url().replace("127.0.0.1", "acme.test")).await;
    let by_address = service.connect("other", &receiver.url()).await;
    // The DNS client answers for this name itself, which says nothing about the name servers.
    let local = service.connect("local", &receiver.url().replace("127.0.0.1", "a.localhost")).await;
    publish(&service, "acme", "1").await;
    until("the outage is noticed", TIMEOUT, async || {
        service.call_endpoint(&local, "POST", "/test", json!({"event_type": "message.sent"})).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(service.attempts(&named).await, Vec::<Value>::new());
        service.process.log().contains("name servers do not answer") && postponed(&service, "name_servers").await >= 2.0
    })
    .await;
    publish(&service, "other", "1").await;
    assert_only_delivered(&service, &by_address, &["1"]).await;
    is_up.store(true, Ordering::SeqCst);
    assert_only_delivered(&service, &named, &["1"]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_name_without_an_answer_is_the_failure_of_its_endpoint() {
    tokio::join!(
        assert_silent_name_fails(|name| name != "silent.test", false),
        // This server ignores all names but one, also the root zone.
        assert_silent_name_fails(|name| name == "known.test", true),
    );
}

async fn assert_silent_name_fails(answers: fn(&str) -> bool, uses_known_name: bool) {
    let (names, receiver) = (NameServer::start(answers).await, Receiver::ok().await);
    let service = Service::start(&[("RECADERO_NAME_SERVERS", &names.address()), ("RECADERO_TIMEOUT", "3s")]).await;
    if uses_known_name {
        let known = service.connect("other", &receiver.url().replace("127.0.0.1", "known.test")).await;
        publish(&service, "other", "1").await;
        assert_only_delivered(&service, &known, &["1"]).await;
    }
    let endpoint = service.connect("acme", "http://silent.test").await;
    publish(&service, "acme", "1").await;
    assert_eq!(first_failure(&service, &endpoint).await, "timeout");
    assert_eq!(postponed(&service, "name_servers").await, 0.0);
}
