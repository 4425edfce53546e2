//! Cleans values that were typed or pasted. Secrets, header values and values in patterns must not pass here.

use std::borrow::Cow;

use crate::parsing::text::{is_invisible, is_invisible_outside_words};

/// Removes white space and invisible characters from both ends of any text.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible_outside_words(c))
}

/// Removes invisible characters from the inside as well. For names, numbers, addresses and URLs.
pub fn clean(text: &str) -> Cow<'_, str> {
    match trim(text) {
        text if text.contains(is_invisible) => Cow::Owned(text.replace(is_invisible, "")),
        text => Cow::Borrowed(text),
    }
}

/// The text inside quotation marks, if they enclose all of it. `docker --env-file` keeps them in a value.
pub fn unquoted(text: &str) -> Option<&str> {
    let inside = |(open, close): (char, char)| {
        text.strip_prefix(open)?.strip_suffix(close).filter(|inside| !inside.contains([open, close]))
    };
    [('"', '"'), ('\'', '\''), ('“', '”'), ('‘', '’')].into_iter().find_map(inside)
}

/// The choice with this name. Letter case is ignored unless it tells two choices apart.
pub fn choice<T>(text: &str, choices: impl IntoIterator<Item = T>, name: impl Fn(&T) -> &str) -> Option<T> {
    let text = clean(text);
    let mut alike: Vec<T> = choices.into_iter().filter(|choice| name(choice).eq_ignore_ascii_case(&text)).collect();
    let position = alike.iter().position(|choice| name(choice) == text).or((alike.len() == 1).then_some(0));
    position.map(|position| alike.swap_remove(position))
}

/// The language of a tag such as `es-MX` or `es_MX`, if it is one of these.
pub fn language(tag: &str, languages: &[&'static str]) -> Option<&'static str> {
    choice(tag.split(['-', '_']).next()?, languages.iter().copied(), |language| language)
}
