//! Where a waiting event is in the queue, as the API shows it.

use recadero_core::ids::EventId;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::queue_place::QueuePlace;
use recadero_core::store::retrying_lane::RetryingLane;
use serde::Serialize;
use utoipa::ToSchema;

/// The place of a waiting event in its lane.
#[derive(Serialize, ToSchema)]
#[schema(as = QueuePlace)]
pub struct QueuePlaceView {
    /// The number of events in the lane that are sent before this one.
    events_ahead: u64,
    /// The retry that the lane waits for. Null if its first event has not failed.
    retry: Option<RetryView>,
}

/// The retry of the first event in a lane. The events behind it wait until it is delivered or dropped.
#[derive(Serialize, ToSchema)]
#[schema(as = Retry)]
pub struct RetryView {
    /// The id of the first event.
    #[schema(value_type = String)]
    event_id: EventId,
    /// The number of its next attempt, or of the one in progress.
    attempt: u32,
    /// When that attempt is due. Null if it is in progress, or if nothing is sent to the endpoint.
    #[schema(format = DateTime)]
    due_at: Option<String>,
}

impl From<QueuePlace> for QueuePlaceView {
    fn from(place: QueuePlace) -> Self {
        let retry = |RetryingLane { event, attempt, due_ms, .. }| RetryView {
            event_id: event,
            attempt,
            due_at: due_ms.map(rfc3339),
        };
        Self { events_ahead: place.events_ahead, retry: place.retry.map(retry) }
    }
}
