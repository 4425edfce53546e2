//! The formats of stored data.
//!
//! A release serves the newest format and some earlier ones. It writes only what the store's format allows, so the
//! previous release can run beside it. `recadero migrate` raises the format when no process needs the earlier one.
//!
//! Format 6 has no records of resent and restored events, so the archive's pages with dropped events take longer to
//! read. If a resent copy is dropped before its first attempt, the event still shows the reason and time of its earlier
//! drop. Without an archive, an event is shown as dropped if the drop of its copy is all that is left of it.

pub use crate::observe::store_status::MigrationStep;

/// The format that an empty store starts in.
pub const FORMAT_NEWEST: u64 = 9;

/// The first format with compressed bodies and packed summaries.
pub const FORMAT_COMPACT: u64 = 4;

/// The first format with test events in the attempts log. A release of format 3 would take them for deliveries.
pub const FORMAT_TEST_ROWS: u64 = 4;

/// The first format with endpoints that hold exhausted events, and with warnings of drops.
pub const FORMAT_HOLDING: u64 = 4;

/// The first format with subscriptions such as `order.*`. A release of format 3 would skip their events.
pub const FORMAT_WILDCARDS: u64 = 4;

/// The first format with dots in event ids and punctuation in workspace ids. A release of format 3 would send another
/// `webhook-id`, and reject some of the workspace's events.
pub const FORMAT_FOREIGN_IDS: u64 = 4;

/// The first format with external ids, success rules of endpoints and secrets of any form. A release of format 3 would lose
/// the first, ignore the second, and not sign with the third.
pub const FORMAT_IMPORTS: u64 = 4;

/// The first format with batches. A release of format 3 would send their events one by one, in another body.
pub const FORMAT_BATCHES: u64 = 4;

/// The first format with timeouts of endpoints. A release of format 4 would ignore them.
pub const FORMAT_TIMEOUTS: u64 = 5;

/// The first format with staff tokens. A release of format 4 would refuse them, and hide what they do from the audit log.
pub const FORMAT_STAFF_TOKENS: u64 = 5;

/// The first format that remembers an event's id only beside the digest of its content. A release of format 4 would not
/// find it there.
pub const FORMAT_ID_CONTENTS: u64 = 5;

/// The first format with conditions on wildcards. A release of format 4 would ignore them.
pub const FORMAT_WILDCARD_CONDITIONS: u64 = 5;

/// The first format in which a resent event has its original number. A release of format 3 would skip such an event.
pub const FORMAT_ORIGINAL_SEQUENCES: u64 = 4;

/// The first format with journals for the archive. A release of format 4 would leave its events and erasures out.
pub const FORMAT_ARCHIVE: u64 = 5;

/// The first format in which one workspace's records are cut from a journal. A release of format 5 that reads it at that
/// moment would archive records twice.
#[doc(hidden)]
pub const FORMAT_WORKSPACE_CUTS: u64 = 6;

/// The first format with the archive's indexes, with events that no endpoint got, and with replays of missed events. A release
/// of format 5 would leave erased contacts in the indexes, and replay other events.
#[doc(hidden)]
pub const FORMAT_EVENT_LOG: u64 = 6;

/// The first format in which backlogs borrow memory. A release of format 6 would trim them to the plain limits.
#[doc(hidden)]
pub const FORMAT_BORROWING: u64 = 7;

/// The first format whose journals record that an event was resent or restored, and in which the drop of a resent copy is
/// marked. A release of format 6 would take such a record for damage, and keep a marked drop when it restores the event.
#[doc(hidden)]
pub const FORMAT_REQUEUED: u64 = 7;

/// The first format in which one replay reads both the store and the archive. A release of format 6 would end it after the store.
#[doc(hidden)]
pub const FORMAT_JOINED_REPLAYS: u64 = 7;

/// The first format in which the archive keeps the recipients of events in the order of the log, and in which the log's cursors
/// name their workspace. A release of format 6 would send missed events twice, and refuse the cursors.
#[doc(hidden)]
pub const FORMAT_ORDERED_LOG: u64 = 7;

/// The first format in which a replay's filter can leave out discarded events. A deliverer of format 7 would ignore that, and
/// send them.
#[doc(hidden)]
pub const FORMAT_REPLAYS_WITHOUT_DISCARDED: u64 = 8;

/// The first format with endpoints that get chat messages. A release of format 7 would send them the JSON of events.
#[doc(hidden)]
pub const FORMAT_CHAT: u64 = 8;

/// The first format with metadata of endpoints. A release of format 7 would leave it out of responses, and so of exports.
#[doc(hidden)]
pub const FORMAT_METADATA: u64 = 8;

/// The first format in which routers hold the events of a whole second by default. If a router of format 8 took over more
/// messages than its prefetch and then stopped, RabbitMQ would reorder them.
pub const FORMAT_LARGE_PREFETCH: u64 = 9;

/// The first format with the addresses that a workspace adds for its notices. A release of format 8 would send them nothing,
/// keep them when it deletes the workspace, and leave them out when it changes the encryption key.
pub const FORMAT_NOTICE_ADDRESSES: u64 = 9;
