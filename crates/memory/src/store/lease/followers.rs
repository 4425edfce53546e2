//! Leases the followers of a batch, and records their delivery.

use recadero_core::attempts::batch::BatchLimits;
use recadero_core::store::lease::{Commit, Follower, Lease};
use recadero_core::store::records::AttemptRow;

use crate::store::state::{EndpointState, Lane, Operation};

/// Extends a lease. The rules are in the documentation of `LeaseStore::lease_followers`.
pub fn lease(endpoint: &mut EndpointState, lease: &Lease, limits: BatchLimits, now_ms: u64) -> Vec<Follower> {
    let is_unchanged = endpoint.disabled.is_none() && endpoint.config.version == lease.config.version;
    let attempt = (lease.seq, lease.retry_cycle, lease.attempt);
    let is_current = |lane: &&mut Lane| is_unchanged && lane.is_leased(now_ms) && lane.is_attempt(lease.token, attempt);
    let Some(lane) = endpoint.lanes.get_mut(&lease.lane).filter(is_current) else { return Vec::new() };
    let Some(held) = lane.lease.as_mut().filter(|held| !held.is_before_erasure) else { return Vec::new() };

    let limits = lane.batch_size.restrict(limits, now_ms);
    let (mut followers, mut bytes) = (Vec::new(), lease.event.body.len());
    for (seq, event) in lane.queue.iter().take(usize::from(limits.max_events).saturating_sub(1)) {
        bytes += event.body.len();
        if bytes > limits.max_bytes as usize || event.resend != lease.event.resend {
            break;
        }
        followers.push(Follower { seq: *seq, event: event.clone() });
    }
    held.followers = held.followers.max(followers.len());
    followers
}

/// The numbers and rows of the followers of a delivered batch, which are still in their lane.
pub fn rows(lane: &Lane, commit: &Commit) -> Vec<(u64, AttemptRow)> {
    let mut rows = Vec::new();
    for (follower, (seq, event)) in commit.finished_followers().iter().zip(&lane.queue) {
        let row = follower.row(&commit.row, &commit.config);
        rows.push((*seq, if event.is_erased() { row.without_contact() } else { row }));
    }
    rows
}

/// Moves the followers of a delivered batch to the kept payloads, and counts those that were sent.
pub fn finish(endpoint: &mut EndpointState, lane: &mut Lane, commit: &Commit, operation: &Operation<'_>) {
    for follower in commit.finished_followers() {
        let Some((seq, event)) = lane.queue.pop_first() else { break };
        if follower.skip_reason(&commit.config).is_none() {
            lane.delivered_seq = seq;
            endpoint.statistics.count_attempt(operation.now_ms, commit.row.duration_ms, false, false);
        }
        endpoint.remove_from_backlog(&event);
        lane.keep_payload(seq, event, operation.policy.limits.log_payloads);
    }
}
