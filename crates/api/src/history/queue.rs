//! The queue of an endpoint: the events that wait, and the lanes that wait for a retry.

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::records::Endpoint;
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::seek::Seek;

use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// How many parts of the history are searched for waiting events. It also has the delivered events of the attempts log.
const PARTS_MAX: usize = 20;

impl Service {
    /// Returns at most `limit` lanes of an endpoint that wait for a retry.
    pub async fn retrying(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<RetryingLane>, Problem> {
        Ok(self.store.retrying(workspace, endpoint, limit).await?)
    }

    /// Reads at most `limit` waiting events at a position, in the order of their numbers.
    pub async fn waiting_events(
        &self,
        at: &EndpointPath,
        endpoint: &Endpoint,
        seek: &Seek<u64>,
        limit: usize,
    ) -> Result<Vec<PastEvent>, Problem> {
        if endpoint.backlog_events == 0 {
            return Ok(Vec::new());
        }
        match seek {
            Seek::First => self.events_after(at, endpoint, 0, limit).await,
            Seek::After(seq) => self.events_after(at, endpoint, *seq, limit).await,
            Seek::Before(seq) => self.events_before(at, endpoint, *seq, limit).await,
        }
    }

    async fn events_after(
        &self,
        at: &EndpointPath,
        endpoint: &Endpoint,
        seq: u64,
        limit: usize,
    ) -> Result<Vec<PastEvent>, Problem> {
        let (mut events, mut after) = (Vec::new(), Some(seq));
        for _ in 0..PARTS_MAX {
            let Some(seq) = after.filter(|_| events.len() < limit) else { break };
            let part = self.store.history(&at.workspace, &at.endpoint, seq, PAGE_ROWS_MAX).await?;
            events.extend(part.events.into_iter().filter(|event| event.state == EventState::Waiting));
            after = part.next;
        }
        if after.is_none() && events.len() < limit {
            let last_seq = events.last().map_or(seq, |last| last.seq);
            match self.spilled_events(at, endpoint, last_seq, limit - events.len()).await {
                Ok(spilled) => events.extend(spilled),
                // The first page also shows the count and the retries. The archive has told the operator.
                Err(_) if seq == 0 => {}
                Err(problem) => return Err(problem),
            }
        }
        events.truncate(limit);
        Ok(events)
    }

    async fn events_before(
        &self,
        at: &EndpointPath,
        endpoint: &Endpoint,
        seq: u64,
        limit: usize,
    ) -> Result<Vec<PastEvent>, Problem> {
        let (mut events, mut end) = (Vec::new(), seq);
        if let Some(spill) = endpoint.spill.filter(|spill| spill.cursor + 1 < seq) {
            events = self.spilled_events(at, endpoint, seq.saturating_sub(1 + limit as u64), limit).await?;
            events.retain(|event| event.seq < seq);
            // If erased events have left the page short, earlier spilled ones still come before the lanes.
            end = if seq - spill.cursor > 1 + limit as u64 { 0 } else { spill.cursor + 1 };
        }
        for _ in 0..PARTS_MAX {
            if end <= 1 || events.len() >= limit {
                break;
            }
            // A part has the events with this many numbers.
            let after = end.saturating_sub(1 + PAGE_ROWS_MAX as u64);
            let part = self.store.history(&at.workspace, &at.endpoint, after, PAGE_ROWS_MAX).await?.events.into_iter();
            events.splice(0..0, part.filter(|event| event.seq < end && event.state == EventState::Waiting));
            end = after + 1;
        }
        Ok(events.split_off(events.len().saturating_sub(limit)))
    }

    async fn spilled_events(
        &self,
        at: &EndpointPath,
        endpoint: &Endpoint,
        after: u64,
        limit: usize,
    ) -> Result<Vec<PastEvent>, Problem> {
        let Some(archive) = &self.archive else { return Ok(Vec::new()) };
        Ok(archive.spilled(&at.workspace, endpoint, after, limit).await?.events)
    }
}
