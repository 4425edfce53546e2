//! Bursts for slow receivers, which an operator pauses and recalls, with faults and actions of their owners meanwhile.

use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::{Action, Generator, Profile, Scenario};
use crate::receivers::Behaviour;
use crate::regressions::empty_scenario;
use crate::trace::BatchLimits;

const CONTACTS: usize = 3;

pub fn generate(seed: u64) -> Scenario {
    let mut random = Generator(StdRng::seed_from_u64(seed));
    let endpoints = vec![(0, random.lanes()), (0, 1), (1, random.lanes())];
    let slots = random.roles();
    let mut actions = Vec::new();
    for endpoint in 0..endpoints.len() {
        let behaviour = Behaviour::Slow(random.pick(&[30, 600, 1_500]));
        actions.push((0, Action::SetBehaviour { endpoint, behaviour }));
        if random.chance(2) {
            let limits = BatchLimits { max_events: random.pick(&[2, 4, 100]), max_bytes: 96 << 10 };
            actions.push((0, Action::ChangeBatches { endpoint, limits: Some(limits) }));
        }
        if random.chance(3) {
            // The failures end before the first retry, so no event uses up its attempts.
            let at_ms = random.time_ms() / 2;
            actions.push((at_ms, Action::SetBehaviour { endpoint, behaviour: Behaviour::Status(500) }));
            actions.push((at_ms + 20_000, Action::SetBehaviour { endpoint, behaviour }));
        }
    }
    for _ in 0..random.range(2, 4) {
        let start_ms = random.time_ms() / 2;
        for workspace in 0..2 {
            let events = random.range(4, 20);
            actions.push((start_ms, Action::PublishMany { workspace, events, contacts: CONTACTS, bytes: 0 }));
        }
        random.add_orders(start_ms, &mut actions);
        for _ in 0..random.range(2, 8) {
            let at_ms = start_ms + random.duration_ms();
            let endpoint = random.below(endpoints.len());
            match random.below(8) {
                0 => actions.push((at_ms, random.publish(2))),
                1..4 => actions.push((at_ms, Action::Resend { endpoint, back: random.below(4) })),
                4 | 5 => random.add_disabling(endpoint, at_ms, &mut actions),
                _ => actions.push((at_ms, random.fault(slots.len()))),
            }
        }
    }
    actions.sort_by_key(|(at_ms, _)| *at_ms);
    Scenario {
        profile: Profile::Incidents,
        seed,
        partitions: random.pick(&[1, 2]),
        jitter: random.chance(2),
        gentle_enable: random.chance(2),
        slots,
        endpoints,
        actions,
        ..empty_scenario()
    }
}

impl Generator {
    /// A pause, a recall or both, soon after a burst.
    fn add_orders(&mut self, start_ms: u64, actions: &mut Vec<(u64, Action)>) {
        let at_ms = start_ms + self.below(4_000) as u64;
        let length_ms = self.duration_ms();
        if !self.chance(3) {
            actions.push((at_ms, Action::PauseDeliveries));
            actions.push((at_ms + length_ms, Action::ResumeDeliveries));
        }
        if !self.chance(4) {
            let workspace = self.pick(&[None, Some(0), Some(1)]);
            let event_type = self.pick(&["message.sent", "comment.created"]);
            let last_ms = self.pick(&[2_000, 10_000, 60_000]);
            actions.push((at_ms + length_ms / 8, Action::Recall { workspace, event_type, last_ms }));
        }
    }

    /// An owner who disables an endpoint and enables it again. Some discard its events, and then want them back.
    fn add_disabling(&mut self, endpoint: usize, at_ms: u64, actions: &mut Vec<(u64, Action)>) {
        let enabled_ms = at_ms + self.duration_ms();
        let discard = self.chance(2);
        actions.push((at_ms, Action::Disable { endpoint }));
        actions.push((enabled_ms, Action::Enable { endpoint, discard }));
        if discard {
            let resend = if self.chance(2) { Action::Replay { endpoint } } else { Action::Recover { endpoint } };
            actions.push((enabled_ms + self.duration_ms(), resend));
        }
    }
}
