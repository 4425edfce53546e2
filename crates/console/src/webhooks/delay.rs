//! The delay in a webhook's [`Report`], in words.

use recadero_core::advice::cause::Cause;
use recadero_core::process::clock::about;
use recadero_core::report::Report;
use recadero_core::report::delay::{Brake, CatchUp, Delay, Lag};
use recadero_core::report::next_step::NextStep;
use recadero_core::report::remedies::Remedy;
use recadero_core::report::state::State;
use recadero_core::settings::found_pace::whole_per_second;
use recadero_core::store::scans::Discard;

use crate::texts::Texts;
use crate::widgets::timestamp::{duration, duration_ms};

/// The time of a request is worth naming from this many microseconds on, if the backlog takes at least so many milliseconds.
const NAMED_REQUEST_US_MIN: u64 = 50_000;
const NAMED_WAIT_MS_MIN: u64 = 10_000;

pub struct DelayNote {
    pub text: String,
    /// Whether the owner should do something.
    pub is_warning: bool,
}

impl DelayNote {
    pub fn of_discard(texts: &Texts, discard: Discard) -> Self {
        let text = if discard.enables { texts.enable.still_discarding } else { texts.enable.discarding };
        Self { text: text.to_owned(), is_warning: false }
    }

    /// Returns `None` if nothing but a few earlier events delays an event, or if a failure explains the delay.
    pub fn of(texts: &Texts, report: &Report) -> Option<Self> {
        let delay = report.delay.filter(|_| !matches!(report.state, State::Failing(_)))?;
        let mut sentences = Vec::new();
        if delay.is_overflowing {
            sentences.push(texts.delay.full.to_owned());
        }
        match delay.brake {
            Some(Brake::FoundPace(per_minute)) => sentences.push(match whole_per_second(per_minute) {
                Some(per_second) => (texts.delay.found_pace)(per_second, texts.delay.per_second),
                None => (texts.delay.found_pace)(per_minute, texts.delay.per_minute),
            }),
            Some(Brake::GentleStart { .. }) if delay.is_measured => {}
            Some(Brake::GentleStart { slowed_ms: 0 }) => sentences.push(texts.delay.starting.to_owned()),
            Some(Brake::GentleStart { slowed_ms }) => sentences.push((texts.delay.slowed)(&time(slowed_ms))),
            Some(Brake::Rate) | None => {}
        }
        sentences.extend(times(texts, report, &delay));
        if delay.exceeds_rate() {
            sentences.push(texts.delay.overloaded.to_owned());
        }
        let is_warning = report.next_step == Some(NextStep::SpeedUp);
        if let Some(remedy) = report.remedies.first().filter(|_| is_warning) {
            sentences.push((texts.speed_up.advice)(*remedy).to_owned());
        }
        (!sentences.is_empty()).then(|| Self { text: sentences.join(" "), is_warning })
    }
}

/// How late new events are, and when the backlog is gone.
fn times(texts: &Texts, report: &Report, delay: &Delay) -> Vec<String> {
    let texts = &texts.delay;
    let is_paced = matches!(delay.brake, Some(Brake::Rate | Brake::FoundPace(_)));
    let mut sentences = Vec::new();
    match (delay.wait_ms, report.paced_ms) {
        (Some(wait_ms), _) if delay.is_measured => sentences.push((texts.late)(&time(wait_ms))),
        (Some(_), Some(paced_ms)) if is_paced => sentences.push((texts.backlog_time)(&time(paced_ms))),
        (Some(wait_ms), _) if delay.lag >= Lag::Behind => sentences.push((texts.late)(&time(wait_ms))),
        _ => {}
    }
    match delay.catch_up {
        CatchUp::InMs(ms) => sentences.push((texts.catches_up)(&time(ms))),
        CatchUp::Never => sentences.push(texts.stays_behind.to_owned()),
        CatchUp::Unknown => {}
    }
    sentences
}

/// What would help, if events pile up only because each request takes long.
pub fn suggestion(texts: &Texts, report: &Report) -> Option<String> {
    let delay = report.delay.filter(|delay| delay.cause == Some(Cause::SlowReceiver) && delay.brake.is_none())?;
    let is_worth_naming = report.speed.request_us >= NAMED_REQUEST_US_MIN && delay.wait_ms? >= NAMED_WAIT_MS_MIN;
    if delay.lag == Lag::Burst || !is_worth_naming || report.is_overdue || report.state.has_failures() {
        return None;
    }
    let request_time = duration_ms(report.speed.request_us / 1_000);
    match report.remedies.first()? {
        Remedy::Lanes => Some((texts.speed_up.lanes_suggestion)(&request_time)),
        Remedy::Batches => Some((texts.batches.suggestion)(&request_time)),
        _ => None,
    }
}

fn time(ms: u64) -> String {
    duration(about(ms))
}
