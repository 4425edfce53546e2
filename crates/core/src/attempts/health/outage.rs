//! Tells an outage of an endpoint from the trouble of one lane.
//!
//! A status cannot: one event can time out, and a dead receiver can answer 500. So the other lanes are the evidence.
//!
//! - A failure on its own is *charged*: it uses an attempt and quota, and only its lane waits.
//! - If another lane fails close to it, that is an outage. The charged lane becomes the prober, and the failures of all
//!   others are *excused*: they use neither.
//! - During an outage, one lane that has not failed, the *witness*, makes a *trial*. A delivery ends the outage. After a
//!   failure the next witness waits longer.
//!
//! The charged lane is remembered beyond the outage. If successes end an overload and failures start it again, many times a
//! second, only that lane pays. Some lane always does, so bad events are dropped and a dead receiver is disabled.
//!
//! A 4xx other than 408, 425 and 429 shows that the receiver is up, so it never begins an outage. An excused lane waits
//! for at least the first retry delay. If the prober's event is dropped, the lane that has waited longest takes over.
//!
//! An endpoint with one lane has nothing to compare. It is shown as failing after `connect`, `dns`, `tls`, `timeout`,
//! `protocol` and `auth`, and after the statuses 408, 425, 429, 502, 503 and 504.
//!
//! If 64 lanes retried alone, a receiver's short restart would exceed the quota. Charging one lane at a time has a
//! price if bad events fail in several lanes at once: some must wait for the others before they use their attempts, so
//! they are dropped later.
//!
//! Rejected: holding all lanes after the first failure until a witness has delivered. Each retry of one bad event would
//! interrupt a busy endpoint.

use std::time::Duration;

use super::{FailureScope, Health, LaneNumber, Probe, failure_scope};
use crate::attempts::attempt::Outcome;
use crate::settings::policy::GoneRule;

/// Failures are close together within this time, or if nothing was delivered between them.
pub const CLOSE_MS: u64 = 10_000;

/// The wait after the first failed trial. It doubles with each further one.
pub const TRIAL_WAIT_MS: u64 = 250;

/// The longest wait between two trials.
pub const TRIAL_WAIT_MS_MAX: u64 = 300_000;

/// What a failure says about an outage.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// Nothing: the receiver works, and has refused the event.
    None,
    /// There is one if another lane fails too.
    Weak,
    /// The receiver asks for a pause, or the endpoint has no other lane to ask.
    Conclusive,
}

impl Evidence {
    /// `status` and `retry_after` are those of the response, and `lanes` is the setting of the endpoint.
    pub fn of(outcome: Outcome, status: Option<u16>, retry_after: Option<Duration>, lanes: u16) -> Self {
        let is_unavailable = failure_scope(outcome, status, GoneRule::Fail) != FailureScope::Event;
        let asks_for_pause = status == Some(429) || retry_after.is_some_and(|wait| !wait.is_zero());
        let is_refusal = !is_unavailable && matches!(status, Some(400..500));
        if is_unavailable && (asks_for_pause || lanes == 1) {
            Self::Conclusive
        } else if is_refusal || lanes == 1 {
            Self::None
        } else {
            Self::Weak
        }
    }
}

/// The last failure with weak evidence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LastFailure {
    /// When it was recorded, in Unix milliseconds.
    pub at_ms: u64,
    /// Whether no event was delivered since.
    pub awaits_delivery: bool,
    /// The lane that was last charged for such a failure.
    pub charged: Option<LaneNumber>,
}

/// The trials of an outage.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Trials {
    /// The lane that makes the next one. Without a witness, the next lane that has not failed becomes it.
    pub witness: Option<LaneNumber>,
    /// No trial is made before this time, in Unix milliseconds.
    pub not_before_ms: u64,
    /// The wait after the last failed trial, or 0.
    pub wait_ms: u64,
}

impl Trials {
    /// When the next trial is due. A time beyond its wait is from before a step of the clock.
    pub fn due_ms(self, now_ms: u64) -> u64 {
        if self.not_before_ms > now_ms + self.wait_ms { now_ms } else { self.not_before_ms }
    }
}

impl Health {
    /// Whether a failure of `lane` is put down to an outage. `has_failed` says whether the head of another lane has failed
    /// and still waits.
    pub fn excuses(
        &self,
        lane: LaneNumber,
        evidence: Evidence,
        has_failed: impl Fn(LaneNumber) -> bool,
        now_ms: u64,
    ) -> bool {
        if let Some(probe) = self.probe {
            return probe.lane.is_some_and(|prober| prober != lane);
        }
        let Some(last) = self.last_failure else { return false };
        let is_close = last.awaits_delivery || now_ms < last.at_ms + CLOSE_MS;
        let another_pays = last.charged.is_some_and(|charged| charged != lane && has_failed(charged));
        evidence == Evidence::Weak && is_close && another_pays
    }

    /// Records a failure that `lane` is charged for. If it is the prober and no pause is asked for, others are tried.
    pub fn note_charged(&mut self, lane: LaneNumber, evidence: Evidence, now_ms: u64) {
        if evidence == Evidence::Weak {
            self.last_failure = Some(LastFailure { at_ms: now_ms, awaits_delivery: true, charged: Some(lane) });
        }
        if let Some(probe) = &mut self.probe {
            probe.trials.get_or_insert(Trials { witness: None, not_before_ms: now_ms, wait_ms: 0 });
        }
    }

    /// Records an excused failure of `lane`. It begins an outage, or is a failed trial, or was in progress.
    pub fn note_excused(&mut self, lane: LaneNumber, evidence: Evidence, now_ms: u64) {
        let charged = self.last_failure.and_then(|last| last.charged);
        if evidence == Evidence::Weak {
            self.last_failure = Some(LastFailure { at_ms: now_ms, awaits_delivery: true, charged });
        }
        let first = Trials { witness: None, not_before_ms: now_ms, wait_ms: 0 };
        let probe = self.probe.get_or_insert(Probe { lane: charged, not_before_ms: 0, trials: Some(first) });
        if let Some(trials) = probe.trials.as_mut().filter(|trials| trials.witness == Some(lane)) {
            let wait_ms = (2 * trials.wait_ms).clamp(TRIAL_WAIT_MS, TRIAL_WAIT_MS_MAX);
            *trials = Trials { witness: None, not_before_ms: now_ms + wait_ms, wait_ms };
        }
    }

    /// Records a delivery by `lane`. Returns whether it ends an outage, which an attempt that began earlier does not.
    pub fn note_delivery(&mut self, lane: LaneNumber) -> bool {
        if let Some(last) = &mut self.last_failure {
            last.awaits_delivery = false;
        }
        self.is_prober(lane) || self.witness() == Some(lane)
    }

    /// The lane that makes the next trial.
    pub fn witness(&self) -> Option<LaneNumber> {
        self.probe?.trials?.witness
    }

    /// Replaces the witness, if there are trials.
    pub fn set_witness(&mut self, witness: Option<LaneNumber>) {
        if let Some(trials) = self.probe.as_mut().and_then(|probe| probe.trials.as_mut()) {
            trials.witness = witness;
        }
    }

    /// Makes a lane that has not failed the witness, if one is missing and the lane is not needed as the prober.
    pub fn offer_witness(&mut self, lane: LaneNumber) {
        let has_other_prober = self.probe.and_then(|probe| probe.lane).is_some_and(|prober| prober != lane);
        if has_other_prober && self.witness().is_none() {
            self.set_witness(Some(lane));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attempts::attempt::FailureReason;
    use crate::attempts::health::Turn;

    #[test]
    fn with_several_lanes_only_a_pause_is_conclusive_and_a_refusal_is_no_evidence() {
        let of = |status, lanes| Evidence::of(Outcome::Failed(FailureReason::Status), Some(status), None, lanes);
        let with = |evidence, lanes| (201..600).filter(|status| of(*status, lanes) == evidence).collect::<Vec<u16>>();
        assert_eq!(with(Evidence::Conclusive, 64), [429]);
        assert!(with(Evidence::None, 64).into_iter().eq((400..500).filter(|it| ![408, 425, 429].contains(it))));
        assert_eq!(with(Evidence::Conclusive, 1), [408, 425, 429, 502, 503, 504]);
        assert!(with(Evidence::Weak, 1).is_empty());
        let wait = Some(Duration::from_secs(1));
        assert_eq!(Evidence::of(Outcome::Failed(FailureReason::Status), Some(503), wait, 64), Evidence::Conclusive);
        assert_eq!(Evidence::of(Outcome::Failed(FailureReason::Timeout), None, None, 64), Evidence::Weak);
    }

    #[test]
    fn a_step_back_of_the_clock_does_not_postpone_a_trial() {
        let mut health = Health::default();
        health.note_charged((1, 0), Evidence::Weak, 3_600_000);
        health.note_excused((1, 1), Evidence::Weak, 3_600_000);
        health.offer_witness((1, 2));
        assert_eq!(health.turn_of((1, 2), 5), Turn::Now);
    }
}
