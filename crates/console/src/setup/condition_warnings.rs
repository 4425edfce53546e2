//! Warns about conditions on paths that events are not known to have, and about wildcards without types.

use recadero_api::Service;
use recadero_core::routing::no_effect::{self, NoEffect};
use recadero_core::store::records::Endpoint;

use crate::texts::Texts;
use crate::widgets::event_names::name;

/// A sentence for each such path and wildcard.
pub fn condition_warnings(service: &Service, texts: &'static Texts, endpoint: &Endpoint) -> Vec<String> {
    let unknown = endpoint.config.conditions.unknown_paths(&service.event_types);
    let sentence = texts.conditions.unknown_path;
    let paths = unknown.map(|it| sentence(&name(texts, &service.event_types, &it.event_type), &it.path, &it.nearest));
    let without_effect = no_effect::find(&endpoint.config.events, &endpoint.config.conditions, &service.event_types);
    let wildcards = without_effect.into_iter().filter_map(|it| match it {
        NoEffect::Wildcard { wildcard, .. } => Some((texts.conditions.unmatched_wildcard)(wildcard.as_str())),
        // The list of event types marks such a condition.
        _ => None,
    });
    paths.chain(wildcards).collect()
}
