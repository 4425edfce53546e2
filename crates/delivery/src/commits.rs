//! Commits the outcomes of attempts, in groups.
//!
//! Redis needs several times as long for a call with one commit as for each further commit in it. So:
//!
//! - Outcomes that arrive while a call is in flight share the next one.
//! - If the store is far away, a call spends most of its time on the network. An urgent outcome then starts another call as
//!   soon as the store has probably executed the previous one ([`round_trips`]).
//! - An outcome is *urgent* if events wait behind it in its lane, or if the attempt failed. Others wait for up to
//!   [`SHARE_WITHIN`] for company. They also leave with the next append of this process, which wakes Redis anyway.
//! - The outcome of a lane that is [*quiet*](quiet_lanes) waits for up to [`QUIET_SHARE_WITHIN`]. Its worker keeps a permit
//!   meanwhile, so that wait ends when other lanes need the permit, and at shutdown.
//!
//! If a call fails, the same group is sent again until the store answers. That is safe because commits are idempotent.
//! A lease that has expired can still commit, unless another process has claimed the lane.
//!
//! When more outcomes wait than one call takes, workspaces take turns. Otherwise a workspace whose thousand endpoints
//! fail at once would delay the next events of everyone else.
//!
//! Rejected: a connection per worker, which costs a round trip for each attempt
//! (`docs/design.md#shared-calls`).

mod quiet_lanes;
mod round_trips;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::flow::backoff::Backoff;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::store::lease::{Commit, CommitResult, NextStep};
use recadero_core::store::{Result, StoreError};
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

use self::quiet_lanes::QuietLanes;
use self::round_trips::RoundTrips;
use crate::components::Components;
use crate::memory::Histories;
use crate::turns::Turns;

/// The maximum number of commits in one call. It bounds the time for which one script blocks the store.
pub const COMMITS_PER_CALL_MAX: usize = 32;

/// A call takes no further commit once its batches have this many followers, for the same reason.
const FOLLOWERS_PER_CALL: usize = 512;

/// The maximum number of calls in flight for each call group. A second one starts only when the next is full.
const CALLS_IN_FLIGHT_MAX: usize = 4;

/// The same for urgent outcomes if the store is far away.
const DISTANT_CALLS_IN_FLIGHT_MAX: usize = 32;

/// How long an outcome that is not urgent waits for others.
const SHARE_WITHIN: Duration = Duration::from_millis(1);

/// The same for a quiet lane.
const QUIET_SHARE_WITHIN: Duration = Duration::from_millis(25);

/// The pause after the first failed call. It doubles with each further failure, up to the maximum.
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(20);
const RETRY_PAUSE_MAX: Duration = Duration::from_millis(500);

/// How often the store may refuse a single commit before it is abandoned. The lane is due again when its lease expires.
const REFUSALS_MAX: u32 = 3;

/// Takes the outcomes of attempts from workers and commits them. Cheap to clone.
#[derive(Clone)]
pub struct CommitQueue {
    /// One queue for each call group of the store.
    groups: Arc<[GroupQueue]>,
    components: Components,
    histories: Arc<Histories>,
    is_hurried: Arc<AtomicBool>,
}

#[derive(Default)]
struct GroupQueue {
    state: Mutex<QueueState>,
    /// The number of calls that are being repeated.
    retrying: AtomicUsize,
    /// Wakes a call that waits for more commits, after `send_at` has changed.
    flush: Notify,
}

#[derive(Default)]
struct QueueState {
    waiting: Turns<PendingCommit>,
    /// When they have to be sent. `None` if there are none.
    send_at: Option<Instant>,
    /// Whether any of them belongs to a lane that is not quiet.
    leaves_with_append: bool,
    quiet_lanes: QuietLanes,
    /// The number of tasks that send calls, and how many of them have none in flight.
    senders: usize,
    idle_senders: usize,
    round_trips: RoundTrips,
}

struct PendingCommit {
    commit: Commit,
    /// When the attempt ended, in monotonic time.
    ended_at: Duration,
    reply: oneshot::Sender<CommitResult>,
}

impl CommitQueue {
    /// Creates the queues for a store with this number of partitions.
    pub fn new(partitions: u16, components: Components) -> Self {
        let groups = (0..partitions.max(1)).map(|_| GroupQueue::default()).collect();
        Self { groups, components, histories: Arc::default(), is_hurried: Arc::default() }
    }

    /// The histories that the commits add to.
    pub fn histories(&self) -> Arc<Histories> {
        self.histories.clone()
    }

    /// Commits an outcome and returns what follows. Waits for as long as the store is unavailable. `ended_at` is when
    /// the attempt ended, in monotonic time.
    pub async fn commit(&self, partition: Partition, commit: Commit, ended_at: Duration) -> CommitResult {
        self.histories.add_commit(partition, &commit);
        let (reply, result) = oneshot::channel();
        let is_urgent = commit.has_more || !matches!(commit.outcome, Outcome::Delivered);
        let group = self.group(partition);
        let starts_call = {
            let mut queue = group.state.lock();
            let is_quiet = queue.quiet_lanes.contains(&commit.lane) && !self.is_hurried.load(Ordering::Relaxed);
            queue.leaves_with_append |= !is_quiet;
            queue.waiting.push(commit.lane.workspace.clone(), PendingCommit { commit, ended_at, reply });
            let is_full = queue.waiting.len() >= COMMITS_PER_CALL_MAX;
            let share_within = if is_quiet { QUIET_SHARE_WITHIN } else { SHARE_WITHIN };
            group.send_within(&mut queue, if is_urgent || is_full { Duration::ZERO } else { share_within });
            let is_distant = queue.round_trips.is_distant();
            let overlaps = is_distant && is_urgent && queue.idle_senders == 0;
            let starts_call = queue.senders == 0
                || is_full && queue.senders < CALLS_IN_FLIGHT_MAX
                || overlaps && queue.senders < DISTANT_CALLS_IN_FLIGHT_MAX;
            queue.senders += usize::from(starts_call);
            queue.idle_senders += usize::from(starts_call);
            // A timer cannot wait for less than a millisecond.
            if is_distant && queue.leaves_at().is_some_and(|at| at <= Instant::now()) {
                group.flush.notify_one();
            }
            starts_call
        };
        if starts_call {
            tokio::spawn(self.clone().send_calls(partition));
        }
        // `send_calls` replies to every commit, unless the runtime is shutting down.
        result.await.unwrap_or(LOST)
    }

    /// Records that events are about to be appended to lanes of this partition's group. Sends the outcomes that these
    /// events may have to wait for.
    pub fn before_append<'a>(&self, partition: Partition, lanes: impl Iterator<Item = &'a LaneId>) {
        let group = self.group(partition);
        let mut queue = group.state.lock();
        let were_quiet = lanes.filter(|lane| queue.quiet_lanes.remove(lane)).count();
        if were_quiet > 0 || queue.leaves_with_append {
            group.send_within(&mut queue, Duration::ZERO);
        }
    }

    /// Records that this process has appended the only events of lanes of this partition's group.
    pub fn mark_quiet(&self, partition: Partition, lanes: impl Iterator<Item = LaneId>) {
        let mut queue = self.group(partition).state.lock();
        for lane in lanes {
            queue.quiet_lanes.insert(lane);
        }
    }

    /// Records that a claim has leased the only event of a lane.
    pub fn mark_claimed(&self, partition: Partition, lane: &LaneId) {
        self.group(partition).state.lock().quiet_lanes.record_claim(lane, Instant::now());
    }

    /// While the queue is hurried, no lane counts as quiet. The outcomes that wait when it begins are sent at once.
    pub fn set_hurried(&self, is_hurried: bool) {
        let was_hurried = self.is_hurried.swap(is_hurried, Ordering::Relaxed);
        if is_hurried && !was_hurried {
            for group in self.groups.iter() {
                group.send_within(&mut group.state.lock(), Duration::ZERO);
            }
        }
    }

    /// Whether a failed call of this partition's group is being repeated. No lane of the partition may be claimed in that
    /// time, because events whose outcomes are about to be recorded would be sent again.
    pub fn is_retrying(&self, partition: Partition) -> bool {
        self.group(partition).retrying.load(Ordering::Relaxed) > 0
    }

    /// Sends one call after the other until no commit waits.
    async fn send_calls(self, partition: Partition) {
        let group = self.group(partition);
        loop {
            while let Some(at) = group.waits_until() {
                let _ = tokio::time::timeout_at(at, group.flush.notified()).await;
            }
            let mut commits = {
                let mut queue = group.state.lock();
                let commits = queue.take_call();
                queue.idle_senders -= 1;
                if commits.is_empty() {
                    queue.senders -= 1;
                    return;
                }
                queue.round_trips.begin(Instant::now());
                for pending in &commits {
                    queue.quiet_lanes.remove(&pending.commit.lane);
                }
                if queue.waiting.is_empty() {
                    (queue.send_at, queue.leaves_with_append) = (None, false);
                }
                commits
            };
            let results = self.commit_group(partition, &mut commits).await;
            for (pending, result) in commits.into_iter().zip(results) {
                // The worker may have been stopped. The store has the outcome in any case.
                let _ = pending.reply.send(result);
            }
            group.state.lock().idle_senders += 1;
        }
    }

    async fn commit_group(&self, partition: Partition, commits: &mut [PendingCommit]) -> Vec<CommitResult> {
        let mut backoff = Backoff::new(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX);
        let mut retrying = None;
        loop {
            let started_at = Instant::now();
            match self.call(commits).await {
                Ok(results) => {
                    self.group(partition).state.lock().round_trips.end(started_at, Instant::now());
                    return results;
                }
                Err(StoreError::Refused(_)) => return self.commit_one_by_one(commits).await,
                Err(error) => {
                    tracing::debug!(%error, partition = partition.0, "commit failed; retrying");
                    retrying.get_or_insert_with(|| Retrying::new(&self.group(partition).retrying));
                    tokio::time::sleep(backoff.next_delay()).await;
                }
            }
        }
    }

    /// Sends each commit separately after the store refused the group, so one bad commit does not block the others.
    async fn commit_one_by_one(&self, commits: &mut [PendingCommit]) -> Vec<CommitResult> {
        let mut results = Vec::with_capacity(commits.len());
        for single in commits.chunks_mut(1) {
            let mut backoff = Backoff::new(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX);
            let mut refusals = 0;
            let result = loop {
                match self.call(single).await {
                    Ok(mut results) => break results.pop().unwrap_or(LOST),
                    Err(StoreError::Refused(error)) if refusals + 1 >= REFUSALS_MAX => {
                        let Commit { lane, row, .. } = &single[0].commit;
                        let (workspace, endpoint, event_id) = (&lane.workspace, &lane.endpoint, &row.event_id);
                        tracing::error!(
                            %workspace, %endpoint, %event_id, %lane, error,
                            "store refused the commit; the event may be sent again"
                        );
                        break LOST;
                    }
                    Err(StoreError::Refused(_)) => refusals += 1,
                    Err(_) => {}
                }
                tokio::time::sleep(backoff.next_delay()).await;
            };
            results.push(result);
        }
        results
    }

    async fn call(&self, pending: &mut [PendingCommit]) -> Result<Vec<CommitResult>> {
        let now = self.components.clock.monotonic();
        for pending in pending.iter_mut() {
            pending.commit.ended_ago = now.saturating_sub(pending.ended_at);
        }
        let commits: Vec<Commit> = pending.iter().map(|pending| pending.commit.clone()).collect();
        let results = self.components.store.commit(&commits).await?;
        // A failover can set a lane back to an earlier event of the same token, which nobody would send until the lease ends.
        let mut returns = Vec::new();
        for (commit, result) in commits.iter().zip(&results) {
            if matches!(result.next_step, NextStep::Lost) {
                returns.push(async { self.components.store.give_back(&[(commit.lane.clone(), commit.token)]).await });
            }
        }
        futures_util::future::join_all(returns).await;
        Ok(results)
    }

    fn group(&self, partition: Partition) -> &GroupQueue {
        &self.groups[usize::from(self.components.store.call_group(partition))]
    }
}

impl QueueState {
    /// When the next call leaves. `None` if no commit waits.
    fn leaves_at(&self) -> Option<Instant> {
        let is_overlapping = self.senders > self.idle_senders && self.waiting.len() < COMMITS_PER_CALL_MAX;
        match self.round_trips.executed_at() {
            Some(executed_at) if is_overlapping => self.send_at.map(|at| at.max(executed_at)),
            _ => self.send_at,
        }
    }

    /// Takes the commits of the next call.
    fn take_call(&mut self) -> Vec<PendingCommit> {
        let (mut commits, mut followers) = (Vec::new(), 0);
        while commits.len() < COMMITS_PER_CALL_MAX
            && followers < FOLLOWERS_PER_CALL
            && let Some(pending) = self.waiting.pop(|_| true)
        {
            followers += pending.commit.finished_followers().len();
            commits.push(pending);
        }
        commits
    }
}

impl GroupQueue {
    /// Makes sure that the waiting commits are sent within this time.
    fn send_within(&self, queue: &mut QueueState, wait: Duration) {
        let at = Instant::now() + wait;
        if !queue.waiting.is_empty() && queue.send_at.is_none_or(|planned| at < planned) {
            queue.send_at = Some(at);
            self.flush.notify_one();
        }
    }

    /// When the commits stop waiting for others. `None` if they are not waiting.
    fn waits_until(&self) -> Option<Instant> {
        self.state.lock().leaves_at().filter(|at| *at > Instant::now())
    }
}

/// Counts a call that is being repeated, until it is dropped.
struct Retrying<'a>(&'a AtomicUsize);

impl<'a> Retrying<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        Self(count)
    }
}

impl Drop for Retrying<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

const LOST: CommitResult = CommitResult {
    next_step: NextStep::Lost,
    disabled: false,
    exhausted: false,
    dropped: false,
    recovered: false,
    excused: false,
    provoked: false,
};
