//! What an owner can do about an endpoint that is behind. The API, the console and e-mails only put this into words.
//!
//! A remedy is offered only if it removes what limits this endpoint: the time of each request, a rate, or a receiver that
//! refuses more. Those that need no developer come first, and giving up events comes last.

use crate::attempts::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BatchLimits};
use crate::names;

/// The numbers of lanes that are offered.
const LANE_CHOICES: [u16; 3] = [4, 16, 64];

/// More lanes are offered only if they leave at most so many hundredths of the time.
const WORTHWHILE_PERCENT: u64 = 70;

names! {
    /// A change that lets an endpoint catch up sooner.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Remedy {
        /// Send the events of different contacts at the same time.
        Lanes = "lanes",
        /// Raise the limit of a receiver that answers 429.
        ReceiverLimit = "receiver_limit",
        /// Turn batches on.
        Batches = "batches",
        /// Raise the limits of a batch.
        LargerBatches = "larger_batches",
        /// Raise the rate.
        HigherRate = "higher_rate",
        /// Select fewer event types, or add a condition.
        FewerEvents = "fewer_events",
    }
    with serde, all;
}

/// What keeps an endpoint from sending as fast as its settings allow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Obstacle {
    /// The receiver answers 429 if it gets more requests.
    Refusals,
    /// The receiver fails, and needs a repair first.
    Failures,
    /// The endpoint is disabled or paused, or starts gently.
    Held,
}

/// What determines how fast an endpoint's events are delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Speed {
    /// The number of its lanes.
    pub lanes: u16,
    /// How many lanes its events can keep busy. Those of one contact share a lane.
    pub usable_lanes: u16,
    /// The limits of its batches.
    pub batch: Option<BatchLimits>,
    /// How many waiting events share a request, at least 1.
    pub events_per_request: u16,
    /// The usual duration of a request in microseconds, or 0 if too few were delivered.
    pub request_us: u64,
    /// The time between two requests that its rate or its receiver demands, or 0.
    pub interval_us: u64,
    /// For a chat format, the time between two requests that the service demands.
    pub chat_interval_us: Option<u64>,
    /// `None` if only the values above limit it.
    pub obstacle: Option<Obstacle>,
}

impl Speed {
    /// What helps, the best first. Nothing does while the endpoint fails or is held.
    pub fn remedies(&self) -> Vec<Remedy> {
        if matches!(self.obstacle, Some(Obstacle::Failures | Obstacle::Held)) {
            return Vec::new();
        }
        let mut remedies = Vec::new();
        if !self.lane_choices().is_empty() {
            remedies.push(Remedy::Lanes);
        }
        if self.obstacle == Some(Obstacle::Refusals) && self.chat_interval_us.is_none() {
            remedies.push(Remedy::ReceiverLimit);
        }
        match self.batch {
            None if self.chat_interval_us.is_none() => remedies.push(Remedy::Batches),
            Some(limits) if limits.max_events < BATCH_EVENTS_MAX || limits.max_bytes < BATCH_BYTES_MAX => {
                remedies.push(Remedy::LargerBatches);
            }
            _ => {}
        }
        if self.is_limited_by_rate() && self.may_raise_rate() && self.obstacle.is_none() {
            remedies.push(Remedy::HigherRate);
        }
        remedies.push(Remedy::FewerEvents);
        remedies
    }

    /// The numbers of lanes that are worth their price in order, ascending. Each is clearly faster than the one before.
    pub fn lane_choices(&self) -> Vec<u16> {
        let mut choices = Vec::new();
        if self.obstacle.is_some() || self.chat_interval_us.is_some() || self.request_us == 0 {
            return choices;
        }
        let mut best_us = self.interval_us_with(self.lanes);
        for lanes in LANE_CHOICES {
            let interval_us = self.interval_us_with(lanes);
            if lanes > self.lanes && interval_us * 100 <= best_us * WORTHWHILE_PERCENT {
                choices.push(lanes);
                best_us = interval_us;
            }
        }
        choices
    }

    /// Whether a receiver that handles one request at a time would answer each of so many lanes in half the time limit.
    pub fn is_safe_with(&self, lanes: u16, timeout_ms: u64) -> bool {
        u64::from(lanes) * self.request_us <= timeout_ms * 1_000 / 2
    }

    /// How long so many events take, in milliseconds. `None` if neither a rate nor the receiver's time is known.
    pub fn time_ms(&self, events: u64) -> Option<u64> {
        self.time_ms_at(self.interval_us_with(self.lanes), events)
    }

    /// How long they take at the rate or the found pace alone. `None` without both.
    pub fn paced_time_ms(&self, events: u64) -> Option<u64> {
        self.time_ms_at(self.interval_us, events)
    }

    /// Whether the rate or the found pace allows less than the receiver's time does.
    pub fn is_limited_by_rate(&self) -> bool {
        self.interval_us > self.receiver_interval_us(self.lanes)
    }

    /// Whether the endpoint's rate is lower than its chat service demands, if it has one.
    pub fn may_raise_rate(&self) -> bool {
        self.interval_us > self.chat_interval_us.unwrap_or(0)
    }

    fn time_ms_at(&self, interval_us: u64, events: u64) -> Option<u64> {
        let requests = events.div_ceil(self.events_per_request.into());
        (interval_us > 0).then(|| requests.saturating_mul(interval_us).div_ceil(1_000))
    }

    /// What becomes of a time with another number of lanes.
    pub fn time_ms_with(&self, lanes: u16, present_ms: u64) -> u64 {
        present_ms.saturating_mul(self.interval_us_with(lanes)) / self.interval_us_with(self.lanes).max(1)
    }

    fn interval_us_with(&self, lanes: u16) -> u64 {
        self.receiver_interval_us(lanes).max(self.interval_us)
    }

    fn receiver_interval_us(&self, lanes: u16) -> u64 {
        self.request_us / u64::from(lanes.min(self.usable_lanes).max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::Remedy::{Batches, FewerEvents, HigherRate, Lanes, LargerBatches, ReceiverLimit};
    use super::*;

    /// A receiver that takes 100 ms, and gets the events of many contacts in one lane.
    const PLAIN: Speed = Speed {
        lanes: 1,
        usable_lanes: 64,
        batch: None,
        events_per_request: 1,
        request_us: 100_000,
        interval_us: 0,
        chat_interval_us: None,
        obstacle: None,
    };

    const CHAT: Speed = Speed { interval_us: 1_000_000, chat_interval_us: Some(1_000_000), ..PLAIN };

    #[test]
    fn only_what_removes_the_limit_of_an_endpoint_is_offered() {
        let largest = BatchLimits { max_events: BATCH_EVENTS_MAX, max_bytes: BATCH_BYTES_MAX };
        let cases: [(Speed, &[Remedy]); 15] = [
            (PLAIN, &[Lanes, Batches, FewerEvents]),
            (Speed { lanes: 64, ..PLAIN }, &[Batches, FewerEvents]),
            (Speed { usable_lanes: 1, ..PLAIN }, &[Batches, FewerEvents]),
            (Speed { request_us: 0, ..PLAIN }, &[Batches, FewerEvents]),
            (Speed { batch: Some(BatchLimits::default()), ..PLAIN }, &[Lanes, LargerBatches, FewerEvents]),
            (Speed { batch: Some(largest), ..PLAIN }, &[Lanes, FewerEvents]),
            (Speed { interval_us: 500_000, ..PLAIN }, &[Batches, HigherRate, FewerEvents]),
            (Speed { interval_us: 10_000, ..PLAIN }, &[Lanes, Batches, FewerEvents]),
            (
                Speed { interval_us: 500_000, obstacle: Some(Obstacle::Refusals), ..PLAIN },
                &[ReceiverLimit, Batches, FewerEvents],
            ),
            (Speed { obstacle: Some(Obstacle::Refusals), ..CHAT }, &[FewerEvents]),
            (Speed { obstacle: Some(Obstacle::Failures), ..PLAIN }, &[]),
            (Speed { obstacle: Some(Obstacle::Held), ..PLAIN }, &[]),
            (CHAT, &[FewerEvents]),
            (Speed { request_us: 4_000_000, ..CHAT }, &[FewerEvents]),
            (Speed { interval_us: 60_000_000, ..CHAT }, &[HigherRate, FewerEvents]),
        ];
        for (speed, remedies) in cases {
            assert_eq!(speed.remedies(), remedies, "{speed:?}");
        }
    }

    #[test]
    fn lanes_save_time_up_to_the_rate_and_the_number_of_contacts() {
        let times = |speed: Speed| -> Vec<_> {
            let present_ms = speed.time_ms(6_400).unwrap();
            speed
                .lane_choices()
                .into_iter()
                .map(|it| (it, speed.time_ms_with(it, present_ms).div_ceil(1_000)))
                .collect()
        };
        assert_eq!(times(PLAIN), [(4, 160), (16, 40), (64, 10)]);
        assert_eq!(times(Speed { lanes: 14, ..PLAIN }), [(64, 10)]);
        assert_eq!(times(Speed { interval_us: 10_000, ..PLAIN }), [(4, 160), (16, 64)]);
        assert_eq!(times(Speed { usable_lanes: 2, ..PLAIN }), [(4, 320)]);
    }

    #[test]
    fn a_time_needs_a_rate_or_deliveries() {
        assert_eq!(Speed { request_us: 0, ..PLAIN }.time_ms(3_000), None);
        assert_eq!(Speed { request_us: 0, ..CHAT }.time_ms(3_000), Some(3_000_000));
        assert_eq!(Speed { events_per_request: 100, ..PLAIN }.time_ms(3_000), Some(3_000));
    }
}
