//! How late an endpoint's new events arrive, and whether it catches up.
//!
//! The [measured speeds](crate::reporting::progress) say so once there are any. Until then, the rate and the receiver's
//! time give an estimate. A burst looks like an overload while it lasts, so a backlog is only called hopeless if its events
//! are a minute late and new ones keep arriving.

use super::Facts;
use super::remedies::{Obstacle, Speed};
use super::speed::limiting_ramp;
use crate::advice::cause::Cause;
use crate::attempts::endpoint_status::EndpointStatus;
use crate::reporting::delay_warnings::{LATE_AFTER_MS, LONG_DELAY_MS};
use crate::reporting::progress::{PROGRESS_AFTER_MS, PROGRESS_EVENTS_MIN, Progress, Reading};

/// A younger backlog is an ordinary burst.
pub(super) const BACKLOG_AGE_MIN_MS: u64 = 10_000;

/// A backlog that shrinks by less than one in so many events that leave counts as steady.
const STEADY_EVENTS: u64 = 50;

/// Events have stopped arriving after a silence of this many of their usual intervals.
const SILENT_INTERVALS: u64 = 3;

/// The delay of an endpoint that has events. Times are in milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Delay {
    pub lag: Lag,
    /// How long a new event waits, if that can be said.
    pub wait_ms: Option<u64>,
    pub catch_up: CatchUp,
    /// Whether these two come from measured speeds.
    pub is_measured: bool,
    /// What holds the next event back.
    pub brake: Option<Brake>,
    /// Whether a limit of the backlog has dropped an event within the last minute.
    pub is_overflowing: bool,
    /// `None` if neither the endpoint's rate nor its receiver explains the wait.
    pub cause: Option<Cause>,
}

/// How serious a delay is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Lag {
    /// No event has waited for ten seconds.
    Burst,
    /// One has, but new events wait for at most a minute.
    Backlog,
    /// New events wait for longer.
    Behind,
    /// Catching up takes more than an hour, or events are dropped meanwhile. The owner should act.
    Lasting,
}

/// When a backlog is gone if the speeds stay as they are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CatchUp {
    /// It is too early to say.
    Unknown,
    InMs(u64),
    Never,
}

/// What makes events wait although their lane is free.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Brake {
    /// The configured rate.
    Rate,
    /// The pace that 429s have set, in requests per minute.
    FoundPace(u32),
    /// A gentle start. If a failure has halved it, it keeps its pace for `slowed_ms` more.
    GentleStart { slowed_ms: u64 },
}

/// Whether an endpoint has events, and nothing but its own pace and receiver keeps it from sending them.
pub(super) fn is_sending(facts: &Facts<'_>) -> bool {
    facts.endpoint.status() == EndpointStatus::Enabled && facts.endpoint.backlog_events > 0 && !facts.is_our_outage
}

impl Delay {
    pub(super) fn of(facts: &Facts<'_>, speed: &Speed, is_limited: bool) -> Option<Self> {
        if !is_sending(facts) {
            return None;
        }
        let Facts { endpoint, now_ms, .. } = *facts;
        let age_ms = facts.backlog_age_ms();
        let is_late = age_ms >= LATE_AFTER_MS;
        let limit_drop_ms = facts.progress.and_then(|progress| progress.limit_drop_ms);
        let is_overflowing = limit_drop_ms.is_some_and(|at_ms| now_ms < at_ms + LATE_AFTER_MS);
        let may_be_hopeless = is_late || is_overflowing;
        let estimate_ms = speed.time_ms(endpoint.backlog_events);
        let is_stopped = endpoint.health.probe.is_some() && !is_limited;

        // The speed of a gentle start says nothing about the receiver or the future.
        let is_starting = limiting_ramp(endpoint).is_some_and(|ramp| !ramp.is_found());
        let progress = facts.progress.filter(|_| !is_stopped && !is_starting);
        let is_arriving = progress.is_some_and(|progress| is_arriving(&progress, age_ms));
        let measured = progress.and_then(|progress| measure(&progress, speed, is_arriving, may_be_hopeless));
        let is_stalled = measured.is_none() && (is_stopped || speed.obstacle == Some(Obstacle::Failures));
        let (wait_ms, catch_up) = match (measured, estimate_ms) {
            (Some((wait_ms, catch_up)), _) => (Some(wait_ms), catch_up),
            (None, _) if is_stalled => (None, CatchUp::Unknown),
            // All events that have arrived since the oldest one are still waiting, so they arrive faster than they leave.
            (None, Some(ms)) if is_late && is_arriving && ms > age_ms => (Some(ms), CatchUp::Never),
            (None, _) => (estimate_ms, CatchUp::Unknown),
        };

        let is_lasting = match catch_up {
            CatchUp::Never => true,
            CatchUp::InMs(ms) => ms > LONG_DELAY_MS,
            CatchUp::Unknown => wait_ms.map_or(is_stalled && is_late, |ms| ms > LONG_DELAY_MS),
        };
        let lag = if is_overflowing {
            Lag::Lasting
        } else if age_ms < BACKLOG_AGE_MIN_MS {
            Lag::Burst
        } else if is_lasting {
            Lag::Lasting
        } else if wait_ms.map_or(is_late && is_stalled, |ms| ms > LATE_AFTER_MS) {
            Lag::Behind
        } else {
            Lag::Backlog
        };
        Some(Self {
            lag,
            wait_ms,
            catch_up,
            is_measured: measured.is_some(),
            brake: brake(facts),
            is_overflowing,
            cause: cause(speed, estimate_ms, wait_ms),
        })
    }

    /// Whether events keep arriving faster than the rate allows.
    pub fn exceeds_rate(&self) -> bool {
        self.catch_up == CatchUp::Never && matches!(self.cause, Some(Cause::OwnRate | Cause::ChatLimit))
    }
}

/// Whether events still arrive as they did while the backlog grew.
fn is_arriving(progress: &Progress, age_ms: u64) -> bool {
    let Some(newest_ms) = progress.newest_ms else { return false };
    let silence_ms = progress.now.at_ms.saturating_sub(newest_ms);
    let interval_ms = age_ms.saturating_sub(silence_ms) / progress.now.waiting.saturating_sub(1).max(1);
    silence_ms <= PROGRESS_AFTER_MS.max(SILENT_INTERVALS * interval_ms)
}

/// How long a new event waits, and when the backlog is gone. `None` until enough is measured.
fn measure(progress: &Progress, speed: &Speed, is_arriving: bool, may_be_hopeless: bool) -> Option<(u64, CatchUp)> {
    let [older, newer] = progress.readings?;
    let now = progress.now;
    let period = Period::between(older, now)?;
    let mut wait_ms = period.time_ms(period.left, now.waiting);
    // No lane is faster than the receiver, however much the others deliver, unless a limit takes its events.
    let is_cut = progress.limit_drop_ms.is_some_and(|at_ms| at_ms > older.at_ms);
    if !is_cut {
        // A long lane fills its batches, even if the other lanes do not.
        let per_request = speed.batch.map_or(1, |limits| u64::from(limits.max_events).max(1));
        wait_ms = wait_ms.max(progress.longest_lane.saturating_mul(speed.request_us / per_request) / 1_000);
    }
    if !is_arriving {
        return Some((wait_ms, CatchUp::InMs(wait_ms)));
    }
    // The longer period can include the end of a burst.
    let shrinking = [Some(period), Period::between(newer, now)].into_iter().flatten().find(Period::is_shrinking);
    let catch_up = match shrinking {
        Some(period) => CatchUp::InMs(period.time_ms(period.shrunk, now.waiting).max(wait_ms)),
        None if may_be_hopeless => CatchUp::Never,
        None => CatchUp::Unknown,
    };
    Some((wait_ms, catch_up))
}

/// What has become of a backlog between two readings.
#[derive(Clone, Copy)]
struct Period {
    ms: u64,
    /// The events that have left, and by how many the backlog has shrunk.
    left: u64,
    shrunk: u64,
}

impl Period {
    /// `None` if it is too short to show a speed.
    fn between(earlier: Reading, now: Reading) -> Option<Self> {
        let ms = now.at_ms.saturating_sub(earlier.at_ms);
        let left = now.left_since(earlier);
        let shrunk = earlier.waiting.saturating_sub(now.waiting);
        (ms >= PROGRESS_AFTER_MS && left >= PROGRESS_EVENTS_MIN).then_some(Self { ms, left, shrunk })
    }

    fn is_shrinking(&self) -> bool {
        self.shrunk > self.left / STEADY_EVENTS
    }

    /// How long `events` take, if so many go in each such period.
    fn time_ms(&self, per_period: u64, events: u64) -> u64 {
        events.saturating_mul(self.ms).div_ceil(per_period)
    }
}

fn brake(facts: &Facts<'_>) -> Option<Brake> {
    let mut pace = facts.endpoint.health.pace;
    match limiting_ramp(facts.endpoint) {
        Some(found) if found.is_found() => return Some(Brake::FoundPace(found.per_minute)),
        Some(start) => {
            return Some(Brake::GentleStart { slowed_ms: start.steady_until_ms.saturating_sub(facts.now_ms) });
        }
        None if pace.gentle_start().is_some() => return Some(Brake::GentleStart { slowed_ms: 0 }),
        None => pace.forget_found(),
    }
    pace.delays_events(facts.now_ms).then_some(Brake::Rate)
}

fn cause(speed: &Speed, estimate_ms: Option<u64>, wait_ms: Option<u64>) -> Option<Cause> {
    let is_chat = speed.chat_interval_us.is_some();
    if speed.obstacle == Some(Obstacle::Refusals) {
        return Some(if is_chat { Cause::ChatLimit } else { Cause::TooMany });
    }
    // Otherwise the endpoint would be much faster if we did not make it wait.
    let explains_wait = estimate_ms? > LATE_AFTER_MS || 2 * estimate_ms? >= wait_ms?;
    match (speed.is_limited_by_rate(), speed.may_raise_rate()) {
        _ if !explains_wait => None,
        (true, true) => Some(Cause::OwnRate),
        _ if is_chat => Some(Cause::ChatLimit),
        _ => Some(Cause::SlowReceiver),
    }
}
