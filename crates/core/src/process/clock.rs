//! The only module that reads the system's clocks.
//!
//! All other code gets a [`Clock`] or a time as an argument. The rules get times, the simulation gives each process
//! its own clock, and the store uses the clock of its server. To wait, use `tokio::time`, which tests can pause.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A source of time.
pub trait TimeSource: Send + Sync {
    /// The time since an arbitrary start, including any time that the machine was suspended. For leases and deadlines.
    fn monotonic(&self) -> Duration;
    /// The time since the Unix epoch. For output such as signatures and logs, never for decisions.
    fn unix(&self) -> Duration;
}

/// A shared source of time.
#[derive(Clone)]
pub struct Clock(Arc<dyn TimeSource>);

impl Clock {
    /// The clocks of the system.
    pub fn system() -> Self {
        #[cfg(feature = "testing")]
        if let Some(skewed) = skewed::SkewedClock::from_env() {
            return Self::new(skewed);
        }
        Self(Arc::new(System))
    }

    /// A custom source, such as virtual time in tests.
    pub fn new(source: impl TimeSource + 'static) -> Self {
        Self(Arc::new(source))
    }

    /// See [`TimeSource::monotonic`].
    pub fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    /// See [`TimeSource::unix`].
    pub fn unix(&self) -> Duration {
        self.0.unix()
    }

    /// The Unix time in milliseconds.
    pub fn unix_ms(&self) -> u64 {
        millis(self.unix())
    }
}

impl fmt::Debug for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clock")
    }
}

struct System;

#[allow(clippy::disallowed_methods)] // Only this module may read the clocks.
impl TimeSource for System {
    fn monotonic(&self) -> Duration {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
        let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
        Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or(0))
    }

    fn unix(&self) -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }
}

/// Simulates a machine whose clock is wrong.
#[cfg(feature = "testing")]
mod skewed {
    use super::{Duration, System, TimeSource};

    /// By how many seconds the clock is ahead; negative if it is behind.
    const VARIABLE: &str = "RECADERO_TEST_CLOCK_AHEAD";

    pub(super) struct SkewedClock {
        ahead_s: i64,
    }

    impl SkewedClock {
        pub fn from_env() -> Option<Self> {
            let ahead_s = std::env::var(VARIABLE).ok()?.parse().ok()?;
            Some(Self { ahead_s })
        }
    }

    impl TimeSource for SkewedClock {
        fn monotonic(&self) -> Duration {
            System.monotonic()
        }

        fn unix(&self) -> Duration {
            let skew = Duration::from_secs(self.ahead_s.unsigned_abs());
            if self.ahead_s < 0 { System.unix().saturating_sub(skew) } else { System.unix() + skew }
        }
    }
}

/// The processor time that this process has used.
#[allow(clippy::disallowed_methods)] // Only this module may read the clocks.
pub fn processor_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    Duration::new(u64::try_from(time.tv_sec).unwrap_or(0), u32::try_from(time.tv_nsec).unwrap_or(0))
}

/// Converts a duration to whole milliseconds.
pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Converts a duration to whole microseconds.
pub fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// An hour in milliseconds.
pub const HOUR_MS: u64 = 60 * 60 * 1000;

/// A unit in which durations are shown.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TimeUnit {
    Millisecond,
    Second,
    Minute,
    Hour,
}

/// Converts a duration to the largest unit, up to `unit_max`, that gives a whole number. Zero is in milliseconds.
pub fn in_whole_unit(duration: Duration, unit_max: TimeUnit) -> (u64, TimeUnit) {
    const UNITS: [(TimeUnit, u64); 3] =
        [(TimeUnit::Hour, HOUR_MS), (TimeUnit::Minute, 60_000), (TimeUnit::Second, 1_000)];
    let ms = millis(duration);
    let whole =
        UNITS.into_iter().find(|&(unit, unit_ms)| unit <= unit_max && ms >= unit_ms && ms.is_multiple_of(unit_ms));
    whole.map_or((ms, TimeUnit::Millisecond), |(unit, unit_ms)| (ms / unit_ms, unit))
}

/// Formats a Unix time in milliseconds for the API and for notices: RFC 3339 in UTC, with milliseconds.
pub fn rfc3339(unix_ms: u64) -> String {
    const FORMAT: &[time::format_description::BorrowedFormatItem<'static>] =
        time::macros::format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z");
    let at = time::OffsetDateTime::from_unix_timestamp_nanos(i128::from(unix_ms) * 1_000_000);
    // Only times after the year 9999 are out of range.
    let at = at.unwrap_or(time::OffsetDateTime::UNIX_EPOCH);
    at.format(FORMAT).expect("a UTC time has all components of the format")
}

/// An estimate in milliseconds, rounded for people.
pub fn about(ms: u64) -> Duration {
    rounded_up(ms.div_ceil(1_000).max(1))
}

/// A time of so many seconds, in whole minutes from two minutes on, and in whole hours from two hours on.
pub fn rounded_up(seconds: u64) -> Duration {
    let unit = match seconds {
        ..120 => 1,
        120..7_200 => 60,
        _ => 3_600,
    };
    Duration::from_secs(seconds.div_ceil(unit) * unit)
}
