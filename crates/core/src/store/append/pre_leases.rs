//! Pre-leases: leases that an append takes, which saves a claim for each idle lane
//! (docs/design.md#pre-leases).
//!
//! The router first reserves permits for them. It reserves none:
//!
//! - while other lanes wait for a permit, because new ones would overtake them
//! - for partitions that another process delivers
//! - for an append with more than 256 lanes of one workspace, whose starts have to be spread out
//!
//! If an append gets no reply, it may have leased lanes that nobody will serve. The router releases them at once, and
//! again later, because Redis may run the call late. The repeated append does not take these leases over, so the router
//! need not tell the leases of the two calls apart.
//!
//! Rejected:
//!
//! - Pre-leases in the partitions of other processes. A queue has one active router, so its process would deliver
//!   nearly everything.
//! - A router that waits for permits. Slow receivers would hold up the intake of all workspaces, and a short wait saves
//!   no more than smaller appends do.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::ids::LaneId;
use crate::store::lease::{Lease, Pool, ReadAhead, Token};
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Config;

/// Permits that are reserved for the lanes that an append finds idle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReservedPermits {
    /// The token that will hold the leases. It is used for one append only.
    pub token: Token,
    /// The number of permits, which is the maximum number of pre-leases.
    pub count: usize,
}

impl ReservedPermits {
    /// No permits: the append leases nothing.
    pub const NONE: Self = Self { token: Token(0), count: 0 };
}

/// A lease that an append has taken. It is for the first attempt of an event, in the healthy pool.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PreLease {
    pub lane: LaneId,
    /// The token of the reservation, which holds the lease.
    pub token: Token,
    /// The number of the event at its endpoint.
    pub seq: u64,
    /// The endpoint's enable epoch.
    pub enable_epoch: u64,
    /// The current version of the endpoint's configuration. A deliverer that has cached another version claims the lane
    /// with the same token, and gets the current one.
    pub config_version: u64,
    pub event: Arc<QueuedEvent>,
}

impl PreLease {
    /// Converts this into a lease. `config` must have the version `config_version`.
    pub fn lease(self, config: Arc<Config>) -> Lease {
        let Self { lane, token, seq, enable_epoch, event, .. } = self;
        Lease {
            lane,
            token,
            seq,
            retry_cycle: 1,
            attempt: 1,
            enable_epoch,
            pool: Pool::Healthy,
            event,
            config,
            has_more: false,
            due_ms: None,
            read_ahead: ReadAhead::default(),
        }
    }
}

/// The permits that are reserved for one append. Dropping this means that the append's reply was lost. The lanes that
/// it may have leased are then given back.
pub trait PermitReservation: Send + Sync {
    /// The permits that the append may use.
    fn permits(&self) -> ReservedPermits;

    /// The lanes of the append whose configuration the deliverer lacks.
    fn unknown_configs(&self) -> BTreeSet<LaneId>;

    /// Hands over the configurations that the append has returned, before its leases.
    fn use_configs(&self, configs: Vec<(LaneId, Arc<Config>)>);

    /// Hands over the leases that the append has taken.
    fn use_pre_leases(self: Box<Self>, pre_leases: Vec<PreLease>);
}
