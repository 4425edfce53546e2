//! Takes back the memory that backlogs have [borrowed](recadero_core::memory_pressure::borrowing).
//!
//! The store lists its borrowers, so this does not wait for the sweep to find them. One deliverer acts for each node: the owner
//! of its first partition. If the intake is about to stop or all borrowed events have to go, the others help.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{
    Borrower, DROPS_PER_STEP, can_pay, losses, urgent_memory, without_loans,
};
use recadero_core::memory_pressure::report::NodeMemory;
use recadero_core::memory_pressure::{EvictionCandidate, critical_bytes, usage_permille};
use recadero_core::store::{Result, StoreError};

use super::{EVICTION_TIME_MAX, Failed, REFUSED_PAUSE, report_eviction, report_failure};
use crate::components::Components;
use crate::members::Members;
use crate::scheduler::Waker;

/// The number of steps of evictions that run at the same time. One after the other, they would be slower than appends.
const STEPS_AT_ONCE: usize = 16;

/// The pause between two measurements of a node, for each borrower, unless the intake is about to stop. It is five times as
/// long in a deliverer that does not act for the node.
const PAUSE_PER_BORROWER: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// How long a measurement shows that loans can pay, and that they cannot. Each borrower adds to both.
const PAYING_FOR: Duration = Duration::from_secs(4);
const NOT_PAYING_FOR: Duration = Duration::from_millis(200);

/// Growth by this part of the limit is a burst.
const BURST_PARTS: u64 = 100;

/// The loans of a node, as last measured.
#[derive(Clone, Copy)]
struct Loans {
    memory: u64,
    /// The usage of the node at that time.
    usage: (u64, u64),
    /// From when its age counts, in monotonic time.
    fresh_until: Duration,
}

impl Loans {
    /// History is cut if loans cannot pay, so a measurement must not miss what a burst has borrowed since.
    fn is_valid(self, (used, max): (u64, u64), now: Duration) -> bool {
        if can_pay((used, max), self.memory) {
            return now < self.fresh_until + PAYING_FOR;
        }
        let has_changed = can_pay(self.usage, self.memory) || used > self.usage.0 + max / BURST_PARTS;
        !has_changed && now < self.fresh_until + NOT_PAYING_FOR
    }
}

/// What a node has lent after a look.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Lent {
    Nothing,
    /// All was taken back, so the reading of its memory is outdated.
    TakenBack,
    /// Nothing more valuable may be deleted yet.
    Remaining,
}

#[derive(Default)]
struct Measured {
    /// When the pause after it ends, in monotonic time.
    pause_until: Duration,
    /// Whether memory had to be freed. If not, the first look that has to free some does not wait.
    was_needed: bool,
}

pub struct Lender {
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    /// The last measurement of each node, by its first partition. The lock is held while memory is taken back, because two
    /// loops do that, and both would evict for the same shortage.
    measured: tokio::sync::Mutex<BTreeMap<Partition, Measured>>,
    /// By the first partition of each node.
    loans: Mutex<BTreeMap<Partition, Loans>>,
    /// Until when borrowers whose eviction was refused are left out, in monotonic time.
    refused_until: Mutex<BTreeMap<(WorkspaceId, EndpointId), Duration>>,
}

impl Lender {
    pub fn new(components: Components, members: Arc<Members>, waker: Waker) -> Self {
        Self {
            components,
            members,
            waker,
            measured: Default::default(),
            loans: Mutex::default(),
            refused_until: Mutex::default(),
        }
    }

    /// The borrowers of a node whose events can be evicted.
    pub async fn borrowers(&self, node: &NodeMemory) -> Result<Vec<Borrower>> {
        let partitions: Vec<Partition> = node.partitions.iter().map(|(partition, _)| *partition).collect();
        let mut borrowers = self.components.store.borrowers(&partitions).await?;
        let now = self.components.clock.monotonic();
        let mut refused_until = self.refused_until.lock();
        refused_until.retain(|_, until| *until > now);
        borrowers.retain(|it| !refused_until.contains_key(&(it.workspace.clone(), it.endpoint.clone())));
        let memory = borrowers.iter().map(|it| it.memory).sum();
        let pause = PAUSE_MAX.min(5 * PAUSE_PER_BORROWER * u32::try_from(borrowers.len()).unwrap_or(u32::MAX));
        self.loans.lock().insert(node.first_partition(), Loans { memory, usage: node.usage, fresh_until: now + pause });
        Ok(borrowers)
    }

    /// The memory that a node has lent.
    pub async fn lent(&self, node: &NodeMemory) -> Result<u64> {
        let now = self.components.clock.monotonic();
        let last = self.loans.lock().get(&node.first_partition()).copied();
        match last {
            Some(last) if last.is_valid(node.usage, now) => Ok(last.memory),
            _ => Ok(self.borrowers(node).await?.iter().map(|it| it.memory).sum()),
        }
    }

    /// The recent usage of the node that is fullest without its loans. `None` if no loan is known.
    pub fn fullest_without_loans(&self) -> Option<(u64, u64)> {
        let now = self.components.clock.monotonic();
        let mut loans = self.loans.lock();
        loans.retain(|_, it| now < it.fresh_until + PAYING_FOR);
        if loans.values().all(|it| it.memory == 0) {
            return None;
        }
        let usages = loans.values().map(|it| without_loans(it.usage, it.memory));
        usages.max_by_key(|(used, max)| usage_permille(*used, *max))
    }

    /// Takes back what would stop the intake before maintenance looks again. Returns whether there was any.
    pub async fn take_back_urgent(&self, node: &NodeMemory) -> bool {
        let memory = urgent_memory(node);
        memory > 0 && self.acts_for(node) && self.take_back(node, memory).await.is_ok_and(|lent| lent != Lent::Nothing)
    }

    /// Frees up to this much borrowed memory on a node.
    pub async fn take_back(&self, node: &NodeMemory, memory: u64) -> Result<Lent> {
        let mut measured = self.measured.lock().await;
        let last = measured.entry(node.first_partition()).or_default();
        let is_paused = self.components.clock.monotonic() < last.pause_until && (last.was_needed || memory == 0);
        if is_paused && critical_bytes(node.usage) == 0 {
            return Ok(Lent::Remaining);
        }
        let borrowers = self.borrowers(node).await?;
        let pause_each = if self.acts_for(node) { PAUSE_PER_BORROWER } else { 5 * PAUSE_PER_BORROWER };
        let pause = PAUSE_MAX.min(pause_each * u32::try_from(borrowers.len()).unwrap_or(u32::MAX));
        *last = Measured { pause_until: self.components.clock.monotonic() + pause, was_needed: memory > 0 };
        if borrowers.is_empty() {
            return Ok(Lent::Nothing);
        }
        let used_min = node.usage.0.saturating_sub(memory);
        let memory = memory.min(self.used_now(node).await?.saturating_sub(used_min));
        let takes_all = memory >= borrowers.iter().map(|it| it.memory).sum::<u64>();
        if !takes_all && !self.acts_for(node) && critical_bytes(node.usage) == 0 {
            return Ok(Lent::Remaining);
        }
        let until = self.components.clock.monotonic() + EVICTION_TIME_MAX;
        for mut due in largest_first(&borrowers, losses(&borrowers, memory)) {
            while !due.is_empty() {
                if self.components.clock.monotonic() >= until {
                    return Ok(Lent::Remaining);
                }
                due = self.evict_round(&due, takes_all, used_min).await?;
            }
        }
        Ok(if takes_all { Lent::TakenBack } else { Lent::Remaining })
    }

    /// Makes one step for each loss, and returns what is left of them. Half a round would free no shared body.
    async fn evict_round<'a>(
        &self,
        due: &[(&'a Borrower, u64)],
        takes_all: bool,
        used_min: u64,
    ) -> Result<Vec<(&'a Borrower, u64)>> {
        let (mut left, mut outage) = (Vec::new(), None);
        for losses in due.chunks(STEPS_AT_ONCE) {
            let mut steps = Vec::new();
            for &(borrower, bytes) in losses {
                let bytes = if takes_all { u64::MAX } else { bytes };
                steps.push(self.components.store.evict_borrowed(borrower, bytes, used_min));
            }
            let results = join_all(steps).await;
            for (result, &(borrower, bytes)) in results.into_iter().zip(losses) {
                match result {
                    Ok(evicted) => {
                        let is_full_step = evicted.dropped + evicted.deleted >= DROPS_PER_STEP as u64;
                        let Borrower { workspace, endpoint, .. } = borrower;
                        let freed = report_eviction(&self.components, &self.waker, workspace, endpoint, evicted);
                        let rest = bytes.saturating_sub(freed);
                        if is_full_step && rest > freed && due.len() < STEPS_AT_ONCE {
                            left.extend([(borrower, rest / 2), (borrower, rest - rest / 2)]);
                        } else if (freed > 0 && rest > 0) || (takes_all && is_full_step) {
                            left.push((borrower, rest));
                        }
                    }
                    Err(error @ StoreError::Unavailable(_)) => outage = Some(error),
                    Err(error) => self.skip(borrower, &error),
                }
            }
            if let Some(error) = outage.take() {
                return Err(error);
            }
        }
        Ok(left)
    }

    /// Reads the used memory of a node again. It is 0 without a reading.
    async fn used_now(&self, node: &NodeMemory) -> Result<u64> {
        let nodes = self.components.store.memory_reports().await?;
        let now = nodes.into_iter().find(|now| now.first_partition() == node.first_partition());
        Ok(now.map_or(0, |now| now.usage.0))
    }

    fn acts_for(&self, node: &NodeMemory) -> bool {
        self.members.is_mine(node.first_partition())
    }

    fn skip(&self, borrower: &Borrower, error: &StoreError) {
        let Borrower { workspace, endpoint, bytes, .. } = borrower.clone();
        let candidate = EvictionCandidate { bytes, workspace, endpoint };
        report_failure(&self.components, Failed::Endpoint(&candidate), error);
        let until = self.components.clock.monotonic() + REFUSED_PAUSE;
        self.refused_until.lock().insert((candidate.workspace, candidate.endpoint), until);
    }
}

/// Groups losses so that no workspace begins while one with more than twice its borrowed bytes has yet to lose its part. If the
/// estimates of memory are low, enough is freed before the smaller ones are reached. `losses` begins with the largest.
fn largest_first<'a>(borrowers: &[Borrower], losses: Vec<(&'a Borrower, u64)>) -> Vec<Vec<(&'a Borrower, u64)>> {
    let mut totals = BTreeMap::<&WorkspaceId, u64>::new();
    for borrower in borrowers {
        *totals.entry(&borrower.workspace).or_default() += borrower.bytes;
    }
    let mut groups: Vec<Vec<(&Borrower, u64)>> = Vec::new();
    for loss in losses {
        match groups.last_mut() {
            Some(group) if totals[&group[0].0.workspace] <= 2 * totals[&loss.0.workspace] => group.push(loss),
            _ => groups.push(vec![loss]),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workspace_waits_for_those_that_have_borrowed_more_than_twice_as_much() {
        let borrowers = [("a", 30), ("b", 50), ("b", 50), ("c", 60)].map(|(workspace, bytes)| Borrower {
            workspace: WorkspaceId::trusted(workspace),
            endpoint: EndpointId::trusted("ep_1"),
            bytes,
            memory: 1,
        });
        let groups = largest_first(&borrowers, losses(&borrowers, u64::MAX));
        let names = groups.iter().map(|group| group.iter().map(|(it, _)| it.workspace.to_string()).collect::<String>());
        assert_eq!(Vec::from_iter(names), ["bbc", "a"]);
    }
}
