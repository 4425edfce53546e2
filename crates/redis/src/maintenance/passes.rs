//! The two passes through a partition: the sweep visits all endpoints, and the other one those whose visit is due.

use std::time::Duration;

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::leases::clock_steps::ClockReading;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::maintenance::MaintenanceStep;
use recadero_core::store::{InterventionStore, Result, StoreError};
use redis::Pipeline;

use super::scripts::{BeginMaintenance, DueVisits, DueVisitsReply, RoundReply};
use super::visits::MAINTAIN_STEPS_MAX;
use super::{EVENTS_PER_STEP, split_path};
use crate::RedisStore;
use crate::connection::reply::{array, string};
use crate::scripts::arguments::Key;

/// The number of unfinished operations that one step of maintenance completes.
const REPAIRS_PER_STEP: usize = 100;
/// The maximum number of workspaces in one step of a sweep.
const WORKSPACES_PER_STEP: usize = 32;
/// After this many endpoints, a step of a sweep visits no further workspace.
const ENDPOINTS_PER_STEP: usize = 256;
/// The maximum number of due visits in one step.
const VISITS_PER_STEP: usize = 64;
/// The position in a pass over due visits is the time at which it began. With this bit, it is the position in a sweep that
/// plans them.
const PLANNING: u64 = 1 << 63;

impl RedisStore {
    pub(super) async fn sweep_step(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        let omissions = Omissions::new(&self.telemetry, "maintenance");
        let mut step = self.begin_step(partition, from, &omissions).await?;
        step.next = self.sweep(partition, from.unwrap_or(0), &mut step, &omissions).await?;
        step.is_incomplete = omissions.is_incomplete();
        Ok(step)
    }

    /// The gauges are those of the whole partition in the last step, which finds nothing to visit, and 0 in the others.
    pub(super) async fn due_step(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        let omissions = Omissions::new(&self.telemetry, "maintenance");
        let mut step = self.begin_step(partition, from, &omissions).await?;
        let planning_at = from.filter(|from| from & PLANNING != 0).map(|from| from & !PLANNING);
        let mut gauges = [0; 3];
        if let Some(start) = planning_at {
            step.next = self.sweep(partition, start, &mut step, &omissions).await?.map(|next| next | PLANNING);
        }
        if step.next.is_none() {
            let began_ms = from.filter(|_| planning_at.is_none());
            match self.take_due_visits(partition, began_ms, planning_at.is_some()).await? {
                None => step.next = Some(PLANNING),
                Some(due) if due.endpoints.is_empty() => {
                    let age_ms = |at_ms: Option<u64>| {
                        at_ms.filter(|at_ms| *at_ms > 0).map_or(0, |at_ms| due.now_ms.saturating_sub(at_ms))
                    };
                    gauges = [age_ms(due.oldest_ms), age_ms(due.oldest_enabled_ms), due.paced_endpoints];
                }
                Some(due) => {
                    step.next = Some(began_ms.unwrap_or(due.now_ms));
                    step.visited += due.endpoints.len() as u64;
                    self.visit(due.endpoints, &mut step, &omissions).await?;
                }
            }
        }
        [step.oldest_ms, step.oldest_enabled_ms, step.paced_endpoints] = gauges;
        step.is_incomplete = omissions.is_incomplete();
        Ok(step)
    }

    async fn take_due_visits(
        &self,
        partition: Partition,
        began_ms: Option<u64>,
        is_planned: bool,
    ) -> Result<Option<DueVisitsReply>> {
        let key = |name| self.partition_key(partition, name);
        let due = DueVisits {
            partition: Key(self.keys.partition(partition)),
            visits: key("visits"),
            due_healthy: key("due_healthy"),
            oldest: key("oldest"),
            oldest_enabled: key("oldest_enabled"),
            paced: key("paced"),
            began_ms,
            limit: VISITS_PER_STEP,
            is_planned,
        };
        self.connections.run(&self.call(&due)).await
    }

    /// Visits the endpoints of the workspaces from a position on. Returns the position at which to continue.
    async fn sweep(
        &self,
        partition: Partition,
        start: u64,
        step: &mut MaintenanceStep,
        omissions: &Omissions,
    ) -> Result<Option<u64>> {
        let mut command = redis::cmd("ZRANGE");
        command.arg(self.keys.of_partition(partition, "workspaces"));
        command.arg(start).arg(start + WORKSPACES_PER_STEP as u64 - 1);
        let workspaces: Vec<_> = self.strings(&command).await?.into_iter().map(WorkspaceId::trusted).collect();
        let mut endpoints = Vec::new();
        let mut visited = 0;
        for (workspace, ids) in workspaces.iter().zip(self.readable_endpoint_ids(&workspaces, omissions).await?) {
            if endpoints.len() >= ENDPOINTS_PER_STEP {
                break;
            }
            visited += 1;
            step.visited += ids.len().max(1) as u64;
            endpoints.extend(ids.into_iter().map(|id| (workspace.clone(), id)));
        }
        self.visit(endpoints, step, omissions).await?;
        let is_complete = visited == workspaces.len() && workspaces.len() < WORKSPACES_PER_STEP;
        Ok((!is_complete).then_some(start + visited as u64))
    }

    /// The endpoints of each workspace. A damaged one has none.
    async fn readable_endpoint_ids(
        &self,
        workspaces: &[WorkspaceId],
        omissions: &Omissions,
    ) -> Result<Vec<Vec<EndpointId>>> {
        match self.endpoint_ids_of(workspaces).await {
            Err(StoreError::Refused(_)) => {}
            result => return result,
        }
        let mut readable = Vec::new();
        for one in workspaces.chunks(1) {
            let ids = self.endpoint_ids_of(one).await;
            let ids = omissions.unless_damaged(ids, || StorePart::Workspace(one[0].clone()))?;
            readable.push(ids.unwrap_or_default().concat());
        }
        Ok(readable)
    }

    async fn endpoint_ids_of(&self, workspaces: &[WorkspaceId]) -> Result<Vec<Vec<EndpointId>>> {
        if workspaces.is_empty() {
            return Ok(Vec::new());
        }
        let mut commands = Pipeline::with_capacity(workspaces.len());
        for workspace in workspaces {
            commands.cmd("HKEYS").arg(self.keys.configs(self.partition(workspace), workspace));
        }
        let ids = |reply| array(reply)?.into_iter().map(|id| string(id).map(EndpointId::trusted)).collect();
        self.connections.send_all(&commands).await?.into_iter().map(ids).collect()
    }

    /// The first step of a pass also maintains the partition itself.
    async fn begin_step(
        &self,
        partition: Partition,
        from: Option<u64>,
        omissions: &Omissions,
    ) -> Result<MaintenanceStep> {
        let mut step = MaintenanceStep::default();
        if from.is_none() {
            let begun = self.begin_round(partition, &mut step, omissions).await;
            omissions.unless_damaged(begun, || StorePart::Partition(partition))?;
        }
        Ok(step)
    }

    /// Maintains the ids that were seen, and completes releases and purges that were interrupted.
    async fn begin_round(&self, partition: Partition, step: &mut MaintenanceStep, omissions: &Omissions) -> Result<()> {
        let asked_at = self.monotonic();
        let RoundReply { ids_bytes, releasing, purging, now_ms, late_notices } =
            self.run_begin(partition, self.interventions().is_paused()).await?;
        let reading = ClockReading { store_ms: now_ms, asked_at, answered_at: self.monotonic() };
        step.clock_step_ms = self.clock_watch.lock().step_ms(partition, reading);
        if step.clock_step_ms.is_some_and(i64::is_positive) {
            self.run_begin(partition, true).await?;
        }
        self.clock_watch.lock().record(partition, reading);
        let mut shortened = late_notices;
        step.has_shortened_waits = shortened > 0;
        for _ in 1..MAINTAIN_STEPS_MAX {
            if shortened < EVENTS_PER_STEP {
                break;
            }
            shortened = self.run_begin(partition, false).await?.late_notices;
        }
        step.ids_bytes = ids_bytes;
        for path in releasing {
            let (workspace, endpoint) = split_path(&path)?;
            let ready = self.apply_workspace(&workspace, &endpoint, true).await;
            let ready = omissions.unless_damaged(ready, || StorePart::Endpoint(workspace, endpoint))?;
            step.ready.extend(ready.unwrap_or_default());
        }
        for path in purging {
            let (workspace, endpoint) = split_path(&path)?;
            let purged = self.purge(&workspace, &endpoint).await;
            omissions.unless_damaged(purged, || StorePart::Endpoint(workspace, endpoint))?;
        }
        Ok(())
    }

    async fn run_begin(&self, partition: Partition, suspends_expiry: bool) -> Result<RoundReply> {
        let key = |name| self.partition_key(partition, name);
        let begin = BeginMaintenance {
            partition: Key(self.keys.partition(partition)),
            releasing: key("releasing"),
            purging: key("purging"),
            outbox: key("outbox"),
            id_sets: self.keys.seen(partition).map(Key).collect(),
            id_hashes: self.keys.ids(partition).map(Key).collect(),
            repairs_max: REPAIRS_PER_STEP,
            suspends_expiry,
            notices_max: EVENTS_PER_STEP,
        };
        self.connections.run(&self.call(&begin)).await
    }

    /// The monotonic time with which the time of scripts is compared.
    pub(super) fn monotonic(&self) -> Duration {
        self.script_clock.as_ref().unwrap_or(&self.clock).monotonic()
    }
}
