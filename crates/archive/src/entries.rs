//! What the files have: the keys and values of entries. Later releases read them, so nothing here changes its meaning.
//!
//! | key | value |
//! |---|---|
//! | `·g` start of the gap | a gap |
//! | `·hn` or `·hr` first position | nothing: the file lacks the notes or the records from there to just before the key's position |
//! | `<workspace>·c` the contact | an event of that contact, without its payload |
//! | `<workspace>·e` | an event, then a line feed and its payload |
//! | `<workspace>·i<event id>·` and the rest of another key | nothing: the id of that event, attempt or queued event |
//! | `<workspace>·j<event id>·` | nothing: this record is a further part of that event |
//! | `<workspace>·k<time in hexadecimal><event id>·` and the rest of another key | the same as `l`, which it replaces from format 7 on |
//! | `<workspace>·l<event id>·` and the rest of another key | when that event was received, which a replay of missed ones has queued late |
//! | `<workspace>·m` time | an erasure |
//! | `<workspace>·p<endpoint>·a` the number of the row, inverted | an attempt |
//! | `<workspace>·p<endpoint>·c` the contact, and the same number | nothing: that attempt has this contact |
//! | `<workspace>·p<endpoint>·f` the same number | nothing: that attempt is no delivery with a status of 2xx |
//! | `<workspace>·p<endpoint>·q` the number of the event | an event was queued for the endpoint |
//! | `<workspace>·p<endpoint>·s` the number of the event | it was delivered, skipped, dropped or restored, or resent with another number |
//! | `<workspace>·r` | the endpoints that got the first part of an event, each with its number there |
//!
//! `·` is a zero byte. Numbers have eight bytes, and every key ends with the position of its record. Values are JSON.
//! The keys with `c` and `f` are the *indexes*, which files of format 5 lack. Those with `j`, `k` and `r` begin with format 7.

mod records;
mod stored;

use std::ops::Range;

use bytes::Bytes;
use recadero_core::ids::{ContactHash, EndpointId, EventId, WorkspaceId};
use recadero_core::store::archive::AttemptIndex;
use recadero_core::store::history::PastEvent;
use recadero_core::store::journal::{Erasure, Gap};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Attempt;
use recadero_core::store::replays::ResendableEvent;

pub use self::records::{add_record, is_revision};
use self::stored::{StoredAttempt, StoredEnd, StoredEvent, StoredGap, from_json, to_json};
use crate::coverage::Content;
use crate::error::{Error, Result};
use crate::table::Entry;

const NUMBER_BYTES: usize = size_of::<u64>();

/// The beginning of keys.
#[derive(Clone)]
pub struct Key(Vec<u8>);

impl Key {
    pub fn gaps() -> Self {
        Self(b"\0g".to_vec())
    }

    pub fn holes(content: Content) -> Self {
        match content {
            Content::Notes => Self(b"\0hn".to_vec()),
            Content::Records => Self(b"\0hr".to_vec()),
        }
    }

    pub fn workspace(workspace: &WorkspaceId) -> Self {
        Self(Vec::with_capacity(128)).text(workspace.as_str())
    }

    pub fn events(workspace: &WorkspaceId) -> Self {
        Self::workspace(workspace).bytes(b"e")
    }

    pub fn events_of(workspace: &WorkspaceId, contact: ContactHash) -> Self {
        Self::workspace(workspace).bytes(b"c").number(contact.0)
    }

    /// The entries that point to where an event was queued late.
    pub fn late_of(workspace: &WorkspaceId, event: &EventId) -> Self {
        Self::workspace(workspace).bytes(b"l").text(event.as_str())
    }

    /// The same as [`Self::late_of`], in the order in which the events were received.
    pub fn late_by_time(workspace: &WorkspaceId, received_ms: u64, event: &EventId) -> Self {
        Self::workspace(workspace).text(&format!("k{received_ms:016x}{event}"))
    }

    pub fn further_parts(workspace: &WorkspaceId, event: &EventId) -> Self {
        Self::workspace(workspace).bytes(b"j").text(event.as_str())
    }

    pub fn recipients(workspace: &WorkspaceId) -> Self {
        Self::workspace(workspace).bytes(b"r")
    }

    pub fn erasures(workspace: &WorkspaceId) -> Self {
        Self::workspace(workspace).bytes(b"m")
    }

    /// The entries of an event's id that point to its payload, or to what an endpoint has of it.
    pub fn id(workspace: &WorkspaceId, event: &EventId, endpoint: Option<&EndpointId>) -> Self {
        let id = Self::ids(workspace, event);
        match endpoint {
            Some(endpoint) => id.bytes(b"p").text(endpoint.as_str()),
            None => id.bytes(b"e"),
        }
    }

    /// The attempts of an endpoint. The newest comes first.
    pub fn attempts(workspace: &WorkspaceId, endpoint: &EndpointId) -> Self {
        Self::endpoint(workspace, endpoint).bytes(b"a")
    }

    /// The entries that point to some of them, in the same order.
    pub fn attempt_index(workspace: &WorkspaceId, endpoint: &EndpointId, index: AttemptIndex) -> Self {
        match index {
            AttemptIndex::Contact(contact) => Self::endpoint(workspace, endpoint).bytes(b"c").number(contact.0),
            AttemptIndex::Unusual => Self::endpoint(workspace, endpoint).bytes(b"f"),
        }
    }

    pub fn queued(workspace: &WorkspaceId, endpoint: &EndpointId) -> Self {
        Self::endpoint(workspace, endpoint).bytes(b"q")
    }

    pub fn ends(workspace: &WorkspaceId, endpoint: &EndpointId) -> Self {
        Self::endpoint(workspace, endpoint).bytes(b"s")
    }

    pub fn number(self, number: u64) -> Self {
        self.bytes(&number.to_be_bytes())
    }

    pub fn finish(self) -> Bytes {
        self.0.into()
    }

    /// The keys with this beginning.
    pub fn range(self) -> Range<Bytes> {
        let mut end = self.0.clone();
        while end.pop_if(|last| *last == u8::MAX).is_some() {}
        *end.last_mut().expect("a key begins with ASCII") += 1;
        self.finish()..end.into()
    }

    /// Those of them whose number is in a range.
    pub fn between(self, numbers: Range<u64>) -> Range<Bytes> {
        self.clone().number(numbers.start).finish()..self.number(numbers.end).finish()
    }

    /// Those of them whose number is above this one.
    pub fn above(self, number: u64) -> Range<Bytes> {
        self.clone().number(number.saturating_add(1)).finish()..self.range().end
    }

    /// All entries of an event's id.
    pub fn ids(workspace: &WorkspaceId, event: &EventId) -> Self {
        Self::workspace(workspace).bytes(b"i").text(event.as_str())
    }

    fn endpoint(workspace: &WorkspaceId, endpoint: &EndpointId) -> Self {
        Self::workspace(workspace).bytes(b"p").text(endpoint.as_str())
    }

    fn text(self, text: &str) -> Self {
        self.bytes(text.as_bytes()).bytes(&[0])
    }

    fn bytes(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }
}

/// What a key stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Gap,
    Hole,
    Event,
    EventOfContact,
    /// It only points to other entries.
    Id,
    Erasure,
    Attempt,
    AttemptOfContact,
    Queued,
    End,
    /// Something of a later release.
    Unknown,
}

impl Kind {
    pub fn of(key: &[u8]) -> Self {
        match split_text(key).1 {
            [b'g', ..] => Self::Gap,
            [b'h', ..] => Self::Hole,
            [b'e', ..] => Self::Event,
            [b'c', ..] => Self::EventOfContact,
            [b'i'..=b'l' | b'r', ..] => Self::Id,
            [b'm', ..] => Self::Erasure,
            [b'p', rest @ ..] => match split_text(rest).1 {
                [b'a', ..] => Self::Attempt,
                [b'c', ..] => Self::AttemptOfContact,
                [b'f', ..] => Self::Id,
                [b'q', ..] => Self::Queued,
                [b's', ..] => Self::End,
                _ => Self::Unknown,
            },
            _ => Self::Unknown,
        }
    }
}

/// The workspace of a key. It is empty for a gap.
pub fn workspace_of(key: &[u8]) -> &str {
    split_text(key).0
}

pub fn position_of(key: &[u8]) -> u64 {
    key.last_chunk().map_or(0, |position| u64::from_be_bytes(*position))
}

impl Entry {
    /// The endpoint of an attempt, a queued event or an end.
    pub fn endpoint(&self) -> &str {
        split_text(split_text(&self.key).1.get(1..).unwrap_or_default()).0
    }

    /// The key to which an id points.
    pub fn target(&self) -> Bytes {
        let (workspace, rest) = split_text(&self.key);
        [workspace.as_bytes(), &[0], split_text(rest).1].concat().into()
    }

    /// The number in front of the position.
    pub fn number(&self) -> u64 {
        position_of(&self.key[..self.key.len().saturating_sub(NUMBER_BYTES)])
    }

    /// The contact in the index of an attempt.
    pub fn indexed_contact(&self) -> ContactHash {
        ContactHash(position_of(&self.key[..self.key.len().saturating_sub(2 * NUMBER_BYTES)]))
    }

    /// Whether an event was queued by a replay of missed ones.
    pub fn is_late(&self) -> Result<bool> {
        Ok(from_json::<StoredEvent>(&self.value)?.late)
    }

    /// When the event was received that such a replay has queued, if that was recorded. An entry that points there says so too.
    pub fn received_ms(&self) -> Result<Option<u64>> {
        match Kind::of(&self.key) {
            Kind::Queued => Ok(from_json::<StoredEvent>(&self.value)?.received_ms),
            _ if self.value.is_empty() => Ok(None),
            _ => from_json(&self.value),
        }
    }

    /// Whether every copy that follows this drop is recorded under the event's number.
    pub fn records_copies(&self) -> Result<bool> {
        Ok(from_json::<StoredEnd>(&self.value)?.records_copies)
    }

    /// An event, whose body is empty if it is not kept.
    pub fn event(&self) -> Result<QueuedEvent> {
        let end = self.value.iter().position(|byte| *byte == b'\n').unwrap_or(self.value.len());
        let stored: StoredEvent = from_json(&self.value[..end])?;
        Ok(stored.into_event(self.at_ms, self.value.slice(self.value.len().min(end + 1)..)))
    }

    pub fn queued(&self) -> Result<ResendableEvent> {
        let QueuedEvent { id, event_type, contact, .. } = self.event()?;
        Ok(ResendableEvent { seq: self.number(), id, event_type, contact, received_ms: self.at_ms, dropped: None })
    }

    pub fn recipients(&self) -> Result<Vec<(EndpointId, u64)>> {
        from_json(&self.value)
    }

    pub fn attempt(&self) -> Result<Attempt> {
        from_json::<StoredAttempt>(&self.value)?.into_attempt(!self.number(), self.at_ms).ok_or(Error::Entry)
    }

    /// The state that an event has reached. If it was resent, this is the waiting copy, with the copy's number.
    pub fn end(&self) -> Result<PastEvent> {
        from_json::<StoredEnd>(&self.value)?.into_event(self.number(), self.at_ms).ok_or(Error::Entry)
    }

    pub fn erasure(&self) -> Result<Erasure> {
        Ok(Erasure { at_ms: self.at_ms, subject: from_json(&self.value)? })
    }

    /// A gap, and the only workspace that it concerns.
    pub fn gap(&self) -> Result<(Gap, Option<WorkspaceId>)> {
        from_json(&self.value).map(|StoredGap { gap, workspace }| (gap, workspace))
    }

    /// The entry of an event without its payload.
    pub fn without_payload(mut self) -> Self {
        if let Some(end) = self.value.iter().position(|byte| *byte == b'\n') {
            self.value.truncate(end + 1);
        }
        self
    }

    /// The entry of an attempt with another row.
    pub fn with_attempt(self, attempt: Attempt) -> Self {
        Self { value: to_json(&StoredAttempt::from(attempt)).into(), ..self }
    }

    pub fn of_gap(gap: Gap, workspace: Option<WorkspaceId>, position: u64) -> Self {
        Self::new(Key::gaps().number(gap.since_ms), position, gap.until_ms, to_json(&StoredGap { gap, workspace }))
    }

    pub fn of_hole(content: Content, positions: Range<u64>, at_ms: u64) -> Self {
        Self::new(Key::holes(content).number(positions.start), positions.end, at_ms, Vec::new())
    }

    pub fn hole(&self) -> Range<u64> {
        self.number()..position_of(&self.key)
    }

    pub fn of_erasure(workspace: &WorkspaceId, erasure: &Erasure, position: u64) -> Self {
        Self::new(Key::erasures(workspace).number(erasure.at_ms), position, erasure.at_ms, to_json(&erasure.subject))
    }

    fn new(key: Key, position: u64, at_ms: u64, value: Vec<u8>) -> Self {
        Self { key: key.number(position).finish(), at_ms, value: value.into() }
    }

    /// This entry, and the one by which its id finds it.
    fn with_id(self, workspace: &WorkspaceId, event: &EventId) -> [Self; 2] {
        [self.pointer(Key::ids(workspace, event)), self]
    }

    /// An entry whose [target](Self::target) is this one.
    fn pointer(&self, start: Key) -> Self {
        Self { key: start.bytes(split_text(&self.key).1).finish(), at_ms: self.at_ms, value: Bytes::new() }
    }
}

/// The text before the first zero byte, and the bytes behind it.
fn split_text(bytes: &[u8]) -> (&str, &[u8]) {
    let mut parts = bytes.splitn(2, |byte| *byte == 0);
    let text = parts.next().and_then(|text| std::str::from_utf8(text).ok());
    (text.unwrap_or_default(), parts.next().unwrap_or_default())
}
