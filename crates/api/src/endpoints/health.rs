//! The field `health` of an endpoint: what its [report](recadero_core::report) says about waiting events.

use recadero_core::process::clock::{about, rfc3339};
use recadero_core::report::Report;
use recadero_core::report::delay::{Brake, CatchUp, Delay, Lag};
use recadero_core::report::next_step::NextStep;
use recadero_core::report::remedies::Remedy;
use recadero_core::report::state::{State, Symptom};
use recadero_core::settings::found_pace::whole_per_second;
use recadero_core::store::scans::Discard;
use recadero_texts::Locale;
use serde::Serialize;
use utoipa::ToSchema;

/// What delays the events of an endpoint, if anything does.
#[derive(Serialize, ToSchema)]
#[schema(as = Health)]
pub struct HealthView {
    /// - `ok`: events are sent as they arrive.
    /// - `paced`: events wait because of the rate, or because the receiver has answered 429.
    /// - `starting`: the endpoint was enabled, and its events are sent slowly at first.
    /// - `behind`: new events wait for more than a minute, for another reason than these two.
    /// - `retrying`: an event has failed, and the later ones of its lane wait for its retry.
    /// - `failing`: as in `report`, but tests do not count. In an outage, single events are tried, and the others wait until one is delivered.
    /// - `recovering`: the endpoint is disabled, and is tried again automatically.
    /// - `postponed`: events wait because of an outage on the platform's side. No failure is counted.
    /// - `stopped`: the endpoint is disabled or paused.
    state: &'static str,
    /// The same in one line, for people. Null if there is nothing to say.
    detail: Option<String>,
    /// When an event that has failed is attempted again. Null if there is none, and while the attempt is in progress.
    #[schema(format = DateTime)]
    next_attempt_at: Option<String>,
    /// How long the waiting events take at the configured rate, or at the pace that 429s have set, in seconds. Null without
    /// such a limit or without events. With batches, it is an estimate.
    backlog_seconds: Option<u64>,
    /// Whether events are a minute late, and keep arriving faster than the rate allows.
    overloaded: bool,
    /// Whether the endpoint will catch up. It is only returned when one endpoint is retrieved, while that delivers a backlog.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    forecast: Option<ForecastView>,
    /// What would deliver the backlog sooner, the best first. It is only returned when one endpoint is retrieved that has had
    /// a backlog for ten seconds, unless it needs a repair. Later releases may add values.
    ///
    /// - `lanes`: raise `lanes`. Events are then only in order for each contact.
    /// - `receiver_limit`: the receiver answers 429, so raise its own limit on requests.
    /// - `batches`: set `batch`, once the receiver is prepared for it.
    /// - `larger_batches`: raise the limits in `batch`.
    /// - `higher_rate`: raise `rate`.
    /// - `fewer_events`: subscribe to fewer `events`, or add `conditions`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>, required = false)]
    remedies: Vec<Remedy>,
}

/// What happens if events keep arriving and leaving as fast as they have lately. The speeds are those of the last 30 to
/// 60 seconds, and resent events count as arrivals. There is no forecast in the first ten seconds of a backlog, for ten
/// seconds after an eviction, or while a backlog grows whose events are less than a minute late. If a backlog limit drops the
/// oldest events, the delay is that of the events that still arrive.
#[derive(Serialize, ToSchema)]
#[schema(as = Forecast)]
struct ForecastView {
    /// How late a new event arrives, in seconds.
    delay_seconds: u64,
    /// The time until the backlog is gone, in seconds. Null if it never will be; `remedies` then says what helps.
    catch_up_seconds: Option<u64>,
}

impl HealthView {
    pub(super) fn of(report: &Report) -> Self {
        let overloaded = report.delay.is_some_and(|delay| delay.exceeds_rate());
        let mut view = Self {
            state: state(report),
            detail: None,
            next_attempt_at: report.next_attempt_ms.map(rfc3339),
            backlog_seconds: report.paced_ms.map(|ms| about(ms).as_secs()),
            overloaded,
            forecast: None,
            remedies: Vec::new(),
        };
        if overloaded {
            view.say("more events arrive than the rate allows");
        }
        view.say_state(report);
        match report.next_step {
            Some(NextStep::SetRate) => view.say("set a rate that the receiver allows"),
            Some(NextStep::LowerRate) => view.say("lower the rate to what the receiver allows"),
            _ => {}
        }
        view
    }

    fn say_state(&mut self, report: &Report) {
        let time = |ms| Locale::En.duration(about(ms));
        let brake = report.delay.and_then(|delay| delay.brake);
        match (report.state, brake) {
            (State::Postponed, _) => self.say("delayed by an outage on the platform's side; the events wait in order"),
            (State::DisabledAutomatically { recovers: true, .. }, _) => {
                self.say("disabled, and tried again automatically")
            }
            (State::Failing(Symptom::Outage), _) => self.say("waiting for the endpoint to recover"),
            (State::Failing(Symptom::Dropped), _) => self.say("the last event was dropped"),
            (State::Failing(Symptom::Attempt), _) => self.say("the last attempt failed"),
            (State::Failing(Symptom::Swallowing), _) => {
                self.say("events count as delivered, but probably do not arrive")
            }
            (State::Retrying, _) => self.say("an event has failed, and will be retried"),
            (State::Limited { pace: None }, _) => self.say("the receiver has answered 429"),
            (_, Some(Brake::FoundPace(per_minute))) => {
                let limit = match whole_per_second(per_minute) {
                    Some(per_second) => format!("{per_second} per second"),
                    None => format!("{per_minute} per minute"),
                };
                self.say(&format!("the receiver has answered 429, so requests are limited to {limit}"));
            }
            (_, Some(Brake::GentleStart { slowed_ms: 0 })) => {
                self.say("just enabled, so events are sent slowly at first")
            }
            (_, Some(Brake::GentleStart { slowed_ms })) => self.say(&format!(
                "the platform sends slowly after a failure, to protect the receiver, and speeds up in about {}",
                time(slowed_ms)
            )),
            (_, Some(Brake::Rate) | None) => {}
        }
        if let Some(paced_ms) = report.paced_ms.filter(|_| self.state == "paced" || self.overloaded) {
            self.say(&format!("at this rate the backlog takes {}", time(paced_ms)));
        }
    }

    /// Adds what is only returned when one endpoint is retrieved.
    pub(super) fn add_outlook(&mut self, report: &Report) {
        let Some(delay) = report.delay else { return };
        self.add_forecast(&delay);
        if delay.lag >= Lag::Backlog {
            self.remedies.clone_from(&report.remedies);
        }
        if let Some(remedy) = report.remedies.first().filter(|_| report.next_step == Some(NextStep::SpeedUp)) {
            self.say(advice(*remedy));
        }
    }

    fn add_forecast(&mut self, delay: &Delay) {
        if delay.is_overflowing {
            self.say("a backlog limit is dropping the oldest events");
        }
        let (true, Some(wait_ms)) = (delay.is_measured, delay.wait_ms) else { return };
        let wait = about(wait_ms);
        self.say(&format!("new events arrive about {} late", Locale::En.duration(wait)));
        let catch_up = match delay.catch_up {
            CatchUp::Unknown => return,
            CatchUp::InMs(ms) => Some(about(ms)),
            CatchUp::Never => None,
        };
        match catch_up {
            Some(time) => {
                self.say(&format!("at this speed the backlog will be gone in about {}", Locale::En.duration(time)));
            }
            None => self.say("at this speed the backlog will never be gone"),
        }
        let catch_up_seconds = catch_up.map(|time| time.as_secs());
        self.forecast = Some(ForecastView { delay_seconds: wait.as_secs(), catch_up_seconds });
    }

    pub(super) fn add_discard(&mut self, discard: Discard) {
        let then = if discard.enables { "is enabled" } else { "stays disabled" };
        self.detail = Some(format!("the waiting events are being discarded; afterwards the endpoint {then}"));
    }

    /// Adds a part to `detail`.
    fn say(&mut self, part: &str) {
        self.detail = Some(self.detail.take().map_or_else(|| part.to_owned(), |detail| format!("{detail}; {part}")));
    }
}

/// This field has fewer words than the report, and has some for what holds back the events of an endpoint that works.
fn state(report: &Report) -> &'static str {
    match (report.state, report.delay.and_then(|delay| delay.brake)) {
        (State::DisabledAutomatically { recovers: true, .. }, _) => "recovering",
        (
            State::DisabledAutomatically { .. }
            | State::DisabledManually { .. }
            | State::Unverified { .. }
            | State::Paused,
            _,
        ) => "stopped",
        (State::Postponed, _) => "postponed",
        (State::Failing(symptom), _) if symptom != Symptom::Test => "failing",
        (State::Retrying, _) => "retrying",
        (State::Limited { .. }, _) | (_, Some(Brake::Rate | Brake::FoundPace(_))) => "paced",
        (_, Some(Brake::GentleStart { .. })) => "starting",
        (_, None) if report.lag() >= Lag::Behind => "behind",
        (_, None) => "ok",
    }
}

fn advice(remedy: Remedy) -> &'static str {
    match remedy {
        Remedy::Lanes => "use more lanes, which keep the order only for each contact",
        Remedy::ReceiverLimit => "raise the receiver's limit on requests",
        Remedy::Batches => "use batches",
        Remedy::LargerBatches => "use larger batches or a faster receiver",
        Remedy::HigherRate => "raise the rate",
        Remedy::FewerEvents => "select fewer event types, or add a condition",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_rounded_up_to_a_unit_that_people_read_easily() {
        for (seconds, shown) in [
            (1, "1 second"),
            (119, "119 seconds"),
            (121, "3 minutes"),
            (2_400, "40 minutes"),
            (7_199, "2 hours"),
            (7_201, "3 hours"),
        ] {
            assert_eq!(Locale::En.duration(about(seconds * 1_000)), shown, "{seconds}");
        }
    }
}
