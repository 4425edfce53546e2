//! The setting `on_exhausted`: whether an event is dropped or held after its last attempt, and the price of each.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_core::settings::policy::{OnExhausted, Policy};
use recadero_core::store::journal::spill::BacklogRules;

use crate::access::form::FormData;
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::duration;

/// The rules with their values in the form.
const RULES: [(OnExhausted, &str); 2] = [(OnExhausted::Drop, "drop"), (OnExhausted::Hold, "hold")];

/// A rule in words.
pub struct Rule {
    pub label: Text,
    pub hint: String,
}

impl Rule {
    pub fn new(texts: &Texts, policy: &Policy, backlog: BacklogRules, rule: OnExhausted) -> Self {
        let (texts, limits) = (&texts.after_last_attempt, &policy.limits);
        match rule {
            OnExhausted::Drop => {
                Self { label: texts.drop, hint: (texts.drop_hint)(&duration(backlog.dropped_retention)) }
            }
            OnExhausted::Hold if backlog.may_spill => {
                Self { label: texts.hold, hint: (texts.hold_for_hint)(&duration(backlog.age)) }
            }
            OnExhausted::Hold => {
                let (size, age) = (limits.backlog_bytes >> 20, duration(backlog.age));
                let mut hint = (texts.hold_hint)(limits.backlog_events, size, &age);
                if policy.backlog_borrow {
                    hint = format!("{hint} {}", texts.may_borrow);
                }
                Self { label: texts.hold, hint }
            }
        }
    }
}

/// A part of a form.
#[derive(Template)]
#[template(path = "console/setup/after_last_attempt.html")]
pub struct AfterLastAttempt {
    title: Text,
    /// Each rule with its value, and whether it is selected.
    choices: [(Rule, &'static str, bool); 2],
}

/// The template escapes its values.
impl HtmlSafe for AfterLastAttempt {}

impl AfterLastAttempt {
    /// `own` is the rule of the endpoint. Without one, the operator's default is selected and has an empty value, so that
    /// saving the form does not make it the endpoint's own.
    pub fn new(texts: &Texts, service: &Service, backlog: BacklogRules, own: Option<OnExhausted>) -> Self {
        let policy = &service.policy;
        let choice = |(rule, value)| {
            let is_selected = rule == own.unwrap_or(policy.on_exhausted);
            (
                Rule::new(texts, policy, backlog, rule),
                if is_selected && own.is_none() { "" } else { value },
                is_selected,
            )
        };
        Self { title: texts.after_last_attempt.title, choices: RULES.map(choice) }
    }

    /// The endpoint's own rule in a form that was sent.
    pub fn from_form(form: &FormData) -> Option<OnExhausted> {
        RULES.into_iter().find(|(_, value)| *value == form.get("on_exhausted")).map(|(rule, _)| rule)
    }
}
