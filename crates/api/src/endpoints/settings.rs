//! What an endpoint's settings mean: how a patch changes them, and which of them differ.
//!
//! Patches and configurations are taken apart without `..`, so a new setting does not compile until it is handled here.

use recadero_core::routing::conditions::Conditions;
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::records::Config;
use serde::Serialize;
use url::Url;

use super::public_key::set_ed25519;
use super::requests::{Patch, without_removals};
use super::{chat, destination};
use crate::request::fields;
use crate::setup::batch::BatchChange;
use crate::setup::{client_certificate, receiver_auth};
use crate::{Caller, Code, Errors, Problem, ProblemReason, Service};

/// The endpoint that a patch is applied to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// One that is created, from the defaults.
    New,
    Stored,
    /// One of which only the event types are known. The defaults stand in for the rest, and checks that depend on it are left out.
    Unknown,
}

/// The settings of a configuration, in the order of the audit log.
pub(super) struct Settings(Vec<Setting>);

struct Setting {
    /// The field of requests.
    name: &'static str,
    /// The value as it is stored. It can have secrets.
    json: String,
}

impl Settings {
    /// Applies a patch, and reports all that is wrong with it. After an error, the configuration must not be used.
    pub fn apply(
        service: &Service,
        config: &mut Config,
        patch: &Patch,
        target: Target,
        now_ms: u64,
    ) -> Result<(), Problem> {
        #[rustfmt::skip]
        let Patch {
            url, events, conditions, description, lanes, headers, auth, client_certificate, ed25519, rate, batch, recover,
            on_exhausted, success, timeout_seconds, format, locale, metadata, ed25519_key,
            // This is no setting.
            move_credentials: _,
            // The import sets these.
            external_id: _, secret: _, previous_secret: _, previous_secret_until: _, older_secrets: _,
        } = patch;
        let version = config.version + 1;
        let mut errors = Errors::default();
        if let Some(url) = url {
            config.change_url(errors.check(fields::url(&service.guard, url)));
        }
        let with_conditions = config.conditions.iter().map(|(event_type, _)| event_type);
        let named_types: Vec<_> = config.events.iter().chain(with_conditions).cloned().collect();
        if let Some(events) = events {
            config.events = errors.check(fields::events(&service.event_types, &config.events, events.clone()));
        }
        match conditions {
            None => {}
            Some(None) => config.conditions = Conditions::default(),
            Some(Some(change)) => {
                let change = errors.check(fields::conditions(&service.event_types, &named_types, change.clone()));
                if target != Target::Unknown {
                    config.conditions = errors.check(fields::merge_conditions(&config.conditions, &change));
                }
            }
        }
        if let Some(text) = description {
            config.description = errors.check(fields::text("description", text.clone(), fields::DESCRIPTION_CHARS_MAX));
        }
        if let Some(lanes) = lanes {
            config.lanes = errors.check(fields::lanes(*lanes));
        }
        if let Some(rate) = rate {
            config.rate = errors.check(rate.map(|rate| rate.apply(config.rate)).transpose());
        }
        if let Some(auth) = auth.clone() {
            config.auth = errors.check(auth.map(|auth| auth.apply(&service.guard, config.auth.as_ref())).transpose());
        }
        match (headers.clone(), target) {
            (None, _) => {}
            (Some(None), _) => config.headers.clear(),
            (Some(Some(change)), Target::New) => {
                config.headers = errors.check(fields::headers(without_removals(change)))
            }
            (Some(Some(change)), Target::Stored) => {
                config.headers = errors.check(fields::merge_headers(&config.headers, change));
            }
            (Some(Some(change)), Target::Unknown) => errors.check(fields::header_change(&change)),
        }
        if let Some(batch) = batch {
            config.batch = errors.check(batch.map(BatchChange::check).transpose());
        }
        if let Some(recover) = recover {
            config.recover = *recover;
        }
        if let Some(rule) = on_exhausted {
            config.on_exhausted = *rule;
        }
        if let Some(seconds) = timeout_seconds {
            let seconds = seconds.map(|seconds| seconds.0);
            // An endpoint may keep a timeout above the maximum, and an unknown one may have it already.
            let stored = if target == Target::Unknown { seconds } else { config.timeout_seconds };
            config.timeout_seconds = errors.check(check_timeout(service, seconds, stored));
        }
        if let Some(format) = format {
            config.change_format(format.unwrap_or_default());
        }
        if let Some(locale) = locale {
            config.locale = errors.check(locale.clone().map(fields::locale).transpose());
        }
        errors.check(chat::check(config));
        // An imported key turns the signatures on.
        if let (Some(is_on), None | Some(None)) = (ed25519, ed25519_key) {
            set_ed25519(config, *is_on, version);
        }
        if target != Target::Unknown {
            if let Some(rule) = success {
                config.success = errors.check(check_success(service, *rule, config.success));
            }
            match metadata {
                None => {}
                Some(None) => config.metadata.clear(),
                Some(Some(change)) => config.metadata = errors.check(fields::merge_metadata(&config.metadata, change)),
            }
            errors.check(receiver_auth::check_headers(config));
            errors.check(client_certificate::change(config, client_certificate.clone(), now_ms));
        }
        errors.check(patch.import().apply(config, version, now_ms));
        errors.finish()
    }

    /// Applies a caller's patch to a stored endpoint.
    pub fn change(
        service: &Service,
        caller: &Caller,
        config: &mut Config,
        patch: &Patch,
        now_ms: u64,
    ) -> Result<(), Problem> {
        let before = config.clone();
        let applied = Self::apply(service, config, patch, Target::Stored, now_ms);
        if Url::parse(&config.url) != Url::parse(&before.url) {
            destination::authorize(caller)?;
        }
        let mut errors = Errors::default();
        errors.check(applied);
        errors.check(destination::require_confirmation(patch, &before));
        errors.finish()
    }

    pub fn of(config: &Config) -> Self {
        #[rustfmt::skip]
        let Config {
            url, events, conditions, description, lanes, headers, auth, client_certificate, signing_key, rate, recover, batch,
            on_exhausted, success, timeout_seconds, format, locale, metadata, external_id,
            // A rotation has an action of its own in the audit log.
            secrets: _,
            // No patch sets these.
            version: _, past_urls: _, starts_disabled: _, has_restored_id: _, chat_until_version: _,
            unverified: _, contact_key: _, created_ms: _, updated_ms: _, unmasked: _,
        } = config;
        Self(vec![
            Setting::new("url", url),
            Setting::new("events", events),
            Setting::new("conditions", conditions),
            Setting::new("description", description),
            Setting::new("lanes", lanes),
            Setting::new("headers", headers),
            Setting::new("auth", auth),
            Setting::new("client_certificate", client_certificate),
            Setting::new("ed25519", &signing_key.is_some()),
            Setting::new("rate", rate),
            Setting::new("recover", recover),
            Setting::new("batch", batch),
            Setting::new("on_exhausted", on_exhausted),
            Setting::new("success", success),
            Setting::new("timeout_seconds", timeout_seconds),
            Setting::new("format", format),
            Setting::new("locale", locale),
            Setting::new("metadata", metadata),
            Setting::new("external_id", external_id),
        ])
    }

    /// The names of the settings that differ.
    pub fn differences(&self, other: &Self) -> Vec<&'static str> {
        let pairs = self.0.iter().zip(&other.0);
        pairs.filter(|(own, other)| own.json != other.json).map(|(own, _)| own.name).collect()
    }
}

impl Setting {
    fn new(name: &'static str, value: &impl Serialize) -> Self {
        Self { name, json: serde_json::to_string(value).expect("a configuration is JSON") }
    }
}

/// Refuses a new success rule if the operator forbids those of endpoints. One from before does not block other changes.
fn check_success(
    service: &Service,
    rule: Option<SuccessRule>,
    current: Option<SuccessRule>,
) -> Result<Option<SuccessRule>, Problem> {
    if service.policy.endpoint_success || rule.is_none() || rule == current {
        return Ok(rule);
    }
    let statuses = service.policy.success.in_words("2xx", "or");
    let sentence = format!(
        "is not allowed by the operator (RECADERO_ENDPOINT_SUCCESS); leave it out, and make the receiver answer {statuses}"
    );
    Err(Problem::with_field(Code::InvalidBody, "success", sentence))
}

/// Checks a new timeout. One from before the operator lowered the maximum does not block other changes.
fn check_timeout(service: &Service, seconds: Option<u32>, current: Option<u32>) -> Result<Option<u32>, Problem> {
    let Some(new) = seconds else { return Ok(None) };
    let limit = u32::try_from(service.policy.longest_timeout().as_secs()).unwrap_or(u32::MAX);
    if new > 0 && (new <= limit || seconds == current) {
        return Ok(seconds);
    }
    let (code, sentence) = if new == 0 {
        (Code::InvalidBody, "must be at least 1, or null for the operator's timeout".to_owned())
    } else {
        (Code::LimitReached, format!("is more than the operator's maximum of {limit} (RECADERO_TIMEOUT_MAX); lower it"))
    };
    Err(Problem::with_field(code, "timeout_seconds", sentence).with_reason(ProblemReason::InvalidNumber { limit }))
}
