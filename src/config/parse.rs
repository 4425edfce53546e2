//! Parsers for numbers, durations, sizes and choices. An error says what is wrong with the value and what is expected.

use std::ffi::OsStr;
use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use bytesize::ByteSize;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Command};
use recadero_core::settings::success::SuccessRule;

use super::options::YEAR;

/// The error for a value that may be shown. Values that can contain a secret must not be passed to it.
pub fn invalid(text: &str, expected: impl fmt::Display) -> String {
    format!("invalid value {text:?}: expected {expected}")
}

/// Parses a whole number.
pub fn count<T: Quantity>(range: RangeInclusive<T>) -> impl TypedValueParser<Value = T> {
    within("a whole number", range)
}

/// Parses a duration such as `250ms`, `5s` or `1h 30m`.
pub fn duration(range: RangeInclusive<Duration>) -> impl TypedValueParser<Value = Duration> {
    move |text: &str| duration_in(&range, text)
}

fn duration_in(range: &RangeInclusive<Duration>, text: &str) -> Result<Duration, String> {
    let [start, end] = [*range.start(), *range.end()].map(humantime::format_duration);
    let is_number = text.parse::<f64>().is_ok_and(f64::is_finite);
    let duration = humantime::parse_duration(text).ok();
    let advice = match duration {
        Some(_) if text.contains('M') => "; M means months, and m minutes".to_owned(),
        // Only the options for how long something is kept allow a year.
        None if is_number && *range.end() >= YEAR => format!("; add a unit, as in {text}d or {text}h"),
        None if is_number => format!("; add a unit, as in {text}s"),
        _ => String::new(),
    };
    let duration = duration.filter(|duration| range.contains(duration));
    duration.ok_or_else(|| invalid(text, format!("a duration from {start} to {end}{advice}")))
}

/// Parses a duration in a range, or `off`.
pub fn duration_or_off(range: RangeInclusive<Duration>) -> impl TypedValueParser<Value = Option<Duration>> {
    move |text: &str| (!text.eq_ignore_ascii_case("off")).then(|| duration_in(&range, text)).transpose()
}

/// Parses a size such as `262144`, `512KiB` or `64MiB`, in bytes.
pub fn size(range: RangeInclusive<u64>) -> impl TypedValueParser<Value = u64> {
    within("a size", ByteSize(*range.start())..=ByteSize(*range.end())).map(|size| size.as_u64())
}

/// Parses one of the names in `choices`.
pub fn choice<T: Copy + Send + Sync>(choices: &'static [(&str, T)]) -> impl TypedValueParser<Value = T> {
    let names = PossibleValuesParser::new(choices.iter().map(|(name, _)| *name));
    names.map(|text| choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(&text)).expect("one of the names").1)
}

/// Parses a success rule. The help and completions offer the two that have names.
#[derive(Clone)]
pub struct Success;

impl TypedValueParser for Success {
    type Value = SuccessRule;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<SuccessRule, clap::Error> {
        let expected = "200, 2xx or a list of statuses from 200 to 599, such as 200,204";
        let parse = move |text: &str| text.parse::<SuccessRule>().map_err(|_| invalid(text, expected));
        parse.parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(["200", "2xx"].into_iter().map(PossibleValue::new)))
    }
}

/// A number or a size.
pub trait Quantity: FromStr + fmt::Display + PartialOrd + Copy + Send + Sync + 'static {}

impl<T: FromStr + fmt::Display + PartialOrd + Copy + Send + Sync + 'static> Quantity for T {}

/// Parses a value within a range. The error contains the range, which also shows how to write a value.
fn within<T: Quantity>(kind: &'static str, range: RangeInclusive<T>) -> impl TypedValueParser<Value = T> {
    move |text: &str| {
        let value = text.parse().ok().filter(|value| range.contains(value));
        value.ok_or_else(|| invalid(text, format!("{kind} from {} to {}", range.start(), range.end())))
    }
}
