//! The limit on this process's file descriptors. Each kind of connection may use a share of it.
//!
//! A process needs `RECADERO_MAX_INFLIGHT` + `RECADERO_MAX_SLOW` + 2,176 descriptors, of which 1,152 are for clients of
//! its two ports. Idle connections share half of the limit with the attempts, and a process keeps at most 8,192 of
//! them. Beyond that, it closes the longest-idle connections of the workspace that has the most. If an attempt finds no
//! descriptor, port or socket memory, the process closes half of its idle connections.

use rustix::process::{Resource, getrlimit};

/// The number of file descriptors that the process may have open.
pub fn limit() -> usize {
    getrlimit(Resource::Nofile).current.map_or(usize::MAX, |limit| usize::try_from(limit).unwrap_or(usize::MAX))
}
