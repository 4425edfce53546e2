//! A text without the escapes of JSON, URLs and HTML, which knows where each of its characters came from.

use percent_encoding::percent_decode_str;

/// The characters with which an escape begins.
pub(super) const ESCAPE_STARTS: [char; 3] = ['\\', '%', '&'];

/// The longest escape: four bytes in percent-encoding, or a surrogate pair in JSON.
pub(super) const ESCAPE_BYTES_MAX: usize = 12;

pub(super) struct Unescaped {
    pub text: String,
    /// For each byte of `text` and for its end, the position in the original.
    pub positions: Vec<usize>,
}

impl Unescaped {
    pub fn of(original: &str) -> Self {
        let mut text = String::new();
        let mut positions = Vec::new();
        let mut position = 0;
        while let Some(first) = original[position..].chars().next() {
            let (character, bytes) = escape(first, &original[position..]).unwrap_or((first, first.len_utf8()));
            text.push(character);
            positions.resize(text.len(), position);
            position += bytes;
        }
        positions.push(position);
        Self { text, positions }
    }
}

/// The character of the escape with which a text begins, and the length of that escape.
fn escape(first: char, text: &str) -> Option<(char, usize)> {
    match first {
        '\\' => [2, 6, 12].into_iter().find_map(|bytes| Some((of_json(text.get(..bytes)?)?, bytes))),
        '%' => [3, 6, 9, 12].into_iter().find_map(|bytes| Some((of_url(text.get(..bytes)?)?, bytes))),
        '&' => {
            let end = text.bytes().take(ESCAPE_BYTES_MAX).position(|byte| byte == b';')?;
            Some((of_html(&text[1..end])?, end + 1))
        }
        _ => None,
    }
}

fn of_json(escape: &str) -> Option<char> {
    serde_json::from_str(&format!("\"{escape}\"")).ok()
}

fn of_url(escape: &str) -> Option<char> {
    percent_decode_str(escape).decode_utf8().ok()?.parse().ok()
}

fn of_html(name: &str) -> Option<char> {
    match name {
        "amp" => Some('&'),
        "apos" => Some('\''),
        "gt" => Some('>'),
        "lt" => Some('<'),
        "quot" => Some('"'),
        _ => {
            let number = name.strip_prefix('#')?;
            let code = match number.strip_prefix(['x', 'X']) {
                Some(digits) => u32::from_str_radix(digits, 16),
                None => number.parse(),
            };
            char::from_u32(code.ok()?)
        }
    }
}
