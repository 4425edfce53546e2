//! Finds a term in the values of a JSON payload, as whole words and regardless of case. The API's `contains` looks
//! for a phrase, and the console for `keywords`.
//!
//! A search reads every payload of a period, so this builds no tree, and its time is linear whatever the term is.
//!
//! Rejected: a visitor of `serde_json` for the whole payload. It changes the spelling of numbers, and refuses the lone
//! surrogates and the huge exponents that events may have.

mod keywords;
mod phone;

use std::fmt;

use serde::Deserializer;
use serde::de::Visitor;
use unicode_normalization::char::is_combining_mark;
use unicode_normalization::{UnicodeNormalization, is_nfc};

use self::keywords::Keywords;
use self::phone::Phone;

/// The longest term.
pub const TERM_CHARS_MAX: usize = 256;

/// Stands for the beginning and the end of a word. A folded text has no capital letters of its own.
const BOUNDARY: char = 'B';

/// What a person looks for in payloads. It can be personal data, so it cannot be printed.
#[derive(Clone)]
pub struct SearchTerm {
    wanted: Wanted,
}

/// Where a payload must have keywords.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    Anywhere,
    /// All of them are in the fields of its [contact](super::contact).
    Contact,
    /// It has all of them, and its contact does not.
    Elsewhere,
}

#[derive(Clone)]
enum Wanted {
    Phrase(Phrase),
    Keywords(Keywords, Place),
}

/// A text that must be within one value, with its accents.
#[derive(Clone)]
struct Phrase {
    folded: String,
    with_boundaries: String,
    /// If the text is a phone number, a value can also have it in another spelling.
    phone: Option<Phone>,
}

impl SearchTerm {
    /// Returns `None` if the text is blank, or longer than [`TERM_CHARS_MAX`].
    pub fn new(text: &str) -> Option<Self> {
        Some(Self { wanted: Wanted::Phrase(Phrase::new(trimmed(text)?)) })
    }

    /// Like [`SearchTerm::new`], but the words can be in different values, and accents do not count.
    pub fn keywords(text: &str, place: Place) -> Option<Self> {
        Some(Self { wanted: Wanted::Keywords(Keywords::new(trimmed(text)?), place) })
    }

    /// Whether a value of the payload has the term. The names of fields are not searched.
    pub fn is_in(&self, payload: &[u8]) -> bool {
        self.is_in_using(payload, &mut String::new())
    }

    /// Like [`SearchTerm::is_in`], with a buffer that serves for many payloads.
    pub fn is_in_using(&self, payload: &[u8], buffer: &mut String) -> bool {
        let Ok(json) = str::from_utf8(payload) else { return false };
        match &self.wanted {
            Wanted::Phrase(phrase) => phrase.is_in(json, buffer),
            Wanted::Keywords(keywords, Place::Anywhere) => keywords.are_in(json, buffer),
            Wanted::Keywords(keywords, Place::Contact) => keywords.are_in_contact(json, buffer),
            Wanted::Keywords(keywords, Place::Elsewhere) => {
                keywords.are_in(json, buffer) && !keywords.are_in_contact(json, buffer)
            }
        }
    }
}

fn trimmed(text: &str) -> Option<&str> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > TERM_CHARS_MAX { None } else { Some(text) }
}

impl Phrase {
    fn new(text: &str) -> Self {
        let mut folded = String::new();
        fold(text, &mut folded);
        let phone = Phone::of_phrase(&folded);
        Self { with_boundaries: with_boundaries(&folded), folded, phone }
    }

    fn is_in(&self, mut json: &str, folded: &mut String) -> bool {
        while let Some(value) = next_value(&mut json) {
            folded.clear();
            fold_value(value, fold, folded);
            // The first test is cheap, and almost all values fail it.
            if folded.contains(&self.folded) && with_boundaries(folded).contains(&self.with_boundaries) {
                return true;
            }
            if self.phone.as_ref().is_some_and(|phone| phone.is_in(folded)) {
                return true;
            }
        }
        false
    }
}

impl fmt::Debug for SearchTerm {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SearchTerm").finish_non_exhaustive()
    }
}

/// Takes the next string, number or literal from JSON, as it is written there. Skips the names of fields.
fn next_value<'a>(json: &mut &'a str) -> Option<&'a str> {
    let is_separator = |byte: u8| matches!(byte, b'{' | b'}' | b'[' | b']' | b',' | b':' | ..=b' ');
    loop {
        let rest = &json[json.bytes().position(|byte| !is_separator(byte))?..];
        let length = if rest.starts_with('"') {
            string_length(rest.as_bytes())?
        } else {
            rest.bytes().position(is_separator).unwrap_or(rest.len())
        };
        let (value, rest) = rest.split_at(length);
        *json = rest;
        if !rest.trim_ascii_start().starts_with(':') {
            return Some(value);
        }
    }
}

/// The length of the string at the beginning of some JSON, with both quotation marks.
fn string_length(json: &[u8]) -> Option<usize> {
    let mut at = 1;
    loop {
        at += json.get(at..)?.iter().position(|byte| matches!(byte, b'"' | b'\\'))?;
        if json[at] == b'"' {
            return Some(at + 1);
        }
        at += 2;
    }
}

/// Appends the folded text of a value.
fn fold_value(value: &str, fold: impl Fn(&str, &mut String), folded: &mut String) {
    if value.contains('\\') {
        // A string with an invalid escape appends nothing.
        let _ = serde_json::Deserializer::from_str(value).deserialize_bytes(Unescaped(|text: &str| fold(text, folded)));
    } else {
        fold(value.trim_matches('"'), folded);
    }
}

/// Passes on the text of a string that has escapes. It is read as bytes, because it may have a lone surrogate.
struct Unescaped<F>(F);

impl<F: FnOnce(&str)> Visitor<'_> for Unescaped<F> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<(), E> {
        (self.0)(&String::from_utf8_lossy(bytes));
        Ok(())
    }
}

/// Appends a text in lower case, with accented letters in their composed form.
fn fold(text: &str, folded: &mut String) {
    if text.is_ascii() {
        folded.push_str(text);
        folded.make_ascii_lowercase();
    } else if is_nfc(text) {
        fold_letters(text.chars(), folded);
    } else {
        fold_letters(text.nfc(), folded);
    }
}

fn fold_letters(letters: impl Iterator<Item = char>, folded: &mut String) {
    for letter in letters {
        match letter {
            _ if letter.is_ascii() => folded.push(letter.to_ascii_lowercase()),
            // The lower case of these letters differs from that of their counterparts in the other case.
            'ß' | 'ẞ' => folded.push_str("ss"),
            'ς' => folded.push('σ'),
            'İ' | 'ı' => folded.push('i'),
            _ => folded.extend(letter.to_lowercase()),
        }
    }
}

/// Puts a [`BOUNDARY`] before and after each word. A plain search then finds only whole words.
fn with_boundaries(folded: &str) -> String {
    let mut marked = String::with_capacity(2 * folded.len());
    let mut is_in_word = false;
    for letter in folded.chars() {
        if !is_combining_mark(letter) && is_part_of_word(letter) != is_in_word {
            marked.push(BOUNDARY);
            is_in_word = !is_in_word;
        }
        marked.push(letter);
    }
    if is_in_word {
        marked.push(BOUNDARY);
    }
    marked
}

fn splits_word(text: &str, at: usize) -> bool {
    text[..at].ends_with(is_part_of_word) && text[at..].starts_with(is_part_of_word)
}

fn is_part_of_word(letter: char) -> bool {
    letter.is_alphanumeric() && !lacks_spaces(letter)
}

/// Thai, Lao, Japanese and Chinese have no spaces between words, and Korean attaches endings to numbers. A match can
/// therefore begin and end anywhere in them.
fn lacks_spaces(letter: char) -> bool {
    matches!(letter, '\u{e00}'..='\u{eff}' | '\u{3000}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn finds(term: &str, value: &str) -> bool {
        SearchTerm::new(term).unwrap().is_in(format!(r#"{{"first": "\\", "name" : {value}}}"#).as_bytes())
    }

    #[test]
    fn a_term_is_found_as_whole_words_in_any_case_and_spelling() {
        for (term, value) in [
            ("1234", "1234"),
            ("1234", r#"[{"a": [1, "order-1234"]}]"#),
            ("1234", r#""51234 ord_1234""#),
            ("1234", r#""line\n1234""#),
            ("1234", r#""\ud83d 1234""#),
            ("1234", r#""订单1234号""#),
            ("1-1", r#""11-1-1""#),
            ("1.50", "[1e999, 1.50]"),
            ("12345678901234567890123", "12345678901234567890123"),
            ("TRUE", "true"),
            ("@Example.com", r#""ana@example.COM""#),
            ("NÚÑEZ", r#""Ana N\u00fan\u0303ez""#),
            ("STRASSE", r#""Straße""#),
            ("600 11 00 01", r#""+34600110001""#),
            ("+34600110001", r#""600.11.00.01""#),
            ("ΟΔΟΣ", r#""οδος""#),
            ("a/b \"c\"", r#""a\/b \"c\": d""#),
        ] {
            assert!(finds(term, value), "{term} in {value}");
        }
    }

    #[test]
    fn parts_of_words_names_of_fields_and_syntax_are_not_found() {
        for (term, value) in [
            ("1234", r#"[51234, "12345", "é1234", "\u1234", {"1234": 1}]"#),
            ("name", "1"),
            ("1234-5678", "12345678"),
            ("10.0.0.123", r#""100.0.12.3""#),
            ("1,2", "[1,2]"),
            ("a b", r#"["a", "b"]"#),
            ("\"", r#""a""#),
            ("n", r#""\n""#),
            ("cafe", r#""cafe\u0301""#),
        ] {
            assert!(!finds(term, value), "{term} in {value}");
        }
    }

    #[test]
    fn a_term_is_not_printed() {
        assert_eq!(format!("{:?}", SearchTerm::new("marta").unwrap()), "SearchTerm { .. }");
    }

    proptest! {
        #[test]
        fn it_agrees_with_trying_every_place(term in r#"[bB1é"\\-]{1,3}"#, text in r#"[bB1É"\\: -]{0,12}"#) {
            let (wanted, lower) = (term.to_lowercase(), text.to_lowercase());
            let splits_word =
                |at: usize| lower[..at].ends_with(char::is_alphanumeric) && lower[at..].starts_with(char::is_alphanumeric);
            let is_at = |at: usize| lower[at..].starts_with(&wanted) && !splits_word(at) && !splits_word(at + wanted.len());
            let payload = serde_json::json!({ &term: [text] }).to_string();
            let is_found = SearchTerm::new(&term).unwrap().is_in(payload.as_bytes());
            prop_assert_eq!(is_found, lower.char_indices().any(|(at, _)| is_at(at)));
        }
    }
}
