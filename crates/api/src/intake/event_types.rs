//! Event types: lists the catalogue, and checks whether a workspace's plan includes the types that it subscribes to.

use std::sync::Arc;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use recadero_core::events::event_types::{Description, Translations};
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use utoipa::ToSchema;

use crate::request::page::Page;
use crate::{Code, Problem, ProblemReason, Service};

/// An event type. Types from `RECADERO_EXTRA_EVENT_TYPES` have no description: their name is the type itself.
#[derive(Serialize, ToSchema)]
#[schema(as = EventType)]
pub struct EventTypeView {
    /// The event type, as it appears in events and subscriptions.
    #[schema(value_type = String)]
    event_type: EventType,
    /// The display names.
    names: TranslatedText,
    /// What the events are used for. Null if there is no description.
    uses: Option<TranslatedText>,
    /// A sample event of this type, as it is delivered.
    #[schema(value_type = Option<Object>)]
    sample: Option<Box<RawValue>>,
    /// The JSON Schema of the events, if there is one. Events are delivered even if they do not match it.
    #[schema(value_type = Option<Object>)]
    schema: Option<Box<RawValue>>,
    /// Whether new subscriptions should use another type. Existing ones keep working.
    deprecated: bool,
    /// The plans that include this type. Null if all plans with webhooks do.
    plans: Option<Vec<String>>,
}

/// A text in English and Spanish.
#[derive(Serialize, ToSchema)]
struct TranslatedText {
    /// The English text.
    en: String,
    /// The Spanish text.
    es: String,
}

impl From<&Translations> for TranslatedText {
    fn from(Translations { en, es }: &Translations) -> Self {
        Self { en: en.clone(), es: es.clone() }
    }
}

impl From<&Description> for EventTypeView {
    fn from(description: &Description) -> Self {
        let Description { event_type, names, uses, sample, deprecated, plans, .. } = description;
        Self {
            event_type: event_type.clone(),
            names: names.into(),
            uses: (!uses.en.is_empty()).then(|| uses.into()),
            sample: RawValue::from_string(sample.clone()).ok(),
            schema: description.parsed_schema().and_then(|schema| to_raw_value(&schema).ok()),
            deprecated: *deprecated,
            plans: (!plans.is_empty()).then(|| plans.clone()),
        }
    }
}

impl From<&EventType> for EventTypeView {
    fn from(event_type: &EventType) -> Self {
        Self {
            event_type: event_type.clone(),
            names: TranslatedText { en: event_type.to_string(), es: event_type.to_string() },
            uses: None,
            sample: None,
            schema: None,
            deprecated: false,
            plans: None,
        }
    }
}

/// List event types
///
/// Lists the standard event types, then those that were added to this installation: first the types with a description,
/// then the others, each in alphabetical order.
#[utoipa::path(
    get,
    path = "/v1/event-types",
    operation_id = "list_event_types",
    tag = "Events",
    responses((status = 200, body = Page<EventTypeView>)),
)]
pub async fn list(State(service): State<Arc<Service>>) -> impl IntoResponse {
    let body = service.listed_event_types.get_or_init(|| {
        let described = service.event_types.descriptions().iter().map(EventTypeView::from);
        let page = Page::whole(described.chain(service.event_types.undescribed().map(EventTypeView::from)).collect());
        serde_json::to_vec(&page).expect("a page is JSON").into()
    });
    ([(CONTENT_TYPE, "application/json")], body.clone())
}

impl Service {
    /// Returns an error if the workspace's plan lacks one of the subscribed event types. An endpoint keeps the types that
    /// it already has, so that a form can send them again.
    pub async fn require_event_types(
        &self,
        workspace: &WorkspaceId,
        endpoint: Option<&EndpointId>,
        subscribed: &[EventType],
    ) -> Result<(), Problem> {
        let mut described =
            subscribed.iter().filter_map(|event_type| self.event_types.description(event_type.as_str()));
        if described.all(|description| description.plans.is_empty()) {
            return Ok(());
        }
        let present = match endpoint {
            Some(endpoint) => self.endpoint(workspace, endpoint).await?.config.events,
            None => Vec::new(),
        };
        self.check_event_types(&self.plan(workspace).await?, &present, subscribed)
    }

    /// Returns an error if a plan lacks one of the subscribed event types that are not present yet.
    pub(crate) fn check_event_types(
        &self,
        plan: &str,
        present: &[EventType],
        subscribed: &[EventType],
    ) -> Result<(), Problem> {
        let new = subscribed.iter().filter(|event_type| !present.contains(event_type));
        let mut described = new.filter_map(|event_type| self.event_types.description(event_type.as_str()));
        let Some(Description { event_type, plans, .. }) = described.find(|it| !it.is_in_plan(plan)) else {
            return Ok(());
        };
        let plans = plans.join(", ");
        let sentence = format!("the workspace's plan, {plan}, does not include {event_type}; these plans do: {plans}");
        Err(Problem::with_field(Code::PlanRequired, "events", sentence)
            .with_reason(ProblemReason::EventTypeNotInPlan { event_type: event_type.to_string(), plans }))
    }

    /// The plan of a workspace, or the default one if it was never set.
    pub async fn plan(&self, workspace: &WorkspaceId) -> Result<String, Problem> {
        Ok(self.workspace(workspace).await?.record.plan)
    }
}
