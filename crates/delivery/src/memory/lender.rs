//! Takes back the memory that backlogs have [borrowed](recadero_core::memory_pressure::borrowing).
//!
//! The store lists its borrowers, so this does not wait for the sweep to find them. One deliverer acts for each node: the owner
//! of its first partition. If the intake is about to stop or all borrowed events have to go, the others help.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{Borrower, losses, urgent_memory};
use recadero_core::memory_pressure::report::NodeMemory;
use recadero_core::memory_pressure::{EvictionCandidate, critical_bytes};
use recadero_core::store::{Result, StoreError};

use super::{EVICTION_TIME_MAX, Failed, REFUSED_PAUSE, report_eviction, report_failure};
use crate::components::Components;
use crate::members::Members;
use crate::scheduler::Waker;

/// What a node has lent after a look.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Lent {
    Nothing,
    /// All was taken back, so the reading of its memory is outdated.
    TakenBack,
    /// Nothing more valuable may be deleted yet.
    Remaining,
}

pub struct Lender {
    components: Components,
    members: Arc<Members>,
    waker: Waker,
    /// Until when borrowers whose eviction was refused are left out, in monotonic time.
    refused_until: Mutex<BTreeMap<(WorkspaceId, EndpointId), Duration>>,
}

impl Lender {
    pub fn new(components: Components, members: Arc<Members>, waker: Waker) -> Self {
        Self { components, members, waker, refused_until: Mutex::default() }
    }

    /// The borrowers of a node whose events can be evicted.
    pub async fn borrowers(&self, node: &NodeMemory) -> Result<Vec<Borrower>> {
        let partitions: Vec<Partition> = node.partitions.iter().map(|(partition, _)| *partition).collect();
        let mut borrowers = self.components.store.borrowers(&partitions).await?;
        let now = self.components.clock.monotonic();
        let mut refused_until = self.refused_until();
        refused_until.retain(|_, until| *until > now);
        borrowers.retain(|it| !refused_until.contains_key(&(it.workspace.clone(), it.endpoint.clone())));
        Ok(borrowers)
    }

    /// Takes back what would stop the intake before maintenance looks again. Returns whether there was any.
    pub async fn take_back_urgent(&self, node: &NodeMemory) -> bool {
        let memory = urgent_memory(node);
        memory > 0 && self.acts_for(node) && self.take_back(node, memory).await.is_ok_and(|lent| lent != Lent::Nothing)
    }

    /// Frees up to this much borrowed memory on a node.
    pub async fn take_back(&self, node: &NodeMemory, memory: u64) -> Result<Lent> {
        let borrowers = self.borrowers(node).await?;
        if borrowers.is_empty() {
            return Ok(Lent::Nothing);
        }
        let takes_all = memory >= borrowers.iter().map(|it| it.memory).sum::<u64>();
        if !takes_all && !self.acts_for(node) && critical_bytes(node.usage) == 0 {
            return Ok(Lent::Remaining);
        }
        let Components { store, clock, .. } = &self.components;
        let used_min = node.usage.0.saturating_sub(memory);
        let until = clock.monotonic() + EVICTION_TIME_MAX;
        for (borrower, loss) in losses(&borrowers, memory) {
            let Borrower { workspace, endpoint, .. } = borrower;
            let mut bytes = if takes_all { u64::MAX } else { borrower.bytes_for(loss) };
            while bytes > 0 {
                if clock.monotonic() >= until {
                    return Ok(Lent::Remaining);
                }
                let freed = match store.evict_borrowed(borrower, bytes, used_min).await {
                    Ok(evicted) => report_eviction(&self.components, &self.waker, workspace, endpoint, evicted),
                    Err(error @ StoreError::Unavailable(_)) => return Err(error),
                    Err(error) => {
                        self.pass_over(borrower, &error);
                        break;
                    }
                };
                bytes = if freed == 0 { 0 } else { bytes.saturating_sub(freed) };
            }
        }
        Ok(if takes_all { Lent::TakenBack } else { Lent::Remaining })
    }

    fn acts_for(&self, node: &NodeMemory) -> bool {
        node.partitions.first().is_some_and(|(first, _)| self.members.is_mine(*first))
    }

    fn pass_over(&self, borrower: &Borrower, error: &StoreError) {
        let Borrower { workspace, endpoint, bytes, .. } = borrower.clone();
        let candidate = EvictionCandidate { bytes, workspace, endpoint };
        report_failure(&self.components, Failed::Endpoint(&candidate), error);
        let until = self.components.clock.monotonic() + REFUSED_PAUSE;
        self.refused_until().insert((candidate.workspace, candidate.endpoint), until);
    }

    fn refused_until(&self) -> MutexGuard<'_, BTreeMap<(WorkspaceId, EndpointId), Duration>> {
        self.refused_until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
