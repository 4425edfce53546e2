//! The binary records in the arguments and replies of scripts, for what a call has of each event or lane. They are not stored.

use super::AttemptRecord;
use crate::encoding::record::record;

record! {
    /// Where the first keys of a workspace or lane, and of its owners, are among those of a call. Positions begin at 1.
    pub struct Place as "place" {
        partition_at: u32,
        workspace_at: u32,
        /// The rest is 0 and empty for a workspace.
        endpoint_at: u32,
        lane_at: u32,
        /// `<generation>.<index>`
        lane_id: String,
    }
}

record! {
    /// What a process has seen of a partition.
    pub struct Expectation as "expectation" {
        /// Too large for a number in Lua.
        identity: String,
        age_min_s: u64,
        /// The fields of `Appends`.
        appends_min: u64,
        own_appends_min: u64,
        own_field: String,
    }
}

record! {
    /// An event to append.
    pub struct AppendedEvent as "appended_event" {
        /// The number of its workspace in the call, from 1.
        owner: u16,
        routing_version: String,
        bytes: u32,
        /// The digest of its content.
        content: [u8; 4],
        lane_count: u16,
        /// 1 if the call has its metadata and its body.
        has_texts: u8,
        /// 1 if the plan keeps it from all lanes.
        is_excluded: u8,
        /// As in `Append`, or 0.
        published_ms: u64,
        /// The fields of its `Part`, or empty.
        part_after: String,
        part_until: String,
    }
}

record! {
    /// A lane that `append` has leased.
    pub struct PreLeaseReply as "pre_lease" {
        /// The number of the lane in the call, from 1.
        lane: u16,
        /// The position of the event in the call, from 1.
        event: u32,
        seq: u64,
        enable_epoch: u64,
        config_version: u64,
    }
}

record! {
    pub struct ClaimArguments as "claim_request" {
        token: [u8; 8],
        /// The version of the configuration that the caller has, or 0.
        known_version: u64,
        /// The lane is taken from another token only if its lease had ended by this time, in Unix ms.
        takeover_until_ms: u64,
        /// The routing version under which the caller got its configuration. If it is empty, `known_version` alone decides.
        known_routing: String,
    }
}

record! {
    /// A lease.
    pub struct LeaseReply as "lease" {
        attempt: AttemptRecord,
        enable_epoch: u64,
        pool: u8,
        config_version: u64,
        /// The events in front of the head in the lane's queue.
        kept_events: u32,
        /// The events from the head on.
        waiting_events: u32,
    }
}

record! {
    /// The outcome of an attempt, or a skipped event.
    pub struct CommitArguments as "commit_request" {
        attempt: AttemptRecord,
        enable_epoch: u64,
        outcome: u8,
        /// What a failure says about the endpoint.
        scope: u8,
        evidence: u8,
        /// How long the receiver asks to wait, or 0.
        retry_after_ms: u64,
        /// 1 if the receiver has answered 429.
        is_429: u8,
        /// The wait if that begins a provoked refusal.
        first_provoked_wait_ms: u16,
        /// 1 if a bot filter has answered, although the event counts as delivered.
        is_swallowed: u8,
        is_last_attempt: u8,
        /// 1 if the event is held after its last attempt.
        holds: u8,
        /// The time from the end of a failed attempt until the next one.
        retry_delay_ms: u64,
        /// The same if the failure uses no attempt.
        repeat_delay_ms: u64,
        /// What may be added to the delay of a retry after a 429.
        spread_ms: u64,
        /// How long before the call the attempt ended.
        ended_ago_ms: u64,
        duration_bucket: u8,
        body_bytes: u32,
        /// 1 if the worker wants a lease for the next event.
        wants_next: u8,
        /// How many events are read with that lease, from its head on.
        events_to_read: u8,
        config_version: u64,
    }
}

record! {
    pub struct FollowersArguments as "followers_request" {
        attempt: AttemptRecord,
        config_version: u64,
        head_bytes: u32,
        /// 1 if the head was resent.
        head_resent: u8,
        /// The limits, which include the head.
        events_max: u16,
        bytes_max: u32,
        /// `<generation>.<index>`
        lane_id: String,
    }
}

record! {
    /// The batch of a commit. The first fields are those of `SentBatch`.
    pub struct BatchArguments as "batch" {
        verdict: u8,
        events: u16,
        bytes: u32,
        followers: u16,
        is_split: u8,
        /// The size of the payloads of all followers.
        follower_bytes: u64,
        /// The number of the last event in the request.
        last_seq: u64,
    }
}

record! {
    /// A delivery, for the script `commit_deliveries`.
    pub struct DeliveryArguments as "delivery" {
        delivered: AttemptRecord,
        /// How long before the call the attempt ended.
        ended_ago_ms: u64,
        duration_bucket: u8,
        body_bytes: u32,
        /// 1 if the worker wants a lease for the next event.
        wants_next: u8,
        /// How many events are read with that lease, from its head on.
        events_to_read: u8,
    }
}
