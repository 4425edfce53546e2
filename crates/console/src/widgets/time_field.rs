//! Points in time that a person enters.
//!
//! Browsers send the time of a `datetime-local` field without a time zone. It is in UTC, unless the field `offset` gives the
//! zone. The console's script converts each time on its own, because the clocks can change within a period.

use std::ops::Range;

use recadero_api::request::time;
use recadero_api::{Code, Problem, ProblemReason};
use recadero_core::process::clock::{HOUR_MS, rfc3339};

use crate::layout::problem;

/// The largest difference between a time zone and UTC, in minutes.
const OFFSET_MAX: i64 = 14 * 60;

/// Parses the time in a field into Unix milliseconds. `None` if it is empty. A link can also have a time with its zone.
pub fn parse(field: &'static str, text: &str, offset: &str) -> Result<Option<u64>, Problem> {
    if text.is_empty() {
        return Ok(None);
    }
    if let Ok(at_ms) = time::unix_ms(field, text) {
        return Ok(Some(at_ms));
    }
    // Browsers leave out the seconds if they are 0.
    let seconds = if text.len() == "2026-01-31T08:00".len() { ":00" } else { "" };
    let invalid = |_| problem::with_field(Code::InvalidBody, field, ProblemReason::InvalidTime);
    let utc_ms = time::unix_ms(field, &format!("{text}{seconds}Z")).map_err(invalid)?;
    Ok(Some(utc_ms.saturating_add_signed(offset_ms(offset))))
}

/// Parses the day in a field into the period of that day. `None` if it is empty. `end_offset` is that of the next midnight.
pub fn parse_day(
    field: &'static str,
    text: &str,
    offset: &str,
    end_offset: Option<&str>,
) -> Result<Option<Range<u64>>, Problem> {
    if text.is_empty() {
        return Ok(None);
    }
    let length_ms = (24 * HOUR_MS).saturating_add_signed(offset_ms(end_offset.unwrap_or(offset)) - offset_ms(offset));
    Ok(parse(field, &format!("{text}T00:00"), offset)?.map(|start_ms| start_ms..start_ms + length_ms))
}

fn offset_ms(minutes: &str) -> i64 {
    minutes.parse::<i64>().unwrap_or(0).clamp(-OFFSET_MAX, OFFSET_MAX) * 60_000
}

/// The value of a field that shows a time, in UTC.
pub fn value(at_ms: Option<u64>) -> String {
    at_ms.map(|at_ms| rfc3339(at_ms)[..19].to_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_local_if_the_field_was_converted() {
        let at_ms = parse("since", "2026-01-31T08:00:00Z", "").unwrap();
        assert_eq!(parse("since", "2026-01-31T08:00", "0"), Ok(at_ms));
        assert_eq!(parse("since", "2026-01-31T09:00:00", "-60"), Ok(at_ms), "an hour ahead of UTC");
        assert_eq!(value(at_ms), "2026-01-31T08:00:00");
        assert_eq!(parse("since", "", "-60"), Ok(None));
        assert!(parse("since", "yesterday", "0").is_err());
    }
}
