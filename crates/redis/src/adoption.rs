//! Makes what the store contains the installation's data, after a loss or a restored backup.
//!
//! All partitions are marked first and released last. So an adoption that is interrupted leaves the installation waiting,
//! and is repeated from the beginning.

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::store::{Result, StoreError};

use crate::all_partitions::WorkspacePosition;
use crate::identity::Change;
use crate::reply::number;
use crate::{RedisStore, scripts};

/// The maximum number of endpoints in one call.
const ENDPOINTS_PER_CALL: usize = 256;

/// What an adoption has covered.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the names say it")]
pub struct Adoption {
    pub workspaces: u64,
    pub endpoints: u64,
    /// Workspaces with damaged data, whose sequence numbers may not have jumped.
    pub damaged: Vec<WorkspaceId>,
    /// When a process last used the oldest part of the data, in Unix milliseconds. `None` if a part was empty.
    pub used_ms: Option<u64>,
}

impl RedisStore {
    /// Marks all partitions as lost, and revokes the tokens of all workspaces. [`Self::finish_adoption`] must follow.
    #[doc(hidden)]
    pub async fn begin_adoption(&self) -> Result<()> {
        self.change_all_identities(Change::Hold).await
    }

    /// Lets the sequence numbers of all endpoints jump, and removes the marks. `report` gets the progress, often.
    #[doc(hidden)]
    pub async fn finish_adoption(&self, report: &(dyn Fn(&Adoption) + Sync)) -> Result<Adoption> {
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        let used_ms =
            self.read_identities(&partitions).await.into_iter().map(|reading| reading.used_ms).min().flatten();
        let adoption = self.replicated(partitions, |store| async move { store.adopt_workspaces(report).await }).await?;
        self.change_all_identities(Change::Release).await?;
        Ok(Adoption { used_ms, ..adoption })
    }

    async fn change_all_identities(&self, change: Change) -> Result<()> {
        let partitions = (0..self.partitions).map(Partition);
        let changes: Vec<_> = partitions.clone().map(|partition| (partition, change)).collect();
        self.replicated(partitions, |store| async move { store.change_identities(&changes).await }).await
    }

    async fn adopt_workspaces(&self, report: &(dyn Fn(&Adoption) + Sync)) -> Result<Adoption> {
        let mut adoption = Adoption::default();
        let mut position = WorkspacePosition::default();
        while let Some(workspaces) = self.next_workspaces(&mut position).await? {
            let adoptions = workspaces.iter().map(|(partition, workspace)| self.adopt_workspace(*partition, workspace));
            for ((_, workspace), adopted) in workspaces.iter().zip(futures_util::future::join_all(adoptions).await) {
                match adopted {
                    Ok(endpoints) => adoption.endpoints += endpoints,
                    Err(StoreError::Refused(_)) => adoption.damaged.push(workspace.clone()),
                    Err(error) => return Err(error),
                }
                adoption.workspaces += 1;
            }
            report(&adoption);
        }
        Ok(adoption)
    }

    /// Returns the number of its endpoints.
    async fn adopt_workspace(&self, partition: Partition, workspace: &WorkspaceId) -> Result<u64> {
        let mut command = redis::cmd("HKEYS");
        command.arg(self.keys.configs(partition, workspace));
        let endpoints: Vec<_> = self.strings(&command).await?.into_iter().map(EndpointId::trusted).collect();
        let (mut count, mut rest) = (0, endpoints.as_slice());
        // A workspace without endpoints has tokens too.
        loop {
            let (some, others) = rest.split_at(rest.len().min(ENDPOINTS_PER_CALL));
            let mut frame = self.frame();
            frame.add_workspace(workspace);
            some.iter().for_each(|endpoint| frame.add_endpoint(workspace, endpoint));
            count += number(self.connections.run(&self.call(&scripts::ADOPT, &frame.sorted())).await?)?;
            if others.is_empty() {
                return Ok(count);
            }
            rest = others;
        }
    }
}
