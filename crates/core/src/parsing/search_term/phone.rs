//! A phone number that a person has typed, and the ways in which a payload can have it.
//!
//! Its digits can be grouped in any way on both sides, and either side can lack the country code.
//!
//! Rejected: a library with the numbering plans. It needs the country of a national number, which a search does not know.

use std::ops::RangeInclusive;

use super::splits_word;

/// How many digits a phone number has. Shorter and longer numbers are ordinary words.
const DIGITS: RangeInclusive<usize> = 7..=15;

/// The longest country code.
const COUNTRY_DIGITS_MAX: usize = 3;

/// What can stand between the digits, and how many of them in a row.
const SEPARATORS: [char; 6] = [' ', '-', '(', ')', '.', '/'];
const SEPARATORS_MAX: usize = 3;

/// The spellings of a number, of which a text must have one.
#[derive(Clone)]
pub struct Phone(Vec<Spelling>);

#[derive(Clone)]
struct Spelling {
    /// Without the zeros that are dialled before an area code or a country code.
    digits: String,
    kind: Kind,
}

/// What the digits are. That decides what a text may have in front of them, besides zeros.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// They were typed without groups, so they can as well be the number of an order. A country code needs its plus sign.
    Plain,
    /// They were typed in groups, and can follow any country code.
    Grouped,
    /// They begin with the country code that was typed.
    International,
    /// They are what follows that code. The text must have no code, because it would be another country's.
    National,
}

impl Phone {
    /// Reads a folded text. Returns `None` unless all of it is a phone number.
    pub fn of(typed: &str) -> Option<Self> {
        if !can_be_in_phone(typed) || is_decimal(typed) {
            return None;
        }
        let all_digits: String = typed.chars().filter(char::is_ascii_digit).collect();
        let digits = all_digits.strip_prefix("00").or(all_digits.strip_prefix('0')).unwrap_or(&all_digits);
        if !DIGITS.contains(&digits.len()) {
            return None;
        }
        let is_grouped = typed.contains(SEPARATORS);
        let is_international = typed.contains('+') || all_digits.starts_with("00");
        if !is_international || digits.starts_with('0') {
            let kind = if is_grouped { Kind::Grouped } else { Kind::Plain };
            return Some(Self(vec![Spelling { digits: digits.to_owned(), kind }]));
        }
        let (country, rest) = digits.split_at(country_digits(digits));
        let optional = optional_digit(country);
        let national = rest.strip_prefix(optional).unwrap_or(rest);
        let mut spellings = vec![
            Spelling { digits: format!("{country}{national}"), kind: Kind::International },
            Spelling { digits: format!("{country}{optional}{national}"), kind: Kind::International },
        ];
        if DIGITS.contains(&national.len()) {
            spellings.push(Spelling { digits: national.to_owned(), kind: Kind::National });
        }
        Some(Self(spellings))
    }

    /// The same for a text that is meant literally. Ids, dates and IP addresses have hyphens and dots too, so those are not
    /// enough.
    pub fn of_phrase(typed: &str) -> Option<Self> {
        if typed.contains([' ', '+', '(']) { Self::of(typed) } else { None }
    }

    /// Whether a folded text has the number.
    pub fn is_in(&self, folded: &str) -> bool {
        self.0.iter().any(|spelling| spelling.is_in(folded))
    }
}

/// Whether a text has only digits and separators, after a plus sign if it has one.
pub fn can_be_in_phone(text: &str) -> bool {
    text.trim_start_matches(['(', '+']).chars().all(|letter| letter.is_ascii_digit() || SEPARATORS.contains(&letter))
}

/// Whether a text is an amount such as `12345.67`.
fn is_decimal(text: &str) -> bool {
    let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    text.split_once('.').is_some_and(|(whole, fraction)| is_number(whole) && is_number(fraction))
}

/// The length of the country code at the beginning of a number, which its first two digits decide (ITU-T E.164).
fn country_digits(digits: &str) -> usize {
    match digits[..2].parse() {
        Ok(10..=19 | 70..=79) => 1,
        Ok(20 | 27 | 30..=34 | 36 | 39..=41 | 43..=49 | 51..=58 | 60..=66 | 81 | 82 | 84 | 86 | 90..=95 | 98) => 2,
        _ => COUNTRY_DIGITS_MAX,
    }
}

/// The digit that some people write after a country code and others do not, as in `+44 (0)7911 123456`. In Mexico and
/// Argentina, it marks a mobile number.
fn optional_digit(country: &str) -> char {
    match country {
        "52" => '1',
        "54" => '9',
        _ => '0',
    }
}

impl Spelling {
    fn is_in(&self, folded: &str) -> bool {
        let Some(first) = self.digits.chars().next() else { return false };
        folded.match_indices(first).any(|(at, _)| {
            let Some(end) = self.end(folded.as_bytes(), at) else { return false };
            let is_amount = self.kind == Kind::Plain && is_decimal(&folded[at..end]);
            !is_amount && !splits_word(folded, end) && self.can_begin(folded, at)
        })
    }

    /// Where the digits end, if the text has them from this place on.
    fn end(&self, text: &[u8], mut at: usize) -> Option<usize> {
        for digit in self.digits.as_bytes() {
            let rest = text[at..].iter().take(SEPARATORS_MAX);
            at += rest.take_while(|byte| SEPARATORS.contains(&char::from(**byte))).count();
            if text.get(at) != Some(digit) {
                return None;
            }
            at += 1;
        }
        Some(at)
    }

    /// Whether what the text has before this place can belong to the same number.
    fn can_begin(&self, text: &str, at: usize) -> bool {
        let start = at - text[..at].bytes().rev().take(COUNTRY_DIGITS_MAX).take_while(u8::is_ascii_digit).count();
        if splits_word(text, start) {
            return false;
        }
        let before = &text[..start];
        let has_only_zeros = text[start..at].bytes().all(|digit| digit == b'0');
        match self.kind {
            Kind::Plain => has_only_zeros || before.ends_with('+'),
            Kind::Grouped => true,
            Kind::International => has_only_zeros,
            Kind::National => {
                has_only_zeros && !before.trim_end_matches(SEPARATORS).ends_with(|last| matches!(last, '+' | '0'..='9'))
            }
        }
    }
}
