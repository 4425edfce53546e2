//! The body of an event as it is stored: compressed, and then encrypted on request. Scripts never look
//! into it.

use bytes::Bytes;
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::queued_event::QueuedEvent;

use crate::RedisStore;
use crate::encoding::compression::{compress, decompress};
use crate::encryption::Owner;
use crate::lanes::event::StoredEvent;

impl RedisStore {
    pub(crate) fn stored_body(&self, workspace: &WorkspaceId, event: &EventId, body: &Bytes) -> Bytes {
        let body = compress(body).unwrap_or_else(|| body.clone());
        self.encryption.encrypt_payload(Owner::Event(workspace, event), &body).map_or(body, Bytes::from)
    }

    /// The event with its body as it was published. A body that already is so stays unchanged.
    pub(crate) fn published_event(&self, workspace: &WorkspaceId, stored: StoredEvent) -> Result<QueuedEvent> {
        let event = self.encryption.decrypt_event(workspace, stored.event)?;
        Ok(QueuedEvent { body: decompress(event.body, stored.bytes)?, ..event })
    }
}
