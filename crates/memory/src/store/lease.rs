//! Leases lanes to workers.

mod classes;
mod commit;
mod error_quota;
mod followers;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::LaneId;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::lease::{
    CachedConfig, Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Follower, Lease, LeaseStore, NextStep,
    Postponement, Token,
};

use super::MemoryStore;
use super::state::{Admission, EndpointState, Lane, Operation, is_wanted, lease_ms};

#[async_trait]
impl LeaseStore for MemoryStore {
    async fn due(&self, queries: &[DueQuery]) -> Result<Vec<Vec<Due>>> {
        let state = self.lock();
        let due = |query: &DueQuery| {
            let lanes = state.lanes_by_due_time(query.partition, query.pool).into_iter();
            let lanes = lanes.take_while(|(due_ms, _)| *due_ms <= state.now_ms).take(query.limit);
            lanes.map(|(due_ms, lane)| Due { lane: lane.clone(), due_ms, late_ms: state.now_ms - due_ms }).collect()
        };
        Ok(queries.iter().map(due).collect())
    }

    /// Every lease shares the stored configuration, so a cache would save nothing.
    async fn claim(&self, requests: &[ClaimRequest], _cache: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>> {
        let mut state = self.lock();
        let claim = |request: &ClaimRequest| {
            let endpoint = state.change_endpoint(&request.lane.workspace, &request.lane.endpoint);
            let claim = endpoint.map(|(endpoint, mut operation)| claim(endpoint, request, &mut operation));
            claim.unwrap_or(Claim::Unavailable)
        };
        Ok(in_order_of_lanes(requests, |request| &request.lane, claim))
    }

    async fn renew(&self, lease: &Lease, timeout: Duration) -> Result<bool> {
        let mut state = self.lock();
        let Some((endpoint, operation)) = state.change_endpoint(&lease.lane.workspace, &lease.lane.endpoint) else {
            return Ok(false);
        };
        let attempt = (lease.seq, lease.retry_cycle, lease.attempt);
        let is_current = |lane: &&mut Lane| lane.is_leased(operation.now_ms) && lane.is_attempt(lease.token, attempt);
        let Some(lane) = endpoint.lanes.get_mut(&lease.lane).filter(is_current) else { return Ok(false) };
        lane.end_lease_at(operation.now_ms + lease_ms(timeout));
        Ok(true)
    }

    async fn lease_followers(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        let mut state = self.lock();
        let endpoint = state.change_endpoint(&lease.lane.workspace, &lease.lane.endpoint);
        let leased = endpoint.map(|(endpoint, operation)| followers::lease(endpoint, lease, limits, operation.now_ms));
        Ok(leased.unwrap_or_default())
    }

    async fn commit(&self, commits: &[Commit]) -> Result<Vec<CommitResult>> {
        let mut state = self.lock();
        let (workspaces, mut operation) = state.change();
        let commit = |commit: &Commit| match workspaces.get_mut(&commit.lane.workspace) {
            Some(workspace) => commit::commit(workspace, commit, &mut operation),
            None => commit::without_effect(NextStep::Gone),
        };
        Ok(in_order_of_lanes(commits, |commit| &commit.lane, commit))
    }

    async fn give_back(&self, leases: &[(LaneId, Token)]) -> Result<()> {
        let mut state = self.lock();
        for (lane, token) in leases {
            if let Some((endpoint, operation)) = state.change_endpoint(&lane.workspace, &lane.endpoint)
                && let Some(lane) = endpoint.lanes.get_mut(lane).filter(|lane| lane.is_leased_to(*token))
            {
                lane.lease = None;
                lane.make_ready(operation.now_ms);
            }
        }
        Ok(())
    }

    async fn postpone(&self, leases: &[(LaneId, Token)], how: Postponement) -> Result<Vec<bool>> {
        let mut state = self.lock();
        let postpone = |(lane, token): &(LaneId, Token)| {
            let Some((endpoint, operation)) = state.change_endpoint(&lane.workspace, &lane.endpoint) else {
                return false;
            };
            let until_ms = operation.now_ms + millis(how.wait);
            let Some(seq) = endpoint.lanes.get_mut(lane).and_then(|lane| lane.postpone(*token, until_ms)) else {
                return false;
            };
            endpoint.postponed = how.may_lose_events.then_some((operation.now_ms, seq));
            true
        };
        Ok(in_order_of_lanes(leases, |(lane, _)| lane, postpone))
    }
}

/// Handles requests in the order of their lanes, like the Redis store. The order decides which lane gets the next token of
/// an endpoint with a rate. The results are in the order of the requests.
fn in_order_of_lanes<T, R>(requests: &[T], lane: impl Fn(&T) -> &LaneId, mut handle: impl FnMut(&T) -> R) -> Vec<R> {
    let mut ordered: Vec<_> = requests.iter().enumerate().collect();
    ordered.sort_by(|(_, a), (_, b)| lane(a).cmp(lane(b)));
    let mut results: Vec<_> = ordered.into_iter().map(|(position, request)| (position, handle(request))).collect();
    results.sort_by_key(|(position, _)| *position);
    results.into_iter().map(|(_, result)| result).collect()
}

fn claim(endpoint: &mut EndpointState, request: &ClaimRequest, operation: &mut Operation<'_>) -> Claim {
    // While the lane is removed, both it and its endpoint can be changed.
    let Some(mut lane) = endpoint.lanes.remove(&request.lane) else { return Claim::Unavailable };
    let claim = claim_lane(endpoint, &mut lane, request, operation);
    endpoint.lanes.insert(request.lane.clone(), lane);
    // The lane may be held because of a prober that has no events any more.
    endpoint.choose_prober(operation);
    claim
}

fn claim_lane(
    endpoint: &mut EndpointState,
    lane: &mut Lane,
    request: &ClaimRequest,
    operation: &Operation<'_>,
) -> Claim {
    let now_ms = operation.now_ms;
    let is_due_by = |at_ms| lane.due_ms().is_some_and(|due_ms| due_ms <= at_ms);
    let is_free = is_due_by(now_ms) && (is_due_by(request.takeover_until_ms) || lane.lease.is_none());
    let is_repeated = lane.is_leased_to(request.token);
    if !is_free && !is_repeated {
        return Claim::Unavailable;
    }
    let lost_lease_ms = if lane.lease.is_some() { lease_ms(operation.policy.timeout) } else { 0 };
    let due_ms = lane.due_ms().filter(|_| !is_repeated).map(|due_ms| due_ms.saturating_sub(lost_lease_ms));
    // The lane became ready before the retry, because its event was no longer wanted. If it is wanted again, it waits.
    let retry_ms = lane.current.as_ref().and_then(|current| {
        let is_same_cycle = lane.enable_epoch == endpoint.enable_epoch;
        current.retry_ms.filter(|_| is_same_cycle && is_wanted(&endpoint.config, &current.event))
    });
    let is_early = retry_ms.is_some_and(|retry_ms| retry_ms > now_ms);
    lane.has_token |= is_repeated;
    match endpoint.admit(lane, !is_early, now_ms) {
        Admission::Held => return Claim::Held,
        Admission::Waiting(at_ms) => {
            lane.lease = None;
            return Claim::Waiting(Duration::from_millis(at_ms - now_ms));
        }
        Admission::Admitted => {}
    }
    if let Some(retry_ms) = retry_ms.filter(|_| is_early) {
        lane.lease = None;
        lane.wait_until(retry_ms);
        return Claim::Waiting(Duration::from_millis(retry_ms - now_ms));
    }
    let end_ms = operation.lease_end_ms().max(lane.leased_until_ms(now_ms));
    let lease = lane.lease(request.token, end_ms, &endpoint.config, endpoint.enable_epoch, &endpoint.health);
    Claim::Leased(Box::new(Lease { due_ms, ..lease }))
}
