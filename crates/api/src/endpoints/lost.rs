//! The events that an endpoint has lost in an outage, and whether they can be sent again.

use recadero_core::clock::rfc3339;
use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::loss::Loss;
use recadero_core::store::journal::archive_may_lack;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use serde::Serialize;
use utoipa::ToSchema;

use crate::{Problem, Service};

/// A recent loss.
pub struct Lost {
    /// What the store has counted.
    pub loss: Loss,
    /// Whether the archive has the workspace's payloads of that time.
    pub is_archived: bool,
    /// Whether it may lack some of them nevertheless.
    pub is_archive_incomplete: bool,
    /// None of the events was received earlier.
    pub since_ms: u64,
    can_exclude_discarded: bool,
}

impl Lost {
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

    fn detail(&self) -> String {
        let lacking = "check what the receiver lacks, and publish that again";
        if !self.is_archived {
            return format!("they cannot be resent; {lacking}");
        }
        let replay = if self.can_exclude_discarded {
            "a replay from the archive with this `since`, the state `dropped` and `exclude_discarded` resends them"
        } else {
            "a replay from the archive with this `since` and the state `dropped` resends them, and any discarded events"
        };
        if self.is_archive_incomplete {
            return format!("{replay}; the archive may lack some, so then {lacking}");
        }
        replay.to_owned()
    }
}

impl Service {
    /// What an endpoint has lost lately, if anything.
    #[doc(hidden)]
    pub async fn lost(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Option<Lost>, Problem> {
        let loss = self.store.loss(workspace, &endpoint.id).await?;
        let Some(loss) = loss.filter(|loss| loss.is_recent(self.now_ms())) else { return Ok(None) };
        let since_ms = loss.received_since_ms(endpoint.config.created_ms);
        let retention = self.store.workspace(workspace).await?.unwrap_or_default().retention;
        let began_ms = self.store.journal().and_then(|journal| journal.archive_since_ms());
        let is_archived = loss.may_be_archived(began_ms, retention.archived_for(&self.policy), self.now_ms());
        let is_archive_incomplete = is_archived && archive_may_lack(&*self.store, workspace, since_ms).await;
        let can_exclude_discarded = self.can_exclude_discarded();
        Ok(Some(Lost { loss, is_archived, is_archive_incomplete, since_ms, can_exclude_discarded }))
    }
}

/// The events of an outage that a limit has deleted before they were delivered. They are not in the dropped list.
#[derive(Serialize, ToSchema)]
#[schema(as = Lost)]
pub struct LostView {
    /// The number of events. Sending them again does not lower it.
    events: u64,
    /// Whether some were resent copies. The receiver may then lack fewer events, or none.
    includes_copies: bool,
    /// How many of the events were resent copies. The others never reached the receiver.
    copies: u64,
    /// None of them was received earlier. Use it as `filter.since` of a replay.
    #[schema(format = DateTime)]
    since: String,
    /// When the last of them was lost.
    #[schema(format = DateTime)]
    last_at: String,
    /// Whether the archive reaches back to the loss. The dry run of a replay says how many of the events it has.
    archived: bool,
    /// Whether the archive may lack some of them, because it began after `since` or has had a gap since then.
    archive_incomplete: bool,
    /// How to get them back, in one line for people.
    detail: String,
}

impl From<Lost> for LostView {
    fn from(lost: Lost) -> Self {
        let Lost { loss, is_archived, is_archive_incomplete, since_ms, .. } = lost;
        Self {
            events: loss.events,
            includes_copies: loss.includes_copies(),
            copies: loss.copies,
            since: rfc3339(since_ms),
            last_at: rfc3339(loss.last_ms),
            archived: is_archived,
            archive_incomplete: is_archive_incomplete,
            detail: lost.detail(),
        }
    }
}
