//! The demo's traffic: a continuous stream of sample events of all types.

use std::time::Duration;

use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use recadero_core::ids::{EventId, EventType, WorkspaceId};
use recadero_core::messaging::publisher::{DEFAULT_EXCHANGE, OutgoingMessage, Publisher};
use recadero_memory::broker::LocalBroker;
use tokio_util::sync::CancellationToken;

/// Publishes a sample event at each `interval`, with the event types in turn, until `stop` is cancelled.
pub async fn publish_samples(broker: LocalBroker, workspace: WorkspaceId, interval: Duration, stop: CancellationToken) {
    for known in KNOWN_EVENT_TYPES.iter().cycle() {
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = tokio::time::sleep(interval) => {}
        }
        let event_type = EventType::trusted(known.event_type);
        // An event with the sample's own id would be ignored as a duplicate.
        let body = known.with_id(&EventId::trusted(uuid::Uuid::now_v7().to_string()));
        let message = OutgoingMessage::event(DEFAULT_EXCHANGE, &workspace, &event_type, None, body.into());
        if let Err(error) = broker.publish(vec![message]).await {
            tracing::warn!(%error, "cannot publish a sample event");
        }
    }
}
