//! Watches an endpoint's backlog for its owner: warns as it fills or stays late, and measures its progress.

use recadero_core::reporting::backlog_warnings::FULL_WARNING_DELAY_MS;
use recadero_core::reporting::delay_warnings::{Finding, LATE_AFTER_MS};
use recadero_core::reporting::notice::DropReason::{BacklogAge, BacklogBytes, BacklogEvents};
use recadero_core::reporting::notice::{Notice, WarningCause};
use recadero_core::reporting::progress::{PROGRESS_AFTER_MS, Progress, Reading, keep_readings};
use recadero_core::store::history::EventState;

use super::Operation;
use super::endpoint::EndpointState;

impl EndpointState {
    pub fn warn_of_filling(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.waiting_events() > 0 && self.spills() {
            return self.warn_of_age(operation);
        }
        if self.backlog_warnings.warns_of_filling(self.backlog_events, self.backlog_bytes, &operation.policy.limits) {
            let notice = self.warning(WarningCause::Filling, now_ms);
            let notice = Notice { count: Some(self.backlog_events), ..notice };
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }

    fn warn_of_age(&mut self, operation: &mut Operation<'_>) {
        let Some(oldest_ms) = self.oldest_ms() else { return };
        let now_ms = operation.now_ms;
        let mut since_ms = oldest_ms.max(self.dropped_list.restored_ms);
        // A restoration does not make the archive keep anything longer.
        if let Some(spill) = self.spill().filter(|spill| spill.events > 0) {
            since_ms = since_ms.min(spill.since_ms);
        }
        let age_ms = now_ms.saturating_sub(since_ms);
        if let Some(cause) = self.backlog_warnings.warns_of_age(age_ms, self.rules.age, self.disabled.is_some(), now_ms)
        {
            let notice = Notice { count: Some(self.waiting_events()), ..self.warning(cause, now_ms) };
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }

    /// A limit moves an event to the dropped list. An enabled endpoint has the warning of a drop for that.
    pub fn warn_of_being_full(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.disabled.is_none() || operation.is_eviction || operation.policy.limits.dropped_events == 0 {
            return;
        }
        if self.backlog_warnings.warns_of_being_full(self.enable_epoch, now_ms) {
            let notice = self.warning(WarningCause::Full, now_ms);
            operation.outbox(&self.workspace).record_delayed(&notice, FULL_WARNING_DELAY_MS);
        }
    }

    /// Ends or interrupts the count of a delay. Returns whether a look is due.
    pub fn watch_delay(&mut self, now_ms: u64) -> bool {
        if self.oldest_ms().is_none_or(|oldest_ms| oldest_ms + LATE_AFTER_MS > now_ms) {
            self.delay_watch.end();
            return false;
        }
        if !self.may_send() {
            self.delay_watch.interrupt();
            return false;
        }
        self.delay_watch.is_due(now_ms)
    }

    pub fn record_delay(&mut self, finding: Finding, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.watch_delay(now_ms) && self.delay_watch.look(finding, now_ms) {
            let notice = Notice { count: Some(self.waiting_events()), ..self.warning(WarningCause::Delayed, now_ms) };
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }

    /// Readings outlast failed attempts, because the waits for retries are part of the receiver's speed.
    pub fn measure_progress(&mut self, now_ms: u64) {
        let is_late = self.oldest_ms().is_some_and(|oldest_ms| oldest_ms + PROGRESS_AFTER_MS <= now_ms);
        if !is_late || !self.may_send() || self.has_postponed_lane(now_ms) {
            self.readings = None;
        } else if !self.is_inactive() {
            self.readings = Some(keep_readings(self.readings, self.reading(now_ms)));
        }
    }

    pub fn progress(&self, now_ms: u64) -> Progress {
        let lengths = self.lanes.values().map(|lane| lane.queue.len() as u64 + u64::from(lane.current.is_some()));
        let newest = self.lanes.values().filter_map(|lane| lane.events().next_back());
        let spilled = self.spilled.filter(|_| self.spilled_events() > 0);
        let last_drop = self.drops.back().map(|drop| &drop.event);
        let limit_drop = last_drop
            .filter(|drop| matches!(drop.state, EventState::Dropped(BacklogEvents | BacklogBytes | BacklogAge)));
        Progress {
            readings: self.readings,
            now: self.reading(now_ms),
            longest_lane: lengths.max().unwrap_or(0)
                + self.spilled_events() / u64::from(self.generations.newest().lanes),
            newest_ms: newest.map(|(_, event)| event.at_ms).chain(spilled.map(|spilled| spilled.newest_ms)).max(),
            limit_drop_ms: limit_drop.map(|drop| drop.at_ms),
        }
    }

    /// Whether a lane waits because of an egress outage.
    fn has_postponed_lane(&self, now_ms: u64) -> bool {
        self.lanes.values().any(|lane| lane.is_waiting(now_ms) && !lane.has_token && lane.lease.is_some())
    }

    fn reading(&self, at_ms: u64) -> Reading {
        Reading { at_ms, last_seq: self.last_seq, waiting: self.waiting_events() }
    }
}
