//! How many events a replay adds to the lanes, from the store and from the archive.
//!
//! A live event waits behind all that a replay has added. So a replay fills the backlog only to its *window*: as many events as
//! the receiver has taken in the last few seconds. It adds more when half of them have gone.
//! While the receiver has time to spare, each step doubles the window.
//!
//! Live events use up the window too. If they leave no room, the replay still gets a tenth of what the receiver takes.
//!
//! Nothing of this is stored. A process that takes over a replay begins with a small window.
//!
//! Rejected:
//!
//! - A pace that is calculated from the last response time. It misses uneven lanes and the sizes of batches, and a receiver
//!   that has just been fast would get a thousand events at once.
//! - A lane of its own for a replay. The receiver would get two requests at a time, which only its owner may allow.

use std::collections::VecDeque;
use std::time::Duration;

use crate::process::clock::millis;
use crate::store::records::Endpoint;

/// The time whose deliveries make the window. It is at least this many times as long as a request or a step takes.
const WINDOW_TIME: Duration = Duration::from_secs(4);
const WINDOW_ROUND_TRIPS: u32 = 3;

/// The requests that it covers with several lanes. Events spread unevenly, so with fewer, many lanes would be idle.
const WINDOW_PARALLEL_ROUND_TRIPS: u32 = 8;

/// The first window, unless the receiver is known to be slower.
const FIRST_WINDOW_EVENTS: u64 = 5;

/// This much room is worth a step, even if it is less than half of the window.
const STEP_EVENTS_ENOUGH: u64 = 200;

/// The replay adds at least one event for this many that the receiver takes.
const SHARE_PARTS: u64 = 10;

/// The bounds of the time before its expiry from which an event does not wait for room.
const EXPIRY_MARGIN_MIN: Duration = Duration::from_secs(60);
const EXPIRY_MARGIN_MAX: Duration = Duration::from_secs(300);

/// The last part of a retention, in milliseconds. Events in it are added without regard to the window, or they could expire.
///
/// It is short, because a replay of a whole archive always begins with such events, and live ones wait behind them.
pub fn expiry_margin_ms(retention: Duration) -> u64 {
    millis((retention / 4).clamp(EXPIRY_MARGIN_MIN, EXPIRY_MARGIN_MAX))
}

/// Follows the pace of the receiver of one replay.
#[derive(Default)]
pub struct ReplayPacer {
    last_reading: Option<Reading>,
    /// The events that were added since that reading.
    added: u64,
    /// The time between the readings around the last step.
    step_time: Duration,
    /// When events were found to have left the lanes, and how many, oldest first.
    departures: VecDeque<(Duration, u64)>,
    /// The departures for which the replay has not had its share.
    unshared: u64,
}

#[derive(Clone, Copy)]
struct Reading {
    at: Duration,
    backlog_events: u64,
    oldest_ms: Option<u64>,
    last_row: Option<u64>,
}

impl ReplayPacer {
    /// Takes a reading of the endpoint at a monotonic time, and returns how many events to add. The window has at most
    /// `window_max` events.
    pub fn room(&mut self, endpoint: &Endpoint, now: Duration, window_max: u64) -> u64 {
        self.read(endpoint, now);
        let window = self.window(endpoint, now).min(window_max).max(1);
        let free = window.saturating_sub(endpoint.backlog_events);
        let enough = window.div_ceil(2).min(STEP_EVENTS_ENOUGH);
        if free < enough && self.unshared < enough {
            return 0;
        }
        free.max(self.unshared.min(SHARE_PARTS * window) / SHARE_PARTS)
    }

    /// Records a step that has added these events.
    pub fn record_step(&mut self, events: u64) {
        self.added += events;
        self.unshared = self.unshared.saturating_sub(SHARE_PARTS * events);
    }

    fn read(&mut self, endpoint: &Endpoint, now: Duration) {
        let reading = Reading {
            at: now,
            backlog_events: endpoint.backlog_events,
            oldest_ms: endpoint.oldest_ms,
            last_row: endpoint.last_attempt.as_ref().map(|attempt| attempt.number),
        };
        let Some(last) = self.last_reading.replace(reading) else {
            let first_window = millis(WINDOW_TIME) / millis(request_time(endpoint)).max(1);
            self.departures.push_back((now, first_window.min(FIRST_WINDOW_EVENTS)));
            return;
        };
        let added = std::mem::take(&mut self.added);
        if added > 0 {
            self.step_time = now.saturating_sub(last.at);
        }
        // Live events hide departures from the backlog. The log has a row for each, but an operator can turn it off.
        let by_backlog = (last.backlog_events + added).saturating_sub(reading.backlog_events);
        let by_log = reading.last_row.zip(last.last_row).map_or(0, |(row, earlier)| row.saturating_sub(earlier));
        let by_head = u64::from(last.oldest_ms.is_some() && reading.oldest_ms != last.oldest_ms);
        let departed = by_backlog.max(by_log).max(by_head);
        if departed > 0 {
            self.departures.push_back((now, departed));
            self.unshared += departed;
        }
    }

    fn window(&mut self, endpoint: &Endpoint, now: Duration) -> u64 {
        let requests = if endpoint.config.lanes > 1 { WINDOW_PARALLEL_ROUND_TRIPS } else { WINDOW_ROUND_TRIPS };
        let time = WINDOW_TIME.max(requests * request_time(endpoint)).max(WINDOW_ROUND_TRIPS * self.step_time);
        self.departures.retain(|(at, _)| *at + time > now);
        let departed: u64 = self.departures.iter().map(|(_, events)| events).sum();
        let per_request = endpoint.config.batch.map_or(1, |batch| u64::from(batch.max_events));
        let interval_us = endpoint.health.pace.demanded_interval_us();
        if interval_us == 0 {
            // One request for each lane, and the next one.
            return departed.max((u64::from(endpoint.config.lanes) + 1) * per_request);
        }
        // A burst says nothing about the pace that follows it.
        let requests_allowed = 1_000 * millis(time) / interval_us;
        departed.min(requests_allowed * per_request).max(2 * per_request)
    }
}

/// How long the last request to the endpoint took.
fn request_time(endpoint: &Endpoint) -> Duration {
    Duration::from_millis(endpoint.last_attempt.as_ref().map_or(0, |attempt| attempt.row.duration_ms))
}
