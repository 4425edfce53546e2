//! How fast events enter and leave a backlog, and what follows from that: how late new ones arrive, and when it is gone.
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

/// A backlog that shrinks by less than one in so many events that leave counts as steady.
const STEADY_EVENTS: u64 = 50;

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
    fn left_since(self, earlier: Self) -> u64 {
        (self.last_seq + earlier.waiting).saturating_sub(earlier.last_seq + self.waiting)
    }
}

/// Returns the two readings to keep, the older one first.
pub fn keep_readings(kept: Option<[Reading; 2]>, now: Reading) -> [Reading; 2] {
    let Some([older, newer]) = kept.filter(|[_, newer]| newer.at_ms <= now.at_ms) else { return [now, now] };
    let is_due = newer.at_ms + PROGRESS_PERIOD_MS <= now.at_ms && now.left_since(newer) >= PROGRESS_EVENTS_MIN;
    if is_due { [newer, now] } else { [older, newer] }
}

/// How a backlog has changed lately.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The older of the kept readings.
    pub earlier: Reading,
    /// The present counters.
    pub now: Reading,
    /// The number of events in the longest lane.
    pub longest_lane: u64,
    /// Whether the endpoint's last drop was caused by a limit, after the earlier reading and within [`PROGRESS_AFTER_MS`].
    pub is_full: bool,
}

/// What happens if the speeds stay as they are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outlook {
    /// How long a new event waits.
    pub delay_ms: u64,
    /// The time until the backlog is gone. `None` if it does not shrink.
    pub catch_up_ms: Option<u64>,
}

impl Progress {
    /// `None` until enough is measured. `event_us` is the receiver's time for one event: no lane is faster than that, however
    /// much the others deliver.
    pub fn outlook(&self, event_us: u64) -> Option<Outlook> {
        let period_ms = self.now.at_ms.saturating_sub(self.earlier.at_ms);
        let left = self.now.left_since(self.earlier);
        if period_ms < PROGRESS_AFTER_MS || left < PROGRESS_EVENTS_MIN || self.now.waiting == 0 {
            return None;
        }
        let time_at = |events_per_period: u64| self.now.waiting.saturating_mul(period_ms).div_ceil(events_per_period);
        let mut delay_ms = time_at(left);
        // A limit takes events out of the longest lane faster than its receiver does.
        if !self.is_full {
            delay_ms = delay_ms.max(self.longest_lane.saturating_mul(event_us) / 1_000);
        }
        let shrunk = self.earlier.waiting.saturating_sub(self.now.waiting);
        let is_shrinking = shrunk > left / STEADY_EVENTS;
        Some(Outlook { delay_ms, catch_up_ms: is_shrinking.then(|| time_at(shrunk).max(delay_ms)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The outlook in seconds, for 6,000 events that wait after ten seconds with these changes.
    fn outlook(arrived: u64, left: u64, event_us: u64) -> Option<(u64, Option<u64>)> {
        let earlier = Reading { at_ms: 0, last_seq: 9_000, waiting: 6_000 + left - arrived };
        let now = Reading { at_ms: 10_000, last_seq: 9_000 + arrived, waiting: 6_000 };
        let outlook = Progress { earlier, now, longest_lane: 6_000, is_full: false }.outlook(event_us)?;
        Some((outlook.delay_ms / 1_000, outlook.catch_up_ms.map(|ms| ms / 1_000)))
    }

    #[test]
    fn a_backlog_shrinks_by_the_difference_of_the_speeds() {
        assert_eq!(outlook(0, 200, 0), Some((300, Some(300))));
        assert_eq!(outlook(100, 200, 0), Some((300, Some(600))));
        assert_eq!(outlook(199, 200, 0), Some((300, None)));
        assert_eq!(outlook(400, 200, 0), Some((300, None)));
        assert_eq!(outlook(400, 0, 0), None);
    }

    #[test]
    fn other_lanes_do_not_speed_up_the_longest_one() {
        assert_eq!(outlook(700, 800, 100_000), Some((600, Some(600))));
    }
}
