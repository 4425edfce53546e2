//! Keeps the fields that a later release has added to a record in JSON, when this release changes the record.
//!
//! The fields that this release knows are those that it writes again after reading the record. Values are moved as text,
//! because patterns have to keep their numbers as written.
//!
//! Rejected: a map of other fields in each type. The types are public, and the memory store has no use for it.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::{RawValue, to_raw_value};

use crate::encoding::json::to_json;

/// The field by which a changed element of a list is recognised. Routes have it.
const IDENTITY: &str = "endpoint";

type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// The JSON of a record that replaces `stored`, with the fields of `stored` that its type lacks.
pub(crate) fn to_json_over<T: Serialize + DeserializeOwned>(record: &T, stored: &[u8]) -> Vec<u8> {
    let merged = || {
        let stored: &RawValue = serde_json::from_slice(stored).ok()?;
        let known = to_raw_value(&serde_json::from_str::<T>(stored.get()).ok()?).ok()?;
        Some(merge(stored, &known, &to_raw_value(record).ok()?))
    };
    merged().map_or_else(|| to_json(record), |json| json.get().into())
}

/// `known` is what this release understands of `stored`, and `new` is what it has made of that.
fn merge(stored: &RawValue, known: &RawValue, new: &RawValue) -> Box<RawValue> {
    if stored.get() == known.get() {
        return new.to_owned();
    }
    if known.get() == new.get() {
        return stored.to_owned();
    }
    merge_objects(stored, known, new).or_else(|| merge_lists(stored, known, new)).unwrap_or_else(|| new.to_owned())
}

fn merge_objects(stored: &RawValue, known: &RawValue, new: &RawValue) -> Option<Box<RawValue>> {
    let (stored, known, new) = (fields(stored)?, fields(known)?, fields(new)?);
    let unknown = stored.iter().filter(|(name, _)| !known.contains_key(*name));
    let mut merged: BTreeMap<_, _> = unknown.map(|(name, value)| (name, (*value).to_owned())).collect();
    for (name, value) in &new {
        let before = stored.get(name).zip(known.get(name));
        merged.insert(name, before.map_or_else(|| (*value).to_owned(), |(stored, known)| merge(stored, known, value)));
    }
    to_raw_value(&merged).ok()
}

fn merge_lists(stored: &RawValue, known: &RawValue, new: &RawValue) -> Option<Box<RawValue>> {
    let (stored, known, new) = (elements(stored)?, elements(known)?, elements(new)?);
    if stored.len() != known.len() {
        return None;
    }
    let before: BTreeMap<_, _> =
        known.iter().zip(stored).map(|(known, stored)| (identity(known), (stored, known))).collect();
    let merged = new.into_iter().map(|element| match before.get(identity(element)) {
        Some((stored, known)) => merge(stored, known, element),
        None => element.to_owned(),
    });
    to_raw_value(&merged.collect::<Vec<_>>()).ok()
}

fn identity(element: &RawValue) -> &str {
    fields(element).and_then(|mut fields| fields.remove(IDENTITY)).unwrap_or(element).get()
}

fn fields(object: &RawValue) -> Option<Fields<'_>> {
    serde_json::from_str(object.get()).ok()
}

fn elements(list: &RawValue) -> Option<Vec<&RawValue>> {
    serde_json::from_str(list.get()).ok()
}

#[cfg(test)]
mod tests {
    use recadero_core::routing::route::Routing;
    use recadero_core::store::records::Workspace;
    use serde_json::{Value, json};

    use super::*;

    fn changed<T: Serialize + DeserializeOwned>(stored: &Value, change: impl FnOnce(&mut T)) -> Value {
        let mut record: T = serde_json::from_value(stored.clone()).unwrap();
        change(&mut record);
        serde_json::from_slice(&to_json_over(&record, stored.to_string().as_bytes())).unwrap()
    }

    #[test]
    fn unknown_fields_stay_and_known_ones_are_changed_or_removed() {
        let workspace = |plan: &str, log_days: u16| {
            let retention = json!({"deletes_payloads": false, "log_days": log_days, "later": 1});
            json!({"plan": plan, "name": "", "notify": [], "locale": "en", "retention": retention, "later": [2]})
        };
        let mut stored = workspace("a", 1);
        stored["rate"] = json!({"events": 1, "per_seconds": 1, "burst": 1});
        let new = changed(&stored, |workspace: &mut Workspace| {
            (workspace.plan, workspace.rate, workspace.retention.log_days) = ("b".to_owned(), None, Some(2));
        });
        assert_eq!(new, workspace("b", 2));
    }

    #[test]
    fn a_route_keeps_its_unknown_fields_when_it_or_another_one_changes() {
        let route =
            |id: &str, lanes: u16| json!({"endpoint": id, "events": [], "layout": 1, "lanes": lanes, "later": id});
        let stored = json!({"version": 1, "plan": null, "routes": [route("a", 1), route("b", 1), route("c", 1)]});
        let new = changed(&stored, |routing: &mut Routing| {
            routing.routes.remove(0);
            routing.routes[0].lanes = 2;
        });
        assert_eq!(new["routes"], json!([route("b", 2), route("c", 1)]));
    }
}
