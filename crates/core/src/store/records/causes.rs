//! What an endpoint's records mean for its [advice](crate::advice), and the kinds of answer whose cause changes what
//! delivery does.

use super::{Attempt, AttemptRow, Config};
use crate::advice::cause::{Cause, Exchange, Sent};
use crate::advice::known_answers;
use crate::attempts::attempt::{FailureReason, FinishedAttempt, Outcome, SuccessRule};
use crate::attempts::health::{FailureScope, failure_scope_in};
use crate::settings::policy::Policy;

impl AttemptRow {
    /// What the row says about its request and answer. It has neither the URL nor the format.
    pub fn exchange(&self) -> Exchange<'_> {
        let sent = match self.batch {
            None => Sent::Event,
            Some(_) if self.is_split() => Sent::SplitBatch,
            Some(_) => Sent::Batch,
        };
        Exchange {
            sent,
            is_rotating: self.signed_by.oldest != self.signed_by.newest,
            headers: &self.response_headers,
            body: &self.excerpt,
            remark: self.remarks.first(),
            ..Exchange::new(self.outcome, self.status)
        }
    }
}

impl Config {
    /// The cause of a row of the endpoint's log. `None` for a skipped event.
    pub fn cause_of(&self, row: &AttemptRow, policy: &Policy) -> Option<Cause> {
        let url = self.whole().url_in(row.config_version).unwrap_or_default();
        Cause::of(&Exchange { url, format: self.format, ..row.exchange() }, self.success_under(policy))
    }

    /// Whether an attempt is known to have had the current URL. Versions tell that even if the URLs are masked.
    pub fn had_current_url(&self, attempt: &Attempt) -> bool {
        let Some(previous) = self.past_urls.first() else { return true };
        if attempt.row.is_summary() {
            return attempt.at_ms >= self.updated_ms;
        }
        attempt.row.config_version > previous.until_version
    }

    /// Whether an attempt counts as delivered. A 200 always does. Another accepted status does not if a bot filter has sent
    /// it, or a Google script that is private: it also redirects when it has run, which is why its owner accepts that.
    pub fn outcome_of(&self, attempted: &FinishedAttempt, success: SuccessRule) -> Outcome {
        let outcome = attempted.result.outcome(success);
        let status = attempted.status();
        if outcome != Outcome::Delivered || status == Some(200) {
            return outcome;
        }
        let exchange = Exchange {
            url: &self.url,
            headers: &attempted.response_headers,
            body: attempted.excerpt(),
            ..Exchange::new(outcome, status)
        };
        let is_redirect = matches!(status, Some(300..=399));
        let is_private_script = is_redirect && known_answers::look_up(&exchange) == Cause::PrivateScript;
        if is_private_script || known_answers::is_challenge(&exchange) {
            return Outcome::Failed(FailureReason::Status);
        }
        outcome
    }

    /// What a failure says about the endpoint. A closed channel counts as 410, so that it does not use up the error quota.
    /// It does not at an endpoint that recovers automatically, because a 410 would end that.
    pub fn failure_scope(&self, outcome: Outcome, status: Option<u16>, body: &str, policy: &Policy) -> FailureScope {
        let recovers = self.recover && !policy.recovery.is_empty();
        let exchange = Exchange { format: self.format, body, ..Exchange::new(outcome, status) };
        let is_refused_message = self.format.is_chat() && outcome == Outcome::Failed(FailureReason::Status);
        let is_closed = is_refused_message && !recovers && known_answers::look_up(&exchange).closes_channel();
        failure_scope_in(self.format, outcome, if is_closed { Some(410) } else { status }, policy.gone)
    }
}
