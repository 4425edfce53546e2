use proptest::prelude::*;

use super::*;
use crate::events::event_types::KNOWN_EVENT_TYPES;

const MAX_BYTES: usize = 262_144;

/// A valid message. Each test changes the part that it is about.
const VALID: PublishedMessage<'static> = PublishedMessage {
    routing_key: "contact.created",
    body: br#"{"contact":{"id":1}}"#,
    content_encoding: None,
    message_id: Some("e1"),
    workspace_id: Header::Text("w-1"),
    contact_id: Header::Absent,
    traceparent: None,
};

fn try_decode(published: PublishedMessage<'_>) -> Result<Event, Rejection> {
    decode(&published, &EventTypes::new([]), MAX_BYTES)
}

fn decode_valid(published: PublishedMessage<'_>) -> Event {
    try_decode(published).expect("a valid message")
}

fn delivered_body(published: PublishedMessage<'_>) -> String {
    String::from_utf8(decode_valid(published).body.to_vec()).expect("UTF-8")
}

fn reject_reason(published: PublishedMessage<'_>) -> RejectReason {
    try_decode(published).expect_err("a rejection").reason
}

#[test]
fn the_samples_are_valid_and_delivered_unchanged() {
    for known in KNOWN_EVENT_TYPES {
        let published = PublishedMessage { routing_key: known.event_type, body: known.sample.as_bytes(), ..VALID };
        let event = decode_valid(PublishedMessage { message_id: None, ..published });
        assert_eq!(event.body, known.sample);
        assert_eq!(event.event_type.as_str(), known.event_type);
        assert!(event.id.as_str().starts_with("0198f1d2-0000-7000-8000-"));
        assert_eq!(event.workspace.as_str(), "w-1");
        assert_eq!(event.contact, Some(ContactHash::of("1")));
    }
}

#[test]
fn absent_event_type_and_event_id_are_appended() {
    assert_eq!(
        delivered_body(PublishedMessage { body: b" { } ", ..VALID }),
        r#"{"event_type":"contact.created","event_id":"e1"}"#
    );
    assert_eq!(
        delivered_body(PublishedMessage { body: r#"{"event_id": "e1", "é": 1.0}"#.as_bytes(), ..VALID }),
        r#"{"event_id":"e1","é":1.0,"event_type":"contact.created"}"#
    );
    assert_eq!(
        delivered_body(PublishedMessage { body: br#"{"event_type":"contact.created","a":1e2}"#, ..VALID }),
        r#"{"event_type":"contact.created","a":1e2,"event_id":"e1"}"#
    );
    assert_eq!(
        delivered_body(PublishedMessage { body: br#"{"event_id":null,"a":1}"#, ..VALID }),
        r#"{"event_id":"e1","a":1,"event_type":"contact.created"}"#
    );
    let id = r#"a"b\c"#;
    assert_eq!(
        delivered_body(PublishedMessage { body: b"{}", message_id: Some(id), ..VALID }),
        r#"{"event_type":"contact.created","event_id":"a\"b\\c"}"#
    );
}

#[test]
fn events_over_the_size_limit_are_rejected() {
    let limit = |body, limit| decode(&PublishedMessage { body, ..VALID }, &EventTypes::new([]), limit);
    assert!(limit(b"{}", 2).is_ok());
    let rejection = limit(b"{}}", 2).expect_err("a rejection");
    assert_eq!(rejection.reason, RejectReason::TooLarge);
    assert_eq!(rejection.to_string(), "too_large: the body has 3 bytes, the limit is 2");
}

#[test]
fn bodies_that_are_not_strict_json_are_rejected() {
    let deep = format!("{}{}", "{\"a\":".repeat(129), "}".repeat(129));
    let bodies: [&[u8]; 8] = [
        b"",
        b"{",
        b"{}x",
        b"{\"a\":\"\xff\"}",
        b"{\"a\":1,\"\\u0061\":2}",
        b"{\"a\":\"\0\"}",
        b"NaN",
        deep.as_bytes(),
    ];
    for body in bodies {
        assert_eq!(reject_reason(PublishedMessage { body, ..VALID }), RejectReason::NotJson);
    }
}

#[test]
fn the_detail_for_an_invalid_body_names_the_cause_and_the_offset() {
    let detail = |content_encoding, body: &[u8]| {
        let rejection = try_decode(PublishedMessage { body, content_encoding, ..VALID }).expect_err("a rejection");
        assert_eq!(rejection.reason, RejectReason::NotJson);
        rejection.detail.strip_prefix("the body is not accepted as JSON: ").expect("the common prefix").to_owned()
    };
    let gzip: &[u8] = b"\x1f\x8b\x08\0\0\0\0\0\0\x03";
    for (content_encoding, body, expected) in [
        (None, &b""[..], "it is empty"),
        (None, b" \n", "it is nothing but whitespace"),
        (None, b"{\"a\" 1}", "expected ':' at byte 5"),
        (None, gzip, "invalid UTF-8 (byte 8B) at byte 1"),
        (
            Some("gzip"),
            gzip,
            "content_encoding is gzip; publish the body uncompressed (invalid UTF-8 (byte 8B) at byte 1)",
        ),
        (
            Some("aes gcm"),
            gzip,
            "content_encoding is \"aes gcm\"; publish the body as plain UTF-8 (invalid UTF-8 (byte 8B) at byte 1)",
        ),
        (
            Some("Deflate"),
            b"\xab\x56",
            "content_encoding is Deflate; publish the body uncompressed (invalid UTF-8 (byte AB) at byte 0)",
        ),
        (
            Some("iso-8859-1"),
            b"{\"a\":\"\xe9\"}",
            "content_encoding is iso-8859-1; publish the body as plain UTF-8 (invalid UTF-8 (byte E9) at byte 6)",
        ),
        (Some("application/json"), b"{\"a\":1,}", "JSON does not allow a comma before a closing bracket at byte 7"),
        (Some("utf-8"), b"{\"a\":\"\xe9\"}", "invalid UTF-8 (byte E9) at byte 6"),
        (Some("gzip"), b"", "it is empty"),
        (None, b"{\"a\":NaN}", "JSON does not allow NaN at byte 5"),
        (None, b"{'a':1}", "JSON does not allow single quotes at byte 1"),
        (None, b"{\"a\":1} // b", "JSON does not allow comments at byte 8"),
        (None, b"{\"a\":1", "the body is cut off at byte 6"),
        (None, b"{} {}", "more data after the end of the value at byte 3"),
    ] {
        assert_eq!(detail(content_encoding, body), expected, "{content_encoding:?} {body:?}");
    }
}

#[test]
fn plain_json_is_accepted_with_any_content_encoding() {
    for encoding in ["", "identity", "utf-8", "UTF8", "binary", "gzip", "x-made-up"] {
        assert!(try_decode(PublishedMessage { content_encoding: Some(encoding), ..VALID }).is_ok(), "{encoding}");
    }
}

#[test]
fn lone_surrogates_are_delivered_but_are_not_valid_in_ids() {
    let body = br#"{"event_type":"contact.created","event_id":"e1","text":"cut \ud83d","\uDE00":[]}"#;
    assert_eq!(delivered_body(PublishedMessage { body, ..VALID }).as_bytes(), body);
    for message_id in [None, Some("e1")] {
        let reason = reject_reason(PublishedMessage { body: br#"{"event_id":"\ud83d"}"#, message_id, ..VALID });
        assert_eq!(reason, RejectReason::InvalidEventId, "{message_id:?}");
    }
    let reason = reject_reason(PublishedMessage { body: br#"{"event_type":"contact.created\ud83d"}"#, ..VALID });
    assert_eq!(reason, RejectReason::EventTypeMismatch);
    let contact = |id: &str| {
        let body = format!(r#"{{"contact":{{"id":"{id}"}}}}"#);
        decode_valid(PublishedMessage { body: body.as_bytes(), ..VALID }).contact.expect("a contact")
    };
    assert_eq!(contact(r"a\ud83d"), contact(r"\u0061\uD83D"), "the same contact with different escapes");
    assert_ne!(contact(r"a\ud83d"), contact(r"a\ud83e"));
    assert_ne!(contact(r"a\ud83d"), contact(r"a\\ud83d"));
}

#[test]
fn bodies_that_are_not_an_object_are_rejected() {
    for body in ["null", "1", "\"{}\"", "[{}]", "true"] {
        assert_eq!(reject_reason(PublishedMessage { body: body.as_bytes(), ..VALID }), RejectReason::NotAnObject);
    }
    let rejection = try_decode(PublishedMessage { body: b" [{},{}]", ..VALID }).expect_err("a rejection");
    assert_eq!(rejection.detail, "the body is JSON, but an array; publish one object per message");
}

#[test]
fn the_workspace_is_a_text_or_integer_header() {
    let workspace = |workspace_id| decode_valid(PublishedMessage { workspace_id, ..VALID }).workspace;
    let longest = "w".repeat(128);
    assert_eq!(workspace(Header::Text("A.b_c-9")).as_str(), "A.b_c-9");
    assert_eq!(workspace(Header::Text("org:a|b+c@d=")).as_str(), "org:a|b+c@d=");
    assert_eq!(workspace(Header::Text("...")).as_str(), "...", "only `.` and `..` have a meaning in paths");
    assert_eq!(workspace(Header::Text(&longest)).as_str(), longest);
    assert_eq!(workspace(Header::Integer(42)), workspace(Header::Text("42")));
    assert_eq!(workspace(Header::Integer(i64::MIN)).as_str(), "-9223372036854775808");

    let reason = |workspace_id| reject_reason(PublishedMessage { workspace_id, ..VALID });
    assert_eq!(reason(Header::Absent), RejectReason::MissingWorkspaceId);
    let too_long = "w".repeat(129);
    for text in ["", " ", "a b", "wörk", "a/b", "{w}", "w\n", ".", "..", &too_long] {
        assert_eq!(reason(Header::Text(text)), RejectReason::InvalidWorkspaceId, "{text:?}");
    }
    assert_eq!(reason(Header::Other), RejectReason::InvalidWorkspaceId);
}

#[test]
fn the_event_id_comes_from_the_property_or_the_body() {
    let decode_ids =
        |message_id, body: &'static str| try_decode(PublishedMessage { message_id, body: body.as_bytes(), ..VALID });
    for (message_id, body) in [
        (Some("e"), r#"{}"#),
        (Some("e"), r#"{"event_id":null}"#),
        (Some("e"), r#"{"event_id":"\u0065"}"#),
        (Some(""), r#"{"event_id":"e"}"#),
        (None, r#"{"event_id":"e"}"#),
        (Some("invented.by the client"), r#"{"event_id":"e"}"#),
    ] {
        assert_eq!(decode_ids(message_id, body).expect("a valid message").id.as_str(), "e", "{message_id:?} {body}");
    }
    for (message_id, body, reason) in [
        (None, r#"{}"#, RejectReason::MissingEventId),
        (Some(""), r#"{}"#, RejectReason::MissingEventId),
        (None, r#"{"event_id":null}"#, RejectReason::MissingEventId),
        (None, r#"{"a":{"event_id":"e"}}"#, RejectReason::MissingEventId),
        (Some("e"), r#"{"event_id":""}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":""}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":".."}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":"a b"}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":"é"}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":"a\u0000"}"#, RejectReason::InvalidEventId),
        (None, r#"{"event_id":7}"#, RejectReason::InvalidEventId),
        (Some("7"), r#"{"event_id":7}"#, RejectReason::InvalidEventId),
        (Some("e"), r#"{"event_id":["e"]}"#, RejectReason::InvalidEventId),
        (Some("."), r#"{"event_id":"."}"#, RejectReason::InvalidEventId),
    ] {
        assert_eq!(decode_ids(message_id, body).expect_err("a rejection").reason, reason, "{message_id:?} {body}");
    }
    let too_long = "~".repeat(129);
    assert_eq!(
        decode_valid(PublishedMessage { message_id: Some(&too_long[1..]), ..VALID }).id.as_str(),
        &too_long[1..]
    );
    assert_eq!(reject_reason(PublishedMessage { message_id: Some(&too_long), ..VALID }), RejectReason::InvalidEventId);
}

#[test]
fn the_event_type_is_the_routing_key_and_matches_the_body() {
    for event_type in
        [r#""contact.updated""#, r#""Contact.created""#, r#""""#, "null", "1", "{}", "[\"contact.created\"]"]
    {
        let body = format!(r#"{{"event_type":{event_type}}}"#);
        let reason = reject_reason(PublishedMessage { body: body.as_bytes(), ..VALID });
        assert_eq!(reason, RejectReason::EventTypeMismatch, "{body}");
    }
    for routing_key in ["", "contact", "contact.deleted", "contact.created\n", "*", "#"] {
        let reason = reject_reason(PublishedMessage { routing_key, ..VALID });
        assert_eq!(reason, RejectReason::UnknownEventType, "{routing_key:?}");
    }
    let types = EventTypes::new([EventType::trusted("order.placed")]);
    let published =
        PublishedMessage { routing_key: "order.placed", body: br#"{"event_type":"order.placed"}"#, ..VALID };
    assert_eq!(decode(&published, &types, MAX_BYTES).expect("a valid message").event_type.as_str(), "order.placed");
    assert_eq!(reject_reason(published), RejectReason::UnknownEventType);
}

#[test]
fn the_contact_comes_from_the_header_or_the_body_and_never_causes_a_rejection() {
    let contact =
        |contact_id, body: &str| decode_valid(PublishedMessage { contact_id, body: body.as_bytes(), ..VALID }).contact;
    let (none, one, two) = (r#"{"contact":{}}"#, r#"{"contact":{"id":1}}"#, r#"{"contact":{"id":"2"}}"#);
    let hash = |text| Some(ContactHash::of(text));
    assert_eq!(contact(Header::Text("c"), one), hash("c"));
    assert_eq!(contact(Header::Integer(-3), one), hash("-3"));
    assert_eq!(contact(Header::Text("1"), none), contact(Header::Integer(1), none));
    assert_eq!(contact(Header::Absent, one), contact(Header::Integer(1), none));
    assert_eq!(contact(Header::Absent, r#"{"contact":{"id":"\u0031"}}"#), hash("1"));
    assert_eq!(contact(Header::Text(""), two), hash("2"));
    assert_eq!(contact(Header::Other, two), hash("2"));
    for body in [
        none,
        "{}",
        r#"{"contact":1}"#,
        r#"{"contact":{"id":null}}"#,
        r#"{"contact":{"id":""}}"#,
        r#"{"contact":{"id":{}}}"#,
        r#"{"contact":[{"id":1}]}"#,
        r#"{"id":1}"#,
    ] {
        assert_eq!(contact(Header::Absent, body), None, "{body}");
    }
}

#[test]
fn invalid_traceparents_are_ignored() {
    let traceparent = |text| decode_valid(PublishedMessage { traceparent: Some(text), ..VALID }).traceparent;
    let valid = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    assert_eq!(traceparent(valid).as_deref(), Some(valid));
    // W3C guarantees that later versions begin with the parts of version 00.
    let later = format!("cc{}-and-more", valid.strip_prefix("00").expect("version 00"));
    assert_eq!(traceparent(&later).as_deref(), Some(valid));
    for invalid in [
        "",
        "00",
        "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
        "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e473-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-0",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-0g",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-02",
        "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n",
    ] {
        assert_eq!(traceparent(invalid), None, "{invalid:?}");
    }
}

#[test]
fn the_first_failed_check_in_the_contract_s_order_is_reported() {
    let too_large = vec![b'['; MAX_BYTES + 1];
    // Each line fixes the error of the line before and keeps all later ones.
    let too_large_body = PublishedMessage {
        routing_key: "nope",
        body: &too_large,
        message_id: None,
        workspace_id: Header::Absent,
        ..VALID
    };
    let not_json = PublishedMessage { body: b"[", ..too_large_body };
    let not_an_object = PublishedMessage { body: b"[]", ..too_large_body };
    let no_workspace = PublishedMessage { body: br#"{"event_type":7}"#, ..too_large_body };
    let invalid_workspace = PublishedMessage { workspace_id: Header::Text("a b"), ..no_workspace };
    let no_id = PublishedMessage { workspace_id: Header::Integer(1), ..no_workspace };
    let two_ids = PublishedMessage { message_id: Some("a.b"), body: br#"{"event_type":7,"event_id":"c d"}"#, ..no_id };
    let invalid_id = PublishedMessage { message_id: Some("c d"), ..two_ids };
    let other_type = PublishedMessage { message_id: Some("c"), body: br#"{"event_type":7,"event_id":"c"}"#, ..two_ids };
    let unknown_type = PublishedMessage { body: br#"{"event_type":"nope","event_id":"c"}"#, ..other_type };
    for (published, reason) in [
        (too_large_body, "too_large"),
        (not_json, "not_json"),
        (not_an_object, "not_an_object"),
        (no_workspace, "missing_workspace_id"),
        (invalid_workspace, "invalid_workspace_id"),
        (no_id, "missing_event_id"),
        (invalid_id, "invalid_event_id"),
        (other_type, "event_type_mismatch"),
        (unknown_type, "unknown_event_type"),
    ] {
        assert_eq!(reject_reason(published).as_str(), reason);
    }
    assert_eq!(RejectReason::StoreError.as_str(), "store_error");
}

#[test]
fn details_quote_only_the_beginning_of_long_text() {
    let long = format!("é\n{}", "x".repeat(1_000));
    let rejection =
        try_decode(PublishedMessage { workspace_id: Header::Text(&long), ..VALID }).expect_err("a rejection");
    let prefix = format!(r#"the header workspace_id is "é\n{}" and 954 bytes more; "#, "x".repeat(46));
    assert!(rejection.detail.starts_with(&prefix), "{}", rejection.detail);
    let rejection =
        try_decode(PublishedMessage { message_id: Some("\u{2028}\"\t"), ..VALID }).expect_err("a rejection");
    assert!(rejection.detail.starts_with(r#"the event's id is "\u{2028}\"\t"; "#), "{}", rejection.detail);
    assert_eq!(RejectReason::StoreError.with_detail("two\r\nlines\0").detail, "two  lines ");
}

fn headers() -> impl Strategy<Value = Option<String>> {
    proptest::option::of(prop_oneof![any::<String>(), "[a-z0-9\\x00-\\x1f\u{85}\u{2028}. ]{0,60}"])
}

fn header(text: &Option<String>) -> Header<'_> {
    text.as_deref().map_or(Header::Absent, Header::Text)
}

proptest! {
    #[test]
    fn any_message_is_accepted_or_rejected_with_a_one_line_detail(
        routing_key in prop_oneof![Just("contact.created".to_owned()), any::<String>()],
        body in prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..40),
            ("[{\\[]", "\"?event_(id|type)\"?", "[:,]", any::<String>(), "[}\\]]?")
                .prop_map(|(open, key, colon, text, close)| format!("{open}{key}{colon}{text:?}{close}").into_bytes()),
        ],
        (message_id, workspace_id, contact_id, traceparent) in (headers(), headers(), headers(), headers()),
    ) {
        let result = try_decode(PublishedMessage {
            routing_key: &routing_key,
            body: &body,
            content_encoding: None,
            message_id: message_id.as_deref(),
            workspace_id: header(&workspace_id),
            contact_id: header(&contact_id),
            traceparent: traceparent.as_deref(),
        });
        match result {
            Ok(event) => {
                let body: serde_json::Value = serde_json::from_slice(&event.body).expect("JSON");
                prop_assert_eq!(&body["event_id"], event.id.as_str());
                prop_assert_eq!(&body["event_type"], event.event_type.as_str());
            }
            Err(rejection) => {
                let has_line_break = rejection.detail.contains(|c: char| c.is_control() || c == '\u{2028}');
                prop_assert!(!has_line_break, "{:?}", rejection.detail);
            }
        }
    }
}
