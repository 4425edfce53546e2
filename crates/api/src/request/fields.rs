//! Checks of single request fields. Each error names the field and says what to do.

use std::collections::{BTreeMap, BTreeSet};

use recadero_core::credentials::signing::OVERLAP_HOURS_MAX;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::parsing::input::typed::{self, clean};
use recadero_core::parsing::mail_address::is_mail_address;
use recadero_core::parsing::masking::is_masked;
use recadero_core::routing::conditions::{Conditions, PATTERN_BYTES_MAX, Pattern, PatternError, PatternJson};
use recadero_core::routing::no_effect;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Plans;
use recadero_core::settings::subscription::{ALL_EVENTS, parse_wildcard};
use recadero_core::webhook::custom_headers::{CUSTOM_HEADERS_MAX, CustomHeaders, HeaderProblem};
use recadero_core::webhook::guard::{Guard, UrlProblem};

use crate::{Code, Errors, Problem, ProblemReason};

/// The longest name of a workspace, in characters.
pub const NAME_CHARS_MAX: usize = 200;

/// The longest description of an endpoint, in characters.
pub const DESCRIPTION_CHARS_MAX: usize = 500;

/// The maximum size of an endpoint's metadata, as JSON without spaces. Svix's server has the same limit and no other, so
/// all of its metadata can be imported.
pub const METADATA_BYTES_MAX: usize = 4_096;

/// The maximum number of e-mail addresses that get a workspace's notices.
pub const NOTIFY_MAX: usize = 20;

/// The maximum number of lanes of an endpoint.
pub const LANES_MAX: u16 = 64;

/// The maximum number of event types in a subscription. Wildcards stand for more.
pub const EVENTS_MAX: usize = 300;

/// The maximum of `log_days`.
const LOG_DAYS_MAX: u16 = 3_650;

/// The languages of notices, with the default first.
pub const LOCALES: [&str; 2] = ["en", "es"];

fn invalid(field: &str, sentence: impl std::fmt::Display) -> Problem {
    Problem::with_field(Code::InvalidBody, field, sentence)
}

/// Checks a text for display.
pub fn text(field: &str, text: String, chars_max: usize) -> Result<String, Problem> {
    if text.contains(char::is_control) {
        return Err(invalid(field, "has control characters; remove them").with_reason(ProblemReason::ControlCharacters));
    }
    match text.chars().count() {
        chars if chars <= chars_max => Ok(text),
        chars => Err(invalid(field, format!("has {chars} characters; the maximum is {chars_max}"))
            .with_reason(ProblemReason::TooLong { chars, chars_max })),
    }
}

/// Checks the name of a plan.
pub fn plan(plans: &Plans, plan: &str) -> Result<String, Problem> {
    Plans::check_name(&clean(plan)).map(|plan| plans.spelling(plan)).map_err(|problem| invalid("plan", problem))
}

/// Checks the e-mail addresses that get notices, and removes duplicates.
pub fn notify(addresses: Vec<String>) -> Result<Vec<String>, Problem> {
    if addresses.len() > NOTIFY_MAX {
        let count = addresses.len();
        return Err(invalid("notify", format!("has {count} addresses; the maximum is {NOTIFY_MAX}")));
    }
    let addresses: Vec<_> = addresses.iter().map(|address| clean(address).into_owned()).collect();
    if let Some(invalid_address) = addresses.iter().find(|address| !is_mail_address(address)) {
        return Err(invalid("notify", format!("{invalid_address:?} is not an e-mail address such as ops@example.com")));
    }
    Ok(without_duplicates(addresses))
}

/// Checks the language of notices.
pub fn locale(locale: String) -> Result<String, Problem> {
    typed::language(&locale, &LOCALES).map(str::to_owned).ok_or_else(|| invalid("locale", "must be en or es"))
}

/// Checks the maximum age of a workspace's logs.
pub fn log_days(days: u16) -> Result<u16, Problem> {
    if (1..=LOG_DAYS_MAX).contains(&days) {
        return Ok(days);
    }
    Err(invalid("log_days", format!("must be from 1 to {LOG_DAYS_MAX}, or null for the operator's limit")))
}

/// Checks the URL of an endpoint and normalises it. If only the path's `/` is missing, the URL stays as it was written.
pub fn url(guard: &Guard, text: &str) -> Result<String, Problem> {
    url_in("url", guard, text)
}

/// Checks and normalises the URL in a field.
pub fn url_in(field: &str, guard: &Guard, text: &str) -> Result<String, Problem> {
    let text = &*clean(text);
    // The parser would remove control characters without an error.
    if text.contains(char::is_control) {
        return Err(Problem::with_field(Code::InvalidUrl, field, "has control characters; remove them")
            .with_reason(ProblemReason::ControlCharacters));
    }
    let invalid_url = |problem: UrlProblem| {
        Problem::with_field(Code::InvalidUrl, field, &problem).with_reason(ProblemReason::InvalidUrl(problem))
    };
    let url = guard.check_url(text).map_err(invalid_url)?;
    // A reader's export would otherwise replace a URL that works.
    if is_masked(&url) {
        let sentence = "is masked; use the whole URL, which a token with the scope endpoints:write can read";
        return Err(Problem::with_field(Code::InvalidUrl, field, sentence).with_reason(ProblemReason::MaskedUrl));
    }
    let normal = String::from(url);
    Ok(if normal.strip_suffix('/') == Some(text) { text.to_owned() } else { normal })
}

/// Checks a subscription: accepted event types and wildcards, or `*`. That stands alone, unless the others add unknown types
/// to it. Removes duplicates. What the `current` subscription has stays valid, even if the catalogue has changed.
pub fn events(types: &EventTypes, current: &[EventType], names: Vec<String>) -> Result<Vec<EventType>, Problem> {
    if names.is_empty() {
        return Err(invalid("events", "is empty; list at least one event type, or [\"*\"] for all")
            .with_reason(ProblemReason::NoEventTypes));
    }
    if names.len() > EVENTS_MAX {
        return Err(invalid("events", format!("has {} event types; the maximum is {EVENTS_MAX}", names.len()))
            .with_reason(ProblemReason::TooManyEventTypes { limit: EVENTS_MAX }));
    }
    if current.iter().map(EventType::as_str).eq(names.iter().map(String::as_str)) {
        return Ok(current.to_vec());
    }
    let names = without_duplicates(names.iter().map(|name| spelling(types, name)).collect());
    let adds_to_all = |name: &String| name == ALL_EVENTS || types.accepts_unknown() && !types.contains(name);
    if names.iter().any(|name| name == ALL_EVENTS) && !names.iter().all(adds_to_all) {
        return Err(invalid("events", "\"*\" means all event types; list it alone"));
    }
    names.iter().map(|name| type_or_wildcard(types, current, "events", name)).collect()
}

/// A type or a wildcard as the installation spells it.
fn spelling(types: &EventTypes, name: &str) -> String {
    let known = types.typed(name).map(ToString::to_string);
    known.or_else(|| no_effect::spelling(&clean(name), types)).unwrap_or_else(|| clean(name).into_owned())
}

/// `present` are the types that the endpoint names already.
fn type_or_wildcard(types: &EventTypes, present: &[EventType], field: &str, name: &str) -> Result<EventType, Problem> {
    if let Some(event_type) = present.iter().find(|event_type| event_type.as_str() == name) {
        return Ok(event_type.clone());
    }
    match parse_wildcard(name) {
        Some(wildcard) => Ok(wildcard),
        None if name == ALL_EVENTS => Ok(EventType::trusted(ALL_EVENTS)),
        None => known_event_type(types, field, name),
    }
}

/// What is valid but probably a mistake in the subscriptions and conditions of an endpoint.
pub fn warnings(types: &EventTypes, events: &[EventType], conditions: &Conditions) -> Vec<String> {
    let paths = conditions.warnings(types).map(|warning| warning.to_string());
    paths.chain(no_effect::find(events, conditions, types).iter().map(ToString::to_string)).collect()
}

/// Returns an accepted event type, or an error about the field that names it.
pub fn known_event_type(types: &EventTypes, field: &str, name: &str) -> Result<EventType, Problem> {
    types.typed(name).cloned().or_else(|| types.accept(name)).ok_or_else(|| {
        let mut sentence = format!("{name:?} is not a known event type; GET /v1/event-types lists them");
        if ["events", "conditions"].contains(&field) && name.contains('*') {
            sentence += ", and a wildcard is the beginning of a type followed by .*, such as contact.*";
        }
        Problem::with_field(Code::InvalidEventType, field, sentence)
            .with_reason(ProblemReason::UnknownEventType { event_type: name.to_owned() })
    })
}

/// Checks a pattern for the content of events.
pub fn pattern(field: &str, json: &PatternJson) -> Result<Pattern, Problem> {
    let checked = Pattern::parse(json.as_str()).and_then(|pattern| pattern.check().map(|()| pattern));
    checked.map_err(|error| invalid_pattern(field, &error))
}

fn invalid_pattern(field: &str, error: &PatternError) -> Problem {
    invalid(field, error).with_reason(ProblemReason::InvalidCondition(error.clone()))
}

/// A checked change of conditions: the pattern of each event type, or `None` to remove it.
pub type ConditionChange = Vec<(EventType, Option<Pattern>)>;

/// Checks a change of conditions: the pattern of each event type or wildcard, or null to remove it. `present` are the types
/// that the endpoint names already, which may have left the catalogue.
pub fn conditions(
    types: &EventTypes,
    present: &[EventType],
    change: BTreeMap<String, Option<PatternJson>>,
) -> Result<ConditionChange, Problem> {
    let condition = |(name, json): (String, Option<PatternJson>)| {
        let event_type = type_or_wildcard(types, present, "conditions", &spelling(types, &name))?;
        let pattern = json.map(|json| Pattern::parse(json.as_str())).transpose();
        Ok((event_type, pattern.map_err(|error| invalid_pattern(&format!("conditions.{name}"), &error))?))
    };
    let mut errors = Errors::default();
    let checked: ConditionChange =
        change.into_iter().filter_map(|change| errors.check(condition(change).map(Some))).collect();
    let mut seen = BTreeSet::new();
    if let Some((twice, _)) = checked.iter().find(|(event_type, _)| !seen.insert(event_type)) {
        errors.check::<()>(Err(invalid("conditions", format!("has two patterns for {twice}; remove one"))));
    }
    errors.finish().map(|()| checked)
}

/// Applies a checked change of conditions. A pattern that can never match is refused, unless it is the current one.
pub fn merge_conditions(current: &Conditions, change: &[(EventType, Option<Pattern>)]) -> Result<Conditions, Problem> {
    let mut conditions = current.clone();
    for (event_type, pattern) in change {
        if let Some(pattern) = pattern.as_ref().filter(|pattern| current.get(event_type) != Some(pattern)) {
            pattern.check().map_err(|error| invalid_pattern(&format!("conditions.{event_type}"), &error))?;
        }
        conditions.set(event_type.clone(), pattern.clone());
    }
    match conditions.size() {
        bytes if bytes <= PATTERN_BYTES_MAX => Ok(conditions),
        bytes => {
            let problem = format!("have {bytes} bytes together; the maximum is {PATTERN_BYTES_MAX}");
            Err(invalid("conditions", problem).with_reason(ProblemReason::ConditionsTooLarge { bytes }))
        }
    }
}

/// Checks the number of lanes of an endpoint.
pub fn lanes(lanes: u16) -> Result<u16, Problem> {
    number("lanes", lanes.into(), LANES_MAX.into()).map(|()| lanes)
}

/// Checks how long a secret stays active after a rotation.
pub fn overlap_hours(hours: u16) -> Result<u16, Problem> {
    number("overlap_hours", hours.into(), OVERLAP_HOURS_MAX.into()).map(|()| hours)
}

pub fn rate(rate: Rate) -> Result<Rate, Problem> {
    let mut errors = Errors::default();
    errors.check(number("rate.events", rate.events, Rate::EVENTS_MAX));
    errors.check(number("rate.per_seconds", rate.per_seconds, Rate::PER_SECONDS_MAX));
    errors.check(number("rate.burst", rate.burst, Rate::BURST_MAX));
    errors.finish().map(|()| rate)
}

/// Checks that a number is between 1 and a limit.
pub(crate) fn number(field: &str, number: u32, limit: u32) -> Result<(), Problem> {
    match (1..=limit).contains(&number) {
        true => Ok(()),
        false => {
            Err(invalid(field, format!("must be 1 to {limit}")).with_reason(ProblemReason::InvalidNumber { limit }))
        }
    }
}

/// Checks the custom headers of an endpoint.
pub fn headers(headers: BTreeMap<String, String>) -> Result<Vec<(String, String)>, Problem> {
    let invalid_header =
        |problem: HeaderProblem| invalid("headers", &problem).with_reason(ProblemReason::InvalidHeader(problem));
    let headers = CustomHeaders::check(headers).map_err(invalid_header)?;
    Ok(BTreeMap::from(headers).into_iter().collect())
}

/// Validates a change of custom headers without regard to the headers that the endpoint has.
pub fn header_change(change: &BTreeMap<String, Option<String>>) -> Result<(), Problem> {
    let names: BTreeSet<_> = change.keys().map(|name| name.to_ascii_lowercase()).collect();
    if names.len() < change.len() {
        return Err(invalid("headers", "a header is named twice").with_reason(ProblemReason::DuplicateHeader));
    }
    // One by one: the limit on their number applies to the merged headers.
    for (name, value) in change {
        headers(BTreeMap::from([(name.clone(), value.clone().unwrap_or_default())]))?;
    }
    Ok(())
}

/// Merges a checked change into the custom headers of an endpoint, by the rules of JSON Merge Patch (RFC 7396). A value
/// sets a header, and null removes it. Headers that are not listed stay, because clients cannot read their values to
/// send them again.
pub fn merge_headers(
    current: &[(String, String)],
    change: BTreeMap<String, Option<String>>,
) -> Result<Vec<(String, String)>, Problem> {
    let names: BTreeSet<_> = change.keys().map(|name| name.to_ascii_lowercase()).collect();
    let unchanged = current.iter().filter(|(name, _)| !names.contains(name)).cloned();
    let set = change.into_iter().filter_map(|(name, value)| Some((name, value?)));
    let merged: BTreeMap<_, _> = unchanged.chain(set).collect();
    // Not an invalid body: whether there is room depends on the headers that the endpoint already has.
    if merged.len() > CUSTOM_HEADERS_MAX {
        let count = merged.len();
        let sentence = format!(
            "the endpoint would have {count} custom headers; the maximum is {CUSTOM_HEADERS_MAX}, so remove some"
        );
        return Err(Problem::with_field(Code::LimitReached, "headers", sentence)
            .with_reason(ProblemReason::InvalidHeader(HeaderProblem::TooMany)));
    }
    headers(merged)
}

/// Merges a change into the metadata of an endpoint. A text sets an entry, and null removes it.
pub fn merge_metadata(
    current: &BTreeMap<String, String>,
    change: &BTreeMap<String, Option<String>>,
) -> Result<BTreeMap<String, String>, Problem> {
    let mut merged = current.clone();
    for (name, text) in change {
        match text {
            Some(text) => merged.insert(name.clone(), text.clone()),
            None => merged.remove(name),
        };
    }
    let bytes = serde_json::to_string(&merged).expect("texts are JSON").len();
    if bytes > METADATA_BYTES_MAX {
        let sentence = format!(
            "would have {bytes} bytes as JSON; the maximum is {METADATA_BYTES_MAX}, so shorten or remove entries"
        );
        return Err(invalid("metadata", sentence));
    }
    Ok(merged)
}

fn without_duplicates(list: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    list.into_iter().filter(|entry| seen.insert(entry.clone())).collect()
}
