//! Puts an endpoint's [`Advice`] into the words of an e-mail: its button, and the sentences that say what to do.

use recadero_core::advice::next_step::{NextStep, Sending};
use recadero_core::clock::millis;
use recadero_core::failures::Advice;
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
    pub fn of(occasion: Occasion, facts: &'a Facts, lost: Lost, policy: &Policy) -> Option<Self> {
        let endpoint = facts.endpoint.as_ref()?;
        let mut advice = Advice::of(endpoint, facts.findings.clone(), policy);
        let is_long = catching_up::delay(facts).is_some_and(|delay| millis(delay) > LONG_DELAY_MS);
        advice.state.is_behind = catching_up::remedy(facts).is_some() && (occasion.is_about_backlog() || is_long);
        advice.state.has_missed_events |= lost.events > 0 && lost.is_archived;
        if facts.is_our_outage && advice.state.sending == Sending::Enabled {
            advice.state.sending = Sending::OnHold;
        }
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
    pub fn sentences(&self, all_texts: &Texts) -> Vec<Text> {
        let texts = &all_texts.mail;
        if self.occasion == Occasion::Certificate {
            return vec![texts.replace_certificate];
        }
        let mut sentences = Vec::new();
        if self.advice.blamed_sibling().is_some() {
            sentences.push(all_texts.repair.sibling_next);
        }
        match self.advice.next_step() {
            _ if self.endpoint.disabled.is_some() => self.add_enabling(all_texts, &mut sentences),
            Some(step) if step.is_repair() && self.advice.is_under_repair() => {
                sentences.push(texts.test);
                if self.endpoint.dropped.missed() > 0 {
                    sentences.push(texts.dropped_after_test);
                }
            }
            Some(NextStep::SpeedUp) => sentences.extend(catching_up::advice(all_texts, self.facts)),
            step => {
                if self.occasion.is_about_backlog() {
                    sentences.extend(catching_up::advice(all_texts, self.facts));
                }
                if step == Some(NextStep::Resend) && self.endpoint.dropped.missed() > 0 {
                    sentences.push(texts.resend_dropped);
                }
            }
        }
        if self.tells_of_loss() {
            sentences.push(if self.lost.is_archived { texts.resend_lost } else { texts.fetch_gone });
            if self.lost.is_archive_incomplete {
                sentences.push(texts.history_incomplete);
            }
        }
        if sentences.is_empty() && self.failure().is_none() && !self.endpoint.paused {
            sentences.push(texts.nothing_to_do);
        }
        sentences
    }

    fn add_enabling(&self, all_texts: &Texts, sentences: &mut Vec<Text>) {
        let texts = &all_texts.mail;
        if self.occasion == Occasion::Manual {
            sentences.push(texts.enable_if_unintended);
        } else {
            if self.advice.cause().is_none() {
                sentences.push(texts.answer_in_time);
            }
            sentences.push(texts.test_and_enable);
        }
        if self.endpoint.dropped.missed() > 0 {
            sentences.push(texts.with_dropped);
        }
        if self.occasion != Occasion::Manual {
            sentences.push(if self.endpoint.next_probe_ms.is_some() { texts.retried_at } else { texts.until_enabled });
        }
        if self.occasion == Occasion::Exhausted {
            sentences.push(texts.or_skip);
        }
    }

    fn tells_of_loss(&self) -> bool {
        self.occasion == Occasion::Evicted || (self.lost.events > 0 && !self.occasion.looks_ahead())
    }
}
