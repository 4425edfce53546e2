//! Bounds the memory of attempts with large events. Permits alone would allow gigabytes.
//!
//! A lease shows the size of its event. If there is no room for it, the worker drops the body and ends, and the lane waits in
//! the store, where no poll finds it. That uses no permit, retry or quota. Workspaces take turns for memory that becomes free,
//! and so do the endpoints of each. A lane's bytes are reserved before it is claimed again. If the process dies, the waits run out.
//!
//! Small events never wait, and a workspace without a large event in flight may always begin one.
//!
//! Rejected: the budget of batches, which four workspaces can exhaust; and reserving the largest size for every claim, which
//! would make small events wait.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, LaneId, WorkspaceId};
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
const FEW_BYTES: usize = 2 << 20;

/// Half of what is kept also serves endpoints with less than this in flight, so that they do not wait behind the slow ones of
/// their workspace.
const ENDPOINT_FEW_BYTES: usize = 256 << 10;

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
    lane: LaneId,
    bytes: usize,
}

#[derive(Default)]
struct State {
    in_flight: InFlight,
    /// The lanes that wait for each endpoint, and their bytes. An endpoint stays until a turn finds it empty.
    waiting: BTreeMap<EndpointId, VecDeque<(LaneId, Token, usize)>>,
    waiting_lanes: usize,
    /// The endpoints in `waiting`.
    turns: Turns<EndpointId>,
    /// The bytes of lanes that resume, and until when they count as in flight.
    reserved: BTreeMap<LaneId, (usize, Instant)>,
    /// Those of them that still wait in the store.
    resuming: Vec<(LaneId, Token)>,
}

#[derive(Default)]
struct InFlight {
    total: usize,
    by_workspace: BTreeMap<WorkspaceId, usize>,
    by_endpoint: BTreeMap<EndpointId, usize>,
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
        let mut state = self.state.lock();
        if !state.end_reservation(lane) && !state.in_flight.has_room_for_lane(lane) {
            return None;
        }
        state.in_flight.add(lane, bytes);
        Some(AttemptBytes { events: self, lane: lane.clone(), bytes })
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
    context.large_events.state.lock().add_waiting(&lane, token, bytes);
    context.large_events.has_changed.notify_one();
    // At shutdown, `run` may have given back the waiting lanes before this one was among them.
    if context.draining.load(Ordering::SeqCst) {
        let _ = context.components.store.give_back(&[(lane.clone(), token)]).await;
    }
}

/// Resumes lanes and extends the waits of the others, until `stop`. Then it leaves them all to other processes.
pub async fn run(context: Arc<WorkerContext>, on_ready: impl Fn(Vec<LaneId>), stop: impl Future<Output = ()>) {
    let events = &context.large_events;
    let mut stop = std::pin::pin!(stop);
    let mut extended_at = Instant::now();
    loop {
        let is_idle = events.state.lock().is_idle();
        tokio::select! {
            biased;
            () = &mut stop => break,
            () = events.has_changed.notified() => {}
            () = tokio::time::sleep(RESERVED_FOR), if !is_idle => {}
        }
        let resuming = events.state.lock().take_resuming(Instant::now());
        if !resuming.is_empty() {
            claims::give_back(context.clone(), resuming.clone()).await;
            on_ready(resuming.into_iter().map(|(lane, _)| lane).collect());
        }
        if extended_at.elapsed() >= WAIT.wait / 2 {
            extended_at = Instant::now();
            let mut leases = events.state.lock().leases();
            if !leases.is_empty() {
                tracing::warn!(lanes = leases.len(), "large events wait for memory");
            }
            for leases in claims::call_groups(&context, &mut leases) {
                // If this fails, the lanes are claimed when their waits end, and wait again.
                let _ = context.components.store.postpone(leases, WAIT).await;
            }
        }
    }
    let leases = events.state.lock().leases();
    claims::give_back(context.clone(), leases).await;
}

impl Drop for AttemptBytes<'_> {
    fn drop(&mut self) {
        let mut state = self.events.state.lock();
        state.in_flight.remove(&self.lane, self.bytes);
        // This comes first, or a busy lane would take the memory again for its next event.
        state.reserve_for_waiting(Instant::now());
        state.reserve_out_of_turn(&self.lane);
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
        let waiting = self.waiting.values().flatten().map(|(lane, token, _)| (lane.clone(), *token));
        waiting.chain(self.resuming.iter().cloned()).collect()
    }

    fn take_resuming(&mut self, now: Instant) -> Vec<(LaneId, Token)> {
        self.reserved.retain(|lane, (bytes, until)| {
            if *until <= now {
                self.in_flight.remove(lane, *bytes);
            }
            *until > now
        });
        self.reserve_for_waiting(now);
        std::mem::take(&mut self.resuming)
    }

    fn add_waiting(&mut self, lane: &LaneId, token: Token, bytes: usize) {
        if self.waiting_lanes >= WAITING_MAX {
            return;
        }
        if !self.waiting.contains_key(&lane.endpoint) {
            self.turns.push(lane.workspace.clone(), lane.endpoint.clone());
        }
        self.waiting.entry(lane.endpoint.clone()).or_default().push_back((lane.clone(), token, bytes));
        self.waiting_lanes += 1;
        // The other attempts of its endpoint may have ended while the lane was postponed.
        self.reserve_out_of_turn(lane);
    }

    fn reserve_for_waiting(&mut self, now: Instant) {
        while let Some(endpoint) = self.turns.pop(|workspace| self.in_flight.has_room_for(workspace)) {
            if let Some(workspace) = self.reserve_next(&endpoint, now) {
                self.turns.push(workspace, endpoint);
            } else {
                self.waiting.remove(&endpoint);
            }
        }
    }

    /// Resumes a lane of this one's endpoint if a new attempt could begin there. Its turn may depend on slow endpoints.
    fn reserve_out_of_turn(&mut self, lane: &LaneId) {
        if self.in_flight.has_room_for_lane(lane) {
            self.reserve_next(&lane.endpoint, Instant::now());
        }
    }

    /// Resumes the lane of an endpoint that has waited longest, and returns its workspace.
    fn reserve_next(&mut self, endpoint: &EndpointId, now: Instant) -> Option<WorkspaceId> {
        let (lane, token, bytes) = self.waiting.get_mut(endpoint)?.pop_front()?;
        self.waiting_lanes -= 1;
        self.end_reservation(&lane);
        self.in_flight.add(&lane, bytes);
        self.reserved.insert(lane.clone(), (bytes, now + RESERVED_FOR));
        self.resuming.push((lane.clone(), token));
        Some(lane.workspace)
    }

    /// Returns whether the lane had one.
    fn end_reservation(&mut self, lane: &LaneId) -> bool {
        let Some((bytes, _)) = self.reserved.remove(lane) else { return false };
        self.in_flight.remove(lane, bytes);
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

    fn has_room_for_lane(&self, lane: &LaneId) -> bool {
        let has_few = self.by_endpoint.get(&lane.endpoint).is_none_or(|bytes| *bytes < ENDPOINT_FEW_BYTES);
        self.has_room_for(&lane.workspace) || has_few && self.total < PROCESS_BYTES_MAX - KEPT_BYTES / 2
    }

    fn add(&mut self, lane: &LaneId, bytes: usize) {
        self.total += bytes;
        *self.by_workspace.entry(lane.workspace.clone()).or_default() += bytes;
        *self.by_endpoint.entry(lane.endpoint.clone()).or_default() += bytes;
    }

    fn remove(&mut self, lane: &LaneId, bytes: usize) {
        self.total -= bytes;
        subtract(&mut self.by_workspace, &lane.workspace, bytes);
        subtract(&mut self.by_endpoint, &lane.endpoint, bytes);
    }
}

fn subtract<K: Ord>(by_holder: &mut BTreeMap<K, usize>, holder: &K, bytes: usize) {
    if let Some(held) = by_holder.get_mut(holder) {
        *held -= bytes;
        if *held == 0 {
            by_holder.remove(holder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lane(workspace: &str, endpoint: &str) -> LaneId {
        LaneId {
            workspace: WorkspaceId::trusted(workspace),
            endpoint: EndpointId::trusted(endpoint),
            generation: 0,
            index: 0,
        }
    }

    #[test]
    fn slow_endpoints_leave_room_for_the_others_of_their_workspace_and_for_neighbours() {
        let events = LargeEvents::default();
        let slow =
            (0..30 * 64).filter_map(|number| events.try_begin(&lane("a", &format!("ep_{}", number / 64)), 250_000));
        let mut attempts = Vec::from_iter(slow);
        assert!(attempts.len() < 1_000);
        for other in [lane("a", "ep_fast"), lane("b", "ep_neighbour")] {
            attempts.extend((0..8).map(|_| events.try_begin(&other, 20_000).unwrap()));
        }
    }

    #[test]
    fn a_waiting_lane_resumes_when_an_attempt_of_its_endpoint_ends_or_at_the_endpoints_turn() {
        let events = LargeEvents::default();
        let begin = |endpoint, lanes| {
            let mut attempts = Vec::new();
            for index in 0..lanes {
                let lane = LaneId { index, ..lane("a", endpoint) };
                match events.try_begin(&lane, 1 << 20) {
                    Some(attempt) => attempts.push(attempt),
                    None => events.state.lock().add_waiting(&lane, Token(1), 1 << 20),
                }
            }
            attempts
        };
        let resuming = || {
            let lanes = events.state.lock().take_resuming(Instant::now());
            Vec::from_iter(lanes.iter().map(|(lane, _)| lane.endpoint.to_string()))
        };
        let mut slow = begin("ep_slow", 300);
        drop(begin("ep_fast", 3));
        assert_eq!(resuming(), ["ep_fast"]);
        slow.truncate(slow.len() - 4);
        assert_eq!(resuming(), ["ep_slow", "ep_fast", "ep_slow"]);
    }
}
