//! An event in words for a chat channel: a title and a line or two, as plain text.
//!
//! A line whose value is missing is left out, so no sentence has a hole. If no line remains, the message has the event's id.
//!
//! Rejected: a template language. Conditions and loops can fail during a delivery, and somebody would have to debug them.

mod built_in;
mod template;
mod values;

pub use self::template::check as check_template;
use self::values::Values;
use super::event_types::EventTypes;

/// A message, before it is encoded for a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChatMessage {
    /// The name of the event's type.
    pub title: String,
    /// At least one line.
    pub lines: Vec<String>,
}

impl ChatMessage {
    /// The message for an event, in the language `en` or `es`.
    pub fn of(types: &EventTypes, language: &str, event_type: &str, id: &str, body: &[u8]) -> Self {
        let values = Values::of(body);
        let mut lines = match types.message(event_type) {
            Some(texts) => texts.get(language).lines().filter_map(|line| template::fill(line, &values)).collect(),
            None => built_in::lines(event_type, language, &values),
        };
        if lines.is_empty() {
            lines.push(id.to_owned());
        }
        Self { title: types.title(event_type, language), lines }
    }
}

/// Cuts a text between two characters, so that it has at most this length with its ellipsis. The length is in UTF-16 code
/// units, which is the strictest way in which a service may count characters.
pub fn shorten(text: &str, length_max: usize) -> String {
    if text.encode_utf16().nth(length_max).is_none() {
        return text.to_owned();
    }
    let mut length = 0;
    let fits = |c: &char| {
        length += c.len_utf16();
        length < length_max
    };
    text.chars().take_while(fits).chain(['…']).collect()
}
