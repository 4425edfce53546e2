//! Decodes files and request bodies: UTF-8, or the encoding that a byte order mark names.

use std::borrow::Cow;

use encoding_rs::UTF_8;

use super::typed::trim;

/// Why bytes are not text. The message does not contain them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line} is not valid {encoding}; save it as UTF-8")]
pub struct NotText {
    /// Counted from 1.
    pub line: u64,
    pub encoding: &'static str,
}

/// Decodes a whole file.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if !is_malformed {
        return Ok(text);
    }
    let valid_lines = text.lines().take_while(|line| !line.contains(char::REPLACEMENT_CHARACTER)).count();
    Err(NotText { line: valid_lines as u64 + 1, encoding: encoding.name() })
}

/// Decodes a PEM file so that no block is overlooked: each boundary gets a line of its own, without indentation. Text between
/// the blocks is a comment, which may be in any encoding.
pub fn pem(bytes: &[u8]) -> String {
    let (text, ..) = UTF_8.decode(bytes);
    // A secret that was stored as a JSON string has its line ends as escapes. Base64 has no backslash.
    let text = text.replace("\\r", "\n").replace("\\n", "\n").replace("-----BEGIN ", "\n-----BEGIN ");
    let lines = text.split(['\n', '\r']).map(trim).filter(|line| !line.is_empty());
    lines.flat_map(|line| [line, "\n"]).collect()
}
