//! Reads headers as people paste them: one per line, or as the JSON in which a log or a tool shows them.

use serde_json::Value;

/// The names and values in a text. What is not understood is left out.
pub fn pasted_headers(text: &str) -> Vec<(String, String)> {
    // Python prints a dictionary like JSON with other quotes.
    let json = serde_json::from_str(text).or_else(|_| serde_json::from_str(&text.replace('\'', "\"")));
    let headers = json.map_or_else(|_| text.lines().filter_map(of_line).collect(), |json| of_json(&json));
    headers.into_iter().map(|(name, value)| (header_name(&name), value)).collect()
}

/// An object, a list of pairs or of objects with `name` and `value`, or a whole request with one of these in `headers`.
fn of_json(json: &Value) -> Vec<(String, String)> {
    match json {
        Value::Object(fields) => match fields.get("headers") {
            Some(headers) => of_json(headers),
            None => fields.iter().filter_map(|(name, value)| Some((name.clone(), text_of(value)?))).collect(),
        },
        Value::Array(items) => {
            let part = |item: &Value, name: &str, position: usize| text_of(item.get(name).or(item.get(position))?);
            items.iter().filter_map(|item| Some((part(item, "name", 0)?, part(item, "value", 1)?))).collect()
        }
        _ => Vec::new(),
    }
}

/// Go and PHP have a list of values for each name.
fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Array(values) => text_of(values.first()?),
        _ => None,
    }
}

/// `Name: value`, also with the quotes and the comma of a line that was copied out of an object.
fn of_line(line: &str) -> Option<(String, String)> {
    let unquoted = |text: &str| text.trim_matches(|c: char| c.is_whitespace() || "\"',{}[]".contains(c)).to_owned();
    line.split_once(':').map(|(name, value)| (unquoted(name), unquoted(value)))
}

/// CGI writes `webhook-id` as `HTTP_WEBHOOK_ID`.
fn header_name(name: &str) -> String {
    name.strip_prefix("HTTP_").unwrap_or(name).replace('_', "-")
}
