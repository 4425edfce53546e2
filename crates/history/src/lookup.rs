//! Finds an event's payload in the store by its id.
//!
//! One call finds all except an event that waits far from the front of its lane. The archive knows the number of such an event.
//! Without that, the backlog is searched for as long as the request has time.

use std::time::Duration;

use recadero_core::ids::{EndpointId, EventId};
use recadero_core::store;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::scans::{Lookup, Progress, Scope};

use crate::{Error, Missing, Reader};

/// The part of a backlog that needs no scan.
pub const FRONT: Scope = Scope::Within(Duration::ZERO);

/// So few events are searched faster than the archive is read.
const SHORT_SEARCH_EVENTS: u64 = 2_000;

impl Reader<'_> {
    /// Returns an event whose payload is kept, with its place in the queue if it waits. Fails if the search does not finish.
    pub async fn locate(&self, endpoint: &EndpointId, id: &EventId) -> Result<Option<LocatedEvent>, Error> {
        match self.look_up(endpoint, id).await? {
            Lookup::Unfinished(progress) => Err(progress.into()),
            lookup => Ok(lookup.found()),
        }
    }

    /// The same for an event whose number is known, which needs no search.
    pub async fn locate_at(
        &self,
        endpoint: &EndpointId,
        id: &EventId,
        seq: u64,
    ) -> store::Result<Option<LocatedEvent>> {
        match self.look_in(endpoint, id, FRONT).await? {
            Lookup::Unfinished(_) => Ok(self.look_in(endpoint, id, Scope::Number(seq)).await?.found()),
            lookup => Ok(lookup.found()),
        }
    }

    pub(crate) async fn look_up(&self, endpoint: &EndpointId, id: &EventId) -> store::Result<Lookup> {
        let front = self.look_in(endpoint, id, FRONT).await?;
        let Lookup::Unfinished(Progress { left, .. }) = front else { return Ok(front) };
        if (self.parts.scan_time_left)().is_zero() {
            return Ok(front);
        }
        if left > SHORT_SEARCH_EVENTS
            && let Some(archive) = self.parts.archive
            && let Ok(archived) = archive.event(self.workspace, endpoint, id).await
        {
            if let Some(seq) = archived.seq
                && let found @ Lookup::Found(_) = self.look_in(endpoint, id, Scope::Number(seq)).await?
            {
                return Ok(found);
            }
            // An event with this id can only wait unnoticed if it arrived at a time that the archive lacks.
            let oldest_ms = self.parts.store.endpoint(self.workspace, endpoint).await?.and_then(|it| it.oldest_ms);
            if oldest_ms.is_none_or(|oldest_ms| Missing::of_archive(&archived.lacks).end_ms() <= oldest_ms) {
                return Ok(Lookup::Absent);
            }
        }
        self.look_in(endpoint, id, Scope::Within((self.parts.begin_scan)())).await
    }

    pub(crate) async fn look_in(&self, endpoint: &EndpointId, id: &EventId, scope: Scope) -> store::Result<Lookup> {
        self.parts.store.look_up(self.workspace, endpoint, id, scope).await
    }
}
