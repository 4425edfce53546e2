//! The forgiving search of the console: each word that a person has typed must be in some value of the payload.
//!
//! - Case and accents do not count, so `jose nunez` finds the first name `José` with the last name `Núñez`.
//! - Words in quotation marks must follow each other in one value. The contact's whole name counts as a value, in both
//!   orders and also without spaces, as Chinese names are written.
//! - A [phone number](super::phone) is one keyword.
//!
//! The values are folded once into one text, and the first keyword that it lacks ends the search. More keywords
//! therefore cost almost nothing.
//!
//! Rejected, for the time that they take:
//!
//! - Trying occurrences of a keyword that overlap, such as the second `1-1` in `11-1-1`.
//! - The folding of `search_text`, which is made for a few short names and allocates for each.

use std::iter;

use unicode_normalization::char::{decompose_canonical, decompose_compatible};
use unicode_normalization::{UnicodeNormalization, is_nfc};

use super::phone::{Phone, can_be_in_phone};
use super::{fold_letters, fold_value, lacks_spaces, next_value, splits_word};
use crate::parsing::contact::Contact;
use crate::parsing::text::is_invisible;

/// What people type around a word, as in `Núñez, José` or `#1234`.
const PUNCTUATION: [char; 11] = [',', ';', '.', ':', '!', '?', '¡', '¿', '(', ')', '#'];

/// Follows each value in the folded text, so that no keyword spans two values.
const END_OF_VALUE: char = '\n';

#[derive(Clone)]
pub struct Keywords(Vec<Keyword>);

#[derive(Clone)]
enum Keyword {
    /// A folded word or phrase. It is not empty.
    Text(String),
    Phone(Phone),
}

impl Keywords {
    /// Reads a text that is not blank.
    pub fn new(text: &str) -> Self {
        let mut folded = String::new();
        fold(text, &mut folded);
        let mut keywords = Vec::new();
        for (index, part) in folded.split('"').enumerate() {
            let is_quoted = index % 2 == 1;
            if !is_quoted {
                add_words(part, &mut keywords);
            } else if !part.trim().is_empty() {
                let phrase = part.trim();
                keywords
                    .push(Phone::of_phrase(phrase).map_or_else(|| Keyword::Text(phrase.to_owned()), Keyword::Phone));
            }
        }
        // A text that is all punctuation is taken literally.
        if keywords.is_empty() && !folded.is_empty() {
            keywords.push(Keyword::Text(folded));
        }
        Self(keywords)
    }

    /// Whether the values of some JSON have all keywords. `folded` is overwritten.
    pub fn are_in(&self, json: &str, folded: &mut String) -> bool {
        folded.clear();
        let mut rest = json;
        while let Some(value) = next_value(&mut rest) {
            fold_value(value, fold, folded);
            folded.push(END_OF_VALUE);
        }
        if self.can_span_names()
            && let Some(contact) = Contact::of(json.as_bytes())
        {
            add_whole_names(&contact, folded);
        }
        self.are_in_folded(folded)
    }

    /// The same for the fields of its contact.
    pub fn are_in_contact(&self, json: &str, folded: &mut String) -> bool {
        let Some(contact) = Contact::of(json.as_bytes()) else { return false };
        folded.clear();
        for value in contact.values() {
            fold_value(value, fold, folded);
            folded.push(END_OF_VALUE);
        }
        if self.can_span_names() {
            add_whole_names(&contact, folded);
        }
        self.are_in_folded(folded)
    }

    fn are_in_folded(&self, folded: &str) -> bool {
        !self.0.is_empty() && self.0.iter().all(|keyword| keyword.is_in(folded))
    }

    /// Whether one keyword can be a first and a last name. Other searches save the time to look for the contact.
    fn can_span_names(&self) -> bool {
        let has_several_words = |text: &str| text.contains(|letter| letter == ' ' || lacks_spaces(letter));
        self.0.iter().any(|keyword| matches!(keyword, Keyword::Text(text) if has_several_words(text)))
    }
}

fn add_whole_names(contact: &Contact<'_>, folded: &mut String) {
    let first = contact.field("firstName");
    let last = contact.field("lastName");
    for name in [format!("{first} {last}"), format!("{last} {first}"), contact.field("name")] {
        let words: Vec<&str> = name.split_whitespace().collect();
        for space in [" ", ""] {
            fold(&words.join(space), folded);
            folded.push(END_OF_VALUE);
        }
    }
}

fn add_words(text: &str, keywords: &mut Vec<Keyword>) {
    let typed: Vec<&str> = text.split_whitespace().collect();
    for run in typed.chunk_by(|one, next| continues_phone(one, next)) {
        let words = run.iter().map(|word| word.trim_matches(PUNCTUATION));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        match Phone::of(&words.join(" ")) {
            Some(phone) => keywords.push(Keyword::Phone(phone)),
            None => keywords.extend(words.into_iter().map(|word| Keyword::Text(word.to_owned()))),
        }
    }
}

/// A comma or a full stop ends a number, and a plus sign begins another one.
fn continues_phone(word: &str, next: &str) -> bool {
    let is_open = can_be_in_phone(word) && !word.ends_with('.');
    is_open && can_be_in_phone(next.trim_end_matches(PUNCTUATION)) && !next.contains('+')
}

impl Keyword {
    fn is_in(&self, folded: &str) -> bool {
        match self {
            // The first test is the fastest, and almost all payloads fail it.
            Self::Text(text) => folded.contains(text.as_str()) && has_whole_words(folded, text),
            Self::Phone(phone) => phone.is_in(folded),
        }
    }
}

fn has_whole_words(folded: &str, words: &str) -> bool {
    folded.match_indices(words).any(|(at, _)| !splits_word(folded, at) && !splits_word(folded, at + words.len()))
}

/// Appends a text in lower case, without accents, and with the punctuation that every keyboard has.
fn fold(text: &str, folded: &mut String) {
    if text.is_ascii() {
        let start = folded.len();
        folded.push_str(text);
        folded[start..].make_ascii_lowercase();
    } else if is_nfc(text) {
        text.chars().for_each(|letter| fold_letter(letter, folded));
    } else {
        text.nfc().for_each(|letter| fold_letter(letter, folded));
    }
}

fn fold_letter(letter: char, folded: &mut String) {
    match letter {
        _ if letter.is_ascii() => folded.push(letter.to_ascii_lowercase()),
        // Latin, Greek and Cyrillic. In other scripts, a mark is a vowel or makes another letter.
        '\u{c0}'..='\u{52f}' | '\u{1e00}'..='\u{1fff}' => decompose_canonical(letter, |part| fold_part(part, folded)),
        _ if letter.is_whitespace() => folded.push(' '),
        // A number that is copied from an address book has marks of direction around it.
        _ if is_invisible(letter) => {}
        // The wide letters, digits and signs of East Asian keyboards.
        '\u{ff01}'..='\u{ff5e}' => decompose_compatible(letter, |part| fold_part(part, folded)),
        '\u{2010}'..='\u{2013}' => folded.push('-'),
        '‘' | '’' => folded.push('\''),
        '“' | '”' | '«' | '»' => folded.push('"'),
        _ => fold_letters(iter::once(letter), folded),
    }
}

/// Appends a part of a decomposed letter, unless it is an accent.
fn fold_part(part: char, folded: &mut String) {
    match part {
        '\u{300}'..='\u{36f}' => {}
        // Unicode does not decompose these letters.
        'Æ' | 'æ' => folded.push_str("ae"),
        'Œ' | 'œ' => folded.push_str("oe"),
        'Đ' | 'đ' => folded.push('d'),
        'Ł' | 'ł' => folded.push('l'),
        'Ø' | 'ø' => folded.push('o'),
        _ => fold_letters(iter::once(part), folded),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{Place, SearchTerm};

    const JOSE: &str = r#"{"firstName": "José", "lastName": "Núñez", "phone": "+34600110001", "order": 1234}"#;

    fn finds(typed: &str, json: &str) -> bool {
        finds_at(Place::Anywhere, typed, json)
    }

    fn finds_at(place: Place, typed: &str, json: &str) -> bool {
        SearchTerm::keywords(typed, place).unwrap().is_in(json.as_bytes())
    }

    #[test]
    fn the_contact_is_told_from_the_other_people_in_an_event() {
        let event = r#"{"text": "\ud83d Eva", "sum": 1e999, "contact": {"id": 7, "firstName": "Ana", "lastName": "Lim",
            "phone": "+34600110001", "assignee": {"firstName": "Bo", "lastName": "Tan"}}}"#;
        for (typed, is_contact) in
            [("lim ana", true), ("7", true), ("600 11 00 01", true), ("Ana Tan", false), ("Bo", false), ("Eva", false)]
        {
            let found = [Place::Anywhere, Place::Contact, Place::Elsewhere].map(|place| finds_at(place, typed, event));
            assert_eq!(found, [true, is_contact, !is_contact], "{typed}");
        }
        assert!(!finds_at(Place::Elsewhere, "Cruz", event) && finds_at(Place::Elsewhere, "José", JOSE));
    }

    #[test]
    fn the_whole_name_of_the_contact_is_one_value() {
        for (typed, contact, is_found) in [
            ("\"Ana Tan\"", r#"{"firstName": "Ana", "id": 1, "lastName": "Tan"}"#, true),
            ("\"Tan Ana\"", r#"{"firstName": "Ana ", "lastName": "Tan"}"#, true),
            ("\"Ana Tan\"", r#"{"firstName": "Ana", "assignee": {"lastName": "Tan"}}"#, false),
            ("王小明", r#"{"firstName": "小明", "lastName": "王"}"#, true),
            ("王小明", r#"{"firstName": "王", "lastName": "小明"}"#, true),
            ("王小明", r#"{"firstName": "王 小明", "lastName": null}"#, true),
            ("山田太郎", r#"{"name": "山田　太郎"}"#, true),
            ("王小明", r#"{"firstName": "小明", "lastName": "李", "city": "王"}"#, false),
        ] {
            let event = format!(r#"{{"contact": {contact}}}"#);
            let found = [Place::Anywhere, Place::Contact].map(|place| finds_at(place, typed, &event));
            assert_eq!(found, [is_found; 2], "{typed} in {contact}");
        }
    }

    #[test]
    fn words_are_found_in_different_values_without_case_and_accents() {
        for typed in ["José Núñez", "Jose", "NUNEZ  jose", "Núñez, José", "Jose\u{301}", "jose #1234", "“josé” \""]
        {
            assert!(finds(typed, JOSE), "{typed}");
        }
        for (typed, json) in [
            ("José", r#"["JOSE"]"#),
            ("nunez", r#"["N\u00fan\u0303ez"]"#),
            ("lukasz soren strasse", r#"["Łukasz", "Søren", "Straße"]"#),
            ("nguyen duc", r#"["Nguyễn Đức"]"#),
            ("οδος", r#"["ΟΔΌΣ"]"#),
            ("o’brien", r#"["O'Brien"]"#),
            ("1234 订单", r#"["订单1234号"]"#),
            ("ana@example.com", r#"["Ana@Example.com"]"#),
            ("\"buenos dias\"", r#"["¡Buenos días!"]"#),
            ("??", r#"["what??"]"#),
        ] {
            assert!(finds(typed, json), "{typed} in {json}");
        }
    }

    #[test]
    fn every_word_must_be_a_whole_word_of_a_value() {
        for typed in ["José García", "Jos", "ose", "firstName", "\"José Núñez\"", "123", "?", "\"\"", "\u{301}"] {
            assert!(!finds(typed, JOSE), "{typed}");
        }
        assert!(!finds("か", r#"["が"]"#));
    }

    #[test]
    fn a_phone_number_is_found_however_it_is_grouped() {
        for typed in
            ["+34 600 11 00 01", "(+34) 600-110-001", "0034 600110001", "600 11 00 01", "600110001", "jose 600 110 001"]
        {
            assert!(finds(typed, JOSE), "{typed}");
        }
        for (typed, json) in [
            ("+34600110001", r#"["call +34 600 11 00 01."]"#),
            ("+34\u{a0}600\u{a0}110\u{2011}001", "[34600110001]"),
            ("600 11 00 01", r#"["34600110001@c.us"]"#),
            ("4155550123", r#"["+1 (415) 555-0123"]"#),
            ("020 7946 0958", r#"["+442079460958"]"#),
            ("020 7946 0958", r#"["02079460958"]"#),
            ("600.11.00.01", JOSE),
            ("\"600 11 00 01\"", JOSE),
            ("\u{202a}+34 600 11 00 01\u{202c}", JOSE),
            ("＋３４６００１１０００１", JOSE),
            ("+34600110001", r#"["600.11.00.01"]"#),
            ("030/1234567", r#"["+49301234567"]"#),
            ("+44 (0)7911 123456", r#"["+447911123456"]"#),
            ("+44 (0)7911 123456", r#"["07911 123456"]"#),
            ("+447911123456", r#"["+44 (0)7911 123456"]"#),
            ("+39 06 6982 1234", r#"["+390669821234"]"#),
            ("+52 55 1234 5678", r#"["5215512345678"]"#),
            ("+54 9 11 1234-5678", r#"["+541112345678"]"#),
            ("+351912345678", "[912345678]"),
            ("1234, 5678", "[5678, 1234]"),
            ("0000012345678", r#"["0000012345678"]"#),
        ] {
            assert!(finds(typed, json), "{typed} in {json}");
        }
    }

    #[test]
    fn a_phone_number_is_one_keyword() {
        for (typed, json) in [
            ("+34 600 11 00 01", r#"[34, 600, 11, "00", "01"]"#),
            ("+34 600 11 00 01", r#"["+34 600 11 01 00"]"#),
            ("+34 600 11 00 01", r#"["+346001100012"]"#),
            ("600 11 00 01", r#"["1234600110001", "a600110001"]"#),
            ("10000000", "[510000000]"),
            ("+33 600 11 00 01", r#"["+34600110001", "+34 600 11 00 01", "+34 (0)600110001", "+600110001"]"#),
            ("12345.67", "[1234567]"),
            ("\"10.0.0.123\"", r#"["110.0.0.123"]"#),
            ("1234567", "[12345.67]"),
        ] {
            assert!(!finds(typed, json), "{typed} in {json}");
        }
    }

    proptest! {
        #[test]
        fn a_text_finds_the_value_that_it_was_copied_from(
            text in r#"[aZ0-9éÑß订]([ +().,\\]{0,2}[aZ0-9éÑß订]){0,12}"#,
            other in "\\PC{0,12}",
        ) {
            let json = serde_json::json!([other, text]).to_string();
            prop_assert!(finds(&text, &json));
        }
    }
}
