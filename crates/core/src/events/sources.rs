//! Sources: exchanges of other services, and where their messages have the parts of an event.
//!
//! A message names its exchange in [`SOURCE_HEADER`](crate::events::message::SOURCE_HEADER). The AMQP client sets it when it
//! reads the message, and a rejected message keeps it, so a replay through Recadero's own exchange is mapped alike.
//!
//! Rejected: an expression language, or scripts. With a closed set of choices, a mistake is found at the start, and a
//! message costs one pass over its body.

mod cloud_events;
mod document;
mod embedded;
mod mapping;
mod origin;

pub use self::mapping::{Format, Mapping, Origins};
pub use self::origin::{Origin, Property};
use super::event::Rejection;
use super::event_types::UnknownEventTypes;
use super::message::Message;

/// All sources of an installation, in the order of their file.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Sources(Vec<Source>);

/// The messages of a foreign exchange with certain routing keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Source {
    /// The name of the exchange.
    pub exchange: String,
    /// The binding keys.
    pub keys: Vec<String>,
    /// How its messages become events.
    pub mapping: Mapping,
}

impl Sources {
    /// Creates the list. Several sources can have the same exchange.
    pub fn new(sources: Vec<Source>) -> Self {
        Self(sources)
    }

    /// The list of an installation without sources.
    pub fn none() -> &'static Self {
        static NONE: Sources = Sources(Vec::new());
        &NONE
    }

    /// The sources.
    pub fn as_slice(&self) -> &[Source] {
        &self.0
    }

    /// Whether a source has this exchange, or lists it in `published_to`.
    pub fn has_exchange(&self, exchange: &str) -> bool {
        self.0.iter().any(|source| source.exchange == exchange || source.mapping.is_published_to(exchange))
    }

    /// Whether a message with this rejection is discarded instead of rejected. `unknown` is the installation's choice,
    /// which the message's source can replace.
    pub fn discards(&self, message: &Message, rejection: &Rejection, unknown: UnknownEventTypes) -> bool {
        let is_ignored_by_source = self.of(message).is_some_and(|source| source.mapping.ignores_unknown_types());
        let unknown = if is_ignored_by_source { UnknownEventTypes::Ignore } else { unknown };
        unknown.discards(rejection)
    }

    /// The source of a message: the first one of its exchange with a key that matches, or else the first one of its
    /// exchange. Only a topic exchange routes by such keys. `published_to` counts if no source has the exchange itself.
    pub fn of(&self, message: &Message) -> Option<&Source> {
        if self.0.is_empty() {
            return None;
        }
        let exchange = message.source()?;
        let is_direct = self.0.iter().any(|source| source.exchange == exchange);
        let has_exchange = |source: &&Source| match is_direct {
            true => source.exchange == exchange,
            false => source.mapping.is_published_to(exchange),
        };
        let mut sources = self.0.iter().filter(has_exchange).peekable();
        let first = sources.next()?;
        if sources.peek().is_none() {
            return Some(first);
        }
        [first].into_iter().chain(sources).find(|source| source.has_key_for(&message.routing_key)).or(Some(first))
    }
}

impl Source {
    /// Whether a topic exchange routes a message with this key to the source.
    pub fn has_key_for(&self, routing_key: &str) -> bool {
        let words: Vec<_> = words(routing_key).collect();
        self.keys.iter().any(|key| key_matches(key, &words))
    }
}

/// The words of a key, as RabbitMQ splits it. The empty key has none.
fn words(key: &str) -> impl Iterator<Item = &str> {
    key.split('.').filter(move |_| !key.is_empty())
}

/// Whether a binding key of a topic exchange matches the words of a routing key. `*` is one word, and `#` any number.
fn key_matches(key: &str, routing_key: &[&str]) -> bool {
    // Whether the key so far matches each number of words. Trying each length for `#` would take exponential time.
    let mut matched = vec![false; routing_key.len() + 1];
    matched[0] = true;
    for pattern in words(key) {
        if pattern == "#" {
            let first = matched.iter().position(|is_match| *is_match).unwrap_or(matched.len());
            matched[first..].fill(true);
        } else {
            for (index, word) in routing_key.iter().enumerate().rev() {
                matched[index + 1] = matched[index] && (pattern == "*" || pattern == *word);
            }
            matched[0] = false;
        }
    }
    matched[routing_key.len()]
}

#[cfg(test)]
mod foreign_tests;
#[cfg(test)]
mod tests;
