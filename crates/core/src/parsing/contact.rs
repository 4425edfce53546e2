//! The person whom a payload is about: its member `contact`.
//!
//! Only texts and numbers are the contact's own. An object within it, such as `assignee`, can be somebody else.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

/// The fields of a contact, as the payload has them.
pub struct Contact<'a>(BTreeMap<String, &'a RawValue>);

#[derive(Deserialize)]
struct Payload<'a> {
    #[serde(borrow)]
    contact: BTreeMap<String, &'a RawValue>,
}

impl<'a> Contact<'a> {
    /// Returns `None` if the payload has no such object.
    pub fn of(payload: &'a [u8]) -> Option<Self> {
        let Payload { mut contact } = serde_json::from_slice(payload).ok()?;
        contact.retain(|_, value| value.get().starts_with(|first| matches!(first, '"' | '-' | '0'..='9')));
        Some(Self(contact))
    }

    /// The text or the number in a field. It is empty if the field has neither.
    pub fn field(&self, name: &str) -> String {
        match self.0.get(name).map(|value| value.get()) {
            Some(text) if text.starts_with('"') => serde_json::from_str(text).unwrap_or_default(),
            number => number.unwrap_or_default().to_owned(),
        }
    }

    /// The JSON of each text and number.
    pub(super) fn values(&self) -> impl Iterator<Item = &'a str> {
        self.0.values().map(|value| value.get())
    }
}
