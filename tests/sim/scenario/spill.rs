//! Bursts far beyond a backlog's limit, for receivers that work, with faults and actions of their owners meanwhile.

use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::{Action, Generator, Profile, Scenario};
use crate::receivers::Behaviour;
use crate::regressions::empty_scenario;

const CONTACTS: usize = 5;

pub fn generate(seed: u64) -> Scenario {
    let mut random = Generator(StdRng::seed_from_u64(seed));
    let endpoints = vec![(0, random.lanes()), (0, 1), (1, random.lanes())];
    let slots = random.roles();
    let mut actions = Vec::new();
    for endpoint in 0..endpoints.len() {
        let behaviour = Behaviour::Slow(random.pick(&[300, 1_000, 2_500]));
        actions.push((0, Action::SetBehaviour { endpoint, behaviour }));
    }
    for _ in 0..random.range(3, 7) {
        let at_ms = random.time_ms() / 2;
        let (workspace, events) = (random.below(2), random.range(10, 60));
        actions.push((at_ms, Action::PublishMany { workspace, events, contacts: CONTACTS, bytes: 20 }));
        for _ in 0..random.below(4) {
            let at_ms = at_ms + random.below(15_000) as u64;
            let endpoint = random.below(endpoints.len());
            match random.below(8) {
                0 => actions.push((at_ms, Action::ChangeLanes { endpoint, lanes: random.lanes() })),
                1 | 2 => {
                    actions.push((at_ms, Action::EraseContact { endpoint, contact: random.below(CONTACTS) as u64 }))
                }
                3 => {
                    actions.push((at_ms, Action::Disable { endpoint }));
                    actions
                        .push((at_ms + random.duration_ms(), Action::Enable { endpoint, discard: random.chance(3) }));
                }
                _ => actions.push((at_ms, random.fault(slots.len()))),
            }
        }
    }
    actions.sort_by_key(|(at_ms, _)| *at_ms);
    Scenario {
        profile: Profile::Spill,
        seed,
        partitions: random.pick(&[1, 2]),
        jitter: random.chance(2),
        gentle_enable: false,
        backlog_events: random.pick(&[4, 8, 20]),
        slots,
        endpoints,
        actions,
        ..empty_scenario()
    }
}
