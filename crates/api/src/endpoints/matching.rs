//! Tries a condition on recent events, before it is set.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::routing::categories::Category;
use recadero_core::routing::conditions::{Content, Pattern, PatternJson};
use recadero_core::store::queued_event::QueuedEvent;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::document::schemas;
use crate::request::body::Body;
use crate::request::fields;
use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// The number of events that a condition is tried on.
const EVENTS_MAX: usize = 50;

/// The number of endpoints whose events are used. An endpoint that has a condition already does not get the others.
const ENDPOINTS_MAX: usize = 8;

/// The condition to try.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Trial {
    /// The event type that the condition is for.
    #[schema(schema_with = schemas::published_type)]
    event_type: String,
    /// The condition.
    #[schema(schema_with = schemas::pattern)]
    pattern: PatternJson,
}

/// The events that fulfil a condition.
#[derive(Serialize, ToSchema)]
#[schema(as = TrialResult)]
pub struct TrialView {
    /// The number of events that fulfil the condition.
    matched: usize,
    /// The last events of the type, newest first, at most 50.
    data: Vec<TriedEvent>,
    /// Values of the events of the type that the endpoint's conditions have excluded in the last 24 hours, by path. Such events
    /// cannot be tried. Only a few values of the message type, channel and sender, and of who closed a conversation, are known.
    excluded_values: BTreeMap<String, Vec<String>>,
}

/// An event that a condition was tried on.
#[derive(Serialize, ToSchema)]
pub struct TriedEvent {
    /// The id of the event.
    #[schema(value_type = String)]
    pub event_id: EventId,
    /// When the event was received.
    #[schema(format = DateTime)]
    received_at: String,
    /// The same in Unix milliseconds.
    #[serde(skip)]
    pub received_ms: u64,
    /// Whether it fulfils the condition.
    pub matches: bool,
}

/// Try a condition
///
/// Says which of the workspace's last 50 events of a type would have been sent to the endpoint with this condition. Only
/// events whose payload is kept can be used. Nothing is changed.
///
/// This needs the scopes `endpoints:write` and `payloads:read`.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/match",
    operation_id = "try_condition",
    tag = "Endpoints",
    params(EndpointPath),
    request_body = Trial,
    responses((status = 200, body = TrialView)),
)]
pub async fn try_condition(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    Body(trial): Body<Trial>,
) -> Result<Json<TrialView>, Problem> {
    service.endpoint(&at.workspace, &at.endpoint).await?;
    let event_type = fields::known_event_type(&service.event_types, "event_type", &trial.event_type)?;
    let pattern = fields::pattern("pattern", &trial.pattern)?;
    let data = service.try_condition(&at.workspace, Some(&at.endpoint), &event_type, Some(&pattern)).await?;
    let mut excluded_values: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for category in service.excluded_categories(&at.workspace, &at.endpoint).await? {
        if category.event_type == event_type {
            excluded_values.entry(category.field.path().join(".")).or_default().push(category.value);
        }
    }
    Ok(Json(TrialView { matched: data.iter().filter(|event| event.matches).count(), data, excluded_values }))
}

impl Service {
    /// Tries a condition on the last events of a type, newest first. Without a condition, all match. Events of `endpoint`
    /// are always among them.
    pub async fn try_condition(
        &self,
        workspace: &WorkspaceId,
        endpoint: Option<&EndpointId>,
        event_type: &EventType,
        pattern: Option<&Pattern>,
    ) -> Result<Vec<TriedEvent>, Problem> {
        let events = self.recent_events(workspace, endpoint, std::slice::from_ref(event_type)).await?;
        let tried = events.into_iter().map(|event| TriedEvent {
            matches: pattern.is_none_or(|pattern| matches(pattern, &event.body)),
            received_at: rfc3339(event.at_ms),
            received_ms: event.at_ms,
            event_id: event.id,
        });
        Ok(tried.collect())
    }

    /// The categories of the events that an endpoint's conditions have excluded in the last 24 hours, the latest hour first.
    pub async fn excluded_categories(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<Vec<Category>, Problem> {
        let hours = self.store.condition_hours(workspace, endpoint).await?;
        let mut seen = BTreeSet::new();
        let categories = hours.into_iter().rev().flat_map(|hour| hour.excluded);
        Ok(categories.filter(|category| seen.insert(category.to_line())).collect())
    }

    /// The last events of these types whose payloads are kept, newest first. Events of `endpoint` are always among them.
    pub async fn recent_events(
        &self,
        workspace: &WorkspaceId,
        endpoint: Option<&EndpointId>,
        types: &[EventType],
    ) -> Result<Vec<QueuedEvent>, Problem> {
        let routes = self.store.routing(workspace).await?.routes;
        let others = routes.iter().map(|route| &route.endpoint).filter(|other| Some(*other) != endpoint);
        let mut events: Vec<QueuedEvent> = Vec::new();
        let mut seen = BTreeSet::new();
        for endpoint in endpoint.into_iter().chain(others).take(ENDPOINTS_MAX) {
            let kept = self.store.kept_payloads(workspace, endpoint, EVENTS_MAX).await?.into_iter();
            events.extend(kept.filter(|event| types.contains(&event.event_type) && seen.insert(event.id.clone())));
        }
        events.sort_by_key(|event| std::cmp::Reverse(event.at_ms));
        events.truncate(EVENTS_MAX * types.len());
        Ok(events)
    }
}

/// Whether a body fulfils a condition.
pub fn matches(pattern: &Pattern, body: &[u8]) -> bool {
    std::str::from_utf8(body).is_ok_and(|body| pattern.matches(&Content::new(body)))
}
