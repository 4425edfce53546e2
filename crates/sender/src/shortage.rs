//! Recognises connection failures that are not the receiver's fault: this process has no file descriptor, local port or
//! socket memory left.
//!
//! An attempt and its timeout begin only once a file descriptor and a permit for a DNS lookup are free. After waiting 4
//! s for them, the attempt is postponed: the event stays first in its lane, and uses no attempt and no error quota.
//! Otherwise one tenant's dead names would disable the endpoints of others.

use std::io;

use recadero_core::attempts::attempt::Shortage;
use rustix::io::Errno;

/// The resource that was exhausted. `None` if the error has another cause.
pub fn of(error: &io::Error) -> Option<Shortage> {
    match Errno::from_io_error(error)? {
        Errno::MFILE | Errno::NFILE => Some(Shortage::Descriptors),
        Errno::ADDRNOTAVAIL => Some(Shortage::Ports),
        Errno::NOBUFS | Errno::NOMEM => Some(Shortage::Memory),
        _ => None,
    }
}
