//! Warns about conditions that cannot match, as far as the events are known, and about wildcards without types.
//!
//! The settings list all warnings. The form has those of a pattern at its field, where they follow what the user types.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::Service;
use recadero_api::request::path::WorkspacePath;
use recadero_core::events::event_types::EventTypes;
use recadero_core::routing::conditions::{Mismatch, PathWarning, Pattern, ValueKind};
use recadero_core::routing::no_effect::{self, NoEffect};
use recadero_core::store::records::Endpoint;

use super::endpoint_form::conditions::ConditionForm;
use crate::access::form::Submission;
use crate::layout::page::{Page, show};
use crate::texts::Texts;
use crate::widgets::event_names::name;

/// The warnings about the patterns in a form.
#[derive(Default)]
pub struct FormWarnings {
    /// Each sentence with its event type.
    sentences: Vec<(String, String)>,
}

/// A part of a form, below the field of a pattern.
#[derive(Template)]
#[template(
    source = r#"{% for sentence in sentences %}<p class="field-question">{{ sentence }}</p>{% endfor %}"#,
    ext = "html"
)]
pub struct FieldWarnings {
    sentences: Vec<String>,
}

/// The template escapes its values.
impl HtmlSafe for FieldWarnings {}

impl FormWarnings {
    /// A pattern that is invalid has none. It gets an error when the form is saved.
    pub fn find(texts: &Texts, types: &EventTypes, conditions: &ConditionForm) -> Self {
        let mut sentences = Vec::new();
        for (event_type, condition) in conditions.iter() {
            if let Some(description) = types.description(event_type.as_str())
                && let Ok(pattern) = Pattern::parse(&condition.pattern)
            {
                let warnings = pattern.warnings(description).into_iter();
                sentences.extend(warnings.map(|warning| (event_type.to_string(), sentence(texts, types, &warning))));
            }
        }
        Self { sentences }
    }

    pub fn of(&self, event_type: &str) -> FieldWarnings {
        let own = self.sentences.iter().filter(|(about, _)| about == event_type);
        FieldWarnings { sentences: own.map(|(_, sentence)| sentence.clone()).collect() }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/warnings", post(update))
}

/// A sentence for each such path and wildcard.
pub fn condition_warnings(service: &Service, texts: &'static Texts, endpoint: &Endpoint) -> Vec<String> {
    let types = &service.event_types;
    let paths = endpoint.config.conditions.warnings(types).map(|warning| sentence(texts, types, &warning));
    let without_effect = no_effect::find(&endpoint.config.events, &endpoint.config.conditions, types);
    let wildcards = without_effect.into_iter().filter_map(|it| match it {
        NoEffect::Wildcard { wildcard, .. } => Some((texts.conditions.unmatched_wildcard)(wildcard.as_str())),
        // The list of event types marks such a condition.
        _ => None,
    });
    paths.chain(wildcards).collect()
}

/// Checks a pattern as the user types. The request has only that field.
async fn update(
    page: Page,
    _: WorkspacePath,
    State(service): State<Arc<Service>>,
    Submission { form, .. }: Submission,
) -> Response {
    let types = &service.event_types;
    let warnings = FormWarnings::find(page.texts, types, &ConditionForm::from_form(types, &form));
    show(&FieldWarnings { sentences: warnings.sentences.into_iter().map(|(_, sentence)| sentence).collect() })
}

fn sentence(texts: &Texts, types: &EventTypes, PathWarning { event_type, path, mismatch }: &PathWarning) -> String {
    let name = name(texts, types, event_type);
    match mismatch {
        Mismatch::UnknownPath { nearest } => (texts.conditions.unknown_path)(&name, path, nearest),
        Mismatch::OtherKind(ValueKind::Text) => (texts.conditions.is_text)(&name, path),
        Mismatch::OtherKind(ValueKind::Number) => (texts.conditions.is_number)(&name, path),
        Mismatch::OtherKind(ValueKind::Boolean) => (texts.conditions.is_boolean)(&name, path),
    }
}
