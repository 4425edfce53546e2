//! Turns endpoints into chat channels, which get bursts, and are busy or deleted.

use super::{Action, Generator, Scenario};
use crate::receivers::Behaviour;

impl Generator {
    pub(super) fn add_chat(&mut self, scenario: &mut Scenario) {
        for (endpoint, (workspace, _)) in scenario.endpoints.iter().copied().enumerate() {
            let behaviour = self.pick(&[Behaviour::Status(429), Behaviour::FailsHalf(429), Behaviour::Status(404)]);
            let at_ms = self.time_ms() / 2;
            scenario.actions.extend([
                (0, Action::ChangeFormat { endpoint, is_chat: true }),
                (at_ms, Action::Publish { workspace, contacts: vec![Some(1); self.range(5, 12)] }),
                (at_ms + 3_000, Action::SetBehaviour { endpoint, behaviour }),
                (self.time_ms(), Action::ChangeFormat { endpoint, is_chat: self.chance(2) }),
            ]);
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }
}
