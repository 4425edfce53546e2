//! Endpoints with a chat format. The services are imitated on loopback.

mod bodies;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::service::{Service, TIMEOUT};

/// Publishes 100 events at once to a channel that takes `limit` messages in any `window`. Returns the number of 429s.
async fn send_burst(format: &str, rate: Value, success: u16, limit: usize, window: Duration) -> usize {
    let service =
        Service::start(&[("RECADERO_RETRY_DELAYS", "100ms,100ms,100ms"), ("RECADERO_QUOTA_LIMIT", "2")]).await;
    let posted = Arc::new(Mutex::new(Vec::new()));
    let messages = posted.clone();
    let channel = Receiver::start(move |request| {
        let mut messages = messages.lock().unwrap();
        if messages.iter().filter(|(at, _)| request.at.duration_since(*at) < window).count() >= limit {
            return Response::status(429).header("retry-after", "1");
        }
        messages.push((request.at, request.text().to_owned()));
        Response::status(success)
    })
    .await;
    let endpoint = service
        .connect_with("acme", json!({"url": channel.url(), "events": ["*"], "format": format, "rate": rate}))
        .await;
    let events: Vec<_> =
        (0..100).map(|n| (format!("e{n}"), json!({"text": format!("note {n};")}).to_string())).collect();
    service
        .publisher
        .events(events.iter().map(|(id, body)| ("comment.created", "acme", id.as_str(), body.as_bytes())))
        .await;

    channel.wait_for(100, Duration::from_secs(150)).await;
    service.until_idle(&endpoint).await;
    assert_eq!(service.get_endpoint(&endpoint).await["status"], "enabled");
    assert_eq!(service.failures("acme").await, 0);
    let posted = posted.lock().unwrap();
    assert_eq!(posted.len(), 100);
    for (n, (_, body)) in posted.iter().enumerate() {
        assert!(body.contains("New comment") && body.contains(&format!("note {n};")), "{n}: {body}");
    }
    channel.count() - 100
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_burst_is_sent_at_the_rate_of_the_service() {
    assert_eq!(send_burst("slack", Value::Null, 200, 5, Duration::from_secs(3)).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_burst_that_a_channel_slows_down_arrives_whole_and_in_order() {
    let refused = send_burst("discord", json!({"events": 1_000}), 204, 10, Duration::from_secs(1)).await;
    assert!(refused > 2, "{refused} failures would not exceed the quota");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_message_of_an_operator_is_signed_and_resent_and_a_deleted_channel_is_disabled() {
    let types = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/core/events/platform.yaml");
    let link = "https://app.example/space/{workspace}/inbox/{contact.id}";
    let service = Service::start(&[("RECADERO_EVENT_TYPES_FILE", types), ("RECADERO_CHAT_LINK", link)]).await;
    let channel = Receiver::with_responses(vec![Response::status(202), Response::status(404)]).await;
    let endpoint = service
        .connect_with("acme", json!({"url": channel.url(), "events": ["*"], "format": "teams", "locale": "es"}))
        .await;
    service.publisher.events([("call.ended", "acme", "e1", &br#"{"contact":{"id":7,"firstName":"Ana"}}"#[..])]).await;
    let first = channel.wait_for(1, TIMEOUT).await.remove(0);
    assert!(first.text().contains("Llamada con Ana") && !first.text().contains("Duración"), "{}", first.text());
    assert!(first.text().contains(r#""https://app.example/space/acme/inbox/7""#), "{}", first.text());
    let signature = Secret::from_text(&endpoint.secret).sign_body(&first.body);
    assert_eq!(first.header("x-webhook-signature"), Some(signature.as_str()));

    service.until_idle(&endpoint).await;
    service.call_endpoint(&endpoint, "POST", "/events/e1/resend", json!({})).await;
    service.until_endpoint(&endpoint, "it is disabled", |shown| shown["disabled"]["reason"] == "gone").await;
    assert_eq!(
        channel.requests()[1].text(),
        first.text().replace("Llamada Fin", "Evento anterior, reenviado · Llamada Fin")
    );
    assert!(service.get_endpoint(&endpoint).await["last_attempt"].to_string().contains("no channel at this URL"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_wait_that_discord_gives_in_milliseconds_lasts_a_minute() {
    let service = Service::start(&[]).await;
    let channel = Receiver::start(|_| Response::status(429).header("retry-after", "43323")).await;
    let endpoint =
        service.connect_with("acme", json!({"url": channel.url(), "events": ["*"], "format": "discord"})).await;
    service.publisher.events([("message.sent", "acme", "e1", &b"{}"[..])]).await;
    service.until_endpoint(&endpoint, "an attempt has ended", |shown| !shown["last_attempt"].is_null()).await;
    let attempt = service.attempts(&endpoint).await.remove(0);
    let ms = |field: &str| recadero_api::request::time::unix_ms("at", attempt[field].as_str().unwrap()).unwrap();
    assert_eq!(ms("next_attempt_at") - ms("at"), 60_000);
}
