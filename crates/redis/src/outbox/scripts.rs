//! The scripts for notices.

use bytes::Bytes;

use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    LeaseNotices = "lease_notices" {
        outbox: Key,
        notices: Key,
        limit: usize,
        lease_ms: u64,
    } -> Vec<NoticeReply>;

    Settle = "settle" {
        outbox: Key,
        notices: Key,
        id: String,
        channel: String,
        /// The time until it is due again. `None` if it was sent or given up.
        pause_ms: Option<u64>,
        /// Otherwise its lease does not count.
        was_tried: bool,
    } -> ();

    /// Returns false if the workspace does not exist.
    PutNoticeUrl = "put_notice_url" {
        channel: String,
        /// `None` removes it.
        url: Option<Bytes>,
    } -> bool;

    PutNoticeAddresses = "put_notice_addresses" {
        /// The stored value that the caller has read. Empty if there was none.
        read_addresses: Bytes,
        /// `None` removes all.
        addresses: Option<Bytes>,
        /// The id of the notice to record.
        notice_id: Option<String>,
    } -> AddressesReply;
}

replies! {
    struct AddressesReply {
        is_outdated: bool,
        /// Whether the workspace does not exist.
        is_missing: bool,
    }

    struct NoticeReply {
        id: String,
        channel: String,
        /// Its earlier leases.
        tries: u32,
        /// The record `notice`. Empty if it is gone: a release that does not know the channel has sent it on all others.
        text: String,
    }
}
