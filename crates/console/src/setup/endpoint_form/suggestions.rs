//! The values that the fields of conditions suggest. A condition must have the platform's exact word, which nobody can guess.
//!
//! Those who may read payloads get the values of recent events, and of those that the webhook's conditions have excluded.
//! Without such events, and for everybody else, they are the sample's.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use recadero_api::Service;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::routing::categories::Category;
use serde_json::Value;

use super::conditions::{category_value, has_usual_fields, usual_values};
use crate::layout::page::Page;

/// The number of values that a field suggests.
const VALUES_MAX: usize = 8;

/// Larger bodies are not parsed, so that the form opens quickly.
const BODY_BYTES_MAX: usize = 64 << 10;

/// The suggestions, by the name of their field.
pub struct Suggestions(BTreeMap<String, Suggestion>);

#[derive(Default)]
pub struct Suggestion {
    /// The most frequent first.
    pub values: Vec<String>,
    /// Whether they come from recent events.
    pub is_recent: bool,
    /// The values of events that the webhook's conditions have excluded.
    pub excluded: Vec<String>,
}

impl Suggestion {
    /// Each value once.
    pub fn all(&self) -> Vec<&String> {
        let others = self.values.iter().filter(|value| !self.excluded.contains(value));
        self.excluded.iter().chain(others).collect()
    }
}

impl Suggestions {
    /// `endpoint` is the one that the form edits.
    pub async fn find(service: &Service, page: &Page, workspace: &WorkspaceId, endpoint: Option<&EndpointId>) -> Self {
        let types: Vec<_> = service.event_types.iter().filter(|it| has_usual_fields(it.as_str())).cloned().collect();
        let mut suggestions = Self::of_samples(&service.event_types, &types);
        if page.may_read_payloads() && !types.is_empty() {
            // The form is needed even if the events cannot be read.
            let events = service.recent_events(workspace, endpoint, &types).await.unwrap_or_default();
            let small = events.iter().filter(|event| event.body.len() <= BODY_BYTES_MAX);
            suggestions.0.extend(Self::of(small.map(|event| (&event.event_type, &event.body[..])), true).0);
            if let Some(endpoint) = endpoint {
                suggestions.add_excluded(&service.excluded_categories(workspace, endpoint).await.unwrap_or_default());
            }
        }
        suggestions
    }

    pub fn get(&self, field: &str) -> Option<&Suggestion> {
        self.0.get(field)
    }

    fn add_excluded(&mut self, categories: &[Category]) {
        for (field, value) in categories.iter().filter_map(category_value) {
            let suggestion = self.0.entry(field).or_default();
            // The sample's value may be the one that has led the owner astray.
            if !suggestion.is_recent {
                suggestion.values.clear();
            }
            if suggestion.excluded.len() < VALUES_MAX {
                suggestion.excluded.push(value);
            }
        }
    }

    fn of_samples(catalogue: &EventTypes, types: &[EventType]) -> Self {
        let described = types.iter().filter_map(|event_type| catalogue.description(event_type.as_str()));
        Self::of(described.map(|it| (&it.event_type, it.sample.as_bytes())), false)
    }

    fn of<'a>(events: impl Iterator<Item = (&'a EventType, &'a [u8])>, is_recent: bool) -> Self {
        let mut counts: BTreeMap<String, BTreeMap<String, usize>> = BTreeMap::new();
        for (event_type, body) in events {
            let body: Value = serde_json::from_slice(body).unwrap_or_default();
            for (field, value) in usual_values(event_type.as_str(), &body) {
                *counts.entry(field).or_default().entry(value).or_default() += 1;
            }
        }
        let suggestion = |(field, counts): (String, BTreeMap<String, usize>)| {
            let mut counts = Vec::from_iter(counts);
            counts.sort_by_key(|(_, count)| Reverse(*count));
            let values = counts.into_iter().take(VALUES_MAX).map(|(value, _)| value).collect();
            (field, Suggestion { values, is_recent, excluded: Vec::new() })
        };
        Self(counts.into_iter().map(suggestion).collect())
    }
}
