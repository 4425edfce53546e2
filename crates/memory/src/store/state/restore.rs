//! Puts dropped events back into their lanes. The rules are in the documentation of [`RestoreRequest`].

use std::sync::Arc;

use recadero_core::ids::LaneId;
use recadero_core::routing::route::Route;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::restore::{RESTORE_STEP_BYTES, RestoreProgress, RestoreRequest, RestoreStep};

use super::Operation;
use super::dropped_list::Gone;
use super::endpoint::EndpointState;
use super::lane::Lane;
use super::lane_generations::LaneGeneration;

impl EndpointState {
    /// Makes one step of a restoration.
    pub fn restore(&mut self, request: RestoreRequest, operation: &mut Operation<'_>) -> RestoreStep {
        let (now_ms, limits) = (operation.now_ms, self.limits(operation.policy));
        if self.disabled.is_none() {
            return RestoreStep::NOTHING;
        }
        if !request.only_counts && self.lanes.values().any(|lane| lane.is_leased(now_ms)) {
            return RestoreStep { restored: 0, progress: RestoreProgress::Leased };
        }
        let examined = self.dropped_list.below(request.below.unwrap_or(u64::MAX), request.limit);
        let mut next = examined.last().filter(|_| examined.len() == request.limit).map(|(seq, ..)| *seq);
        let (mut restored, mut restored_bytes) = (0, 0);
        for (seq, reason, event) in examined {
            if reason.is_requested() || self.is_overtaken(seq, &event) {
                continue;
            }
            if request.only_counts {
                restored += 1;
                continue;
            }
            let bytes = event.body.len() as u64;
            let fits =
                self.backlog_events < limits.backlog_events && self.backlog_bytes + bytes <= limits.backlog_bytes;
            if !fits && !self.spills() {
                next = None;
                break;
            }
            self.record_requeued(seq, seq, &event, operation);
            self.restore_event(seq, event, now_ms);
            if !self.spills() {
                self.borrow_if_needed(operation.policy);
            }
            (restored, restored_bytes) = (restored + 1, restored_bytes + bytes);
            if restored_bytes >= RESTORE_STEP_BYTES {
                next = Some(seq);
                break;
            }
        }
        if !request.only_counts {
            if next.is_some() {
                self.end_recovery();
            }
            self.choose_prober(operation);
        }
        let progress = next.map_or(RestoreProgress::Done { gone: self.gone().events }, RestoreProgress::Below);
        RestoreStep { restored, progress }
    }

    /// The dropped events that are no longer stored, unless a newer event has been delivered.
    pub fn gone(&self) -> Gone {
        let gone = self.dropped_list.gone;
        if self.lanes.values().any(|lane| lane.delivered_seq > gone.seq) { Gone::default() } else { gone }
    }

    /// Whether the receiver has got an event that has to come after this one.
    fn is_overtaken(&self, seq: u64, event: &QueuedEvent) -> bool {
        let lanes = self.generations.stored().filter_map(|generation| self.lanes.get(&self.lane_in(generation, event)));
        lanes.map(|lane| lane.delivered_seq).fold(self.dropped_list.delivered_seq, u64::max) > seq
    }

    fn restore_event(&mut self, seq: u64, event: Arc<QueuedEvent>, now_ms: u64) {
        self.dropped_list.take(&event.id);
        self.dropped_list.restored_ms = now_ms;
        if let Some(position) = self.drops.iter().rposition(|drop| drop.event.seq == seq) {
            self.drops.remove(position);
        }
        self.backlog_events += 1;
        self.backlog_bytes += event.body.len() as u64;
        let id = self.lane_in(self.generations.of_event(seq), &event);
        self.generations.mark_used(id.generation);
        self.lanes.entry(id.clone()).or_insert_with(|| Lane::new(id)).restore(seq, event, now_ms);
    }

    fn lane_in(&self, generation: &LaneGeneration, event: &QueuedEvent) -> LaneId {
        let route = Route { generation: generation.number, lanes: generation.lanes, ..self.route() };
        route.lane(&self.workspace, event.contact)
    }
}
