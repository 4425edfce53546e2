//! Validates the JSON of a published event and writes it in compact form, in one pass.
//!
//! Receivers verify a signature over the exact bytes that they get, with JSON parsers of every kind. The output is
//! therefore JSON that all parsers read alike (RFC 8259, UTF-8, no duplicate keys, limited nesting), and it keeps
//! what the publisher wrote: the order of keys, and every digit of a number.
//!
//! The document is copied into one buffer, and the few members that routing needs are remembered as ranges of it.
//!
//! A lone surrogate (`\ud83d` without its other half) is valid JSON. `JSON.stringify` writes it for a string that was
//! cut inside an emoji. It does not stand for any character, so its escape is copied unchanged.
//!
//! Rejected:
//!
//! - A tree such as `serde_json::Value`. It allocates for each value, loses digits and hides duplicate keys. This
//!   parser is fuzzed against `serde_json` instead.
//! - Replacing a lone surrogate, which would change the data, and refusing it, which would lose the event.

use std::borrow::Cow;
use std::ops::Range;

pub(crate) use decimal::Decimal;
pub use error::{ErrorKind, JsonError};
pub use lint::{Change, ChangeKind, find_changes};
use parser::Parser;
pub(crate) use pointers::{Lookup, PointerId, Pointers};
pub use pointers::{POINTER_BYTES_MAX, Pointer};
pub use rewrite::{JsonWriter, is_same_json};

mod decimal;
mod error;
mod lint;
mod number;
mod parser;
mod pointers;
mod rewrite;
mod tree;

/// Maximum nesting depth of objects and arrays. It limits the recursion of the parser.
pub const NESTING_MAX: usize = 128;

/// Validates a document and removes whitespace and unnecessary escapes.
pub fn compact(body: &[u8]) -> Result<Document, JsonError> {
    Parser::parse(error::decode(body)?)
}

/// A valid document in compact form.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Document {
    compact: String,
    members: EventMembers,
}

/// The value of one of the members that routing needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Field<'a> {
    /// The member does not exist.
    Absent,
    /// `null`.
    Null,
    /// A string, without its escapes.
    Text(Cow<'a, str>),
    /// A string that contains a lone surrogate and therefore is not text. It is in JSON syntax, with quotes. The
    /// hexadecimal digits of its escapes are in lower case, so that equal strings are equal.
    LoneSurrogate(String),
    /// A number, as written by the publisher.
    Number(&'a str),
    /// `true`, `false`, an array or an object.
    Other,
}

impl Document {
    /// Whether the document is an object. In any other document, all fields are absent.
    pub fn is_object(&self) -> bool {
        self.compact.starts_with('{')
    }

    /// The type of the document, for error messages.
    pub(crate) fn type_name(&self) -> &'static str {
        match self.compact.as_bytes().first() {
            Some(b'{') => "an object",
            Some(b'[') => "an array",
            Some(b'"') => "a string",
            Some(b't') => "true",
            Some(b'f') => "false",
            Some(b'n') => "null",
            _ => "a number",
        }
    }

    /// The member `event_id`.
    pub fn event_id(&self) -> Field<'_> {
        self.field(&self.members.event_id)
    }

    /// The member `event_type`.
    pub fn event_type(&self) -> Field<'_> {
        self.field(&self.members.event_type)
    }

    /// The member `id` of the member `contact`.
    pub fn contact_id(&self) -> Field<'_> {
        self.field(&self.members.contact_id)
    }

    /// Appends `event_type` and `event_id`, in this order, if the object does not have them.
    ///
    /// An `event_id` that is `null` is replaced in its place. Appending another one would create a duplicate key.
    pub fn complete(mut self, event_type: &str, event_id: &str) -> Box<[u8]> {
        debug_assert!(self.is_object());
        if self.members.event_type.is_none() {
            self.append("event_type", event_type);
        }
        match self.members.event_id.take() {
            None => self.append("event_id", event_id),
            Some(Member { kind: ValueKind::Null, range }) => {
                let mut quoted = String::with_capacity(event_id.len() + 2);
                push_quoted(&mut quoted, event_id);
                self.compact.replace_range(range, &quoted);
            }
            Some(_) => {}
        }
        // A document can be mostly whitespace. The boxed slice releases the unused part of the buffer.
        self.compact.into_boxed_str().into()
    }

    /// The compact form.
    pub fn as_str(&self) -> &str {
        &self.compact
    }

    fn append(&mut self, key: &str, value: &str) {
        let brace = self.compact.pop();
        debug_assert_eq!(brace, Some('}'));
        if self.compact.len() > 1 {
            self.compact.push(',');
        }
        push_quoted(&mut self.compact, key);
        self.compact.push(':');
        push_quoted(&mut self.compact, value);
        self.compact.push('}');
    }

    fn field(&self, member: &Option<Member>) -> Field<'_> {
        let Some(Member { kind, range }) = member else { return Field::Absent };
        let json = &self.compact[range.clone()];
        match kind {
            ValueKind::Null => Field::Null,
            ValueKind::Text => Field::Text(unquote(json)),
            ValueKind::LoneSurrogate => Field::LoneSurrogate(normalise_escapes(json)),
            ValueKind::Number => Field::Number(json),
            ValueKind::Other => Field::Other,
        }
    }
}

/// The members that routing needs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct EventMembers {
    event_id: Option<Member>,
    event_type: Option<Member>,
    contact_id: Option<Member>,
}

/// The value of a member: its kind, and its range in the compact form.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Member {
    kind: ValueKind,
    range: Range<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ValueKind {
    Null,
    Text,
    /// A string that contains a lone surrogate.
    LoneSurrogate,
    Number,
    Other,
}

fn push_quoted(json: &mut String, text: &str) {
    json.push('"');
    text.chars().for_each(|character| push_escaped(json, character));
    json.push('"');
}

/// Appends a character of a string. Only characters that need an escape get one, in its shortest form.
fn push_escaped(json: &mut String, character: char) {
    match character {
        '"' => json.push_str("\\\""),
        '\\' => json.push_str("\\\\"),
        '\u{8}' => json.push_str("\\b"),
        '\u{c}' => json.push_str("\\f"),
        '\n' => json.push_str("\\n"),
        '\r' => json.push_str("\\r"),
        '\t' => json.push_str("\\t"),
        '\0'..='\u{1f}' => {
            json.push_str("\\u00");
            json.push(if character < '\u{10}' { '0' } else { '1' });
            json.push(char::from(b"0123456789abcdef"[character as usize % 16]));
        }
        _ => json.push(character),
    }
}

/// Converts the hexadecimal digits in the escapes of a compact string to lower case. Afterwards, two strings are equal
/// exactly if their JSON is equal, because only lone surrogates are copied with their original digits.
fn normalise_escapes(json: &str) -> String {
    let mut normalised = String::with_capacity(json.len());
    let mut chars = json.chars();
    while let Some(character) = chars.next() {
        normalised.push(character);
        if character == '\\' {
            let escaped = chars.next();
            normalised.extend(escaped);
            if escaped == Some('u') {
                normalised.extend(chars.by_ref().take(4).map(|digit| digit.to_ascii_lowercase()));
            }
        }
    }
    normalised
}

fn unquote(json: &str) -> Cow<'_, str> {
    if json.contains('\\') {
        Cow::Owned(serde_json::from_str(json).expect("the parser wrote valid JSON"))
    } else {
        Cow::Borrowed(&json[1..json.len() - 1])
    }
}

#[cfg(test)]
mod tests;
