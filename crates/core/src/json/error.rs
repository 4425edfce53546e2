//! Errors of the JSON parser, written for publishers: the cause, and the byte at which it appears.
//!
//! Publishers that send compressed data, UTF-16 or literals of another language could not find the cause from
//! "expected a value". Such mistakes are recognised by their first bytes, and the error names them.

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
    /// The body begins with the byte order mark of UTF-8.
    #[error("it begins with a byte order mark (bytes EF BB BF); publish UTF-8 without one")]
    ByteOrderMark,
    /// The body begins like a known compression format.
    #[error("it begins like {0}; publish the body uncompressed")]
    Compressed(&'static str),
    /// The body begins with a byte order mark of UTF-16 or UTF-32, or one of its first two bytes is zero.
    #[error("UTF-16 or UTF-32 instead of UTF-8")]
    WideCharacters,
    /// A byte is not valid UTF-8.
    #[error("invalid UTF-8 (byte {0:02X})")]
    InvalidUtf8(u8),
    /// A surrogate is encoded like a character, in three bytes.
    #[error("a surrogate encoded as three bytes (CESU-8 instead of UTF-8)")]
    EncodedSurrogate,
    /// The document ends inside a multi-byte character.
    #[error("the body is cut off inside a character")]
    TruncatedCharacter,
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

    /// Whether the body is not UTF-8.
    pub fn is_encoding(self) -> bool {
        matches!(self, Self::WideCharacters | Self::InvalidUtf8(_) | Self::EncodedSurrogate | Self::TruncatedCharacter)
    }

    /// Whether the error is about the whole body, so that an offset would not help.
    fn concerns_whole_body(self) -> bool {
        matches!(self, Self::Empty | Self::Blank | Self::ByteOrderMark | Self::Compressed(_))
    }
}

impl fmt::Display for JsonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, at } = self;
        if kind.concerns_whole_body() { write!(f, "{kind}") } else { write!(f, "{kind} at byte {at}") }
    }
}

/// Decodes a body as UTF-8.
///
/// # Errors
///
/// If the first bytes reveal another encoding or a compression format, the error names it.
pub(super) fn decode(body: &[u8]) -> Result<&str, JsonError> {
    match body {
        [] => return Err(ErrorKind::Empty.at(0)),
        [0xef, 0xbb, 0xbf, ..] => return Err(ErrorKind::ByteOrderMark.at(0)),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] => return Err(ErrorKind::WideCharacters.at(0)),
        [_, 0, ..] => return Err(ErrorKind::WideCharacters.at(1)),
        [0x1f, 0x8b, ..] => return Err(ErrorKind::Compressed("gzip (bytes 1F 8B)").at(0)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => return Err(ErrorKind::Compressed("zstd (bytes 28 B5 2F FD)").at(0)),
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] => return Err(ErrorKind::Compressed("zlib (byte 78)").at(0)),
        _ => {}
    }
    std::str::from_utf8(body).map_err(|error| {
        let at = error.valid_up_to();
        let kind = match (error.error_len(), &body[at..]) {
            (None, _) => ErrorKind::TruncatedCharacter,
            (_, [0xed, 0xa0..=0xbf, ..]) => ErrorKind::EncodedSurrogate,
            (_, invalid) => ErrorKind::InvalidUtf8(invalid[0]),
        };
        kind.at(at)
    })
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
