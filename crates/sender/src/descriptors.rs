//! The limit on this process's file descriptors. Each kind of connection may use a share of it.

use rustix::process::{Resource, getrlimit};

/// The number of file descriptors that the process may have open.
pub fn limit() -> usize {
    getrlimit(Resource::Nofile).current.map_or(usize::MAX, |limit| usize::try_from(limit).unwrap_or(usize::MAX))
}
