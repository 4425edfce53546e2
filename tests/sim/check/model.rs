//! The checker's model of the service: what must be true of events, endpoints and attempts after each entry of the
//! trace.

use std::collections::BTreeMap;

use super::attempts::Recorded;
use super::delays::DelayModel;
use super::memory::MemoryModel;
use super::quota::QuotaModel;
use super::state::{Delivery, DeliveryState, EndedAttempt, Endpoint, Event, Lease, Pause, Poison, ProcessFaults};
use super::{Invariant, Settings, TIMEOUT_MS, Violation};
use crate::scenario::TIMEOUT_MAX_S;
use crate::trace::{Entry, TraceEvent};

/// A lease lasts this much longer than the time limit of its attempt.
const LEASE_MARGIN_MS: u64 = 10_000;

/// The longest pause before a failed commit is repeated, 500 ms, and time for the delays of simulated calls.
const COMMIT_REPEATED_WITHIN_MS: u64 = 750;

pub struct Model {
    pub settings: Settings,
    pub violations: Vec<Violation>,
    pub events: BTreeMap<String, Event>,
    pub poison: BTreeMap<String, Poison>,
    /// Whether each workspace's plan includes webhooks, and since when.
    pub plans: BTreeMap<String, (bool, usize)>,
    pub endpoints: BTreeMap<String, Endpoint>,
    pub leases: Vec<Lease>,
    pub processes: BTreeMap<String, ProcessFaults>,
    /// When the store was unavailable.
    pub outages: Vec<Pause>,
    pub quota: QuotaModel,
    pub memory: MemoryModel,
    pub delays: DelayModel,
    /// The endpoints for which a bot filter has answered.
    pub challenged: std::collections::BTreeSet<String>,
    /// Notices by id, and how often each was sent.
    pub notices: BTreeMap<String, (TraceEvent, u32)>,
    /// Whether there was a fault after which notices and rejected messages may be sent twice.
    pub may_repeat: bool,
    /// Whether there was no fault yet that can delay attempts.
    pub on_schedule: bool,
    /// How wrong the clock of each process is, and since when.
    pub clock_skews: BTreeMap<String, (i64, u64)>,
    /// The current entry of the trace, and its time.
    pub at: usize,
    pub now_ms: u64,
    entry_count: usize,
    /// The events that have waited for the disk, and whether they have reached it.
    is_synced: BTreeMap<String, bool>,
}

impl Model {
    pub fn new(settings: Settings) -> Self {
        Self {
            violations: Vec::new(),
            events: BTreeMap::new(),
            poison: BTreeMap::new(),
            plans: BTreeMap::new(),
            endpoints: BTreeMap::new(),
            leases: Vec::new(),
            processes: BTreeMap::new(),
            outages: Vec::new(),
            quota: QuotaModel::new(settings.quota),
            memory: MemoryModel::default(),
            delays: DelayModel::default(),
            challenged: Default::default(),
            settings,
            notices: BTreeMap::new(),
            may_repeat: false,
            on_schedule: true,
            clock_skews: BTreeMap::new(),
            at: 0,
            now_ms: 0,
            entry_count: 0,
            is_synced: BTreeMap::new(),
        }
    }

    /// Whether the process may still be waiting to repeat a failed commit.
    fn may_wait_for_store(&self, process: &str) -> bool {
        let outage_ms = self.outages.last().map(|outage| outage.end.map_or(self.now_ms, |(_, end_ms)| end_ms));
        let failed_ms = outage_ms.max(self.processes[process].reply_lost_ms);
        failed_ms.is_some_and(|failed_ms| self.now_ms <= failed_ms + COMMIT_REPEATED_WITHIN_MS)
    }

    pub fn violation(&mut self, invariant: Invariant, text: String) {
        self.violations.push(Violation { invariant, at: self.at, text });
    }

    pub fn apply(&mut self, entry: &Entry) {
        self.pass_enabled_time(entry.at_ms.saturating_sub(self.now_ms));
        (self.at, self.now_ms) = (self.entry_count, entry.at_ms);
        self.entry_count += 1;
        let at = self.at;
        match &entry.event {
            TraceEvent::EventPublished { workspace, event, event_type, contact } => {
                let published = Event {
                    workspace: workspace.clone(),
                    event_type: event_type.clone(),
                    contact: *contact,
                    queue_position: self.events.len(),
                    consumed: None,
                    acked: None,
                    was_excluded: false,
                    is_excluded: false,
                };
                self.events.entry(event.clone()).or_insert(published);
            }
            TraceEvent::PoisonPublished { event, reason, body } => {
                self.poison.insert(event.clone(), Poison { reason, body: body.clone(), reject_count: 0 });
            }
            TraceEvent::MessageRejected { event, reason, body } => self.apply_reject(event, reason, body),
            TraceEvent::MessageConsumed { event, .. } => {
                if !self.poison.contains_key(event) {
                    self.event(event).consumed.get_or_insert(at);
                }
            }
            TraceEvent::SyncAwaited { events } => {
                for event in events {
                    self.is_synced.entry(event.clone()).or_insert(false);
                }
            }
            TraceEvent::Synced { events } => self.is_synced.extend(events.iter().map(|event| (event.clone(), true))),
            TraceEvent::MessageAcked { event } => self.apply_ack(event),
            TraceEvent::EventUnmatched { workspace, event } => {
                let (entitled, _) = self.plans.get(workspace).copied().unwrap_or_default();
                let event = self.event(event);
                event.is_excluded = !entitled;
                event.was_excluded |= !entitled;
            }
            TraceEvent::EventStored { event } => self.event(event).is_excluded = false,
            TraceEvent::EventRepeated { event } => {
                if self.event(event).is_excluded {
                    let text = format!("{event} is taken for a repeat, although the plan has kept it from all lanes");
                    self.violation(Invariant::Accounting, text);
                }
            }
            TraceEvent::EventRouted { endpoint, event, .. } => {
                if self.event(event).was_excluded {
                    let deliveries = &mut self.endpoint(endpoint).deliveries;
                    deliveries.entry((event.clone(), 0)).or_insert_with(Delivery::new).allowed = true;
                }
            }

            TraceEvent::PlanChanged { workspace, entitled } => {
                self.plans.insert(workspace.clone(), (*entitled, at));
                for endpoint in self.endpoints.values_mut().filter(|it| it.workspace == *workspace && !entitled) {
                    endpoint.routing_ended = Some(at);
                }
            }
            TraceEvent::EndpointCreated { workspace, endpoint, url, lanes, unverified } => {
                // There is no notice about this.
                let disabled = unverified.then_some("unverified");
                let created = Endpoint { disabled, ..Endpoint::new(workspace, url, *lanes, at) };
                self.endpoints.insert(endpoint.clone(), created);
            }
            TraceEvent::UrlChanged { endpoint, url } => {
                self.endpoint(endpoint).url.clone_from(url);
                self.endpoint(endpoint).end_pause(entry.at_ms);
            }
            TraceEvent::EventRetried { endpoint, event } => {
                let endpoint = self.endpoint(endpoint);
                let copies = endpoint.deliveries.iter_mut().filter(|((copy, _), _)| copy == event);
                copies.for_each(|(_, delivery)| delivery.due_ms = delivery.due_ms.min(entry.at_ms));
                endpoint.end_pause(entry.at_ms);
            }
            TraceEvent::SubscriptionChanged { endpoint, events } => {
                let endpoint = self.endpoint(endpoint);
                (endpoint.subscription, endpoint.routing_ended) = ((events.clone(), at), Some(at));
            }
            TraceEvent::ConditionChanged { endpoint, contact } => {
                let endpoint = self.endpoint(endpoint);
                (endpoint.condition, endpoint.routing_ended) = ((*contact, at), Some(at));
            }
            TraceEvent::LanesChanged { endpoint, lanes } => {
                let endpoint = self.endpoint(endpoint);
                endpoint.lanes = *lanes;
                endpoint.lanes_max = endpoint.lanes_max.max(*lanes);
            }
            TraceEvent::RateChanged { endpoint, rate } => self.endpoint(endpoint).health.change_rate(*rate),
            TraceEvent::FormatChanged { endpoint, is_chat } => self.endpoint(endpoint).is_chat = *is_chat,
            TraceEvent::BatchesChanged { endpoint, limits } => self.endpoint(endpoint).batch_limits = *limits,
            TraceEvent::TimeoutChanged { endpoint, seconds } => {
                let own_ms = seconds.map(|seconds| u64::from(seconds.min(TIMEOUT_MAX_S)) * 1_000);
                self.endpoint(endpoint).timeout_ms = own_ms.unwrap_or(TIMEOUT_MS);
            }
            TraceEvent::RecoveryChanged { endpoint, recover } => {
                let settings = self.settings.clone();
                self.endpoint(endpoint).change_recovery(*recover, &settings, entry.at_ms);
            }
            TraceEvent::EndpointDisabled { endpoint } => self.disable(endpoint, "manual"),
            TraceEvent::EndpointEnabled { endpoint } => self.enable(endpoint, "manual"),
            TraceEvent::EventDiscarded { endpoint, event } => self.apply_discard(endpoint, event),
            TraceEvent::EventRestored { endpoint, event } => self.apply_restore(endpoint, event),
            TraceEvent::RestorationContinues { endpoint } | TraceEvent::HandoverContinues { endpoint } => {
                self.endpoint(endpoint).health.probe = None;
            }
            TraceEvent::EventHandedOver { endpoint, event, after } => self.apply_handover(endpoint, event, after),
            TraceEvent::HandoverEnded { endpoint, after } => self.check_handover(endpoint, after),
            TraceEvent::RestorationEnded { endpoint } => self.check_restoration(endpoint),
            TraceEvent::EventErased { endpoint, event } => {
                let endpoint = self.endpoint(endpoint);
                endpoint.deliveries.entry((event.clone(), 0)).or_insert_with(Delivery::new);
                let copies = endpoint.deliveries.iter_mut().filter(|((copy, _), _)| copy == event);
                copies.for_each(|(_, delivery)| delivery.was_erased = true);
            }
            TraceEvent::EventDroppedByLimit { endpoint, event, reason } => self.apply_limit(endpoint, event, reason),
            TraceEvent::EndpointDeleted { endpoint } => {
                self.quota.remove_endpoint(endpoint);
                let endpoint = self.endpoint(endpoint);
                (endpoint.deleted, endpoint.routing_ended) = (true, Some(at));
            }
            TraceEvent::EventResent { endpoint, event } => self.apply_resend(endpoint, event),

            TraceEvent::LaneClaimed { lease, process, endpoint, event, attempt, resend, url } => {
                let (delivery, subscribed) = self.leased_copy(endpoint, event, *resend);
                let known = self.endpoint(endpoint);
                let claimed = Lease {
                    process: process.clone(),
                    endpoint: endpoint.clone(),
                    delivery,
                    attempt: *attempt,
                    url: url.clone(),
                    subscribed,
                    lanes: known.lanes,
                    batch_limits: known.batch_limits,
                    timeout_ms: known.timeout_ms,
                    is_chat: known.is_chat,
                    followers: Vec::new(),
                    enable_epoch: known.enable_epoch,
                    at,
                    at_ms: entry.at_ms,
                    granted: at,
                    granted_ms: entry.at_ms,
                    requested_ms: None,
                    ended: None,
                    recorded: false,
                };
                self.apply_claim(*lease, claimed);
            }
            TraceEvent::LeaseRenewed { lease } => {
                let lease = &mut self.leases[usize::try_from(*lease).unwrap()];
                (lease.granted, lease.granted_ms) = (at, entry.at_ms);
            }
            TraceEvent::FollowersLeased { lease, events } => self.apply_followers(*lease, events),
            TraceEvent::RequestReceived { process, url, event, attempt, resend, timestamp, batch } => {
                self.check_timestamp(process, *timestamp);
                self.apply_request(process, url, event, *attempt, *resend, batch.as_ref());
            }
            TraceEvent::AttemptEnded {
                process,
                url,
                event,
                started_ms,
                received,
                status,
                retry_after_s,
                timed_out,
                batch,
            } => {
                let ended = EndedAttempt {
                    at_ms: entry.at_ms,
                    status: *status,
                    retry_after_s: *retry_after_s,
                    timed_out: *timed_out,
                    batch: batch.clone(),
                };
                self.apply_attempt_end(process, url, event, *started_ms, *received, ended);
            }
            TraceEvent::BatchRecorded { lease, rows, removed, dropped } => {
                self.apply_batch_outcome(*lease, rows, *removed, *dropped);
            }
            &TraceEvent::AttemptRecorded {
                lease,
                delivered,
                disabled,
                exhausted,
                dropped,
                recovered,
                excused,
                provoked,
            } => {
                self.apply_outcome(
                    lease,
                    Recorded { delivered, disabled, exhausted, dropped, recovered, excused, provoked },
                );
            }
            TraceEvent::EventSkipped { lease, disabled, dropped } => self.apply_skip(*lease, *disabled, *dropped),

            TraceEvent::ProcessStarted { process } => {
                self.processes.insert(process.clone(), ProcessFaults::default());
            }
            TraceEvent::ProcessStopped { process, timed_out } => {
                self.on_schedule = false;
                // If the grace period ends before the process could record its outcomes, that is a crash.
                if *timed_out && self.may_wait_for_store(process) {
                    self.process(process).crashed = Some(at);
                }
            }
            TraceEvent::FoundPace { endpoint, before, after } => self.check_found_pace(endpoint, *before, *after),
            TraceEvent::StartSlowed { endpoint } => self.check_slowed_start(endpoint),
            TraceEvent::ConsumerDisconnected { .. } => self.on_schedule = false,
            TraceEvent::ProcessCrashed { process } => {
                (self.on_schedule, self.may_repeat) = (false, true);
                self.process(process).crashed = Some(at);
            }
            TraceEvent::ProcessPaused { process } => {
                (self.on_schedule, self.may_repeat) = (false, true);
                self.process(process).pauses.push(Pause { start: at, start_ms: entry.at_ms, end: None });
            }
            TraceEvent::ProcessResumed { process } => {
                self.process(process).pauses.last_mut().expect("it was paused").end = Some((at, entry.at_ms));
            }
            TraceEvent::ReplyLost { process, .. } => {
                (self.on_schedule, self.may_repeat) = (false, true);
                self.process(process).reply_lost_ms = Some(entry.at_ms);
            }
            TraceEvent::EgressOutage { .. } | TraceEvent::ReceiverDied { .. } => self.on_schedule = false,
            TraceEvent::StoreOutage { active: true } => {
                (self.on_schedule, self.may_repeat) = (false, true);
                self.outages.push(Pause { start: at, start_ms: entry.at_ms, end: None });
            }
            TraceEvent::StoreOutage { active: false } => {
                if let Some(outage) = self.outages.last_mut() {
                    outage.end.get_or_insert((at, entry.at_ms));
                }
            }
            TraceEvent::ClockSkewed { process, by_ms } => {
                let skew = self.clock_skews.entry(process.clone()).or_default();
                *skew = (skew.0 + by_ms, entry.at_ms);
            }

            TraceEvent::NoticeSent { id, endpoint, .. } => {
                if !self.notices.contains_key(id) {
                    self.check_delay_warning(id, endpoint);
                }
                self.notices.entry(id.clone()).or_insert((entry.event.clone(), 0)).1 += 1;
            }

            TraceEvent::MemoryMeasured { used, spare_deliveries, spare_failures } => {
                self.apply_memory(*used, *spare_deliveries, *spare_failures);
            }
            TraceEvent::RecentHistoryCut { endpoint, lent } => self.check_floor_of_logs(endpoint, *lent),
            TraceEvent::BorrowersChanged { endpoints } => self.apply_borrowers(endpoints),
            TraceEvent::BorrowedEvicted { endpoint, waiting, left, limit } => {
                self.apply_eviction_of_borrowed(endpoint, *waiting, left < limit);
            }
            TraceEvent::RequestChallenged { endpoint } => drop(self.challenged.insert(endpoint.clone())),
            TraceEvent::EventsEvicted { endpoint, waiting, is_behind } => {
                self.apply_eviction(endpoint, *waiting, *is_behind)
            }

            TraceEvent::LogRow { endpoint, event, attempt, outcome } => {
                self.endpoint(endpoint).log_rows.push((event.clone(), *attempt, outcome));
            }
            TraceEvent::InDroppedList { endpoint, event, reason, bytes } => {
                let endpoint = self.endpoint(endpoint);
                endpoint.dropped_list.push((event.clone(), reason.clone()));
                endpoint.dropped_bytes += bytes;
            }
            TraceEvent::EndpointState { endpoint, backlog_events, status } => {
                self.endpoint(endpoint).backlog_and_status = Some((*backlog_events, status.clone()));
            }
            TraceEvent::QuotaUse { workspace, used, by_endpoint } => {
                self.check_quota_use(workspace, *used, by_endpoint)
            }
            TraceEvent::QueueDepth { messages } => {
                if *messages > 0 && !self.is_store_full() {
                    self.violation(Invariant::Intake, format!("{messages} messages are left in the queue"));
                }
            }
            TraceEvent::StoreClockStepped { .. } => (self.on_schedule, self.may_repeat) = (false, true),
            TraceEvent::FaultsEnded
            | TraceEvent::EventArchived { .. }
            | TraceEvent::RowArchived { .. }
            | TraceEvent::DropArchived { .. }
            | TraceEvent::ArchiveGap { .. }
            | TraceEvent::EventFollowed { .. }
            | TraceEvent::StateListed { .. }
            | TraceEvent::WrongConsequence { .. }
            | TraceEvent::BacklogGrew { .. }
            | TraceEvent::LogMaintained { .. }
            | TraceEvent::FollowerToldOfGap
            | TraceEvent::ExportFailed { .. }
            | TraceEvent::LossUnnoticed { .. }
            | TraceEvent::ArchiveExported
            | TraceEvent::WorkspaceSet { .. }
            | TraceEvent::WorkspaceDeleted { .. }
            | TraceEvent::OlderLaneClaimed { .. }
            | TraceEvent::EventRefilled { .. }
            | TraceEvent::SpillCounted { .. }
            | TraceEvent::ContactErased { .. }
            | TraceEvent::DeliveriesPaused
            | TraceEvent::DeliveriesResumed
            | TraceEvent::EventsRecalled { .. }
            | TraceEvent::ReplayStarted { .. }
            | TraceEvent::CopyWithdrawn { .. }
            | TraceEvent::RequestAccepted { .. }
            | TraceEvent::RequestFailed { .. } => {}
        }
    }

    fn event(&mut self, event: &str) -> &mut Event {
        self.events.get_mut(event).expect("the event was published")
    }

    pub fn endpoint(&mut self, endpoint: &str) -> &mut Endpoint {
        self.endpoints.get_mut(endpoint).expect("the endpoint was created")
    }

    fn process(&mut self, process: &str) -> &mut ProcessFaults {
        self.processes.get_mut(process).expect("the process was started")
    }

    /// The reason is empty if the broker dead-lettered the message, which happens after a fault.
    fn apply_reject(&mut self, event: &str, reason: &str, body: &str) {
        let may_repeat = self.may_repeat || !self.on_schedule;
        let problem = match self.poison.get_mut(event) {
            None => Some("it can be delivered"),
            Some(poison) => {
                poison.reject_count += 1;
                let has_right_reason = poison.reason == reason || reason.is_empty() && !self.on_schedule;
                if poison.reject_count > 1 && !may_repeat {
                    Some("it was rejected before")
                } else {
                    (poison.body != body || !has_right_reason).then_some("its body or reason is wrong")
                }
            }
        };
        if let Some(problem) = problem {
            let text = format!("{event} is rejected with reason {reason:?} and body {body}, but {problem}");
            self.violation(Invariant::Rejections, text);
        }
    }

    /// An event is acknowledged after every lane that it belongs to holds it. The service determined these lanes at
    /// some time between the first consumption and now.
    fn apply_ack(&mut self, event: &str) {
        if let Some(poison) = self.poison.get(event) {
            if poison.reject_count == 0 {
                self.violation(Invariant::Rejections, format!("{event} is acknowledged, but was not rejected"));
            }
            return;
        }
        if self.is_synced.get(event) == Some(&false) {
            self.violation(Invariant::Intake, format!("{event} is acknowledged before it is on disk"));
        }
        let at = self.at;
        let Event { workspace, event_type, contact, consumed, acked, .. } = self.event(event);
        if acked.is_some() {
            return;
        }
        *acked = Some(at);
        let consumed = consumed.expect("it was consumed before");
        let (workspace, event_type, contact) = (workspace.clone(), event_type.clone(), *contact);
        let (entitled, plan_since) = self.plans.get(&workspace).copied().unwrap_or_default();
        for endpoint in self.endpoints.values_mut().filter(|endpoint| endpoint.workspace == workspace) {
            let (wanted_contact, condition_since) = endpoint.condition;
            let is_wanted =
                endpoint.is_subscribed(&event_type) && (wanted_contact.is_none() || wanted_contact == contact);
            let is_routed = entitled && !endpoint.deleted && is_wanted;
            if is_routed || endpoint.routing_ended.is_some_and(|ended| ended > consumed) {
                let routed_since = plan_since.max(endpoint.created).max(endpoint.subscription.1).max(condition_since);
                let delivery = endpoint.deliveries.entry((event.to_owned(), 0)).or_insert_with(Delivery::new);
                (delivery.required, delivery.allowed) = (is_routed && routed_since < consumed, true);
            }
        }
    }

    pub fn disable(&mut self, endpoint: &str, reason: &'static str) {
        self.quota.remove_endpoint(endpoint);
        let (now_ms, settings) = (self.now_ms, self.settings.clone());
        let endpoint = self.endpoint(endpoint);
        endpoint.disable(reason);
        endpoint.stop_attempts(&settings, now_ms);
    }

    pub fn enable(&mut self, endpoint: &str, reason: &'static str) {
        let settings = self.settings.clone();
        let endpoint = self.endpoint(endpoint);
        endpoint.enable(reason);
        endpoint.resume_attempts(&settings);
    }

    fn apply_discard(&mut self, endpoint_id: &str, event: &str) {
        let at = self.at;
        let endpoint = self.endpoint(endpoint_id);
        endpoint.discard_count += 1;
        let key = (event.to_owned(), endpoint.resend_count(event));
        let delivery = endpoint.deliveries.entry(key).or_insert_with(Delivery::new);
        let state_before = std::mem::replace(&mut delivery.state, DeliveryState::Discarded);
        delivery.finished = Some(at);
        if state_before != DeliveryState::Pending {
            let text = format!("{event} of {endpoint_id} is discarded, but its state was {state_before:?}");
            self.violation(Invariant::Accounting, text);
        }
    }

    /// Backlog limits never drop an event whose delivery is in progress. For the limits on the number and size of events,
    /// that is any event that was ever claimed. For the limit on their age, it is one with a recorded attempt while the
    /// endpoint may send, or with a request whose lease has not ended. Without a request, the lane may have been given
    /// back. A restoration can put other events in front of it.
    fn apply_limit(&mut self, endpoint_id: &str, event: &str, reason: &str) {
        let at = self.at;
        let key = (event.to_owned(), self.endpoint(endpoint_id).resend_count(event));
        let (restored, _) = self.endpoints[endpoint_id].restored.unwrap_or_default();
        let is_for_event = |lease: &&Lease| lease.endpoint == endpoint_id && lease.delivery == key;
        let mut leases = self.leases.iter().filter(is_for_event).filter(|lease| lease.at > restored);
        let Endpoint { disabled, workspace, .. } = &self.endpoints[endpoint_id];
        let may_send = disabled.is_none() && self.plans.get(workspace).is_some_and(|(entitled, _)| *entitled);
        let in_progress = match reason {
            "backlog_age" => leases.any(|lease| {
                lease.recorded && may_send
                    || !lease.recorded
                        && lease.requested_ms.is_some()
                        && lease.granted_ms + lease.timeout_ms + LEASE_MARGIN_MS > self.now_ms
            }),
            _ => leases.next().is_some(),
        };
        self.check_not_in_flight(endpoint_id, &key);
        if reason == "backlog_age" {
            self.check_age_drop(endpoint_id, event);
        }
        let is_evicted = self.memory.take_evicted_event();
        let endpoint = self.endpoint(endpoint_id);
        endpoint.dropped_while_enabled |= endpoint.disabled.is_none() && !is_evicted;
        *endpoint.dropped_by_limit.entry(reason.to_owned()).or_default() += 1;
        let delivery = endpoint.deliveries.entry(key).or_insert_with(Delivery::new);
        let state_before = std::mem::replace(&mut delivery.state, DeliveryState::DroppedByLimit);
        delivery.limit = Some(reason.to_owned());
        delivery.finished = Some(at);
        endpoint.lost_to_limit |= reason == "backlog_bytes" && !is_evicted && !delivery.was_erased;
        if state_before != DeliveryState::Pending || in_progress {
            let text = format!(
                "{event} of {endpoint_id} is dropped by {reason}, but its state was {state_before:?}, in progress: \
                 {in_progress}"
            );
            self.violation(Invariant::Accounting, text);
        }
    }

    fn apply_resend(&mut self, endpoint: &str, event: &str) {
        let at = self.at;
        let endpoint = self.endpoint(endpoint);
        let copy = endpoint.resend_count(event);
        if let Some(previous) = endpoint.deliveries.get_mut(&(event.to_owned(), copy)) {
            previous.was_resent = true;
        }
        let delivery = Delivery { required: true, allowed: true, added_by_resend: Some(at), ..Delivery::new() };
        endpoint.deliveries.insert((event.to_owned(), copy + 1), delivery);
    }

    fn check_quota_use(&mut self, workspace: &str, used: u32, by_endpoint: &[(String, u32)]) {
        let reported: BTreeMap<&String, u32> = by_endpoint.iter().map(|(endpoint, count)| (endpoint, *count)).collect();
        let endpoints = self.endpoints.iter().filter(|(_, endpoint)| endpoint.workspace == workspace);
        let expected: Vec<_> = endpoints.map(|(id, _)| (id, self.quota.endpoint_count(id, self.now_ms))).collect();
        let matches = expected.iter().all(|(id, count)| count.contains(&reported.get(id).copied().unwrap_or(0)));
        if !matches || reported.values().sum::<u32>() != used || reported.len() < by_endpoint.len() {
            let text = format!("{workspace} reports {used} failures, {by_endpoint:?}, expected {expected:?}");
            self.violation(Invariant::Quota, text);
        }
    }
}
