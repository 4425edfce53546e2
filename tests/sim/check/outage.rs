//! The part of the model for outages: which failures are excused, and which events are tried beside the prober's.

use std::collections::BTreeMap;

use super::Invariant;
use super::health::Probe;
use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState, Lease};

/// The statuses that make an endpoint with one lane failing.
const FAILING_STATUSES: [u16; 6] = [408, 425, 429, 502, 503, 504];

/// Failures within this time are close together.
const CLOSE_MS: u64 = 10_000;

/// The first and the longest wait after a failed trial.
const TRIAL_WAITS_MS: (u64, u64) = (250, 300_000);

/// What a failure says about an outage.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    None,
    Weak,
    Conclusive,
}

/// The last failure with weak evidence.
pub struct LastFailure {
    at_ms: u64,
    pub awaits_delivery: bool,
    /// The last event that was charged for one.
    pub charged: Option<DeliveryKey>,
}

/// The trials of an outage.
#[derive(Default)]
pub struct Trials {
    /// The event of the trial in progress.
    witness: Option<DeliveryKey>,
    not_before_ms: u64,
    wait_ms: u64,
}

impl Trials {
    /// Checks a claim for another event than the prober's.
    pub fn begin(
        &mut self,
        lease: &Lease,
        deliveries: &BTreeMap<DeliveryKey, Delivery>,
        now_ms: u64,
    ) -> Result<(), &'static str> {
        let is_in_trial = |event: &DeliveryKey| deliveries[event].state == DeliveryState::Pending;
        if self.witness.as_ref().is_some_and(|witness| *witness != lease.delivery && is_in_trial(witness)) {
            return Err("another event is being tried");
        }
        if deliveries.get(&lease.delivery).is_some_and(|it| it.due_ms > 0 && it.splits.is_none()) {
            return Err("its lane has failed in this outage");
        }
        if now_ms < self.not_before_ms {
            return Err("it is too early for another trial");
        }
        self.witness = Some(lease.delivery.clone());
        Ok(())
    }

    pub fn is_witness(&self, event: &DeliveryKey) -> bool {
        self.witness.as_ref() == Some(event)
    }

    pub fn forget_witness(&mut self) {
        self.witness = None;
    }

    fn fail(&mut self, now_ms: u64) {
        let wait_ms = (2 * self.wait_ms).clamp(TRIAL_WAITS_MS.0, TRIAL_WAITS_MS.1);
        *self = Self { witness: None, not_before_ms: now_ms + wait_ms, wait_ms };
    }
}

impl Lease {
    fn evidence(&self) -> Evidence {
        let ended = self.ended.as_ref().expect("a failure has ended");
        let is_unavailable = ended.status.is_none_or(|status| FAILING_STATUSES.contains(&status));
        let is_pause = ended.status == Some(429) || ended.retry_after_s.unwrap_or(0) > 0;
        match (is_unavailable, ended.status) {
            (true, _) if is_pause || self.lanes == 1 => Evidence::Conclusive,
            (false, Some(400..500)) => Evidence::None,
            _ if self.lanes == 1 => Evidence::None,
            _ => Evidence::Weak,
        }
    }
}

impl Model {
    /// A failure is excused if, and only if, another event pays for the outage. `is_failure` is false for outcomes that no
    /// outage explains.
    pub fn check_excuse(&mut self, lease: &Lease, is_failure: bool, excused: bool) {
        let endpoint = &self.endpoints[&lease.endpoint];
        let is_other = |event: &DeliveryKey| {
            *event != lease.delivery && endpoint.deliveries[event].state == DeliveryState::Pending
        };
        let has_other = endpoint.lanes_max > 1 && endpoint.deliveries.keys().any(is_other);
        let (may, must) = match (&endpoint.health.probe, &endpoint.health.last_failure) {
            _ if !is_failure => (false, false),
            (Some(probe), _) if probe.may_be_over => (has_other, false),
            (Some(probe), _) if probe.event.as_ref() == Some(&lease.delivery) => (false, false),
            (Some(probe), _) => (endpoint.lanes_max > 1, probe.event.as_ref().is_some_and(is_other)),
            (None, Some(last)) => {
                let is_close = last.awaits_delivery || self.now_ms < last.at_ms + CLOSE_MS;
                let is_outage = is_close && lease.evidence() == Evidence::Weak;
                (is_outage && has_other, is_outage && last.charged.as_ref().is_some_and(is_other))
            }
            (None, None) => (false, false),
        };
        if excused && !may || !excused && must {
            self.violation(Invariant::FailingEndpoints, format!("excused = {excused} for {lease:?}"));
        }
    }

    /// Applies a failed attempt to the health of its endpoint, which is enabled.
    pub fn apply_failure(&mut self, lease: &Lease, excused: bool) {
        let (now_ms, evidence) = (self.now_ms, lease.evidence());
        let ended = lease.ended.as_ref().expect("a failure has ended");
        let wait_s = ended.retry_after_s.unwrap_or(0).min(self.settings.retry_after_max_s);
        let endpoint = self.endpoint(&lease.endpoint);
        let is_waiting = |event: &DeliveryKey| endpoint.deliveries[event].state == DeliveryState::Pending;
        let health = &mut endpoint.health;
        let charged = match excused {
            true => health.last_failure.as_ref().and_then(|last| last.charged.clone()),
            false => Some(lease.delivery.clone()),
        };
        if evidence == Evidence::Weak {
            health.last_failure = Some(LastFailure { at_ms: now_ms, awaits_delivery: true, charged: charged.clone() });
        }
        if health.probe.is_none() && (excused || evidence == Evidence::Conclusive) {
            health.probe = Some(Probe { event: charged, trials: Some(Trials::default()), ..Probe::default() });
        }
        let Some(probe) = &mut health.probe else { return };
        let knows_prober = probe.event.as_ref().is_some_and(is_waiting);
        if !excused && !knows_prober {
            probe.event = Some(lease.delivery.clone());
        }
        if wait_s > 0 {
            probe.not_before_ms = probe.not_before_ms.max(ended.at_ms + wait_s * 1000);
        }
        match &mut probe.trials {
            _ if evidence == Evidence::Conclusive => {
                // The prober's successor may have been claimed already, or be claimed next.
                probe.may_be_over |= excused && !knows_prober && probe.is_unsure;
                probe.trials = None;
            }
            None if !excused => probe.trials = Some(Trials::default()),
            Some(trials) if trials.is_witness(&lease.delivery) && knows_prober => trials.fail(now_ms),
            Some(trials) if trials.is_witness(&lease.delivery) => trials.forget_witness(),
            _ => {}
        }
    }
}
