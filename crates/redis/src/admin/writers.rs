//! Takes turns for changes of a workspace's routing.
//!
//! Such a change starts again if another one was faster. Of many concurrent changes, only one would succeed each time. The
//! changes of one process therefore take turns, and start again only if another process was faster.

use std::sync::Arc;
use std::time::Duration;

use rand::RngExt as _;
use recadero_core::ids::{WorkspaceId, fnv1a};
use recadero_core::store::Result;
use tokio::sync::Mutex;

use crate::lanes::generations::too_many_changes;

/// The number of locks. Workspaces that share one wait for each other, for some milliseconds.
const LOCKS: u64 = 256;
/// How often a change starts before it fails.
const ATTEMPTS_MAX: usize = 64;
/// The longest pause before a change starts again.
const PAUSE_MAX_MS: u64 = 32;

/// Pauses before a change starts again after this many conflicts. The pause is random: processes with equal pauses could
/// keep one of them from ever succeeding.
async fn pause_after_conflicts(conflicts: usize) {
    if conflicts > 0 {
        let longest_ms = 1_u64 << conflicts.min(16);
        let pause_ms = rand::rng().random_range(0..=longest_ms.min(PAUSE_MAX_MS));
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
}

/// The locks for the workspaces' routing. Clones share them.
#[derive(Clone)]
pub(crate) struct Writers(Arc<[Mutex<()>]>);

impl Default for Writers {
    fn default() -> Self {
        Self((0..LOCKS).map(|_| Mutex::default()).collect())
    }
}

impl Writers {
    /// Waits for the workspace's lock, and changes its routing. `try_change` is repeated while it returns `None`, which
    /// means that the routing has changed since it was read.
    pub async fn change<T, F>(&self, workspace: &WorkspaceId, try_change: impl Fn() -> F) -> Result<T>
    where
        F: Future<Output = Result<Option<T>>>,
    {
        let lock = usize::try_from(fnv1a(workspace.as_str().as_bytes()) % LOCKS).expect("it is less than 256");
        let _turn = self.0[lock].lock().await;
        for conflicts in 0..ATTEMPTS_MAX {
            pause_after_conflicts(conflicts).await;
            if let Some(result) = try_change().await? {
                return Ok(result);
            }
        }
        Err(too_many_changes())
    }
}
