//! Collects the facts for an endpoint's [`Report`].
//!
//! The record of an endpoint has most of them, so the report of one that keeps up needs no further read. What cannot be read
//! is left out: a damaged log must not keep anybody from seeing or enabling the endpoint, or hold up its e-mails.

use recadero_core::ids::WorkspaceId;
use recadero_core::report::receiver::RECENT_ROWS;
use recadero_core::report::{Facts, Report, blame};
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::{Result, Store};

use crate::lost;

/// The number of rows of the attempts log that are read. A disabled endpoint's last deliveries lie behind its failures.
const LOG_ROWS: usize = 100;

/// How much is read. The state, the cause and the next step are the same for both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Depth {
    /// Only what these three need.
    List,
    /// Also the speed of an endpoint that is not behind, and the statuses of its dropped events.
    Full,
}

/// Reports on endpoints.
#[derive(Clone, Copy)]
pub struct Reporter<'a> {
    pub store: &'a dyn Store,
    pub policy: &'a Policy,
    /// Unix milliseconds.
    pub now_ms: u64,
}

impl Reporter<'_> {
    /// The report of an endpoint that was just read. `is_our_outage` is as in [`Facts`].
    pub async fn report(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        is_our_outage: bool,
        depth: Depth,
    ) -> Report {
        let Self { store, policy, now_ms } = *self;
        let id = &endpoint.id;
        let is_host_busy = store.interventions().busy_until_ms(&endpoint.config.url, now_ms).is_some();
        let mut facts = Facts { is_our_outage, is_host_busy, ..Facts::of_record(endpoint, now_ms) };
        let has_dropped = endpoint.dropped.missed() > 0;
        let is_full = depth == Depth::Full;
        let culprit = blame::culprit(endpoint);

        if facts.may_be_behind() || is_full && endpoint.backlog_events > 0 {
            facts.progress = store.progress(workspace, id).await.unwrap_or_default();
            // A delay is a difference to times of the store's clock, from which that of this process may differ.
            facts.now_ms = facts.progress.map_or(now_ms, |progress| progress.now.at_ms);
        }
        if facts.may_be_behind() || culprit.is_some() || is_full && (endpoint.backlog_events > 0 || has_dropped) {
            facts.log = store.attempts(workspace, id, None, LOG_ROWS).await.unwrap_or_default();
        }
        if let Some((culprit, _)) = culprit {
            facts.culprit = store.endpoint(workspace, culprit).await.unwrap_or_default();
        }
        if is_full {
            facts.before_drop = self.rows_before_drop(workspace, endpoint).await.unwrap_or_default();
        }
        if let Some(loss) = endpoint.loss.filter(|loss| loss.is_recent(now_ms)) {
            facts.lost = Some(lost::read(store, policy, workspace, endpoint, loss).await);
            facts.replay = store.replay(workspace, id).await.unwrap_or_default();
        }
        if !endpoint.config.conditions.is_empty() && endpoint.disabled.is_none() {
            for hour in store.condition_hours(workspace, id).await.unwrap_or_default() {
                facts.conditions += hour.counts;
            }
        }
        Report::of(&facts, policy)
    }

    /// Any number of deliveries may have followed these rows, so they are found by a binary search.
    async fn rows_before_drop(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Vec<Attempt>> {
        let (Some(dropped_ms), Some(last)) = (endpoint.dropped.oldest_ms, &endpoint.last_attempt) else {
            return Ok(Vec::new());
        };
        if endpoint.config.success.is_none() || endpoint.config.updated_ms < dropped_ms {
            return Ok(Vec::new());
        }
        // No row below `low` is newer than the drop.
        let mut low = 0;
        let mut high = last.number + 1;
        while low < high {
            let middle = (low + high).div_ceil(2);
            let rows = self.store.attempts(workspace, &endpoint.id, Some(middle), 1).await?;
            if rows.iter().all(|row| row.at_ms <= dropped_ms) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        self.store.attempts(workspace, &endpoint.id, Some(low), RECENT_ROWS).await
    }
}
