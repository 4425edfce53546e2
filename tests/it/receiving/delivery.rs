//! What an endpoint receives: bodies, headers, signatures and order.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use lapin::types::AMQPValue;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use sha2::Sha256;

use crate::rig::publish::{EXCHANGE, event, headers};
use crate::rig::receiver::{Receiver, Request, Response};
use crate::service::{Endpoint, Service, TIMEOUT};

const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN_ID: &str = "00f067aa0ba902b7";

/// HMAC-SHA256 in base64, as in the header `X-Webhook-Signature`. This does not use the code of the service.
pub fn hmac(key: &[u8], message: &[u8]) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).unwrap();
    mac.update(message);
    STANDARD.encode(mac.finalize().into_bytes())
}

/// Checks both signatures of a request.
pub fn assert_signed(request: &Request, secret: &str) {
    assert_eq!(request.header("x-webhook-signature"), Some(hmac(secret.as_bytes(), &request.body).as_str()));
    let (id, timestamp) = (request.header("webhook-id").unwrap(), request.header("webhook-timestamp").unwrap());
    let key = STANDARD.decode(secret.strip_prefix("whsec_").unwrap()).unwrap();
    let signed = [id.as_bytes(), b".", timestamp.as_bytes(), b".", &request.body].concat();
    assert_eq!(request.header("webhook-signature"), Some(format!("v1,{}", hmac(&key, &signed)).as_str()));
}

fn samples() -> Vec<(String, Vec<u8>)> {
    let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/crates/core/events"))
        .unwrap()
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"));
    let mut samples: Vec<_> = files
        .map(|path| {
            let name = path.file_name().unwrap().to_str().unwrap().strip_suffix(".json").unwrap().to_owned();
            (name, fs::read(&path).unwrap().trim_ascii_end().to_vec())
        })
        .collect();
    samples.sort();
    assert_eq!(samples.len(), 9);
    samples
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_nine_event_types_are_delivered_with_exact_bodies_and_headers() {
    assert_eq!(
        hmac(b"secret", br#"{"event":"message","data":"test"}"#),
        "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI=",
        "the test vector in the contract"
    );
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let custom_headers = json!({"X-Own": "its value", "Authorization": "Bearer mine"});
    let url = format!("{}/hook?x=1", receiver.url());
    let endpoint = service.connect_with("acme", json!({"url": url, "events": ["*"], "headers": custom_headers})).await;

    let samples = samples();
    let started = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    for (event_type, body) in &samples {
        let id = serde_json::from_slice::<serde_json::Value>(body).unwrap()["event_id"].as_str().unwrap().to_owned();
        let mut properties = event("acme", &id);
        let mut table = properties.headers().clone().unwrap();
        table.insert("traceparent".into(), AMQPValue::LongString(format!("00-{TRACE_ID}-{SPAN_ID}-01").into()));
        properties = properties.with_headers(table);
        service.publisher.message(EXCHANGE, event_type, properties, body).await;
    }
    let requests = receiver.wait_for(9, TIMEOUT).await;
    let finished = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();

    let mut spans = BTreeSet::new();
    for (request, (event_type, body)) in requests.iter().zip(&samples) {
        assert_eq!((request.method.as_str(), request.path.as_str()), ("POST", "/hook?x=1"));
        assert_eq!(request.text().as_bytes(), body, "{event_type}");
        assert_signed(request, &endpoint.secret);
        let mut names: Vec<_> = request.headers.iter().map(|(name, _)| name.as_str()).collect();
        names.sort_unstable();
        let expected = [
            "Accept",
            "Authorization",
            "Content-Length",
            "Content-Type",
            "Host",
            "User-Agent",
            "X-Own",
            "X-Webhook-Attempt",
            "X-Webhook-Event",
            "X-Webhook-Sequence",
            "X-Webhook-Signature",
            "X-Webhook-Workspace",
            "traceparent",
            "webhook-id",
            "webhook-signature",
            "webhook-timestamp",
        ];
        assert_eq!(names, expected, "there are no other headers; only resent events have X-Webhook-Resend");
        let value = |name: &str| request.header(name).unwrap();
        assert_eq!(value("content-type"), "application/json");
        assert_eq!(value("user-agent"), format!("Recadero/{}", env!("CARGO_PKG_VERSION")));
        assert_eq!(value("webhook-id"), request.json()["event_id"]);
        assert!((started..=finished).contains(&value("webhook-timestamp").parse().unwrap()));
        assert_eq!((value("x-webhook-event"), value("x-webhook-attempt")), (event_type.as_str(), "1"));
        assert_eq!((value("x-own"), value("authorization")), ("its value", "Bearer mine"));
        assert_eq!(value("host"), format!("127.0.0.1:{}", receiver.port()));
        let trace: Vec<_> = value("traceparent").split('-').collect();
        assert_eq!((trace[0], trace[1], trace[3], trace.len()), ("00", TRACE_ID, "01", 4));
        assert!(trace[2].len() == 16 && trace[2] != SPAN_ID && trace[2] != "0000000000000000", "{trace:?}");
        spans.insert(trace[2].to_owned());
    }
    assert_eq!(spans.len(), 9, "each attempt has its own span");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn bodies_are_compact_and_missing_types_and_ids_are_appended() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let cases = [
        ("both", r#"{"b":1}"#, r#"{"b":1,"event_type":"message.sent","event_id":"both"}"#),
        ("empty", " {\n} ", r#"{"event_type":"message.sent","event_id":"empty"}"#),
        (
            "id",
            r#"{"event_type":"message.sent","z":[ ],"a":{ }}"#,
            r#"{"event_type":"message.sent","z":[],"a":{},"event_id":"id"}"#,
        ),
        ("type", "{\"event_id\": \"type\",\r\n\t\"a\": 1}", r#"{"event_id":"type","a":1,"event_type":"message.sent"}"#),
        (
            "numbers",
            r#"{"z": 1.50, "a": 1E+2, "m": 12345678901234567890123, "-": -0, "event_id": "numbers", "event_type": "message.sent"}"#,
            r#"{"z":1.50,"a":1E+2,"m":12345678901234567890123,"-":-0,"event_id":"numbers","event_type":"message.sent"}"#,
        ),
        (
            "escapes",
            r#"{"\u0061": "\u00e9\/\u20ac \ud83d\ude00 \" \\ \n é","event_id":"escapes","event_type":"message.sent"}"#,
            "{\"a\":\"é/€ 😀 \\\" \\\\ \\n é\",\"event_id\":\"escapes\",\"event_type\":\"message.sent\"}",
        ),
    ];
    for (id, published, _) in cases {
        service.publisher.event("message.sent", "acme", id, published.as_bytes()).await;
    }
    let requests = receiver.wait_for(cases.len(), TIMEOUT).await;
    for (request, (id, _, count_delivered)) in requests.iter().zip(cases) {
        assert_eq!(request.text(), count_delivered);
        assert_eq!((request.header("webhook-id"), request.header("traceparent")), (Some(id), None));
        assert_signed(request, &endpoint.secret);
    }
}

/// What a receiver does with an attempt. The seed determines it for each attempt.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Delivered,
    Status(u16),
    Closed,
    Nonsense,
}

/// The outcome of an attempt, and its delay.
fn outcome(seed: u64, path: &str, event: &str, attempt: u32) -> (Outcome, Duration) {
    let mut hash = seed;
    for byte in path.bytes().chain(event.bytes()) {
        hash = hash.wrapping_mul(0x0100_0000_01b3) ^ u64::from(byte);
    }
    let mut random = StdRng::seed_from_u64(hash.wrapping_add(u64::from(attempt)));
    let delay = Duration::from_micros(random.random_range(0..3_000));
    // The fourth attempt never fails, so no event is dropped.
    let fails = attempt < 4 && random.random_bool(0.04);
    let outcome = match (fails, random.random_range(0..4)) {
        (false, _) => Outcome::Delivered,
        (true, 0) => Outcome::Status(500),
        (true, 1) => Outcome::Status(204),
        (true, 2) => Outcome::Closed,
        (true, _) => Outcome::Nonsense,
    };
    (outcome, delay)
}

fn outcome_of(seed: u64, request: &Request) -> (Outcome, Duration) {
    outcome(seed, &request.path, id_of(request), attempt_of(request))
}

fn response(seed: u64, request: &Request) -> Response {
    let (outcome, delay) = outcome_of(seed, request);
    let response = match outcome {
        Outcome::Delivered => Response::ok(),
        Outcome::Status(status) => Response::status(status),
        Outcome::Closed => Response::close(),
        Outcome::Nonsense => Response::raw("nonsense\r\n\r\n"),
    };
    response.after(delay)
}

fn attempt_of(request: &Request) -> u32 {
    request.header("x-webhook-attempt").unwrap().parse().unwrap()
}

fn id_of(request: &Request) -> &str {
    request.header("webhook-id").unwrap()
}

const WORKSPACES: usize = 4;
const ENDPOINTS: usize = 5;
const EVENTS: usize = 2_000;
const CONTACTS: usize = 25;

/// The contact of an event.
fn contact(number: usize) -> usize {
    (number / WORKSPACES) * 7 % CONTACTS
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_thousand_events_reach_twenty_endpoints_in_order_whatever_fails() {
    let seed: u64 = rand::random();
    eprintln!("seed {seed}");
    let service = Service::start(&[
        ("RECADERO_RETRY_DELAYS", "5ms,10ms,15ms"),
        ("RECADERO_QUOTA_LIMIT", "100000"),
        ("RECADERO_LOG", "warn"),
    ])
    .await;
    let receiver = Receiver::start(move |request| response(seed, request)).await;
    let mut endpoints: Vec<(String, Endpoint)> = Vec::new();
    for workspace in 0..WORKSPACES {
        for number in 0..ENDPOINTS {
            // The last endpoint of each workspace has several lanes.
            let (path, lanes) = (format!("/{workspace}/{number}"), if number == ENDPOINTS - 1 { 8 } else { 1 });
            let body = json!({"url": format!("{}{path}", receiver.url()), "events": ["*"], "lanes": lanes});
            endpoints.push((path, service.connect_with(&format!("w{workspace}"), body).await));
        }
    }

    let mut published: Vec<Vec<(String, usize)>> = vec![Vec::new(); WORKSPACES];
    let mut confirms = Vec::new();
    for number in 0..EVENTS {
        let (workspace, contact, id) = (number % WORKSPACES, contact(number), format!("e{number}"));
        let name = AMQPValue::LongString(format!("w{workspace}").into());
        // The contact id is in the header or in the body.
        let (properties, body) = if number % 3 == 0 {
            let contact = AMQPValue::LongLongInt(contact as i64);
            (headers(&[("workspace_id", name), ("contact_id", contact)]), "{}".to_owned())
        } else {
            (headers(&[("workspace_id", name)]), format!(r#"{{"contact":{{"id":{contact}}}}}"#))
        };
        let properties = properties.with_message_id(id.clone().into());
        confirms.push((properties, body));
        published[workspace].push((id, contact));
    }
    service.publisher.all(EXCHANGE, "contact.updated", confirms).await;

    let deliveries = EVENTS * ENDPOINTS;
    let limit = Duration::from_secs(120);
    receiver
        .wait_until("all events are delivered", limit, |requests| count_delivered(seed, requests) >= deliveries)
        .await;
    for (_, endpoint) in &endpoints {
        service.until_idle(endpoint).await;
    }
    // Repeats would be sent now.
    tokio::time::sleep(Duration::from_millis(200)).await;

    let mut by_path: BTreeMap<String, Vec<Arc<Request>>> = BTreeMap::new();
    for request in receiver.requests() {
        by_path.entry(request.path.clone()).or_default().push(request);
    }
    let mut overtakes = 0;
    for (index, (path, _)) in endpoints.iter().enumerate() {
        let published = &published[index / ENDPOINTS];
        let arrived = &by_path[path];
        if index % ENDPOINTS < ENDPOINTS - 1 {
            let expected: Vec<_> = published.iter().flat_map(|(id, _)| expected_attempts(seed, path, id)).collect();
            assert_eq!(distinct_attempts(seed, arrived.iter()), expected, "{path}");
            continue;
        }
        let contacts: BTreeMap<&str, usize> = published.iter().map(|(id, contact)| (id.as_str(), *contact)).collect();
        for contact in 0..CONTACTS {
            let of_contact = published.iter().filter(|(_, of)| *of == contact);
            let expected: Vec<_> = of_contact.flat_map(|(id, _)| expected_attempts(seed, path, id)).collect();
            let arrived = arrived.iter().filter(|request| contacts[id_of(request)] == contact);
            let mut attempts = distinct_attempts(seed, arrived);
            // A failure that an outage excuses is repeated with the same number. A delivery never is.
            attempts
                .dedup_by(|next, last| next == last && outcome(seed, path, &last.0, last.1).0 != Outcome::Delivered);
            assert_eq!(attempts, expected, "{path}, contact {contact}");
        }
        let numbers: Vec<usize> = arrived.iter().map(|request| id_of(request)[1..].parse().unwrap()).collect();
        overtakes += numbers.windows(2).filter(|pair| pair[0] > pair[1]).count();
    }
    assert!(overtakes > 0, "with several lanes, contacts do not wait for each other");
}

/// The attempts that an event needs.
fn expected_attempts(seed: u64, path: &str, id: &str) -> Vec<(String, u32)> {
    let failures = (1..).take_while(|attempt| outcome(seed, path, id, *attempt).0 != Outcome::Delivered).count();
    (1..=u32::try_from(failures).unwrap() + 1).map(|attempt| (id.to_owned(), attempt)).collect()
}

/// The attempts that arrived. If a reused connection closes before the response, the request is repeated on a new one.
/// Such a repeat belongs to the same attempt, and is left out.
fn distinct_attempts<'a>(seed: u64, requests: impl Iterator<Item = &'a Arc<Request>>) -> Vec<(String, u32)> {
    let (mut distinct_attempts, mut last): (Vec<_>, Option<&Request>) = (Vec::new(), None);
    for request in requests {
        let attempt = (id_of(request).to_owned(), attempt_of(request));
        let repeats = last.is_some_and(|last| {
            let closed = distinct_attempts.last() == Some(&attempt) && outcome_of(seed, last).0 == Outcome::Closed;
            closed && last.connection != request.connection
        });
        if repeats {
            last = None;
        } else {
            distinct_attempts.push(attempt);
            last = Some(request);
        }
    }
    distinct_attempts
}

fn count_delivered(seed: u64, requests: &[Arc<Request>]) -> usize {
    requests.iter().filter(|request| outcome_of(seed, request).0 == Outcome::Delivered).count()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn order_per_contact_survives_a_change_of_lanes_with_a_backlog() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(4))).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let mut published: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut number = 0;
    for lanes in [8, 3, 1] {
        let mut batch = Vec::new();
        for _ in 0..150 {
            let (id, contact) = (format!("e{number}"), format!("c{}", number * 3 % 10));
            batch.push((id.clone(), format!(r#"{{"contact":{{"id":"{contact}"}}}}"#)));
            published.entry(contact).or_default().push(id);
            number += 1;
        }
        let batch = batch.iter().map(|(id, body)| ("message.sent", "acme", id.as_str(), body.as_bytes()));
        service.publisher.events(batch).await;
        let before = receiver.count();
        receiver.wait_for(before + 10, TIMEOUT).await;
        let patched = service.call_endpoint(&endpoint, "PATCH", "", json!({"lanes": lanes})).await;
        assert_eq!(patched["lanes"], lanes);
        assert!(patched["backlog"]["events"].as_u64().unwrap() > 50, "{patched}");
    }
    receiver.wait_for(number, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    let mut arrived: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for request in receiver.requests() {
        let contact = request.json()["contact"]["id"].as_str().unwrap().to_owned();
        arrived.entry(contact).or_default().push(id_of(&request).to_owned());
    }
    assert_eq!(arrived, published);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn more_lanes_apply_to_the_events_that_already_wait() {
    // One lane would need longer for these than the test waits.
    const EVENTS: usize = 1_500;
    let service = Service::start(&[]).await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(100))).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let event = |number: usize| (format!("e{number}"), format!(r#"{{"contact":{{"id":{}}}}}"#, number % 500));
    let events: Vec<_> = (1..=EVENTS).map(event).collect();
    let messages = events.iter().map(|(id, body)| ("message.sent", "acme", id.as_str(), body.as_bytes()));
    service.publisher.events(messages).await;
    let are_stored = |shown: &Value| shown["backlog"]["events"].as_u64().unwrap() as usize + receiver.count() >= EVENTS;
    service.until_endpoint(&endpoint, "the events wait", are_stored).await;
    service.call_endpoint(&endpoint, "PATCH", "", json!({"lanes": 64})).await;
    service.until_idle(&endpoint).await;

    let mut by_contact: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for request in receiver.requests() {
        let number: usize = request.header("x-webhook-sequence").unwrap().parse().unwrap();
        assert_eq!(id_of(&request), format!("e{number}"));
        by_contact.entry(number % 500).or_default().push(number);
    }
    assert_eq!(receiver.count(), EVENTS);
    assert!(by_contact.values().all(|numbers| numbers.len() == 3 && numbers.is_sorted()), "{by_contact:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoints_own_header_wins_over_one_that_a_later_release_sends() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let own = json!({"url": receiver.url(), "events": ["*"], "headers": {"X-Webhook-Sequence": "mine"}});
    let endpoint = service.connect_with("acme", own).await;
    let mut sent = Vec::new();
    for (count, change) in (1..).zip([json!({"X-Other": "1"}), json!({"X-Webhook-Sequence": null})]) {
        service.call_endpoint(&endpoint, "PATCH", "", json!({"headers": change})).await;
        service.publisher.event("message.sent", "acme", &format!("e{count}"), b"{}").await;
        let request = receiver.wait_for(count, TIMEOUT).await.pop().unwrap();
        service.until_idle(&endpoint).await;
        let sequences = request.headers.iter().filter(|(name, _)| name == "X-Webhook-Sequence");
        sent.extend(sequences.map(|(_, value)| value.clone()));
    }
    assert_eq!(sent, ["mine", "2"]);
}
