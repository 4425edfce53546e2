//! Leases lanes to workers, and records the outcomes of their attempts.
//!
//! An attempt must end before anyone else can claim its lane. So a lease lasts `RECADERO_TIMEOUT` plus ten seconds, and
//! an attempt starts at most four seconds after its lease was *requested*. That leaves six seconds for what the timeout
//! does not cover: up to four to fetch an OAuth token, and about one to notice that a reused connection is dead. A
//! second token, after a 401, is fetched within the timeout.
//!
//! Renewing a lease is much of a commit's cost, so a busy lane renews it at most every two seconds. An endpoint with
//! its own timeout pays for one extra renewal before each attempt.

mod commit;
mod follower;
mod read_ahead;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

pub use self::commit::{Commit, CommitResult, NextStep};
pub use self::follower::Follower;
pub use self::read_ahead::ReadAhead;
use super::Result;
use super::queued_event::QueuedEvent;
use super::records::Config;
use crate::attempts::batch::BatchLimits;
use crate::ids::{LaneId, Partition};
pub use crate::leases::takeover::LEASE_MARGIN;

/// How often a request that waits for attempts in progress asks whether they have ended.
pub const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A commit that hands over the next event renews the lease only after this much of it has passed. Moving a lane in the
/// set of due lanes is a good part of what a commit costs.
pub const LEASE_RENEWAL: Duration = Duration::from_secs(2);

/// The longest wait of a postponed lane.
pub const POSTPONEMENT_MAX: Duration = Duration::from_secs(60);

/// Leases lanes to workers.
#[async_trait]
pub trait LeaseStore: Send + Sync {
    /// Returns the lanes that are due for each query, longest due first.
    ///
    /// Lanes of a disabled endpoint may be among them. They become *held* when they are claimed.
    ///
    /// This fails whenever commits do, even if the store could be read: a reply shows that holders can commit.
    async fn due(&self, queries: &[DueQuery]) -> Result<Vec<Vec<Due>>>;

    /// Leases lanes of one call group. The results are in the order of the requests.
    ///
    /// A lane can be leased when it is due and has an event: it is *ready*, it is *waiting* and the time of the retry
    /// has come, or it is *leased* and the lease has ended. Special cases:
    ///
    /// - **The token already holds the lease.** The request gets the same lease again, with its full duration from now,
    ///   unless it [ends later](Self::renew). A token holds its lease past the end, until another token takes the lane over.
    /// - **Another token holds the lease past its end, and the request may not take over.** Nothing changes.
    /// - **The endpoint is disabled, the workspace's plan has no webhooks, or the endpoint is failing and the lane
    ///   is neither its prober nor its [witness](crate::attempts::health::outage).** The lane becomes *held* and is no longer due, even if the token holds the lease. The lane is not
    ///   taken over, so the holder can still commit.
    /// - **The lane is the prober or the witness, and it is too early.** The lane becomes *waiting*. The reason is
    ///   `Retry-After`, the wait between two trials, or the wait before a disabled endpoint is probed.
    /// - **The endpoint has no valid token.** The lane becomes *waiting*.
    /// - **The endpoint's enable epoch has changed since the lane's last claim.** The event starts a new retry cycle,
    ///   at attempt 1.
    /// - **The lane became ready before its retry, because its event was no longer wanted, and the event is wanted
    ///   again.** The lane becomes *waiting* until the retry.
    ///
    /// `cache` has an entry of the claimer's cache for each request. The store need not send a configuration whose routing
    /// version is still the current one. If it sends one, it may replace the entry.
    async fn claim(&self, requests: &[ClaimRequest], cache: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>>;

    /// Lets a lease last for `timeout` and [`LEASE_MARGIN`] from now, which can be longer or shorter than before. A worker
    /// calls this before an attempt whose time limit is not that of the policy.
    ///
    /// Returns `false`, and changes nothing, if the lease has ended or the token does not hold it for this attempt. A claim
    /// or commit that is repeated never shortens a lease, because it can arrive during the attempt.
    ///
    /// Rejected: a timeout that the store reads whenever it leases a lane. That costs every endpoint something, and the
    /// worker may have another configuration or another maximum than the store.
    async fn renew(&self, lease: &Lease, timeout: Duration) -> Result<bool>;

    /// Extends a lease to the events that wait behind its head, and returns them in order. Like the head, they are not
    /// dropped or discarded while the token holds the lease for this attempt. A repeated call never releases any.
    ///
    /// Together with the head, their number and their payloads are within `limits`, and within what the lane has
    /// [learned](crate::attempts::batch::BatchSize). They are resent events if, and only if, the head is one.
    ///
    /// There are none if the lease has ended or the endpoint is disabled. There are none either if the configuration has
    /// changed since the lease, or if events of the lane were erased since.
    async fn lease_followers(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>>;

    /// Records the outcomes of attempts on lanes of one call group. The results are in the order of the commits. The
    /// order in which the commits of different lanes take effect is undefined. See [`Commit`].
    ///
    /// Each commit is atomic. If the call fails, some of them may have taken effect. Repeat all of them.
    async fn commit(&self, commits: &[Commit]) -> Result<Vec<CommitResult>>;

    /// Returns lanes of one call group whose attempts were never started. Each becomes *ready* and is due now. Its event
    /// stays current. If the call fails, some may have been given back.
    ///
    /// This has no effect unless the token holds the lease, which it does past the end until another token takes the lane
    /// over.
    async fn give_back(&self, leases: &[(LaneId, Token)]) -> Result<()>;

    /// Lets lanes of one call group wait because of an egress outage. Returns for each whether it waits.
    ///
    /// - The lane becomes *waiting*, and its lease ends. The token stays valid, so another call extends the wait, and
    ///   [`give_back`](Self::give_back) ends it. So does a change of the URL.
    /// - Nothing changes if the token is not the lane's, or if the lane is held or ready.
    /// - With [`Postponement::may_lose_events`], memory pressure treats the endpoint like one that is behind, except that its
    ///   owner is not warned of being slow. That lasts for [`POSTPONEMENT_MAX`], until this event leaves its lane, or until a
    ///   call without it.
    async fn postpone(&self, leases: &[(LaneId, Token)], how: Postponement) -> Result<Vec<bool>>;
}

/// How lanes wait during an egress outage.
#[derive(Clone, Copy, Debug)]
pub struct Postponement {
    pub wait: Duration,
    /// Set while most workspaces are served, for whom a full store must not stop the intake.
    pub may_lose_events: bool,
}

/// The two kinds of lanes. Each has its own permits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Pool {
    /// The last attempt succeeded, or there was none.
    Healthy,
    /// The last attempt failed.
    Suspect,
}

/// A query for lanes that are due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DueQuery {
    pub partition: Partition,
    pub pool: Pool,
    /// The maximum number of lanes.
    pub limit: usize,
}

/// A lane that is due.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Due {
    pub lane: LaneId,
    /// Since when the lane is due, on the store's clock.
    pub due_ms: u64,
    /// How long the lane has been due, in milliseconds.
    pub late_ms: u64,
}

/// A fencing token. The claimer makes a random one for each lease, so no other process can act on that lease.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Token(pub u64);

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// A request to lease a lane.
#[derive(Clone, Debug)]
pub struct ClaimRequest {
    pub lane: LaneId,
    /// The claimer's token for this lease.
    pub token: Token,
    /// The endpoint's configuration that the claimer has cached. The store sends the configuration only if it has
    /// changed.
    pub config: Option<Arc<Config>>,
    /// The lane may be taken from another token only if its lease had ended by this time of the store. See
    /// [`crate::leases::takeover`].
    pub takeover_until_ms: u64,
}

impl ClaimRequest {
    /// A request that may take the lane over.
    pub fn new(lane: LaneId, token: Token, config: Option<Arc<Config>>) -> Self {
        Self { lane, token, config, takeover_until_ms: u64::MAX }
    }
}

/// The configuration that an endpoint had under one version of its workspace's routing.
#[derive(Clone, Debug)]
pub struct CachedConfig {
    pub routing_version: u64,
    pub config: Arc<Config>,
}

/// The result of a claim.
#[derive(Clone, Debug)]
pub enum Claim {
    /// The claimer has the lane until the lease ends.
    Leased(Box<Lease>),
    /// The endpoint is disabled, the workspace's plan has no webhooks, or the lane waits until the endpoint has
    /// recovered. The lane is no longer due.
    Held,
    /// The lane is due again after this time. It waits for a retry, for its turn according to the endpoint's rate, or
    /// for a probe.
    Waiting(Duration),
    /// The lane is idle, not due yet, leased by another process, or deleted.
    Unavailable,
}

/// The right to attempt the current event of a lane. It lasts for the policy's time limit of an attempt and
/// [`LEASE_MARGIN`], unless it is [renewed](LeaseStore::renew) for another.
#[derive(Clone, Debug)]
pub struct Lease {
    pub lane: LaneId,
    /// The token that holds the lease.
    pub token: Token,
    /// The number of the event at its endpoint. Numbers increase and are never reused.
    pub seq: u64,
    /// The number of the retry cycle of this event, from 1. A split or an excused failure raises it too, and
    /// keeps `attempt`, so that no two requests have the same numbers.
    pub retry_cycle: u32,
    /// The number of this attempt in its retry cycle, from 1.
    pub attempt: u32,
    /// The endpoint's enable epoch, which increases each time the endpoint is disabled or enabled.
    pub enable_epoch: u64,
    /// The pool whose permits the attempt uses.
    pub pool: Pool,
    pub event: Arc<QueuedEvent>,
    /// The endpoint's configuration at the time of the lease.
    pub config: Arc<Config>,
    /// Whether more events waited behind this one when the lane was leased.
    pub has_more: bool,
    /// Set by a claim: since when the lane could have been worked on, in Unix milliseconds of the store's clock. For a lane that
    /// was taken over, that is when a lease of the usual length would have begun. `None` if the claim was a repeat.
    pub due_ms: Option<u64>,
    pub read_ahead: ReadAhead,
}
