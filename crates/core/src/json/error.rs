//! Errors of the JSON parser, written for publishers: the cause, and the byte at which it appears.

use std::fmt;

/// Why a document is invalid, and where.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub struct JsonError {
    /// What is wrong.
    pub kind: ErrorKind,
    /// The offset of the invalid byte, from 0.
    pub at: usize,
}

/// What can be wrong with a document.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ErrorKind {
    /// There are no bytes.
    #[error("it is empty")]
    Empty,
    /// There is only whitespace.
    #[error("it is nothing but whitespace")]
    Blank,
    /// A byte is not valid UTF-8.
    #[error("invalid UTF-8 (byte {0:02X})")]
    InvalidUtf8(u8),
    /// The document ends before its value does.
    #[error("the body is cut off")]
    Truncated,
    /// A value is missing.
    #[error("expected a value")]
    ExpectedValue,
    /// A key is missing.
    #[error("expected a key in double quotes")]
    ExpectedKey,
    /// The colon after a key is missing.
    #[error("expected ':'")]
    ExpectedColon,
    /// Neither another member nor the end of the object follows a member.
    #[error("expected ',' or '}}'")]
    ExpectedCommaOrBrace,
    /// Neither another element nor the end of the array follows an element.
    #[error("expected ',' or ']'")]
    ExpectedCommaOrBracket,
    /// A digit is missing in a number.
    #[error("expected a digit")]
    ExpectedDigit,
    /// Syntax of JavaScript, Python or configuration files that JSON does not have.
    #[error("JSON does not allow {0}")]
    NotAllowed(&'static str),
    /// JSON does not have this escape.
    #[error("unknown escape in a string")]
    UnknownEscape,
    /// A control character is not escaped.
    #[error("control character in a string")]
    ControlCharacter,
    /// An object has two equal keys. Different escapes of the same characters are equal.
    #[error("the same key twice in one object")]
    DuplicateKey,
    /// Objects and arrays are nested deeper than [`NESTING_MAX`](super::NESTING_MAX).
    #[error("nesting over {max}", max = super::NESTING_MAX)]
    TooDeep,
    /// More data follows the value.
    #[error("more data after the end of the value")]
    TrailingData,
}

impl ErrorKind {
    /// The error at an offset.
    pub(super) fn at(self, at: usize) -> JsonError {
        JsonError { kind: self, at }
    }

    /// Whether the error is about the whole body, so that an offset would not help.
    fn concerns_whole_body(self) -> bool {
        matches!(self, Self::Empty | Self::Blank)
    }
}

impl fmt::Display for JsonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, at } = self;
        if kind.concerns_whole_body() { write!(f, "{kind}") } else { write!(f, "{kind} at byte {at}") }
    }
}

/// Decodes a body as UTF-8.
pub(super) fn decode(body: &[u8]) -> Result<&str, JsonError> {
    if body.is_empty() {
        return Err(ErrorKind::Empty.at(0));
    }
    std::str::from_utf8(body).map_err(|error| ErrorKind::InvalidUtf8(body[error.valid_up_to()]).at(error.valid_up_to()))
}

/// Recognises syntax that is common in JavaScript, Python or configuration files but not allowed in JSON. `expected` is
/// the error for what the parser expected instead of `text`.
pub(super) fn recognise_mistake(text: &[u8], expected: ErrorKind) -> Option<ErrorKind> {
    const COMMENTS: [&str; 3] = ["//", "/*", "#"];
    const LITERALS: [&str; 6] = ["NaN", "Infinity", "undefined", "None", "True", "False"];
    let begins_with = |start: &&str| text.starts_with(start.as_bytes());
    if COMMENTS.iter().any(begins_with) {
        return Some(ErrorKind::NotAllowed("comments"));
    }
    match (expected, text.first()?) {
        (ErrorKind::ExpectedValue | ErrorKind::ExpectedKey, b'\'') => Some(ErrorKind::NotAllowed("single quotes")),
        (ErrorKind::ExpectedValue, b'+') => Some(ErrorKind::NotAllowed("a plus sign before a number")),
        (ErrorKind::ExpectedValue | ErrorKind::ExpectedDigit, _) => {
            LITERALS.into_iter().find(begins_with).map(ErrorKind::NotAllowed)
        }
        _ => None,
    }
}
