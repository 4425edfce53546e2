//! Times on a page: in UTC as rendered by the server, and in the reader's time zone where scripts run.

use std::fmt;
use std::time::Duration;

use askama::filters::{HtmlSafe, Safe};
use recadero_core::process::clock::rfc3339;
pub use recadero_texts::short_duration as duration;

/// A point in time in Unix milliseconds, shown to the second.
#[derive(Clone, Copy)]
pub struct Timestamp(pub u64);

impl HtmlSafe for Timestamp {}

impl Timestamp {
    /// The date and the time in UTC as plain text, for what people keep.
    pub fn text(self) -> String {
        let iso = rfc3339(self.0);
        format!("{} {} UTC", &iso[..10], &iso[11..19])
    }

    /// The time without its seconds, for a deadline.
    pub fn to_the_minute(self) -> Safe<String> {
        let iso = rfc3339(self.0);
        Safe(format!("<time datetime=\"{iso}\" data-minute>{} {} UTC</time>", &iso[..10], &iso[11..16]))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<time datetime=\"{}\">{}</time>", rfc3339(self.0), self.text())
    }
}

/// The time since a point in time, in its largest unit. The point in time is shown as a tooltip.
#[derive(Clone)]
pub struct Age {
    at_ms: u64,
    age: String,
}

impl Age {
    pub fn new(at_ms: u64, now_ms: u64) -> Self {
        let seconds = (now_ms.saturating_sub(at_ms) / 1000).max(1);
        let unit = match seconds {
            ..60 => 1,
            60..3600 => 60,
            _ => 3600,
        };
        Self { at_ms, age: duration(Duration::from_secs(seconds / unit * unit)) }
    }

    /// The age as plain text.
    pub fn text(self) -> String {
        self.age
    }
}

impl HtmlSafe for Age {}

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let iso = rfc3339(self.at_ms);
        let (date, time) = (&iso[..10], &iso[11..19]);
        write!(f, "<time datetime=\"{iso}\" title=\"{date} {time} UTC\">{}</time>", self.age)
    }
}

/// A [`duration`] of milliseconds.
pub fn duration_ms(ms: u64) -> String {
    duration(Duration::from_millis(ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_in_time_is_shown_to_the_second() {
        let html = "<time datetime=\"2027-01-15T08:00:00.250Z\">2027-01-15 08:00:00 UTC</time>";
        assert_eq!(Timestamp(1_800_000_000_250).to_string(), html);
    }

    #[test]
    fn an_age_is_shown_in_its_largest_unit() {
        let age = |ms: u64| Age::new(1_800_000_000_000, 1_800_000_000_000 + ms).age;
        for (ms, shown) in [
            (0, "1 s"),
            (59_999, "59 s"),
            (60_000, "1 min"),
            (3_599_999, "59 min"),
            (3_600_000, "1 h"),
            (259_200_000, "72 h"),
        ] {
            assert_eq!(age(ms), shown, "{ms}");
        }
        let html = "<time datetime=\"2027-01-15T08:00:00.000Z\" title=\"2027-01-15 08:00:00 UTC\">2 min</time>";
        assert_eq!(Age::new(1_800_000_000_000, 1_800_000_130_000).to_string(), html);
    }
}
