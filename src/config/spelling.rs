//! Trims the value of an option, and refuses one that would be misread.
//!
//! In a user name, a password, a token key or the console's name, any character is part of the value. So quotation marks
//! around them get only a warning.

use clap::Arg;
use recadero_core::parsing::input::typed::{trim, unquoted};

use super::check::{smtp_url, unencoded_smtp_password};
use super::parse::invalid;
use super::raw_options::flag;
use crate::input::flags;

/// The maximum number of entries in a list.
const LIST_ENTRIES_MAX: usize = 256;

/// The value as clap gets it. `None` if it is empty.
pub fn normal(argument: &Arg, text: &str) -> Result<Option<String>, String> {
    let text = trimmed(argument, text)?;
    if text.is_empty() {
        return Ok(None);
    }
    if argument.get_value_delimiter().is_none() {
        return Ok(Some(text.to_owned()));
    }
    let entries = entries(text).map(|entry| trimmed(argument, entry)).collect::<Result<Vec<_>, _>>()?;
    // humantime would read `30s 60s` as one duration.
    if ["retry-delays", "recovery"].contains(&flag(argument))
        && let Some(entry) = entries.iter().find(|entry| entry.contains(char::is_whitespace))
    {
        return Err(invalid(entry, "commas between the durations, and no space inside one, as in 30s,1m30s"));
    }
    match entries.len() {
        0 => Err("the list is empty".to_owned()),
        1..=LIST_ENTRIES_MAX => Ok(Some(entries.join(","))),
        count => Err(format!("the list has {count} entries; the maximum is {LIST_ENTRIES_MAX}")),
    }
}

/// Why a valid value is probably not what was meant. It does not repeat a secret.
pub fn doubt(argument: &Arg, text: &str) -> Option<String> {
    let text = text.trim();
    // The error of an invalid URL has this advice itself.
    if flag(argument) == "smtp-url" && smtp_url(text).is_ok() {
        return unencoded_smtp_password(text).map(str::to_owned);
    }
    if !is_literal(argument) {
        return None;
    }
    if unquoted(text).is_some() || entries(text).any(|entry| unquoted(entry).is_some()) {
        let doubt = "is in quotation marks, which count as part of the value; `docker --env-file` does not remove them";
        return Some(doubt.to_owned());
    }
    (trim(text) != text).then(|| "begins or ends with an invisible character".to_owned())
}

/// Whether any character can be part of the value.
fn is_literal(argument: &Arg) -> bool {
    let name = flag(argument);
    name.ends_with("-username") || name.ends_with("-password") || ["console-name", "token-keys"].contains(&name)
}

fn trimmed<'a>(argument: &Arg, text: &'a str) -> Result<&'a str, &'static str> {
    if is_literal(argument) { Ok(text.trim()) } else { flags::trimmed(text) }
}

/// A file may have one entry per line. Empty entries are ignored.
fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', '\n', '\r']).map(str::trim).filter(|entry| !entry.is_empty())
}
