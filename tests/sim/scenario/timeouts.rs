//! Gives endpoints timeouts of their own, and changes them while slow attempts are in progress.

use super::{Action, Generator, Scenario};
use crate::receivers::Behaviour;

/// `RECADERO_TIMEOUT_MAX` in these scenarios. It is longer than a usual lease.
pub const TIMEOUT_MAX_S: u32 = 18;

impl Generator {
    pub(super) fn add_timeouts(&mut self, scenario: &mut Scenario) {
        for (endpoint, (workspace, _)) in scenario.endpoints.iter().copied().enumerate() {
            scenario.actions.push((0, self.change_timeout(endpoint)));
            let mut at_ms = self.time_ms() / 2;
            let behaviour = self.pick(&[Behaviour::Slow(2_000), Behaviour::Slow(17_000), Behaviour::Hangs]);
            scenario.actions.push((at_ms, Action::SetBehaviour { endpoint, behaviour }));
            scenario.actions.push((at_ms, Action::Publish { workspace, contacts: vec![Some(1); self.range(2, 5)] }));
            for _ in 0..self.range(1, 5) {
                let pause_ms = self.pick(&[10, 2_000, 20_000]);
                at_ms += self.below(pause_ms) as u64;
                let action = match self.chance(3) {
                    true => self.fault(scenario.slots.len()),
                    false => self.change_timeout(endpoint),
                };
                scenario.actions.push((at_ms, action));
            }
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// The longest one is above the maximum, as after an operator has lowered that.
    fn change_timeout(&mut self, endpoint: usize) -> Action {
        Action::ChangeTimeout { endpoint, seconds: self.pick(&[None, Some(1), Some(8), Some(TIMEOUT_MAX_S), Some(60)]) }
    }
}
