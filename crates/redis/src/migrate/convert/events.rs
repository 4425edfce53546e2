//! Copies the kept, waiting and dropped events of an endpoint, and the bodies that they share.

use std::collections::BTreeMap;

use bytes::Bytes;
use recadero_core::ids::{ContactHash, EventId};
use recadero_core::store::Result;

use super::PartitionCopy;
use super::endpoint::EndpointCopy;
use crate::connection::reply::{array, bytes};
use crate::encoding::record::Record;
use crate::encryption::Owner;
use crate::lanes::event::parse_contact;
use crate::migrate::format_1::{OldEvent, OldGeneration, split_line, unreadable};
use crate::schema::DroppedListRecord;
use crate::schema::texts::{DropText, DroppedEventText, MetadataText, ResentCopyText};

/// How many events are read at once: at first, and at most. In between, it follows from the size of the last ones.
const EVENTS_FIRST: usize = 8;
const EVENTS_MAX: usize = 128;
const BYTES_PER_READ: u64 = 1 << 20;

/// What the new queue of a lane has.
#[derive(Default)]
pub(super) struct Queue {
    pub kept_events: u32,
    pub waiting_events: u32,
    pub waiting_bytes: u64,
    /// The number of the first waiting event, and when it was received.
    pub head: Option<(u64, u64)>,
}

/// What the rows of the old log lack.
#[derive(Clone, Copy)]
pub(super) struct KnownEvent {
    pub seq: u64,
    pub contact: Option<ContactHash>,
}

/// A walk through a list or sorted set of events.
struct Pages {
    position: usize,
    /// The number of events of the next read, or 0 at the end.
    count: usize,
}

impl Pages {
    fn new() -> Self {
        Self { position: 0, count: EVENTS_FIRST }
    }

    fn advance(&mut self, events: &[OldEvent<'_>]) {
        let largest = events.iter().map(|event| event.metadata.bytes).max().unwrap_or(0);
        let affordable = usize::try_from(BYTES_PER_READ / largest.max(1)).unwrap_or(EVENTS_MAX);
        self.position += events.len();
        self.count = if events.len() < self.count { 0 } else { affordable.clamp(1, EVENTS_MAX.min(4 * self.count)) };
    }
}

impl PartitionCopy<'_> {
    /// Format 1 keeps payloads by endpoint. Each goes to the front of its contact's lane in the newest generation.
    pub(super) async fn kept_events(&mut self, copy: &mut EndpointCopy<'_>, newest: OldGeneration) -> Result<()> {
        let (key, mut pages) = (self.old("kept:", &copy.path), Pages::new());
        while pages.count > 0 {
            let stored = self.read_list(&key, &pages).await?;
            let events = parse_all(&stored, &key)?;
            pages.advance(&events);
            for event in &events {
                let ContactHash(contact) = copy.note(&event.metadata).contact.unwrap_or(ContactHash(0));
                let lane = format!("{}.{}", newest.number, contact % u64::from(newest.lanes.max(1)));
                self.push(copy, &lane, std::slice::from_ref(event));
                copy.queues.entry(lane).or_default().kept_events += 1;
            }
            self.shared_bodies(copy, &events).await?;
        }
        Ok(())
    }

    /// Copies the queue of a lane, whose first `kept` events are delivered.
    pub(super) async fn queue(&mut self, copy: &mut EndpointCopy<'_>, lane: &str, mut kept: u32) -> Result<()> {
        let (key, mut pages) = (self.old("queue:", &format!("{}.{lane}", copy.path)), Pages::new());
        let mut resent: BTreeMap<String, String> = BTreeMap::new();
        while pages.count > 0 {
            let stored = self.read_list(&key, &pages).await?;
            let events = parse_all(&stored, &key)?;
            pages.advance(&events);
            let mut waiting = 0;
            for OldEvent { metadata, .. } in &events {
                let queue = copy.queues.entry(lane.to_owned()).or_default();
                // Only kept events, heads and resent events can have rows in the log.
                let may_have_rows = queue.head.is_none() || metadata.resent == 1;
                if kept > 0 {
                    (kept, queue.kept_events) = (kept - 1, queue.kept_events + 1);
                } else {
                    (waiting, queue.waiting_events) = (waiting + 1, queue.waiting_events + 1);
                    queue.waiting_bytes += metadata.bytes;
                    queue.head.get_or_insert((metadata.seq, metadata.at_ms));
                    if metadata.resent == 1 {
                        let text = ResentCopyText { seq: metadata.seq, lane_id: lane }.text();
                        *resent.entry(metadata.id.to_owned()).or_default() += &(text + ",");
                    }
                }
                if may_have_rows {
                    copy.note(metadata);
                }
            }
            self.push(copy, lane, &events);
            self.shared_bodies(copy, &events).await?;
            (self.advance)(waiting);
        }
        for (id, copies) in resent {
            self.writer.command("HSET", &self.key("resent:", &copy.path)).bytes(id).bytes(copies);
            self.writer.flush_if_full().await?;
        }
        Ok(())
    }

    /// Copies the dropped list. Returns the size of its events.
    pub(super) async fn dropped_events(&mut self, copy: &mut EndpointCopy<'_>) -> Result<u64> {
        let (key, by_time) = (self.old("dropped:", &copy.path), self.old("droppedat:", &copy.path));
        let [dropped, bodies, by_number, new_by_time, drops] =
            ["dropped:", "dropped_bodies:", "dropped_by_number:", "dropped_by_time:", "drops:"]
                .map(|kind| self.key(kind, &copy.path));
        let mut list = DroppedListRecord::decode_stored(&[]).expect("zeros are an empty list");
        let mut pages = Pages::new();
        while pages.count > 0 {
            let ids: Vec<_> = self
                .migration
                .ranked(&by_time, pages.position, pages.count)
                .await?
                .into_iter()
                .map(|(id, _)| id)
                .collect();
            if ids.is_empty() {
                break;
            }
            let stored = array(self.migration.read(redis::cmd("HMGET").arg(&key).arg(&ids)).await?)?;
            let stored =
                stored.into_iter().map(|it| bytes(it).map_err(|_| unreadable(&key))).collect::<Result<Vec<_>>>()?;
            let mut events = Vec::with_capacity(stored.len());
            for stored in &stored {
                let (dropped_ms, reason, event) = parse_dropped(stored).ok_or_else(|| unreadable(&key))?;
                let MetadataText { seq, event_type, id, bytes, body_id, .. } = event.metadata;
                let entry = DroppedEventText { dropped_ms, reason, metadata: &event.metadata.text() };
                self.writer.command("HSET", &dropped).arg(id).bytes(entry.text());
                if body_id.is_none() {
                    let body = self.body(copy, id, event.body);
                    self.writer.command("HSET", &bodies).arg(id).bytes(body);
                }
                self.writer.command("ZADD", &by_number).number(seq).arg(id);
                self.writer.command("ZADD", &new_by_time).number(dropped_ms).arg(id);
                self.writer.command("RPUSH", &drops).bytes(DropText { seq, dropped_ms, reason, event_type, id }.text());
                (list.events, list.bytes) = (list.events + 1, list.bytes + bytes);
                copy.note(&event.metadata);
                events.push(event);
            }
            pages.advance(&events);
            self.shared_bodies(copy, &events).await?;
        }
        if list.events > 0 {
            self.writer.command("HSET", &copy.hash).arg("dropped").bytes(list.to_bytes());
        }
        Ok(list.bytes)
    }

    async fn read_list(&self, key: &str, Pages { position, count }: &Pages) -> Result<Vec<Vec<u8>>> {
        let reply = self.migration.read(redis::cmd("LRANGE").arg(key).arg(position).arg(position + count - 1)).await?;
        array(reply)?.into_iter().map(bytes).collect()
    }

    /// Appends events to a new queue.
    fn push(&mut self, copy: &EndpointCopy<'_>, lane: &str, events: &[OldEvent<'_>]) {
        if events.is_empty() {
            return;
        }
        let bodies: Vec<_> = events.iter().map(|event| self.body(copy, event.metadata.id, event.body)).collect();
        let command = self.writer.command("RPUSH", &self.key("queue:", &format!("{}.{lane}", copy.path)));
        for (event, body) in events.iter().zip(bodies) {
            command.bytes(event.metadata.text()).bytes(body);
        }
    }

    /// A body as it is stored. That of an event which shares its body is empty.
    fn body(&self, copy: &EndpointCopy<'_>, id: &str, body: &[u8]) -> Bytes {
        let encrypt =
            || self.migration.encryption.encrypt_payload(Owner::Event(copy.workspace, &EventId::trusted(id)), body);
        (!body.is_empty()).then(encrypt).flatten().unwrap_or_else(|| body.to_vec()).into()
    }

    /// Counts the uses of shared bodies, and copies each when it is first used. This ends the work on a page.
    async fn shared_bodies(&mut self, copy: &mut EndpointCopy<'_>, events: &[OldEvent<'_>]) -> Result<()> {
        let mut missing = Vec::new();
        for OldEvent { metadata, .. } in events {
            let Some(body_id) = metadata.body_id else { continue };
            copy.shares_bodies = true;
            self.writer.command("HINCRBY", &self.key("body_uses", "")).number(body_id).arg("1");
            if self.copied_bodies.insert(body_id) {
                missing.push((body_id, metadata.id));
            }
        }
        if !missing.is_empty() {
            let (key, ids): (_, Vec<_>) =
                (self.old("bodies", ""), missing.iter().map(|(body_id, _)| body_id).collect());
            let bodies = array(self.migration.read(redis::cmd("HMGET").arg(&key).arg(&ids)).await?)?;
            for ((body_id, event), body) in missing.iter().zip(bodies) {
                let body = self.body(copy, event, &bytes(body).map_err(|_| unreadable(&key))?);
                self.writer.command("HSET", &self.key("bodies", "")).number(*body_id).bytes(body);
            }
        }
        self.writer.flush_if_full().await
    }
}

impl EndpointCopy<'_> {
    /// Remembers an event for the rows of the log.
    fn note(&mut self, metadata: &MetadataText<'_>) -> KnownEvent {
        let known = KnownEvent { seq: metadata.seq, contact: parse_contact(metadata.contact).ok().flatten() };
        self.known_events.insert((metadata.id.to_owned(), metadata.resent == 1), known);
        known
    }
}

fn parse_all<'a>(stored: &'a [Vec<u8>], key: &str) -> Result<Vec<OldEvent<'a>>> {
    stored.iter().map(|event| OldEvent::parse(event).ok_or_else(|| unreadable(key))).collect()
}

fn parse_dropped(stored: &[u8]) -> Option<(u64, &str, OldEvent<'_>)> {
    let (line, event) = split_line(stored)?;
    let (dropped_ms, reason) = line.split_once(' ')?;
    Some((dropped_ms.parse().ok()?, reason, OldEvent::parse(event)?))
}
