//! The file with the sources (`RECADERO_SOURCES_FILE`), in YAML or JSON. `docs/examples/sources.yaml` is an example.
//!
//! An error names the file, the line, the field and the reason.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use recadero_amqp::topology::Topology;
use recadero_core::events::message::WORKSPACE_HEADER;
use recadero_core::events::sources::{Format, Mapping, Origin, Origins, Property, Source, Sources};
use recadero_core::ids::{EVENT_TYPE_RULE, EventType, WORKSPACE_RULE, WorkspaceId};
use recadero_core::json::{POINTER_BYTES_MAX, Pointer};
use recadero_core::parsing::input::json;
use recadero_core::parsing::input::mistake::Mistake;
use recadero_core::parsing::input::typed::{choice, clean};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::ConfigError;
use crate::input::{self, yaml};

/// The maximum size of the file. A ConfigMap of Kubernetes cannot be larger.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The maximum number of binding keys in the file. Each is bound again in every check of the topology.
const KEYS_MAX: usize = 1_024;

/// The maximum length of an exchange's name, a binding key and a header's name in AMQP, in bytes.
const NAME_BYTES_MAX: usize = 255;

/// The maximum number of places that an id is made of.
const ID_PARTS_MAX: usize = 8;

const PLACES: &str = "body, header, property, routing_key and value";

/// The `event_id` of a source whose messages have none.
const RANDOM: &str = "random";

/// The only value of `unknown_types`.
const IGNORE: &str = "ignore";

const KEYS_ADVICE: &str = "customers get whatever the keys let in, so list the routing keys that are meant for them, as \
    in keys: [\"order.*\"], or write keys: [\"#\"] for all messages of a topic or fanout exchange. Add unknown_types: \
    ignore to pass on only the types that you have described";

const EVENT_ID_ADVICE: &str = "say where a message has its id, as in event_id: {property: message_id}. If it has none, \
    write event_id: random, and customers get a repeated message twice, under two ids";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    sources: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    exchange: String,
    keys: Option<Vec<String>>,
    published_to: Option<Vec<String>>,
    format: Option<String>,
    types: Option<BTreeMap<String, String>>,
    unknown_types: Option<String>,
    workspace: Option<Place>,
    event_type: Option<Place>,
    event_id: Option<Places>,
    order_key: Option<Place>,
    payload: Option<Place>,
}

/// Exactly one field is set.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Place {
    body: Option<String>,
    header: Option<String>,
    property: Option<String>,
    routing_key: Option<String>,
    value: Option<String>,
}

/// One place, a list of them, or a word in their stead.
enum Places {
    Word(String),
    One(Place),
    List(Vec<Place>),
}

/// A derived implementation would not say which field of a place is wrong.
impl<'de> Deserialize<'de> for Places {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Places;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "an object, a list of objects or {RANDOM}")
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<Places, E> {
                Ok(Places::Word(word.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Places, A::Error> {
                Place::deserialize(MapAccessDeserializer::new(map)).map(Places::One)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Places, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Places::List)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

/// A field of an entry, and what is wrong with it.
type Problem = (String, String);

/// Reads and validates the file, if there is one.
pub fn read(path: Option<&str>, topology: &Topology) -> Result<Sources, ConfigError> {
    let Some(path) = path else { return Ok(Sources::default()) };
    let refuse = |problem| ConfigError::new("sources-file", problem);
    let text = input::read_text(path, FILE_BYTES_MAX).map_err(|problem| refuse(format!("{path:?} {problem}")))?;
    let is_json = path.to_ascii_lowercase().ends_with(".json");
    parse(&text, is_json, topology).map_err(|mistake| refuse(format!("{path:?}: {mistake}")))
}

fn parse(text: &str, is_json: bool, topology: &Topology) -> Result<Sources, Mistake> {
    if is_json {
        // This reader explains mistakes in the syntax of JSON. The other one knows the line of each field.
        json::read::<IgnoredAny>(text)?;
    }
    let document = yaml::Document::parse(text)?;
    let (mut sources, mut bindings) = (Vec::new(), BTreeSet::new());
    for (index, entry) in document.read::<File>()?.sources.into_iter().enumerate() {
        let mistake = |(field, sentence): Problem| document.mistake(format!("sources[{index}].{field}"), sentence);
        let source = source(entry, topology).map_err(mistake)?;
        if let Some(key) = source.keys.iter().find(|key| !bindings.insert((source.exchange.clone(), (*key).clone()))) {
            let sentence = format!("{key:?} is listed twice for this exchange; a message has only one mapping");
            return Err(mistake(problem("keys", sentence)));
        }
        if bindings.len() > KEYS_MAX {
            return Err(mistake(problem("keys", format!("the file has more than {KEYS_MAX} keys; use * and #"))));
        }
        sources.push(source);
    }
    Ok(Sources::new(sources))
}

fn problem(field: &str, sentence: impl Into<String>) -> Problem {
    (field.to_owned(), sentence.into())
}

fn source(mut entry: Entry, topology: &Topology) -> Result<Source, Problem> {
    let exchange = name(&entry.exchange).map_err(|sentence| problem("exchange", sentence))?;
    if topology.has_exchange(&exchange) {
        return Err(problem("exchange", "belongs to Recadero; name the exchange that your services publish to"));
    }
    let keys = check_keys(entry.keys.as_deref())?;
    let format = entry.format.take().map(|text| one_of(&text, Format::ALL, Format::as_str)).transpose();
    let format = format.map_err(|sentence| problem("format", sentence))?;
    let types = new_names(entry.types.take().unwrap_or_default())?;
    let published_to = other_exchanges(&entry.published_to.take().unwrap_or_default(), topology)?;
    let ignores_unknown_types = ignores_unknown_types(entry.unknown_types.as_deref())?;
    let mut id_parts = id_parts(entry.event_id.take(), format)?.into_iter();
    let origins = origins(entry, format, id_parts.next())?;
    if topology.queues > 1 && origins.workspace != Origin::Header(WORKSPACE_HEADER.to_owned()) {
        let sentence = format!(
            "must be {{header: {WORKSPACE_HEADER}}}, because RECADERO_AMQP_QUEUES is {} and RabbitMQ chooses the queue by \
             that header; publish it, or use one queue",
            topology.queues
        );
        return Err(problem("workspace", sentence));
    }
    let mapping = Mapping::new(origins)
        .with_id_parts(id_parts.collect())
        .with_types(types)
        .with_published_to(published_to)
        .with_unknown_types_ignored(ignores_unknown_types);
    Ok(Source { exchange, keys, mapping: format.into_iter().fold(mapping, Mapping::with_format) })
}

fn ignores_unknown_types(value: Option<&str>) -> Result<bool, Problem> {
    match value {
        None => Ok(false),
        Some(text) if is_word(text, IGNORE) => Ok(true),
        Some(_) => {
            let sentence = format!("must be {IGNORE}; remove it to let RECADERO_UNKNOWN_EVENT_TYPES decide");
            Err(problem("unknown_types", sentence))
        }
    }
}

fn is_word(text: &str, word: &'static str) -> bool {
    one_of(text, [word], |word| word).is_ok()
}

fn new_names(types: BTreeMap<String, String>) -> Result<BTreeMap<String, EventType>, Problem> {
    let check = |(old, new): (String, String)| match EventType::parse(&clean(&new)) {
        _ if old.is_empty() => Err(problem("types", "has an empty name; a message without a type cannot be renamed")),
        // YAML reads "App\events" as App, an escape character, and vents.
        _ if old.contains(char::is_control) => {
            Err(problem("types", format!("has a control character in {old:?}; write such a name in single quotes")))
        }
        Some(new) => Ok((old, new)),
        None => Err(problem("types", format!("renames {old:?} to {new:?}, but {EVENT_TYPE_RULE}"))),
    };
    types.into_iter().map(check).collect()
}

fn other_exchanges(patterns: &[String], topology: &Topology) -> Result<Vec<String>, Problem> {
    let check = |(index, pattern): (usize, &String)| {
        let pattern = name(pattern).and_then(|pattern| match topology.has_exchange(&pattern) {
            true => Err("belongs to Recadero; name an exchange that your services publish to".to_owned()),
            false => Ok(pattern),
        });
        pattern.map_err(|sentence| problem(&format!("published_to[{index}]"), sentence))
    };
    patterns.iter().enumerate().map(check).collect()
}

/// Where the parts of the id are. Random ids have none.
fn id_parts(places: Option<Places>, format: Option<Format>) -> Result<Vec<Origin>, Problem> {
    let Some(places) = places else {
        let missing = || problem("event_id", format!("is missing; {EVENT_ID_ADVICE}"));
        return Ok(vec![format.and_then(Format::event_id).ok_or_else(missing)?]);
    };
    let parts = match places {
        Places::Word(word) if is_word(&word, RANDOM) => return Ok(Vec::new()),
        Places::Word(_) => return Err(problem("event_id", format!("is no place; {EVENT_ID_ADVICE}"))),
        Places::One(place) => vec![origin("event_id", place)?],
        Places::List(places) if (1..=ID_PARTS_MAX).contains(&places.len()) => {
            let part = |(index, place)| origin(&format!("event_id[{index}]"), place);
            places.into_iter().enumerate().map(part).collect::<Result<_, _>>()?
        }
        Places::List(_) => return Err(problem("event_id", format!("must list 1 to {ID_PARTS_MAX} places"))),
    };
    if parts.iter().all(|part| matches!(part, Origin::Value(_))) {
        let sentence =
            format!("cannot be a constant, because all events but the first would be duplicates; {EVENT_ID_ADVICE}");
        return Err(problem("event_id", sentence));
    }
    Ok(parts)
}

fn check_keys(keys: Option<&[String]>) -> Result<Vec<String>, Problem> {
    let keys = keys.ok_or_else(|| problem("keys", format!("is missing; {KEYS_ADVICE}")))?;
    if keys.is_empty() {
        return Err(problem("keys", format!("is empty; {KEYS_ADVICE}")));
    }
    // The empty key is common for fanout exchanges.
    let check = |(index, key): (usize, &String)| match key.as_str() {
        "" => Ok(String::new()),
        key => name(key).map_err(|sentence| problem(&format!("keys[{index}]"), sentence)),
    };
    keys.iter().enumerate().map(check).collect()
}

/// What the entry says, and otherwise what its format says.
fn origins(entry: Entry, format: Option<Format>, event_id: Option<Origin>) -> Result<Origins, Problem> {
    let read = |field, place: Option<Place>| place.map(|place| origin(field, place)).transpose();
    let (workspace, event_type) = (read("workspace", entry.workspace)?, read("event_type", entry.event_type)?);
    let order_key = read("order_key", entry.order_key)?;
    let payload = match read("payload", entry.payload)? {
        None => None,
        Some(Origin::Body(pointer)) => Some(pointer),
        Some(_) => return Err(problem("payload", "must come from the body, as in {body: /data}")),
    };
    check_constants(workspace.as_ref(), event_type.as_ref())?;
    let advice = "is missing; say where it is, as in {body: /tenant/id} or {header: workspace_id}";
    let workspace = workspace.ok_or_else(|| problem("workspace", advice))?;
    let Some(format) = format else {
        let advice = "is missing; say where it is, as in {routing_key: true}, or set format";
        let event_type = event_type.ok_or_else(|| problem("event_type", advice))?;
        return Ok(Origins {
            workspace,
            event_type,
            event_id,
            order_key,
            payload: payload.unwrap_or_else(Pointer::root),
        });
    };
    let ready = format.origins(workspace);
    Ok(Origins {
        workspace: ready.workspace,
        event_type: event_type.unwrap_or(ready.event_type),
        event_id,
        order_key: order_key.or(ready.order_key),
        payload: payload.unwrap_or(ready.payload),
    })
}

/// Refuses constants with which every message would be rejected or discarded.
fn check_constants(workspace: Option<&Origin>, event_type: Option<&Origin>) -> Result<(), Problem> {
    match (workspace, event_type) {
        (Some(Origin::Value(text)), _) if WorkspaceId::parse(text).is_none() => {
            Err(problem("workspace.value", format!("is not valid; {WORKSPACE_RULE}")))
        }
        (_, Some(Origin::Value(text))) if EventType::parse(text).is_none() => {
            Err(problem("event_type.value", "must have 1 to 128 characters of A-Z a-z 0-9 . _ -"))
        }
        _ => Ok(()),
    }
}

fn origin(field: &str, Place { body, header, property, routing_key, value }: Place) -> Result<Origin, Problem> {
    let given = [
        body.map(|text| ("body", pointer(&text, field == "payload").map(Origin::Body))),
        header.map(|text| ("header", name(&text).map(Origin::Header))),
        property.map(|text| ("property", one_of(&text, Property::ALL, Property::as_str).map(Origin::Property))),
        routing_key.map(|text| ("routing_key", part_of_routing_key(&text))),
        value.map(|text| ("value", Ok(Origin::Value(text)))),
    ];
    let mut given = given.into_iter().flatten();
    match (given.next(), given.next()) {
        (Some((place, origin)), None) => origin.map_err(|sentence| problem(&format!("{field}.{place}"), sentence)),
        (Some((first, _)), Some((second, _))) => {
            Err(problem(field, format!("has both {first} and {second}; remove one")))
        }
        (None, _) => Err(problem(field, format!("must have one of {PLACES}"))),
    }
}

fn pointer(text: &str, may_be_root: bool) -> Result<Pointer, String> {
    Pointer::parse(text).filter(|pointer| may_be_root || !pointer.is_root()).ok_or_else(|| {
        format!(
            "must be a JSON pointer of at most {POINTER_BYTES_MAX} bytes, such as /tenant/id; in a name, write ~ as ~0 \
             and / as ~1"
        )
    })
}

fn part_of_routing_key(text: &str) -> Result<Origin, String> {
    match (text.eq_ignore_ascii_case("true"), text.parse::<u8>()) {
        (true, _) => Ok(Origin::RoutingKey),
        (false, Ok(number)) => Ok(Origin::Segment(number.into())),
        (false, Err(_)) => Err("must be true for the whole key, or the number of a segment, from 0".to_owned()),
    }
}

fn name(text: &str) -> Result<String, String> {
    let text = clean(text);
    let is_valid = (1..=NAME_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control);
    if is_valid { Ok(text.to_string()) } else { Err(format!("must be one line of 1 to {NAME_BYTES_MAX} bytes")) }
}

fn one_of<T: Copy, const N: usize>(text: &str, all: [T; N], name: fn(T) -> &'static str) -> Result<T, String> {
    choice(text, all, |it| name(*it)).ok_or_else(|| format!("must be one of {}", all.map(name).join(", ")))
}

#[cfg(test)]
mod tests;
