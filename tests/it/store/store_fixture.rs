//! A store with a clock, and what routers, deliverers and users do with it.

use recadero_core::report::Report;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use recadero_history::{Depth, Reporter};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry;
use recadero_core::events::event::Event;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use recadero_core::reporting::notice::{DropReason, NoticeKind};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_core::store::append::{Append, Appended, Appender, Part, ReservedPermits};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::erasure::{ErasedData, ErasurePosition};
use recadero_core::store::lease::{
    Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Lease, NextStep, Pool, Token,
};
use recadero_core::store::maintenance::{MaintenanceStep, PartitionStats};
use recadero_core::store::outbox::{LeasedNotice, NoticeResult};
use recadero_core::store::records::{AttemptRow, DroppedEvent, Endpoint, PutResult};
use recadero_core::store::seek::Seek;

use super::backends::{ALL_PARTITIONS, EmptyStore, ManualClock, Open, PARTITIONS};
use crate::fixtures::{attempt_row, endpoint_config, workspace_on};
use crate::rig::redis::Redis;

pub const SECOND: Duration = Duration::from_secs(1);
pub const MINUTE: Duration = Duration::from_secs(60);
pub const HOUR: Duration = Duration::from_secs(3_600);

/// The duration of a lease with the default policy.
pub const LEASE: Duration = Duration::from_secs(15);

/// A store with the workspace `w`, which is on a plan that includes webhooks.
pub struct StoreFixture {
    pub store: Arc<dyn Store>,
    pub clock: ManualClock,
    pub policy: Policy,
    appender: Box<dyn Appender>,
    tokens: AtomicU64,
    /// The server of a Redis store.
    server: Option<Redis>,
}

pub fn ws(name: &str) -> WorkspaceId {
    WorkspaceId::parse(name).expect("a valid workspace id")
}

pub fn ep(name: &str) -> EndpointId {
    EndpointId::trusted(name)
}

pub fn ev(name: &str) -> EventId {
    EventId::parse(name).expect("a valid event id")
}

pub fn partition_of(workspace: &str) -> Partition {
    Partition::of(&ws(workspace), PARTITIONS)
}

/// One workspace in each partition, in their order.
pub fn one_workspace_per_partition() -> Vec<WorkspaceId> {
    let first_in = |partition: &Partition| {
        let mut names = (0..).map(|number| ws(&format!("w{number}")));
        names.find(|name| Partition::of(name, PARTITIONS) == *partition).expect("each partition has workspaces")
    };
    ALL_PARTITIONS.iter().map(first_in).collect()
}

/// An event without lanes, of a workspace that was never set.
pub fn unmatched_event(workspace: &WorkspaceId, id: &str) -> Append {
    Append {
        workspace: workspace.clone(),
        id: ev(id),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        traceparent: None,
        body: Bytes::from_static(b"{}"),
        routing_version: 1,
        published_ms: None,
        lanes: Vec::new(),
        part: Part::WHOLE,
        is_excluded_by_plan: false,
    }
}

/// The first lane in the first lane generation of an endpoint of `w`.
pub fn lane(endpoint: &str) -> LaneId {
    lane_of("w", endpoint, 1, 0)
}

pub fn lane_of(workspace: &str, endpoint: &str, generation: u32, index: u16) -> LaneId {
    LaneId { workspace: ws(workspace), endpoint: ep(endpoint), generation, index }
}

/// The hash selects the lane: even and odd hashes are in different lanes if there are two.
pub fn contact(hash: u64) -> Option<ContactHash> {
    Some(ContactHash(hash))
}

pub fn failed() -> Outcome {
    Outcome::Failed(FailureReason::Status)
}

impl StoreFixture {
    /// Opens an empty store with the default policy, but without gentle starts.
    pub async fn open(open: &Open) -> Self {
        Self::open_with(open, Policy { gentle_enable: false, ..Policy::default() }).await
    }

    /// Opens an empty store with this policy.
    pub async fn open_with(open: &Open, policy: Policy) -> Self {
        Self::new(open(policy.clone()).await, policy).await
    }

    /// Opens an empty store with the default policy, and creates an endpoint with one lane.
    pub async fn with_endpoint(open: &Open, endpoint: &str) -> Self {
        let fixture = Self::open(open).await;
        fixture.create_endpoint(endpoint, 1).await;
        fixture
    }

    /// Uses a store whose clock the test does not control.
    pub async fn with_store(store: Arc<dyn Store>, policy: Policy) -> Self {
        Self::with_clock(store, ManualClock::default(), policy).await
    }

    /// Uses a store with this clock.
    pub async fn with_clock(store: Arc<dyn Store>, clock: ManualClock, policy: Policy) -> Self {
        Self::new(EmptyStore { store, clock, server: None }, policy).await
    }

    async fn new(EmptyStore { store, clock, server }: EmptyStore, policy: Policy) -> Self {
        let appender = store.open_appender().await.expect("appender");
        let fixture = Self { store, clock, policy, appender, tokens: AtomicU64::new(0), server };
        fixture.set_plan("w", "advanced").await;
        fixture
    }

    /// The server of a Redis store.
    pub fn server(&self) -> &Redis {
        self.server.as_ref().expect("the store is on Redis")
    }

    pub fn now_ms(&self) -> u64 {
        self.clock.now_ms()
    }

    pub fn advance(&self, duration: Duration) {
        self.clock.advance(duration);
    }

    pub async fn set_plan(&self, workspace: &str, plan: &str) {
        self.store.put_workspace(&ws(workspace), &workspace_on(plan)).await.expect("put_workspace");
    }

    /// Creates an endpoint in `w` that subscribes to all events.
    pub async fn create_endpoint(&self, endpoint: &str, lanes: u16) {
        let put =
            self.store.put_endpoint(&ws("w"), &ep(endpoint), &endpoint_config(1, lanes)).await.expect("put_endpoint");
        assert_eq!(put, PutResult::Done);
    }

    /// Changes the number of lanes of an endpoint.
    pub async fn change_lanes(&self, endpoint: &str, lanes: u16) -> PutResult {
        let version = self.endpoint(endpoint).await.config.version + 1;
        self.store.put_endpoint(&ws("w"), &ep(endpoint), &endpoint_config(version, lanes)).await.expect("put_endpoint")
    }

    pub async fn report(&self, endpoint: &str) -> Report {
        let reporter = Reporter { store: &*self.store, policy: &self.policy, now_ms: self.now_ms() };
        reporter.report(&ws("w"), &self.endpoint(endpoint).await, false, Depth::Full).await
    }

    pub async fn endpoint(&self, endpoint: &str) -> Endpoint {
        let endpoint = self.store.endpoint(&ws("w"), &ep(endpoint)).await.expect("endpoint");
        endpoint.expect("the endpoint exists")
    }

    pub async fn enable(&self, endpoint: &str) {
        let enabled = self.store.enable_fully(&ws("w"), &ep(endpoint), false).await.expect("enable");
        assert_eq!(enabled, Some(0));
    }

    pub async fn disable(&self, endpoint: &str) {
        assert!(self.store.disable(&ws("w"), &ep(endpoint)).await.expect("disable").is_some());
    }

    /// An event with its lanes, as a router appends it.
    pub async fn event(&self, workspace: &str, id: &str, contact: Option<ContactHash>) -> Append {
        let routing = self.store.routing(&ws(workspace)).await.expect("routing");
        let event = Event {
            id: ev(id),
            event_type: EventType::trusted("message.sent"),
            workspace: ws(workspace),
            contact,
            traceparent: Some("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01".into()),
            body: Bytes::from(format!("{{\"id\":\"{id}\"}}")),
        };
        Append::new(&event, &routing.into(), &self.policy.plans)
    }

    pub async fn append(&self, events: &[Append]) -> Appended {
        self.append_with_permits(events, ReservedPermits::NONE).await
    }

    pub async fn append_with_permits(&self, events: &[Append], permits: ReservedPermits) -> Appended {
        self.appender.append_plainly(events, permits).await.expect("append")
    }

    /// Appends events of `w` without a contact, in one call.
    pub async fn publish(&self, ids: &[&str]) -> Appended {
        self.append(&self.events(ids).await).await
    }

    /// Events of `w`, without a contact.
    pub async fn events(&self, ids: &[&str]) -> Vec<Append> {
        let mut events = Vec::new();
        for id in ids {
            events.push(self.event("w", id, None).await);
        }
        events
    }

    /// Appends an event of `w` with a contact.
    pub async fn publish_for_contact(&self, id: &str, hash: u64) -> Appended {
        let event = self.event("w", id, contact(hash)).await;
        self.append(&[event]).await
    }

    /// The lanes of `w`'s partition that are due.
    pub async fn due(&self, pool: Pool) -> Vec<LaneId> {
        self.due_with_limit(pool, 100).await.into_iter().map(|due| due.lane).collect()
    }

    /// At most `limit` lanes of `w`'s partition that are due.
    pub async fn due_with_limit(&self, pool: Pool, limit: usize) -> Vec<Due> {
        let query = DueQuery { partition: partition_of("w"), pool, limit };
        self.store.due(&[query]).await.expect("due").remove(0)
    }

    /// A new token.
    pub fn token(&self) -> Token {
        Token(self.tokens.fetch_add(1, Ordering::SeqCst) + 1)
    }

    pub async fn claim_as(&self, lane: &LaneId, token: Token) -> Claim {
        let request = ClaimRequest::new(lane.clone(), token, None);
        let mut claims = self.store.claim_uncached(&[request]).await.expect("claim");
        claims.pop().expect("each request has a result")
    }

    pub async fn claim(&self, lane: &LaneId) -> Claim {
        self.claim_as(lane, self.token()).await
    }

    /// Claims a lane. Panics if it is not available.
    pub async fn lease(&self, lane: &LaneId) -> Lease {
        expect_leased(self.claim(lane).await)
    }

    pub async fn commit(&self, commit: &Commit) -> CommitResult {
        let results = self.store.commit(std::slice::from_ref(commit)).await.expect("commit");
        results.into_iter().next().expect("each commit has a result")
    }

    pub async fn deliver(&self, lease: &Lease) -> CommitResult {
        self.commit(&self.commit_of(lease, Outcome::Delivered)).await
    }

    pub async fn fail(&self, lease: &Lease) -> CommitResult {
        self.commit(&self.commit_of(lease, failed())).await
    }

    /// The commit of an attempt that has just ended. The worker wants to continue with the next event.
    pub fn commit_of(&self, lease: &Lease, outcome: Outcome) -> Commit {
        let (excerpt, signed_ms) = ("a response body".to_owned(), self.now_ms());
        let row = AttemptRow { excerpt, signed_ms, ..attempt_row(lease, outcome) };
        Commit::of(lease, row, retry::after_failure(lease.attempt, &self.policy.retry_delays))
    }

    /// Delivers the event of a lease and those behind it, while commits lease the next one. Returns their ids.
    pub async fn deliver_from(&self, lease: Lease) -> Vec<String> {
        let mut delivered = vec![lease.event.id.to_string()];
        let mut committed = self.deliver(&lease).await;
        while let NextStep::Next(next) = committed.next_step {
            delivered.push(next.event.id.to_string());
            committed = self.deliver(&next).await;
        }
        delivered
    }

    /// Delivers all events that can be claimed now, one lane after the other. Returns their ids in this order.
    pub async fn deliver_all(&self) -> Vec<String> {
        let mut delivered = Vec::new();
        while let Some(lane) = self.next_due().await {
            let Claim::Leased(lease) = self.claim(&lane).await else { continue };
            delivered.extend(self.deliver_from(*lease).await);
        }
        delivered
    }

    async fn next_due(&self) -> Option<LaneId> {
        let healthy = self.due(Pool::Healthy).await;
        healthy.into_iter().chain(self.due(Pool::Suspect).await).next()
    }

    /// Fails this many attempts. Each is the only attempt of a new event, which is then dropped. The lane must be idle.
    pub async fn fail_times(&self, endpoint: &str, times: usize) -> Vec<CommitResult> {
        let mut results = Vec::new();
        for _ in 0..times {
            let id = format!("f{}", self.token());
            let event = Append { lanes: vec![lane(endpoint)], ..self.event("w", &id, None).await };
            self.append(&[event]).await;
            let lease = self.lease(&lane(endpoint)).await;
            results.push(
                self.commit(&Commit { next: retry::AfterFailure::Drop, ..self.commit_of(&lease, failed()) }).await,
            );
        }
        results
    }

    /// Runs a full round of maintenance on `w`'s partition, and returns the sum of its steps.
    pub async fn run_maintenance(&self) -> MaintenanceStep {
        maintenance_round(self.store.as_ref(), partition_of("w")).await
    }

    /// The gauge values of `w`'s partition.
    pub async fn partition_stats(&self) -> PartitionStats {
        self.store.partition_stats(&[partition_of("w")]).await.expect("partition stats")
    }

    /// Leases all notices of `w`'s partition that are due.
    pub async fn notices(&self) -> Vec<LeasedNotice> {
        self.store.lease_notices(partition_of("w"), 1_000).await.expect("notices")
    }

    /// Leases and settles all notices that are due, including those that become due by this. Returns them.
    pub async fn settle_notices(&self) -> Vec<LeasedNotice> {
        let mut settled = Vec::new();
        loop {
            let due = self.notices().await;
            if due.is_empty() {
                return settled;
            }
            for it in due {
                self.store
                    .settle(partition_of("w"), &it.notice.id, it.channel, NoticeResult::Done)
                    .await
                    .expect("settle");
                settled.push(it);
            }
        }
    }

    /// Settles all notices that are due. Returns the ids of those of one kind, once per channel.
    pub async fn notice_ids(&self, kind: NoticeKind) -> Vec<String> {
        let notices = self.settle_notices().await.into_iter().map(|outgoing| outgoing.notice);
        notices.filter(|notice| notice.kind == kind).map(|notice| notice.id).collect()
    }

    pub async fn dropped(&self, endpoint: &str) -> Vec<DroppedEvent> {
        self.store.dropped(&ws("w"), &ep(endpoint), Seek::First, 500).await.expect("dropped")
    }

    pub async fn dropped_ids(&self, endpoint: &str) -> Vec<String> {
        self.dropped(endpoint).await.into_iter().map(|dropped| dropped.event.id.to_string()).collect()
    }

    /// The number of failures in the error quota window of `w`.
    pub async fn quota_used(&self) -> u32 {
        self.store.quota(&ws("w")).await.expect("quota").used
    }
}

/// The number of events that were dropped of each endpoint, with the reason.
pub fn counts(dropped: &[DroppedEvents]) -> Vec<(DropReason, u64)> {
    dropped.iter().map(|dropped| (dropped.reason, dropped.count)).collect()
}

/// The maximum number of steps in one round of maintenance.
const MAINTENANCE_STEPS_MAX: usize = 10_000;

/// Runs a full round of maintenance, and returns the sum of its steps.
pub async fn maintenance_round(store: &dyn Store, partition: Partition) -> MaintenanceStep {
    MaintenanceStep {
        visited: 0,
        paced_endpoints: 0,
        ..sum_of_steps(async |from| store.maintain(partition, from).await).await
    }
}

/// The same for what is due.
pub async fn due_round(store: &dyn Store, partition: Partition) -> MaintenanceStep {
    sum_of_steps(async |from| store.maintain_due(partition, from).await).await
}

async fn sum_of_steps(
    maintain: impl AsyncFn(Option<u64>) -> recadero_core::store::Result<MaintenanceStep>,
) -> MaintenanceStep {
    let mut round = MaintenanceStep::default();
    for _ in 0..MAINTENANCE_STEPS_MAX {
        let step = maintain(round.next).await.expect("maintenance step");
        round.visited += step.visited;
        round.paced_endpoints += step.paced_endpoints;
        step.dropped.into_iter().for_each(|dropped| dropped.add_to(&mut round.dropped));
        round.ready.extend(step.ready);
        round.late.extend(step.late);
        round.spillable.extend(step.spillable);
        round.expiring_certificates.extend(step.expiring_certificates);
        round.eviction_candidates.extend(step.eviction_candidates);
        round.memory.extend(step.memory);
        round.ids_bytes += step.ids_bytes;
        round.served_workspaces.extend(step.served_workspaces);
        round.is_incomplete |= step.is_incomplete;
        round.clock_step_ms = round.clock_step_ms.or(step.clock_step_ms);
        round.has_shortened_waits |= step.has_shortened_waits;
        round.oldest_ms = round.oldest_ms.max(step.oldest_ms);
        round.oldest_enabled_ms = round.oldest_enabled_ms.max(step.oldest_enabled_ms);
        round.next = step.next;
        if round.next.is_none() {
            round.dropped.sort();
            return round;
        }
    }
    panic!("the round of maintenance does not end");
}

/// Erases the data of a contact at an endpoint, in as many steps as the store needs.
pub async fn erase_contact(
    store: &dyn Store,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    contact: ContactHash,
) -> ErasedData {
    let (mut erased, mut from) = (ErasedData::default(), Some(ErasurePosition::default()));
    while let Some(position) = from {
        let step = store.erase_contact(workspace, endpoint, contact, 0, position).await.expect("erase_contact");
        erased += step.erased;
        from = step.next;
    }
    erased
}

/// Returns the lease. Panics if the lane was not leased.
pub fn expect_leased(claim: Claim) -> Lease {
    match claim {
        Claim::Leased(lease) => *lease,
        other => panic!("expected a lease: {other:?}"),
    }
}

/// Returns the lease of the next event. Panics if there is none.
pub fn expect_next(committed: CommitResult) -> Lease {
    match committed.next_step {
        NextStep::Next(lease) => *lease,
        other => panic!("expected a lease of the next event: {other:?}"),
    }
}
