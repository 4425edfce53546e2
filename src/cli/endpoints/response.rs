//! Reads responses of the API into the types of the file.
//!
//! An unknown field is a mistake in a file, but a response of a later release may have any. They are left out here.
//! Rejected: a second set of types for responses, which would repeat every field.

use std::collections::BTreeMap;

use recadero_core::routing::conditions::PatternJson;
use serde::de::value::MapDeserializer;
use serde::de::{Deserializer, IntoDeserializer, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};
use serde_json::value::RawValue;
use serde_json::{Error, Map, Value};

use super::file::{Endpoint, Workspace};

/// Parses a response. A pattern with a number that a [`Value`] would round becomes a string.
pub fn body(json: &[u8]) -> Result<Value, Error> {
    let Ok(members) = serde_json::from_slice::<BTreeMap<String, &RawValue>>(json) else {
        return serde_json::from_slice(json);
    };
    let member = |name: &str, json: &str| match name {
        "data" | "endpoints" if json.starts_with('[') => {
            serde_json::from_str::<Vec<&RawValue>>(json)?.iter().map(|it| body(it.get().as_bytes())).collect()
        }
        "conditions" => {
            let patterns: BTreeMap<String, PatternJson> = serde_json::from_str(json)?;
            Ok(patterns.into_iter().map(|(event_type, pattern)| (event_type, pattern.to_value())).collect())
        }
        // Customers choose the names, and the parser of a `Value` gives one name a special meaning.
        "metadata" => serde_json::from_str::<BTreeMap<String, String>>(json).map(Value::from_iter),
        _ => serde_json::from_str(json),
    };
    let members = members.into_iter().map(|(name, json)| member(&name, json.get()).map(|value| (name, value)));
    members.collect::<Result<Map<_, _>, _>>().map(Value::Object)
}

/// Reads a workspace, without its endpoints.
pub fn workspace(response: Value) -> Result<Workspace, Error> {
    Workspace::deserialize(KnownFields(response))
}

/// Reads an endpoint. Only an export of its secrets keeps its status, which is not part of its settings.
pub fn endpoint(mut response: Value) -> Result<Endpoint, Error> {
    let shown_status = response["status"].as_str().map(str::to_owned);
    if let Value::Object(fields) = &mut response {
        fields.remove("status");
        if let Some(Value::Object(export)) = fields.remove("export") {
            fields.extend(export.into_iter().filter(|(name, value)| name != "status" || value != "enabled"));
        }
    }
    let mut endpoint = Endpoint::deserialize(KnownFields(response))?;
    endpoint.set_default_aside();
    endpoint.shown_status = shown_status;
    Ok(endpoint)
}

/// A value that gives a struct, and the structs in its fields, only the fields that they have.
struct KnownFields(Value);

impl<'de> Deserializer<'de> for KnownFields {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _name: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let Value::Object(object) = self.0 else { return self.deserialize_any(visitor) };
        let known = object.into_iter().filter(|(name, _)| fields.contains(&name.as_str()));
        visitor.visit_map(MapDeserializer::new(known.map(|(name, value)| (name, Self(value)))))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.0.deserialize_enum(name, variants, visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple
        tuple_struct map identifier ignored_any
    }
}

impl IntoDeserializer<'_, Error> for KnownFields {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_can_have_any_name() {
        let page = r#"{"data":[{"metadata":{"$serde_json::private::RawValue":"text"}}]}"#;
        assert_eq!(body(page.as_bytes()).expect("a page").to_string(), page);
    }
}
