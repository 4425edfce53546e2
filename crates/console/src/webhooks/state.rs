//! The state of a webhook in the words that customers use.
//!
//! The API has three statuses, and an endpoint that fails every attempt is still `enabled`. People want to know whether
//! their events arrive, so the console derives the state from the last attempt as well.

use std::time::Duration;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::names;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::{Consequence, Endpoint};

use crate::texts::{Text, Texts};
use crate::widgets::result;
use crate::widgets::timestamp::Timestamp;

names! {
    /// The names appear in URLs and classes. The filter offers the states in this order.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum State {
        Healthy = "healthy",
        /// Nothing needs a repair, but new events wait for more than a minute.
        Behind = "behind",
        /// Nothing fails, but dropped events can still be recovered.
        Dropped = "dropped",
        /// Nothing fails, but in the last 24 hours its conditions have excluded every event that they apply to.
        Excluding = "excluding",
        /// Events wait because of an outage on the platform's side.
        Postponed = "postponed",
        /// An event has failed and will be retried.
        Retrying = "retrying",
        /// The endpoint is unavailable, or its last event was not delivered.
        Failing = "failing",
        DisabledAutomatically = "disabled-automatically",
        DisabledManually = "disabled-manually",
        /// The URL has to be verified before any event is sent.
        Unverified = "unverified",
        /// The plan does not include webhooks.
        Paused = "paused",
        /// There was no attempt in the time that the log covers.
        New = "new",
    }
    with all, parse;
}

impl State {
    /// The state of an endpoint.
    pub async fn find(service: &Service, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Self, Problem> {
        if service.is_postponed(endpoint) {
            return Ok(Self::Postponed);
        }
        let state = Self::of(endpoint);
        // The last attempt says nothing about the other lanes.
        let has_other_lanes = endpoint.config.lanes > 1 && endpoint.backlog_events > 0;
        if state == Self::Healthy && has_other_lanes && !service.retrying(workspace, &endpoint.id, 1).await?.is_empty()
        {
            return Ok(Self::Retrying);
        }
        let is_missing_events = matches!(state, Self::New | Self::Healthy) && endpoint.dropped.missed() > 0;
        if is_missing_events {
            return Ok(Self::Dropped);
        }
        // A chat channel's 429 uses no attempt, so its events only wait.
        let is_busy_channel = endpoint.config.format.is_chat()
            && matches!(state, Self::Retrying | Self::Failing)
            && endpoint.last_attempt.as_ref().is_some_and(|last| last.row.status == Some(429));
        if (state == Self::Healthy || is_busy_channel) && service.is_behind(workspace, endpoint).await? {
            return Ok(Self::Behind);
        }
        let may_exclude = matches!(state, Self::New | Self::Healthy) && !endpoint.config.conditions.is_empty();
        if may_exclude && service.condition_counts(workspace, &endpoint.id).await?.excludes_all() {
            return Ok(Self::Excluding);
        }
        Ok(state)
    }

    fn of(endpoint: &Endpoint) -> Self {
        match (endpoint.status(), &endpoint.disabled, &endpoint.last_attempt) {
            (EndpointStatus::Paused, ..) => Self::Paused,
            (_, Some(disabled), _) => match disabled.reason {
                DisableReason::Manual => Self::DisabledManually,
                DisableReason::Unverified => Self::Unverified,
                DisableReason::Quota | DisableReason::Gone | DisableReason::Exhausted => Self::DisabledAutomatically,
            },
            _ if endpoint.health.probe.is_some() => Self::Failing,
            (_, None, None) => Self::New,
            (_, None, Some(last)) if last.row.outcome == Outcome::Delivered => Self::Healthy,
            // The event may have been skipped since.
            (_, None, Some(last)) if last.consequence() == Some(Consequence::Retry) && endpoint.backlog_events > 0 => {
                Self::Retrying
            }
            (_, None, Some(_)) => Self::Failing,
        }
    }

    pub fn label(self, texts: &Texts) -> Text {
        match self {
            Self::New => texts.state.new,
            Self::Healthy => texts.state.healthy,
            Self::Behind => texts.state.behind,
            Self::Dropped => texts.state.dropped,
            Self::Excluding => texts.exclusions.state,
            Self::Postponed => texts.state.postponed,
            Self::Retrying => texts.state.retrying,
            Self::Failing => texts.state.failing,
            Self::DisabledAutomatically => texts.state.disabled_automatically,
            Self::DisabledManually => texts.state.disabled_manually,
            Self::Unverified => texts.state.unverified,
            Self::Paused => texts.state.paused,
        }
    }
}

/// A state with its cause, as a part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/state.html")]
pub struct StateWithCause {
    state: State,
    label: Text,
    cause: String,
    /// A time that belongs to the state, and what it means.
    time: Option<(Text, Timestamp)>,
}

/// The template escapes its values.
impl HtmlSafe for StateWithCause {}

impl StateWithCause {
    pub fn new(service: &Service, texts: &Texts, state: State, endpoint: &Endpoint) -> Self {
        let last = endpoint.last_attempt.as_ref();
        let last_failure = last.filter(|last| last.row.outcome != Outcome::Delivered);
        let failure =
            || last_failure.map(|last| result::label(texts, &last.row, endpoint.config.timeout_under(&service.policy)));
        let next_ms = endpoint.next_probe_ms.or(last_failure.and_then(|last| last.next_attempt_ms));
        let next_ms = next_ms.filter(|at_ms| *at_ms > service.now_ms() && endpoint.backlog_events > 0);
        let next = next_ms.map(|at_ms| (texts.terms.next_attempt, Timestamp(at_ms)));
        let since = endpoint.disabled.map(|disabled| (texts.terms.since, Timestamp(disabled.at_ms)));
        let (cause, time) = match state {
            State::New if may_have_expired(service, endpoint) => (texts.overview.quiet.to_owned(), None),
            State::New => (texts.state.no_attempts.to_owned(), None),
            State::Behind if last_failure.is_some() => (failure().unwrap_or_default(), next),
            State::Healthy | State::Behind | State::Dropped => {
                let delivery = last.map(|last| (texts.state.last_delivery, Timestamp(last.at_ms)));
                (String::new(), delivery)
            }
            State::Excluding => (texts.exclusions.title.to_owned(), None),
            State::Postponed => (texts.state.by_platform.to_owned(), None),
            State::Retrying | State::Failing => (failure().unwrap_or_default(), next),
            State::DisabledAutomatically => (disable_cause(texts, endpoint).to_owned(), since),
            State::DisabledManually | State::Unverified => (String::new(), since),
            State::Paused => (texts.state.not_in_plan.to_owned(), None),
        };
        Self { state, label: state.label(texts), cause, time }
    }
}

/// Whether an endpoint is older than its log, so that an empty log does not mean that it has never had an event.
pub fn may_have_expired(service: &Service, endpoint: &Endpoint) -> bool {
    // A workspace can shorten the time to one day.
    let shortest = service.policy.limits.log_age.min(Duration::from_secs(24 * 60 * 60));
    endpoint.config.created_ms + millis(shortest) < service.now_ms()
}

/// Why an endpoint was disabled automatically.
fn disable_cause(texts: &Texts, endpoint: &Endpoint) -> Text {
    match endpoint.disabled.map(|disabled| disabled.reason) {
        Some(DisableReason::Quota) => texts.state.by_quota,
        Some(DisableReason::Exhausted) => texts.state.by_event,
        Some(DisableReason::Gone) if endpoint.config.format.is_chat() => texts.chat.gone,
        Some(DisableReason::Gone) => texts.state.by_gone,
        Some(DisableReason::Manual | DisableReason::Unverified) | None => "",
    }
}
