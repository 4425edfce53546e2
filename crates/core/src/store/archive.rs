//! The archive: the history of events and attempts in object storage.
//!
//! The crate `recadero-archive` implements it, and fills it from the [journal](super::journal).

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use super::event_log::{EventPage, EventQuery, LoggedEvent};
use super::history::{EventState, PastEvent};
use super::journal::Gap;
use super::queued_event::QueuedEvent;
use super::records::{Attempt, Endpoint};
use super::replays::ReplayFilter;
use crate::ids::{ContactHash, EndpointId, EventId, EventType, WorkspaceId};

/// Erased data has left the files this long after its erasure.
pub const ERASURE_DEADLINE: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Reads the archive, and what waits for it in the journal. Whatever is erased or has exceeded its retention is left out, and
/// damaged files are skipped.
#[async_trait]
pub trait Archive: Send + Sync {
    /// Returns a page of a workspace's events. It examines a bounded number.
    async fn logged_events(&self, workspace: &WorkspaceId, query: &EventQuery) -> Result<EventPage>;

    /// Returns the latest event with an id, with its payload and all deliveries. Fails if a damaged file may have it.
    async fn logged_event(&self, workspace: &WorkspaceId, id: &EventId) -> Result<Option<LoggedEvent>>;

    /// Returns an event that was routed to the endpoint, and its attempts there. Fails if a damaged file may have it.
    async fn event(&self, workspace: &WorkspaceId, endpoint: &EndpointId, id: &EventId) -> Result<ArchivedEvent>;

    /// Returns attempts of an endpoint, newest first. It examines a bounded number.
    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        query: &AttemptQuery<'_>,
    ) -> Result<ArchivedAttempts>;

    /// Returns what became of the first `limit` events above a number that have left their lanes, in order.
    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<ArchivedSequence>;

    /// Returns the first `limit` events above a number that wait only in the archive, in order.
    async fn spilled(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        after: u64,
        limit: usize,
    ) -> Result<ArchivedSequence>;

    /// Counts the events that a replay would resend. It examines a bounded number.
    async fn count_replay(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
    ) -> Result<Counted>;

    /// Returns the gaps of a period that may concern a workspace, in order.
    async fn gaps(&self, workspace: &WorkspaceId, period: Range<u64>) -> Result<Vec<Gap>>;

    /// Returns the latest period of which a workspace's partition lacks files. It needs only their names.
    async fn last_hole(&self, workspace: &WorkspaceId) -> Result<Option<Gap>>;
}

/// Why a reply of the archive may lack records. Times are in Unix milliseconds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lack {
    /// The records of this period have expired, were erased, or are older than the archive.
    Expired(Range<u64>),
    /// They have expired before a client that follows the event log has read them.
    ExpiredUnread(Gap),
    /// They were lost in an archive gap.
    Gap(Gap),
    /// A part of the archive that cannot be read at the moment may have more.
    Unreadable,
    /// A count has examined only a part of its period. Its number assumes that the rest is like that part.
    NotCounted,
}

impl Lack {
    /// The period whose records are lost, if this is such a lack.
    pub fn gap(&self) -> Option<Gap> {
        match self {
            Self::ExpiredUnread(gap) | Self::Gap(gap) => Some(*gap),
            Self::Expired(_) | Self::Unreadable | Self::NotCounted => None,
        }
    }
}

/// How many events a replay would resend.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Counted {
    pub events: u64,
    /// Why the number may be wrong, apart from [gaps](Archive::gaps).
    pub lacks: Vec<Lack>,
}

/// What became of an endpoint's events.
#[derive(Clone, Default, Debug)]
pub struct ArchivedSequence {
    /// In the order of their numbers.
    pub events: Vec<PastEvent>,
    /// Why there may be more, apart from expiry and [gaps](Archive::gaps).
    pub lacks: Vec<Lack>,
}

/// What the archive has about an event at an endpoint.
#[derive(Clone, Default, Debug)]
pub struct ArchivedEvent {
    /// Its type, if the archive knows that it was routed to the endpoint.
    pub event_type: Option<EventType>,
    /// The number that it got there.
    pub seq: Option<u64>,
    /// What became of it, if that is known.
    pub state: Option<EventState>,
    /// The event as an [`ArchivedResend`](super::journal::ArchivedResend) needs it, if its payload is kept.
    pub event: Option<QueuedEvent>,
    /// Its attempts, newest first.
    pub attempts: Vec<Attempt>,
    /// For [`ArchivedResend::erased_ms`](super::journal::ArchivedResend::erased_ms).
    pub erased_ms: u64,
    /// When it was received, in Unix milliseconds, or 0 if that is unknown.
    pub received_ms: u64,
    /// What may be missing of the time since then.
    pub lacks: Vec<Lack>,
}

/// Selects attempts.
pub struct AttemptQuery<'a> {
    /// Only rows with a lower number.
    pub before: Option<u64>,
    /// When they ended, in Unix milliseconds.
    pub period: Range<u64>,
    /// Only those of this event.
    pub event: Option<EventId>,
    /// An index that has all rows for which `matches` holds.
    pub index: Option<AttemptIndex>,
    /// Any further condition.
    pub matches: &'a (dyn Fn(&Attempt) -> bool + Sync),
    /// The maximum number of rows, apart from those that share the last one's number after lost writes.
    pub limit: usize,
}

/// A way to some attempts of an endpoint, past the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AttemptIndex {
    /// Those of a contact, by the hash that the endpoint's log has.
    Contact(ContactHash),
    /// All except deliveries with a status of 2xx.
    Unusual,
}

/// The result of an [`AttemptQuery`].
#[derive(Clone, Default, Debug)]
pub struct ArchivedAttempts {
    /// The rows that match.
    pub rows: Vec<Attempt>,
    /// The number of the last row that was examined, if older ones may follow.
    pub examined_until: Option<u64>,
    /// The gaps of the period that are not older than that row, in order, and whether a damaged file may have more.
    pub lacks: Vec<Lack>,
}

/// Encrypts the blocks of the archive's files with the key ring.
pub trait BlockCipher: Send + Sync {
    /// The id of the key that encrypts, if there is one.
    fn key_id(&self) -> Option<&str>;

    /// Whether the operator wants payloads encrypted.
    fn is_required(&self) -> bool;

    /// Encrypts a block. `place` is authenticated with it. `None` without a key.
    fn seal(&self, place: &str, block: &[u8]) -> Option<Vec<u8>>;

    /// Decrypts a block.
    fn open(&self, place: &str, block: Vec<u8>) -> Result<Vec<u8>>;
}
