//! Backlogs that continue in the archive. `spill/spill.lua` describes what is stored.
//!
//! No operation waits for a replica or a disk. A step that a failover takes back leaves the events where they were.

pub(crate) mod scripts;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::journal::spill::{
    BacklogRules, DiscardedSpill, Refill, Refilled, SHRINK_EVENTS_MAX, Shrink, Spill, SpillState, SpillStore, Window,
};
use recadero_core::store::queued_event::QueuedEvent;

use self::scripts::{
    BeginSpill, ReadDiscardedSpills, ReadSpill, RefillLanes, RulesReply, ShrinkLanes, SpillReply, SpilledEvent,
};
use crate::RedisStore;
use crate::lanes::event;
use crate::scripts::arguments::Digits;

#[async_trait]
impl SpillStore for RedisStore {
    async fn spilled(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        self.timed(StoreOperation::Spill, self.endpoints_in(partitions, "SMEMBERS", "spilled")).await
    }

    async fn begin_spill(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()> {
        let call = self.endpoint_call(workspace, endpoint, &BeginSpill {});
        self.timed(StoreOperation::Spill, self.connections.run(&call)).await
    }

    async fn spill_state(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<SpillState>> {
        let call = self.endpoint_call(workspace, endpoint, &ReadSpill {});
        let reply = self.timed(StoreOperation::Spill, self.connections.run(&call)).await?;
        Ok(reply.map(|reply| SpillState {
            spill: Spill::from(&reply.spill),
            in_lanes: Window { events: reply.events, bytes: reply.bytes },
            may_send: reply.may_send,
            rules: BacklogRules::from(&reply.rules),
            deletes_payloads: reply.deletes_payloads,
        }))
    }

    async fn discarded_spills(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<DiscardedSpill>> {
        let call = self.endpoint_call(workspace, endpoint, &ReadDiscardedSpills {});
        let replies = self.timed(StoreOperation::Spill, self.connections.run(&call)).await?;
        Ok(replies
            .into_iter()
            .map(|it| DiscardedSpill { numbers: it.after + 1..it.last_seq + 1, at_ms: it.at_ms })
            .collect())
    }

    async fn refill(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        refill: &Refill,
    ) -> Result<Option<Refilled>> {
        let stored = |(seq, event): &(u64, QueuedEvent)| SpilledEvent {
            seq: *seq,
            bytes: event.body.len() as u64,
            contact: event::contact_text(event.contact),
            metadata: event::encode_numbered(*seq, event),
            body: self.stored_body(workspace, &event.id, &event.body),
        };
        let call = RefillLanes {
            after: refill.after,
            last_seq: refill.until,
            events: refill.events.iter().map(stored).collect(),
            reason: refill.absence.reason().map(|reason| reason.as_str().to_owned()),
            since_ms: Digits(refill.since_ms),
            erased_ms: Digits(refill.erased_ms),
        };
        let reply = self.timed(StoreOperation::Spill, self.run_on_lanes(workspace, endpoint, &call)).await?;
        Ok(reply.flatten().map(|reply| Refilled { absent: reply.absent, ready: reply.ready }))
    }

    async fn shrink(&self, workspace: &WorkspaceId, endpoint: &EndpointId, shrink: &Shrink) -> Result<u64> {
        let call = ShrinkLanes {
            limit: SHRINK_EVENTS_MAX,
            events_kept: shrink.keep.events,
            bytes_kept: shrink.keep.bytes,
            since_ms: shrink.archived.start,
            until_ms: shrink.archived.end,
        };
        Ok(self.timed(StoreOperation::Spill, self.run_on_lanes(workspace, endpoint, &call)).await?.unwrap_or(0))
    }
}

impl From<&SpillReply> for Spill {
    fn from(reply: &SpillReply) -> Self {
        Self { cursor: reply.cursor, events: reply.events, until: reply.run_end, since_ms: reply.since_ms }
    }
}

impl From<&RulesReply> for BacklogRules {
    fn from(reply: &RulesReply) -> Self {
        Self {
            age: Duration::from_millis(reply.age_ms),
            dropped_retention: Duration::from_millis(reply.dropped_retention_ms),
            archived_for: (reply.archived_ms > 0).then(|| Duration::from_millis(reply.archived_ms)),
            may_spill: reply.may_spill,
        }
    }
}
