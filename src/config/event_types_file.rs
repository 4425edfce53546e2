//! The file with descriptions of event types (`RECADERO_EVENT_TYPES_FILE`), in YAML or JSON. Its fields have the names
//! that they have in responses of the API. `crates/core/events/platform.yaml` is an example.
//!
//! A sample has the shape of a delivery. Recadero adds `event_type` and `event_id` to its own events, and nothing to the
//! payload of a source. Unless an entry says which of the two it describes, the sources decide.
//!
//! An error names the file, the event type and the reason.
//!
//! Without `from_source`, a type comes from a source if any source's mapping can produce it. A mapping can produce
//! every type if it reads the type from the body, a header, a property or a segment of the routing key. In two cases,
//! the sample shows that the type is published directly:
//!
//! - It is a valid event that already has `event_type` and `event_id`.
//! - It does not match the schema until those two fields are added.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use recadero_core::events::chat_message::{LinkTemplate, check_template};
use recadero_core::events::event;
use recadero_core::events::event::{Header, PublishedMessage};
use recadero_core::events::event_types::{Description, EventTypes, KNOWN_EVENT_TYPES, Translations};
use recadero_core::events::sources::Sources;
use recadero_core::ids::EventType;
use recadero_core::parsing::input::json;
use recadero_core::parsing::input::typed::clean;
use recadero_core::settings::policy::Plans;
use recadero_telemetry::event_schemas::EventSchema;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::check;
use crate::input::{self, yaml};

/// The maximum size of the file.
const FILE_BYTES_MAX: u64 = 8 << 20;

/// The maximum number of event types in the file.
const ENTRIES_MAX: usize = 2_000;

/// The size and the number of event types above which a file is large. Its schemas are then kept as text.
const SMALL_BYTES_MAX: usize = 1 << 20;
const SMALL_ENTRIES_MAX: usize = 256;

/// The maximum length of a name or a use, in characters.
const TEXT_CHARS_MAX: usize = 300;

/// The fields that Recadero adds to its own events.
const ADDED_FIELDS: [&str; 2] = ["event_type", "event_id"];

/// The id of a sample that has none.
const SAMPLE_ID: &str = "sample";

/// The valid content of the file.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct EventTypesFile {
    pub descriptions: Vec<Description>,
    /// Whether the built-in types exist besides, if the file says so.
    pub built_in: Option<bool>,
    /// The messages for chat channels, by type.
    messages: BTreeMap<String, Translations>,
    /// The links of those messages, by type.
    links: BTreeMap<String, LinkTemplate>,
    /// By the index of their descriptions.
    undecided: Vec<(usize, Undecided)>,
}

/// A sample that depends on whether a source has its type.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Undecided {
    /// The description has it as Recadero's own event. This is the payload of a source.
    Either { payload: String },
    /// The description has it as a payload, because it is not valid as Recadero's own event.
    OnlyPayload { problem: String },
}

impl EventTypesFile {
    /// Gives each sample the shape that its events have with these sources.
    pub fn with_sources(mut self, sources: &Sources) -> Result<Self, String> {
        for (index, undecided) in std::mem::take(&mut self.undecided) {
            let Description { event_type, sample, .. } = &mut self.descriptions[index];
            let has_source = sources.as_slice().iter().any(|source| source.may_have_type(event_type.as_str()));
            match undecided {
                Undecided::Either { payload } if has_source => {
                    *sample = payload;
                    if let Some(message) = self.messages.get(event_type.as_str()) {
                        check_message(event_type, message, sample)?;
                    }
                    if let Some(link) = self.links.get(event_type.as_str()) {
                        link.check(&[sample]).map_err(|problem| format!("{event_type}: link {problem}"))?;
                    }
                }
                Undecided::OnlyPayload { problem } if !has_source => {
                    return Err(format!(
                        "{event_type}: {problem}; if its events come from a source, set from_source: true"
                    ));
                }
                Undecided::Either { .. } | Undecided::OnlyPayload { .. } => {}
            }
        }
        Ok(self)
    }

    /// The catalogue of an installation with this file, and with these further types.
    pub fn with_extra(self, extra: impl IntoIterator<Item = EventType>) -> EventTypes {
        let types = match self.built_in {
            Some(false) => EventTypes::without_built_in(extra, self.descriptions),
            _ => EventTypes::with_descriptions(extra, self.descriptions),
        };
        types.with_messages(self.messages).with_links(self.links)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Catalogue {
    /// Whether the built-in types exist even if the file does not list them. Without it, an option decides.
    built_in: Option<bool>,
    event_types: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    event_type: String,
    #[serde(default, deserialize_with = "texts")]
    names: Option<Texts>,
    #[serde(default, deserialize_with = "texts")]
    uses: Option<Texts>,
    #[serde(default, deserialize_with = "texts")]
    message: Option<Texts>,
    link: Option<String>,
    sample: Option<Sample>,
    from_source: Option<bool>,
    schema: Option<Json>,
    deprecated: Option<bool>,
    plans: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Texts {
    en: String,
    /// Defaults to the English text.
    es: Option<String>,
}

/// Reads [`Texts`], or one text for all languages.
fn texts<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Texts>, D::Error> {
    struct Either;
    impl<'de> serde::de::Visitor<'de> for Either {
        type Value = Option<Texts>;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("a text, or an object with en and es")
        }

        fn visit_unit<E>(self) -> Result<Self::Value, E> {
            Ok(None)
        }

        fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
            Ok(Some(Texts { en: text.to_owned(), es: None }))
        }

        fn visit_map<A: serde::de::MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
            Texts::deserialize(serde::de::value::MapAccessDeserializer::new(map)).map(Some)
        }
    }
    deserializer.deserialize_any(Either)
}

/// Reads and validates the file. Its extension says whether it is JSON; otherwise, it is YAML.
pub fn read(path: &str) -> Result<EventTypesFile, String> {
    let text = input::read_text(path, FILE_BYTES_MAX).map_err(|problem| format!("{path:?} {problem}"))?;
    parse(&text, path.to_ascii_lowercase().ends_with(".json")).map_err(|problem| format!("{path:?}: {problem}"))
}

fn parse(text: &str, is_json: bool) -> Result<EventTypesFile, String> {
    let catalogue = if is_json { json::read(text).map_err(|mistake| mistake.to_string()) } else { read_yaml(text) }?;
    let count = catalogue.event_types.len();
    if count > ENTRIES_MAX {
        return Err(format!("the file has {count} event types; the maximum is {ENTRIES_MAX}"));
    }
    if catalogue.built_in == Some(false) && count == 0 {
        return Err("event_types is empty and built_in is false; list at least one event type".to_owned());
    }
    let mut names = BTreeSet::new();
    let mut file = EventTypesFile { built_in: catalogue.built_in, ..EventTypesFile::default() };
    for (index, mut entry) in catalogue.event_types.into_iter().enumerate() {
        let event_type = check::event_type(&clean(&entry.event_type))?;
        if !names.insert(event_type.clone()) {
            return Err(format!("{event_type}: is listed twice"));
        }
        let message = entry.message.take();
        let link = entry.link.take();
        let described = describe(event_type.clone(), entry, is_large(text, count));
        let (description, undecided) = described.map_err(|problem| format!("{event_type}: {problem}"))?;
        if let Some(Texts { en, es }) = message {
            let message = Translations { es: es.unwrap_or_else(|| en.clone()), en };
            check_message(&event_type, &message, &description.sample)?;
            file.messages.insert(event_type.to_string(), message);
        }
        if let Some(link) = link {
            let in_link = |problem| format!("{event_type}: link {problem}");
            let link = LinkTemplate::parse(&link).map_err(in_link)?;
            link.check(&[&description.sample]).map_err(in_link)?;
            file.links.insert(event_type.to_string(), link);
        }
        file.descriptions.push(description);
        file.undecided.extend(undecided.map(|undecided| (index, undecided)));
    }
    Ok(file)
}

fn is_large(text: &str, entries: usize) -> bool {
    text.len() > SMALL_BYTES_MAX || entries > SMALL_ENTRIES_MAX
}

fn read_yaml(text: &str) -> Result<Catalogue, String> {
    yaml::Document::parse(text).and_then(|document| document.read()).map_err(|mistake| mistake.to_string())
}

/// Validates an entry. What it leaves out stays as it is for a built-in type.
fn describe(event_type: EventType, entry: Entry, is_large: bool) -> Result<(Description, Option<Undecided>), String> {
    let known = KNOWN_EVENT_TYPES.iter().find(|known| known.event_type == event_type.as_str()).map(Description::from);
    let names = entry.names.map(|names| translations("names", names)).transpose()?;
    let names = names.or_else(|| Some(known.as_ref()?.names.clone())).ok_or("names is missing")?;
    let uses = entry.uses.map(|uses| translations("uses", uses)).transpose()?;
    let uses = uses.or_else(|| Some(known.as_ref()?.uses.clone())).unwrap_or_default();
    let schema = entry.schema.map(Schema::compile).transpose()?;
    let (sample, undecided) = match (entry.sample, known) {
        (Some(sample), _) => as_delivered(&event_type, sample, entry.from_source, schema.as_ref())?,
        (None, Some(known)) if entry.from_source != Some(true) => (matching(known.sample, schema.as_ref())?, None),
        (None, _) => return Err("sample is missing".to_owned()),
    };
    let description = Description {
        event_type,
        names,
        uses,
        sample,
        schema: schema.map(|schema| if is_large { Value::String(schema.json) } else { schema.value }),
        deprecated: entry.deprecated.unwrap_or_default(),
        plans: entry.plans.map(check_plans).transpose()?.unwrap_or_default(),
    };
    Ok((description, undecided))
}

fn translations(field: &str, Texts { en, es }: Texts) -> Result<Translations, String> {
    // YAML ends the text after `>` or `|` with a line break.
    let [en, es] = [&en, es.as_ref().unwrap_or(&en)].map(|text| text.trim_end_matches('\n').to_owned());
    for text in [&en, &es] {
        if text.trim().is_empty() || text.contains(char::is_control) || text.chars().count() > TEXT_CHARS_MAX {
            return Err(format!("{field} must be one line of 1 to {TEXT_CHARS_MAX} characters"));
        }
    }
    Ok(Translations { en, es })
}

fn check_message(event_type: &EventType, message: &Translations, sample: &str) -> Result<(), String> {
    ["en", "es"].into_iter().try_for_each(|language| {
        check_template(message.get(language), sample)
            .map_err(|problem| format!("{event_type}: message.{language} {problem}"))
    })
}

fn check_plans(plans: Vec<String>) -> Result<Vec<String>, String> {
    if plans.is_empty() {
        return Err("plans is empty; remove it if all plans include the event type".to_owned());
    }
    plans.iter().map(|plan| Plans::check_name(&clean(plan)).map_err(|problem| format!("plans: {problem}"))).collect()
}

/// The sample in the shape of a delivery, as far as the entry decides that.
fn as_delivered(
    event_type: &EventType,
    Sample(fields): Sample,
    from_source: Option<bool>,
    schema: Option<&Schema>,
) -> Result<(String, Option<Undecided>), String> {
    let has_added_fields = ADDED_FIELDS.iter().all(|added| fields.iter().any(|(name, _)| name == added));
    let payload = matching(object(&fields), schema);
    let own = complete_sample(event_type, fields).and_then(|own| matching(own, schema));
    match (from_source, own, payload) {
        (Some(true), _, payload) => Ok((payload?, None)),
        (Some(false), own, _) => Ok((own?, None)),
        (None, Ok(own), Ok(payload)) if !has_added_fields => Ok((own, Some(Undecided::Either { payload }))),
        (None, Ok(own), _) => Ok((own, None)),
        (None, Err(problem), Ok(payload)) => Ok((payload, Some(Undecided::OnlyPayload { problem }))),
        (None, Err(problem), Err(_)) if schema.is_some_and(Schema::requires_added_field) => Err(problem),
        (None, Err(_), Err(problem)) => Err(problem),
    }
}

/// Turns a sample into Recadero's own event. The same rules apply as for published events.
fn complete_sample(event_type: &EventType, mut fields: Vec<(String, Json)>) -> Result<String, String> {
    // The id is the last field, like that of the built-in samples, so that test events can replace it.
    let id = fields.iter().position(|(name, _)| name == "event_id").map(|index| fields.remove(index).1);
    let id = id.map_or(Ok(SAMPLE_ID.to_owned()), |Json(id)| serde_json::from_str(&id));
    let id = id.map_err(|_| "the sample's event_id is not a string")?;
    if let Some((_, Json(other))) = fields.iter().find(|(name, _)| name == "event_type")
        && *other != quoted(event_type.as_str())
    {
        return Err(format!("the sample's event_type is {other}"));
    }
    let body = object(&fields);
    let published = PublishedMessage {
        routing_key: event_type.as_str(),
        body: body.as_bytes(),
        content_encoding: None,
        message_id: Some(&id),
        workspace_id: Header::Text("sample"),
        contact_id: Header::Absent,
        traceparent: None,
    };
    let event = event::decode(&published, &EventTypes::new([event_type.clone()]), FILE_BYTES_MAX as usize);
    let event = event.map_err(|rejection| format!("the sample is not a valid event: {}", rejection.detail))?;
    Ok(String::from_utf8_lossy(&event.body).into_owned())
}

/// Returns the sample if it matches the schema.
fn matching(sample: String, schema: Option<&Schema>) -> Result<String, String> {
    let Some(schema) = schema else { return Ok(sample) };
    let event = serde_json::from_str(&sample).map_err(|error| format!("the sample cannot be read: {error}"))?;
    match schema.compiled.explain_difference(&event) {
        None => Ok(sample),
        Some(difference) => Err(format!("the sample does not match the schema: {difference}")),
    }
}

/// A valid schema.
struct Schema {
    json: String,
    value: Value,
    compiled: EventSchema,
}

impl Schema {
    fn compile(Json(mut json): Json) -> Result<Self, String> {
        let value: Value = serde_json::from_str(&json).map_err(|error| format!("schema cannot be read: {error}"))?;
        if !value.is_object() {
            return Err("schema is not an object".to_owned());
        }
        let compiled = EventSchema::compile(&value).map_err(|problem| format!("schema is invalid: {problem}"))?;
        json.shrink_to_fit();
        Ok(Self { json, value, compiled })
    }

    fn requires_added_field(&self) -> bool {
        let mut required = self.value["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
        required.any(|name| ADDED_FIELDS.contains(&name))
    }
}

/// A value as compact JSON. Unlike [`Value`], it keeps the order of the fields, in which people read a sample.
struct Json(String);

/// The fields of a sample, in their order.
struct Sample(Vec<(String, Json)>);

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

fn object(fields: &[(String, Json)]) -> String {
    let fields: Vec<_> = fields.iter().map(|(name, Json(value))| format!("{}:{value}", quoted(name))).collect();
    format!("{{{}}}", fields.join(","))
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor)
    }
}

impl<'de> Deserialize<'de> for Sample {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(SampleVisitor)
    }
}

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(Json(value.to_string()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Json, E> {
        Ok(Json(value.to_string()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Json, E> {
        Ok(Json(value.to_string()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Json, E> {
        Ok(Json(Value::from(value).to_string()))
    }

    fn visit_str<E>(self, value: &str) -> Result<Json, E> {
        Ok(Json(quoted(value)))
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json("null".to_owned()))
    }

    fn visit_none<E>(self) -> Result<Json, E> {
        Ok(Json("null".to_owned()))
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Json, D::Error> {
        Json::deserialize(deserializer)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Json, A::Error> {
        let mut texts = Vec::new();
        while let Some(Json(text)) = elements.next_element()? {
            texts.push(text);
        }
        Ok(Json(format!("[{}]", texts.join(","))))
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Json, A::Error> {
        SampleVisitor.visit_map(fields).map(|Sample(fields)| Json(object(&fields)))
    }
}

struct SampleVisitor;

impl<'de> Visitor<'de> for SampleVisitor {
    type Value = Sample;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Sample, A::Error> {
        let mut fields = Vec::new();
        while let Some(field) = entries.next_entry()? {
            fields.push(field);
        }
        Ok(Sample(fields))
    }
}

#[cfg(test)]
mod tests;
