//! Reads what the store can resend, and what became of it.

use std::collections::HashSet;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::replays::{ReplayFilter, Selection, StoredCopy};

use crate::{Problem, Service};

/// What a replay begins with.
#[derive(Default)]
pub(super) struct Selected {
    pub selection: Selection,
    pub events: u64,
    /// The highest number of an event that the store can resend.
    pub until: u64,
    /// When the oldest of the events was received.
    pub since_ms: Option<u64>,
}

impl Service {
    /// Selects the events of a replay from the store.
    pub(super) async fn select_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
    ) -> Result<Selected, Problem> {
        let copies = self.stored_copies(workspace, endpoint).await?;
        // The log says when a kept payload was delivered.
        let needs_log = |copy: &&StoredCopy| {
            copy.event.dropped.is_none() && filter.ended_before_ms.is_some() && filter.matches(&copy.event)
        };
        let ids: HashSet<_> = copies.iter().filter(needs_log).map(|copy| copy.event.id.clone()).collect();
        let mut log = Vec::new();
        if !ids.is_empty() {
            log = self.stored_rows(workspace, endpoint, |attempt| ids.contains(&attempt.row.event_id)).await?.rows;
        }
        let (selection, events) = Selection::of(filter, &copies, &log);
        let selected = copies.iter().filter(|copy| selection.source_of(filter, &copy.event).is_some());
        let since_ms = selected.map(|copy| copy.event.received_ms).min();
        Ok(Selected { selection, events, since_ms, until: copies.last().map_or(0, |last| last.event.seq) })
    }

    /// Returns the dropped events and the kept payloads of an endpoint, in the order of their numbers.
    pub(crate) async fn stored_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<Vec<StoredCopy>, Problem> {
        let mut copies: Vec<StoredCopy> = Vec::new();
        // The lists of these events are bounded, so the loop ends.
        loop {
            let after = copies.last().map_or(0, |last| last.event.seq);
            let page = self.store.stored_copies(workspace, endpoint, after, PAGE_ROWS_MAX).await?;
            let is_last = page.len() < PAGE_ROWS_MAX;
            copies.extend(page);
            if is_last {
                return Ok(copies);
            }
        }
    }
}
