//! `X-Webhook-Workspace` names the workspace of a request.

use std::collections::BTreeMap;

use recadero_core::webhook::challenge;
use serde_json::{Value, json};

use crate::operations::damage::console_page;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::service::{Endpoint, Service, TIMEOUT};

const NAME: &str = "X-Webhook-Workspace";

/// All values of the header, so that a second one is noticed.
fn values(request: &Request) -> Vec<&str> {
    let headers = request.headers.iter().filter(|(name, _)| name.eq_ignore_ascii_case(NAME));
    headers.map(|(_, value)| value.as_str()).collect()
}

/// Delivers the event `e1`, and then sends a test event. Returns the values of the header in both requests.
async fn of_event_and_test(service: &Service, endpoint: &Endpoint, receiver: &Receiver) -> Vec<String> {
    let earlier = receiver.count();
    service.publisher.event("message.sent", &endpoint.workspace, "e1", b"{}").await;
    receiver.wait_for(earlier + 1, TIMEOUT).await;
    service.until_idle(endpoint).await;
    service.call_endpoint(endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    let requests = receiver.wait_for(earlier + 2, TIMEOUT).await;
    assert_eq!(requests[earlier + 1].header("x-webhook-test"), Some("true"));
    requests[earlier..].iter().map(|request| values(request).join(", ")).collect()
}

/// The headers that the API shows for the event `e1`.
async fn shown_headers(service: &Service, endpoint: &Endpoint) -> Value {
    service.call_endpoint(endpoint, "GET", "/events/e1", Value::Null).await["headers"].take()
}

/// The API and the console show the headers with which the event `e1` was sent.
async fn assert_shown_as_sent(service: &Service, endpoint: &Endpoint, request: &Request) {
    let lower_case = |(name, value): &(String, String)| (name.to_ascii_lowercase(), value.clone());
    let mut sent: BTreeMap<_, _> = request.headers.iter().map(lower_case).collect();
    // These belong to HTTP, not to the event.
    sent.retain(|name, _| !["host", "content-length"].contains(&name.as_str()));
    assert_eq!(shown_headers(service, endpoint).await, json!(sent));

    let path = format!("/workspaces/{}/endpoints/{}/events/e1", endpoint.workspace, endpoint.id);
    let page = console_page(&service.process, &path).await;
    assert!(page.contains("x-webhook-attempt: 1"), "{page}");
    match request.header(NAME) {
        Some(value) => assert!(page.contains(&format!("x-webhook-workspace: {value}")), "{page}"),
        None => assert!(!page.contains("x-webhook-workspace"), "{page}"),
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn deliveries_batches_and_test_events_name_their_workspace() {
    let service = Service::start(&[]).await;
    for (workspace, is_batched) in [("acme", false), ("globex", true)] {
        let receiver = Receiver::ok().await;
        let mut settings = json!({"url": receiver.url(), "events": ["*"]});
        if is_batched {
            settings["batch"] = json!({});
        }
        let endpoint = service.connect_with(workspace, settings).await;
        assert_eq!(of_event_and_test(&service, &endpoint, &receiver).await, [workspace; 2]);
        let delivery = receiver.requests().remove(0);
        assert_eq!(delivery.header("x-webhook-batch").is_some(), is_batched);
        assert_shown_as_sent(&service, &endpoint, &delivery).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_challenge_of_a_url_does_not_name_the_workspace() {
    let service = Service::start(&[("RECADERO_VERIFY_URLS", "true")]).await;
    let receiver = Receiver::start(|request| Response::ok().body(challenge::answer(&request.body))).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    for request in receiver.wait_for(1, TIMEOUT).await {
        assert_eq!((request.header("x-webhook-event"), request.header(NAME)), (Some(challenge::EVENT_TYPE), None));
    }
    assert_eq!(of_event_and_test(&service, &endpoint, &receiver).await, ["acme"; 2]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_operator_can_turn_the_header_off() {
    let service = Service::start(&[("RECADERO_WORKSPACE_HEADER", "false")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    of_event_and_test(&service, &endpoint, &receiver).await;
    let requests = receiver.requests();
    assert_eq!([requests[0].header(NAME), requests[1].header(NAME)], [None, None]);
    assert_shown_as_sent(&service, &endpoint, &requests[0]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoints_own_header_of_that_name_wins() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let settings = json!({"url": receiver.url(), "events": ["*"], "headers": {NAME: "mine"}});
    let endpoint = service.connect_with("acme", settings).await;
    assert_eq!(of_event_and_test(&service, &endpoint, &receiver).await, ["mine"; 2]);
    assert_eq!(shown_headers(&service, &endpoint).await["x-webhook-workspace"], "(hidden)");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_custom_signatures_header_of_that_name_wins() {
    let described = format!("{{header: X-Shop-Signature, type_header: {NAME}}}");
    let service = Service::start(&[("RECADERO_SIGNATURE", &described)]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    assert_eq!(of_event_and_test(&service, &endpoint, &receiver).await, ["message.sent"; 2]);
    assert_shown_as_sent(&service, &endpoint, &receiver.requests()[0]).await;
}
