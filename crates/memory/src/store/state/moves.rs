//! Moves waiting events to the newest lanes. The rules are in the documentation of [`moves`](recadero_core::store::moves).

use recadero_core::ids::LaneId;
use recadero_core::store::moves::{MOVE_STEP_BYTES, MoveProgress, MoveStep};

use super::Operation;
use super::endpoint::EndpointState;
use super::lane::Lane;

impl EndpointState {
    /// Makes one step of a move.
    pub fn move_backlog(&mut self, limit: usize, operation: &mut Operation<'_>) -> MoveStep {
        let now_ms = operation.now_ms;
        if self.move_awaits_retry() {
            return MoveStep::default();
        }
        let mut moved = 0;
        let mut moved_bytes = 0;
        while moved < limit as u64 && moved_bytes < MOVE_STEP_BYTES {
            let Some(source) = self.next_source().filter(|lane| can_move_from(lane)) else { break };
            moved_bytes += self.move_last_event(&source.id.clone(), now_ms);
            moved += 1;
        }
        if moved > 0 {
            // The measured progress is that of the older lanes.
            self.readings = None;
            self.end_empty_generations(operation);
            self.remove_emptied_generations();
        }
        MoveStep { moved, progress: self.move_progress(now_ms), ready: std::mem::take(&mut operation.ready) }
    }

    pub fn move_progress(&self, now_ms: u64) -> MoveProgress {
        if self.move_awaits_retry() {
            return MoveProgress::Done;
        }
        match self.next_source() {
            Some(lane) if can_move_from(lane) => MoveProgress::More,
            Some(lane) if lane.is_leased(now_ms) => MoveProgress::Leased,
            _ => MoveProgress::Done,
        }
    }

    /// The lanes of the older generations that have events.
    fn sources(&self) -> impl Iterator<Item = &Lane> {
        let newest = self.generations.newest().number;
        self.lanes.values().filter(move |lane| lane.id.generation != newest && !lane.is_idle())
    }

    fn move_awaits_retry(&self) -> bool {
        self.generations.adds_lanes() && self.may_send() && self.sources().any(Lane::has_failed)
    }

    /// The source that has the event with the highest number.
    fn next_source(&self) -> Option<&Lane> {
        self.sources().max_by_key(|lane| last_seq(lane))
    }

    /// Returns the size of the event.
    fn move_last_event(&mut self, source: &LaneId, now_ms: u64) -> u64 {
        let source = self.lanes.get_mut(source).expect("the source is a lane of this endpoint");
        let (seq, event) = source.queue.pop_last().expect("the source has an event that can move");
        let bytes = event.body.len() as u64;
        let id = self.route().lane(&self.workspace, event.contact);
        self.generations.extend_newest(seq);
        let target = self.lanes.entry(id.clone()).or_insert_with(|| Lane::new(id));
        if target.is_idle() {
            target.hold(now_ms);
        }
        target.queue.insert(seq, event);
        bytes
    }

    fn remove_emptied_generations(&mut self) {
        for number in self.generations.in_between() {
            let has_events = self.lanes.values().any(|lane| lane.id.generation == number && !lane.is_idle());
            if !has_events {
                self.generations.remove(number);
                self.lanes.retain(|id, _| id.generation != number);
            }
        }
    }
}

/// Whether the last event of a lane is neither its current one nor a follower.
pub fn can_move_from(lane: &Lane) -> bool {
    lane.queue.len() > lane.followers()
}

fn last_seq(lane: &Lane) -> Option<u64> {
    let last_in_queue = lane.queue.keys().next_back().copied();
    last_in_queue.or(lane.current.as_ref().map(|current| current.seq))
}
