//! Rejected messages: messages that can never be delivered, and how they are published again after a fix (contract,
//! sections 2 and 5).
//!
//! The queue [`REJECTED`] is the only place where they are stored.
//!
//! - Listing holds messages for a moment without acknowledging them, and then returns them to their position. If this
//!   process fails, RabbitMQ returns them.
//! - Replaying publishes a message first and acknowledges it afterwards. After a failure in between, the message exists
//!   twice at worst, and the store recognises its id.

use async_trait::async_trait;

use crate::decide::event::{self, Header, RejectReason, Rejection};
use crate::decide::event_types::EventTypes;
use crate::message::{FieldValue, Message, WORKSPACE_HEADER};
use crate::publisher::{BrokerError, OutgoingMessage};
use crate::sha256;

/// The exchange and queue for messages that can never be delivered (contract, section 2).
pub const REJECTED: &str = "recadero.rejected";
/// The header with the reason code of a rejection.
pub const REASON_HEADER: &str = "recadero-reason";
/// The header with a one-line explanation of a rejection.
pub const DETAIL_HEADER: &str = "recadero-detail";
/// The header that holds a rejected message's `user_id` property.
pub const USER_HEADER: &str = "recadero-user-id";
/// The header that holds a rejected message's `expiration` property.
pub const EXPIRATION_HEADER: &str = "recadero-expiration";
/// The header that lists the headers that were removed from a rejected message to make it fit into a frame.
pub const OMITTED_HEADER: &str = "recadero-omitted";

/// Maximum number of messages that can be listed, counted from the head of the queue. All of them are held during the
/// listing.
pub const LIST_MAX: usize = 1_000;

/// Maximum number of messages in one step of [`replay_all`].
const REPLAY_STEP: usize = 100;

/// The header in which RabbitMQ says why it dead-lettered a message.
pub const DEATH_REASON_HEADER: &str = "x-first-death-reason";

/// RabbitMQ's reason for a message that the consumer rejected. Routers do that with messages that they cannot publish.
pub const DEATH_REJECTED: &str = "rejected";

/// Prefixes of the headers that Recadero and RabbitMQ add to a rejected message.
const ADDED_PREFIXES: [&str; 3] = ["recadero-", "x-death", "x-first-death-"];

/// The length of a rejected message's id in hexadecimal digits.
const ID_DIGITS: usize = 32;

/// Access to the rejected messages.
#[async_trait]
pub trait RejectedMessages: Send + Sync {
    /// Returns at most `limit` messages after the first `skip`, all within the first [`LIST_MAX`]. They stay in the
    /// queue.
    async fn list(&self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError>;

    /// Publishes messages to an exchange again, and removes them from the queue once that is confirmed. Takes at most
    /// `limit` messages from the head of the queue, or only the one with this [`id`] among the first [`LIST_MAX`].
    async fn replay(&self, exchange: &str, id: Option<&str>, limit: usize) -> Result<ReplayResult, BrokerError>;
}

/// The result of one replay step.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ReplayResult {
    /// The number of messages that were published again.
    pub count: usize,
    /// The number of messages left in the queue.
    pub remaining: usize,
}

/// Replays all messages that are in the queue at the start, as long as `should_continue` returns true. Messages that
/// are rejected again go to the end of the queue and are not replayed twice.
pub async fn replay_all(
    messages: &dyn RejectedMessages,
    exchange: &str,
    should_continue: impl Fn() -> bool,
) -> Result<ReplayResult, BrokerError> {
    let mut all = messages.replay(exchange, None, REPLAY_STEP).await?;
    while all.remaining > 0 && should_continue() {
        let step = messages.replay(exchange, None, REPLAY_STEP.min(all.remaining)).await?;
        all.count += step.count;
        // Another client may have taken the rest.
        all.remaining = if step.count == 0 { 0 } else { all.remaining - step.count };
    }
    Ok(all)
}

/// Derives an id from a message's content, which makes it the same in each listing. Equal messages have the same id.
pub fn id(message: &Message) -> String {
    let text = |name| match message.header(name) {
        Header::Text(text) => text.to_owned(),
        Header::Integer(number) => number.to_string(),
        Header::Absent | Header::Other => String::new(),
    };
    let message_id = message.properties.message_id.as_deref().unwrap_or_default();
    let texts = [&message.routing_key, message_id, &text(WORKSPACE_HEADER), &reason(message), &detail(message)];
    let mut id = sha256::hex(sha256::digest(&[&sha256::with_lengths(&texts), &message.body]));
    id.truncate(ID_DIGITS);
    id
}

/// The reason code, or RabbitMQ's own reason if it dead-lettered the message.
pub fn reason(message: &Message) -> String {
    match (message.header(REASON_HEADER), message.header(DEATH_REASON_HEADER)) {
        (Header::Text(reason), _) | (_, Header::Text(reason)) => reason.to_owned(),
        _ => String::new(),
    }
}

/// A one-line explanation of the rejection.
pub fn detail(message: &Message) -> String {
    match message.header(DETAIL_HEADER) {
        Header::Text(detail) => detail.to_owned(),
        _ if is_dead_lettered(message) => "dead-lettered by RabbitMQ, without the reason".to_owned(),
        _ => String::new(),
    }
}

/// Determines the reason for a message that RabbitMQ dead-lettered on behalf of a router, which has no header for it.
pub fn infer_rejection(message: &Message, types: &EventTypes, event_bytes_max: usize) -> Option<Rejection> {
    is_dead_lettered(message).then(|| match event::decode(&message.as_published(), types, event_bytes_max) {
        Err(rejection) => rejection,
        Ok(_) => RejectReason::StoreError.with_detail("the store refused the event; the log has the error".to_owned()),
    })
}

/// Whether RabbitMQ dead-lettered the message on behalf of a router.
fn is_dead_lettered(message: &Message) -> bool {
    message.header(REASON_HEADER) == Header::Absent
        && message.header(DEATH_REASON_HEADER) == Header::Text(DEATH_REJECTED)
}

impl Message {
    /// Builds the message to publish to [`REJECTED`]. Two properties become headers:
    ///
    /// - `user_id`: RabbitMQ closes the channel of a client that publishes under another user's name. The batch would
    ///   be redelivered forever.
    /// - `expiration`: RabbitMQ would delete the rejected message before anyone has looked at it.
    ///
    /// A `CC` header stays, because a fanout exchange ignores routing keys. RabbitMQ never passes on a `BCC` header.
    pub fn to_rejected(&self, rejection: &Rejection) -> OutgoingMessage {
        let mut properties = self.properties.clone();
        let added = [
            (REASON_HEADER, Some(rejection.reason.as_str())),
            (DETAIL_HEADER, Some(rejection.detail.as_str())),
            (USER_HEADER, properties.user_id.take().as_deref()),
            (EXPIRATION_HEADER, properties.expiration.take().as_deref()),
        ]
        .map(|(name, value)| Some((name.to_owned(), FieldValue::from(value?))));
        properties.headers.extend(added.into_iter().flatten());
        OutgoingMessage {
            exchange: REJECTED.to_owned(),
            routing_key: self.routing_key.clone(),
            properties,
            body: self.body.clone(),
            mandatory: true,
        }
    }
}

/// Rebuilds the message as it was published originally.
pub fn restore(message: &Message, exchange: &str) -> OutgoingMessage {
    let mut properties = message.properties.clone();
    properties.headers.retain(|name, _| !ADDED_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
    properties.user_id = None;
    properties.expiration = match message.header(EXPIRATION_HEADER) {
        Header::Text(expiration) => Some(expiration.to_owned()),
        _ => None,
    };
    OutgoingMessage {
        exchange: exchange.to_owned(),
        routing_key: message.routing_key.clone(),
        properties,
        body: message.body.clone(),
        mandatory: true,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;

    use super::*;
    use crate::message::{Properties, Tag};
    use crate::publisher::PERSISTENT;

    fn published_message(body: &'static [u8]) -> Message {
        let properties = Properties {
            headers: BTreeMap::from([("workspace_id".to_owned(), "acme".into())]),
            message_id: Some("e1".to_owned()),
            expiration: Some("60000".to_owned()),
            priority: Some(3),
            ..Properties::default()
        };
        Message {
            tag: Tag(1),
            routing_key: "message.sent".to_owned(),
            properties,
            body: Bytes::from_static(body),
            redelivered: false,
        }
    }

    fn rejected_message(message: &Message) -> Message {
        let OutgoingMessage { routing_key, properties, body, .. } =
            message.to_rejected(&RejectReason::NotJson.with_detail("why"));
        Message { tag: Tag(2), routing_key, properties, body, redelivered: false }
    }

    #[test]
    fn a_rejected_message_keeps_its_properties_and_carries_two_of_them_as_headers() {
        let text = |text: &str| Some(text.to_owned());
        let properties = Properties {
            content_type: text("text/plain"),
            content_encoding: text("gzip"),
            headers: BTreeMap::from([("n".to_owned(), FieldValue::Int8(7))]),
            delivery_mode: Some(PERSISTENT),
            priority: Some(3),
            correlation_id: text("c"),
            reply_to: text("r"),
            expiration: None,
            message_id: text("m"),
            timestamp: Some(7),
            kind: text("t"),
            user_id: None,
            app_id: text("a"),
            cluster_id: text("k"),
        };
        let mut message = published_message(b"{");
        message.properties = Properties { user_id: text("upstream"), expiration: text("60000"), ..properties.clone() };
        let mut rejected = message.to_rejected(&RejectReason::NotJson.with_detail("unexpected end"));
        let mut remove_header = |name| rejected.properties.headers.remove(name);
        assert_eq!(remove_header(USER_HEADER), Some("upstream".into()));
        assert_eq!(remove_header(EXPIRATION_HEADER), Some("60000".into()));
        assert_eq!(remove_header(REASON_HEADER), Some("not_json".into()));
        assert_eq!(remove_header(DETAIL_HEADER), Some("unexpected end".into()));
        assert_eq!(rejected.properties, properties);
    }

    #[test]
    fn a_message_is_restored_as_it_was_published() {
        let message = published_message(b"{");
        let rejected = rejected_message(&message);
        assert_eq!((reason(&rejected), detail(&rejected)), ("not_json".to_owned(), "why".to_owned()));
        let again = restore(&rejected, "events");
        assert_eq!((again.exchange.as_str(), again.mandatory), ("events", true));
        assert_eq!(
            (again.routing_key, again.properties, again.body),
            (message.routing_key, message.properties, message.body)
        );
    }

    #[test]
    fn the_reason_of_a_dead_lettered_message_is_recovered() {
        let types = EventTypes::new([]);
        let dead_lettered = |body| {
            let mut message = published_message(body);
            message.properties.headers.insert(DEATH_REASON_HEADER.to_owned(), DEATH_REJECTED.into());
            message
        };
        let recovered = |message: &Message| infer_rejection(message, &types, 100).map(|rejection| rejection.reason);
        assert_eq!(recovered(&dead_lettered(b"{")), Some(RejectReason::NotJson));
        assert_eq!(recovered(&dead_lettered(b"{}")), Some(RejectReason::StoreError));
        assert_eq!(recovered(&rejected_message(&dead_lettered(b"{"))), None, "the reason is in its header");
        assert_eq!(recovered(&published_message(b"{")), None, "dead-lettered for another reason");
    }

    #[test]
    fn different_messages_have_different_ids() {
        let one = id(&rejected_message(&published_message(b"{")));
        assert_eq!((one.len(), &one), (ID_DIGITS, &id(&rejected_message(&published_message(b"{")))));
        assert_ne!(one, id(&rejected_message(&published_message(b"["))));
        assert_ne!(one, id(&published_message(b"{")));
    }
}
