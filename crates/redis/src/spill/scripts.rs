//! The scripts for backlogs that continue in the archive.

use bytes::Bytes;
use recadero_core::ids::LaneId;

use crate::lanes::generations::OnLanes;
use crate::scripts::arguments::{Digits, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    BeginSpill = "begin_spill" {} -> ();

    /// Returns `None` unless the endpoint spills.
    ReadSpill = "spill_state" {} -> Option<SpillStateReply>;

    ReadDiscardedSpills = "discarded_spills" {} -> Vec<DiscardedSpillReply>;

    /// Returns `None` if the request is refused.
    RefillLanes = "refill" {
        after: u64,
        last_seq: u64,
        events: Vec<SpilledEvent>,
        /// Why the events that are absent count as dropped, if they do.
        reason: Option<String>,
        since_ms: Digits,
        erased_ms: Digits,
    } -> OnLanes<Option<RefillReply>>;

    /// Returns the number of events that it has removed.
    ShrinkLanes = "shrink" {
        limit: usize,
        events_kept: u64,
        bytes_kept: u64,
        /// The period of the events that the archive has.
        since_ms: u64,
        until_ms: u64,
    } -> OnLanes<u64>;
}

arguments! {
    /// The first three fields repeat what the metadata has, so that the script need not parse it.
    struct SpilledEvent {
        seq: u64,
        bytes: u64,
        contact: String,
        metadata: String,
        body: Bytes,
    }
}

replies! {
    /// The fields of `Spill`.
    struct SpillReply {
        cursor: u64,
        events: u64,
        run_end: u64,
        since_ms: u64,
    }

    /// The fields of `BacklogRules`.
    struct RulesReply {
        age_ms: u64,
        dropped_retention_ms: u64,
        /// 0 stands for none.
        archived_ms: u64,
        may_spill: bool,
    }

    struct SpillStateReply {
        spill: SpillReply,
        rules: RulesReply,
        /// What the lanes have.
        events: u64,
        bytes: u64,
        may_send: bool,
        deletes_payloads: bool,
    }

    struct DiscardedSpillReply {
        after: u64,
        last_seq: u64,
        at_ms: u64,
    }

    struct RefillReply {
        absent: u64,
        ready: Vec<LaneId>,
    }
}
