//! The conditions of an endpoint as fields of the form.
//!
//! The usual conditions have fields of their own. Everything else is shown as a pattern in JSON next to them, so the form
//! never loses a condition that was set with the API.

use std::collections::BTreeMap;

use recadero_api::{Code, Problem, ProblemReason};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::routing::categories::{Category, CategoryField};
use recadero_core::routing::conditions::{Conditions, PatternError, PatternJson, PatternProblem};
use serde_json::{Map, Value, json};

use crate::access::form::FormData;
use crate::layout::problem;
use crate::texts::{Text, Texts};

/// The longest value that a field suggests, in characters.
const SUGGESTED_CHARS_MAX: usize = 60;

/// A usual condition: the value at a path must be one of several texts.
struct Usual {
    name: &'static str,
    label: fn(&Texts) -> Text,
    path: &'static [&'static str],
    values: Values,
}

/// What the values of a field are.
#[derive(Clone, Copy)]
enum Values {
    /// The platform's words, which are in lower case and have no punctuation.
    Keywords,
    /// Names that people have chosen.
    Names,
}

impl Values {
    /// The values in what a person has typed.
    fn read(self, typed: &str) -> Vec<String> {
        let typed = match self {
            Self::Keywords => typed.to_lowercase().replace([';', '，', '；', '、'], ","),
            Self::Names => typed.to_owned(),
        };
        typed.split(',').map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned).collect()
    }

    /// A list of texts, as the form shows it. `None` if the form would read that as something else.
    fn show(self, value: &Value) -> Option<String> {
        let texts: Vec<_> = value.as_array()?.iter().map(Value::as_str).collect::<Option<_>>()?;
        Some(texts.join(", ")).filter(|shown| self.read(shown) == texts && !shown.contains(char::is_control))
    }
}

impl Usual {
    fn of(field: CategoryField) -> Self {
        let (name, label): (_, fn(&Texts) -> Text) = match field {
            CategoryField::MessageType => ("message_type", |texts| texts.conditions.message_type),
            CategoryField::Channel => ("channel", |texts| texts.conditions.channel),
            CategoryField::Sender => ("sender", |texts| texts.conditions.sender),
            CategoryField::ClosedBy => ("closed_by", |texts| texts.conditions.closed_by),
            CategoryField::Tag => ("tag", |texts| texts.conditions.tag),
        };
        let values = if field == CategoryField::Tag { Values::Names } else { Values::Keywords };
        Self { name, label, path: field.path(), values }
    }

    /// The name of the form's field, and what to type into it to select a value. `None` if it would be read as another.
    fn suggest(&self, event_type: &str, value: &Value) -> Option<(String, String)> {
        let shown = self.values.show(&json!([value]))?;
        (shown.chars().count() <= SUGGESTED_CHARS_MAX).then(|| (field_name(event_type, self.name), shown))
    }
}

/// The field that says whether a tag was added. It has choices instead of a text.
const TAG_ACTION: &str = "action";

/// The type of events about tags.
const TAG_TYPE: &str = "contact.tag.updated";

fn usual(event_type: &str) -> Vec<Usual> {
    CategoryField::of_type(event_type).iter().copied().map(Usual::of).collect()
}

pub fn has_usual_fields(event_type: &str) -> bool {
    !usual(event_type).is_empty()
}

/// The paths that the fields of a type are about, with their labels.
pub fn usual_paths(texts: &Texts, event_type: &str) -> Vec<(&'static [&'static str], Text)> {
    usual(event_type).iter().map(|usual| (usual.path, (usual.label)(texts))).collect()
}

/// What to type into each field, by its name, to select this event. A value that the field would read as another is left out.
pub fn usual_values(event_type: &str, body: &Value) -> Vec<(String, String)> {
    usual(event_type).iter().filter_map(|usual| usual.suggest(event_type, value_at(body, usual.path)?)).collect()
}

/// The same for the events of a category.
pub fn category_value(category: &Category) -> Option<(String, String)> {
    Usual::of(category.field).suggest(category.event_type.as_str(), &json!(category.value))
}

pub fn category_label(texts: &Texts, field: CategoryField) -> Text {
    (Usual::of(field).label)(texts)
}

pub fn value_at<'a>(body: &'a Value, path: &[&str]) -> Option<&'a Value> {
    path.iter().try_fold(body, |value, name| value.get(*name))
}

/// The patterns for added and removed tags, with their names in the form.
fn tag_actions() -> [(&'static str, Value); 2] {
    [("added", json!(["add"])), ("removed", json!([{"anything-but": ["add"]}]))]
}

/// The condition for an event type, as the form shows it.
#[derive(Clone, Default)]
pub struct ConditionFields {
    /// The names, labels and values of the fields for usual conditions.
    pub fields: Vec<ConditionField>,
    /// `added`, `removed` or empty. `None` if the type is not about tags.
    pub tag_action: Option<String>,
    /// Whatever the fields cannot show, as JSON.
    pub pattern: String,
}

#[derive(Clone)]
pub struct ConditionField {
    pub name: String,
    pub label: fn(&Texts) -> Text,
    pub value: String,
}

/// The name of a form field, such as `condition/message.sent/channel`.
pub fn field_name(event_type: &str, name: &str) -> String {
    format!("condition/{event_type}/{name}")
}

impl ConditionFields {
    pub fn is_empty(&self) -> bool {
        let has_action = self.tag_action.as_ref().is_some_and(|action| !action.is_empty());
        !has_action && self.pattern.is_empty() && self.fields.iter().all(|field| field.value.is_empty())
    }

    /// The labels and values of the fields that are filled in, without the pattern.
    pub fn in_words(&self, texts: &Texts) -> Vec<(Text, String)> {
        let filled = self.fields.iter().filter(|field| !field.value.is_empty());
        let action = match self.tag_action.as_deref() {
            Some("added") => Some(texts.conditions.tag_added),
            Some("removed") => Some(texts.conditions.tag_removed),
            _ => None,
        };
        let action = action.map(|action| (texts.conditions.tag_action, action.to_owned()));
        filled.map(|field| ((field.label)(texts), field.value.clone())).chain(action).collect()
    }

    pub fn from_pattern(event_type: &str, pattern: Option<&str>) -> Self {
        let (mut rest, whole) =
            match pattern.and_then(|pattern| PatternJson::parse(pattern).ok()).map(|it| it.to_value()) {
                Some(Value::Object(pattern)) => (pattern, String::new()),
                // Taking it apart would round a number.
                Some(Value::String(whole)) => (Map::new(), whole),
                _ => Default::default(),
            };
        let field = |usual: &Usual| ConditionField {
            name: field_name(event_type, usual.name),
            label: usual.label,
            value: take(&mut rest, usual.path, &|value| usual.values.show(value)).unwrap_or_default(),
        };
        let fields = usual(event_type).iter().map(field).collect();
        let tag_action = (event_type == TAG_TYPE).then(|| {
            let known = |value: &Value| {
                tag_actions().iter().find(|(_, pattern)| pattern == value).map(|(name, _)| (*name).to_owned())
            };
            take(&mut rest, &[TAG_ACTION], &known).unwrap_or_default()
        });
        let pattern = if rest.is_empty() { whole } else { Value::Object(rest).to_string() };
        Self { fields, tag_action, pattern }
    }

    fn from_form(event_type: &str, form: &FormData) -> Self {
        let value = |name| form.get(&field_name(event_type, name)).to_owned();
        let field = |usual: &Usual| ConditionField {
            name: field_name(event_type, usual.name),
            label: usual.label,
            value: value(usual.name),
        };
        Self {
            fields: usual(event_type).iter().map(field).collect(),
            tag_action: (event_type == TAG_TYPE).then(|| value(TAG_ACTION)),
            pattern: value("pattern"),
        }
    }

    /// The pattern that the fields stand for. `None` without a condition.
    fn to_pattern(&self, event_type: &str) -> Result<Option<PatternJson>, Problem> {
        let name = field_name(event_type, "pattern");
        let invalid = |reason| problem::with_field(Code::InvalidBody, &name, reason);
        let not_json =
            |error: serde_json::Error| ProblemReason::ConditionNotJson { line: error.line(), column: error.column() };
        let parse = |json: &str| PatternJson::parse(json).map_err(|error| invalid(not_json(error)));
        let typed = parse(if self.pattern.is_empty() { "{}" } else { &self.pattern })?;
        let action = tag_actions().into_iter().find(|(name, _)| Some(*name) == self.tag_action.as_deref());
        let of_fields: Vec<_> = (self.fields.iter().zip(usual(event_type)))
            .map(|(field, usual)| (usual.path, usual.values.read(&field.value)))
            .filter(|(_, texts)| !texts.is_empty())
            .map(|(path, texts)| (path, json!(texts)))
            .chain(action.map(|(_, action)| (&[TAG_ACTION][..], action)))
            .collect();
        let mut pattern = match typed.to_value() {
            Value::Object(pattern) => pattern,
            _ if !typed.as_str().starts_with('{') => {
                let error = PatternError { path: String::new(), problem: PatternProblem::NotAnObject };
                return Err(invalid(ProblemReason::InvalidCondition(error)));
            }
            _ if of_fields.is_empty() => return Ok(Some(typed)),
            _ => return Err(invalid(ProblemReason::ConditionWithLongNumber)),
        };
        for (path, values) in of_fields {
            put(&mut pattern, path, values).map_err(|()| invalid(ProblemReason::ConditionTwice))?;
        }
        (!pattern.is_empty()).then(|| parse(&Value::Object(pattern).to_string())).transpose()
    }
}

/// The conditions for all event types.
#[derive(Clone, Default)]
pub struct ConditionForm(BTreeMap<EventType, ConditionFields>);

impl ConditionForm {
    pub fn of(types: &EventTypes, conditions: &Conditions) -> Self {
        let fields = |event_type: &EventType| {
            let pattern = conditions.get(event_type).map(|pattern| pattern.as_str());
            (event_type.clone(), ConditionFields::from_pattern(event_type.as_str(), pattern))
        };
        Self(types.iter().map(fields).collect())
    }

    pub fn from_form(types: &EventTypes, form: &FormData) -> Self {
        let fields =
            |event_type: &EventType| (event_type.clone(), ConditionFields::from_form(event_type.as_str(), form));
        Self(types.iter().map(fields).collect())
    }

    pub fn get(&self, event_type: &str) -> Option<&ConditionFields> {
        self.0.get(&EventType::trusted(event_type))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&EventType, &ConditionFields)> {
        self.0.iter()
    }

    /// Takes the condition of one event type from another form.
    pub fn copy_from(&mut self, other: &Self, event_type: &EventType) {
        self.0.insert(event_type.clone(), other.0.get(event_type).cloned().unwrap_or_default());
    }

    /// The pattern for one event type.
    pub fn to_pattern(&self, event_type: &EventType) -> Result<Option<PatternJson>, Problem> {
        self.0.get(event_type).map_or(Ok(None), |fields| fields.to_pattern(event_type.as_str()))
    }
}

/// Removes the value at a path, if `read` can show it.
fn take(pattern: &mut Map<String, Value>, path: &[&str], read: &dyn Fn(&Value) -> Option<String>) -> Option<String> {
    let (first, rest) = path.split_first()?;
    let value = pattern.get_mut(*first)?;
    if rest.is_empty() {
        let shown = read(value)?;
        pattern.remove(*first);
        return Some(shown);
    }
    let inner = value.as_object_mut()?;
    let shown = take(inner, rest, read)?;
    if inner.is_empty() {
        pattern.remove(*first);
    }
    Some(shown)
}

/// Sets the value at a path. Fails if there is one.
fn put(pattern: &mut Map<String, Value>, path: &[&str], value: Value) -> Result<(), ()> {
    let Some((first, rest)) = path.split_first() else { return Err(()) };
    if rest.is_empty() {
        return if pattern.insert((*first).to_owned(), value).is_none() { Ok(()) } else { Err(()) };
    }
    let inner = pattern.entry((*first).to_owned()).or_insert_with(|| Value::Object(Map::new()));
    put(inner.as_object_mut().ok_or(())?, rest, value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn through_the_form(event_type: &str, pattern: &Value) -> (String, String, Option<Value>) {
        let fields = ConditionFields::from_pattern(event_type, Some(&pattern.to_string()));
        let shown = fields.fields.iter().map(|field| field.value.clone()).chain(fields.tag_action.clone());
        (
            shown.collect::<Vec<_>>().join("|"),
            fields.pattern.clone(),
            fields.to_pattern(event_type).unwrap().map(|it| it.to_value()),
        )
    }

    #[test]
    fn a_condition_comes_back_from_the_form_unchanged() {
        for (event_type, pattern, shown, rest) in [
            ("message.sent", json!({"message": {"message": {"type": ["text", "email"]}}}), "text, email||", ""),
            (
                "message.sent",
                json!({"channel": {"source": ["sms"], "id": [1]}, "sender": {"source": [{"prefix": "u"}]}}),
                "|sms|",
                r#"{"channel":{"id":[1]},"sender":{"source":[{"prefix":"u"}]}}"#,
            ),
            ("contact.tag.updated", json!({"tag": ["vip"], "action": ["add"]}), "vip|added", ""),
            ("contact.tag.updated", json!({"action": [{"anything-but": ["add"]}]}), "|removed", ""),
            ("contact.tag.updated", json!({"tag": ["VIP; Gold"]}), "VIP; Gold|", ""),
            ("message.sent", json!({"channel": {"source": ["SMS"]}}), "||", r#"{"channel":{"source":["SMS"]}}"#),
            ("contact.tag.updated", json!({"tag": ["a,b"]}), "|", r#"{"tag":["a,b"]}"#),
            (
                "contact.created",
                json!({"contact": {"email": [{"exists": true}]}}),
                "",
                r#"{"contact":{"email":[{"exists":true}]}}"#,
            ),
        ] {
            assert_eq!(through_the_form(event_type, &pattern), (shown.to_owned(), rest.to_owned(), Some(pattern)));
        }
        assert_eq!(ConditionFields::from_pattern("message.sent", None).to_pattern("message.sent"), Ok(None));
    }

    #[test]
    fn a_field_and_the_pattern_cannot_be_about_the_same_value() {
        let mut fields = ConditionFields::from_pattern("conversation.closed", None);
        "user".clone_into(&mut fields.fields[0].value);
        for pattern in [r#"{"conversation":{"closedBySource":["bot"]}}"#, r#"{"conversation":["x"]}"#, "[]", "{"] {
            pattern.clone_into(&mut fields.pattern);
            let problem = fields.to_pattern("conversation.closed").unwrap_err();
            assert_eq!(problem.field(), Some("condition/conversation.closed/pattern"), "{pattern}");
        }
    }
}
