//! Leases notices to notifiers, and keeps the URLs and addresses that get them.

use async_trait::async_trait;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::Channel;
use recadero_core::store::Result;
use recadero_core::store::notice_addresses::{AddressChange, AddressChangeResult, NoticeAddress};
use recadero_core::store::notice_urls::{NoticeUrl, NoticeUrls};
use recadero_core::store::outbox::{LeasedNotice, NOTICE_LEASE, NoticeResult, OutboxStore};

use super::MemoryStore;
use super::state::WorkspaceState;

#[async_trait]
impl OutboxStore for MemoryStore {
    async fn lease_notices(&self, partition: Partition, limit: usize) -> Result<Vec<LeasedNotice>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let outbox = state.outbox(partition);
        let mut due = Vec::new();
        for ((id, channel), entry) in &outbox.entries {
            if entry.due_ms <= now_ms && outbox.is_next(&entry.notice, *channel) {
                due.push((entry.due_ms, entry.number, *channel, id.clone()));
            }
        }
        due.sort();
        due.truncate(limit);
        let lease = |(_, _, channel, id)| {
            let entry = outbox.entries.get_mut(&(id, channel))?;
            entry.due_ms = now_ms + millis(NOTICE_LEASE);
            entry.tries += 1;
            Some(LeasedNotice { notice: entry.notice.clone(), channel, tries: entry.tries - 1 })
        };
        Ok(due.into_iter().filter_map(lease).collect())
    }

    async fn with_due_notices(&self, partitions: &[Partition]) -> Result<Vec<Partition>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let mut has_due = |partition: &Partition| {
            let outbox = state.outbox(*partition);
            outbox
                .entries
                .iter()
                .any(|((_, channel), entry)| entry.due_ms <= now_ms && outbox.is_next(&entry.notice, *channel))
        };
        Ok(partitions.iter().copied().filter(|partition| has_due(partition)).collect())
    }

    async fn settle(&self, partition: Partition, id: &str, channel: Channel, result: NoticeResult) -> Result<()> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let outbox = state.outbox(partition);
        let key = (id.to_owned(), channel);
        // A notice that waits for an earlier one cannot have been leased.
        if !outbox.entries.get(&key).is_some_and(|entry| outbox.is_next(&entry.notice, channel)) {
            return Ok(());
        }
        match result {
            NoticeResult::Done => outbox.remove(&key, now_ms),
            NoticeResult::Retry(pause) | NoticeResult::Postponed(pause) => {
                if let Some(entry) = outbox.entries.get_mut(&key) {
                    let is_counted = matches!(result, NoticeResult::Retry(_));
                    entry.tries = entry.tries.saturating_sub(u32::from(!is_counted));
                    entry.due_ms = now_ms + millis(pause);
                }
            }
        }
        Ok(())
    }

    async fn put_notice_url(&self, workspace: &WorkspaceId, channel: Channel, url: Option<&NoticeUrl>) -> Result<bool> {
        let mut state = self.lock();
        if !state.workspaces.get(workspace).is_some_and(WorkspaceState::exists) {
            return Ok(false);
        }
        let urls = state.outbox_of(workspace).urls.entry(workspace.clone()).or_default();
        match url {
            Some(url) => urls.insert(channel, url.clone()),
            None => urls.remove(&channel),
        };
        Ok(true)
    }

    async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<NoticeUrls> {
        Ok(self.lock().outbox_of(workspace).urls.get(workspace).cloned().unwrap_or_default())
    }

    async fn change_notice_addresses(
        &self,
        workspace: &WorkspaceId,
        change: AddressChange<'_>,
    ) -> Result<AddressChangeResult> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        if state.notice_addresses(workspace) != change.before {
            return Ok(AddressChangeResult::Outdated);
        }
        if !state.workspaces.get(workspace).is_some_and(WorkspaceState::exists) {
            return Ok(AddressChangeResult::NoWorkspace);
        }
        let outbox = state.outbox_of(workspace);
        outbox.addresses.insert(workspace.clone(), change.after.to_vec());
        if let Some(address) = change.to_confirm
            && !outbox.entries.contains_key(&(address.notice_id(), Channel::Mail))
        {
            outbox.record(&address.notice(workspace, now_ms), now_ms);
        }
        Ok(AddressChangeResult::Stored)
    }

    async fn notice_addresses(&self, workspace: &WorkspaceId) -> Result<Vec<NoticeAddress>> {
        Ok(self.lock().notice_addresses(workspace).to_vec())
    }
}
