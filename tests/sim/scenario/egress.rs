//! Several workspaces with a host each, and an outage of our own, receivers that die, or both.

use rand::SeedableRng as _;
use rand::rngs::StdRng;
use recadero_core::attempts::egress::{Cause, Fault, Stage};

use super::{Action, Generator, Profile, Role, Scenario};
use crate::network::Ways;
use crate::regressions::empty_scenario;

/// How long a dead receiver stays so after the end of our own outage. Four attempts fit into it.
const DEAD_MS: u64 = 260_000;

/// The seed's remainder by 4 chooses what fails: all processes, receivers, one process, or the first two together.
pub fn generate(seed: u64) -> Scenario {
    let mut random = Generator(StdRng::seed_from_u64(seed));
    let is_alone = seed % 4 == 2;
    let alive = random.range(3, 5);
    let dead = if seed % 2 == 1 { random.pick(&[1, 3, 6]) } else { 0 };
    let slots = random.range(if is_alone { 2 } else { 1 }, 3);
    let publish = |workspace| Action::Publish { workspace, contacts: vec![Some(1), Some(2)] };
    // From 0, no receiver has ever worked.
    let from_ms = random.pick(&[0, 20_000, 20_000]);
    let for_ms = if seed % 4 == 1 { 0 } else { random.pick(&[8_000, 60_000, 240_000, 240_000, 700_000]) };
    let mut actions = Vec::new();
    if for_ms > 0 {
        let ways = if is_alone { Ways::FromSlot(0) } else { Ways::All };
        actions.push((from_ms, Action::Cut { ways, fault: random.network_fault(), for_ms }));
    }
    let fault = random.network_fault();
    for endpoint in alive..alive + dead {
        actions.push((from_ms, Action::Cut { ways: Ways::ToEndpoint(endpoint), fault, for_ms: for_ms + DEAD_MS }));
    }
    for workspace in 0..alive + dead {
        let times_ms = [1_000, from_ms + 1_000 + random.below(3_000) as u64, from_ms + 1_000 + for_ms / 2];
        actions.extend(times_ms.map(|at_ms| (at_ms, publish(workspace))));
    }
    for slot in 0..slots {
        if !is_alone && random.chance(2) {
            let restart =
                if random.chance(2) { Action::Stop { slot } } else { Action::Crash { slot, steps: 0, down_ms: 1_000 } };
            actions.push((from_ms + 5_000 + for_ms / 3, restart));
        }
    }
    actions.sort_by_key(|(at_ms, _)| *at_ms);
    Scenario {
        profile: Profile::Egress,
        seed,
        slots: vec![Role::All; slots],
        quota_limit: 3,
        holds: random.chance(2),
        endpoints: (0..alive + dead).map(|workspace| (workspace, random.pick(&[1, 1, 2]))).collect(),
        actions,
        ..empty_scenario()
    }
}

impl Generator {
    fn network_fault(&mut self) -> Fault {
        let stage = self.pick(&[Stage::Lookup, Stage::Connect, Stage::Tls]);
        Fault { stage, cause: self.pick(&[Cause::NoAnswer, Cause::Error]) }
    }
}
