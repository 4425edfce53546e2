//! Records the outcomes of attempts, and continues their lanes. The rules are in the documentation of [`Commit`].

use std::time::Duration;

use recadero_core::attempts::health::Turn;
use recadero_core::process::clock::millis;
use recadero_core::store::lease::{Commit, CommitResult, LEASE_RENEWAL, NextStep, Token};
use recadero_core::store::records::{Applied, Attempt, AttemptRow, Consequence};

use super::classes::{Class, Effect, Recorder, classify};
use super::followers;
use crate::store::state::{Admission, EndpointState, ErrorQuota, Lane, LastCommit, Operation, WorkspaceState, number};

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
    CommitResult {
        next_step,
        disabled: false,
        exhausted: false,
        dropped: false,
        recovered: false,
        excused: false,
        provoked: false,
    }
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
        NextStep::Next(_) if lane.may_have_missed_erasure() => {
            lane.lease = None;
            lane.make_ready(operation.now_ms);
            result.next_step = NextStep::Ready;
        }
        NextStep::Next(_) => {
            lane.has_token = true;
            let end_ms = operation.lease_end_ms().max(lane.leased_until_ms(operation.now_ms));
            result.next_step = continue_lane(endpoint, lane, token, Some(end_ms), operation);
        }
        NextStep::Waiting { at_ms, wait } => *wait = Duration::from_millis(at_ms.saturating_sub(operation.now_ms)),
        _ => {}
    }
    result
}

/// Records the outcome of the current attempt with the function of its class, and continues the lane.
fn record(
    endpoint: &mut EndpointState,
    lane: &mut Lane,
    commit: &Commit,
    shared_quota: &mut ErrorQuota,
    operation: &mut Operation<'_>,
) -> CommitResult {
    let class = classify(endpoint, lane, commit, operation);
    let ended_ms = operation.now_ms.saturating_sub(millis(commit.ended_ago));
    let is_before_erasure = lane.may_have_missed_erasure();
    let lease = lane.lease.take();
    let mut rows = rows_of(lane, commit, is_before_erasure);
    let previous_pool = lane.pool;
    lane.pool = commit.pool_after(previous_pool);
    if let Some(batch) = commit.sent_batch() {
        lane.batch_size.record(batch, operation.now_ms);
    }

    let mut recorder = Recorder { endpoint, lane, commit, shared_quota, operation, ended_ms, is_before_erasure };
    let effect = match class {
        Class::Delivery => recorder.record_delivery(),
        Class::Skip => recorder.record_skip(),
        Class::Recovery => recorder.record_recovery(),
        Class::FailedRecovery => recorder.record_failed_recovery(),
        Class::Split => recorder.record_split(),
        Class::LateFailure => recorder.record_late_failure(),
        Class::ExcusedFailure => recorder.record_excused_failure(),
        Class::Provoked429 => recorder.record_provoked_429(),
        Class::Failure => recorder.record_failure(),
    };

    let (_, row) = &mut rows[0];
    row.applied = Applied::of(row.limits(), consequence_of(class, &effect, endpoint));
    let next_attempt_ms = if effect.is_unwanted { None } else { effect.retry_at_ms };
    let next_step = match next_attempt_ms {
        Some(at_ms) => await_retry(endpoint, lane, at_ms, operation.now_ms),
        None => {
            let may_continue = lane.pool == previous_pool && !effect.is_unwanted && !is_before_erasure;
            let lease_end_ms = if commit.wants_next && may_continue { lease.map(|lease| lease.end_ms) } else { None };
            continue_lane(endpoint, lane, commit.token, lease_end_ms, operation)
        }
    };
    for (seq, row) in rows {
        let attempt = Attempt { number: 0, seq, at_ms: ended_ms, next_attempt_ms, row };
        endpoint.log(attempt, operation);
    }
    CommitResult {
        next_step,
        disabled: effect.is_disabled,
        exhausted: effect.is_exhausted,
        dropped: effect.is_dropped,
        recovered: class == Class::Recovery,
        excused: class == Class::ExcusedFailure,
        provoked: class == Class::Provoked429,
    }
}

/// The consequence of an attempt, unless its row shows that anyway.
fn consequence_of(class: Class, effect: &Effect, endpoint: &EndpointState) -> Option<Consequence> {
    match class {
        Class::Delivery | Class::Skip | Class::Split => None,
        Class::Recovery | Class::FailedRecovery => Some(Consequence::AutomaticTry),
        _ if effect.is_dropped => Some(Consequence::Dropped),
        _ if endpoint.disabled.is_some() => Some(Consequence::Held),
        Class::LateFailure => Some(Consequence::Retry),
        Class::ExcusedFailure | Class::Provoked429 | Class::Failure => None,
    }
}

/// The rows for the attempts log, each with the number of its event. They lack what was erased during the attempt, although
/// the worker had it.
fn rows_of(lane: &Lane, commit: &Commit, is_before_erasure: bool) -> Vec<(u64, AttemptRow)> {
    let mut row = AttemptRow::clone(&commit.row);
    if commit.body_bytes > 0 && lane.current.as_ref().is_some_and(|current| current.event.is_erased()) {
        row = row.without_contact();
    }
    if is_before_erasure && row.shares_request() {
        row = row.summary();
    }
    std::iter::once((commit.seq, row)).chain(followers::rows(lane, commit)).collect()
}

/// Waits for the retry of the current event. While the endpoint is failing, only its prober and witness do so.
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
