//! Changes workspaces and endpoints.

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::quota::ErrorWindow;
use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::reporting::notice::{DisableReason, DropReason, EnableReason};
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::journal::Erased;
use recadero_core::store::journal::spill::BacklogRules;
use recadero_core::store::records::{
    Attempt, AttemptRow, Config, Disabled, PutResult, ResendFrom, ResendResult, StatusChange, Unblock,
    WORKSPACE_CONDITIONS_BYTES_MAX, Workspace,
};
use recadero_core::store::restore::{RestoreRequest, RestoreStep};
use recadero_core::store::scans::{Discard, Enabling};
use recadero_core::store::{AdminStore, Result};

use super::MemoryStore;
use super::state::{CurrentEvent, EndpointState, Lane, State, is_wanted};

#[async_trait]
impl AdminStore for MemoryStore {
    async fn await_replicas(&self, _: Option<&WorkspaceId>) -> Result<()> {
        Ok(())
    }

    async fn put_workspace_if(
        &self,
        workspace: &WorkspaceId,
        expected: Option<&Workspace>,
        record: &Workspace,
    ) -> Result<bool> {
        let mut state = self.lock();
        let is_expected = state.workspaces.get(workspace).and_then(|it| it.record.as_ref()) == expected;
        if is_expected {
            set_record(&mut state, workspace, record);
        }
        Ok(is_expected)
    }

    async fn delete_workspace(&self, id: &WorkspaceId) -> Result<Option<u64>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        state.outbox_of(id).delete_recipients(id);
        let workspace = state.workspaces.get_mut(id).filter(|workspace| workspace.exists());
        let Some(workspace) = workspace else { return Ok(None) };
        let dropped = workspace.endpoints.values().map(EndpointState::waiting_events).sum();
        workspace.endpoints.clear();
        workspace.creation_order.clear();
        workspace.external_ids.clear();
        workspace.record = None;
        workspace.is_kept_for_recipients = false;
        workspace.is_deleted = true;
        workspace.partial_events.clear();
        workspace.error_quota.failures = ErrorWindow::default();
        workspace.raise_routing_version(now_ms);
        workspace.raise_token_generation(now_ms);
        if self.archives {
            state.journal_of(id).mark_erased(id, Erased::Workspace, now_ms);
        }
        Ok(Some(dropped))
    }

    async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<u64> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        Ok(state.workspaces.entry(workspace.clone()).or_default().raise_token_generation(now_ms))
    }

    async fn put_endpoint(&self, workspace: &WorkspaceId, id: &EndpointId, config: &Config) -> Result<PutResult> {
        let mut state = self.lock();
        let (workspaces, mut operation) = state.change();
        let (now_ms, policy) = (operation.now_ms, operation.policy);
        let workspace_state = workspaces.entry(workspace.clone()).or_default();
        let endpoints = workspace_state.endpoints.len();
        let others = workspace_state.endpoints.values().filter(|other| other.id != *id);
        let sizes = others.map(|other| other.config.conditions.size()).chain([config.conditions.size()]);
        if !config.conditions.is_empty() && sizes.sum::<usize>() > WORKSPACE_CONDITIONS_BYTES_MAX {
            return Ok(PutResult::ConditionsLimit);
        }
        let holder = config.external_id.as_ref().and_then(|external_id| workspace_state.external_ids.get(external_id));
        let is_taken = holder.is_some_and(|holder| holder != id);
        let default_rate = workspace_state.record.as_ref().and_then(|record| record.rate);
        let retention = workspace_state.record.as_ref().map(|record| record.retention).unwrap_or_default();
        let rules = BacklogRules::of(policy, retention, config.format.is_chat());
        if let Some(endpoint) = workspace_state.endpoints.get_mut(id) {
            if *endpoint.config == *config {
                return Ok(PutResult::Done);
            }
            if endpoint.config.version + 1 != config.version {
                return Ok(PutResult::Conflict);
            }
            if is_taken {
                return Ok(PutResult::ExternalIdTaken);
            }
            if !endpoint.generations.change_lanes(config.lanes, endpoint.cursor() + 1) {
                return Ok(PutResult::Draining);
            }
            if let Some(previous) = &endpoint.config.external_id {
                workspace_state.external_ids.remove(previous);
            }
            endpoint.end_empty_generations(&mut operation);
            endpoint.rules = rules;
            let has_new_url = endpoint.config.url != config.url;
            endpoint.configure(config, default_rate, &mut operation);
            if has_new_url {
                endpoint.end_pause(now_ms);
            }
            // A lane does not wait for an attempt of an event that will be skipped, and a postponed one tries a new URL.
            endpoint.release_lanes(&mut operation, |lane| {
                let waits = lane.is_waiting(now_ms) && !lane.has_token;
                let resumes = has_new_url && lane.lease.is_some();
                waits && (resumes || lane.events().next().is_some_and(|(_, head)| !is_wanted(config, head)))
            });
        } else if config.version != 1 {
            return Ok(PutResult::Missing);
        } else if endpoints >= policy.limits.endpoints as usize {
            return Ok(PutResult::LimitReached);
        } else if is_taken {
            return Ok(PutResult::ExternalIdTaken);
        } else {
            let is_paused = !policy.plans.includes_webhooks(workspace_state.plan());
            let mut endpoint = EndpointState::new(workspace.clone(), id.clone(), config.clone(), is_paused, rules);
            let unverified = config.unverified.then_some(DisableReason::Unverified);
            let reason = unverified.or(config.starts_disabled.then_some(DisableReason::Manual));
            endpoint.disabled = reason.map(|reason| Disabled { reason, at_ms: now_ms });
            endpoint.configure(config, default_rate, &mut operation);
            workspace_state.endpoints.insert(id.clone(), endpoint);
            workspace_state.creation_order.push(id.clone());
            workspace_state.is_deleted = false;
        }
        workspace_state.external_ids.extend(config.external_id.clone().map(|external_id| (external_id, id.clone())));
        workspace_state.raise_routing_version(now_ms);
        Ok(PutResult::Done)
    }

    async fn delete_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<u64>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let has_recipients = state.outbox_of(workspace).has_recipients(workspace);
        let Some(changed) = state.workspaces.get_mut(workspace) else { return Ok(None) };
        let Some(deleted) = changed.endpoints.remove(endpoint) else { return Ok(None) };
        changed.creation_order.retain(|id| id != endpoint);
        if let Some(external_id) = &deleted.config.external_id {
            changed.external_ids.remove(external_id);
        }
        changed.error_quota.failures.remove_endpoint(endpoint);
        changed.raise_routing_version(now_ms);
        changed.is_kept_for_recipients = has_recipients;
        Ok(Some(deleted.waiting_events()))
    }

    async fn restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep> {
        let mut state = self.lock();
        let change = state.change_endpoint(workspace, endpoint);
        Ok(change.map_or(RestoreStep::NOTHING, |(endpoint, mut operation)| endpoint.restore(request, &mut operation)))
    }

    async fn hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep> {
        let mut state = self.lock();
        let change = state.change_endpoint(workspace, endpoint);
        Ok(change
            .map_or(HandoverStep::NotDisabled, |(endpoint, mut operation)| endpoint.hand_over(request, &mut operation)))
    }

    async fn discard(&self, _workspace: &WorkspaceId, _endpoint: &EndpointId, _epoch: u64) -> Result<Option<Discard>> {
        Ok(None)
    }

    async fn enable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discard: bool,
        _time_max: Duration,
    ) -> Result<Option<Enabling>> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(None) };
        if endpoint.disabled.is_none() {
            return Ok(Some(Enabling { change: StatusChange::Nothing, discarded: 0, is_pending: false }));
        }
        if discard {
            let now_ms = operation.now_ms;
            let has_no_lease = |lane: &Lane| !lane.is_leased(now_ms);
            endpoint.drop_events(DropReason::Discarded, &mut operation, |_| true, has_no_lease);
            endpoint.discard_spilled(&mut operation);
        }
        endpoint.enable(EnableReason::Manual, &mut operation);
        Ok(Some(Enabling { change: StatusChange::Status, discarded: operation.dropped_count(), is_pending: false }))
    }

    async fn disable(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<StatusChange>> {
        let mut state = self.lock();
        let (workspaces, mut operation) = state.change();
        let Some(workspace) = workspaces.get_mut(workspace) else { return Ok(None) };
        let Some(endpoint) = workspace.endpoints.get_mut(endpoint) else { return Ok(None) };
        let Some(before) = endpoint.disabled else {
            endpoint.disable(DisableReason::Manual, &mut workspace.error_quota, &mut operation);
            return Ok(Some(StatusChange::Status));
        };
        endpoint.disabled = Some(Disabled { reason: DisableReason::Manual, ..before });
        endpoint.schedule_recovery(&operation);
        Ok(Some(if before.reason == DisableReason::Manual { StatusChange::Nothing } else { StatusChange::Reason }))
    }

    async fn resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<ResendResult> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else {
            return Ok(ResendResult { done: vec![false; events.len()], ..ResendResult::default() });
        };
        if endpoint.spilled.is_some() {
            return Ok(ResendResult { done: vec![false; events.len()], ready: Vec::new(), is_spilled: true });
        }
        let mut result = ResendResult::default();
        for id in events {
            result.done.push(endpoint.resend(id, from, &mut operation).is_some());
        }
        Ok(ResendResult { ready: operation.ready, ..result })
    }

    async fn record_test(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        row: &AttemptRow,
    ) -> Result<Option<u64>> {
        let mut state = self.lock();
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(None) };
        let attempt = Attempt { number: 0, seq: 0, at_ms: operation.now_ms, next_attempt_ms: None, row: row.clone() };
        Ok(Some(endpoint.attempts_log.find_test(row).unwrap_or_else(|| endpoint.log(attempt, &mut operation))))
    }

    async fn unblock(&self, lane: &LaneId, event: &EventId, how: Unblock) -> Result<bool> {
        let mut state = self.lock();
        let change = state.change_endpoint(&lane.workspace, &lane.endpoint);
        let Some((endpoint, mut operation)) = change else { return Ok(false) };
        let now_ms = operation.now_ms;
        let is_in_pause =
            endpoint.disabled.is_none() && endpoint.health.probe.is_some_and(|it| it.not_before_ms > now_ms);
        let lane = endpoint.lanes.get_mut(lane).filter(|lane| !lane.is_leased(now_ms));
        let Some(lane) = lane else { return Ok(false) };
        let waits = lane.is_waiting(now_ms);
        let has_failed = |current: &mut CurrentEvent| current.was_attempted && current.event.id == *event;
        match how {
            Unblock::Retry => {
                let is_first = lane.events().next().is_some_and(|(_, first)| first.id == *event);
                if waits && lane.current.as_mut().is_some_and(has_failed) {
                    lane.retry_now(now_ms);
                } else if is_in_pause && is_first {
                    lane.forget_retry();
                } else {
                    return Ok(false);
                }
                endpoint.end_pause(now_ms);
            }
            Unblock::Skip => {
                let Some(skipped) = lane.current.take_if(has_failed) else { return Ok(false) };
                lane.lease = None;
                if waits {
                    lane.make_ready(now_ms);
                }
                endpoint.drop_event(skipped.seq, skipped.event, DropReason::Discarded, &mut operation);
                endpoint.end_empty_generations(&mut operation);
            }
        }
        Ok(true)
    }
}

fn set_record(state: &mut State, workspace: &WorkspaceId, record: &Workspace) {
    let (workspaces, mut operation) = state.change();
    let workspace = workspaces.entry(workspace.clone()).or_default();
    if workspace.plan() != Some(&record.plan) {
        workspace.raise_routing_version(operation.now_ms);
    }
    workspace.record = Some(record.clone());
    workspace.is_deleted = false;
    let is_paused = !operation.policy.plans.includes_webhooks(workspace.plan());
    for endpoint in workspace.endpoints.values_mut() {
        let is_resumed = endpoint.is_paused && !is_paused;
        endpoint.is_paused = is_paused;
        endpoint.rules = BacklogRules::of(operation.policy, record.retention, endpoint.config.format.is_chat());
        if is_resumed {
            endpoint.release_lanes(&mut operation, Lane::is_held);
        }
        if endpoint.config.rate.is_none() {
            endpoint.set_rate(endpoint.config.rate_under(record.rate), &mut operation);
        }
    }
}
