//! Keeps the cursors of backlogs that continue in the archive.

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::journal::spill::{DiscardedSpill, Refill, Refilled, Shrink, SpillState, SpillStore};

use super::MemoryStore;

#[async_trait]
impl SpillStore for MemoryStore {
    async fn spilled(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        let state = self.lock();
        let workspaces = state.workspaces.iter();
        let workspaces = workspaces.filter(|(id, _)| partitions.contains(&Partition::of(id, state.partitions)));
        let endpoints = workspaces.flat_map(|(_, workspace)| workspace.endpoints.values());
        Ok(endpoints.filter(|it| it.spilled.is_some()).map(|it| (it.workspace.clone(), it.id.clone())).collect())
    }

    async fn begin_spill(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()> {
        if let Some((endpoint, operation)) = self.lock().change_endpoint(workspace, endpoint) {
            endpoint.begin_spill(operation.now_ms);
        }
        Ok(())
    }

    async fn spill_state(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<SpillState>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(None) };
        let record = state.workspaces[workspace].record.as_ref();
        Ok(endpoint.spill().map(|spill| SpillState {
            spill,
            in_lanes: endpoint.in_lanes(),
            may_send: endpoint.may_send(),
            rules: endpoint.rules,
            deletes_payloads: record.is_some_and(|record| record.retention.deletes_payloads),
        }))
    }

    async fn discarded_spills(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<DiscardedSpill>> {
        Ok(self
            .lock()
            .endpoint(workspace, endpoint)
            .map(|endpoint| endpoint.discarded_spills.clone())
            .unwrap_or_default())
    }

    async fn refill(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        refill: &Refill,
    ) -> Result<Option<Refilled>> {
        let mut state = self.lock();
        if state.journal_of(workspace).erased_ms.get(workspace).copied().unwrap_or(0) != refill.erased_ms {
            return Ok(None);
        }
        let change = state.change_endpoint(workspace, endpoint);
        Ok(change.and_then(|(endpoint, mut operation)| endpoint.refill(refill, &mut operation)))
    }

    async fn shrink(&self, workspace: &WorkspaceId, endpoint: &EndpointId, shrink: &Shrink) -> Result<u64> {
        let mut state = self.lock();
        let change = state.change_endpoint(workspace, endpoint);
        Ok(change.map_or(0, |(endpoint, mut operation)| endpoint.shrink(shrink, &mut operation)))
    }
}
