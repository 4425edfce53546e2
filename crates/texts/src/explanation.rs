//! Puts the [`Cause`] of an attempt into words: what happened, why, and what would remove it.
//!
//! The API's log, the console and the e-mails all use these sentences, so a customer and the support that helps them read the
//! same words. They do not depend on the endpoint's state: that belongs to the next step, which a past row does not have.

pub mod sentences;

use recadero_core::advice::cause::{Cause, Exchange};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::remark::Remark;
use recadero_core::failures::FailureCause;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{AttemptRow, Config};

use crate::{Locale, Texts, fill};

/// Why an attempt failed, in whole sentences.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    /// What happened.
    pub what: String,
    /// The likely cause.
    pub cause: String,
    /// What the owner can do.
    pub action: String,
}

impl Explanation {
    /// Explains a kind of failure.
    pub fn of(locale: Locale, cause: FailureCause, policy: &Policy) -> Self {
        Self::with_remark(locale, cause, None, policy)
    }

    /// Explains a kind of failure with the first remark on its attempt.
    pub fn with_remark(locale: Locale, failure: FailureCause, remark: Option<&Remark>, policy: &Policy) -> Self {
        let exchange = Exchange { remark, ..Exchange::new(Outcome::Failed(failure.reason), failure.status) };
        let cause = Cause::of(&exchange, policy.success).expect("only a skipped event has no cause");
        Self::of_cause(locale, cause, failure.status, policy)
    }

    /// Explains a row of an endpoint's log. `None` if it has not failed.
    pub fn of_failure(locale: Locale, row: &AttemptRow, config: Option<&Config>, policy: &Policy) -> Option<Self> {
        let Outcome::Failed(_) = row.outcome else { return None };
        Self::of_row(locale, row, config, policy)
    }

    /// Explains a row of an endpoint's log, even if it was delivered. `None` for a skipped event.
    pub fn of_row(locale: Locale, row: &AttemptRow, config: Option<&Config>, policy: &Policy) -> Option<Self> {
        let (cause, mut policy) = match config {
            Some(config) => (config.cause_of(row, policy)?, config.policy_under(policy).into_owned()),
            None => (Cause::of(&row.exchange(), policy.success)?, policy.clone()),
        };
        policy.timeout = row.timeout().unwrap_or(policy.timeout);
        let mut explanation = Self::of_cause(locale, cause, row.status, &policy);
        if cause == Cause::Timeout && config.is_some_and(|config| config.lanes > 1) {
            explanation.action = format!("{} {}", explanation.action, Texts::of(locale).explanations.fewer_lanes);
        }
        if cause == Cause::TooMany && config.is_some_and(|config| config.rate.is_some()) {
            Texts::of(locale).explanations.lower_rate.clone_into(&mut explanation.action);
        }
        Some(explanation)
    }

    /// Explains the cause in an endpoint's report, if it has one.
    pub fn of_report(locale: Locale, report: &Report, config: &Config, policy: &Policy) -> Option<Self> {
        if let Some(attempt) = report.evidence() {
            let mut explanation = Self::of_row(locale, &attempt.row, Some(config), policy)?;
            // The rotation has ended since.
            if report.cause == Some(Cause::PreviousSecret) && report.next_step == Some(NextStep::Test) {
                Texts::of(locale).repair.changed.clone_into(&mut explanation.action);
            }
            return Some(explanation);
        }
        let mut explanation = Self::of_cause(locale, report.cause?, None, policy);
        if report.next_step == Some(NextStep::LowerRate) {
            Texts::of(locale).explanations.lower_rate.clone_into(&mut explanation.action);
        }
        if report.cause == Some(Cause::TooMany) && report.is_host_busy {
            Texts::of(locale).overview.limited_by_recovery.clone_into(&mut explanation.action);
        }
        Some(explanation)
    }

    fn of_cause(locale: Locale, cause: Cause, status: Option<u16>, policy: &Policy) -> Self {
        let texts = Texts::of(locale);
        let [what, likely_cause, mut action] = (texts.explanations.sentences)(cause);
        if cause.is_likely_success() && policy.endpoint_success {
            action = texts.explanations.accept_status;
        }
        let values = [
            ("status", status.unwrap_or_default().to_string()),
            ("success", policy.success.in_words(texts.explanations.any_2xx, texts.mail.or)),
            ("timeout", locale.duration(policy.timeout)),
        ];
        Self { what: fill(what, &values), cause: fill(likely_cause, &values), action: fill(action, &values) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::time::Duration;

    use recadero_core::attempts::attempt::{FailureReason, SuccessRule};

    use super::*;

    fn status(status: u16) -> FailureCause {
        FailureCause { reason: FailureReason::Status, status: Some(status) }
    }

    #[test]
    fn every_failure_has_three_sentences_in_both_languages() {
        let others = FailureReason::ALL.map(|reason| FailureCause { reason, status: None });
        for cause in (100..=999).map(status).chain(others) {
            let [en, es] = [Locale::En, Locale::Es].map(|locale| Explanation::of(locale, cause, &Policy::default()));
            for (en, es) in [(&en.what, &es.what), (&en.cause, &es.cause), (&en.action, &es.action)] {
                assert!(
                    en != es && [en, es].iter().all(|text| text.ends_with('.') && !text.contains('{')),
                    "{en} {es}"
                );
            }
            let code = cause.status.map(|status| status.to_string()).unwrap_or_default();
            assert!(en.what.contains(&code) && es.what.contains(&code), "{cause:?}");
        }
    }

    #[test]
    fn the_common_statuses_each_have_their_own_cause() {
        let cause = |code| Explanation::of(Locale::En, status(code), &Policy::default()).cause;
        assert_eq!([202, 204, 302, 401, 404, 413, 500, 418].map(cause).into_iter().collect::<HashSet<_>>().len(), 8);
    }

    #[test]
    fn an_explanation_follows_the_success_rule_and_the_time_limit() {
        let policy = Policy { success: SuccessRule::Any2xx, timeout: Duration::from_secs(12), ..Policy::default() };
        let explain = |cause| Explanation::of(Locale::En, cause, &policy);
        assert!(explain(status(302)).what.ends_with("only a status from 200 to 299 counts as delivered."));
        assert_eq!(explain(status(204)).action, "Your server needs no change.");
        let timeout = FailureCause { reason: FailureReason::Timeout, status: None };
        assert_eq!(explain(timeout).what, "Your server did not answer within 12 seconds.");
    }
}
