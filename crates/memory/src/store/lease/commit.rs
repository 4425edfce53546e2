//! Records the outcomes of attempts, and continues their lanes. The rules are in the documentation of [`Commit`].

use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::decide::attempt::{FailureReason, Outcome};
use recadero_core::decide::health::{FailureScope, Turn, failure_scope};
use recadero_core::decide::notice::{DisableReason, DropReason, Notice, NoticeKind, WarningReason};
use recadero_core::decide::policy::QuotaScope;
use recadero_core::decide::quota::{TOKEN_FAILURE_INTERVAL_MS, crosses_half, exceeds};
use recadero_core::decide::retry::AfterFailure;
use recadero_core::store::lease::{Commit, CommitResult, LEASE_RENEWAL, NextStep, Token};
use recadero_core::store::records::{Attempt, AttemptRow};

use super::followers;
use crate::store::state::{
    Admission, EndpointState, ErrorQuota, Lane, LastCommit, Operation, WorkspaceState, is_wanted, number,
};

/// Records the outcome of an attempt.
pub fn commit(workspace: &mut WorkspaceState, commit: &Commit, operation: &mut Operation<'_>) -> CommitResult {
    let Some(endpoint) = workspace.endpoints.get_mut(&commit.lane.endpoint) else {
        return without_effect(NextStep::Gone);
    };
    // While the lane is removed, both it and its endpoint can be changed.
    let Some(mut lane) = endpoint.lanes.remove(&commit.lane) else { return without_effect(NextStep::Lost) };
    let result = match &lane.last_commit {
        Some(last) if is_same_attempt(&last.commit, commit) => repeat(endpoint, &mut lane, operation),
        _ if is_current_attempt(&lane, commit) => {
            let result = record(endpoint, &mut lane, commit, &mut workspace.error_quota, operation);
            lane.last_commit = Some(LastCommit { commit: commit.clone(), result: result.clone() });
            result
        }
        _ => without_effect(NextStep::Lost),
    };
    endpoint.lanes.insert(commit.lane.clone(), lane);
    endpoint.end_empty_generations(operation);
    result
}

/// The result of a commit that records nothing.
pub fn without_effect(next_step: NextStep) -> CommitResult {
    CommitResult { next_step, disabled: false, exhausted: false, dropped: false, recovered: false }
}

fn is_same_attempt(one: &Commit, other: &Commit) -> bool {
    let attempt = |commit: &Commit| (commit.token, commit.seq, commit.retry_cycle, commit.attempt);
    attempt(one) == attempt(other)
}

fn is_current_attempt(lane: &Lane, commit: &Commit) -> bool {
    let attempt = (commit.seq, commit.retry_cycle, commit.attempt);
    lane.is_attempt(commit.token, attempt) && commit.followers.len() <= lane.followers()
}

/// Returns the result of the last commit again. If the worker got the next event, it requests the same lease again.
fn repeat(endpoint: &mut EndpointState, lane: &mut Lane, operation: &Operation<'_>) -> CommitResult {
    let LastCommit { commit, result } = lane.last_commit.as_ref().expect("the last commit is repeated");
    let (token, mut result) = (commit.token, result.clone());
    match &mut result.next_step {
        NextStep::Next(_) if !lane.is_leased_to(token) => result.next_step = NextStep::Lost,
        NextStep::Next(_) if lane.lease.as_ref().is_some_and(|lease| lease.is_before_erasure) => {
            lane.lease = None;
            lane.make_ready(operation.now_ms);
            result.next_step = NextStep::Ready;
        }
        NextStep::Next(_) => {
            lane.has_token = true;
            result.next_step = continue_lane(endpoint, lane, token, Some(operation.lease_end_ms()), operation);
        }
        NextStep::Waiting { at_ms, wait } => *wait = Duration::from_millis(at_ms.saturating_sub(operation.now_ms)),
        _ => {}
    }
    result
}

/// Records the outcome of the current attempt, and continues the lane.
fn record(
    endpoint: &mut EndpointState,
    lane: &mut Lane,
    commit: &Commit,
    shared_quota: &mut ErrorQuota,
    operation: &mut Operation<'_>,
) -> CommitResult {
    let limits = &operation.policy.limits;
    let ended_ms = operation.now_ms.saturating_sub(millis(commit.ended_ago));
    let (lease, previous_pool) = (lane.lease.take(), lane.pool);
    let is_same_epoch = commit.enable_epoch == endpoint.enable_epoch;
    // A disabled endpoint makes attempts only to find out whether it has recovered.
    let is_recovery = is_same_epoch && endpoint.disabled.is_some();
    let is_split = commit.row.is_split();
    let counts = match commit.outcome {
        Outcome::Delivered | Outcome::Skipped(_) => false,
        Outcome::Failed(_) => is_same_epoch && !is_recovery && !is_split,
    };
    lane.pool = commit.pool_after(previous_pool);
    if let Some(batch) = commit.sent_batch() {
        lane.batch_size.record(batch, operation.now_ms);
    }
    let is_before_erasure = lease.as_ref().is_some_and(|lease| lease.is_before_erasure);
    // An event that will be skipped is not retried, and does not stop its endpoint.
    let has_changed = commit.config.version != endpoint.config.version || is_before_erasure;
    let is_unwanted =
        has_changed && lane.current.as_ref().is_some_and(|current| !is_wanted(&endpoint.config, &current.event));
    let mut disabled = counts && record_failure(endpoint, lane, commit, ended_ms, shared_quota, operation);
    let exhausted = counts && !disabled && commit.next == AfterFailure::Hold && !is_unwanted;
    if exhausted {
        endpoint.disable(DisableReason::Exhausted, shared_quota, operation);
        disabled = true;
    }

    let mut current = lane.current.take().expect("the commit is for the current event");
    // The worker had the body, but the event was erased during the attempt.
    let is_erased = commit.body_bytes > 0 && current.event.is_erased();
    let (mut dropped, mut retry_ms) = (false, None);
    match (commit.outcome, commit.next) {
        (Outcome::Delivered | Outcome::Skipped(_), _) => {
            endpoint.remove_from_backlog(&current.event);
            if commit.outcome == Outcome::Delivered {
                lane.delivered_seq = current.seq;
            }
            lane.keep_payload(current.seq, current.event, limits.log_payloads);
        }
        (Outcome::Failed(_), _) if is_recovery => {
            current.was_attempted = true;
            lane.current = Some(current);
        }
        (Outcome::Failed(reason), _) if is_split => {
            if is_same_epoch && reason == FailureReason::Timeout {
                endpoint.health.start_probing(number(&lane.id), 0);
            }
            current.retry_cycle += 1;
            (current.was_attempted, current.retry_ms) = (true, None);
            lane.current = Some(current);
        }
        (Outcome::Failed(_), AfterFailure::Drop) => {
            endpoint.drop_event(current.seq, current.event, DropReason::Retries, operation);
            dropped = true;
        }
        (Outcome::Failed(_), next @ (AfterFailure::RetryAfter(_) | AfterFailure::Hold)) => {
            let delay = if let AfterFailure::RetryAfter(delay) = next { delay } else { Duration::ZERO };
            // Otherwise the event starts a new retry cycle when the endpoint is enabled.
            if counts && !disabled {
                let not_before_ms = endpoint.health.probe.map_or(0, |probe| probe.not_before_ms);
                retry_ms = Some(not_before_ms.max(ended_ms + millis(delay)));
                current.attempt += 1;
            }
            (current.was_attempted, current.retry_ms) = (true, retry_ms);
            lane.current = Some(current);
        }
    }
    let follower_rows = followers::finish(endpoint, lane, commit, limits.log_payloads);
    endpoint.update_health(lane, commit.outcome, is_recovery, dropped, operation);

    let has_failed = matches!(commit.outcome, Outcome::Failed(_));
    let next_attempt_ms = match is_recovery && has_failed {
        true => endpoint.health.probe.map(|probe| probe.not_before_ms),
        false => retry_ms.filter(|_| !is_unwanted),
    };
    let next_step = match next_attempt_ms {
        Some(at_ms) => await_retry(endpoint, lane, at_ms, operation.now_ms),
        None => {
            let may_continue =
                commit.wants_next && lane.pool == previous_pool && retry_ms.is_none() && !is_before_erasure;
            let lease = lease.filter(|_| may_continue);
            continue_lane(endpoint, lane, commit.token, lease.map(|lease| lease.end_ms), operation)
        }
    };
    let next_attempt_ms = next_attempt_ms.filter(|_| matches!(next_step, NextStep::Waiting { .. }));
    let row = if is_erased { commit.row.without_contact() } else { AttemptRow::clone(&commit.row) };
    let row = if is_before_erasure && row.shares_request() { row.summary() } else { row };
    for (seq, row) in std::iter::once((commit.seq, row)).chain(follower_rows) {
        if !row.outcome.is_skip() && !is_split {
            endpoint.statistics.count_attempt(operation.now_ms, row.duration_ms, has_failed, dropped);
        }
        endpoint.attempts_log.push(Attempt { number: 0, seq, at_ms: ended_ms, next_attempt_ms, row }, limits);
    }
    let recovered = is_recovery && commit.outcome == Outcome::Delivered;
    CommitResult { next_step, disabled, exhausted, dropped, recovered }
}

/// Waits for the retry of the current event. Only the prober of a failing endpoint does so.
fn await_retry(endpoint: &mut EndpointState, lane: &mut Lane, retry_ms: u64, now_ms: u64) -> NextStep {
    if endpoint.health.turn_of(number(&lane.id), now_ms) == Turn::AfterProber {
        lane.hold(now_ms);
        return NextStep::Held;
    }
    lane.wait_until(retry_ms);
    waiting(retry_ms, now_ms)
}

/// Continues a lane that does not wait for a retry. If the worker may continue, `lease_end_ms` is the end of its lease.
fn continue_lane(
    endpoint: &mut EndpointState,
    lane: &mut Lane,
    token: Token,
    lease_end_ms: Option<u64>,
    operation: &Operation<'_>,
) -> NextStep {
    if lane.is_idle() {
        return NextStep::Idle;
    }
    match endpoint.admit(lane, lease_end_ms.is_some(), operation.now_ms) {
        Admission::Held => return NextStep::Held,
        Admission::Waiting(at_ms) => {
            lane.lease = None;
            return waiting(at_ms, operation.now_ms);
        }
        Admission::Admitted => {}
    }
    let Some(end_ms) = lease_end_ms else {
        lane.make_ready(operation.now_ms);
        return NextStep::Ready;
    };
    let renewed_ms = operation.lease_end_ms();
    let is_recent = end_ms + millis(LEASE_RENEWAL) >= renewed_ms;
    let end_ms = if is_recent { end_ms } else { renewed_ms };
    let lease = lane.lease(token, end_ms, &endpoint.config, endpoint.enable_epoch, &endpoint.health);
    NextStep::Next(Box::new(lease))
}

fn waiting(at_ms: u64, now_ms: u64) -> NextStep {
    NextStep::Waiting { at_ms, wait: Duration::from_millis(at_ms.saturating_sub(now_ms)) }
}

/// Records what a failed attempt says about its endpoint. Returns whether this disabled the endpoint.
fn record_failure(
    endpoint: &mut EndpointState,
    lane: &Lane,
    commit: &Commit,
    ended_ms: u64,
    shared_quota: &mut ErrorQuota,
    operation: &mut Operation<'_>,
) -> bool {
    let scope = failure_scope(commit.outcome, commit.row.status, operation.policy.gone);
    if scope == FailureScope::Gone {
        endpoint.disable(DisableReason::Gone, shared_quota, operation);
        return true;
    }
    let is_repeated = scope == FailureScope::TokenServer && {
        let interval_ms = TOKEN_FAILURE_INTERVAL_MS.min(millis(operation.policy.quota.window));
        let quota = match operation.policy.quota.scope {
            QuotaScope::Workspace => &*shared_quota,
            QuotaScope::Endpoint => &endpoint.error_quota,
        };
        quota.failures.has_recent(&endpoint.id, ended_ms, interval_ms)
    };
    let counts = endpoint.health.counts(lane.failures_at_lease) && !is_repeated;
    if counts && count_failure(endpoint, shared_quota, ended_ms, operation) {
        return true;
    }
    if matches!(scope, FailureScope::Endpoint | FailureScope::TokenServer) {
        let wait = commit.retry_after.filter(|wait| !wait.is_zero());
        let not_before_ms = wait.map_or(0, |wait| ended_ms + millis(wait));
        endpoint.health.start_probing(number(&lane.id), not_before_ms);
    }
    false
}

/// Counts a failure in the window of the error quota. Returns whether this disabled the endpoint.
fn count_failure(
    endpoint: &mut EndpointState,
    shared_quota: &mut ErrorQuota,
    ended_ms: u64,
    operation: &mut Operation<'_>,
) -> bool {
    let (now_ms, policy) = (operation.now_ms, operation.policy.quota);
    let window_ms = millis(policy.window);
    endpoint.health.counted_failures += 1;
    endpoint.change_pace(now_ms, |pace| pace.record_failure(now_ms));
    let (quota, owner) = match policy.scope {
        QuotaScope::Workspace => (&mut *shared_quota, endpoint.workspace.as_str()),
        QuotaScope::Endpoint => (&mut endpoint.error_quota, endpoint.id.as_str()),
    };
    quota.failures.record(ended_ms, &endpoint.id);
    quota.failures.expire(now_ms, window_ms);
    let count = quota.failures.count();
    if exceeds(count, policy.limit) {
        endpoint.disable(DisableReason::Quota, shared_quota, operation);
        return true;
    }
    let was_warned = quota.warned_ms.is_some_and(|warned_ms| warned_ms + window_ms > now_ms);
    if crosses_half(count, policy.limit) && !was_warned {
        quota.warned_ms = Some(now_ms);
        let id = format!("warning-{owner}-{now_ms}");
        let notice = endpoint.notice(NoticeKind::Warning, id, WarningReason::Quota.as_str(), now_ms);
        let notice = Notice { count: Some(count.into()), ..notice };
        operation.outbox(&endpoint.workspace).record_unless_full(&notice);
    }
    false
}
