//! The scripts of the intake.

use bytes::Bytes;
use recadero_core::ids::{EndpointId, LaneId, WorkspaceId};

use crate::maintenance::EndpointPath;
use crate::scripts::arguments::{Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    AppendEvents = "append" {
        /// The fields of `ReservedPermits`.
        token: Bytes,
        permits: usize,
        /// A byte for each lane: 1 if the reply has its configuration when it is leased.
        wants_configs: Bytes,
        /// The record `expectation` of each partition.
        expectations: Vec<Bytes>,
        /// The records `place` of the workspaces, and of the lanes.
        workspaces: Bytes,
        places: Bytes,
        /// Groups of events of one partition: the number of events, and for each of them the record `appended_event` and the
        /// numbers of its lanes in this call, from 1.
        events: Bytes,
        /// The digest of each event's id.
        digests: Vec<Bytes>,
        /// For each event that has texts, its metadata from `bytes` on, and its body.
        texts: Vec<Bytes>,
    } -> AppendReply;

    /// Returns how many of the ids are in none of the hashes.
    CountUnknownIds = "count_unknown_ids" {
        hashes: Vec<Key>,
        digests: Vec<Bytes>,
    } -> u64;

    CountConditions = "count_conditions" {
        /// One for each endpoint of the frame.
        counts: Vec<Counts>,
    } -> ();

    /// Returns the hours that have counts, oldest first.
    ConditionHours = "condition_hours" {} -> Vec<ConditionHourReply>;
}

arguments! {
    /// What a router has counted for an endpoint.
    struct Counts {
        matched: u64,
        excluded: u64,
        /// Those of the excluded events, as lines that differ.
        categories: Vec<String>,
    }
}

replies! {
    struct AppendReply {
        /// A letter per event, one of the constants `APPEND_…`.
        outcomes: Vec<u8>,
        now_ms: u64,
        ready: Vec<LaneId>,
        /// A sequence of the record `pre_lease`.
        pre_leases: Vec<u8>,
        configs: Vec<ConfigReply>,
        beyond_limits: Vec<EndpointPath>,
        routings: Vec<OutdatedReply>,
        stored_parts: Vec<PartReply>,
        /// The count of appends of each partition.
        appends: Vec<u64>,
    }

    struct ConfigReply {
        /// The number of a leased lane in the call, from 1.
        lane: usize,
        json: Vec<u8>,
    }

    /// A workspace whose events were ignored, and its current routing.
    struct OutdatedReply {
        workspace: WorkspaceId,
        routing: String,
    }

    /// An event that was ignored, and the endpoint at which its stored parts end.
    struct PartReply {
        /// Its position in the call, from 1.
        event: usize,
        endpoint: EndpointId,
    }

    struct ConditionHourReply {
        /// Hours since 1970.
        hour: u64,
        matched: u64,
        excluded: u64,
        categories: Vec<String>,
    }
}
