//! Permits for DNS lookups, and each workspace's share of them.
//!
//! Customers choose the names, and a lookup that no name server answers holds its permit for seconds.

use recadero_core::flow::keyed_permits::{KeyedPermits, Permit};
use recadero_core::ids::WorkspaceId;

use crate::descriptors;
use crate::resolve::SOCKETS_PER_LOOKUP;

/// The maximum number of concurrent lookups. Some remain if the name servers of ten thousand endpoints stop answering at
/// the same time.
const LOOKUPS_MAX: usize = 12_288;

/// Lookups may use one in this many of the process's file descriptors.
const DESCRIPTORS_SHARE: usize = 4;

/// The lookup permits of a process.
pub type LookupPermits = KeyedPermits<WorkspaceId>;

/// A permit for one lookup. Dropping it returns it.
pub type LookupPermit = Permit<WorkspaceId>;

/// The maximum number of concurrent lookups, which depends on the number of file descriptors.
pub fn lookups_max() -> usize {
    (descriptors::limit() / DESCRIPTORS_SHARE / SOCKETS_PER_LOOKUP).clamp(1, LOOKUPS_MAX)
}
