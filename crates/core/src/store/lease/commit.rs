//! Commits: the outcome of an attempt, and how its lane continues.

use std::sync::Arc;
use std::time::Duration;

use super::{Follower, Lease, Pool, ReadAhead, Token};
use crate::advice::cause::Exchange;
use crate::advice::known_answers;
use crate::attempts::attempt::{FailureReason, Outcome};
use crate::attempts::batch::{BatchVerdict, SentBatch};
use crate::attempts::health::FailureScope;
use crate::attempts::health::outage::Evidence;
use crate::attempts::retry::AfterFailure;
use crate::ids::LaneId;
use crate::process::clock::millis;
use crate::security::sha256;
use crate::settings::pace::PAUSE_MS;
use crate::settings::policy::Policy;
use crate::store::records::{AttemptRow, Config};

/// The outcome of one attempt, or the skipping of an event.
///
/// # Which commits are accepted
///
/// A commit is accepted if `token` holds the lane's lease, and `seq`, `retry_cycle` and `attempt` are those of the
/// lane's current attempt. A token holds its lease past the end, until another token takes the lane over. Otherwise the
/// result is [`NextStep::Lost`], and nothing is recorded.
///
/// A commit can be repeated. The lane remembers its last commit for at least the duration of a lease. A repeat of it
/// has the same result, and nothing is counted twice. If that result was [`NextStep::Next`], the repeat requests the
/// same lease again. If the lane is no longer available, the result is [`NextStep::Held`] or [`NextStep::Lost`]
/// instead.
///
/// # What a commit does
///
/// All of this is one atomic step. The row is always added to the attempts log, with its consequence. Unless the event is
/// skipped, the attempt is also counted in the statistics of the hour. The rest depends on the outcome:
///
/// - **Delivered.** The event moves to the kept payloads, and the lane continues with its next event. This happens even
///   if the endpoint was disabled or enabled in the meantime. If it [is swallowed](Self::is_swallowed), that is
///   [recorded](crate::reporting::swallowed).
/// - **Skipped.** As for a delivered event, but the lane stays in its pool, and its token is returned.
/// - **Failed, and [excused](crate::attempts::health::outage) by an outage.** The event keeps its attempt, and makes it
///   again after [`Self::repeat_delay`], once the outage is over or its lane is the prober.
/// - **Failed with a 429 that our pace has [provoked](crate::settings::found_pace).** The endpoint pauses, and the event keeps
///   its attempt. It makes it again after `retry_after`, and after at least [`Self::first_provoked_wait`]. That is also the
///   wait of the other lanes whose 429s that pause excuses.
/// - **Failed with the 429 of a chat service or a busy host.** The endpoint pauses, and the event keeps its attempt as in an outage.
/// - **Failed otherwise, in the enable epoch of the lease.** The failure counts in the window of the
///   error quota, at the time when the attempt ended. It does not count if another failure of the endpoint has counted
///   since the lane was leased. Then `next` applies: the lane waits until that time plus the delay, or the event is
///   dropped.
/// - **Failed, and the enable epoch has changed.** The failure does not count. [`AfterFailure::Drop`] drops the event.
///   Otherwise it stays current, and starts a new retry cycle at once if the endpoint is enabled again.
///
/// If the endpoint was disabled before the lease, the attempt finds out whether it has recovered. A delivery enables
/// the endpoint. A failure does not count, uses no attempt of the event, and schedules the next probe.
///
/// A failure in the current enable epoch can have further consequences:
///
/// - **Its [evidence](Self::evidence) is conclusive.** The endpoint is failing, and the lane becomes its prober if there
///   is none. No other lane is tried, and none makes an attempt before `retry_after` has passed.
/// - **The receiver says that the endpoint is gone.** The endpoint is disabled, as by the quota.
/// - **The window now holds more failures than the limit.** The endpoint is disabled: its failures leave the window,
///   its enable epoch increases, and one notice is recorded. The event stays current, and starts a new retry cycle when
///   the endpoint is enabled. If `next` is [`AfterFailure::Drop`], the event is dropped as well.
/// - **`next` is [`AfterFailure::Hold`].** The endpoint is disabled with the reason `exhausted`, unless one of the two
///   cases above disables it or it no longer wants the event. The event is never dropped.
/// - **The count passes half of the quota.** A warning is recorded, at most one per window and workspace, or per
///   endpoint if that is the scope of the quota.
/// - **The endpoint no longer wants the event**, because its configuration has changed since the lease (`config`). The
///   event is not retried. The lane becomes *ready*, and the event will be skipped
///   ([`settings::subscription`](crate::settings::subscription)).
///
/// # Batches
///
/// If the row names a batch, the lane [learns](crate::attempts::batch::BatchSize) from the outcome. A commit with more
/// `followers` than its lease covers is not accepted.
///
/// - **Delivered.** The followers move to the kept payloads too, and each gets its [row](Follower::row). Those that were
///   sent count in the statistics.
/// - **[Split](AttemptRow::is_split).** Only the row is recorded, and the lane continues with the same attempt of the same
///   event. If the batch was [unanswered](BatchVerdict::Unanswered), the lane is suspect and waits for
///   [`Self::repeat_delay`] first.
/// - **Any other failure** is that of the head alone.
///
/// If events of the lane were erased since the lease, the response to a request with several events is not recorded.
///
/// # How the lane continues
///
/// The same token gets the next lease if `wants_next` is set and the lane stays in its pool. The rules are those of a
/// [claim](super::LeaseStore::claim), but the lease may be shorter than a new one by up to
/// [`LEASE_RENEWAL`](super::LEASE_RENEWAL).
///
/// An empty lane is idle, whatever the state of its endpoint. If the workspace has lost its plan, failures still count,
/// and the lane still waits for its retry. It becomes *held* when it is claimed.
#[derive(Clone, Debug)]
pub struct Commit {
    pub lane: LaneId,
    pub token: Token,
    /// The event's number, from the lease.
    pub seq: u64,
    /// The retry cycle, from the lease.
    pub retry_cycle: u32,
    /// The attempt in the retry cycle, from the lease.
    pub attempt: u32,
    /// The enable epoch, from the lease.
    pub enable_epoch: u64,
    pub outcome: Outcome,
    /// What follows if the attempt failed.
    pub next: AfterFailure,
    /// What is added to the delay of a retry after a 429, so that endpoints on one host do not all return in the same second. It is
    /// not added once the [refusal](crate::settings::found_pace) has dropped an event: with longer delays, a receiver that only
    /// answers 429 would never exceed the error quota.
    pub spread: Duration,
    /// How long the receiver asks to wait before the next attempt.
    pub retry_after: Option<Duration>,
    /// Whether the endpoint is on a [busy host](crate::store::interventions::BusyHost).
    pub is_host_busy: bool,
    /// How long ago the attempt ended.
    pub ended_ago: Duration,
    /// The row for the attempts log.
    pub row: Arc<AttemptRow>,
    /// Whether the worker wants to continue with the lane's next event.
    pub wants_next: bool,
    /// The cached configuration, as in [`ClaimRequest`](super::ClaimRequest).
    pub config: Arc<Config>,
    /// The size of the event's body, from the lease.
    pub body_bytes: usize,
    /// Whether events wait behind this one, from the lease. If not, a delivery is not urgent.
    pub has_more: bool,
    /// From the lease.
    pub read_ahead: ReadAhead,
    /// The first of the [followers](super::LeaseStore::lease_followers) of the lease: those that the batch had room for.
    pub followers: Arc<[Follower]>,
}

impl Commit {
    /// The outcome of a lease's attempt that has just ended. The worker wants to continue.
    pub fn of(lease: &Lease, row: AttemptRow, next: AfterFailure) -> Self {
        Self {
            lane: lease.lane.clone(),
            token: lease.token,
            seq: lease.seq,
            retry_cycle: lease.retry_cycle,
            attempt: lease.attempt,
            enable_epoch: lease.enable_epoch,
            outcome: row.outcome,
            next,
            spread: Duration::ZERO,
            retry_after: None,
            is_host_busy: false,
            ended_ago: Duration::ZERO,
            row: Arc::new(row),
            wants_next: true,
            config: lease.config.clone(),
            body_bytes: lease.event.body.len(),
            has_more: lease.has_more,
            read_ahead: lease.read_ahead.clone(),
            followers: Arc::default(),
        }
    }

    /// Gives the retry after a 429 its [`Self::spread`].
    #[must_use]
    pub fn with_spread(mut self) -> Self {
        if let AfterFailure::RetryAfter(delay) = self.next
            && self.pause_after_429().is_some()
        {
            self.spread = self.random_part_of(delay);
        }
        self
    }

    /// The wait after the first 429 of a provoked refusal.
    pub fn first_provoked_wait(&self) -> Duration {
        let pause = Duration::from_millis(PAUSE_MS);
        pause + self.random_part_of(pause)
    }

    /// The fencing token is random, but the lanes that one append has leased share it.
    fn random_part_of(&self, delay: Duration) -> Duration {
        let digest = sha256::digest(&[&self.token.0.to_be_bytes(), self.lane.endpoint.as_str().as_bytes()]);
        let share = u16::from_be_bytes([digest[0], digest[1]]);
        Duration::from_millis((millis(delay) * u64::from(share)) >> u16::BITS)
    }

    /// The followers that leave the lane with the head.
    pub fn finished_followers(&self) -> &[Follower] {
        if self.outcome == Outcome::Delivered { &self.followers } else { &[] }
    }

    /// The batch, if the request was one.
    pub fn sent_batch(&self) -> Option<SentBatch> {
        let events = self.row.batch?.events;
        let sent = self.followers.iter().filter(|follower| follower.skip_reason(&self.config).is_none());
        let bytes = self.body_bytes + sent.map(|follower| follower.event.body.len()).sum::<usize>();
        Some(SentBatch {
            verdict: self.row.verdict(),
            events,
            bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
            followers: u16::try_from(self.followers.len()).unwrap_or(u16::MAX),
        })
    }

    /// What a failure says about the endpoint.
    pub fn scope(&self, policy: &Policy) -> FailureScope {
        self.config.failure_scope(self.outcome, self.row.status, &self.row.excerpt, policy)
    }

    /// Whether a chat service or a busy host has asked for a pause. That uses neither an attempt nor the error quota: while
    /// others fill the channel, every retry would be refused too.
    pub fn is_channel_busy(&self) -> bool {
        (self.config.format.is_chat() || self.is_host_busy) && self.row.status == Some(429)
    }

    /// Whether it counts as delivered, although the answer shows that the event has not arrived.
    pub fn is_swallowed(&self) -> bool {
        let exchange = Exchange { url: &self.config.url, ..self.row.exchange() };
        self.outcome == Outcome::Delivered && known_answers::is_swallowing(&exchange)
    }

    /// If the receiver has answered 429: for how long that pauses the endpoint.
    pub fn pause_after_429(&self) -> Option<Duration> {
        if self.outcome != Outcome::Failed(FailureReason::Status) || self.row.status != Some(429) {
            return None;
        }
        let retry_delay = if let AfterFailure::RetryAfter(delay) = self.next { delay } else { Duration::ZERO };
        Some((retry_delay + self.spread).max(self.retry_after.unwrap_or_default()))
    }

    /// What a failure says about an outage.
    pub fn evidence(&self) -> Evidence {
        Evidence::of(self.outcome, self.row.status, self.retry_after, self.config.lanes)
    }

    /// How long the lane waits if the failure uses no attempt. A receiver that may still be working on a batch gets as much
    /// time again, and other splits follow at once.
    pub fn repeat_delay(&self, policy: &Policy) -> Duration {
        if !self.row.is_split() {
            policy.retry_delays.first().copied().unwrap_or_default()
        } else if self.row.verdict() == BatchVerdict::Unanswered {
            self.config.timeout_under(policy)
        } else {
            Duration::ZERO
        }
    }

    /// The pool of the lane after this commit, if it was in `previous`.
    pub fn pool_after(&self, previous: Pool) -> Pool {
        match self.outcome {
            Outcome::Delivered => Pool::Healthy,
            Outcome::Skipped(_) => previous,
            Outcome::Failed(_) if self.row.is_split() && self.row.verdict() != BatchVerdict::Unanswered => previous,
            Outcome::Failed(_) => Pool::Suspect,
        }
    }
}

/// The result of a commit.
#[derive(Clone, Debug)]
pub struct CommitResult {
    /// How the lane continues.
    pub next_step: NextStep,
    /// Whether the failure disabled the endpoint.
    pub disabled: bool,
    /// Whether it did so because the event is held after its last attempt.
    pub exhausted: bool,
    /// Whether the event was dropped, which is always because its retries are used up.
    pub dropped: bool,
    /// Whether the delivery enabled the endpoint, which was disabled.
    pub recovered: bool,
    /// Whether the failure was put down to an outage, and used neither an attempt nor the quota.
    pub excused: bool,
    /// Whether the failure was a 429 that our pace has provoked, and used neither.
    pub provoked: bool,
}

/// How a lane continues after a commit.
#[derive(Clone, Debug)]
pub enum NextStep {
    /// The same token has a lease for the next event.
    Next(Box<Lease>),
    /// The lane has no more events.
    Idle,
    /// The lane has events and any worker can claim it, because `wants_next` was not set or the lane changed its pool.
    Ready,
    /// The lane waits for a retry, for its turn according to the endpoint's rate, or for a probe.
    Waiting {
        /// When the lane is due, in Unix milliseconds of the store's clock.
        at_ms: u64,
        /// How long that is from now.
        wait: Duration,
    },
    /// The endpoint is disabled, the workspace's plan has no webhooks, or the lane waits until the endpoint has
    /// recovered.
    Held,
    /// Nothing was recorded, because another token holds the lane or this is not its current attempt.
    Lost,
    /// Nothing was recorded, because the endpoint was deleted.
    Gone,
}
