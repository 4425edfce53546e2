//! The time that backlogs get to drain after Recadero itself has delayed deliveries.
//!
//! Until it ends, no enabled endpoint loses an event to memory pressure. If the store fills up, the intake waits.
//!
//! The drain time is one deadline for the whole store, which deliverers tell each other. A deadline for each endpoint
//! would need a write whenever a lane is claimed late. Waiting for a permit does not count as our delay, because
//! hanging receivers could then suspend evictions for good.
//!
//! It lasts four times as long as the delay: at least a minute, and at most an hour. These count as delays:
//!
//! - For 3 seconds or more, no deliverer has served the lanes that are ready to send.
//! - An operator has paused all deliveries.
//! - Attempts were postponed for lack of file descriptors or socket memory. A lack of DNS lookups or of ports does not
//!   count.
//! - Attempts were postponed in an egress outage, unless most workspaces were still served.
//!
//! Disabled endpoints can lose events meanwhile. But a small workspace loses none while another has more than twice as
//! much data waiting for endpoints that are behind.

/// Each delay adds this many times its length. That suffices for an endpoint that usually works at 80 % of its speed.
const DRAIN_FACTOR: u64 = 4;

/// The shortest and the longest time that remains after a delay.
const DRAIN_MS_MIN: u64 = 60_000;
const DRAIN_MS_MAX: u64 = 60 * 60_000;

/// Times are Unix milliseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct DrainTime {
    until_ms: u64,
}

impl DrainTime {
    /// Deliveries have been delayed for this long.
    pub fn extend(&mut self, now_ms: u64, delay_ms: u64) {
        let left_ms = self.until_ms(now_ms).saturating_sub(now_ms);
        let left_ms = left_ms.saturating_add(delay_ms.saturating_mul(DRAIN_FACTOR));
        self.until_ms = now_ms + left_ms.clamp(DRAIN_MS_MIN, DRAIN_MS_MAX);
    }

    /// Takes over the end that another process has reported, if it is later.
    pub fn adopt(&mut self, now_ms: u64, until_ms: u64) {
        self.until_ms = self.until_ms(now_ms).max(Self { until_ms }.until_ms(now_ms));
    }

    /// When it ends, or 0 if it has. An end that is much too far away was set by a wrong clock, and counts as past.
    pub fn until_ms(&self, now_ms: u64) -> u64 {
        let is_running = now_ms < self.until_ms && self.until_ms <= now_ms + 2 * DRAIN_MS_MAX;
        if is_running { self.until_ms } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;

    #[test]
    fn a_delay_gives_four_times_its_length_between_a_minute_and_an_hour() {
        let after = |delay_ms| {
            let mut time = DrainTime::default();
            time.extend(0, delay_ms);
            time.until_ms(0) / MINUTE
        };
        assert_eq!([1, 5 * MINUTE, u64::MAX].map(after), [1, 20, 60]);
    }

    #[test]
    fn delays_add_up_and_the_time_ends() {
        let mut time = DrainTime::default();
        time.extend(0, MINUTE);
        time.extend(MINUTE, MINUTE);
        assert_eq!([time.until_ms(8 * MINUTE - 1), time.until_ms(8 * MINUTE)], [8 * MINUTE, 0]);
    }

    #[test]
    fn the_latest_end_counts_unless_a_wrong_clock_has_set_it() {
        let mut time = DrainTime::default();
        for until_ms in [2 * MINUTE, MINUTE, 24 * 60 * MINUTE] {
            time.adopt(0, until_ms);
        }
        assert_eq!(time.until_ms(0), 2 * MINUTE);
    }
}
