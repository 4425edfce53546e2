//! Short forms of the store's operations, for tests. They have no limit on time, use no cache, and skip nothing.

use std::time::Duration;

use async_trait::async_trait;

use super::append::{Append, AppendOptions, Appended, Appender, ReservedPermits};
use super::lease::{Claim, ClaimRequest, Token};
use super::queue_place::LocatedEvent;
use super::queued_event::QueuedEvent;
use super::records::Workspace;
use super::replays::ResendableEvent;
use super::scans::{Lookup, Scope};
use super::{Result, Store};
use crate::ids::{EndpointId, EventId, LaneId, WorkspaceId};

/// The short forms of a [`Store`].
#[async_trait]
pub trait ShortForms: Store {
    /// Sets the record of a workspace, whatever it was.
    async fn put_workspace(&self, workspace: &WorkspaceId, record: &Workspace) -> Result<()> {
        while !self.put_workspace_if(workspace, self.workspace(workspace).await?.as_ref(), record).await? {}
        Ok(())
    }

    /// Enables an endpoint, and returns how many events were discarded.
    async fn enable_fully(&self, workspace: &WorkspaceId, endpoint: &EndpointId, discard: bool) -> Result<Option<u64>> {
        Ok(self.enable(workspace, endpoint, discard, Duration::MAX).await?.map(|enabling| enabling.discarded))
    }

    /// Claims lanes with an empty cache.
    async fn claim_uncached(&self, requests: &[ClaimRequest]) -> Result<Vec<Claim>> {
        self.claim(requests, &mut vec![None; requests.len()]).await
    }

    /// Gives back one lane.
    async fn give_back_one(&self, lane: &LaneId, token: Token) -> Result<()> {
        self.give_back(&[(lane.clone(), token)]).await
    }

    /// Looks an event up in the whole backlog.
    async fn locate_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<LocatedEvent>> {
        Ok(self.look_up(workspace, endpoint, event, Scope::Within(Duration::MAX)).await?.found())
    }

    /// Looks an event up in the whole backlog, and leaves out its place.
    async fn payload(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<QueuedEvent>> {
        Ok(self.locate_event(workspace, endpoint, event).await?.map(|located| located.event))
    }

    /// Finds the number of a waiting event in the whole backlog.
    async fn find_waiting_seq(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<u64>> {
        match self.waiting_seq(workspace, endpoint, event, Duration::MAX).await? {
            Lookup::Found(seq) => Ok(Some(seq)),
            Lookup::Absent | Lookup::Unfinished(_) => Ok(None),
        }
    }

    /// The events of the stored copies.
    async fn resendable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<ResendableEvent>> {
        Ok(self.stored_copies(workspace, endpoint, after, limit).await?.into_iter().map(|copy| copy.event).collect())
    }
}

impl<S: Store + ?Sized> ShortForms for S {}

/// The short form of an [`Appender`].
#[async_trait]
pub trait ShortAppend: Appender {
    /// Appends with the default options.
    async fn append_plainly(&self, events: &[Append], permits: ReservedPermits) -> Result<Appended> {
        self.append(events, permits, &AppendOptions::default()).await
    }
}

impl<A: Appender + ?Sized> ShortAppend for A {}
