//! Erases the data of a contact.

use std::sync::Arc;

use async_trait::async_trait;
use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::erasure::{ErasedData, ErasurePosition, ErasureStep, ErasureStore};
use recadero_core::store::journal::{ERASURES_BYTES_MAX, Erased, Marked};
use recadero_core::store::queued_event::QueuedEvent;

use super::MemoryStore;
use super::state::{EndpointState, Lane};

/// About the size of an erasure in Redis.
const ERASURE_BYTES: usize = 128;

#[async_trait]
impl ErasureStore for MemoryStore {
    async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
        contact_key: u64,
        _from: ErasurePosition,
    ) -> Result<ErasureStep> {
        let mut state = self.lock();
        let Some((endpoint, operation)) = state.change_endpoint(workspace, endpoint) else {
            return Ok(ErasureStep::default());
        };
        let mut erased = ErasedData {
            dropped_events: endpoint.dropped_list.erase_contact(contact),
            attempts: endpoint.attempts_log.erase_contact(contact.keyed(contact_key)),
            ..ErasedData::default()
        };
        let EndpointState { lanes, backlog_bytes, .. } = endpoint;
        for lane in lanes.values_mut() {
            erased.payloads += erase_all(lane.kept_payloads.values_mut(), contact).0;
            let (events, bytes) = erase_waiting(lane, contact, operation.now_ms);
            erased.waiting_events += events;
            *backlog_bytes -= bytes;
        }
        Ok(ErasureStep { erased, next: None })
    }

    async fn mark_erased(&self, id: &WorkspaceId, subject: &Erased) -> Result<Marked> {
        // The data ends with the process, so an archive that is off has never been on.
        if !self.archives {
            return Ok(Marked::Unneeded);
        }
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let journal = state.journal_of(id);
        if journal.erasures_of(id).len() * ERASURE_BYTES >= ERASURES_BYTES_MAX {
            return Ok(Marked::Refused);
        }
        journal.mark_erased(id, subject.clone(), now_ms);
        if *subject == Erased::Workspace {
            let workspace = state.workspaces.entry(id.clone()).or_default();
            workspace.raise_token_generation(now_ms);
            workspace.is_deleted = !workspace.exists();
        }
        Ok(Marked::Recorded)
    }
}

/// Erases the waiting events of a contact. Returns their number and size.
fn erase_waiting(lane: &mut Lane, contact: ContactHash, now_ms: u64) -> (u64, u64) {
    let (heads, head_bytes) = erase_all(lane.current.iter_mut().map(|current| &mut current.event), contact);
    let (others, bytes) = erase_all(lane.queue.values_mut(), contact);
    if heads + others > 0 {
        lane.interrupt_lease();
        if heads > 0 && lane.is_waiting(now_ms) && !lane.has_token {
            lane.make_ready(now_ms);
        }
    }
    (heads + others, head_bytes + bytes)
}

/// Replaces the events of a contact by tombstones. Returns their number and size.
fn erase_all<'a>(events: impl Iterator<Item = &'a mut Arc<QueuedEvent>>, contact: ContactHash) -> (u64, u64) {
    events.filter(|event| event.contact == Some(contact)).fold((0, 0), |(count, bytes), event| {
        let size = event.body.len() as u64;
        *event = Arc::new(event.tombstone());
        (count + 1, bytes + size)
    })
}
