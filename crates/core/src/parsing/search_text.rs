//! What a person searches for. Tickets rarely spell a name as it is stored, so case, accents and spacing do not matter.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// A text to search for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SearchText(String);

impl SearchText {
    /// Returns `None` if the text is blank, because it would be part of everything.
    pub fn new(typed: &str) -> Option<Self> {
        Some(fold(typed)).filter(|folded| !folded.is_empty()).map(Self)
    }

    /// Whether it is a part of a text.
    pub fn is_in(&self, text: &str) -> bool {
        fold(text).contains(&self.0)
    }

    /// Whether it is the whole text.
    pub fn is(&self, text: &str) -> bool {
        fold(text) == self.0
    }
}

/// The text in lower case, without accents, and with one space between words.
fn fold(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    for word in text.split_whitespace() {
        if !folded.is_empty() {
            folded.push(' ');
        }
        if word.is_ascii() {
            folded.push_str(&word.to_ascii_lowercase());
            continue;
        }
        for letter in word.nfkd().filter(|letter| !is_combining_mark(*letter)).flat_map(char::to_lowercase) {
            // Unicode does not decompose these letters.
            match letter {
                'ß' => folded.push_str("ss"),
                'ø' => folded.push('o'),
                'ł' => folded.push('l'),
                'đ' => folded.push('d'),
                'ı' => folded.push('i'),
                'ς' => folded.push('σ'),
                other => folded.push(other),
            }
        }
    }
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_accents_and_spacing_do_not_matter() {
        for (typed, stored) in [
            ("ferreteria  NUNEZ", "Ferretería Núñez, S. L."),
            ("Núñez", "NUNEZ"),
            ("cafe\u{301}", "Caf\u{e9} Sol"),
            ("strasse", "Hauptstraße 1"),
            ("lodz", "Łódź"),
            ("東京", "東京商店"),
        ] {
            assert!(SearchText::new(typed).is_some_and(|text| text.is_in(stored)), "{typed}");
        }
        assert!(SearchText::new("nunes").is_some_and(|text| !text.is_in("Núñez")));
    }

    #[test]
    fn a_blank_text_is_no_search() {
        assert_eq!([SearchText::new(" \t"), SearchText::new("\u{301}")], [None, None]);
    }
}
