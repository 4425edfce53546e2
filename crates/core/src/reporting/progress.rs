//! How fast events enter and leave a backlog. The [report](crate::report) estimates its delay from that.
//!
//! Maintenance takes readings of two counters that exist anyway, so no event pays for the measurement. Rejected: speeds from
//! the attempts log. With batches, a page of it covers only a few requests, and it knows nothing of arrivals.
//!
//! The measurement starts again after anything that would give a wrong speed:
//!
//! - An eviction or a jump of the sequence numbers would look like a burst of deliveries.
//! - An egress outage, or an earlier pace of a gentle start, would look like a slow receiver.

/// A backlog is measured once its oldest event is this old. The first forecast takes as long again.
pub const PROGRESS_AFTER_MS: u64 = 5_000;

/// The shortest time between two readings. A forecast covers one to two such periods.
pub const PROGRESS_PERIOD_MS: u64 = 30_000;

/// A speed needs this many events that have left, so a slow endpoint is measured for longer.
pub const PROGRESS_EVENTS_MIN: u64 = 5;

/// The counters of an endpoint at one time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reading {
    /// Unix milliseconds of the store's clock.
    pub at_ms: u64,
    /// The number of the last event.
    pub last_seq: u64,
    /// The number of waiting events.
    pub waiting: u64,
}

impl Reading {
    /// How many events have left the backlog since an earlier reading.
    pub fn left_since(self, earlier: Self) -> u64 {
        (self.last_seq + earlier.waiting).saturating_sub(earlier.last_seq + self.waiting)
    }
}

/// Returns the two readings to keep, the older one first.
pub fn keep_readings(kept: Option<[Reading; 2]>, now: Reading) -> [Reading; 2] {
    let Some([older, newer]) = kept.filter(|[_, newer]| newer.at_ms <= now.at_ms) else { return [now, now] };
    let is_due = newer.at_ms + PROGRESS_PERIOD_MS <= now.at_ms && now.left_since(newer) >= PROGRESS_EVENTS_MIN;
    if is_due { [newer, now] } else { [older, newer] }
}

/// How a backlog has changed lately. Times are Unix milliseconds of the store's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The kept readings, the older one first. `None` until maintenance has taken one.
    pub readings: Option<[Reading; 2]>,
    /// The present counters.
    pub now: Reading,
    /// The number of events in the longest lane.
    pub longest_lane: u64,
    /// When the newest of the waiting events was received.
    pub newest_ms: Option<u64>,
    /// When the endpoint last dropped an event, if a limit of the backlog caused that.
    pub limit_drop_ms: Option<u64>,
}
