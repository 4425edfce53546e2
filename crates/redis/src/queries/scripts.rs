//! The scripts that read for the API and the console.

use recadero_core::ids::{EventId, LaneId};

use crate::lanes::generations::OnLanes;
use crate::scripts::arguments::{Digits, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::{Pairs, replies};
use crate::spill::scripts::{RulesReply, SpillReply};

declare_scripts! {
    /// Returns one reply for each endpoint of the frame.
    ReadEndpoints = "endpoint" {} -> Vec<OnLanes<EndpointReply>>;

    /// Returns the record `failure` of each, with the time at which its attempt ended. Each window is oldest first.
    ReadQuota = "quota" {} -> Pairs<String, u64>;

    ReadAttempts = "attempts" {
        /// Only rows with a lower number.
        before: Option<u64>,
        limit: usize,
    } -> AttemptsReply;

    ReadLogReach = "log_reach" {} -> ReachReply;

    /// If no event with one of the numbers is known, it returns the first known ones behind them.
    ReadHistory = "history" {
        /// The number behind which it begins, and how many numbers it covers.
        after: u64,
        limit: usize,
    } -> OnLanes<HistoryReply>;

    ReadWaitingAmong = "waiting_among" {
        numbers: Vec<u64>,
    } -> OnLanes<WaitingReply>;

    /// Returns records `drop`, in any order. One can be there twice.
    ReadDropsOf = "drops_of" {
        event: String,
    } -> Vec<String>;

    ReadRetrying = "retrying" {
        limit: usize,
    } -> OnLanes<Vec<RetryReply>>;

    ReadProgress = "progress" {} -> OnLanes<ProgressReply>;

    ReadStats = "stats" {} -> StatsReply;

    /// Returns those next to the position first.
    ReadDropped = "dropped" {
        page: Page,
    } -> Vec<DroppedReply>;

    /// Returns the highest number first.
    ReadKeptPayloads = "kept_payloads" {
        limit: usize,
    } -> Vec<EventReply>;

    LocateEvent = "locate_event" {
        event: String,
        /// The number of the only event of the backlog to examine.
        seq: Option<u64>,
        /// Whether it also finds a waiting event that was erased.
        finds_erased: bool,
    } -> LocatedReply;

    SearchLane = "search_lane" {
        /// The id of an event, or a contact as in the metadata.
        value: String,
        is_contact: bool,
        finds_erased: bool,
        /// The lowest number to examine, and how many events at most.
        from: u64,
        limit: usize,
    } -> SearchReply;

    ReadDroppedEvent = "dropped_event" {
        event: String,
    } -> Option<DroppedReply>;
}

arguments! {
    /// A page of a list, as `Seek` names it.
    struct Page {
        is_backward: bool,
        position: Option<Digits>,
        limit: usize,
    }
}

replies! {
    struct EndpointReply {
        config: Vec<u8>,
        /// The records `endpoint` and `health`.
        record: Vec<u8>,
        health: Vec<u8>,
        waiting_events: u64,
        spill: Option<SpillReply>,
        rules: RulesReply,
        disabled_reason: String,
        disabled_ms: u64,
        /// The field of this name; see `health/error_quota.lua`.
        quota_shares: String,
        /// Records `numbered_row`, or empty.
        last_attempt: String,
        last_test: String,
        /// The records of these names, or empty.
        throttling: Vec<u8>,
        loss: Vec<u8>,
        swallowed: Vec<u8>,
        has_retrying_lane: bool,
        is_replaying: bool,
        /// When its oldest event was received, and when the prober's next attempt is due; or 0.
        oldest_ms: u64,
        next_probe_ms: u64,
        dropped: DroppedListReply,
    }

    struct DroppedListReply {
        events: u64,
        /// When the first was dropped, or 0.
        oldest_ms: u64,
        discarded: u64,
        gone: u64,
    }

    /// Rows are oldest first. The old ones have their numbers, and together are at least as many as the page needs.
    struct AttemptsReply {
        /// The number of the last of the recent rows.
        newest: u64,
        recent: Vec<String>,
        failures: Vec<Vec<u8>>,
        summaries: Vec<Vec<u8>>,
        /// The field `log_types`.
        event_types: String,
    }

    /// The fields of `LogReach`, or 0.
    struct ReachReply {
        oldest_ms: u64,
        complete_since_ms: u64,
        cut_ms: u64,
    }

    struct HistoryReply {
        last_seq: u64,
        /// The metadata of waiting events.
        waiting: Vec<Vec<u8>>,
        /// Recent rows of the attempts log, and old ones.
        recent: Vec<String>,
        summaries: Vec<Vec<u8>>,
        drops: Vec<String>,
        /// The field `log_types`.
        event_types: String,
    }

    /// The fields of `RetryingLane`.
    struct RetryReply {
        lane: LaneId,
        event: EventId,
        attempt: u32,
        due_ms: Option<u64>,
        events: u64,
    }

    /// The fields of `Progress`. A time is 0 if there is none.
    struct ProgressReply {
        /// The record `readings`, or empty.
        readings: Vec<u8>,
        now_ms: u64,
        last_seq: u64,
        waiting: u64,
        longest_lane: u64,
        newest_ms: u64,
        limit_drop_ms: u64,
    }

    struct StatsReply {
        now_ms: u64,
        /// Records `hour`. Several may be of the same hour.
        hours: Vec<Vec<u8>>,
    }

    struct DroppedReply {
        /// The record `dropped_event`.
        entry: String,
        body: Vec<u8>,
        shared_body: Vec<u8>,
    }

    struct EventReply {
        metadata: Vec<u8>,
        body: Vec<u8>,
        /// Empty if the event has its own body.
        shared_body: Vec<u8>,
    }

    struct LocatedReply {
        event: Option<EventReply>,
        /// `None` if the event does not wait.
        place: Option<PlaceReply>,
        /// If it was not found, what is left to search, and how many events were searched.
        rests: Vec<RestReply>,
        searched: u64,
    }

    /// The events of a lane that a search has not reached.
    struct RestReply {
        lane: LaneId,
        /// None of them has a lower number.
        from: u64,
        events: u64,
    }

    struct SearchReply {
        /// The metadata of the events.
        found: Vec<Vec<u8>>,
        searched: usize,
        rest: Option<RestReply>,
    }

    struct WaitingReply {
        /// The numbers of the events that wait, in order.
        numbers: Vec<u64>,
        /// How many of the given numbers were examined. At least one.
        examined: usize,
    }

    /// The fields of `QueuePlace`.
    struct PlaceReply {
        lane: LaneId,
        events_ahead: u64,
        waits_for_older_lanes: bool,
        retry: Option<RetryReply>,
    }
}
