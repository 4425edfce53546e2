//! Texts in which `*` stands for any characters.

use memchr::memmem;

use super::error::PatternProblem;

/// A text with wildcards.
#[derive(Debug)]
pub(super) struct Wildcard {
    /// The text before the first star.
    first: String,
    /// The text after each star.
    after_stars: Vec<String>,
}

impl Wildcard {
    /// Parses the operand of `wildcard`, or says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, PatternProblem> {
        let mut wildcard = Self { first: String::new(), after_stars: Vec::new() };
        let mut characters = text.chars();
        while let Some(character) = characters.next() {
            let literal = match character {
                '*' if wildcard.after_stars.last().is_some_and(String::is_empty) => {
                    return Err(PatternProblem::TwoStars);
                }
                '*' => {
                    wildcard.after_stars.push(String::new());
                    continue;
                }
                '\\' => characters
                    .next()
                    .filter(|escaped| matches!(escaped, '*' | '\\'))
                    .ok_or(PatternProblem::InvalidEscape)?,
                other => other,
            };
            wildcard.after_stars.last_mut().unwrap_or(&mut wildcard.first).push(literal);
        }
        Ok(wildcard)
    }

    /// Takes linear time: the first place of each part is as good as any later one, so nothing is tried twice.
    pub fn matches(&self, text: &[u8]) -> bool {
        let Some((last, middle)) = self.after_stars.split_last() else { return text == self.first.as_bytes() };
        let between = text.strip_prefix(self.first.as_bytes()).and_then(|rest| rest.strip_suffix(last.as_bytes()));
        let Some(mut rest) = between else { return false };
        for part in middle {
            let Some(position) = memmem::find(rest, part.as_bytes()) else { return false };
            rest = &rest[position + part.len()..];
        }
        true
    }
}
