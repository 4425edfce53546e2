//! The part of the model for dropped events that are put back at their places.
//!
//! The trace does not show lanes. Events certainly share one if they have the same contact, or if the endpoint has only
//! ever had one.

use super::Invariant;
use super::at_end::{REACHABLE_BYTES, check_order, precedes};
use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState};

impl Model {
    pub fn apply_restore(&mut self, endpoint_id: &str, event: &str) {
        // The events behind the restored one start again, so their order until now is checked first.
        let mut problems = Vec::new();
        check_order(self, endpoint_id, &mut problems);
        let endpoint = &self.endpoints[endpoint_id];
        let key = (event.to_owned(), endpoint.resend_count(event));
        let restored = (&key, &endpoint.deliveries[&key]);
        if !is_dropped(restored.1) {
            problems.push((Invariant::Restoration, format!("{key:?} is restored, but it is {:?}", restored.1.state)));
        }
        for delivered in endpoint.deliveries.iter().filter(|(_, other)| other.state == DeliveryState::Delivered) {
            let has_same_contact = self.events[&delivered.0.0].contact == self.events[event].contact;
            if (endpoint.has_total_order() || has_same_contact) && precedes(self, restored, delivered) {
                problems.push((Invariant::Restoration, format!("{key:?} is restored after {delivered:?}")));
            }
        }
        if endpoint.certainly_waiting() as u64 >= self.settings.backlog_events {
            problems.push((Invariant::Restoration, format!("{key:?} is restored into a full backlog")));
        }
        for (invariant, text) in problems {
            self.violation(invariant, format!("{endpoint_id}: {text}"));
        }

        let restored_at = (self.at, self.now_ms);
        let endpoint = self.endpoint(endpoint_id);
        endpoint.restored = Some(restored_at);
        endpoint.health.forget_prober();
        let delivery = endpoint.deliveries.get_mut(&key).expect("it was dropped");
        endpoint.restored_after_retries += u64::from(delivery.state == DeliveryState::RetriesExhausted);
        (delivery.state, delivery.finished, delivery.limit) = (DeliveryState::Pending, None, None);
        delivery.was_in_lane = true;
        for delivery in endpoint.deliveries.values_mut().filter(|it| it.state != DeliveryState::Delivered) {
            delivery.was_in_lane |= delivery.first_request.take().is_some();
            (delivery.followed, delivery.splits) = (Vec::new(), None);
        }
    }

    /// A dropped event stays only for a reason.
    pub fn check_restoration(&mut self, endpoint_id: &str) {
        let (endpoint, settings) = (&self.endpoints[endpoint_id], &self.settings);
        let may_be_full = endpoint.deliveries.len() as u64 > settings.backlog_events;
        if may_be_full || settings.backlog_bytes < REACHABLE_BYTES || endpoint.was_evicted {
            return;
        }
        let delivered = || endpoint.deliveries.iter().filter(|(_, other)| other.state == DeliveryState::Delivered);
        let is_newest = |dropped: &(&DeliveryKey, &Delivery)| delivered().all(|other| precedes(self, other, *dropped));
        let mut dropped =
            endpoint.deliveries.iter().filter(|(_, it)| is_dropped(it) && !it.was_resent && !it.was_erased);
        if let Some(left) = dropped.find(is_newest) {
            self.violation(Invariant::Restoration, format!("{endpoint_id}: {left:?} is not restored"));
        }
    }

    /// The age of a backlog starts again when events are restored.
    pub fn check_age_drop(&mut self, endpoint_id: &str, event: &str) {
        let Some((_, restored_ms)) = self.endpoints[endpoint_id].restored else { return };
        if self.now_ms < restored_ms + self.settings.backlog_age_ms {
            let text = format!("{event} of {endpoint_id} expires {} ms after a restoration", self.now_ms - restored_ms);
            self.violation(Invariant::Restoration, text);
        }
    }
}

/// Whether the event was dropped against its owner's will.
fn is_dropped(delivery: &Delivery) -> bool {
    matches!(delivery.state, DeliveryState::RetriesExhausted | DeliveryState::DroppedByLimit)
}
