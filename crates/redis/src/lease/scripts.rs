//! The scripts that lease lanes and record the outcomes of attempts.

use bytes::Bytes;
use redis::Value;

use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::{Pairs, replies, reply_enum};

declare_scripts! {
    FindDue = "due" {
        sets: Vec<Key>,
        /// The maximum number of members of each.
        limits: Vec<Digits>,
    } -> DueReply;

    ClaimLanes = "claim" {
        /// The record `place` of each lane.
        places: Bytes,
        /// The record `claim_request` of each.
        requests: Vec<Bytes>,
        /// See `RedisStore::without_fast_paths`.
        tries_fast_path: bool,
    } -> Vec<ClaimReply>;

    /// Returns whether the lease was moved.
    Renew = "renew" {
        /// The record `attempt` of the lease.
        attempt: Bytes,
        duration_ms: u64,
    } -> bool;

    GiveBack = "give_back" {
        /// The fencing token of each lane of the frame.
        tokens: Vec<Bytes>,
    } -> ();

    /// Returns for each lane whether it waits.
    Postpone = "postpone" {
        /// The fencing token of each lane of the frame.
        tokens: Vec<Bytes>,
        wait_ms: u64,
        may_lose_events: bool,
    } -> Vec<bool>;

    /// Returns the metadata and the body of each follower.
    LeaseFollowers = "lease_followers" {
        endpoint: Key,
        queue: Key,
        bodies: Key,
        /// The record `followers_request`.
        request: Bytes,
    } -> Pairs<Vec<u8>, Vec<u8>>;

    /// A result is empty if `commit` has to record the outcome.
    CommitDeliveries = "commit_deliveries" {
        /// The records `place` and `delivery` of each lane, and its row as in [`Attempted`].
        places: Bytes,
        deliveries: Bytes,
        rows: Vec<Bytes>,
    } -> CommitsReply;

    /// A result is empty if `commit_failures` has to record the outcome.
    CommitSuccesses = "commit" {
        /// One for each lane of the frame.
        outcomes: Vec<Attempted>,
    } -> CommitsReply;

    CommitFailures = "commit_failures" {
        outcomes: Vec<Attempted>,
    } -> CommitsReply;

    MoveOldRows = "move_old_rows" {} -> ();
}

arguments! {
    struct Attempted {
        /// The record `commit_request`.
        request: Bytes,
        /// For the attempts log: the record `row` from `seq` on, and a line with its details.
        row: Bytes,
        batch: Option<SentBatch>,
    }

    struct SentBatch {
        /// The record `batch`.
        record: Bytes,
        /// The rows of its followers, if it was delivered.
        rows: Vec<Bytes>,
    }
}

replies! {
    struct DueReply {
        now_ms: u64,
        /// Those that have due members.
        sets: Vec<DueSetReply>,
    }

    struct DueSetReply {
        /// Its position in the call, from 1.
        position: usize,
        /// Each with the time since which it is due, longest due first.
        members: Pairs<String, u64>,
    }

    struct ClaimReply {
        result: ClaimCode,
        /// The record `lease`.
        lease: Vec<u8>,
        metadata: Vec<u8>,
        body: Vec<u8>,
        /// Empty if the event has its own body.
        shared_body: Vec<u8>,
        /// Empty if the caller has it.
        config: Vec<u8>,
        /// The version of the workspace's routing, if there is a `config`.
        routing_version: u64,
        /// How long a waiting lane waits.
        wait_ms: u64,
        /// As in `Lease`.
        due_ms: Option<u64>,
    }

    struct CommitsReply {
        /// For each lane the record `commit_result`. If the worker has a lease for the next event, the record `lease` follows.
        results: Vec<Vec<u8>>,
        /// The positions of the lanes whose endpoint has old rows to move, from 1.
        long_logs: Vec<usize>,
        now_ms: u64,
        next_events: Vec<NextEventsReply>,
        /// The shared bodies of those events.
        next_bodies: Vec<Vec<u8>>,
    }

    struct NextEventsReply {
        /// The position of the lane in the call, from 1.
        position: usize,
        /// The metadata of each event, and its body or the position of that in `next_bodies`, from 1.
        elements: Pairs<Vec<u8>, Value>,
    }
}

reply_enum! {
    /// As `Claim`.
    enum ClaimCode as "claim" { Leased = 1, Held = 2, Waiting = 3, Unavailable = 4 }
}
