//! What is wrong with a webhook now, in words, with the button that corrects it.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_core::advice::cause::Cause;
use recadero_core::report::Report;
use recadero_core::report::delay::Lag;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::receiver::{Latest, Verdict};
use recadero_core::report::state::State;
use recadero_core::store::records::Endpoint;
use recadero_texts::Explanation;

use super::correction::Correction;
use crate::layout::page::Page;
use crate::widgets::webhook_name::WebhookName;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/diagnosis.html")]
pub struct Diagnosis {
    /// Names another webhook that had most of the failures, although this one may not work either.
    sibling: Option<String>,
    /// What happened, and why.
    pub summary: String,
    /// What to do about it.
    action: Option<String>,
    /// The label and the path of a link that follows it.
    link: Option<(String, String)>,
    correction: Correction,
}

/// The template escapes its values.
impl HtmlSafe for Diagnosis {}

impl Diagnosis {
    /// `None` if nothing is wrong, or the receiver is not the reason why events wait. `path` is that of the endpoint's page.
    pub fn of(service: &Service, page: &Page, path: &str, endpoint: &Endpoint, report: &Report) -> Option<Self> {
        if matches!(report.state, State::Paused | State::Postponed | State::Unverified { .. }) {
            return None;
        }
        let texts = &page.texts.repair;
        let correction = Correction::new(page, path, endpoint, report);
        let mut diagnosis = Self { sibling: None, summary: String::new(), action: None, link: None, correction };
        if let Some(blame) = &report.blame {
            let name = blame.endpoint.as_ref().map(|culprit| WebhookName::of(culprit).text());
            let sentence =
                (texts.sibling)(name.as_deref().unwrap_or(texts.deleted_sibling), blame.failures, blame.own_failures);
            if blame.is_bystander {
                let endpoints_path = path.strip_suffix(endpoint.id.as_str()).unwrap_or(path);
                diagnosis.summary = sentence;
                diagnosis.action = Some((texts.sibling_next)(blame.standing).to_owned());
                diagnosis.link = name.map(|name| ((texts.open)(&name), format!("{endpoints_path}{}", blame.id)));
                return Some(diagnosis);
            }
            diagnosis.sibling = Some(sentence);
        }
        let (locale, config) = (page.context.locale, &endpoint.config);
        if let Some(explanation) = Explanation::of_report(locale, report, config, &service.policy) {
            // The note about the delay has the remedy, and a webhook that catches up soon needs none.
            if report.state == State::Behind && report.lag() < Lag::Lasting {
                return None;
            }
            diagnosis.summary = format!("{} {}", explanation.what, explanation.cause);
            diagnosis.add_action(page, path, report, explanation.action);
            return Some(diagnosis);
        }
        let receiver = &report.receiver;
        let follows_failure = receiver.is_tested() && receiver.has_failed;
        let summary = match &receiver.latest {
            Some(Latest { cause: Cause::Delivered | Cause::WebPage, .. }) if !follows_failure => return None,
            Some(Latest { cause: Cause::Delivered | Cause::WebPage, is_outdated: true, .. }) => {
                texts.changed_since_test
            }
            Some(Latest { cause: Cause::Delivered, .. }) => texts.passed,
            Some(Latest { cause: Cause::WebPage, .. }) => texts.web_page,
            Some(Latest { attempt, .. }) => {
                let explanation = Explanation::of_row(locale, &attempt.row, Some(config), &service.policy)?;
                diagnosis.summary = format!("{} {}", explanation.what, explanation.cause);
                diagnosis.action = Some(explanation.action);
                return Some(diagnosis);
            }
            None if receiver.has_failed => texts.changed,
            None if matches!(report.state, State::DisabledAutomatically { .. }) => texts.expired,
            None => return None,
        };
        summary.clone_into(&mut diagnosis.summary);
        Some(diagnosis)
    }

    fn add_action(&mut self, page: &Page, path: &str, report: &Report, action: String) {
        let texts = &page.texts.repair;
        match (report.next_step, report.state) {
            (_, State::Behind) => {}
            (None, State::Limited { .. }) if !report.is_host_busy => {
                self.action = Some(page.texts.overview.limited_changed.to_owned())
            }
            // Its button has its own words.
            (Some(NextStep::AcceptStatus(_)), _) if page.may_write() => {}
            (Some(NextStep::Test), _) if report.cause != Some(Cause::PreviousSecret) => {
                let is_changed = report.receiver.verdict == Verdict::Untested;
                self.action = Some(if is_changed { format!("{action} {}", texts.changed) } else { action });
                self.link = page.may_choose_urls().then(|| (texts.change_url.to_owned(), format!("{path}/edit#url")));
            }
            _ => self.action = Some(action),
        }
    }
}
