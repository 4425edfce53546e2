//! Target `frames`: the properties of a delivered message. Whatever they are, the message and the next one are read,
//! lapin gets the same frames, and the message can be published as a rejected one. Where lapin can read the properties,
//! it must agree.

use lapin::BasicProperties;
use lapin::protocol::basic::{gen_properties, parse_properties};
use recadero_amqp::testing::{as_published, split};
use recadero_amqp::to_amqp;
use recadero_core::events::event::RejectReason;
use recadero_core::events::message::{Message, READER_HEADERS, UNREADABLE_HEADER};
use recadero_core::messaging::rejects::{OMITTED_HEADER, REPAIRED_HEADER, id, restore};

use crate::amqp_bytes::{FRAME_BYTES_MAX, RawMessage, frame, short};

pub const VERDICTS: &[&str] = &["unchanged", "repaired", "too deep", "malformed"];

/// Larger than the excerpt of a body.
const BODY: &[u8] = &[b'x'; 1_500];

/// The input is a content header without its first twelve bytes.
pub fn check(properties: &[u8]) -> String {
    let routing_key = &properties[properties.len().saturating_sub(properties.len() % 2 * 4)..];
    let (frames, messages) = split(&stream(routing_key, properties), usize::MAX, usize::MAX).unwrap();
    let [message, next] = &messages[..] else { panic!("{} messages", messages.len()) };
    assert_eq!((&message.body[..], next.properties.message_id.as_deref()), (BODY, Some("next")));
    assert!(frames == split(&stream(b"", b"\0\0"), usize::MAX, usize::MAX).unwrap().0, "lapin sees the message");

    // Neither the size of the reads nor the limit on bodies changes what is read.
    let (same_frames, excerpts) = split(&stream(routing_key, properties), 1 + properties.len() % 61, 100).unwrap();
    assert!(same_frames == frames && excerpts[1] == *next && excerpts[0].is_excerpt());
    assert_eq!((id(&excerpts[0]), excerpts[0].body_bytes()), (id(message), BODY.len()));

    let rejected = message.to_rejected(&RejectReason::NotJson.with_detail("why"));
    for outgoing in [restore(message, "events"), rejected] {
        assert!(outgoing.routing_key.len() <= 255);
        for frame_bytes_max in [8_192, FRAME_BYTES_MAX] {
            let published = as_published(&outgoing.properties, frame_bytes_max).unwrap();
            assert!(20 + encode(&published).len() <= frame_bytes_max);
        }
    }
    verdict(message, properties).to_owned()
}

fn verdict(message: &Message, properties: &[u8]) -> &'static str {
    let headers = &message.properties.headers;
    let unreadable = headers.get(UNREADABLE_HEADER).and_then(|cause| cause.as_text());
    if unreadable.is_some_and(|cause| cause.contains("nested")) {
        return "too deep";
    }
    // Behind malformed bytes, there can be more levels than lapin survives.
    let is_shallow = properties.iter().filter(|byte| b"AF".contains(byte)).count() < 200;
    let by_lapin = is_shallow.then(|| parse_properties(properties).ok()).flatten().map(|(_, parsed)| parsed);
    if unreadable.is_some() {
        assert!(by_lapin.is_none(), "lapin reads these properties");
        return "malformed";
    }
    if headers.contains_key(REPAIRED_HEADER) || headers.contains_key(OMITTED_HEADER) {
        return "repaired";
    }
    let Some(by_lapin) = by_lapin else { return "unknown to lapin" };
    let mut expected = by_lapin.headers().clone().unwrap_or_default().inner().clone();
    expected.retain(|name, _| !READER_HEADERS.contains(&name.as_str()));
    let ours = to_amqp(&message.properties).unwrap();
    let ours = ours.clone().with_headers(ours.headers().clone().unwrap_or_default());
    // The bytes are compared, because NaN differs from itself.
    assert_eq!(encode(&ours), encode(&by_lapin.with_headers(expected.into())));
    "unchanged"
}

fn encode(properties: &BasicProperties) -> Vec<u8> {
    gen_properties(properties)(Vec::new().into()).unwrap().into_inner().0
}

/// Two deliveries: one with these properties, and a valid event.
fn stream(routing_key: &[u8], properties: &[u8]) -> Vec<u8> {
    let deliver = |tag: u64, routing_key| {
        let names = [short(b"exchange\xff"), short(routing_key)].concat();
        frame(1, 1, &[&[0, 60, 0, 60][..], &short(b"consumer"), &tag.to_be_bytes(), &[0], &names].concat())
    };
    let header = [&[0, 60, 0, 0][..], &(BODY.len() as u64).to_be_bytes(), properties].concat();
    let first = [deliver(1, routing_key), frame(2, 1, &header), frame(3, 1, &BODY[..700]), frame(3, 1, &BODY[700..])];
    [first.concat(), deliver(2, b"message.sent"), RawMessage::event("next").content()].concat()
}
