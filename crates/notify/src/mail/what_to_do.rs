//! Puts an endpoint's [`Report`] into the words of an e-mail: its cause, its button, and the sentences that say what to do.

use std::time::Duration;

use recadero_core::advice::cause::Cause;
use recadero_core::process::clock::about;
use recadero_core::report::Report;
use recadero_core::report::delay::Brake;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::state::State;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Endpoint;
use recadero_texts::{Explanation, Locale, Occasion, Text, Texts};

use super::facts::{Facts, Lost};

/// The advice for the state that the endpoint is in when the e-mail is written.
pub struct WhatToDo<'a> {
    pub report: &'a Report,
    /// What went wrong, if the e-mail says so.
    pub problem: Option<(Cause, Explanation)>,
    occasion: Occasion,
    facts: &'a Facts,
    endpoint: &'a Endpoint,
    lost: Lost,
}

impl<'a> WhatToDo<'a> {
    /// `None` if the endpoint has been deleted.
    pub fn of(locale: Locale, occasion: Occasion, facts: &'a Facts, lost: Lost, policy: &Policy) -> Option<Self> {
        let (endpoint, report) = facts.endpoint.as_ref().zip(facts.report.as_ref())?;
        let config = &endpoint.config;
        let problem = match occasion {
            Occasion::Manual | Occasion::Certificate => None,
            _ if report.cause.is_some() => report.cause.zip(Explanation::of_report(locale, report, config, policy)),
            // A receiver that fails only now and then also drops events, and uses up the quota.
            Occasion::QuotaWarning | Occasion::Dropping => {
                facts.last.as_ref().filter(|last| config.had_current_url(last)).and_then(|last| {
                    config.cause_of(&last.row, policy).zip(Explanation::of_row(locale, &last.row, Some(config), policy))
                })
            }
            _ => None,
        };
        Some(Self { report, problem, occasion, facts, endpoint, lost })
    }

    /// How long new events wait. `None` if that is not known, or the endpoint is not delivering them.
    pub fn delay(facts: &Facts) -> Option<Duration> {
        let report = facts.report.as_ref().filter(|report| !report.remedies.is_empty())?;
        report.delay?.wait_ms.map(about)
    }

    /// The label of the button, and its path below the endpoint's page. The steps of a repair are all on that page.
    pub fn button(&self, texts: &Texts) -> (Text, &'static str) {
        match self.report.next_step {
            _ if self.occasion == Occasion::Certificate => (texts.mail.open_button, ""),
            Some(NextStep::Test | NextStep::Enable) if self.endpoint.disabled.is_some() => {
                (texts.mail.enable_button, "")
            }
            Some(_) if self.repair().is_some() => (texts.repair.title, ""),
            Some(NextStep::Resend) => (texts.mail.resend_button, ""),
            // Only the overview tells of lost events.
            _ if self.occasion == Occasion::Evicted => (texts.mail.open_button, ""),
            _ if self.is_about_speed() && !self.report.remedies.is_empty() => (texts.speed_up.title, "/speed-up"),
            _ => (texts.mail.open_button, ""),
        }
    }

    /// The first sentence about what to do: that of the cause, unless the next step has one of its own.
    pub fn first_sentence(&self, texts: &Texts) -> Option<String> {
        let (_, explanation) = self.problem.as_ref()?;
        if let Some(blame) = self.report.blame.as_ref().filter(|blame| blame.is_bystander) {
            return Some((texts.repair.sibling_next)(blame.standing).to_owned());
        }
        match self.report.next_step {
            Some(NextStep::AcceptStatus(_)) if self.report.receiver.is_tested() => {
                Some(texts.repair.check_test.to_owned())
            }
            Some(NextStep::AcceptStatus(_)) => Some(texts.repair.check_events.to_owned()),
            Some(NextStep::FinishRotation) => Some(texts.repair.check_secret.to_owned()),
            _ if self.report.state == State::Behind => None,
            _ => Some(explanation.action.clone()),
        }
    }

    /// The sentences that follow.
    pub fn sentences(&self, all_texts: &Texts) -> Vec<String> {
        let texts = &all_texts.mail;
        if self.occasion == Occasion::Certificate {
            return vec![texts.replace_certificate.to_owned()];
        }
        let missing = &self.report.missing;
        let mut sentences = Vec::new();
        let mut say = |sentence: &str| sentences.push(sentence.to_owned());
        if self.endpoint.disabled.is_some() {
            self.say_enabling(all_texts, &mut say);
        } else if let Some(step) = self.repair() {
            say(&(texts.select)(&all_texts.step_label(step, &self.endpoint.config)));
            if missing.dropped > 0 && self.report.is_under_repair() {
                say(texts.dropped_after_test);
            } else if missing.swallowed_ms.is_some() {
                say(texts.swallowed_after_test);
            }
        } else {
            if let Some(sentence) = self.catching_up(all_texts) {
                say(sentence);
            }
            let resends = self.report.next_step == Some(NextStep::Resend);
            if resends && missing.dropped > 0 {
                say(texts.resend_dropped);
            } else if (resends || self.occasion == Occasion::Swallowed) && missing.swallowed_ms.is_some() {
                say(texts.resend_swallowed);
            } else if resends && !self.tells_of_loss() {
                // The loss is that of an earlier outage.
                say(texts.resend_lost);
            }
        }
        if self.tells_of_loss() {
            say(if self.lost.is_archived { texts.resend_lost } else { texts.fetch_gone });
            if self.lost.is_archive_incomplete {
                say(texts.history_incomplete);
            }
        }
        if sentences.is_empty() && self.first_sentence(all_texts).is_none() && !self.endpoint.paused {
            sentences.push(texts.nothing_to_do.to_owned());
        }
        sentences
    }

    /// The next step, if it repairs something. The first test of a new endpoint does not.
    fn repair(&self) -> Option<NextStep> {
        let has_problem = self.report.is_under_repair() || self.report.state.has_failures();
        self.report.next_step.filter(|step| step.is_repair() && has_problem)
    }

    fn is_about_speed(&self) -> bool {
        self.occasion.is_about_backlog()
            || self.report.state == State::Behind
            || self.report.next_step == Some(NextStep::SpeedUp)
    }

    /// The advice on the backlog of an enabled endpoint that needs no repair.
    fn catching_up(&self, texts: &Texts) -> Option<Text> {
        if !self.is_about_speed() {
            return None;
        }
        if self.facts.is_our_outage {
            return Some(texts.mail.after_our_outage);
        }
        match (self.report.remedies.first(), self.report.delay?.brake) {
            (Some(remedy), _) => Some((texts.speed_up.advice)(*remedy)),
            (None, Some(Brake::GentleStart { .. })) => Some(texts.mail.starting),
            (None, _) => None,
        }
    }

    fn say_enabling(&self, all_texts: &Texts, say: &mut impl FnMut(&str)) {
        let texts = &all_texts.mail;
        let has_answer = self.report.receiver.latest.is_some();
        match self.report.next_step {
            _ if self.occasion == Occasion::Manual => say(texts.enable_if_unintended),
            Some(NextStep::Enable) if has_answer => say(texts.enable),
            Some(step) if step.is_repair() && step != NextStep::Test => {
                say(&(texts.select)(&all_texts.step_label(step, &self.endpoint.config)));
                say(texts.leads_to_enable);
            }
            _ => {
                if !has_answer {
                    say(texts.answer_in_time);
                }
                say(texts.test_and_enable);
            }
        }
        if self.report.missing.dropped > 0 {
            say(if self.endpoint.spills() { texts.with_all_dropped } else { texts.with_dropped });
        }
        if self.occasion != Occasion::Manual {
            say(if self.endpoint.next_probe_ms.is_some() { texts.retried_at } else { texts.until_enabled });
        }
        if self.occasion == Occasion::Exhausted {
            say(texts.or_skip);
        }
    }

    fn tells_of_loss(&self) -> bool {
        self.occasion == Occasion::Evicted || (self.lost.events > 0 && !self.occasion.looks_ahead())
    }
}
