//! An event in words for a chat channel: a title and a few lines, as plain text, and a link.
//!
//! A line whose value is missing is left out, so no sentence has a hole. If no line remains, the message has the event's id.
//!
//! Rejected: a template language. Conditions and loops can fail during a delivery, and somebody would have to debug them.

mod built_in;
mod content;
mod link;
mod occasion;
mod template;
mod values;

pub use self::link::{Link, LinkTemplate};
pub use self::occasion::Occasion;
pub use self::template::check as check_template;
use self::values::Values;
use super::event_types::EventTypes;

/// A message, before it is encoded for a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChatMessage {
    /// The name of the event's type. Unless the event is news, the [`Occasion`] precedes it, where nothing is cut.
    pub title: String,
    /// At least one line.
    pub lines: Vec<String>,
    /// Where the team can act on the event.
    pub link: Option<Link>,
}

/// The event that a message tells of.
#[derive(Clone, Copy, Debug)]
pub struct ChatEvent<'a> {
    pub workspace: &'a str,
    pub event_type: &'a str,
    pub id: &'a str,
    pub body: &'a [u8],
    pub occasion: Occasion,
}

impl ChatMessage {
    /// The message for an event, in the language `en` or `es`.
    pub fn of(types: &EventTypes, language: &str, event: ChatEvent<'_>) -> Self {
        let values = Values::of(event.body);
        let mut lines = match types.message(event.event_type) {
            Some(texts) => texts.get(language).lines().filter_map(|line| template::fill(line, &values)).collect(),
            None => built_in::lines(event.event_type, language, &values),
        };
        if lines.is_empty() {
            lines.push(event.id.to_owned());
        }
        let name = types.title(event.event_type, language);
        let title = match event.occasion.mark(language) {
            Some(mark) => format!("{mark} · {name}"),
            None => name,
        };
        let link = match event.occasion {
            // The id of an invented contact can be that of a real one.
            Occasion::Test => None,
            Occasion::Event { .. } | Occasion::Resend { .. } => {
                types.link(event.event_type).and_then(|link| link.fill(event.workspace, &values, language))
            }
        };
        Self { title, lines, link }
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
