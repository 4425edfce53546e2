//! What is left out of a request or a configuration gets the choice that loses nothing.

use std::ops::Range;

use serde_json::{Value, json};

use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};
use crate::service::{Endpoint, Service, metric};

async fn publish(service: &Service, numbers: Range<usize>, text: &str) {
    for number in numbers {
        let body = json!({"number": number, "text": text}).to_string();
        service.publisher.event("message.sent", "acme", &format!("e{number}"), body.as_bytes()).await;
    }
}

/// Waits until the receiver has these events, and asserts that it gets no others.
async fn expect(service: &Service, endpoint: &Endpoint, receiver: &Receiver, numbers: impl Iterator<Item = usize>) {
    let expected: Vec<_> = numbers.map(Value::from).collect();
    let requests = receiver.wait_for(expected.len(), TIMEOUT).await;
    assert_eq!(requests.iter().map(|request| request.json()["number"].clone()).collect::<Vec<_>>(), expected);
    service.until_idle(endpoint).await;
    assert_eq!(receiver.count(), expected.len());
}

async fn command(service: &Service, arguments: &[&str]) -> String {
    let url = service.process.http();
    let (status, output) = run(arguments, &[("RECADERO_API_URL", &url), ("RECADERO_API_TOKEN", ADMIN_TOKEN)]).await;
    assert_eq!(status, 0, "{output}");
    output
}

/// The quota has disabled the endpoint. Of 20 events, 7 are dropped and 13 wait. The receiver works again.
async fn after_an_outage() -> (Service, Endpoint, Receiver) {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "10ms,10ms,10ms")]).await;
    let broken = Receiver::start(|_| Response::status(500)).await;
    let endpoint = service.connect("acme", &broken.url()).await;
    publish(&service, 0..20, "").await;
    let is_over = |shown: &Value| shown["status"] == "disabled" && shown["backlog"]["events"] == 13;
    service.until_endpoint(&endpoint, "it is disabled with 13 waiting events", is_over).await;
    let receiver = Receiver::ok().await;
    service.call_endpoint(&endpoint, "PATCH", "", json!({"url": receiver.url()})).await;
    (service, endpoint, receiver)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_through_the_api_restores_dropped_events() {
    let (service, endpoint, receiver) = after_an_outage().await;
    assert_eq!(service.call_endpoint(&endpoint, "POST", "/enable", json!({})).await["restored"], 7);
    expect(&service, &endpoint, &receiver, 0..20).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_with_the_command_restores_dropped_events() {
    for is_bulk in [false, true] {
        let (service, endpoint, receiver) = after_an_outage().await;
        let which: &[&str] =
            if is_bulk { &["--disabled-since", "1h", "--yes"] } else { &["--workspace", "acme", &endpoint.id] };
        let output = command(&service, &[&["endpoints", "enable"], which].concat()).await;
        assert!(output.contains("7 restored"), "{output}");
        expect(&service, &endpoint, &receiver, 0..20).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_restores_nothing_that_another_sender_has_delivered() {
    let (service, endpoint, receiver) = after_an_outage().await;
    assert_eq!(service.call_endpoint(&endpoint, "POST", "/enable", json!({"after": "e19"})).await["removed"], 20);
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    service.call_endpoint(&endpoint, "POST", "/enable", json!({})).await;
    publish(&service, 20..21, "").await;
    expect(&service, &endpoint, &receiver, 20..21).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_command_replays_a_period_from_the_archive_unless_it_is_told_not_to() {
    let folder = tempfile::tempdir().unwrap();
    let service = Service::start(&[("RECADERO_ARCHIVE_URL", &format!("file://{}", folder.path().display()))]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    publish(&service, 0..200, "").await;
    expect(&service, &endpoint, &receiver, 0..200).await;
    let replay = ["endpoints", "replay", "--workspace", "acme", &endpoint.id, "--since", "1h"];
    assert_eq!(
        command(&service, &[&replay[..], &["--wait"]].concat()).await.lines().last(),
        Some("done, 200 of 200 delivered")
    );
    expect(&service, &endpoint, &receiver, (0..200).chain(0..200)).await;
    let output = command(&service, &[&replay[..], &["--archive=false", "--dry-run"]].concat()).await;
    assert!(output.contains("50 to resend") && output.contains("leave out --archive=false"), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_a_wrong_plan_has_kept_out_can_be_published_again_with_their_ids() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("file://{}", folder.path().display());
    let service = Service::start(&[("RECADERO_ARCHIVE_URL", &url), ("RECADERO_ARCHIVE_EVENTS", "all")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.call("PUT", "/v1/workspaces/acme", json!({"plan": "advance"})).await;
    publish(&service, 0..20, "").await;
    let unmatched = async || metric(&service.process, "recadero_events_unmatched_total").await == 20.0;
    until("no event has a lane", TIMEOUT, unmatched).await;
    service.set_advanced_plan("acme").await;
    publish(&service, 0..20, "").await;
    publish(&service, 0..21, "").await;
    expect(&service, &endpoint, &receiver, 0..21).await;
    let log = service.call("GET", "/v1/workspaces/acme/events?limit=100", Value::Null).await;
    assert_eq!(log["data"].as_array().unwrap().len(), 21, "the archive has each event once");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn raising_the_limit_on_events_does_not_lower_what_a_backlog_holds() {
    let service =
        Service::start(&[("RECADERO_BACKLOG_MAX_EVENTS", "200000"), ("RECADERO_REDIS_MAX_MEMORY", "1GiB")]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    // These exceed the plain limit of 64 MiB.
    publish(&service, 0..1_000, &"x".repeat(100_000)).await;
    service.until_endpoint(&endpoint, "all events wait", |shown| shown["backlog"]["events"] == 1_000).await;
}
