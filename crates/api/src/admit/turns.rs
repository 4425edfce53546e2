//! Limits how many requests of one client are processed at the same time. The others wait for their turn.
//!
//! Redis executes one command at a time. Without this limit, a client could have a command in its queue for each of its
//! permits, and delay every delivery by all of them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::share::Client;

/// The maximum number of requests of one client that are processed at the same time.
pub(super) const CONCURRENT_REQUESTS_MAX: usize = 4;

/// A semaphore for each client that has requests. The number of requests that wait is limited by the clients' permits.
#[derive(Default)]
pub(super) struct Turns(Mutex<HashMap<Client, Arc<Semaphore>>>);

impl Turns {
    /// Waits for the client's turn. The turn ends when the value is dropped.
    pub(super) async fn wait(&self, client: &Client) -> Turn<'_> {
        let semaphore = {
            let mut semaphores = self.lock();
            let new = || Arc::new(Semaphore::new(CONCURRENT_REQUESTS_MAX));
            Arc::clone(semaphores.entry(client.clone()).or_insert_with(new))
        };
        let mut turn = Turn { turns: self, client: client.clone(), permit: None };
        turn.permit = semaphore.acquire_owned().await.ok();
        turn
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Client, Arc<Semaphore>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A client's turn, or its position in the queue for one.
pub(super) struct Turn<'a> {
    turns: &'a Turns,
    client: Client,
    permit: Option<OwnedSemaphorePermit>,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut semaphores = self.turns.lock();
        self.permit = None;
        if semaphores.get(&self.client).is_some_and(|semaphore| Arc::strong_count(semaphore) == 1) {
            semaphores.remove(&self.client);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use recadero_core::decide::ids::WorkspaceId;

    use super::*;

    fn workspace(name: &str) -> Client {
        Client::Workspace(WorkspaceId::trusted(name))
    }

    #[tokio::test]
    async fn a_client_only_waits_for_its_own_requests_and_its_semaphore_is_removed() {
        let (turns, [a, b]) = (Turns::default(), ["a", "b"].map(workspace));
        let mut taken: Vec<_> = (0..CONCURRENT_REQUESTS_MAX).filter_map(|_| turns.wait(&a).now_or_never()).collect();
        assert_eq!(taken.len(), CONCURRENT_REQUESTS_MAX);
        {
            let mut next = Box::pin(turns.wait(&a));
            assert!(next.as_mut().now_or_never().is_none());
            assert!(turns.wait(&b).now_or_never().is_some());
            taken.pop();
            assert!(next.now_or_never().is_some());
        }
        let cancelled = Box::pin(turns.wait(&a)).now_or_never();
        drop((taken, cancelled));
        assert!(turns.lock().is_empty());
    }
}
