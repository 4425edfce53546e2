//! Computes the steps that make the current state match the file, without any requests.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::fmt;

use recadero_core::parsing::input::typed::{choice, clean};
use serde_json::{Map, Value, json};
use url::Url;

use super::file::{Auth, Endpoint, Fault, Headers, Workspace};

/// The fields with signing keys. The API does not show them, so only it knows whether they differ.
const KEYS: [&str; 5] = ["secret", "previous_secret", "previous_secret_until", "older_secrets", "ed25519_key"];

/// The other fields that are not compared as they are written: they have secrets, or are no settings.
const NOT_COMPARED: [&str; 6] = ["headers", "auth", "client_certificate", "id", "status", "ignore_plan"];

/// A change to make. Its `Display` output is a line for the user.
#[derive(Clone, PartialEq, Debug)]
pub enum PlannedStep {
    /// Create a workspace, or change the settings that the file names.
    Set {
        workspace: String,
        body: Value,
        changes: Vec<String>,
        is_new: bool,
    },
    /// Delete an endpoint and its waiting events.
    Delete {
        workspace: String,
        id: String,
        url: String,
    },
    Change {
        workspace: String,
        id: String,
        /// The position in the workspace's list.
        index: usize,
        body: Value,
        changes: Vec<String>,
    },
    Create {
        workspace: String,
        index: usize,
        body: Value,
        url: String,
    },
}

impl fmt::Display for PlannedStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set { workspace, changes, .. } if changes.is_empty() => write!(f, "+ {workspace}"),
            Self::Set { workspace, changes, is_new, .. } => {
                write!(f, "{} {workspace}: {}", if *is_new { '+' } else { '~' }, changes.join("; "))
            }
            Self::Delete { workspace, id, url } => write!(f, "- {workspace}/{id} {url}"),
            Self::Change { workspace, id, changes, .. } => write!(f, "~ {workspace}/{id}: {}", changes.join("; ")),
            Self::Create { workspace, url, .. } => write!(f, "+ {workspace} {url}"),
        }
    }
}

/// Computes the steps for one workspace. `current` is `None` if the workspace does not exist.
///
/// Deletions come last. If the API rejects an earlier step, no endpoint and none of its waiting events are lost.
pub fn plan(desired: &Workspace, current: Option<&Workspace>) -> (Vec<PlannedStep>, Vec<Fault>) {
    let workspace = &desired.id;
    let mut steps: Vec<_> = set_workspace(desired, current).into_iter().collect();
    let Some(endpoints) = &desired.endpoints else { return (steps, Vec::new()) };
    let stored = current.and_then(|current| current.endpoints.as_deref()).unwrap_or_default();
    let matches = match_endpoints(endpoints, stored);
    let entries = || endpoints.iter().zip(&matches).enumerate();
    let changed = entries().filter_map(|(index, (desired, at))| {
        Some((index, change_endpoint(workspace, index, desired, &stored[(*at)?]).transpose()?))
    });
    let new = entries().filter(|(_, (_, at))| at.is_none());
    let created = new.map(|(index, (desired, _))| (index, create_endpoint(workspace, index, desired)));
    let mut faults = Vec::new();
    for (index, step) in changed.chain(created) {
        match step {
            Ok(step) => steps.push(step),
            Err(fault) => faults.push(fault.inside(&format!("endpoints[{index}]"))),
        }
    }
    let kept: HashSet<_> = matches.into_iter().flatten().collect();
    steps.extend(stored.iter().enumerate().filter(|(at, _)| !kept.contains(at)).map(|(_, current)| {
        PlannedStep::Delete {
            workspace: workspace.clone(),
            id: current.id.clone().unwrap_or_default(),
            url: current.url.clone(),
        }
    }));
    (steps, faults)
}

/// Warns about each existing endpoint that is not disabled, or not enabled, as the file says.
pub fn ignored_statuses(desired: &Workspace, current: Option<&Workspace>) -> Vec<String> {
    let endpoints = desired.endpoints.as_deref().unwrap_or_default();
    let stored = current.and_then(|current| current.endpoints.as_deref()).unwrap_or_default();
    let warning = |(endpoint, at): (&Endpoint, Option<usize>)| {
        let (wanted, current) = (clean(endpoint.status.as_ref()?).to_ascii_lowercase(), &stored[at?]);
        let (actual, id) = (current.shown_status.as_deref()?, current.id.as_deref()?);
        let differs = matches!((&*wanted, actual), ("disabled", "enabled" | "paused") | ("enabled", "disabled"));
        differs.then(|| {
            format!("{}/{id}: status: {wanted} has no effect on an endpoint that exists; it stays {actual}", desired.id)
        })
    };
    endpoints.iter().zip(match_endpoints(endpoints, stored)).filter_map(warning).collect()
}

/// The position of each desired endpoint among the stored ones.
fn match_endpoints(desired: &[Endpoint], stored: &[Endpoint]) -> Vec<Option<usize>> {
    let (mut matches, mut taken) = (vec![None; desired.len()], HashSet::new());
    // Each way is tried for all entries before the next. Otherwise an entry could match an endpoint that another one names.
    let mut match_by = |key_of_stored: Key, key_of_desired: Key| {
        let mut free: HashMap<_, VecDeque<_>> = HashMap::new();
        for (at, endpoint) in stored.iter().enumerate().filter(|(at, _)| !taken.contains(at)) {
            free.entry(key_of_stored(endpoint)).or_default().push_back(at);
        }
        for (endpoint, at) in desired.iter().zip(&mut matches).filter(|(_, at)| at.is_none()) {
            *at = key_of_desired(endpoint).and_then(|key| free.get_mut(&Some(key))?.pop_front());
            taken.extend(*at);
        }
    };
    match_by(|it| it.external_id.clone(), |it| it.external_id.clone());
    match_by(|it| it.id.clone(), |it| it.id.clone());
    // Two different external ids are two endpoints, even at one URL.
    match_by(|it| it.external_id.is_none().then(|| normalized(&it.url)), |it| Some(normalized(&it.url)));
    match_by(|it| Some(normalized(&it.url)), |it| it.external_id.is_none().then(|| normalized(&it.url)));
    // A stored URL can have an invisible character in percent-encoding.
    match_by(
        |it| it.external_id.is_none().then(|| normalized(&it.url)),
        |it| Url::parse(&it.url).ok().map(String::from),
    );
    matches
}

/// What an endpoint is matched by, if it can be matched in this way.
type Key = fn(&Endpoint) -> Option<String>;

fn set_workspace(desired: &Workspace, current: Option<&Workspace>) -> Option<PlannedStep> {
    let body = desired.settings();
    let changes = differences(&body, current.map(Workspace::settings).as_ref());
    let is_new = current.is_none();
    (is_new || !changes.is_empty()).then(|| PlannedStep::Set { workspace: desired.id.clone(), body, changes, is_new })
}

fn change_endpoint(
    workspace: &str,
    index: usize,
    desired: &Endpoint,
    current: &Endpoint,
) -> Result<Option<PlannedStep>, Fault> {
    let desired_fields = compared_fields(desired, current, current);
    let current_fields = compared_fields(current, desired, current);
    let mut changes = differences(&desired_fields, Some(&current_fields));
    let is_changed = |name: &&String| desired_fields[name.as_str()] != current_fields[name.as_str()];
    let changed = desired_fields.as_object().into_iter().flat_map(Map::keys).filter(is_changed);
    let mut body: Map<_, _> = changed.map(|name| (name.clone(), desired_fields[name.as_str()].clone())).collect();
    if let Some(Value::Object(conditions)) = body.get_mut("conditions") {
        let is_kept = |name: &str| {
            desired
                .conditions
                .keys()
                .any(|kept| choice(kept, current.conditions.keys(), |it| it).is_some_and(|it| it == name))
        };
        let removed = current.conditions.keys().filter(|event_type| !is_kept(event_type));
        conditions.extend(removed.map(|event_type| (event_type.clone(), Value::Null)));
    }
    // The API keeps the entries that a request does not name.
    if let Some(Value::Object(metadata)) = body.get_mut("metadata") {
        for name in current.metadata.keys() {
            metadata.entry(name).or_insert(Value::Null);
        }
    }

    // With it, a new URL is an import.
    if let Some(id) = &desired.external_id {
        body.insert("external_id".to_owned(), json!(id));
    }
    let mut written = desired.fields();
    for (name, value) in KEYS.into_iter().filter_map(|name| written.remove_entry(name)) {
        changes.push(format!("{name}: set"));
        body.insert(name, value);
    }
    if desired.auth != current.auth {
        changes.push(format!("auth: {}", if desired.auth.is_some() { "set" } else { "removed" }));
        let (mut auth, current) = (json!(desired.auth), json!(current.auth));
        // The API keeps these unless they are null.
        for name in ["params", "client_auth"] {
            if current.get(name).is_some() && auth.get("token_url").is_some() && auth.get(name).is_none() {
                auth[name] = Value::Null;
            }
        }
        body.insert("auth".to_owned(), auth);
    }
    if desired.client_certificate != current.client_certificate {
        require_certificate(desired)?;
        let change = if desired.client_certificate.is_some() { "set" } else { "removed" };
        changes.push(format!("client_certificate: {change}"));
        body.insert("client_certificate".to_owned(), json!(desired.client_certificate));
    }
    let (names, current_names) = (desired.headers.names(), current.headers.names());
    let removed = current_names.iter().filter(|name| !names.contains(name)).map(|name| (name.clone(), Value::Null));
    let mut headers: Map<_, _> = removed.collect();
    changes.extend(headers.keys().map(|name| format!("header {name}: removed")));
    match &desired.headers {
        Headers::Names(_) => {
            if let Some(name) = names.iter().find(|name| !current_names.contains(name)) {
                return Err(Fault::new("headers", format!("the new header {name} needs a value")));
            }
        }
        Headers::Values(values) => {
            for (name, value) in values {
                changes.push(format!("header {}: set", name.to_ascii_lowercase()));
                headers.insert(name.clone(), json!(value));
            }
        }
    }
    if !headers.is_empty() {
        body.insert("headers".to_owned(), headers.into());
    }
    let id = current.id.clone().unwrap_or_default();
    let step = || PlannedStep::Change {
        workspace: workspace.to_owned(),
        id,
        index,
        body: body.into(),
        changes: changes.clone(),
    };
    Ok((!changes.is_empty()).then(step))
}

/// The settings of an endpoint in the form in which they are compared, with a value for each one that `other` has. One of the
/// two is `current`.
fn compared_fields(endpoint: &Endpoint, other: &Endpoint, current: &Endpoint) -> Value {
    let mut fields = endpoint.fields();
    for (name, value) in other.fields() {
        fields.entry(name).or_insert(if value.is_boolean() { Value::Bool(false) } else { Value::Null });
    }
    fields.retain(|name, _| !KEYS.contains(&name.as_str()) && !NOT_COMPARED.contains(&name.as_str()));
    let mut fields = Value::Object(fields);
    fields["url"] = json!(normalized(&endpoint.url));
    fields["events"] = json!(endpoint.events.iter().collect::<BTreeSet<_>>());
    fields["format"] = json!(endpoint.format);
    fields["locale"] = json!(endpoint.locale.as_ref().or(current.locale.as_ref()));
    fields["conditions"] = json!(endpoint.conditions);
    fields["on_exhausted"] = json!(endpoint.own_on_exhausted(current));
    fields["recover"] = json!(endpoint.recover.unwrap_or(current.recover_by_default));
    fields["external_id"] = json!(endpoint.external_id.as_ref().or(current.external_id.as_ref()));
    fields
}

fn create_endpoint(workspace: &str, index: usize, desired: &Endpoint) -> Result<PlannedStep, Fault> {
    if desired.export.is_some() {
        return Err(Fault::new("export", "a new endpoint would not get these secrets; move them up, beside url"));
    }
    require_certificate(desired)?;
    if let Headers::Names(names) = &desired.headers
        && !names.is_empty()
    {
        let names = desired.headers.names().join(", ");
        return Err(Fault::new("headers", format!("the headers of a new endpoint need values: {names}")));
    }
    let has_secret = |auth: &Auth| auth.password.is_some() || auth.client_secret.is_some();
    if desired.auth.as_deref().is_some_and(|auth| !has_secret(auth)) {
        return Err(Fault::new("auth", "that of a new endpoint needs its password or client_secret"));
    }
    // Settings with their default values are left out.
    let mut body = desired.fields();
    body.remove("id");
    body.remove("status");
    // A file can be a response of the API, in which the plan pauses an endpoint.
    let status = desired.status.as_ref().map(|status| clean(status).to_ascii_lowercase());
    if let Some(status) = status.filter(|status| !["enabled", "paused"].contains(&status.as_str())) {
        body.insert("status".to_owned(), json!(status));
    }
    let url = clean(&desired.url).into_owned();
    Ok(PlannedStep::Create { workspace: workspace.to_owned(), index, body: body.into(), url })
}

/// Checks that a new client certificate is not just what the API shows of one.
fn require_certificate(desired: &Endpoint) -> Result<(), Fault> {
    match &desired.client_certificate {
        Some(certificate) if certificate.certificate.is_none() => {
            Err(Fault::new("client_certificate", "a new one needs its certificate and private_key"))
        }
        _ => Ok(()),
    }
}

/// Describes the fields that differ. For something new, these are all fields that are set.
fn differences(desired: &Value, current: Option<&Value>) -> Vec<String> {
    let fields = desired.as_object().into_iter().flatten();
    let current_value = |name: &str| current.map_or(&Value::Null, |current| &current[name]);
    let changed = fields.filter(|(name, value)| current_value(name) != *value);
    changed
        .map(|(name, value)| match current {
            Some(current) => format!("{name}: {} → {value}", current[name.as_str()]),
            None => format!("{name}: {value}"),
        })
        .collect()
}

/// Normalizes a URL like the API does. An invalid URL is unchanged, and the API will reject it.
fn normalized(url: &str) -> String {
    Url::parse(&clean(url)).map_or_else(|_| url.to_owned(), String::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::endpoints::file::File;
    use crate::input::yaml::Document;

    fn workspace(yaml: &str) -> Workspace {
        let mut file: File = Document::parse(yaml).and_then(|file| file.read()).expect("a valid file");
        file.workspaces.remove(0)
    }

    /// The steps, or the first fault.
    fn plan(desired: &Workspace, current: Option<&Workspace>) -> Result<Vec<PlannedStep>, String> {
        let (steps, faults) = super::plan(desired, current);
        faults.first().map_or(Ok(steps), |Fault { field, sentence }| Err(format!("{field}: {sentence}")))
    }

    const CURRENT: &str = "
workspaces:
  - id: acme
    plan: advanced
    notify: []
    endpoints:
      - {id: ep_1, url: 'https://a.example/', events: ['*'], headers: [x-a, x-b]}
      - {id: ep_2, url: 'https://b.example/', events: [message.sent, contact.created], lanes: 4}
";

    fn steps(yaml: &str) -> Result<Vec<String>, String> {
        Ok(plan(&workspace(yaml), Some(&workspace(CURRENT)))?.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn a_url_that_was_stored_with_an_invisible_character_is_corrected_in_its_endpoint() {
        let file =
            |url: &str| format!("workspaces: [{{id: acme, plan: p, endpoints: [{{url: '{url}', events: ['*']}}]}}]");
        let stored = "https://a.example/hook%E2%80%8B";
        let pasted = percent_encoding::percent_decode_str(stored).decode_utf8_lossy();
        let [desired, current] = [&*pasted, stored].map(|url| workspace(&file(url)).endpoints.expect("endpoints"));
        assert_eq!(match_endpoints(&desired, &current), [Some(0)]);
    }

    #[test]
    fn an_external_id_matches_first_and_never_an_endpoint_with_another_one() {
        let endpoints = |list: &[&str]| {
            let list: Vec<_> = list.iter().map(|fields| format!("{{{fields}, events: ['*']}}")).collect();
            workspace(&format!("workspaces: [{{id: acme, plan: p, endpoints: [{}]}}]", list.join(", ")))
                .endpoints
                .unwrap()
        };
        let stored = endpoints(&[
            "id: ep_1, external_id: 1, url: 'https://a.example/'",
            "id: ep_2, external_id: 2, url: 'https://b.example/'",
            "id: ep_3, url: 'https://c.example/'",
            "id: ep_4, external_id: 4, url: 'https://d.example/'",
        ]);
        let desired = endpoints(&[
            "external_id: 5, url: 'https://b.example/'",
            "id: ep_2, external_id: 1, url: 'https://moved.example/'",
            "external_id: 3, url: 'https://c.example/'",
            "url: 'https://d.example/'",
        ]);
        assert_eq!(match_endpoints(&desired, &stored), [None, Some(0), Some(2), Some(3)]);
    }

    #[test]
    fn an_equivalent_file_needs_no_steps() {
        assert_eq!(steps(CURRENT), Ok(vec![]));
        let equivalent = "
workspaces:
  - id: acme
    plan: advanced
    endpoints:
      - {url: 'https://B.example', events: [contact.created, message.sent], lanes: 4}
      - {url: 'https://a.example', events: ['*'], headers: [X-B, X-A]}
";
        assert_eq!(steps(equivalent), Ok(vec![]));
        assert_eq!(steps("workspaces: [{id: acme, plan: advanced}]"), Ok(vec![]), "no list of endpoints");
    }

    #[test]
    fn each_change_is_a_step_and_deletions_come_last() {
        let changed = "
workspaces:
  - id: acme
    plan: enterprise
    notify: [a@b.example]
    endpoints:
      - {url: 'https://c.example/', events: ['*']}
      - {id: ep_1, url: 'https://a.example/new', events: ['*'], headers: {x-a: '1'}, rate: {events: 5}}
";
        let expected = [
            "~ acme: notify: [] → [\"a@b.example\"]; plan: \"advanced\" → \"enterprise\"",
            "~ acme/ep_1: rate: null → {\"burst\":1,\"events\":5,\"per_seconds\":1}; \
             url: \"https://a.example/\" → \"https://a.example/new\"; header x-b: removed; header x-a: set",
            "+ acme https://c.example/",
            "- acme/ep_2 https://b.example/",
        ];
        assert_eq!(steps(changed), Ok(expected.map(str::to_owned).to_vec()));
        let error = plan(&workspace(CURRENT), None).unwrap_err();
        assert_eq!(error, "endpoints[0].headers: the headers of a new endpoint need values: x-a, x-b");
    }

    #[test]
    fn an_exported_client_certificate_stays_and_a_new_one_needs_its_key() {
        let with = |certificate: &str| {
            let endpoint = format!("{{id: ep_1, url: 'https://a.example/', events: ['*']{certificate}}}");
            workspace(&format!("workspaces: [{{id: acme, plan: advanced, endpoints: [{endpoint}]}}]"))
        };
        let current = with(", client_certificate: {subject: CN=a, fingerprint: ab}");
        let steps = |certificate: &str| {
            let steps = plan(&with(certificate), Some(&current))?;
            Ok::<_, String>(steps.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert_eq!(plan(&current, Some(&current)), Ok(vec![]));
        assert_eq!(steps(""), Ok(vec!["~ acme/ep_1: client_certificate: removed".to_owned()]));
        let new = ", client_certificate: {certificate: a, private_key: s3cret}";
        assert_eq!(steps(new), Ok(vec!["~ acme/ep_1: client_certificate: set".to_owned()]));
        assert!(plan(&current, None).unwrap_err().contains("needs its certificate and private_key"));
    }

    #[test]
    fn a_new_header_without_a_value_and_an_unknown_field_are_errors() {
        let new_header = "
workspaces:
  - id: acme
    plan: advanced
    endpoints:
      - {id: ep_1, url: 'https://a.example/', events: ['*'], headers: [x-a, x-c]}
";
        assert!(steps(new_header).unwrap_err().contains("the new header x-c needs a value"));
        for invalid in ["workspaces: [{id: a, plan: b, plans: c}]", "workspace: []", "workspaces: [{plan: b}]"] {
            assert!(File::read(&Document::parse(invalid).unwrap()).is_err(), "{invalid}");
        }
    }
}
