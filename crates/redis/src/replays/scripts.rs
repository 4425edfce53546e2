//! The scripts of replays.

use bytes::Bytes;

use crate::lanes::generations::OnLanes;
use crate::scripts::arguments::arguments;
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    /// Returns false if the endpoint does not exist, or this is not the next version.
    PutReplay = "put_replay" {
        replay: ReplayUpdate,
    } -> bool;

    Withdraw = "withdraw" {
        copies: Vec<WithdrawnCopy>,
    } -> OnLanes<WithdrawReply>;

    ReadResendable = "resendable" {
        /// Only events with a higher number.
        after: u64,
        limit: usize,
    } -> OnLanes<ResendableReply>;

    ReadWaitingCopies = "waiting_copies" {
        ids: Vec<String>,
    } -> OnLanes<CopiesReply>;
}

arguments! {
    struct ReplayUpdate {
        version: u64,
        /// As JSON.
        record: Bytes,
        is_active: bool,
        /// As in `Replay::resent_deliveries_ms`.
        resent_since_ms: u64,
        resent_until_ms: u64,
    }

    struct WithdrawnCopy {
        seq: u64,
        /// The reason of its drop, unless it was taken from the dropped list.
        reason: String,
    }
}

replies! {
    struct WithdrawReply {
        withdrawn: u64,
    }

    struct CopiesReply {
        /// Their metadata, in any order.
        found: Vec<String>,
        /// How many of the ids were examined. At least one.
        examined: usize,
    }

    struct ResendableReply {
        /// Entries of the hash `dropped`, in the order of their numbers.
        dropped: Vec<String>,
        /// The metadata of kept payloads, in any order.
        kept: Vec<Vec<u8>>,
    }
}
