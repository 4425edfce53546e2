//! The part of a backlog that waits only in the archive. The rules are those of [`spill`](recadero_core::store::journal::spill).

use recadero_core::reporting::notice::{DropReason, NoticeKind};
use recadero_core::settings::policy::Limits;
use recadero_core::store::journal::spill::{
    Absence, DISCARDS_MAX, DiscardedSpill, Refill, Refilled, SHRINK_EVENTS_MAX, STEP, Shrink, Spill, Spillable, Window,
    is_large,
};

use super::Operation;
use super::endpoint::EndpointState;
use super::moves::can_move_from;

/// What an endpoint that spills remembers.
#[derive(Clone, Copy)]
pub struct Spilled {
    pub cursor: u64,
    pub since_ms: u64,
    /// When the last of its events was received.
    pub newest_ms: u64,
}

impl EndpointState {
    pub fn spill(&self) -> Option<Spill> {
        let Spilled { cursor, since_ms, .. } = self.spilled?;
        Some(Spill { cursor, events: self.last_seq - cursor, until: self.last_seq, since_ms })
    }

    /// Whether limits and memory pressure leave its waiting events alone.
    pub fn spills(&self) -> bool {
        self.rules.may_spill || self.spilled.is_some()
    }

    /// The highest number that a lane can have.
    pub fn cursor(&self) -> u64 {
        self.spilled.map_or(self.last_seq, |spilled| spilled.cursor)
    }

    pub fn spilled_events(&self) -> u64 {
        self.last_seq - self.cursor()
    }

    /// The events in the lanes and in the archive.
    pub fn waiting_events(&self) -> u64 {
        self.backlog_events + self.spilled_events()
    }

    pub fn in_lanes(&self) -> Window {
        Window { events: self.backlog_events, bytes: self.backlog_bytes }
    }

    pub fn spillable(&self, limits: &Limits, age_ms: u64) -> Option<Spillable> {
        let is_spillable = self.rules.may_spill && self.spilled.is_none() && self.backlog_events > 1;
        is_spillable.then(|| Spillable {
            workspace: self.workspace.clone(),
            endpoint: self.id.clone(),
            age_ms,
            may_send: self.may_send(),
            exceeds_reserve: self.in_lanes().exceeds(Window::reserve(limits)),
        })
    }

    /// Whether an eviction takes dropped events from an endpoint that spills. A few are what *Enable* restores.
    pub fn has_many_dropped(&self) -> bool {
        Window { events: self.dropped_list.count(), bytes: self.dropped_list.bytes }.exceeds(STEP)
    }

    pub fn begin_spill(&mut self, now_ms: u64) {
        if self.rules.may_spill && self.spilled.is_none() {
            self.spilled = Some(Spilled { cursor: self.last_seq, since_ms: now_ms, newest_ms: 0 });
            self.borrows = false;
        }
    }

    /// For an endpoint that is beyond its limits. Returns whether it spills.
    pub fn spill_if_large(&mut self, operation: &Operation<'_>) -> bool {
        if is_large(self.in_lanes(), &operation.policy.limits) {
            self.begin_spill(operation.now_ms);
        }
        self.spilled.is_some()
    }

    /// Gives a new event its number, if the endpoint spills. Returns whether it does.
    pub fn append_spilled(&mut self, now_ms: u64) -> bool {
        let Some(spilled) = &mut self.spilled else { return false };
        spilled.newest_ms = now_ms;
        self.last_seq += 1;
        true
    }

    /// Advances the cursor up to a number, and ends the spill at the last one. Returns how many events it has passed.
    pub fn advance_cursor(&mut self, until: u64) -> u64 {
        let Some(spilled) = &mut self.spilled else { return 0 };
        let passed = until.min(self.last_seq).saturating_sub(spilled.cursor);
        spilled.cursor += passed;
        if spilled.cursor == self.last_seq {
            self.spilled = None;
        }
        if passed > 0 {
            self.generations.mark_used(self.generations.newest().number);
        }
        passed
    }

    pub fn discard_spilled(&mut self, operation: &mut Operation<'_>) {
        let numbers = self.cursor() + 1..self.last_seq + 1;
        let count = self.advance_cursor(self.last_seq);
        if count > 0 {
            self.discarded_spills.drain(..self.discarded_spills.len().saturating_sub(DISCARDS_MAX - 1));
            self.discarded_spills.push(DiscardedSpill { numbers, at_ms: operation.now_ms });
        }
        self.announce_drops(DropReason::Discarded, count, operation);
    }

    pub fn refill(&mut self, refill: &Refill, operation: &mut Operation<'_>) -> Option<Refilled> {
        let spilled = self.spilled.as_mut().filter(|spilled| spilled.cursor == refill.after)?;
        let since_ms = std::mem::replace(&mut spilled.since_ms, refill.since_ms);
        let until = refill.until.min(self.last_seq);
        let mut refilled = Refilled { absent: self.advance_cursor(until), ready: Vec::new() };
        for (seq, event) in refill.events.iter().filter(|(seq, _)| *seq <= until) {
            let lane = self.route().lane(&self.workspace, event.contact);
            if self.push(&lane, *seq, event.clone(), operation.now_ms) {
                refilled.ready.push(lane);
            }
            refilled.absent -= 1;
        }
        if let Some(reason) = refill.absence.reason().filter(|_| refilled.absent > 0) {
            for _ in 0..refilled.absent {
                self.count_lost_at(until, since_ms, false, true, operation.now_ms);
            }
            if refill.absence == Absence::Lost {
                self.warn_of_loss(operation);
            }
            self.announce_drops(reason, refilled.absent, operation);
        }
        Some(refilled)
    }

    pub fn shrink(&mut self, shrink: &Shrink, operation: &mut Operation<'_>) -> u64 {
        let count = (0..SHRINK_EVENTS_MAX).take_while(|_| self.shrink_by_one(shrink).is_some()).count();
        if count > 0 {
            self.end_empty_generations(operation);
        }
        count as u64
    }

    fn shrink_by_one(&mut self, Shrink { keep, archived }: &Shrink) -> Option<()> {
        let newest = self.generations.newest();
        let spilled = self.spilled.as_mut().filter(|spilled| spilled.cursor > newest.first_seq)?;
        let mut lanes = self.lanes.values_mut().filter(|lane| lane.id.generation == newest.number);
        let lane = lanes.find(|lane| lane.queue.contains_key(&spilled.cursor) && can_move_from(lane))?;
        let event = lane.queue[&spilled.cursor].clone();
        let is_spare = self.backlog_events > keep.events || self.backlog_bytes - event.body.len() as u64 >= keep.bytes;
        if !is_spare || event.resend || !archived.contains(&event.at_ms) {
            return None;
        }
        lane.queue.remove(&spilled.cursor);
        *spilled = Spilled {
            cursor: spilled.cursor - 1,
            since_ms: event.at_ms,
            newest_ms: spilled.newest_ms.max(event.at_ms),
        };
        self.remove_from_backlog(&event);
        Some(())
    }

    /// Counts drops of events that the store does not have.
    fn announce_drops(&mut self, reason: DropReason, count: u64, operation: &mut Operation<'_>) {
        for _ in 0..count {
            *operation.dropped.entry((reason, self.workspace.clone(), self.id.clone())).or_default() += 1;
            let notice = self.notice(NoticeKind::Dropped, String::new(), reason.as_str(), operation.now_ms);
            let last = self.last_drop_notices.entry(reason).or_default();
            operation.outbox(&self.workspace).record_drop(reason, notice, last);
        }
    }
}
