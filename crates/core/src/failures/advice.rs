//! Collects what the [two functions](crate::advice) need to know about an endpoint, and holds their answers.

use super::QuotaShares;
use crate::advice::cause::Cause;
use crate::advice::next_step::{EndpointState, NextStep, Sending};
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
    /// Whose failures have disabled it.
    pub shares: Option<QuotaShares>,
}

/// What is wrong with an endpoint, and what to do next.
#[derive(Clone, Debug)]
pub struct Advice {
    /// The newer of the last attempt and the last test at the current URL, with its cause.
    pub latest: Option<(Attempt, Cause)>,
    /// A caller adds what the logs do not say: lost events, an outage of the platform, and being behind.
    pub state: EndpointState,
    /// Whose failures have disabled it.
    pub shares: Option<QuotaShares>,
    /// A status that recent events failed with, and that counts as delivered now. The receiver probably has those events.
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
        Ok(Self { recent, shares: QuotaShares::read(store, policy, workspace, endpoint).await? })
    }
}

impl Advice {
    /// The advice for an endpoint as it is now.
    pub fn of(endpoint: &Endpoint, findings: Findings, policy: &Policy) -> Self {
        let config = &endpoint.config;
        let last = endpoint.last_attempt.as_ref();
        let last_test = findings.recent.iter().find(|attempt| attempt.is_test());
        let newer_test = last_test.filter(|test| last.is_none_or(|last| test.number > last.number));
        let rows = || newer_test.into_iter().chain(last);
        let latest = rows().next().and_then(|row| Some((row.clone(), current_cause(config, row, policy)?)));
        let row = latest.as_ref().map(|(attempt, _)| attempt);
        let status = row.and_then(|attempt| attempt.row.status);
        let state = EndpointState {
            sending: endpoint.sending(),
            is_tested: row.is_some_and(Attempt::is_test),
            has_changed: row.is_some_and(|attempt| has_changed_since(config, attempt)),
            has_failed: rows().any(|attempt| has_failed(config, attempt, policy)),
            acceptable_status: if policy.endpoint_success { status } else { None },
            expected_format: BodyFormat::instead_of(config.format, &config.url),
            needs_rate: endpoint.needs_rate(),
            is_behind: false,
            has_missed_events: endpoint.dropped.missed() > 0,
            is_bystander: findings.shares.as_ref().is_some_and(|shares| shares.main_sibling().is_some()),
        };
        let mut of_events = last.into_iter().chain(&findings.recent).filter(|attempt| !attempt.is_test());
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
        if has_failed_test { None } else { self.shares.as_ref()?.main_sibling() }
    }
}

/// The cause of an attempt, unless it is about another URL. The same goes for a failure that may have had another format,
/// which rows do not record.
fn current_cause(config: &Config, attempt: &Attempt, policy: &Policy) -> Option<Cause> {
    let cause = config.cause_of(&attempt.row, policy)?;
    let may_be_other_format = config.may_have_sent_message(&attempt.row) && has_changed_since(config, attempt);
    let is_outdated = !config.had_current_url(attempt) || (may_be_other_format && cause != Cause::Delivered);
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
