//! The keys and records of format 1, and how to read them in bounded steps. They never change.
//!
//! | key | type | content |
//! |---|---|---|
//! | `part` | hash | counters, and the state of the sets `seen:0` to `seen:5` |
//! | `workspaces`, `outbox`, `notices`, `bodies` | | as in the newest format, but notices have no numbers |
//! | `ws:<workspace>` | hash | record (`rec`), `plan`, routing (`rt`) and its version (`rv`) |
//! | `eps:<workspace>` | hash | [`OldConfig`] by endpoint |
//! | `fails:<workspace>`, `epfails:<path>` | sorted set | the window of the error quota |
//! | `ep:<path>` | hash | [`OldEndpoint`] (`n`), generations (`lay`), why and since when it is disabled (`wy`, `ms`) |
//! | `lane:<lane>` | text | [`OldLane`] |
//! | `queue:<lane>`, `kept:<path>` | list | [`OldEvent`] |
//! | `dropped:<path>` | hash | `<time> <reason>`, a line feed and an [`OldEvent`]; `droppedat:<path>` has the ids by time |
//! | `log:<path>` | list | `<number> <time> <time of the retry>` and an [`OldRow`] |
//! | `stats:<path>` | hash | [`OldHour`] |
//! | `once:<digest>` | text | an ephemeral text |
//!
//! The other keys are indexes, or belong to deleted endpoints. Nothing is taken from them.

use std::collections::BTreeMap;

use bytes::Bytes;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EventId, EventType, Partition};
use recadero_core::store::{Result, StoreError};
use redis::{Cmd, Pipeline, Value};
use serde::Deserialize;

use super::Migration;
use super::writer::FENCE;
use crate::connection::reply::{array, array_of, bytes, string};
use crate::connection::store_error;
use crate::encoding::record::{Record, record};
use crate::schema::keys::Keys;
use crate::schema::texts::{ABSENT, MetadataText};

pub(super) const FORMAT: u64 = 1;

/// The number of sets of seen ids. One of them is not in use.
pub(super) const SEEN_SETS: u64 = 6;

/// How long the previous secret still signs requests after a rotation, in format 1.
pub(super) const OVERLAP_MS: u64 = 24 * 60 * 60 * 1_000;

/// From this partition on, the hash tag is the same in both formats, and so are the names of some keys.
const SAME_TAG_FROM: u16 = 1_000;
/// The migration sets the old keys of such partitions aside: it renames them with this prefix after the hash tag, so that
/// they do not collide with the new keys.
const SET_ASIDE: &str = "format1:";

/// The number of small items that one command reads.
pub(super) const ITEMS_PER_READ: usize = 256;

/// Makes and recognises the names of old keys.
pub(super) struct OldKeys {
    /// What the keys of all partitions begin with, in both formats.
    start: String,
    are_set_aside: bool,
}

/// What a key of a partition is.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Key<'a> {
    /// A key of format 1. The text is its name without prefixes and hash tag, such as `outbox`.
    Old(Partition, &'a str),
    New(Partition),
    Fence,
}

impl OldKeys {
    pub fn new(keys: &Keys, are_set_aside: bool) -> Self {
        Self { start: keys.all().replace('*', "{p"), are_set_aside }
    }

    pub fn must_be_set_aside(partitions: u16) -> bool {
        partitions > SAME_TAG_FROM
    }

    /// A pattern for the keys of all partitions, in both formats.
    pub fn pattern(&self) -> String {
        format!("{}*", self.start)
    }

    pub fn of(&self, partition: Partition, name: &str) -> String {
        let set_aside = if self.are_set_aside && partition.0 >= SAME_TAG_FROM { SET_ASIDE } else { "" };
        format!("{}{:02}}}:{set_aside}{name}", self.start, partition.0)
    }

    pub fn classify<'a>(&self, key: &'a str) -> Option<Key<'a>> {
        let (digits, name) = key.strip_prefix(&self.start)?.split_once("}:")?;
        let partition = Partition(digits.parse().ok()?);
        Some(match name.strip_prefix(SET_ASIDE) {
            Some(name) => Key::Old(partition, name),
            None if name == FENCE => Key::Fence,
            None if digits.len() < 4 || partition.0 >= SAME_TAG_FROM && !self.are_set_aside => {
                Key::Old(partition, name)
            }
            None => Key::New(partition),
        })
    }
}

record! {
    /// An endpoint. An [`OldHour`] follows it, unless it has never had an attempt.
    pub(super) struct OldEndpoint as "old_endpoint" {
        /// `e` if it is enabled.
        state: String,
        enable_epoch: u32,
        last_seq: u64,
        waiting_events: u64,
        waiting_bytes: u64,
        dropped_events: u64,
        dropped_bytes: u64,
        /// The number of the last row of its log.
        last_row: u64,
        kept_events: u32,
        config_version: String,
        has_one_lane: u8,
        kept_shared: u32,
        hour_bytes: u8,
    }
}

record! {
    pub(super) struct OldHour as "old_hour" {
        hour: u32,
        delivered: u32,
        failed: u32,
        dropped: u32,
        durations: [u32; 8],
    }
}

record! {
    /// A lane. A lane without a record is idle.
    pub(super) struct OldLane as "old_lane" {
        /// `idle`, `ready`, `leased`, `waiting` or `held`.
        state: String,
        pool: u8,
        token: String,
        lease_end_ms: u64,
        due_ms: u64,
        /// The number of the head, or 0 if it was never leased.
        seq: u64,
        retry_cycle: u32,
        /// The attempts that were recorded in this retry cycle.
        attempts: u32,
        is_tried: u8,
        enable_epoch: u32,
        bytes: u64,
        body_id: String,
        last_token: String,
        last_seq: u64,
        last_retry_cycle: u32,
        last_attempt: u32,
        last_step: String,
        last_disabled: u8,
        last_dropped: u8,
        last_retry_at_ms: u64,
        /// Delivered events at the beginning of the queue.
        kept_events: u32,
    }
}

/// An element of the field `lay`: `<number>:<lanes>:<busy lanes>:<1 if it ever had an event>`.
#[derive(Clone, Copy, Debug)]
pub(super) struct OldGeneration {
    pub number: u32,
    pub lanes: u16,
    pub was_used: bool,
}

impl OldGeneration {
    pub fn parse_list(text: &str) -> Option<Vec<Self>> {
        let parse = |text: &str| {
            let [number, lanes, _, used] = text.split(':').collect::<Vec<_>>()[..] else { return None };
            Some(Self { number: number.parse().ok()?, lanes: lanes.parse().ok()?, was_used: used == "1" })
        };
        text.split(',').map(parse).collect()
    }

    /// `<generation>.<index>` for each lane.
    pub fn lane_ids(self) -> impl Iterator<Item = String> {
        (0..self.lanes).map(move |index| format!("{}.{index}", self.number))
    }
}

/// An event: `<seq> <time> <bytes> <id of a shared body, or -> <resent> <contact> <type> <id> <traceparent>`, a line feed,
/// and its body unless that is shared.
pub(super) struct OldEvent<'a> {
    pub metadata: MetadataText<'a>,
    pub body: &'a [u8],
}

impl<'a> OldEvent<'a> {
    pub fn parse(stored: &'a [u8]) -> Option<Self> {
        let (line, body) = split_line(stored)?;
        let [seq, at_ms, bytes, body_id, resent, contact, event_type, id, traceparent] =
            line.split(' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let metadata = MetadataText {
            seq: seq.parse().ok()?,
            at_ms: at_ms.parse().ok()?,
            bytes: bytes.parse().ok()?,
            resent: resent.parse().ok()?,
            contact,
            event_type,
            id,
            traceparent,
            body_id: if body_id == ABSENT { None } else { Some(body_id.parse().ok()?) },
            unknown: None,
        };
        Some(Self { metadata, body })
    }
}

/// The first line, and what follows it.
pub(super) fn split_line(stored: &[u8]) -> Option<(&str, &[u8])> {
    let end = stored.iter().position(|byte| *byte == b'\n')?;
    Some((std::str::from_utf8(&stored[..end]).ok()?, &stored[end + 1..]))
}

#[derive(Deserialize)]
pub(super) struct OldConfig {
    pub version: u64,
    pub url: String,
    pub events: Vec<EventType>,
    pub description: String,
    pub lanes: u16,
    pub headers: Vec<(String, String)>,
    /// The newest first.
    pub secrets: Vec<OldSecret>,
    pub created_ms: u64,
    pub updated_ms: u64,
}

#[derive(Deserialize)]
pub(super) struct OldSecret {
    pub text: String,
    pub until_ms: Option<u64>,
}

#[derive(Deserialize)]
pub(super) struct OldRow {
    pub event_id: EventId,
    pub event_type: EventType,
    pub attempt: u32,
    pub duration_ms: u64,
    outcome: OldOutcome,
    pub status: Option<u16>,
    /// The beginning of the response, or a line about the failure if there was none.
    pub excerpt: String,
    pub signed_ms: u64,
    pub resend: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum OldOutcome {
    Delivered,
    Failed(String),
}

impl OldRow {
    pub fn outcome(&self) -> Option<Outcome> {
        match &self.outcome {
            OldOutcome::Delivered => Some(Outcome::Delivered),
            OldOutcome::Failed(reason) => Outcome::parse("failed", Some(reason)),
        }
    }
}

/// The error for old data that cannot be parsed.
pub(super) fn unreadable(key: &str) -> StoreError {
    StoreError::Refused(format!("cannot read the key {key} as format 1; correct it, or restore it from a backup"))
}

/// The fields of a hash.
pub(super) struct Fields(pub BTreeMap<String, Bytes>);

impl Fields {
    pub fn parse(reply: Value) -> Result<Self> {
        pairs(reply)?
            .into_iter()
            .map(|(name, value)| Ok((string(name)?, bytes(value)?.into())))
            .collect::<Result<_>>()
            .map(Self)
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        std::str::from_utf8(self.0.get(name)?).ok()
    }

    /// 0 if the field is missing.
    pub fn number(&self, name: &str) -> u64 {
        self.text(name).and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    /// The record and the generations in the hash of an endpoint, and its current hour.
    pub fn endpoint(&self) -> Option<(OldEndpoint, Vec<OldGeneration>, Option<OldHour>)> {
        let mut stored = &self.0.get("n")?[..];
        let record = OldEndpoint::decode(&mut stored)?;
        Some((record, OldGeneration::parse_list(self.text("lay")?)?, OldHour::decode(&mut stored)))
    }
}

/// The elements of a reply, two by two.
pub(super) fn pairs(reply: Value) -> Result<Vec<(Value, Value)>> {
    let mut elements = array(reply)?.into_iter();
    Ok(std::iter::from_fn(|| elements.next().zip(elements.next())).collect())
}

/// Reads the record of a lane.
pub(super) fn lane(reply: Value, key: &str) -> Result<OldLane> {
    let stored = if reply == Value::Nil { Vec::new() } else { bytes(reply)? };
    OldLane::decode_stored(&stored).ok_or_else(|| unreadable(key))
}

/// The keys of the five sets of seen ids that are in use, the oldest first. `part` is the partition's hash.
pub(super) fn seen_sets(old_keys: &OldKeys, partition: Partition, part: &Fields) -> Vec<String> {
    let current = part.number("bucket") + part.number("turn");
    (2..=SEEN_SETS).map(|ahead| old_keys.of(partition, &format!("seen:{}", (current + ahead) % SEEN_SETS))).collect()
}

impl Migration {
    pub(super) async fn read(&self, command: &Cmd) -> Result<Value> {
        self.connection.clone().send(command).await.map_err(store_error)
    }

    /// All keys of the commands must be in one slot.
    pub(super) async fn read_all(&self, commands: &Pipeline) -> Result<Vec<Value>> {
        self.connection.clone().send_all(commands).await.map_err(store_error)
    }

    /// Reads a hash of limited size.
    pub(super) async fn fields(&self, key: &str) -> Result<Fields> {
        Fields::parse(self.read(redis::cmd("HGETALL").arg(key)).await?)
    }

    /// Reads some members of a sorted set, from a rank on, with their scores.
    pub(super) async fn ranked(&self, key: &str, first: usize, count: usize) -> Result<Vec<(String, String)>> {
        let reply =
            self.read(redis::cmd("ZRANGE").arg(key).arg(first).arg(first + count - 1).arg("WITHSCORES")).await?;
        pairs(reply)?.into_iter().map(|(member, score)| Ok((string(member)?, string(score)?))).collect()
    }

    /// Reads a sorted set of small members in steps.
    pub(super) async fn all_ranked(&self, key: &str) -> Result<Vec<(String, String)>> {
        let mut members = Vec::new();
        loop {
            let page = self.ranked(key, members.len(), ITEMS_PER_READ).await?;
            let is_last = page.len() < ITEMS_PER_READ;
            members.extend(page);
            if is_last {
                return Ok(members);
            }
        }
    }

    /// One step through a set. The cursor is `None` after the last one.
    pub(super) async fn scan_set(&self, key: &str, cursor: &str) -> Result<(Option<String>, Vec<Value>)> {
        let reply = self.read(redis::cmd("SSCAN").arg(key).arg(cursor).arg("COUNT").arg(ITEMS_PER_READ)).await?;
        let [cursor, members] = array_of(reply)?;
        Ok((Some(string(cursor)?).filter(|cursor| cursor != "0"), array(members)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_both_formats_are_told_apart_also_where_their_tags_are_equal() {
        let (before, after) = (OldKeys::new(&Keys::new("r"), false), OldKeys::new(&Keys::new("r"), true));
        let (low, high) = (Partition(7), Partition(1_000));
        assert_eq!([after.of(low, "part"), before.of(high, "part")], ["r:{p07}:part", "r:{p1000}:part"]);
        for keys in [&before, &after] {
            assert_eq!(keys.classify("r:{p07}:outbox"), Some(Key::Old(low, "outbox")));
            assert_eq!(keys.classify("r:{p0007}:outbox"), Some(Key::New(low)));
            assert_eq!(keys.classify(&after.of(high, "outbox")), Some(Key::Old(high, "outbox")));
            assert_eq!(keys.classify("r:{p1000}:migration"), Some(Key::Fence));
            assert_eq!((keys.classify("r:meta"), keys.classify("r:other:{p07}:outbox")), (None, None));
        }
        assert_eq!(before.classify("r:{p1000}:outbox"), Some(Key::Old(high, "outbox")));
        assert_eq!(after.classify("r:{p1000}:outbox"), Some(Key::New(high)));
    }
}
