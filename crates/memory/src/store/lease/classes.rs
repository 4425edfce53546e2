//! The classes of outcomes, and what each does to its lane and endpoint. The scripts of the Redis store have the same
//! classes and functions.

use recadero_core::clock::millis;
use recadero_core::decide::attempt::{FailureReason, Outcome};
use recadero_core::decide::health::{FailureScope, Probe, failure_scope};
use recadero_core::decide::notice::{DisableReason, DropReason, EnableReason};
use recadero_core::decide::retry::AfterFailure;
use recadero_core::store::lease::Commit;

use super::followers;
use crate::store::state::{CurrentEvent, EndpointState, ErrorQuota, Lane, Operation, is_wanted, number};

/// What an outcome means. The method of [`Recorder`] with the same name describes each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Class {
    Delivery,
    Skip,
    Recovery,
    FailedRecovery,
    Split,
    LateFailure,
    Failure,
}

pub fn classify(endpoint: &EndpointState, commit: &Commit) -> Class {
    let is_same_epoch = commit.enable_epoch == endpoint.enable_epoch;
    // A disabled endpoint makes attempts only to find out whether it has recovered.
    let is_recovery = is_same_epoch && endpoint.disabled.is_some();
    match commit.outcome {
        Outcome::Skipped(_) => Class::Skip,
        Outcome::Delivered if is_recovery => Class::Recovery,
        Outcome::Delivered => Class::Delivery,
        Outcome::Failed(_) if is_recovery => Class::FailedRecovery,
        Outcome::Failed(_) if commit.row.is_split() => Class::Split,
        Outcome::Failed(_) if !is_same_epoch => Class::LateFailure,
        Outcome::Failed(_) => Class::Failure,
    }
}

/// What recording an outcome has done.
#[derive(Default)]
pub struct Effect {
    pub is_disabled: bool,
    /// Whether it is disabled because the head is held.
    pub is_exhausted: bool,
    pub is_dropped: bool,
    /// When the head is attempted again.
    pub retry_at_ms: Option<u64>,
    /// Whether the head does not wait for that, because it will be skipped.
    pub is_unwanted: bool,
}

/// A commit, and all that it can change.
pub struct Recorder<'a, 'o> {
    pub endpoint: &'a mut EndpointState,
    /// It is not among the lanes of the endpoint at the moment.
    pub lane: &'a mut Lane,
    pub commit: &'a Commit,
    pub shared_quota: &'a mut ErrorQuota,
    pub operation: &'a mut Operation<'o>,
    /// When the attempt ended, on the store's clock.
    pub ended_ms: u64,
    /// Whether events of the lane were erased during the attempt.
    pub is_before_erasure: bool,
}

impl Recorder<'_, '_> {
    /// An event or a batch was delivered.
    pub fn record_delivery(&mut self) -> Effect {
        let now_ms = self.operation.now_ms;
        self.finish_delivered();
        if self.endpoint.health.is_prober(number(&self.lane.id)) {
            self.endpoint.end_probing(now_ms);
        }
        self.endpoint.change_pace(now_ms, |pace| pace.record_delivery(now_ms));
        self.endpoint.end_start_if_empty();
        Effect::default()
    }

    /// The head was skipped. Its token is returned.
    pub fn record_skip(&mut self) -> Effect {
        self.finish_head();
        self.endpoint.health.pace.return_token();
        self.endpoint.end_start_if_empty();
        Effect::default()
    }

    /// A disabled endpoint has delivered an event, which enables it.
    pub fn record_recovery(&mut self) -> Effect {
        self.finish_delivered();
        self.endpoint.enable(EnableReason::Recovered, self.operation);
        Effect::default()
    }

    /// A disabled endpoint has not recovered. This uses no attempt.
    pub fn record_failed_recovery(&mut self) -> Effect {
        self.head().was_attempted = true;
        self.count_failure(false);
        self.endpoint.health.failed_recoveries += 1;
        self.endpoint.schedule_recovery(self.operation);
        Effect { retry_at_ms: self.endpoint.health.probe.map(|probe| probe.not_before_ms), ..Effect::default() }
    }

    /// A batch is split. Its head keeps its attempt, and makes it again at once.
    pub fn record_split(&mut self) -> Effect {
        let is_same_epoch = self.commit.enable_epoch == self.endpoint.enable_epoch;
        if is_same_epoch && self.commit.outcome == Outcome::Failed(FailureReason::Timeout) {
            self.endpoint.health.start_probing(number(&self.lane.id), 0);
        }
        let head = self.head();
        head.retry_cycle += 1;
        head.was_attempted = true;
        head.retry_ms = None;
        Effect::default()
    }

    /// An attempt has failed that began before the endpoint was disabled or enabled. It says nothing about the endpoint.
    pub fn record_late_failure(&mut self) -> Effect {
        Effect { is_dropped: self.use_attempt(), ..Effect::default() }
    }

    /// An attempt has failed, and its event is charged for it.
    pub fn record_failure(&mut self) -> Effect {
        let commit = self.commit;
        let scope = failure_scope(commit.outcome, commit.row.status, self.operation.policy.gone);
        let mut effect = Effect::default();
        if scope == FailureScope::Gone {
            self.disable_after_failure(DisableReason::Gone);
            effect.is_disabled = true;
        } else if self.counts_in_quota(scope) && self.exceeds_quota() {
            self.disable_after_failure(DisableReason::Quota);
            effect.is_disabled = true;
        } else if scope != FailureScope::Event {
            let wait = commit.retry_after.filter(|wait| !wait.is_zero());
            let not_before_ms = wait.map_or(0, |wait| self.ended_ms + millis(wait));
            self.endpoint.health.start_probing(number(&self.lane.id), not_before_ms);
        }
        effect.is_dropped = self.use_attempt();
        if effect.is_dropped || effect.is_disabled {
            return effect;
        }

        let is_wanted = self.is_still_wanted();
        if commit.next == AfterFailure::Hold && is_wanted {
            self.disable_after_failure(DisableReason::Exhausted);
            return Effect { is_disabled: true, is_exhausted: true, ..effect };
        }
        let delay_ms = if let AfterFailure::RetryAfter(delay) = commit.next { millis(delay) } else { 0 };
        let not_before_ms = self.endpoint.health.probe.map_or(0, |probe| probe.not_before_ms);
        let retry_at_ms = Some(not_before_ms.max(self.ended_ms + delay_ms));
        let head = self.head();
        head.attempt += 1;
        head.retry_ms = retry_at_ms;
        Effect { retry_at_ms, is_unwanted: !is_wanted, ..effect }
    }

    fn head(&mut self) -> &mut CurrentEvent {
        self.lane.current.as_mut().expect("the commit is for the current event")
    }

    fn take_head(&mut self) -> CurrentEvent {
        self.lane.current.take().expect("the commit is for the current event")
    }

    /// Moves the head to the kept payloads.
    fn finish_head(&mut self) {
        let head = self.take_head();
        self.endpoint.remove_from_backlog(&head.event);
        self.lane.keep_payload(head.seq, head.event, self.operation.policy.limits.log_payloads);
    }

    /// Moves the head and its followers to the kept payloads, and counts those that were sent.
    fn finish_delivered(&mut self) {
        self.finish_head();
        self.lane.delivered_seq = self.commit.seq;
        self.endpoint.statistics.count_attempt(self.operation.now_ms, self.commit.row.duration_ms, false, false);
        followers::finish(self.endpoint, self.lane, self.commit, self.operation);
    }

    /// Counts a failed attempt in the statistics.
    fn count_failure(&mut self, is_dropped: bool) {
        self.endpoint.statistics.count_attempt(self.operation.now_ms, self.commit.row.duration_ms, true, is_dropped);
    }

    /// The head has used an attempt. After its last one it is dropped, unless it is held. Returns whether it was dropped.
    fn use_attempt(&mut self) -> bool {
        let head = self.head();
        head.was_attempted = true;
        head.retry_ms = None;
        let is_dropped = self.commit.next == AfterFailure::Drop;
        if is_dropped {
            self.drop_head();
        }
        self.count_failure(is_dropped);
        is_dropped
    }

    /// Drops the head after its last attempt. If its lane is the prober, another one takes over.
    fn drop_head(&mut self) {
        let head = self.take_head();
        self.endpoint.drop_event(head.seq, head.event, DropReason::Retries, self.operation);
        if self.endpoint.health.is_prober(number(&self.lane.id)) {
            self.endpoint.health.probe = self.endpoint.health.probe.map(|probe| Probe { lane: None, ..probe });
            self.endpoint.choose_prober(self.operation);
        }
        self.endpoint.end_start_if_empty();
    }

    fn disable_after_failure(&mut self, reason: DisableReason) {
        self.endpoint.disable(reason, self.shared_quota, self.operation);
    }

    /// Whether the head is still to be sent. The endpoint may have changed during the attempt, or the event been erased.
    fn is_still_wanted(&self) -> bool {
        let config = &self.endpoint.config;
        let has_changed = self.commit.config.version != config.version || self.is_before_erasure;
        !has_changed || self.lane.current.as_ref().is_some_and(|head| is_wanted(config, &head.event))
    }
}
