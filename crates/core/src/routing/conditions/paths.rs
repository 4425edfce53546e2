//! Finds the paths at which a pattern cannot match: events are not known to have them, or have another kind of value there.
//! Such a path is usually a mistake that keeps every event from the endpoint. It is no error, because a sample shows neither
//! optional fields nor all kinds of values.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use serde_json::Value;

use super::matching::{FieldPattern, FieldPatterns};
use super::value_set::ValueSet;
use crate::events::event_types::Description;
use crate::ids::EventType;

/// The number of a schema's parts that are looked at. A schema that refers to itself has no end.
const SCHEMA_PARTS_MAX: usize = 2_000;

/// Stands for any name in a known path.
const ANY_NAME: &str = "*";

/// A path at which a pattern cannot match, according to the sample and the schema of the event type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PathWarning {
    /// The type that the pattern is for.
    pub event_type: EventType,
    /// The path, such as `message.type`.
    pub path: String,
    pub mismatch: Mismatch,
}

/// Why a pattern cannot match at a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mismatch {
    /// Events are not known to have the path.
    UnknownPath {
        /// The most similar path that is known.
        nearest: String,
    },
    /// Events have this kind of value there, and the pattern tests for another.
    OtherKind(ValueKind),
}

/// The kinds of values that tests tell apart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ValueKind {
    Text,
    Number,
    Boolean,
}

const ALL_KINDS: [ValueKind; 3] = [ValueKind::Text, ValueKind::Number, ValueKind::Boolean];

/// The paths that events have, with the kinds of their values. Null and an empty list show no kind.
type KnownPaths = BTreeMap<String, BTreeSet<ValueKind>>;

impl fmt::Display for PathWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { event_type, path, mismatch } = self;
        write!(f, "conditions.{event_type}: events of this type have ")?;
        let (kind, advice) = match mismatch {
            Mismatch::UnknownPath { nearest } => return write!(f, "no known value at {path}; did you mean {nearest}?"),
            Mismatch::OtherKind(ValueKind::Text) => {
                ("a string", "use values in quotes, because numeric needs a number")
            }
            Mismatch::OtherKind(ValueKind::Number) => ("a number", "use numbers without quotes, or numeric"),
            Mismatch::OtherKind(ValueKind::Boolean) => ("a boolean", "use true or false without quotes"),
        };
        write!(f, "{kind} at {path}, which this condition never matches; {advice}")
    }
}

pub(super) fn warnings(pattern: &FieldPatterns, description: &Description) -> Vec<PathWarning> {
    let mut known = KnownPaths::new();
    add_of_sample(&serde_json::from_str(&description.sample).unwrap_or_default(), "", &mut known);
    if let Some(schema) = description.parsed_schema() {
        add_of_schema(&schema, &mut known);
    }
    let mut tested = Vec::new();
    add_tested(pattern, "", &mut tested);
    // A path can be tested several times, and gets one warning.
    let mut mismatches = BTreeMap::new();
    for (path, values) in tested {
        if let Some(mismatch) = mismatch(&path, values, &known) {
            mismatches.insert(path, mismatch);
        }
    }
    let warning = |(path, mismatch)| PathWarning { event_type: description.event_type.clone(), path, mismatch };
    mismatches.into_iter().map(warning).collect()
}

fn mismatch(path: &str, values: &ValueSet, known: &KnownPaths) -> Option<Mismatch> {
    let same: Vec<_> = known.iter().filter(|(known, _)| is_same(path, known)).collect();
    if same.is_empty() {
        let nearest = known.keys().min_by_key(|known| distance(path, known))?.clone();
        return Some(Mismatch::UnknownPath { nearest });
    }
    let kinds: Vec<_> = same.into_iter().flat_map(|(_, kinds)| kinds).copied().collect();
    if kinds.iter().any(|kind| values.can_match(*kind)) {
        return None;
    }
    kinds.first().copied().map(Mismatch::OtherKind)
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

fn add_tested<'a>(pattern: &'a FieldPatterns, path: &str, paths: &mut Vec<(String, &'a ValueSet)>) {
    for (name, field) in &pattern.fields {
        let path = join(path, &String::from_utf8_lossy(name));
        match field {
            FieldPattern::Object(inner) => add_tested(inner, &path, paths),
            FieldPattern::AnyOf(values) => paths.push((path, values)),
        }
    }
    pattern.alternatives.iter().flatten().for_each(|alternative| add_tested(alternative, path, paths));
}

fn add_of_sample(sample: &Value, path: &str, paths: &mut KnownPaths) {
    match sample {
        Value::Object(members) => {
            members.iter().for_each(|(name, value)| add_of_sample(value, &join(path, name), paths))
        }
        Value::Array(elements) if !elements.is_empty() => {
            elements.iter().for_each(|element| add_of_sample(element, path, paths));
        }
        _ => paths.entry(path.to_owned()).or_default().extend(kind_of(sample)),
    }
}

fn kind_of(value: &Value) -> Option<ValueKind> {
    match value {
        Value::String(_) => Some(ValueKind::Text),
        Value::Number(_) => Some(ValueKind::Number),
        Value::Bool(_) => Some(ValueKind::Boolean),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Goes breadth first, so that the limit only leaves out the deepest paths.
fn add_of_schema(root: &Value, paths: &mut KnownPaths) {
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
            let path = if schema["type"] == "object" { join(&path, ANY_NAME) } else { path };
            paths.entry(path).or_default().extend(allowed_kinds(&schema["type"]));
        }
    }
}

/// The kinds that the keyword `type` of a schema allows.
fn allowed_kinds(keyword: &Value) -> Vec<ValueKind> {
    if let Some(names) = keyword.as_array() {
        return names.iter().flat_map(allowed_kinds).collect();
    }
    match keyword.as_str() {
        Some("string") => vec![ValueKind::Text],
        Some("number" | "integer") => vec![ValueKind::Number],
        Some("boolean") => vec![ValueKind::Boolean],
        Some("null") => Vec::new(),
        _ => ALL_KINDS.to_vec(),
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
