//! An event as a lane stores it.

use std::sync::Arc;

use bytes::Bytes;

use crate::ids::{ContactHash, EventId, EventType};
use crate::reporting::notice::DropReason;
use crate::settings::subscription::{self, SkipReason};
use crate::store::records::Config;

/// An event in a lane.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueuedEvent {
    pub id: EventId,
    pub event_type: EventType,
    /// The hash of the contact, which selects the lane.
    pub contact: Option<ContactHash>,
    /// The publisher's W3C trace context.
    pub traceparent: Option<Arc<str>>,
    /// When the store received the event, in Unix milliseconds of the store's clock.
    pub at_ms: u64,
    /// How long it had waited in RabbitMQ by then, in milliseconds. 0 if that was short, or is not known.
    pub waited_ms: u64,
    /// Whether the event was resent or recovered.
    pub resend: bool,
    /// The number that a resent event had first at its endpoint.
    pub original_seq: Option<u64>,
    /// When a resent event was first received. The archive knows it by that time.
    pub first_at_ms: Option<u64>,
    /// Where a resent event was in the dropped list, if it was taken from there.
    pub former_drop: Option<FormerDrop>,
    /// The body to deliver. Empty if the event was erased.
    pub body: Bytes,
}

/// The entry of the dropped list that a copy was made from. It is put back if the copy is withdrawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FormerDrop {
    pub seq: u64,
    /// When it was dropped, in Unix milliseconds.
    pub at_ms: u64,
    pub reason: DropReason,
}

impl QueuedEvent {
    /// Whether only a tombstone is left of the event. Every other event has a body.
    pub fn is_erased(&self) -> bool {
        self.body.is_empty()
    }

    /// Why an endpoint with this configuration skips the event, if it does.
    pub fn skip_reason(&self, config: &Config) -> Option<SkipReason> {
        subscription::skip_reason(&config.events, &self.event_type, self.resend, self.is_erased())
    }

    /// The number that the event had first, if it is sent with another one.
    pub fn original_of(&self, seq: u64) -> Option<u64> {
        self.original_seq.filter(|original| *original != seq)
    }

    /// What is left of the event when the data of its contact is erased.
    #[must_use]
    pub fn tombstone(&self) -> Self {
        Self {
            contact: None,
            traceparent: None,
            waited_ms: 0,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body: Bytes::new(),
            ..self.clone()
        }
    }
}
