//! Reads workspaces, endpoints and their history.

use std::cmp::Reverse;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::quota::ErrorWindow;
use recadero_core::ids::{ContactHash, EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::process::clock::millis;
use recadero_core::reporting::progress::Progress;
use recadero_core::routing::route::Routing;
use recadero_core::store::condition_counts::ConditionHour;
use recadero_core::store::damage::Readable;
use recadero_core::store::history::{EventState, History, LogReach, PastDrop, PastEvent, first_seq};
use recadero_core::store::lease::Pool;
use recadero_core::store::overview::{Attention, Overview};
use recadero_core::store::queue_place::{LocatedEvent, QueuePlace};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, DroppedEvent, Endpoint, HourStats, QuotaUse, UrlPart, Workspace};
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::scans::{CONTACT_EVENTS_MAX, Lookup, Matches, Scope};
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, QueryStore, Result};

use super::MemoryStore;
use super::state::{EndpointState, Lane, WorkspaceState};

#[async_trait]
impl QueryStore for MemoryStore {
    async fn workspace(&self, workspace: &WorkspaceId) -> Result<Option<Workspace>> {
        Ok(self.lock().workspaces.get(workspace).and_then(|workspace| workspace.record.clone()))
    }

    async fn workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Readable<Vec<WorkspaceId>>> {
        let state = self.lock();
        let ids = state.workspaces.iter().filter(|(_, workspace)| workspace.exists()).map(|(id, _)| id);
        let ids = ids.filter(|id| query.is_none_or(|query| id.as_str().contains(query)));
        Ok(Readable::complete(seek.select(ids, limit.min(PAGE_ROWS_MAX), Ord::cmp).into_iter().cloned().collect()))
    }

    async fn overview(&self, limit: usize) -> Result<Overview> {
        let state = self.lock();
        let partitions: Vec<Partition> = (0..state.partitions).map(Partition).collect();
        let stats = state.stats(&partitions);
        let endpoints = || state.workspaces.values().flat_map(|workspace| workspace.endpoints.values());
        let key = |endpoint: &EndpointState| (endpoint.workspace.clone(), endpoint.id.clone());
        let largest = endpoints().filter(|endpoint| endpoint.waiting_events() > 0);
        let largest = largest.map(|endpoint| (Reverse(endpoint.waiting_events()), key(endpoint)));
        let oldest = endpoints().filter_map(|endpoint| Some((endpoint.oldest_ms()?, key(endpoint))));
        Ok(Overview {
            is_incomplete: false,
            backlog_events: stats.backlog_events,
            endpoints: stats.endpoints,
            largest: Overview::first(largest.collect(), limit),
            oldest: Overview::first(oldest.collect(), limit),
        })
    }

    async fn attention(&self) -> Result<Readable<Attention>> {
        let state = self.lock();
        let mut attention = Attention::default();
        for endpoint in state.workspaces.values().flat_map(|workspace| workspace.endpoints.values()) {
            let key = || (endpoint.workspace.clone(), endpoint.id.clone());
            attention.disabled.extend(endpoint.disabled.map(|disabled| (disabled.at_ms, key())));
            if endpoint.snapshot(&state.policy, state.now_ms).is_troubled(state.now_ms) {
                attention.troubled.insert(key());
            }
        }
        for partition in (0..state.partitions).map(Partition) {
            let lanes = state.lanes_by_due_time(partition, Pool::Suspect).into_iter();
            attention.troubled.extend(lanes.map(|(_, lane)| (lane.workspace.clone(), lane.endpoint.clone())));
        }
        Ok(Readable::complete(attention))
    }

    async fn search(&self, search: &Search) -> Result<Found> {
        let state = self.lock();
        let position = |id| (Partition::of(id, state.partitions), id);
        let after = search.after.as_ref().map(position);
        let workspaces = state.workspaces.iter().filter(|(id, it)| it.exists() && Some(position(id)) > after);
        let mut workspaces: Vec<_> = workspaces.collect();
        workspaces.sort_by_cached_key(|(id, _)| position(id));
        let mut found = Found::default();
        for (id, workspace) in workspaces {
            let endpoints = workspace.endpoints.values().filter(|_| search.has_endpoints);
            let configs = endpoints.map(|endpoint| (endpoint.id.clone(), endpoint.config.clone())).collect();
            if search.examine(id, workspace.record.as_ref(), state.notice_addresses(id), configs, &mut found).is_break()
            {
                break;
            }
        }
        Ok(found)
    }

    async fn find_event(&self, event: &EventId) -> Result<Readable<Vec<WorkspaceId>>> {
        let state = self.lock();
        let found = state.workspaces.iter().filter(|(_, workspace)| workspace.exists());
        let found = found.filter(|(_, workspace)| workspace.seen_ids.content_of(event).is_some());
        Ok(Readable::complete(found.map(|(id, _)| id.clone()).collect()))
    }

    async fn token_generation(&self, workspace: &WorkspaceId) -> Result<u64> {
        Ok(self.lock().workspaces.get(workspace).map_or(0, |workspace| workspace.token_generation))
    }

    async fn routing(&self, workspace: &WorkspaceId) -> Result<Routing> {
        let state = self.lock();
        Ok(state.workspaces.get(workspace).unwrap_or(&WorkspaceState::default()).routing())
    }

    async fn endpoints(&self, workspace: &WorkspaceId) -> Result<Vec<Endpoint>> {
        let state = self.lock();
        let endpoints = state.workspaces.get(workspace).into_iter().flat_map(WorkspaceState::endpoints_by_creation);
        Ok(endpoints.map(|endpoint| endpoint.snapshot(&state.policy, state.now_ms)).collect())
    }

    async fn endpoints_among(&self, workspace: &WorkspaceId, endpoints: &[EndpointId]) -> Result<Vec<Endpoint>> {
        let state = self.lock();
        let endpoints = endpoints.iter().filter_map(|endpoint| state.endpoint(workspace, endpoint));
        Ok(endpoints.map(|endpoint| endpoint.snapshot(&state.policy, state.now_ms)).collect())
    }

    async fn endpoints_across(&self, endpoints: &[(WorkspaceId, EndpointId)]) -> Result<Vec<(WorkspaceId, Endpoint)>> {
        let state = self.lock();
        let endpoints = endpoints.iter().filter_map(|(workspace, endpoint)| state.endpoint(workspace, endpoint));
        Ok(endpoints.map(|it| (it.workspace.clone(), it.snapshot(&state.policy, state.now_ms))).collect())
    }

    async fn endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Endpoint>> {
        let state = self.lock();
        Ok(state.endpoint(workspace, endpoint).map(|endpoint| endpoint.snapshot(&state.policy, state.now_ms)))
    }

    async fn resolve_external_ids(&self, workspace: &WorkspaceId, ids: &[&str]) -> Result<Vec<Option<EndpointId>>> {
        let state = self.lock();
        Ok(ids.iter().map(|id| state.workspaces.get(workspace)?.external_ids.get(*id).cloned()).collect())
    }

    async fn quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse> {
        let state = self.lock();
        let Some(workspace) = state.workspaces.get(workspace) else { return Ok(QuotaUse::default()) };
        let window_ms = millis(state.policy.quota.window);
        let endpoints = workspace.endpoints.values();
        let quotas = std::iter::once(&workspace.error_quota).chain(endpoints.map(|endpoint| &endpoint.error_quota));
        let mut windows: Vec<ErrorWindow> = quotas.map(|quota| quota.failures.clone()).collect();
        windows.iter_mut().for_each(|window| window.expire(state.now_ms, window_ms));
        windows.retain(|window| window.count() > 0);
        let count_of = |endpoint: &EndpointId| windows.iter().map(|window| window.count_of(endpoint)).sum();
        let by_endpoint = workspace.endpoints.keys().map(|endpoint| (endpoint.clone(), count_of(endpoint)));
        Ok(QuotaUse {
            used: windows.iter().map(ErrorWindow::count).sum(),
            by_endpoint: by_endpoint.filter(|(_, count)| *count > 0).collect(),
            next_leaves_ms: windows.iter().filter_map(ErrorWindow::oldest_ms).min().map(|at_ms| at_ms + window_ms),
        })
    }

    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Attempt>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let rows = endpoint.attempts_log.rows().into_iter();
        let rows = rows.filter(|row| before.is_none_or(|before| row.number < before));
        Ok(rows.take(limit.min(PAGE_ROWS_MAX)).cloned().collect())
    }

    async fn progress(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Progress>> {
        let state = self.lock();
        Ok(state.endpoint(workspace, endpoint).map(|endpoint| endpoint.progress(state.now_ms)))
    }

    fn workspace_partition(&self, workspace: &WorkspaceId) -> Option<Partition> {
        Some(Partition::of(workspace, self.lock().partitions))
    }

    async fn log_reach(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<LogReach> {
        Ok(self.lock().endpoint(workspace, endpoint).map(|endpoint| endpoint.attempts_log.reach()).unwrap_or_default())
    }

    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<History> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(History::default()) };
        let waiting = endpoint.lanes.values().flat_map(Lane::events).map(|(seq, event)| waiting_event(seq, event));
        let finished = endpoint.attempts_log.rows().into_iter().filter_map(PastEvent::of_attempt);
        let events = waiting.chain(finished).chain(endpoint.drops.iter().map(|drop| drop.event.clone())).collect();
        Ok(History::part(events, after, limit.min(PAGE_ROWS_MAX), endpoint.last_seq))
    }

    async fn waiting_among(&self, workspace: &WorkspaceId, endpoint: &EndpointId, numbers: &[u64]) -> Result<Vec<u64>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let has = |lane: &Lane, seq: &u64| {
            lane.queue.contains_key(seq) || lane.current.as_ref().is_some_and(|current| current.seq == *seq)
        };
        let spilled = endpoint.cursor() + 1..=endpoint.last_seq;
        let waits = |seq: &u64| spilled.contains(seq) || endpoint.lanes.values().any(|lane| has(lane, seq));
        Ok(numbers.iter().copied().filter(waits).collect())
    }

    async fn drops_of(&self, workspace: &WorkspaceId, endpoint: &EndpointId, event: &EventId) -> Result<Vec<PastDrop>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let mut drops: Vec<_> = endpoint.drops.iter().filter(|drop| drop.event.id == *event).cloned().collect();
        drops.extend(endpoint.dropped_list.drop_of(event));
        drops.sort_by_key(|drop| drop.event.seq);
        drops.dedup();
        Ok(drops)
    }

    async fn retrying(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<RetryingLane>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let retrying = endpoint.lanes.values().filter_map(|lane| endpoint.retry_of(lane, state.now_ms));
        Ok(RetryingLane::longest(retrying.collect(), limit))
    }

    async fn stats(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>> {
        let state = self.lock();
        let endpoint = state.endpoint(workspace, endpoint);
        Ok(endpoint.map(|endpoint| endpoint.statistics.last_hours(state.now_ms)).unwrap_or_default())
    }

    async fn condition_hours(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<ConditionHour>> {
        let state = self.lock();
        let endpoint = state.endpoint(workspace, endpoint);
        Ok(endpoint.map(|endpoint| endpoint.statistics.condition_hours(state.now_ms)).unwrap_or_default())
    }

    async fn dropped(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        seek: Seek<u64>,
        limit: usize,
    ) -> Result<Vec<DroppedEvent>> {
        let state = self.lock();
        let endpoint = state.endpoint(workspace, endpoint);
        let page = endpoint.map(|endpoint| endpoint.dropped_list.page(seek, limit.min(PAGE_ROWS_MAX)));
        Ok(page.unwrap_or_default())
    }

    async fn kept_payloads(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<QueuedEvent>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Vec::new()) };
        let kept = endpoint.lanes.values().flat_map(|lane| &lane.kept_payloads);
        let mut kept: Vec<_> = kept.filter(|(_, event)| !event.is_erased()).collect();
        kept.sort_by_key(|(seq, _)| Reverse(**seq));
        Ok(kept.into_iter().take(limit.min(PAGE_ROWS_MAX)).map(|(_, event)| QueuedEvent::clone(event)).collect())
    }

    async fn look_up(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        scope: Scope,
    ) -> Result<Lookup> {
        let only_seq = match scope {
            Scope::Number(seq) => Some(seq),
            Scope::Within(_) => None,
        };
        Ok(Lookup::of(self.locate(workspace, endpoint, event, false, only_seq).map(|(_, located)| located)))
    }

    async fn waiting_of_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<Matches> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(Matches::default()) };
        let mut matches = Matches::default();
        for lane in endpoint.lanes.values() {
            let of_contact = lane.events().take(CONTACT_EVENTS_MAX).filter(|(_, event)| event.contact == Some(contact));
            matches.events.extend(of_contact.map(|(seq, event)| waiting_event(seq, event)));
            matches.left += lane.events().skip(CONTACT_EVENTS_MAX).count() as u64;
        }
        matches.events.sort_by_key(|event| event.seq);
        Ok(matches)
    }

    async fn dropped_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<DroppedEvent>> {
        let state = self.lock();
        let Some(endpoint) = state.endpoint(workspace, endpoint) else { return Ok(None) };
        let list = &endpoint.dropped_list;
        Ok(list.drop_of(event).and_then(|drop| list.page(Seek::Before(drop.event.seq + 1), 1).pop()))
    }

    async fn waiting_seq(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        _time_max: Duration,
    ) -> Result<Lookup<u64>> {
        let seq = match self.locate(workspace, endpoint, event, true, None) {
            Some((Some(_), located)) if located.event.resend => first_seq(self, workspace, endpoint, event).await?,
            located => located.and_then(|(seq, _)| seq),
        };
        Ok(seq.map_or(Lookup::Absent, Lookup::Found))
    }

    async fn find_endpoints(
        &self,
        text: &str,
        url_part: UrlPart,
        limit: usize,
    ) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>> {
        let state = self.lock();
        let endpoints = state.workspaces.values().flat_map(|workspace| workspace.endpoints.values());
        let found =
            endpoints.filter(|endpoint| endpoint.id.as_str() == text || endpoint.config.url_matches(text, url_part));
        let found = found.map(|endpoint| (endpoint.workspace.clone(), endpoint.id.clone()));
        Ok(Readable::complete(found.take(limit.min(PAGE_ROWS_MAX)).collect()))
    }
}

impl MemoryStore {
    /// Finds an event, with its number if it waits.
    fn locate(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        finds_erased: bool,
        only_seq: Option<u64>,
    ) -> Option<(Option<u64>, LocatedEvent)> {
        let state = self.lock();
        let endpoint = state.endpoint(workspace, endpoint)?;
        let waiting =
            endpoint.lanes.values().flat_map(|lane| lane.events().map(move |(seq, event)| (seq, lane, event)));
        let waiting: Vec<_> =
            waiting.filter(|(_, _, found)| found.id == *event && (finds_erased || !found.is_erased())).collect();
        let is_current = |seq: u64, lane: &Lane| lane.current.as_ref().is_some_and(|current| current.seq == seq);
        let resent = waiting.iter().filter(|(_, _, event)| event.resend).min_by_key(|(seq, ..)| *seq);
        if resent.is_none()
            && let Some(event) = endpoint.kept_payload(event).or_else(|| endpoint.dropped_list.get(event))
        {
            return Some((None, LocatedEvent { event: QueuedEvent::clone(event), place: None }));
        }
        let found = resent.or_else(|| waiting.iter().find(|(seq, lane, _)| is_current(*seq, lane)));
        let in_scope = waiting.iter().filter(|(seq, ..)| only_seq.is_none_or(|only| only == *seq));
        let found = found.or_else(|| in_scope.min_by_key(|(seq, ..)| *seq));
        found.map(|(seq, lane, event)| {
            (
                Some(*seq),
                LocatedEvent {
                    event: QueuedEvent::clone(event),
                    place: Some(QueuePlace {
                        lane: lane.id.clone(),
                        events_ahead: lane.events().take_while(|(other, _)| other < seq).count() as u64,
                        retry: endpoint.retry_of(lane, state.now_ms),
                        waits_for_older_lanes: lane.id.generation != endpoint.generations.oldest(),
                    }),
                },
            )
        })
    }
}

fn waiting_event(seq: u64, event: &QueuedEvent) -> PastEvent {
    PastEvent {
        seq,
        id: event.id.clone(),
        event_type: event.event_type.clone(),
        state: EventState::Waiting,
        at_ms: event.at_ms,
    }
}
