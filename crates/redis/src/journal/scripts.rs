//! The scripts for journals and for what the store knows of its archive.

use bytes::Bytes;
use recadero_core::ids::{LaneId, WorkspaceId};

use crate::lanes::generations::OnLanes;
use crate::replays::scripts::ReplayUpdate;
use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::{Caught, replies, reply_enum};

declare_scripts! {
    /// Returns false if the store remembers something else than the caller has read.
    LinkArchive = "link_archive" {
        meta: Key,
        read: Link,
        new: Link,
        /// When the archive's history begins, unless that stays.
        since_ms: Option<Digits>,
        /// The `archive_since_ms` at which the caller has recorded a pause. Nothing changes if the archive has been off again since.
        resumed_ms: Option<Digits>,
    } -> bool;

    NotePause = "note_pause" {
        partition: JournalKeys,
        since_ms: u64,
        /// `None` for the present.
        until_ms: Option<u64>,
    } -> ();

    NoteLateStart = "note_late_start" {
        meta: Key,
        late_since_ms: u64,
    } -> Option<u64>;

    ReadStatus = "journal_status" {
        partitions: Vec<JournalKeys>,
    } -> JournalsReply;

    ReadJournal = "read_journal" {
        partition: JournalKeys,
        /// The number of elements before the wanted ones, including removed ones. `None` for the beginning.
        after: Option<u64>,
    } -> ElementsReply;

    ReadNotes = "journal_notes" {
        partition: JournalKeys,
    } -> NotesReply;

    /// Does nothing if the journal no longer has the part.
    TrimJournal = "trim_journal" {
        partition: JournalKeys,
        /// The fields of `JournalEnd`.
        records: u64,
        bytes: u64,
        check: Bytes,
        cuts: u64,
        length: u64,
        /// The position of the last element.
        position: Digits,
        /// The record `gap` of the part, or empty.
        gap: String,
        erasures: Vec<StoredErasures>,
    } -> ();

    CutJournal = "cut_journal" {
        partition: JournalKeys,
        /// The size that may stay.
        bytes_max: u64,
    } -> CutReply;

    CutJournalOf = "cut_journal_of" {
        partition: JournalKeys,
        /// The size of the whole journal that may stay.
        bytes_max: u64,
        workspace: String,
    } -> CutReply;

    /// Returns the elements that have a workspace.
    SampleJournal = "sample_journal" {
        partition: JournalKeys,
        limit: usize,
    } -> Vec<SampleReply>;

    MarkErased = "mark_erased" {
        /// The JSON of `Erased`.
        subject: Bytes,
    } -> MarkCode;

    ResendArchived = "resend_archived" {
        /// The time of the workspace's last erasure, as the caller knows it.
        erased_ms: Digits,
        replay: Option<ReplayUpdate>,
        /// The number and the bytes of waiting events that a replay may reach.
        events_max: u64,
        bytes_max: u64,
        events: Vec<ArchivedEvent>,
        /// The record `expectation`.
        expectation: Bytes,
    } -> OnLanes<ArchivedReply>;
}

arguments! {
    struct JournalKeys {
        key: Key,
        journal: Key,
        erasures: Key,
        deferred_gaps: Key,
    }

    /// The fields of `ArchiveLink`.
    struct Link {
        state: String,
        identity: Digits,
    }

    /// The erasures of a workspace that the archive has.
    struct StoredErasures {
        workspace: String,
        until_ms: u64,
    }

    struct ArchivedEvent {
        /// With its original number.
        metadata: String,
        body: Bytes,
        /// Whether the endpoint has missed it. The journal then records it as routed to the endpoint.
        was_missed: bool,
    }
}

replies! {
    struct JournalsReply {
        now_ms: u64,
        journals: Vec<Caught<JournalReply>>,
    }

    /// The fields of `JournalStatus`. Gaps are the record `gap`.
    struct JournalReply {
        bytes: u64,
        oldest_ms: Option<u64>,
        has_erasures: bool,
        last_gap: Option<String>,
        gap_of: String,
        earlier_gap: Option<String>,
        position: u64,
        writes_lost_ms: u64,
        trims: u64,
        cleaned_ms: u64,
        expired_ms: u64,
        /// The fields of `Filed`, and the number of the trim that has set them.
        filed_position: u64,
        filed_erased_ms: u64,
        filed_trims: u64,
    }

    struct ElementsReply {
        now_ms: u64,
        /// The number and size of the elements that were removed.
        removed: u64,
        removed_bytes: u64,
        position: u64,
        /// There are none if the first one was removed.
        elements: Vec<Vec<u8>>,
        has_more: bool,
        cuts: u64,
    }

    struct NotesReply {
        /// The record `gap`, and its only workspace or empty.
        gap: Option<String>,
        gap_of: String,
        /// Those of some workspaces.
        erasures: Vec<ErasuresReply>,
    }

    struct ErasuresReply {
        workspace: WorkspaceId,
        lines: String,
    }

    struct CutReply {
        has_more: bool,
        /// How many were deleted.
        records: u64,
    }

    struct SampleReply {
        workspace: WorkspaceId,
        bytes: u64,
    }

    /// Empty if the request is refused.
    struct ArchivedReply {
        ready: Option<Vec<LaneId>>,
        /// The partition's count of appends.
        appends: Option<u64>,
    }
}

reply_enum! {
    /// As `Marked`.
    enum MarkCode as "mark" { Recorded = 1, Widened = 2, Unneeded = 3, Refused = 4 }
}
