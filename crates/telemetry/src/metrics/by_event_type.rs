//! Counters with the label `event_type`, which are looked up once.

use prometheus::IntCounter;
use recadero_core::decide::event_types::EventTypes;
use recadero_core::decide::ids::EventType;

use super::factory::Factory;

/// One counter per event type, sorted by name.
pub struct ByEventType(Vec<(EventType, IntCounter)>);

impl ByEventType {
    /// Creates the counters of all types.
    pub fn new(make: &Factory<'_>, types: &EventTypes, name: &str, help: &str) -> Self {
        let counters = make.counters(name, help, &["event_type"]);
        Self(types.iter().map(|name| (name.clone(), counters.with_label_values(&[name.as_str()]))).collect())
    }

    /// Adds 1.
    pub fn increment(&self, event_type: &EventType) {
        self.add(event_type, 1);
    }

    /// Adds to the counter of a type. Events of other types are rejected before they are counted here.
    pub fn add(&self, event_type: &EventType, count: u64) {
        if let Ok(index) = self.0.binary_search_by(|(name, _)| name.cmp(event_type)) {
            self.0[index].1.inc_by(count);
        }
    }
}
