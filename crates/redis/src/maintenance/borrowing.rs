//! Decides whether endpoints may [borrow](recadero_core::memory_pressure::borrowing) memory, measures those that do, and
//! takes it back.
//!
//! The key `borrowers` lists these endpoints. A damaged list or borrower is skipped and reported, and keeps its memory.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{Borrower, DROPS_PER_STEP, borrowed_bytes};
use recadero_core::memory_pressure::relief::scale;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::maintenance::Evicted;
use recadero_core::store::{Result, StoreError};

use super::EndpointPath;
use super::scripts::{BorrowerReply, Evict, MeasureBorrower};
use crate::RedisStore;
use crate::connection::reply::number;

/// How long a reading of the memory limit is used. An endpoint that stands at its limit needs one for each append.
const READING_AGE_MAX: Duration = Duration::from_secs(1);

/// The number of borrowers that are measured at the same time.
const MEASURED_AT_ONCE: usize = 16;

/// Whether the node of each partition had a known memory limit, and when that was read, in monotonic time.
pub(crate) type LimitReadings = Mutex<BTreeMap<Partition, (bool, Duration)>>;

impl RedisStore {
    /// Whether this process lets the endpoints of a workspace become borrowers.
    pub(crate) async fn lends_to(&self, workspace: &WorkspaceId) -> Result<bool> {
        if let Some(lends) = self.recently_lends_to(workspace) {
            return Ok(lends);
        }
        let partition = self.partition(workspace);
        let (_, max) = self.memory_at(partition).await?;
        let reading = (max > 0, self.clock.monotonic());
        self.limit_readings.lock().insert(partition, reading);
        Ok(max > 0)
    }

    /// The same, or `None` if the server has to be asked.
    pub(crate) fn recently_lends_to(&self, workspace: &WorkspaceId) -> Option<bool> {
        if !self.policy.backlog_borrow {
            return Some(false);
        }
        let readings = self.limit_readings.lock();
        let (has_limit, read_at) = *readings.get(&self.partition(workspace))?;
        (self.clock.monotonic() < read_at + READING_AGE_MAX).then_some(has_limit)
    }

    pub(super) async fn has_loan(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        let mut command = redis::cmd("HEXISTS");
        command.arg(self.endpoint_key(workspace, endpoint)).arg("borrows");
        Ok(number(self.connections.send(&command).await?)? > 0)
    }

    pub(super) async fn measure_borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>> {
        let omissions = Omissions::new(&self.telemetry, "memory");
        let listed = self.list_borrowers(partitions, &omissions).await?;
        let mut borrowers = Vec::new();
        for paths in listed.chunks(MEASURED_AT_ONCE) {
            let calls: Vec<_> = paths.iter().map(|path| self.measure_borrower(path)).collect();
            let results = join_all(calls).await;
            for (result, (workspace, endpoint)) in results.into_iter().zip(paths) {
                let part = || StorePart::Endpoint(workspace.clone(), endpoint.clone());
                borrowers.extend(omissions.unless_damaged(result, part)?.flatten());
            }
        }
        borrowers.sort();
        Ok(borrowers)
    }

    async fn list_borrowers(&self, partitions: &[Partition], omissions: &Omissions) -> Result<Vec<EndpointPath>> {
        match self.endpoints_in(partitions, "HKEYS", "borrowers").await {
            Err(StoreError::Refused(_)) => {}
            listed => return listed,
        }
        let mut listed = Vec::new();
        for &partition in partitions {
            let result = self.endpoints_in(&[partition], "HKEYS", "borrowers").await;
            listed.extend(omissions.unless_damaged(result, || StorePart::Partition(partition))?.unwrap_or_default());
        }
        Ok(listed)
    }

    async fn measure_borrower(&self, (workspace, endpoint): &EndpointPath) -> Result<Option<Borrower>> {
        let Some(reply) = self.run_on_lanes(workspace, endpoint, &MeasureBorrower {}).await? else {
            // An endpoint that was deleted in the usual way has left the list too.
            let mut command = redis::cmd("HEXISTS");
            command.arg(self.keys.of_partition(self.partition(workspace), "borrowers"));
            command.arg(format!("{workspace}/{endpoint}"));
            if number(self.connections.send(&command).await?)? == 0 {
                return Ok(None);
            }
            return Err(StoreError::Refused("`borrowers` lists the endpoint, but its key is missing".to_owned()));
        };
        let BorrowerReply { events, waiting_bytes, dropped_bytes, memory } = reply;
        let bytes = borrowed_bytes(&self.policy.limits, events, waiting_bytes, dropped_bytes);
        let memory = scale(memory, bytes, waiting_bytes + dropped_bytes);
        Ok((bytes > 0).then(|| Borrower { workspace: workspace.clone(), endpoint: endpoint.clone(), bytes, memory }))
    }

    pub(super) async fn take_back(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        let Borrower { workspace, endpoint, .. } = borrower;
        let (used, _) = self.memory_at(self.partition(workspace)).await?;
        let bytes = bytes.min(borrower.bytes_for(used.saturating_sub(used_min)));
        let evict = Evict { limit: DROPS_PER_STEP, bytes, is_behind: false, is_critical: false, only_borrowed: true };
        Ok(self.run_eviction(workspace, endpoint, &evict).await?.unwrap_or_default())
    }
}
