//! The scripts of maintenance, limits and memory pressure.

use bytes::Bytes;
use recadero_core::ids::LaneId;

use super::EndpointPath;
use crate::lanes::generations::OnLanes;
use crate::scripts::arguments::{Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::{Caught, replies, reply_enum};

declare_scripts! {
    BeginMaintenance = "begin_maintenance" {
        partition: Key,
        releasing: Key,
        purging: Key,
        outbox: Key,
        id_sets: Vec<Key>,
        id_hashes: Vec<Key>,
        /// The maximum number of unfinished operations of each kind.
        repairs_max: usize,
        suspends_expiry: bool,
        /// The maximum number of notices whose pause is shortened.
        notices_max: usize,
    } -> RoundReply;

    /// Returns `None` if all endpoints have to be visited first.
    DueVisits = "due_visits" {
        partition: Key,
        visits: Key,
        due_healthy: Key,
        oldest: Key,
        oldest_enabled: Key,
        paced: Key,
        /// When the pass began. `None` in its first step.
        began_ms: Option<u64>,
        limit: usize,
        /// Whether all endpoints of the partition have just been visited.
        is_planned: bool,
    } -> Option<DueVisitsReply>;

    /// The frame also has the lanes of generations that have ended.
    Maintain = "maintain" {
        /// The maximum number of items to delete.
        limit: usize,
        /// The latest time that the clock can show without having jumped, if that is known.
        trusted_until_ms: Option<u64>,
        wait_limits: LongestWaits,
    } -> MaintainReply;

    /// Returns the lanes that became ready.
    ApplyWorkspace = "apply_workspace" {
        releases_lanes: bool,
    } -> Vec<LaneId>;

    MoveBacklog = "move_backlog" {
        /// The maximum number of events to move.
        limit: usize,
    } -> OnLanes<MoveReply>;

    Purge = "purge" {
        /// The maximum number of events to delete.
        limit: usize,
        /// Whether events of the endpoint may share their bodies with others.
        shares_bodies: bool,
    } -> PurgeReply;

    Trim = "trim" {
        /// The maximum number of events to drop.
        limit: usize,
        /// Whether the call was sent before the reply to an append, and does nothing unless that has asked for it.
        only_if_asked_for: bool,
        /// Whether the endpoint may become a borrower.
        lends: bool,
    } -> OnLanes<TrimReply>;

    Evict = "evict" {
        /// The maximum number of events to drop, and the number of bytes to free.
        limit: usize,
        bytes: u64,
        /// Whether the endpoint was just found to be behind. Otherwise it must be inactive.
        is_behind: bool,
        /// Whether the intake is about to stop.
        is_critical: bool,
        /// Whether only events beyond the plain limits go. The state of the endpoint does not matter then.
        only_borrowed: bool,
    } -> OnLanes<TrimReply>;

    /// Returns zeros for an endpoint within the plain limits.
    MeasureBorrower = "measure_borrower" {} -> OnLanes<BorrowerReply>;

    /// Returns zeros if the endpoint cannot be behind.
    ReadBacklog = "read_backlog" {} -> OnLanes<BacklogReply>;

    /// Returns whether the owner was warned.
    RecordDelay = "record_delay" {
        /// Whether the endpoint's rate or receiver explains the delay, and whether that needs more than another hour.
        is_own: bool,
        is_lasting: bool,
    } -> OnLanes<bool>;

    /// For an endpoint that was just found to be behind. Returns whether the owner was warned.
    WarnBehind = "warn_behind" {} -> OnLanes<bool>;

    CutHistory = "cut_history" {
        /// Whether failures are cut, or deliveries.
        cuts_failures: bool,
        /// Whether all summaries go, and nothing else.
        only_summaries: bool,
    } -> OnLanes<HistoryCutReply>;

    PutMemoryReport = "put_memory_report" {
        partition: Key,
        report: Bytes,
    } -> ();
}

arguments! {
    /// The fields of `WaitLimits`, and the duration of the longest lease.
    struct LongestWaits {
        retry_ms: u64,
        enabled_ms: u64,
        disabled_ms: u64,
        lease_ms: u64,
    }
}

replies! {
    struct RoundReply {
        /// The memory of the ids that were seen.
        ids_bytes: u64,
        /// The endpoints that have to be released, and those that have to be purged.
        releasing: Vec<String>,
        purging: Vec<String>,
        now_ms: u64,
        /// The number of notices whose pause was shortened.
        late_notices: usize,
    }

    struct DueVisitsReply {
        now_ms: u64,
        endpoints: Vec<EndpointPath>,
        /// When the partition's oldest event was received, and the oldest of an enabled endpoint.
        oldest_ms: Option<u64>,
        oldest_enabled_ms: Option<u64>,
        paced_endpoints: u64,
    }

    struct MaintainReply {
        has_more: bool,
        now_ms: u64,
        ready: Vec<LaneId>,
        /// One for each endpoint of the frame.
        visits: Vec<VisitReply>,
        has_shortened_waits: bool,
        /// The lanes whose last event has expired.
        emptied: Vec<LaneId>,
    }

    struct VisitReply {
        /// The events that have expired.
        dropped: u64,
        /// `None` if the endpoint is gone, or has other lanes by now.
        state: Option<Caught<VisitedReply>>,
    }

    struct VisitedReply {
        has_stalled_discard: bool,
        is_move_due: bool,
        /// What its lanes have.
        events: u64,
        bytes: u64,
        /// Whether it has events, may spill, and does not.
        may_begin_spill: bool,
        /// When its oldest event was received, or 0.
        oldest_ms: u64,
        may_send: bool,
        is_inactive: bool,
        /// The size of the bodies of its waiting and dropped events.
        stored_bytes: u64,
        /// Whether its late backlog is due for a look.
        is_late: bool,
        /// Whether events wait because of its pace.
        is_paced: bool,
        /// Whether its owner was warned that its client certificate expires.
        is_warned: bool,
        /// The events that were deleted from its full dropped list since the last visit.
        overflowed: u64,
        footprint: FootprintReply,
        /// Whether the plan of its workspace includes webhooks.
        is_entitled: bool,
    }

    /// The fields of `Footprint`.
    struct FootprintReply {
        waiting: u64,
        dropped: u64,
        history: u64,
        spare_deliveries: u64,
        spare_failures: u64,
        evictable: u64,
        /// What an eviction could free if the endpoint is behind, and what shows whether it is.
        unleased: u64,
        /// What an inactive endpoint that spills loses only when the intake is about to stop.
        last_resort: u64,
        backlog: Option<BacklogReply>,
    }

    /// The fields of `behind::Backlog`.
    struct BacklogReply {
        events: u64,
        longest_lane: u64,
        in_failing_lanes: u64,
        interval_us: u64,
        deliveries: Vec<DeliveryReply>,
        /// Whether an egress outage has lately postponed an event that is still the head of its lane.
        is_postponed: bool,
    }

    struct DeliveryReply {
        duration_ms: u64,
        events: u64,
    }

    struct BorrowerReply {
        events: u64,
        waiting_bytes: u64,
        dropped_bytes: u64,
        /// The memory of the waiting and dropped events.
        memory: u64,
    }

    /// The fields of `MoveStep`.
    struct MoveReply {
        moved: u64,
        progress: MoveCode,
        ready: Vec<LaneId>,
    }

    struct PurgeReply {
        has_more: bool,
    }

    struct TrimReply {
        has_more: bool,
        /// The events that were dropped for their number, and for their bytes.
        for_events: u64,
        for_bytes: u64,
        freed_bytes: u64,
        /// The lanes that lost their last event.
        emptied: Vec<LaneId>,
        ready: Vec<LaneId>,
        /// The events that were deleted from the dropped list.
        deleted: u64,
    }

    struct HistoryCutReply {
        rows: u64,
        payloads: u64,
        before: FootprintReply,
        left: FootprintReply,
    }
}

reply_enum! {
    /// As `MoveProgress`.
    enum MoveCode as "move" { More = 1, Leased = 2, Done = 3 }
}
