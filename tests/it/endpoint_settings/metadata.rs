//! An endpoint's metadata is never sent.

use serde_json::json;

use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_receiver_gets_the_metadata_of_its_endpoint() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    for (name, value) in [("format", json!("json")), ("format", json!("slack")), ("batch", json!({}))] {
        let body = json!({"url": receiver.url(), "events": ["*"], "metadata": {"internal": "internal"}, name: value});
        let endpoint = service.connect_with("acme", body).await;
        service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    }
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    for request in receiver.wait_for(6, TIMEOUT).await {
        let sent = format!("{} {:?} {}", request.path, request.headers, String::from_utf8_lossy(&request.body));
        assert!(!sent.contains("internal"), "{sent}");
    }
}
