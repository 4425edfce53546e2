//! The part of the model for attempts: claims, requests and outcomes.

use std::ops::Range;

use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState, EndedAttempt, Lease};
use super::{Invariant, RETRY_DELAYS_MS};
use crate::trace::{Batch, START_UNIX_MS};

/// The latest time after a claim at which a request may reach the receiver. If one arrives by then, its attempt is over
/// before another process can lease the lane.
const START_WITHIN_MS: u64 = 9_000;

/// How late a retry may be if there were no faults. It may have to wait for a permit.
const RETRY_LATENESS_MS: u64 = 3_000;

/// The shortest and the longest wait after a provoked 429.
const PROVOKED_WAITS_MS: Range<u64> = 1_000..15_000;

/// The status that disables an endpoint at once.
const STATUS_GONE: u16 = 410;

/// How old `webhook-timestamp` may be when the request arrives.
const TIMESTAMP_AGE_MS: i64 = 7_000;

/// What the store says that an outcome has done.
#[derive(Clone, Copy)]
pub struct Recorded {
    pub delivered: bool,
    pub disabled: bool,
    pub exhausted: bool,
    pub dropped: bool,
    pub recovered: bool,
    pub excused: bool,
    pub provoked: bool,
}

/// How much longer than the default the timeout is. The limits on the arrival and the timestamp of a request grow by it.
fn extra_timeout_ms(lease: &Lease) -> u64 {
    lease.timeout_ms.saturating_sub(super::TIMEOUT_MS)
}

impl Model {
    /// The copy of an event that is leased, and whether its endpoint wants it.
    pub fn leased_copy(&self, endpoint: &str, event: &str, resend: bool) -> (DeliveryKey, bool) {
        let endpoint = &self.endpoints[endpoint];
        let key = (event.to_owned(), if resend { endpoint.resend_count(event) } else { 0 });
        let is_erased = endpoint.deliveries.get(&key).is_some_and(|delivery| delivery.was_erased);
        // Resent events are only skipped if they were erased.
        (key, !is_erased && (resend || endpoint.is_subscribed(&self.events[event].event_type)))
    }

    pub fn apply_claim(&mut self, number: u64, lease: Lease) {
        assert_eq!(number, self.leases.len() as u64, "leases are numbered in order");
        let (entitled, _) = self.plans.get(&self.endpoints[&lease.endpoint].workspace).copied().unwrap_or_default();
        let now_ms = self.now_ms;
        let endpoint = self.endpoint(&lease.endpoint);
        let is_disabled = endpoint.disabled.is_some();
        let mut problems = Vec::new();
        if let Err(problem) = endpoint.take_turn(&lease, now_ms) {
            let invariant = match (is_disabled, endpoint.health.probe.is_some()) {
                (true, true) => Invariant::Recovery,
                (true, false) => Invariant::Attempts,
                (false, _) => Invariant::FailingEndpoints,
            };
            problems.push((invariant, problem));
        }
        let delivery = endpoint.deliveries.entry(lease.delivery.clone()).or_insert_with(Delivery::new);
        let others = [
            (endpoint.deleted, "the endpoint is deleted"),
            (!entitled, "the workspace's plan does not include webhooks"),
            (endpoint.url != lease.url, "the URL is not the endpoint's current one"),
            (delivery.next_attempt != lease.attempt, "this is not the next attempt"),
            (delivery.state != DeliveryState::Pending, "the event is not waiting"),
        ];
        let others = others.into_iter().filter(|(applies, _)| *applies);
        problems.extend(others.map(|(_, problem)| (Invariant::Attempts, problem)));
        let details = format!("{lease:?}, {delivery:?}");
        self.leases.push(lease);
        for (invariant, problem) in problems {
            self.violation(invariant, format!("an attempt is claimed, but {problem}: {details}"));
        }
    }

    pub fn check_timestamp(&mut self, process: &str, timestamp: u64) {
        let (skew_ms, since_ms) = self.clock_skews.get(process).copied().unwrap_or((0, 0));
        let clock_ms = i64::try_from(START_UNIX_MS + self.now_ms).unwrap() + skew_ms;
        let age_ms = clock_ms - i64::try_from(timestamp * 1000).unwrap();
        let unfinished = self.leases.iter().filter(|lease| lease.process == process && lease.ended.is_none());
        let extra_ms = unfinished.map(extra_timeout_ms).max().unwrap_or(0);
        let age_ms_max = TIMESTAMP_AGE_MS + i64::try_from(extra_ms).unwrap();
        // A request that was signed before the clock was moved may still arrive.
        let is_clock_steady = since_ms == 0 || self.now_ms > since_ms + START_WITHIN_MS + extra_ms;
        if is_clock_steady && !(0..=age_ms_max).contains(&age_ms) {
            self.violation(Invariant::Timestamp, format!("webhook-timestamp is {age_ms} ms old"));
        }
    }

    /// Finds the newest matching lease of a process whose attempt has not ended.
    fn find_lease(&self, process: &str, url: &str, event: &str, matches: impl Fn(&Lease) -> bool) -> Option<usize> {
        self.leases.iter().rposition(|lease| {
            lease.process == process
                && lease.url == url
                && lease.delivery.0 == event
                && lease.ended.is_none()
                && matches(lease)
        })
    }

    pub fn apply_request(
        &mut self,
        process: &str,
        url: &str,
        event: &str,
        attempt: u32,
        resend: bool,
        batch: Option<&Batch>,
    ) {
        let (at, now_ms) = (self.at, self.now_ms);
        let matches = |lease: &Lease| lease.attempt == attempt && (lease.delivery.1 > 0) == resend;
        let Some(number) = self.find_lease(process, url, event, matches) else {
            let text = format!("{process} sends {event} to {url}, attempt {attempt}, without a lease");
            self.violation(Invariant::Attempts, text);
            return;
        };
        if !self.leases[number].subscribed {
            let text = format!("{event} is sent to {url}, which was not subscribed to its type");
            self.violation(Invariant::Subscriptions, text);
        }
        let lease = &mut self.leases[number];
        let start_within_ms = START_WITHIN_MS + extra_timeout_ms(lease);
        let is_repeated = lease.requested_ms.replace(now_ms).is_some();
        let (delay_ms, key, endpoint_id) = (now_ms - lease.granted_ms, lease.delivery.clone(), lease.endpoint.clone());
        let endpoint = self.endpoint(&endpoint_id);
        let delivery = endpoint.deliveries.get_mut(&key).expect("the claim added it");
        let (due_ms, spread_ms, due_since) = (delivery.due_ms, delivery.spread_ms, delivery.due_since);
        delivery.first_request.get_or_insert(at);
        if is_repeated {
            self.violation(Invariant::Repeats, format!("{event} is sent to {url} twice under one lease"));
        }
        if delay_ms > start_within_ms {
            let text = format!("{event} is sent to {url} {delay_ms} ms after it was claimed");
            self.violation(Invariant::Attempts, text);
        }
        if now_ms < due_ms {
            let text = format!("{event} is sent to {url} {} ms too early", due_ms - now_ms);
            self.violation(Invariant::Retries, text);
        }
        let (_, entitled_since) = self.plans[&self.endpoints[&endpoint_id].workspace];
        let health = &self.endpoints[&endpoint_id].health;
        let is_scheduled = due_ms > 0 && entitled_since < due_since && !health.was_paced();
        // The endpoint may have to recover first.
        let latest_ms = (due_ms + spread_ms).max(health.delayed_until_ms()) + RETRY_LATENESS_MS;
        if self.on_schedule && is_scheduled && now_ms > latest_ms {
            self.violation(Invariant::Retries, format!("{event} is sent to {url} {} ms late", now_ms - due_ms));
        }
        self.apply_batch(number, batch);
        self.check_one_at_a_time(number, &endpoint_id, &key);
        self.check_pace(number);
    }

    /// Whether an attempt is in progress: until it ends, its process crashes, or its time limit is over.
    pub fn is_in_progress(&self, lease: &Lease) -> bool {
        let requested_ms = lease.requested_ms.filter(|_| lease.ended.is_none());
        requested_ms.is_some_and(|ms| ms + lease.timeout_ms > self.now_ms)
            && self.processes[&lease.process].crashed.is_none()
    }

    /// Checks that no other attempt is in progress for the same endpoint, or the same contact if order holds only per
    /// contact.
    fn check_one_at_a_time(&mut self, number: usize, endpoint: &str, key: &DeliveryKey) {
        let contact = |model: &Self, key: &DeliveryKey| model.events[&key.0].contact;
        let own_contacts: Vec<_> = self.leases[number].members().map(|key| contact(self, key)).collect();
        let has_total_order = self.endpoints[endpoint].has_total_order();
        let in_progress = |lease: &Lease| lease.endpoint == endpoint && self.is_in_progress(lease);
        let others = self.leases.iter().enumerate().filter(|(other, lease)| *other != number && in_progress(lease));
        let conflict = others
            .map(|(_, lease)| lease)
            .find(|lease| has_total_order || lease.members().any(|key| own_contacts.contains(&contact(self, key))));
        if let Some(conflict) = conflict {
            let text = format!("{} is sent to {endpoint} while {conflict:?} is in progress", key.0);
            self.violation(Invariant::Order, text);
        }
    }

    /// A process that was paused can have two attempts of the same event, under an old and a new lease. Only one of them
    /// can have sent its request, and none started before its lease.
    pub fn apply_attempt_end(
        &mut self,
        process: &str,
        url: &str,
        event: &str,
        started_ms: u64,
        received: bool,
        ended: EndedAttempt,
    ) {
        let matches = |lease: &Lease| lease.at_ms <= started_ms && lease.requested_ms.is_some() == received;
        match self.find_lease(process, url, event, matches) {
            Some(number) => self.leases[number].ended = Some(ended),
            None => {
                let text = format!("{process} ends an attempt of {event} to {url} without a lease");
                self.violation(Invariant::Attempts, text);
            }
        }
    }

    pub fn apply_skip(&mut self, number: u64, disabled: bool, dropped: bool) {
        let at = self.at;
        let Some(lease) = usize::try_from(number).ok().and_then(|number| self.leases.get_mut(number)) else {
            self.violation(Invariant::AttemptLog, "an event is skipped without a lease".to_owned());
            return;
        };
        let is_repeated = std::mem::replace(&mut lease.recorded, true);
        let lease = lease.clone();
        let was_erased = self.endpoint(&lease.endpoint).deliveries[&lease.delivery].was_erased;
        let problems = [
            (is_repeated, "twice"),
            (lease.subscribed && !was_erased, "although the endpoint is subscribed to its type"),
            (lease.requested_ms.is_some(), "although it was sent"),
            (disabled, "and disables its endpoint"),
            (dropped, "and is dropped as well"),
        ];
        for (_, problem) in problems.into_iter().filter(|(applies, _)| *applies) {
            let text = format!("{:?} of {} is skipped {problem}", lease.delivery, lease.endpoint);
            self.violation(Invariant::Subscriptions, text);
        }
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.recorded.push((lease.delivery.0.clone(), lease.attempt, "skipped"));
        let delivery = endpoint.deliveries.get_mut(&lease.delivery).expect("the claim added it");
        (delivery.state, delivery.finished) = (DeliveryState::Skipped, Some(at));
        endpoint.health.has_just_failed = false;
        endpoint.update_gentle_start();
    }

    pub fn apply_outcome(&mut self, number: u64, recorded: Recorded) {
        let Recorded { delivered, disabled, exhausted, dropped, recovered, excused, provoked } = recorded;
        let (at, now_ms) = (self.at, self.now_ms);
        let Some(lease) = usize::try_from(number).ok().and_then(|number| self.leases.get_mut(number)) else {
            self.violation(Invariant::AttemptLog, "an outcome is recorded without a lease".to_owned());
            return;
        };
        let is_repeated = std::mem::replace(&mut lease.recorded, true);
        let lease = lease.clone();
        let attempt = format!("attempt {} of {:?} to {}", lease.attempt, lease.delivery, lease.endpoint);
        if is_repeated {
            self.violation(Invariant::AttemptLog, format!("{attempt} is recorded twice"));
        }
        let Some(EndedAttempt { at_ms: ended_ms, status, .. }) = lease.ended else {
            self.violation(Invariant::AttemptLog, format!("{attempt} is recorded before its end"));
            return;
        };
        if delivered != (status == Some(200)) {
            let text = format!("{attempt} ended with {status:?} and is recorded with delivered = {delivered}");
            self.violation(Invariant::AttemptLog, text);
        }
        if let Some(events) = lease.ended.as_ref().and_then(EndedAttempt::split_events) {
            if disabled || exhausted || dropped || recovered || excused || provoked {
                self.violation(Invariant::Splits, format!("{attempt} is split, but changes its event or endpoint"));
            }
            return self.apply_split(&lease, events);
        }
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.health.has_just_failed = !delivered;
        let is_current = endpoint.enable_epoch == lease.enable_epoch;
        // A disabled endpoint is attempted only to find out whether it has recovered.
        let is_recovery = is_current && endpoint.disabled.is_some();
        if recovered != (is_recovery && delivered) {
            self.violation(Invariant::Recovery, format!("{attempt} is recorded with recovered = {recovered}"));
        }
        let has_failed = !delivered && is_current && !is_recovery;
        let is_gone = has_failed && (status == Some(STATUS_GONE) || lease.is_chat && status == Some(404));
        let is_busy = has_failed && lease.is_chat && status == Some(429);
        self.check_excuse(&lease, has_failed && !is_gone, excused);
        self.check_provoked(&lease, has_failed && status == Some(429) && !is_busy && !excused, provoked);
        if excused || is_busy || provoked {
            if disabled || dropped {
                self.violation(Invariant::FailingEndpoints, format!("{attempt} is excused, but has consequences"));
            }
            let wait_ms = match (provoked, status) {
                (true, _) => PROVOKED_WAITS_MS,
                // It may belong to the provoked refusal of another lane.
                (false, Some(429)) if excused => PROVOKED_WAITS_MS.start..RETRY_DELAYS_MS[0],
                (false, _) => RETRY_DELAYS_MS[0]..RETRY_DELAYS_MS[0],
            };
            return self.apply_uncharged(&lease, ended_ms, wait_ms, excused);
        }
        let (may_disable, may_stay_enabled) = match has_failed && !is_gone && self.counts_in_quota(&lease) {
            true => self.quota.add_failure(&self.endpoints, &lease.endpoint, ended_ms, now_ms),
            false => (is_gone, !is_gone),
        };
        if !(if disabled && !exhausted { may_disable } else { may_stay_enabled }) {
            let count = self.quota.describe(&self.endpoints, &lease.endpoint, now_ms);
            let text = format!("{attempt} ended with {status:?} and disabled = {disabled}, but {count}");
            self.violation(Invariant::Quota, text);
        }
        let is_last = !delivered && !is_recovery && lease.attempt as usize > RETRY_DELAYS_MS.len();
        let holds = self.settings.holds;
        if (is_last && !holds) != dropped {
            let text = format!("{attempt} is recorded with dropped = {dropped}");
            self.violation(Invariant::Retries, text);
        }
        // An event that will be skipped does not stop its endpoint.
        let endpoint = &self.endpoints[&lease.endpoint];
        let may_be_skipped = endpoint.subscription.1 > lease.at || endpoint.deliveries[&lease.delivery].was_erased;
        let is_held = holds && is_last && has_failed;
        if (is_held && !disabled && !may_be_skipped) || (!is_held && exhausted) {
            let text = format!("{attempt} is recorded with disabled = {disabled} and exhausted = {exhausted}");
            self.violation(Invariant::Retries, text);
        }
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.dropped_while_enabled |= dropped && !disabled && endpoint.disabled.is_none();
        let outcome = if delivered { "delivered" } else { "failed" };
        endpoint.recorded.push((lease.delivery.0.clone(), lease.attempt, outcome));
        let delivery = endpoint.deliveries.get_mut(&lease.delivery).expect("the claim added it");
        delivery.splits = None;
        if delivered || dropped {
            delivery.state = if delivered { DeliveryState::Delivered } else { DeliveryState::RetriesExhausted };
            delivery.finished = Some(at);
        } else if has_failed && !disabled {
            delivery.next_attempt += 1;
            let delay_ms = *RETRY_DELAYS_MS.get(lease.attempt as usize - 1).unwrap_or(&0);
            delivery.due_ms = ended_ms + delay_ms;
            delivery.spread_ms = if status == Some(429) { delay_ms } else { 0 };
            delivery.due_since = at;
        } else {
            (delivery.next_attempt, delivery.due_ms) = (1, 0);
        }
        match (disabled, delivered) {
            (true, _) if exhausted => self.disable(&lease.endpoint, "exhausted"),
            (true, _) => self.disable(&lease.endpoint, if is_gone { "gone" } else { "quota" }),
            (false, true) if recovered => self.enable(&lease.endpoint, "recovered"),
            (false, true) => self.apply_success(&lease),
            (false, false) if is_recovery => self.apply_failed_recovery(&lease.endpoint),
            (false, false) if has_failed => self.apply_failure(&lease, false),
            (false, false) => {}
        }
        self.endpoint(&lease.endpoint).update_gentle_start();
    }

    /// The event keeps its attempt, and waits for a time in this range. The quota counts nothing.
    fn apply_uncharged(&mut self, lease: &Lease, ended_ms: u64, wait_ms: Range<u64>, excused: bool) {
        let at = self.at;
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.recorded.push((lease.delivery.0.clone(), lease.attempt, "failed"));
        let delivery = endpoint.deliveries.get_mut(&lease.delivery).expect("the claim added it");
        (delivery.splits, delivery.due_ms, delivery.due_since) = (None, ended_ms + wait_ms.start, at);
        delivery.spread_ms = wait_ms.end - wait_ms.start;
        self.apply_failure(lease, excused);
    }
}
