//! The part of the rig that starts a Redis. Other test binaries and benchmarks include this file as their module `rig`.

// These modules read the clock, and have items that only `tests/it` uses.
#![allow(dead_code, clippy::disallowed_methods)]

mod guard;
mod ports;
pub mod redis;
mod wait;
