//! The next events of leased lanes.
//!
//! A commit that leases its lane again also returns the events from the new head on, unless the worker still has some. So a
//! busy lane needs one round trip per event, and reads several events at a time.

use std::sync::Arc;

use bytes::Bytes;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::Result;
use recadero_core::store::lease::{Commit, ReadAhead};
use recadero_core::store::queued_event::QueuedEvent;
use redis::Value;

use super::scripts::NextEventsReply;
use crate::RedisStore;
use crate::connection::reply::{bytes, corrupt, small_number};
use crate::lanes::event::StoredEvent;
use crate::scripts::replies::Pairs;

/// How many events of a lane are read at once, and about how many bytes. The number doubles with each read of a turn.
/// Turns are short while many lanes wait, and unused events are discarded when a turn ends.
const EVENTS_MIN: usize = 4;
const EVENTS_MAX: usize = 16;
const BYTES_MAX: usize = 32 * 1024;

/// How many events a commit reads if it leases its lane again.
pub(crate) fn events_to_read(commit: &Commit) -> u8 {
    if commit.row.batch.is_some() {
        // The followers of a batch are read when they are leased.
        1
    } else if commit.read_ahead.is_used_up() {
        events_after(commit.read_ahead.events_read(), commit.body_bytes)
    } else {
        0
    }
}

/// The size of the next events is estimated from that of the previous one.
fn events_after(read_before: usize, body_bytes: usize) -> u8 {
    let likely_needed = (2 * read_before).clamp(EVENTS_MIN, EVENTS_MAX);
    let affordable = (BYTES_MAX / body_bytes.max(1)).max(1);
    u8::try_from(likely_needed.min(affordable)).expect("it is at most EVENTS_MAX")
}

/// A body that lanes share. It is decrypted and decompressed only once.
enum SharedBody {
    Stored(Bytes),
    Published(Bytes),
}

impl RedisStore {
    /// Reads what `lease/next_events.lua` returns, for each commit. The events of a lane end before the first one that
    /// cannot be read.
    pub(crate) fn read_next_events(
        &self,
        commits: &[&Commit],
        events: Vec<NextEventsReply>,
        bodies: Vec<Vec<u8>>,
    ) -> Result<Vec<Option<ReadAhead>>> {
        let mut bodies: Vec<_> = bodies.into_iter().map(|body| SharedBody::Stored(body.into())).collect();
        let mut lanes = vec![None; commits.len()];
        for NextEventsReply { position, elements: Pairs(elements) } in events {
            let index = index_of(position, commits.len())?;
            let workspace = &commits[index].lane.workspace;
            let events = elements
                .into_iter()
                .map_while(|(metadata, body)| self.read_event(workspace, &metadata, body, &mut bodies).ok());
            let events = events.map(|(seq, event)| (seq, Arc::new(event))).collect();
            lanes[index] = Some(ReadAhead::new(events));
        }
        Ok(lanes)
    }

    fn read_event(
        &self,
        workspace: &WorkspaceId,
        metadata: &[u8],
        body: Value,
        bodies: &mut [SharedBody],
    ) -> Result<(u64, QueuedEvent)> {
        if !matches!(body, Value::Int(_)) {
            let stored = StoredEvent::decode(metadata, bytes(body)?)?;
            return Ok((stored.seq, self.published_event(workspace, stored)?));
        }
        let mut stored = StoredEvent::decode(metadata, Vec::new())?;
        let seq = stored.seq;
        let shared = &mut bodies[index_of(small_number(body)? as usize, bodies.len())?];
        match shared {
            SharedBody::Published(body) => Ok((seq, QueuedEvent { body: body.clone(), ..stored.event })),
            SharedBody::Stored(body) => {
                stored.event.body = body.clone();
                let event = self.published_event(workspace, stored)?;
                *shared = SharedBody::Published(event.body.clone());
                Ok((seq, event))
            }
        }
    }
}

/// Lua counts from 1.
fn index_of(position: usize, length: usize) -> Result<usize> {
    let index = position.checked_sub(1);
    index.filter(|index| *index < length).ok_or_else(|| corrupt("the next events of a lane"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_read_of_a_turn_takes_twice_as_many_events() {
        assert_eq!([0, 4, 8, 16].map(|read_before| events_after(read_before, 100)), [4, 8, 16, 16]);
    }

    #[test]
    fn a_read_is_limited_by_the_size_of_events() {
        assert_eq!([10_000, 1 << 20].map(|body_bytes| events_after(16, body_bytes)), [3, 1]);
    }
}
