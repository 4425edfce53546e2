//! What is wrong with a webhook now, in words, with the button that corrects it.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_core::advice::cause::Cause;
use recadero_core::advice::next_step::{NextStep, Sending};
use recadero_core::failures::Advice;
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
    pub fn of(service: &Service, page: &Page, path: &str, endpoint: &Endpoint, advice: &Advice) -> Option<Self> {
        if matches!(advice.state.sending, Sending::OnHold | Sending::Unverified) {
            return None;
        }
        let texts = &page.texts.repair;
        let correction = Correction::new(page, path, endpoint, advice);
        let mut diagnosis = Self { sibling: None, summary: String::new(), action: None, link: None, correction };
        if let Some(shares) = &advice.shares
            && let Some((sibling, failures)) = shares.main_sibling()
        {
            let name = WebhookName::of(sibling).text();
            let sentence = (texts.sibling)(&name, *failures, shares.own);
            if advice.blamed_sibling().is_some() {
                let endpoints_path = path.strip_suffix(endpoint.id.as_str()).unwrap_or(path);
                diagnosis.summary = sentence;
                diagnosis.action = Some(texts.sibling_next.to_owned());
                diagnosis.link = Some(((texts.open)(&name), format!("{endpoints_path}{}", sibling.id)));
                return Some(diagnosis);
            }
            diagnosis.sibling = Some(sentence);
        }
        let follows_failure = advice.state.is_tested && advice.state.has_failed;
        let summary = match &advice.latest {
            Some((_, Cause::Delivered | Cause::WebPage)) if !follows_failure => return None,
            Some((_, Cause::Delivered | Cause::WebPage)) if advice.state.has_changed => texts.changed_since_test,
            Some((_, Cause::Delivered)) => texts.passed,
            Some((_, Cause::WebPage)) => texts.web_page,
            Some((attempt, cause)) => {
                let config = Some(&endpoint.config);
                let explanation = Explanation::of_row(page.context.locale, &attempt.row, config, &service.policy)?;
                diagnosis.summary = format!("{} {}", explanation.what, explanation.cause);
                diagnosis.add_action(page, path, advice, *cause, explanation.action);
                return Some(diagnosis);
            }
            None if advice.state.has_failed => texts.changed,
            None if advice.state.sending == Sending::DisabledByFailures => texts.expired,
            None => return None,
        };
        summary.clone_into(&mut diagnosis.summary);
        Some(diagnosis)
    }

    fn add_action(&mut self, page: &Page, path: &str, advice: &Advice, cause: Cause, action: String) {
        let texts = &page.texts.repair;
        match advice.next_step() {
            // Its button has its own words.
            Some(NextStep::AcceptStatus(_)) if page.may_write() => {}
            Some(NextStep::Test) if cause.needs_repair() => {
                let is_changed = advice.state.has_changed;
                self.action = Some(if is_changed { format!("{action} {}", texts.changed) } else { action });
                self.link = page.may_choose_urls().then(|| (texts.change_url.to_owned(), format!("{path}/edit#url")));
            }
            _ => self.action = Some(action),
        }
    }
}
