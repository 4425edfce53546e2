//! How long messages wait in the broker's queues.
//!
//! The broker knows the number of messages, but not their age. It is derived from their order. Each check notes how many
//! messages had arrived by then. As long as one of them has not left the queue, the oldest message has waited at least
//! since that check.
//!
//! This only works for the process that consumes the queue. Others are subscribed too, but receive nothing, and report no
//! lag. RabbitMQ does not tell a consumer that it has handed the queue to another one.
//!
//! Rejected: AMQP's property `timestamp`, which publishers do not have to set.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// If a subscription has held no message for this long, the queue is empty or another process is the active consumer.
const PASSIVE_AFTER: Duration = Duration::from_secs(10);

/// The maximum number of checks that are remembered for a queue. If there are more, every second one is forgotten.
const CHECKS_MAX: usize = 1_024;

/// The messages that the routers of this process have received from each queue.
#[derive(Default)]
pub struct QueuePositions(Mutex<BTreeMap<usize, Position>>);

#[derive(Default)]
struct Position {
    /// When the current subscription began, or a message last left through it. `None` without one.
    active_at: Option<Instant>,
    /// The messages that have left the queue through this process.
    left: u64,
    /// Unacknowledged messages.
    held: u64,
    /// Earlier checks: their time, and the number of messages that had arrived by then. The numbers increase.
    checks: VecDeque<(Instant, u64)>,
}

impl QueuePositions {
    /// Records that a subscription has begun.
    pub fn subscribe(&self, queue: usize) {
        let mut positions = self.0.lock();
        let position = positions.entry(queue).or_default();
        position.active_at = Some(Instant::now());
    }

    /// Records that a subscription has ended. Its unacknowledged messages return to the queue.
    pub fn unsubscribe(&self, queue: usize) {
        let mut positions = self.0.lock();
        let position = positions.entry(queue).or_default();
        (position.active_at, position.held) = (None, 0);
    }

    /// Records that messages were received.
    pub fn receive(&self, queue: usize, count: usize) {
        let mut positions = self.0.lock();
        let position = positions.entry(queue).or_default();
        position.held += count as u64;
    }

    /// Records that received messages have left the queue.
    pub fn leave(&self, queue: usize, count: usize) {
        let mut positions = self.0.lock();
        let position = positions.entry(queue).or_default();
        position.active_at = Some(Instant::now());
        position.left += count as u64;
        position.held = position.held.saturating_sub(count as u64);
    }

    /// How long the oldest message has waited, at least. `ready` messages were not delivered to a consumer.
    pub fn lag(&self, queue: usize, ready: u64) -> Duration {
        self.0.lock().entry(queue).or_default().lag(ready, Instant::now())
    }
}

impl Position {
    fn lag(&mut self, ready: u64, now: Instant) -> Duration {
        let is_passive = |since: Instant| self.held == 0 && now.duration_since(since) > PASSIVE_AFTER;
        if self.active_at.is_some_and(is_passive) {
            self.checks.clear();
            return Duration::ZERO;
        }
        let arrived = self.left + self.held + ready;
        // Messages can also expire, or be purged.
        self.checks.iter_mut().for_each(|(_, by_then)| *by_then = arrived.min(*by_then));
        self.checks.retain(|(_, by_then)| *by_then > self.left);
        if self.checks.back().map_or(self.left, |(_, by_then)| *by_then) < arrived {
            if self.checks.len() >= CHECKS_MAX {
                let mut index = 0;
                self.checks.retain(|_| {
                    index += 1;
                    index % 2 == 1
                });
            }
            self.checks.push_back((now, arrived));
        }
        self.checks.front().map_or(Duration::ZERO, |(at, _)| now.duration_since(*at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    async fn after(positions: &QueuePositions, seconds: u32, ready: u64) -> u64 {
        tokio::time::advance(seconds * SECOND).await;
        positions.lag(0, ready).as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn the_lag_is_the_time_since_the_oldest_message_was_first_there() {
        let positions = QueuePositions::default();
        positions.subscribe(0);
        assert_eq!(after(&positions, 1, 0).await, 0);
        positions.receive(0, 10);
        assert_eq!(after(&positions, 5, 90).await, 0, "100 messages, seen for the first time");
        assert_eq!(after(&positions, 5, 190).await, 5);
        positions.leave(0, 10);
        positions.receive(0, 190);
        assert_eq!(after(&positions, 5, 0).await, 10);
        positions.leave(0, 90);
        assert_eq!(after(&positions, 5, 0).await, 10, "the first 100 have left; the others came 5 s later");
        positions.leave(0, 100);
        assert_eq!(after(&positions, 5, 0).await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn the_lag_grows_while_the_store_is_unavailable_and_ends_if_another_process_takes_over() {
        let positions = QueuePositions::default();
        positions.subscribe(0);
        positions.receive(0, 1);
        after(&positions, 1, 5).await;
        positions.unsubscribe(0);
        assert_eq!(after(&positions, 3_600, 5_000).await, 3_600);
        positions.subscribe(0);
        assert_eq!(after(&positions, 5, 4_000).await, 3_605, "it may still become the active consumer");
        assert_eq!(after(&positions, 10, 4_000).await, 0, "it receives nothing");
        positions.receive(0, 1);
        assert_eq!(after(&positions, 5, 100).await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_that_has_handed_a_busy_queue_over_reports_no_lag() {
        let positions = QueuePositions::default();
        positions.subscribe(0);
        positions.receive(0, 10);
        after(&positions, 1, 500).await;
        positions.leave(0, 10);
        after(&positions, 5, 500).await;
        assert_eq!(after(&positions, 10, 500).await, 0);
        assert_eq!(after(&positions, 600, 500).await, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_purged_queue_has_no_lag_and_memory_is_bounded() {
        let positions = QueuePositions::default();
        positions.subscribe(0);
        positions.receive(0, 1);
        for ready in 1..3 * CHECKS_MAX as u64 {
            after(&positions, 1, ready).await;
        }
        assert!(positions.0.lock()[&0].checks.len() <= CHECKS_MAX);
        assert_eq!(after(&positions, 1, 1).await, 3 * CHECKS_MAX as u64 - 1);
        positions.leave(0, 1);
        assert_eq!(after(&positions, 1, 0).await, 0);
    }
}
