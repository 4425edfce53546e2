//! Enforces limits and retention, and reports the state of partitions.

use std::collections::BTreeSet;

use async_trait::async_trait;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::Borrower;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{EndpointMemory, MemoryReport, NodeMemory};
use recadero_core::memory_pressure::{EvictionCandidate, bytes_to_free, critical_bytes};
use recadero_core::process::clock::millis;
use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::reporting::notice::{DropReason, Notice, WarningCause};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Result;
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, MaintenanceStore, PartitionStats};
use recadero_core::store::moves::{MoveProgress, MoveStep};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Retention;

use super::MemoryStore;
use super::state::{EndpointState, ID_BYTES, Lane, Operation, lease_ms};

#[async_trait]
impl MaintenanceStore for MemoryStore {
    async fn maintain(&self, partition: Partition, _from: Option<u64>) -> Result<MaintenanceStep> {
        let mut state = self.lock();
        let partitions = state.partitions;
        let now_ms = state.now_ms;
        let clock_step_ms = state.clock_steps.check(partition, now_ms, self.clock.monotonic());
        if state.interventions.is_paused() {
            state.clock_steps.suspend_expiry(partition, now_ms);
        }
        let may_expire = !state.clock_steps.is_expiry_suspended(partition, now_ms);
        let has_shortened_waits = state.outbox(partition).shorten_pauses(now_ms);
        let (workspaces, mut operation) = state.change();
        let window_ms = millis(operation.policy.limits.dedupe_window);
        let mut step = MaintenanceStep { clock_step_ms, has_shortened_waits, ..MaintenanceStep::default() };
        let mut overflowed = 0;
        let mut due_moves = Vec::new();
        for (_, workspace) in workspaces.iter_mut().filter(|(id, _)| Partition::of(id, partitions) == partition) {
            workspace.seen_ids.merge_later_buckets(now_ms, window_ms);
            workspace.seen_ids.expire(operation.now_ms, window_ms);
            step.visited += workspace.endpoints.len().max(1) as u64;
            step.ids_bytes += workspace.seen_ids.count() * ID_BYTES;
            let retention = workspace.record.as_ref().map(|record| record.retention).unwrap_or_default();
            for endpoint in workspace.endpoints.values_mut() {
                step.has_shortened_waits |= endpoint.shorten_waits(&mut operation);
                endpoint.forget_later_times(&mut workspace.error_quota, now_ms);
                // If expiry ends a lane generation, the lanes of the next one must already wait for the prober.
                endpoint.resume_recovery(&mut operation);
                if may_expire {
                    expire(endpoint, retention, &mut operation);
                }
                maintain_endpoint(endpoint, retention, &operation);
                endpoint.warn_of_filling(&mut operation);
                endpoint.measure_progress(now_ms);
                if endpoint.watch_delay(now_ms) {
                    step.late.push((endpoint.workspace.clone(), endpoint.id.clone()));
                }
                overflowed += std::mem::take(&mut endpoint.dropped_list.overflowed);
                if endpoint.move_progress(now_ms) != MoveProgress::Done {
                    due_moves.push((endpoint.workspace.clone(), endpoint.id.clone()));
                }
                if may_expire && warn_of_expiry(endpoint, &mut operation) {
                    step.expiring_certificates.push((endpoint.workspace.clone(), endpoint.id.clone()));
                }
                let age_ms = endpoint.oldest_ms().map_or(0, |oldest_ms| operation.now_ms.saturating_sub(oldest_ms));
                step.spillable.extend(endpoint.spillable(&operation.policy.limits, age_ms));
                step.oldest_ms = step.oldest_ms.max(age_ms);
                if endpoint.status() == EndpointStatus::Enabled {
                    step.oldest_enabled_ms = step.oldest_enabled_ms.max(age_ms);
                }
                step.paced_endpoints += u64::from(endpoint.is_paced(operation.now_ms));
                step.eviction_candidates.extend(eviction_candidate(endpoint, operation.policy, operation.now_ms));
                if !endpoint.is_paused {
                    step.served_workspaces.insert(endpoint.workspace.clone());
                }
                let footprint = endpoint.footprint(operation.policy, operation.now_ms);
                if footprint.total() > 0 {
                    let may_send = endpoint.may_send();
                    let (workspace, endpoint) = (endpoint.workspace.clone(), endpoint.id.clone());
                    step.memory.push(EndpointMemory { workspace, endpoint, footprint, may_send });
                }
            }
        }
        workspaces.retain(|_, workspace| !workspace.is_unused());
        step.dropped = operation.take_dropped();
        step.ready = operation.ready;
        state.overflowed += overflowed;
        state.due_moves.extend(due_moves);
        Ok(step)
    }

    async fn evict(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        let mut state = self.lock();
        if state.policy.memory_max.is_some() && bytes_to_free(state.memory_usage()) == 0 {
            return Ok(Evicted::default());
        }
        let endpoint = state.change_endpoint(&candidate.workspace, &candidate.endpoint);
        let inactive = endpoint.filter(|(endpoint, _)| endpoint.is_inactive());
        Ok(inactive.map(|(endpoint, operation)| evict_under_pressure(endpoint, bytes, operation)).unwrap_or_default())
    }

    async fn evict_behind(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        let mut state = self.lock();
        if state.policy.memory_max.is_some() && critical_bytes(state.memory_usage()) == 0 {
            return Ok(Evicted::default());
        }
        let endpoint = state.change_endpoint(&candidate.workspace, &candidate.endpoint);
        let endpoint = endpoint.filter(|(it, operation)| {
            it.is_inactive() || it.is_behind_or_postponed(operation.policy, operation.now_ms)
        });
        Ok(endpoint.map(|(endpoint, operation)| evict_as_last_resort(endpoint, bytes, operation)).unwrap_or_default())
    }

    async fn may_borrow(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        let state = self.lock();
        Ok(state.endpoint(workspace, endpoint).is_some_and(|endpoint| endpoint.may_borrow(&state.policy)))
    }

    async fn borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>> {
        let mut state = self.lock();
        let count = state.partitions;
        let (workspaces, operation) = state.change();
        let endpoints = workspaces.values_mut().flat_map(|workspace| workspace.endpoints.values_mut());
        let endpoints = endpoints.filter(|it| it.borrows && partitions.contains(&Partition::of(&it.workspace, count)));
        Ok(endpoints.filter_map(|it| it.measure_borrowed(operation.policy, operation.now_ms)).collect())
    }

    async fn evict_borrowed(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        let mut state = self.lock();
        let bytes = bytes.min(borrower.bytes_for(state.memory_usage().0.saturating_sub(used_min)));
        let Some((endpoint, operation)) = state.change_endpoint(&borrower.workspace, &borrower.endpoint) else {
            return Ok(Evicted::default());
        };
        if endpoint.spill_if_large(&operation) {
            return Ok(Evicted::default());
        }
        Ok(evict(endpoint, bytes, operation, EndpointState::delete_borrowed))
    }

    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(&candidate.workspace, &candidate.endpoint) else {
            return Ok(false);
        };
        let now_ms = operation.now_ms;
        let warns =
            endpoint.is_behind(operation.policy) && endpoint.dropped_list.warnings.warns_of_being_behind(now_ms);
        if warns {
            let notice = endpoint.warning(WarningCause::Behind, now_ms);
            operation.outbox(&endpoint.workspace).record_unless_full(&notice);
        }
        Ok(warns)
    }

    async fn record_delay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, finding: Finding) -> Result<()> {
        if let Some((endpoint, mut operation)) = self.lock().change_endpoint(workspace, endpoint) {
            endpoint.record_delay(finding, &mut operation);
        }
        Ok(())
    }

    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut> {
        let mut state = self.lock();
        let endpoint = state.change_endpoint(&candidate.workspace, &candidate.endpoint);
        let cut = endpoint.map(|(endpoint, operation)| endpoint.cut_history(kind, operation.policy, operation.now_ms));
        Ok(cut.unwrap_or_default())
    }

    async fn cut_summaries(&self, candidate: &EvictionCandidate) -> Result<HistoryCut> {
        let mut state = self.lock();
        let endpoint = state.change_endpoint(&candidate.workspace, &candidate.endpoint);
        let cut = endpoint.map(|(endpoint, operation)| endpoint.cut_summaries(operation.policy, operation.now_ms));
        Ok(cut.unwrap_or_default())
    }

    async fn put_memory_report(&self, partition: Partition, report: &MemoryReport) -> Result<()> {
        self.lock().memory_reports.insert(partition, report.clone());
        Ok(())
    }

    async fn memory_reports(&self) -> Result<Vec<NodeMemory>> {
        let state = self.lock();
        let report = |partition| (partition, state.memory_reports.get(&partition).cloned().unwrap_or_default());
        let partitions = (0..state.partitions).map(Partition).map(report).collect();
        Ok(vec![NodeMemory { usage: state.memory_usage(), partitions }])
    }

    fn take_overflowed(&self) -> u64 {
        std::mem::take(&mut self.lock().overflowed)
    }

    fn take_due_moves(&self) -> Vec<(WorkspaceId, EndpointId)> {
        std::mem::take(&mut self.lock().due_moves).into_iter().collect()
    }

    async fn move_backlog(&self, workspace: &WorkspaceId, endpoint: &EndpointId, limit: usize) -> Result<MoveStep> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else {
            return Ok(MoveStep::default());
        };
        Ok(endpoint.move_backlog(limit, &mut operation))
    }

    async fn partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats> {
        Ok(self.lock().stats(partitions))
    }

    /// Visits every endpoint. That makes it the reference for a store that visits only those with work that is due.
    async fn maintain_due(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.maintain(partition, from).await
    }
}

/// Enforces the limits on age.
fn expire(endpoint: &mut EndpointState, retention: Retention, operation: &mut Operation<'_>) {
    let (now_ms, policy) = (operation.now_ms, operation.policy);
    let max_age_ms = millis(endpoint.rules.age);
    let restored_ms = endpoint.dropped_list.restored_ms;
    let is_expired = |event: &QueuedEvent| event.at_ms.max(restored_ms).saturating_add(max_age_ms) <= now_ms;
    let may_send = endpoint.may_send();
    let may_head_expire = |lane: &Lane| {
        let is_retried = may_send && lane.current.as_ref().is_some_and(|current| current.was_attempted);
        !is_retried && !lane.is_leased(now_ms)
    };
    endpoint.drop_events(DropReason::BacklogAge, operation, is_expired, may_head_expire);
    operation.ready.retain(|lane| !endpoint.lanes.get(lane).is_some_and(Lane::is_idle));
    endpoint.expire_dropped(now_ms, millis(endpoint.rules.dropped_retention));
    endpoint.warn_of_expiring_drops(operation);
    let log_age_ms = millis(retention.log_age(policy.limits.log_age));
    endpoint.attempts_log.expire(now_ms, log_age_ms);
    for lane in endpoint.lanes.values_mut() {
        while let Some((seq, event)) = lane.kept_payloads.first_key_value()
            && event.at_ms.saturating_add(log_age_ms) <= now_ms
            && !endpoint.attempts_log.has_recent_row(*seq)
        {
            lane.kept_payloads.pop_first();
        }
    }
    while endpoint.drops.front().is_some_and(|drop| drop.event.at_ms.saturating_add(log_age_ms) <= now_ms) {
        endpoint.drops.pop_front();
    }
}

/// Does what does not depend on age. Held lanes need no maintenance here, because the policy cannot change.
fn maintain_endpoint(endpoint: &mut EndpointState, retention: Retention, operation: &Operation<'_>) {
    let (now_ms, policy) = (operation.now_ms, operation.policy);
    endpoint.dropped_list.gone = endpoint.gone();
    if retention.deletes_payloads {
        endpoint.lanes.values_mut().for_each(|lane| lane.kept_payloads.clear());
    }
    let payloads = if retention.deletes_payloads { 0 } else { policy.limits.log_payloads };
    delete_ended_lanes(endpoint, now_ms, policy, payloads);
    endpoint.count_inactive_backlog();
}

/// Warns the owner once if the endpoint's client certificate expires soon. Returns whether it did.
fn warn_of_expiry(endpoint: &mut EndpointState, operation: &mut Operation<'_>) -> bool {
    let certificate = endpoint.config.client_certificate.as_ref();
    let Some(certificate) = certificate.filter(|it| it.warn_at_ms() <= operation.now_ms) else { return false };
    let fingerprint = certificate.fingerprint.clone();
    if endpoint.warned_certificate.as_ref() == Some(&fingerprint) {
        return false;
    }
    let id = format!("certificate-{}-{fingerprint}", endpoint.id);
    let notice = Notice { id, ..endpoint.warning(WarningCause::Certificate, operation.now_ms) };
    operation.outbox(&endpoint.workspace).record(&notice, notice.at_ms);
    endpoint.warned_certificate = Some(fingerprint);
    true
}

/// Deletes the lanes of each generation that ended long enough ago and has this many newer payloads.
fn delete_ended_lanes(endpoint: &mut EndpointState, now_ms: u64, policy: &Policy, payloads: u64) {
    let newer_payloads = |number: u32| -> u64 {
        let newer_lanes = endpoint.lanes.values().filter(|lane| lane.id.generation > number);
        newer_lanes.map(|lane| lane.kept_payloads.len() as u64).sum()
    };
    let ended = endpoint.generations.ended.iter().map(|(generation, ended_ms)| (generation.number, *ended_ms));
    let deleted: BTreeSet<u32> = ended
        .filter(|(_, ended_ms)| ended_ms + lease_ms(policy.timeout) <= now_ms)
        .filter(|(number, _)| newer_payloads(*number) >= payloads)
        .map(|(number, _)| number)
        .collect();
    endpoint.generations.ended.retain(|(generation, _)| !deleted.contains(&generation.number));
    let list = &mut endpoint.dropped_list;
    if list.count() > 0 {
        let deleted_lanes = endpoint.lanes.values().filter(|lane| deleted.contains(&lane.id.generation));
        list.delivered_seq = deleted_lanes.map(|lane| lane.delivered_seq).fold(list.delivered_seq, u64::max);
    }
    endpoint.lanes.retain(|id, _| !deleted.contains(&id.generation));
}

fn evict_as_last_resort(endpoint: &mut EndpointState, bytes: u64, operation: Operation<'_>) -> Evicted {
    // The feed would refill the lanes of one that sends, so it would lose its whole backlog.
    if endpoint.spills() && endpoint.may_send() {
        evict(endpoint, bytes, operation, EndpointState::delete_oldest_dropped)
    } else {
        evict(endpoint, bytes, operation, EndpointState::delete_oldest)
    }
}

fn evict_under_pressure(endpoint: &mut EndpointState, bytes: u64, operation: Operation<'_>) -> Evicted {
    match endpoint.spills() {
        true if endpoint.has_many_dropped() => evict(endpoint, bytes, operation, EndpointState::delete_oldest_dropped),
        true => Evicted::default(),
        false => evict(endpoint, bytes, operation, EndpointState::delete_oldest),
    }
}

/// Deletes the oldest events until their bodies have this many bytes, and warns the owner.
fn evict(
    endpoint: &mut EndpointState,
    bytes: u64,
    mut operation: Operation<'_>,
    delete_one: fn(&mut EndpointState, &mut Operation<'_>) -> bool,
) -> Evicted {
    let stored_bytes = endpoint.stored_bytes();
    let dropped_events = endpoint.dropped_list.count();
    let gone_events = endpoint.dropped_list.gone.events;
    operation.is_eviction = true;
    let mut can_delete = true;
    while can_delete && stored_bytes - endpoint.stored_bytes() < bytes {
        can_delete = delete_one(endpoint, &mut operation);
    }
    endpoint.end_empty_generations(&mut operation);
    if operation.dropped_count() > 0 {
        endpoint.readings = None;
    }
    let now_ms = operation.now_ms;
    if endpoint.dropped_list.gone.events > gone_events && endpoint.dropped_list.warnings.warns_of_eviction(now_ms) {
        let notice = endpoint.warning(WarningCause::Evicted, now_ms);
        operation.outbox(&endpoint.workspace).record_unless_full(&notice);
    }
    let freed_bytes = stored_bytes - endpoint.stored_bytes();
    let deleted = dropped_events - endpoint.dropped_list.count();
    Evicted { freed_bytes, dropped: operation.dropped_count(), ready: operation.ready, deleted }
}

/// Returns an endpoint that is inactive or behind, and has bodies to evict.
fn eviction_candidate(endpoint: &EndpointState, policy: &Policy, now_ms: u64) -> Option<EvictionCandidate> {
    let bytes = endpoint.stored_bytes();
    let is_candidate = bytes > 0 && (endpoint.is_inactive() || endpoint.is_behind_or_postponed(policy, now_ms));
    is_candidate.then(|| EvictionCandidate {
        bytes,
        workspace: endpoint.workspace.clone(),
        endpoint: endpoint.id.clone(),
    })
}
