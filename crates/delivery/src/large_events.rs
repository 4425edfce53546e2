//! Bounds the memory of attempts with large events. Permits alone would allow gigabytes.
//!
//! A lease shows the size of its event. If there is no room for it, the worker drops the body and ends, and the lane waits in
//! the store, where no poll finds it. That uses no permit, retry or quota. Workspaces take turns for memory that becomes free,
//! and a lane's bytes are reserved before it is claimed again. If the process dies, the waits run out.
//!
//! Small events never wait, and a workspace without a large event in flight may always begin one.
//!
//! Rejected: the budget of batches, which four workspaces can exhaust; and reserving the largest size for every claim, which
//! would make small events wait.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::lease::{Lease, Postponement, Token};
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::claims;
use crate::turns::Turns;
use crate::worker::WorkerContext;

/// Smaller events are bounded by the permits.
const LARGE_BYTES: usize = 16 << 10;

/// No further attempt begins while a process has this much in flight.
const PROCESS_BYTES_MAX: usize = 256 << 20;

/// This much of it is kept for workspaces that have less than [`FEW_BYTES`] in flight.
const KEPT_BYTES: usize = PROCESS_BYTES_MAX / 4;
const FEW_BYTES: usize = KEPT_BYTES / 8;

/// How a lane waits in the store. The wait is extended when half of it is over.
const WAIT: Postponement = Postponement { wait: Duration::from_secs(30), may_lose_events: false };

/// How long bytes stay reserved for a lane that has resumed. It may be disabled by then, or another process may claim it.
const RESERVED_FOR: Duration = Duration::from_secs(2);

/// Further lanes are claimed whenever their wait has run out.
const WAITING_MAX: usize = 262_144;

/// The large events that a process has in flight, and the lanes that wait for memory.
#[derive(Default)]
pub struct LargeEvents {
    state: Mutex<State>,
    has_changed: Notify,
}

/// The memory of one attempt. Dropping it lets waiting lanes resume.
pub struct AttemptBytes<'a> {
    events: &'a LargeEvents,
    workspace: WorkspaceId,
    bytes: usize,
}

#[derive(Default)]
struct State {
    in_flight: InFlight,
    waiting: Turns<(LaneId, Token, usize)>,
    /// The bytes of lanes that resume, and until when they count as in flight.
    reserved: BTreeMap<LaneId, (usize, Instant)>,
    /// Those of them that still wait in the store.
    resuming: Vec<(LaneId, Token)>,
}

#[derive(Default)]
struct InFlight {
    total: usize,
    by_workspace: BTreeMap<WorkspaceId, usize>,
}

/// The memory that the attempt of a lease needs, or `None` if its event is small.
pub fn bytes_of(lease: &Lease) -> Option<usize> {
    let bytes = lease.event.body.len();
    // The body of a batch has a copy of its head.
    let copies = if lease.config.batch.is_some() { 2 } else { 1 };
    (bytes >= LARGE_BYTES).then_some(copies * bytes)
}

impl LargeEvents {
    /// Returns `None` if the lane has to [`wait`].
    pub fn try_begin(&self, lane: &LaneId, bytes: usize) -> Option<AttemptBytes<'_>> {
        let mut state = self.state();
        if !state.end_reservation(lane) && !state.in_flight.has_room_for(&lane.workspace) {
            return None;
        }
        state.in_flight.add(&lane.workspace, bytes);
        Some(AttemptBytes { events: self, workspace: lane.workspace.clone(), bytes })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Lets a leased lane wait for this much memory.
pub async fn wait(context: &WorkerContext, lease: Box<Lease>, bytes: usize) {
    let lane = lease.lane.clone();
    let token = lease.token;
    drop(lease);
    tracing::debug!(%lane, bytes, "attempt waits for memory");
    // After an error, the lane may still be leased. It resumes all the same, or its lease ends.
    let _ = context.components.store.postpone(&[(lane.clone(), token)], WAIT).await;
    let mut state = context.large_events.state();
    if state.waiting.len() < WAITING_MAX {
        state.waiting.push(lane.workspace.clone(), (lane, token, bytes));
    }
    context.large_events.has_changed.notify_one();
}

/// Resumes lanes and extends the waits of the others, until `stop`. Then it leaves them all to other processes.
pub async fn run(context: Arc<WorkerContext>, on_ready: impl Fn(Vec<LaneId>), stop: impl Future<Output = ()>) {
    let events = &context.large_events;
    let mut stop = std::pin::pin!(stop);
    let mut extended_at = Instant::now();
    loop {
        let is_idle = events.state().is_idle();
        tokio::select! {
                    biased;
                    () = &mut stop => break,
                    () = events.has_changed.notified() => {}
                    () = tokio::time::sleep(RESERVED_FOR), if !is_idle => {}
        }
        let resuming = events.state().take_resuming(Instant::now());
        if !resuming.is_empty() {
            claims::give_back(context.clone(), resuming.clone()).await;
            on_ready(resuming.into_iter().map(|(lane, _)| lane).collect());
        }
        if extended_at.elapsed() >= WAIT.wait / 2 {
            extended_at = Instant::now();
            let mut leases = events.state().leases();
            for leases in claims::call_groups(&context, &mut leases) {
                // If this fails, the lanes are claimed when their waits end, and wait again.
                let _ = context.components.store.postpone(leases, WAIT).await;
            }
        }
    }
    let leases = events.state().leases();
    claims::give_back(context.clone(), leases).await;
}

impl Drop for AttemptBytes<'_> {
    fn drop(&mut self) {
        let mut state = self.events.state();
        state.in_flight.remove(&self.workspace, self.bytes);
        // This comes first, or a busy lane would take the memory again for its next event.
        state.reserve_for_waiting(Instant::now());
        if !state.resuming.is_empty() {
            self.events.has_changed.notify_one();
        }
    }
}

impl State {
    fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.reserved.is_empty()
    }

    /// The lanes that wait in the store.
    fn leases(&self) -> Vec<(LaneId, Token)> {
        let waiting = self.waiting.iter().map(|(lane, token, _)| (lane.clone(), *token));
        waiting.chain(self.resuming.iter().cloned()).collect()
    }

    fn take_resuming(&mut self, now: Instant) -> Vec<(LaneId, Token)> {
        self.reserved.retain(|lane, (bytes, until)| {
            if *until <= now {
                self.in_flight.remove(&lane.workspace, *bytes);
            }
            *until > now
        });
        self.reserve_for_waiting(now);
        std::mem::take(&mut self.resuming)
    }

    fn reserve_for_waiting(&mut self, now: Instant) {
        while let Some((lane, token, bytes)) = self.waiting.pop(|workspace| self.in_flight.has_room_for(workspace)) {
            self.end_reservation(&lane);
            self.in_flight.add(&lane.workspace, bytes);
            self.reserved.insert(lane.clone(), (bytes, now + RESERVED_FOR));
            self.resuming.push((lane, token));
        }
    }

    /// Returns whether the lane had one.
    fn end_reservation(&mut self, lane: &LaneId) -> bool {
        let Some((bytes, _)) = self.reserved.remove(lane) else { return false };
        self.in_flight.remove(&lane.workspace, bytes);
        true
    }
}

impl InFlight {
    fn has_room_for(&self, workspace: &WorkspaceId) -> bool {
        match self.by_workspace.get(workspace) {
            None => true,
            Some(bytes) if *bytes < FEW_BYTES => self.total < PROCESS_BYTES_MAX,
            Some(_) => self.total < PROCESS_BYTES_MAX - KEPT_BYTES,
        }
    }

    fn add(&mut self, workspace: &WorkspaceId, bytes: usize) {
        self.total += bytes;
        *self.by_workspace.entry(workspace.clone()).or_default() += bytes;
    }

    fn remove(&mut self, workspace: &WorkspaceId, bytes: usize) {
        self.total -= bytes;
        if let Some(held) = self.by_workspace.get_mut(workspace) {
            *held -= bytes;
            if *held == 0 {
                self.by_workspace.remove(workspace);
            }
        }
    }
}
