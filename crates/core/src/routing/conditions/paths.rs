//! Finds the paths of a pattern that events are not known to have. Such a path is usually a mistake that keeps every
//! event from the endpoint. It is no error, because a sample does not show optional fields.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use serde_json::Value;

use super::matching::{FieldPattern, FieldPatterns};
use crate::events::event_types::Description;
use crate::ids::EventType;

/// The number of a schema's parts that are looked at. A schema that refers to itself has no end.
const SCHEMA_PARTS_MAX: usize = 2_000;

/// Stands for any name in a known path.
const ANY_NAME: &str = "*";

/// A path of a pattern at which neither the sample nor the schema of the event type has a value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnknownPath {
    /// The type that the pattern is for.
    pub event_type: EventType,
    /// The path, such as `message.type`.
    pub path: String,
    /// The most similar path that is known.
    pub nearest: String,
}

impl fmt::Display for UnknownPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { event_type, path, nearest } = self;
        write!(f, "conditions.{event_type}: events of this type have no known value at {path}; did you mean {nearest}?")
    }
}

pub(super) fn unknown(pattern: &FieldPatterns, description: &Description) -> Vec<UnknownPath> {
    let (mut tested, mut known) = (BTreeSet::new(), BTreeSet::new());
    add_tested(pattern, "", &mut tested);
    add_of_sample(&serde_json::from_str(&description.sample).unwrap_or_default(), "", &mut known);
    if let Some(schema) = description.parsed_schema() {
        add_of_schema(&schema, &mut known);
    }
    tested.retain(|path| !known.iter().any(|known| is_same(path, known)));
    let with_nearest = |path: String| {
        let nearest = known.iter().min_by_key(|known| distance(&path, known))?.clone();
        Some(UnknownPath { event_type: description.event_type.clone(), path, nearest })
    };
    tested.into_iter().filter_map(with_nearest).collect()
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

fn add_tested(pattern: &FieldPatterns, path: &str, paths: &mut BTreeSet<String>) {
    for (name, field) in &pattern.fields {
        let path = join(path, &String::from_utf8_lossy(name));
        match field {
            FieldPattern::Object(inner) => add_tested(inner, &path, paths),
            FieldPattern::AnyOf(_) => drop(paths.insert(path)),
        }
    }
    pattern.alternatives.iter().flatten().for_each(|alternative| add_tested(alternative, path, paths));
}

fn add_of_sample(sample: &Value, path: &str, paths: &mut BTreeSet<String>) {
    match sample {
        Value::Object(members) => {
            members.iter().for_each(|(name, value)| add_of_sample(value, &join(path, name), paths))
        }
        Value::Array(elements) if !elements.is_empty() => {
            elements.iter().for_each(|element| add_of_sample(element, path, paths));
        }
        _ => drop(paths.insert(path.to_owned())),
    }
}

/// Goes breadth first, so that the limit only leaves out the deepest paths.
fn add_of_schema(root: &Value, paths: &mut BTreeSet<String>) {
    let mut queue = VecDeque::from([(root, String::new())]);
    for _ in 0..SCHEMA_PARTS_MAX {
        let Some((schema, path)) = queue.pop_front() else { return };
        let members = |keyword: &str| schema[keyword].as_object().into_iter().flatten();
        let list = |keyword: &'static str| schema[keyword].as_array().into_iter().flatten();
        let nested = |keyword: &'static str| Some(&schema[keyword]).filter(|nested| nested.is_object());
        let target = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
        let at_same_path = (["allOf", "anyOf", "oneOf", "prefixItems"].into_iter().flat_map(list))
            .chain(["items", "then", "else"].into_iter().filter_map(nested))
            .chain(target);
        let with_any_name = members("patternProperties").map(|(_, inner)| inner).chain(nested("additionalProperties"));
        let queued = queue.len();
        queue.extend(at_same_path.map(|inner| (inner, path.clone())));
        queue.extend(members("properties").map(|(name, inner)| (inner, join(&path, name))));
        queue.extend(with_any_name.map(|inner| (inner, join(&path, ANY_NAME))));
        if queue.len() == queued && !path.is_empty() {
            paths.insert(if schema["type"] == "object" { join(&path, ANY_NAME) } else { path });
        }
    }
}

fn is_same(path: &str, known: &str) -> bool {
    let (names, known) = (path.split('.'), known.split('.'));
    names.clone().count() == known.clone().count()
        && names.zip(known).all(|(name, known)| known == name || known == ANY_NAME)
}

/// Least for a path that only lacks some names, as `message.type` lacks one of `message.message.type`.
fn distance(path: &str, known: &str) -> (bool, usize) {
    let (path, known) = (path.to_lowercase(), known.to_lowercase());
    let mut known_names = known.split('.');
    let only_lacks_names = path.split('.').all(|name| known_names.any(|known| known == name));
    (!only_lacks_names, strsim::osa_distance(&path, &known))
}
