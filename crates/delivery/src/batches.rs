//! Fills batches with the events that wait, within a budget of bytes.
//!
//! Nothing waits for the budget. When it is short, batches become smaller, down to the head alone, which is counted elsewhere.
//!
//! A process has at most 64 MiB of batches in flight, and at most 16 MiB for one workspace.

use recadero_core::attempts::batch::BatchLimits;
use recadero_core::flow::keyed_permits::{KeyedPermits, Permit};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::Store;
use recadero_core::store::interventions::Interventions;
use recadero_core::store::lease::Lease;
use recadero_core::webhook::batch::Batch;

/// The bytes that followers add to the requests of a process. They take twice as much memory: as events, and in the body.
const PROCESS_BYTES_MAX: usize = 64 << 20;

/// The same for the requests of one workspace.
const WORKSPACE_BYTES_MAX: usize = PROCESS_BYTES_MAX / 4;

/// The bytes of followers in flight, by workspace.
pub struct BatchBudget(KeyedPermits<WorkspaceId>);

/// A part of the budget. Dropping it returns the bytes.
pub type ReservedBytes = Permit<WorkspaceId>;

impl Default for BatchBudget {
    fn default() -> Self {
        Self(KeyedPermits::new(PROCESS_BYTES_MAX, WORKSPACE_BYTES_MAX))
    }
}

impl BatchBudget {
    /// The batch that begins with the head of a lease. It ends before a recalled event, which is skipped as the next head.
    pub async fn fill(
        &self,
        store: &dyn Store,
        lease: &Lease,
        limits: BatchLimits,
        interventions: &Interventions,
    ) -> (Batch, Option<ReservedBytes>) {
        let head_bytes = lease.event.body.len();
        let may_have_followers = lease.has_more && limits.max_events > 1;
        let room = if may_have_followers { (limits.max_bytes as usize).saturating_sub(head_bytes) } else { 0 };
        let Some((room, mut reserved)) = self.reserve(&lease.lane.workspace, room) else {
            return (Batch::new(lease, Vec::new(), 0), None);
        };
        let max_bytes = u32::try_from(head_bytes + room).unwrap_or(limits.max_bytes);
        let mut followers =
            store.lease_followers(lease, BatchLimits { max_bytes, ..limits }).await.unwrap_or_else(|error| {
                tracing::debug!(%error, lane = %lease.lane, "could not fill a batch; its first event goes alone");
                Vec::new()
            });
        if let Some(at) = followers.iter().position(|it| interventions.is_recalled(&lease.lane.workspace, &it.event)) {
            followers.truncate(at);
        }
        let batch = Batch::new(lease, followers, head_bytes + room);
        let held_bytes = batch.followers.iter().map(|follower| follower.event.body.len()).sum();
        reserved.shrink_to(batch.body.len().saturating_sub(head_bytes).max(held_bytes));
        (batch, Some(reserved))
    }

    /// Reserves `wanted` bytes, or else a half, a quarter and so on. Also returns how many these are.
    fn reserve(&self, workspace: &WorkspaceId, wanted: usize) -> Option<(usize, ReservedBytes)> {
        let mut sizes = std::iter::successors(Some(wanted), |bytes| Some(bytes / 2)).take_while(|bytes| *bytes > 0);
        sizes.find_map(|bytes| Some((bytes, self.0.try_acquire_many(workspace.clone(), bytes).ok()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_in_flight_are_bounded_per_workspace_and_process() {
        let budget = BatchBudget::default();
        let exhaust = |name: &str| -> Vec<_> {
            std::iter::from_fn(|| budget.reserve(&WorkspaceId::trusted(name), 700_000)).take(1_000).collect()
        };
        let total = |reserved: &Vec<(usize, ReservedBytes)>| reserved.iter().map(|(bytes, _)| bytes).sum::<usize>();
        let mut reserved = ["a", "b", "c", "d", "e"].map(exhaust);
        assert_eq!(reserved.each_ref().map(total), [16 << 20, 16 << 20, 16 << 20, 16 << 20, 0]);
        reserved[0][0].1.shrink_to(600_000);
        assert_eq!((total(&exhaust("b")), total(&exhaust("e"))), (0, 100_000));
    }
}
