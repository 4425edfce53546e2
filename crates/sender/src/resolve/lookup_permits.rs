//! Permits for DNS lookups, and each workspace's share of them.
//!
//! Customers choose the names, and a lookup that no name server answers holds its permit for seconds. A lookup first
//! waits for a permit of its workspace's share, and only then for one of the total. However many silent names a
//! workspace has, only a limited number of its lookups are therefore in the queue for the total.
//!
//! Attempts wait for a permit in order. `keyed_permits` refuses instead of waiting, so it cannot be used here.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use recadero_core::decide::ids::WorkspaceId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::descriptors;
use crate::resolve::SOCKETS_PER_LOOKUP;

/// The maximum number of concurrent lookups. The name servers of ten thousand endpoints may stop answering at the same
/// time without delaying others (`docs/reference/contract.md`, section 3, *Isolation*).
const LOOKUPS_MAX: usize = 12_288;

/// Lookups may use one in this many of the process's file descriptors.
const DESCRIPTORS_SHARE: usize = 4;

/// Unused entries are not removed while there are fewer workspaces than this.
const WORKSPACES_MIN: usize = 64;

/// The maximum number of concurrent lookups, which depends on the number of file descriptors.
pub fn lookups_max() -> usize {
    (descriptors::limit() / DESCRIPTORS_SHARE / SOCKETS_PER_LOOKUP).clamp(1, LOOKUPS_MAX)
}

/// The lookup permits of a process.
pub struct LookupPermits {
    total: Arc<Semaphore>,
    share: usize,
    workspaces: Mutex<Workspaces>,
}

#[derive(Default)]
struct Workspaces {
    shares: HashMap<WorkspaceId, Arc<Semaphore>>,
    /// The number of entries at which the unused ones are removed next.
    clean_at: usize,
}

/// A permit for one lookup. Dropping it returns it.
pub struct LookupPermit {
    _of_workspace: OwnedSemaphorePermit,
    _of_total: OwnedSemaphorePermit,
}

impl LookupPermits {
    /// Creates `total` permits, of which one workspace can hold at most `share`.
    pub fn new(total: usize, share: usize) -> Self {
        Self { total: Arc::new(Semaphore::new(total)), share, workspaces: Mutex::default() }
    }

    /// Returns a permit if one is available without waiting.
    pub fn try_acquire(&self, workspace: &WorkspaceId) -> Option<LookupPermit> {
        let of_workspace = self.share_of(workspace).try_acquire_owned().ok()?;
        let of_total = self.total.clone().try_acquire_owned().ok()?;
        Some(LookupPermit { _of_workspace: of_workspace, _of_total: of_total })
    }

    /// Waits for a permit.
    pub async fn acquire(&self, workspace: &WorkspaceId) -> LookupPermit {
        const OPEN: &str = "the semaphores are never closed";
        let of_workspace = self.share_of(workspace).acquire_owned().await.expect(OPEN);
        let of_total = self.total.clone().acquire_owned().await.expect(OPEN);
        LookupPermit { _of_workspace: of_workspace, _of_total: of_total }
    }

    fn share_of(&self, workspace: &WorkspaceId) -> Arc<Semaphore> {
        let mut workspaces = self.workspaces.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(share) = workspaces.shares.get(workspace) {
            return share.clone();
        }
        if workspaces.shares.len() >= workspaces.clean_at {
            // Permits and waiting lookups hold a reference to the semaphore, too.
            workspaces.shares.retain(|_, share| Arc::strong_count(share) > 1);
            workspaces.clean_at = WORKSPACES_MIN.max(2 * workspaces.shares.len());
        }
        let share = Arc::new(Semaphore::new(self.share));
        workspaces.shares.insert(workspace.clone(), share.clone());
        share
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::*;

    fn workspace(name: &str) -> WorkspaceId {
        WorkspaceId::trusted(name)
    }

    #[test]
    fn a_workspace_at_its_share_leaves_permits_for_others() {
        let permits = LookupPermits::new(3, 2);
        let held = [(); 2].map(|()| permits.try_acquire(&workspace("a")).unwrap());
        assert!(permits.try_acquire(&workspace("a")).is_none());
        let other = permits.try_acquire(&workspace("b")).unwrap();
        assert!(permits.try_acquire(&workspace("c")).is_none(), "the total is used up");
        drop((held, other));
        assert!(permits.try_acquire(&workspace("a")).is_some());
    }

    /// One workspace has a thousand lookups of 5 s each. Another workspace starts a lookup in the middle of them.
    #[tokio::test(start_paused = true)]
    async fn a_workspace_with_many_silent_names_does_not_delay_others() {
        let permits = Arc::new(LookupPermits::new(256, 64));
        for _ in 0..1000 {
            let permits = permits.clone();
            tokio::spawn(async move {
                let _permit = permits.acquire(&workspace("a")).await;
                sleep(Duration::from_secs(5)).await;
            });
        }
        sleep(Duration::from_secs(7)).await;
        assert!(permits.try_acquire(&workspace("a")).is_none());
        assert!(permits.try_acquire(&workspace("b")).is_some());
    }

    /// Twenty such workspaces hold all permits. Another one waits for their shares, not for all their lookups.
    #[tokio::test(start_paused = true)]
    async fn the_wait_for_a_permit_does_not_depend_on_the_number_of_lookups_of_others() {
        let permits = Arc::new(LookupPermits::new(256, 16));
        for n in 0..20 * 1000 {
            let permits = permits.clone();
            tokio::spawn(async move {
                let _permit = permits.acquire(&workspace(&(n % 20).to_string())).await;
                sleep(Duration::from_secs(5)).await;
            });
        }
        sleep(Duration::from_secs(7)).await;
        let started = Instant::now();
        permits.acquire(&workspace("b")).await;
        assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    }

    #[test]
    fn entries_of_workspaces_without_a_lookup_are_removed() {
        let permits = LookupPermits::new(10, 1);
        let held = permits.try_acquire(&workspace("held")).unwrap();
        for n in 0..10 * WORKSPACES_MIN {
            assert!(permits.try_acquire(&workspace(&n.to_string())).is_some());
            assert!(permits.workspaces.lock().unwrap().shares.len() <= WORKSPACES_MIN + 1);
        }
        assert!(permits.try_acquire(&workspace("held")).is_none());
        drop(held);
    }
}
