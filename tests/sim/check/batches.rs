//! The part of the model for batches.
//!
//! For the rest of the model, a batch is one request and one attempt of its first event. So rates count requests, and no
//! other event uses attempts. The check of the order finds gaps and events of other lanes.

use std::iter::once;

use super::Invariant;
use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState, EndedAttempt, Lease};
use crate::trace::{Batch, BatchLimits, BatchRow, Member};

/// The statuses at which a batch is not split.
const WHOLE_STATUSES: [u16; 3] = [200, 410, 429];

/// After this many splits in a row, the first event goes alone.
const SPLITS_MAX: usize = 2;

/// An event that a lease covers behind its head.
#[derive(Clone, Debug)]
pub struct Follower {
    delivery: DeliveryKey,
    /// Whether it was subscribed and not erased when it was leased.
    is_wanted: bool,
    is_sent: bool,
}

/// How many batches in a row were split, and how many events the last one had.
#[derive(Clone, Copy, Debug)]
pub struct Splits {
    count: usize,
    events: usize,
}

impl Lease {
    /// The events in its request.
    pub fn members(&self) -> impl Iterator<Item = &DeliveryKey> {
        once(&self.delivery).chain(self.followers.iter().filter(|it| it.is_sent).map(|it| &it.delivery))
    }
}

impl EndedAttempt {
    /// The number of events, if the request was a batch that has to be split.
    pub fn split_events(&self) -> Option<usize> {
        let is_refused = self.status.is_some_and(|status| !WHOLE_STATUSES.contains(&status));
        let splits = self.timed_out || is_refused && self.retry_after_s.unwrap_or(0) == 0;
        self.batch.as_ref().map(|batch| batch.events).filter(|events| splits && *events > 1)
    }
}

impl Model {
    pub fn apply_followers(&mut self, number: u64, events: &[(String, bool)]) {
        let number = usize::try_from(number).unwrap();
        let endpoint = self.leases[number].endpoint.clone();
        let mut followers = Vec::new();
        for (event, resend) in events {
            let (delivery, is_wanted) = self.leased_copy(&endpoint, event, *resend);
            self.endpoint(&endpoint).deliveries.entry(delivery.clone()).or_insert_with(Delivery::new).was_in_lane =
                true;
            followers.push(Follower { delivery, is_wanted, is_sent: false });
        }
        self.leases[number].followers = followers;
    }

    /// Applies the body of a request under this lease.
    pub fn apply_batch(&mut self, number: usize, batch: Option<&Batch>) {
        let lease = &mut self.leases[number];
        let (batch, limits) = match (batch, lease.batch_limits) {
            (None, None) => return,
            (Some(batch), Some(limits)) => (batch, limits),
            _ => {
                let text = format!("the request has {batch:?} under {lease:?}");
                return self.violation(Invariant::Batches, text);
            }
        };
        let endpoint = self.endpoints.get_mut(&lease.endpoint).expect("the endpoint was created");
        let wanted = lease.followers.iter_mut().filter(|follower| follower.is_wanted);
        wanted.take(batch.members.len() - 1).for_each(|follower| follower.is_sent = true);
        let mut ahead = vec![lease.delivery.clone()];
        for follower in &lease.followers {
            if follower.is_sent {
                let delivery = endpoint.deliveries.get_mut(&follower.delivery).expect("it was leased");
                delivery.followed.push((self.at, ahead.clone()));
            }
            ahead.push(follower.delivery.clone());
        }
        endpoint.batches.push(batch.clone());
        if let Some(splits) = endpoint.deliveries[&lease.delivery].splits {
            let events_max = if splits.count < SPLITS_MAX { splits.events - 1 } else { 1 };
            if batch.members.len() > events_max {
                self.violation(Invariant::Splits, format!("after {splits:?}, the next one is {batch:?}"));
            }
        }
        self.check_body(number, batch, limits);
    }

    fn check_body(&mut self, number: usize, batch: &Batch, limits: BatchLimits) {
        let (lease, Batch { label, bytes, members }) = (&self.leases[number], batch);
        let endpoint = &self.endpoints[&lease.endpoint];
        let is_changed = |member: &Member| {
            let published = &self.events[&member.event];
            (&published.event_type, published.contact) != (&member.event_type, member.contact)
        };
        let has_wrong_id = endpoint.batches.iter().any(|it| (it.label.id == label.id) != (it.members == *members));
        let has_others = lease.members().map(|(event, _)| event).ne(members.iter().map(|member| &member.event));
        let has_finished = lease.members().any(|key| endpoint.deliveries[key].state != DeliveryState::Pending);
        let is_mixed = lease.members().any(|(_, copy)| (*copy > 0) != (lease.delivery.1 > 0));
        let problems = [
            (has_others, "other events than the first wanted ones of its lease"),
            (has_finished, "an event that is not waiting"),
            (is_mixed, "both resent and other events"),
            (members.iter().any(is_changed), "an event with another type or payload"),
            (!members.is_sorted_by(|a, b| a.sequence < b.sequence), "numbers that do not increase"),
            (members.len() > limits.max_events.into(), "too many events"),
            (members.len() > 1 && *bytes > limits.max_bytes as usize, "too many bytes"),
            (members.len() != label.events, "another number of events than its header says"),
            (has_wrong_id, "an id that does not follow from its members"),
        ];
        for (_, problem) in problems.into_iter().filter(|(applies, _)| *applies) {
            self.violation(Invariant::Batches, format!("a batch has {problem}: {batch:?}, {:?}", self.leases[number]));
        }
    }

    /// Applies the outcome of a batch to its followers.
    pub fn apply_batch_outcome(&mut self, number: u64, rows: &[BatchRow], removed: usize, dropped: bool) {
        // `apply_outcome` reports an outcome without a lease or an end.
        let Some(lease) = usize::try_from(number).ok().and_then(|it| self.leases.get(it)).cloned() else { return };
        let Some(ended) = &lease.ended else { return };
        let delivered = ended.status == Some(200);
        // Unwanted events behind the last member can be skipped now or later.
        let sent = lease.followers.iter().rposition(|follower| follower.is_sent).map_or(0, |last| last + 1);
        let unwanted = lease.followers[sent..].iter().take_while(|follower| !follower.is_wanted).count();
        let finished = if delivered { (rows.len() - 1).clamp(sent, sent + unwanted) } else { 0 };

        let row = |(event, _): &DeliveryKey, outcome: &'static str| BatchRow {
            event: event.clone(),
            outcome,
            batch: ended.batch.clone().filter(|_| outcome != "skipped"),
        };
        let mut expected = vec![row(&lease.delivery, if delivered { "delivered" } else { "failed" })];
        for Follower { delivery: key, is_sent, .. } in &lease.followers[..finished] {
            let (state, outcome) =
                if *is_sent { (DeliveryState::Delivered, "delivered") } else { (DeliveryState::Skipped, "skipped") };
            expected.push(row(key, outcome));
            let at = self.at;
            let endpoint = self.endpoint(&lease.endpoint);
            endpoint.recorded.push((key.0.clone(), 1, outcome));
            let delivery = endpoint.deliveries.get_mut(key).expect("it was leased");
            delivery.finished = Some(at);
            let before = std::mem::replace(&mut delivery.state, state);
            if before != DeliveryState::Pending {
                self.violation(Invariant::Batches, format!("{key:?} is {outcome} in a batch, but was {before:?}"));
            }
        }
        self.endpoint(&lease.endpoint).update_gentle_start();
        if rows != expected {
            self.violation(Invariant::Batches, format!("a batch adds the rows {rows:?}, expected {expected:?}"));
        }
        let expected = usize::from(delivered || dropped) + finished;
        if removed != expected {
            self.violation(
                Invariant::Batches,
                format!("{removed} events leave the lane, expected {expected}: {lease:?}"),
            );
        }
    }

    /// The first event keeps its attempt, and the quota counts nothing. If the receiver may still be working, the event goes
    /// alone after a pause.
    pub fn apply_split(&mut self, lease: &Lease, events: usize) {
        let (at, now_ms) = (self.at, self.now_ms);
        let ended = lease.ended.as_ref().expect("a split has ended");
        let is_unanswered = ended.timed_out || ended.status == Some(504);
        let endpoint = self.endpoint(&lease.endpoint);
        endpoint.recorded.push((lease.delivery.0.clone(), lease.attempt, "failed"));
        let delivery = endpoint.deliveries.get_mut(&lease.delivery).expect("the claim added it");
        let count = if is_unanswered { SPLITS_MAX } else { delivery.splits.map_or(0, |splits| splits.count) + 1 };
        delivery.splits = Some(Splits { count, events });
        if endpoint.enable_epoch == lease.enable_epoch {
            delivery.due_ms = if is_unanswered { now_ms.max(ended.at_ms + lease.timeout_ms) } else { now_ms };
            delivery.due_since = at;
        }
    }

    /// A backlog limit drops no member of a batch that is in flight.
    pub fn check_not_in_flight(&mut self, endpoint: &str, key: &DeliveryKey) {
        let mut in_flight = self.leases.iter().filter(|lease| lease.endpoint == endpoint && self.is_in_progress(lease));
        if let Some(lease) = in_flight.find(|lease| lease.members().skip(1).any(|member| member == key)) {
            self.violation(Invariant::Batches, format!("{key:?} is dropped while it is in flight: {lease:?}"));
        }
    }
}
