//! Watches an endpoint's backlog for its owner: warns as it fills or stays late, and measures its progress.

use recadero_core::reporting::backlog_warnings::{FILLING_WARNING_PREFIX, FULL_WARNING_DELAY_MS, FULL_WARNING_PREFIX};
use recadero_core::reporting::delay_warnings::{DELAY_WARNING_PREFIX, LATE_AFTER_MS};
use recadero_core::reporting::notice::DropReason::{BacklogAge, BacklogBytes, BacklogEvents};
use recadero_core::reporting::notice::{Notice, NoticeKind, WarningReason};
use recadero_core::reporting::progress::{PROGRESS_AFTER_MS, Progress, Reading, keep_readings};
use recadero_core::store::history::EventState;

use super::Operation;
use super::endpoint::EndpointState;

impl EndpointState {
    pub fn warn_of_filling(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.backlog_warnings.warns_of_filling(self.backlog_events, self.backlog_bytes, &operation.policy.limits) {
            let id = format!("{FILLING_WARNING_PREFIX}{}-{now_ms}", self.id);
            let notice = self.notice(NoticeKind::Warning, id, WarningReason::Behind.as_str(), now_ms);
            let notice = Notice { count: Some(self.backlog_events), ..notice };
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
            let id = format!("{FULL_WARNING_PREFIX}{}-{now_ms}", self.id);
            let notice = self.notice(NoticeKind::Warning, id, WarningReason::Dropped.as_str(), now_ms);
            operation.outbox(&self.workspace).record_delayed(&notice, FULL_WARNING_DELAY_MS);
        }
    }

    pub fn watch_delay(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.oldest_ms().is_none_or(|oldest_ms| oldest_ms + LATE_AFTER_MS > now_ms) {
            self.delay_watch.end();
        } else if !self.may_send() {
            self.delay_watch.interrupt();
        } else if self.delay_watch.is_due(now_ms) {
            let is_slow = self.is_inactive() || self.is_too_slow(self.health.pace.token_interval_us());
            let is_own_delay = is_slow && self.is_sending(self.delay_watch.looked_ms(), now_ms);
            if self.delay_watch.look(self.backlog_events, is_own_delay, now_ms) {
                let id = format!("{DELAY_WARNING_PREFIX}{}-{now_ms}", self.id);
                let notice = self.notice(NoticeKind::Warning, id, WarningReason::Behind.as_str(), now_ms);
                let notice = Notice { count: Some(self.backlog_events), ..notice };
                operation.outbox(&self.workspace).record_unless_full(&notice);
            }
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

    pub fn progress(&self, now_ms: u64) -> Option<Progress> {
        let [earlier, _] = self.readings?;
        let lengths = self.lanes.values().map(|lane| lane.queue.len() as u64 + u64::from(lane.current.is_some()));
        let is_full = self.drops.back().map(|drop| &drop.event).is_some_and(|drop| {
            let is_by_limit = matches!(drop.state, EventState::Dropped(BacklogEvents | BacklogBytes | BacklogAge));
            is_by_limit && drop.at_ms > earlier.at_ms.max(now_ms.saturating_sub(PROGRESS_AFTER_MS))
        });
        Some(Progress { earlier, now: self.reading(now_ms), longest_lane: lengths.max().unwrap_or(0), is_full })
    }

    /// Whether the endpoint has made an attempt since this time, or waits for a retry or its rate.
    fn is_sending(&self, since_ms: u64, now_ms: u64) -> bool {
        let has_attempt = self.attempts_log.last_attempt().is_some_and(|last| last.at_ms > since_ms);
        let is_waiting = self.lanes.values().any(|lane| lane.is_waiting(now_ms));
        (has_attempt || is_waiting) && !self.has_postponed_lane(now_ms)
    }

    /// Whether a lane waits because of an egress outage.
    fn has_postponed_lane(&self, now_ms: u64) -> bool {
        self.lanes.values().any(|lane| lane.is_waiting(now_ms) && !lane.has_token && lane.lease.is_some())
    }

    fn reading(&self, at_ms: u64) -> Reading {
        Reading { at_ms, last_seq: self.last_seq, waiting: self.backlog_events }
    }
}
