//! Changes of workspaces and endpoints.
//!
//! Scripts only store the routing of a workspace, as JSON. It is read and changed here, and the script that writes it
//! checks that it has not changed in the meantime.

mod deletion;
mod enabling;
pub(crate) mod erasure;
pub(crate) mod routing_text;
pub(crate) mod scripts;
pub(crate) mod writers;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::routing::route::{Route, Routing, next_routing_version};
use recadero_core::settings::pace::{Pace, Rate};
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::records::{
    AttemptRow, Config, LANE_GENERATIONS_MAX, PutResult, ResendFrom, ResendResult, Retention, StatusChange,
    TEST_REPEAT_ROWS, Unblock, WORKSPACE_CONDITIONS_BYTES_MAX, Workspace,
};
use recadero_core::store::restore::{RestoreProgress, RestoreRequest, RestoreStep};
use recadero_core::store::scans::{Discard, Enabling};
use recadero_core::store::{AdminStore, Result};
use redis::Value;

use self::routing_text::{RoutingText, added_route, with_added_routes};
use self::scripts::{
    Disable, HandOver, HandoverCode, PutCode, PutEndpoint, PutWorkspace, ReadRouting, RecordTest, Resend, ResentEvent,
    Restore, RevokeTokens, RoutingChange, RoutingReply, SwitchCode, UnblockLane,
};
use crate::RedisStore;
use crate::append::read_routing;
use crate::audit::log_of;
use crate::connection::reply::bytes;
use crate::encoding::stored_config;
use crate::encoding::unknown_fields::to_json_over;
use crate::lanes::generations::{Generation, Generations};
use crate::replays::scripts::ReplayUpdate;
use crate::scans::Scan;
use crate::schema::texts::{ABSENT, CertificateText, RateText, RetentionText};
use crate::scripts::arguments::{Digits, Key};

#[async_trait]
impl AdminStore for RedisStore {
    async fn await_replicas(&self, workspace: Option<&WorkspaceId>) -> Result<()> {
        self.connections.connector().wait_for_failover().await;
        // Only the confirmation of a write shows a replica that hangs, or that has left a moment ago.
        self.replicated([self.partition(&log_of(workspace))], async |_| Ok(())).await
    }

    async fn put_workspace_if(
        &self,
        workspace: &WorkspaceId,
        expected: Option<&Workspace>,
        record: &Workspace,
    ) -> Result<bool> {
        let put = |store: Self| async move {
            let stored =
                store.writers.change(workspace, || store.try_put_workspace(workspace, expected, record)).await?;
            for route in &stored.to_apply {
                store.apply_workspace(workspace, &route.endpoint, stored.regains_webhooks).await?;
            }
            Ok(stored.is_written)
        };
        self.change(StoreOperation::PutWorkspace, self.partition(workspace), put).await
    }

    async fn delete_workspace(&self, workspace: &WorkspaceId) -> Result<Option<u64>> {
        self.delete(StoreOperation::DeleteWorkspace, workspace, None).await
    }

    async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<u64> {
        let partition = self.partition(workspace);
        let call = self.call(&RevokeTokens {
            workspace: Key(self.keys.workspace(partition, workspace)),
            partition: Key(self.keys.partition(partition)),
        });
        self.run_change(StoreOperation::RevokeTokens, partition, &call).await
    }

    async fn put_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId, config: &Config) -> Result<PutResult> {
        let put = |store: Self| async move {
            store.writers.change(workspace, || store.try_put_endpoint(workspace, endpoint, config)).await
        };
        self.change(StoreOperation::PutEndpoint, self.partition(workspace), put).await
    }

    async fn delete_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<u64>> {
        self.delete(StoreOperation::DeleteEndpoint, workspace, Some(endpoint)).await
    }

    async fn enable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discard: bool,
        time_max: Duration,
    ) -> Result<Option<Enabling>> {
        self.enable_in_steps(workspace, endpoint, discard, time_max).await
    }

    async fn discard(&self, workspace: &WorkspaceId, endpoint: &EndpointId, epoch: u64) -> Result<Option<Discard>> {
        self.read_discard(workspace, endpoint, epoch).await
    }

    async fn restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep> {
        let restore = |store: Self| async move { store.restore_step(workspace, endpoint, request).await };
        if !request.only_counts {
            return self.change_step(workspace, Scan::Move, StoreOperation::Restore, restore).await;
        }
        let count = |store: Self| self.timed(StoreOperation::Restore, restore(store));
        self.list_step(workspace, request.below.is_some(), count).await
    }

    async fn hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep> {
        let step = |store: Self| async move { store.hand_over_step(workspace, endpoint, request).await };
        self.change_step(workspace, Scan::Move, StoreOperation::HandOver, step).await
    }

    async fn disable(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<StatusChange>> {
        let call = self.endpoint_call(workspace, endpoint, &Disable {});
        Ok(match self.run_change(StoreOperation::Disable, self.partition(workspace), &call).await? {
            SwitchCode::Status => Some(StatusChange::Status),
            SwitchCode::Reason => Some(StatusChange::Reason),
            SwitchCode::Nothing => Some(StatusChange::Nothing),
            SwitchCode::Missing => None,
        })
    }

    async fn resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<ResendResult> {
        let events = &Vec::from_iter(events.iter().map(|id| (id.clone(), from)));
        let resend = |store: Self| async move { store.resend_events(workspace, endpoint, events, None).await };
        let result = self.change(StoreOperation::Resend, self.partition(workspace), resend).await?;
        Ok(result.unwrap_or_else(|| ResendResult { done: vec![false; events.len()], ..ResendResult::default() }))
    }

    async fn record_test(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        row: &AttemptRow,
    ) -> Result<Option<u64>> {
        let row = self.log_rows(workspace, endpoint).encode(row, 0).into();
        let call = self.endpoint_call(workspace, endpoint, &RecordTest { row, searched_rows: TEST_REPEAT_ROWS });
        self.run_change(StoreOperation::RecordTest, self.partition(workspace), &call).await
    }

    async fn unblock(&self, lane: &LaneId, event: &EventId, how: Unblock) -> Result<bool> {
        let call = self.lane_call(lane, &UnblockLane { event: event.to_string(), retries: how == Unblock::Retry });
        self.run_change(StoreOperation::Unblock, self.partition(&lane.workspace), &call).await
    }
}

/// The work that remains after a workspace was stored.
#[derive(Default)]
struct StoredWorkspace {
    is_written: bool,
    /// The endpoints that have to adopt its new settings.
    to_apply: Vec<Route>,
    regains_webhooks: bool,
}

/// The routing of a workspace, as it is stored, and the version that a change gives it.
struct RoutingToChange {
    routing: Routing,
    stored: String,
    next_version: u64,
}

/// The methods that begin with `try_` return `None` if what they have read has changed before they write.
impl RedisStore {
    async fn try_put_workspace(
        &self,
        workspace: &WorkspaceId,
        expected: Option<&Workspace>,
        record: &Workspace,
    ) -> Result<Option<StoredWorkspace>> {
        let RoutingToChange { mut routing, stored, next_version } = self.routing_to_change(workspace).await?;
        let read_version = routing.version;
        let (plans, plan) = (&self.policy.plans, Some(record.plan.as_str()));
        let regains_webhooks = !plans.includes_webhooks(routing.plan.as_deref()) && plans.includes_webhooks(plan);
        if routing.plan.as_deref() != plan {
            routing.version = next_version;
            routing.plan = Some(record.plan.clone());
        }
        let previous = self.workspace_field(workspace, "record").await?;
        let found = previous.as_deref().and_then(|json| serde_json::from_str::<Workspace>(json).ok());
        if found.as_ref() != expected {
            return Ok(Some(StoredWorkspace::default()));
        }
        let previous = previous.unwrap_or_default();
        let put = PutWorkspace {
            routing: routing_change(read_version, &routing, &stored),
            record: to_json_over(record, previous.as_bytes()).into(),
            read_record: previous,
            plan: record.plan.clone(),
            regains_webhooks,
            rate: record.rate.map(rate_text).unwrap_or_default(),
            retention: retention_text(record.retention),
        };
        let reply = self.connections.run(&self.workspace_call(workspace, &put)).await?;
        let to_apply = if reply.concerns_endpoints { routing.routes } else { Vec::new() };
        Ok((!reply.is_outdated).then_some(StoredWorkspace { is_written: true, to_apply, regains_webhooks }))
    }

    async fn try_put_endpoint(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        config: &Config,
    ) -> Result<Option<PutResult>> {
        // The limit on conditions needs all routes.
        let only_adds = config.version == 1 && config.conditions.is_empty();
        let RoutingReply { text, version_to_add_to, now_ms } = self.stored_routing(workspace, only_adds).await?;
        let routing = RoutingText::parse(&text)?;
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
        let read_version = version_to_add_to.unwrap_or(routing.version());
        let version = next_routing_version(read_version, now_ms);
        let text = match version_to_add_to {
            Some(_) => added_route(&route, version),
            None => routing.with(&route, version),
        };
        let previous = if config.version > 1 { self.stored_config(workspace, endpoint).await? } else { None };
        let previous = previous.unwrap_or_default();
        let disabled_reason = match config.unverified {
            true => Some(DisableReason::Unverified),
            false => config.starts_disabled.then_some(DisableReason::Manual),
        };
        let certificate = config.client_certificate.as_ref();
        let put = PutEndpoint {
            routing: RoutingChange { read_version: Digits(read_version), version: Digits(version), text: text.into() },
            only_adds_route: version_to_add_to.is_some(),
            config: stored_config::encode(&self.encryption, workspace, endpoint, config, &previous).into(),
            config_version: config.version,
            generation: generation.number.into(),
            lanes: generation.lanes.into(),
            endpoints_max: self.policy.limits.endpoints as usize,
            generations_max: LANE_GENERATIONS_MAX,
            rate: config.rate.map(rate_text),
            chat_rate: config.format.rate(&config.url).map(rate_text),
            can_recover: config.recover,
            disabled_reason: disabled_reason.map(|reason| reason.as_str().to_owned()),
            certificate: certificate
                .map(|it| CertificateText { warn_at_ms: it.warn_at_ms(), fingerprint: &it.fingerprint }.text()),
            changes_url: stored_config::decode(&self.encryption, workspace, endpoint, &previous)
                .is_ok_and(|previous| previous.url != config.url),
            external_id: config.external_id.clone().unwrap_or_default(),
        };
        Ok(Some(match self.connections.run(&self.all_lanes_call(workspace, endpoint, &generations, &put)).await? {
            PutCode::Changed => return Ok(None),
            PutCode::Done => PutResult::Done,
            // The caller may repeat the call because it got no reply.
            PutCode::Conflict if self.has_config(workspace, endpoint, config).await? => PutResult::Done,
            PutCode::Conflict => PutResult::Conflict,
            PutCode::Limit => PutResult::LimitReached,
            PutCode::Missing => PutResult::Missing,
            PutCode::Taken => PutResult::ExternalIdTaken,
            PutCode::Draining => PutResult::Draining,
        }))
    }

    async fn restore_step(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep> {
        let lends = self.lends_to(workspace).await?;
        let restore =
            Restore { below: request.below.map(Digits), limit: request.limit, only_counts: request.only_counts, lends };
        let Some(reply) = self.run_on_lanes(workspace, endpoint, &restore).await? else {
            return Ok(RestoreStep { restored: 0, progress: RestoreProgress::Done { gone: 0 } });
        };
        let progress = match reply.continue_below {
            _ if reply.is_leased => RestoreProgress::Leased,
            Some(seq) => RestoreProgress::Below(seq),
            None => RestoreProgress::Done { gone: reply.gone },
        };
        Ok(RestoreStep { restored: reply.restored, progress })
    }

    async fn hand_over_step(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep> {
        let hand_over = HandOver { last_seq: request.last_seq, limit: request.limit };
        let Some(reply) = self.run_on_lanes(workspace, endpoint, &hand_over).await? else {
            return Ok(HandoverStep::Done(0));
        };
        Ok(match reply.result {
            HandoverCode::Done => HandoverStep::Done(reply.removed),
            HandoverCode::More => HandoverStep::More(reply.removed),
            HandoverCode::Leased => HandoverStep::Leased,
            HandoverCode::NotDisabled => HandoverStep::NotDisabled,
        })
    }

    /// A refusal has `is_spilled`, whatever its cause. Returns `None` if the endpoint does not exist.
    pub(crate) async fn resend_events(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        events: &[(EventId, ResendFrom)],
        replay: Option<ReplayUpdate>,
    ) -> Result<Option<ResendResult>> {
        let (expectation, expected) = self.identities.expect_appends(self.partition(workspace));
        let event =
            |(id, from): &(EventId, _)| ResentEvent { id: id.to_string(), is_dropped: *from == ResendFrom::Dropped };
        let resend = Resend { events: events.iter().map(event).collect(), replay, expectation };
        let Some(reply) = self.run_on_lanes(workspace, endpoint, &resend).await? else { return Ok(None) };
        if reply.is_refused {
            return Ok(Some(ResendResult { done: vec![false; events.len()], ready: Vec::new(), is_spilled: true }));
        }
        self.identities.note_append(expected, reply.appends);
        Ok(Some(ResendResult { done: reply.done, ready: reply.ready, is_spilled: false }))
    }

    async fn stored_routing(&self, workspace: &WorkspaceId, only_adds: bool) -> Result<RoutingReply> {
        let workspace = Key(self.keys.workspace(self.partition(workspace), workspace));
        let reply = self.connections.run(&self.call(&ReadRouting { workspace, only_adds })).await?;
        Ok(RoutingReply { text: with_added_routes(&reply.text)?.into_owned(), ..reply })
    }

    async fn routing_to_change(&self, workspace: &WorkspaceId) -> Result<RoutingToChange> {
        let RoutingReply { text: stored, now_ms, .. } = self.stored_routing(workspace, false).await?;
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

/// Replaces the routing that was read as `stored`, with this version.
fn routing_change(read_version: u64, routing: &Routing, stored: &str) -> RoutingChange {
    let text = to_json_over(routing, stored.as_bytes()).into();
    RoutingChange { read_version: Digits(read_version), version: Digits(routing.version), text }
}

/// A rate as scripts read it.
fn rate_text(rate: Rate) -> String {
    let mut pace = Pace::default();
    pace.set_rate(Some(rate));
    RateText { interval_us: pace.interval_us, burst: pace.burst }.text()
}

/// A retention as scripts read it.
fn retention_text(retention: Retention) -> String {
    let log_age = retention.log_days.map(|_| millis(retention.log_age(Duration::MAX)).to_string());
    let log_age_ms = log_age.as_deref().unwrap_or(ABSENT);
    RetentionText { log_age_ms, deletes_payloads: retention.deletes_payloads.into() }.text()
}
