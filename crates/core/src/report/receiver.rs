//! What the last attempt and the last test show about a receiver.

use super::Facts;
use crate::advice::cause::Cause;
use crate::attempts::attempt::Outcome;
use crate::settings::policy::Policy;
use crate::store::records::{Attempt, Config, Endpoint};

/// The number of the log's newest rows among which a status is looked for that was accepted since.
pub const RECENT_ROWS: usize = 10;

/// What is known about a receiver.
#[derive(Clone, Debug)]
pub struct Receiver {
    /// The newer of the last attempt and the last test, unless it went to another URL.
    pub latest: Option<Latest>,
    /// Whether the last attempt or a later test has failed, at whichever URL.
    pub has_failed: bool,
    pub verdict: Verdict,
    /// A status that events failed with, and that counts as delivered now. The receiver probably has those events.
    pub accepted_status: Option<u16>,
}

/// An attempt or a test with its cause.
#[derive(Clone, Debug)]
pub struct Latest {
    pub attempt: Attempt,
    pub cause: Cause,
    /// Whether the settings have changed since.
    pub is_outdated: bool,
}

/// Whether a receiver works with the present settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Nothing was sent to it.
    Unknown,
    /// Its last answer needs no repair.
    Works,
    /// Its last answer needs one.
    Fails(Cause),
    /// It has failed, and the settings have changed since.
    Untested,
    /// It has passed a test, or the status of its last answer was accepted since.
    Repaired,
}

impl Receiver {
    pub(super) fn of(facts: &Facts<'_>, policy: &Policy) -> Self {
        let Facts { endpoint, log, before_drop, .. } = facts;
        let config = &endpoint.config;
        let latest = Latest::of(endpoint, facts.now_ms, policy);
        let mut rows = endpoint.last_test.iter().chain(&endpoint.last_attempt);
        let has_failed = rows.any(|attempt| has_failed(config, attempt, policy));
        let verdict = match &latest {
            None if has_failed => Verdict::Untested,
            None => Verdict::Unknown,
            Some(latest) => latest.verdict(has_failed),
        };
        let known_rows = endpoint.last_attempt.iter().chain(log.iter().take(RECENT_ROWS)).chain(before_drop);
        let mut of_events = known_rows.filter(|attempt| !attempt.is_test() && !attempt.row.is_summary());
        let accepted = of_events.find(|attempt| current_cause(config, attempt, policy) == Some(Cause::AcceptedSince));
        Self { latest, has_failed, verdict, accepted_status: accepted.and_then(|attempt| attempt.row.status) }
    }

    /// The cause of the latest answer.
    pub fn cause(&self) -> Option<Cause> {
        self.latest.as_ref().map(|latest| latest.cause)
    }

    /// The latest answer, if it needs a repair.
    pub fn failure(&self) -> Option<&Latest> {
        self.latest.as_ref().filter(|latest| latest.cause.needs_repair())
    }

    /// The latest answer, if it is that to a test with the present settings.
    pub fn test(&self) -> Option<&Latest> {
        self.latest.as_ref().filter(|latest| latest.attempt.is_test() && !latest.is_outdated)
    }

    /// Whether the latest answer is that to a test.
    pub fn is_tested(&self) -> bool {
        self.latest.as_ref().is_some_and(|latest| latest.attempt.is_test())
    }

    /// Whether the latest answer counts as delivered, although its event may not have arrived.
    pub fn is_delivery_doubtful(&self) -> bool {
        self.latest
            .as_ref()
            .is_some_and(|it| it.attempt.row.outcome == Outcome::Delivered && it.cause != Cause::Delivered)
    }
}

impl Latest {
    pub(super) fn of(endpoint: &Endpoint, now_ms: u64, policy: &Policy) -> Option<Self> {
        let config = &endpoint.config;
        let attempt = endpoint.last_test.as_ref().or(endpoint.last_attempt.as_ref())?;
        let cause = current_cause(config, attempt, policy)?;
        // A rotation also ends by itself, without a new version of the settings.
        let has_rotation_ended = cause == Cause::PreviousSecret && config.secrets.overlap_until_ms(now_ms).is_none();
        Some(Self {
            attempt: attempt.clone(),
            cause,
            is_outdated: has_rotation_ended || has_changed_since(config, attempt),
        })
    }

    fn verdict(&self, has_failed: bool) -> Verdict {
        if self.cause.needs_repair() {
            return if self.is_outdated { Verdict::Untested } else { Verdict::Fails(self.cause) };
        }
        // Accepting a status is itself a change, and needs no further test.
        if self.cause == Cause::AcceptedSince {
            return Verdict::Repaired;
        }
        match (self.attempt.is_test(), self.is_outdated) {
            (true, false) => Verdict::Repaired,
            (true, true) if has_failed => Verdict::Untested,
            _ => Verdict::Works,
        }
    }
}

/// The cause of an attempt, unless it is about another URL. The same goes for a failure that may be due to another format,
/// which rows do not record.
pub(super) fn current_cause(config: &Config, attempt: &Attempt, policy: &Policy) -> Option<Cause> {
    let cause = config.cause_of(&attempt.row, policy)?;
    let may_be_other_format = config.may_have_sent_message(&attempt.row) && has_changed_since(config, attempt);
    let holds_for_any_format = attempt.row.status.is_none()
        || cause.closes_channel()
        || matches!(cause, Cause::Delivered | Cause::ChannelGone | Cause::ChannelDenied);
    let is_outdated = !config.had_current_url(attempt) || (may_be_other_format && !holds_for_any_format);
    if is_outdated { None } else { Some(cause) }
}

/// Whether an attempt has failed, other than with a status that its receiver may answer since.
fn has_failed(config: &Config, attempt: &Attempt, policy: &Policy) -> bool {
    match config.cause_of(&attempt.row, policy) {
        Some(Cause::AcceptedSince) => current_cause(config, attempt, policy).is_none(),
        Some(cause) => cause.needs_repair(),
        None => false,
    }
}

pub(super) fn has_changed_since(config: &Config, attempt: &Attempt) -> bool {
    if attempt.row.is_summary() {
        attempt.at_ms < config.updated_ms
    } else {
        attempt.row.config_version < config.version
    }
}
