//! Adds batches to a scenario: their limits, bursts of events that fill them, and what can happen while they are in flight.

use super::{Action, Generator, SUBSCRIPTIONS, Scenario};
use crate::receivers::Behaviour;
use crate::trace::BatchLimits;

impl Generator {
    pub(super) fn add_batches(&mut self, scenario: &mut Scenario) {
        let busy = self.below(scenario.endpoints.len());
        for endpoint in 0..scenario.endpoints.len() {
            if endpoint == busy || self.chance(2) {
                scenario.actions.push((0, Action::ChangeBatches { endpoint, limits: Some(self.batch_limits()) }));
            }
        }
        let erases = scenario.allows_erasures() && self.chance(2);
        let mut starts_ms: Vec<u64> = (0..self.range(1, 2)).map(|_| self.time_ms() / 2).collect();
        starts_ms.sort_unstable();
        for start_ms in starts_ms {
            self.add_batch_story(scenario, busy, start_ms, erases);
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// An event takes about 80 bytes of a body.
    fn batch_limits(&mut self) -> BatchLimits {
        BatchLimits {
            max_events: self.pick(&[1, 2, 3, 5, 8, 100, 100, 100]),
            max_bytes: if self.chance(3) { self.range(50, 700) as u32 } else { 96 << 10 },
        }
    }

    /// A burst for a difficult receiver, with changes and faults soon after it.
    fn add_batch_story(&mut self, scenario: &mut Scenario, endpoint: usize, start_ms: u64, erases: bool) {
        let (workspace, _) = scenario.endpoints[endpoint];
        let contacts: Vec<_> = (0..self.range(4, 16)).map(|_| Some(self.below(3) as u64)).collect();
        let behaviour = match self.below(10) {
            0..3 => Behaviour::Slow(self.pick(&[100, 1_500, 4_500])),
            3..6 => {
                let event = published_by(scenario, start_ms) + self.below(contacts.len());
                Behaviour::RefusesEvent { event, status: self.pick(&[400, 422, 500, 404]) }
            }
            6 => Behaviour::RefusesAbove(self.range(80, 500)),
            7 => Behaviour::HangsAbove(self.range(80, 500)),
            8 => Behaviour::Status(self.pick(&[404, 503])),
            _ => self.bad_behaviour(),
        };
        scenario.actions.push((start_ms, Action::SetBehaviour { endpoint, behaviour }));
        scenario.actions.push((start_ms, Action::Publish { workspace, contacts }));
        let mut at_ms = start_ms;
        for _ in 0..self.range(2, 8) {
            let pause_ms = self.pick(&[10, 100, 1_500, 5_000]);
            at_ms += self.below(pause_ms) as u64;
            let action = match self.below(14) {
                0..3 => self.fault(scenario.slots.len()),
                3 | 4 => self.publish(workspace + 1),
                5 => Action::ChangeBatches { endpoint, limits: self.chance(2).then(|| self.batch_limits()) },
                6 => Action::ChangeSubscription { endpoint, events: self.pick(&SUBSCRIPTIONS) },
                7 => Action::Resend { endpoint, back: self.below(3) },
                8 => {
                    scenario.actions.push((at_ms, Action::Disable { endpoint }));
                    Action::Enable { endpoint, discard: !erases && self.chance(2) }
                }
                9 | 10 if erases => Action::EraseContact { endpoint, contact: self.below(3) as u64 },
                _ => Action::Retry { endpoint },
            };
            scenario.actions.push((at_ms, action));
        }
    }
}

/// The number of events that are published by this time.
fn published_by(scenario: &Scenario, end_ms: u64) -> usize {
    let events = |(at_ms, action): &(u64, Action)| match action {
        Action::Publish { contacts, .. } if *at_ms <= end_ms => contacts.len(),
        _ => 0,
    };
    scenario.actions.iter().map(events).sum()
}
