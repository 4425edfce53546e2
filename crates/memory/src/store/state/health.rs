//! Applies the rules of [`attempts::health`](recadero_core::attempts::health) to the lanes of an endpoint.

use std::sync::Arc;

use recadero_core::attempts::health::{LaneNumber, Probe, Turn, recovery_ms, resume_ms};
use recadero_core::ids::LaneId;
use recadero_core::reporting::audit::{ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::{DisableReason, EnableReason, NoticeKind};
use recadero_core::settings::pace::{Pace, Rate};
use recadero_core::store::records::{Config, Disabled};

use super::endpoint::EndpointState;
use super::lane::{Lane, number};
use super::{ErrorQuota, Operation};

/// Whether a lane can be leased.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// It can be leased now.
    Admitted,
    /// It is due again at this time, in Unix milliseconds.
    Waiting(u64),
    /// It is held.
    Held,
}

impl EndpointState {
    /// Decides whether a lane can be leased, and puts it into the right state if not. Without `makes_attempt`, the lane only
    /// becomes ready, and a later claim decides when it has to wait.
    ///
    /// The lane is not in [`Self::lanes`] at the moment.
    pub fn admit(&mut self, lane: &mut Lane, makes_attempt: bool, now_ms: u64) -> Admission {
        let can_recover = self.disabled.is_some() && self.health.probe.is_some() && !self.is_paused;
        if !self.may_send() && !can_recover {
            lane.hold(now_ms);
            return Admission::Held;
        }
        if !lane.has_failed() {
            self.health.offer_witness(number(&lane.id));
        }
        match self.health.turn_of(number(&lane.id), now_ms) {
            Turn::From(at_ms) if makes_attempt => {
                lane.wait_until(at_ms);
                return Admission::Waiting(at_ms);
            }
            Turn::AfterProber => {
                lane.hold(now_ms);
                return Admission::Held;
            }
            Turn::Now | Turn::From(_) => {}
        }
        let pace = &mut self.health.pace;
        // A repeated claim already has its token, and its place among the attempts in flight.
        let is_repeated = lane.has_token && lane.lease.is_some();
        if !pace.is_limited() || !makes_attempt || is_repeated {
            return Admission::Admitted;
        }
        if self.health.probe.is_none() && pace.is_idle(now_ms) {
            pace.forget_found();
            if !pace.is_limited() {
                return Admission::Admitted;
            }
        }
        let in_flight = self.lanes.values().filter(|lane| lane.is_leased(now_ms)).count();
        if pace.in_flight_max().is_some_and(|max| in_flight >= max as usize) {
            let at_ms = now_ms + pace.token_interval_us().div_ceil(1_000);
            match lane.has_token {
                true => lane.wait_with_token(at_ms),
                false => lane.wait_until(at_ms),
            }
            return Admission::Waiting(at_ms);
        }
        if lane.has_token {
            return Admission::Admitted;
        }
        let valid_ms = pace.take_token(now_ms);
        if valid_ms > now_ms {
            lane.wait_with_token(valid_ms);
            return Admission::Waiting(valid_ms);
        }
        Admission::Admitted
    }

    /// A gentle start ends when no event waits. A found pace does not.
    pub fn end_start_if_empty(&mut self) {
        if self.backlog_events == 0 && self.spilled.is_none() {
            self.health.pace.ramp = self.health.pace.found();
        }
    }

    /// Applies a 429 to the pace, before it pauses the endpoint for this long.
    pub fn record_429(&mut self, pause_ms: u64, now_ms: u64) {
        let begins_refusal = self.health.probe.is_none();
        // The prober must not wait behind the tokens of lanes that will be held.
        if begins_refusal && self.health.pace.found().is_some() {
            self.return_tokens(now_ms);
        }
        let previous = self.throttling;
        let mut next = previous;
        self.change_pace(now_ms, |pace| next = previous.record_429(pace, begins_refusal, pause_ms, now_ms));
        self.throttling = next;
    }

    /// Changes a gentle start or a found pace. Lanes that wait for a token of the previous pace give it back and ask again.
    /// The measured progress belongs to that pace too.
    pub fn change_pace(&mut self, now_ms: u64, mut change: impl FnMut(&mut Pace)) {
        let previous = self.health.pace;
        change(&mut self.health.pace);
        if self.health.pace.token_interval_us() == previous.token_interval_us() {
            return;
        }
        self.readings = None;
        self.health.pace = previous;
        self.return_tokens(now_ms);
        change(&mut self.health.pace);
    }

    /// Lanes that wait for a token give it back and ask again.
    fn return_tokens(&mut self, now_ms: u64) {
        if let Some(first_ms) = self.lanes.values().filter(|lane| lane.has_token).filter_map(Lane::due_ms).min() {
            self.health.pace.taken_until_us = first_ms * 1_000;
        }
        for lane in self.lanes.values_mut().filter(|lane| lane.has_token) {
            lane.make_ready(now_ms);
        }
    }

    /// The prober or the witness has delivered its event. The other lanes continue one after another.
    pub fn end_probing(&mut self, now_ms: u64) {
        self.dismiss_witness(now_ms);
        self.health.probe = None;
        for (position, id) in self.lanes_in_order_of_waiting().into_iter().enumerate() {
            if let Some(lane) = self.lanes.get_mut(&id) {
                lane.lease = None;
                lane.resume_at(resume_ms(now_ms, position), now_ms);
            }
        }
    }

    /// Replaces a prober or a witness that has no event left by the lane that has waited longest.
    pub fn choose_prober(&mut self, operation: &mut Operation<'_>) {
        let Some(probe) = self.health.probe else { return };
        if !self.has_events(probe.lane) {
            self.dismiss_witness(operation.now_ms);
            let lane = self.release_longest_waiting(operation, |_| true);
            self.health.probe = self.health.probe.map(|probe| Probe { lane, ..probe });
        }
        if probe.trials.is_some() && !self.has_events(self.health.witness()) {
            let prober = self.health.probe.and_then(|probe| probe.lane);
            let is_fit = |lane: &Lane| !lane.has_failed() && Some(number(&lane.id)) != prober;
            let witness = self.release_longest_waiting(operation, is_fit);
            self.health.set_witness(witness);
        }
    }

    /// Whether this is a lane of the oldest generation that is not idle.
    fn has_events(&self, wanted: Option<LaneNumber>) -> bool {
        self.oldest_lanes().any(|lane| Some(number(&lane.id)) == wanted && !lane.is_idle())
    }

    /// Makes the held lane ready that has waited longest among those that are fit, and returns it.
    fn release_longest_waiting(
        &mut self,
        operation: &mut Operation<'_>,
        is_fit: impl Fn(&Lane) -> bool,
    ) -> Option<LaneNumber> {
        let next = self.lanes_in_order_of_waiting().into_iter().find(|id| is_fit(&self.lanes[id]));
        let lane = self.lanes.get_mut(&next?)?;
        lane.make_ready(operation.now_ms);
        operation.ready.push(lane.id.clone());
        Some(number(&lane.id))
    }

    /// The witness becomes a lane like the others. If it waits for its trial, it is held.
    fn dismiss_witness(&mut self, now_ms: u64) {
        let witness = self.health.witness();
        let lane = self.lanes.values_mut().find(|lane| Some(number(&lane.id)) == witness);
        if let Some(lane) = lane.filter(|lane| lane.is_waiting(now_ms) && !lane.has_token) {
            lane.hold(now_ms);
        }
        self.health.set_witness(None);
    }

    /// No lane but the prober is tried.
    pub fn end_trials(&mut self, now_ms: u64) {
        self.dismiss_witness(now_ms);
        self.health.probe = self.health.probe.map(|probe| Probe { trials: None, ..probe });
    }

    /// Ends a pause that the receiver has asked for. The prober makes its attempt now. Lanes that were told to wait at the
    /// same time follow when it has delivered.
    pub fn end_pause(&mut self, now_ms: u64) {
        if self.disabled.is_some() || !self.health.end_pause(now_ms) {
            return;
        }
        for lane in self.lanes.values_mut() {
            if lane.is_waiting(now_ms) && !lane.has_token {
                lane.retry_now(now_ms);
            } else if lane.is_held() {
                lane.forget_retry();
            }
        }
    }

    /// When the prober makes its next attempt. `None` without one, and while its attempt is in progress.
    pub fn next_probe_ms(&self, now_ms: u64) -> Option<u64> {
        let probe = self.health.probe?;
        let due_ms = match self.lanes.values().find(|lane| Some(number(&lane.id)) == probe.lane) {
            Some(lane) => lane.due_ms().filter(|_| !lane.is_leased(now_ms))?,
            None => 0,
        };
        Some(due_ms.max(probe.not_before_ms)).filter(|at_ms| *at_ms > 0)
    }

    /// Whether events wait because of the endpoint's rate, a gentle start or a found pace.
    pub fn is_paced(&self, now_ms: u64) -> bool {
        let may_send = self.may_send() && self.health.probe.is_none();
        may_send && self.waiting_events() > 0 && self.health.pace.delays_events(now_ms)
    }

    /// The held lanes of the oldest generation, those that have waited longest first.
    fn lanes_in_order_of_waiting(&self) -> Vec<LaneId> {
        let held = self.oldest_lanes().filter_map(|lane| Some((lane.held_since_ms()?, lane.id.clone())));
        let mut held: Vec<_> = held.collect();
        held.sort();
        held.into_iter().map(|(_, id)| id).collect()
    }

    /// Disables the endpoint. Its failures leave the window of the error quota.
    pub fn disable(&mut self, reason: DisableReason, shared_quota: &mut ErrorQuota, operation: &mut Operation<'_>) {
        shared_quota.failures.remove_endpoint(&self.id);
        self.error_quota.failures.remove_endpoint(&self.id);
        self.enable_epoch += 1;
        self.disabled = Some(Disabled { reason, at_ms: operation.now_ms });
        self.health.pace.ramp = None;
        self.health.failed_recoveries = 0;
        self.schedule_recovery(operation);
        let id = format!("disabled-{}-{}", self.id, self.enable_epoch);
        let notice = self.notice(NoticeKind::Disabled, id, reason.as_str(), operation.now_ms);
        operation.outbox(&self.workspace).record(&notice, notice.at_ms);
        let actor = match reason {
            DisableReason::Quota => ActorKind::Quota,
            DisableReason::Gone => ActorKind::Gone,
            DisableReason::Exhausted => ActorKind::Exhausted,
            DisableReason::Manual | DisableReason::Unverified => return,
        };
        let entry = AuditEntry::automatic(actor, AuditAction::EndpointDisabled, &self.id, self.enable_epoch);
        operation.record_audit(&self.workspace, entry);
    }

    /// Determines when a disabled endpoint is probed, if at all. The prober stays.
    pub fn schedule_recovery(&mut self, operation: &Operation<'_>) {
        let policy = operation.policy;
        let recovers = self.config.recover && !policy.recovery.is_empty();
        let disabled = self.disabled.filter(|disabled| recovers && disabled.reason.allows_recovery());
        let lane = self.health.probe.filter(|_| self.health.failed_recoveries > 0).and_then(|probe| probe.lane);
        self.health.probe = disabled.and_then(|disabled| {
            let failed = self.health.failed_recoveries;
            let not_before_ms = recovery_ms(&policy.recovery, failed, disabled.at_ms, operation.now_ms)?;
            Some(Probe { lane, not_before_ms, trials: None })
        });
    }

    /// Ends the automatic recovery for this enable epoch.
    pub fn end_recovery(&mut self) {
        self.health.probe = None;
        self.recovery_ended_in = Some(self.enable_epoch);
    }

    /// Schedules a recovery that has ended too early, because the last probe failed while the clock was far ahead.
    pub fn resume_recovery(&mut self, operation: &mut Operation<'_>) {
        if self.disabled.is_some() && self.health.probe.is_none() && self.recovery_ended_in != Some(self.enable_epoch) {
            self.schedule_recovery(operation);
            self.choose_prober(operation);
        }
    }

    /// Enables the endpoint. Lanes that wait become ready as well, and start a new retry cycle.
    pub fn enable(&mut self, reason: EnableReason, operation: &mut Operation<'_>) {
        self.enable_epoch += 1;
        (self.disabled, self.held) = (None, None);
        self.health.probe = None;
        self.health.last_failure = None;
        if operation.policy.gentle_enable && self.backlog_events > 0 {
            self.health.pace.start_gently();
        }
        let id = format!("enabled-{}-{}", self.id, self.enable_epoch);
        let notice = self.notice(NoticeKind::Enabled, id, reason.as_str(), operation.now_ms);
        operation.outbox(&self.workspace).record(&notice, notice.at_ms);
        if reason == EnableReason::Recovered {
            let (actor, action) = (ActorKind::Recovery, AuditAction::EndpointEnabled);
            let entry = AuditEntry::automatic(actor, action, &self.id, self.enable_epoch);
            operation.record_audit(&self.workspace, entry);
        }
        let now_ms = operation.now_ms;
        self.release_lanes(operation, |lane| lane.is_held() || lane.is_waiting(now_ms));
    }

    /// Applies a configuration. `default_rate` is that of the workspace.
    pub fn configure(&mut self, config: &Config, default_rate: Option<Rate>, operation: &mut Operation<'_>) {
        let has_changed = self.config.recover != config.recover;
        let has_new_url = self.config.url != config.url;
        self.config = Arc::new(config.clone());
        self.set_rate(config.rate_under(default_rate), operation);
        if has_new_url {
            self.change_pace(operation.now_ms, Pace::forget_found);
        }
        if has_changed && self.disabled.is_some() {
            self.schedule_recovery(operation);
            self.choose_prober(operation);
        }
    }

    /// Applies a configured rate. Another one ends a found pace. Lanes that wait for a token of the previous rate ask again.
    pub fn set_rate(&mut self, rate: Option<Rate>, operation: &mut Operation<'_>) {
        let previous = self.health.pace;
        self.health.pace.set_rate(rate);
        if (previous.interval_us, previous.burst) == (self.health.pace.interval_us, self.health.pace.burst) {
            self.health.pace = previous;
        } else {
            self.health.pace.forget_found();
            self.release_lanes(operation, |lane| lane.has_token);
        }
    }
}
