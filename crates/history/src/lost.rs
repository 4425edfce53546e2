//! Whether the events that an endpoint has lost in an outage can be sent again. This needs only the store, so e-mails can ask
//! it too.

use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::loss::Loss;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_core::store::{Result, Store, StoreError};

use crate::answer::ALL_TIME;
use crate::{Cause, Extent, Missing};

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
    ) -> Result<Self> {
        let since_ms = loss.received_since_ms(endpoint.config.created_ms);
        let mut missing = Missing::of(ALL_TIME, Cause::NotKept);
        if policy.archive.is_some() && store.journal().is_some() {
            match Extent::read(store, policy, workspace).await {
                Ok(extent) if extent.has_payloads => missing = extent.missing(),
                Ok(_) => {}
                // A damaged journal must not hide the endpoint, or hold up its e-mails.
                Err(error @ StoreError::Refused(_)) => missing = Missing::after_failure(error),
                Err(error) => return Err(error),
            }
        }
        let is_archived = !missing.has(Cause::NotKept) && missing.kept_since_ms() <= Some(loss.last_ms);
        let is_archive_incomplete = is_archived && since_ms < missing.end_ms();
        Ok(Self { loss, is_archived, is_archive_incomplete, since_ms })
    }

    /// How many of the events the receiver may still lack after the endpoint's last replay.
    pub fn events_left(&self, last: Option<&Replay>) -> u64 {
        let is_resent = last.is_some_and(|replay| self.is_resent_by(replay));
        if is_resent && self.is_archived && !self.is_archive_incomplete { 0 } else { self.loss.events }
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
