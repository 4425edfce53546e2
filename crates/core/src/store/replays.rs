//! Replays: resending many events of an endpoint, a few at a time.
//!
//! The store keeps the record of a replay, and a deliverer drives it, so it continues when a process ends. Only a few seconds of
//! copies are in the lanes at a time ([`pacer`]). The others stay in their [`source`], so a stop has little to take back.

pub mod pacer;
mod progress;
mod selection;
pub mod source;

use std::ops::Range;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

pub use self::progress::{Counts, NO_NUMBER, Progress, QueuedCopy};
pub use self::selection::{Selection, StoredCopy};
use super::Result;
use super::history::EventState;
use super::interventions::Recall;
use super::journal::Gap;
use super::records::{ResendFrom, ResendResult};
use crate::ids::{ContactHash, EndpointId, EventId, EventType, Partition, WorkspaceId};
use crate::reporting::notice::DropReason;
use crate::settings::subscription::SkipReason;

/// The number of ids whose waiting copies one call looks for.
pub const COPY_IDS_MAX: usize = 100;

/// Keeps the last replay of each endpoint, and knows the events that can be resent.
#[async_trait]
pub trait ReplayStore: Send + Sync {
    /// Returns the last replay of an endpoint.
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>>;

    /// Stores a replay. Returns `false` and changes nothing if the endpoint does not exist, or if the version is not the
    /// next one. The first replay of an endpoint has version 1. One that is done
    /// may [count as the resend](crate::reporting::swallowed::Swallowed::record_resend) of swallowed events.
    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool>;

    /// Returns the endpoints of these partitions with an [active](Replay::is_active) replay, in no particular order.
    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>>;

    /// Appends events as [`resend`](super::AdminStore::resend) does, and stores a replay whose last copies they are. Those get
    /// their [numbers](Replay::number_copies). If a copy of an event waits already, the replay gets the number of that one.
    ///
    /// Returns `None` and changes nothing if the endpoint does not exist, if it spills, or if the version is not the next one.
    async fn resend_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        events: &[(EventId, ResendFrom)],
        replay: &Replay,
    ) -> Result<Option<ResendResult>>;

    /// Takes resent copies out of their lanes, and returns how many it has taken. One that is leased stays, and so does a follower
    /// of a head that stays. A lane that waits for the retry of a withdrawn copy becomes ready.
    ///
    /// Each is recorded as a drop, without a notice or a warning. If its event was dropped, the drop has the same reason, and
    /// otherwise it counts as discarded. One that was taken from the dropped list returns there, with the number and the time that
    /// it had, so it keeps its place in the order and its retention.
    async fn withdraw(&self, workspace: &WorkspaceId, endpoint: &EndpointId, copies: &[QueuedCopy]) -> Result<u64>;

    /// Returns at most `limit` events with a number above `after` that can be resent, in the order of their numbers:
    /// dropped events, and delivered and skipped ones whose payload is kept.
    async fn stored_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<StoredCopy>>;

    /// Returns the resent copies with these ids that are in a lane, in the order of their numbers. Callers pass at most
    /// [`COPY_IDS_MAX`].
    async fn waiting_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        ids: &[EventId],
    ) -> Result<Vec<StoredCopy>>;
}

/// An event that can be resent, without its body.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResendableEvent {
    /// The number of the event at its endpoint.
    pub seq: u64,
    pub id: EventId,
    pub event_type: EventType,
    pub contact: Option<ContactHash>,
    /// When it was received, in Unix milliseconds.
    pub received_ms: u64,
    /// Why and when it was dropped, in Unix milliseconds. `None` if it was delivered or skipped.
    pub dropped: Option<(DropReason, u64)>,
}

/// A replay.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Replay {
    /// Increases by one with each change, also when another replay takes its place.
    pub version: u64,
    pub id: String,
    /// Which events are resent.
    pub filter: ReplayFilter,
    /// Whether it is running, has ended or was cancelled.
    pub state: ReplayState,
    /// When it was requested, in Unix milliseconds.
    pub created_ms: u64,
    /// The number of events that matched when it was requested.
    pub matched: u64,
    /// The number of events that were resent so far.
    pub resent: u64,
    /// The number of the last event that was examined. For missed events, its position in the archive.
    pub after: u64,
    /// Only events up to this number are resent. Resent events have higher ones. A replay of the archive ends with its
    /// period instead.
    pub until: u64,
    /// The times within its period of which the archive may lack events, as far as they are known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
    /// The events that a running replay from the store has counted.
    #[serde(default, skip_serializing_if = "Selection::is_absent")]
    pub selection: Selection,
    /// What has become of the resent events.
    #[serde(default)]
    pub progress: Progress,
}

impl Replay {
    /// Whether a deliverer has work to do for it. A stopped one can still have copies in the lanes.
    pub fn is_active(&self) -> bool {
        self.state == ReplayState::Running || !self.progress.queued.is_empty()
    }

    pub fn has_more_to_queue(&self) -> bool {
        self.state == ReplayState::Running && !self.progress.has_queued_all
    }

    /// The period whose delivered events it has all resent, in Unix milliseconds. It is empty until the replay is done.
    pub fn resent_deliveries_ms(&self) -> Range<u64> {
        let filter = &self.filter;
        if self.state != ReplayState::Done || filter.dropped == Some(true) || !filter.takes_any_event() {
            return 0..0;
        }
        filter.period().start..filter.period().end.min(self.created_ms)
    }

    /// The replay once it has examined all events of the store: it has queued all, or goes on with the archive.
    #[must_use]
    pub fn after_the_store(self) -> Self {
        let selection = Selection::default();
        match self.filter.archived_part() {
            Some(filter) => Self { filter, selection, after: 0, until: 0, ..self },
            None => Self { progress: Progress { has_queued_all: true, ..self.progress }, selection, ..self },
        }
    }
}

/// Whether a replay is running. It runs until its last copy has left its lane.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ReplayState {
    Running,
    Done,
    Cancelled,
}

/// Selects events for a replay. A field that is `None` or empty matches all events.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplayFilter {
    /// Events received at or after this time, in Unix milliseconds.
    pub since_ms: Option<u64>,
    /// Events received before this time, in Unix milliseconds.
    pub until_ms: Option<u64>,
    /// Events of these types.
    pub event_types: Vec<EventType>,
    /// Events that were dropped for this reason.
    pub reason: Option<DropReason>,
    /// Only dropped events, or only delivered and skipped ones.
    pub dropped: Option<bool>,
    /// Events of this contact.
    pub contact: Option<ContactHash>,
    /// Whether the events come from the archive.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub archive: bool,
    /// With `archive`, the events that the endpoint wants today and that were not routed to it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub missed: bool,
    /// With `archive`, only the events that were skipped because of a recall.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_recalled: bool,
    /// Whether the events that the owner has skipped or discarded are left out.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exclude_discarded: bool,
    /// Events that were delivered, skipped or dropped before this time, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_before_ms: Option<u64>,
    /// Events that were dropped in this period, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped_ms: Option<Range<u64>>,
    /// Without `archive`, the time from which the events come from the archive. The older ones of the store are sent first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive_since_ms: Option<u64>,
    /// The recalls whose events are left out. Dropped ones are still taken, so that they leave the dropped list; a worker then
    /// withdraws them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recalls: Vec<Recall>,
}

impl ReplayFilter {
    /// When the events were received, in Unix milliseconds.
    pub fn period(&self) -> Range<u64> {
        self.since_ms.unwrap_or(0)..self.until_ms.unwrap_or(u64::MAX)
    }

    /// Whether it selects events only by their time and their state.
    pub fn takes_any_event(&self) -> bool {
        self.reason.is_none()
            && self.contact.is_none()
            && self.event_types.is_empty()
            && self.dropped_ms.is_none()
            && !self.missed
            && !self.was_recalled
    }

    /// The filter of the events that come from the archive, if any do.
    pub fn archived_part(&self) -> Option<Self> {
        if !self.archive && self.archive_since_ms.is_none() {
            return None;
        }
        let since_ms = self.since_ms.max(self.archive_since_ms);
        Some(Self { archive: true, since_ms, archive_since_ms: None, ..self.clone() })
    }

    /// Whether an event with a [decided](super::event_state::decide) state is selected. One that waits is sent anyway, and
    /// one whose state is unknown matches no condition on the state.
    pub fn matches_in(&self, event: ResendableEvent, state: Option<(EventState, u64)>) -> bool {
        if self.was_recalled && !matches!(state, Some((EventState::Skipped(SkipReason::Recalled), _))) {
            return false;
        }
        let dropped = match state {
            Some((EventState::Waiting, _)) => return false,
            Some((_, at_ms)) if self.ended_before_ms.is_some_and(|before_ms| at_ms >= before_ms) => return false,
            None if self.dropped.is_some() => return false,
            Some((EventState::Dropped(reason), at_ms)) => Some((reason, at_ms)),
            Some((EventState::Delivered | EventState::Skipped(_), _)) | None => None,
        };
        self.matches(&ResendableEvent { dropped, ..event })
    }

    pub fn is_recalled(&self, event_type: &EventType, received_ms: u64) -> bool {
        self.recalls.iter().any(|recall| recall.selects(event_type, received_ms))
    }

    /// Whether an event is selected.
    pub fn matches(&self, event: &ResendableEvent) -> bool {
        if self.exclude_discarded && matches!(event.dropped, Some((DropReason::Discarded, _))) {
            return false;
        }
        if event.dropped.is_none() && self.is_recalled(&event.event_type, event.received_ms) {
            return false;
        }
        self.since_ms.is_none_or(|since_ms| event.received_ms >= since_ms)
            && self.until_ms.is_none_or(|until_ms| event.received_ms < until_ms)
            && self.archive_since_ms.is_none_or(|since_ms| event.received_ms < since_ms)
            && (self.event_types.is_empty() || self.event_types.contains(&event.event_type))
            && self.reason.is_none_or(|wanted| event.dropped.is_some_and(|(reason, _)| reason == wanted))
            && self.dropped_ms.as_ref().is_none_or(|span| event.dropped.is_some_and(|(_, at_ms)| span.contains(&at_ms)))
            && self.dropped.is_none_or(|dropped| event.dropped.is_some() == dropped)
            && self.contact.is_none_or(|contact| event.contact == Some(contact))
    }
}
