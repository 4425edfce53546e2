//! Encryption at rest, with traffic.

use std::cell::Cell;
use std::time::Duration;

use base64::prelude::*;
use serde_json::{Value, json};

use crate::rig::ca::{Ca, Files};
use crate::rig::recadero::run;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options};
use crate::service::{Service, TIMEOUT};

/// The event type of all events.
/// What a compressed body contains.
const ZSTD_MAGIC: &[u8] = b"\x02\x01\x28\xb5\x2f\xfd";
const TYPE: &str = "message.sent";

fn key(id: &str, byte: u8) -> String {
    format!("{id}:{}", BASE64_STANDARD.encode([byte; 32]))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_a_key_nothing_that_was_sent_can_be_read_from_the_files_of_redis() {
    let receiver = Receiver::start(|request| match request.header("X-Webhook-Resend") {
        None if request.text().contains("refused") => {
            Response::status(400).header("x-note", "note-1a").body("answer-1a")
        }
        _ => Response::ok().body("answer-1a"),
    });
    let receiver = receiver.await;
    let redis = Options { aof: Aof::Always, extra: vec!["--rdbcompression".into(), "no".into()], ..Options::default() };
    let variables = [
        ("RECADERO_ENCRYPTION_KEYS", &*key("a", 1)),
        ("RECADERO_ENCRYPT_PAYLOADS", "true"),
        ("RECADERO_RETRY_DELAYS", "1ms"),
    ];
    let service = Service::start_with(redis, &variables).await;
    let url = format!("{}/?token=url-1a", receiver.url());
    let body = json!({"url": url, "events": ["*"], "headers": {"X-Key": "header-1a"}});
    let endpoint = service.connect_with("acme", body.clone()).await;
    let other = service.connect_with("acme", body).await;
    let ca = Ca::new();
    let Files { certificate, key } = ca.issue("client");
    let [certificate, private_key] = [certificate, key].map(|file| std::fs::read_to_string(file).unwrap());
    let key_line = private_key.lines().nth(1).unwrap().to_owned();
    let client_certificate = json!({"certificate": certificate, "private_key": private_key});
    let body =
        json!({"url": "https://127.0.0.1/", "events": ["contact.created"], "client_certificate": client_certificate});
    service.connect_with("acme", body).await;
    for text in ["accepted", "refused"] {
        let body = json!({"text": text, "more": "body-1a", "contact": {"firstName": "Ana", "lastName": "Lim"}});
        let body = body.to_string();
        service.publisher.event(TYPE, "acme", &format!("event-{text}"), body.as_bytes()).await;
    }
    // Each endpoint gets the first event once and the second one twice.
    receiver.wait_for(6, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    service.until_idle(&other).await;
    service.call_endpoint(&endpoint, "POST", "/dropped/event-refused/resend", Value::Null).await;
    service.call_endpoint(&endpoint, "POST", "/events/event-accepted/resend", Value::Null).await;
    let requests = receiver.wait_for(8, TIMEOUT).await;
    assert!(requests.iter().all(|request| request.json()["more"] == "body-1a"));
    assert!(
        requests.iter().all(|request| request.path == "/?token=url-1a" && request.header("X-Key") == Some("header-1a"))
    );
    service.until_idle(&endpoint).await;
    let shown = service.call_endpoint(&endpoint, "GET", "/events/event-accepted", Value::Null).await;
    assert_eq!(shown["payload"]["more"], "body-1a", "{shown}");
    assert!(service.attempts(&endpoint).await.iter().all(|attempt| attempt["response_excerpt"] == "answer-1a"));

    service.redis.cli(&["SAVE"]).await;
    let files = service.redis.files();
    let is_in_files = |text: &str| files.windows(text.len()).any(|window| window == text.as_bytes());
    assert!(is_in_files("event-accepted"), "the files have all data, and can be searched");
    let secret = endpoint.secret.trim_start_matches("whsec_");
    let secrets = [secret, &key_line, "url-1a", "header-1a", "body-1a", "answer-1a", "note-1a"];
    let found = secrets.into_iter().filter(|text| is_in_files(text));
    assert_eq!(found.collect::<Vec<_>>(), [""; 0]);
    // Compression alone can hide a text as well.
    assert!(!files.windows(ZSTD_MAGIC.len()).any(|window| window == ZSTD_MAGIC), "a body is only compressed");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn keys_are_rotated_while_events_flow() {
    let (old, new) = (key("old", 1), key("new", 2));
    let payloads = ("RECADERO_ENCRYPT_PAYLOADS", "true");
    let (before, after) = (format!("{old},{new}"), format!("{new},{old}"));
    let receiver = Receiver::ok().await;
    let mut service = Service::start(&[("RECADERO_ENCRYPTION_KEYS", &before), payloads]).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let process = service.start_another(&[("RECADERO_ENCRYPTION_KEYS", &after), payloads]).await;
    let mut first = std::mem::replace(&mut service.process, process);
    let redis_url = service.redis.url();

    let (published, is_rotated) = (Cell::new(0), Cell::new(false));
    let publish = async {
        while !is_rotated.get() {
            let ids: Vec<_> = (0..100).map(|number| format!("e{}", published.get() + number)).collect();
            service.publisher.events(ids.iter().map(|id| (TYPE, "acme", &**id, b"{}".as_slice()))).await;
            published.set(published.get() + ids.len());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let rotate = async {
        assert_eq!(first.term(TIMEOUT).await, 0);
        let variables = [("RECADERO_REDIS_URL", &*redis_url), ("RECADERO_ENCRYPTION_KEYS", &after), payloads];
        let (status, output) = run(&["keys", "rotate"], &variables).await;
        assert!(status == 0 && output.contains("can be removed from RECADERO_ENCRYPTION_KEYS: old"), "{output}");
        is_rotated.set(true);
    };
    tokio::join!(rotate, publish);
    let requests = receiver.wait_for(published.get(), TIMEOUT).await;
    let ids = requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned());
    assert!(ids.eq((0..published.get()).map(|number| format!("e{number}"))), "each event arrives once, in order");

    // The old key is no longer needed, and no longer sufficient.
    service.process = service.start_another(&[("RECADERO_ENCRYPTION_KEYS", &new), payloads]).await;
    service.until_idle(&endpoint).await;
    let stats = service.call_endpoint(&endpoint, "GET", "/stats", Value::Null).await;
    let stats = stats.to_string();
    let mut failed = stats.split(r#""failed":"#).skip(1).peekable();
    assert!(failed.peek().is_some() && failed.all(|count| count.starts_with('0')), "{stats}");
    let last = format!("e{}", published.get() - 1);
    let shown = service.call_endpoint(&endpoint, "GET", &format!("/events/{last}"), Value::Null).await;
    assert_eq!(shown["payload"]["event_id"], last);
    let variables =
        [("RECADERO_REDIS_URL", &*redis_url), ("RECADERO_ENCRYPTION_KEYS", &old), ("RECADERO_ROLES", "router")];
    let (status, output) = run(&["serve"], &variables).await;
    let error =
        "--encryption-keys (RECADERO_ENCRYPTION_KEYS): stored data is encrypted with the key new, which is missing";
    assert!(status == 2 && output.lines().last().unwrap_or_default().contains(error), "{output}");
}
