//! The format of the file: the desired workspaces and endpoints, with the API's field names.
//!
//! Responses of the API are valid files: read-only fields are ignored, and a header without a value keeps its current
//! value. Unknown fields are errors. An endpoint's settings come from the API's list, and its read-only fields from the
//! schema of the response, so the file accepts new ones of both kinds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::LazyLock;

use recadero_api::endpoints::EndpointView;
use recadero_api::endpoints::create::Create;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{WORKSPACE_RULE, WorkspaceId};
use recadero_core::parsing::input::mistake::Mistake;
use recadero_core::parsing::input::typed::{clean, trim};
use recadero_core::routing::conditions::PatternJson;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::settings::success::SuccessRule;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value, json};
use utoipa::PartialSchema;

use crate::input::yaml::Document;

/// The fields of [`Workspace`].
const WORKSPACE_FIELDS: [&str; 9] =
    ["id", "plan", "name", "notify", "locale", "rate", "keep_payloads", "log_days", "endpoints"];

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The workspaces to manage. Others do not change.
    pub workspaces: Vec<Workspace>,
}

/// Why a file cannot be applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The path of the field, such as `endpoints[2].lanes`.
    pub field: String,
    pub sentence: String,
}

impl Fault {
    pub fn new(field: impl Into<String>, sentence: impl Into<String>) -> Self {
        Self { field: field.into(), sentence: sentence.into() }
    }

    /// The same fault, seen from outside of a field.
    pub fn inside(self, outer: &str) -> Self {
        Self { field: if self.field.is_empty() { outer.to_owned() } else { format!("{outer}.{}", self.field) }, ..self }
    }
}

impl File {
    pub fn read(document: &Document<'_>) -> Result<Self, Mistake> {
        if let Some(place) = document.rounded_number("conditions") {
            let sentence = "has a number with too many digits for YAML; write this condition as JSON in single quotes";
            return Err(Mistake { field: String::new(), place: Some(place), sentence: sentence.to_owned() });
        }
        let (file, others) = document.read_with_others()?;
        for path in others {
            check_other_field(document, &path)?;
        }
        Ok(file)
    }

    /// Cleans the ids and names, and checks what the API cannot.
    pub fn check(&mut self) -> Vec<Fault> {
        let (mut faults, mut ids) = (Vec::new(), BTreeSet::new());
        for (index, workspace) in self.workspaces.iter_mut().enumerate() {
            workspace.id = clean(&workspace.id).into_owned();
            workspace.name.iter_mut().for_each(remove_line_end);
            for endpoint in workspace.endpoints.iter_mut().flatten() {
                endpoint.id = endpoint.id.as_deref().map(|id| clean(id).into_owned());
                remove_line_end(&mut endpoint.description);
            }
            let repeated = workspace.check_external_ids();
            faults.extend(repeated.into_iter().map(|fault| fault.inside(&format!("workspaces[{index}]"))));
            let field = format!("workspaces[{index}].id");
            if WorkspaceId::parse(&workspace.id).is_none() {
                faults.push(Fault::new(field, WORKSPACE_RULE));
            } else if !ids.insert(workspace.id.clone()) {
                faults.push(Fault::new(field, format!("duplicate workspace {}; join the two", workspace.id)));
            }
        }
        faults
    }
}

/// Refuses a field that a workspace or an endpoint of the file lacks, unless responses have it.
fn check_other_field(document: &Document<'_>, path: &str) -> Result<(), Mistake> {
    static RESPONSE: LazyLock<Value> = LazyLock::new(|| json!(EndpointView::schema()));
    let (_, name) = path.split_once("].").unwrap_or_default();
    let Some((_, name)) = name.strip_prefix("endpoints[").and_then(|rest| rest.split_once("].")) else {
        return if name == "entitled" { Ok(()) } else { Err(document.unknown_field(path, &WORKSPACE_FIELDS)) };
    };
    // Commands such as `endpoints show --json` add `workspace` to the response.
    if name == "workspace" || RESPONSE["properties"].get(name).is_some() {
        return Ok(());
    }
    let request = json!(Create::schema());
    let known: Vec<&str> =
        request["properties"].as_object().into_iter().flat_map(Map::keys).map(String::as_str).collect();
    Err(document.unknown_field(path, &known))
}

/// YAML ends the text after `>` or `|` with a line break.
fn remove_line_end(text: &mut String) {
    text.truncate(text.trim_end_matches('\n').len());
}

/// The desired state of a workspace. A setting that is `None` is not named, and keeps its value. Null is read as its default.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[expect(clippy::option_option, reason = "a missing setting differs from null")]
pub struct Workspace {
    /// The platform's id of the workspace.
    pub id: String,
    /// It has no default, so null keeps it too. A new workspace needs one unless all plans include webhooks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<String>,
    /// The display name.
    #[serde(default, deserialize_with = "named", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The e-mail addresses that receive notices.
    #[serde(default, deserialize_with = "named", skip_serializing_if = "Option::is_none")]
    pub notify: Option<Vec<String>>,
    /// The language of notices.
    #[serde(default, deserialize_with = "named_or_english", skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// The rate for endpoints that have none of their own.
    #[serde(default, deserialize_with = "named", skip_serializing_if = "Option::is_none")]
    pub rate: Option<Option<Rate>>,
    /// Whether payloads of delivered events are kept.
    #[serde(default, deserialize_with = "named_or_true", skip_serializing_if = "Option::is_none")]
    pub keep_payloads: Option<bool>,
    /// The maximum age of the logs in days.
    #[serde(default, deserialize_with = "named", skip_serializing_if = "Option::is_none")]
    pub log_days: Option<Option<u16>>,
    /// All endpoints: others are listed, or pruned. Without this field, the endpoints do not change.
    #[serde(default, deserialize_with = "without_spare_room", skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Vec<Endpoint>>,
}

impl Workspace {
    /// The settings that are named, as JSON.
    pub fn settings(&self) -> Value {
        let mut fields = json!(self);
        if let Value::Object(fields) = &mut fields {
            fields.retain(|name, _| name != "id" && name != "endpoints");
        }
        fields
    }

    /// Stops naming the settings that have their default, so that an export does not reset those that somebody sets later.
    pub fn leave_out_defaults(&mut self) {
        self.name.take_if(|name| name.is_empty());
        self.notify.take_if(|notify| notify.is_empty());
        self.locale.take_if(|locale| locale == "en");
        self.rate.take_if(|rate| rate.is_none());
        self.keep_payloads.take_if(|are_kept| *are_kept);
        self.log_days.take_if(|days| days.is_none());
    }

    /// Trims the external ids as the API does, and finds those that are repeated.
    fn check_external_ids(&mut self) -> Vec<Fault> {
        let (mut faults, mut first) = (Vec::new(), BTreeMap::new());
        for (index, endpoint) in self.endpoints.iter_mut().flatten().enumerate() {
            let Some(id) = &mut endpoint.external_id else { continue };
            *id = trim(id).to_owned();
            let first = *first.entry(id.clone()).or_insert(index);
            if first != index {
                let sentence = format!("endpoints[{first}] also has the external id {id}; give each its own");
                faults.push(Fault::new(format!("endpoints[{index}].external_id"), sentence));
            }
        }
        faults
    }
}

/// The type of a setting in the file. A request describes a change and the file a state, so some types differ.
#[rustfmt::skip]
macro_rules! type_in_file {
    (auth: $in_request:ty) => { Option<Box<Auth>> };
    (client_certificate: $in_request:ty) => { Option<Box<Certificate>> };
    (rate: $in_request:ty) => { Option<Rate> };
    (batch: $in_request:ty) => { Option<Batch> };
    (recover: $in_request:ty) => { Option<bool> };
    (timeout_seconds: $in_request:ty) => { Option<u32> };
    (format: $in_request:ty) => { BodyFormat };
    (metadata: $in_request:ty) => { BTreeMap<String, String> };
    ($other:ident: $in_request:ty) => { $in_request };
}

/// Defines [`Endpoint`] with the API's settings.
macro_rules! endpoint {
    ($($(#[$attribute:meta])* $name:ident: $in_request:ty,)*) => {
        /// The desired state of an endpoint. `example.yaml` explains the fields.
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        pub struct Endpoint {
            /// An endpoint without an id, or with an unknown one, is matched by its URL.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub id: Option<String>,
            /// The platform's own id, by which an endpoint is matched first. Without it, the current one stays.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub external_id: Option<String>,
            pub url: String,
            pub events: Vec<String>,
            #[serde(default, deserialize_with = "or_default", skip_serializing_if = "BTreeMap::is_empty")]
            pub conditions: BTreeMap<String, Pattern>,
            #[serde(default, deserialize_with = "or_default")]
            pub description: String,
            #[serde(default = "one")]
            pub lanes: u16,
            #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Headers::is_empty")]
            pub headers: Headers,
            $(
                #[serde(default, deserialize_with = "or_default", skip_serializing_if = "is_default")]
                pub $name: type_in_file!($name: $in_request),
            )*

            // The fields of an import.
            // `secret:` without a value is an empty one, which is refused. With a random one, the receiver would refuse every event.
            #[serde(default, deserialize_with = "named", skip_serializing_if = "Option::is_none")]
            secret: Option<String>,
            #[serde(skip_serializing_if = "Option::is_none")]
            previous_secret: Option<String>,
            #[serde(skip_serializing_if = "Option::is_none")]
            previous_secret_until: Option<String>,
            #[serde(skip_serializing_if = "Option::is_none")]
            older_secrets: Option<Vec<OlderSecret>>,
            #[serde(skip_serializing_if = "Option::is_none")]
            ed25519_key: Option<String>,
            /// The status of a new endpoint. That of an existing one does not change.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub status: Option<String>,
            #[serde(default, deserialize_with = "or_default", skip_serializing_if = "is_default")]
            ignore_plan: bool,

            // The fields of responses that must not be ignored.
            #[serde(default, skip_serializing)]
            pub recover_by_default: bool,
            #[serde(default, skip_serializing)]
            on_exhausted_is_default: bool,
            #[serde(default, deserialize_with = "not_a_switch", skip_serializing)]
            disabled: (),
            #[serde(skip_serializing)]
            pub export: Option<Value>,

            /// The status that the API shows of an existing endpoint.
            #[serde(skip)]
            pub shown_status: Option<String>,
            /// The operator's rule, if an existing endpoint has none of its own.
            #[serde(skip)]
            pub default_on_exhausted: Option<OnExhausted>,
        }
    };
}

recadero_api::with_endpoint_settings!(endpoint! {});

/// A secret before the previous one.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct OlderSecret {
    secret: String,
    until: String,
}

/// The credentials for a receiver, with the fields of all types.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Auth {
    r#type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    username: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    token_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_secret: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    scope: Option<String>,
    #[serde(default, deserialize_with = "texts", skip_serializing_if = "BTreeMap::is_empty")]
    params: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_auth: Option<String>,
}

/// A new client certificate, or what the API shows of the current one.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    private_key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    issuer: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fingerprint: Option<String>,
}

/// A rate: so many events in a period, after a burst.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    events: u32,
    #[serde(default = "one")]
    per_seconds: u32,
    #[serde(default = "one")]
    burst: u32,
}

/// The limits of batches. Missing ones have their defaults, so that they can be compared with a response.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Batch {
    max_events: u32,
    max_bytes: u32,
}

impl Default for Batch {
    fn default() -> Self {
        let BatchLimits { max_events, max_bytes } = BatchLimits::default();
        Self { max_events: max_events.into(), max_bytes }
    }
}

/// The custom headers of an endpoint.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(untagged)]
pub enum Headers {
    /// Names only: the headers keep their current values.
    Names(Vec<String>),
    /// Names and new values.
    Values(BTreeMap<String, String>),
}

impl Endpoint {
    /// The fields as JSON. Most of those that have their default values are left out.
    pub fn fields(&self) -> Map<String, Value> {
        let Value::Object(fields) = json!(self) else { unreachable!("a struct is an object") };
        fields
    }

    /// Moves the operator's defaults out of the settings, where the API shows them.
    pub fn set_default_aside(&mut self) {
        self.recover.take_if(|recover| !*recover && !self.recover_by_default);
        self.default_on_exhausted = self.on_exhausted.take_if(|_| self.on_exhausted_is_default);
    }

    /// The rule that the endpoint should have as its own. A file can be a response of the API that shows the default.
    pub fn own_on_exhausted(&self, current: &Self) -> Option<OnExhausted> {
        let is_copied_default = self.on_exhausted_is_default && self.on_exhausted == current.default_on_exhausted;
        self.on_exhausted.filter(|_| !is_copied_default)
    }
}

impl Default for Headers {
    fn default() -> Self {
        Self::Names(Vec::new())
    }
}

impl Headers {
    /// Whether there are no headers.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Names(names) => names.is_empty(),
            Self::Values(values) => values.is_empty(),
        }
    }

    /// The names in lower case, sorted.
    pub fn names(&self) -> Vec<String> {
        let mut names: Vec<_> = match self {
            Self::Names(names) => names.iter().map(|name| name.to_ascii_lowercase()).collect(),
            Self::Values(values) => values.keys().map(|name| name.to_ascii_lowercase()).collect(),
        };
        names.sort();
        names
    }
}

/// Responses have the reason in `disabled`. Other senders have a Boolean there, which must not be ignored.
fn not_a_switch<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(), D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Null | Value::Object(_) => Ok(()),
        _ => Err(de::Error::custom("cannot be set; remove it, and write status: disabled for a disabled endpoint")),
    }
}

/// A new vector has room for four endpoints, and most workspaces have one.
fn without_spare_room<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<Endpoint>>, D::Error> {
    let mut endpoints = Option::<Vec<Endpoint>>::deserialize(deserializer)?;
    endpoints.iter_mut().for_each(Vec::shrink_to_fit);
    Ok(endpoints)
}

/// Treats a field without a value, such as `name:`, like a missing field.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<T, D::Error> {
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Reads a setting that the file names. Without a value, it has its default.
fn named<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<Option<T>, D::Error> {
    or_default(deserializer).map(Some)
}

fn named_or_english<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Option::deserialize(deserializer).map(|locale| locale.or_else(|| Some("en".to_owned())))
}

fn named_or_true<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<bool>, D::Error> {
    Option::deserialize(deserializer).map(|value| value.or(Some(true)))
}

/// A pattern in the form that it has in a response, so that they can be compared. It is a string that contains JSON if a
/// number would lose digits otherwise.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(transparent)]
pub struct Pattern(Value);

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let pattern = PatternJson::parse(&Value::deserialize(deserializer)?.to_string());
        let invalid = "is text that is not valid JSON; write the pattern as YAML, or mend the JSON";
        pattern.map(|pattern| Self(pattern.to_value())).map_err(|_| de::Error::custom(invalid))
    }
}

impl<'de> Deserialize<'de> for Headers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct HeadersVisitor;
        impl<'de> Visitor<'de> for HeadersVisitor {
            type Value = Headers;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("names with values such as {X-Api-Key: secret}, or a list of names")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, names: A) -> Result<Headers, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(names)).map(Headers::Names)
            }

            fn visit_map<A: MapAccess<'de>>(self, values: A) -> Result<Headers, A::Error> {
                with_values(BTreeMap::deserialize(MapAccessDeserializer::new(values))?).map(Headers::Values)
            }
        }
        let headers = deserializer.deserialize_any(HeadersVisitor)?;
        // Other errors repeat the name, and this one may contain the value.
        if headers.names().iter().any(|name| http::HeaderName::try_from(name).is_err()) {
            return Err(de::Error::custom(
                "a name is not that of a header; write Name: value, with a space after the colon",
            ));
        }
        Ok(headers)
    }
}

fn texts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    with_values(or_default(deserializer)?)
}

/// The error does not repeat a name without a value, which may be a part of a secret.
fn with_values<E: de::Error>(texts: BTreeMap<String, Option<String>>) -> Result<BTreeMap<String, String>, E> {
    let advice = "a name has no value; write a space after each colon, and put text with a comma in single quotes";
    texts
        .into_iter()
        .map(|(name, text)| Some((name, text?)))
        .collect::<Option<_>>()
        .ok_or_else(|| de::Error::custom(advice))
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

fn one<T: From<u8>>() -> T {
    1.into()
}
