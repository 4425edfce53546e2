//! Replays: their records, and the events that can be resent.

pub(crate) mod scripts;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::records::{ResendFrom, ResendResult};
use recadero_core::store::replays::{QueuedCopy, Replay, ReplayState, ReplayStore, StoredCopy};
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use self::scripts::{PutReplay, ReadResendable, ReadWaitingCopies, ReplayUpdate, Withdraw, WithdrawnCopy};
use crate::RedisStore;
use crate::connection::reply::{array_of, corrupt, optional_string};
use crate::encoding::unknown_fields::to_json_over;
use crate::lanes::event::StoredEvent;
use crate::queries::query_replies::split_dropped;

/// The copies that one call withdraws. Their bodies pass through the script.
const WITHDRAWN_PER_CALL: usize = 50;

#[async_trait]
impl ReplayStore for RedisStore {
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>> {
        let (Some(record), numbers) = self.stored_replay(workspace, endpoint).await? else { return Ok(None) };
        let mut replay: Replay = serde_json::from_str(&record).map_err(|_| corrupt("a replay"))?;
        let numbers = numbers.split_whitespace().map(|number| number.parse().map_err(|_| corrupt("a replay")));
        replay.number_copies(&numbers.collect::<Result<Vec<u64>>>()?);
        Ok(Some(replay))
    }

    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool> {
        let replay = self.replay_update(workspace, endpoint, replay).await?;
        let call = self.endpoint_call(workspace, endpoint, &PutReplay { replay });
        self.run_change(StoreOperation::PutReplay, self.partition(workspace), &call).await
    }

    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        self.timed(StoreOperation::Replaying, self.endpoints_in(partitions, "SMEMBERS", "replaying")).await
    }

    async fn resend_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        events: &[(EventId, ResendFrom)],
        replay: &Replay,
    ) -> Result<Option<ResendResult>> {
        let replay = self.replay_update(workspace, endpoint, replay).await?;
        let resend = |store: Self| async move { store.resend_events(workspace, endpoint, events, Some(replay)).await };
        let result = self.change(StoreOperation::Resend, self.partition(workspace), resend).await?;
        Ok(result.filter(|result| !result.is_spilled))
    }

    async fn withdraw(&self, workspace: &WorkspaceId, endpoint: &EndpointId, copies: &[QueuedCopy]) -> Result<u64> {
        let mut withdrawn = 0;
        for copies in copies.chunks(WITHDRAWN_PER_CALL) {
            let withdraw = Withdraw { copies: copies.iter().map(withdrawn_copy).collect() };
            let step = |store: Self| async move { store.run_on_lanes(workspace, endpoint, &withdraw).await };
            let reply = self.change(StoreOperation::Resend, self.partition(workspace), step).await?;
            withdrawn += reply.map_or(0, |reply| reply.withdrawn);
        }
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
        let (previous, _numbers) = self.stored_replay(workspace, endpoint).await?;
        let previous = previous.filter(is_running).unwrap_or_default();
        let record = to_json_over(replay, previous.as_bytes()).into();
        let resent_ms = replay.resent_deliveries_ms();
        Ok(ReplayUpdate {
            version: replay.version,
            record,
            is_active: replay.is_active(),
            resent_since_ms: resent_ms.start,
            resent_until_ms: resent_ms.end,
        })
    }

    /// The record, and the numbers of the copies of its last step.
    async fn stored_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<(Option<String>, String)> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.endpoint_key(workspace, endpoint)).arg("replay").arg("replay_numbers");
        let [record, numbers] = array_of(self.timed(StoreOperation::Replay, self.connections.send(&command)).await?)?;
        Ok((optional_string(record)?, optional_string(numbers)?.unwrap_or_default()))
    }
}

fn withdrawn_copy(copy: &QueuedCopy) -> WithdrawnCopy {
    WithdrawnCopy { seq: copy.seq, reason: copy.dropped.unwrap_or(DropReason::Discarded).as_str().to_owned() }
}

fn stored_copy(metadata: &[u8], dropped: Option<(DropReason, u64)>) -> Result<StoredCopy> {
    let StoredEvent { seq, event, .. } = StoredEvent::decode(metadata, Vec::new())?;
    Ok(StoredCopy::new(seq, &event, dropped))
}
