//! The store in the memory of one process, for `recadero dev`, the simulation and tests.
//!
//! It is also the reference implementation: tests compare the Redis store with it, operation by operation. It is therefore
//! written to be read next to the documentation of [`store`](super). Each trait is implemented in the file with its name,
//! and `state` has the data that the operations share.
//!
//! - One lock protects all data, so each operation is atomic. The lock is never held across an `await`.
//! - All collections are ordered, so the same operations at the same times have the same results. The simulation needs
//!   this.
//! - Most values are calculated when they are needed, such as the lanes that are due. This is slow with many lanes, but
//!   nothing can get out of step.
//! - The data ends with the process, so there is nothing to wait for after an append.
//!
//! Rejected: a task for each workspace. It would be faster, but an operation could no longer be read from top to bottom.

mod admin;
mod append;
mod audit;
mod ephemeral;
mod erasure;
mod interventions;
mod journal;
mod lease;
mod maintenance;
mod membership;
mod outbox;
mod queries;
mod replays;
mod spill;
mod state;

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use recadero_core::memory_pressure::report::Footprint;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;

use self::state::State;

/// A store in memory. Clones share their data.
#[derive(Clone)]
pub struct MemoryStore {
    state: Arc<Mutex<State>>,
    clock: Clock,
    created_ms: u64,
    archives: bool,
}

impl MemoryStore {
    /// Creates an empty store. Its time is the Unix time of `clock`.
    pub fn new(policy: Policy, partitions: u16, clock: Clock) -> Self {
        let archives = policy.archive.is_some();
        Self {
            state: Arc::new(Mutex::new(State::new(policy, partitions))),
            created_ms: clock.unix_ms(),
            clock,
            archives,
        }
    }

    /// What the memory of all endpoints is used for. Unlike maintenance, this changes nothing.
    pub fn footprint(&self) -> Footprint {
        let state = self.lock();
        let endpoints = state.workspaces.values().flat_map(|it| it.endpoints.values());
        endpoints.map(|endpoint| endpoint.footprint(&state.policy, state.now_ms)).sum()
    }

    /// Starts an operation. It has the store to itself until the guard is dropped.
    fn lock(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock();
        state.now_ms = self.clock.unix_ms();
        state
    }
}
