//! How much a node has to give up, and who loses it.
//!
//! The *relief* of a node is the number of bytes that it has to free, of each kind: the history of deliveries, the
//! history of failures, and events.
//!
//! To choose who loses data, deliverers must know who has most. Exact counters would add work to every append and
//! commit, so deliverers share estimates, which lag behind. An eviction cannot be undone, so two checks in a row must
//! call for it. Both must use estimates that were made after memory became short.
//!
//! History is cut by halving the number of rows in the largest logs. A cut counts rows, so what remains of a log does
//! not depend on how a store counts bytes.
//!
//! The workspace with the most evictable data loses events first, until it is level with the next. The sizes are
//! estimates, so this order is not exact. An endpoint is *inactive* if it is disabled or failing, or if the last
//! attempt has failed in every lane with events.
//!
//! Events within the plain limits stay in these cases, and the intake waits if the store fills up:
//!
//! - Evicting them would not help. Above 80 %, all candidates together must bring the memory down to 75 %. Above 90 %,
//!   that target is 85 %.
//! - The endpoint is behind or postponed, but no other workspace has an endpoint and a plan with webhooks.
//! - The endpoint is enabled, and the drain time has not ended.

use std::collections::BTreeMap;

use super::history::HistoryKind;
use super::report::NodeMemory;
use super::{RELAXED_PERCENT, SAFE_PERCENT, bytes_to_free, critical_bytes, excess, history_to_free};
use crate::ids::{Partition, WorkspaceId};

/// Reports are estimates, and history grows after them. It is assumed to be this many times as large before anything more
/// valuable goes.
pub(super) const HISTORY_MARGIN: u64 = 2;

/// No workspace loses an event while another has more than this many times as much that could be evicted.
const HOLDING_RATIO_MAX: u64 = 2;

/// The bytes that a node has to free.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Relief {
    /// Of the history of deliveries.
    pub deliveries: u64,
    /// Of the history of failures.
    pub failures: u64,
    /// Of events. [`Evictions`] says whether they can go.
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

/// A workspace with its partition.
pub type Holder<'a> = (Partition, &'a WorkspaceId);

/// What becomes of the events of endpoints that are [behind](super::behind).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BehindRule {
    /// They stay, because there is no other workspace for which the intake could stop.
    Kept,
    /// They stay during the [drain time](super::drain_time). Smaller workspaces do not lose events in their place.
    Draining,
    /// They go when the intake is about to stop.
    Evicted,
}

/// Who loses events on a node.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Evictions<'a> {
    /// The bytes that workspaces lose, largest first.
    pub losses: Vec<(Holder<'a>, u64)>,
    /// Whether endpoints that are behind lose events, besides inactive ones.
    pub includes_behind: bool,
    /// The workspaces whose endpoints that are behind lose events if the memory keeps growing.
    pub warned: Vec<Holder<'a>>,
}

impl<'a> Evictions<'a> {
    /// Decides who frees the `bytes` of [`Relief::events`].
    ///
    /// Events go only if all that could go would end the trouble with room to spare. Otherwise small workspaces would lose
    /// theirs bit by bit, while something that stays fills the node anyway.
    pub fn of(node: &'a NodeMemory, bytes: u64, rule: BehindRule) -> Self {
        if bytes == 0 {
            return Self::default();
        }
        let footprint = node.footprint();
        let reaches = |percent, freed| excess(node.firm_bytes().saturating_sub(freed), node.usage.1, percent) == 0;
        let holdings = holdings(node, rule);
        let largest_behind = holdings.values().map(|it| it.behind).max().unwrap_or(0);
        let spared: u64 = holdings.values().map(|it| it.inactive.min(largest_behind / HOLDING_RATIO_MAX)).sum();
        if reaches(RELAXED_PERCENT, footprint.evictable.saturating_sub(spared)) {
            let losses = losses(&holdings, |holding| holding.inactive, bytes);
            if !losses.is_empty() {
                return Self { losses, ..Self::default() };
            }
        }
        let includes_behind = rule == BehindRule::Evicted;
        let evictable = footprint.evictable + if includes_behind { footprint.behind } else { 0 };
        if rule == BehindRule::Draining || !reaches(SAFE_PERCENT, evictable) {
            return Self::default();
        }
        let critical = (bytes + critical_bytes(node.usage)).saturating_sub(bytes_to_free(node.usage));
        if critical > 0 {
            return Self { losses: losses(&holdings, Holding::total, critical), includes_behind, warned: Vec::new() };
        }
        let next = losses(&holdings, Holding::total, bytes).into_iter().map(|(holder, _)| holder);
        Self { warned: next.filter(|holder| holdings[holder].behind > 0).collect(), ..Self::default() }
    }
}

/// Which workspaces of a node lose how many bytes of the events of inactive endpoints, largest first, if nothing else
/// counts.
pub fn evictions(node: &NodeMemory, bytes: u64) -> Vec<((Partition, &WorkspaceId), u64)> {
    losses(&holdings(node, BehindRule::Kept), Holding::total, bytes)
}

/// The memory of a workspace that could be evicted.
#[derive(Clone, Copy, Default)]
struct Holding {
    inactive: u64,
    behind: u64,
}

impl Holding {
    fn total(self) -> u64 {
        self.inactive + self.behind
    }
}

fn holdings(node: &NodeMemory, rule: BehindRule) -> BTreeMap<Holder<'_>, Holding> {
    let mut holdings = BTreeMap::<Holder<'_>, Holding>::new();
    for (partition, report) in &node.partitions {
        for (workspace, bytes) in &report.evictable {
            holdings.entry((*partition, workspace)).or_default().inactive = *bytes;
        }
        if rule != BehindRule::Kept {
            for (workspace, bytes) in &report.behind {
                holdings.entry((*partition, workspace)).or_default().behind = *bytes;
            }
        }
    }
    holdings
}

/// Takes up to `bytes` from a part of the holdings, largest first.
///
/// Each workspace keeps half as much as the largest other one has. So [`HOLDING_RATIO_MAX`] holds in whichever order the
/// deliverers evict. The rest is left to the next decision, whose reports also show who has grown meanwhile.
fn losses<'a>(
    holdings: &BTreeMap<Holder<'a>, Holding>,
    part: impl Fn(Holding) -> u64,
    bytes: u64,
) -> Vec<(Holder<'a>, u64)> {
    let mut totals: Vec<_> = holdings.iter().map(|(holder, holding)| (holding.total(), *holder)).collect();
    totals.sort_by_key(|(total, _)| std::cmp::Reverse(*total));
    let sizes = holdings.iter().map(|(holder, holding)| (*holder, part(*holding))).collect();
    let mut losses = lower_largest(sizes, bytes);
    for (holder, loss) in &mut losses {
        let largest_other = totals.iter().find(|(_, other)| other != holder).map_or(0, |(total, _)| *total);
        *loss = part(holdings[holder]).saturating_sub(largest_other.div_ceil(HOLDING_RATIO_MAX)).min(*loss);
    }
    losses.retain(|(_, loss)| *loss > 0);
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
    use crate::ids::EndpointId;
    use crate::memory_pressure::report::{EndpointMemory, Footprint, MemoryReport};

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
        assert_eq!([146, 500].map(lost), ["large=70 medium=10", "large=70 medium=10"], "the rest is decided anew");
    }

    /// A node whose workspaces have so much at inactive endpoints, and at endpoints that are behind.
    fn holding(used: u64, workspaces: &[(&str, u64, u64)]) -> NodeMemory {
        let mut node = node(used, &[(0, 0)]);
        for &(id, evictable, behind) in workspaces {
            node.partitions[0].1.add(&[EndpointMemory {
                workspace: WorkspaceId::trusted(id),
                endpoint: EndpointId::trusted("ep_a"),
                footprint: Footprint { waiting: evictable + behind, evictable, behind, ..Footprint::default() },
                may_send: true,
            }]);
        }
        node
    }

    fn decided(used: u64, workspaces: &[(&str, u64, u64)], rule: BehindRule) -> String {
        let node = holding(used, workspaces);
        let Evictions { losses, includes_behind, warned } = Evictions::of(&node, Relief::of(&node).events, rule);
        let mark = if includes_behind { "!" } else { "" };
        let losses = losses.iter().map(|((_, id), bytes)| format!("{id}={bytes}{mark}"));
        losses.chain(warned.iter().map(|(_, id)| format!("{id}?"))).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn an_endpoint_that_is_behind_is_warned_under_pressure_and_loses_events_only_above_90_percent() {
        let at = |used| decided(used, &[("slow", 0, used - 200), ("dead", 100, 0)], BehindRule::Evicted);
        assert_eq!([800, 801, 900, 950].map(at), ["", "slow?", "slow?", "slow=50!"]);
    }

    #[test]
    fn inactive_endpoints_go_first_if_that_ends_the_pressure_and_leaves_them_half_as_much() {
        assert_eq!(decided(850, &[("slow", 0, 400), ("dead", 350, 0)], BehindRule::Evicted), "dead=50");
        assert_eq!(decided(850, &[("slow", 0, 500), ("dead", 300, 0)], BehindRule::Evicted), "slow?");
    }

    #[test]
    fn nothing_goes_if_that_cannot_end_the_pressure() {
        let at = |used| decided(used, &[("dead", 40, 0)], BehindRule::Evicted);
        assert_eq!([801, 850, 901, 1_000].map(at), ["", "", "", ""]);
    }

    #[test]
    fn a_node_that_is_under_pressure_anyway_still_keeps_its_intake_going() {
        let at = |used| decided(used, &[("dead", used - 820, 0)], BehindRule::Kept);
        assert_eq!([900, 950].map(at), ["", "dead=50"]);
    }

    #[test]
    fn an_endpoint_that_is_behind_keeps_its_events_if_it_is_alone_or_they_still_drain() {
        let under = |rule| decided(1_000, &[("slow", 0, 600), ("dead", 300, 0)], rule);
        assert_eq!([BehindRule::Kept, BehindRule::Draining].map(under), ["dead=200", ""]);
        assert_eq!(decided(1_000, &[("slow", 0, 900)], BehindRule::Kept), "");
    }

    #[test]
    fn no_workspace_loses_an_event_while_another_has_more_than_twice_as_much() {
        let sizes = [0, 30, 100, 210, 300];
        let pairs = || sizes.into_iter().flat_map(|inactive| sizes.map(|behind| (inactive, behind)));
        let mut count = 0;
        for (a, b) in pairs().flat_map(|a| pairs().map(move |b| (a, b))) {
            for used in [810, 910, 1_000] {
                let node = holding(used, &[("a", a.0, a.1), ("b", b.0, b.1)]);
                for ((_, id), loss) in Evictions::of(&node, used - 800, BehindRule::Evicted).losses {
                    let (own, other) = if id.as_str() == "a" { (a, b) } else { (b, a) };
                    assert!(2 * (own.0 + own.1 - loss) >= other.0 + other.1, "{own:?} loses {loss} beside {other:?}");
                    count += 1;
                }
            }
        }
        assert!(count > 1_000, "{count}");
    }

    #[test]
    fn small_workspaces_keep_their_events_until_a_large_one_was_measured_again() {
        let lost = |large, bytes| losses(&[("a", 100), ("b", 100)], &[("large", large)], bytes);
        assert_eq!(lost(300, 260), "large=220");
        assert_eq!(lost(80 + 260, 40), "large=40", "it had grown since its report");
        assert_eq!(lost(80, 40), "a=20 b=20", "it had not");
    }
}
