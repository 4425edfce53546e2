//! The lanes whose attempts an egress outage has postponed, and when they are attempted again.
//!
//! They wait in the store, where no poll finds them, and this process extends their waits in shared calls. A few are attempted
//! each second, however many there are. Each that gets an answer brings more, and all resume when the outage ends. If the
//! process dies, their waits run out.
//!
//! Rejected: a longer and longer pause for each lane. The cost would grow with the lanes, and they would resume late.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::lease::{Lease, POSTPONEMENT_MAX, Postponement, Token};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::claims;
use crate::scheduler::Waker;
use crate::worker::WorkerContext;

/// How long a lane waits at least.
const PAUSE_MIN: Duration = Duration::from_secs(2);

/// How often the lanes are looked at, and how many all deliverers together resume each time.
const TICK: Duration = Duration::from_millis(500);
const LANES_PER_TICK: f64 = 2.0;

/// How many further lanes resume for each one that has got an answer.
const LANES_PER_ANSWER: f64 = 4.0;

/// How much of that allowance can be saved up while no lane may resume.
const SAVED_LANES_MAX: f64 = 8.0;

/// The wait in the store. It grows with the number of lanes, so that extending all waits does not cost more.
const WAIT_MIN: Duration = Duration::from_secs(15);
const WAIT_PER_LANE: Duration = Duration::from_millis(10);

/// A lane that has resumed counts as postponed for the timeout of its attempt and this long, unless it gets an answer.
const VERDICT_MARGIN: Duration = Duration::from_secs(5);

/// Further lanes are attempted whenever their wait has run out.
const LANES_MAX: usize = 262_144;

#[derive(Default)]
pub struct PostponedLanes {
    state: Mutex<State>,
    has_new_lane: Notify,
}

/// Times are monotonic.
#[derive(Default)]
struct State {
    /// The lanes of each workspace, the longest waiting first.
    waiting: BTreeMap<WorkspaceId, VecDeque<WaitingLane>>,
    waiting_count: usize,
    /// Workspaces take turns. A lane of this one resumed last.
    last_workspace: Option<WorkspaceId>,
    resumed_until: BTreeMap<LaneId, Duration>,
    /// The lanes that have got an answer while others waited. Their next failure removes them.
    served: BTreeSet<LaneId>,
    /// How many lanes may resume.
    allowance: f64,
    /// When the first wait is half over.
    extend_at: Option<Duration>,
    may_lose_events: bool,
}

struct WaitingLane {
    lane: LaneId,
    token: Token,
    since: Duration,
    timeout: Duration,
}

impl PostponedLanes {
    /// How the store should let a lane wait.
    fn postponement(&self) -> Postponement {
        let state = self.state.lock();
        let wait = (WAIT_PER_LANE * state.waiting_count as u32).clamp(WAIT_MIN, POSTPONEMENT_MAX);
        Postponement { wait, may_lose_events: state.may_lose_events }
    }

    /// Sets whether the endpoints may lose events to a full store. The store learns of a change with the next tick.
    pub fn set_may_lose_events(&self, may_lose_events: bool) {
        let mut state = self.state.lock();
        if state.may_lose_events != may_lose_events {
            state.may_lose_events = may_lose_events;
            state.extend_at = Some(Duration::ZERO);
        }
    }

    /// Lets a leased lane wait. If the outage seems to spare its receiver, it does not queue behind the others.
    pub async fn add(&self, context: &WorkerContext, lease: &Lease) {
        let components = &context.components;
        let lane = lease.lane.clone();
        let token = lease.token;
        let timeout = lease.config.timeout_under(&context.policy);
        let was_served = self.state.lock().served.remove(&lane);
        let is_spared = was_served || context.judge.as_ref().is_some_and(|judge| judge.is_spared(lease));
        let how = if is_spared { Postponement { wait: PAUSE_MIN, ..self.postponement() } } else { self.postponement() };
        // After an error, the lane may still be leased. It resumes all the same, or its lease ends.
        let _ = components.store.postpone(&[(lane.clone(), token)], how).await;
        let now = components.clock.monotonic();
        let mut state = self.state.lock();
        if is_spared {
            state.resumed_until.insert(lane, now + how.wait + timeout + VERDICT_MARGIN);
        } else if state.waiting_count < LANES_MAX {
            state.resumed_until.remove(&lane);
            let lanes = state.waiting.entry(lane.workspace.clone()).or_default();
            lanes.push_back(WaitingLane { lane, token, since: now, timeout });
            state.waiting_count += 1;
            state.extend_at = Some(state.extend_at.unwrap_or(Duration::MAX).min(now + how.wait / 2));
        }
        self.has_new_lane.notify_waiters();
    }

    /// Records that the receiver of a lane has answered.
    pub fn record_answer(&self, lane: &LaneId) {
        let mut state = self.state.lock();
        if state.resumed_until.remove(lane).is_some() {
            state.allowance += LANES_PER_ANSWER;
        }
        if state.waiting.is_empty() {
            state.served.clear();
        } else if state.served.len() < LANES_MAX {
            state.served.insert(lane.clone());
        }
    }

    pub fn is_empty(&self) -> bool {
        let state = self.state.lock();
        state.waiting.is_empty() && state.resumed_until.is_empty()
    }

    /// Whether a lane waits that has not been resumed for an attempt.
    pub fn has_waiting(&self) -> bool {
        !self.state.lock().waiting.is_empty()
    }

    /// The workspaces whose lanes wait.
    pub fn workspaces(&self) -> Vec<WorkspaceId> {
        self.state.lock().waiting.keys().cloned().collect()
    }

    /// Waits until the next lane is postponed.
    pub async fn until_next(&self) {
        self.has_new_lane.notified().await;
    }

    async fn until_any(&self) {
        let has_new_lane = self.has_new_lane.notified();
        if self.is_empty() {
            has_new_lane.await;
        }
    }
}

impl State {
    /// Raises the allowance, and removes the lanes that resume.
    fn resume(&mut self, allowance: f64, now: Duration) -> Vec<(LaneId, Token)> {
        self.resumed_until.retain(|_, until| now < *until);
        self.allowance += allowance;
        let mut leases = Vec::new();
        while self.allowance >= 1.0
            && let Some(WaitingLane { lane, token, timeout, .. }) = self.pop(now)
        {
            self.allowance -= 1.0;
            self.resumed_until.insert(lane.clone(), now + timeout + VERDICT_MARGIN);
            leases.push((lane, token));
        }
        self.allowance = self.allowance.min(SAVED_LANES_MAX);
        leases
    }

    /// Removes a lane that has had its pause, from the next workspace that has one.
    fn pop(&mut self, now: Duration) -> Option<WaitingLane> {
        let after = self.last_workspace.clone().map_or(Bound::Unbounded, Bound::Excluded);
        let mut in_turn = self.waiting.range((after, Bound::Unbounded)).chain(&self.waiting);
        let workspace = in_turn.find(|(_, lanes)| now >= lanes[0].since + PAUSE_MIN)?.0.clone();
        let lanes = self.waiting.get_mut(&workspace)?;
        let lane = lanes.pop_front();
        if lanes.is_empty() {
            self.waiting.remove(&workspace);
        }
        self.waiting_count -= 1;
        self.last_workspace = Some(workspace);
        lane
    }

    fn leases(&self) -> Vec<(LaneId, Token)> {
        self.waiting.values().flatten().map(|waiting| (waiting.lane.clone(), waiting.token)).collect()
    }

    /// Forgets the lanes that wait under these tokens.
    fn forget(&mut self, tokens: &BTreeSet<(LaneId, u64)>) {
        for lanes in self.waiting.values_mut() {
            lanes.retain(|waiting| !tokens.contains(&(waiting.lane.clone(), waiting.token.0)));
        }
        self.waiting.retain(|_, lanes| !lanes.is_empty());
        self.waiting_count = self.waiting.values().map(VecDeque::len).sum();
    }
}

/// Resumes lanes and extends the waits of the others until `stop`. Then it gives all of them back.
pub async fn run(context: Arc<WorkerContext>, waker: Waker, stop: CancellationToken) {
    let ticking = async {
        loop {
            context.postponed.until_any().await;
            tokio::time::sleep(TICK).await;
            resume(&context, &waker).await;
            extend_waits(&context).await;
        }
    };
    stop.run_until_cancelled(ticking).await;
    let leases = context.postponed.state.lock().leases();
    claims::give_back(context, leases).await;
}

async fn resume(context: &Arc<WorkerContext>, waker: &Waker) {
    let is_over = context.judge.as_ref().is_some_and(|judge| judge.outages().is_empty());
    let allowance = if is_over || context.members.is_aside() {
        f64::INFINITY
    } else {
        LANES_PER_TICK / (context.members.others().len() + 1) as f64
    };
    let leases = context.postponed.state.lock().resume(allowance, context.components.clock.monotonic());
    if !leases.is_empty() {
        let lanes = leases.iter().map(|(lane, _)| lane.clone()).collect();
        claims::give_back(context.clone(), leases).await;
        waker.notify_ready(lanes);
    }
}

async fn extend_waits(context: &WorkerContext) {
    let now = context.components.clock.monotonic();
    let how = context.postponed.postponement();
    if context.postponed.state.lock().extend_at.is_none_or(|at| now < at) {
        return;
    }
    context.postponed.state.lock().extend_at = Some(now + how.wait / 2);
    let mut leases = context.postponed.state.lock().leases();
    let mut lost = BTreeSet::new();
    for leases in claims::call_groups(context, &mut leases) {
        // After an error, the waits may run out. The lanes are then attempted, and postponed with new tokens.
        let Ok(still_wait) = context.components.store.postpone(leases, how).await else { continue };
        let others = leases.iter().zip(still_wait).filter(|(_, still_waits)| !still_waits);
        lost.extend(others.map(|((lane, token), _)| (lane.clone(), token.0)));
    }
    context.postponed.state.lock().forget(&lost);
}
