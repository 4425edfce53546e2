//! Counters with the label `event_type`, which are looked up once.

use prometheus::IntCounter;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;

use super::factory::Factory;

/// The label that all unknown types share. Publishers choose their names, so a label for each would have no bound.
const UNKNOWN: &str = "unknown";

/// One counter per event type.
pub struct ByEventType {
    /// Sorted by name.
    known: Vec<(EventType, IntCounter)>,
    /// Present if unknown types are accepted.
    unknown: Option<IntCounter>,
}

impl ByEventType {
    /// Creates the counters of all types.
    pub fn new(make: &Factory<'_>, types: &EventTypes, name: &str, help: &str) -> Self {
        let counters = make.counters(name, help, &["event_type"]);
        Self {
            known: types.iter().map(|name| (name.clone(), counters.with_label_values(&[name.as_str()]))).collect(),
            unknown: types.accepts_unknown().then(|| counters.with_label_values(&[UNKNOWN])),
        }
    }

    /// Adds 1.
    pub fn increment(&self, event_type: &EventType) {
        self.add(event_type, 1);
    }

    /// Adds to the counter of a type.
    pub fn add(&self, event_type: &EventType, count: u64) {
        let index = self.known.binary_search_by(|(name, _)| name.cmp(event_type));
        if let Some(counter) = index.map_or(self.unknown.as_ref(), |index| Some(&self.known[index].1)) {
            counter.inc_by(count);
        }
    }
}
