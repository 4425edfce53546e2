//! The categories of an event, such as its channel: what the usual conditions are about.
//!
//! A condition must have the platform's exact word. If it has another, it excludes every event, and none is kept from which its
//! owner could learn the word. So the categories of excluded events are kept with their [counts](crate::store::condition_counts).
//!
//! Rejected: keeping the value at every path that a condition tests. It can be personal data, which an erasure would have to find.

use super::conditions::Content;
use crate::ids::EventType;

/// The longest value that is kept, in bytes.
const VALUE_BYTES_MAX: usize = 60;

/// A field of built-in events that has few values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CategoryField {
    MessageType,
    Channel,
    Sender,
    ClosedBy,
    Tag,
}

/// What an event of a type has in such a field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Category {
    pub event_type: EventType,
    pub field: CategoryField,
    pub value: String,
}

impl CategoryField {
    /// The fields that events of a type have.
    pub fn of_type(event_type: &str) -> &'static [Self] {
        match event_type {
            "message.received" | "message.sent" => &[Self::MessageType, Self::Channel, Self::Sender],
            "conversation.closed" => &[Self::ClosedBy],
            "contact.tag.updated" => &[Self::Tag],
            _ => &[],
        }
    }

    pub fn path(self) -> &'static [&'static str] {
        match self {
            Self::MessageType => &["message", "message", "type"],
            Self::Channel => &["channel", "source"],
            Self::Sender => &["sender", "source"],
            Self::ClosedBy => &["conversation", "closedBySource"],
            Self::Tag => &["tag"],
        }
    }
}

impl Category {
    /// The categories of an event. A value that is long or has control characters is left out. So is a tag, which people type.
    pub fn of_event(event_type: &EventType, body: &[u8]) -> Vec<Self> {
        let content = Content::new(std::str::from_utf8(body).unwrap_or("{}"));
        let category = |field: &CategoryField| {
            let value = content.text_at(field.path())?;
            let is_word = (1..=VALUE_BYTES_MAX).contains(&value.len()) && !value.contains(char::is_control);
            is_word.then(|| Self { event_type: event_type.clone(), field: *field, value: value.to_owned() })
        };
        let fields = CategoryField::of_type(event_type.as_str()).iter().filter(|field| **field != CategoryField::Tag);
        fields.filter_map(category).collect()
    }

    /// The category as it is stored, such as `message.sent channel.source telegram`.
    pub fn to_line(&self) -> String {
        format!("{} {} {}", self.event_type, self.field.path().join("."), self.value)
    }

    /// Reads what [`Self::to_line`] has written. `None` for a field that this release does not know.
    pub fn from_line(line: &str) -> Option<Self> {
        let (event_type, rest) = line.split_once(' ')?;
        let (path, value) = rest.split_once(' ')?;
        let field = CategoryField::of_type(event_type).iter().find(|field| field.path().join(".") == path)?;
        Some(Self { event_type: EventType::trusted(event_type), field: *field, value: value.to_owned() })
    }
}
