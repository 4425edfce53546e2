//! Batches, on real servers.

use std::sync::Arc;

use base64::prelude::*;
use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;

use crate::rig::nginx::Nginx;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT, metric};

const QUICK: [(&str, &str); 2] = [("RECADERO_RETRY_DELAYS", "10ms,10ms,10ms"), ("RECADERO_GENTLE_ENABLE", "false")];

/// A disabled endpoint with these fields, at which the events `1` to `count` wait. Every third is a comment.
async fn with_backlog(service: &Service, receiver: &Receiver, mut fields: Value, count: u64) -> Endpoint {
    fields["url"] = json!(receiver.url());
    with_backlog_of(service, "acme", fields, count, br#"{"n":1.50}"#).await
}

/// The same for a workspace, a URL among the fields, and a body.
async fn with_backlog_of(service: &Service, workspace: &str, mut fields: Value, count: u64, body: &[u8]) -> Endpoint {
    fields["events"] = json!(["*"]);
    let endpoint = service.connect_with(workspace, fields).await;
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    let ids: Vec<String> = (1..=count).map(|number| number.to_string()).collect();
    let types = ["message.sent", "message.sent", "comment.created"].into_iter().cycle();
    service.publisher.events(types.zip(&ids).map(|(of, id)| (of, workspace, id.as_str(), body))).await;
    service.until_endpoint(&endpoint, "all events wait", |shown| shown["backlog"]["events"] == count).await;
    endpoint
}

async fn drain(service: &Service, endpoint: &Endpoint) {
    service.call_endpoint(endpoint, "POST", "/enable", Value::Null).await;
    service.until_idle(endpoint).await;
}

fn members(request: &Request) -> Vec<u64> {
    let id = |member: &Value| member["id"].as_str().unwrap().parse().unwrap();
    request.json()["events"].as_array().unwrap().iter().map(id).collect()
}

fn batches(requests: &[Arc<Request>]) -> Vec<Vec<u64>> {
    requests.iter().map(|request| members(request)).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_batch_has_the_events_that_wait_and_is_signed_like_any_body() {
    let (service, receiver) = (Service::start(&QUICK).await, Receiver::ok().await);
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {}}), 201).await;
    drain(&service, &endpoint).await;
    let requests = receiver.requests();
    assert_eq!(batches(&requests), [Vec::from_iter(1..=100), Vec::from_iter(101..=200), vec![201]]);
    let payload = r#"{"n":1.50,"event_type":"comment.created","event_id":"201"}"#;
    let body = format!(r#"{{"events":[{{"id":"201","type":"comment.created","sequence":201,"payload":{payload}}}]}}"#);
    assert_eq!(requests[2].text(), body);

    let header = |name| requests[1].header(name).unwrap();
    let names = ["x-webhook-event", "x-webhook-batch", "x-webhook-sequence", "x-webhook-attempt"];
    assert_eq!(names.map(header), ["batch", "100", "101", "1"]);
    let key = BASE64_STANDARD.decode(endpoint.secret.strip_prefix("whsec_").unwrap()).unwrap();
    let signed = [header("webhook-id"), header("webhook-timestamp"), requests[1].text()].join(".");
    let mac = Hmac::<Sha256>::new_from_slice(&key).unwrap().chain_update(signed).finalize().into_bytes();
    assert_eq!(header("webhook-signature"), format!("v1,{}", BASE64_STANDARD.encode(mac)));

    let rows = service.call_endpoint(&endpoint, "GET", "/attempts?limit=2", Value::Null).await;
    assert_eq!(rows["data"][1]["batch"], header("webhook-id"));
    let delivered = r#"recadero_delivery_attempts_total{outcome="delivered",reason=""}"#;
    until("each event is counted", TIMEOUT, async || metric(&service.process, delivered).await == 201.0).await;
    assert_eq!(metric(&service.process, "recadero_batches_total").await, 3.0);
    assert_eq!(metric(&service.process, "recadero_batch_events_total").await, 201.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_bad_event_among_five_thousand_costs_only_itself() {
    const BAD: u64 = 2_537;
    let service = Service::start(&QUICK).await;
    let receiver = Receiver::start(|it| Response::status(if members(it).contains(&BAD) { 422 } else { 200 })).await;
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {}}), 5_000).await;
    drain(&service, &endpoint).await;
    let (refused, accepted): (Vec<_>, Vec<_>) =
        batches(&receiver.requests()).into_iter().partition(|it| it.contains(&BAD));
    assert!(accepted.concat().into_iter().eq((1..=5_000).filter(|id| *id != BAD)));
    assert!(receiver.count() < 90, "{} requests", receiver.count());
    assert_eq!((refused.iter().filter(|it| it.len() == 1).count(), service.failures("acme").await), (4, 4));
    assert_eq!(metric(&service.process, "recadero_batches_split_total").await, (refused.len() - 4) as f64);
    assert_eq!(service.get_endpoint(&endpoint).await["dropped"]["events"], 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receiver_with_a_lower_limit_gets_smaller_batches_without_a_failure() {
    let service = Service::start(&QUICK).await;
    let receiver = Receiver::start(|it| Response::status(if it.body.len() > 2_000 { 413 } else { 200 })).await;
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {"max_bytes": 10_000}}), 600).await;
    drain(&service, &endpoint).await;
    let (refused, accepted): (Vec<_>, Vec<_>) = receiver.requests().into_iter().partition(|it| it.body.len() > 2_000);
    assert!((9_800..=10_000).contains(&refused[0].body.len()));
    assert_eq!((refused.len(), service.failures("acme").await), (3, 0));
    assert_eq!(batches(&accepted).concat(), Vec::from_iter(1..=600));
}

/// What a firewall lets through.
const FIREWALL_BYTES: usize = 8 << 10;

/// Sends 100 events of 1 KB to a URL that refuses large requests, and checks that this costs nothing.
async fn assert_passes_firewall(service: &Service, workspace: &str, url: &str, receiver: &Receiver) {
    let body = json!({"text": "x".repeat(1_000)}).to_string();
    let endpoint = with_backlog_of(service, workspace, json!({"url": url, "batch": {}}), 100, body.as_bytes()).await;
    drain(service, &endpoint).await;
    let accepted: Vec<_> = receiver.requests().into_iter().filter(|it| it.body.len() <= FIREWALL_BYTES).collect();
    assert_eq!(batches(&accepted).concat(), Vec::from_iter(1..=100));
    let shown = service.get_endpoint(&endpoint).await;
    assert_eq!((&shown["dropped"]["events"], service.failures(workspace).await), (&json!(0), 0));
    let page = service.call_endpoint(&endpoint, "GET", "/attempts?limit=200", Value::Null).await;
    let failed: Vec<_> = page["data"].as_array().unwrap().iter().filter(|row| row["outcome"] == "failed").collect();
    assert!((1..=3).contains(&failed.len()) && failed.iter().all(|row| row["split"] == true), "{failed:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_limit_on_size_costs_no_event_and_no_quota_however_it_answers() {
    let service = &Service::start(&[QUICK[0], QUICK[1], ("RECADERO_TIMEOUT", "2s")]).await;
    let refusals =
        [("firewall", Response::status(403)), ("gateway", Response::status(504)), ("reset", Response::close())];
    let limited = refusals.map(async |(workspace, refusal)| {
        let script = move |it: &Request| if it.body.len() > FIREWALL_BYTES { refusal.clone() } else { Response::ok() };
        let receiver = Receiver::start(script).await;
        assert_passes_firewall(service, workspace, &receiver.url(), &receiver).await;
    });
    futures_util::future::join_all(limited).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn batches_pass_an_nginx_that_answers_403_to_large_bodies() {
    let (service, receiver) = (Service::start(&QUICK).await, Receiver::ok().await);
    let nginx = Nginx::start(&format!(
        "client_max_body_size {FIREWALL_BYTES};
         error_page 413 = @forbidden;
         location @forbidden {{ return 403; }}
         location / {{ proxy_pass {}; }}",
        receiver.url()
    ))
    .await;
    assert_passes_firewall(&service, "acme", &nginx.url(), &receiver).await;
    assert!(nginx.log().contains(" 403 "), "{}", nginx.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_firewall_that_dislikes_one_event_costs_only_that_event() {
    let service = Service::start(&QUICK).await;
    let receiver = Receiver::start(|it| Response::status(if members(it).contains(&20) { 403 } else { 200 })).await;
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {}}), 30).await;
    drain(&service, &endpoint).await;
    let accepted = batches(&receiver.requests()).into_iter().filter(|it| !it.contains(&20)).flatten();
    assert_eq!(Vec::from_iter(accepted), Vec::from_iter((1..=30).filter(|id| *id != 20)));
    assert_eq!(service.get_endpoint(&endpoint).await["dropped"]["events"], 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_batch_that_is_answered_with_retry_after_is_not_split() {
    let service = Service::start(&QUICK).await;
    let receiver =
        Receiver::with_responses(vec![Response::status(503).header("Retry-After", "1"), Response::ok()]).await;
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {}}), 4).await;
    drain(&service, &endpoint).await;
    assert_eq!(batches(&receiver.requests()), [[1, 2, 3, 4], [1, 2, 3, 4]]);
    assert_eq!((&service.attempts(&endpoint).await[0]["split"], service.failures("acme").await), (&json!(false), 1));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn after_a_crash_one_batch_is_sent_again_with_the_same_id() {
    let mut service = Service::start(&QUICK).await;
    let receiver = Receiver::start(|it| if members(it)[0] == 1 { Response::ok() } else { Response::hang() }).await;
    let endpoint = with_backlog(&service, &receiver, json!({"batch": {"max_events": 2}}), 5).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    receiver.wait_for(2, TIMEOUT).await;
    service.process.kill9();
    receiver.respond_with(|_| Response::ok());
    service.process.restart().await;
    let requests = receiver.wait_for(4, 2 * TIMEOUT).await;
    assert_eq!(batches(&requests), [vec![1, 2], vec![3, 4], vec![3, 4], vec![5]]);
    assert_eq!(requests[1].header("webhook-id"), requests[2].header("webhook-id"));
    assert_ne!(requests[0].header("webhook-id"), requests[1].header("webhook-id"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_rate_counts_requests_and_unsubscribed_events_are_left_out() {
    let (service, receiver) = (Service::start(&QUICK).await, Receiver::ok().await);
    let fields = json!({"batch": {"max_events": 6}, "rate": {"events": 1, "per_seconds": 3_600, "burst": 2}});
    let endpoint = with_backlog(&service, &receiver, fields, 13).await;
    service.call_endpoint(&endpoint, "PATCH", "", json!({"events": ["message.sent"]})).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    service.until_endpoint(&endpoint, "one event waits for its turn", |shown| shown["backlog"]["events"] == 1).await;
    assert_eq!(batches(&receiver.requests()), [[1, 2, 4, 5], [7, 8, 10, 11]]);
    let rows = service.attempts(&endpoint).await;
    let skipped = rows.iter().filter(|row| row["outcome"] == "skipped").map(|row| row["event_id"].as_str().unwrap());
    assert_eq!((rows.len(), Vec::from_iter(skipped)), (12, vec!["3", "6", "9", "12"]));
}
