//! Warns about conditions on paths that events are not known to have.

use recadero_api::Service;
use recadero_core::store::records::Endpoint;

use crate::texts::Texts;
use crate::widgets::event_names::name;

/// A sentence for each such path.
pub fn condition_warnings(service: &Service, texts: &'static Texts, endpoint: &Endpoint) -> Vec<String> {
    let unknown = endpoint.config.conditions.unknown_paths(&service.event_types);
    let sentence = texts.conditions.unknown_path;
    unknown.map(|it| sentence(&name(texts, &service.event_types, &it.event_type), &it.path, &it.nearest)).collect()
}
