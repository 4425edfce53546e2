//! Integration tests: the promises of the contract, checked with real servers, real HTTP and the real binary.
//!
//! - `rig` starts servers and processes, `service` a complete service.
//! - `in_process_service` runs the service inside the test process, on virtual time.
//! - `store` tests both stores through their traits, and `faults` crashes processes and servers.
//! - The other folders follow the subjects of the manual.

// Tests may read the clock and may panic. The rig also has helpers that no test uses at the moment.
#![allow(clippy::disallowed_methods, clippy::unwrap_used, dead_code)]

mod api;
mod command_line;
mod configuration;
mod deliverer_fixture;
mod endpoint_settings;
mod failures;
mod faults;
mod fixtures;
mod history;
mod in_process_service;
mod incidents;
mod moving;
mod operations;
mod publishing;
mod receiving;
mod rig;
mod security;
mod service;
mod store;
