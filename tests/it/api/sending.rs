//! Requests to the API that end in a delivery: publishing, resending and test events.

use std::collections::BTreeMap;

use lapin::types::AMQPValue;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::rig::publish::{EXCHANGE, headers};
use crate::rig::receiver::{Receiver, Response};
use crate::service::{Service, TIMEOUT};

/// The trace context of a publisher.
const TRACEPARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_published_over_http_is_delivered_once_with_signatures() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let publish = async |body: Value| service.call("POST", "/v1/workspaces/acme/events", body).await;
    for _ in 0..2 {
        let response = publish(json!({"event_type": "message.sent", "event_id": "e1", "n": 1})).await;
        assert_eq!(response, json!({"event_id": "e1"}));
    }
    let created = publish(json!({"event_type": "contact.created"})).await;
    let requests = receiver.wait_for(2, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    assert_eq!(receiver.count(), 2, "an id is delivered only once");
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(ids, ["e1", created["event_id"].as_str().unwrap()]);
    let secret = Secret::parse(&endpoint.secret).unwrap();
    assert_eq!(requests[0].header("x-webhook-signature").unwrap(), secret.sign_body(&requests[0].body).as_str());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_api_shows_the_payload_and_headers_that_were_sent() {
    let service = Service::start(&[("RECADERO_TIMEOUT", "60s")]).await;
    let gate = watch::channel(0).0;
    let receiver_gate = gate.clone();
    let receiver = Receiver::start(move |request| Response::ok().gated(&receiver_gate, request)).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let rotated = service.call_endpoint(&endpoint, "POST", "/rotate-secret", Value::Null).await;
    for id in ["e1", "e2"] {
        let traceparent = AMQPValue::LongString(TRACEPARENT.into());
        let workspace = AMQPValue::LongString("acme".into());
        let properties = headers(&[("workspace_id", workspace), ("traceparent", traceparent)]);
        let body = format!(r#"{{"n":"{id}"}}"#);
        service
            .publisher
            .message(EXCHANGE, "message.sent", properties.with_message_id(id.into()), body.as_bytes())
            .await;
    }
    receiver.wait_for(1, TIMEOUT).await;
    let event_page =
        async |id: &str| service.call_endpoint(&endpoint, "GET", &format!("/events/{id}"), Value::Null).await;
    for id in ["e1", "e2"] {
        let shown = event_page(id).await;
        assert_eq!(
            (&shown["payload"]["n"], &shown["attempts"], &shown["headers"]),
            (&json!(id), &json!([]), &Value::Null)
        );
    }

    gate.send_replace(usize::MAX);
    let requests = receiver.wait_for(2, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    for (request, id) in requests.iter().zip(["e1", "e2"]) {
        let shown = event_page(id).await;
        assert_eq!(shown["payload"], request.json());
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let headers = shown["headers"].as_object().unwrap();
        let shown_headers: BTreeMap<_, _> = headers.iter().map(|(name, value)| (name.clone(), text(value))).collect();
        let lower_case = |(name, value): &(String, String)| (name.to_ascii_lowercase(), value.clone());
        let mut sent: BTreeMap<_, _> = request.headers.iter().map(lower_case).collect();
        // These belong to HTTP, not to the event.
        sent.retain(|name, _| !["host", "content-length"].contains(&name.as_str()));
        assert_eq!(shown_headers, sent);
        let previous = Secret::parse(&endpoint.secret).unwrap();
        assert_eq!(
            shown_headers["x-webhook-signature"],
            previous.sign_body(&request.body).as_str(),
            "the previous secret signs for one more day"
        );
        assert_eq!(shown_headers["webhook-signature"].matches("v1,").count(), 2);
        assert!(request.header("traceparent").unwrap().starts_with(&TRACEPARENT[..36]), "{request:?}");
    }

    // The deliverer gets the new configuration with the next lease. The headers that were sent earlier do not change.
    let before = event_page("e1").await;
    service.call_endpoint(&endpoint, "POST", "/rotate-secret/finish", Value::Null).await;
    assert_eq!(event_page("e1").await, before);
    service.publisher.event("message.sent", "acme", "e3", b"{}").await;
    let request = receiver.wait_for(3, TIMEOUT).await.remove(2);
    let newest = Secret::parse(rotated["secret"].as_str().unwrap()).unwrap();
    assert_eq!(request.header("x-webhook-signature").unwrap(), newest.sign_body(&request.body).as_str());
    assert_eq!(request.header("webhook-signature").unwrap().matches("v1,").count(), 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn resent_events_keep_their_ids_and_order_and_are_marked() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "10ms")]).await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for id in ["1", "2", "3"] {
        service.publisher.event("message.sent", "acme", id, b"{}").await;
    }
    receiver.wait_for(6, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    receiver.respond_with(|_| Response::ok());
    let recovered =
        service.call_endpoint(&endpoint, "POST", "/recover", json!({"since": "2020-01-01T00:00:00Z"})).await;
    assert_eq!(recovered, json!({"resent": 3}));
    receiver.wait_for(9, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    service.call_endpoint(&endpoint, "POST", "/events/2/resend", Value::Null).await;
    let requests = receiver.wait_for(10, TIMEOUT).await;
    let sent_again = |name: &str| requests[6..].iter().map(|r| r.header(name).unwrap().to_owned()).collect::<Vec<_>>();
    assert_eq!(sent_again("webhook-id"), ["1", "2", "3", "2"]);
    assert_eq!(
        (sent_again("x-webhook-resend"), sent_again("x-webhook-attempt")),
        (vec!["true".to_owned(); 4], vec!["1".to_owned(); 4])
    );
    assert_eq!(requests[0].header("x-webhook-resend"), None);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn test_events_do_not_wait_for_the_lane_and_return_the_result() {
    let service = Service::start(&[("RECADERO_TIMEOUT", "500ms"), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    let receiver = Receiver::start(|_| Response::status(500).body("no")).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.publisher.event("message.sent", "acme", "stuck", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    let test =
        async || service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "comment.created"})).await;
    let attempt = test().await;
    assert_eq!(
        (&attempt["outcome"], &attempt["status"], &attempt["response_excerpt"]),
        (&json!("failed"), &json!(500), &json!("no"))
    );
    receiver.respond_with(|_| Response::ok().body("thanks"));
    let attempt = test().await;
    assert_eq!((&attempt["outcome"], &attempt["response_excerpt"]), (&json!("delivered"), &json!("thanks")));
    let request = receiver.wait_for(3, TIMEOUT).await[2].clone();
    assert_eq!(request.header("webhook-id"), attempt["event_id"].as_str());
    let secret = Secret::parse(&endpoint.secret).unwrap();
    assert_eq!(request.header("x-webhook-signature").unwrap(), secret.sign_body(&request.body).as_str());
    receiver.respond_with(|_| Response::hang());
    let attempt = test().await;
    assert_eq!(
        (&attempt["reason"], &attempt["response_excerpt"]),
        (&json!("timeout"), &json!("timed out after 500ms while waiting for the status line"))
    );
    assert_eq!(service.failures("acme").await, 1, "only the attempt of the lane counts");
    let tests = service.attempts(&endpoint).await.iter().map(|row| row["test"] == true).collect::<Vec<_>>();
    assert_eq!((tests.len(), tests.iter().filter(|is_test| **is_test).count()), (4, 3));
    let marks: Vec<_> =
        receiver.requests().iter().map(|request| request.header("x-webhook-test") == Some("true")).collect();
    assert_eq!(marks, [false, true, true, true]);
}
