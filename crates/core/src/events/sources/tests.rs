//! Tests of the mapping, and of the choice of a source.

use bytes::Bytes;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::*;
use crate::events::event::{Event, RejectReason, Rejection};
use crate::events::event_types::{EventTypes, UnknownEventTypes};
use crate::events::message::{FieldValue, Properties, SOURCE_HEADER, Tag};
use crate::ids::ContactHash;
use crate::json::{Pointer, Pointers};
use crate::messaging::publisher::OutgoingMessage;
use crate::messaging::rejects::{Summary, USER_HEADER, restore};
use crate::routing::conditions::{Content, Pattern};

const EXCHANGE: &str = "domain.events";
const BODY: &str = r#"{"tenant":{"id":"acme"},"data":{"n":1}}"#;
const BYTES_MAX: usize = 1_000;

fn pointer(text: &str) -> Pointer {
    Pointer::parse(text).unwrap()
}

fn body(text: &str) -> Origin {
    Origin::Body(pointer(text))
}

fn origins() -> Origins {
    Origins {
        workspace: body("/tenant/id"),
        event_type: Origin::RoutingKey,
        event_id: Some(Origin::Property(Property::MessageId)),
        order_key: Some(Origin::Header("customer".to_owned())),
        payload: pointer("/data"),
    }
}

fn source(keys: &[&str], origins: Origins) -> Source {
    let keys = keys.iter().map(|key| (*key).to_owned()).collect();
    Source { exchange: EXCHANGE.to_owned(), keys, mapping: Mapping::new(origins) }
}

fn sources(origins: Origins) -> Sources {
    Sources::new(vec![source(&["#"], origins)])
}

fn message(body: &str) -> Message {
    let mut message = Message {
        tag: Tag(1),
        routing_key: "message.sent".to_owned(),
        properties: Properties { message_id: Some("m1".to_owned()), ..Properties::default() },
        body: Bytes::copy_from_slice(body.as_bytes()),
        redelivered: false,
    };
    message.set_source(EXCHANGE.as_bytes());
    message
}

fn with_header(mut message: Message, name: &str, value: FieldValue) -> Message {
    message.properties.headers.insert(name.to_owned(), value);
    message
}

fn received(OutgoingMessage { routing_key, properties, body, .. }: OutgoingMessage) -> Message {
    Message { tag: Tag(2), routing_key, properties, body, redelivered: false }
}

fn decode(origins: Origins, message: &Message) -> Result<Event, Rejection> {
    message.decode(&sources(origins), &EventTypes::new([]), BYTES_MAX)
}

#[test]
fn a_value_comes_from_any_part_of_a_message_and_a_number_counts_as_its_text() {
    let mut given = message(r#"{"a/b":{"~":["x",12345678901234567890123]},"\u0074":"a\u0062","data":{}}"#);
    given = with_header(with_header(given, "text", "acme".into()), "number", FieldValue::Int16(42));
    (given.properties.app_id, given.properties.timestamp) = (Some("shop".to_owned()), Some(7));
    for (workspace, expected) in [
        (body("/a~1b/~0/0"), "x"),
        (body("/a~1b/~0/1"), "12345678901234567890123"),
        (body("/t"), "ab"),
        (Origin::Header("text".to_owned()), "acme"),
        (Origin::Header("number".to_owned()), "42"),
        (Origin::Property(Property::AppId), "shop"),
        (Origin::Property(Property::Timestamp), "7"),
        (Origin::RoutingKey, "message.sent"),
        (Origin::Segment(0), "message"),
        (Origin::Segment(1), "sent"),
        (Origin::Value("fixed".to_owned()), "fixed"),
    ] {
        assert_eq!(decode(Origins { workspace, ..origins() }, &given).unwrap().workspace.as_str(), expected);
    }
}

#[test]
fn the_payload_keeps_every_byte_and_gains_none() {
    let payload = "{ \"b\" : 1.50,\n\t\"a\":\"\\u00e9\\/\", \"event_type\":\"other\", \"event_id\":7 }";
    let whole = format!(" {{\"tenant\": {{\"id\": 1}}, \"data\" : {payload} }}\n");
    assert_eq!(decode(origins(), &message(&whole)).unwrap().body, payload);
    let event = decode(Origins { payload: Pointer::root(), ..origins() }, &message(&whole)).unwrap();
    assert_eq!(event.body, whole);
    let content = Content::new(std::str::from_utf8(&event.body).unwrap());
    assert!(Pattern::parse(r#"{"data":{"a":["é/"]}}"#).unwrap().matches(&content), "conditions can read it");
    let list = decode(origins(), &message(r#"{"tenant":{"id":1},"data":[ 1 ]}"#)).unwrap();
    assert_eq!(list.body, "[ 1 ]");
    assert!(!Pattern::parse(r#"{"a":[1]}"#).unwrap().matches(&Content::new("[ 1 ]")));
}

#[test]
fn a_message_that_does_not_fit_is_rejected_with_the_place_of_the_value() {
    use RejectReason::*;
    let in_body = || Origins { event_type: body("/type"), event_id: Some(body("/meta/id")), ..origins() };
    let valid = json!({"type": "message.sent", "tenant": {"id": "acme"}, "meta": {"id": "1"}, "data": {}});
    assert!(decode(in_body(), &message(&valid.to_string())).is_ok());
    for (name, value, reason, detail) in [
        ("tenant", json!({}), MissingWorkspaceId, "workspace: /tenant/id in the body is missing"),
        ("tenant", json!({"id": null}), MissingWorkspaceId, "/tenant/id"),
        ("tenant", json!({"id": true}), InvalidWorkspaceId, "/tenant/id"),
        ("tenant", json!({"id": "a b"}), InvalidWorkspaceId, "/tenant/id in the body is \"a b\""),
        ("type", json!(null), MissingEventType, "/type"),
        ("type", json!({"cmd": "a"}), MissingEventType, "/type"),
        ("type", json!("other"), UnknownEventType, "/type"),
        ("meta", json!("1"), MissingEventId, "/meta/id"),
        ("meta", json!({"id": "a b"}), InvalidEventId, "/meta/id"),
        ("data", json!(null), MissingPayload, "/data"),
        ("data", json!("text"), NotAnObject, "/data"),
        ("other", json!("x".repeat(BYTES_MAX)), TooLarge, "limit"),
    ] {
        let mut invalid = valid.clone();
        invalid[name] = value;
        let rejection = decode(in_body(), &message(&invalid.to_string())).unwrap_err();
        assert_eq!(rejection.reason, reason, "{rejection}");
        assert!(
            rejection.detail.starts_with("source domain.events: ") && rejection.detail.contains(detail),
            "{rejection}"
        );
    }
    for invalid in ["{", r#"{"tenant":{"id":"a","id":"b"},"data":{}}"#] {
        assert_eq!(decode(origins(), &message(invalid)).unwrap_err().reason, NotJson);
    }
    let rejection = decode(Origins { workspace: Origin::Segment(2), ..origins() }, &message(BODY)).unwrap_err();
    assert!(rejection.detail.ends_with("segment 2 of the routing key is missing"), "{rejection}");
}

#[test]
fn an_unknown_type_is_accepted_or_ignored_as_in_any_other_message() {
    let decode = |rule, body| {
        let message = Message { routing_key: "order.paid".to_owned(), ..message(body) };
        let decoded = message.decode(&sources(origins()), &EventTypes::new([]).with_unknown(rule), BYTES_MAX);
        decoded.map(|event| event.event_type.to_string()).map_err(|rejection| rejection.reason)
    };
    assert_eq!(decode(UnknownEventTypes::Accept, BODY), Ok("order.paid".to_owned()));
    assert_eq!(decode(UnknownEventTypes::Ignore, "not JSON"), Err(RejectReason::UnknownEventType));
}

#[test]
fn the_order_key_takes_the_place_of_the_contact_and_may_be_missing() {
    let contact = |origins, message: &Message| decode(origins, message).unwrap().contact;
    let with_contact = message(r#"{"tenant":{"id":"a"},"data":{"contact":{"id":4.0}}}"#);
    let with_customer = with_header(with_contact.clone(), "customer", FieldValue::Int32(7));
    assert_eq!(contact(origins(), &with_customer), Some(ContactHash::of("7")));
    assert_eq!(contact(origins(), &with_contact), None);
    let without = || Origins { order_key: None, ..origins() };
    assert_eq!(contact(without(), &with_customer), Some(ContactHash::of("4")));
    assert_eq!(contact(without(), &with_header(with_contact, "contact_id", "c".into())), Some(ContactHash::of("c")));
}

#[test]
fn without_an_event_id_each_message_gets_a_new_one() {
    let id = || decode(Origins { event_id: None, ..origins() }, &message(BODY)).unwrap().id;
    assert_ne!(id(), id());
    assert_eq!(crate::ids::EventId::parse(id().as_str()).map(|id| id.as_str().len()), Some(36));
}

#[test]
fn the_first_source_whose_key_matches_maps_a_message() {
    let named = |keys, name: &str| source(keys, Origins { workspace: Origin::Value(name.to_owned()), ..origins() });
    let all = Sources::new(vec![named(&["x"], "0"), named(&["a.*", "#.z"], "1"), named(&["a.#", "#.m.#.n"], "2")]);
    for (key, index) in
        [("x", 0), ("a.b", 1), ("z", 1), ("a.b.z", 1), ("a", 2), ("a.b.c", 2), ("m.m.n", 2), ("b", 0), ("", 0)]
    {
        let message = Message { routing_key: key.to_owned(), ..message(BODY) };
        assert_eq!(all.of(&message), Some(&all.as_slice()[index]), "{key}");
    }
    let mut other = message(BODY);
    other.set_source(b"other");
    let rejection = other.decode(&all, &EventTypes::new([]), BYTES_MAX).unwrap_err();
    assert!(rejection.detail.ends_with("no source has the exchange other"), "{rejection}");
}

#[test]
fn a_replayed_message_becomes_the_same_event_and_a_publisher_cannot_pose_as_a_user() {
    let by_user = || Origins { workspace: Origin::Property(Property::UserId), ..origins() };
    let mut posing = with_header(message(BODY), USER_HEADER, "acme".into());
    posing.set_source(EXCHANGE.as_bytes());
    assert_eq!(decode(by_user(), &posing).unwrap_err().reason, RejectReason::MissingWorkspaceId);

    let mut published = message(BODY);
    published.properties.user_id = Some("acme".to_owned());
    let mut replayed = published.clone();
    for _ in 0..2 {
        let rejected = received(replayed.to_rejected(&RejectReason::StoreError.with_detail("why")));
        let again = restore(&rejected, "recadero.events");
        assert_eq!((again.exchange.as_str(), &again.properties.user_id), ("recadero.events", &None));
        replayed = received(again);
        assert_eq!(decode(by_user(), &replayed).unwrap(), decode(by_user(), &published).unwrap());
    }
}

#[test]
fn the_source_of_a_dead_lettered_message_is_in_the_record_of_rabbitmq() {
    let death = [("reason".to_owned(), "rejected".into()), ("exchange".to_owned(), EXCHANGE.into())];
    let deaths = FieldValue::Array(vec![FieldValue::Table(death.into())]);
    let mut dead = with_header(message(r#"{"tenant":{"id":"acme"}}"#), "x-death", deaths);
    dead.properties.headers.remove(SOURCE_HEADER);
    let summary = Summary::by_rules(&dead, &sources(origins()), &EventTypes::new([]), BYTES_MAX);
    assert_eq!((summary.reason.as_str(), summary.workspace.as_deref()), ("missing_payload", Some("acme")));
    assert_eq!(received(restore(&dead, "recadero.events")).source(), Some(EXCHANGE));
    assert_eq!(received(restore(&dead, EXCHANGE)).source(), None, "Recadero's own exchange is no source");
}

fn documents() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![Just(Value::Null), any::<i32>().prop_map(Value::from), "[a\"é]{0,2}".prop_map(Value::from)];
    leaf.prop_recursive(3, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map("[a01/~\"]?", inner, 0..5).prop_map(|members| json!(members)),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), ..ProptestConfig::with_cases(1_000) })]

    #[test]
    fn pointers_find_what_serde_json_finds(
        document in documents(), texts in prop::collection::vec("(/(a|0|1|01|~0|~1|\")?){0,3}", 1..12),
    ) {
        let mut pointers = Pointers::default();
        let ids: Vec<_> = texts.iter().map(|text| pointers.add(&pointer(text))).collect();
        let json = format!("{document:#}");
        let lookup = pointers.look_up(json.as_bytes()).unwrap();
        for (text, id) in texts.iter().zip(ids) {
            let found = lookup.published(id).map(|json| serde_json::from_str::<Value>(json).unwrap());
            prop_assert_eq!(found.as_ref(), document.pointer(text), "{}", text);
        }
    }
}
