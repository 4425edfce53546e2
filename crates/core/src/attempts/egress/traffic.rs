//! Whether most workspaces with traffic are served during an egress outage.
//!
//! If so, the verdict may be wrong, and a full store would stop the intake for all of them. Postponed endpoints then get no
//! drain time, and can lose events like those that are behind.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use lru::LruCache;
use url::Url;

use super::witnesses::Origin;
use crate::ids::WorkspaceId;

/// A workspace has traffic for so long after a request.
const TRAFFIC_FOR: Duration = Duration::from_secs(60 * 60);

/// For how long an answer during an outage shows that its workspace is served. The outage can spread.
const SERVED_FOR: Duration = Duration::from_secs(60);

const WORKSPACES_MAX: NonZeroUsize = NonZeroUsize::new(32_768).expect("it is not 0");

/// The last request of each workspace that was answered or postponed. Times are monotonic.
pub struct Traffic(LruCache<WorkspaceId, LastRequest>);

struct LastRequest {
    at: Duration,
    /// `None` if it was postponed.
    answered_by: Option<Arc<Url>>,
}

impl Default for Traffic {
    fn default() -> Self {
        Self(LruCache::sparse(WORKSPACES_MAX))
    }
}

impl Traffic {
    /// Records that a receiver has answered a request.
    pub fn record_answer(&mut self, workspace: WorkspaceId, url: Arc<Url>, now: Duration) {
        self.0.put(workspace, LastRequest { at: now, answered_by: Some(url) });
    }

    /// Records that events of a workspace wait because of the outage.
    pub fn record_postponed(&mut self, workspace: WorkspaceId, now: Duration) {
        self.0.put(workspace, LastRequest { at: now, answered_by: None });
    }

    /// How many more workspaces are served than not, in an outage that began at `since`. A workspace without a recent
    /// request is served only if probes reach its host.
    pub fn served_majority(&self, since: Duration, spared: &[Origin], now: Duration) -> i64 {
        let served_from = since.max(now.saturating_sub(SERVED_FOR));
        let is_spared = |url: &Url| spared.iter().any(|origin| origin.url().host() == url.host());
        let requests = self.0.iter().map(|(_, last)| last).take_while(|last| now < last.at + TRAFFIC_FOR);
        let weight = |last: &LastRequest| match &last.answered_by {
            Some(url) if last.at > served_from || is_spared(url) => 1,
            _ => -1,
        };
        requests.map(weight).sum()
    }
}
