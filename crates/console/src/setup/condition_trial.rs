//! Tries the condition in a form on recent events, before it is saved. Each event shows the values that decide.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::endpoints::matching::matches;
use recadero_api::request::fields;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::parsing::text::one_line;
use recadero_core::routing::conditions::Pattern;
use recadero_core::store::queued_event::QueuedEvent;
use serde_json::Value;

use super::endpoint_form::conditions::{ConditionForm, usual_paths, value_at};
use super::exclusions::excluded_values;
use crate::access::form::Submission;
use crate::events::contacts;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::layout::problem::explain;
use crate::texts::Texts;
use crate::widgets::event_names;
use crate::widgets::timestamp::Timestamp;

/// The number of values that are shown of an event.
const VALUES_MAX: usize = 6;

/// The longest label or value, in characters.
const VALUE_CHARS_MAX: usize = 60;

/// The response to a press of the button: a page, of which the script only shows the result.
#[derive(Template)]
#[template(path = "console/setup/condition_trial.html")]
struct Trial {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    result: String,
    /// What the events of the type had that the webhook's saved conditions have excluded.
    excluded: Option<String>,
    events: Vec<TriedEvent>,
}

struct TriedEvent {
    id: EventId,
    received: Timestamp,
    contact: Option<String>,
    /// What it has at the paths of the type's fields and of the condition, with their labels.
    values: Vec<(String, String)>,
    is_match: bool,
}

impl TriedEvent {
    fn new(texts: &Texts, event: &QueuedEvent, pattern: Option<&Pattern>) -> Self {
        let body: Value = serde_json::from_slice(&event.body).unwrap_or_default();
        let condition: Value = pattern.and_then(|it| serde_json::from_str(it.as_str()).ok()).unwrap_or_default();
        let usual = usual_paths(texts, event.event_type.as_str()).into_iter();
        let mut paths: Vec<_> = usual.map(|(path, label)| (path.to_vec(), label.to_owned())).collect();
        add_paths(&condition, &[], &mut paths);
        let shown = |(path, label): &(Vec<&str>, String)| {
            let value = value_at(&body, path)?;
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            Some((one_line(label, VALUE_CHARS_MAX), one_line(&text, VALUE_CHARS_MAX)))
        };
        Self {
            id: event.id.clone(),
            received: Timestamp(event.at_ms),
            contact: contacts::name(event),
            values: paths.iter().filter_map(shown).take(VALUES_MAX).collect(),
            is_match: pattern.is_none_or(|pattern| matches(pattern, &event.body)),
        }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/match", post(try_condition))
}

async fn try_condition(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    Submission { form, .. }: Submission,
) -> Result<Response, Problem> {
    let event_type = fields::known_event_type(&service.event_types, "try", form.get("try"))?;
    let page = page.in_workspace(&service, &workspace).await?;
    let texts = page.texts;
    let pattern = ConditionForm::from_form(&service.event_types, &form).to_pattern(&event_type);
    let pattern = pattern.and_then(|it| it.map(|it| fields::pattern("try", &it)).transpose());
    let mut endpoint = None;
    if !form.get("endpoint").is_empty() {
        let id = EndpointId::trusted(form.get("endpoint"));
        endpoint = Some(service.endpoint_for(page.url_access(), &workspace, &id).await?.id);
    }
    let mut has_excluded = false;
    let mut categories = Vec::new();
    if let Some(endpoint) = &endpoint {
        has_excluded = service.condition_counts(&workspace, endpoint).await?.excluded > 0;
        categories = service.excluded_categories(&workspace, endpoint).await?;
        categories.retain(|category| category.event_type == event_type);
    }
    let (result, events) = match pattern {
        Err(problem) => (explain(texts, &problem).text, Vec::new()),
        Ok(pattern) => {
            let recent =
                service.recent_events(&workspace, endpoint.as_ref(), std::slice::from_ref(&event_type)).await?;
            let tried: Vec<_> = recent.iter().map(|event| TriedEvent::new(texts, event, pattern.as_ref())).collect();
            let matched = tried.iter().filter(|event| event.is_match).count();
            if tried.is_empty() && has_excluded {
                (texts.conditions.only_excluded.to_owned(), tried)
            } else {
                ((texts.conditions.tried)(matched, tried.len()), tried)
            }
        }
    };
    Ok(show(&Trial {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(event_names::name(
            texts,
            &service.event_types,
            &event_type,
        ))]),
        texts,
        result,
        excluded: excluded_values(texts, &categories),
        events,
        page,
    }))
}

/// Adds the paths that a part of a pattern tests, unless they are listed. Their labels are their names joined by dots.
fn add_paths<'a>(pattern: &'a Value, path: &[&'a str], paths: &mut Vec<(Vec<&'a str>, String)>) {
    let Some(fields) = pattern.as_object() else {
        if !path.is_empty() && paths.iter().all(|(listed, _)| listed != path) {
            paths.push((path.to_vec(), path.join(".")));
        }
        return;
    };
    for (name, inner) in fields {
        match inner.as_array() {
            Some(alternatives) if name == "$or" => alternatives.iter().for_each(|it| add_paths(it, path, paths)),
            _ => add_paths(inner, &[path, &[name.as_str()]].concat(), paths),
        }
    }
}
