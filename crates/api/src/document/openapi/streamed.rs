//! The document as it is served and printed. The parts about an event type exist only while they are written, because those
//! of a large catalogue would take hundreds of megabytes together.

use recadero_core::events::event_types::Description;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use serde_json::{Map, Value};
use url::Url;
use utoipa::openapi::Server;

use super::{Installation, webhooks, without_events};

/// The document of an installation, with its public URL as the server.
pub fn streamed<'a>(installation: &Installation<'a>, public_url: Option<&Url>) -> impl Serialize + use<'a> {
    let mut document = without_events(installation);
    document.servers = public_url.map(|url| vec![Server::new(url.as_str().trim_end_matches('/'))]);
    let mut rest = fields(serde_json::to_value(document).ok());
    let mut components = fields(rest.remove("components"));
    let described = installation.event_types.descriptions();
    let schemas = WithEvents { fixed: fields(components.remove("schemas")), described, entry: webhooks::event_schema };
    Document {
        openapi: rest.remove("openapi"),
        webhooks: WithEvents { fixed: fields(rest.remove("webhooks")), described, entry: webhooks::event_webhook },
        components: Components { schemas, rest: components },
        rest,
    }
}

fn fields(object: Option<Value>) -> Map<String, Value> {
    let Some(Value::Object(fields)) = object else { unreachable!("these parts of the document are JSON objects") };
    fields
}

#[derive(Serialize)]
struct Document<W, S> {
    openapi: Option<Value>,
    #[serde(flatten)]
    rest: Map<String, Value>,
    webhooks: W,
    components: Components<S>,
}

#[derive(Serialize)]
struct Components<S> {
    schemas: S,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

/// An object with fixed entries, followed by one for each event type.
struct WithEvents<'a, T> {
    fixed: Map<String, Value>,
    described: &'a [Description],
    entry: fn(&Description) -> (String, T),
}

impl<T: Serialize> Serialize for WithEvents<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        for (name, value) in &self.fixed {
            object.serialize_entry(name, value)?;
        }
        for (name, value) in self.described.iter().map(self.entry).filter(|(name, _)| !self.fixed.contains_key(name)) {
            object.serialize_entry(&name, &value)?;
        }
        object.end()
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::events::event_types::EventTypes;

    use super::super::document;
    use super::*;

    #[test]
    fn it_is_the_document_of_the_library() {
        let installation = Installation { event_types: &EventTypes::new([]), allow_http: true };
        let written = serde_json::to_value(streamed(&installation, None)).expect("JSON");
        assert_eq!(written, serde_json::to_value(document(&installation)).expect("JSON"));
    }
}
