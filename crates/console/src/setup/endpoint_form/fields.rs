//! The values of the form's fields, and what the API makes of them.

use std::collections::{BTreeMap, BTreeSet};

use recadero_api::endpoints::update::Patch;
use recadero_api::request::body::Integer;
use recadero_api::setup::rate::RateChange;
use recadero_api::{Code, Errors, Problem, ProblemReason};
use recadero_core::events::event_types::EventTypes;
use recadero_core::parsing::input::typed;
use recadero_core::routing::conditions::PatternJson;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::settings::subscription::{ALL_EVENTS, includes};
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::records::Config;

use super::conditions::{ConditionForm, field_name};
use super::moving::Answer;
use crate::access::form::FormData;
use crate::layout::problem;
use crate::setup::accept_status::invalid_statuses;
use crate::setup::after_last_attempt::AfterLastAttempt;
use crate::setup::batches::BatchValues;
use crate::setup::chat::ChatValues;
use crate::setup::client_certificate::CertificateValues;
use crate::setup::receiver_auth::AuthValues;
use crate::widgets::event_names::is_typed;
use crate::widgets::rate::RateValues;

#[derive(Default)]
pub struct Fields {
    pub url: String,
    pub chat: ChatValues,
    pub events: Vec<String>,
    pub description: String,
    pub lanes: String,
    /// Empty for the operator's timeout.
    pub timeout_seconds: String,
    /// Headers to set, one per line: a name, a colon and a value.
    pub headers: String,
    /// Names of headers to remove.
    pub removed_headers: Vec<String>,
    /// Names of the headers that the endpoint has.
    pub current_headers: Vec<String>,
    /// What happens to the credentials if the URL gets another origin.
    pub move_answer: Option<Answer>,
    pub conditions: ConditionForm,
    pub auth: AuthValues,
    pub certificate: CertificateValues,
    /// Whether events are also signed with Ed25519.
    pub ed25519: bool,
    pub rate: RateValues,
    pub batch: BatchValues,
    /// Whether the endpoint may be enabled automatically.
    pub recover: bool,
    /// The endpoint's own rule.
    pub on_exhausted: Option<OnExhausted>,
    /// The endpoint's own success rule, or empty for the operator's. `None` if the form has no such field.
    pub success: Option<String>,
}

impl Fields {
    pub fn from_form(types: &EventTypes, form: &FormData) -> Self {
        // An empty value means that only the selected events are sent.
        let others = form.get("other_events").split(|c: char| c == ',' || c.is_whitespace());
        let events =
            form.get_all("events").chain(others).filter(|event| !event.is_empty()).map(str::to_owned).collect();
        Self {
            url: form.get("url").to_owned(),
            chat: ChatValues::from_form(form, false),
            events: without_included(types, events),
            description: form.get("description").to_owned(),
            lanes: form.get("lanes").to_owned(),
            timeout_seconds: form.get("timeout_seconds").to_owned(),
            headers: form.secret("headers").to_owned(),
            removed_headers: form.get_all("remove").map(str::to_owned).collect(),
            current_headers: Vec::new(),
            move_answer: Answer::from_form(form),
            conditions: ConditionForm::from_form(types, form),
            auth: AuthValues::from_form(form),
            certificate: CertificateValues::from_form(form),
            ed25519: !form.get("ed25519").is_empty(),
            rate: RateValues::from_form(form),
            batch: BatchValues::from_form(form),
            recover: !form.get("recover").is_empty(),
            on_exhausted: AfterLastAttempt::from_form(form),
            success: form.get_all("success").next().map(|_| form.get("success").to_owned()),
        }
    }

    /// The values that a browser sends if nothing is changed.
    pub fn from_config(types: &EventTypes, config: &Config) -> Self {
        Self {
            url: config.url.clone(),
            chat: ChatValues::from_config(config),
            events: without_included(types, config.events.iter().map(ToString::to_string).collect()),
            description: typed::trim(&config.description).to_owned(),
            lanes: config.lanes.to_string(),
            timeout_seconds: config.timeout_seconds.map(|seconds| seconds.to_string()).unwrap_or_default(),
            conditions: ConditionForm::of(types, &config.conditions),
            auth: AuthValues::from_auth(config.auth.as_ref()),
            ed25519: config.signing_key.is_some(),
            rate: RateValues::from_rate(config.rate),
            batch: BatchValues::from_limits(config.batch),
            recover: config.recover,
            on_exhausted: config.on_exhausted,
            success: config.success.map(as_typed),
            ..Self::default()
        }
        .with_current_secrets(config)
    }

    /// Without known types, the form begins with "All events". Whoever then types some wants only those. If the endpoint
    /// already had types, "All events" is what the user has chosen.
    pub fn prefer_typed_events(&mut self, types: &EventTypes, had_types: bool) {
        if !had_types && types.iter().next().is_none() && self.events.iter().any(|event| event != ALL_EVENTS) {
            self.events.retain(|event| event != ALL_EVENTS);
        }
    }

    /// The value of the field for types outside the catalogue, and for wildcards other than those with a checkbox. `None` if the form
    /// does not need the field.
    pub fn other_events(&self, types: &EventTypes, checkboxes: &[&str]) -> Option<String> {
        let events = self.events.iter().map(String::as_str);
        let typed: Vec<_> = events.filter(|it| is_typed(types, it) && !checkboxes.contains(it)).collect();
        (types.accepts_unknown() || !typed.is_empty()).then(|| typed.join(", "))
    }

    /// The selected types that are not in the catalogue, if no events of such types are accepted.
    pub fn retired_events(&self, types: &EventTypes) -> Vec<String> {
        let is_retired =
            |event: &&String| !types.accepts_unknown() && !event.contains('*') && types.typed(event).is_none();
        self.events.iter().filter(is_retired).cloned().collect()
    }

    /// Adds what the form shows of the current secrets.
    pub fn with_current_secrets(self, config: &Config) -> Self {
        Self {
            current_headers: config.headers.iter().map(|(name, _)| name.clone()).collect(),
            certificate: self.certificate.with_current(config.client_certificate.as_ref()),
            ..self
        }
    }

    /// Whether the section with the advanced settings has to be open.
    pub fn has_advanced_settings(&self, recovers_by_default: bool) -> bool {
        let has_pace =
            self.lanes != "1" || !self.rate.is_empty() || self.batch.is_on || !self.timeout_seconds.is_empty();
        let has_rules = self.on_exhausted.is_some() || !self.success_text().is_empty();
        has_pace || has_rules || self.recover != recovers_by_default || self.has_credentials()
    }

    /// Whether its part about credentials, headers and keys has to be open.
    pub fn has_credentials(&self) -> bool {
        let has_headers = !self.headers.is_empty() || !self.current_headers.is_empty();
        has_headers || !self.auth.is_empty() || !self.certificate.is_empty() || self.ed25519
    }

    /// The changes to an endpoint. Headers that the form does not name stay, and so does `recover` unless the form has a
    /// field for it. The API checks most fields, and this method what the API could not understand.
    ///
    /// The form cannot show every value of the API exactly, such as the order of event types or the spaces around a text. These
    /// settings are left out unless they differ from `saved`, which for a new endpoint is the default.
    pub fn to_patch(&self, saved: &Self, has_recover: bool, errors: &mut Errors) -> Patch {
        let has_other_events = BTreeSet::from_iter(&self.events) != BTreeSet::from_iter(&saved.events);
        let has_other_auth = self.auth.has_secret() || self.auth.summary() != saved.auth.summary();
        let conditions = self.condition_changes(saved, errors);
        let headers = errors.check(self.header_changes());
        Patch {
            conditions: Some(Some(conditions)),
            url: Some(self.url.clone()),
            format: self.chat.format.map(Some),
            locale: self.chat.locale.clone().map(Some),
            events: has_other_events.then(|| self.events.clone()),
            description: (self.description != saved.description).then(|| self.description.clone()),
            lanes: Some(self.parse_lanes()),
            headers: (!headers.is_empty()).then_some(Some(headers)),
            move_credentials: self.move_answer == Some(Answer::Move),
            auth: has_other_auth.then(|| errors.check(self.auth.to_change())),
            client_certificate: self.certificate.to_change(),
            ed25519: Some(self.ed25519),
            rate: Some(errors.check(self.rate.parse()).map(RateChange::from)),
            batch: Some(self.batch.to_change()),
            recover: has_recover.then_some(self.recover),
            on_exhausted: Some(self.on_exhausted),
            timeout_seconds: Some(self.parse_timeout().map(Integer)),
            success: self.success.is_some().then(|| errors.check(self.parse_success())),
            // The form does not set these.
            metadata: None,
            external_id: None,
            secret: None,
            previous_secret: None,
            previous_secret_until: None,
            older_secrets: None,
            ed25519_key: None,
        }
    }

    /// The pattern of each event type whose condition has changed. `None` removes it. A condition for a type that is not
    /// selected is an error, because its author expects events that would never come, unless it was saved like that.
    fn condition_changes(&self, saved: &Self, errors: &mut Errors) -> BTreeMap<String, Option<PatternJson>> {
        let mut changes = BTreeMap::new();
        for (event_type, _) in self.conditions.iter() {
            let pattern = errors.check(self.conditions.to_pattern(event_type));
            let is_changed = saved.conditions.to_pattern(event_type).ok().flatten() != pattern;
            let event_type = event_type.as_str();
            if pattern.is_some() && !self.selects(event_type) && (is_changed || saved.selects(event_type)) {
                let field = field_name(event_type, "event");
                errors.check::<()>(Err(problem::with_field(
                    Code::InvalidBody,
                    &field,
                    ProblemReason::ConditionWithoutEvent,
                )));
            } else if is_changed {
                changes.insert(event_type.to_owned(), pattern);
            }
        }
        changes
    }

    fn selects(&self, event_type: &str) -> bool {
        self.events.iter().any(|selected| includes(selected, event_type))
    }

    /// The headers to set, by name.
    fn parse_headers(&self) -> Result<BTreeMap<String, String>, Problem> {
        let invalid = |reason| problem::with_field(Code::InvalidBody, "headers", reason);
        let mut headers = BTreeMap::new();
        for line in self.headers.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let (name, value) = line.split_once(':').ok_or_else(|| invalid(ProblemReason::InvalidHeaderLine))?;
            if headers.insert(name.trim().to_ascii_lowercase(), value.trim().to_owned()).is_some() {
                return Err(invalid(ProblemReason::DuplicateHeader));
            }
        }
        Ok(headers)
    }

    /// The change of the endpoint's headers: a new value, or `None` to remove the header. Others stay.
    fn header_changes(&self) -> Result<BTreeMap<String, Option<String>>, Problem> {
        let removed = self.removed_headers.iter().map(|name| (name.to_ascii_lowercase(), None));
        let set = self.parse_headers()?.into_iter().map(|(name, value)| (name, Some(value)));
        Ok(removed.chain(set).collect())
    }

    /// The endpoint's own timeout. What is not a number becomes 0, which the API refuses.
    pub fn parse_timeout(&self) -> Option<u32> {
        (!self.timeout_seconds.is_empty()).then(|| self.timeout_seconds.parse().unwrap_or(0))
    }

    pub fn success_text(&self) -> &str {
        self.success.as_deref().unwrap_or_default()
    }

    /// The endpoint's own success rule.
    pub fn parse_success(&self) -> Result<Option<SuccessRule>, Problem> {
        match self.success_text() {
            "" => Ok(None),
            text => text.parse().map(Some).map_err(|_| invalid_statuses()),
        }
    }

    fn parse_lanes(&self) -> u16 {
        // The API refuses 0, like everything that is not a number.
        if self.lanes.is_empty() { 1 } else { self.lanes.parse().unwrap_or(0) }
    }
}

/// "All events" includes whatever else is selected, except for unknown types.
fn without_included(types: &EventTypes, mut events: Vec<String>) -> Vec<String> {
    if events.iter().any(|event| event == ALL_EVENTS) {
        events.retain(|event| event == ALL_EVENTS || types.accepts_unknown() && types.typed(event).is_none());
    }
    events
}

/// A rule as a person would type it. Only a list of one status needs its brackets.
fn as_typed(rule: SuccessRule) -> String {
    let text = rule.to_string();
    if text.contains(',') { text.trim_matches(['[', ']']).to_owned() } else { text }
}
