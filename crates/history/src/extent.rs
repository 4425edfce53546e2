//! What each source has and lacks, whatever the question. Times are in Unix milliseconds.

use std::time::Duration;

use futures_util::future::{join, try_join};
use recadero_core::clock::millis;
use recadero_core::ids::WorkspaceId;
use recadero_core::settings::policy::Policy;
use recadero_core::store::history::LogReach;
use recadero_core::store::journal::Gap;
use recadero_core::store::records::Endpoint;
use recadero_core::store::{Result, Store, StoreError};
use tokio::time::timeout;

use crate::answer::ALL_TIME;
use crate::reader::{Archived, Stored};
use crate::{Cause, Missing, Reader};

/// How long the reach of a log waits for the storage. The rows that come with it may all be from the store.
const REACH_TIME_MAX: Duration = Duration::from_secs(1);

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
    writes_lost_ms: Option<u64>,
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

    /// What the archive lacks. Of its gaps, this has only the latest.
    pub(crate) fn missing(&self) -> Missing {
        let mut missing = Missing::of(0..self.since_ms, Cause::Expired);
        missing.add_gaps(self.gap, Cause::Gap);
        missing
    }

    fn with_gap(self, gap: Option<Gap>) -> Self {
        let later = gap.filter(|gap| gap.until_ms >= self.gap.map_or(self.since_ms, |known| known.until_ms));
        Self { gap: later.map(|gap| Gap { since_ms: gap.since_ms.max(self.since_ms), ..gap }).or(self.gap), ..self }
    }
}

impl Reader<'_> {
    /// `None` without an archive.
    pub async fn extent(&self) -> Result<Option<Extent>> {
        let Some(archive) = self.parts.archive else { return Ok(None) };
        Archived(self, archive).extent().await.map(Some)
    }

    /// How far back an endpoint's log reaches, and the archive's part in that.
    pub async fn reach(&self, endpoint: &Endpoint) -> Result<(LogReach, Option<Extent>)> {
        let (mut log, extent) =
            try_join(self.parts.store.log_reach(self.workspace, &endpoint.id), self.extent()).await?;
        let Some((archive, mut extent)) = self.parts.archive.zip(extent) else { return Ok((log, None)) };
        let mut archived = Missing::default();
        match timeout(REACH_TIME_MAX, archive.last_hole(self.workspace)).await {
            Ok(Ok(hole)) => extent = extent.with_gap(hole),
            // Not `Unreadable`, which would count against the store's log too.
            _ => archived.add(0..extent.until_ms, Cause::NotKept),
        }
        let created_ms = start_of_log_ms(endpoint);
        let is_young = created_ms + millis(self.parts.policy.limits.log_age) > self.parts.now_ms;
        let never_had_rows = log == LogReach::default() && is_young && extent.writes_lost_ms.is_none();
        if !never_had_rows {
            archived.add(0..extent.missing().end_ms().max(created_ms), Cause::NotKept);
            let stored = Missing::of(log.complete_since_ms.map_or(ALL_TIME, |since_ms| 0..since_ms), Cause::NotKept);
            log.complete_since_ms = Some(stored.in_both(archived).end_ms());
            log.oldest_ms = log.oldest_ms.into_iter().chain([extent.since_ms.max(created_ms)]).min();
        }
        Ok((log, Some(extent)))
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
