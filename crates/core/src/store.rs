//! All state of Recadero, behind one trait for each role:
//!
//! | trait | purpose |
//! |---|---|
//! | [`AppendStore`] | appends events to lanes |
//! | [`LeaseStore`] | leases lanes to workers, and records the outcomes of their attempts |
//! | [`MaintenanceStore`] | enforces limits and retention, reports the state of partitions |
//! | [`MembershipStore`] | knows the deliverers that are alive |
//! | [`AdminStore`] | changes workspaces and endpoints |
//! | [`QueryStore`] | reads workspaces, endpoints and their history |
//! | [`ReplayStore`] | the records of replays, and the events that can be resent |
//! | [`ErasureStore`] | erases the data of a contact |
//! | [`OutboxStore`] | notices that have to be sent |
//! | [`AuditStore`] | who did what |
//! | [`InterventionStore`] | an operator's pause, recalls and busy hosts |
//! | [`EphemeralStore`] | short texts that expire, such as one-time codes |
//!
//! The documentation of the traits is the specification of their operations. There are two implementations, whose own
//! documentation only says how they work. `redis` is for production. `memory` serves `recadero dev` and the
//! simulation. It is also the reference: tests compare `redis` with it, operation by operation.
//!
//! # Rules for all operations
//!
//! - An operation is atomic, and safe to repeat when its reply was lost.
//! - The store has its own clock. No operation takes the current time as an argument, so replicas with wrong clocks
//!   cannot disagree. Callers only say how long *ago* something ended.
//! - A period that starts at `start_ms` and lasts `period_ms` has ended when `start_ms + period_ms <= now_ms`. This
//!   applies to leases, limits of age, retention and windows.
//! - Results are in the order that the operation documents. The order of equal items is undefined, and so is the order
//!   of lanes that are reported as ready.
//!
//! # States of a lane
//!
//! | state | meaning | due | next state |
//! |---|---|---|---|
//! | idle | The lane has no events. | never | *ready*, when an event is appended |
//! | ready | Its head can be attempted. | now | *leased*, *waiting* or *held*, when it is claimed |
//! | leased | A worker attempts its head. | when the lease ends | see below |
//! | waiting | Its next attempt is due later. | at that time | *leased*, *waiting* or *held*, when it is claimed |
//! | held | Only another lane may make attempts, or none may. | never | *ready* or *waiting*, when that changes |
//!
//! When a worker commits the outcome of its attempt, the leased lane becomes:
//!
//! - *leased* again, with the next event, while the worker may continue
//! - *ready*, if it has more events and the worker's turn is over
//! - *waiting*, if the attempt failed and will be retried, or if the next event has to wait for its turn
//! - *idle*, if it has no more events
//! - *held*, if its endpoint was disabled or is failing, or if its workspace lost its plan
//!
//! A worker can also give the lease back without an attempt, which makes the lane *ready*. A waiting lane becomes
//! *ready* before its retry if its endpoint is enabled again, or no longer subscribes to the event.
//!
//! Each partition has two sets of *due* lanes, one for healthy and one for suspect lanes. They are sorted by the time
//! at which a lane is due. A leased lane stays in its set, so it is found there if its worker crashed. A lane that
//! loses its last event leaves the set.
//!
//! The first lease of a head makes it the lane's *current event*. The limits on the number and bytes of events never
//! drop it.
//!
//! # Failing endpoints
//!
//! While an endpoint is failing ([`attempts::health`](crate::attempts::health)), one of its lanes is the *prober*:
//!
//! 1. Only the prober is leased. Another lane becomes *held* when it is claimed, or when its attempt in progress ends.
//! 2. When the prober has delivered its event, the held lanes become *waiting*. They are due one after another, in the
//!    order in which they became held.
//! 3. When the prober's event was dropped, or the prober has no event left, the lane that was held first becomes the
//!    prober, and *ready*. Without a held lane, the next one that is claimed becomes the prober.
//!
//! An endpoint that was disabled by the error quota and may recover automatically also has a prober.
//!
//! # Pace
//!
//! If an endpoint has a rate or was enabled recently ([`settings::pace`](crate::settings::pace)), a lane takes a *token*
//! when it is leased. If the next token is valid later, the lane takes it and is *waiting* until then. When the pace
//! changes, such lanes return their tokens and become *ready*.

mod admin;
pub mod append;
pub mod archive;
pub mod audit;
pub mod condition_counts;
pub mod damage;
pub mod dropped_events;
pub mod ephemeral;
pub mod erasure_times;
pub mod event_log;
pub mod event_state;
pub mod format;
pub mod identity;
pub mod ignored_types;
pub mod journal;
pub mod lease;
pub mod maintenance;
pub mod membership;
pub mod moves;
pub mod notice_addresses;
pub mod notice_urls;
pub mod outbox;
mod queries;
pub mod queued_event;
pub mod records;
pub mod replays;
pub mod scans;
#[cfg(any(test, feature = "testing"))]
pub mod short_forms;

pub use admin::{AdminStore, erasure, hand_over, restore};
pub use append::AppendStore;
pub use audit::AuditStore;
pub use ephemeral::EphemeralStore;
pub use erasure::ErasureStore;
pub use interventions::InterventionStore;
pub use journal::spill::SpillStore;
pub use lease::LeaseStore;
pub use maintenance::MaintenanceStore;
pub use membership::{MembershipStore, interventions};
pub use outbox::OutboxStore;
pub use queries::{QueryStore, history, notice_status, overview, queue_place, retrying_lane, search, seek};
pub use replays::ReplayStore;

pub use crate::observe::store_status::StoreError;

/// The maximum number of rows in a page: 500, and one more that shows whether another page follows.
pub const PAGE_ROWS_MAX: usize = 501;

/// The whole store.
pub trait Store:
    AppendStore
    + LeaseStore
    + MaintenanceStore
    + MembershipStore
    + AdminStore
    + QueryStore
    + ReplayStore
    + SpillStore
    + ErasureStore
    + OutboxStore
    + AuditStore
    + InterventionStore
    + EphemeralStore
{
}

impl<S> Store for S where
    S: AppendStore
        + LeaseStore
        + MaintenanceStore
        + MembershipStore
        + AdminStore
        + QueryStore
        + ReplayStore
        + SpillStore
        + ErasureStore
        + OutboxStore
        + AuditStore
        + InterventionStore
        + EphemeralStore
{
}

/// The result of an operation.
pub type Result<T> = std::result::Result<T, StoreError>;
