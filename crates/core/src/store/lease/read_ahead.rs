//! Events that a store has read before they are needed.

use std::fmt;
use std::sync::Arc;

use crate::store::queued_event::QueuedEvent;

/// The events behind the head of a leased lane, as far as the store has already read them. Each lease passes them on to
/// the next commit, so a store does not have to read the events of a busy lane one by one.
///
/// They may have been dropped since. The store decides which event is next, and only takes its content from here.
#[derive(Clone, Default)]
pub struct ReadAhead {
    /// Each with its number, in order.
    events: Arc<[(u64, Arc<QueuedEvent>)]>,
    /// The position of the first event that is still needed.
    start: usize,
}

impl ReadAhead {
    /// Wraps events that were read in order, each with its number.
    pub fn new(events: Vec<(u64, Arc<QueuedEvent>)>) -> Self {
        Self { events: events.into(), start: 0 }
    }

    /// The number of events that were read together, including those that are no longer needed.
    pub fn events_read(&self) -> usize {
        self.events.len()
    }

    /// The size of their bodies.
    pub fn bytes(&self) -> usize {
        self.events.iter().map(|(_, event)| event.body.len()).sum()
    }

    /// Whether all events have been used.
    pub fn is_used_up(&self) -> bool {
        self.start >= self.events.len()
    }

    /// Returns the event with this number, and the events behind it.
    pub fn get(&self, seq: u64) -> Option<(Arc<QueuedEvent>, Self)> {
        let position = self.start + self.events[self.start..].iter().position(|(number, _)| *number == seq)?;
        let (_, event) = &self.events[position];
        Some((event.clone(), Self { events: self.events.clone(), start: position + 1 }))
    }
}

impl fmt::Debug for ReadAhead {
    /// Omits the events. They are an optimisation, and not part of what a lease means.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ReadAhead")
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::ids::{EventId, EventType};

    fn event(id: u64) -> (u64, Arc<QueuedEvent>) {
        let event = QueuedEvent {
            id: EventId::trusted(id.to_string()),
            event_type: EventType::trusted("message.sent"),
            contact: None,
            traceparent: None,
            at_ms: 0,
            waited_ms: 0,
            resend: false,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body: Bytes::new(),
        };
        (id, Arc::new(event))
    }

    #[test]
    fn events_that_were_dropped_are_skipped() {
        let read_ahead = ReadAhead::new([3, 4, 7].map(event).to_vec());
        let (found, rest) = read_ahead.get(4).unwrap();
        assert_eq!(found.id.as_str(), "4");
        assert!(rest.get(3).is_none());
        assert!(rest.get(5).is_none());
        assert_eq!(rest.get(7).unwrap().0.id.as_str(), "7");
    }
}
