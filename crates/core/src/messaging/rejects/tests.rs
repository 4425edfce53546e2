//! Tests of what is added to a rejected message, and removed from it again.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::*;
use crate::events::message::{Properties, Tag};
use crate::messaging::publisher::PERSISTENT;

fn published_message(body: &'static [u8]) -> Message {
    let properties = Properties {
        headers: BTreeMap::from([("workspace_id".to_owned(), "acme".into())]),
        message_id: Some("e1".to_owned()),
        expiration: Some("60000".to_owned()),
        priority: Some(3),
        ..Properties::default()
    };
    Message {
        tag: Tag(1),
        routing_key: "message.sent".to_owned(),
        properties,
        body: Bytes::from_static(body),
        redelivered: false,
    }
}

fn rejected_message(message: &Message) -> Message {
    let OutgoingMessage { routing_key, properties, body, .. } =
        message.to_rejected(&RejectReason::NotJson.with_detail("why"));
    Message { tag: Tag(2), routing_key, properties, body, redelivered: false }
}

#[test]
fn a_rejected_message_keeps_its_properties_and_carries_two_of_them_as_headers() {
    let text = |text: &str| Some(text.to_owned());
    let properties = Properties {
        content_type: text("text/plain"),
        content_encoding: text("gzip"),
        headers: BTreeMap::from([("n".to_owned(), FieldValue::Int8(7))]),
        delivery_mode: Some(PERSISTENT),
        priority: Some(3),
        correlation_id: text("c"),
        reply_to: text("r"),
        expiration: None,
        message_id: text("m"),
        timestamp: Some(7),
        kind: text("t"),
        user_id: None,
        app_id: text("a"),
        cluster_id: text("k"),
    };
    let mut message = published_message(b"{");
    message.properties = Properties { user_id: text("upstream"), expiration: text("60000"), ..properties.clone() };
    let mut rejected = message.to_rejected(&RejectReason::NotJson.with_detail("unexpected end"));
    let mut remove_header = |name| rejected.properties.headers.remove(name);
    assert_eq!(remove_header(USER_HEADER), Some("upstream".into()));
    assert_eq!(remove_header(EXPIRATION_HEADER), Some("60000".into()));
    assert_eq!(remove_header(REASON_HEADER), Some("not_json".into()));
    assert_eq!(remove_header(DETAIL_HEADER), Some("unexpected end".into()));
    assert_eq!(rejected.properties, properties);
}

#[test]
fn a_message_is_restored_as_it_was_published() {
    let mut message = published_message(b"{");
    message.note_rejection(5_000);
    let rejected = rejected_message(&message);
    assert_eq!((reason(&rejected), detail(&rejected)), ("not_json".to_owned(), "why".to_owned()));
    let again = restore(&rejected, "events");
    assert_eq!((again.exchange.as_str(), again.mandatory), ("events", true));
    assert_eq!(
        (again.routing_key, again.properties, again.body),
        (message.routing_key, message.properties, message.body)
    );
}

#[test]
fn the_reason_of_a_dead_lettered_message_is_recovered() {
    let types = EventTypes::new([]);
    let dead_lettered = |body| {
        let mut message = published_message(body);
        message.properties.headers.insert(DEATH_REASON_HEADER.to_owned(), DEATH_REJECTED.into());
        message
    };
    let recovered =
        |message: &Message| infer_rejection(message, Sources::none(), &types, 100).map(|rejection| rejection.reason);
    assert_eq!(recovered(&dead_lettered(b"{")), Some(RejectReason::NotJson));
    assert_eq!(recovered(&dead_lettered(b"{}")), Some(RejectReason::StoreError));
    assert_eq!(recovered(&rejected_message(&dead_lettered(b"{"))), None, "the reason is in its header");
    assert_eq!(recovered(&published_message(b"{")), None, "dead-lettered for another reason");
}

#[test]
fn different_messages_have_different_ids() {
    let one = id(&rejected_message(&published_message(b"{")));
    assert_eq!((one.len(), &one), (ID_DIGITS, &id(&rejected_message(&published_message(b"{")))));
    assert_ne!(one, id(&rejected_message(&published_message(b"["))));
    assert_ne!(one, id(&published_message(b"{")));
}

#[test]
fn the_latest_reason_of_rabbitmq_counts() {
    let death = |reason: &str| FieldValue::Table(BTreeMap::from([("reason".to_owned(), reason.into())]));
    let mut message = published_message(b"{");
    message.properties.headers.insert(DEATH_REASON_HEADER.to_owned(), DEATH_EXPIRED.into());
    assert!(reason(&message) == "expired" && detail(&message).contains("expiration"));
    let deaths = FieldValue::Array(vec![death(DEATH_REJECTED), death(DEATH_EXPIRED)]);
    message.properties.headers.insert(DEATHS_HEADER.to_owned(), deaths);
    assert_eq!(reason(&message), "rejected");
}

#[test]
fn the_time_of_the_first_rejection_outlasts_replays() {
    let rejected_ms =
        |message: &Message| Subject::of(&restore(message, "events"), Sources::none()).unwrap().rejected_ms;
    let rejected_again = |message: &Message| {
        let mut replayed = Message { properties: restore(message, "events").properties, ..message.clone() };
        replayed.note_rejection(9_000);
        rejected_message(&replayed)
    };
    let without_time = rejected_message(&published_message(b"{"));
    let mut by_router = published_message(b"{");
    by_router.note_rejection(5_001);
    let mut by_rabbitmq = published_message(b"{");
    let death = [("reason".to_owned(), DEATH_EXPIRED.into()), ("time".to_owned(), FieldValue::Timestamp(7))];
    let deaths = FieldValue::Array(vec![FieldValue::Table(death.into())]);
    by_rabbitmq.properties.headers.insert(DEATHS_HEADER.to_owned(), deaths);
    for (message, expected) in [(without_time, 0), (rejected_message(&by_router), 5_001), (by_rabbitmq, 7_000)] {
        assert_eq!(rejected_ms(&message), expected);
        assert_eq!(rejected_ms(&rejected_again(&message)), expected);
    }
}

#[test]
fn an_expiration_that_rabbitmq_would_refuse_is_not_restored() {
    for text in ["soon", "-1", "", "315360000001"] {
        let mut message = published_message(b"{");
        message.properties.headers.insert(EXPIRATION_HEADER.to_owned(), text.into());
        assert_eq!(restore(&message, "events").properties.expiration, None, "{text}");
    }
}
