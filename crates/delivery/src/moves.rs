//! Drives the [moves](recadero_core::store::moves) that maintenance has found.
//!
//! A move takes many steps, which the store paces by the workspace's budget. It therefore runs in a task, and not in a round of
//! maintenance. The task has no state that matters: if it fails or its process ends, the next pass finds the move again.

use std::collections::{BTreeMap, VecDeque};

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::lease::LEASE_POLL_INTERVAL;
use recadero_core::store::moves::{MOVE_STEP_EVENTS, MoveProgress};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::components::Components;
use crate::scheduler::Waker;

/// The maximum number of workspaces whose events a process moves at the same time.
const WORKSPACES_MAX: usize = 8;

/// The running moves. Each workspace has one task, because its endpoints share a budget.
pub struct Moves {
    components: Components,
    waker: Waker,
    stop: CancellationToken,
    running: BTreeMap<WorkspaceId, JoinHandle<()>>,
}

/// The move of one endpoint.
struct Move {
    endpoint: EndpointId,
    /// The number of events that this task has moved.
    events: u64,
}

impl Moves {
    pub fn new(components: Components, waker: Waker, stop: CancellationToken) -> Self {
        Self { components, waker, stop, running: BTreeMap::new() }
    }

    /// Starts the moves that maintenance has found since the last call. One that has to wait is found again.
    pub fn start_due(&mut self) {
        let mut due: BTreeMap<WorkspaceId, VecDeque<Move>> = BTreeMap::new();
        for (workspace, endpoint) in self.components.store.take_due_moves() {
            due.entry(workspace).or_default().push_back(Move { endpoint, events: 0 });
        }
        self.running.retain(|_, task| !task.is_finished());
        for (workspace, moves) in due {
            if self.running.len() >= WORKSPACES_MAX || self.running.contains_key(&workspace) {
                continue;
            }
            let work = run(self.components.clone(), self.waker.clone(), workspace.clone(), moves);
            let stop = self.stop.clone();
            let task = tokio::spawn(async move {
                stop.run_until_cancelled(work).await;
            });
            self.running.insert(workspace, task);
        }
    }
}

/// Makes steps for the endpoints in turn, until none can continue.
async fn run(components: Components, waker: Waker, workspace: WorkspaceId, mut moves: VecDeque<Move>) {
    let omissions = Omissions::new(&components.telemetry, "maintenance");
    while let Some(Move { endpoint, events }) = moves.pop_front() {
        let result = components.store.move_backlog(&workspace, &endpoint, MOVE_STEP_EVENTS).await;
        let step = match omissions.unless_damaged(result, || StorePart::Endpoint(workspace.clone(), endpoint.clone())) {
            Ok(Some(step)) => step,
            Ok(None) => continue,
            // The heartbeat reports a store that is unavailable.
            Err(_) => return,
        };
        let events = events + step.moved;
        if !step.ready.is_empty() {
            waker.notify_ready(step.ready);
        }
        if step.progress == MoveProgress::Done {
            if events > 0 {
                tracing::info!(%workspace, %endpoint, events, "waiting events moved to new lanes");
            }
            continue;
        }
        if step.progress == MoveProgress::Leased {
            tokio::time::sleep(LEASE_POLL_INTERVAL).await;
        }
        moves.push_back(Move { endpoint, events });
    }
}
