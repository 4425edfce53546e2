//! Target `event`: messages from RabbitMQ, against a second implementation of the rules for publishing.
//!
//! An input has five lines (routing key, `message_id`, `workspace_id`, `contact_id`, `traceparent`) and then the body.
//! An empty line is an absent property or header, `#7` is an integer, and `?` is a value of another type.

use recadero_core::events::event::{Event, Header, PublishedMessage, decode};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{ContactHash, EventType};

use crate::json::Tree;

/// The maximum size of an event. It is small, so mutations reach it.
const BODY_BYTES_MAX: usize = 1_024;

/// An event type in addition to the standard ones.
const EXTRA_TYPE: &str = "a";

pub const VERDICTS: &[&str] = &[
    "accepted",
    "too_large",
    "not_json",
    "not_an_object",
    "missing_workspace_id",
    "invalid_workspace_id",
    "missing_event_id",
    "invalid_event_id",
    "event_type_mismatch",
    "unknown_event_type",
];

/// Returns `accepted` or the reason of the rejection.
pub fn check(input: &[u8]) -> String {
    let mut parts = input.splitn(6, |byte| *byte == b'\n');
    let mut line = || String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    let (routing_key, message_id, workspace_id, contact_id, traceparent) = (line(), line(), line(), line(), line());
    let body = parts.next().unwrap_or_default();
    let published = PublishedMessage {
        routing_key: &routing_key,
        body,
        content_encoding: None,
        message_id: Some(message_id.as_str()).filter(|id| !id.is_empty()),
        workspace_id: parse_header(&workspace_id),
        contact_id: parse_header(&contact_id),
        traceparent: Some(traceparent.as_str()).filter(|value| !value.is_empty()),
    };
    let types = EventTypes::new([EventType::trusted(EXTRA_TYPE)]);
    match (decode(&published, &types, BODY_BYTES_MAX), expected(&published)) {
        (Ok(event), Ok(expected)) => {
            assert_same(&event, &expected, &published);
            let again = decode(&PublishedMessage { body: &event.body, ..published }, &types, usize::MAX);
            let body_again = again.as_ref().map(|event| &event.body);
            assert_eq!(body_again, Ok(&event.body), "decoding the delivered body changes it");
            "accepted".to_owned()
        }
        (Err(rejection), Err(reason)) => {
            assert_eq!(rejection.reason.as_str(), reason, "{rejection}");
            let detail = &rejection.detail;
            assert!(!detail.is_empty() && !detail.contains(|c: char| c.is_control() || c == '\u{2028}'), "{detail:?}");
            reason.to_owned()
        }
        (actual, expected) => panic!("{actual:?}, expected {expected:?}"),
    }
}

fn parse_header(line: &str) -> Header<'_> {
    match (line, line.strip_prefix('#').and_then(|digits| digits.parse().ok())) {
        (_, Some(number)) => Header::Integer(number),
        ("", _) => Header::Absent,
        ("?", _) => Header::Other,
        (text, _) => Header::Text(text),
    }
}

#[derive(Debug)]
struct Expected {
    id: String,
    workspace: String,
    body: Tree,
}

/// The second implementation: what the contract says about a message.
fn expected(published: &PublishedMessage<'_>) -> Result<Expected, &'static str> {
    if published.body.len() > BODY_BYTES_MAX {
        return Err("too_large");
    }
    let mut body = Tree::parse(published.body).ok_or("not_json")?;
    let Tree::Object(_) = body else { return Err("not_an_object") };
    let workspace = match published.workspace_id {
        Header::Absent => return Err("missing_workspace_id"),
        Header::Text(text) => text.to_owned(),
        Header::Integer(number) => number.to_string(),
        Header::Other => return Err("invalid_workspace_id"),
    };
    let is_allowed = |c: char| matches!(c, 'A'..='Z' | 'a'..='z' | '0'..='9' | '.' | '_' | '-') || ":@|+=".contains(c);
    let is_step_in_path = |id: &str| id == "." || id == "..";
    if workspace.is_empty()
        || workspace.len() > 128
        || !workspace.chars().all(is_allowed)
        || is_step_in_path(&workspace)
    {
        return Err("invalid_workspace_id");
    }
    let id_in_body = match body.get("event_id") {
        None => None,
        Some(Tree::Text(text)) => Some(text.as_str().ok_or("invalid_event_id")?.to_owned()),
        Some(value) if value.is_null() => None,
        Some(_) => return Err("invalid_event_id"),
    };
    let id = match (published.message_id, id_in_body) {
        (None, None) => return Err("missing_event_id"),
        (property, id) => id.unwrap_or_else(|| property.unwrap_or_default().to_owned()),
    };
    if id.is_empty() || id.len() > 128 || !id.chars().all(|c| matches!(c, '!'..='~')) || is_step_in_path(&id) {
        return Err("invalid_event_id");
    }
    match body.get("event_type") {
        None => {}
        Some(Tree::Text(text)) if text.as_str() == Some(published.routing_key) => {}
        Some(_) => return Err("event_type_mismatch"),
    }
    if published.routing_key != EXTRA_TYPE && !is_standard_type(published.routing_key) {
        return Err("unknown_event_type");
    }
    let Tree::Object(members) = &mut body else { unreachable!("checked above") };
    for (name, value) in [("event_type", published.routing_key), ("event_id", &id)] {
        let text = Tree::Text(value.into());
        match members.iter_mut().find(|(key, _)| key.as_str() == Some(name)) {
            Some((_, present)) => *present = text,
            None => members.push((name.into(), text)),
        }
    }
    Ok(Expected { id, workspace, body })
}

/// Each standard event type has a sample in `events`.
fn is_standard_type(name: &str) -> bool {
    !name.contains('/')
        && std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("crates/core/events/{name}.json")).exists()
}

fn assert_same(event: &Event, expected: &Expected, published: &PublishedMessage<'_>) {
    let body = std::str::from_utf8(&event.body).expect("UTF-8");
    assert_eq!(with_lower_case_escapes(body), expected.body.to_json());
    // The escapes of lone surrogates are unchanged and in order.
    let mut published_escapes = surrogate_escapes(std::str::from_utf8(published.body).expect("UTF-8")).into_iter();
    for escape in surrogate_escapes(body) {
        assert!(published_escapes.any(|published| published == escape), "{escape} in {body}");
    }
    assert_eq!((event.id.as_str(), event.workspace.as_str()), (expected.id.as_str(), expected.workspace.as_str()));
    assert_eq!(event.event_type.as_str(), published.routing_key);
    let contact_in_body = match expected.body.get("contact").and_then(|contact| contact.get("id")) {
        Some(Tree::Text(text)) => match text.as_str() {
            Some("") => None,
            Some(text) => Some(ContactHash::of(text)),
            None => Some(ContactHash::of(&text.to_json())),
        },
        Some(Tree::Number(text)) => Some(ContactHash::of(text)),
        _ => None,
    };
    let contact = match published.contact_id {
        Header::Text(text) if !text.is_empty() => Some(ContactHash::of(text)),
        Header::Integer(number) => Some(ContactHash::of(&number.to_string())),
        _ => contact_in_body,
    };
    assert_eq!(event.contact, contact);
    if let Some(traceparent) = &event.traceparent {
        let parts: Vec<&str> = published.traceparent.expect("none was published").split('-').collect();
        let flags = u8::from_str_radix(parts[3], 16).expect("flags");
        // Rewritten as version 00 of W3C Trace Context, without unknown flags.
        assert_eq!(**traceparent, format!("00-{}-{}-{:02x}", parts[1], parts[2], flags & 0b11));
        assert!(traceparent.len() == 55 && traceparent.bytes().all(|b| b"0123456789abcdef-".contains(&b)));
    }
}

/// All escapes of surrogates in a document, as they are written.
fn surrogate_escapes(json: &str) -> Vec<&str> {
    let mut escapes = Vec::new();
    let mut at = 0;
    while let Some(offset) = json[at..].find('\\') {
        at += offset;
        let escape = json.get(at..at + 6).filter(|text| text.starts_with("\\u"));
        let unit = escape.and_then(|text| u16::from_str_radix(&text[2..], 16).ok());
        escapes.extend(escape.filter(|_| unit.is_some_and(|unit| (0xd800..0xe000).contains(&unit))));
        at += 1 + json[at + 1..].chars().next().map_or(0, char::len_utf8);
    }
    escapes
}

/// The same document, with the hex digits of escapes in lower case.
fn with_lower_case_escapes(json: &str) -> String {
    let mut chars = json.chars();
    let mut out = String::new();
    while let Some(c) = chars.next() {
        out.push(c);
        if c == '\\' {
            let kind = chars.next().expect("an escape");
            out.push(kind);
            let digits = if kind == 'u' { 4 } else { 0 };
            out.extend(chars.by_ref().take(digits).map(|digit| digit.to_ascii_lowercase()));
        }
    }
    out
}
