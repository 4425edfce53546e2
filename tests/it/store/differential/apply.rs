//! One of the compared stores: applies operations, and returns the results as text.

use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::store::short_forms::ShortForms;
use std::fmt::Debug;
use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::Footprint;
use recadero_core::parsing::search_text::SearchText;
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::routing::categories::Category;
use recadero_core::routing::route::Routing;
use recadero_core::store::Store;
use recadero_core::store::append::{Append, AppendOptions, Appender, PreLease, ReservedPermits};
use recadero_core::store::condition_counts::{ConditionCounts, EndpointCounts};
use recadero_core::store::erasure::ErasedData;
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::lease::{
    Claim, ClaimRequest, Commit, DueQuery, Follower, Lease, NextStep, Pool, Postponement, Token,
};
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep};
use recadero_core::store::notice_addresses::{AddressChange, NoticeAddress};
use recadero_core::store::notice_urls::NoticeUrl;
use recadero_core::store::outbox::{LeasedNotice, NoticeResult};
use recadero_core::store::records::{AttemptRow, Config, ResendFrom, Unblock, Workspace};
use recadero_core::store::restore::{RestoreProgress, RestoreRequest, RestoreStep};
use recadero_core::store::scans::Scope;
use recadero_core::store::search::Search;
use recadero_core::store::seek::Seek;

use super::generate::Generator;
use super::incidents::{self, IncidentOp};
use super::journal::{JournalOp, Parts};
use super::replays::{self, ReplayOp};
use super::spill::{self, SpillOp};
use crate::rig::redis::Redis;
use crate::store::backends::{ALL_PARTITIONS, EmptyStore};
use crate::store::store_fixture::{due_round, erase_contact, maintenance_round};

/// A limit that returns all rows. The order of equal rows is not defined, so shorter pages could differ.
const ALL: usize = 500;

/// A limit that returns all notices. The order of notices of different endpoints that are due at the same time is not
/// defined.
const NOTICES: usize = 100_000;

/// An operation with all its arguments.
#[derive(Clone, Debug)]
pub enum Op {
    Pass(Duration),
    Append(Vec<Append>, ReservedPermits),
    Due(Vec<Partition>, Pool),
    Claim(Vec<ClaimRequest>),
    Renew(Box<Lease>, Duration),
    LeaseFollowers(Box<Lease>, BatchLimits),
    Commit(Vec<Commit>),
    GiveBack(LaneId, Token),
    Postpone(Vec<(LaneId, Token)>, Postponement),
    /// Sets the clock ahead or back by this many milliseconds.
    StepClock(i64),
    Maintain(Partition),
    /// Only what is due, in a partition with these workspaces. The duration is the age limit of logs.
    MaintainDue(Partition, Vec<WorkspaceId>, Duration),
    MoveBacklog(WorkspaceId, EndpointId, usize),
    Evict(EvictionCandidate, u64),
    EvictBehind(EvictionCandidate, u64),
    /// Measures the borrowers, and evicts this many bytes from each.
    TakeBack(u64),
    WarnBehind(EvictionCandidate),
    RecordDelay(WorkspaceId, EndpointId, Finding),
    CutHistory(EvictionCandidate, HistoryKind),
    CutSummaries(EvictionCandidate),
    Heartbeat(String),
    Leave(String),
    Notices(Partition),
    Settle(Partition, String, Channel, NoticeResult),
    Workspaces(Seek<WorkspaceId>, Option<String>, usize),
    PutWorkspace(WorkspaceId, Workspace),
    PutNoticeUrl(WorkspaceId, Channel, Option<NoticeUrl>),
    /// Sets the addresses, and sends the first its link. With `true`, the caller has not read the current ones.
    PutNoticeAddresses(WorkspaceId, Vec<NoticeAddress>, bool),
    DeleteWorkspace(WorkspaceId),
    Routing(WorkspaceId),
    Endpoint(WorkspaceId, EndpointId),
    PutEndpoint(WorkspaceId, EndpointId, Box<Config>),
    DeleteEndpoint(WorkspaceId, EndpointId),
    Enable(WorkspaceId, EndpointId, bool),
    Restore(WorkspaceId, EndpointId, RestoreRequest),
    /// A step of a handover up to a waiting event, which is chosen by a number, with a limit.
    HandOver(WorkspaceId, EndpointId, usize, usize),
    Disable(WorkspaceId, EndpointId),
    Quota(WorkspaceId),
    Attempts(WorkspaceId, EndpointId, Option<u64>, usize),
    Stats(WorkspaceId, EndpointId),
    Dropped(WorkspaceId, EndpointId, Seek<u64>, usize),
    Payload(WorkspaceId, EndpointId, EventId),
    Resend(WorkspaceId, EndpointId, ResendFrom, Vec<EventId>),
    RecordTest(WorkspaceId, EndpointId, Box<AttemptRow>),
    Unblock(LaneId, EventId, Unblock),
    EraseContact(WorkspaceId, EndpointId, ContactHash),
    Journal(JournalOp),
    Spill(WorkspaceId, EndpointId, SpillOp),
    Incident(IncidentOp),
    Replay(WorkspaceId, EndpointId, ReplayOp),
}

/// Parts of results that later operations use.
#[derive(Default)]
pub struct Observed {
    pub leases: Vec<Lease>,
    pub followers: Option<(Lease, Vec<Follower>)>,
    pub pre_leases: Vec<PreLease>,
    pub dropped: Vec<(WorkspaceId, EndpointId, EventId)>,
    pub due: Vec<LaneId>,
    pub routings: Vec<(WorkspaceId, Routing)>,
    pub endpoint: Option<(WorkspaceId, EndpointId, Option<Config>)>,
    pub notices: Vec<(String, Channel)>,
    pub eviction_candidates: Vec<EvictionCandidate>,
    pub with_history: Vec<EvictionCandidate>,
    /// The next step of a restoration.
    pub next_step: Option<Op>,
}

pub struct Subject {
    fixture: EmptyStore,
    appender: Box<dyn Appender>,
    parts: Parts,
}

impl Subject {
    pub async fn new(fixture: EmptyStore) -> Self {
        let appender = fixture.store.open_appender().await.expect("appender");
        Self { fixture, appender, parts: Parts::default() }
    }

    pub fn server(&self) -> &Redis {
        self.fixture.server.as_ref().expect("a Redis store")
    }

    pub fn now_ms(&self) -> u64 {
        self.fixture.clock.now_ms()
    }

    fn store(&self) -> &dyn Store {
        self.fixture.store.as_ref()
    }

    pub async fn apply(&self, op: &Op) -> (String, Observed) {
        let mut observed = Observed::default();
        let store = self.store();
        let result = match op {
            Op::Spill(workspace, endpoint, op) => spill::apply(store, workspace, endpoint, op).await,
            Op::Incident(op) => incidents::apply(store, op).await,
            Op::Replay(workspace, endpoint, op) => replays::apply(store, workspace, endpoint, op).await,
            Op::Journal(op) => self.parts.apply(store, op).await,
            Op::Pass(span) => {
                self.fixture.clock.advance(*span);
                String::new()
            }
            Op::StepClock(step_ms) => {
                self.fixture.clock.step(*step_ms);
                String::new()
            }
            Op::Append(events, permits) => {
                let lanes = events.iter().flat_map(|event| &event.lanes);
                // An archive keeps some of the events that have no lane.
                let kept = events.iter().filter(|event| event.content_digest()[0] % 2 == 0);
                let options = AppendOptions {
                    unknown_configs: lanes.filter(|lane| lane.index == 0).cloned().collect(),
                    kept_types: kept.map(|event| (event.workspace.clone(), event.event_type.clone())).collect(),
                };
                let result = self.appender.append(events, *permits, &options).await.map(|mut appended| {
                    appended.configs.sort_by(|(one, _), (other, _)| one.cmp(other));
                    appended.ready.sort();
                    appended.dropped.sort();
                    observed.routings = appended.routings.clone();
                    observed.pre_leases = appended.pre_leases.clone();
                    appended
                });
                text(result)
            }
            Op::Due(partitions, pool) => {
                let query = |partition: &Partition| DueQuery { partition: *partition, pool: *pool, limit: ALL };
                let queries: Vec<DueQuery> = partitions.iter().map(query).collect();
                let result = store.due(&queries).await.map(|mut due| {
                    for lanes in &mut due {
                        lanes.sort_by(|a, b| b.late_ms.cmp(&a.late_ms).then_with(|| a.lane.cmp(&b.lane)));
                    }
                    observed.due = due.iter().flatten().map(|due| due.lane.clone()).collect();
                    due
                });
                text(result)
            }
            Op::Claim(requests) => {
                let result = store.claim_uncached(requests).await;
                for claim in result.iter().flatten() {
                    if let Claim::Leased(lease) = claim {
                        observed.leases.push((**lease).clone());
                    }
                }
                text(result)
            }
            Op::Renew(lease, timeout) => format!("renewed {}", text(store.renew(lease, *timeout).await)),
            Op::LeaseFollowers(lease, limits) => {
                let result = store.lease_followers(lease, *limits).await;
                observed.followers = result.clone().ok().map(|followers| (Lease::clone(lease), followers));
                text(result)
            }
            Op::Commit(commits) => {
                let result = store.commit(commits).await;
                for committed in result.iter().flatten() {
                    if let NextStep::Next(lease) = &committed.next_step {
                        observed.leases.push((**lease).clone());
                    }
                }
                text(result)
            }
            Op::Postpone(leases, how) => format!("postponed {}", text(store.postpone(leases, *how).await)),
            Op::GiveBack(lane, token) => text(store.give_back_one(lane, *token).await),
            Op::MaintainDue(partition, workspaces, log_age) => {
                self.maintain_due(*partition, workspaces, *log_age).await
            }
            Op::Maintain(partition) => {
                let mut round: MaintenanceStep = maintenance_round(store, *partition).await;
                round.late.sort();
                round.spillable.sort();
                round.ready.sort();
                round.ready.dedup();
                round.eviction_candidates.sort();
                observed.eviction_candidates = round.eviction_candidates.clone();
                round.memory.sort_by_key(|it| (it.workspace.clone(), it.endpoint.clone()));
                for measured in &mut round.memory {
                    measured.footprint = kinds_in(measured.footprint);
                    let (workspace, endpoint) = (measured.workspace.clone(), measured.endpoint.clone());
                    observed.with_history.push(EvictionCandidate { bytes: 0, workspace, endpoint });
                }
                round.ids_bytes = round.ids_bytes.min(1);
                let overview = store.overview(ALL).await.map(|mut overview| {
                    // The lists of backlogs are as old as the last maintenance of each partition.
                    (overview.largest, overview.oldest) = Default::default();
                    overview
                });
                let stats = text(store.partition_stats(&ALL_PARTITIONS).await);
                let mut attention = store.attention().await.expect("attention").found;
                attention.disabled.sort();
                // So is the list of troubled endpoints.
                attention.troubled.retain(|(workspace, _)| store.workspace_partition(workspace) == Some(*partition));
                format!("{round:?} {stats} {} {attention:?} {:?}", text(overview), store.take_due_moves())
            }
            Op::MoveBacklog(workspace, endpoint, limit) => {
                let step = store.move_backlog(workspace, endpoint, *limit).await.map(|mut step| {
                    step.ready.sort();
                    step
                });
                let progress = text(store.progress(workspace, endpoint).await);
                format!("{} {} {progress}", text(step), text(store.endpoint(workspace, endpoint).await))
            }
            Op::Evict(candidate, bytes) => text(store.evict(candidate, *bytes).await.map(sorted)),
            Op::EvictBehind(candidate, bytes) => text(store.evict_behind(candidate, *bytes).await.map(sorted)),
            Op::TakeBack(bytes) => {
                let mut results = Vec::new();
                for mut borrower in store.borrowers(&ALL_PARTITIONS).await.expect("borrowers") {
                    // Each store has its own estimate.
                    borrower.memory = borrower.memory.min(1);
                    let evicted = store.evict_borrowed(&borrower, *bytes, 0).await.map(sorted);
                    results.push(format!("{borrower:?} took back {evicted:?}"));
                }
                results.join(", ")
            }
            Op::RecordDelay(workspace, endpoint, finding) => {
                text(store.record_delay(workspace, endpoint, *finding).await)
            }
            Op::WarnBehind(candidate) => format!("is_warned: {}", text(store.warn_behind(candidate).await)),
            Op::CutHistory(candidate, kind) => {
                let cut = store.cut_history(candidate, *kind).await;
                text(cut.map(|cut| HistoryCut { freed_bytes: 0, left: kinds_in(cut.left), ..cut }))
            }
            Op::CutSummaries(candidate) => {
                let cut = store.cut_summaries(candidate).await;
                text(cut.map(|cut| HistoryCut { freed_bytes: 0, left: kinds_in(cut.left), ..cut }))
            }
            Op::Heartbeat(member) => text(store.heartbeat(Some(member)).await),
            Op::Leave(member) => text(store.leave(member).await),
            Op::Notices(partition) => {
                let announced = store.with_due_notices(&[*partition]).await.unwrap();
                let result = store.lease_notices(*partition, NOTICES).await.map(|mut notices| {
                    assert!(notices.is_empty() || announced == [*partition], "{announced:?}");
                    // Notices about one endpoint being disabled or enabled have an order. It is not defined for
                    // different endpoints, nor for different reasons why a step dropped events.
                    let dropped =
                        |it: &LeasedNotice| (it.notice.kind == NoticeKind::Dropped).then(|| it.notice.id.clone());
                    notices.sort_by_key(|it| (it.notice.endpoint.clone(), it.channel, dropped(it)));
                    // Changes come last, so most of them are remembered. The next one is not due until they are
                    // settled.
                    let (drops, changes): (Vec<_>, Vec<_>) =
                        notices.iter().partition(|it| it.notice.kind == NoticeKind::Dropped);
                    let known = |it: &LeasedNotice| (it.notice.id.clone(), it.channel);
                    observed.notices = drops.into_iter().chain(changes).map(known).collect();
                    notices
                });
                text(result)
            }
            Op::Settle(partition, id, channel, sent) => text(store.settle(*partition, id, *channel, *sent).await),
            Op::Workspaces(seek, query, limit) => text(store.workspaces(seek.as_ref(), query.as_deref(), *limit).await),
            Op::PutWorkspace(workspace, record) => text(store.put_workspace(workspace, record).await),
            Op::PutNoticeUrl(workspace, channel, url) => {
                let result = text(store.put_notice_url(workspace, *channel, url.as_ref()).await);
                let urls = store
                    .notice_urls(workspace)
                    .await
                    .map(|urls| urls.into_values().map(|it| it.url).collect::<Vec<_>>());
                format!("{result} {}", text(urls))
            }
            Op::PutNoticeAddresses(workspace, after, is_blind) => {
                let read = store.notice_addresses(workspace).await;
                let before = if *is_blind { &[] } else { read.as_deref().unwrap_or_default() };
                let change = AddressChange { before, after, to_confirm: after.first() };
                let result = text(store.change_notice_addresses(workspace, change).await);
                format!("addresses {result} {}", text(read))
            }
            Op::DeleteWorkspace(workspace) => text(store.delete_workspace(workspace).await),
            Op::Routing(workspace) => {
                let result = store.routing(workspace).await;
                observed.routings = result.iter().map(|routing| (workspace.clone(), routing.clone())).collect();
                text(result)
            }
            Op::Endpoint(workspace, endpoint) => {
                let result = store.endpoint(workspace, endpoint).await;
                let config = result.as_ref().ok().and_then(|it| it.as_ref()).map(|it| it.config.clone());
                observed.endpoint = Some((workspace.clone(), endpoint.clone(), config));
                let retrying = store.retrying(workspace, endpoint, ALL).await;
                format!("{} {}", text(result), text(retrying))
            }
            Op::PutEndpoint(workspace, endpoint, config) => text(store.put_endpoint(workspace, endpoint, config).await),
            Op::DeleteEndpoint(workspace, endpoint) => text(store.delete_endpoint(workspace, endpoint).await),
            Op::Enable(workspace, endpoint, discard) => {
                text(store.enable(workspace, endpoint, *discard, Duration::MAX).await)
            }
            Op::Restore(workspace, endpoint, request) => {
                let result = store.restore(workspace, endpoint, *request).await;
                if let Ok(RestoreStep { progress: RestoreProgress::Below(seq), .. }) = result {
                    let request = RestoreRequest { below: Some(seq), ..*request };
                    observed.next_step = Some(Op::Restore(workspace.clone(), endpoint.clone(), request));
                }
                let history = store.history(workspace, endpoint, 0, ALL).await;
                format!("{} {} {}", text(result), text(store.endpoint(workspace, endpoint).await), text(history))
            }
            Op::HandOver(workspace, endpoint, choice, limit) => {
                let events = store.history(workspace, endpoint, 0, ALL).await.expect("history").events;
                let Some(named) = events.iter().rev().nth(choice % events.len().max(1)) else {
                    return Default::default();
                };
                let found = text(store.find_waiting_seq(workspace, endpoint, &named.id).await);
                let request = HandoverRequest { last_seq: named.seq, limit: *limit };
                let result = store.hand_over(workspace, endpoint, request).await;
                if let Ok(HandoverStep::More(_)) = result {
                    observed.next_step = Some(op.clone());
                }
                let history = text(store.history(workspace, endpoint, 0, ALL).await);
                format!(
                    "{found} handover {} {} {history}",
                    text(result),
                    text(store.endpoint(workspace, endpoint).await)
                )
            }
            Op::Disable(workspace, endpoint) => text(store.disable(workspace, endpoint).await),
            Op::Quota(workspace) => text(store.quota(workspace).await),
            Op::Attempts(workspace, endpoint, before, limit) => {
                text(store.attempts(workspace, endpoint, *before, *limit).await)
            }
            Op::Stats(workspace, endpoint) => {
                let counts = ConditionCounts { matched: self.now_ms() % 3, excluded: self.now_ms() % 7 + 1 };
                let excluded =
                    Vec::from_iter(Category::from_line(&format!("contact.tag.updated tag {}", self.now_ms() % 5)));
                let counts =
                    [EndpointCounts { workspace: workspace.clone(), endpoint: endpoint.clone(), counts, excluded }];
                let counted = text(store.count_conditions(&counts).await);
                let hours = text(store.condition_hours(workspace, endpoint).await);
                format!("{} {counted} {hours}", text(store.stats(workspace, endpoint).await))
            }
            Op::Dropped(workspace, endpoint, seek, limit) => {
                let result = store.dropped(workspace, endpoint, *seek, *limit).await;
                let ids = result.iter().flatten().map(|dropped| dropped.event.id.clone());
                observed.dropped = ids.map(|id| (workspace.clone(), endpoint.clone(), id)).collect();
                text(result)
            }
            Op::Payload(workspace, endpoint, event) => {
                let located = text(store.locate_event(workspace, endpoint, event).await);
                format!("{located} {}", text(store.find_waiting_seq(workspace, endpoint, event).await))
            }
            Op::EraseContact(workspace, endpoint, contact) => {
                let waiting = store.waiting_of_contact(workspace, endpoint, *contact).await;
                let erased = erase_contact(store, workspace, endpoint, *contact).await;
                // The next attempt would replace a row that the erasure has missed.
                let last_attempt = store.endpoint(workspace, endpoint).await.map(|it| it.map(|it| it.last_attempt));
                // Redis has a few more payloads than the limit, which nothing shows.
                format!("{} {} {}", text(ErasedData { payloads: 0, ..erased }), text(waiting), text(last_attempt))
            }
            Op::RecordTest(workspace, endpoint, row) => text(store.record_test(workspace, endpoint, row).await),
            Op::Unblock(lane, event, how) => text(store.unblock(lane, event, *how).await),
            Op::Resend(workspace, endpoint, from, events) => {
                let result = store.resend(workspace, endpoint, *from, events).await.map(|mut resent| {
                    resent.ready.sort();
                    resent
                });
                text(result)
            }
        };
        (result, observed)
    }

    /// The memory store visits all endpoints, so this shows what Redis has failed to plan.
    async fn maintain_due(&self, partition: Partition, workspaces: &[WorkspaceId], log_age: Duration) -> String {
        let store = self.store();
        self.fixture.clock.advance(Duration::from_millis(1));
        let MaintenanceStep {
            dropped, mut expiring_certificates, oldest_ms, oldest_enabled_ms, paced_endpoints, ..
        } = due_round(store, partition).await;
        expiring_certificates.sort();
        let stats = text(store.partition_stats(&[partition]).await);
        let mut found =
            format!("{dropped:?} {expiring_certificates:?} {oldest_ms} {oldest_enabled_ms} {paced_endpoints} {stats}");
        found += &text(store.take_due_moves());
        let is_overdue = |at_ms: u64| Duration::from_millis(self.now_ms() - at_ms) > log_age.mul_f64(1.01);
        for workspace in workspaces {
            for endpoint in store.endpoints(workspace).await.expect("endpoints") {
                let id = &endpoint.id;
                let attempts = store.attempts(workspace, id, None, ALL).await.expect("attempts");
                let overdue = attempts.iter().filter(|attempt| is_overdue(attempt.at_ms)).count();
                // A payload that has expired may stay until the visit for its row.
                let record = store.workspace(workspace).await.expect("workspace");
                let log_age = record.map_or(log_age, |it| it.retention.log_age(log_age));
                let mut payloads = store.kept_payloads(workspace, id, ALL).await.expect("payloads");
                payloads.retain(|it| Duration::from_millis(self.now_ms().saturating_sub(it.at_ms)) < log_age);
                found += &format!(
                    "\n{id} {overdue} {payloads:?} {}",
                    text(store.dropped(workspace, id, Seek::First, ALL).await)
                );
            }
        }
        let mut notices: Vec<_> = store.lease_notices(partition, NOTICES).await.expect("notices");
        notices.sort_by_key(|it| (it.notice.id.clone(), it.channel));
        found + &text(notices)
    }

    /// All contents of the store, in parts.
    pub async fn contents(&self, generator: &Generator) -> Vec<String> {
        let store = self.store();
        let mut parts = vec![text(store.workspaces(Seek::First, None, ALL).await)];
        for pool in [Pool::Healthy, Pool::Suspect] {
            parts.push(self.apply(&Op::Due(ALL_PARTITIONS.to_vec(), pool)).await.0);
        }
        for workspace in generator.workspaces() {
            parts.push(text(store.workspace(workspace).await));
            let search = Search::new(SearchText::new("e").expect("not blank"), 4);
            parts.push(text(store.search(&Search { after: Some(workspace.clone()), ..search }).await));
            parts.push(text(store.routing(workspace).await));
            parts.push(text(store.quota(workspace).await));
            parts.push(text(store.audit_log(Some(workspace), Seek::First, ALL).await.map(|mut rows| {
                // A call of `commit` keeps the order of each endpoint's outcomes, but has none between endpoints.
                let numbers: Vec<_> = rows.iter().map(|row| row.number).collect();
                rows.sort_by_key(|row| (row.number / 1000, row.entry.endpoint.clone()));
                (numbers, rows.into_iter().map(|row| row.entry).collect::<Vec<_>>())
            })));
            let endpoints = store.endpoints(workspace).await;
            let ids: Vec<EndpointId> = endpoints.iter().flatten().map(|endpoint| endpoint.id.clone()).collect();
            parts.push(text(endpoints));
            // Concurrent reads share their round trips.
            let reads = ids.iter().map(|endpoint| self.endpoint_contents(generator, workspace, endpoint));
            parts.extend(join_all(reads).await.into_iter().flatten());
        }
        parts
    }

    async fn endpoint_contents(
        &self,
        generator: &Generator,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Vec<String> {
        let store = self.store();
        let mut parts = Vec::new();
        parts.push(text(store.attempts(workspace, endpoint, None, ALL).await));
        parts.push(text(store.progress(workspace, endpoint).await));
        parts.push(text(store.log_reach(workspace, endpoint).await));
        parts.push(text(store.stats(workspace, endpoint).await));
        let count = RestoreRequest { below: None, limit: ALL, only_counts: true };
        parts.push(text(store.restore(workspace, endpoint, count).await));
        parts.push(text(store.dropped(workspace, endpoint, Seek::First, ALL).await));
        let history = store.history(workspace, endpoint, 0, ALL).await;
        let events = history.iter().flat_map(|history| &history.events);
        let located = events.clone().map(|event| store.locate_event(workspace, endpoint, &event.id));
        parts.extend(join_all(located).await.into_iter().map(text));
        let numbers: Vec<_> = events.clone().map(|event| event.seq).filter(|seq| seq % 5 > 1).collect();
        parts.push(text(store.waiting_among(workspace, endpoint, &numbers).await));
        let ids: Vec<_> = events.clone().step_by(2).map(|event| event.id.clone()).collect();
        parts.push(text(store.waiting_copies(workspace, endpoint, &ids).await));
        for event in events.step_by(3) {
            parts.push(text(store.drops_of(workspace, endpoint, &event.id).await));
            parts.push(text(store.dropped_event(workspace, endpoint, &event.id).await));
            let scope = Scope::Number(event.seq + event.seq % 2);
            parts.push(text(store.look_up(workspace, endpoint, &event.id, scope).await));
        }
        parts.push(text(history));
        parts.push(text(store.history(workspace, endpoint, 10, 3).await));
        parts.push(text(store.stored_copies(workspace, endpoint, 5, ALL).await));
        parts.push(text(store.kept_payloads(workspace, endpoint, 4).await));
        let of_endpoint = |it: &&(WorkspaceId, EndpointId, EventId)| it.0 == *workspace && it.1 == *endpoint;
        for (_, _, event) in generator.leased_events().iter().filter(of_endpoint) {
            parts.push(text(store.locate_event(workspace, endpoint, event).await));
            parts.push(text(store.drops_of(workspace, endpoint, event).await));
        }
        parts
    }
}

/// Each store has its own sizes. They have to agree on which are 0.
fn kinds_in(footprint: Footprint) -> Footprint {
    let Footprint { waiting, dropped, history, ids, spare_deliveries, spare_failures, evictable, behind } = footprint;
    let [waiting, dropped, history, ids, spare_deliveries, spare_failures, evictable, behind] =
        [waiting, dropped, history, ids, spare_deliveries, spare_failures, evictable, behind].map(|bytes| bytes.min(1));
    Footprint { waiting, dropped, history, ids, spare_deliveries, spare_failures, evictable, behind }
}

fn sorted(mut evicted: Evicted) -> Evicted {
    evicted.ready.sort();
    evicted
}

fn text(result: impl Debug) -> String {
    format!("{result:?}")
}
