//! Limits the log lines about something that can happen with every event.
//!
//! An endpoint whose backlog is full drops an event for each new one, for days. The log has one line per minute about
//! it, with the number of events since the line before.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The shortest time between two lines about the same subject.
const INTERVAL: Duration = Duration::from_secs(60);

/// The maximum number of subjects that are remembered. Others have no line until there is room; the metrics count them.
const ENTRIES_MAX: usize = 4_096;

/// What was logged about each subject, for example an endpoint.
#[derive(Debug)]
pub struct LineLimiter<K>(Mutex<BTreeMap<K, Line>>);

#[derive(Clone, Copy, Debug)]
struct Line {
    logged_at: Instant,
    /// The events after the last line.
    unlogged: u64,
}

impl<K> Default for LineLimiter<K> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Ord> LineLimiter<K> {
    /// Records events. Returns the number to log, or `None` if there was a line within the last minute.
    pub fn record(&self, subject: K, count: u64) -> Option<u64> {
        let now = Instant::now();
        let mut lines = self.0.lock();
        if let Some(line) = lines.get_mut(&subject) {
            line.unlogged += count;
            if now.duration_since(line.logged_at) < INTERVAL {
                return None;
            }
            line.logged_at = now;
            return Some(std::mem::take(&mut line.unlogged));
        }
        if lines.len() >= ENTRIES_MAX {
            lines.retain(|_, line| now.duration_since(line.logged_at) < INTERVAL);
        }
        if lines.len() >= ENTRIES_MAX {
            return None;
        }
        lines.insert(subject, Line { logged_at: now, unlogged: 0 });
        Some(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn there_is_one_line_per_subject_and_minute_with_the_sum() {
        let lines = LineLimiter::default();
        assert_eq!(lines.record("a", 2), Some(2));
        assert_eq!(lines.record("b", 1), Some(1));
        assert_eq!([lines.record("a", 3), lines.record("a", 4)], [None, None]);
        tokio::time::advance(INTERVAL).await;
        assert_eq!(lines.record("a", 5), Some(12));
    }

    #[tokio::test(start_paused = true)]
    async fn the_number_of_remembered_subjects_is_bounded() {
        let lines = LineLimiter::default();
        assert!((0..ENTRIES_MAX).all(|subject| lines.record(subject, 1).is_some()));
        assert_eq!(lines.record(ENTRIES_MAX, 1), None);
        tokio::time::advance(INTERVAL).await;
        assert_eq!(lines.record(ENTRIES_MAX, 1), Some(1));
    }
}
