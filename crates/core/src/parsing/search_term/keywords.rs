//! The forgiving search of the console: each word that a person has typed must be in some value of the payload.
//!
//! - Case and accents do not count, so `jose nunez` finds the first name `José` with the last name `Núñez`.
//! - Words in quotation marks must follow each other in one value.
//! - A phone number is one keyword, however its digits are grouped. Its country code may be left out.
//!
//! The values are folded once into one text, and the first keyword that it lacks ends the search. More keywords
//! therefore cost almost nothing.
//!
//! Rejected, for the time that they take:
//!
//! - Trying occurrences of a keyword that overlap, such as the second `1-1` in `11-1-1`.
//! - The folding of `search_text`, which is made for a few short names and allocates for each.

use std::iter;
use std::ops::RangeInclusive;

use unicode_normalization::char::decompose_canonical;
use unicode_normalization::{UnicodeNormalization, is_nfc};

use super::{fold_letters, fold_value, is_part_of_word, next_value};

/// How many digits a phone number has. Shorter and longer numbers are ordinary words.
const PHONE_DIGITS: RangeInclusive<usize> = 7..=15;

/// The longest country code.
const COUNTRY_DIGITS_MAX: usize = 3;

/// What can stand between the digits of a phone number, and how many of them in a row.
const PHONE_SEPARATORS: &[u8] = b" -()";
const PHONE_SEPARATORS_MAX: usize = 3;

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

#[derive(Clone)]
struct Phone {
    /// Without the zeros that are dialled before an area code or a country code.
    digits: String,
    /// Whether it was typed in groups. Otherwise it can as well be the number of an order.
    is_grouped: bool,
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
                keywords.push(Keyword::Text(part.trim().to_owned()));
            }
        }
        // A text that is all punctuation is taken literally.
        if keywords.is_empty() && !folded.is_empty() {
            keywords.push(Keyword::Text(folded));
        }
        Self(keywords)
    }

    /// Whether the values of some JSON have all keywords. `folded` is overwritten.
    pub fn are_in(&self, mut json: &str, folded: &mut String) -> bool {
        folded.clear();
        while let Some(value) = next_value(&mut json) {
            fold_value(value, fold, folded);
            folded.push(END_OF_VALUE);
        }
        !self.0.is_empty() && self.0.iter().all(|keyword| keyword.is_in(folded))
    }
}

fn add_words(text: &str, keywords: &mut Vec<Keyword>) {
    let typed: Vec<&str> = text.split_whitespace().collect();
    for run in typed.chunk_by(|one, next| continues_phone(one, next)) {
        let words = run.iter().map(|word| word.trim_matches(PUNCTUATION));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        match Phone::of(&words) {
            Some(phone) => keywords.push(Keyword::Phone(phone)),
            None => keywords.extend(words.into_iter().map(|word| Keyword::Text(word.to_owned()))),
        }
    }
}

/// A comma ends a number, and a plus sign begins another one.
fn continues_phone(word: &str, next: &str) -> bool {
    can_be_in_phone(word) && can_be_in_phone(next.trim_end_matches(PUNCTUATION)) && !next.contains('+')
}

fn can_be_in_phone(word: &str) -> bool {
    let word = word.trim_start_matches(['(', '+']);
    word.bytes().all(|byte| byte.is_ascii_digit() || PHONE_SEPARATORS.contains(&byte))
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

fn splits_word(text: &str, at: usize) -> bool {
    text[..at].ends_with(is_part_of_word) && text[at..].starts_with(is_part_of_word)
}

impl Phone {
    fn of(words: &[&str]) -> Option<Self> {
        if !words.iter().all(|word| can_be_in_phone(word)) {
            return None;
        }
        let typed = words.join(" ");
        let all_digits: String = typed.chars().filter(char::is_ascii_digit).collect();
        let digits = all_digits.strip_prefix("00").or(all_digits.strip_prefix('0')).unwrap_or(&all_digits);
        if !PHONE_DIGITS.contains(&digits.len()) {
            return None;
        }
        let is_grouped = typed.bytes().any(|byte| PHONE_SEPARATORS.contains(&byte));
        Some(Self { digits: digits.to_owned(), is_grouped })
    }

    fn is_in(&self, folded: &str) -> bool {
        let Some(first) = self.digits.chars().next() else { return false };
        folded.match_indices(first).any(|(at, _)| {
            self.end(folded.as_bytes(), at).is_some_and(|end| !splits_word(folded, end)) && self.can_begin(folded, at)
        })
    }

    /// Where the digits end, if the text has them from this place on.
    fn end(&self, text: &[u8], mut at: usize) -> Option<usize> {
        for digit in self.digits.as_bytes() {
            let rest = text[at..].iter().take(PHONE_SEPARATORS_MAX);
            at += rest.take_while(|byte| PHONE_SEPARATORS.contains(byte)).count();
            if text.get(at) != Some(digit) {
                return None;
            }
            at += 1;
        }
        Some(at)
    }

    /// Whether the number in the text has nothing before this place, or only zeros or a country code.
    fn can_begin(&self, text: &str, at: usize) -> bool {
        let start = at - text[..at].bytes().rev().take(COUNTRY_DIGITS_MAX).take_while(u8::is_ascii_digit).count();
        let has_only_zeros = text[start..at].bytes().all(|digit| digit == b'0');
        let can_be_country = self.is_grouped || text[..start].ends_with('+');
        !splits_word(text, start) && (has_only_zeros || can_be_country)
    }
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

    use super::super::SearchTerm;

    const JOSE: &str = r#"{"firstName": "José", "lastName": "Núñez", "phone": "+34600110001", "order": 1234}"#;

    fn finds(typed: &str, json: &str) -> bool {
        SearchTerm::keywords(typed).unwrap().is_in(json.as_bytes())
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
