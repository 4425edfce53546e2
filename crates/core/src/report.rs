//! How an endpoint is doing. [`Report::of`] is the one place that decides that.
//!
//! The API, the commands, the console, the notices and the warnings of delays only put a report into words, so they cannot
//! disagree. `recadero_history::Reporter` collects its [`Facts`]. Each part of a report has a module:
//!
//! | module | question |
//! |---|---|
//! | [`receiver`] | What do the latest attempt and test show? |
//! | [`blame`] | Whose failures have disabled the endpoint? |
//! | [`remedies`] | How fast can it deliver, and what would make it faster? |
//! | [`delay`] | How late are its events, and does it catch up? |
//! | [`missing`] | Which events does its receiver lack? |
//! | [`state`] | Which one word describes all that? |
//! | [`next_step`] | What should its owner do? |
//!
//! The table in `report/tests.rs` is the specification.

pub mod blame;
pub mod delay;
pub mod missing;
pub mod next_step;
pub mod receiver;
pub mod remedies;
mod speed;
pub mod state;
#[cfg(test)]
mod tests;

use self::blame::Blame;
use self::delay::{Delay, Lag};
use self::missing::{Lost, Missing};
use self::next_step::NextStep;
use self::receiver::Receiver;
use self::remedies::{Remedy, Speed};
use self::state::State;
use crate::advice::cause::Cause;
use crate::reporting::delay_warnings::Finding;
use crate::reporting::progress::Progress;
use crate::settings::policy::Policy;
use crate::store::condition_counts::ConditionCounts;
use crate::store::records::{Attempt, Endpoint};
use crate::store::replays::Replay;

/// What is known about an endpoint. Whatever was not read, or could not be read, is empty.
#[derive(Clone, Debug)]
pub struct Facts<'a> {
    pub endpoint: &'a Endpoint,
    /// Unix milliseconds.
    pub now_ms: u64,
    /// Whether its events wait because of an outage on the platform's side.
    pub is_our_outage: bool,
    /// Whether it is on a [busy host](crate::store::interventions::BusyHost).
    pub is_host_busy: bool,
    /// The newest rows of its log, newest first.
    pub log: Vec<Attempt>,
    /// The rows that led to its oldest dropped event, if it may have accepted their status since.
    pub before_drop: Vec<Attempt>,
    pub progress: Option<Progress>,
    /// What its conditions did in the last 24 hours.
    pub conditions: ConditionCounts,
    /// Its recent loss.
    pub lost: Option<Lost>,
    /// Its last replay, which may have resent what was lost.
    pub replay: Option<Replay>,
    /// The endpoint that [had most of the failures](blame::culprit) that disabled it, unless that was deleted.
    pub culprit: Option<Endpoint>,
}

/// How an endpoint is doing, and what to do about it.
#[derive(Clone, Debug)]
pub struct Report {
    pub state: State,
    /// Why its events do not arrive, or arrive late.
    pub cause: Option<Cause>,
    /// The one thing that pages and notices recommend.
    pub next_step: Option<NextStep>,
    /// When an event that has failed is attempted again, in Unix milliseconds. `None` if that is now.
    pub next_attempt_ms: Option<u64>,
    pub receiver: Receiver,
    /// Set if another endpoint had most of the failures that disabled this one.
    pub blame: Option<Blame>,
    pub speed: Speed,
    /// How long its waiting events take at the rate or the found pace, in milliseconds. `None` without both, or without events.
    pub paced_ms: Option<u64>,
    /// Set while it is enabled and has events, unless an outage of ours delays them.
    pub delay: Option<Delay>,
    /// What would shorten the delay, the best first.
    pub remedies: Vec<Remedy>,
    pub missing: Missing,
    /// Whether its next attempt should have begun.
    pub is_overdue: bool,
    /// As in [`Facts`]. A limit of its receiver then ends by itself.
    pub is_host_busy: bool,
}

impl<'a> Facts<'a> {
    /// What the record of an endpoint says by itself.
    pub fn of_record(endpoint: &'a Endpoint, now_ms: u64) -> Self {
        Self {
            endpoint,
            now_ms,
            is_our_outage: false,
            is_host_busy: false,
            log: Vec::new(),
            before_drop: Vec::new(),
            progress: None,
            conditions: ConditionCounts::default(),
            lost: None,
            replay: None,
            culprit: None,
        }
    }

    /// For how long the oldest event has waited, or 0.
    pub fn backlog_age_ms(&self) -> u64 {
        self.endpoint.oldest_ms.map_or(0, |oldest_ms| self.now_ms.saturating_sub(oldest_ms))
    }

    /// Whether `log` and `progress` can change the state, the cause or the next step by what they say about a delay. A list
    /// need not read them otherwise.
    pub fn may_be_behind(&self) -> bool {
        let endpoint = self.endpoint;
        let may_overflow = endpoint.dropped.missed() > 0 || endpoint.loss.is_some();
        let is_backlog = self.backlog_age_ms() >= delay::BACKLOG_AGE_MIN_MS || may_overflow;
        delay::is_sending(self) && is_backlog && !speed::is_stopped_by_failures(endpoint)
    }
}

impl Report {
    pub fn of(facts: &Facts<'_>, policy: &Policy) -> Self {
        let receiver = Receiver::of(facts, policy);
        let blame = Blame::of(facts, &receiver, policy);
        let is_limited = state::is_limited(facts, &receiver, policy);
        let speed = speed::of(facts, is_limited);
        let delay = Delay::of(facts, &speed, is_limited);
        let missing = Missing::of(facts, policy);
        let state = State::of(facts, &receiver, is_limited, delay.as_ref(), &missing);
        let mut report = Self {
            state,
            cause: None,
            next_step: None,
            next_attempt_ms: state::next_attempt_ms(facts),
            remedies: if delay.is_some() { speed.remedies() } else { Vec::new() },
            paced_ms: speed.paced_time_ms(facts.endpoint.backlog_events).filter(|ms| *ms > 0),
            is_overdue: facts.endpoint.is_overdue(facts.now_ms),
            is_host_busy: facts.is_host_busy,
            receiver,
            blame,
            speed,
            delay,
            missing,
        };
        report.cause = report.find_cause();
        report.next_step = NextStep::of(&report, facts, policy);
        report
    }

    fn find_cause(&self) -> Option<Cause> {
        match self.state {
            State::Paused | State::Postponed | State::Unverified { .. } => None,
            State::Limited { .. } => Some(Cause::TooMany),
            State::Behind => self.delay?.cause,
            _ if self.is_bystander() => Some(Cause::SharedQuota),
            _ => self.receiver.failure().map(|latest| latest.cause),
        }
    }

    /// Whether the endpoint probably works, and was disabled for the failures of another.
    pub fn is_bystander(&self) -> bool {
        self.blame.as_ref().is_some_and(|blame| blame.is_bystander)
    }

    /// The attempt or test that shows the cause, if one does.
    pub fn evidence(&self) -> Option<&Attempt> {
        let is_about_one_answer = !matches!(self.state, State::Limited { .. });
        let failure = self.receiver.failure().filter(|latest| Some(latest.cause) == self.cause)?;
        is_about_one_answer.then_some(&failure.attempt)
    }

    /// Whether the endpoint is on its way from a failure or from being disabled to a delivered event.
    pub fn is_under_repair(&self) -> bool {
        match self.state {
            State::DisabledAutomatically { .. } | State::DisabledManually { .. } => true,
            State::Paused | State::Postponed | State::Unverified { .. } | State::Limited { .. } => false,
            _ => self.receiver.has_failed,
        }
    }

    /// Whether events that are sent now would probably fail.
    pub fn would_fail(&self) -> bool {
        self.receiver.failure().is_some() && !self.receiver.is_delivery_doubtful()
    }

    /// How late its events are.
    pub fn lag(&self) -> Lag {
        self.delay.map_or(Lag::Burst, |delay| delay.lag)
    }

    /// What this means for the [warning of a delay](crate::reporting::delay_warnings).
    pub fn delay_finding(&self) -> Finding {
        let Some(delay) = self.delay.filter(|_| !self.is_overdue) else { return Finding::Blameless };
        let is_too_slow = delay.lag >= Lag::Behind && delay.cause.is_some();
        match delay.lag {
            _ if !self.state.has_failures() && !is_too_slow => Finding::Blameless,
            Lag::Lasting => Finding::Lasting,
            _ => Finding::Passing,
        }
    }
}
