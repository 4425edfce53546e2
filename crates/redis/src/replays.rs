//! Replays: their records, and the events that can be resent.

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::replays::{Replay, ReplayState, ReplayStore, ResendableEvent};
use recadero_core::store::{PAGE_ROWS_MAX, Result};
use redis::Pipeline;

use crate::connection::ScriptCall;
use crate::event::StoredEvent;
use crate::generations::retry_on_change;
use crate::maintenance::split_path;
use crate::queries::query_replies::split_dropped;
use crate::reply::{array, array_of, bytes, corrupt, number, optional_string, string};
use crate::unknown_fields::to_json_over;
use crate::{RedisStore, admin, scripts};

#[async_trait]
impl ReplayStore for RedisStore {
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>> {
        let record = self.stored_replay(workspace, endpoint).await?;
        record.map(|record| serde_json::from_str(&record).map_err(|_| corrupt("a replay"))).transpose()
    }

    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool> {
        let mut call = self.endpoint_call(&scripts::PUT_REPLAY, workspace, endpoint);
        self.add_replay(&mut call, workspace, endpoint, replay).await?;
        Ok(number(self.run_change(StoreOperation::PutReplay, self.partition(workspace), &call).await?)? == 1)
    }

    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        let read = async {
            let mut endpoints = Vec::new();
            for partitions in self.call_groups(partitions, |partition| *partition) {
                let mut commands = Pipeline::with_capacity(partitions.len());
                for partition in partitions {
                    commands.cmd("SMEMBERS").arg(self.keys.of_partition(*partition, "replaying"));
                }
                for paths in self.connections.send_all(&commands).await? {
                    for path in array(paths)? {
                        endpoints.push(split_path(&string(path)?)?);
                    }
                }
            }
            Ok(endpoints)
        };
        self.timed(StoreOperation::Replaying, read).await
    }

    async fn resendable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<ResendableEvent>> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let read = |position: Option<u64>| {
            retry_on_change(move || async move {
                let generations = self.generations(workspace, endpoint).await?;
                let mut call = self.all_lanes_call(&scripts::RESENDABLE, workspace, endpoint, &generations);
                call.arg(generations.version).arg(position.unwrap_or(after).to_string()).arg(limit.to_string());
                let reply = array(self.connections.run(&call).await?)?;
                if reply.is_empty() {
                    return Ok(None);
                }
                let [dropped, kept] = array_of(redis::Value::Array(reply))?;
                let mut events = Vec::new();
                for entry in array(dropped)? {
                    let entry = string(entry)?;
                    let (dropped_ms, reason, metadata) = split_dropped(&entry)?;
                    let event = resendable(metadata.as_bytes())?;
                    let dropped = reason.map(|reason| (reason, dropped_ms));
                    events.push((event.seq, dropped.is_some().then_some(ResendableEvent { dropped, ..event })));
                }
                for metadata in array(kept)? {
                    let event = resendable(&bytes(metadata)?)?;
                    events.push((event.seq, Some(event)));
                }
                events.sort_by_key(|(seq, _)| *seq);
                events.truncate(limit);
                Ok(Some(events))
            })
        };
        self.timed(StoreOperation::Resendable, self.known_page("dropped", limit, read)).await
    }
}

impl RedisStore {
    /// Adds the arguments of `save_replay` to a call.
    pub(super) async fn add_replay(
        &self,
        call: &mut ScriptCall,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        replay: &Replay,
    ) -> Result<()> {
        // A replay that has ended is replaced as a whole.
        let is_running = |stored: &String| {
            serde_json::from_str(stored).is_ok_and(|stored: Replay| stored.state == ReplayState::Running)
        };
        let previous = self.stored_replay(workspace, endpoint).await?.filter(is_running).unwrap_or_default();
        call.arg(replay.version.to_string()).arg(to_json_over(replay, previous.as_bytes()));
        call.arg(admin::flag(replay.state == ReplayState::Running));
        Ok(())
    }

    async fn stored_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<String>> {
        let mut command = redis::cmd("HGET");
        command.arg(self.keys.endpoint(self.partition(workspace), &format!("{workspace}/{endpoint}"))).arg("replay");
        optional_string(self.timed(StoreOperation::Replay, self.connections.send(&command)).await?)
    }
}

fn resendable(metadata: &[u8]) -> Result<ResendableEvent> {
    let StoredEvent { seq, event, .. } = StoredEvent::decode(metadata, Vec::new())?;
    Ok(ResendableEvent {
        seq,
        id: event.id,
        event_type: event.event_type,
        contact: event.contact,
        received_ms: event.at_ms,
        dropped: None,
    })
}
