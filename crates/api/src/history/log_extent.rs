//! How much of an endpoint's past a page can show, whichever storage has it.

use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::history::LogReach;
use recadero_core::store::journal::Gap;
use recadero_core::store::records::Endpoint;

use crate::history::archived::LogPart;
use crate::history::attempts::Filter;
use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// How far back the log of an endpoint reaches.
pub struct LogExtent {
    /// How long every attempt is kept. `None` if the log has only the recent ones, up to a number.
    pub kept_for: Option<Duration>,
    /// It names a cut only if the log would otherwise still have what was cut.
    pub reach: LogReach,
    /// The latest time of which attempts may be missing.
    pub gap: Option<Gap>,
}

impl Service {
    /// How far back the log of an endpoint reaches.
    pub async fn log_extent(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<LogExtent, Problem> {
        let (mut reach, archived) = self.reach(workspace, endpoint).await?;
        let Some(archived) = archived else {
            let expired_ms = self.now_ms().saturating_sub(millis(self.policy.limits.log_age));
            reach.cut_ms.take_if(|cut_ms| *cut_ms <= expired_ms);
            return Ok(LogExtent { kept_for: None, reach, gap: None });
        };
        let retention = self.workspace(workspace).await?.record.retention;
        let kept_for = retention.log_age(self.policy.archive.unwrap_or_default().retention);
        Ok(LogExtent { kept_for: Some(kept_for), reach: LogReach { cut_ms: None, ..reach }, gap: archived.gap })
    }

    /// Searches the log beyond its recent attempts. `None` if these are all that it keeps.
    pub async fn look_back(
        &self,
        at: &EndpointPath,
        filter: &Filter<'_>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Option<LogPart>, Problem> {
        if !self.has_archive() {
            return Ok(None);
        }
        Ok(Some(self.log_part(&at.workspace, &at.endpoint, filter, before, limit).await?))
    }

    /// The age of the oldest record of an event that can be left.
    pub fn history_age(&self) -> Duration {
        let archived_for = self.policy.archive.map(|archive| archive.retention).unwrap_or_default();
        self.policy.limits.log_age.max(archived_for)
    }
}
