//! Whose failures exceeded the error quota, when it disabled an endpoint.
//!
//! The quota forgets a failure when it leaves the window. The logs have it for longer, so the failures are counted there.

use std::cmp::Reverse;

use super::recent_failures;
use crate::attempts::attempt::Outcome;
use crate::ids::{EndpointId, WorkspaceId};
use crate::process::clock::millis;
use crate::reporting::notice::DisableReason;
use crate::settings::policy::{Policy, QuotaScope};
use crate::store::records::{Attempt, Endpoint};
use crate::store::{Result, Store};

/// The number of other endpoints whose logs are read.
const SIBLINGS_MAX: usize = 20;

/// The number of its newest rows among which a delivery is looked for.
const RECENT_ROWS: usize = 100;

/// An endpoint can be a bystander if another has failed at least this many times as often.
const BYSTANDER_FACTOR: u32 = 4;

/// The failures that the logs still have. The numbers add up to at most the quota's limit plus one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuotaShares {
    /// Those of the endpoint that was disabled.
    pub own: u32,
    /// Those of other endpoints, most first.
    pub siblings: Vec<(Endpoint, u32)>,
    /// Those of endpoints that were deleted, or whose logs were not read.
    pub others: u32,
    /// Whether its own failures alone are too few to exceed the quota.
    pub is_partial: bool,
    /// Whether it has delivered an event in the quota's window. This is only read if there is a main sibling.
    pub has_delivered: bool,
}

impl QuotaShares {
    /// `None` unless a shared quota has disabled the endpoint, and its log still has that failure.
    ///
    /// # Errors
    ///
    /// Those of the store.
    pub async fn read(
        store: &dyn Store,
        policy: &Policy,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Option<Self>> {
        let Some(disabled) = endpoint.disabled else { return Ok(None) };
        if disabled.reason != DisableReason::Quota || policy.quota.scope != QuotaScope::Workspace {
            return Ok(None);
        }
        let total = policy.quota.limit + 1;
        let own = count(store, policy, workspace, &endpoint.id, disabled.at_ms).await?.min(total);
        if own == 0 {
            return Ok(None);
        }
        let mut shares = Self { own, siblings: Vec::new(), others: 0, is_partial: own < total, has_delivered: false };
        if !shares.is_partial {
            return Ok(Some(shares));
        }
        let ids = sibling_ids(store, workspace, &endpoint.id).await?;
        let mut counts = Vec::new();
        for id in ids.iter().take(SIBLINGS_MAX) {
            counts.push((id, count(store, policy, workspace, id, disabled.at_ms).await?));
        }
        counts.sort_by_key(|(_, count)| Reverse(*count));
        let mut remaining = total - own;
        for (id, count) in counts {
            // Attempts that overlap are in the log, but count only once.
            let count = count.min(remaining);
            if count > 0
                && let Some(sibling) = store.endpoint(workspace, id).await?
            {
                shares.siblings.push((sibling, count));
                remaining -= count;
            }
        }
        // If no other log has any, the missing failures may be its own, which a limit of the log has deleted.
        if !shares.siblings.is_empty() || ids.len() > SIBLINGS_MAX {
            shares.others = remaining;
        }
        if shares.main_sibling().is_some() {
            let since_ms = disabled.at_ms.saturating_sub(millis(policy.quota.window));
            let rows = store.attempts(workspace, &endpoint.id, None, RECENT_ROWS).await?;
            let is_delivery = |attempt: &Attempt| attempt.row.outcome == Outcome::Delivered && !attempt.is_test();
            shares.has_delivered = rows.iter().any(|attempt| is_delivery(attempt) && attempt.at_ms > since_ms);
        }
        Ok(Some(shares))
    }

    /// The main sibling, if this endpoint probably works.
    pub fn blamed_sibling(&self) -> Option<&(Endpoint, u32)> {
        if self.has_delivered { self.main_sibling() } else { None }
    }

    /// The other endpoint that had most of the failures, with their number.
    pub fn main_sibling(&self) -> Option<&(Endpoint, u32)> {
        self.siblings.first().filter(|(_, count)| *count >= self.own.saturating_mul(BYSTANDER_FACTOR))
    }
}

async fn count(
    store: &dyn Store,
    policy: &Policy,
    workspace: &WorkspaceId,
    id: &EndpointId,
    at_ms: u64,
) -> Result<u32> {
    let failures = recent_failures(store, policy, workspace, id, at_ms).await?;
    Ok(u32::try_from(failures.len()).unwrap_or(u32::MAX))
}

/// The workspace's other endpoints. Those with most failures in the current window come first.
async fn sibling_ids(store: &dyn Store, workspace: &WorkspaceId, own: &EndpointId) -> Result<Vec<EndpointId>> {
    let failing = store.quota(workspace).await?.by_endpoint;
    let routes = store.routing(workspace).await?.routes;
    let mut ids: Vec<_> = routes.into_iter().map(|route| route.endpoint).filter(|id| id != own).collect();
    ids.sort_by_cached_key(|id| Reverse(failing.iter().find(|(other, _)| other == id).map(|(_, count)| *count)));
    Ok(ids)
}
