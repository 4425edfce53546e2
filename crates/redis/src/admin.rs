//! Changes of workspaces and endpoints.
//!
//! Scripts only store the routing of a workspace, as JSON. It is read and changed here, and the script that writes it
//! checks that it has not changed in the meantime.

pub(crate) mod erasure;
pub(crate) mod routing_text;
pub(crate) mod writers;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::clock::millis;
use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::routing::route::{Route, Routing, next_routing_version};
use recadero_core::settings::pace::{Pace, Rate};
use recadero_core::store::format::FORMAT_IMPORTS;
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::records::{
    AttemptRow, Config, LANE_GENERATIONS_MAX, PutResult, ResendFrom, ResendResult, Retention, StatusChange, Switch,
    Switched, TEST_REPEAT_ROWS, Unblock, WORKSPACE_CONDITIONS_BYTES_MAX, Workspace,
};
use recadero_core::store::restore::{RestoreProgress, RestoreRequest, RestoreStep};
use recadero_core::store::{AdminStore, Result};
use redis::Value;

use crate::admin::routing_text::{RoutingText, added_route, with_added_routes};
use crate::append::read_routing;
use crate::connection::ScriptCall;
use crate::generations::{Generation, Generations, RETRIES_MAX, retry_on_change, too_many_changes};
use crate::reply::{array_of, bytes, number, string};
use crate::schema::texts::{ABSENT, CertificateText, RateText, RetentionText};
use crate::unknown_fields::to_json_over;
use crate::{RedisStore, scripts, stored_config};

/// The maximum number of events that one step of discarding drops.
const DISCARDS_PER_STEP: usize = 1_000;

#[async_trait]
impl AdminStore for RedisStore {
    async fn put_workspace(&self, workspace: &WorkspaceId, record: &Workspace) -> Result<()> {
        let put = |store: Self| async move {
            let stored = store.writers.change(workspace, || store.try_put_workspace(workspace, record)).await?;
            for route in &stored.to_apply {
                store.apply_workspace(workspace, &route.endpoint, stored.regains_webhooks).await?;
            }
            Ok(())
        };
        self.change(StoreOperation::PutWorkspace, self.partition(workspace), put).await
    }

    async fn delete_workspace(&self, workspace: &WorkspaceId) -> Result<Option<u64>> {
        let delete = |store: Self| async move { store.delete(workspace, None).await };
        self.change(StoreOperation::DeleteWorkspace, self.partition(workspace), delete).await
    }

    async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<u64> {
        let partition = self.partition(workspace);
        let keys = vec![self.keys.workspace(partition, workspace), self.keys.partition(partition)];
        let call = ScriptCall { script: &scripts::REVOKE_TOKENS, keys, arguments: vec![self.now()] };
        number(self.run_change(StoreOperation::RevokeTokens, partition, &call).await?)
    }

    async fn put_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId, config: &Config) -> Result<PutResult> {
        let put = |store: Self| async move {
            store.writers.change(workspace, || store.try_put_endpoint(workspace, endpoint, config)).await
        };
        self.change(StoreOperation::PutEndpoint, self.partition(workspace), put).await
    }

    async fn delete_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<u64>> {
        let delete = |store: Self| async move { store.delete(workspace, Some(endpoint)).await };
        self.change(StoreOperation::DeleteEndpoint, self.partition(workspace), delete).await
    }

    async fn enable(&self, workspace: &WorkspaceId, endpoint: &EndpointId, discard: bool) -> Result<Option<u64>> {
        let switched = self.switch(workspace, endpoint, Switch::Enable { discard }).await?;
        Ok(switched.map(|switched| switched.discarded))
    }

    async fn restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep> {
        let restore =
            |store: Self| async move { retry_on_change(|| store.try_restore(workspace, endpoint, request)).await };
        match request.only_counts {
            true => self.timed(StoreOperation::Restore, restore(self.clone())).await,
            false => self.change(StoreOperation::Restore, self.partition(workspace), restore).await,
        }
    }

    async fn hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep> {
        let step =
            |store: Self| async move { retry_on_change(|| store.try_hand_over(workspace, endpoint, request)).await };
        self.change(StoreOperation::HandOver, self.partition(workspace), step).await
    }

    async fn disable(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        Ok(self.switch(workspace, endpoint, Switch::Disable).await?.is_some())
    }

    async fn switch(&self, workspace: &WorkspaceId, endpoint: &EndpointId, to: Switch) -> Result<Option<Switched>> {
        let partition = self.partition(workspace);
        match to {
            Switch::Enable { discard } => {
                let enable = |store: Self| async move { store.enable_in_steps(workspace, endpoint, discard).await };
                self.change(StoreOperation::Enable, partition, enable).await
            }
            Switch::Disable => {
                let call = self.endpoint_call(&scripts::DISABLE, workspace, endpoint);
                let result = self.run_change(StoreOperation::Disable, partition, &call).await?;
                Ok(switched(&string(result)?, 0))
            }
        }
    }

    async fn resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<ResendResult> {
        let resend =
            |store: Self| async move { retry_on_change(|| store.try_resend(workspace, endpoint, from, events)).await };
        self.change(StoreOperation::Resend, self.partition(workspace), resend).await
    }

    async fn record_test(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        row: &AttemptRow,
    ) -> Result<Option<u64>> {
        let mut call = self.endpoint_call(&scripts::RECORD_TEST, workspace, endpoint);
        call.arg(self.log_rows(workspace, endpoint).encode(row, 0)).arg(TEST_REPEAT_ROWS.to_string());
        let row_number = self.run_change(StoreOperation::RecordTest, self.partition(workspace), &call).await?;
        Ok(Some(number(row_number)?).filter(|number| *number > 0))
    }

    async fn unblock(&self, lane: &LaneId, event: &EventId, how: Unblock) -> Result<bool> {
        let mut frame = self.frame();
        frame.add_lane(lane);
        let mut call = self.call(&scripts::UNBLOCK, &frame.sorted());
        call.arg(event.to_string()).arg(match how {
            Unblock::Retry => "retry",
            Unblock::Skip => "skip",
        });
        let done = self.run_change(StoreOperation::Unblock, self.partition(&lane.workspace), &call).await?;
        Ok(number(done)? == 1)
    }
}

/// The work that remains after a workspace was stored.
struct StoredWorkspace {
    /// The endpoints that have to adopt its new settings.
    to_apply: Vec<Route>,
    regains_webhooks: bool,
}

/// What a change has read of a workspace's routing.
struct StoredRouting {
    /// Empty if the routing was never set, or was not read.
    json: String,
    /// The version, if a route can be added without reading the others.
    version_to_add_to: Option<u64>,
    /// The time of the store.
    now_ms: u64,
}

/// The routing of a workspace, as it is stored, and the version that a change gives it.
struct RoutingToChange {
    routing: Routing,
    stored: String,
    next_version: u64,
}

/// The result of deleting an endpoint or a workspace.
struct Deletion {
    routes: Vec<Route>,
    /// The number of dropped events. `None` if there was nothing to delete.
    dropped: Option<u64>,
}

/// The methods that begin with `try_` return `None` if the routing or the lanes have changed since they read them.
impl RedisStore {
    async fn try_put_workspace(&self, workspace: &WorkspaceId, record: &Workspace) -> Result<Option<StoredWorkspace>> {
        let RoutingToChange { mut routing, stored, next_version } = self.routing_to_change(workspace).await?;
        let read_version = routing.version;
        let (plans, plan) = (&self.policy.plans, Some(record.plan.as_str()));
        let regains_webhooks = !plans.includes_webhooks(routing.plan.as_deref()) && plans.includes_webhooks(plan);
        if routing.plan.as_deref() != plan {
            routing.version = next_version;
            routing.plan = Some(record.plan.clone());
        }
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        let mut call = self.call(&scripts::PUT_WORKSPACE, &frame.sorted());
        call.arg(read_version.to_string())
            .arg(routing.version.to_string())
            .arg(to_json_over(&routing, stored.as_bytes()));
        let previous = self.workspace_field(workspace, "record").await?.unwrap_or_default();
        call.arg(to_json_over(record, previous.as_bytes())).arg(record.plan.clone()).arg(flag(regains_webhooks));
        call.arg(rate_text(record.rate)).arg(retention_text(record.retention));
        let to_apply = match string(self.connections.run(&call).await?)?.as_str() {
            "changed" => return Ok(None),
            "apply" => routing.routes,
            _ => Vec::new(),
        };
        Ok(Some(StoredWorkspace { to_apply, regains_webhooks }))
    }

    async fn try_put_endpoint(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        config: &Config,
    ) -> Result<Option<PutResult>> {
        // The limit on conditions needs all routes.
        let only_adds =
            config.version == 1 && config.conditions.is_empty() && self.registration.format() >= FORMAT_IMPORTS;
        let StoredRouting { json, version_to_add_to, now_ms } = self.stored_routing(workspace, only_adds).await?;
        let routing = RoutingText::parse(&json)?;
        let generations = self.generations(workspace, endpoint).await?;
        let generation = generation_for(&generations, config.lanes);
        let route = Route {
            endpoint: endpoint.clone(),
            events: config.events.clone(),
            generation: generation.number,
            lanes: generation.lanes,
            conditions: config.conditions.clone(),
        };
        if !config.conditions.is_empty()
            && config.conditions.size() + routing.conditions_size_without(&route)? > WORKSPACE_CONDITIONS_BYTES_MAX
        {
            return Ok(Some(PutResult::ConditionsLimit));
        }
        let mut call = self.all_lanes_call(&scripts::PUT_ENDPOINT, workspace, endpoint, &generations);
        let read_version = version_to_add_to.unwrap_or(routing.version());
        let next_version = next_routing_version(read_version, now_ms);
        call.arg(read_version.to_string()).arg(next_version.to_string()).arg(match version_to_add_to {
            Some(_) => added_route(&route, next_version),
            None => routing.with(&route, next_version),
        });
        let previous = if config.version > 1 { self.stored_config(workspace, endpoint).await? } else { None };
        let previous = previous.unwrap_or_default();
        call.arg(stored_config::encode(&self.encryption, workspace, endpoint, config, &previous));
        call.arg(config.version.to_string());
        call.arg(generations.version).arg(generation.number.to_string()).arg(generation.lanes.to_string());
        call.arg(self.policy.limits.endpoints.to_string()).arg(LANE_GENERATIONS_MAX.to_string());
        call.arg(rate_text(config.rate)).arg(flag(config.recover)).arg(
            match (config.unverified, config.starts_disabled) {
                (true, _) => DisableReason::Unverified.as_str(),
                (false, true) => DisableReason::Manual.as_str(),
                (false, false) => "",
            },
        );
        let certificate = config.client_certificate.as_ref();
        let certificate =
            certificate.map(|it| CertificateText { warn_at_ms: it.warn_at_ms(), fingerprint: &it.fingerprint });
        call.arg(certificate.map(|it| it.text()).unwrap_or_default());
        let previous = stored_config::decode(&self.encryption, workspace, endpoint, &previous);
        call.arg(flag(previous.is_ok_and(|previous| previous.url != config.url)));
        call.arg(config.external_id.clone().unwrap_or_default()).arg(flag(version_to_add_to.is_some()));
        Ok(Some(match string(self.connections.run(&call).await?)?.as_str() {
            "changed" => return Ok(None),
            "done" => PutResult::Done,
            // The caller may repeat the call because it got no reply.
            "conflict" if self.has_config(workspace, endpoint, config).await? => PutResult::Done,
            "limit" => PutResult::LimitReached,
            "missing" => PutResult::Missing,
            "taken" => PutResult::ExternalIdTaken,
            "draining" => PutResult::Draining,
            _ => PutResult::Conflict,
        }))
    }

    async fn enable_in_steps(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discard: bool,
    ) -> Result<Option<Switched>> {
        let (mut total_dropped, mut last_event) = (0, String::new());
        let mut conflicts = 0;
        while conflicts < RETRIES_MAX {
            let generations = self.generations(workspace, endpoint).await?;
            if !generations.exists() {
                return Ok(None);
            }
            let mut call = self.all_lanes_call(&scripts::ENABLE, workspace, endpoint, &generations);
            call.arg(generations.version).arg(flag(discard)).arg(DISCARDS_PER_STEP.to_string()).arg(last_event.clone());
            let [result, dropped, last, _ready] = array_of(self.connections.run(&call).await?)?;
            total_dropped += number(dropped)?;
            match string(result)?.as_str() {
                "more" => last_event = number(last)?.to_string(),
                "changed" => conflicts += 1,
                result => return Ok(switched(result, total_dropped)),
            }
        }
        Err(too_many_changes())
    }

    async fn try_restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<Option<RestoreStep>> {
        let generations = self.generations(workspace, endpoint).await?;
        let mut call = self.all_lanes_call(&scripts::RESTORE, workspace, endpoint, &generations);
        call.arg(generations.version).arg(request.below.map_or_else(|| "+inf".to_owned(), |seq| format!("({seq}")));
        call.arg(request.limit.to_string()).arg(flag(request.only_counts));
        let [result, restored, detail] = array_of(self.connections.run(&call).await?)?;
        let progress = match string(result)?.as_str() {
            "changed" => return Ok(None),
            "leased" => RestoreProgress::Leased,
            "more" => RestoreProgress::Below(number(detail)?),
            _ => RestoreProgress::Done { gone: number(detail)? },
        };
        Ok(Some(RestoreStep { restored: number(restored)?, progress }))
    }

    async fn try_hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<Option<HandoverStep>> {
        let generations = self.generations(workspace, endpoint).await?;
        let mut call = self.all_lanes_call(&scripts::HAND_OVER, workspace, endpoint, &generations);
        call.arg(generations.version).arg(request.last_seq.to_string()).arg(request.limit.to_string());
        let [result, removed] = array_of(self.connections.run(&call).await?)?;
        Ok(match string(result)?.as_str() {
            "changed" => None,
            "leased" => Some(HandoverStep::Leased),
            "not_disabled" => Some(HandoverStep::NotDisabled),
            "more" => Some(HandoverStep::More(number(removed)?)),
            _ => Some(HandoverStep::Done(number(removed)?)),
        })
    }

    async fn try_resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<Option<ResendResult>> {
        let generations = self.generations(workspace, endpoint).await?;
        if !generations.exists() {
            return Ok(Some(ResendResult { done: vec![false; events.len()], ready: Vec::new() }));
        }
        let mut call = self.all_lanes_call(&scripts::RESEND, workspace, endpoint, &generations);
        call.arg(generations.version).arg(match from {
            ResendFrom::Dropped => "dropped",
            ResendFrom::Kept => "kept",
        });
        for event in events {
            call.arg(event.to_string());
        }
        let expected = self.expect_appends(&mut call, [self.partition(workspace)]);
        let [result, done, ready, appends] = array_of(self.connections.run(&call).await?)?;
        self.note_appends(expected, appends)?;
        if string(result)? == "changed" {
            return Ok(None);
        }
        let mut done: Vec<bool> = string(done)?.chars().map(|letter| letter == '1').collect();
        done.resize(events.len(), false); // The endpoint may have been deleted.
        Ok(Some(ResendResult { done, ready: self.lanes(ready)? }))
    }

    async fn stored_routing(&self, workspace: &WorkspaceId, only_adds: bool) -> Result<StoredRouting> {
        let keys = vec![self.keys.workspace(self.partition(workspace), workspace)];
        let mut call = ScriptCall { script: &scripts::ROUTING, keys, arguments: vec![self.now()] };
        call.arg(flag(only_adds));
        let [stored, now_ms, version] = array_of(self.connections.run(&call).await?)?;
        Ok(StoredRouting {
            json: with_added_routes(&string(stored)?)?.into_owned(),
            version_to_add_to: Some(number(version)?).filter(|version| *version > 0),
            now_ms: number(now_ms)?,
        })
    }

    async fn routing_to_change(&self, workspace: &WorkspaceId) -> Result<RoutingToChange> {
        let StoredRouting { json: stored, now_ms, .. } = self.stored_routing(workspace, false).await?;
        let routing = read_routing(&stored)?;
        let next_version = next_routing_version(routing.version, now_ms);
        Ok(RoutingToChange { routing, stored, next_version })
    }

    /// Whether an endpoint has this configuration. Scripts cannot compare it, because encrypted values always differ.
    async fn has_config(&self, workspace: &WorkspaceId, endpoint: &EndpointId, config: &Config) -> Result<bool> {
        let Some(stored) = self.stored_config(workspace, endpoint).await? else { return Ok(false) };
        Ok(*stored_config::decode(&self.encryption, workspace, endpoint, &stored)? == *config)
    }

    async fn stored_config(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Vec<u8>>> {
        let mut command = redis::cmd("HGET");
        command.arg(self.keys.configs(self.partition(workspace), workspace)).arg(endpoint.as_str());
        let stored = self.connections.send(&command).await?;
        (stored != Value::Nil).then(|| bytes(stored)).transpose()
    }

    /// Deletes an endpoint, or a workspace with all of its endpoints. Returns the number of dropped events.
    async fn delete(&self, workspace: &WorkspaceId, endpoint: Option<&EndpointId>) -> Result<Option<u64>> {
        let deletion = self.writers.change(workspace, || self.try_delete(workspace, endpoint)).await?;
        for route in &deletion.routes {
            self.purge(workspace, &route.endpoint).await?;
        }
        Ok(deletion.dropped)
    }

    async fn try_delete(&self, workspace: &WorkspaceId, endpoint: Option<&EndpointId>) -> Result<Option<Deletion>> {
        const NOTHING: Deletion = Deletion { routes: Vec::new(), dropped: None };
        let RoutingToChange { mut routing, stored, next_version } = self.routing_to_change(workspace).await?;
        let read_version = routing.version;
        let is_deleted = |route: &Route| endpoint.is_none_or(|endpoint| route.endpoint == *endpoint);
        let routes: Vec<Route> = routing.routes.extract_if(.., |route| is_deleted(route)).collect();
        routing.version = next_version;
        if endpoint.is_none() {
            routing.plan = None;
        } else if routes.is_empty() {
            return Ok(Some(NOTHING));
        }
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        routes.iter().for_each(|route| frame.add_endpoint(workspace, &route.endpoint));
        let mut call = self.call(&scripts::DELETE, &frame.sorted());
        call.arg(read_version.to_string())
            .arg(routing.version.to_string())
            .arg(to_json_over(&routing, stored.as_bytes()));
        call.arg(flag(endpoint.is_none()));
        let [result, dropped] = array_of(self.connections.run(&call).await?)?;
        Ok(match string(result)?.as_str() {
            "changed" => None,
            "missing" => Some(NOTHING),
            _ => Some(Deletion { routes, dropped: Some(number(dropped)?) }),
        })
    }
}

/// The lane generation for new events if an endpoint has this number of lanes: the newest one, changed if it never had an
/// event and is not the only one, or a new one.
fn generation_for(generations: &Generations, lanes: u16) -> Generation {
    match generations.current.last() {
        None => Generation { number: 1, lanes, first_seq: 1 },
        Some(newest) if newest.lanes == lanes => *newest,
        Some(newest) if generations.last_seq < newest.first_seq && generations.current.len() > 1 => {
            Generation { lanes, ..*newest }
        }
        Some(newest) => Generation { number: newest.number + 1, lanes, first_seq: generations.last_seq + 1 },
    }
}

/// Reads the result of the scripts `enable` and `disable`.
fn switched(result: &str, discarded: u64) -> Option<Switched> {
    let change = match result {
        "missing" => return None,
        "same" => StatusChange::Nothing,
        "reason" => StatusChange::Reason,
        _ => StatusChange::Status,
    };
    Some(Switched { change, discarded })
}

/// A rate as scripts read it.
fn rate_text(rate: Option<Rate>) -> String {
    let mut pace = Pace::default();
    pace.set_rate(rate);
    rate.map(|_| RateText { interval_us: pace.interval_us, burst: pace.burst }.text()).unwrap_or_default()
}

/// A retention as scripts read it.
fn retention_text(retention: Retention) -> String {
    let log_age = retention.log_days.map(|_| millis(retention.log_age(Duration::MAX)).to_string());
    let log_age_ms = log_age.as_deref().unwrap_or(ABSENT);
    RetentionText { log_age_ms, deletes_payloads: retention.deletes_payloads.into() }.text()
}

/// A Boolean argument of a script.
pub(super) fn flag(value: bool) -> &'static str {
    if value { "1" } else { "0" }
}
