//! Permits for attempts: how many may be in progress, and for whom.
//!
//! The scheduler counts permits in [`Permits`], without a lock. It shares an [`AttemptSlot`] with each worker, and
//! [`PoolPermits`] with the routers of its process.
//!
//! Thousands of endpoints can begin to hang at once. The permits are divided into three pools, so that such endpoints
//! cannot take them all:
//!
//! | pool | permits by default | for |
//! |---|---|---|
//! | healthy | 768 | lanes whose last attempt did not fail |
//! | suspect | 256 | lanes whose last attempt failed |
//! | slow | 16,384 | attempts that have lasted 500 ms, or 50 ms if other lanes wait for their permit |
//!
//! For example, a receiver begins to hang. Its attempt starts with a healthy permit. A scan, which runs every 20 ms,
//! soon exchanges that for a slow one. The retries start with suspect permits.
//!
//! While other workspaces wait, one workspace gets at most a quarter of the suspect and slow permits. An eighth of the
//! healthy permits is reserved for workspaces with few attempts in progress. At most 128 lanes of a pool are claimed at
//! once. If others wait, a worker returns its lane after 64 events or 250 ms.
//!
//! Rejected: the keyed semaphore that counts other shared resources. These permits move between pools, and nothing may
//! block the scheduler.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::store::lease::Pool;

use crate::per_pool::PerPool;

/// An attempt that lasts longer moves to the slow pool and frees its permit.
pub const SLOW_AFTER: Duration = Duration::from_millis(500);

/// The same limit while lanes wait for a permit.
pub const SLOW_AFTER_CONTENDED: Duration = Duration::from_millis(50);

/// Appends leave one in this many permits of a pool to claims, besides the kept ones. A lane that becomes due need not wait
/// for the reply to an append.
const CLAIMS_SHARE: usize = 8;

/// One in this many healthy permits is kept for workspaces that have few. A lane of theirs need not wait while another
/// workspace has all the others.
const KEPT_SHARE: usize = 8;

/// While others wait, a workspace gets at most one in this many of the suspect permits, and of the slow ones.
const WORKSPACE_SHARE: usize = 4;

/// The attempt of one worker, as the scheduler sees it.
#[derive(Debug, Default)]
pub struct AttemptSlot {
    /// When the current attempt began, in monotonic milliseconds plus one; 0 between attempts.
    begun: AtomicU64,
    is_slow: AtomicBool,
    is_warm: AtomicBool,
}

impl AttemptSlot {
    /// Records that an attempt begins.
    pub fn begin(&self, now: Duration) {
        self.begun.store(millis(now).saturating_add(1), Ordering::Relaxed);
    }

    /// Records that the attempt ended, and whether it delivered its event without a new connection.
    pub fn end(&self, is_warm: bool) {
        self.is_warm.store(is_warm, Ordering::Relaxed);
        self.begun.store(0, Ordering::Relaxed);
    }

    /// How long the current attempt has lasted. `None` between attempts.
    pub fn age(&self, now: Duration) -> Option<Duration> {
        let begun = self.begun.load(Ordering::Relaxed).checked_sub(1)?;
        Some(Duration::from_millis(millis(now).saturating_sub(begun)))
    }

    /// Whether the worker was moved to the slow pool.
    pub fn is_slow(&self) -> bool {
        self.is_slow.load(Ordering::Relaxed)
    }

    /// Whether the last attempt delivered its event without a new connection.
    pub fn is_warm(&self) -> bool {
        self.is_warm.load(Ordering::Relaxed)
    }

    fn mark_slow(&self) {
        self.is_slow.store(true, Ordering::Relaxed);
    }
}

/// The free permits of one pool. The scheduler acquires them for lanes that it claims. A router reserves some before an
/// append, when it does not know yet which lanes are idle.
#[derive(Debug)]
pub struct PoolPermits {
    free: AtomicUsize,
    /// The number of permits that are kept for workspaces that have few.
    kept: usize,
    /// The number of permits that appends leave free.
    unreservable: usize,
    /// The number of permits that appends have or are asking for.
    reserved: AtomicUsize,
}

impl PoolPermits {
    fn new(size: usize, kept: usize) -> Self {
        let unreservable = kept + (size / CLAIMS_SHARE).max(1);
        Self { free: AtomicUsize::new(size), kept, unreservable, reserved: AtomicUsize::new(0) }
    }

    /// The number of free permits.
    pub fn free(&self) -> usize {
        self.free.load(Ordering::SeqCst)
    }

    /// The number of free permits that any workspace may acquire.
    pub fn free_for_all(&self) -> usize {
        self.free().saturating_sub(self.kept)
    }

    /// Reserves up to `max` permits and returns how many it got.
    pub fn reserve(&self, max: usize) -> usize {
        self.reserved.fetch_add(max, Ordering::SeqCst);
        let count = take_up_to(&self.free, max, self.unreservable);
        self.reserved.fetch_sub(max - count, Ordering::SeqCst);
        count
    }

    /// Ends a reservation of `count` permits. `used` of them remain acquired, the others become free.
    pub fn end_reservation(&self, count: usize, used: usize) {
        self.release(count - used);
        self.reserved.fetch_sub(count, Ordering::SeqCst);
    }

    /// Whether any permit is reserved.
    pub fn has_reservations(&self) -> bool {
        self.reserved.load(Ordering::SeqCst) > 0
    }

    fn release(&self, count: usize) {
        self.free.fetch_add(count, Ordering::SeqCst);
    }
}

/// Subtracts up to `max` from a counter, of which at least `rest` remains. Returns how much it subtracted.
fn take_up_to(counter: &AtomicUsize, max: usize, rest: usize) -> usize {
    let available = |value: usize| value.saturating_sub(rest).min(max);
    let subtract = |value: usize| Some(value - available(value));
    let (Ok(before) | Err(before)) = counter.try_update(Ordering::SeqCst, Ordering::SeqCst, subtract);
    available(before)
}

/// All permits of the process.
#[derive(Debug)]
pub struct Permits {
    size: PerPool<usize>,
    pools: PerPool<Arc<PoolPermits>>,
    slow_max: usize,
    slow: usize,
    /// The permits of each pool that workspaces have.
    by_workspace: PerPool<Counts>,
    slow_by_workspace: Counts,
}

/// The number of permits that each workspace has.
#[derive(Debug, Default)]
struct Counts(BTreeMap<WorkspaceId, usize>);

impl Counts {
    fn of(&self, workspace: &WorkspaceId) -> usize {
        self.0.get(workspace).copied().unwrap_or(0)
    }

    fn add(&mut self, workspace: &WorkspaceId) {
        *self.0.entry(workspace.clone()).or_insert(0) += 1;
    }

    fn remove(&mut self, workspace: &WorkspaceId) {
        if let Some(count) = self.0.get_mut(workspace) {
            *count -= 1;
            if *count == 0 {
                self.0.remove(workspace);
            }
        }
    }
}

impl Permits {
    /// Gives three quarters of `inflight_max` to healthy lanes and one quarter to suspect ones, but at least one permit
    /// to each.
    pub fn new(inflight_max: usize, slow_max: usize) -> Self {
        let suspect = (inflight_max / 4).max(1);
        let healthy = inflight_max.saturating_sub(suspect).max(1);
        Self {
            size: PerPool { healthy, suspect },
            pools: PerPool {
                healthy: Arc::new(PoolPermits::new(healthy, healthy / KEPT_SHARE)),
                suspect: Arc::new(PoolPermits::new(suspect, 0)),
            },
            slow_max,
            slow: 0,
            by_workspace: PerPool::default(),
            slow_by_workspace: Counts::default(),
        }
    }

    /// The number of free permits of a pool.
    pub fn free(&self, pool: Pool) -> usize {
        self.pools[pool].free()
    }

    /// The number of permits that a pool has.
    pub fn size(&self, pool: Pool) -> usize {
        self.size[pool]
    }

    /// The number of permits of the slow pool.
    pub fn slow_max(&self) -> usize {
        self.slow_max
    }

    /// The number of permits of a pool that are in use or reserved.
    pub fn in_use(&self, pool: Pool) -> usize {
        self.size[pool] - self.free(pool)
    }

    /// The free permits of a pool, for routers to reserve.
    pub fn pool(&self, pool: Pool) -> Arc<PoolPermits> {
        self.pools[pool].clone()
    }

    /// The number of attempts in the slow pool.
    pub fn slow(&self) -> usize {
        self.slow
    }

    /// The number of free permits of a pool that any workspace may acquire.
    pub fn free_for_all(&self, pool: Pool) -> usize {
        self.pools[pool].free_for_all()
    }

    /// Whether a permit is free for this workspace.
    pub fn is_free_for(&self, pool: Pool, workspace: &WorkspaceId) -> bool {
        self.free(pool) > self.kept_from(pool, workspace)
    }

    /// Acquires a permit, if one is free for this workspace.
    pub fn try_acquire(&mut self, pool: Pool, workspace: &WorkspaceId) -> bool {
        let is_acquired = take_up_to(&self.pools[pool].free, 1, self.kept_from(pool, workspace)) == 1;
        if is_acquired {
            self.by_workspace[pool].add(workspace);
        }
        is_acquired
    }

    /// Records which workspace uses a healthy permit that an append had reserved.
    pub fn use_reserved(&mut self, workspace: &WorkspaceId) {
        self.by_workspace.healthy.add(workspace);
    }

    /// Releases a healthy or suspect permit.
    pub fn release(&mut self, pool: Pool, workspace: &WorkspaceId) {
        self.pools[pool].release(1);
        self.by_workspace[pool].remove(workspace);
    }

    /// The number of permits of a pool that this workspace may not use, because they are kept for others.
    fn kept_from(&self, pool: Pool, workspace: &WorkspaceId) -> usize {
        let kept = self.pools[pool].kept;
        let has_few = self.by_workspace[pool].of(workspace) < (kept / WORKSPACE_SHARE).max(1);
        if has_few { 0 } else { kept }
    }

    /// Whether a workspace has used up its share of the suspect permits. Others then go first.
    pub fn has_full_suspect_share(&self, workspace: &WorkspaceId) -> bool {
        let share_max = (self.size.suspect / WORKSPACE_SHARE).max(1);
        self.by_workspace.suspect.of(workspace) >= share_max
    }

    /// Moves an attempt to the slow pool and releases its permit. Returns `false` if there is no room for it.
    ///
    /// The share of a workspace applies only while at least half of the slow permits are in use.
    pub fn move_to_slow(&mut self, slot: &AttemptSlot, pool: Pool, workspace: &WorkspaceId) -> bool {
        let share_max = (self.slow_max / WORKSPACE_SHARE).max(1);
        let is_scarce = self.slow >= self.slow_max / 2;
        if self.slow >= self.slow_max || (is_scarce && self.slow_by_workspace.of(workspace) >= share_max) {
            return false;
        }
        self.release(pool, workspace);
        self.slow += 1;
        self.slow_by_workspace.add(workspace);
        slot.mark_slow();
        true
    }

    pub fn release_slow(&mut self, workspace: &WorkspaceId) {
        self.slow -= 1;
        self.slow_by_workspace.remove(workspace);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workspace(name: &str) -> WorkspaceId {
        WorkspaceId::trusted(name)
    }

    #[test]
    fn healthy_lanes_get_three_quarters_and_suspect_lanes_one_quarter() {
        let permits = Permits::new(1024, 16_384);
        assert_eq!((permits.free(Pool::Healthy), permits.free(Pool::Suspect)), (768, 256));
    }

    #[test]
    fn each_pool_has_at_least_one_permit() {
        let permits = Permits::new(1, 0);
        assert_eq!((permits.free(Pool::Healthy), permits.free(Pool::Suspect)), (1, 1));
    }

    #[test]
    fn a_slow_attempt_releases_its_permit_unless_the_slow_pool_is_full() {
        let mut permits = Permits::new(4, 1);
        let (a, b) = (workspace("a"), workspace("b"));
        assert!(permits.try_acquire(Pool::Healthy, &a) && permits.try_acquire(Pool::Healthy, &b));
        let slots = [AttemptSlot::default(), AttemptSlot::default()];
        assert!(permits.move_to_slow(&slots[0], Pool::Healthy, &a));
        assert!(!permits.move_to_slow(&slots[1], Pool::Healthy, &b), "the slow pool is full");
        assert_eq!((permits.free(Pool::Healthy), permits.slow()), (2, 1));
        assert!(slots[0].is_slow() && !slots[1].is_slow());
        permits.release_slow(&a);
        assert!(permits.move_to_slow(&slots[1], Pool::Healthy, &b));
    }

    #[test]
    fn an_eighth_of_the_healthy_permits_is_kept_for_workspaces_that_have_few() {
        // 48 healthy permits, of which 6 are kept, so a workspace has few as long as it has none.
        let mut permits = Permits::new(64, 100);
        let (loud, calm) = (workspace("loud"), workspace("calm"));
        assert_eq!((0..100).filter(|_| permits.try_acquire(Pool::Healthy, &loud)).count(), 42);
        assert_eq!((permits.free(Pool::Healthy), permits.free_for_all(Pool::Healthy)), (6, 0));
        assert!(!permits.is_free_for(Pool::Healthy, &loud) && permits.is_free_for(Pool::Healthy, &calm));
        assert_eq!(permits.pool(Pool::Healthy).reserve(10), 0, "an append may be for a loud workspace");
        assert!(permits.try_acquire(Pool::Healthy, &calm) && !permits.try_acquire(Pool::Healthy, &calm));
        permits.release(Pool::Healthy, &calm);
        assert!(permits.try_acquire(Pool::Healthy, &calm));
    }

    #[test]
    fn a_workspace_has_its_full_share_with_a_quarter_of_the_suspect_permits() {
        let mut permits = Permits::new(64, 100);
        let a = workspace("a");
        for _ in 0..4 {
            assert!(!permits.has_full_suspect_share(&a));
            assert!(permits.try_acquire(Pool::Suspect, &a));
        }
        assert!(permits.has_full_suspect_share(&a));
        assert!(!permits.has_full_suspect_share(&workspace("b")));
        permits.release(Pool::Suspect, &a);
        assert!(!permits.has_full_suspect_share(&a));
    }

    #[test]
    fn a_workspace_has_at_most_a_quarter_of_the_slow_permits_when_they_are_scarce() {
        let mut permits = Permits::new(64, 8);
        let (a, b) = (workspace("a"), workspace("b"));
        let mut move_to_slow = |workspace: &WorkspaceId| {
            assert!(permits.try_acquire(Pool::Healthy, workspace));
            permits.move_to_slow(&AttemptSlot::default(), Pool::Healthy, workspace)
        };
        let moved: Vec<bool> = (0..6).map(|_| move_to_slow(&a)).collect();
        assert_eq!(moved, [true, true, true, true, false, false]);
        assert!(move_to_slow(&b) && move_to_slow(&b) && !move_to_slow(&b));
    }
}
