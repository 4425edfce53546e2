//! Appends events to lanes.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use recadero_core::ids::{LaneId, Partition, WorkspaceId};
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DropReason;
use recadero_core::routing::route::Routing;
use recadero_core::store::append::{
    Append, AppendOptions, AppendOutcome, AppendStore, Appended, Appender, DiskSync, MemoryUsage, Part, PreLease,
    ReservedPermits,
};
use recadero_core::store::condition_counts::EndpointCounts;
use recadero_core::store::journal::Record;
use recadero_core::store::lease::{Lease, Pool, Token};
use recadero_core::store::{MembershipStore, Result, StoreError};

use super::MemoryStore;
use super::state::{EndpointState, Operation, WorkspaceState};

#[async_trait]
impl AppendStore for MemoryStore {
    async fn open_appender(&self) -> Result<Box<dyn Appender>> {
        Ok(Box::new(self.clone()))
    }

    fn call_group(&self, _partition: Partition) -> u16 {
        0
    }

    async fn memory_usage(&self) -> Result<MemoryUsage> {
        let (used, max) = self.lock().memory_usage();
        Ok(MemoryUsage { used, max, fullest: (used, max), is_incomplete: false })
    }

    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        for EndpointCounts { workspace, endpoint, counts, excluded } in counts {
            let workspace = state.workspaces.get_mut(workspace);
            if let Some(endpoint) = workspace.and_then(|workspace| workspace.endpoints.get_mut(endpoint)) {
                endpoint.statistics.count_conditions(now_ms, *counts, excluded);
            }
        }
        Ok(())
    }

    fn append_format(&self) -> u64 {
        self.format()
    }
}

#[async_trait]
impl Appender for MemoryStore {
    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>> {
        let state = self.lock();
        let routing =
            |id| state.workspaces.get(id).map_or_else(|| WorkspaceState::default().routing(), WorkspaceState::routing);
        Ok(workspaces.iter().map(|id| (id.clone(), routing(id))).collect())
    }

    async fn append(&self, events: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended> {
        let mut state = self.lock();
        if state.policy.memory_max.is_some_and(|max| state.memory_usage().0 >= max) {
            return Err(StoreError::Full("it has reached its memory limit".to_owned()));
        }
        let (workspaces, mut operation) = state.change();
        let mut appended = Appended::default();
        let mut endpoints = BTreeSet::new();
        for event in events {
            let workspace = workspaces.entry(event.workspace.clone()).or_default();
            let is_outdated = appended.routings.iter().any(|(id, _)| *id == event.workspace);
            let outcome = match is_outdated {
                // An earlier event of the workspace was ignored and must not be overtaken.
                true => AppendOutcome::Outdated,
                false => append_event(workspace, event, permits, options, &mut appended, &mut operation),
            };
            if outcome == AppendOutcome::Unmatched && workspace.is_deleted {
                appended.of_deleted_workspaces.push(appended.outcomes.len());
            }
            appended.outcomes.push(outcome);
            if outcome != AppendOutcome::Outdated {
                endpoints.extend(event.lanes.iter().map(|lane| (&event.workspace, &lane.endpoint)));
            } else if appended.routings.iter().all(|(id, _)| *id != event.workspace) {
                appended.routings.push((event.workspace.clone(), workspace.routing()));
            }
        }
        for (workspace, endpoint) in endpoints {
            let workspace = workspaces.get_mut(workspace);
            if let Some(endpoint) = workspace.and_then(|workspace| workspace.endpoints.get_mut(endpoint)) {
                if endpoint.exceeds_slack(operation.policy) && !endpoint.spill_if_large(&operation) {
                    enforce_limits(endpoint, &mut operation);
                }
                endpoint.end_empty_generations(&mut operation);
            }
        }
        let mut sent = BTreeSet::new();
        for PreLease { lane, .. } in &appended.pre_leases {
            if options.unknown_configs.contains(lane) && sent.insert((&lane.workspace, &lane.endpoint)) {
                appended
                    .configs
                    .push((lane.clone(), workspaces[&lane.workspace].endpoints[&lane.endpoint].config.clone()));
            }
        }
        // The limits may have emptied a lane again.
        operation.ready.retain(|lane| is_due(workspaces, lane));
        appended.dropped = operation.take_dropped();
        appended.ready = operation.ready;
        Ok(appended)
    }

    async fn try_write(&self) -> Result<()> {
        Ok(())
    }

    async fn persist(&self) -> Result<Option<DiskSync>> {
        Ok(None)
    }
}

/// Appends an event to all of its lanes whose endpoints still exist.
fn append_event(
    workspace: &mut WorkspaceState,
    event: &Append,
    permits: ReservedPermits,
    options: &AppendOptions,
    appended: &mut Appended,
    operation: &mut Operation<'_>,
) -> AppendOutcome {
    if event.routing_version != workspace.routing_version {
        return AppendOutcome::Outdated;
    }
    let window_ms = millis(operation.policy.limits.dedupe_window);
    workspace.seen_ids.expire(operation.now_ms, window_ms);
    let content = event.content_digest();
    if let Some(known) = workspace.seen_ids.content_of(&event.id) {
        if known == content {
            workspace.seen_ids.insert(&event.id, content, operation.now_ms, window_ms);
        } else {
            appended.conflicts.push(appended.outcomes.len());
        }
        return AppendOutcome::Duplicate;
    }
    let stored_until = workspace.partial_events.get(&event.id);
    if stored_until != event.part.after.as_ref() {
        appended.stored_until.extend(stored_until.map(|endpoint| (appended.outcomes.len(), endpoint.clone())));
        return AppendOutcome::Outdated;
    }
    let is_unmatched = event.part == Part::WHOLE && event.lanes.is_empty();
    if let Some(until) = &event.part.until {
        workspace.partial_events.insert(event.id.clone(), until.clone());
    } else {
        workspace.partial_events.remove(&event.id);
        let may_come_again = is_unmatched && event.is_excluded_by_plan;
        if !may_come_again {
            workspace.seen_ids.insert(&event.id, content, operation.now_ms, window_ms);
        }
    }
    let mut recipients = Vec::new();
    for lane in &event.lanes {
        let Some(endpoint) = workspace.endpoints.get_mut(&lane.endpoint) else { continue };
        recipients.push((lane.endpoint.clone(), endpoint.last_seq + 1));
        let now_ms = operation.now_ms;
        if endpoint.append_spilled(now_ms) || !endpoint.append(lane, event.queued_event(now_ms), now_ms) {
            continue;
        }
        let has_permit = appended.pre_leases.len() < permits.count;
        match has_permit.then(|| pre_lease(endpoint, lane, permits.token, operation)).flatten() {
            Some(pre_lease) => appended.pre_leases.push(pre_lease),
            None => operation.ready.push(lane.clone()),
        }
    }
    if options.is_recorded(event) && !workspace.is_deleted {
        let is_first_part = event.part.after.is_none();
        let mut routed = event.queued_event(operation.now_ms);
        if !is_first_part || workspace.record.as_ref().is_some_and(|record| record.retention.deletes_payloads) {
            routed.body.clear();
        }
        let record = || Record::Routed {
            workspace: event.workspace.clone(),
            event: routed,
            is_first_part,
            recipients,
            received_ms: None,
        };
        operation.write_journal(&event.workspace, record);
    }
    match event.part {
        Part { until: Some(_), .. } => AppendOutcome::Partial,
        _ if is_unmatched => AppendOutcome::Unmatched,
        _ => AppendOutcome::Stored,
    }
}

/// Leases a lane that has become ready, unless it needs a permit for suspect lanes, or a claim may find that it has to
/// wait.
fn pre_lease(endpoint: &mut EndpointState, lane: &LaneId, token: Token, operation: &Operation<'_>) -> Option<PreLease> {
    if !endpoint.may_send() || endpoint.health.is_restricted() {
        return None;
    }
    let lane = endpoint.lanes.get_mut(lane).filter(|lane| lane.pool == Pool::Healthy)?;
    let lease = lane.lease(token, operation.lease_end_ms(), &endpoint.config, endpoint.enable_epoch, &endpoint.health);
    let Lease { lane, token, seq, enable_epoch, event, config, .. } = lease;
    Some(PreLease { lane, token, seq, enable_epoch, config_version: config.version, event })
}

fn enforce_limits(endpoint: &mut EndpointState, operation: &mut Operation<'_>) {
    endpoint.borrow_if_needed(operation.policy);
    let limits = endpoint.limits(operation.policy);
    let mut can_drop = true;
    while can_drop && endpoint.backlog_events > limits.backlog_events {
        can_drop = endpoint.drop_oldest(DropReason::BacklogEvents, operation);
    }
    let mut can_delete = true;
    while can_delete && endpoint.stored_bytes() > limits.backlog_bytes {
        can_delete = endpoint.delete_oldest(operation);
    }
}

fn is_due(workspaces: &BTreeMap<WorkspaceId, WorkspaceState>, lane: &LaneId) -> bool {
    let endpoint = workspaces.get(&lane.workspace).and_then(|workspace| workspace.endpoints.get(&lane.endpoint));
    endpoint.and_then(|endpoint| endpoint.lanes.get(lane)).is_some_and(|lane| lane.due_ms().is_some())
}
