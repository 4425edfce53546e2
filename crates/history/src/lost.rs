//! Whether the events that an endpoint has lost in an outage can be sent again. This needs only the store, so e-mails can ask
//! it too.

use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::loss::Loss;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_core::store::{Result, Store};

use crate::Extent;

/// A loss, and what the archive has of it.
pub struct Lost {
    /// What the store has counted.
    pub loss: Loss,
    /// Whether the archive has the workspace's payloads of that time.
    pub is_archived: bool,
    /// Whether it may lack some of them nevertheless.
    pub is_archive_incomplete: bool,
    /// None of the events was received earlier.
    pub since_ms: u64,
}

impl Lost {
    pub async fn read(
        store: &dyn Store,
        policy: &Policy,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        loss: Loss,
        now_ms: u64,
    ) -> Result<Self> {
        let since_ms = loss.received_since_ms(endpoint.config.created_ms);
        let retention = store.workspace(workspace).await?.unwrap_or_default().retention;
        let began_ms = store.journal().and_then(|journal| journal.archive_since_ms());
        let is_archived = loss.may_be_archived(began_ms, retention.archived_for(policy), now_ms);
        let mut is_archive_incomplete = is_archived;
        if is_archived
            && let Some(partition) = store.workspace_partition(workspace)
            && let Ok(extent) = Extent::read(store, policy, workspace, partition).await
        {
            is_archive_incomplete = since_ms < extent.complete_since_ms();
        }
        Ok(Self { loss, is_archived, is_archive_incomplete, since_ms })
    }

    /// Whether a replay has resent those of the events that the archive has.
    pub fn is_resent_by(&self, replay: &Replay) -> bool {
        let filter = &replay.filter;
        let takes_all_drops = filter.dropped != Some(false)
            && filter.reason.is_none()
            && filter.contact.is_none()
            && filter.event_types.is_empty()
            && !filter.missed;
        let covers_period = filter.period().contains(&self.since_ms) && filter.period().contains(&self.loss.last_ms);
        replay.state == ReplayState::Done && filter.archive && takes_all_drops && covers_period
    }
}
