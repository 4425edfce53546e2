//! Backlogs that exceed their limits while the store has room (`RECADERO_BACKLOG_BORROW`).
//!
//! An endpoint becomes a *borrower* when an append or a restore takes it beyond its plain limits, in a process that has the
//! option and knows the memory limit. The store records that with the endpoint. All processes then apply the larger limits to
//! it, whatever their own options and readings, until it is found within the plain limits again.
//!
//! Few endpoints borrow, so each deliverer measures them itself instead of sharing estimates. Above 90 % of the memory,
//! one check is enough to evict. Each round of evictions takes events from several endpoints, because a shared body is
//! freed only when no endpoint needs it.
//!
//! Under memory pressure, the workspace that has borrowed the most loses events first, until it is about level with the
//! next. What counts are the bytes beyond the plain limits, as published and added up over its endpoints. Above 90 %,
//! enough borrowed events to reach 85 % are evicted at once, and sometimes a little more. A burst can fill a small
//! Redis before that is done; the intake then pauses with `store_full`, and resumes by itself.
//!
//! A node that loans have filled is in a normal state, as long as they [can pay](can_pay) for its shortage. The history of
//! deliveries then keeps [a tenth](protected_history) of the memory. Beyond that, the summaries of older rows go first, and
//! only then the recent rows and payloads of the largest logs.
//!
//! Each evicted event leaves a record of its drop, up to `RECADERO_LOG_EVENTS` per endpoint. These records are not
//! evicted while anything is borrowed.
//!
//! Rejected: a limit that follows the free memory. One wrong reading would delete days of events.

use std::collections::BTreeMap;

use super::relief::{HISTORY_MARGIN, lower_largest, scale};
use super::report::NodeMemory;
use super::{SAFE_PERCENT, bytes_to_free, critical_bytes, excess};
use crate::ids::{EndpointId, WorkspaceId};
use crate::settings::policy::Limits;

/// A borrower may hold this many times the limits on events and bytes.
pub const BORROW_FACTOR: u64 = 50;

/// A step of a trim or an eviction may stop after this many events. One step covers all events of an append.
pub const DROPS_PER_STEP: usize = 300;

/// A backlog may exceed a limit by this part of it, up to these sizes. It is then trimmed to the limit, or begins to borrow.
/// Dropping single events would read all lanes for each of them, and larger groups would hold up the intake.
pub const SLACK_PARTS: u64 = 100;
pub const SLACK_EVENTS_MAX: u64 = 100;
pub const SLACK_BYTES_MAX: u64 = 256 << 10;

/// The history that no loan displaces, in percent of the memory limit.
const PROTECTED_PERCENT: u64 = 10;

/// A shortage takes back this part of the limit in addition, so that not every new event causes an eviction.
const HEADROOM_PARTS: u64 = 1_000;

/// An endpoint that is beyond its plain limits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Borrower {
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    /// See [`borrowed_bytes`].
    pub bytes: u64,
    /// An estimate of the store's memory that these bytes take.
    pub memory: u64,
}

impl Borrower {
    /// How many bytes of its bodies one step may evict to free this much memory.
    ///
    /// The estimate is an average, but the oldest events go, and those may be neither compressed nor shared. So a step takes no
    /// more bytes than the memory that is needed.
    pub fn bytes_for(&self, memory: u64) -> u64 {
        scale(self.bytes, memory, self.memory).min(memory)
    }
}

/// The events and the bytes by which a backlog may exceed its limits, from the plain ones.
pub fn slack(limits: &Limits) -> (u64, u64) {
    (SLACK_EVENTS_MAX.min(limits.backlog_events / SLACK_PARTS), SLACK_BYTES_MAX.min(limits.backlog_bytes / SLACK_PARTS))
}

/// The limits of a borrower.
pub fn enlarged(limits: &Limits) -> Limits {
    Limits {
        backlog_events: limits.backlog_events.saturating_mul(BORROW_FACTOR),
        backlog_bytes: limits.backlog_bytes.saturating_mul(BORROW_FACTOR),
        ..limits.clone()
    }
}

/// The bytes of bodies, as published, by which an endpoint exceeds the plain limits. Events beyond the limit on their number
/// count with the average size. The result is 0 only within both limits.
pub fn borrowed_bytes(limits: &Limits, events: u64, waiting_bytes: u64, dropped_bytes: u64) -> u64 {
    let by_bytes = (waiting_bytes + dropped_bytes).saturating_sub(limits.backlog_bytes);
    let by_events = scale(waiting_bytes.max(1), events.saturating_sub(limits.backlog_events), events);
    by_bytes.max(by_events)
}

/// The usage of a node without the memory that it has lent.
pub fn without_loans((used, max): (u64, u64), lent: u64) -> (u64, u64) {
    (used.saturating_sub(lent), max)
}

/// Whether a node has loans, and taking them back is enough to keep it from memory pressure.
pub fn can_pay(usage: (u64, u64), lent: u64) -> bool {
    lent > 0 && lent >= bytes_to_free(usage)
}

/// The memory that the history of deliveries keeps while loans can pay.
pub fn protected_history(node: &NodeMemory) -> u64 {
    node.usage.1 / 100 * PROTECTED_PERCENT
}

/// The memory that such loans have to give back, if `unprotected` bytes of history are about to be cut.
pub fn repayment(usage: (u64, u64), unprotected: u64) -> u64 {
    match bytes_to_free(usage).saturating_sub(HISTORY_MARGIN * unprotected) {
        0 => 0,
        shortage => shortage + usage.1 / HEADROOM_PARTS,
    }
}

/// The borrowed memory that a node takes back without waiting for new reports, because its intake is about to stop.
pub fn urgent_memory(node: &NodeMemory) -> u64 {
    let (used, max) = node.usage;
    let unprotected = node.footprint().spare_deliveries.saturating_sub(protected_history(node));
    let used = used.saturating_sub(HISTORY_MARGIN * unprotected);
    if critical_bytes((used, max)) > 0 { excess(used, max, SAFE_PERCENT) } else { 0 }
}

/// Divides memory that has to be freed among borrowers. Returns the bytes of bodies that each one loses.
///
/// The borrowed bytes, which are exact, decide who loses. The estimates of their memory only decide how much that is.
///
/// Rejected: choosing by memory. It depends on compression and shared bodies, and a few unusual events make any sample of
/// it wrong. Another workspace would pay for that.
pub fn losses(borrowers: &[Borrower], memory: u64) -> Vec<(&Borrower, u64)> {
    let freed_by =
        |bytes| level(borrowers, bytes).into_iter().map(|(it, loss)| scale(it.memory, loss, it.bytes)).sum::<u64>();
    // This searches for the fewest bytes that free enough.
    let mut low = 0;
    let mut high = borrowers.iter().map(|it| it.bytes).sum::<u64>();
    while low < high {
        let middle = low.midpoint(high);
        if freed_by(middle) >= memory {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    level(borrowers, high)
}

/// Takes bytes from the workspace that has borrowed most, until it is level with the next. Its endpoints are levelled too,
/// because a body that they share is freed only when all have lost it.
fn level(borrowers: &[Borrower], bytes: u64) -> Vec<(&Borrower, u64)> {
    let mut workspaces = BTreeMap::<&WorkspaceId, (Vec<(&Borrower, u64)>, u64)>::new();
    for borrower in borrowers {
        let (endpoints, total) = workspaces.entry(&borrower.workspace).or_default();
        endpoints.push((borrower, borrower.bytes));
        *total += borrower.bytes;
    }
    let losses = lower_largest(workspaces.into_values().collect(), bytes);
    losses.into_iter().flat_map(|(endpoints, loss)| lower_largest(endpoints, loss)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Partition;
    use crate::memory_pressure::report::{Footprint, MemoryReport};

    #[test]
    fn the_workspace_that_has_borrowed_most_loses_first_and_its_equal_backlogs_lose_the_same() {
        let borrowers =
            [("a", "ep_1", 120), ("a", "ep_2", 120), ("b", "ep_3", 1_200)].map(|(workspace, endpoint, memory)| {
                Borrower {
                    workspace: WorkspaceId::trusted(workspace),
                    endpoint: EndpointId::trusted(endpoint),
                    bytes: 120,
                    memory,
                }
            });
        let lost = |memory| {
            let losses = losses(&borrowers, memory).into_iter().map(|(it, loss)| format!("{}={loss}", it.endpoint));
            losses.collect::<Vec<_>>().join(" ")
        };
        assert_eq!([0, 60, 340].map(lost), ["", "ep_1=30 ep_2=30", "ep_1=70 ep_2=70 ep_3=20"]);
        assert_eq!(lost(u64::MAX), "ep_1=120 ep_2=120 ep_3=120");
    }

    #[test]
    fn a_step_takes_no_more_bytes_than_the_memory_that_is_needed() {
        let workspace = WorkspaceId::trusted("a");
        let compressed = Borrower { workspace, endpoint: EndpointId::trusted("ep_1"), bytes: 800, memory: 100 };
        assert_eq!(compressed.bytes_for(10), 10);
        assert_eq!(Borrower { memory: 1_600, ..compressed }.bytes_for(10), 5);
    }

    #[test]
    fn memory_is_urgent_only_above_90_percent_without_the_history_that_can_go() {
        let urgent = |usage, spare_deliveries| {
            let footprint = Footprint { spare_deliveries, ..Footprint::default() };
            let partitions = vec![(Partition(0), MemoryReport { footprint, ..MemoryReport::default() })];
            urgent_memory(&NodeMemory { usage, partitions })
        };
        assert_eq!([urgent((900, 1_000), 0), urgent((950, 1_000), 100), urgent((950, 1_000), 150)], [0, 100, 0]);
        assert_eq!(urgent((950, 0), 0), 0, "the limit is unknown");
    }
}
