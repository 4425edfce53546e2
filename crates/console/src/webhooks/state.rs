//! The state and the cause in a webhook's [`Report`], in a few words.

use std::time::Duration;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::endpoints::Depth;
use recadero_api::{Service, UrlAccess};
use recadero_core::advice::cause::Cause;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::report::Report;
use recadero_core::report::state::{State, StateName};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::Endpoint;

use crate::texts::{Text, Texts};
use crate::widgets::result;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::webhook_name::WebhookName;

/// The name of an endpoint's state, for a page that shows nothing else of its report.
pub async fn state_name(service: &Service, workspace: &WorkspaceId, endpoint: &Endpoint) -> StateName {
    service.report(UrlAccess::MASKED, workspace, endpoint, Depth::List).await.state.name()
}

/// A state with its cause, as a part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/state.html")]
pub struct StateWithCause {
    state: StateName,
    label: Text,
    cause: String,
    /// A time that belongs to the state, and what it means.
    time: Option<(Text, Timestamp)>,
}

/// The template escapes its values.
impl HtmlSafe for StateWithCause {}

impl StateWithCause {
    pub fn new(service: &Service, texts: &Texts, endpoint: &Endpoint, report: &Report) -> Self {
        let culprit = report.blame.as_ref().and_then(|blame| blame.endpoint.as_ref());
        let cause = match (report.state, culprit) {
            (_, Some(culprit)) if report.is_bystander() => {
                (texts.state.by_named_sibling)(&WebhookName::of(culprit).text())
            }
            (State::New, _) if may_have_expired(service, endpoint) => texts.overview.quiet.to_owned(),
            (State::New, _) => texts.state.no_attempts.to_owned(),
            (State::Excluding { .. }, _) => texts.exclusions.title.to_owned(),
            (State::Postponed, _) => texts.state.by_platform.to_owned(),
            (State::Paused, _) => texts.state.not_in_plan.to_owned(),
            (State::DisabledManually { .. }, _) => String::new(),
            (State::DisabledAutomatically { reason, .. }, _) if !report.is_bystander() => {
                disable_cause(texts, endpoint, reason).to_owned()
            }
            _ => cause_label(service, texts, endpoint, report).unwrap_or_default(),
        };
        let time = match report.state {
            State::DisabledAutomatically { since_ms, .. }
            | State::DisabledManually { since_ms }
            | State::Unverified { since_ms } => Some((texts.terms.since, Timestamp(since_ms))),
            _ => latest_time(texts, endpoint, report),
        };
        let state = report.state.name();
        Self { state, label: (texts.state.label)(state), cause, time }
    }
}

/// The cause in a report, if it has one.
pub fn cause_label(service: &Service, texts: &Texts, endpoint: &Endpoint, report: &Report) -> Option<String> {
    let label = match (report.cause?, report.evidence()) {
        (_, Some(_)) if report.receiver.is_delivery_doubtful() => texts.state.by_interception,
        (_, Some(attempt)) => {
            return Some(result::label(texts, &attempt.row, endpoint.config.timeout_under(&service.policy)));
        }
        (Cause::SharedQuota, None) => texts.state.by_sibling,
        (Cause::ChatLimit, None) => texts.state.by_chat_limit,
        (Cause::OwnRate, None) => texts.state.by_rate,
        (Cause::TooMany, None) => texts.state.by_429,
        (_, None) => texts.state.by_slow_receiver,
    };
    Some(label.to_owned())
}

/// When an enabled endpoint makes its next attempt after a failure, or else when it last delivered an event.
pub fn latest_time(texts: &Texts, endpoint: &Endpoint, report: &Report) -> Option<(Text, Timestamp)> {
    let is_delivering = matches!(report.state, State::Healthy | State::Behind | State::Limited { .. } | State::Dropped);
    match (report.next_attempt_ms, &endpoint.last_attempt) {
        _ if report.state == State::Postponed => None,
        (Some(at_ms), _) if endpoint.backlog_events > 0 => Some((texts.terms.next_attempt, Timestamp(at_ms))),
        (_, Some(last)) if is_delivering && last.row.outcome == Outcome::Delivered => {
            Some((texts.state.last_delivery, Timestamp(last.at_ms)))
        }
        _ => None,
    }
}

/// Whether an endpoint is older than its log, so that an empty log does not mean that it has never had an event.
pub fn may_have_expired(service: &Service, endpoint: &Endpoint) -> bool {
    // A workspace can shorten the time to one day.
    let shortest = service.policy.limits.log_age.min(Duration::from_secs(24 * 60 * 60));
    endpoint.config.created_ms + millis(shortest) < service.now_ms()
}

/// Why an endpoint was disabled automatically.
fn disable_cause(texts: &Texts, endpoint: &Endpoint, reason: DisableReason) -> Text {
    match reason {
        DisableReason::Quota => texts.state.by_quota,
        DisableReason::Exhausted => texts.state.by_event,
        DisableReason::Gone if endpoint.config.format.is_chat() => texts.chat.gone,
        DisableReason::Gone => texts.state.by_gone,
        DisableReason::Manual | DisableReason::Unverified => "",
    }
}
