//! What became of an endpoint's events, by their sequence numbers. With it, a receiver can prove that it missed nothing.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::ids::{EventId, EventType};
use recadero_core::process::clock::rfc3339;
use recadero_core::store::history::PastEvent;
use serde::Serialize;
use utoipa::ToSchema;

use crate::request::page::{Page, PageParams, Params};
use crate::request::path::EndpointPath;
use crate::{Code, Problem, Service};

/// The highest number of an event. Clients often have signed integers only.
const SEQUENCE_MAX: u64 = u64::MAX >> 1;

/// An event and what became of it.
#[derive(Serialize, ToSchema)]
#[schema(as = SequenceEntry)]
pub struct SequenceEntryView {
    /// The sequence number, as in the header `X-Webhook-Sequence`.
    sequence: u64,
    /// The id of the event.
    #[schema(value_type = String)]
    event_id: EventId,
    /// The type of the event.
    #[schema(value_type = String)]
    event_type: EventType,
    /// `waiting`, `delivered`, `skipped` or `dropped`. If a dropped event is resent, the copy has a number of its own.
    state: &'static str,
    /// Why the event was skipped or dropped. Null if it was not.
    reason: Option<&'static str>,
    /// When the event reached this state.
    #[schema(format = DateTime)]
    at: String,
}

impl From<PastEvent> for SequenceEntryView {
    fn from(event: PastEvent) -> Self {
        Self {
            sequence: event.seq,
            event_id: event.id,
            event_type: event.event_type,
            state: event.state.as_str(),
            reason: event.state.reason(),
            at: rfc3339(event.at_ms),
        }
    }
}

/// List events by sequence number
///
/// Lists what became of the events after a sequence number, in the order of their numbers. Compare the list with the
/// numbers in the header `X-Webhook-Sequence` to find events that your receiver has missed.
///
/// Numbers that are missing in the list are no longer known. A page can therefore have fewer items than `limit`, or none,
/// and still have a `next_cursor`.
///
/// An event is known while it is in a lane, in the attempts log, among the last `RECADERO_LOG_EVENTS` drops, or in the
/// archive. A page is `incomplete` if a gap in the archive may hide one of its numbers, or a higher one.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/sequence",
    operation_id = "list_sequence",
    tag = "Logs",
    params(
        EndpointPath,
        PageParams,
        ("after" = Option<u64>, Query, nullable = false,
            description = "Only return events with a higher sequence number. Defaults to 0."),
    ),
    responses((status = 200, body = Page<SequenceEntryView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    params: Params,
) -> Result<Json<Page<SequenceEntryView>>, Problem> {
    params.allow_only(&["limit", "cursor", "after"])?;
    let limit = params.limit()?;
    let after = params.get("after").map_or(Ok(0), |text| {
        let invalid = || Problem::with_field(Code::InvalidQuery, "after", "must be a sequence number");
        text.parse().ok().filter(|after| *after <= SEQUENCE_MAX).ok_or_else(invalid)
    })?;
    let after = params.cursor(|text| text.parse().ok())?.unwrap_or(after);
    let endpoint = service.endpoint(&at.workspace, &at.endpoint).await?;
    let page = service.history(&at.workspace).sequence(&endpoint, after, limit).await?;
    let incomplete = page.missing.is_incomplete();
    let data = page.rows.into_iter().map(SequenceEntryView::from).collect();
    Ok(Json(Page { incomplete, ..Page::with_cursor(data, page.next.map(|next| next.to_string())) }))
}
