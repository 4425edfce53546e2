//! Puts an endpoint's [`Advice`] into the words of an e-mail: its button, and the sentences that say what to do.

use recadero_core::advice::next_step::NextStep;
use recadero_core::failures::{Advice, Circumstances};
use recadero_core::process::clock::millis;
use recadero_core::reporting::delay_warnings::LONG_DELAY_MS;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_texts::{Occasion, Text, Texts};

use super::catching_up;
use super::facts::{Facts, Lost};

/// The advice for the state that the endpoint is in when the e-mail is written.
pub struct WhatToDo<'a> {
    pub advice: Advice,
    occasion: Occasion,
    facts: &'a Facts,
    endpoint: &'a Endpoint,
    lost: Lost,
}

impl<'a> WhatToDo<'a> {
    /// `None` if the endpoint has been deleted.
    pub fn of(occasion: Occasion, facts: &'a Facts, lost: Lost, policy: &Policy, now_ms: u64) -> Option<Self> {
        let endpoint = facts.endpoint.as_ref()?;
        let is_long = catching_up::delay(facts).is_some_and(|delay| millis(delay) > LONG_DELAY_MS);
        let circumstances = Circumstances {
            now_ms,
            is_behind: catching_up::remedy(facts).is_some() && (occasion.is_about_backlog() || is_long),
            is_our_outage: facts.is_our_outage,
            has_lost_events: lost.events > 0 && lost.is_archived,
            // An e-mail is read later, when a replay has ended.
            is_resending: false,
        };
        let advice = Advice::of(endpoint, facts.findings.clone(), circumstances, policy);
        Some(Self { advice, occasion, facts, endpoint, lost })
    }

    /// The failed attempt that the e-mail explains.
    pub fn failure(&self) -> Option<&Attempt> {
        let is_about_something_else = matches!(self.occasion, Occasion::Manual | Occasion::Certificate);
        if is_about_something_else || self.advice.blamed_sibling().is_some() {
            return None;
        }
        match &self.advice.latest {
            Some((attempt, cause)) if cause.needs_repair() && self.advice.is_under_repair() => Some(attempt),
            // A receiver that fails only now and then also drops events, and uses up the quota.
            _ if matches!(self.occasion, Occasion::QuotaWarning | Occasion::Dropping) => {
                self.facts.last.as_ref().filter(|last| self.endpoint.config.had_current_url(last))
            }
            _ => None,
        }
    }

    /// The label of the button, and its path below the endpoint's page. The steps of a repair are all on that page.
    pub fn button(&self, texts: &Texts) -> (Text, &'static str) {
        match self.advice.next_step() {
            _ if self.occasion == Occasion::Certificate => (texts.mail.open_button, ""),
            Some(NextStep::Test | NextStep::Enable) if self.endpoint.disabled.is_some() => {
                (texts.mail.enable_button, "")
            }
            Some(step) if step.is_repair() && self.advice.is_under_repair() => (texts.repair.title, ""),
            Some(NextStep::Resend) => (texts.mail.resend_button, ""),
            // Only the overview tells of lost events.
            Some(NextStep::SpeedUp) if self.occasion != Occasion::Evicted => (texts.speed_up.title, "/speed-up"),
            _ => (texts.mail.open_button, ""),
        }
    }

    /// The sentences that follow the remedy of the failure, if the e-mail explains one.
    pub fn sentences(&self, all_texts: &Texts) -> Vec<String> {
        let texts = &all_texts.mail;
        if self.occasion == Occasion::Certificate {
            return vec![texts.replace_certificate.to_owned()];
        }
        let mut sentences = Vec::new();
        let mut say = |sentence: &str| sentences.push(sentence.to_owned());
        if self.advice.blamed_sibling().is_some() {
            say(all_texts.repair.sibling_next);
        }
        match self.advice.next_step() {
            _ if self.endpoint.disabled.is_some() => self.say_enabling(all_texts, &mut say),
            Some(step) if step.is_repair() && self.advice.is_under_repair() => {
                say(&(texts.select)(&self.label(all_texts, step)));
                if self.endpoint.dropped.missed() > 0 {
                    say(texts.dropped_after_test);
                }
            }
            step => {
                let is_about_backlog = step == Some(NextStep::SpeedUp) || self.occasion.is_about_backlog();
                if is_about_backlog && let Some(sentence) = catching_up::advice(all_texts, self.facts) {
                    say(sentence);
                }
                if step == Some(NextStep::Resend) && self.endpoint.dropped.missed() > 0 {
                    say(texts.resend_dropped);
                }
            }
        }
        if self.tells_of_loss() {
            say(if self.lost.is_archived { texts.resend_lost } else { texts.fetch_gone });
            if self.lost.is_archive_incomplete {
                say(texts.history_incomplete);
            }
        }
        if sentences.is_empty() && self.failure().is_none() && !self.endpoint.paused {
            sentences.push(texts.nothing_to_do.to_owned());
        }
        sentences
    }

    fn say_enabling(&self, all_texts: &Texts, say: &mut impl FnMut(&str)) {
        let texts = &all_texts.mail;
        match self.advice.next_step() {
            _ if self.occasion == Occasion::Manual => say(texts.enable_if_unintended),
            Some(NextStep::Enable) if self.advice.cause().is_some() => say(texts.enable),
            Some(step) if step.is_repair() && step != NextStep::Test => {
                say(&(texts.select)(&self.label(all_texts, step)));
                say(texts.leads_to_enable);
            }
            _ => {
                if self.advice.cause().is_none() {
                    say(texts.answer_in_time);
                }
                say(texts.test_and_enable);
            }
        }
        if self.endpoint.dropped.missed() > 0 {
            say(texts.with_dropped);
        }
        if self.occasion != Occasion::Manual {
            say(if self.endpoint.next_probe_ms.is_some() { texts.retried_at } else { texts.until_enabled });
        }
        if self.occasion == Occasion::Exhausted {
            say(texts.or_skip);
        }
    }

    /// The label that the console's button has for a step.
    fn label(&self, texts: &Texts, step: NextStep) -> String {
        match step {
            NextStep::Test => texts.webhooks.test.to_owned(),
            NextStep::ChangeUrl if self.endpoint.config.format.is_chat() => texts.chat.change_url.to_owned(),
            NextStep::ChangeUrl => texts.repair.change_url.to_owned(),
            NextStep::AcceptStatus(status) => (texts.repair.accept)(status),
            NextStep::ChangeFormat(format) => (texts.chat.offer)(format.label()),
            NextStep::FinishRotation => texts.secret.finish_rotation.to_owned(),
            NextStep::SetRate => texts.repair.set_rate.to_owned(),
            NextStep::SpeedUp => texts.speed_up.title.to_owned(),
            NextStep::Enable => texts.actions.enable.to_owned(),
            NextStep::Resend => texts.actions.resend.to_owned(),
        }
    }

    fn tells_of_loss(&self) -> bool {
        self.occasion == Occasion::Evicted || (self.lost.events > 0 && !self.occasion.looks_ahead())
    }
}
