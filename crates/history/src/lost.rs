//! Whether the events that an endpoint has lost in an outage can be sent again. This needs only the store, so e-mails can ask
//! it too.

use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::loss::Loss;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_core::store::{Result, Store, StoreError};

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

/// Which of a workspace's payloads the archive has.
#[derive(Clone, Copy)]
pub(crate) enum Payloads {
    /// There is no archive, or the workspace does not keep payloads.
    NotKept,
    Kept(Extent),
    /// The journal is damaged, and does not say.
    Unknown,
}

impl Payloads {
    /// What the result of reading the archive's extent says.
    pub(crate) fn of(extent: Result<Extent>) -> Result<Self> {
        match extent {
            Ok(extent) if extent.has_payloads => Ok(Self::Kept(extent)),
            Ok(_) => Ok(Self::NotKept),
            // A damaged journal must not hide the endpoint, or hold up its e-mails.
            Err(StoreError::Refused(_)) => Ok(Self::Unknown),
            Err(error) => Err(error),
        }
    }
}

impl Lost {
    pub async fn read(
        store: &dyn Store,
        policy: &Policy,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        loss: Loss,
    ) -> Result<Self> {
        let has_archive = policy.archive.is_some() && store.journal().is_some();
        let payloads =
            if has_archive { Payloads::of(Extent::read(store, policy, workspace).await)? } else { Payloads::NotKept };
        Ok(Self::new(loss, endpoint.config.created_ms, payloads))
    }

    /// The loss of an endpoint that was created at `created_ms`.
    pub(crate) fn new(loss: Loss, created_ms: u64, payloads: Payloads) -> Self {
        let since_ms = loss.received_since_ms(created_ms);
        match payloads {
            Payloads::Kept(extent) if extent.since_ms <= loss.last_ms => {
                let is_archive_incomplete = since_ms < extent.complete_since_ms();
                Self { loss, is_archived: true, is_archive_incomplete, since_ms }
            }
            Payloads::Unknown => Self { loss, is_archived: true, is_archive_incomplete: true, since_ms },
            Payloads::Kept(_) | Payloads::NotKept => {
                Self { loss, is_archived: false, is_archive_incomplete: false, since_ms }
            }
        }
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
