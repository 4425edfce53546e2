//! Finds an event in the store by its id.
//!
//! One call finds all except an event that waits far from the front of its lane. The archive knows the number of such an event.
//! Without that, the backlog is searched for as long as the request has time.

use std::time::Duration;

use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::scans::{Lookup, Progress, Scope};

use crate::serve::admit::{begin_scan, scan_time_left};
use crate::{Code, Problem, ProblemReason, Service};

/// The part of a backlog that needs no scan.
pub(crate) const FRONT: Scope = Scope::Within(Duration::ZERO);

/// So few events are searched faster than the archive is read.
const SHORT_SEARCH_EVENTS: u64 = 2_000;

impl Service {
    /// Returns an event whose payload is kept, with its place in the queue if it waits. Fails if the search does not finish.
    pub async fn locate_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<LocatedEvent>, Problem> {
        match self.look_up(workspace, endpoint, event).await? {
            Lookup::Unfinished(progress) => Err(unfinished(progress)),
            lookup => Ok(lookup.found()),
        }
    }

    /// The same for an event whose number is known, which needs no search.
    pub async fn locate_numbered(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        seq: u64,
    ) -> Result<Option<LocatedEvent>, Problem> {
        match self.store.look_up(workspace, endpoint, event, FRONT).await? {
            Lookup::Unfinished(_) => {
                Ok(self.store.look_up(workspace, endpoint, event, Scope::Number(seq)).await?.found())
            }
            lookup => Ok(lookup.found()),
        }
    }

    pub(crate) async fn look_up(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Lookup, Problem> {
        let front = self.store.look_up(workspace, endpoint, event, FRONT).await?;
        let Lookup::Unfinished(Progress { left, .. }) = front else { return Ok(front) };
        if scan_time_left().is_zero() {
            return Ok(front);
        }
        if left > SHORT_SEARCH_EVENTS
            && let Some(lookup) = self.look_up_by_archive(workspace, endpoint, event).await?
        {
            return Ok(lookup);
        }
        Ok(self.store.look_up(workspace, endpoint, event, Scope::Within(begin_scan())).await?)
    }

    /// `None` if the archive cannot tell whether the event waits.
    async fn look_up_by_archive(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<Lookup>, Problem> {
        let Some(archive) = self.archive() else { return Ok(None) };
        // The archive reports its own failures.
        let Ok(archived) = archive.event(workspace, endpoint, event).await else { return Ok(None) };
        if let Some(seq) = archived.seq
            && let found @ Lookup::Found(_) = self.store.look_up(workspace, endpoint, event, Scope::Number(seq)).await?
        {
            return Ok(Some(found));
        }
        // An event with this id can only wait unnoticed if it arrived at a time that the archive lacks.
        let oldest_ms = self.endpoint(workspace, endpoint).await?.oldest_ms.unwrap_or(u64::MAX);
        let since_ms = oldest_ms.max(archived.event.map_or(0, |latest| latest.at_ms));
        let is_complete = !archived.is_incomplete
            && archived.kept_since_ms <= since_ms
            && self.is_archived_since(workspace, since_ms).await?;
        Ok(is_complete.then_some(Lookup::Absent))
    }

    /// Whether the archive has all of a workspace's records from this time on.
    pub(crate) async fn is_archived_since(&self, workspace: &WorkspaceId, at_ms: u64) -> Result<bool, Problem> {
        let Some(reach) = self.archive_reach(workspace).await? else { return Ok(false) };
        Ok(reach.since_ms <= at_ms && reach.gap.is_none_or(|gap| gap.until_ms < at_ms))
    }
}

/// The error of a search that has run out of time.
pub(crate) fn unfinished(Progress { searched, left }: Progress) -> Problem {
    let total = searched + left;
    let detail = format!(
        "searched the oldest {searched} of {total} waiting events before the time was over; the event may be among the \
         others, so try again when fewer events wait or fewer searches run"
    );
    Problem::new(Code::TimedOut, detail).with_reason(ProblemReason::SearchUnfinished { searched, total })
}
