//! The place of a waiting event in the queue, and what it waits for.

use recadero_api::Service;
use recadero_core::store::queue_place::QueuePlace;
use recadero_core::store::records::Endpoint;

use crate::events::retries::{Retry, is_held, retry};
use crate::texts::{Text, Texts};

pub struct QueuePlaceView {
    /// The name of the lane, if the endpoint has several.
    pub lane: Option<String>,
    /// How many events are sent before this one.
    pub ahead: String,
    /// The retry of the first event in the lane, and whether that is this event.
    pub retry: Option<(Retry, bool)>,
    /// Why nothing is sent, apart from a retry.
    pub held: Option<Text>,
}

impl QueuePlaceView {
    pub fn new(service: &Service, texts: &Texts, endpoint: &Endpoint, place: &QueuePlace) -> Self {
        let is_held = is_held(endpoint, &place.lane);
        let held = match (endpoint.paused, endpoint.disabled.is_some()) {
            (true, _) => Some(texts.queue.held_by_plan),
            (_, true) => Some(texts.queue.held_by_disabling),
            _ if is_held => Some(texts.queue.held_by_failure),
            _ if place.waits_for_older_lanes => Some(texts.queue.held_by_older_lanes),
            _ => None,
        };
        let first = place.retry.as_ref().filter(|_| held.is_none());
        let has_several_lanes = endpoint.config.lanes > 1 || place.waits_for_older_lanes;
        Self {
            lane: has_several_lanes.then(|| (texts.queue.lane)(place.lane.index + 1)),
            ahead: (texts.queue.ahead)(place.events_ahead),
            retry: first.map(|first| (retry(texts, first, false, is_held, service.now_ms()), place.events_ahead == 0)),
            held,
        }
    }
}
