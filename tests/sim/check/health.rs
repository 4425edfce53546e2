//! The part of the model for the health of endpoints: which event may be attempted while an endpoint is failing or
//! disabled, and how fast events may be sent.
//!
//! The trace does not show lanes. The event whose attempt failed stands for the lane of the prober.

use super::model::Model;
use super::outage::{LastFailure, Trials};
use super::state::{DeliveryKey, DeliveryState, Endpoint, Lease};
use super::{Invariant, Settings};
use crate::trace::Rate;

/// A gentle start ends at this pace.
const FULL_PACE: u32 = 1_000;

/// For how long the 429s of a provoked refusal use no attempts.
const PROVOKED_FOR_MS: u64 = 60_000;

/// The health of an endpoint. Times are in milliseconds.
#[derive(Default)]
pub struct Health {
    /// When a failure of the endpoint last counted in the error quota.
    pub last_counted: Option<usize>,
    pub last_failure: Option<LastFailure>,
    /// Set while only one event may use attempts: the endpoint is failing, or it is disabled and may recover.
    pub probe: Option<Probe>,
    /// When another event could last be attempted after that.
    pub resumed_ms: u64,
    /// Whether the endpoint may recover after the quota has disabled it, and how often that has failed.
    recover: bool,
    failed_recoveries: usize,
    pub rate: Option<Rate>,
    /// The requests since the rate was changed or the endpoint was enabled.
    requests_ms: Vec<u64>,
    gentle_start: Option<GentleStart>,
    /// When the last provoked refusal began, at the latest.
    provoked_ms: Option<u64>,
    /// When a 429 was last provoked or counted in the error quota, before the last commit.
    previous_429_ms: Option<u64>,
    /// Whether the last commit was such a 429, and the store has not reported the pace after it.
    has_new_429: bool,
    /// Whether the last commit was a failure.
    pub has_just_failed: bool,
    /// Whether there ever was a rate, a gentle start or a found pace.
    was_paced: bool,
}

/// Only one event may use attempts.
#[derive(Default)]
pub struct Probe {
    /// When this event is finished, the next one that is claimed takes its place.
    pub event: Option<DeliveryKey>,
    /// No attempt may be claimed before this time.
    pub not_before_ms: u64,
    /// Whether the endpoint may have recovered. A lane can become the prober while a paused process still attempts its
    /// event, and the trace does not show which lane that is.
    pub may_be_over: bool,
    /// Whether the witness may have been chosen while the prober was unknown.
    pub is_unsure: bool,
    /// Set while other events are tried.
    pub trials: Option<Trials>,
}

/// The attempts of an endpoint that was enabled with a backlog.
struct GentleStart {
    /// How many attempts may be in progress.
    pace: u32,
    /// The events that were delivered at this pace.
    delivered: u32,
}

impl Health {
    /// The time at which a retry that was due earlier takes place at the latest, if nothing delays it.
    pub fn delayed_until_ms(&self) -> u64 {
        self.resumed_ms.max(self.probe.as_ref().map_or(0, |probe| probe.not_before_ms))
    }

    /// Whether a rate, a gentle start or a found pace may have delayed an attempt.
    pub fn was_paced(&self) -> bool {
        self.was_paced
    }

    /// Another event may have become the first one of the prober's lane.
    pub fn forget_prober(&mut self) {
        if let Some(probe) = &mut self.probe {
            probe.event = None;
        }
        if let Some(last) = &mut self.last_failure {
            last.charged = None;
        }
    }

    pub fn change_rate(&mut self, rate: Option<Rate>) {
        self.rate = rate;
        self.requests_ms.clear();
        self.was_paced |= rate.is_some();
    }

    /// Whether the rate allows another request. Each lane can use one token later than planned, for example after a
    /// pause of its process.
    fn allows_request(&mut self, lanes: u16, now_ms: u64) -> bool {
        self.requests_ms.push(now_ms);
        let Some(Rate { events, per_seconds, burst }) = self.rate else { return true };
        let interval_ms = u64::from(per_seconds) * 1000 / u64::from(events);
        let allowed = |since_ms: u64| u64::from(burst) + u64::from(lanes) + (now_ms - since_ms) / interval_ms;
        self.requests_ms.iter().rev().zip(1..).all(|(since_ms, count)| count <= allowed(*since_ms))
    }

    /// Records a delivery, which can raise the pace of a gentle start.
    fn speed_up(&mut self) {
        let Some(start) = &mut self.gentle_start else { return };
        start.delivered += 1;
        if start.delivered >= start.pace {
            (start.pace, start.delivered) = (start.pace * 2, 0);
        }
        let has_reached_rate = self.rate.is_some_and(|rate| start.pace * rate.per_seconds >= rate.events);
        if start.pace >= FULL_PACE || has_reached_rate {
            self.gentle_start = None;
        }
    }
}

impl Endpoint {
    /// Checks whether an event may be attempted now. If no other is, it is the one that shows whether the endpoint has
    /// recovered.
    pub fn take_turn(&mut self, lease: &Lease, now_ms: u64) -> Result<(), &'static str> {
        let event = &lease.delivery;
        let is_waiting = |event: &DeliveryKey| self.deliveries[event].state == DeliveryState::Pending;
        let Some(probe) = &mut self.health.probe else {
            return if self.disabled.is_some() { Err("the endpoint is disabled") } else { Ok(()) };
        };
        if probe.may_be_over {
            self.health.resumed_ms = now_ms;
            return Ok(());
        }
        if now_ms < probe.not_before_ms {
            return Err("it is too early for this endpoint");
        }
        if probe.event.as_ref() == Some(event) {
            return Ok(());
        }
        match (probe.event.as_ref().is_some_and(is_waiting), &mut probe.trials) {
            (true, None) => return Err("the endpoint has not recovered yet"),
            (true, Some(trials)) => trials.begin(lease, &self.deliveries, now_ms)?,
            (false, None) => probe.event = Some(event.clone()),
            // The outcome shows whether this is the prober or a trial.
            (false, Some(trials)) => {
                trials.forget_witness();
                probe.is_unsure = true;
            }
        }
        self.health.resumed_ms = now_ms;
        Ok(())
    }

    /// Ends a pause that the receiver has asked for: the prober's event is due now, and no other waits for its retry.
    pub fn end_pause(&mut self, now_ms: u64) {
        let is_enabled = self.disabled.is_none();
        let Some(probe) = self.health.probe.as_mut().filter(|it| is_enabled && it.not_before_ms > now_ms) else {
            return;
        };
        probe.not_before_ms = now_ms;
        let is_waiting = |event: &&DeliveryKey| self.deliveries[*event].state == DeliveryState::Pending;
        let prober = probe.event.as_ref().filter(is_waiting).filter(|_| !probe.may_be_over);
        for (event, delivery) in &mut self.deliveries {
            match prober {
                Some(prober) if prober == event => delivery.due_ms = delivery.due_ms.min(now_ms),
                _ => delivery.due_ms = 0,
            }
        }
    }

    /// Determines when a disabled endpoint is attempted, if at all.
    pub fn schedule_recovery(&mut self, settings: &Settings, now_ms: u64) {
        let (health, waits_s) = (&mut self.health, &settings.recovery_s);
        let wait_s = waits_s.get(health.failed_recoveries).or(waits_s.last());
        let wait_s = wait_s.filter(|_| health.recover && matches!(self.disabled, Some("quota" | "exhausted")));
        let event = health.probe.take().and_then(|probe| probe.event).filter(|_| health.failed_recoveries > 0);
        let probe = |wait_s: u64| Probe { event, not_before_ms: now_ms + wait_s * 1000, ..Probe::default() };
        health.probe = wait_s.copied().map(probe);
    }

    pub fn change_recovery(&mut self, recover: bool, settings: &Settings, now_ms: u64) {
        let has_changed = std::mem::replace(&mut self.health.recover, recover) != recover;
        if has_changed && self.disabled.is_some() {
            self.schedule_recovery(settings, now_ms);
        }
    }

    /// Resets the health of an endpoint that was disabled.
    pub fn stop_attempts(&mut self, settings: &Settings, now_ms: u64) {
        (self.health.failed_recoveries, self.health.gentle_start) = (0, None);
        self.schedule_recovery(settings, now_ms);
    }

    /// Resets the health of an endpoint that was enabled.
    pub fn resume_attempts(&mut self, settings: &Settings) {
        self.health.probe = None;
        self.health.last_failure = None;
        self.health.requests_ms.clear();
        if settings.gentle_enable {
            let has_backlog = self.certainly_waiting() > 0;
            self.health.gentle_start = has_backlog.then_some(GentleStart { pace: 1, delivered: 0 });
            self.health.was_paced = true;
        }
    }

    /// Ends a gentle start when no event is left.
    pub fn update_gentle_start(&mut self) {
        if self.certainly_waiting() == 0 {
            self.health.gentle_start = None;
        }
    }
}

impl Model {
    /// Whether a failure counts in the error quota: not if another one of the endpoint has counted since the lease.
    pub fn counts_in_quota(&mut self, lease: &Lease) -> bool {
        let at = self.at;
        let health = &mut self.endpoint(&lease.endpoint).health;
        let counts = health.last_counted.is_none_or(|last| last < lease.granted);
        if counts {
            health.last_counted = Some(at);
            health.has_new_429 = lease.ended.as_ref().is_some_and(|ended| ended.status == Some(429));
        }
        counts
    }

    /// A 429 is provoked if the receiver has delivered, and more events wait. So are those that follow it within a minute.
    /// `is_429` is false for the 429s that have another reason not to be charged.
    pub fn check_provoked(&mut self, lease: &Lease, is_429: bool, provoked: bool) {
        let (now_ms, on_schedule) = (self.now_ms, self.on_schedule);
        let endpoint = self.endpoint(&lease.endpoint);
        let has_delivered = endpoint.recorded.iter().any(|(.., outcome)| *outcome == "delivered");
        let has_backlog = endpoint.certainly_waiting() > 1;
        // A lane that was replaced takes its deliveries with it.
        let has_first_lane = endpoint.lanes_max == 1;
        let health = &mut endpoint.health;
        let may_begin = has_delivered && health.probe.as_ref().is_none_or(|probe| probe.may_be_over);
        let may_continue = health.provoked_ms.is_some_and(|since_ms| now_ms < since_ms + PROVOKED_FOR_MS);
        let must_begin = has_delivered && has_backlog && has_first_lane && health.probe.is_none() && on_schedule;
        if provoked {
            health.has_new_429 = true;
        }
        if provoked && may_begin {
            health.provoked_ms = Some(now_ms);
        }
        let is_right = if provoked { is_429 && (may_begin || may_continue) } else { !(is_429 && must_begin) };
        if !is_right {
            self.violation(Invariant::Pace, format!("provoked = {provoked} for {lease:?}"));
        }
    }

    /// Applies a delivery to the health of its endpoint.
    pub fn apply_success(&mut self, lease: &Lease) {
        let (now_ms, had_faults) = (self.now_ms, !self.on_schedule);
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.health.speed_up();
        if let Some(last) = &mut endpoint.health.last_failure {
            last.awaits_delivery = false;
        }
        if endpoint.disabled.is_some() {
            return;
        }
        let is_waiting = |event: &DeliveryKey| endpoint.deliveries[event].state == DeliveryState::Pending;
        let Some(probe) = &mut endpoint.health.probe else { return };
        let knows_prober = probe.event.as_ref().is_some_and(is_waiting);
        let is_trial = probe.trials.as_ref().is_some_and(|trials| trials.is_witness(&lease.delivery));
        if probe.event.as_ref() == Some(&lease.delivery) || knows_prober && is_trial {
            (endpoint.health.probe, endpoint.health.resumed_ms) = (None, now_ms);
        } else if probe.trials.is_some() {
            // A lane can become the witness during its attempt.
            probe.may_be_over |= had_faults || !knows_prober || probe.is_unsure;
        } else {
            probe.may_be_over |= had_faults && !knows_prober;
        }
    }

    /// Applies a failed attempt of a disabled endpoint.
    pub fn apply_failed_recovery(&mut self, endpoint: &str) {
        let (now_ms, settings) = (self.now_ms, self.settings.clone());
        let endpoint = self.endpoint(endpoint);
        endpoint.health.failed_recoveries += 1;
        endpoint.schedule_recovery(&settings, now_ms);
    }

    /// Checks how a commit has changed the found pace. The second 429 within a minute begins it, only a 429 lowers it, and
    /// no failure ends it while the endpoint is enabled.
    pub fn check_found_pace(&mut self, id: &str, before: Option<u32>, after: Option<u32>) {
        let (now_ms, on_schedule) = (self.now_ms, self.on_schedule);
        let endpoint = self.endpoint(id);
        let is_enabled = endpoint.disabled.is_none();
        let health = &mut endpoint.health;
        let is_429 = std::mem::take(&mut health.has_new_429);
        let previous_ms = if is_429 { health.previous_429_ms.replace(now_ms) } else { None };
        let is_second = previous_ms.is_some_and(|previous_ms| now_ms - previous_ms < 60_000);
        let is_right = match (before, after) {
            (None, Some(_)) => previous_ms.is_some(),
            (Some(before), Some(after)) => after >= before || is_429 && after == (before / 2).max(1),
            (Some(_), None) => !(is_enabled && health.has_just_failed),
            (None, None) => !(is_enabled && is_second && on_schedule),
        };
        if after.is_some() {
            health.gentle_start = None;
            health.was_paced = true;
        }
        if !is_right {
            let text = format!("the found pace of {id} goes from {before:?} to {after:?}, with 429 = {is_429}");
            self.violation(Invariant::Pace, text);
        }
    }

    /// Only a gentle start that has left its lowest pace can have overloaded the receiver.
    pub fn check_slowed_start(&mut self, id: &str) {
        if self.endpoint(id).health.gentle_start.as_ref().is_some_and(|start| start.pace == 1) {
            self.violation(Invariant::Pace, format!("a failure at the lowest pace slows down the start of {id}"));
        }
    }

    /// Checks a request against the rate of its endpoint, and against the pace of a gentle start.
    pub fn check_pace(&mut self, number: usize) {
        let (now_ms, lease) = (self.now_ms, &self.leases[number]);
        let is_same_start = |other: &&Lease| {
            other.endpoint == lease.endpoint && other.enable_epoch == lease.enable_epoch && self.is_in_progress(other)
        };
        let in_progress = self.leases.iter().filter(is_same_start).count();
        let (id, enable_epoch) = (lease.endpoint.clone(), lease.enable_epoch);
        let endpoint = self.endpoint(&id);
        let pace = endpoint.health.gentle_start.as_ref().map(|start| start.pace);
        let pace = pace.filter(|pace| endpoint.enable_epoch == enable_epoch && in_progress > *pace as usize);
        let (lanes, rate) = (endpoint.lanes_max, endpoint.health.rate);
        if !endpoint.health.allows_request(lanes, now_ms) {
            self.violation(Invariant::Pace, format!("{id} gets more requests than its rate allows: {rate:?}"));
        }
        if let Some(pace) = pace {
            let text = format!("{in_progress} attempts of {id} are in progress, but its pace after enabling is {pace}");
            self.violation(Invariant::Pace, text);
        }
    }
}
