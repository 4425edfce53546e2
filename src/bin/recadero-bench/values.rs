//! The values of `--batch` and `--receiver-delay`.

use std::time::Duration;

use bytesize::ByteSize;
use recadero_core::attempts::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BatchLimits};
use serde::Serializer;

/// Parses `default`, `max`, `EVENTS` or `EVENTS,SIZE`.
pub fn batch_limits(text: &str) -> Result<BatchLimits, String> {
    let limits = match text {
        "default" => Some(BatchLimits::default()),
        "max" => Some(BatchLimits { max_events: BATCH_EVENTS_MAX, max_bytes: BATCH_BYTES_MAX }),
        _ => events_and_size(text),
    };
    let kib = BATCH_BYTES_MAX >> 10;
    limits.ok_or_else(|| {
        format!("expected max, or 1 to {BATCH_EVENTS_MAX} events and up to {kib}KiB, as in 500 or 500,256KiB")
    })
}

fn events_and_size(text: &str) -> Option<BatchLimits> {
    let (events, max_bytes) = match text.split_once(',') {
        Some((events, size)) => (events, size.trim().parse::<ByteSize>().ok()?.as_u64().try_into().ok()?),
        None => (text, BATCH_BYTES_MAX),
    };
    let max_events = events.parse().ok()?;
    let is_allowed = (1..=BATCH_EVENTS_MAX).contains(&max_events) && (1..=BATCH_BYTES_MAX).contains(&max_bytes);
    is_allowed.then_some(BatchLimits { max_events, max_bytes })
}

pub fn duration(text: &str) -> Result<Duration, &'static str> {
    humantime::parse_duration(text).map_err(|_| "expected a duration such as 100ms")
}

/// Writes a duration as a number of milliseconds.
pub fn as_millis<S: Serializer>(duration: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(duration.as_micros() as f64 / 1e3)
}
