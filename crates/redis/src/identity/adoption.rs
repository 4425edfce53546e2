//! Makes what the store contains the installation's data, after a loss or a restored backup.
//!
//! All partitions are marked first and released last. So an adoption that is interrupted leaves the installation waiting,
//! and is repeated from the beginning.

use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::store::Result;

use super::Change;
use super::scripts::Adopt;
use crate::RedisStore;
use crate::durability::persistence::forget_replicas;

/// What an adoption has covered.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Adoption {
    pub workspaces: u64,
    pub endpoints: u64,
    /// Workspaces with damaged data, whose sequence numbers may not have jumped.
    pub damaged: Vec<WorkspaceId>,
}

impl RedisStore {
    /// Marks all partitions as lost, and revokes the tokens of all workspaces. [`Self::finish_adoption`] must follow.
    pub async fn begin_adoption(&self) -> Result<()> {
        self.change_all_identities(Change::Hold).await?;
        self.connections.with_connection(async |connection| forget_replicas(connection, &self.keys).await).await
    }

    /// Lets the numbers of all endpoints jump, and removes the marks. The archive is known to have all records up to
    /// `archived_ms`. `report` gets the progress, often.
    pub async fn finish_adoption(&self, archived_ms: u64, report: &(dyn Fn(&Adoption) + Sync)) -> Result<Adoption> {
        let partitions = (0..self.partitions).map(Partition);
        let adoption = self.replicated(partitions, |store| async move { store.adopt_workspaces(report).await }).await?;
        self.change_all_identities(Change::Release { archived_ms }).await?;
        Ok(adoption)
    }

    async fn change_all_identities(&self, change: Change) -> Result<()> {
        let partitions = (0..self.partitions).map(Partition);
        let changes: Vec<_> = partitions.clone().map(|partition| (partition, change)).collect();
        self.replicated(partitions, |store| async move { store.change_identities(&changes).await }).await
    }

    async fn adopt_workspaces(&self, report: &(dyn Fn(&Adoption) + Sync)) -> Result<Adoption> {
        let mut adoption = Adoption::default();
        let mut count = |workspace: WorkspaceId, endpoints: Option<u64>| {
            match endpoints {
                Some(endpoints) => adoption.endpoints += endpoints,
                None => adoption.damaged.push(workspace),
            }
            adoption.workspaces += 1;
            report(&adoption);
        };
        for partition in (0..self.partitions).map(Partition) {
            self.run_for_all_endpoints(&Adopt {}, partition, &mut count).await?;
        }
        Ok(adoption)
    }
}
