//! Remembers when Recadero itself has held up a lane, for the platform's share of the delay of a first attempt.
//!
//! A *stall* is a period in which an attempt could have begun, and none did: no deliverer ran, deliveries were paused, the lane
//! waited for a permit or for the store, or its attempt was postponed. Attempts, retry delays, rates and the time in which an
//! endpoint is disabled are the receiver's.
//!
//! An event is charged the rest of each stall in which it arrived. It is also charged a stall that began just after it arrived,
//! but none that began when it was late already. Otherwise one restart would make Recadero answer for the whole backlog of a
//! slow receiver.
//!
//! A process that leaves a lane to another one passes its stalls on through the store. A crash loses them.
//!
//! Rejected: storing them with the lane, which would make every claim and commit more expensive.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::LaneId;
use recadero_core::store::Store;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::lease::{Lease, Pool};

/// The maximum number of lanes.
const LANES_MAX: NonZeroUsize = NonZeroUsize::new(65_536).expect("it is not 0");

/// An event is late after this time, as in the shipped objective.
const LATE_AFTER_MS: u64 = 2_000;

/// A shorter stall is charged only to the attempt that follows it.
const REMEMBERED_FROM_MS: u64 = 100;

/// A shorter stall is not worth passing on.
const PASSED_ON_FROM_MS: u64 = 1_000;

/// The maximum number of stalls of a lane. Beyond it, the shortest is forgotten.
const STALLS_MAX: usize = 16;

/// How long stalls wait in the store for the next process.
const PASSED_ON_FOR: Duration = Duration::from_secs(10 * 60);

/// The time limit for passing them on, and for reading them. The lane waits meanwhile.
const CALL_TIME_MAX: Duration = Duration::from_millis(500);

/// The stalls of the lanes that may have more events.
pub struct Stalls(Mutex<LruCache<LaneId, LaneStalls>>);

/// The stalls of one lane, in Unix milliseconds.
#[derive(Default)]
pub struct LaneStalls {
    /// Those that have ended, oldest first.
    ended: Vec<Range<u64>>,
    current: Option<CurrentStall>,
}

/// A head that waits for its attempt. It outlasts a lease that is given back, unless the endpoint is disabled meanwhile.
#[derive(Clone, Copy)]
struct CurrentStall {
    seq: u64,
    enable_epoch: u64,
    since_ms: u64,
}

impl Default for Stalls {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(LANES_MAX)))
    }
}

impl Stalls {
    /// Takes the stalls of a lane that was just leased. If its head is older than that explains, another process may know more.
    pub async fn take(&self, store: &dyn Store, lease: &Lease) -> LaneStalls {
        if let Some(known) = self.0.lock().pop(&lease.lane) {
            return known;
        }
        let is_head_old = lease.due_ms.is_some_and(|due_ms| lease.event.at_ms + PASSED_ON_FROM_MS <= due_ms);
        if !is_head_old || lease.pool == Pool::Suspect {
            return LaneStalls::default();
        }
        let text = tokio::time::timeout(CALL_TIME_MAX, store.get(&EphemeralKey::stalls(&lease.lane))).await;
        let Ok(Ok(Some(text))) = text else { return LaneStalls::default() };
        let stall = |word: &str| {
            let (start, end) = word.split_once('-')?;
            Some(start.parse().ok()?..end.parse().ok()?)
        };
        LaneStalls { ended: text.split(' ').filter_map(stall).collect(), current: None }
    }

    /// Keeps the stalls of a lane for its next lease.
    pub fn keep(&self, lane: LaneId, stalls: LaneStalls) {
        self.0.lock().put(lane, stalls);
    }
}

impl LaneStalls {
    /// Records that the head could be attempted from this time on.
    pub fn begin(&mut self, lease: &Lease, since_ms: u64) {
        self.ended.retain(|stall| lease.event.at_ms < stall.end);
        if lease.pool == Pool::Suspect {
            // The lane would not have got further, and waits for permits that only failing receivers use.
            self.current = None;
        } else if self.current.is_none_or(|it| it.seq != lease.seq || it.enable_epoch != lease.enable_epoch) {
            self.current = Some(CurrentStall { seq: lease.seq, enable_epoch: lease.enable_epoch, since_ms });
        }
    }

    /// Records that the head was attempted or skipped at this time.
    pub fn end(&mut self, at_ms: u64) {
        self.ended.retain(|stall| length_ms(stall) >= REMEMBERED_FROM_MS);
        if self.ended.len() >= STALLS_MAX
            && let Some(shortest) = (0..self.ended.len()).min_by_key(|at| length_ms(&self.ended[*at]))
        {
            self.ended.remove(shortest);
        }
        self.ended.extend(self.current.take().map(|current| current.since_ms..at_ms));
    }

    /// Whether the head still waits for its attempt, or a stall was long. A lane that has become empty may get more events of
    /// that time from the archive.
    pub fn may_apply_later(&self) -> bool {
        self.current.is_some() || self.ended.iter().any(|stall| length_ms(stall) >= PASSED_ON_FROM_MS)
    }

    /// For how long the stalls have delayed an event that was received at this time.
    pub fn charged_ms(&self, received_ms: u64) -> u64 {
        let mut charged_ms = 0;
        for stall in &self.ended {
            if stall.start < received_ms + charged_ms + LATE_AFTER_MS {
                charged_ms += stall.end.saturating_sub(stall.start.max(received_ms));
            }
        }
        charged_ms
    }

    /// Leaves the long stalls for the process that leases the lane next. If that fails, its metric lacks them.
    pub async fn pass_on(&self, store: &dyn Store, lane: &LaneId) {
        let long = self.ended.iter().filter(|stall| length_ms(stall) >= PASSED_ON_FROM_MS);
        let words: Vec<_> = long.map(|stall| format!("{}-{}", stall.start, stall.end)).collect();
        if !words.is_empty() {
            let (key, text) = (EphemeralKey::stalls(lane), words.join(" "));
            let _ = tokio::time::timeout(CALL_TIME_MAX, store.put(&key, &text, PASSED_ON_FOR)).await;
        }
    }
}

fn length_ms(stall: &Range<u64>) -> u64 {
    stall.end.saturating_sub(stall.start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_charged_the_rest_of_a_stall_unless_it_was_late_already() {
        let stalls = LaneStalls { ended: vec![10_000..18_000, 18_500..19_000], current: None };
        let charged = [7_000, 9_000, 10_000, 17_000, 18_200, 19_000].map(|received_ms| stalls.charged_ms(received_ms));
        assert_eq!(charged, [0, 8_500, 8_500, 1_500, 500, 0]);
    }

    #[test]
    fn short_stalls_do_not_push_out_a_long_one() {
        let mut stalls = LaneStalls::default();
        let short = (0..100).map(|number| 9_000 + 300 * number..9_200 + 300 * number);
        for stall in std::iter::once(0..8_000).chain(short) {
            stalls.current = Some(CurrentStall { seq: 1, enable_epoch: 0, since_ms: stall.start });
            stalls.end(stall.end);
        }
        assert!(stalls.ended.len() == STALLS_MAX && stalls.charged_ms(0) >= 8_000);
    }
}
