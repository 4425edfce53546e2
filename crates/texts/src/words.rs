//! Helpers that put values into sentences.

use std::time::Duration;

use recadero_core::process::clock::{TimeUnit, in_whole_unit};

/// `1 event`, `2 events`.
pub fn count(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// A sentence with a capital and a full stop, from a text of the API.
pub fn sentence_case(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|letter| letter.to_uppercase().to_string()).unwrap_or_default();
    let end = if text.ends_with('.') { "" } else { "." };
    format!("{first}{}{end}", letters.as_str())
}

/// A duration in its largest whole unit, such as `30 min`. The symbols are the same in all languages.
pub fn short_duration(duration: Duration) -> String {
    match in_whole_unit(duration, TimeUnit::Hour) {
        (hours, TimeUnit::Hour) if are_days(hours) => format!("{} d", hours / 24),
        (count, TimeUnit::Hour) => format!("{count} h"),
        (count, TimeUnit::Minute) => format!("{count} min"),
        (count, TimeUnit::Second) => format!("{count} s"),
        (count, TimeUnit::Millisecond) => format!("{count} ms"),
    }
}

/// Whether so many hours are written as days. Days begin at four: people say 72 hours.
pub fn are_days(hours: u64) -> bool {
    hours.is_multiple_of(24) && hours >= 4 * 24
}

/// The names of plans, separated by commas. An operator's own plans have no translation.
pub fn plan_names(plans: &str) -> String {
    let name = |plan| match plan {
        "advanced" => "Avanzado",
        "enterprise" => "Enterprise",
        other => other,
    };
    plans.split(", ").map(name).collect::<Vec<_>>().join(", ")
}

/// The default plan of a workspace that was never set up. Sentences do not use it as the name of a plan.
pub const NO_PLAN: &str = "none";

/// Replaces the names in braces. It reads the sentence once, so braces in a value stay as they are.
pub fn fill(sentence: &str, values: &[(&str, String)]) -> String {
    let mut parts = sentence.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once('}').unwrap_or((part, ""));
        filled += values.iter().find(|(known, _)| *known == name).map_or(name, |(_, value)| value);
        filled += rest;
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_shown_in_its_largest_whole_unit() {
        for (ms, shown) in
            [(1_500, "1500 ms"), (5_000, "5 s"), (1_800_000, "30 min"), (259_200_000, "72 h"), (604_800_000, "7 d")]
        {
            assert_eq!(short_duration(Duration::from_millis(ms)), shown);
        }
    }
}
