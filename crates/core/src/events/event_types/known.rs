//! The platform's own event types. They are built in, and an installation can add others and override their
//! descriptions.

use crate::ids::EventId;

/// One of the platform's event types, with a sample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KnownEventType {
    /// The value of `event_type`, and the routing key for publishing.
    pub event_type: &'static str,
    /// A sample event, as it is delivered.
    pub sample: &'static str,
}

impl KnownEventType {
    /// The sample with another event id.
    pub fn with_id(&self, id: &EventId) -> String {
        sample_with_id(self.sample, id)
    }
}

macro_rules! known {
    ($event_type:literal) => {
        KnownEventType {
            event_type: $event_type,
            // The file ends with a line break, the event does not.
            sample: include_str!(concat!("../../../events/", $event_type, ".json")).trim_ascii_end(),
        }
    };
}

/// The platform's event types. Each has a sample in `events/`, and texts in `names.rs`.
pub const KNOWN_EVENT_TYPES: &[KnownEventType] = &[
    known!("conversation.closed"),
    known!("contact.created"),
    known!("message.sent"),
    known!("message.received"),
    known!("contact.updated"),
    known!("conversation.opened"),
    known!("contact.assignee.updated"),
    known!("contact.tag.updated"),
    known!("comment.created"),
];

/// A sample with another event id. Samples are compact JSON, and their `event_id` is the last one in the text.
pub(super) fn sample_with_id(sample: &str, id: &EventId) -> String {
    const KEY: &str = "\"event_id\":\"";
    let begin = sample.rfind(KEY).map_or(sample.len(), |at| at + KEY.len());
    let end = sample[begin..].find('"').map_or(sample.len(), |length| begin + length);
    format!("{}{id}{}", &sample[..begin], &sample[end..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::event_types::names::NAMES;
    use crate::ids::EventType;

    #[test]
    fn with_id_changes_only_the_event_id_of_a_sample() {
        for known in KNOWN_EVENT_TYPES {
            let body = known.with_id(&EventId::trusted("other"));
            let mut expected: serde_json::Value = serde_json::from_str(known.sample).expect("JSON");
            expected["event_id"] = "other".into();
            assert_eq!(serde_json::from_str::<serde_json::Value>(&body).expect("JSON"), expected);
        }
    }

    #[test]
    fn each_language_has_texts_for_exactly_the_known_types() {
        let known: Vec<_> = KNOWN_EVENT_TYPES.iter().map(|known| known.event_type).collect();
        assert_eq!(NAMES.iter().map(|texts| texts.event_type).collect::<Vec<_>>(), known);
    }

    #[test]
    fn known_types_have_valid_names_and_matching_samples() {
        for known in KNOWN_EVENT_TYPES {
            assert_eq!(EventType::parse(known.event_type).expect("valid").as_str(), known.event_type);
            let sample: serde_json::Value = serde_json::from_str(known.sample).expect("JSON");
            assert_eq!(sample["event_type"], known.event_type);
            assert!(sample["event_id"].is_string());
        }
    }
}
