//! Reduces a failing scenario to a smaller one that still fails.

use crate::scenario::{Role, Scenario};

/// The maximum number of scenarios to try.
const TRIES_MAX: usize = 400;

/// Returns the smallest scenario found for which `fails` is still true.
pub fn shrink(scenario: &Scenario, fails: impl Fn(&Scenario) -> bool) -> Scenario {
    let mut smallest = scenario.clone();
    let mut tries = 0;
    let mut try_replacing = |smallest: &mut Scenario, candidate: Scenario| {
        tries += 1;
        if tries <= TRIES_MAX && fails(&candidate) {
            *smallest = candidate;
        }
    };
    loop {
        let length_before = smallest.actions.len();
        // Removes large pieces first, then smaller ones. Starts at the end, because late actions rarely matter.
        let mut size = smallest.actions.len().div_ceil(2).max(1);
        loop {
            let mut end = smallest.actions.len();
            while end > 0 {
                let start = end.saturating_sub(size);
                let mut candidate = smallest.clone();
                candidate.actions.drain(start..end);
                try_replacing(&mut smallest, candidate);
                end = start.min(smallest.actions.len());
            }
            if size == 1 {
                break;
            }
            size /= 2;
        }
        if smallest.actions.len() == length_before {
            break;
        }
    }
    let simplifications: [fn(&mut Scenario); 8] = [
        |scenario| scenario.jitter = false,
        |scenario| scenario.slots.iter_mut().for_each(|role| *role = Role::All),
        |scenario| scenario.slots.truncate(1),
        |scenario| (scenario.leave_disabled, scenario.leave_without_plan) = (false, false),
        |scenario| scenario.quota_per_endpoint = false,
        |scenario| scenario.recovery_s.clear(),
        |scenario| scenario.gentle_enable = false,
        |scenario| scenario.holds = false,
    ];
    for simplify in simplifications {
        let mut candidate = smallest.clone();
        simplify(&mut candidate);
        let slots = candidate.slots.len();
        candidate.actions.retain(|(_, action)| action.slot().is_none_or(|slot| slot < slots));
        try_replacing(&mut smallest, candidate);
    }
    smallest
}
