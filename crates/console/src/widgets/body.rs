//! Foreign text for a page: bodies of events and responses.
//!
//! Templates escape HTML. This module also makes invisible characters visible, in the notation of JSON, and truncates
//! text that would make the page too large.

use recadero_core::parsing::text::{is_invisible, unicode_escape};

/// The longest text on a page, in bytes of HTML.
const HTML_BYTES_MAX: usize = 96 << 10;

/// The most that an escaped character takes in HTML.
const ESCAPED_BYTES: usize = 6;

pub struct DisplayText {
    pub text: String,
    pub is_truncated: bool,
}

/// Indents JSON. Numbers and the order of keys stay as they are.
pub fn format_json(body: &str) -> DisplayText {
    let mut out = Writer::default();
    let (mut depth, mut in_string, mut escaped) = (0_usize, false, false);
    let mut chars = body.chars().peekable();
    while let Some(c) = chars.next() {
        if in_string {
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
            out.push(c);
            continue;
        }
        match c {
            '{' | '[' => {
                out.push(c);
                if chars.next_if(|next| matches!(next, '}' | ']')).is_some() {
                    out.push(if c == '{' { '}' } else { ']' });
                } else {
                    depth += 1;
                    out.new_line(depth);
                }
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                out.new_line(depth);
                out.push(c);
            }
            ',' => {
                out.push(c);
                out.new_line(depth);
            }
            ':' => {
                out.push(c);
                out.push(' ');
            }
            _ => {
                in_string = c == '"';
                out.push(c);
            }
        }
        if out.output.is_truncated {
            break;
        }
    }
    out.output
}

/// Shows a text with its own line breaks.
pub fn format_text(text: &str) -> DisplayText {
    let mut out = Writer::default();
    text.chars().for_each(|c| out.push(c));
    out.output
}

struct Writer {
    output: DisplayText,
    bytes_left: usize,
}

impl Default for Writer {
    fn default() -> Self {
        Self { output: DisplayText { text: String::new(), is_truncated: false }, bytes_left: HTML_BYTES_MAX }
    }
}

impl Writer {
    fn push(&mut self, c: char) {
        let needs_escape = (c.is_control() && !matches!(c, '\n' | '\t')) || is_invisible(c);
        let bytes = if needs_escape || "<>&\"'".contains(c) { ESCAPED_BYTES } else { c.len_utf8() };
        if self.output.is_truncated || bytes > self.bytes_left {
            self.output.is_truncated = true;
            return;
        }
        self.bytes_left -= bytes;
        if needs_escape {
            self.output.text.push_str(&unicode_escape(c));
        } else {
            self.output.text.push(c);
        }
    }

    fn new_line(&mut self, depth: usize) {
        self.push('\n');
        (0..depth * 2).for_each(|_| self.push(' '));
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::parsing::text::all_invisible;

    use super::*;

    #[test]
    fn json_is_indented_and_otherwise_unchanged() {
        let body = r#"{"a":1.0,"b":[],"c":{},"d":["x,y:{z}","\"}"],"e":1e999}"#;
        let indented = "{\n  \"a\": 1.0,\n  \"b\": [],\n  \"c\": {},\n  \"d\": [\n    \"x,y:{z}\",\n    \"\\\"}\"\n  ],\n  \"e\": 1e999\n}";
        assert_eq!(format_json(body).text, indented);
    }

    #[test]
    fn unpaired_surrogates_are_shown_as_written() {
        assert_eq!(format_json(r#"{"\ud83d":"\uDE00"}"#).text, "{\n  \"\\ud83d\": \"\\uDE00\"\n}");
    }

    #[test]
    fn invisible_characters_are_escaped_and_emoji_are_not() {
        assert_eq!(format_text("a\u{202e}b\u{0}c\n👩‍💻").text, "a\\u202eb\\u0000c\n👩‍💻");
        let escaped: String = all_invisible().chars().map(|c| format!("\\u{:04x}", u32::from(c))).collect();
        assert_eq!(format_text(&all_invisible()).text, escaped);
    }

    #[test]
    fn long_texts_are_truncated() {
        for long in ["<".repeat(HTML_BYTES_MAX), "[".repeat(5_000), format!("\"{}\"", "é".repeat(HTML_BYTES_MAX))] {
            let shown = format_json(&long);
            let html: usize = shown.text.chars().map(|c| if c == '<' { 5 } else { c.len_utf8() }).sum();
            assert!(shown.is_truncated && html <= HTML_BYTES_MAX, "{html}");
        }
        assert!(!format_text("short").is_truncated);
    }
}
