//! Builds the body of a [batch](crate::attempts::batch).

use std::io::{self, Write as _};
use std::sync::Arc;

use bytes::Bytes;

use crate::attempts::batch::{BatchId, BatchLabel};
use crate::store::lease::{Follower, Lease};
use crate::store::queued_event::QueuedEvent;

/// What headers name as the event type of a batch.
pub const EVENT_TYPE: &str = "batch";

const OPENING: &[u8] = br#"{"events":["#;
const CLOSING: &[u8] = b"]}";

/// What a member usually takes in addition to its payload.
const MEMBER_BYTES: usize = 128;

/// The events of one request.
#[derive(Clone, Debug)]
pub struct Batch {
    /// Its id, and the number of events in the body.
    pub label: BatchLabel,
    /// The body of the request.
    pub body: Bytes,
    /// The events that leave the lane with the head, including those that are left out of the body.
    pub followers: Arc<[Follower]>,
}

impl Batch {
    /// The head of a lease with as many of the followers as a body of `max_bytes` has room for.
    pub fn new(lease: &Lease, mut followers: Vec<Follower>, max_bytes: usize) -> Self {
        let events = std::iter::once(&lease.event).chain(followers.iter().map(|follower| &follower.event));
        let mut body = Vec::with_capacity(events.map(|event| event.body.len() + MEMBER_BYTES).sum());
        let mut members = vec![(lease.seq, &lease.event.id)];
        push_member(&mut body, lease.seq, &lease.event);
        let mut fitting = 0;
        for follower in &followers {
            if follower.skip_reason(&lease.config).is_none() {
                let length = body.len();
                push_member(&mut body, follower.seq, &follower.event);
                if body.len() + CLOSING.len() > max_bytes {
                    body.truncate(length);
                    break;
                }
                members.push((follower.seq, &follower.event.id));
            }
            fitting += 1;
        }
        body.extend_from_slice(CLOSING);
        let label = BatchLabel { events: u16::try_from(members.len()).unwrap_or(u16::MAX), id: BatchId::of(members) };
        followers.truncate(fitting);
        Self { label, body: body.into(), followers: followers.into() }
    }
}

/// The body of a batch with only this event. `seq` is 0 for a test event.
pub fn body_of_one(seq: u64, event: &QueuedEvent) -> Bytes {
    let mut body = Vec::with_capacity(event.body.len() + MEMBER_BYTES);
    push_member(&mut body, seq, event);
    body.extend_from_slice(CLOSING);
    body.into()
}

fn push_member(body: &mut Vec<u8>, seq: u64, event: &QueuedEvent) {
    body.extend_from_slice(if body.is_empty() { OPENING } else { b"," });
    write_member(body, seq, event).expect("writing to a buffer does not fail");
}

fn write_member(body: &mut Vec<u8>, seq: u64, event: &QueuedEvent) -> io::Result<()> {
    body.write_all(br#"{"id":"#)?;
    serde_json::to_writer(&mut *body, event.id.as_str())?;
    body.write_all(br#","type":"#)?;
    serde_json::to_writer(&mut *body, event.event_type.as_str())?;
    body.write_all(br#","sequence":"#)?;
    serde_json::to_writer(&mut *body, &(seq > 0).then_some(seq))?;
    if let Some(original_seq) = event.original_of(seq) {
        write!(body, r#","original_sequence":{original_seq}"#)?;
    }
    body.write_all(br#","payload":"#)?;
    body.write_all(&event.body)?;
    body.write_all(b"}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{EventId, EventType, LaneId};
    use crate::store::append::PreLease;
    use crate::store::lease::Token;
    use crate::store::records::Config;

    const FIRST: &str = r#"{"id":"a\"1","type":"t","sequence":7,"payload":{ "n": 1.0 }}"#;
    const LAST: &str = r#"{"id":"d","type":"t","sequence":11,"payload":[]}"#;

    fn event(id: &str, event_type: &str, body: &'static str) -> Arc<QueuedEvent> {
        let (id, event_type, body) = (EventId::trusted(id), EventType::trusted(event_type), body.into());
        Arc::new(QueuedEvent {
            id,
            event_type,
            contact: None,
            traceparent: None,
            at_ms: 0,
            waited_ms: 0,
            resend: false,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body,
        })
    }

    /// A batch whose second event is erased, and whose third is not subscribed.
    fn batch(max_bytes: usize) -> Batch {
        let (lane, head) = (LaneId::parse("w/ep_a.1.0").unwrap(), event("a\"1", "t", r#"{ "n": 1.0 }"#));
        let lease = PreLease { lane, token: Token(1), seq: 7, enable_epoch: 0, config_version: 1, event: head };
        let lease = lease.lease(Arc::new(Config { events: vec![EventType::trusted("t")], ..Config::for_tests() }));
        let events = [(8, event("b", "t", "")), (9, event("c", "u", "{}")), (11, event("d", "t", "[]"))];
        Batch::new(&lease, events.map(|(seq, event)| Follower { seq, event }).to_vec(), max_bytes)
    }

    #[test]
    fn the_body_has_the_bytes_of_the_wanted_payloads_and_fits_the_limit_exactly() {
        let body = format!(r#"{{"events":[{FIRST},{LAST}]}}"#);
        let full = batch(body.len());
        assert_eq!((&*full.body, full.label.events, full.followers.len()), (body.as_bytes(), 2, 3));
        let cut = batch(body.len() - 1);
        assert_eq!((cut.label.events, cut.followers.len()), (1, 2));
        assert_ne!(cut.label.id, full.label.id);
    }

    #[test]
    fn a_larger_event_goes_alone() {
        assert_eq!(batch(1).body, format!(r#"{{"events":[{FIRST}]}}"#));
    }

    #[test]
    fn a_test_event_has_no_number() {
        let body = body_of_one(0, &event("test-1", "t", "{}"));
        assert_eq!(body, r#"{"events":[{"id":"test-1","type":"t","sequence":null,"payload":{}}]}"#);
    }
}
