//! Explains a failed attempt to the owner of the endpoint: what happened, the likely cause, and what to do.
//!
//! The API's log, the console and the e-mails all use this table, so a customer and the support that helps them read the
//! same words. Explanations are not stored: they follow from the row, the endpoint's format and the policy.

pub mod sentences;

use recadero_core::attempts::attempt::{FailureReason, Outcome, SuccessRule};
use recadero_core::attempts::remark::{CertificateFault, Remark};
use recadero_core::failures::FailureCause;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::AttemptRow;

use self::sentences::{Explanations, Sentences};
use crate::{Locale, Texts};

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

    /// Explains a row of the log, whose first remark tells the problems of certificates apart. `None` if it has not failed.
    pub fn of_row(locale: Locale, row: &AttemptRow, format: BodyFormat, policy: &Policy) -> Option<Self> {
        let Outcome::Failed(reason) = row.outcome else { return None };
        let policy = &Policy { timeout: row.timeout().unwrap_or(policy.timeout), ..policy.clone() };
        let cause = FailureCause { reason, status: row.status };
        let texts = &Texts::of(locale).explanations;
        let entry = match (reason, row.status) {
            (FailureReason::Status, Some(400 | 422 | 500)) if row.batch.is_some() => texts.batch_content,
            (FailureReason::Status, Some(404 | 410)) if format.is_chat() => texts.channel_gone,
            (FailureReason::Status, Some(429)) if format.is_chat() => texts.channel_busy,
            (FailureReason::Status, Some(403)) if row.is_split() => texts.batch_forbidden,
            (FailureReason::Status, Some(413)) if row.is_split() => texts.batch_too_large,
            (FailureReason::Timeout, _) if row.is_split() => texts.batch_timeout,
            _ => return Some(Self::with_remark(locale, cause, row.remarks.first(), policy)),
        };
        Some(Self::of_entry(locale, entry, cause, policy))
    }

    /// Explains a kind of failure with the first remark on its attempt.
    pub fn with_remark(locale: Locale, cause: FailureCause, remark: Option<&Remark>, policy: &Policy) -> Self {
        let texts = &Texts::of(locale).explanations;
        let entry = match cause.reason {
            FailureReason::Status => by_status(texts, cause.status.unwrap_or_default(), policy.success),
            FailureReason::Tls => by_tls_remark(texts, remark),
            FailureReason::Timeout => texts.timeout,
            FailureReason::Dns => texts.dns,
            FailureReason::Connect if matches!(remark, Some(Remark::TunnelRefused { status: 403 | 407 })) => {
                texts.denied_by_proxy
            }
            FailureReason::Connect => texts.connect,
            FailureReason::Protocol => texts.protocol,
            FailureReason::Blocked => texts.blocked,
            FailureReason::Auth => texts.access_token,
        };
        let is_refused_success = |status| SuccessRule::Any2xx.accepts(status) && !policy.success.accepts(status);
        if cause.reason == FailureReason::Status
            && cause.status.is_some_and(is_refused_success)
            && policy.endpoint_success
        {
            let [what, likely_cause, _] = entry;
            return Self::of_entry(locale, [what, likely_cause, texts.accept_status], cause, policy);
        }
        Self::of_entry(locale, entry, cause, policy)
    }

    fn of_entry(locale: Locale, entry: Sentences, cause: FailureCause, policy: &Policy) -> Self {
        let texts = Texts::of(locale);
        let success = policy.success.in_words(texts.explanations.any_2xx, texts.mail.or);
        let status = cause.status.unwrap_or_default().to_string();
        let timeout = locale.duration(policy.timeout);
        let fill = |text: &str| {
            text.replace("{status}", &status).replace("{success}", &success).replace("{timeout}", &timeout)
        };
        let [what, cause, action] = entry.map(fill);
        Self { what, cause, action }
    }
}

fn by_status(texts: &Explanations, status: u16, success: SuccessRule) -> Sentences {
    match status {
        _ if success.accepts(status) => texts.earlier_rule,
        202 => texts.accepted,
        204 => texts.no_content,
        200..=299 => texts.other_success,
        301..=303 | 307 | 308 => texts.redirect,
        400 | 415 | 422 => texts.bad_request,
        401 => texts.unauthorized,
        403 => texts.forbidden,
        404 => texts.not_found,
        405 => texts.method,
        410 => texts.gone,
        413 => texts.too_large,
        429 => texts.too_many,
        502..=504 => texts.gateway,
        500..=599 => texts.server_error,
        _ => texts.other_status,
    }
}

fn by_tls_remark(texts: &Explanations, remark: Option<&Remark>) -> Sentences {
    match remark {
        Some(Remark::Certificate(CertificateFault::Expired, _)) => texts.certificate_expired,
        Some(Remark::Certificate(CertificateFault::Name, _)) => texts.certificate_name,
        Some(Remark::Certificate(CertificateFault::Signature, _) | Remark::UnknownIssuer) => texts.certificate_issuer,
        _ => texts.tls,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::time::Duration;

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

    #[test]
    fn a_name_in_a_certificate_does_not_choose_the_explanation() {
        let words = "certificate not valid for name \"expired.example\"".to_owned();
        let (texts, remark) = (&Texts::of(Locale::En).explanations, Remark::Certificate(CertificateFault::Name, words));
        assert_eq!(by_tls_remark(texts, Some(&remark)), texts.certificate_name);
    }
}
