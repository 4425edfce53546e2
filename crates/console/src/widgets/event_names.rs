//! Event types with their names for people.

use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::settings::subscription::ALL_EVENTS;

use super::body::format_json;
use crate::texts::Texts;

/// The number of types up to which pages show all of them with their samples.
const SHORT_CATALOGUE_MAX: usize = 30;

/// The number of types up to which a filter has a list of them. With more, the type is typed.
const OPTIONS_MAX: usize = 300;

/// An event type in a list to choose from.
pub struct Choice {
    pub event_type: String,
    /// Empty for a type without a description (`RECADERO_EXTRA_EVENT_TYPES`).
    pub name: String,
    /// What customers use it for. Can be empty.
    pub uses: String,
    /// An event of this type, as it is delivered. Empty until [`Choice::with_sample`] has found one.
    pub sample: String,
    pub is_selected: bool,
    pub is_deprecated: bool,
    /// The plans that include the type. Empty if all plans with webhooks do.
    plans: Vec<String>,
}

impl Choice {
    /// Adds the sample, if the type has one. All samples of a catalogue can be megabytes.
    pub fn with_sample(self, types: &EventTypes) -> Self {
        let sample = types.description(&self.event_type).map(|description| format_json(&description.sample).text);
        Self { sample: sample.unwrap_or_default(), ..self }
    }

    /// The plans that include the type, if this one does not.
    pub fn plans_instead_of(&self, plan: &str) -> Option<String> {
        let is_included =
            self.plans.is_empty() || self.plans.iter().any(|included| included.eq_ignore_ascii_case(plan));
        (!is_included).then(|| self.plans.join(", "))
    }
}

/// The name of an event type or a subscription. A wildcard or a type without a description has no other name than itself.
pub fn name(texts: &Texts, types: &EventTypes, event_type: &EventType) -> String {
    if event_type.as_str() == ALL_EVENTS {
        return texts.terms.all_events.to_owned();
    }
    let description = types.description(event_type.as_str());
    description.map_or(event_type.as_str(), |description| description.names.get(texts.language)).to_owned()
}

/// Whether a subscription has no checkbox, and is typed instead: a wildcard, or a type that is not in the catalogue.
pub fn is_typed(types: &EventTypes, name: &str) -> bool {
    name != ALL_EVENTS && !types.contains(name)
}

/// Whether there are too many types to show each with its details.
pub fn is_long_catalogue(types: &EventTypes) -> bool {
    types.iter().count() > SHORT_CATALOGUE_MAX
}

/// Whether a subscription includes all event types.
pub fn includes_all(events: &[EventType]) -> bool {
    events.iter().any(|event| event.as_str() == ALL_EVENTS)
}

/// All event types: first the platform's, in its order, then the others.
pub fn choices(texts: &Texts, types: &EventTypes, selected: &[String]) -> Vec<Choice> {
    let is_selected = |event_type: &EventType| selected.iter().any(|selected| selected == event_type.as_str());
    let described = types.descriptions().iter().map(|description| Choice {
        event_type: description.event_type.to_string(),
        name: description.names.get(texts.language).to_owned(),
        uses: description.uses.get(texts.language).to_owned(),
        sample: String::new(),
        is_selected: is_selected(&description.event_type),
        is_deprecated: description.deprecated,
        plans: description.plans.clone(),
    });
    let undescribed = types.undescribed().map(|event_type| Choice {
        event_type: event_type.to_string(),
        name: String::new(),
        uses: String::new(),
        sample: String::new(),
        is_selected: is_selected(event_type),
        is_deprecated: false,
        plans: Vec::new(),
    });
    described.chain(undescribed).collect()
}

/// Event types about the same thing, such as contacts.
pub struct Subject {
    pub name: String,
    /// The subscription to all of them, such as `order.*`. `None` for the types whose names have only one part.
    pub wildcard: Option<String>,
    pub choices: Vec<Choice>,
}

/// All event types by their subject, which is the first part of their names.
pub fn by_subject(texts: &Texts, types: &EventTypes, selected: &[String]) -> Vec<Subject> {
    let mut subjects: Vec<Subject> = Vec::new();
    for choice in choices(texts, types, selected) {
        let prefix = choice.event_type.split_once('.').map(|(prefix, _)| prefix);
        let wildcard = prefix.map(|prefix| format!("{prefix}.*"));
        match subjects.iter_mut().rfind(|subject| subject.wildcard == wildcard) {
            Some(subject) => subject.choices.push(choice),
            None => {
                let name = (texts.endpoint_form.subject)(prefix.unwrap_or_default());
                subjects.push(Subject { name, wildcard, choices: vec![choice] });
            }
        }
    }
    subjects
}

/// All event types with their names, for a list to choose one from. Empty if there are too many.
pub fn options(texts: &Texts, types: &EventTypes) -> Vec<(String, String)> {
    if types.iter().count() > OPTIONS_MAX {
        return Vec::new();
    }
    let choices = choices(texts, types, &[]).into_iter();
    choices.map(|it| (it.event_type.clone(), if it.name.is_empty() { it.event_type } else { it.name })).collect()
}
