//! How much the lanes of an endpoint that spills should have.

use recadero_core::memory_pressure::{bytes_to_free, is_near_pressure};
use recadero_core::settings::policy::Limits;
use recadero_core::store::journal::spill::{SpillState, Window};

/// The next step of the feed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Plan {
    Rest,
    /// Adds at most so much.
    Refill(Window),
    /// Leaves so much.
    Shrink(Window),
}

impl Plan {
    /// `memory` is the usage and the limit of the fullest node.
    pub fn of(state: &SpillState, limits: &Limits, memory: (u64, u64)) -> Self {
        let reserve = Window::reserve(limits);
        let is_under_pressure = bytes_to_free(memory) > 0;
        let window = match (state.may_send, is_near_pressure(memory)) {
            (true, false) => Window::sending(limits, memory.1),
            (true, true) | (false, false) => reserve,
            (false, true) => Window::ONE,
        };
        // New events of a workspace that keeps no payloads are safe only in the lanes.
        let room = window.room(if state.deletes_payloads { Window::EMPTY } else { state.in_lanes });
        // An eviction may have made that room, and would take each event that comes.
        let is_evictable = is_under_pressure && !state.may_send;
        if let Some(room) = room.filter(|_| !is_evictable) {
            return Self::Refill(room);
        }
        let keep = if is_evictable { Window::ONE } else { reserve };
        // A refill can exceed its room by one event, which is not worth taking back.
        let has_spare = state.in_lanes.events > 1 && state.in_lanes.exceeds(Window { bytes: 2 * keep.bytes, ..keep });
        if has_spare && state.rules.may_spill && (is_under_pressure || !state.may_send) {
            Self::Shrink(keep)
        } else {
            Self::Rest
        }
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::settings::policy::{ArchivePolicy, Policy};
    use recadero_core::store::journal::spill::{BacklogRules, STEP, Spill};

    use super::*;

    #[test]
    fn the_lanes_get_less_while_the_endpoint_does_not_send_or_memory_is_short() {
        let policy = Policy { archive: Some(ArchivePolicy::default()), ..Policy::default() };
        for (may_send, percent, events, expected) in [
            (true, 50, 5_000, Plan::Refill(STEP)),
            (true, 50, 50_000, Plan::Rest),
            (true, 78, 5_000, Plan::Rest),
            (true, 85, 5_000, Plan::Shrink(STEP)),
            (true, 95, 0, Plan::Refill(STEP)),
            (false, 50, 0, Plan::Refill(STEP)),
            (false, 50, 250, Plan::Rest),
            (false, 50, 5_000, Plan::Shrink(STEP)),
            (false, 78, 0, Plan::Refill(Window::ONE)),
            (false, 78, 250, Plan::Rest),
            (false, 85, 250, Plan::Shrink(Window::ONE)),
            (false, 85, 1, Plan::Rest),
            (false, 95, 0, Plan::Rest),
        ] {
            let state = SpillState {
                spill: Spill { cursor: 1, events: 9, until: 10, since_ms: 0 },
                in_lanes: Window { events, bytes: 1_000 * events },
                may_send,
                rules: BacklogRules::of(&policy, Default::default(), false),
                deletes_payloads: false,
            };
            let memory = (percent * 10_000_000, 1_000_000_000);
            assert_eq!(Plan::of(&state, &policy.limits, memory), expected, "{may_send} {percent} % {events}");
        }
    }
}
