//! Delivers events: leases lanes, sends their heads over HTTP and commits the outcomes.
//!
//! ```text
//!   notifications, polls ─▶ scheduler ── claim ──▶ worker: send ─▶ evaluate ─▶ commit ─▶ next event of the lane
//!                            │    ▲                  │                             │
//!                            │    └── free permit ◀──┴── turn over, idle, waiting ◀┘
//!                            └ permits: healthy | suspect | slow
//! ```
//!
//! - One scheduler task decides which lanes get a permit. A router in the same process can reserve permits for an
//!   append. It then hands the lanes that the append leased to the scheduler.
//! - A worker task exists only while its lane is leased. There is no thread, task or timer per lane.
//! - Correctness depends only on the store's fencing tokens. Which deliverer polls a partition or is woken only affects
//!   efficiency.
//!
//! Invariants:
//!
//! - A lane is claimed only after a permit was acquired for it.
//! - An attempt starts only well within its lease.
//! - The rules are in `recadero_core::attempts`: what counts as delivered, and what follows a failure.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod announce;
mod batches;
mod claims;
mod cold_starts;
mod commits;
mod components;
pub mod egress;
mod known_configs;
mod large_events;
mod maintenance;
pub mod members;
mod memory;
mod moves;
mod options;
mod partition_reads;
mod per_pool;
mod permits;
mod predecessors;
mod ready;
pub mod replays;
mod scheduler;
mod stalls;
mod turns;
mod worker;

use std::sync::Arc;

use commits::CommitQueue;
pub use components::Components;
use members::Members;
use memory::{Histories, Memory};
pub use options::Options;
use recadero_core::webhook::PreparedEndpoints;
use scheduler::Scheduler;
pub use scheduler::Waker;
use tokio_util::sync::CancellationToken;

/// A deliverer that is ready to run.
pub struct Deliverer {
    options: Options,
    components: Components,
    members: Arc<Members>,
    scheduler: Scheduler,
    waker: Waker,
    histories: Arc<Histories>,
}

impl Deliverer {
    /// Creates a deliverer. It does nothing until [`Deliverer::run`].
    pub fn new(options: Options, components: Components, members: Arc<Members>) -> Self {
        let commits = CommitQueue::new(options.partitions, components.clone());
        let histories = commits.histories();
        let sender = components.egress.sender.clone();
        let endpoints = PreparedEndpoints::new(sender, options.policy.clone(), options.event_types.clone());
        let (scheduler, waker) = Scheduler::new(&options, components.clone(), commits, endpoints, members.clone());
        Self { options, components, members, scheduler, waker, histories }
    }

    /// A handle through which this process reports lanes that became ready.
    pub fn waker(&self) -> Waker {
        self.waker.clone()
    }

    /// Delivers until `stop`. Attempts in progress may then finish within the grace period.
    pub async fn run(self, stop: CancellationToken) {
        let ended = CancellationToken::new();
        let context = self.scheduler.context();
        let delays = context.delays.clone();
        let maintenance = tokio::spawn(maintenance::run(
            self.options.partitions,
            context.policy.clone(),
            self.components.clone(),
            self.members.clone(),
            self.waker.clone(),
            Memory::new(
                self.components.clone(),
                self.members.clone(),
                self.waker.clone(),
                self.histories,
                delays,
                self.options.policy.backlog_borrow,
            ),
            ended.clone(),
        ));
        let member = self.options.member.clone();
        let listener = tokio::spawn(self.waker.clone().listen(member, self.components.store.clone(), ended.clone()));
        let watch = tokio::spawn(egress::watch::run(context.clone(), ended.clone()));
        let postponed = tokio::spawn(egress::postponed::run(context, self.waker, ended.clone()));
        self.scheduler.run(stop).await;
        ended.cancel();
        // The tasks end at their next await. A panic in one of them was already printed, and the process is stopping.
        let _ = tokio::join!(maintenance, listener, watch, postponed);
    }
}
