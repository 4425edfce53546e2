//! The state in a webhook's [`Report`] as one sentence.

use recadero_api::Service;
use recadero_core::advice::cause::Cause;
use recadero_core::report::Report;
use recadero_core::report::delay::{Brake, Lag};
use recadero_core::report::receiver::Verdict;
use recadero_core::report::state::{State, Symptom};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::Endpoint;

use super::state::may_have_expired;
use crate::texts::{Text, Texts};

/// The headline, and a sentence about what happens next.
pub fn headline(service: &Service, all_texts: &Texts, endpoint: &Endpoint, report: &Report) -> (String, Option<Text>) {
    let texts = &all_texts.overview;
    let Report { receiver, missing, .. } = report;
    let has_passed_test = receiver.verdict == Verdict::Repaired && receiver.is_tested() && receiver.has_failed;
    let has_failed_test = receiver.is_tested() && receiver.failure().is_some();
    let is_starting = matches!(report.delay.and_then(|delay| delay.brake), Some(Brake::GentleStart { .. }));
    let catching_up = || ((texts.catching_up)(endpoint.backlog_events), None);
    let (title, next) = match report.state {
        State::Failing(_) if has_passed_test => (texts.web_page, None),
        State::Healthy | State::Dropped | State::Retrying if has_passed_test => (texts.test_passed, None),
        State::New if may_have_expired(service, endpoint) => (texts.quiet, Some(texts.new_next)),
        State::New => (texts.new, Some(texts.new_next)),
        State::Healthy if report.lag() >= Lag::Backlog || is_starting => return catching_up(),
        State::Healthy => (texts.healthy, None),
        State::Behind if report.lag() == Lag::Lasting => (texts.behind, None),
        State::Behind => return catching_up(),
        State::Limited { .. } => (texts.limited, None),
        State::Dropped if missing.dropped == 0 => (texts.missing_some, None),
        State::Dropped if missing.lost_events() > 0 => (texts.missing_some, Some(texts.missing_next)),
        State::Dropped if receiver.accepted_status.is_some() => {
            return ((texts.not_counted)(missing.dropped), Some(texts.not_counted_next));
        }
        State::Dropped => return ((texts.missing)(missing.dropped), Some(texts.missing_next)),
        State::Excluding { .. } => (all_texts.exclusions.title, None),
        State::Postponed => (texts.postponed, Some(texts.postponed_next)),
        State::Retrying => (texts.retrying, None),
        State::Failing(_) if report.cause == Some(Cause::TooMany) && !has_failed_test => (texts.limited, None),
        State::Failing(Symptom::Swallowing) => (texts.swallowed, None),
        State::Failing(Symptom::Outage) => {
            (texts.unavailable, (endpoint.backlog_events > 0).then_some(texts.unavailable_next))
        }
        State::Failing(Symptom::Dropped) => (texts.dropped, None),
        State::Failing(Symptom::Attempt) => (texts.failed, None),
        State::Failing(Symptom::Test) => (texts.test_failed, None),
        State::DisabledAutomatically { reason, .. } => match reason {
            DisableReason::Gone if endpoint.config.format.is_chat() => (all_texts.chat.disabled, None),
            DisableReason::Gone => (texts.disabled_by_gone, None),
            DisableReason::Exhausted => (texts.disabled_by_event, None),
            _ => (texts.disabled_by_quota, None),
        },
        State::DisabledManually { .. } => (texts.disabled_manually, None),
        State::Unverified { .. } => (texts.unverified, Some(texts.unverified_next)),
        State::Paused => (texts.paused, Some(texts.paused_next)),
    };
    (title.to_owned(), next)
}
