//! Fault injection: crashes, restarts and outages of real processes and servers.
//!
//! While a fault lasts, [`upstream::Traffic`] publishes events with publisher confirms. A [`ledger::Ledger`] records
//! the confirmed events. At the end, it is compared with the requests of the receiver: no event may be lost, the order
//! must be kept, and events may be repeated only as the contract allows. The ledger depends on the contract, not on the
//! code.
//!
//! Each test prints figures for `tests/tools/reliability`. By default the tests run in a short form.
//! `RECADERO_FAULTS=full` makes them longer.
//!
//! Among the figures, *repeats* are attempts that were sent more than once. The *longest pause* is the longest time in
//! which an endpoint received nothing, including the fault itself. A new test ends with `report`, which prints them.
//!
//! ```sh
//! cargo test --features testing --test it faults:: -- --list   # each name states what the test checks
//! tests/run faults::                                           # runs them
//! tests/tools/reliability                                      # one at a time on an optimised build, with figures
//! ```

mod cluster;
mod disk;
mod durability;
mod enabling;
mod failover;
pub mod figures;
mod idle;
pub mod installation;
mod isolation;
mod ledger;
mod life;
mod lost_data;
mod memory;
mod planned_failovers;
mod processes;
pub mod proxy;
mod quota;
mod rabbit;
mod redis;
mod replicas;
mod script;
mod upstream;
mod versions;

use std::time::Duration;

use crate::rig::TIMEOUT;

/// Returns `full` if `RECADERO_FAULTS=full` is set, otherwise `short`.
pub fn sized<T>(short: T, full: T) -> T {
    if std::env::var("RECADERO_FAULTS").is_ok_and(|size| size == "full") { full } else { short }
}

fn ms(number: u64) -> Duration {
    Duration::from_millis(number)
}
