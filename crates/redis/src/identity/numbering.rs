//! Keeps sequence numbers unique when a failover or a crash has undone appends.
//!
//! Receivers may have seen the numbers of the lost appends, and Redis cannot say which those were. So the numbers
//! *jump*: each endpoint continues far beyond any number that it can have used. `jump_target.lua` says where.
//!
//! Each partition counts its appends. A process passes the counts that it has seen to every script that numbers events, and
//! the script fails if Redis lacks one of those appends. The next check for lost data (`identity.rs`) then begins a jump:
//! the partition accepts no events until the numbers of all its endpoints have jumped. Any process that finds an unfinished
//! jump completes it.
//!
//! Rejected: a lowest number in the partition, which each append would apply. New endpoints would not begin at 1.

use futures_util::future::join_all;
use rand::seq::SliceRandom as _;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::store::{Result, StoreError};

use super::Change;
use super::scripts::Jump;
use super::survey::workspaces_after;
use crate::RedisStore;
use crate::scripts::Call;

/// The maximum number of endpoints in one call. It is small because the script of `recadero adopt` also rewrites the
/// recent rows of each endpoint's attempts log.
const ENDPOINTS_PER_CALL: usize = 16;

impl RedisStore {
    /// Ends the jumps of these partitions. Processes take them in different orders, and thus share the work.
    pub(crate) async fn finish_jumps(&self, partitions: &[Partition]) {
        let mut partitions = partitions.to_vec();
        partitions.shuffle(&mut rand::rng());
        for partition in partitions {
            if let Err(error) = self.finish_jump(partition).await {
                tracing::debug!(%error, "could not let sequence numbers jump; the next check tries again");
            }
        }
    }

    async fn finish_jump(&self, partition: Partition) -> Result<()> {
        let Some(jump) = self.read_identities(&[partition]).await.pop().and_then(|it| it.jump) else { return Ok(()) };
        let mut warn = |workspace: WorkspaceId, endpoints: Option<u64>| {
            if endpoints.is_none() {
                tracing::warn!(%workspace, "a workspace has damaged data; its sequence numbers may repeat");
            }
        };
        match self.run_for_all_endpoints(&Jump {}, partition, &mut warn).await {
            Err(StoreError::Refused(error)) => {
                tracing::warn!(
                    error,
                    partition = partition.0,
                    "a partition has damaged data; its sequence numbers may repeat"
                );
            }
            result => result?,
        }
        self.change_identities(&[(partition, Change::Jumped(jump))]).await
    }

    /// Runs a script that returns a count for all endpoints of a partition. `report` gets the sum of each workspace, or `None`
    /// if its data is damaged.
    pub(crate) async fn run_for_all_endpoints(
        &self,
        script: &(impl Call<Reply = u64> + Sync),
        partition: Partition,
        report: &mut (dyn FnMut(WorkspaceId, Option<u64>) + Send),
    ) -> Result<()> {
        let mut last = None;
        loop {
            let names = self.strings(&workspaces_after(&self.keys, partition, last.as_ref())).await?;
            let workspaces: Vec<_> = names.into_iter().map(WorkspaceId::trusted).collect();
            let runs: Vec<_> = workspaces.iter().map(|it| self.run_for_endpoints(script, partition, it)).collect();
            let counts = join_all(runs).await;
            for (workspace, count) in workspaces.iter().zip(counts) {
                match count {
                    Err(StoreError::Refused(_)) => report(workspace.clone(), None),
                    count => report(workspace.clone(), Some(count?)),
                }
            }
            last = workspaces.last().cloned();
            if last.is_none() {
                return Ok(());
            }
        }
    }

    /// The script also runs for a workspace without endpoints.
    async fn run_for_endpoints(
        &self,
        script: &(impl Call<Reply = u64> + Sync),
        partition: Partition,
        workspace: &WorkspaceId,
    ) -> Result<u64> {
        let mut command = redis::cmd("HKEYS");
        command.arg(self.keys.configs(partition, workspace));
        let endpoints: Vec<_> = self.strings(&command).await?.into_iter().map(EndpointId::trusted).collect();
        let mut count = 0;
        for first in (0..endpoints.len().max(1)).step_by(ENDPOINTS_PER_CALL) {
            let mut frame = self.frame();
            frame.add_workspace(workspace);
            for endpoint in endpoints.iter().skip(first).take(ENDPOINTS_PER_CALL) {
                frame.add_endpoint(workspace, endpoint);
            }
            count += self.connections.run(&self.frame_call(&frame.sorted(), script)).await?;
        }
        Ok(count)
    }
}
