//! Replays: their records, and the events that can be resent.

pub(crate) mod scripts;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::replays::{Replay, ReplayState, ReplayStore, StoredCopy};
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use self::scripts::{PutReplay, ReadResendable, ReadWaitingCopies, ReplayUpdate};
use crate::RedisStore;
use crate::connection::reply::{corrupt, optional_string};
use crate::encoding::unknown_fields::to_json_over;
use crate::lanes::event::StoredEvent;
use crate::queries::query_replies::split_dropped;

#[async_trait]
impl ReplayStore for RedisStore {
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>> {
        let record = self.stored_replay(workspace, endpoint).await?;
        record.map(|record| serde_json::from_str(&record).map_err(|_| corrupt("a replay"))).transpose()
    }

    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool> {
        let replay = self.replay_update(workspace, endpoint, replay).await?;
        let call = self.endpoint_call(workspace, endpoint, &PutReplay { replay });
        self.run_change(StoreOperation::PutReplay, self.partition(workspace), &call).await
    }

    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        self.timed(StoreOperation::Replaying, self.endpoints_in(partitions, "SMEMBERS", "replaying")).await
    }

    async fn stored_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<StoredCopy>> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let read = |position: Option<u64>| async move {
            let read = ReadResendable { after: position.unwrap_or(after), limit };
            let step = |store: Self| async move {
                store.timed(StoreOperation::Resendable, store.run_on_lanes(workspace, endpoint, &read)).await
            };
            // A replay reads less at a time, and has a pace of its own.
            let is_scan = after > 0 && limit == PAGE_ROWS_MAX;
            let Some(reply) = self.list_step(workspace, is_scan, step).await? else { return Ok(Vec::new()) };
            let mut events = Vec::new();
            for entry in reply.dropped {
                let (dropped_ms, reason, metadata) = split_dropped(&entry)?;
                let copy = stored_copy(metadata.as_bytes(), reason.map(|reason| (reason, dropped_ms)))?;
                events.push((copy.event.seq, reason.is_some().then_some(copy)));
            }
            for metadata in reply.kept {
                let copy = stored_copy(&metadata, None)?;
                events.push((copy.event.seq, Some(copy)));
            }
            events.sort_by_key(|(seq, _)| *seq);
            events.truncate(limit);
            Ok(events)
        };
        self.known_page("dropped", limit, read).await
    }

    async fn waiting_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        ids: &[EventId],
    ) -> Result<Vec<StoredCopy>> {
        let mut copies = Vec::new();
        let mut examined = 0;
        while examined < ids.len() {
            let read = ReadWaitingCopies { ids: ids[examined..].iter().map(EventId::to_string).collect() };
            let step = |store: Self| async move {
                store.timed(StoreOperation::History, store.run_on_lanes(workspace, endpoint, &read)).await
            };
            let Some(reply) = self.list_step(workspace, examined > 0, step).await? else { break };
            for metadata in reply.found {
                copies.push(stored_copy(metadata.as_bytes(), None)?);
            }
            examined += reply.examined;
        }
        copies.sort_by_key(|copy| copy.event.seq);
        copies.dedup();
        Ok(copies)
    }
}

impl RedisStore {
    pub(super) async fn replay_update(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        replay: &Replay,
    ) -> Result<ReplayUpdate> {
        // A replay that has ended is replaced as a whole.
        let is_running = |stored: &String| {
            serde_json::from_str(stored).is_ok_and(|stored: Replay| stored.state == ReplayState::Running)
        };
        let previous = self.stored_replay(workspace, endpoint).await?.filter(is_running).unwrap_or_default();
        let record = to_json_over(replay, previous.as_bytes()).into();
        let resent_ms = replay.resent_deliveries_ms();
        Ok(ReplayUpdate {
            version: replay.version,
            record,
            is_running: replay.state == ReplayState::Running,
            resent_since_ms: resent_ms.start,
            resent_until_ms: resent_ms.end,
        })
    }

    async fn stored_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<String>> {
        let mut command = redis::cmd("HGET");
        command.arg(self.endpoint_key(workspace, endpoint)).arg("replay");
        optional_string(self.timed(StoreOperation::Replay, self.connections.send(&command)).await?)
    }
}

fn stored_copy(metadata: &[u8], dropped: Option<(DropReason, u64)>) -> Result<StoredCopy> {
    let StoredEvent { seq, event, .. } = StoredEvent::decode(metadata, Vec::new())?;
    Ok(StoredCopy::new(seq, &event, dropped))
}
