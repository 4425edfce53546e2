//! Reads the events of leased lanes.
//!
//! A commit only says which event is next. Its content comes from here: from what was read ahead, or from the queue,
//! several events at a time. Bodies therefore do not pass through Lua, where each copy costs more than a small command.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use recadero_core::decide::ids::{LaneId, Partition};
use recadero_core::store::Result;
use recadero_core::store::lease::ReadAhead;
use recadero_core::store::queued_event::QueuedEvent;
use redis::Pipeline;

use crate::RedisStore;
use crate::event::StoredEvent;
use crate::reply::{array, bytes};

/// How many events of a lane are read at once, and about how many bytes. The number doubles with each read of a turn.
/// Turns are short while many lanes wait, and unused events are discarded when a turn ends.
const EVENTS_MIN: usize = 4;
const EVENTS_MAX: usize = 16;
const BYTES_MAX: usize = 32 * 1024;

/// A request for the head of a lane.
pub(super) struct HeadRequest<'a> {
    pub lane: &'a LaneId,
    /// The number of the head.
    pub seq: u64,
    /// The number of events in front of the head in the queue.
    pub position: u32,
    /// The number of events from the head on.
    pub waiting_events: u32,
    /// The size of the lane's previous event, from which that of the next ones is estimated.
    pub body_bytes: usize,
    /// The number of events of the previous read in this turn, or 0.
    pub read_before: usize,
}

impl HeadRequest<'_> {
    /// The number of events to read, including the head.
    fn events(&self) -> usize {
        let likely_needed = (2 * self.read_before).clamp(EVENTS_MIN, EVENTS_MAX);
        let affordable = (BYTES_MAX / self.body_bytes.max(1)).max(1);
        likely_needed.min(affordable).min(self.waiting_events as usize)
    }
}

/// An event and those behind it that were also read.
pub(super) type Head = (Arc<QueuedEvent>, ReadAhead);

impl RedisStore {
    /// Reads the heads of lanes of one call group, and events behind them. A head is `None` if it is not where it was,
    /// or cannot be read. The events behind it end before the first one that cannot be read.
    pub(super) async fn read_heads(&self, requests: &[HeadRequest<'_>]) -> Result<Vec<Option<Head>>> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let mut commands = Pipeline::with_capacity(requests.len());
        for request in requests {
            let first = 2 * request.position as usize;
            let queue = self.keys.queue(self.partition(&request.lane.workspace), request.lane);
            commands.cmd("LRANGE").arg(queue).arg(first).arg(first + 2 * request.events() - 1);
        }
        let mut lanes = Vec::with_capacity(requests.len());
        for reply in self.connections.send_all(&commands).await? {
            let mut events = Vec::new();
            let mut elements = array(reply)?.into_iter();
            while let (Some(metadata), Some(body)) = (elements.next(), elements.next())
                && let Ok(event) = StoredEvent::decode(&bytes(metadata)?, bytes(body)?)
            {
                events.push(event);
            }
            lanes.push(events);
        }
        self.add_shared_bodies(requests, &mut lanes).await?;
        let heads = requests.iter().zip(lanes).map(|(request, events)| {
            let published = |stored: StoredEvent| {
                Some((stored.seq, Arc::new(self.published_event(&request.lane.workspace, stored).ok()?)))
            };
            ReadAhead::new(events.into_iter().map_while(published).collect()).get(request.seq)
        });
        Ok(heads.collect())
    }

    /// Reads the bodies that lanes share, each once. An event whose body is gone was dropped in the meantime.
    async fn add_shared_bodies(&self, requests: &[HeadRequest<'_>], lanes: &mut [Vec<StoredEvent>]) -> Result<()> {
        let mut shared: BTreeMap<(Partition, String), Option<Bytes>> = BTreeMap::new();
        for (request, events) in requests.iter().zip(&*lanes) {
            let partition = self.partition(&request.lane.workspace);
            let ids = events.iter().filter_map(|stored| stored.shared_body.clone());
            shared.extend(ids.map(|id| ((partition, id), None)));
        }
        if shared.is_empty() {
            return Ok(());
        }
        let mut commands = Pipeline::with_capacity(shared.len());
        for (partition, id) in shared.keys() {
            commands.cmd("HGET").arg(self.keys.of_partition(*partition, "bodies")).arg(id);
        }
        for (body, reply) in shared.values_mut().zip(self.connections.send_all(&commands).await?) {
            *body = (reply != redis::Value::Nil).then(|| bytes(reply)).transpose()?.map(Bytes::from);
        }
        for (request, events) in requests.iter().zip(lanes) {
            let workspace = &request.lane.workspace;
            for mut stored in std::mem::take(events) {
                let (seq, bytes) = (stored.seq, stored.bytes);
                if let Some(id) = stored.shared_body.take() {
                    let Some(Some(body)) = shared.get_mut(&(self.partition(workspace), id)) else { continue };
                    stored.event.body = body.clone();
                    let Ok(event) = self.published_event(workspace, stored) else { break };
                    // The other lanes need not decrypt and decompress it again.
                    *body = event.body.clone();
                    stored = StoredEvent { seq, bytes, shared_body: None, event };
                }
                events.push(stored);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events_to_read(read_before: usize, body_bytes: usize, waiting_events: u32) -> usize {
        let lane = LaneId::parse("w/ep_1.1.0").expect("it is the name of a lane");
        HeadRequest { lane: &lane, seq: 1, position: 0, waiting_events, body_bytes, read_before }.events()
    }

    #[test]
    fn each_read_of_a_turn_takes_twice_as_many_events() {
        assert_eq!([0, 4, 8, 16].map(|read_before| events_to_read(read_before, 100, 1_000)), [4, 8, 16, 16]);
    }

    #[test]
    fn a_read_is_limited_by_the_size_and_the_number_of_waiting_events() {
        assert_eq!([10_000, 1 << 20].map(|body_bytes| events_to_read(16, body_bytes, 1_000)), [3, 1]);
        assert_eq!(events_to_read(16, 100, 2), 2);
    }
}
