//! Decides whether endpoints may [borrow](recadero_core::memory_pressure::borrowing) memory, measures those that do, and
//! takes it back.
//!
//! The key `borrowers` lists these endpoints. What cannot be read of it is deleted, which loses no event. Each endpoint
//! is listed again with its next event, or when the sweep reaches it.
//!
//! If a borrower's `endpoint:…` key cannot be read, its size is estimated from the last measurement and up to 1,000
//! newer events of each lane. Eviction then takes its oldest dropped events, and next the newest events of its longest
//! lanes, down to the plain limits. The owner is not told, and the archive does not show these events as dropped.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{Borrower, DROPS_PER_STEP, borrowed_bytes};
use recadero_core::memory_pressure::relief::scale;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::format::FORMAT_BORROWING;
use recadero_core::store::maintenance::Evicted;
use recadero_core::store::{Result, StoreError};

use super::scripts::{BorrowerReply, Evict, EvictUnreadable, MeasureBorrower, ResetBorrowers, UnreadableReply};
use super::{EndpointPath, split_path};
use crate::RedisStore;
use crate::generations::{Generations, parse_list};
use crate::reply::{array, bytes, number, optional_string, string};
use crate::schema::texts::{BorrowerText, MeasuredLaneText};
use crate::scripts::arguments::Key;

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
        self.limit_readings.lock().unwrap_or_else(PoisonError::into_inner).insert(partition, reading);
        Ok(max > 0)
    }

    /// The same, or `None` if the server has to be asked.
    pub(crate) fn recently_lends_to(&self, workspace: &WorkspaceId) -> Option<bool> {
        if !self.policy.backlog_borrow || self.registration.format() < FORMAT_BORROWING {
            return Some(false);
        }
        let readings = self.limit_readings.lock().unwrap_or_else(PoisonError::into_inner);
        let (has_limit, read_at) = *readings.get(&self.partition(workspace))?;
        (self.clock.monotonic() < read_at + READING_AGE_MAX).then_some(has_limit)
    }

    pub(super) async fn has_loan(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        let mut command = redis::cmd("HEXISTS");
        command.arg(self.keys.endpoint(self.partition(workspace), &format!("{workspace}/{endpoint}"))).arg("borrows");
        Ok(number(self.connections.send(&command).await?)? > 0)
    }

    pub(super) async fn measure_borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>> {
        let omissions = Omissions::new(&self.telemetry, "memory");
        let listed = self.list_borrowers(partitions, &omissions).await?;
        let mut borrowers = Vec::new();
        for paths in listed.chunks(MEASURED_AT_ONCE) {
            let calls: Vec<_> = paths.iter().map(|path| self.measure_borrower(path, &omissions)).collect();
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
            let result = self.readable_borrowers(partition, omissions).await;
            listed.extend(omissions.unless_damaged(result, || StorePart::Partition(partition))?.unwrap_or_default());
        }
        Ok(listed)
    }

    async fn readable_borrowers(&self, partition: Partition, omissions: &Omissions) -> Result<Vec<EndpointPath>> {
        let part = || StorePart::Partition(partition);
        let mut command = redis::cmd("HKEYS");
        command.arg(self.keys.of_partition(partition, "borrowers"));
        let Some(fields) = omissions.unless_damaged(self.connections.send(&command).await, part)? else {
            return self.reset_borrowers(partition, None).await.map(|()| Vec::new());
        };
        let mut listed = Vec::new();
        for field in array(fields)? {
            let path = string(field.clone()).and_then(|path| split_path(&path));
            match omissions.unless_failed(path, part) {
                Some(path) => listed.push(path),
                None => self.reset_borrowers(partition, Some(bytes(field)?.into())).await?,
            }
        }
        Ok(listed)
    }

    /// Rebuilds an unreadable list, or one entry. If that waited for an operator, borrowed memory could stop the intake.
    async fn reset_borrowers(&self, partition: Partition, entry: Option<Bytes>) -> Result<()> {
        let borrowers = self.partition_key(partition, "borrowers");
        let reset = ResetBorrowers { partition: Key(self.keys.partition(partition)), borrowers, entry };
        self.connections.run(&self.call(&reset)).await?;
        tracing::warn!(partition = partition.0, "rebuilding the damaged key `borrowers`");
        Ok(())
    }

    async fn measure_borrower(
        &self,
        (workspace, endpoint): &EndpointPath,
        omissions: &Omissions,
    ) -> Result<Option<Borrower>> {
        let part = || StorePart::Endpoint(workspace.clone(), endpoint.clone());
        let measured =
            omissions.unless_damaged(self.run_on_lanes(workspace, endpoint, &MeasureBorrower {}).await, part)?;
        let is_missing = matches!(measured, Some(None));
        let BorrowerReply { events, waiting_bytes, dropped_bytes, memory } = match measured.flatten() {
            Some(reply) => reply,
            None => match self.evict_unreadable(workspace, endpoint, 0).await? {
                Some(reply) => reply.left,
                None => return Ok(None),
            },
        };
        if is_missing && memory > 0 {
            omissions.add(
                &part(),
                &StoreError::Refused("the endpoint has events, but its key is missing or incomplete".to_owned()),
            );
        }
        let bytes = borrowed_bytes(&self.policy.limits, events, waiting_bytes, dropped_bytes);
        let memory = scale(memory, bytes, waiting_bytes + dropped_bytes);
        Ok((bytes > 0).then(|| Borrower { workspace: workspace.clone(), endpoint: endpoint.clone(), bytes, memory }))
    }

    pub(super) async fn take_back(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        let Borrower { workspace, endpoint, .. } = borrower;
        let (used, _) = self.memory_at(self.partition(workspace)).await?;
        let bytes = bytes.min(borrower.bytes_for(used.saturating_sub(used_min)));
        let evict = Evict { limit: DROPS_PER_STEP, bytes, includes_behind: false, only_borrowed: true };
        match self.run_eviction(workspace, endpoint, &evict).await {
            Ok(Some(evicted)) => return Ok(evicted),
            Ok(None) => {}
            // If the endpoint can be measured, the cause is not in its hash.
            Err(refused @ StoreError::Refused(_)) => {
                match self.run_on_lanes(workspace, endpoint, &MeasureBorrower {}).await {
                    Err(StoreError::Refused(_)) => {}
                    measured => return measured.and(Err(refused)),
                }
            }
            Err(error) => return Err(error),
        }
        let Some(reply) = self.evict_unreadable(workspace, endpoint, bytes).await? else {
            return Ok(Evicted::default());
        };
        Ok(Evicted {
            freed_bytes: reply.freed_bytes,
            dropped: reply.dropped,
            deleted: reply.deleted,
            ready: Vec::new(),
        })
    }

    /// Returns `None` if the endpoint is no longer a borrower.
    async fn evict_unreadable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        bytes: u64,
    ) -> Result<Option<UnreadableReply>> {
        let (partition, path) = (self.partition(workspace), format!("{workspace}/{endpoint}"));
        let mut command = redis::cmd("HGET");
        command.arg(self.keys.of_partition(partition, "borrowers")).arg(&path);
        let listed = optional_string(self.connections.send(&command).await?).transpose();
        let Some(listed) = listed else { return Ok(None) };
        let Some(generations) = listed.ok().as_deref().and_then(listed_generations) else {
            return self.reset_borrowers(partition, Some(path.into())).await.map(|()| None);
        };
        let call =
            self.all_lanes_call(workspace, endpoint, &generations, &EvictUnreadable { limit: DROPS_PER_STEP, bytes });
        self.connections.run(&call).await.map(Some)
    }
}

/// The lane generations in a value of `borrowers`, or `None` if any part of it is unreadable.
fn listed_generations(text: &str) -> Option<Generations> {
    let listed = BorrowerText::parse(text)?;
    let current = parse_list(listed.generations).ok()?;
    let are_lanes_readable = listed.lanes.split(',').all(|lane| MeasuredLaneText::parse(lane).is_some());
    are_lanes_readable.then(|| Generations { current, ..Generations::default() })
}
