//! `docs/guides/receiving.md`: finds events that a receiver has missed.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::json;

use super::example;
use crate::rig::python::python;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::service::{Endpoint, Service, TIMEOUT};

/// What `find_missed.py` prints for the numbers that a receiver has stored.
async fn find_missed(service: &Service, endpoint: &Endpoint, numbers: &'static str) -> String {
    let url = format!("{}{}", service.process.http(), endpoint.path());
    let mut script = Command::new(python().await);
    script.arg(example("find_missed.py")).arg(url).env("TOKEN", ADMIN_TOKEN);
    script.stdin(Stdio::piped()).stdout(Stdio::piped());
    let run = move || {
        let mut script = script.spawn().unwrap();
        script.stdin.take().unwrap().write_all(numbers.as_bytes()).unwrap();
        script.wait_with_output().unwrap()
    };
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_a_receiver_has_missed_are_sent_again() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for id in ["first", "missed/1", "last"] {
        service.publisher.event("message.sent", "acme", id, b"{}").await;
    }
    receiver.wait_for(3, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    assert_eq!(find_missed(&service, &endpoint, "1\n3\n").await, "2\tmissed/1\tdelivered\tsent again\n");
    let again = receiver.wait_for(4, TIMEOUT).await.remove(3);
    let headers = ["webhook-id", "x-webhook-resend", "x-webhook-sequence"].map(|name| again.header(name));
    assert_eq!(headers, [Some("missed/1"), Some("true"), Some("4")]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_withdrawn_event_leaves_a_sequence_gap_and_is_not_sent_again() {
    let service = Service::start(&[("RECADERO_GENTLE_ENABLE", "false")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for (event_type, id) in [("message.sent", "first"), ("contact.created", "sent")] {
        service.publisher.event(event_type, "acme", id, b"{}").await;
    }
    receiver.wait_for(2, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    service.call_endpoint(&endpoint, "POST", "/disable", json!(null)).await;
    for (event_type, id) in [("contact.created", "unsent"), ("message.sent", "last")] {
        service.publisher.event(event_type, "acme", id, b"{}").await;
    }
    service.until_endpoint(&endpoint, "two events wait", |shown| shown["backlog"]["events"] == 2).await;
    let recall = json!({"event_types": ["contact.created"], "since": "2020-01-01T00:00:00Z", "workspace": "acme"});
    service.call("POST", "/v1/recalls", recall).await;
    service.call_endpoint(&endpoint, "POST", "/enable", json!(null)).await;
    service.until_idle(&endpoint).await;

    // The receiver has lost the event that it got before the recall.
    let refusal = "the platform has withdrawn this event, so it is not sent again";
    assert_eq!(find_missed(&service, &endpoint, "1\n4\n").await, format!("2\tsent\tdelivered\t{refusal}\n"));
    service.until_idle(&endpoint).await;
    let requests = receiver.requests();
    let numbers: Vec<_> = requests.iter().map(|request| request.header("x-webhook-sequence").unwrap()).collect();
    assert_eq!(numbers, ["1", "2", "4"]);
}
