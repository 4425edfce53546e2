//! The event catalogue: the event types that an installation accepts, and what is known about them.
//!
//! The types are data, not an enum, because all types are handled alike. They come from three places:
//!
//! - the platform's types, which are built in
//! - `RECADERO_EVENT_TYPES_FILE`, which adds types with descriptions, and can change or replace the built-in ones
//! - `RECADERO_EXTRA_EVENT_TYPES`, which adds types without a description
//!
//! These are the known types. [`UnknownEventTypes`] says what becomes of the events of all others.
//!
//! The catalogue is built once at the start, and passed to whatever needs it.

mod known;
mod names;
mod plans;
mod schema;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

pub use self::known::{KNOWN_EVENT_TYPES, KnownEventType};
pub use self::plans::PlansByType;
pub use self::schema::relocate_references;
use super::chat_message::LinkTemplate;
use super::event::{RejectReason, Rejection};
use crate::ids::{EventId, EventType};

/// What is known about an event type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Description {
    pub event_type: EventType,
    /// The names for people.
    pub names: Translations,
    /// What customers use it for. Can be empty.
    pub uses: Translations,
    /// A sample event, as it is delivered: compact JSON with `event_type` and `event_id`, or the payload of a source.
    pub sample: String,
    /// The JSON Schema of delivered events, an object. If it comes from a file with more than 1 MiB or 256 types, it is a
    /// string with the JSON of that object, which takes a fraction of the memory. [`Self::schema_or_shape`] reads both.
    pub schema: Option<Value>,
    /// Whether new subscriptions should use another type. It has no effect on deliveries.
    pub deprecated: bool,
    /// The plans that include the type. If it is empty, all plans with webhooks do.
    pub plans: Vec<String>,
}

/// A text in the languages of the console.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Translations {
    pub en: String,
    pub es: String,
}

impl Translations {
    /// The text in a language, `en` or `es`.
    pub fn get(&self, language: &str) -> &str {
        if language == "es" { &self.es } else { &self.en }
    }
}

impl Description {
    /// A type about which only its name is known.
    pub fn bare(event_type: EventType) -> Self {
        Self {
            names: Translations { en: event_type.to_string(), es: event_type.to_string() },
            uses: Translations::default(),
            sample: format!(r#"{{"event_type":"{event_type}","event_id":"sample"}}"#),
            schema: None,
            deprecated: false,
            plans: Vec::new(),
            event_type,
        }
    }

    /// Whether a plan that includes webhooks includes this type, too.
    pub fn is_in_plan(&self, plan: &str) -> bool {
        self.plans.is_empty() || self.plans.iter().any(|included| included.eq_ignore_ascii_case(plan))
    }

    /// The sample with another event id. The payload of a source has none, and stays as it is.
    pub fn sample_with_id(&self, id: &EventId) -> String {
        if self.has_type_and_id() { known::sample_with_id(&self.sample, id) } else { self.sample.clone() }
    }

    /// Whether the sample has the two fields that Recadero adds to its own events, but not to the payload of a source.
    pub fn has_type_and_id(&self) -> bool {
        #[derive(Deserialize)]
        struct Added {
            event_type: String,
            event_id: Value,
        }
        let added = serde_json::from_str::<Added>(&self.sample);
        added.is_ok_and(|added| added.event_type == self.event_type.as_str() && added.event_id.is_string())
    }

    /// The schema as an object.
    pub fn parsed_schema(&self) -> Option<Cow<'_, Value>> {
        match self.schema.as_ref()? {
            Value::String(json) => serde_json::from_str(json).ok().map(Cow::Owned),
            schema => Some(Cow::Borrowed(schema)),
        }
    }

    /// The JSON Schema of events of this type. If the catalogue has none, it is derived from the sample. It then requires
    /// no field and allows unknown ones, because a sample does not show which fields are optional.
    pub fn schema_or_shape(&self) -> Value {
        let sample = || serde_json::from_str(&self.sample).expect("a sample is JSON");
        self.parsed_schema().map_or_else(|| schema::shape(&sample()), Cow::into_owned)
    }
}

impl From<&KnownEventType> for Description {
    fn from(known: &KnownEventType) -> Self {
        let texts = names::find(known.event_type);
        let translations = |[en, es]: [&str; 2]| Translations { en: en.to_owned(), es: es.to_owned() };
        Self {
            event_type: EventType::trusted(known.event_type),
            names: translations(texts.name),
            uses: translations(texts.uses),
            sample: known.sample.to_owned(),
            schema: None,
            deprecated: false,
            plans: Vec::new(),
        }
    }
}

/// What becomes of an event whose type is not in the catalogue (`RECADERO_UNKNOWN_EVENT_TYPES`).
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum UnknownEventTypes {
    /// It is moved to `recadero.rejected`.
    #[default]
    Reject,
    /// It goes to the endpoints that name its type or have a wildcard for it. `*` includes it only with
    /// [`EventTypes::with_unknown_in_all`].
    Accept,
    /// It is counted and discarded.
    Ignore,
}

impl UnknownEventTypes {
    /// Whether a message with this rejection is discarded instead of rejected.
    pub fn discards(self, rejection: &Rejection) -> bool {
        self == Self::Ignore && rejection.reason == RejectReason::UnknownEventType
    }
}

/// The event types that this installation knows, with their descriptions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventTypes {
    /// Sorted by name, without duplicates.
    known: Arc<[EventType]>,
    /// The platform's types in their order, then the others by name.
    descriptions: Arc<[Description]>,
    /// How many of the descriptions are those of the platform's types.
    built_in: usize,
    unknown: UnknownEventTypes,
    /// Whether `*` includes the unknown types that are accepted.
    has_unknown_in_all: bool,
    /// The operator's messages for chat channels, by type.
    messages: Arc<BTreeMap<String, Translations>>,
    /// The links of chat messages, by type.
    links: Arc<BTreeMap<String, LinkTemplate>>,
    /// The link of the other types.
    default_link: Option<Arc<LinkTemplate>>,
}

impl EventTypes {
    /// The types of the platform and `extra`, which may repeat some of them.
    pub fn new(extra: impl IntoIterator<Item = EventType>) -> Self {
        Self::with_descriptions(extra, [])
    }

    /// Adds types with descriptions as well. They replace the descriptions of built-in types.
    pub fn with_descriptions(
        extra: impl IntoIterator<Item = EventType>,
        described: impl IntoIterator<Item = Description>,
    ) -> Self {
        Self::on_top_of(KNOWN_EVENT_TYPES, extra, described)
    }

    /// Only these types, in place of the built-in ones.
    pub fn without_built_in(
        extra: impl IntoIterator<Item = EventType>,
        described: impl IntoIterator<Item = Description>,
    ) -> Self {
        Self::on_top_of(&[], extra, described)
    }

    fn on_top_of(
        built_in: &[KnownEventType],
        extra: impl IntoIterator<Item = EventType>,
        described: impl IntoIterator<Item = Description>,
    ) -> Self {
        let mut descriptions: Vec<_> = built_in.iter().map(Description::from).collect();
        for description in described {
            match descriptions.iter_mut().find(|present| present.event_type == description.event_type) {
                Some(present) => *present = description,
                None => descriptions.push(description),
            }
        }
        descriptions[built_in.len()..].sort_by(|a, b| a.event_type.cmp(&b.event_type));
        let mut known: Vec<_> = descriptions.iter().map(|it| it.event_type.clone()).chain(extra).collect();
        known.sort_unstable();
        known.dedup();
        Self {
            known: known.into(),
            descriptions: descriptions.into(),
            built_in: built_in.len(),
            unknown: UnknownEventTypes::default(),
            has_unknown_in_all: false,
            messages: Arc::default(),
            links: Arc::default(),
            default_link: None,
        }
    }

    /// Sets what becomes of events of other types.
    #[must_use]
    pub fn with_unknown(self, unknown: UnknownEventTypes) -> Self {
        Self { unknown, ..self }
    }

    /// Sets whether `*` includes the other types, if they are accepted.
    #[must_use]
    pub fn with_unknown_in_all(self, has_unknown_in_all: bool) -> Self {
        Self { has_unknown_in_all, ..self }
    }

    /// Sets the operator's messages for chat channels.
    #[must_use]
    pub fn with_messages(self, messages: BTreeMap<String, Translations>) -> Self {
        Self { messages: Arc::new(messages), ..self }
    }

    /// Sets the links that types have of their own.
    #[must_use]
    pub fn with_links(self, links: BTreeMap<String, LinkTemplate>) -> Self {
        Self { links: Arc::new(links), ..self }
    }

    /// Sets the link of all other types.
    #[must_use]
    pub fn with_default_link(self, link: Option<LinkTemplate>) -> Self {
        Self { default_link: link.map(Arc::new), ..self }
    }

    pub(super) fn link(&self, event_type: &str) -> Option<&LinkTemplate> {
        self.links.get(event_type).or(self.default_link.as_deref())
    }

    pub(super) fn message(&self, event_type: &str) -> Option<&Translations> {
        self.messages.get(event_type)
    }

    /// The title of a type's messages: its name. The built-in names have the capitals of a menu, and lose them here.
    pub(super) fn title(&self, event_type: &str, language: &str) -> String {
        let name = self.description(event_type).map_or(event_type, |description| description.names.get(language));
        match name.split_once(' ') {
            Some((first, rest)) if names::NAMES.iter().any(|texts| texts.name[0] == name) => {
                format!("{first} {}", rest.to_lowercase())
            }
            _ => name.to_owned(),
        }
    }

    /// What becomes of events of other types.
    pub fn unknown(&self) -> UnknownEventTypes {
        self.unknown
    }

    /// Whether events of other types are delivered.
    pub fn accepts_unknown(&self) -> bool {
        self.unknown == UnknownEventTypes::Accept
    }

    /// The type with this name, if its events are accepted: a known one, or any valid one if unknown types are accepted.
    pub fn accept(&self, name: &str) -> Option<EventType> {
        self.get(name).cloned().or_else(|| self.accepts_unknown().then(|| EventType::parse(name)).flatten())
    }

    /// Whether events of this type are counted and discarded.
    pub fn ignores(&self, name: &str) -> bool {
        self.unknown == UnknownEventTypes::Ignore && !self.contains(name)
    }

    /// The sorted types that `*` stands for. `None` if it stands for the type of every event.
    pub(crate) fn covered_by_all(&self) -> Option<Arc<[EventType]>> {
        (self.accepts_unknown() && !self.has_unknown_in_all).then(|| self.known.clone())
    }

    /// Whether a type is known.
    pub fn contains(&self, event_type: &str) -> bool {
        self.get(event_type).is_some()
    }

    /// Looks up a known type. All events of a type share the returned string.
    pub fn get(&self, event_type: &str) -> Option<&EventType> {
        let index = self.known.binary_search_by(|known| known.as_str().cmp(event_type));
        index.ok().map(|index| &self.known[index])
    }

    /// The known type that a person means by a name.
    pub fn typed(&self, name: &str) -> Option<&EventType> {
        self.get(name).or_else(|| crate::parsing::input::typed::choice(name, self.known.iter(), |it| it.as_str()))
    }

    /// All known types, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &EventType> {
        self.known.iter()
    }

    /// The types with a description: the platform's in their order, then the others by name.
    pub fn descriptions(&self) -> &[Description] {
        &self.descriptions
    }

    /// The description of a type. Types from `RECADERO_EXTRA_EVENT_TYPES` have none.
    pub fn description(&self, event_type: &str) -> Option<&Description> {
        let (built_in, others) = self.descriptions.split_at(self.built_in);
        match others.binary_search_by(|other| other.event_type.as_str().cmp(event_type)) {
            Ok(index) => Some(&others[index]),
            Err(_) => built_in.iter().find(|description| description.event_type.as_str() == event_type),
        }
    }

    /// What a test event of a type is made of. A catalogue without any description has a bare event for each accepted type.
    pub fn for_test(&self, event_type: &str) -> Option<Cow<'_, Description>> {
        match self.descriptions.is_empty() {
            true => self.accept(event_type).map(Description::bare).map(Cow::Owned),
            false => self.description(event_type).map(Cow::Borrowed),
        }
    }

    /// The types without a description, sorted by name.
    pub fn undescribed(&self) -> impl Iterator<Item = &EventType> {
        self.iter().filter(|event_type| self.description(event_type.as_str()).is_none())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(event_type: &str) -> Description {
        Description { event_type: EventType::trusted(event_type), ..Description::from(&KNOWN_EVENT_TYPES[0]) }
    }

    #[test]
    fn only_the_built_in_types_and_the_extra_ones_are_accepted() {
        let extra = ["order.placed", "contact.created"].map(EventType::trusted);
        let types = EventTypes::new(extra);
        assert_eq!(types.iter().count(), KNOWN_EVENT_TYPES.len() + 1);
        assert!(KNOWN_EVENT_TYPES.iter().all(|known| types.contains(known.event_type)));
        assert!(types.contains("order.placed"));
        for unknown in ["", "order", "contact.deleted", "Contact.Created", "contact.created ", "*"] {
            assert!(!types.contains(unknown), "{unknown:?}");
        }
    }

    #[test]
    fn a_catalogue_can_replace_the_built_in_types() {
        let types = EventTypes::without_built_in([EventType::trusted("b")], [described("z"), described("a")]);
        assert_eq!(types.iter().map(EventType::as_str).collect::<Vec<_>>(), ["a", "b", "z"]);
        assert_eq!(types.descriptions().len(), 2);
    }

    #[test]
    fn an_unknown_type_is_rejected_accepted_or_ignored() {
        use UnknownEventTypes::{Accept, Ignore, Reject};
        for (rule, expected) in [(Reject, (false, false)), (Accept, (true, false)), (Ignore, (false, true))] {
            let types = EventTypes::new([]).with_unknown(rule);
            let fate = |name| (types.accept(name).is_some(), types.ignores(name));
            assert_eq!((fate("order.paid"), fate("message.sent")), (expected, (true, false)), "{rule:?}");
            assert_eq!([types.accept("order.*"), types.accept("")], [None, None]);
        }
    }

    #[test]
    fn descriptions_add_types_and_replace_those_of_built_in_ones() {
        let own = Description { deprecated: true, ..described("message.sent") };
        let added = [described("z.last"), own.clone(), described("a.first")];
        let types = EventTypes::with_descriptions([EventType::trusted("order.placed")], added);
        let names: Vec<_> = types.descriptions().iter().map(|it| it.event_type.as_str()).collect();
        let built_in: Vec<_> = KNOWN_EVENT_TYPES.iter().map(|known| known.event_type).collect();
        assert_eq!(names, [&*built_in, &["a.first", "z.last"]].concat());
        assert_eq!(types.description("message.sent"), Some(&own));
        assert_eq!(types.undescribed().collect::<Vec<_>>(), [&EventType::trusted("order.placed")]);
        assert_eq!(types.iter().count(), KNOWN_EVENT_TYPES.len() + 3);
    }
}
