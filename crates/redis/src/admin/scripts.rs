//! The scripts that change workspaces and endpoints.

use bytes::Bytes;
use recadero_core::ids::LaneId;

use crate::lanes::generations::OnLanes;
use crate::replays::scripts::ReplayUpdate;
use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::{replies, reply_enum};

declare_scripts! {
    ReadRouting = "routing" {
        workspace: Key,
        /// Whether the change only adds a route.
        only_adds: bool,
    } -> RoutingReply;

    PutWorkspace = "put_workspace" {
        routing: RoutingChange,
        record: Bytes,
        /// The record that it replaces, or empty.
        read_record: String,
        plan: String,
        /// Whether the plan includes webhooks again.
        regains_webhooks: bool,
        /// The record `rate` for endpoints without their own, or empty.
        rate: String,
        /// The record `retention`.
        retention: String,
    } -> WorkspaceReply;

    PutEndpoint = "put_endpoint" {
        routing: RoutingChange,
        /// Whether the text of the routing is only the added route.
        only_adds_route: bool,
        config: Bytes,
        config_version: u64,
        /// The lane generation that new events go to, and its number of lanes.
        generation: u64,
        lanes: u64,
        endpoints_max: usize,
        generations_max: usize,
        /// The record `rate`, unless the endpoint has that of its workspace.
        rate: Option<String>,
        /// The record `rate` of its chat service.
        chat_rate: Option<String>,
        can_recover: bool,
        /// Why a new endpoint is disabled.
        disabled_reason: Option<String>,
        /// The record `certificate`.
        certificate: Option<String>,
        changes_url: bool,
        /// Empty if it has none.
        external_id: String,
    } -> PutCode;

    /// Deletes the endpoints of the frame.
    Delete = "delete" {
        routing: RoutingChange,
        /// Whether this is a step of a workspace's deletion, and whether it is the last one.
        is_of_workspace: bool,
        deletes_workspace: bool,
    } -> DeleteReply;

    /// Returns the new generation of tokens.
    RevokeTokens = "revoke_tokens" {
        workspace: Key,
        partition: Key,
    } -> u64;

    Enable = "enable" {
        /// Whether the waiting events are dropped, and how many at most in this step.
        discards: bool,
        limit: usize,
        /// The limit for events that the dropped list has no room for.
        unlisted_max: usize,
        /// Whether the step only continues a discard that has begun.
        continues: bool,
    } -> OnLanes<EnableReply>;

    Disable = "disable" {} -> SwitchCode;

    /// Has the fields of `RestoreRequest`.
    Restore = "restore" {
        below: Option<Digits>,
        limit: usize,
        only_counts: bool,
        /// Whether the endpoint may become a borrower.
        lends: bool,
    } -> OnLanes<RestoreReply>;

    /// Has the fields of `HandoverRequest`.
    HandOver = "hand_over" {
        last_seq: u64,
        limit: usize,
    } -> OnLanes<HandoverReply>;

    Resend = "resend" {
        events: Vec<ResentEvent>,
        replay: Option<ReplayUpdate>,
        /// The record `expectation`.
        expectation: Bytes,
    } -> OnLanes<ResendReply>;

    /// Returns the number of the row, unless the endpoint does not exist.
    RecordTest = "record_test" {
        /// The record `row` from `seq` on, and a line with its details.
        row: Bytes,
        /// How many of the newest rows are searched for it.
        searched_rows: usize,
    } -> Option<u64>;

    /// Returns false if the event is not the head of the lane, is being attempted, or has no such wait.
    UnblockLane = "unblock" {
        event: String,
        /// Whether the event is tried now, or skipped.
        retries: bool,
    } -> bool;

    /// The frame has the lane of the contact in each lane generation.
    EraseContact = "erase_contact" {
        /// The contact as in the metadata of events, and as in the attempts log.
        contact: String,
        logged_contact: String,
        /// The part at which to continue, from 1, and the number behind which its elements begin.
        part: u64,
        after: u64,
    } -> OnLanes<ErasureReply>;
}

arguments! {
    struct ResentEvent {
        id: String,
        /// Whether it is in the dropped list, or among the kept payloads.
        is_dropped: bool,
    }

    /// A new routing. The script does nothing unless the stored one is still the one that the caller has read.
    struct RoutingChange {
        read_version: Digits,
        version: Digits,
        text: Bytes,
    }
}

replies! {
    struct RoutingReply {
        now_ms: u64,
        /// Empty if the routing was never set, or was not read.
        text: String,
        /// The version, if a route can be added without reading the others.
        version_to_add_to: Option<u64>,
    }

    struct WorkspaceReply {
        /// Whether the routing or the record has changed since it was read.
        is_outdated: bool,
        /// Whether the change has to be applied to each endpoint.
        concerns_endpoints: bool,
    }

    struct DeleteReply {
        has_routing_changed: bool,
        /// The events that waited. `None` if there was nothing to delete.
        dropped: Option<u64>,
    }

    struct EnableReply {
        has_enabled: bool,
        dropped: u64,
        /// About how many events are left to drop, if another step has to follow.
        left: Option<u64>,
    }

    struct RestoreReply {
        /// Whether an attempt is in progress.
        is_leased: bool,
        restored: u64,
        continue_below: Option<u64>,
        gone: u64,
    }

    struct HandoverReply {
        result: HandoverCode,
        removed: u64,
    }

    struct ResendReply {
        /// Whether the endpoint spills, or the replay is not the next version. The other fields are empty then.
        is_refused: bool,
        /// Whether each event was found.
        done: Vec<bool>,
        ready: Vec<LaneId>,
        /// The partition's count of appends.
        appends: u64,
    }

    /// Where the next step continues, and the fields of `ErasedData`.
    struct ErasureReply {
        has_more: bool,
        part: u64,
        after: u64,
        waiting_events: u64,
        payloads: u64,
        dropped_events: u64,
        attempts: u64,
    }
}

reply_enum! {
    /// As `PutResult`. After `Changed`, read the routing and the lane generations again. A repeated call is a `Conflict` too.
    enum PutCode as "put" { Done = 1, Changed = 2, Conflict = 3, Missing = 4, Limit = 5, Taken = 6, Draining = 7 }
}

reply_enum! {
    /// As `StatusChange`, unless the endpoint is missing.
    enum SwitchCode as "switch" { Status = 1, Reason = 2, Nothing = 3, Missing = 4 }
}

reply_enum! {
    /// As `HandoverStep`.
    enum HandoverCode as "handover" { Done = 1, More = 2, Leased = 3, NotDisabled = 4 }
}
