//! Parses the times in requests. [`recadero_core::process::clock::rfc3339`] formats those in responses.

use recadero_core::parsing::input::typed;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::{Code, Problem};

/// Parses the RFC 3339 time in a field into Unix milliseconds. A date stands for its beginning in UTC. A time
/// before 1970 becomes 0.
pub fn unix_ms(field: &str, text: &str) -> Result<u64, Problem> {
    parse(text).map_err(|sentence| Problem::with_field(Code::InvalidBody, field, sentence))
}

/// The same, with the sentence of an error.
pub fn parse(text: &str) -> Result<u64, String> {
    let mut time = typed::clean(text).into_owned();
    // In a query that is not encoded, the plus of an offset arrives as a space.
    if let Some(at) = time.rfind(' ').filter(|at| *at > "2026-01-31".len()) {
        time.replace_range(at..=at, "+");
    }
    let parse = |time: &str| OffsetDateTime::parse(time, &Rfc3339);
    let time = parse(&time).or_else(|_| parse(&format!("{time}T00:00:00Z"))).map_err(|_| {
        let lacks_zone = ["Z", ":00Z"].iter().any(|end| parse(&format!("{time}{end}")).is_ok());
        let cause = if lacks_zone { "has no time zone" } else { "is not a time" };
        format!("{text:?} {cause}; write it like 2026-01-31T08:00:00Z")
    })?;
    Ok(u64::try_from(time.unix_timestamp_nanos() / 1_000_000).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_can_have_any_offset_and_fraction() {
        for text in [
            "2022-04-07T17:05:53Z",
            "2022-04-07T19:05:53.000+02:00",
            "2022-04-07t17:05:53.0009z",
            "2022-04-07 19:05:53 02:00 ",
        ] {
            assert_eq!(unix_ms("since", text), Ok(1_649_351_153_000), "{text}");
        }
        assert_eq!(unix_ms("since", "1970-01-02"), Ok(86_400_000));
        assert_eq!(unix_ms("since", "1969-12-31T23:59:59Z"), Ok(0));
        for text in ["", "yesterday", "2022-04", "2022-04-07T17:05:53", "2022-13-07T17:05:53Z"] {
            assert!(unix_ms("since", text).is_err(), "{text}");
        }
    }
}
