//! Collects what the [two functions](crate::advice) need to know about an endpoint, and holds their answers.

use super::QuotaShares;
use crate::advice::cause::Cause;
use crate::advice::next_step::{EndpointState, NextStep, Sending};
use crate::attempts::attempt::Outcome;
use crate::ids::WorkspaceId;
use crate::settings::body_format::BodyFormat;
use crate::settings::policy::Policy;
use crate::store::records::{Attempt, Config, Endpoint};
use crate::store::{Result, Store};

/// The number of the log's newest rows among which the last test is looked for.
const RECENT_ROWS: usize = 10;

/// What the logs say about an endpoint.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Findings {
    /// The newest rows of its log, newest first.
    pub recent: Vec<Attempt>,
    /// The rows that led to its oldest dropped event, if it may have accepted their status since.
    pub before_drop: Vec<Attempt>,
    /// Whose failures have disabled it.
    pub shares: Option<QuotaShares>,
}

/// What neither an endpoint's record nor its log says.
#[derive(Clone, Copy, Default, Debug)]
pub struct Circumstances {
    /// The time of the advice, in Unix milliseconds.
    pub now_ms: u64,
    /// Whether it does not catch up with its backlog, and something would help.
    pub is_behind: bool,
    /// Whether its events wait because of an outage of the platform.
    pub is_our_outage: bool,
    /// Whether the archive has lost events that were not resent.
    pub has_lost_events: bool,
    /// Whether a replay is running.
    pub is_resending: bool,
}

/// What is wrong with an endpoint, and what to do next.
#[derive(Clone, Debug)]
pub struct Advice {
    /// The newer of the last attempt and the last test at the current URL, with its cause.
    pub latest: Option<(Attempt, Cause)>,
    /// What the next step depends on, besides the cause.
    pub state: EndpointState,
    /// Whose failures have disabled it.
    pub shares: Option<QuotaShares>,
    /// A status that events failed with, and that counts as delivered now. The receiver probably has those events.
    pub accepted_status: Option<u16>,
}

impl Findings {
    /// # Errors
    ///
    /// Those of the store.
    pub async fn read(
        store: &dyn Store,
        policy: &Policy,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Self> {
        let recent = store.attempts(workspace, &endpoint.id, None, RECENT_ROWS).await?;
        let before_drop = rows_before_drop(store, workspace, endpoint).await?;
        Ok(Self { recent, before_drop, shares: QuotaShares::read(store, policy, workspace, endpoint).await? })
    }
}

/// Any number of deliveries may have followed these rows, so they are found by a binary search.
async fn rows_before_drop(store: &dyn Store, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Vec<Attempt>> {
    let (Some(dropped_ms), Some(last)) = (endpoint.dropped.oldest_ms, &endpoint.last_attempt) else {
        return Ok(Vec::new());
    };
    if endpoint.config.success.is_none() || endpoint.config.updated_ms < dropped_ms {
        return Ok(Vec::new());
    }
    // No row below `low` is newer than the drop.
    let mut low = 0;
    let mut high = last.number + 1;
    while low < high {
        let middle = (low + high).div_ceil(2);
        let rows = store.attempts(workspace, &endpoint.id, Some(middle), 1).await?;
        if rows.iter().all(|row| row.at_ms <= dropped_ms) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    store.attempts(workspace, &endpoint.id, Some(low), RECENT_ROWS).await
}

impl Advice {
    /// The advice for an endpoint as it is now.
    pub fn of(endpoint: &Endpoint, findings: Findings, circumstances: Circumstances, policy: &Policy) -> Self {
        let config = &endpoint.config;
        let last = endpoint.last_attempt.as_ref();
        let last_test = findings.recent.iter().find(|attempt| attempt.is_test());
        let newer_test = last_test.filter(|test| last.is_none_or(|last| test.number > last.number));
        let rows = || newer_test.into_iter().chain(last);
        let latest = rows().next().and_then(|row| Some((row.clone(), current_cause(config, row, policy)?)));
        let row = latest.as_ref().map(|(attempt, _)| attempt);
        // A summary lacks the response, without which a captcha looks like a receiver that works.
        let status = row.filter(|attempt| !attempt.row.is_summary()).and_then(|attempt| attempt.row.status);
        let sending = match endpoint.sending() {
            Sending::Enabled if circumstances.is_our_outage => Sending::OnHold,
            sending => sending,
        };
        let has_missed_events = circumstances.has_lost_events || endpoint.dropped.missed() > 0;
        // A rotation also ends by itself, without a new version of the settings.
        let has_rotation_ended = matches!(latest, Some((_, Cause::PreviousSecret)))
            && config.secrets.overlap_until_ms(circumstances.now_ms).is_none();
        let state = EndpointState {
            sending,
            is_tested: row.is_some_and(Attempt::is_test),
            has_changed: has_rotation_ended || row.is_some_and(|attempt| has_changed_since(config, attempt)),
            has_failed: rows().any(|attempt| has_failed(config, attempt, policy)),
            acceptable_status: if policy.endpoint_success { status } else { None },
            expected_format: BodyFormat::instead_of(config.format, &config.url),
            needs_rate: endpoint.needs_rate(),
            is_behind: circumstances.is_behind,
            has_missed_events: has_missed_events && !circumstances.is_resending,
            is_bystander: findings.shares.as_ref().is_some_and(|shares| shares.blamed_sibling().is_some()),
        };
        let known_rows = last.into_iter().chain(&findings.recent).chain(&findings.before_drop);
        let mut of_events = known_rows.filter(|attempt| !attempt.is_test() && !attempt.row.is_summary());
        let accepted = of_events.find(|attempt| current_cause(config, attempt, policy) == Some(Cause::AcceptedSince));
        let accepted_status = accepted.and_then(|attempt| attempt.row.status);
        Self { latest, state, shares: findings.shares, accepted_status }
    }

    /// The cause of the latest row.
    pub fn cause(&self) -> Option<Cause> {
        self.latest.as_ref().map(|(_, cause)| *cause)
    }

    /// What to do next, if anything.
    pub fn next_step(&self) -> Option<NextStep> {
        NextStep::of(self.cause(), &self.state)
    }

    /// Whether the latest row counts as delivered, although its event may not have arrived.
    pub fn is_delivery_doubtful(&self) -> bool {
        let Some((attempt, cause)) = &self.latest else { return false };
        attempt.row.outcome == Outcome::Delivered && *cause != Cause::Delivered
    }

    /// Whether the endpoint is on its way from a failure or from being disabled to a delivered event.
    pub fn is_under_repair(&self) -> bool {
        match self.state.sending {
            Sending::DisabledManually | Sending::DisabledByFailures => true,
            Sending::Enabled => self.state.has_failed,
            Sending::Unverified | Sending::OnHold => false,
        }
    }

    /// The endpoint whose failures have disabled this one, with their number. It is named in place of the cause, until a test
    /// shows more.
    pub fn blamed_sibling(&self) -> Option<&(Endpoint, u32)> {
        let has_failed_test = self.state.is_tested && self.cause().is_some_and(Cause::needs_repair);
        if has_failed_test { None } else { self.shares.as_ref()?.blamed_sibling() }
    }
}

/// The cause of an attempt, unless it is about another URL. The same goes for a failure that may be due to another format,
/// which rows do not record.
fn current_cause(config: &Config, attempt: &Attempt, policy: &Policy) -> Option<Cause> {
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

fn has_changed_since(config: &Config, attempt: &Attempt) -> bool {
    if attempt.row.is_summary() {
        attempt.at_ms < config.updated_ms
    } else {
        attempt.row.config_version < config.version
    }
}
