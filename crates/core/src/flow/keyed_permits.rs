//! A counting semaphore with a total limit and a lower limit per key.
//!
//! It protects resources that tenants share. A tenant that has reached its own limit is refused or waits, while permits
//! remain for the others. Dropping a permit returns it, so cancelled requests return theirs as well. A key takes memory
//! only while it holds permits or waits for one.
//!
//! A caller waits for a permit of its key first, and only then for one of the total. However many callers a key has, at
//! most its share of them are therefore ahead of another key's. Callers that wait need a limit of their own.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// A semaphore with a limit per key.
pub struct KeyedPermits<K: Eq + Hash + Clone>(Arc<Shared<K>>);

struct Shared<K> {
    total: Semaphore,
    share: usize,
    by_key: Mutex<HashMap<K, Share>>,
}

/// The permits of one key.
struct Share {
    free: Arc<Semaphore>,
    /// The number of [`Permit`] values of the key, including those that are still being acquired.
    users: usize,
}

/// Why no permit is available.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exhausted {
    /// The key has reached its own limit.
    Share,
    /// All permits are in use.
    Total,
}

/// One or more permits. Dropping it returns them.
pub struct Permit<K: Eq + Hash + Clone> {
    shared: Arc<Shared<K>>,
    key: K,
    share: Arc<Semaphore>,
    count: usize,
}

impl<K: Eq + Hash + Clone> KeyedPermits<K> {
    /// Creates `total` permits, of which one key can hold at most `share`.
    pub fn new(total: usize, share: usize) -> Self {
        let [total, share] = [total, share].map(|limit| limit.min(Semaphore::MAX_PERMITS));
        Self(Arc::new(Shared { total: Semaphore::new(total), share, by_key: Mutex::default() }))
    }

    /// The maximum number of permits for one key.
    pub fn share(&self) -> usize {
        self.0.share
    }

    /// Acquires one permit.
    pub fn try_acquire(&self, key: K) -> Result<Permit<K>, Exhausted> {
        self.try_acquire_many(key, 1)
    }

    /// Acquires `count` permits, or none.
    pub fn try_acquire_many(&self, key: K, count: usize) -> Result<Permit<K>, Exhausted> {
        let mut permit = self.empty_permit(key);
        permit.try_grow(count)?;
        Ok(permit)
    }

    /// Waits for one permit. The callers of a key get theirs in the order of their calls.
    pub async fn acquire(&self, key: K) -> Permit<K> {
        const OPEN: &str = "the semaphores are never closed";
        let mut permit = self.empty_permit(key);
        let of_key = permit.share.acquire().await.expect(OPEN);
        self.0.total.acquire().await.expect(OPEN).forget();
        of_key.forget();
        permit.count = 1;
        permit
    }

    fn empty_permit(&self, key: K) -> Permit<K> {
        let mut by_key = self.0.by_key.lock();
        let new = || Share { free: Arc::new(Semaphore::new(self.0.share)), users: 0 };
        let share = by_key.entry(key.clone()).or_insert_with(new);
        share.users += 1;
        Permit { shared: Arc::clone(&self.0), key, share: Arc::clone(&share.free), count: 0 }
    }
}

impl<K: Eq + Hash + Clone> Permit<K> {
    /// Acquires `more` permits in addition, or none.
    pub fn try_grow(&mut self, more: usize) -> Result<(), Exhausted> {
        let count = u32::try_from(more).map_err(|_| Exhausted::Share)?;
        let of_key = self.share.try_acquire_many(count).map_err(|_| Exhausted::Share)?;
        self.shared.total.try_acquire_many(count).map_err(|_| Exhausted::Total)?.forget();
        of_key.forget();
        self.count += more;
        Ok(())
    }

    /// Returns the permits beyond `count`.
    pub fn shrink_to(&mut self, count: usize) {
        let excess = self.count.saturating_sub(count);
        self.shared.total.add_permits(excess);
        self.share.add_permits(excess);
        self.count -= excess;
    }
}

impl<K: Eq + Hash + Clone> Drop for Permit<K> {
    fn drop(&mut self) {
        self.shrink_to(0);
        let mut by_key = self.shared.by_key.lock();
        if let Some(share) = by_key.get_mut(&self.key) {
            share.users -= 1;
            if share.users == 0 {
                by_key.remove(&self.key);
            }
        }
    }
}

#[cfg(test)]
mod tests;
