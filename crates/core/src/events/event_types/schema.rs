//! JSON Schemas of events, for documents that contain them.

use serde_json::{Map, Value, json};

/// The keywords whose values are schemas by name.
const NAMED_SCHEMAS: [&str; 5] = ["$defs", "definitions", "dependentSchemas", "patternProperties", "properties"];

/// The schema of a sample: its fields and their types. No field is required, and others are allowed. The schema of an
/// array is taken from its first element.
pub(super) fn shape(sample: &Value) -> Value {
    match sample {
        Value::Null => json!({}),
        Value::Bool(_) => json!({"type": "boolean"}),
        Value::Number(number) if number.is_f64() => json!({"type": "number"}),
        Value::Number(_) => json!({"type": "integer"}),
        Value::String(_) => json!({"type": "string"}),
        Value::Array(elements) => match elements.first() {
            None => json!({"type": "array"}),
            Some(first) => json!({"type": "array", "items": shape(first)}),
        },
        Value::Object(fields) => {
            let properties: Map<_, _> = fields.iter().map(|(name, value)| (name.clone(), shape(value))).collect();
            json!({"type": "object", "properties": properties})
        }
    }
}

/// Adapts a schema to its place in a larger document: `#/$defs/contact` becomes `#/components/…/$defs/contact`. A schema
/// with an `$id` is a document of its own, so its references stay.
pub fn relocate_references(schema: &mut Value, place: &str) {
    match schema {
        Value::Object(fields) if fields.contains_key("$id") => {}
        Value::Object(fields) => {
            for (name, value) in fields {
                match value {
                    // `#name` is an anchor, which stays valid in the larger document.
                    Value::String(target) if name == "$ref" && (target == "#" || target.starts_with("#/")) => {
                        target.replace_range(..1, place);
                    }
                    // Their values are data, not schemas.
                    _ if matches!(name.as_str(), "const" | "enum" | "default" | "examples") => {}
                    // The names in them are chosen freely, so they are not keywords.
                    Value::Object(schemas) if NAMED_SCHEMAS.contains(&name.as_str()) => {
                        schemas.values_mut().for_each(|schema| relocate_references(schema, place));
                    }
                    _ => relocate_references(value, place),
                }
            }
        }
        Value::Array(elements) => elements.iter_mut().for_each(|element| relocate_references(element, place)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_has_the_fields_and_types_of_the_sample_and_requires_none() {
        let sample =
            json!({"id": 1, "rate": 1.5, "on": true, "who": {"name": "Ana"}, "tags": ["vip"], "none": null, "few": []});
        let expected = json!({"type": "object", "properties": {
            "id": {"type": "integer"},
            "rate": {"type": "number"},
            "on": {"type": "boolean"},
            "who": {"type": "object", "properties": {"name": {"type": "string"}}},
            "tags": {"type": "array", "items": {"type": "string"}},
            "none": {},
            "few": {"type": "array"},
        }});
        assert_eq!(shape(&sample), expected);
    }

    #[test]
    fn references_within_a_schema_follow_it_to_its_place() {
        let mut schema = json!({
            "$ref": "#", "anyOf": [{"$ref": "#/$defs/a"}, {"$ref": "#anchor"}, {"$id": "urn:b", "$ref": "#/c"}],
            "const": {"$ref": "#/data"}, "properties": {"const": {"$ref": "#/$defs/a"}},
        });
        relocate_references(&mut schema, "#/components/schemas/x");
        let expected = json!({
            "$ref": "#/components/schemas/x",
            "anyOf": [
                {"$ref": "#/components/schemas/x/$defs/a"}, {"$ref": "#anchor"}, {"$id": "urn:b", "$ref": "#/c"},
            ],
            "const": {"$ref": "#/data"}, "properties": {"const": {"$ref": "#/components/schemas/x/$defs/a"}},
        });
        assert_eq!(schema, expected);
    }
}
