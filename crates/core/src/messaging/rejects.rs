//! In a rejected message, the properties `user_id` and `expiration` become headers, because RabbitMQ would otherwise
//! refuse or delete the message.
//!
//! Rejected messages: messages that can never be delivered, and how they are published again after a fix.
//!
//! The queue [`REJECTED`] is the only place where they are stored.
//!
//! - Listing holds messages for a moment without acknowledging them, and then returns them to their position. If this
//!   process fails, RabbitMQ returns them.
//! - Replaying publishes a message first and acknowledges it afterwards. After a failure in between, the message exists
//!   twice at worst, and the store recognises its id.
//! - A message whose data was [erased](crate::store::erasure_times) since its rejection is acknowledged without being
//!   published.

mod subject;

use async_trait::async_trait;

pub use self::subject::{BODY_BYTES_MAX, Subject};
use self::subject::{first_rejected_ms, time_header};
use super::publisher::{BrokerError, OutgoingMessage};
use crate::events::event::{Header, RejectReason, Rejection};
use crate::events::event_types::EventTypes;
pub use crate::events::message::USER_HEADER;
use crate::events::message::{FieldValue, ID_HEADER, Message, READER_HEADERS, SOURCE_HEADER, WORKSPACE_HEADER};
use crate::events::sources::Sources;
use crate::security::sha256;

/// The exchange and queue for messages that can never be delivered.
pub const REJECTED: &str = "recadero.rejected";
/// The header with the reason code of a rejection.
pub const REASON_HEADER: &str = "recadero-reason";
/// The header with a one-line explanation of a rejection.
pub const DETAIL_HEADER: &str = "recadero-detail";
/// The header with the time of a message's first rejection, in Unix ms. A replayed message keeps it.
pub const REJECTED_AT_HEADER: &str = "recadero-rejected-at";
/// The header that holds a rejected message's `expiration` property.
pub const EXPIRATION_HEADER: &str = "recadero-expiration";
/// The header that lists the headers that a rejected message lacks, because they were too large or unreadable.
pub const OMITTED_HEADER: &str = "recadero-omitted";
/// The header that lists the properties and headers in whose text or name bytes that are not UTF-8 were replaced.
pub const REPAIRED_HEADER: &str = "recadero-repaired";

/// Maximum number of messages that can be listed, counted from the head of the queue. All of them are held during the
/// listing.
pub const LIST_MAX: usize = 1_000;

/// Maximum number of messages in one step of [`replay_all`].
const REPLAY_STEP: usize = LIST_MAX;

/// The header in which RabbitMQ says why it dead-lettered a message.
pub const DEATH_REASON_HEADER: &str = "x-first-death-reason";

/// RabbitMQ's reason for a message that the consumer rejected. Routers do that with messages that they cannot publish.
pub const DEATH_REJECTED: &str = "rejected";

/// RabbitMQ's reason for a message that waited for longer than its `expiration` or the queue's `message-ttl`.
pub const DEATH_EXPIRED: &str = "expired";

/// The header with RabbitMQ's record of each time that it dead-lettered a message, the latest first.
const DEATHS_HEADER: &str = "x-death";

/// Prefixes of the headers that Recadero and RabbitMQ add to a rejected message.
const ADDED_PREFIXES: [&str; 5] = ["recadero-", DEATHS_HEADER, "x-first-death-", "x-last-death-", "x-delivery-count"];

/// The longest `expiration` that is restored, in milliseconds. RabbitMQ refuses one of more than ten years.
const EXPIRATION_MS_MAX: u64 = 10 * 365 * 24 * 3_600_000;

/// How much of a body a [`Summary`] has, in bytes. Its other texts are not longer.
pub const EXCERPT_BYTES: usize = 1024;

/// The length of a rejected message's id in hexadecimal digits.
const ID_DIGITS: usize = 32;

/// Access to the rejected messages.
#[async_trait]
pub trait RejectedMessages: Send + Sync {
    /// The sources that messages can have come from.
    fn sources(&self) -> &Sources {
        Sources::none()
    }

    /// Returns at most `limit` messages after the first `skip`, all within the first [`LIST_MAX`]. They stay in the
    /// queue.
    async fn list(&self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError>;

    /// Lists messages like [`RejectedMessages::list`], but keeps only what `summarize` returns for each.
    async fn summaries(
        &self,
        skip: usize,
        limit: usize,
        summarize: Summarize<'_>,
    ) -> Result<Vec<Summary>, BrokerError> {
        Ok(self.list(skip, limit).await?.iter().map(summarize).collect())
    }

    /// Publishes messages to an exchange again, and removes them from the queue once that is confirmed. Takes at most
    /// `limit` messages from the head of the queue, or only the one with this [`id`] among the first [`LIST_MAX`]. Those
    /// that the filter leaves out are only removed.
    async fn replay(
        &self,
        exchange: &str,
        id: Option<&str>,
        limit: usize,
        filter: &dyn ReplayFilter,
    ) -> Result<ReplayResult, ReplayError>;
}

/// Decides which messages a replay publishes.
#[async_trait]
pub trait ReplayFilter: Sync {
    /// Returns the [restored](restore) messages that may be published, in their order.
    async fn retain(&self, messages: Vec<OutgoingMessage>) -> Result<Vec<OutgoingMessage>, ReplayError>;
}

/// Why a replay has stopped. The messages that it has not finished stay in the queue.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// RabbitMQ has failed.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The filter could not decide.
    #[error("cannot tell which messages are erased, so the replay has stopped: {0}")]
    Unchecked(String),
}

/// Reduces a message to what a listing shows.
pub type Summarize<'a> = &'a (dyn Fn(&Message) -> Summary + Sync);

/// What a listing shows of a rejected message. Its size is bounded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Summary {
    /// See [`id`].
    pub id: String,
    pub reason: String,
    pub detail: String,
    pub routing_key: String,
    /// The workspace in the header. It may be invalid.
    pub workspace: Option<String>,
    pub message_id: Option<String>,
    pub body_bytes: usize,
    /// The first [`EXCERPT_BYTES`] of the body.
    pub body_excerpt: String,
    pub subject: Option<Subject>,
}

impl Summary {
    /// Summarizes a message. `inferred` is why it would be rejected, if the caller knows the rules.
    pub fn of(message: &Message, sources: &Sources, inferred: Option<Rejection>) -> Self {
        let received = as_received(message, sources);
        let workspace = if sources.of(&received).is_some() {
            let [workspace, _] = received.identify(sources);
            workspace
        } else {
            workspace(message)
        };
        let excerpt = |bytes: &[u8]| String::from_utf8_lossy(&bytes[..bytes.len().min(EXCERPT_BYTES)]).into_owned();
        let (reason, detail) = match inferred {
            Some(Rejection { reason, detail }) => (reason.as_str().to_owned(), detail),
            None => (reason(message), detail(message)),
        };
        Self {
            id: id(message),
            reason: excerpt(reason.as_bytes()),
            detail: excerpt(detail.as_bytes()),
            routing_key: message.routing_key.clone(),
            workspace: workspace.map(|workspace| excerpt(workspace.as_bytes())),
            message_id: message.properties.message_id.clone(),
            body_bytes: message.body_bytes(),
            body_excerpt: excerpt(&message.body),
            subject: Subject::of_received(&received, sources),
        }
    }

    /// Summarizes a message by the rules of an installation. They tell the reason of a message that has no header for it.
    pub fn by_rules(message: &Message, sources: &Sources, types: &EventTypes, event_bytes_max: usize) -> Self {
        Self::of(message, sources, infer_rejection(&as_received(message, sources), sources, types, event_bytes_max))
    }

    /// Replaces all that can quote the message's content.
    pub fn erase(&mut self) {
        "erased".clone_into(&mut self.reason);
        "its contact was erased or its workspace deleted after the rejection; a replay discards it"
            .clone_into(&mut self.detail);
        self.body_excerpt.clear();
    }
}

/// A rejected message with its source, which RabbitMQ leaves out when it dead-letters one.
fn as_received(message: &Message, sources: &Sources) -> Message {
    let mut received = message.clone();
    if let Some(exchange) = death_exchange(message).filter(|it| sources.has_exchange(it)) {
        received.set_source(exchange.as_bytes());
    }
    received
}

/// The result of one replay step.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ReplayResult {
    /// The number of messages that were published again.
    pub count: usize,
    /// The number of messages that the filter has left out.
    pub erased: usize,
    /// The number of messages left in the queue.
    pub remaining: usize,
}

impl ReplayResult {
    /// The number of messages that have left the queue.
    pub fn removed(&self) -> usize {
        self.count + self.erased
    }
}

/// Replays all messages that are in the queue at the start, as long as `should_continue` returns true. Messages that
/// are rejected again go to the end of the queue and are not replayed twice.
pub async fn replay_all(
    messages: &dyn RejectedMessages,
    exchange: &str,
    filter: &dyn ReplayFilter,
    should_continue: impl Fn() -> bool,
) -> Result<ReplayResult, ReplayError> {
    let mut all = messages.replay(exchange, None, REPLAY_STEP, filter).await?;
    while all.remaining > 0 && should_continue() {
        let step = messages.replay(exchange, None, REPLAY_STEP.min(all.remaining), filter).await?;
        all.count += step.count;
        all.erased += step.erased;
        // Another client may have taken the rest.
        all.remaining = if step.removed() == 0 { 0 } else { all.remaining - step.removed() };
    }
    Ok(all)
}

/// Derives an id from a message's content, which makes it the same in each listing. Equal messages have the same id.
pub fn id(message: &Message) -> String {
    if let Header::Text(id) = message.header(ID_HEADER) {
        return id.to_owned();
    }
    let mut hasher = IdHasher::new(message);
    hasher.update(&message.body);
    hasher.finish()
}

/// Derives the [`id`] of a message whose body arrives in parts.
pub struct IdHasher(sha256::Hasher);

impl IdHasher {
    /// Begins with everything but the body.
    pub fn new(message: &Message) -> Self {
        let message_id = message.properties.message_id.as_deref().unwrap_or_default();
        let (workspace, reason) = (workspace(message).unwrap_or_default(), reason(message));
        let texts = [&message.routing_key, message_id, &workspace, &reason, recorded_detail(message)];
        let mut hasher = sha256::Hasher::default();
        hasher.update(&sha256::with_lengths(&texts));
        Self(hasher)
    }

    /// Adds the next part of the body.
    pub fn update(&mut self, part: &[u8]) {
        self.0.update(part);
    }

    /// The id.
    pub fn finish(self) -> String {
        let mut id = sha256::hex(self.0.finish());
        id.truncate(ID_DIGITS);
        id
    }
}

/// The reason code, or RabbitMQ's own reason if it dead-lettered the message.
pub fn reason(message: &Message) -> String {
    match message.header(REASON_HEADER) {
        Header::Text(reason) => reason.to_owned(),
        _ => death_reason(message).unwrap_or_default().to_owned(),
    }
}

/// A one-line explanation of the rejection.
pub fn detail(message: &Message) -> String {
    let detail = match death_reason(message) {
        Some(DEATH_EXPIRED) => {
            "it waited in RabbitMQ for longer than its expiration or the queue's message-ttl; publish events without \
             expiration, and replay this one"
        }
        Some("delivery_limit") => "RabbitMQ delivered it more often than the queue's delivery-limit allows; replay it",
        Some("maxlen") => "the queue was longer than its max-length allows; raise the limit, and replay it",
        _ => recorded_detail(message),
    };
    detail.to_owned()
}

/// The part of the explanation that the id depends on. Every release must derive the same id.
fn recorded_detail(message: &Message) -> &str {
    match message.header(DETAIL_HEADER) {
        Header::Text(detail) => detail,
        _ if is_dead_lettered(message) => "dead-lettered by RabbitMQ, without the reason",
        _ => "",
    }
}

fn infer_rejection(
    message: &Message,
    sources: &Sources,
    types: &EventTypes,
    event_bytes_max: usize,
) -> Option<Rejection> {
    is_dead_lettered(message).then(|| match message.decode(sources, types, event_bytes_max) {
        Err(rejection) => rejection,
        Ok(_) => RejectReason::StoreError
            .with_detail("the store refused the event, or knew its id with other content; the log has the reason"),
    })
}

/// Whether RabbitMQ dead-lettered the message on behalf of a router.
fn is_dead_lettered(message: &Message) -> bool {
    death_reason(message) == Some(DEATH_REJECTED)
}

/// Why RabbitMQ moved the message to [`REJECTED`], if it did. The latest reason counts: a platform may have delayed the
/// message by letting it expire in a queue of its own.
fn death_reason(message: &Message) -> Option<&str> {
    let headers = &message.properties.headers;
    if headers.contains_key(REASON_HEADER) {
        return None;
    }
    latest_death(message, "reason").or_else(|| headers.get(DEATH_REASON_HEADER))?.as_text()
}

/// The exchange that a message was published to, if RabbitMQ moved it to [`REJECTED`] and so left out its source.
fn death_exchange(message: &Message) -> Option<&str> {
    death_reason(message).and(latest_death(message, "exchange"))?.as_text()
}

fn latest_death<'a>(message: &'a Message, field: &str) -> Option<&'a FieldValue> {
    let FieldValue::Array(deaths) = message.properties.headers.get(DEATHS_HEADER)? else { return None };
    let FieldValue::Table(death) = deaths.first()? else { return None };
    death.get(field)
}

fn workspace(message: &Message) -> Option<String> {
    match message.header(WORKSPACE_HEADER) {
        Header::Text(text) => Some(text.to_owned()),
        Header::Integer(number) => Some(number.to_string()),
        Header::Absent | Header::Other => None,
    }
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
        for name in READER_HEADERS.into_iter().chain([USER_HEADER, EXPIRATION_HEADER]) {
            properties.headers.remove(name);
        }
        properties.user_id = None;
        let added = [
            (REASON_HEADER, Some(rejection.reason.as_str())),
            (DETAIL_HEADER, Some(rejection.detail.as_str())),
            (USER_HEADER, self.user()),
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

/// Rebuilds the message as it was published originally, for Recadero's own exchange. A message of a source keeps the
/// headers that its mapping needs there. Every message keeps the time of its first rejection, in case there is another.
pub fn restore(message: &Message, exchange: &str) -> OutgoingMessage {
    let user_header = |user: &str| (USER_HEADER.to_owned(), FieldValue::from(user));
    let mut properties = message.properties.clone();
    properties.headers.retain(|name, _| !ADDED_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
    properties.headers.insert(REJECTED_AT_HEADER.to_owned(), time_header(first_rejected_ms(message).unwrap_or(0)));
    properties.user_id = None;
    if let Some(source) = death_exchange(message).filter(|it| !it.is_empty() && *it != exchange) {
        properties.headers.insert(SOURCE_HEADER.to_owned(), source.into());
        properties.headers.extend(message.properties.user_id.as_deref().map(user_header));
    } else if let Some(source) = message.source() {
        properties.headers.insert(SOURCE_HEADER.to_owned(), source.into());
        properties.headers.extend(message.user().map(user_header));
    }
    // Anyone can set this header, and a value that RabbitMQ refuses would end every replay at this message.
    properties.expiration = match message.header(EXPIRATION_HEADER) {
        Header::Text(text) => text.parse().ok().filter(|ms| *ms <= EXPIRATION_MS_MAX).map(|ms: u64| ms.to_string()),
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
mod tests;
