//! The ways to write the value of an option that mean the same, and those that are probably a mistake.
//!
//! Quotes around a value are removed, since `docker --env-file` keeps them. In user names, passwords, token keys and
//! the console's name, they stay part of the value, with a warning. Admin tokens work with or without them.
//!
//! Spaces separate durations only if a unit repeats: `30s 60s 90s` is three durations, and `1m 30s` is one.

use std::time::Duration;

use clap::Arg;
use clap::builder::PossibleValue;
use recadero_core::parsing::input::typed::{choice, trim, unquoted};

use super::check::{SECRET_CHARS_MIN, smtp_url, unencoded_smtp_password};
use super::parse::{invalid, parse_duration};
use crate::input::flags::cleaned;

/// The maximum number of entries in a list.
const LIST_ENTRIES_MAX: usize = 256;

const ADMIN_TOKENS: &str = "admin-tokens";

/// How much of a value can be cleaned without changing its meaning.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Any character can be part of it: a user, a password or a name.
    Text,
    /// Visible ASCII, with quotation marks.
    Tokens,
    /// Waits, in a list.
    Durations,
    /// Everything else.
    Word,
}

impl Kind {
    fn of(argument: &Arg) -> Self {
        match argument.get_long().unwrap_or_default() {
            name if name.ends_with("-username") || name.ends_with("-password") || name == "console-name" => Self::Text,
            ADMIN_TOKENS | "token-keys" => Self::Tokens,
            "retry-delays" | "recovery" => Self::Durations,
            _ => Self::Word,
        }
    }
}

/// The value as the option's parser expects it. `None` if it is empty.
pub fn normal(argument: &Arg, text: &str) -> Result<Option<String>, String> {
    let kind = Kind::of(argument);
    let text = match kind {
        Kind::Text => text.trim().to_owned(),
        Kind::Tokens => trim(text).to_owned(),
        Kind::Durations | Kind::Word => cleaned(text),
    };
    if text.is_empty() {
        return Ok(None);
    }
    if argument.get_value_delimiter().is_none() {
        return Ok(Some(if kind == Kind::Word { word(argument, &text) } else { text }));
    }
    let entries = match kind {
        Kind::Tokens if argument.get_long() == Some(ADMIN_TOKENS) => admin_tokens(&text),
        Kind::Text | Kind::Tokens => entries(&text).map(str::to_owned).collect(),
        Kind::Durations => entries(&text).map(durations).collect::<Result<Vec<_>, _>>()?.concat(),
        Kind::Word => entries(&text).map(|entry| word(argument, entry)).collect(),
    };
    match entries.len() {
        0 => Err("the list is empty".to_owned()),
        1..=LIST_ENTRIES_MAX => Ok(Some(entries.join(","))),
        count => Err(format!("the list has {count} entries; the maximum is {LIST_ENTRIES_MAX}")),
    }
}

/// Why a valid value is probably not what was meant. It does not repeat a secret.
pub fn doubt(argument: &Arg, text: &str) -> Option<String> {
    let (text, kind) = (text.trim(), Kind::of(argument));
    let is_quoted = unquoted(text).is_some() || entries(text).any(|entry| unquoted(entry).is_some());
    match kind {
        Kind::Text | Kind::Tokens if is_quoted => Some(
            "is in quotation marks, which count as part of the value; `docker --env-file` does not remove them"
                .to_owned(),
        ),
        Kind::Text if trim(text) != text => Some("begins or ends with an invisible character".to_owned()),
        Kind::Durations => {
            let is_rising =
                |entry: &&str| units(entry).is_some_and(|units| units.len() > 1 && units.is_sorted_by(|a, b| a < b));
            let entry = entries(&cleaned(text)).find(is_rising)?.to_owned();
            Some(format!("{entry:?} is one duration; separate several with commas"))
        }
        // The error of an invalid URL has this advice itself.
        Kind::Word if argument.get_long() == Some("smtp-url") && smtp_url(text).is_ok() => {
            unencoded_smtp_password(text).map(str::to_owned)
        }
        _ => None,
    }
}

/// A file may have one entry per line. Empty entries are ignored.
fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', '\n']).map(trim).filter(|entry| !entry.is_empty())
}

/// Letter case does not matter in a choice, or in the scheme of a URL.
fn word(argument: &Arg, text: &str) -> String {
    let text = cleaned(text);
    match (choice(&text, argument.get_possible_values(), PossibleValue::get_name), text.split_once("://")) {
        (Some(value), _) => value.get_name().to_owned(),
        (None, Some((scheme, rest))) if argument.is_hide_env_values_set() => {
            format!("{}://{rest}", scheme.to_ascii_lowercase())
        }
        (None, _) => text,
    }
}

/// A token in quotation marks is valid with them and without, because clients may or may not have them too.
fn admin_tokens(list: &str) -> Vec<String> {
    let inside = entries(unquoted(list).unwrap_or(list)).map(|entry| unquoted(entry).unwrap_or(entry));
    let mut tokens: Vec<_> = entries(list).collect();
    let others: Vec<_> = inside.filter(|token| token.len() >= SECRET_CHARS_MIN && !tokens.contains(token)).collect();
    tokens.extend(others);
    tokens.into_iter().map(str::to_owned).collect()
}

/// The durations in an entry. `1m 30s` is one, but no duration has a unit twice, so `30s 60s 2m` is a list.
fn durations(entry: &str) -> Result<Vec<String>, String> {
    let repeats = |units: &Vec<Duration>| units.iter().enumerate().any(|(at, unit)| units[..at].contains(unit));
    match units(entry).filter(repeats) {
        None => Ok(vec![cleaned(entry)]),
        Some(units) if units.is_sorted() => Ok(terms(entry)),
        Some(_) => Err(invalid(entry, "each unit once in a duration; separate several durations with commas")),
    }
}

/// The unit of each term of a duration. `None` if it is not one.
fn units(duration: &str) -> Option<Vec<Duration>> {
    let unit = |term: &String| parse_duration(&format!("1{}", term.trim_start_matches(|c: char| !c.is_alphabetic())));
    terms(duration).iter().map(unit).collect()
}

/// Splits `1h30m 5 s` into `1h`, `30m` and `5s`.
fn terms(duration: &str) -> Vec<String> {
    let mut terms: Vec<String> = Vec::new();
    for c in duration.chars().filter(|c| !c.is_whitespace()) {
        match terms.last_mut().filter(|term| !c.is_ascii_digit() || !term.ends_with(char::is_alphabetic)) {
            Some(term) => term.push(c),
            None => terms.push(c.to_string()),
        }
    }
    terms
}
