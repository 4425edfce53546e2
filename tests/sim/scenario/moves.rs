//! Changes the number of lanes while a slow receiver has a backlog, with faults and actions of its owner during the move.

use super::{Action, Generator, Scenario};
use crate::receivers::Behaviour;

/// The numbers of lanes that an endpoint has in turn. A seed's last bits choose one of these.
const CHANGES: [&[u16]; 4] = [&[1, 64], &[10, 64], &[1, 64, 8], &[64, 1]];

impl Generator {
    pub(super) fn add_moves(&mut self, scenario: &mut Scenario) {
        let endpoint = 0;
        let workspace = scenario.endpoints[endpoint].0;
        let changes = CHANGES[usize::try_from(scenario.seed % 4).unwrap()];
        scenario.endpoints[endpoint].1 = changes[0];
        let mut at_ms = self.time_ms() / 4;
        let behaviour = Behaviour::Slow(self.pick(&[1_000, 2_500, 4_500]));
        scenario.actions.push((at_ms, Action::SetBehaviour { endpoint, behaviour }));
        for lanes in &changes[1..] {
            // Few contacts leave some lanes far behind the others.
            let contacts = self.pick(&[3, 12, 40]);
            let contacts = (0..self.range(20, 50)).map(|_| Some(self.below(contacts) as u64)).collect();
            scenario.actions.push((at_ms, Action::Publish { workspace, contacts }));
            at_ms += self.range(500, 4_000) as u64;
            scenario.actions.push((at_ms, Action::ChangeLanes { endpoint, lanes: *lanes }));
            for _ in 0..self.below(3) {
                let action = match self.below(4) {
                    0 => Action::Publish { workspace, contacts: vec![Some(1), Some(2), None] },
                    1 => self.api_change(scenario.workspaces(), 1),
                    _ => self.fault(scenario.slots.len()),
                };
                scenario.actions.push((at_ms + self.below(12_000) as u64, action));
            }
            at_ms += self.pick(&[100, 3_000, 12_000]);
        }
        scenario.actions.push((at_ms + 60_000, Action::SetBehaviour { endpoint, behaviour: Behaviour::Healthy }));
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }
}
