//! Which partitions each poll for due lanes covers.
//!
//! | how often | partitions |
//! |---|---|
//! | every poll | those that this deliverer owns |
//! | every second | those that it [has to poll](Members::polls), or all after a poll has failed |
//! | every ten seconds | all, in case their owners and deputies are both stuck, or a call for help was lost |

use std::collections::BTreeSet;

use recadero_core::ids::Partition;

use crate::members::Members;

/// One in this many polls includes partitions of other deliverers.
const OTHERS_EVERY: u32 = 2;

/// One in this many polls includes all partitions.
const ALL_EVERY: u32 = 10 * OTHERS_EVERY;

#[derive(Default)]
pub(super) struct PollPlan {
    count: u32,
    /// Whether a poll has failed since the last one of all partitions began. Only those tell how much of the store fails.
    has_failed: bool,
}

/// The partitions of one poll.
#[derive(Default)]
pub(super) struct Poll {
    pub asked: Vec<Partition>,
    /// Those that are left to other deliverers in this second.
    skipped: Vec<Partition>,
}

impl Poll {
    /// The skipped partitions about whose server the poll tells nothing. Those of one call group have the same server.
    pub(super) fn unobserved(&self, call_group: impl Fn(Partition) -> u16) -> Vec<Partition> {
        let asked_groups: BTreeSet<u16> = self.asked.iter().map(|partition| call_group(*partition)).collect();
        self.skipped.iter().copied().filter(|partition| !asked_groups.contains(&call_group(*partition))).collect()
    }
}

impl PollPlan {
    pub(super) fn record_failure(&mut self) {
        self.has_failed = true;
    }

    pub(super) fn next_poll(&mut self, members: &Members, partitions: u16) -> Poll {
        self.count = self.count.wrapping_add(1);
        let all = (0..partitions).map(Partition);
        if !self.count.is_multiple_of(OTHERS_EVERY) {
            return Poll { asked: all.filter(|partition| members.is_mine(*partition)).collect(), ..Poll::default() };
        }
        if self.has_failed || self.count.is_multiple_of(ALL_EVERY) {
            self.has_failed = false;
            return Poll { asked: all.collect(), ..Poll::default() };
        }
        let (asked, skipped) = all.partition(|partition| members.polls(*partition));
        Poll { asked, skipped }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A deliverer among eight.
    fn members() -> std::sync::Arc<Members> {
        let members = Members::new(Some("member-0".to_owned()), 64);
        members.update((0..8).map(|number| format!("member-{number}")).collect());
        members
    }

    /// The next poll that includes partitions of others.
    fn next_wide_poll(plan: &mut PollPlan) -> Poll {
        plan.next_poll(&members(), 64);
        plan.next_poll(&members(), 64)
    }

    #[test]
    fn all_partitions_are_polled_once_after_a_failure() {
        let mut plan = PollPlan::default();
        assert!(next_wide_poll(&mut plan).asked.len() < 64);
        plan.record_failure();
        assert_eq!(next_wide_poll(&mut plan).asked.len(), 64);
        assert!(next_wide_poll(&mut plan).asked.len() < 64);
    }

    #[test]
    fn a_poll_observes_a_whole_single_server_but_on_a_cluster_only_what_it_asks() {
        let poll = next_wide_poll(&mut PollPlan::default());
        assert_eq!(poll.unobserved(|_| 0), []);
        let unobserved = poll.unobserved(|partition| partition.0);
        assert_eq!(unobserved.len(), 64 - poll.asked.len());
        assert!(unobserved.iter().all(|partition| !poll.asked.contains(partition)));
    }
}
