//! What each source has and lacks, whatever the question. Times are in Unix milliseconds.

use std::time::Duration;

use futures_util::future::join;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Policy;
use recadero_core::store::journal::Gap;
use recadero_core::store::records::Endpoint;
use recadero_core::store::{Result, Store, StoreError};

use crate::reader::{Archived, Stored};
use crate::{Cause, Missing, Reader};

/// What the archive keeps of a workspace. The store knows this, even while the archive's storage is unavailable.
#[derive(Clone, Copy)]
pub struct Extent {
    pub since_ms: u64,
    /// Later records still wait in the journal, where reads find them too.
    pub until_ms: u64,
    /// The latest gap since `since_ms`.
    pub gap: Option<Gap>,
    pub kept_for: Duration,
    /// The time of the store's clock, which dates the records.
    pub now_ms: u64,
    pub(crate) has_payloads: bool,
    /// When the store has last lost writes that the archive can still have.
    pub(crate) writes_lost_ms: Option<u64>,
}

impl Extent {
    pub(crate) async fn read(store: &dyn Store, policy: &Policy, id: &WorkspaceId) -> Result<Self> {
        let is_off = || StoreError::Unavailable("the archive is off".to_owned());
        let (journal, partition) = store.journal().zip(store.workspace_partition(id)).ok_or_else(is_off)?;
        let (mut statuses, workspace) = join(journal.journal_status(&[partition]), store.workspace(id)).await;
        let status = statuses.pop().ok_or_else(is_off)??;
        let retention = workspace?.unwrap_or_default().retention;
        let kept_for = retention.log_age(policy.archive.unwrap_or_default().retention);
        let retained_ms = status.now_ms.saturating_sub(millis(kept_for));
        let since_ms = journal.archive_since_ms().unwrap_or(status.now_ms).max(retained_ms).max(status.expired_ms + 1);
        let extent = Self {
            since_ms,
            until_ms: status.archived_until_ms().max(since_ms),
            gap: None,
            kept_for,
            now_ms: status.now_ms,
            has_payloads: !retention.deletes_payloads,
            writes_lost_ms: (status.writes_lost_ms > retained_ms).then_some(status.writes_lost_ms),
        };
        Ok(extent.with_gap(status.last_gap_for(id)))
    }

    /// The archive lacks nothing from this time on.
    pub(crate) fn complete_since_ms(&self) -> u64 {
        self.gap.map_or(self.since_ms, |gap| gap.until_ms.saturating_add(1))
    }

    /// Takes a gap in place of the known one if it is later. Its part before `since_ms` is left out.
    pub(crate) fn with_gap(self, gap: Option<Gap>) -> Self {
        let known_until_ms = self.gap.map_or(self.since_ms, |known| known.until_ms);
        match gap {
            Some(gap) if gap.until_ms >= known_until_ms => {
                Self { gap: Some(Gap { since_ms: gap.since_ms.max(self.since_ms), ..gap }), ..self }
            }
            _ => self,
        }
    }
}

impl Reader<'_> {
    /// `None` without an archive.
    pub async fn extent(&self) -> Result<Option<Extent>> {
        let Some(archive) = self.parts.archive else { return Ok(None) };
        Archived(self, archive).extent().await.map(Some)
    }
}

impl Stored<'_> {
    /// Up to when the store may have lost rows without a break in their numbers.
    pub(crate) async fn writes_lost_ms(&self) -> Option<u64> {
        self.0.extent().await.map_or(Some(self.0.parts.now_ms), |extent| extent?.writes_lost_ms)
    }

    /// Adds that time to what the store's log lacks.
    pub(crate) async fn with_lost_writes(&self, of_log: &Missing) -> Missing {
        let until_ms = of_log.until_ms().max(self.writes_lost_ms().await);
        until_ms.map(|until_ms| Missing::of(0..until_ms + 1, Cause::NotKept)).unwrap_or_default()
    }
}

impl Archived<'_> {
    pub(crate) async fn extent(&self) -> Result<Extent> {
        let Reader { parts, workspace, extent, .. } = self.0;
        extent.get_or_try_init(|| Extent::read(parts.store, parts.policy, workspace)).await.copied()
    }

    /// What has expired of the records from this time on.
    pub(crate) async fn expired_since(&self, since_ms: u64) -> Result<Missing> {
        Ok(Missing::of(since_ms..self.extent().await?.since_ms, Cause::Expired))
    }
}

/// No row of an endpoint is older than this.
pub(crate) fn start_of_log_ms(endpoint: &Endpoint) -> u64 {
    if endpoint.config.has_restored_id { 0 } else { endpoint.config.created_ms }
}
