//! Conditions: an endpoint gets only the events that fulfil its condition for their type.

use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_do_not_fulfil_a_condition_never_reach_the_endpoint() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::start(|_| Response::ok()).await;
    let conditions = json!({"message.received": {"message": {"type": ["text"]}, "source": [{"anything-but": "api"}]}});
    let body = json!({"url": receiver.url(), "events": ["*"], "conditions": conditions});
    let endpoint = service.connect_with("acme", body).await;
    let publish = async |event_type, id, body: Value| {
        service.publisher.event(event_type, "acme", id, body.to_string().as_bytes()).await;
    };
    publish("message.received", "image", json!({"message": {"type": "image"}, "source": "user"})).await;
    publish("message.received", "by-api", json!({"message": {"type": "text"}, "source": "api"})).await;
    publish("message.received", "text", json!({"message": {"type": "text"}, "source": "user"})).await;
    publish("comment.created", "other-type", json!({})).await;
    let delivered = |requests: &[std::sync::Arc<crate::rig::receiver::Request>]| -> Vec<[String; 2]> {
        let header = |request: &crate::rig::receiver::Request, name| request.header(name).unwrap().to_owned();
        requests.iter().map(|it| [header(it, "webhook-id"), header(it, "x-webhook-sequence")]).collect()
    };
    let expected = [["text", "1"], ["other-type", "2"]].map(|pair| pair.map(str::to_owned));
    assert_eq!(delivered(&receiver.wait_for(2, TIMEOUT).await), expected, "the others take no sequence number");
    assert_eq!(service.attempts(&endpoint).await.len(), 2, "and no row in the log");
    let filtered = "recadero_events_filtered_total{event_type=\"message.received\"}";
    assert_eq!(metric(&service.process, filtered).await, 2.0);

    publish("message.received", "image", json!({"message": {"type": "image"}, "source": "user"})).await;
    publish("message.received", "audio", json!({"message": {"type": "audio"}, "source": "user"})).await;
    let counts = async || {
        let hours = service.call_endpoint(&endpoint, "GET", "/stats", Value::Null).await;
        let hours = hours["data"].as_array().unwrap();
        ["matched", "excluded"].map(|field| hours.iter().map(|hour| hour[field].as_u64().unwrap()).sum::<u64>())
    };
    until("the excluded events are in the statistics", TIMEOUT, async || counts().await[1] >= 3).await;
    assert_eq!(counts().await, [1, 3], "neither a duplicate nor a type without a condition counts");

    service.call_endpoint(&endpoint, "PATCH", "", json!({"conditions": null})).await;
    publish("message.received", "later-image", json!({"message": {"type": "image"}})).await;
    assert_eq!(delivered(&receiver.wait_for(3, TIMEOUT).await)[2], ["later-image", "3"]);
}
