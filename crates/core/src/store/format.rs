//! The formats of stored data.
//!
//! A release serves its own format and that of the previous release. It writes only what the store's format allows, so the
//! previous release can run beside it. `recadero migrate` raises the format when no process needs the earlier one.
//!
//! Apart from format 1, `migrate` changes only the number. So the data of any format can contain the records of all earlier
//! ones, and their readers have to stay.

pub use crate::observe::store_status::MigrationStep;

/// The format that an empty store starts in.
pub const FORMAT_NEWEST: u64 = 9;

/// The format of the previous release, which is the oldest that this one serves.
pub const FORMAT_PREVIOUS: u64 = 8;

/// The first format in which routers hold the events of a whole second by default. If a router of format 8 took over more
/// messages than its prefetch and then stopped, RabbitMQ would reorder them.
pub const FORMAT_LARGE_PREFETCH: u64 = 9;

/// The first format with the addresses that a workspace adds for its notices. A release of format 8 would send them nothing,
/// keep them when it deletes the workspace, and leave them out when it changes the encryption key.
pub const FORMAT_NOTICE_ADDRESSES: u64 = 9;

/// The first format with the index of troubled endpoints, and with the cause in the record of a warning. A release of format 8
/// would leave a deleted endpoint in the index, and would lose the count of such a warning.
pub const FORMAT_REPORTS: u64 = 9;

/// The first format with [interventions](super::interventions). A deliverer of format 8 would ignore them.
pub const FORMAT_INTERVENTIONS: u64 = 9;
