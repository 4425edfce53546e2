//! A lane.

use std::collections::BTreeMap;
use std::sync::Arc;

use recadero_core::attempts::batch::BatchSize;
use recadero_core::attempts::health::{Health, LaneNumber};
use recadero_core::ids::LaneId;
use recadero_core::store::lease::{Commit, CommitResult, Lease, Pool, ReadAhead, Token};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Config;

/// Events by their numbers at the endpoint.
pub type NumberedEvents = BTreeMap<u64, Arc<QueuedEvent>>;

/// A lane. Its state is not stored, but follows from its events and the time at which it is due:
///
/// | state | has events | due |
/// |---|---|---|
/// | idle | no | never |
/// | ready | yes | since it became ready |
/// | leased | yes | when the lease ends |
/// | waiting | yes | at the time of the retry |
/// | held | yes | never |
pub struct Lane {
    pub id: LaneId,
    pub pool: Pool,
    /// Only valid while the lane has events. See [`Lane::due_ms`].
    due_ms: Option<u64>,
    /// Whether it was made ready at that time, and waits for nothing.
    pub is_ready: bool,
    /// Since when the lane is held, if it is.
    held_since_ms: u64,
    /// Whether the next attempt already has its token. See [`settings::pace`](recadero_core::settings::pace).
    pub has_token: bool,
    /// The event that was leased, until it is delivered, skipped or dropped.
    pub current: Option<CurrentEvent>,
    /// The events behind the current one.
    pub queue: NumberedEvents,
    /// The last lease. It stays here past its end, until another token takes the lane over.
    pub lease: Option<LaneLease>,
    /// The endpoint's enable epoch at the time of the last lease.
    pub enable_epoch: u64,
    /// How many failures of the endpoint had counted at that time.
    pub failures_at_lease: u32,
    pub last_commit: Option<LastCommit>,
    /// The last events that were delivered or skipped.
    pub kept_payloads: NumberedEvents,
    /// The number of the last event that was delivered, or 0.
    pub delivered_seq: u64,
    pub batch_size: BatchSize,
}

/// The event that a lane's worker attempts or has attempted.
pub struct CurrentEvent {
    pub seq: u64,
    pub event: Arc<QueuedEvent>,
    pub retry_cycle: u32,
    /// The number of the next attempt in the retry cycle, or of the one in progress.
    pub attempt: u32,
    /// Whether an attempt was recorded, in any retry cycle.
    pub was_attempted: bool,
    /// When the next attempt is scheduled. The lane may be ready earlier, so that an event can be skipped.
    pub retry_ms: Option<u64>,
}

/// The number of a lane within its endpoint.
pub fn number(lane: &LaneId) -> LaneNumber {
    (lane.generation, lane.index)
}

/// Who has leased a lane.
pub struct LaneLease {
    pub token: Token,
    pub end_ms: u64,
    /// Whether events of the lane were erased since. Its holder may have read them, so it does not continue with the
    /// lane's next event.
    pub is_before_erasure: bool,
    /// How many events at the front of the queue it covers as well.
    pub followers: usize,
}

/// The last commit of a lane, which can be repeated.
pub struct LastCommit {
    pub commit: Commit,
    pub result: CommitResult,
}

impl Lane {
    pub fn new(id: LaneId) -> Self {
        Self {
            id,
            pool: Pool::Healthy,
            due_ms: None,
            is_ready: false,
            held_since_ms: 0,
            has_token: false,
            current: None,
            queue: NumberedEvents::new(),
            lease: None,
            enable_epoch: 0,
            failures_at_lease: 0,
            last_commit: None,
            kept_payloads: NumberedEvents::new(),
            delivered_seq: 0,
            batch_size: BatchSize::default(),
        }
    }

    pub fn is_idle(&self) -> bool {
        self.current.is_none() && self.queue.is_empty()
    }

    /// When the lane is due, or `None` if it is idle or held.
    pub fn due_ms(&self) -> Option<u64> {
        self.due_ms.filter(|_| !self.is_idle())
    }

    pub fn is_held(&self) -> bool {
        !self.is_idle() && self.due_ms.is_none()
    }

    /// Since when the lane is held, or `None` if it is not.
    pub fn held_since_ms(&self) -> Option<u64> {
        self.is_held().then_some(self.held_since_ms)
    }

    /// Whether an attempt can be in progress. A worker that was told that the lane is held makes none, but its token stays
    /// valid, also when the lane is released again.
    pub fn is_leased(&self, now_ms: u64) -> bool {
        self.lease.as_ref().is_some_and(|lease| self.due_ms == Some(lease.end_ms) && lease.end_ms > now_ms)
    }

    /// The end of the lease, or 0 if the lane is not leased.
    pub fn leased_until_ms(&self, now_ms: u64) -> u64 {
        if self.is_leased(now_ms) { self.due_ms.unwrap_or(0) } else { 0 }
    }

    /// Whether an attempt of the head has failed.
    pub fn has_failed(&self) -> bool {
        self.pool == Pool::Suspect && self.current.as_ref().is_some_and(|current| current.was_attempted)
    }

    /// Ends the wait for a retry.
    pub fn retry_now(&mut self, now_ms: u64) {
        self.forget_retry();
        self.make_ready(now_ms);
    }

    /// Lets the next attempt be made as soon as the lane is ready.
    pub fn forget_retry(&mut self) {
        if let Some(current) = &mut self.current {
            current.retry_ms = None;
        }
    }

    /// Makes sure that no worker sends events that were erased. One that has attempted the head can still commit its outcome,
    /// also if its lease has ended.
    pub fn interrupt_lease(&mut self) {
        let due_ms = self.due_ms();
        self.lease.take_if(|lease| due_ms != Some(lease.end_ms));
        if let Some(lease) = &mut self.lease {
            lease.is_before_erasure = true;
        }
    }

    /// Whether the worker may have events that were erased since. Redis cannot tell once the lane was held during its attempt.
    pub fn may_have_missed_erasure(&self) -> bool {
        self.lease.as_ref().is_some_and(|lease| lease.is_before_erasure || self.due_ms != Some(lease.end_ms))
    }

    /// Whether this token has the last lease, which may have ended.
    pub fn is_leased_to(&self, token: Token) -> bool {
        self.lease.as_ref().is_some_and(|lease| lease.token == token)
    }

    /// Whether this token has the lease for this attempt: the event's number, the retry cycle and the attempt in it.
    pub fn is_attempt(&self, token: Token, attempt: (u64, u32, u32)) -> bool {
        let current = self.current.as_ref().map(|current| (current.seq, current.retry_cycle, current.attempt));
        self.is_leased_to(token) && current == Some(attempt)
    }

    /// How many events behind the current one the last lease covers.
    pub fn followers(&self) -> usize {
        self.lease.as_ref().map_or(0, |lease| lease.followers)
    }

    /// The first event of the queue that no lease covers.
    pub fn first_unleased(&self) -> Option<(u64, &Arc<QueuedEvent>)> {
        self.queue.iter().nth(self.followers()).map(|(seq, event)| (*seq, event))
    }

    /// Whether the lane is due later, for example to retry an event.
    pub fn is_waiting(&self, now_ms: u64) -> bool {
        self.due_ms().is_some_and(|due_ms| due_ms > now_ms) && !self.is_leased(now_ms) && !self.is_ready
    }

    /// The events of the lane with their numbers, in order.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = (u64, &Arc<QueuedEvent>)> {
        let current = self.current.iter().map(|current| (current.seq, &current.event));
        current.chain(self.queue.iter().map(|(seq, event)| (*seq, event)))
    }

    pub fn make_ready(&mut self, now_ms: u64) {
        (self.due_ms, self.has_token) = (Some(now_ms), false);
        self.is_ready = true;
    }

    pub fn wait_until(&mut self, at_ms: u64) {
        (self.due_ms, self.has_token) = (Some(at_ms), false);
        self.is_ready = false;
    }

    /// Waits until a time, or becomes ready if that is now.
    pub fn resume_at(&mut self, at_ms: u64, now_ms: u64) {
        self.wait_until(at_ms);
        self.is_ready = at_ms <= now_ms;
    }

    /// Waits until the token of the next attempt is valid.
    pub fn wait_with_token(&mut self, valid_ms: u64) {
        (self.due_ms, self.has_token) = (Some(valid_ms), true);
        self.is_ready = false;
    }

    /// Ends the lease and waits until a time, but keeps the token. Returns the number of the head, or `None` if the token is
    /// not the lane's, or the lane is held or ready.
    pub fn postpone(&mut self, token: Token, until_ms: u64) -> Option<u64> {
        let seq = self.current.as_ref()?.seq;
        if !self.is_leased_to(token) || self.is_held() || self.is_ready {
            return None;
        }
        self.lease = Some(LaneLease { token, end_ms: 0, is_before_erasure: false, followers: 0 });
        self.wait_until(until_ms);
        Some(seq)
    }

    /// Moves the end of the lease.
    pub fn end_lease_at(&mut self, end_ms: u64) {
        if let Some(lease) = &mut self.lease {
            lease.end_ms = end_ms;
            self.due_ms = Some(end_ms);
        }
    }

    /// Ends the lease, so that no later due time passes for its end. The token can still commit.
    pub fn hold(&mut self, now_ms: u64) {
        if let Some(lease) = &mut self.lease {
            lease.end_ms = 0;
        }
        (self.due_ms, self.held_since_ms, self.has_token) = (None, now_ms, false);
    }

    /// Leases the lane for its head, which becomes the current event. The lane must not be idle.
    ///
    /// The configuration, the enable epoch and the health are those of the endpoint. A new enable epoch starts a new retry
    /// cycle.
    pub fn lease(
        &mut self,
        token: Token,
        end_ms: u64,
        config: &Arc<Config>,
        enable_epoch: u64,
        health: &Health,
    ) -> Lease {
        (self.has_token, self.failures_at_lease) = (false, health.counted_failures);
        let is_new_epoch = self.enable_epoch != enable_epoch;
        let current = match self.current.take() {
            Some(current) if is_new_epoch => {
                CurrentEvent { retry_cycle: current.retry_cycle + 1, attempt: 1, retry_ms: None, ..current }
            }
            Some(current) => current,
            None => {
                let (seq, event) = self.queue.pop_first().expect("a lane that is not idle has an event");
                CurrentEvent { seq, event, retry_cycle: 1, attempt: 1, was_attempted: false, retry_ms: None }
            }
        };
        self.enable_epoch = enable_epoch;
        let followers = if self.is_leased_to(token) && !is_new_epoch { self.followers() } else { 0 };
        self.lease = Some(LaneLease { token, end_ms, is_before_erasure: false, followers });
        self.due_ms = Some(end_ms);
        self.is_ready = false;
        let current = self.current.insert(current);
        Lease {
            lane: self.id.clone(),
            token,
            seq: current.seq,
            retry_cycle: current.retry_cycle,
            attempt: current.attempt,
            enable_epoch,
            pool: self.pool,
            event: current.event.clone(),
            config: config.clone(),
            has_more: !self.queue.is_empty(),
            due_ms: None,
            read_ahead: ReadAhead::default(),
        }
    }

    /// Puts an event back at its place. The lane must not be leased.
    pub fn restore(&mut self, seq: u64, event: Arc<QueuedEvent>, now_ms: u64) {
        if self.is_idle() {
            self.hold(now_ms);
        }
        if let Some(overtaken) = self.current.take_if(|current| current.seq > seq) {
            self.queue.insert(overtaken.seq, overtaken.event);
        }
        self.queue.insert(seq, event);
        self.kept_payloads.retain(|kept_seq, _| *kept_seq < seq);
        self.lease = None;
    }

    /// Adds a delivered or skipped event to the kept payloads, and deletes the oldest ones beyond `payloads_max`.
    pub fn keep_payload(&mut self, seq: u64, event: Arc<QueuedEvent>, payloads_max: u64) {
        self.kept_payloads.insert(seq, event);
        while self.kept_payloads.len() as u64 > payloads_max {
            self.kept_payloads.pop_first();
        }
    }
}
