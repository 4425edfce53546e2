//! An endpoint's own timeout, on real servers.

use std::time::Duration;

use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::service::{Service, TIMEOUT};

const LIMITS: [(&str, &str); 3] =
    [("RECADERO_TIMEOUT", "1s"), ("RECADERO_TIMEOUT_MAX", "40s"), ("RECADERO_SHUTDOWN_GRACE", "40s")];

fn patient_endpoint(receiver: &Receiver) -> Value {
    json!({"url": receiver.url(), "events": ["*"], "timeout_seconds": 40})
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn only_the_endpoint_with_a_longer_timeout_waits_for_a_slow_receiver() {
    let service = Service::start(&LIMITS).await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_secs(3))).await;
    let patient = service.connect_with("acme", patient_endpoint(&receiver)).await;
    let ordinary = service.connect("acme", &receiver.url()).await;
    service.publisher.events([("message.sent", "acme", "1", &b"{}"[..])]).await;

    service.until_idle(&patient).await;
    for (endpoint, outcome) in [(&patient, json!(["delivered", null])), (&ordinary, json!(["failed", "timeout"]))] {
        let test = service.call_endpoint(endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
        service.until_endpoint(endpoint, "an attempt has ended", |shown| !shown["last_attempt"].is_null()).await;
        let attempts = service.attempts(endpoint).await;
        let event = attempts.iter().find(|attempt| attempt["event_id"] == "1").unwrap();
        assert_eq!([event, &test].map(|it| json!([it["outcome"], it["reason"]])), [outcome.clone(), outcome]);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_attempt_that_outlasts_the_default_lease_is_not_taken_over() {
    let service = Service::start(&LIMITS).await;
    let _other = service.start_another(&LIMITS).await;
    // Longer than the lease of 11 s, and than the 20 s that a request to the API has by default.
    let delay = Duration::from_secs(21);
    let receiver = Receiver::start(move |_| Response::ok().after(delay)).await;
    let endpoint = service.connect_with("acme", patient_endpoint(&receiver)).await;
    service.publisher.events([("message.sent", "acme", "1", &b"{}"[..])]).await;
    receiver.wait_for(1, TIMEOUT).await;

    let test = service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    assert_eq!(test["outcome"], "delivered");
    service.until_idle(&endpoint).await;
    assert_eq!(receiver.count(), 2, "the event and the test event");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_row_is_explained_with_the_timeout_and_the_retries_that_applied_to_it() {
    let mut service = Service::start(&[("RECADERO_TIMEOUT", "1s"), ("RECADERO_RETRY_DELAYS", "10ms")]).await;
    let receiver = Receiver::start(|_| Response::hang()).await;
    let endpoint = service.connect("w", &receiver.url()).await;
    service.publisher.event("message.sent", "w", "e", b"{}").await;
    receiver.wait_for(2, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    let before = service.attempts(&endpoint).await;
    assert!(before[0]["explanation"].to_string().contains("1 second"), "{before:?}");

    service.process = service.start_another(&[]).await;
    assert_eq!(service.attempts(&endpoint).await, before);
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let console = format!("{}/console", service.process.http());
    let sign_in =
        client.post(format!("{console}/sign-in")).body(format!("token={}", crate::rig::recadero::ADMIN_TOKEN));
    let cookie = sign_in.send().await.unwrap().headers()["set-cookie"].clone();
    let page =
        client.get(format!("{console}/workspaces/w/endpoints/{}/events/e", endpoint.id)).header("cookie", cookie);
    let page = page.send().await.unwrap().text().await.unwrap();
    assert!(page.contains("2 of 2") && !page.contains("of 4"), "{page}");
}
