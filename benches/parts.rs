//! CPU-only benchmarks of the hot path, without I/O: `cargo bench --features testing --bench parts`.
//!
//! Divan prints the time per call. `-- sign` runs only the benchmarks with `sign` in their names. Bodies have 1 KiB.
//!
//! # Profile the whole service
//!
//! ```sh
//! cargo install flamegraph         # once; needs perf
//! CARGO_PROFILE_DIST_DEBUG=line-tables-only cargo build --profile dist --locked
//! benches/run --events 500000 &    # and, while it drains the queue:
//! perf record --freq 499 --call-graph dwarf,16384 --output serve.perf --pid "$(pgrep -n -f 'recadero serve')" -- sleep 5
//! flamegraph --no-inline --perfdata serve.perf --output serve.svg
//! ```
//!
//! The kernel takes a quarter of the time of `serve`, and no function more than 6 %. `benches/run --limit` compares
//! with a bare forwarder, which has no order, storage, retries, signatures or log.
//!
//! # Profile Redis
//!
//! ```sh
//! cargo test --features testing --test it -- --ignored --nocapture what_an_event_costs_redis
//! benches/instructions target/replay --events 10000    # needs valgrind; shows changes below the noise of CPU times
//! ```

#![allow(clippy::unwrap_used)]

use std::time::Duration;

use divan::{Bencher, black_box};
use recadero_core::events::event::{Header, PublishedMessage, decode};
use recadero_core::events::event_types::EventTypes;
use recadero_core::events::message::{Message, Properties, Tag};
use recadero_core::events::sources::{Mapping, Origin, Origins, Source};
use recadero_core::ids::{EndpointId, EventId, EventType};
use recadero_core::json::Pointer;
use recadero_core::routing::conditions::{Content, PATTERN_BYTES_MAX, Pattern};
use recadero_core::webhook::custom_headers::CustomHeaders;
use recadero_core::webhook::headers::{HeaderInput, build};
use recadero_core::webhook::sign::{KeyPair, Secret, private_key};

const BODY_BYTES: usize = 1_024;
const MAX_EVENT_BYTES: usize = 1 << 20;

fn main() {
    divan::main();
}

/// An event as publishers send it, with whitespace that deliveries do not contain.
fn body() -> Vec<u8> {
    let head = r#"{ "event_type": "message.sent", "event_id": "evt_0193f5a0", "contact": { "id": "c1" }, "text": ""#;
    let text = "a".repeat(BODY_BYTES - head.len() - 3);
    format!("{head}{text}\" }}").into_bytes()
}

#[divan::bench]
fn decode_event(bencher: Bencher) {
    let (types, body) = (EventTypes::new([]), body());
    bencher.bench(|| {
        let published = PublishedMessage {
            routing_key: "message.sent",
            body: black_box(&body),
            content_encoding: None,
            message_id: None,
            workspace_id: Header::Text("acme"),
            contact_id: Header::Absent,
            traceparent: None,
        };
        decode(&published, &types, MAX_EVENT_BYTES).unwrap()
    });
}

/// The event of [`decode_event`] in an envelope, with every value at a pointer.
#[divan::bench]
fn decode_event_of_source(bencher: Bencher) {
    let at = |pointer| Origin::Body(Pointer::parse(pointer).unwrap());
    let mapping = Mapping::new(Origins {
        workspace: at("/tenant/id"),
        event_type: at("/data/event_type"),
        event_id: Some(at("/data/event_id")),
        order_key: Some(at("/data/contact/id")),
        payload: Pointer::parse("/data").unwrap(),
    });
    let (source, types) =
        (Source { exchange: "domain.events".to_owned(), keys: Vec::new(), mapping }, EventTypes::new([]));
    let body = [&br#"{"tenant":{"id":"acme"},"data":"#[..], &body(), b"}"].concat().into();
    let message = Message {
        tag: Tag(1),
        routing_key: String::new(),
        properties: Properties::default(),
        body,
        redelivered: false,
    };
    bencher.bench(|| source.decode(black_box(&message), &types, MAX_EVENT_BYTES, || unreachable!()).unwrap());
}

/// One part of a pattern, which is repeated up to the limit, and one of the event. `#` stands for a number that differs each time.
/// Nothing matches, so every part is looked at.
const WORST_CONDITIONS: [(&str, &str, &str, &str); 13] = [
    ("texts", r#"{"a":[…]}"#, r##""k#""##, r##""#""##),
    ("numbers", r#"{"a":[…]}"#, "-1#", "#"),
    ("objects", r#"{"a":{"b":[…]}}"#, r##""k#""##, r##"{"b":"#"}"##),
    ("ignore case", r#"{"a":[…]}"#, r#"{"equals-ignore-case":"k#"}"#, r#""É#""#),
    ("prefix", r#"{"a":[…]}"#, r#"{"prefix":"k#x"}"#, r##""k#""##),
    ("suffix", r#"{"a":[…]}"#, r#"{"suffix":"x#"}"#, r##""k#""##),
    ("numeric", r#"{"a":[…]}"#, r#"{"numeric":["=",#.5]}"#, "#"),
    ("cidr", r#"{"a":[…]}"#, r#"{"cidr":"1::#/128"}"#, r#""2::1""#),
    ("anything-but", r#"{"a":[{"anything-but":[…]}]}"#, "#", "1"),
    ("several anything-but", r#"{"a":[…]}"#, r#"{"anything-but":1}"#, "1"),
    ("wildcard", r#"{"a":[…]}"#, r#"{"wildcard":"*k#x*"}"#, r##""k#""##),
    ("or", r#"{"$or":[…]}"#, r#"{"a":["k#"]}"#, r##""#""##),
    ("or of objects", r#"{"a":{"$or":[…]}}"#, r#"{"b":[-1#]}"#, r#"{"b":#}"#),
];

/// A list of numbered parts that fits into so many bytes.
fn numbered(part: &str, bytes: usize) -> String {
    let mut list = part.replace('#', "0");
    for next in (1..).map(|number| part.replace('#', &number.to_string())) {
        if list.len() + 1 + next.len() > bytes {
            break;
        }
        list = list + "," + &next;
    }
    list
}

/// One event and the 256 KiB of conditions that a workspace may have.
fn match_workspace(bencher: Bencher, operator: &str, body: impl Fn(&str) -> String) {
    let (_, frame, test, value) = WORST_CONDITIONS.into_iter().find(|(name, ..)| *name == operator).unwrap();
    let pattern = frame.replace('…', &numbered(test, PATTERN_BYTES_MAX - frame.len()));
    let patterns: Vec<Pattern> = (0..64).map(|_| Pattern::parse(&pattern).unwrap()).collect();
    let body = body(value);
    bencher.bench(|| {
        let content = Content::new(black_box(&body));
        assert!(!patterns.iter().any(|pattern| pattern.matches(&content)));
    });
}

#[divan::bench(args = WORST_CONDITIONS.map(|(name, ..)| name), consts = [1 << 10, 64 << 10], max_time = 1)]
fn conditions_on_an_array<const BYTES: usize>(bencher: Bencher, operator: &str) {
    match_workspace(bencher, operator, |value| format!(r#"{{"a":[{}]}}"#, numbered(value, BYTES)));
}

#[divan::bench(args = ["texts", "ignore case", "prefix", "suffix", "wildcard", "or"], consts = [1 << 10, 64 << 10], max_time = 1)]
fn conditions_on_a_text<const BYTES: usize>(bencher: Bencher, operator: &str) {
    match_workspace(bencher, operator, |_| format!(r#"{{"a":"{}"}}"#, numbered("É k# x", BYTES)));
}

/// Patterns that make a matcher with backtracking take exponential or quadratic time, on a value of this size.
#[divan::bench(args = [16 << 10, 64 << 10, 256 << 10], consts = [0, 1])]
fn hostile_wildcard<const LONG_PART: usize>(bencher: Bencher, bytes: usize) {
    let wildcard = ["*a".repeat(1_000) + "*b*", format!("*{}b*", "a".repeat(2_000))];
    let pattern = Pattern::parse(&format!(r#"{{"text":[{{"wildcard":"{}"}}]}}"#, wildcard[LONG_PART])).unwrap();
    let body = format!(r#"{{"text":"{}"}}"#, "a".repeat(bytes));
    bencher.bench(|| pattern.matches(&Content::new(black_box(&body))));
}

#[divan::bench]
fn sign_body(bencher: Bencher) {
    let (secret, body) = (Secret::from_random([7; 24]), body());
    bencher.bench(|| secret.sign_body(black_box(&body)));
}

#[divan::bench]
fn sign_standard_webhooks(bencher: Bencher) {
    let (secret, body) = (Secret::from_random([7; 24]), body());
    bencher.bench(|| secret.sign_standard("evt_0193f5a0", "1767225600", black_box(&body)));
}

#[divan::bench]
fn sign_ed25519(bencher: Bencher) {
    let key_pair = KeyPair::parse(EndpointId::trusted("ep_1"), &private_key([7; 32])).unwrap();
    let body = body();
    bencher.bench(|| key_pair.sign("evt_0193f5a0", "1767225600", black_box(&body)));
}

#[divan::bench]
fn build_headers(bencher: Bencher) {
    let (event, event_type) = (EventId::trusted("evt_0193f5a0"), EventType::trusted("message.sent"));
    let (secrets, own, body) = ([Secret::from_random([7; 24])], CustomHeaders::default(), body());
    bencher.bench(|| {
        build(black_box(&HeaderInput {
            event: &event,
            event_type: &event_type,
            seq: 7,
            attempt: 1,
            at: Duration::from_secs(1_767_225_600),
            body: &body,
            secrets: &secrets,
            body_secret: secrets.last(),
            key_pair: None,
            traceparent: None,
            custom_headers: &own,
            resend: false,
        }))
    });
}
