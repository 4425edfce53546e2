//! Checks and escapes for text from outside (publishers, receivers, users) that is shown in pages, e-mails, log lines
//! and terminals.

use std::borrow::Cow;

/// Editors of Windows write it at the beginning of a file.
pub const BYTE_ORDER_MARK: char = '\u{feff}';

/// Checks that a name has 1 to `max` characters, all of them `A-Z a-z 0-9` or in `others`.
pub fn check_name<'a>(text: &'a str, max: usize, others: &str) -> Result<&'a str, String> {
    let is_valid = text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c));
    if is_valid && (1..=max).contains(&text.len()) {
        return Ok(text);
    }
    let others: Vec<_> = others.chars().map(String::from).collect();
    Err(format!("invalid value {text:?}: expected 1 to {max} characters of A-Z a-z 0-9 {}", others.join(" ")))
}

/// Replaces invisible characters with JSON escapes such as `\u202e`, because they can reverse the text around them or
/// hide in it. All text from outside goes through this function before a person sees it.
pub fn escape_invisible(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || !text.contains(is_invisible) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        match is_invisible(c) {
            true => escaped.push_str(&unicode_escape(c)),
            false => escaped.push(c),
        }
    }
    Cow::Owned(escaped)
}

/// Reduces a text to one line of at most `chars_max` characters. The result cannot start another header, colour a
/// terminal or reverse the direction of reading.
pub fn one_line(text: &str, chars_max: usize) -> String {
    let clean = text.replace(char::is_control, " ");
    let mut line = escape_invisible(&clean).split_whitespace().collect::<Vec<_>>().join(" ");
    if let Some((end, _)) = line.char_indices().nth(chars_max) {
        line.truncate(end);
        line.push('…');
    }
    line
}

/// The JSON escape of a character of the basic multilingual plane.
pub fn unicode_escape(c: char) -> String {
    format!("\\u{:04x}", u32::from(c))
}

/// Whether a character is invisible and can change how the text around it is displayed: bidirectional controls, line
/// and paragraph separators, and characters of zero width.
///
/// The joiners U+200C and U+200D are not included, because emoji and several scripts need them. Control characters
/// such as line breaks and tabs are not included either, because callers treat them differently.
pub fn is_invisible(c: char) -> bool {
    is_bidi_control(c) || matches!(c, '\u{200b}' | '\u{2028}' | '\u{2029}' | '\u{2060}'..='\u{2065}' | '\u{feff}')
}

/// Whether a character is invisible at the end of a text. That includes the joiners and the soft hyphen.
pub fn is_invisible_outside_words(c: char) -> bool {
    is_invisible(c) || matches!(c, '\u{ad}' | '\u{200c}' | '\u{200d}')
}

/// Whether a character has Unicode's property `Bidi_Control`, which changes the direction of the text after it.
fn is_bidi_control(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// All invisible characters, for tests of modules that display text.
#[cfg(any(test, feature = "testing"))]
pub fn all_invisible() -> String {
    ('\0'..=char::MAX).filter(|c| is_invisible(*c)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_invisible_characters_are_escaped() {
        assert_eq!(escape_invisible("a\u{202e}b\u{feff}"), "a\\u202eb\\ufeff");
        assert!(all_invisible().chars().all(|c| u32::from(c) <= 0xffff), "four digits are enough");
        assert!(!escape_invisible(&all_invisible()).contains(is_invisible));
        for text in ["", "a\n\t\0", "é 👩\u{200d}💻"] {
            assert!(matches!(escape_invisible(text), Cow::Borrowed(same) if same == text), "{text:?}");
        }
    }

    #[test]
    fn bidi_controls_are_invisible_and_joiners_are_not() {
        // PropList.txt of Unicode 16, Bidi_Control.
        let bidi = "\u{61c}\u{200e}\u{200f}\u{202a}\u{202b}\u{202c}\u{202d}\u{202e}\u{2066}\u{2067}\u{2068}\u{2069}";
        assert!(bidi.chars().all(|c| is_bidi_control(c) && is_invisible(c)));
        assert_eq!(all_invisible().chars().filter(|c| is_bidi_control(*c)).collect::<String>(), bidi);
        assert!("a é 你 \u{200c}\u{200d}\n\t\0".chars().all(|c| !is_invisible(c)));
    }

    #[test]
    fn line_breaks_and_control_characters_are_removed_and_long_text_is_cut() {
        assert_eq!(one_line("a\r\nBcc: b@c.example\t \u{1b}[31m \u{202e}d", 100), "a Bcc: b@c.example [31m \\u202ed");
        assert_eq!(one_line("ééé", 2), "éé…");
        assert_eq!(one_line("ééé", 3), "ééé");
    }
}
