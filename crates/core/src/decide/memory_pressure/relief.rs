//! How much a node has to give up, and who loses it.

use super::history::HistoryKind;
use super::report::NodeMemory;
use super::{bytes_to_free, history_to_free};
use crate::decide::ids::{Partition, WorkspaceId};

/// Reports are estimates, and history grows after them. It is assumed to be this many times as large before anything more
/// valuable goes.
const HISTORY_MARGIN: u64 = 2;

/// A backlog, too, is assumed to be up to this many times as large as its report says.
const BACKLOG_MARGIN: u64 = 2;

/// The bytes that a node has to free.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Relief {
    /// Of the history of deliveries.
    pub deliveries: u64,
    /// Of the history of failures.
    pub failures: u64,
    /// Of the events of inactive endpoints.
    pub events: u64,
}

impl Relief {
    /// Each kind has to free only what the kinds before it cannot.
    pub fn of(node: &NodeMemory) -> Self {
        let footprint = node.footprint();
        let is_known = node.partitions.iter().all(|(_, report)| report.is_under_pressure);
        let excess = if is_known { bytes_to_free(node.usage) } else { 0 };
        let failures = excess.saturating_sub(HISTORY_MARGIN * footprint.spare_deliveries);
        let events = failures.saturating_sub(HISTORY_MARGIN * footprint.spare_failures);
        Self { deliveries: history_to_free(node.usage), failures, events }
    }
}

/// The part of `bytes` that some partitions of a node have to free: as much as their part of its history.
pub fn share(node: &NodeMemory, kind: HistoryKind, bytes: u64, is_mine: impl Fn(Partition) -> bool) -> u64 {
    // Partitions whose history is not known yet have equal parts.
    let weights = node.partitions.iter().map(|(partition, report)| (*partition, report.footprint.spare(kind) + 1));
    let mine = weights.clone().filter(|(partition, _)| is_mine(*partition)).map(|(_, weight)| weight).sum();
    scale(bytes, mine, weights.map(|(_, weight)| weight).sum())
}

/// `value × numerator / denominator`, rounded up.
pub fn scale(value: u64, numerator: u64, denominator: u64) -> u64 {
    let scaled = (u128::from(value) * u128::from(numerator)).div_ceil(denominator.max(1).into());
    u64::try_from(scaled).unwrap_or(u64::MAX)
}

/// Which workspaces of a node lose how many bytes of events, largest first. None loses an event while another has more.
///
/// `bytes` includes what has arrived since the reports. If the large workspaces can account for all of it, the share
/// of much smaller ones is therefore left to the next decision, which has new reports of the large ones.
pub fn evictions(node: &NodeMemory, bytes: u64) -> Vec<((Partition, &WorkspaceId), u64)> {
    let workspaces = node.partitions.iter().flat_map(|(partition, report)| {
        report.evictable.iter().map(move |(workspace, size)| ((*partition, workspace), *size))
    });
    let sizes = workspaces.clone().map(|(_, size)| size);
    let large_min = sizes.clone().max().unwrap_or(0) / BACKLOG_MARGIN;
    let large = sizes.filter(|size| *size >= large_min);
    let mut losses = lower_largest(workspaces.collect(), bytes);
    if bytes / BACKLOG_MARGIN <= large.clone().sum() {
        losses.truncate(large.count());
    }
    losses
}

/// Takes `bytes` from things with these sizes: from the largest until it is as large as the second, then from both, and
/// so on. Returns what each one loses, largest first.
pub fn lower_largest<T>(mut sizes: Vec<(T, u64)>, bytes: u64) -> Vec<(T, u64)> {
    sizes.sort_by_key(|(_, size)| std::cmp::Reverse(*size));
    let (mut sum, mut level) = (0, 0);
    for (count, (_, size)) in (1..).zip(&sizes) {
        if *size <= level {
            break;
        }
        sum += size;
        level = sum.saturating_sub(bytes) / count;
    }
    sizes.into_iter().filter(|(_, size)| *size > level).map(|(thing, size)| (thing, size - level)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::memory_pressure::report::{Footprint, MemoryReport};

    fn node(used: u64, spare: &[(u64, u64)]) -> NodeMemory {
        let report = |&(spare_deliveries, spare_failures)| MemoryReport {
            footprint: Footprint { spare_deliveries, spare_failures, ..Footprint::default() },
            is_under_pressure: true,
            ..MemoryReport::default()
        };
        NodeMemory { usage: (used, 1_000), partitions: (0..).map(Partition).zip(spare.iter().map(report)).collect() }
    }

    fn relief(node: &NodeMemory) -> (u64, u64, u64) {
        let Relief { deliveries, failures, events } = Relief::of(node);
        (deliveries, failures, events)
    }

    #[test]
    fn deliveries_go_before_failures_and_both_before_events() {
        assert_eq!(relief(&node(700, &[(0, 0)])), (0, 0, 0));
        assert_eq!(relief(&node(800, &[(0, 0)])), (100, 0, 0));
        assert_eq!(relief(&node(900, &[(0, 0), (50, 0)])), (200, 0, 0));
        assert_eq!(relief(&node(900, &[(0, 40), (10, 0)])), (200, 80, 0));
        assert_eq!(relief(&node(900, &[(0, 10), (10, 0)])), (200, 80, 60));
    }

    #[test]
    fn nothing_but_deliveries_goes_until_every_partition_was_measured_under_pressure() {
        let mut node = node(1_000, &[(0, 0), (0, 0)]);
        node.partitions[1].1.is_under_pressure = false;
        assert_eq!(relief(&node), (300, 0, 0));
    }

    #[test]
    fn a_deliverer_cuts_in_proportion_to_the_history_of_its_partitions() {
        let first = |node: &NodeMemory| share(node, HistoryKind::Deliveries, 100, |partition| partition.0 == 0);
        assert_eq!((first(&node(900, &[(299, 0), (99, 0)])), first(&node(900, &[(0, 0), (0, 0)]))), (75, 50));
    }

    /// What the workspaces of two partitions lose.
    fn losses(first: &[(&str, u64)], second: &[(&str, u64)], bytes: u64) -> String {
        let mut node = node(900, &[(0, 0), (0, 0)]);
        let list = |sizes: &[(&str, u64)]| sizes.iter().map(|(id, size)| (WorkspaceId::trusted(*id), *size)).collect();
        node.partitions[0].1.evictable = list(first);
        node.partitions[1].1.evictable = list(second);
        let lost = evictions(&node, bytes).into_iter().map(|((_, id), bytes)| format!("{id}={bytes}"));
        lost.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn no_workspace_loses_events_while_another_has_more() {
        let lost = |bytes| losses(&[("medium", 60), ("small", 10)], &[("large", 100)], bytes);
        assert_eq!([0, 40, 60].map(lost), ["", "large=40", "large=50 medium=10"]);
        assert_eq!([146, 500].map(lost), ["large=92 medium=52", "large=100 medium=60 small=10"]);
    }

    #[test]
    fn small_workspaces_keep_their_events_until_a_large_one_was_measured_again() {
        let lost = |large, bytes| losses(&[("a", 100), ("b", 100)], &[("large", large)], bytes);
        assert_eq!(lost(300, 260), "large=220");
        assert_eq!(lost(80 + 260, 40), "large=40", "it had grown since its report");
        assert_eq!(lost(80, 40), "a=20 b=20", "it had not");
    }
}
