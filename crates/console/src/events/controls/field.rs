//! A field under *More filters*.

use recadero_api::Service;

use crate::texts::{Text, Texts};
use crate::widgets::event_names;

pub struct Field {
    /// The name of its parameter.
    pub name: &'static str,
    pub label: Text,
    /// Empty if it is not set.
    pub value: String,
    /// The values to choose from, with their names. Without any, the value is typed.
    pub options: Vec<(String, String)>,
    /// The pattern that a typed value must match, and an example.
    pub format: Option<(&'static str, &'static str)>,
}

impl Field {
    pub fn typed(name: &'static str, label: Text, value: &str) -> Self {
        Self { name, label, value: value.to_owned(), options: Vec::new(), format: None }
    }

    /// A list to choose from. `unset` names the empty value.
    pub fn choice(name: &'static str, label: Text, value: &str, unset: Text, others: Vec<(String, String)>) -> Self {
        let mut options = vec![(String::new(), unset.to_owned())];
        options.extend(others);
        // A link can have a value that is not offered, such as a type that is not accepted any more.
        if !options.iter().any(|(option, _)| option == value) {
            options.push((value.to_owned(), value.to_owned()));
        }
        Self { options, ..Self::typed(name, label, value) }
    }

    pub fn event_type(service: &Service, texts: &Texts, value: &str) -> Self {
        let options = event_names::options(texts, &service.event_types);
        if options.is_empty() {
            return Self::typed("event_type", texts.terms.event_type, value);
        }
        Self::choice("event_type", texts.terms.event_type, value, texts.terms.any, options)
    }

    pub fn is_set(&self) -> bool {
        !self.value.is_empty()
    }

    /// The value as the field shows it.
    pub fn shown_value(&self) -> &str {
        let chosen = self.options.iter().find(|(option, _)| *option == self.value);
        chosen.map_or(&self.value, |(_, name)| name)
    }
}
