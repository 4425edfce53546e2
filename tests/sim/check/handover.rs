//! The part of the model for an endpoint that is taken over from another sender.

use super::Invariant;
use super::at_end::{REACHABLE_BYTES, precedes};
use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState};

impl Model {
    /// The key of the newest copy of an event, which the endpoint has.
    fn stored_copy(&mut self, endpoint_id: &str, event: &str) -> DeliveryKey {
        let endpoint = self.endpoint(endpoint_id);
        let key = (event.to_owned(), endpoint.resend_count(event));
        endpoint.deliveries.entry(key.clone()).or_insert_with(Delivery::new);
        key
    }

    /// The key of the copy that a handover means by the id of an event: the first.
    fn named_copy(&mut self, endpoint_id: &str, event: &str) -> DeliveryKey {
        let key = (event.to_owned(), 0);
        self.endpoint(endpoint_id).deliveries.entry(key.clone()).or_insert_with(Delivery::new);
        key
    }

    pub fn apply_handover(&mut self, endpoint_id: &str, event: &str, after: &str) {
        let (key, named) = (self.stored_copy(endpoint_id, event), self.named_copy(endpoint_id, after));
        let deliveries = &self.endpoints[endpoint_id].deliveries;
        if precedes(self, (&named, &deliveries[&named]), (&key, &deliveries[&key])) {
            self.violation(Invariant::Handover, format!("{endpoint_id}: {key:?} is removed, but follows {named:?}"));
        }
        let at = self.at;
        let endpoint = self.endpoint(endpoint_id);
        let delivery = endpoint.deliveries.get_mut(&key).expect("it was added");
        // Its drop has been announced.
        endpoint.restored_after_retries += u64::from(delivery.state == DeliveryState::RetriesExhausted);
        delivery.state = DeliveryState::HandedOver;
        delivery.finished.get_or_insert(at);
    }

    /// Nothing up to the named event can still be sent.
    pub fn check_handover(&mut self, endpoint_id: &str, after: &str) {
        let key = self.named_copy(endpoint_id, after);
        let endpoint = &self.endpoints[endpoint_id];
        let named = (&key, &endpoint.deliveries[&key]);
        let keeps_dropped = self.settings.backlog_bytes >= REACHABLE_BYTES && !endpoint.was_evicted;
        let is_stored = |delivery: &Delivery| match delivery.state {
            DeliveryState::Pending => delivery.is_certain(),
            DeliveryState::RetriesExhausted | DeliveryState::DroppedByLimit | DeliveryState::Discarded => {
                keeps_dropped && !delivery.was_resent
            }
            _ => false,
        };
        let mut stored = endpoint.deliveries.iter().filter(|(_, delivery)| is_stored(delivery));
        if let Some(left) = stored.find(|other| *other.0 == key || precedes(self, *other, named)) {
            self.violation(Invariant::Handover, format!("{endpoint_id}: {left:?} is left after a handover of {key:?}"));
        }
    }
}
