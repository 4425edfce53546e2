//! What the API and the console read.

pub(crate) mod all_partitions;
mod backlog;
mod endpoints;
pub(crate) mod query_replies;
pub(crate) mod scripts;
pub(crate) mod unknown_rows;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{ContactHash, EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::reporting::progress::Progress;
use recadero_core::routing::route::Routing;
use recadero_core::store::condition_counts::ConditionHour;
use recadero_core::store::damage::Readable;
use recadero_core::store::history::{History, LogReach, PastDrop, first_seq};
use recadero_core::store::overview::{Attention, Overview};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, DroppedEvent, Endpoint, HourStats, QuotaUse, UrlPart, Workspace};
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::scans::{Lookup, Matches, Scope};
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, QueryStore, Result};

use self::query_replies::{read_attempts, read_dropped_event, read_drops, read_past_events, sum_hours};
use self::scripts::{
    EventReply, Page, ReachReply, ReadAttempts, ReadDropped, ReadDroppedEvent, ReadDropsOf, ReadHistory,
    ReadKeptPayloads, ReadLogReach, ReadProgress, ReadQuota, ReadRetrying, ReadStats,
};
use crate::RedisStore;
use crate::append::read_routing;
use crate::connection::reply::{array, corrupt, optional_string};
use crate::lanes::event::StoredEvent;
use crate::logs::log_row::LogRows;
use crate::scans::Scan;
use crate::schema::constants::EXTERNAL_ID_PREFIX;
use crate::schema::texts::FailureText;
use crate::scripts::arguments::Digits;
use crate::scripts::replies::Pairs;

#[async_trait]
impl QueryStore for RedisStore {
    async fn workspace(&self, workspace: &WorkspaceId) -> Result<Option<Workspace>> {
        let record = self.timed(StoreOperation::Workspace, self.workspace_field(workspace, "record")).await?;
        record.map(|record| serde_json::from_str(&record).map_err(|_| corrupt("a workspace"))).transpose()
    }

    async fn workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Readable<Vec<WorkspaceId>>> {
        let limit = limit.min(PAGE_ROWS_MAX);
        self.timed(StoreOperation::Workspaces, self.find_workspaces(seek, query, limit)).await
    }

    async fn overview(&self, limit: usize) -> Result<Overview> {
        self.timed(StoreOperation::Overview, self.read_overview(limit)).await
    }

    async fn attention(&self) -> Result<Readable<Attention>> {
        self.timed(StoreOperation::Overview, self.read_attention()).await
    }

    async fn find_endpoints(
        &self,
        text: &str,
        url_part: UrlPart,
        limit: usize,
    ) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>> {
        self.timed(StoreOperation::FindEndpoints, self.search_endpoints(text, url_part, limit.min(PAGE_ROWS_MAX))).await
    }

    async fn search(&self, search: &Search) -> Result<Found> {
        self.timed(StoreOperation::Search, self.search_records(search)).await
    }

    async fn find_event(&self, event: &EventId) -> Result<Readable<Vec<WorkspaceId>>> {
        self.timed(StoreOperation::FindEvent, self.search_event(event)).await
    }

    async fn token_generation(&self, workspace: &WorkspaceId) -> Result<u64> {
        let partition = self.partition(workspace);
        let mut commands = redis::pipe();
        for key in [self.keys.workspace(partition, workspace), self.keys.partition(partition)] {
            commands.cmd("HGET").arg(key).arg("token_generation");
        }
        let mut highest = 0;
        for stored in self.timed(StoreOperation::TokenGeneration, self.connections.send_all(&commands)).await? {
            let Some(text) = optional_string(stored)? else { continue };
            highest = highest.max(text.parse().map_err(|_| corrupt("the generation of tokens"))?);
        }
        Ok(highest)
    }

    async fn routing(&self, workspace: &WorkspaceId) -> Result<Routing> {
        self.timed(StoreOperation::Routing, self.read_routing(workspace)).await
    }

    async fn endpoints(&self, workspace: &WorkspaceId) -> Result<Vec<Endpoint>> {
        let endpoints = async {
            let routing = self.read_routing(workspace).await?;
            let ids: Vec<EndpointId> = routing.routes.iter().map(|route| route.endpoint.clone()).collect();
            self.read_endpoints(workspace, &ids).await
        };
        self.timed(StoreOperation::Endpoints, endpoints).await
    }

    async fn endpoints_among(&self, workspace: &WorkspaceId, endpoints: &[EndpointId]) -> Result<Vec<Endpoint>> {
        self.timed(StoreOperation::EndpointsAmong, self.read_endpoints(workspace, endpoints)).await
    }

    async fn endpoints_across(&self, endpoints: &[(WorkspaceId, EndpointId)]) -> Result<Vec<(WorkspaceId, Endpoint)>> {
        let paths: Vec<_> = endpoints.iter().map(|(workspace, endpoint)| (workspace, endpoint)).collect();
        self.timed(StoreOperation::EndpointsAmong, self.read_paths(&paths)).await
    }

    async fn endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Endpoint>> {
        let read = self.read_endpoints(workspace, std::slice::from_ref(endpoint));
        Ok(self.timed(StoreOperation::Endpoint, read).await?.pop())
    }

    async fn resolve_external_ids(&self, workspace: &WorkspaceId, ids: &[&str]) -> Result<Vec<Option<EndpointId>>> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let fields: Vec<_> = ids.iter().map(|id| format!("{EXTERNAL_ID_PREFIX}{id}")).collect();
        let holders = self.timed(StoreOperation::EndpointsAmong, self.workspace_fields(workspace, &fields)).await?;
        Ok(holders.into_iter().map(|holder| holder.map(EndpointId::trusted)).collect())
    }

    async fn quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse> {
        self.timed(StoreOperation::Quota, self.read_quota(workspace)).await
    }

    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Attempt>> {
        if limit == 0 {
            return Ok(Vec::new());
        }
        let limit = limit.min(PAGE_ROWS_MAX);
        let read = |position: Option<u64>| async move {
            let call = self.endpoint_call(workspace, endpoint, &ReadAttempts { before: position.or(before), limit });
            let step =
                |store: Self| async move { store.timed(StoreOperation::Attempts, store.connections.run(&call)).await };
            let rows = self.list_step(workspace, before.is_some(), step).await?;
            read_attempts(&self.log_rows(workspace, endpoint), rows, limit)
        };
        self.known_page("attempts", limit, read).await
    }

    async fn progress(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Progress>> {
        let read = ReadProgress {};
        let reply = self.timed(StoreOperation::Endpoint, self.run_on_lanes(workspace, endpoint, &read)).await?;
        reply.as_ref().map(endpoints::read_progress).transpose()
    }

    fn workspace_partition(&self, workspace: &WorkspaceId) -> Option<Partition> {
        Some(self.partition(workspace))
    }

    async fn log_reach(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<LogReach> {
        let call = self.endpoint_call(workspace, endpoint, &ReadLogReach {});
        let ReachReply { oldest_ms, complete_since_ms, cut_ms } =
            self.timed(StoreOperation::LogReach, self.connections.run(&call)).await?;
        let [oldest_ms, complete_since_ms, cut_ms] =
            [oldest_ms, complete_since_ms, cut_ms].map(|ms| (ms > 0).then_some(ms));
        Ok(LogReach { oldest_ms, complete_since_ms, cut_ms })
    }

    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<History> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let read = ReadHistory { after, limit };
        let step = |store: Self| async move {
            store.timed(StoreOperation::History, store.run_on_lanes(workspace, endpoint, &read)).await
        };
        let reply = self.scan_step(workspace, Scan::List, step).await?;
        let Some(reply) = reply else { return Ok(History::default()) };
        let events = read_past_events(&self.log_rows(workspace, endpoint), &reply)?;
        Ok(History::part(self.known_rows("events", events.into_iter()), after, limit, reply.last_seq))
    }

    async fn waiting_among(&self, workspace: &WorkspaceId, endpoint: &EndpointId, numbers: &[u64]) -> Result<Vec<u64>> {
        self.find_numbers(workspace, endpoint, numbers).await
    }

    async fn drops_of(&self, workspace: &WorkspaceId, endpoint: &EndpointId, event: &EventId) -> Result<Vec<PastDrop>> {
        let call = self.endpoint_call(workspace, endpoint, &ReadDropsOf { event: event.to_string() });
        let step =
            |store: Self| async move { store.timed(StoreOperation::History, store.connections.run(&call)).await };
        let reply = self.scan_step(workspace, Scan::List, step).await?;
        let mut drops = self.known_rows("events", read_drops(&reply)?.into_iter());
        // The dropped list knows a copy even if the other record of its drop does not.
        drops.sort_by_key(|drop| (drop.event.seq, !drop.is_copy));
        drops.dedup_by(|later, earlier| later.event == earlier.event);
        Ok(drops)
    }

    async fn retrying(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<RetryingLane>> {
        let read = ReadRetrying { limit: limit.min(PAGE_ROWS_MAX) };
        let lanes = self.timed(StoreOperation::Retrying, self.run_on_lanes(workspace, endpoint, &read)).await?;
        Ok(lanes.into_iter().flatten().map(RetryingLane::from).collect())
    }

    async fn stats(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>> {
        let call = self.endpoint_call(workspace, endpoint, &ReadStats {});
        let reply = self.timed(StoreOperation::Stats, self.connections.run(&call)).await?;
        sum_hours(&reply.hours, reply.now_ms)
    }

    async fn condition_hours(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<ConditionHour>> {
        self.timed(StoreOperation::ConditionHours, self.read_condition_hours(workspace, endpoint)).await
    }

    async fn dropped(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        seek: Seek<u64>,
        limit: usize,
    ) -> Result<Vec<DroppedEvent>> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let read = |position| async move {
            let call = self.endpoint_call(workspace, endpoint, &ReadDropped { page: page_of(seek, position, limit) });
            let rows = self.timed(StoreOperation::Dropped, self.connections.run(&call)).await?;
            let published = |stored| self.published_event(workspace, stored);
            rows.into_iter().map(|row| read_dropped_event(row, published)).collect()
        };
        let mut page = self.known_page("dropped", limit, read).await?;
        if seek.is_backward() {
            page.reverse();
        }
        Ok(page)
    }

    async fn kept_payloads(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<QueuedEvent>> {
        let generations = self.generations(workspace, endpoint).await?;
        let call = self.all_lanes_call(
            workspace,
            endpoint,
            &generations,
            &ReadKeptPayloads { limit: limit.min(PAGE_ROWS_MAX) },
        );
        let payloads = self.timed(StoreOperation::KeptPayloads, self.connections.run(&call)).await?;
        payloads.into_iter().map(|payload| Ok(self.numbered_event(workspace, payload)?.1)).collect()
    }

    async fn look_up(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        scope: Scope,
    ) -> Result<Lookup> {
        Ok(self.locate(workspace, endpoint, event, false, scope, &mut 0).await?.0)
    }

    async fn waiting_of_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<Matches> {
        self.search_contact(workspace, endpoint, contact).await
    }

    async fn dropped_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<DroppedEvent>> {
        let call = self.endpoint_call(workspace, endpoint, &ReadDroppedEvent { event: event.to_string() });
        let Some(row) = self.timed(StoreOperation::Dropped, self.connections.run(&call)).await? else {
            return Ok(None);
        };
        Ok(read_dropped_event(row, |stored| self.published_event(workspace, stored))?.1)
    }

    async fn waiting_seq(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        time_max: Duration,
    ) -> Result<Lookup<u64>> {
        let seq = match self.locate_for_handover(workspace, endpoint, event, time_max).await? {
            (Lookup::Unfinished(progress), _) => return Ok(Lookup::Unfinished(progress)),
            (Lookup::Absent, _) => None,
            (Lookup::Found(located), _) if located.place.is_none() => None,
            (Lookup::Found(located), _) if located.event.resend => first_seq(self, workspace, endpoint, event).await?,
            (Lookup::Found(_), seq) => seq,
        };
        Ok(seq.map_or(Lookup::Absent, Lookup::Found))
    }
}

impl RedisStore {
    fn numbered_event(&self, workspace: &WorkspaceId, reply: EventReply) -> Result<(u64, QueuedEvent)> {
        let stored = StoredEvent::decode_shared_body(&reply.metadata, reply.body, reply.shared_body)?;
        Ok((stored.seq, self.published_event(workspace, stored)?))
    }

    pub(super) async fn workspace_field(&self, workspace: &WorkspaceId, field: &str) -> Result<Option<String>> {
        let mut command = redis::cmd("HGET");
        command.arg(self.keys.workspace(self.partition(workspace), workspace)).arg(field);
        optional_string(self.connections.send(&command).await?)
    }

    pub(super) fn log_rows<'a>(&'a self, workspace: &'a WorkspaceId, endpoint: &'a EndpointId) -> LogRows<'a> {
        LogRows { encryption: &self.encryption, workspace, endpoint }
    }

    async fn read_routing(&self, workspace: &WorkspaceId) -> Result<Routing> {
        let fields = self.workspace_fields(workspace, &["routing", "added_routes"]).await?;
        read_routing(&fields.into_iter().flatten().collect::<String>())
    }

    async fn workspace_fields(
        &self,
        workspace: &WorkspaceId,
        fields: &[impl AsRef<str> + Sync],
    ) -> Result<Vec<Option<String>>> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.workspace(self.partition(workspace), workspace));
        for field in fields {
            command.arg(field.as_ref());
        }
        array(self.connections.send(&command).await?)?.into_iter().map(optional_string).collect()
    }

    async fn read_quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse> {
        let routing = self.read_routing(workspace).await?;
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        routing.routes.iter().for_each(|route| frame.add_endpoint(workspace, &route.endpoint));
        let Pairs(failures) = self.connections.run(&self.frame_call(&frame.sorted(), &ReadQuota {})).await?;
        let mut quota = QuotaUse::default();
        let window_ms = millis(self.policy.quota.window);
        for (failure, ended_ms) in failures {
            let endpoint = FailureText::parse(&failure).ok_or_else(|| corrupt("a failure"))?.endpoint;
            quota.used += 1;
            let leaves_ms = ended_ms + window_ms;
            quota.next_leaves_ms = Some(quota.next_leaves_ms.map_or(leaves_ms, |next: u64| next.min(leaves_ms)));
            match quota.by_endpoint.iter_mut().find(|(id, _)| id.as_str() == endpoint) {
                Some((_, count)) => *count += 1,
                None => quota.by_endpoint.push((EndpointId::trusted(endpoint), 1)),
            }
        }
        quota.by_endpoint.sort();
        Ok(quota)
    }
}

/// A page that is read in parts continues behind `last_read`.
pub(super) fn page_of(seek: Seek<u64>, last_read: Option<u64>, limit: usize) -> Page {
    let position = match seek {
        Seek::First => None,
        Seek::After(position) | Seek::Before(position) => Some(position),
    };
    Page { is_backward: seek.is_backward(), position: last_read.or(position).map(Digits), limit }
}
