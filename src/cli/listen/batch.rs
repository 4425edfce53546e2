//! Reads the members of a batch.

use axum::http::HeaderMap;
use recadero_core::attempts::batch::BATCH_EVENTS_MAX;
use recadero_core::webhook::header_names::X_WEBHOOK_BATCH;
use serde::Deserialize;
use serde_json::value::RawValue;

/// An event in a batch.
#[derive(Deserialize)]
pub struct Member<'a> {
    pub id: String,
    #[serde(rename = "type")]
    pub event_type: String,
    /// `None` for a test event.
    pub sequence: Option<u64>,
    #[serde(borrow)]
    payload: &'a RawValue,
}

impl Member<'_> {
    /// The payload as it arrived.
    pub fn payload(&self) -> &[u8] {
        self.payload.get().as_bytes()
    }
}

/// `None` if the request is not a valid batch. The header decides, because a single event can have any body.
pub fn members<'a>(headers: &HeaderMap, body: &'a [u8]) -> Option<Vec<Member<'a>>> {
    headers.get(X_WEBHOOK_BATCH)?;
    let Batch { events } = serde_json::from_slice(body).ok()?;
    (1..=usize::from(BATCH_EVENTS_MAX)).contains(&events.len()).then_some(events)
}

#[derive(Deserialize)]
struct Batch<'a> {
    #[serde(borrow)]
    events: Vec<Member<'a>>,
}
