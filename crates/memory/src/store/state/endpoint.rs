//! An endpoint: its lanes, and how events enter and leave them.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::attempts::health::Health;
use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::reporting::backlog_warnings::BacklogWarnings;
use recadero_core::reporting::delay_warnings::DelayWatch;
use recadero_core::reporting::loss::Loss;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::reporting::notice::{DropReason, Notice, NoticeKind};
use recadero_core::reporting::progress::Reading;
use recadero_core::reporting::swallowed::Swallowed;
use recadero_core::routing::route::Route;
use recadero_core::settings::found_pace::Throttling;
use recadero_core::settings::policy::Policy;
use recadero_core::store::history::{EventState, PastDrop, PastEvent};
use recadero_core::store::journal::Record;
use recadero_core::store::journal::spill::{BacklogRules, DiscardedSpill};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, Config, Disabled, DroppedSummary, Endpoint};
use recadero_core::store::replays::Replay;
use recadero_core::store::retrying_lane::RetryingLane;

use super::Operation;
use super::attempts_log::{AttemptsLog, push_bounded};
use super::dropped_list::DroppedList;
use super::error_quota::ErrorQuota;
use super::lane::{Lane, NumberedEvents, number};
use super::lane_generations::LaneGenerations;
use super::spill::Spilled;
use super::statistics::Statistics;

/// The data of an endpoint.
pub struct EndpointState {
    pub workspace: WorkspaceId,
    pub id: EndpointId,
    pub config: Arc<Config>,
    /// The fingerprint of the client certificate of whose expiry the owner was warned last.
    pub warned_certificate: Option<String>,
    /// Whether it is a borrower of memory.
    pub borrows: bool,
    /// The enable epoch in which an unfinished restore or hand-over has ended the automatic recovery.
    pub recovery_ended_in: Option<u64>,
    /// Whether the workspace's plan does not include webhooks.
    pub is_paused: bool,
    pub disabled: Option<Disabled>,
    /// The waiting events that the gauges count as held, with the status at that time.
    pub held: Option<(EndpointStatus, u64)>,
    pub enable_epoch: u64,
    pub health: Health,
    pub generations: LaneGenerations,
    pub lanes: BTreeMap<LaneId, Lane>,
    /// The number of the last event.
    pub last_seq: u64,
    /// The number of events in all lanes.
    pub backlog_events: u64,
    /// The total size of their bodies.
    pub backlog_bytes: u64,
    pub spilled: Option<Spilled>,
    pub discarded_spills: Vec<DiscardedSpill>,
    /// They follow from the configuration and the workspace's retention.
    pub rules: BacklogRules,
    /// When a lane was last postponed, and the number of its head, if the endpoint may lose events meanwhile.
    pub postponed: Option<(u64, u64)>,
    pub dropped_list: DroppedList,
    pub loss: Option<Loss>,
    pub swallowed: Option<Swallowed>,
    /// As in [`Endpoint`].
    pub quota_shares: Vec<(EndpointId, u32)>,
    /// For each reason, the number at the end of the id of the last notice that counts drops.
    pub last_drop_notices: BTreeMap<DropReason, u64>,
    pub backlog_warnings: BacklogWarnings,
    pub delay_watch: DelayWatch,
    pub readings: Option<[Reading; 2]>,
    pub throttling: Throttling,
    pub attempts_log: AttemptsLog,
    /// The last events that were dropped, oldest first.
    pub drops: VecDeque<PastDrop>,
    pub replay: Option<Replay>,
    pub statistics: Statistics,
    /// The quota of this endpoint, if that is its scope.
    pub error_quota: ErrorQuota,
}

impl EndpointState {
    pub fn new(workspace: WorkspaceId, id: EndpointId, config: Config, is_paused: bool, rules: BacklogRules) -> Self {
        Self {
            workspace,
            id,
            is_paused,
            disabled: None,
            held: None,
            enable_epoch: 0,
            health: Health::default(),
            generations: LaneGenerations::new(config.lanes),
            config: Arc::new(config),
            warned_certificate: None,
            borrows: false,
            recovery_ended_in: None,
            lanes: BTreeMap::new(),
            last_seq: 0,
            backlog_events: 0,
            backlog_bytes: 0,
            spilled: None,
            discarded_spills: Vec::new(),
            rules,
            postponed: None,
            dropped_list: DroppedList::default(),
            loss: None,
            swallowed: None,
            quota_shares: Vec::new(),
            last_drop_notices: BTreeMap::new(),
            backlog_warnings: BacklogWarnings::default(),
            delay_watch: DelayWatch::default(),
            readings: None,
            throttling: Throttling::default(),
            attempts_log: AttemptsLog::default(),
            drops: VecDeque::new(),
            replay: None,
            statistics: Statistics::default(),
            error_quota: ErrorQuota::default(),
        }
    }

    /// Whether events may be sent now. If not, lanes become held when they are claimed.
    pub fn may_send(&self) -> bool {
        !self.is_paused && self.disabled.is_none()
    }

    pub fn route(&self) -> Route {
        let newest = self.generations.newest();
        Route {
            endpoint: self.id.clone(),
            events: self.config.events.clone(),
            generation: newest.number,
            lanes: newest.lanes,
            conditions: self.config.conditions.clone(),
        }
    }

    /// When the oldest waiting event was received.
    pub fn oldest_ms(&self) -> Option<u64> {
        let in_lanes = self.lanes.values().filter_map(|lane| lane.events().next()).map(|(_, event)| event.at_ms).min();
        in_lanes.or(self.spill().filter(|spill| spill.events > 0).map(|spill| spill.since_ms))
    }

    /// The total size of the bodies in lanes and in the dropped list.
    pub fn stored_bytes(&self) -> u64 {
        self.backlog_bytes + self.dropped_list.bytes
    }

    pub fn status(&self) -> EndpointStatus {
        match (self.is_paused, self.disabled) {
            (true, _) => EndpointStatus::Paused,
            (false, Some(_)) => EndpointStatus::Disabled,
            (false, None) => EndpointStatus::Enabled,
        }
    }

    /// What the API shows of the endpoint.
    pub fn snapshot(&self, policy: &Policy, now_ms: u64) -> Endpoint {
        Endpoint {
            id: self.id.clone(),
            config: Config::clone(&self.config),
            paused: self.is_paused,
            disabled: self.disabled,
            enable_epoch: self.enable_epoch,
            health: self.health.clone(),
            next_probe_ms: self.next_probe_ms(now_ms),
            backlog_events: self.waiting_events(),
            spill: self.spill(),
            rules: self.rules,
            oldest_ms: self.oldest_ms(),
            last_attempt: self.attempts_log.last_attempt().cloned(),
            last_test: self.attempts_log.last_test().cloned(),
            is_replaying: self.replay.as_ref().is_some_and(Replay::is_active),
            has_retrying_lane: self.lanes.values().any(|lane| self.retry_of(lane, now_ms).is_some()),
            throttling: self.throttling,
            quota_shares: match self.disabled {
                Some(Disabled { reason: DisableReason::Quota, .. }) => self.quota_shares.clone(),
                _ => Vec::new(),
            },
            loss: self.loss,
            swallowed: self.swallowed,
            dropped: DroppedSummary {
                gone: self.gone().events,
                ..self.dropped_list.summary(self.rules.dropped_retention)
            },
            on_exhausted: self.config.on_exhausted.unwrap_or(policy.on_exhausted),
        }
    }

    /// Appends an event to a lane. Returns whether the lane became ready. An idle lane becomes held instead if an older
    /// lane generation has events.
    pub fn append(&mut self, id: &LaneId, event: QueuedEvent, now_ms: u64) -> bool {
        self.last_seq += 1;
        self.push(id, self.last_seq, event, now_ms)
    }

    /// The same for an event that has its number.
    pub fn push(&mut self, id: &LaneId, seq: u64, event: QueuedEvent, now_ms: u64) -> bool {
        self.backlog_events += 1;
        self.backlog_bytes += event.body.len() as u64;
        self.generations.mark_used(id.generation);
        let is_oldest = id.generation == self.generations.oldest();
        let lane = self.lanes.entry(id.clone()).or_insert_with(|| Lane::new(id.clone()));
        let was_idle = lane.is_idle();
        lane.queue.insert(seq, Arc::new(event));
        match (was_idle, is_oldest) {
            (true, true) => lane.make_ready(now_ms),
            (true, false) => lane.hold(now_ms),
            (false, _) => {}
        }
        was_idle && is_oldest
    }

    /// Records in the journal that an event waits again, with the number `seq`.
    pub fn record_requeued(&self, earlier_seq: u64, seq: u64, event: &QueuedEvent, operation: &mut Operation<'_>) {
        let QueuedEvent { id, event_type, .. } = event.clone();
        let event = PastEvent { seq, id, event_type, state: EventState::Waiting, at_ms: operation.now_ms };
        operation.write_journal(&self.workspace, || Record::Requeued {
            workspace: self.workspace.clone(),
            endpoint: self.id.clone(),
            event,
            earlier_seq,
        });
    }

    /// Adds a row to the attempts log and to the journal, and returns its number. `attempt.number` is ignored.
    pub fn log(&mut self, attempt: Attempt, operation: &mut Operation<'_>) -> u64 {
        let number = self.attempts_log.push(attempt.clone(), &operation.policy.limits);
        operation.write_journal(&self.workspace, || Record::Attempted {
            workspace: self.workspace.clone(),
            endpoint: self.id.clone(),
            attempt: Box::new(Attempt { number, ..attempt }),
        });
        number
    }

    pub fn save_replay(&mut self, replay: &Replay, now_ms: u64) {
        self.replay = Some(replay.clone());
        if let Some(swallowed) = &mut self.swallowed {
            swallowed.record_resend(&replay.resent_deliveries_ms(), now_ms);
        }
    }

    /// Whether a replay has the version that follows the stored one.
    pub fn is_next_replay(&self, replay: &Replay) -> bool {
        self.replay.as_ref().map_or(0, |last| last.version) + 1 == replay.version
    }

    /// Records that an event has left its lane.
    pub fn remove_from_backlog(&mut self, event: &QueuedEvent) {
        self.backlog_events -= 1;
        self.backlog_bytes -= event.body.len() as u64;
    }

    /// Drops an event that was removed from its lane. It can be resent, unless it was dropped to save memory.
    pub fn drop_event(&mut self, seq: u64, event: Arc<QueuedEvent>, reason: DropReason, operation: &mut Operation<'_>) {
        self.remove_from_backlog(&event);
        *operation.dropped.entry((reason, self.workspace.clone(), self.id.clone())).or_default() += 1;
        if !reason.is_requested() && !event.is_erased() {
            self.warn_of_drop(operation);
            if matches!(reason, DropReason::BacklogEvents | DropReason::BacklogAge) {
                self.warn_of_being_full(operation);
            }
            if !reason.is_resendable() {
                self.count_lost(seq, &event, operation.now_ms);
                self.warn_of_loss(operation);
            }
        }
        // A restored event can be dropped a second time.
        let id = match self.dropped_list.restored_ms {
            0 => format!("dropped-{}-{seq}", self.id),
            restored_ms => format!("dropped-{}-{seq}-{restored_ms}", self.id),
        };
        let notice = self.notice(NoticeKind::Dropped, id, reason.as_str(), operation.now_ms);
        let notice = Notice { event: Some(event.id.clone()), ..notice };
        let last = self.last_drop_notices.entry(reason).or_default();
        operation.outbox(&self.workspace).record_drop(reason, notice, last);
        self.write_drop_history(seq, &event, reason, operation);
        if reason != DropReason::BacklogBytes {
            self.add_to_dropped_list(seq, event, reason, operation.now_ms, operation);
        }
    }

    /// Adds a drop to the history and to the journal.
    pub fn write_drop_history(
        &mut self,
        seq: u64,
        event: &QueuedEvent,
        reason: DropReason,
        operation: &mut Operation<'_>,
    ) {
        let past = PastEvent {
            seq,
            id: event.id.clone(),
            event_type: event.event_type.clone(),
            state: EventState::Dropped(reason),
            at_ms: operation.now_ms,
        };
        operation.write_journal(&self.workspace, || Record::Dropped {
            workspace: self.workspace.clone(),
            endpoint: self.id.clone(),
            event: past.clone(),
            records_copies: true,
        });
        let drop = PastDrop { event: past, is_copy: event.resend };
        push_bounded(&mut self.drops, drop, operation.policy.limits.log_events);
    }

    /// Keeps a dropped event for resending, unless it was erased.
    pub fn add_to_dropped_list(
        &mut self,
        seq: u64,
        event: Arc<QueuedEvent>,
        reason: DropReason,
        dropped_ms: u64,
        operation: &mut Operation<'_>,
    ) {
        if !event.is_erased() {
            self.lose_displaced(seq, &event, operation);
            self.dropped_list.push(seq, event, reason, dropped_ms, operation.now_ms);
            while self.dropped_list.count() > operation.policy.limits.dropped_events {
                self.delete_oldest_dropped(operation);
            }
        }
    }

    /// Warns the owner that the endpoint drops events. A disabled one has `warn_of_being_full` instead.
    fn warn_of_drop(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.disabled.is_none() && !operation.is_eviction && self.dropped_list.warnings.warns_of_drop(now_ms) {
            let notice = self.warning(WarningCause::Drops, now_ms);
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }

    /// Warns the owner if dropped events expire soon.
    pub fn warn_of_expiring_drops(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        if self.dropped_list.warnings.warns_of_expiry(self.rules.dropped_retention, now_ms) {
            let notice = self.warning(WarningCause::Expiring, now_ms);
            let notice = Notice { count: Some(self.dropped_list.count()), ..notice };
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }

    /// Drops the events for which `must_drop` is true, in the order of their numbers. A lane's current event is dropped only
    /// if `can_drop_current` is also true.
    pub fn drop_events(
        &mut self,
        reason: DropReason,
        operation: &mut Operation<'_>,
        must_drop: impl Fn(&QueuedEvent) -> bool,
        can_drop_current: impl Fn(&Lane) -> bool,
    ) {
        let mut dropped = NumberedEvents::new();
        for lane in self.lanes.values_mut() {
            let can_drop_current = can_drop_current(lane);
            // After the clock has stepped back, a later event can look older. It does not overtake one that could be dropped.
            if lane.current.as_ref().is_some_and(|current| can_drop_current && !must_drop(&current.event)) {
                continue;
            }
            if let Some(current) = lane.current.take_if(|_| can_drop_current) {
                dropped.insert(current.seq, current.event);
                lane.lease = None;
            }
            while let Some((seq, _)) = lane.first_unleased().filter(|(_, event)| must_drop(event)) {
                dropped.extend(lane.queue.remove_entry(&seq));
            }
        }
        for (seq, event) in dropped {
            self.drop_event(seq, event, reason, operation);
        }
        self.end_empty_generations(operation);
    }

    /// Drops the event with the lowest number in a queue. Returns `false` if there is none. Current events and their
    /// followers are never dropped by this.
    pub fn drop_oldest(&mut self, reason: DropReason, operation: &mut Operation<'_>) -> bool {
        let firsts = self.lanes.values_mut().filter_map(|lane| Some((lane.first_unleased()?.0, lane)));
        let oldest = firsts.min_by_key(|(seq, _)| *seq);
        let Some((seq, event)) = oldest.and_then(|(seq, lane)| lane.queue.remove_entry(&seq)) else { return false };
        self.drop_event(seq, event, reason, operation);
        true
    }

    /// Frees the memory of one event: the oldest in the dropped list, or if that is empty, the oldest in a queue. Returns
    /// `false` if there is none.
    pub fn delete_oldest(&mut self, operation: &mut Operation<'_>) -> bool {
        self.delete_oldest_dropped(operation) || self.drop_oldest(DropReason::BacklogBytes, operation)
    }

    /// Finds the payload of an event that was delivered or skipped. If several events have the id, returns the one with the
    /// highest number.
    pub fn kept_payload(&self, id: &EventId) -> Option<&Arc<QueuedEvent>> {
        self.numbered_payload(id).map(|(_, event)| event)
    }

    /// The same with its number.
    pub fn numbered_payload(&self, id: &EventId) -> Option<(u64, &Arc<QueuedEvent>)> {
        let kept = self.lanes.values().flat_map(|lane| &lane.kept_payloads);
        kept.filter(|(_, event)| event.id == *id && !event.is_erased())
            .max_by_key(|(seq, _)| **seq)
            .map(|(seq, event)| (*seq, event))
    }

    /// The retry of a lane, if its first event has failed in the current retry cycle.
    pub fn retry_of(&self, lane: &Lane, now_ms: u64) -> Option<RetryingLane> {
        // After the endpoint was disabled or enabled, the next claim starts a new retry cycle.
        let is_same_cycle = lane.enable_epoch == self.enable_epoch;
        let current = lane
            .current
            .as_ref()
            .filter(|current| is_same_cycle && (current.attempt > 1 || current.retry_ms.is_some()))?;
        Some(RetryingLane {
            lane: lane.id.clone(),
            event: current.event.id.clone(),
            attempt: current.attempt,
            due_ms: lane.due_ms().filter(|_| !lane.is_leased(now_ms)),
            events: lane.events().count() as u64,
        })
    }

    /// The lanes of the oldest lane generation that has not ended. Only these can be due.
    pub fn oldest_lanes(&self) -> impl Iterator<Item = &Lane> {
        let oldest = self.generations.oldest();
        self.lanes.values().filter(move |lane| lane.id.generation == oldest)
    }

    /// Ends the oldest lane generations as long as they are empty, and makes the lanes of the next one ready. If the
    /// prober of a failing endpoint has lost its last event, another lane takes over.
    pub fn end_empty_generations(&mut self, operation: &mut Operation<'_>) {
        while self.oldest_lanes().all(Lane::is_idle) && self.generations.end_oldest(operation.now_ms) {
            self.release_lanes(operation, Lane::is_held);
        }
        self.choose_prober(operation);
    }

    /// Makes those lanes ready for which `is_released` is true, if they have events and belong to the oldest lane generation.
    /// Lanes that wait for the prober stay held.
    pub fn release_lanes(&mut self, operation: &mut Operation<'_>, is_released: impl Fn(&Lane) -> bool) {
        let (oldest, health) = (self.generations.oldest(), &self.health);
        let is_tried = |lane| health.is_prober(lane) || health.witness() == Some(lane);
        let waits_for_prober = |lane: &Lane| lane.is_held() && health.probe.is_some() && !is_tried(number(&lane.id));
        let lanes = self.lanes.values_mut().filter(|lane| lane.id.generation == oldest && !lane.is_idle());
        for lane in lanes.filter(|lane| is_released(lane) && !waits_for_prober(lane)) {
            lane.make_ready(operation.now_ms);
            operation.ready.push(lane.id.clone());
        }
        self.choose_prober(operation);
    }

    /// Updates [`EndpointState::held`].
    pub fn count_inactive_backlog(&mut self) {
        let status = self.status();
        let is_held = status != EndpointStatus::Enabled && self.waiting_events() > 0;
        self.held = is_held.then_some((status, self.waiting_events()));
    }

    /// A notice about this endpoint.
    pub fn notice(&self, kind: NoticeKind, id: String, reason: &str, now_ms: u64) -> Notice {
        Notice {
            id,
            kind,
            at_ms: now_ms,
            workspace: self.workspace.clone(),
            endpoint: self.id.clone(),
            event: None,
            reason: reason.to_owned(),
            cause: None,
            count: None,
            audit: None,
        }
    }

    /// A warning about this endpoint.
    pub fn warning(&self, cause: WarningCause, now_ms: u64) -> Notice {
        let id = format!("{}-{}-{now_ms}", cause.as_str(), self.id);
        Notice { cause: Some(cause), ..self.notice(NoticeKind::Warning, id, cause.reason().as_str(), now_ms) }
    }
}

/// Whether an endpoint with this configuration wants an event. If not, the event is skipped when it is the head of its lane.
pub fn is_wanted(config: &Config, event: &QueuedEvent) -> bool {
    event.skip_reason(config).is_none()
}
