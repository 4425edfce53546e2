//! Whose data a rejected message has, and since when it is rejected. An erasure covers the messages from before it.
//!
//! The subject is read when it is needed, not at the rejection: a mapping that was wrong then may be right now.

use super::{REJECTED_AT_HEADER, death_reason, latest_death};
use crate::events::event::Header;
use crate::events::message::{FieldValue, Message, Tag};
use crate::events::sources::Sources;
use crate::ids::{ContactHash, WorkspaceId};
use crate::messaging::publisher::OutgoingMessage;

/// The largest body in which the subject is looked for, in bytes. No installation accepts a larger event.
pub const BODY_BYTES_MAX: usize = 16 << 20;

/// What decides whether an erasure covers a rejected message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subject {
    /// The workspace that the message names.
    pub workspace: WorkspaceId,
    /// The contact that its event would have.
    pub contact: Option<ContactHash>,
    /// When it was first rejected, in Unix ms. 0 if that is unknown, so that every erasure is later.
    pub rejected_ms: u64,
}

impl Subject {
    /// The subject of a [restored](super::restore) message, valid or not. `None` if it names no valid workspace.
    pub fn of(restored: &OutgoingMessage, sources: &Sources) -> Option<Self> {
        Self::of_received(&restored.clone().into(), sources)
    }

    pub(super) fn of_received(message: &Message, sources: &Sources) -> Option<Self> {
        let (workspace, contact) = message.workspace_and_contact(sources, BODY_BYTES_MAX)?;
        Some(Self { workspace, contact, rejected_ms: first_rejected_ms(message).unwrap_or(0) })
    }
}

/// The message as a router receives it.
impl From<OutgoingMessage> for Message {
    fn from(OutgoingMessage { routing_key, properties, body, .. }: OutgoingMessage) -> Self {
        Self { tag: Tag(0), routing_key, properties, body, redelivered: false }
    }
}

impl Message {
    /// Notes that the message is rejected now. A replayed message keeps the time of its first rejection.
    pub fn note_rejection(&mut self, now_ms: u64) {
        let rejected_ms = noted_ms(self).map_or(now_ms, |noted_ms| noted_ms.min(now_ms));
        self.properties.headers.insert(REJECTED_AT_HEADER.to_owned(), time_header(rejected_ms));
    }
}

/// The earlier of the time in Recadero's header and that in RabbitMQ's, which is rounded down to a second.
pub(super) fn first_rejected_ms(message: &Message) -> Option<u64> {
    let dead_lettered_ms = match death_reason(message).and(latest_death(message, "time")) {
        Some(FieldValue::Timestamp(seconds)) => Some(seconds.saturating_mul(1000)),
        _ => None,
    };
    noted_ms(message).into_iter().chain(dead_lettered_ms).min()
}

pub(super) fn time_header(unix_ms: u64) -> FieldValue {
    FieldValue::Int64(i64::try_from(unix_ms).unwrap_or(i64::MAX))
}

fn noted_ms(message: &Message) -> Option<u64> {
    match message.header(REJECTED_AT_HEADER) {
        Header::Integer(unix_ms) => u64::try_from(unix_ms).ok(),
        _ => None,
    }
}
