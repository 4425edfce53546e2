//! Owners who discard a backlog, replay it to a slow receiver, and stop and restart that, with faults meanwhile.

use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::{Action, Generator, Profile, Scenario};
use crate::receivers::Behaviour;
use crate::regressions::empty_scenario;
use crate::trace::BatchLimits;

/// When the backlogs are discarded.
const DISCARDED_MS: u64 = 20_000;

pub fn generate(seed: u64) -> Scenario {
    let mut random = Generator(StdRng::seed_from_u64(seed));
    let endpoints = vec![(0, random.lanes()), (0, 1)];
    let slots = random.roles();
    let mut actions = vec![(5_000, Action::PublishMany { workspace: 0, events: 60, contacts: 5, bytes: 0 })];
    for endpoint in 0..endpoints.len() {
        let behaviour = Behaviour::Slow(random.pick(&[600, 1_500]));
        actions.push((0, Action::SetBehaviour { endpoint, behaviour }));
        actions.push((0, Action::Disable { endpoint }));
        actions.push((DISCARDED_MS, Action::Enable { endpoint, discard: true }));
        if random.chance(3) {
            let limits = BatchLimits { max_events: random.pick(&[2, 4]), max_bytes: 96 << 10 };
            actions.push((0, Action::ChangeBatches { endpoint, limits: Some(limits) }));
        }
        let mut at_ms = DISCARDED_MS;
        for _ in 0..random.range(2, 4) {
            at_ms += random.range(100, 5_000) as u64;
            actions.push((at_ms, Action::Replay { endpoint }));
            actions.push((at_ms + random.below(6_000) as u64, random.publish(1)));
            if random.chance(2) {
                actions.push((at_ms + random.below(6_000) as u64, random.fault(slots.len())));
            }
            at_ms += random.range(2_000, 10_000) as u64;
            actions.push((at_ms, Action::StopReplay { endpoint }));
        }
    }
    actions.sort_by_key(|(at_ms, _)| *at_ms);
    Scenario { profile: Profile::Replays, seed, slots, endpoints, actions, ..empty_scenario() }
}
