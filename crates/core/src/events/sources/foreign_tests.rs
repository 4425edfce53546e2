//! Tests of what other publishers do: CloudEvents, JSON in strings, ids of several parts, and other exchanges.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::*;
use crate::events::body::BYTE_ORDER_MARK;
use crate::events::body::tests::gzip;
use crate::events::event::{Event, RejectReason, Rejection};
use crate::events::event_types::{EventTypes, UnknownEventTypes};
use crate::events::message::{Properties, Tag};
use crate::json::Pointer;

const TRACE: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

fn body(pointer: &str) -> Origin {
    Origin::Body(Pointer::parse(pointer).unwrap())
}

fn cloud_events(workspace: &str) -> Mapping {
    Mapping::new(Format::CloudEvents.origins(body(workspace))).with_format(Format::CloudEvents)
}

fn source(exchange: &str, mapping: Mapping) -> Source {
    Source { exchange: exchange.to_owned(), keys: vec!["#".to_owned()], mapping }
}

fn message(headers: &[(&str, &str)], body: impl Into<Vec<u8>>) -> Message {
    let headers = headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).into())).collect();
    let properties = Properties { headers, ..Properties::default() };
    let mut message =
        Message { tag: Tag(1), routing_key: String::new(), properties, body: body.into().into(), redelivered: false };
    message.set_source(b"shop");
    message
}

fn decode(mapping: &Mapping, message: &Message) -> Result<Event, Rejection> {
    let types = EventTypes::new([]).with_unknown(UnknownEventTypes::Ignore);
    message.decode(&Sources::new(vec![source("shop", mapping.clone())]), &types, 2_000)
}

fn parts(event: &Event) -> [&str; 4] {
    [event.workspace.as_str(), event.event_type.as_str(), event.id.as_str(), std::str::from_utf8(&event.body).unwrap()]
}

#[test]
fn both_modes_of_cloudevents_give_the_same_event() {
    let data = r#"{"type": "comment.created", "id": "other", "data": 1.50}"#;
    let attributes =
        [("type", "message.sent"), ("id", "1"), ("tenant", "acme"), ("subject", "s"), ("traceparent", TRACE)];
    let head = attributes.map(|(name, value)| format!("\"{name}\":\"{value}\"")).join(",");
    let expected = decode(&cloud_events("/tenant"), &message(&[], format!("{{{head},\"data\":{data}}}"))).unwrap();
    assert_eq!((parts(&expected), expected.traceparent.as_deref()), (["acme", "message.sent", "1", data], Some(TRACE)));
    let encoded = STANDARD.encode(data);
    let mut messages = vec![
        message(&[], format!("{{{head},\"data_base64\":\"{encoded}\"}}")),
        message(&[], format!("{{\"data\":null,\"data_base64\":\"{encoded}\",{head}}}")),
        message(&[("ce-type", "comment.created")], format!("{{{head},\"data\":{data}}}")),
    ];
    messages[2].properties.content_type = Some("application/cloudevents+json; charset=utf-8".to_owned());
    for prefix in ["cloudEvents:", "cloudEvents_", "ce-", "CE_"] {
        let names = attributes.map(|(name, _)| format!("{prefix}{name}"));
        let headers: Vec<_> = names.iter().zip(attributes).map(|(name, (_, value))| (&**name, value)).collect();
        messages.extend([message(&headers, data), message(&headers, gzip(data.as_bytes()))]);
    }
    for message in messages {
        assert_eq!(decode(&cloud_events("/tenant"), &message).as_ref(), Ok(&expected), "{message:?}");
    }
}

#[test]
fn the_data_of_the_binary_mode_is_json_by_itself_unless_its_type_is_ignored() {
    for (event_type, data, reason) in [
        ("message.sent", r#"{}, "tenant": "other""#, RejectReason::NotJson),
        ("message.sent", "", RejectReason::MissingWorkspaceId),
        ("other.type", "<xml/>", RejectReason::UnknownEventType),
    ] {
        let message = message(&[("ce-type", event_type), ("ce-id", "1")], data);
        assert_eq!(decode(&cloud_events("/tenant"), &message).unwrap_err().reason, reason, "{data}");
    }
}

#[test]
fn pointers_enter_a_string_with_json_on_the_way_to_the_payload() {
    let payload = r#"{"tenant": "ñ?>", "shop": 7, "text": "{}"}"#;
    let mapping = |workspace, pointer| {
        let (event_type, payload) = (Origin::Value("message.sent".to_owned()), Pointer::parse(pointer).unwrap());
        let event_id = Some(Origin::Value("1".to_owned()));
        Mapping::new(Origins { workspace: body(workspace), event_type, event_id, order_key: None, payload })
    };
    for text in [
        payload.to_owned(),
        STANDARD.encode(payload),
        URL_SAFE_NO_PAD.encode([BYTE_ORDER_MARK, payload.as_bytes()].concat()),
    ] {
        for (mapping, document) in [
            (mapping("/shop", ""), json!(text)),
            (mapping("/a/shop", "/a"), json!({"a": text})),
            (mapping("/a/b/shop", "/a/b"), json!({"a": json!({"b": text}).to_string()})),
        ] {
            assert_eq!(
                parts(&decode(&mapping, &message(&[], document.to_string())).unwrap()),
                ["7", "message.sent", "1", payload]
            );
        }
    }
    for text in ["plain", "12", r#"{}, "shop": 8"#] {
        let rejection =
            decode(&mapping("/b", "/a"), &message(&[], json!({"a": text, "b": 7}).to_string())).unwrap_err();
        assert_eq!(rejection.reason, RejectReason::NotAnObject, "{rejection}");
    }
}

fn joined_id(first: &str, second: &str) -> Result<String, RejectReason> {
    let mapping = cloud_events("/tenant").with_id_parts(vec![body("/source")]);
    let event = json!({"type": "message.sent", "tenant": 7, "data": {}, "id": first, "source": second});
    decode(&mapping, &message(&[], event.to_string())).map(|event| event.id.to_string()).map_err(|it| it.reason)
}

#[test]
fn an_id_of_several_parts_is_readable_if_it_can_be() {
    assert_eq!(joined_id("urn:shop", "1").as_deref(), Ok("urn:shop:1"));
    // Must never change: after an upgrade, a redelivered message would be another event.
    assert_eq!(joined_id("urn", "shop:1").as_deref(), Ok("id_6cee9b5ad3bf9c78ed7a1ea731251137"));
    assert_eq!(joined_id("a b", &"x".repeat(200)).map(|id| id.len()), Ok(35));
    assert_eq!(joined_id("1", ""), Err(RejectReason::InvalidEventId));
}

#[test]
fn a_source_of_the_exchange_itself_comes_before_published_to() {
    let with =
        |patterns: &[&str]| cloud_events("/a").with_published_to(patterns.iter().map(ToString::to_string).collect());
    let sources =
        Sources::new(vec![source("paid", with(&["Shop:*Paid*x", "ab*ba", "one"])), source("Shop:Paidx", with(&[]))]);
    for (exchange, expected) in [
        ("Shop:GiftPaid_x", Some("paid")),
        ("Shop:Paidx", Some("Shop:Paidx")),
        ("abba", Some("paid")),
        ("one", Some("paid")),
        ("aba", None),
        ("Shop:x", None),
        ("one2", None),
    ] {
        let mut message = message(&[], "");
        message.set_source(exchange.as_bytes());
        assert_eq!(sources.of(&message).map(|source| &*source.exchange), expected, "{exchange}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn different_parts_give_different_ids(a in "[a: ]{1,3}", b in "[a: ]{1,3}", c in "[a: ]{1,3}", d in "[a: ]{1,3}") {
        prop_assert_eq!(joined_id(&a, &b).unwrap() == joined_id(&c, &d).unwrap(), (a, b) == (c, d));
    }

    /// Whatever the data is, and however it is wrapped, it is delivered as it is or rejected, and changes no attribute.
    #[test]
    fn wrapped_data_gives_the_same_payload_or_a_rejection(
        pieces in prop::collection::vec(prop::sample::select(&["{", "}", "{}", "[1]", "\"a\":", ",", "\"tenant\":8", "\"", "\\", " "][..]), 1..6),
        form in 0..4,
    ) {
        let data = pieces.concat();
        let structured = |name: &str, text: &str| json!({"type": "message.sent", "id": "1", "tenant": "7", name: text}).to_string();
        let headers = [("ce-type", "message.sent"), ("ce-id", "1"), ("ce-tenant", "7")];
        let message = match form {
            0 => message(&[], structured("data", &data)),
            1 => message(&[], structured("data_base64", &STANDARD.encode(&data))),
            2 => message(&headers, data.clone()),
            _ => message(&headers, json!(STANDARD.encode(&data)).to_string()),
        };
        let is_container = crate::json::compact(data.as_bytes()).is_ok_and(|it| it.as_str().starts_with(['{', '[']));
        match decode(&cloud_events("/tenant"), &message) {
            Ok(event) if is_container => prop_assert_eq!(parts(&event), ["7", "message.sent", "1", data.trim()]),
            // The data can be a string with JSON itself.
            Ok(event) => prop_assert!(data.trim().starts_with('"') && event.workspace.as_str() == "7"),
            Err(rejection) => prop_assert!(!is_container, "{}", rejection),
        }
    }
}
