//! Where an event waits. It shows the owner of an endpoint when an event will be sent.

use crate::ids::LaneId;
use crate::store::queued_event::QueuedEvent;
use crate::store::retrying_lane::RetryingLane;

/// An event whose payload an endpoint still has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocatedEvent {
    pub event: QueuedEvent,
    /// Its place in the queue. `None` if it was delivered, skipped or dropped.
    pub place: Option<QueuePlace>,
}

/// The place of an event in its lane, and what the lane waits for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueuePlace {
    pub lane: LaneId,
    /// The number of events in the lane that are sent before this one.
    pub events_ahead: u64,
    /// The lane's retry, if its first event has failed and is being retried.
    pub retry: Option<RetryingLane>,
    /// Whether the lane waits until the events of an older lane generation are gone.
    pub waits_for_older_lanes: bool,
}
