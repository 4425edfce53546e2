//! Counts the events that conditions let through or exclude, and adds the sums to the store's statistics.
//!
//! No event waits for this. The price is that counts are lost if the process crashes or the store fails.
//!
//! Rejected: counting in the append. It would be exact, but an excluded event would cost a write for each endpoint that
//! does not want it.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::events::event::Event;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::routing::categories::Category;
use recadero_core::store::AppendStore;
use recadero_core::store::condition_counts::{ConditionCounts, EndpointCounts, add_categories};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

/// How long counts are added up before they are saved.
const SAVE_AFTER: Duration = Duration::from_secs(2);

/// How long saving may delay the end of a router.
const LAST_SAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of endpoints with unsaved counts. Events of further ones are not counted.
const ENDPOINTS_MAX: usize = 20_000;

/// The number of an endpoint's excluded events whose categories are read between two saves. Reading parses the event again.
const READ_EVENTS_MAX: u64 = 8;

/// The counts of each endpoint, and the categories of its excluded events.
type Sums = BTreeMap<(WorkspaceId, EndpointId), (ConditionCounts, Vec<Category>)>;

/// The counts that a router has not saved yet.
#[derive(Default)]
pub(super) struct ConditionTally {
    sums: Mutex<Sums>,
    has_counts: Notify,
}

impl ConditionTally {
    /// Counts an event. `verdicts` says for each endpoint with a condition whether the event fulfils it.
    pub(super) fn count(&self, event: &Event, verdicts: &[(EndpointId, bool)]) {
        if verdicts.is_empty() {
            return;
        }
        let mut sums = self.sums.lock();
        if sums.is_empty() {
            self.has_counts.notify_one();
        }
        let categories = LazyCell::new(|| Category::of_event(&event.event_type, &event.body));
        for (endpoint, is_match) in verdicts {
            let key = (event.workspace.clone(), endpoint.clone());
            if sums.len() >= ENDPOINTS_MAX && !sums.contains_key(&key) {
                continue;
            }
            let (counts, excluded) = sums.entry(key).or_default();
            *counts += ConditionCounts { matched: u64::from(*is_match), excluded: u64::from(!is_match) };
            if !is_match && counts.excluded <= READ_EVENTS_MAX {
                add_categories(excluded, &categories);
            }
        }
    }

    /// Saves counts until `stop` is cancelled, and then the remaining ones.
    pub(super) async fn run(&self, store: &dyn AppendStore, stop: &CancellationToken) {
        let saving = async {
            loop {
                self.has_counts.notified().await;
                sleep(SAVE_AFTER).await;
                self.save(store).await;
            }
        };
        stop.run_until_cancelled(saving).await;
        let _ = timeout(LAST_SAVE_TIMEOUT, self.save(store)).await;
    }

    async fn save(&self, store: &dyn AppendStore) {
        let sums = std::mem::take(&mut *self.sums.lock()).into_iter();
        let counts: Vec<_> = sums
            .map(|((workspace, endpoint), (counts, excluded))| EndpointCounts { workspace, endpoint, counts, excluded })
            .collect();
        if !counts.is_empty() {
            // A failed call may have counted, so it is not repeated. The next append reports a store that fails.
            let _ = store.count_conditions(&counts).await;
        }
    }
}
