//! The classes of outcomes, and what each does to its lane and endpoint. The scripts of the Redis store have the same
//! classes and functions.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::health::outage::Evidence;
use recadero_core::attempts::health::{FailureScope, Probe};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::reporting::notice::{DisableReason, DropReason, EnableReason};
use recadero_core::reporting::swallowed::Swallowed;
use recadero_core::settings::found_pace::provoked_for;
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
    ExcusedFailure,
    Provoked429,
    Failure,
}

pub fn classify(endpoint: &EndpointState, lane: &Lane, commit: &Commit, operation: &Operation<'_>) -> Class {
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
        Outcome::Failed(_) if is_excused(endpoint, commit, operation) => Class::ExcusedFailure,
        Outcome::Failed(_) if is_provoked(endpoint, lane, commit, operation) => Class::Provoked429,
        Outcome::Failed(_) => Class::Failure,
    }
}

fn is_excused(endpoint: &EndpointState, commit: &Commit, operation: &Operation<'_>) -> bool {
    let is_gone = commit.scope(operation.policy) == FailureScope::Gone;
    let has_failed = |other| endpoint.lanes.values().any(|lane| number(&lane.id) == other && lane.has_failed());
    !is_gone && endpoint.health.excuses(number(&commit.lane), commit.evidence(), has_failed, operation.now_ms)
}

/// Whether the failure is a 429 that our pace has [provoked](recadero_core::settings::found_pace).
fn is_provoked(endpoint: &EndpointState, lane: &Lane, commit: &Commit, operation: &Operation<'_>) -> bool {
    if commit.pause_after_429().is_none() || commit.is_channel_busy() {
        return false;
    }
    if endpoint.health.probe.is_some() {
        return endpoint.throttling.is_still_provoked(millis(provoked_for(operation.policy)), operation.now_ms);
    }
    let has_delivered = endpoint.lanes.values().chain([lane]).any(|lane| lane.delivered_seq > 0);
    has_delivered && (endpoint.backlog_events > 1 || endpoint.health.pace.ramp.is_some())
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
        if self.endpoint.health.note_delivery(number(&self.lane.id)) {
            self.endpoint.end_probing(now_ms);
        }
        let throttling = self.endpoint.throttling;
        self.endpoint.change_pace(now_ms, |pace| throttling.record_delivery(pace, now_ms));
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

    /// A batch is split. That is no evidence of an outage, because its size may be the only cause.
    pub fn record_split(&mut self) -> Effect {
        let delay_ms = millis(self.commit.repeat_delay(self.operation.policy));
        self.repeat_attempt((delay_ms > 0).then_some(self.ended_ms + delay_ms))
    }

    /// An attempt has failed in an outage for which another lane pays.
    pub fn record_excused_failure(&mut self) -> Effect {
        let evidence = self.commit.evidence();
        self.endpoint.health.note_excused(number(&self.lane.id), evidence, self.operation.now_ms);
        if evidence == Evidence::Conclusive {
            self.pause_endpoint();
        }
        let policy = self.operation.policy;
        let is_provoked = self.commit.pause_after_429().is_some()
            && self.endpoint.throttling.is_still_provoked(millis(provoked_for(policy)), self.operation.now_ms);
        let delay = if is_provoked { self.commit.first_provoked_wait() } else { self.commit.repeat_delay(policy) };
        self.repeat_uncharged(millis(delay))
    }

    /// Our pace has provoked a 429. It lowers the pace, and the endpoint pauses briefly.
    pub fn record_provoked_429(&mut self) -> Effect {
        let now_ms = self.operation.now_ms;
        if self.endpoint.health.probe.is_none() {
            self.endpoint.throttling.provoked_ms = now_ms;
        }
        let wait_ms = self.endpoint.throttling.provoked_wait_ms(millis(self.commit.first_provoked_wait()), now_ms);
        self.endpoint.record_429(wait_ms.max(self.commit.retry_after.map_or(0, millis)), now_ms);
        self.pause_endpoint();
        self.repeat_uncharged(wait_ms)
    }

    /// The head has failed, but uses neither an attempt nor the quota.
    fn repeat_uncharged(&mut self, delay_ms: u64) -> Effect {
        self.count_failure(false);
        let retry_at_ms = self.retry_time(delay_ms);
        self.repeat_attempt(Some(retry_at_ms))
    }

    /// An attempt has failed that began before the endpoint was disabled or enabled. It says nothing about the endpoint.
    pub fn record_late_failure(&mut self) -> Effect {
        Effect { is_dropped: self.use_attempt(), ..Effect::default() }
    }

    /// An attempt has failed, and its event is charged for it. A busy chat channel only makes it wait.
    pub fn record_failure(&mut self) -> Effect {
        let commit = self.commit;
        if commit.is_channel_busy() {
            self.pause_endpoint();
            return self.repeat_uncharged(millis(commit.repeat_delay(self.operation.policy)));
        }
        let scope = commit.scope(self.operation.policy);
        let mut effect = Effect::default();
        if scope == FailureScope::Gone {
            self.disable_after_failure(DisableReason::Gone);
            effect.is_disabled = true;
        } else if self.counts_in_quota(scope) && self.exceeds_quota() {
            self.disable_after_failure(DisableReason::Quota);
            effect.is_disabled = true;
        } else if commit.evidence() == Evidence::Conclusive {
            self.pause_endpoint();
        } else {
            self.endpoint.health.note_charged(number(&self.lane.id), commit.evidence(), self.operation.now_ms);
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
        let spread_ms = if self.endpoint.throttling.has_dropped { 0 } else { millis(commit.spread) };
        let retry_at_ms = Some(self.retry_time(delay_ms + spread_ms));
        let head = self.head();
        head.attempt += 1;
        head.retry_ms = retry_at_ms;
        Effect { retry_at_ms, is_unwanted: !is_wanted, ..effect }
    }

    /// Only the prober makes attempts, and not before the time that the receiver has asked for.
    fn pause_endpoint(&mut self) {
        let wait = self.commit.retry_after.filter(|wait| !wait.is_zero());
        let not_before_ms = wait.map_or(0, |wait| self.ended_ms + millis(wait));
        self.endpoint.health.start_probing(number(&self.lane.id), not_before_ms);
        self.endpoint.end_trials(self.operation.now_ms);
    }

    /// The end of a delay after the attempt, or of a longer pause of the endpoint.
    fn retry_time(&self, delay_ms: u64) -> u64 {
        let not_before_ms = self.endpoint.health.probe.map_or(0, |probe| probe.not_before_ms);
        not_before_ms.max(self.ended_ms + delay_ms)
    }

    /// The head keeps its attempt, and makes it again at this time, or at once.
    fn repeat_attempt(&mut self, retry_at_ms: Option<u64>) -> Effect {
        let head = self.head();
        head.retry_cycle += 1;
        head.was_attempted = true;
        head.retry_ms = retry_at_ms;
        Effect { retry_at_ms, is_unwanted: retry_at_ms.is_some() && !self.is_still_wanted(), ..Effect::default() }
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
        if self.commit.is_swallowed() {
            self.record_swallowed();
        }
        self.finish_head();
        self.lane.delivered_seq = self.commit.seq;
        self.endpoint.statistics.count_attempt(self.operation.now_ms, self.commit.row.duration_ms, false, false);
        followers::finish(self.endpoint, self.lane, self.commit, self.operation);
    }

    /// The request had the head of the lane, and its followers.
    fn record_swallowed(&mut self) {
        let now_ms = self.operation.now_ms;
        let events = || self.lane.events().take(1 + self.commit.followers.len()).map(|(_, event)| event);
        let first_ms = events().map(|event| event.first_at_ms.unwrap_or(event.at_ms)).min();
        let last_ms = events().map(|event| event.at_ms).max();
        let (Some(first_ms), Some(last_ms)) = (first_ms, last_ms) else { return };
        let (swallowed, warns) = Swallowed::record(self.endpoint.swallowed, first_ms..last_ms + 1, now_ms);
        self.endpoint.swallowed = Some(swallowed);
        if warns {
            let notice = self.endpoint.warning(WarningCause::Swallowed, now_ms);
            self.operation.outbox(&self.endpoint.workspace).record_unless_full(&notice);
        }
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
