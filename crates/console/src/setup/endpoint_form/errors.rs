//! What is wrong with the form. All errors are listed above it, with links to their fields, and each is shown at its field.

use recadero_api::Problem;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;

use super::conditions::field_name;
use crate::layout::problem::{Explanation, explain};
use crate::texts::{Text, Texts};
use crate::widgets::event_names;

/// The errors of a form that was refused.
#[derive(Default)]
pub struct FormErrors {
    /// Errors in fields, in the order of the fields.
    pub fields: Vec<FieldError>,
    /// An error that is not about a field.
    pub other: Option<Explanation>,
}

pub struct FieldError {
    position: usize,
    /// The id of the form's field.
    pub id: String,
    pub label: String,
    pub text: String,
}

impl FormErrors {
    pub fn new(texts: &Texts, types: &EventTypes, problem: &Problem) -> Self {
        let mut errors = Self::default();
        for problem in problem.all() {
            let explanation = explain(texts, problem);
            match FieldError::new(texts, types, problem.field().unwrap_or_default(), &explanation.text) {
                Some(error) => errors.fields.push(error),
                None => errors.other = Some(explanation),
            }
        }
        errors.fields.sort_by_key(|error| error.position);
        errors
    }

    /// The error of the field with this id.
    pub fn of(&self, id: &str) -> Option<&str> {
        self.fields.iter().find(|error| error.id == id).map(|error| error.text.as_str())
    }
}

impl FieldError {
    /// Returns `None` if the form has no such field. `field` is its name in the problem.
    fn new(texts: &Texts, types: &EventTypes, field: &str, text: &str) -> Option<Self> {
        let fields: [(&str, Text); 25] = [
            ("url", texts.endpoint_form.url),
            ("move_credentials", texts.endpoint_form.credentials),
            ("format", texts.chat.format),
            ("events", texts.terms.events),
            ("conditions", texts.conditions.title),
            ("description", texts.endpoint_form.description),
            ("success", texts.settings.success),
            ("timeout_seconds", texts.endpoint_form.timeout),
            ("lanes", texts.terms.lanes),
            ("batch", texts.batches.title),
            ("batch.max_events", texts.batches.max_events),
            ("batch.max_bytes", texts.batches.max_bytes),
            ("rate.events", texts.rate.events),
            ("rate.per_seconds", texts.rate.per_seconds),
            ("rate.burst", texts.rate.burst),
            ("auth.username", texts.auth.username),
            ("auth.password", texts.auth.password),
            ("auth.token_url", texts.auth.token_url),
            ("auth.client_id", texts.auth.client_id),
            ("auth.client_secret", texts.auth.client_secret),
            ("auth.scope", texts.auth.scope),
            ("auth.params", texts.auth.params),
            ("client_certificate.certificate", texts.certificate.certificate),
            ("client_certificate.private_key", texts.certificate.private_key),
            ("headers", texts.terms.custom_headers),
        ];
        // The form finds some mistakes in a condition, and the API the others.
        let of_form = field.strip_prefix("condition/").and_then(|rest| rest.rsplit_once('/'));
        let condition = of_form.or_else(|| Some((field.strip_prefix("conditions.")?, "pattern")));
        let known = if condition.is_some() { "conditions" } else { field };
        let position = fields.iter().position(|(name, _)| *name == known)?;
        let (id, label) = match condition {
            Some((event_type, part)) => {
                (field_name(event_type, part), event_names::name(texts, types, &EventType::trusted(event_type)))
            }
            None => (field.replace('.', "_"), fields[position].1.to_owned()),
        };
        Some(Self { position, id, label, text: text.to_owned() })
    }
}
