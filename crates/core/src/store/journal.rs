//! The journal: what the [archive](super::archive) has not taken yet.
//!
//! Each partition has one. While the archive is on, the operations that append, commit and drop add their records to it
//! in the same step. The archive reads its beginning, stores that in a file, and then trims it. If that has stalled, a journal
//! that grows too large is cut, which leaves a [`Gap`].
//!
//! [Erasures](super::ErasureStore::mark_erased) wait beside the journal, because no cut may lose one.
//!
//! The journal has its own copy of each body, which causes about a quarter of the instructions that the archive costs
//! Redis.
//!
//! A cut takes the oldest records of the largest workspaces. If no workspace has an eighth of the records, it takes
//! those of all.
//!
//! The archive counts as off once all processes that have its URL have been down for ten seconds. Erasures then wait
//! without a time limit, and delete their workspace's records from the journal, which leaves a gap. A change of a
//! workspace's retention waits like an erasure, and has the same limit.
//!
//! Rejected: a reference to the lane's copy. Delivered events would have to stay in Redis until they are archived, and
//! trimming a full journal would have to release each body.

mod cuts;
mod link;
pub mod spill;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

pub use self::cuts::{SAMPLED_RECORDS, evict_records};
pub use self::link::{ArchiveLink, LinkState};
use super::Result;
use super::history::PastEvent;
use super::queued_event::QueuedEvent;
use super::records::{Attempt, Retention};
use super::replays::Replay;
use crate::ids::{ContactHash, EndpointId, LaneId, Partition, WorkspaceId};
use crate::settings::policy::Limits;

/// A part of a journal ends with the record that brings it to this size.
pub const PART_BYTES_MAX: usize = 8 << 20;

/// A part also ends before a record that is this much younger than its first one.
pub const PART_SPAN_MS_MAX: u64 = 10 * 60 * 1000;

/// A record's position is its time multiplied by this, or one more than the previous position if that is higher.
pub const POSITIONS_PER_MS: u64 = 1 << 16;

/// While the erasures of a workspace that wait have this size, further ones are refused.
pub const ERASURES_BYTES_MAX: usize = 1 << 20;

/// While the archive is off, they are refused only for this long.
pub const ERASURES_REFUSED_MS_MAX: u64 = 60 * 60 * 1000;

/// A replay adds no events while more than this many wait.
pub const REPLAY_BACKLOG_MAX: u64 = 1_000;

/// Keeps the journals.
#[async_trait]
pub trait JournalStore: Send + Sync {
    /// When the archive was turned on, as of the last heartbeat.
    fn archive_since_ms(&self) -> Option<u64>;

    /// Returns what the store remembers of its archive.
    async fn archive_link(&self) -> Result<ArchiveLink>;

    /// Replaces that, unless it is not `read` any more. Returns whether it did. `since_ms` replaces
    /// [`Self::archive_since_ms`]. If the same archive is linked again after it was off, it keeps its first beginning, and
    /// that time becomes a gap of every journal.
    async fn link_archive(&self, read: ArchiveLink, new: ArchiveLink, since_ms: Option<u64>) -> Result<bool>;

    /// Adds a gap until the present to every journal.
    async fn add_gap_since(&self, since_ms: u64) -> Result<()>;

    /// Returns the state of each journal. An empty one gets a [`Record::Nothing`] if a gap or an erasure waits.
    async fn journal_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>>;

    /// Returns the first records of a journal, and what waits beside it.
    async fn read_journal(&self, partition: Partition) -> Result<JournalPart>;

    /// Returns some records of a journal, from the one with this number on, or from its beginning. Numbers count from 0, and
    /// include the records that were removed. There are no records if that one was removed.
    ///
    /// If the reader wants `only` some workspaces, the store may save decoding, and return [`Record::Nothing`] in place of a
    /// record of another one, but not of the first or the last.
    async fn read_journal_slice(
        &self,
        partition: Partition,
        first: Option<u64>,
        only: Option<&BTreeSet<WorkspaceId>>,
    ) -> Result<JournalSlice>;

    /// Removes what is left of a part, which the archive has stored. `position` is that of its last record.
    ///
    /// This removes its [complete erasures](JournalPart::complete_erasures), and its gap unless that has grown. Nothing
    /// changes if the journal has another record where the part ends, as it can after a failover. If a workspace
    /// was cut since the part was read, the records of its last millisecond stay.
    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()>;

    /// Deletes the oldest records until the journal has at most `bytes`, and adds them to its gap. Records of the same
    /// millisecond go together. Returns how many were deleted.
    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64>;

    /// The same with only the records of a workspace. In a millisecond that has records of another workspace, each becomes
    /// a [`Record::Nothing`], so that no position changes.
    async fn cut_journal_of(&self, workspace: &WorkspaceId, bytes: u64) -> Result<u64>;

    /// Returns the workspace and the size of up to [`SAMPLED_RECORDS`] at equal distances.
    async fn sample_journal(&self, partition: Partition) -> Result<Vec<(WorkspaceId, u64)>>;

    /// Sets [`JournalStatus::cleaned_ms`].
    async fn note_cleaned(&self, partition: Partition, at_ms: u64) -> Result<()>;

    /// Sets [`JournalStatus::expired_ms`].
    async fn note_expired(&self, partition: Partition, newest_ms: u64) -> Result<()>;

    /// Returns the erasures of a workspace that wait, and the time of its last one ever, or 0.
    async fn waiting_erasures(&self, workspace: &WorkspaceId) -> Result<(Vec<Erasure>, u64)>;

    /// Appends events from the archive as [`resend`](super::AdminStore::resend) does, all of them or none. They leave the
    /// dropped list, but other events with their ids stay there.
    ///
    /// A replay gets the numbers of its copies as in [`resend_stored`](super::ReplayStore::resend_stored). A
    /// [missed](ArchivedResend::was_missed) event is also recorded as [routed](Record::Routed) to the endpoint. Returns the lanes
    /// that became ready, or `None` if the request is refused.
    async fn resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>>;
}

/// Something that the archive keeps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Record {
    /// An event was appended. Its body is empty unless this is its first part and the workspace keeps payloads.
    ///
    /// A replay of missed events adds a further part, in which the event is marked as resent.
    Routed {
        workspace: WorkspaceId,
        event: QueuedEvent,
        is_first_part: bool,
        /// The endpoints, each with the number that the event has there.
        recipients: Vec<(EndpointId, u64)>,
        /// For a missed event, when it was received. This tells it from other events with its id.
        received_ms: Option<u64>,
    },
    /// A row was added to an attempts log.
    Attempted { workspace: WorkspaceId, endpoint: EndpointId, attempt: Box<Attempt> },
    /// An event was dropped.
    Dropped {
        workspace: WorkspaceId,
        endpoint: EndpointId,
        event: PastEvent,
        /// Whether the store's format allowed [`Record::Requeued`], so that no later copy can lack one.
        records_copies: bool,
    },
    /// An event waits again: a resent copy with a new number, or a restored event with its own.
    Requeued {
        workspace: WorkspaceId,
        endpoint: EndpointId,
        event: PastEvent,
        /// The number that a resent event had first. If that is 0, it is the number of the copy that was resent.
        earlier_seq: u64,
    },
    /// A record that is damaged.
    Unreadable,
    /// Lets a gap or an erasure reach the archive.
    Nothing,
}

impl Record {
    /// The workspace that it belongs to.
    pub fn workspace(&self) -> Option<&WorkspaceId> {
        match self {
            Self::Routed { workspace, .. }
            | Self::Attempted { workspace, .. }
            | Self::Dropped { workspace, .. }
            | Self::Requeued { workspace, .. } => Some(workspace),
            Self::Unreadable | Self::Nothing => None,
        }
    }

    /// About how much memory it takes.
    pub fn size(&self) -> usize {
        let texts = match self {
            Self::Routed { event, recipients, .. } => event.body.len() + 256 * recipients.len(),
            Self::Attempted { attempt, .. } => attempt.row.excerpt.len() + attempt.row.response_headers.len(),
            Self::Dropped { .. } | Self::Requeued { .. } | Self::Unreadable => 0,
            Self::Nothing => return 16,
        };
        256 + texts
    }
}

/// A period of which records are missing, in Unix milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Gap {
    pub since_ms: u64,
    /// The time of the last missing record.
    pub until_ms: u64,
    /// Their number, as far as it is known.
    pub records: u64,
}

impl Gap {
    /// Whether records of a period may be missing.
    pub fn touches(&self, period: &Range<u64>) -> bool {
        self.since_ms < period.end && self.until_ms >= period.start
    }
}

/// Something that the archive must hide, and then remove. It covers the records of its workspace up to its time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Erasure {
    pub at_ms: u64,
    pub subject: Erased,
}

/// What an erasure is about. The archive stores this as JSON.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Erased {
    /// Everything.
    Workspace,
    /// The events of a contact.
    Events {
        /// The key of the hash. It lets no two workspaces have the same one for a contact.
        key: u64,
        /// The contact, hashed with that key.
        contact: ContactHash,
    },
    /// What identifies a contact in attempts. Each endpoint of the workspace is listed with the hash that its log has.
    /// Rows of other endpoints lose all of their responses.
    ///
    /// An endpoint with a restored id is listed as `<id>@<time of its creation>`. Its earlier rows have other hashes, and
    /// count as those of another endpoint. For the release of format 5, all of its rows do.
    Attempts(BTreeMap<EndpointId, ContactHash>),
    /// What this retention did not keep, when the workspace chose or replaced it.
    Retention(Retention),
}

/// The result of [`mark_erased`](super::ErasureStore::mark_erased).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Marked {
    /// The erasure waits for the archive.
    Recorded,
    /// An erasure of the workspace's whole archived history has replaced it, and those that waited.
    Widened,
    /// No archive can have anything that it would cover. Nothing has changed.
    Unneeded,
    /// Too many erasures wait. Nothing has changed.
    Refused,
}

/// The state of a journal. Times are in Unix milliseconds of the store's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JournalStatus {
    pub partition: Partition,
    pub now_ms: u64,
    /// The size of its records in the store.
    pub bytes: u64,
    /// The time of its first record.
    pub oldest_ms: Option<u64>,
    pub has_erasures: bool,
    /// Its latest gap, whether or not the archive has it.
    pub last_gap: Option<Gap>,
    /// The only workspace that this gap concerns, and then the latest gap that may concern the others.
    pub gap_of: Option<WorkspaceId>,
    pub earlier_gap: Option<Gap>,
    /// As in [`JournalPart`].
    pub position: u64,
    /// When the partition last lost writes or was adopted, or 0. The archive can have earlier records that the store lacks.
    pub writes_lost_ms: u64,
    /// How often it was trimmed. The archive has a new file when this changes.
    pub trims: u64,
    /// When the last pass began that has removed erased data from the partition's files, or 0.
    pub cleaned_ms: u64,
    /// The time of the newest record in the files that were deleted after their retention, or 0.
    pub expired_ms: u64,
    /// What the files have got. `None` if a release up to 0.3.0 has made the last trim.
    pub filed: Option<Filed>,
}

/// What a journal has given to the archive's files. Readers learn from it whether they need those.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Filed {
    /// The highest position. After a trim that coincides with a cut, it is above [`JournalStatus::position`].
    pub position: u64,
    /// No erasure among it is later than this.
    pub erased_ms: u64,
}

impl JournalStatus {
    /// The position that the archive's files must reach.
    pub fn filed_position(&self) -> u64 {
        self.position.max(self.filed.unwrap_or_default().position)
    }

    /// The latest gap that may concern a workspace.
    pub fn last_gap_for(&self, workspace: &WorkspaceId) -> Option<Gap> {
        if self.gap_of.as_ref().is_none_or(|only| only == workspace) { self.last_gap } else { self.earlier_gap }
    }

    /// The archive has all records before this time, apart from gaps.
    pub fn archived_until_ms(&self) -> u64 {
        self.oldest_ms.unwrap_or(self.now_ms)
    }

    /// How long the first record has waited.
    pub fn lag_ms(&self) -> u64 {
        // After a step back of the clock, it may lie ahead.
        self.now_ms.abs_diff(self.archived_until_ms())
    }
}

/// The beginning of a journal.
#[derive(Clone, Default, Debug)]
pub struct JournalPart {
    /// The position of the last record that was trimmed, or 0.
    pub position: u64,
    /// The records, each with the time at which it was added.
    pub records: Vec<(u64, Record)>,
    /// No record that was added up to this time is behind the part.
    pub until_ms: u64,
    /// Whether further records follow.
    pub has_more: bool,
    /// The gap that the archive does not have yet.
    pub gap: Option<Gap>,
    /// The only workspace that it concerns.
    pub gap_of: Option<WorkspaceId>,
    /// Erasures that wait: all of some workspaces, each in order.
    pub erasures: Vec<(WorkspaceId, Erasure)>,
    /// Where it ends.
    pub end: JournalEnd,
}

impl JournalPart {
    /// The erasures that cover no record behind the part. They are stored with it, so a file with an erasure is never
    /// older than one with its records.
    pub fn complete_erasures(&self) -> impl Iterator<Item = &(WorkspaceId, Erasure)> {
        self.erasures.iter().filter(|(_, erasure)| erasure.at_ms <= self.until_ms)
    }
}

/// Consecutive records of a journal, and its state when they were read.
#[derive(Clone, Default, Debug)]
pub struct JournalSlice {
    /// The time of the store.
    pub now_ms: u64,
    /// Where the journal begins.
    pub start: JournalStart,
    /// As in [`JournalPart`]. The time is 0 if it is damaged.
    pub records: Vec<(u64, Record)>,
    /// Whether further records follow.
    pub has_more: bool,
    /// The stored size of the records that [`JournalStore::read_journal_slice`] has left out.
    pub left_out_bytes: usize,
}

/// Where a journal begins. While this stays the same, its records keep their numbers.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct JournalStart {
    /// The number of records that were trimmed or cut.
    pub removed: u64,
    /// As in [`JournalPart`].
    pub position: u64,
    /// How often a workspace was cut.
    pub cuts: u64,
}

/// The end of a part. Only the store knows what it means.
#[derive(Clone, Default, Debug)]
pub struct JournalEnd {
    pub records: u64,
    pub bytes: u64,
    pub check: Vec<u8>,
    pub cuts: u64,
    pub length: usize,
}

/// Events from the archive for an endpoint.
///
/// The request is refused if the endpoint does not exist, if it spills, or if the workspace has had another erasure. With a
/// replay, it is also refused if the version is not the next one, or if events wait and these would exceed the [`replay_room`].
#[derive(Clone, Debug)]
pub struct ArchivedResend {
    /// The events, each with its `original_seq`. Without a replay, one is left out while a resent copy of it waits.
    ///
    /// `resend` is set if a replay of missed events gave the event that number; see [`as_resent`].
    pub events: Vec<QueuedEvent>,
    /// The time of the workspace's last erasure before the events were read.
    pub erased_ms: u64,
    /// The record of the replay after this step, which is stored with the events.
    pub replay: Option<Replay>,
}

impl ArchivedResend {
    /// Whether one of its events has never had a number at the endpoint.
    pub fn was_missed(&self, event: &QueuedEvent) -> bool {
        !event.resend && self.replay.as_ref().is_some_and(|replay| replay.filter.missed)
    }
}

/// An event from the archive with the original number that its receiver sees. That is 0 for an event that was missed at first.
pub fn as_resent(event: QueuedEvent) -> QueuedEvent {
    if event.resend { QueuedEvent { original_seq: Some(0), resend: false, ..event } } else { event }
}

/// The number and the bytes of waiting events up to which a replay fills an endpoint. New events need the rest.
pub fn replay_room(limits: &Limits) -> (u64, u64) {
    (REPLAY_BACKLOG_MAX.min(limits.backlog_events / 2), limits.backlog_bytes / 2)
}
