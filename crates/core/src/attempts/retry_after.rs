//! The response header `Retry-After` (RFC 9110, section 10.2.3).
//!
//! It is a number of seconds, which may have a fraction, or a date, and counts only with the status 429 or 503. If it is
//! invalid or shorter than the usual retry delay, the usual delay applies. A 429 pauses the whole endpoint even without the header.

use std::time::{Duration, UNIX_EPOCH};

/// The statuses for which `Retry-After` delays the next attempt.
pub fn applies_to(status: u16) -> bool {
    matches!(status, 429 | 503)
}

/// Returns how long the receiver asks to wait, in whole seconds if it names a number. `now` is the Unix time.
/// A date in the past and anything that is not valid is ignored.
pub fn parse(value: &str, now: Duration) -> Option<Duration> {
    let value = value.trim();
    if value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        let seconds: f64 = value.parse().ok()?;
        // A number that does not fit is too long in any case, and the caller limits the wait.
        return Some(Duration::from_secs_f64(seconds.ceil().min(f64::from(u32::MAX))));
    }
    let date = httpdate::parse_http_date(value).ok()?.duration_since(UNIX_EPOCH).ok()?;
    date.checked_sub(now).filter(|wait| !wait.is_zero())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tue, 15 Nov 1994 08:12:31 GMT.
    const NOW: Duration = Duration::from_secs(784_887_151);

    #[test]
    fn seconds_and_dates_are_understood() {
        for (value, seconds) in [
            ("120", Some(120)),
            (" 0 ", Some(0)),
            ("8.998", Some(9)),
            ("0.25", Some(1)),
            ("30.0", Some(30)),
            ("99999999999999999999999", Some(u64::from(u32::MAX))),
            ("Tue, 15 Nov 1994 08:14:31 GMT", Some(120)),
            ("Tuesday, 15-Nov-94 08:14:31 GMT", Some(120)),
            ("Tue Nov 15 08:14:31 1994", Some(120)),
        ] {
            assert_eq!(parse(value, NOW), seconds.map(Duration::from_secs), "{value}");
        }
    }

    #[test]
    fn past_dates_negative_numbers_and_nonsense_are_ignored() {
        for value in
            ["Tue, 15 Nov 1994 08:12:31 GMT", "Mon, 14 Nov 1994 08:12:31 GMT", "-5", "+5", "1.5.0", ".", "soon", ""]
        {
            assert_eq!(parse(value, NOW), None, "{value}");
        }
    }
}
