//! Keeps the last replay of each endpoint.

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::store::records::{ResendFrom, ResendResult};
use recadero_core::store::replays::{NO_NUMBER, QueuedCopy, Replay, ReplayStore, StoredCopy};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use super::MemoryStore;

#[async_trait]
impl ReplayStore for MemoryStore {
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>> {
        let state = self.lock();
        Ok(state.endpoint(workspace, endpoint).and_then(|endpoint| endpoint.replay.clone()))
    }

    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool> {
        let mut state = self.lock();
        let Some((endpoint, operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(false) };
        let is_next = endpoint.is_next_replay(replay);
        if is_next {
            endpoint.save_replay(replay, operation.now_ms);
        }
        Ok(is_next)
    }

    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        let state = self.lock();
        let workspaces = state.workspaces.iter();
        let workspaces = workspaces.filter(|(id, _)| partitions.contains(&Partition::of(id, state.partitions)));
        let endpoints = workspaces.flat_map(|(_, workspace)| workspace.endpoints.values());
        let running = endpoints.filter(|endpoint| endpoint.replay.as_ref().is_some_and(Replay::is_active));
        Ok(running.map(|endpoint| (endpoint.workspace.clone(), endpoint.id.clone())).collect())
    }

    async fn resend_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        events: &[(EventId, ResendFrom)],
        replay: &Replay,
    ) -> Result<Option<ResendResult>> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(None) };
        if endpoint.spilled.is_some() || !endpoint.is_next_replay(replay) {
            return Ok(None);
        }
        let mut numbers = Vec::new();
        for (id, from) in events {
            numbers.push(endpoint.resend(id, *from, &mut operation).unwrap_or(NO_NUMBER));
        }
        let mut replay = replay.clone();
        replay.number_copies(&numbers);
        endpoint.save_replay(&replay, operation.now_ms);
        let done = numbers.iter().map(|seq| *seq != NO_NUMBER).collect();
        Ok(Some(ResendResult { done, ready: operation.ready, is_spilled: false }))
    }

    async fn withdraw(&self, workspace: &WorkspaceId, endpoint: &EndpointId, copies: &[QueuedCopy]) -> Result<u64> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(0) };
        let mut withdrawn = 0;
        for copy in copies {
            withdrawn += u64::from(endpoint.withdraw(*copy, &mut operation));
        }
        endpoint.end_empty_generations(&mut operation);
        Ok(withdrawn)
    }

    async fn stored_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<StoredCopy>> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let dropped = endpoint.dropped_list.page(Seek::After(after), limit).into_iter();
        let dropped = dropped
            .map(|dropped| StoredCopy::new(dropped.seq, &dropped.event, Some((dropped.reason, dropped.dropped_ms))));
        let kept = endpoint
            .lanes
            .values()
            .flat_map(|lane| &lane.kept_payloads)
            .filter(|(seq, event)| **seq > after && !event.is_erased());
        let mut events: Vec<_> = dropped.chain(kept.map(|(seq, event)| StoredCopy::new(*seq, event, None))).collect();
        events.sort_by_key(|copy| copy.event.seq);
        events.truncate(limit);
        Ok(events)
    }

    async fn waiting_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        ids: &[EventId],
    ) -> Result<Vec<StoredCopy>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let waiting = endpoint.lanes.values().flat_map(|lane| lane.events());
        let copies = waiting.filter(|(_, event)| event.resend && ids.contains(&event.id));
        let mut copies: Vec<_> = copies.map(|(seq, event)| StoredCopy::new(seq, event, None)).collect();
        copies.sort_by_key(|copy| copy.event.seq);
        Ok(copies)
    }
}
