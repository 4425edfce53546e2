//! What an endpoint's owner gets back after the receiver has failed for long, on real servers.

use serde_json::{Value, json};

use crate::faults::installation::OutcomeQueue;
use crate::rig::publish::Publisher;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const QUICK_RETRIES: (&str, &str) = ("RECADERO_RETRY_DELAYS", "10ms,10ms,10ms");

/// Publishes the events `1` to `count`, and returns their ids.
async fn publish(publisher: &Publisher, workspace: &str, count: usize) -> Vec<String> {
    let ids: Vec<String> = (1..=count).map(|number| number.to_string()).collect();
    publisher.events(ids.iter().map(|id| ("message.sent", workspace, id.as_str(), &b"{}"[..]))).await;
    ids
}

/// The ids of the requests from a position on.
fn ids_from(receiver: &Receiver, first: usize) -> Vec<String> {
    receiver.requests()[first..].iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn drops_are_told_and_enabling_with_all_delivers_every_event_once_in_order() {
    let service = Service::start(&[QUICK_RETRIES, ("RECADERO_GENTLE_ENABLE", "false")]).await;
    let warnings = OutcomeQueue::bind(&service.rabbit, "endpoint.warning").await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let ids = publish(&service.publisher, "acme", 25).await;
    let is_disabled = |shown: &Value| shown["status"] == "disabled" && shown["backlog"]["events"] == 18;
    service.until_endpoint(&endpoint, "the quota disables the endpoint", is_disabled).await;
    assert_eq!(service.get_endpoint(&endpoint).await["dropped"]["events"], 7);
    let warnings = warnings.at_least(2).await;
    assert_eq!(warnings.len(), 2, "one of the first drop and one of the quota: {warnings:?}");

    let failures = receiver.count();
    receiver.respond_with(|_| Response::ok());
    let enabled = service.call_endpoint(&endpoint, "POST", "/enable", json!({"backlog": "all"})).await;
    assert_eq!(["restored", "left", "gone"].map(|name| enabled[name].as_u64()), [7, 0, 0].map(Some));
    service.until_idle(&endpoint).await;
    assert_eq!(ids_from(&receiver, failures), ids);
    let sequence = receiver.requests()[failures].header("x-webhook-sequence").map(str::to_owned);
    assert_eq!(sequence.as_deref(), Some("1"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_hold_one_bad_event_stops_the_endpoint_until_it_is_skipped() {
    let service = Service::start(&[QUICK_RETRIES, ("RECADERO_ON_EXHAUSTED", "hold")]).await;
    let is_bad = |request: &crate::rig::receiver::Request| request.header("webhook-id") == Some("2");
    let receiver = Receiver::start(move |request| Response::status(if is_bad(request) { 500 } else { 200 })).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    publish(&service.publisher, "acme", 3).await;
    let is_held = |shown: &Value| shown["disabled"]["reason"] == "exhausted" && shown["backlog"]["events"] == 2;
    service.until_endpoint(&endpoint, "the event is held", is_held).await;
    assert_eq!(service.get_endpoint(&endpoint).await["dropped"]["events"], 0);
    let counted =
        async || metric(&service.process, r#"recadero_endpoints_disabled_total{reason="exhausted"}"#).await == 1.0;
    until("the disabling is counted", TIMEOUT, counted).await;

    service.call_endpoint(&endpoint, "POST", "/events/2/skip", Value::Null).await;
    service.call_endpoint(&endpoint, "POST", "/enable", json!({"backlog": "all"})).await;
    service.until_idle(&endpoint).await;
    assert_eq!(ids_from(&receiver, 0), ["1", "2", "2", "2", "2", "3"]);
}
