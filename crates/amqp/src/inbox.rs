//! Where the messages of a connection wait for their consumers, and the limit on their memory.
//!
//! A message counts from its first byte until the last clone of its body is dropped. While the limit is reached, the
//! connection is not read beyond the beginning of the next message, and further messages stay with RabbitMQ. The memory
//! is therefore at most the limit and one message.
//!
//! The limit is 20 MiB, or 4 MiB per queue if that is more. In the router, decompression adds up to 32 MiB per queue,
//! plus two events.
//!
//! Rejected: a lower prefetch. It counts messages, and quorum queues cannot change it for a running consumer.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::Waker;

use bytes::Bytes;
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use recadero_core::events::message::{Message, Tag};
use recadero_core::messaging::publisher::BrokerError;

/// Maximum memory of the messages of a connection. It exceeds the largest event, so that other messages fit beside one.
pub(super) const MEMORY_BYTES_MAX: usize = 20 << 20;
/// The largest body that is kept whole: the highest allowed value of `RECADERO_MAX_EVENT_BYTES`. The limit does not apply
/// when rejected messages are replayed, or listed with their bodies.
pub(super) const BODY_BYTES_MAX: usize = 16 << 20;

/// The inboxes of one connection, by channel.
pub(super) struct Inboxes {
    by_channel: Mutex<HashMap<u16, Weak<Inbox>>>,
    memory_bytes: AtomicUsize,
    memory_bytes_max: usize,
    /// Wakes the connection's reader when there is room again.
    reader: AtomicWaker,
}

/// The messages of one consumer. Once it is dropped, further messages of its channel are skipped.
pub(super) struct Inbox {
    messages: Mutex<VecDeque<Message>>,
    /// Of a larger body only an excerpt is kept.
    pub(super) body_bytes_max: usize,
    /// How many parts of bodies have arrived. It shows that a large message is on its way.
    pub(super) parts: AtomicUsize,
    /// The name of Recadero's exchange for events. It is set only for a router's consumer. If a message comes from another
    /// exchange, that exchange is recorded as its source.
    pub(super) own_exchange: OnceLock<String>,
    inboxes: Arc<Inboxes>,
}

/// Memory that counts until this is dropped.
pub(super) struct Reservation {
    bytes: usize,
    inboxes: Arc<Inboxes>,
}

struct ReservedBody {
    body: Vec<u8>,
    _reservation: Reservation,
}

impl Inboxes {
    pub(super) fn new(memory_bytes_max: usize) -> Arc<Self> {
        let (by_channel, memory_bytes, reader) = Default::default();
        Arc::new(Self { by_channel, memory_bytes, memory_bytes_max, reader })
    }

    /// Creates the inbox of a channel, before its consumer is started.
    pub(super) fn open(self: &Arc<Self>, channel: u16, body_bytes_max: usize) -> Arc<Inbox> {
        let (messages, parts, own_exchange) = Default::default();
        let inbox = Arc::new(Inbox { messages, body_bytes_max, parts, own_exchange, inboxes: Arc::clone(self) });
        let mut by_channel = self.by_channel.lock();
        by_channel.retain(|_, inbox| inbox.strong_count() > 0);
        by_channel.insert(channel, Arc::downgrade(&inbox));
        inbox
    }

    pub(super) fn of(&self, channel: u16) -> Weak<Inbox> {
        self.by_channel.lock().get(&channel).cloned().unwrap_or_default()
    }

    /// Whether a message for this inbox may be read. If not, `reader` is woken when that may have changed.
    pub(super) fn admits(&self, inbox: &Weak<Inbox>, reader: &Waker) -> bool {
        let admits = || self.memory_bytes.load(Ordering::SeqCst) < self.memory_bytes_max || inbox.strong_count() == 0;
        admits() || {
            self.reader.register(reader);
            admits()
        }
    }

    pub(super) fn reserve(self: &Arc<Self>, bytes: usize) -> Reservation {
        self.memory_bytes.fetch_add(bytes, Ordering::SeqCst);
        Reservation { bytes, inboxes: Arc::clone(self) }
    }
}

impl Inbox {
    /// Whether this exchange counts as a source. Recadero's own exchange and RabbitMQ's default exchange do not.
    pub(super) fn is_source(&self, exchange: &[u8]) -> bool {
        self.own_exchange.get().is_some_and(|own| own.as_bytes() != exchange && !exchange.is_empty())
    }

    pub(super) fn push(&self, message: Message) {
        self.messages.lock().push_back(message);
    }

    /// Takes the message of a delivery that lapin has reported.
    pub(super) fn take(&self, delivery_tag: u64) -> Result<Message, BrokerError> {
        let message = self.messages.lock().pop_front().filter(|message| message.tag == Tag(delivery_tag));
        message.ok_or_else(|| BrokerError::Unavailable(format!("delivery {delivery_tag} arrived without its content")))
    }
}

impl Drop for Inbox {
    fn drop(&mut self) {
        self.inboxes.reader.wake();
    }
}

impl Reservation {
    /// A body that keeps this reservation for as long as it exists.
    pub(super) fn attach(self, body: Vec<u8>) -> Bytes {
        Bytes::from_owner(ReservedBody { body, _reservation: self })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if self.inboxes.memory_bytes.fetch_sub(self.bytes, Ordering::SeqCst) >= self.inboxes.memory_bytes_max {
            self.inboxes.reader.wake();
        }
    }
}

impl AsRef<[u8]> for ReservedBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}
