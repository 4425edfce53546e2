//! Counts deliveries, verifies that they are complete and in order, and measures their latency.
//!
//! Each expected delivery has a bit, which shows losses and repeats. Each sequence has the number of its latest event,
//! which shows a wrong order. Both are atomics, because a lock in the receivers would distort the measurement.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hdrhistogram::Histogram;
use tokio::sync::Notify;

use super::Load;
use super::plan::Plan;
use parking_lot::Mutex;
use recadero_core::process::clock::{Clock, micros};

/// The maximum latency that the histograms distinguish, in microseconds.
const LATENCY_US_MAX: u64 = 600_000_000;

/// Latencies are reported separately for this time after endpoints have started to hang.
const FIRST_SECOND: Duration = Duration::from_secs(1);

/// The counters of a run.
pub struct Tally {
    plan: Plan,
    clock: Clock,
    /// The number of expected deliveries.
    expected: u64,
    /// A bit for each expected delivery.
    arrived: Box<[AtomicU64]>,
    /// For each sequence, the number of its latest event plus one.
    latest: Box<[AtomicU64]>,
    distinct: AtomicU64,
    repeated: AtomicU64,
    out_of_order: AtomicU64,
    unknown: AtomicU64,
    connections: AtomicU64,
    requests: AtomicU64,
    batches: AtomicU64,
    first_us: AtomicU64,
    last_us: AtomicU64,
    /// The times at which each tenth of the expected deliveries was complete.
    tenths_us: [AtomicU64; 10],
    schedule: OnceLock<Schedule>,
    /// Whether events are published at a rate. If so, the measurement starts with [`Tally::start_measurement`].
    is_paced: bool,
    /// How long latencies count as those of the first second.
    first_second: Duration,
    latencies: Mutex<Latencies>,
    progress: Notify,
}

/// Latencies in microseconds.
struct Latencies {
    first_second: Histogram<u64>,
    /// All later ones.
    regular: Histogram<u64>,
}

/// The times at which the measured events should be published.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    /// The number of the first measured event.
    pub first: u64,
    /// When the first event is due.
    pub start: Duration,
    /// Events per second.
    pub rate: u32,
}

impl Schedule {
    /// The time at which an event should be published. Latency counts from here, so it includes delays by a slow
    /// broker.
    pub fn due(&self, number: u64) -> Duration {
        let nanos = u128::from(number - self.first) * 1_000_000_000 / u128::from(self.rate);
        self.start + Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }
}

/// What has carried the deliveries.
#[derive(Clone, Copy, Default, Debug)]
pub struct Traffic {
    pub connections: u64,
    /// Requests to endpoints that answer, and how many of them were batches.
    pub requests: u64,
    pub batches: u64,
}

/// The results of a run.
#[derive(Clone, Debug)]
pub struct Counts {
    pub expected: u64,
    pub delivered: u64,
    pub repeated: u64,
    pub out_of_order: u64,
    /// Deliveries that were not expected.
    pub unknown: u64,
    /// The time between the first and the last delivery.
    pub span: Duration,
    pub first_tenth_per_second: Option<f64>,
    pub last_tenth_per_second: Option<f64>,
    pub first_second_latencies: Histogram<u64>,
    pub latencies: Histogram<u64>,
}

impl Tally {
    /// Creates a tally for a number of events.
    pub fn new(load: &Load, plan: Plan, events: u64, clock: Clock) -> anyhow::Result<Self> {
        let latencies = || Histogram::new_with_max(LATENCY_US_MAX, 3);
        Ok(Self {
            expected: plan.deliveries(events)?,
            arrived: zeros(plan.delivery_bound(events).div_ceil(64)),
            latest: zeros(plan.sequences()),
            distinct: AtomicU64::new(0),
            repeated: AtomicU64::new(0),
            out_of_order: AtomicU64::new(0),
            unknown: AtomicU64::new(0),
            connections: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            batches: AtomicU64::new(0),
            first_us: AtomicU64::new(0),
            last_us: AtomicU64::new(0),
            tenths_us: Default::default(),
            schedule: OnceLock::new(),
            is_paced: load.rate > 0,
            first_second: if load.hanging > 0.0 { FIRST_SECOND } else { Duration::ZERO },
            latencies: Mutex::new(Latencies { first_second: latencies()?, regular: latencies()? }),
            progress: Notify::new(),
            plan,
            clock,
        })
    }

    /// Records a delivery to an endpoint that answers.
    pub fn record(&self, endpoint: u64, number: u64) {
        let now = self.clock.monotonic();
        let position = self.plan.position(endpoint, number);
        let word = position.and_then(|position| self.arrived.get(index(position.delivery / 64)));
        let (Some(position), Some(word)) = (position, word) else {
            self.unknown.fetch_add(1, Ordering::Relaxed);
            return;
        };
        let bit = 1 << (position.delivery % 64);
        if word.fetch_or(bit, Ordering::Relaxed) & bit != 0 {
            self.repeated.fetch_add(1, Ordering::Relaxed);
            return;
        }
        if self.latest[index(position.sequence)].fetch_max(number + 1, Ordering::Relaxed) > number {
            self.out_of_order.fetch_add(1, Ordering::Relaxed);
        }
        let now_us = micros(now);
        // Only the first delivery can replace the 0.
        let _ = self.first_us.compare_exchange(0, now_us, Ordering::Relaxed, Ordering::Relaxed);
        self.last_us.fetch_max(now_us, Ordering::Relaxed);
        if let Some(schedule) = self.schedule.get().filter(|schedule| number >= schedule.first) {
            let due = schedule.due(number);
            let latency = micros(now.saturating_sub(due));
            let mut latencies = self.latencies.lock();
            let is_first_second = due.saturating_sub(schedule.start) < self.first_second;
            let histogram = if is_first_second { &mut latencies.first_second } else { &mut latencies.regular };
            histogram.saturating_record(latency);
        }
        let (count, tenth) = (self.distinct.fetch_add(1, Ordering::Relaxed) + 1, self.tenth());
        if tenth > 0
            && count.is_multiple_of(tenth)
            && let Some(time) = self.tenths_us.get(index(count / tenth - 1))
        {
            time.store(now_us, Ordering::Relaxed);
        }
        if count == self.expected {
            self.progress.notify_waiters();
        }
    }

    /// Records a new connection.
    pub fn record_connection(&self) {
        self.connections.fetch_add(1, Ordering::Relaxed);
    }

    /// Records a request to an endpoint that answers.
    pub fn record_request(&self, is_batch: bool) {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.batches.fetch_add(is_batch.into(), Ordering::Relaxed);
    }

    /// The connections and requests so far.
    pub fn traffic(&self) -> Traffic {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        Traffic { connections: load(&self.connections), requests: load(&self.requests), batches: load(&self.batches) }
    }

    /// The number of deliveries without repeats.
    pub fn delivered(&self) -> u64 {
        self.distinct.load(Ordering::Relaxed)
    }

    /// A tenth of the expected deliveries, or 0 if some of them are a warm-up.
    fn tenth(&self) -> u64 {
        if self.plan.warm_up() > 0 { 0 } else { self.expected / 10 }
    }

    /// The rate of a tenth of the deliveries between two times.
    fn tenth_per_second(&self, from_us: &AtomicU64, to_us: &AtomicU64) -> Option<f64> {
        let [from_us, to_us] = [from_us, to_us].map(|us| us.load(Ordering::Relaxed));
        (self.tenth() > 0 && from_us > 0 && to_us > from_us)
            .then(|| self.tenth() as f64 * 1e6 / (to_us - from_us) as f64)
    }

    /// Whether the hanging endpoints hang already. With a rate, they start when the measurement starts.
    pub fn is_hanging(&self) -> bool {
        !self.is_paced || self.schedule.get().is_some()
    }

    /// Starts to measure latencies.
    pub fn start_measurement(&self, schedule: Schedule) {
        // This is called once, so it cannot fail.
        let _ = self.schedule.set(schedule);
        self.end_warm_up();
    }

    /// Lets the measured time begin with the next delivery.
    pub fn end_warm_up(&self) {
        self.first_us.store(0, Ordering::Relaxed);
    }

    /// Waits for a number of deliveries. Gives up when none has arrived for the time `idle_max`.
    pub async fn wait(&self, deliveries: u64, idle_max: Duration) {
        /// The interval between two checks. The last expected delivery ends the wait at once.
        const CHECK_INTERVAL: Duration = Duration::from_millis(50);
        let (mut delivered, mut since) = (self.delivered(), self.clock.monotonic());
        while delivered < deliveries && self.clock.monotonic().saturating_sub(since) < idle_max {
            let _ = tokio::time::timeout(CHECK_INTERVAL, self.progress.notified()).await;
            let current = self.delivered();
            if current != delivered {
                (delivered, since) = (current, self.clock.monotonic());
            }
        }
    }

    /// The current results.
    pub fn counts(&self) -> Counts {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let [first, .., ninth, last] = &self.tenths_us;
        let latencies = self.latencies.lock();
        Counts {
            expected: self.expected,
            delivered: load(&self.distinct),
            repeated: load(&self.repeated),
            out_of_order: load(&self.out_of_order),
            unknown: load(&self.unknown),
            span: Duration::from_micros(load(&self.last_us).saturating_sub(load(&self.first_us))),
            first_tenth_per_second: self.tenth_per_second(&self.first_us, first),
            last_tenth_per_second: self.tenth_per_second(ninth, last),
            first_second_latencies: latencies.first_second.clone(),
            latencies: latencies.regular.clone(),
        }
    }
}

impl Counts {
    /// The number of missing deliveries.
    pub fn lost(&self) -> u64 {
        self.expected.saturating_sub(self.delivered)
    }

    /// Whether all expected deliveries arrived, and no others.
    pub fn is_complete(&self) -> bool {
        self.lost() + self.unknown == 0
    }
}

fn zeros(count: u64) -> Box<[AtomicU64]> {
    (0..count).map(|_| AtomicU64::new(0)).collect()
}

fn index(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(events: u64) -> Tally {
        let load = Load { endpoints: 2, ..Load::default() };
        Tally::new(&load, Plan::new(&load).unwrap(), events, Clock::system()).unwrap()
    }

    #[test]
    fn deliveries_in_order_are_complete() {
        let tally = tally(4);
        for (endpoint, number) in [(1, 1), (0, 0), (0, 2), (1, 3)] {
            tally.record(endpoint, number);
        }
        let counts = tally.counts();
        assert!(counts.is_complete() && counts.out_of_order == 0, "{counts:?}");
    }

    #[test]
    fn lost_misordered_repeated_and_unknown_deliveries_are_counted_separately() {
        let tally = tally(8);
        for (endpoint, number) in [(0, 0), (0, 4), (0, 2), (0, 2), (1, 3), (0, 1), (7, 1), (0, 99)] {
            tally.record(endpoint, number);
        }
        let counts = tally.counts();
        let actual = [counts.delivered, counts.lost(), counts.out_of_order, counts.repeated, counts.unknown];
        assert_eq!(actual, [4, 4, 1, 1, 3]);
        assert!(!counts.is_complete());
    }

    #[tokio::test(start_paused = true)]
    async fn latency_counts_from_the_time_at_which_an_event_is_due() {
        let tally = tally(4);
        let start = tally.clock.monotonic();
        tally.start_measurement(Schedule { first: 2, start, rate: 1 });
        tally.record(0, 0);
        tally.record(0, 2);
        let counts = tally.counts();
        assert_eq!(counts.latencies.len(), 1, "earlier events are not measured");
        assert_eq!(Schedule { first: 2, start, rate: 4 }.due(4), start + Duration::from_millis(500));
    }

    #[tokio::test(start_paused = true)]
    async fn latencies_in_the_first_second_of_hanging_are_separate() {
        let load = Load { endpoints: 4, hanging: 0.25, rate: 2, ..Load::default() };
        let tally = Tally::new(&load, Plan::new(&load).unwrap(), 12, Clock::system()).unwrap();
        assert!(!tally.is_hanging());
        tally.start_measurement(Schedule { first: 0, start: tally.clock.monotonic(), rate: 2 });
        assert!(tally.is_hanging());
        for number in [0, 1, 2, 4, 5] {
            tally.record(number % 4, number);
        }
        let counts = tally.counts();
        assert_eq!((counts.first_second_latencies.len(), counts.latencies.len()), (2, 3));
    }
}
