//! The load of a platform: a few large workspaces, and many with an event now and then.
//!
//! Workspace `w` has one to three endpoints, numbered from `3 * w` on, and each gets all of its events. Its share of the events
//! follows Zipf's law. The workspace of an event follows from the event's number.

use std::ops::Range;

/// The most endpoints of a workspace.
pub const ENDPOINTS_MAX: u64 = 3;

/// One in this many workspaces has full logs: the largest ones.
const BUSY_ONE_IN: u64 = 20;

/// The exponent of Zipf's law. Of 20,000 workspaces, the largest has 2 % of the events, and the largest 1,000 have half.
const EXPONENT: f64 = 0.8;

/// The endpoints of a workspace.
pub fn endpoints_of(workspace: u64) -> Range<u64> {
    let first = ENDPOINTS_MAX * workspace;
    first..first + 1 + workspace % ENDPOINTS_MAX
}

/// The number of endpoints in all workspaces.
pub fn endpoints(workspaces: u64) -> u64 {
    (0..workspaces).flat_map(endpoints_of).count() as u64
}

/// The workspaces that have full logs.
pub fn busiest(workspaces: u64) -> Range<u64> {
    0..workspaces / BUSY_ONE_IN
}

/// The workspace of an event.
pub fn workspace_of(event: u64, workspaces: u64) -> u64 {
    // Multiples of the golden ratio cover the interval from 0 to 1 evenly, in any run of events.
    let quantile = (event.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 11) as f64 / (1_u64 << 53) as f64;
    let power = 1.0 - EXPONENT;
    let rank = (quantile * (((workspaces + 1) as f64).powf(power) - 1.0) + 1.0).powf(1.0 / power);
    (rank as u64).clamp(1, workspaces) - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_workspaces_have_half_of_the_events_and_all_have_some() {
        let mut events = vec![0; 20_000];
        (0..1_000_000).for_each(|event| events[workspace_of(event, 20_000) as usize] += 1);
        let busiest: u64 = busiest(20_000).map(|workspace| events[workspace as usize]).sum();
        assert_eq!((events[0] / 10_000, (busiest + 50_000) / 100_000), (2, 5));
        assert!(events.iter().all(|count| *count > 0));
    }
}
