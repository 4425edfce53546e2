//! A log of the store's operations in the order in which they took effect, with the store's replies. [`replay`] applies
//! it to a Redis store, which must give the same replies.
//!
//! [`replay`]: crate::replay

use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::store::short_forms::ShortForms;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::store::append::{Append, AppendOptions, Appended, Appender, ReservedPermits};
use recadero_core::store::erasure::{ErasedData, ErasurePosition};
use recadero_core::store::hand_over::HandoverRequest;
use recadero_core::store::lease::{ClaimRequest, Commit, Due, DueQuery, Lease, Postponement, Token};
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep};
use recadero_core::store::moves::MoveStep;
use recadero_core::store::outbox::{LeasedNotice, NoticeResult};
use recadero_core::store::records::{Config, ResendFrom, Unblock, Workspace};
use recadero_core::store::restore::RestoreRequest;
use recadero_core::store::seek::Seek;
use recadero_core::store::{Result, Store};

use crate::trace::Trace;

/// An operation that changed the store or returned something. Polls that found nothing are left out: they are ten times
/// as many.
#[derive(Clone, Debug)]
pub enum Op {
    Append(Vec<Append>, ReservedPermits, AppendOptions),
    Due(Vec<DueQuery>),
    Claim(Vec<ClaimRequest>),
    Renew(Box<Lease>, Duration),
    LeaseFollowers(Box<Lease>, BatchLimits),
    Commit(Vec<Commit>),
    GiveBack(LaneId, Token),
    Postpone(Vec<(LaneId, Token)>, Postponement),
    Maintain(Partition),
    MoveBacklog(WorkspaceId, EndpointId, usize),
    Evict(EvictionCandidate, u64),
    EvictBehind(EvictionCandidate, u64),
    WarnBehind(EvictionCandidate),
    RecordDelay(WorkspaceId, EndpointId, Finding),
    CutHistory(EvictionCandidate, HistoryKind),
    Notices(Partition, usize),
    Settle(Partition, String, Channel, NoticeResult),
    PutWorkspace(WorkspaceId, Workspace),
    PutEndpoint(WorkspaceId, EndpointId, Box<Config>),
    DeleteWorkspace(WorkspaceId),
    DeleteEndpoint(WorkspaceId, EndpointId),
    Enable(WorkspaceId, EndpointId, bool),
    Restore(WorkspaceId, EndpointId, RestoreRequest),
    HandOver(WorkspaceId, EndpointId, HandoverRequest),
    Disable(WorkspaceId, EndpointId),
    Resend(WorkspaceId, EndpointId, ResendFrom, Vec<EventId>),
    Unblock(LaneId, EventId, Unblock),
    EraseContact(WorkspaceId, EndpointId, ContactHash),
    GetEndpoint(WorkspaceId, EndpointId),
    GetQuota(WorkspaceId),
    ListAttempts(WorkspaceId, EndpointId),
    ListDropped(WorkspaceId, EndpointId),
}

/// An operation with its time and the store's reply.
pub struct LoggedOp {
    pub at_ms: u64,
    pub op: Op,
    pub reply: String,
}

/// A limit for lists that no list of a simulation reaches.
pub const ALL: usize = 500;

/// Logs operations if it is enabled. Clones share one log.
#[derive(Clone)]
pub struct OpLog {
    trace: Trace,
    ops: Option<Arc<Mutex<Vec<LoggedOp>>>>,
}

impl OpLog {
    pub fn new(trace: Trace, enabled: bool) -> Self {
        Self { trace, ops: enabled.then(Arc::default) }
    }

    /// Logs an operation and its reply. Calls `op_and_reply` only if the log is enabled.
    pub fn record(&self, op_and_reply: impl FnOnce() -> (Op, String)) {
        if let Some(ops) = &self.ops {
            let (op, reply) = op_and_reply();
            ops.lock().unwrap().push(LoggedOp { at_ms: self.trace.now_ms(), op, reply });
        }
    }

    /// Whether the last logged operations are rounds of maintenance, one of them in this partition.
    pub fn is_maintained(&self, partition: Partition) -> bool {
        let Some(ops) = &self.ops else { return true };
        let ops = ops.lock().unwrap();
        let rounds = ops.iter().rev().map_while(|it| if let Op::Maintain(it) = it.op { Some(it) } else { None });
        rounds.into_iter().any(|it| it == partition)
    }

    /// Applies an operation and logs it.
    pub async fn apply(&self, store: &dyn Store, op: Op) -> String {
        let appender = store.open_appender().await.unwrap();
        let reply = apply(store, &*appender, &op).await;
        self.record(|| (op, reply.clone()));
        reply
    }

    pub fn take(&self) -> Vec<LoggedOp> {
        self.ops.as_ref().map(|ops| std::mem::take(&mut *ops.lock().unwrap())).unwrap_or_default()
    }
}

/// Applies an operation and returns the reply as text.
pub async fn apply(store: &dyn Store, appender: &dyn Appender, op: &Op) -> String {
    match op {
        Op::Append(events, permits, options) => format_appended(&appender.append(events, *permits, options).await),
        Op::Due(queries) => format_due(&store.due(queries).await),
        Op::Claim(requests) => format_reply(&store.claim_uncached(requests).await),
        Op::Renew(lease, timeout) => format_reply(&store.renew(lease, *timeout).await),
        Op::LeaseFollowers(lease, limits) => format_reply(&store.lease_followers(lease, *limits).await),
        Op::Commit(commits) => format_reply(&store.commit(commits).await),
        Op::Postpone(leases, how) => format_reply(&store.postpone(leases, *how).await),
        Op::GiveBack(lane, token) => format_reply(&store.give_back_one(lane, *token).await),
        Op::Maintain(partition) => format_maintenance_step(&maintain(store, *partition).await),
        Op::MoveBacklog(workspace, endpoint, limit) => {
            format_move(&store.move_backlog(workspace, endpoint, *limit).await)
        }
        Op::Evict(candidate, bytes) => format_evicted(&store.evict(candidate, *bytes).await),
        Op::EvictBehind(candidate, bytes) => format_evicted(&store.evict_behind(candidate, *bytes).await),
        Op::RecordDelay(workspace, endpoint, finding) => {
            format_reply(&store.record_delay(workspace, endpoint, *finding).await)
        }
        Op::WarnBehind(candidate) => format_reply(&store.warn_behind(candidate).await),
        Op::CutHistory(candidate, kind) => format_cut(&store.cut_history(candidate, *kind).await),
        Op::Notices(partition, limit) => format_notices(&store.lease_notices(*partition, *limit).await),
        Op::Settle(partition, id, channel, sent) => format_reply(&store.settle(*partition, id, *channel, *sent).await),
        Op::PutWorkspace(workspace, record) => format_reply(&store.put_workspace(workspace, record).await),
        Op::PutEndpoint(workspace, endpoint, config) => {
            format_reply(&store.put_endpoint(workspace, endpoint, config).await)
        }
        Op::DeleteWorkspace(workspace) => format_reply(&store.delete_workspace(workspace).await),
        Op::DeleteEndpoint(workspace, endpoint) => format_reply(&store.delete_endpoint(workspace, endpoint).await),
        Op::Enable(workspace, endpoint, discard) => {
            format_reply(&store.enable_fully(workspace, endpoint, *discard).await)
        }
        Op::Restore(workspace, endpoint, request) => format_reply(&store.restore(workspace, endpoint, *request).await),
        Op::HandOver(workspace, endpoint, request) => {
            format_reply(&store.hand_over(workspace, endpoint, *request).await)
        }
        Op::Disable(workspace, endpoint) => format_reply(&store.disable(workspace, endpoint).await),
        Op::Resend(workspace, endpoint, from, events) => {
            let reply = store.resend(workspace, endpoint, *from, events).await;
            format_reply(&reply.map(|mut resent| {
                resent.ready.sort();
                resent
            }))
        }
        Op::Unblock(lane, event, how) => format_reply(&store.unblock(lane, event, *how).await),
        Op::EraseContact(workspace, endpoint, contact) => {
            format_reply(&erase(store, workspace, endpoint, *contact).await)
        }
        Op::GetEndpoint(workspace, endpoint) => format_reply(&store.endpoint(workspace, endpoint).await),
        Op::GetQuota(workspace) => format_reply(&store.quota(workspace).await),
        Op::ListAttempts(workspace, endpoint) => format_reply(&store.attempts(workspace, endpoint, None, ALL).await),
        Op::ListDropped(workspace, endpoint) => {
            format_reply(&store.dropped(workspace, endpoint, Seek::First, ALL).await)
        }
    }
}

/// Erases the data of a contact, in as many steps as the store needs.
async fn erase(
    store: &dyn Store,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    contact: ContactHash,
) -> Result<ErasedData> {
    let (mut erased, mut from) = (ErasedData::default(), Some(ErasurePosition::default()));
    while let Some(position) = from {
        let step = store.erase_contact(workspace, endpoint, contact, 0, position).await?;
        erased += step.erased;
        from = step.next;
    }
    Ok(erased)
}

/// Runs a complete round of maintenance. The number of steps may differ between stores, so their results are added up.
async fn maintain(store: &dyn Store, partition: Partition) -> Result<MaintenanceStep> {
    let mut total = MaintenanceStep::default();
    loop {
        let step = store.maintain(partition, total.next).await?;
        step.dropped.into_iter().for_each(|dropped| dropped.add_to(&mut total.dropped));
        total.ready.extend(step.ready);
        total.late.extend(step.late);
        total.eviction_candidates.extend(step.eviction_candidates);
        total.served_workspaces.extend(step.served_workspaces);
        total.paced_endpoints += step.paced_endpoints;
        total.next = step.next;
        if total.next.is_none() {
            total.dropped.sort();
            return Ok(total);
        }
    }
}

// The store's traits leave some orders open, for example that of lanes which became ready. These functions sort such
// lists before they format a reply.

pub fn format_appended(reply: &Result<Appended>) -> String {
    let mut reply = reply.clone();
    if let Ok(appended) = &mut reply {
        appended.ready.sort();
        appended.dropped.sort();
        appended.routings.sort_by(|(a, _), (b, _)| a.cmp(b));
    }
    format_reply(&reply)
}

pub fn format_maintenance_step(reply: &Result<MaintenanceStep>) -> String {
    let mut reply = reply.clone();
    if let Ok(step) = &mut reply {
        step.ready.sort();
        step.ready.dedup();
        step.late.sort();
        step.eviction_candidates.sort();
        // `maintain` does not add up the ages.
        (step.oldest_ms, step.oldest_enabled_ms) = (0, 0);
        // Each store has its own sizes, and its own amount of work.
        (step.memory, step.ids_bytes, step.visited) = Default::default();
    }
    format_reply(&reply)
}

pub fn format_evicted(reply: &Result<Evicted>) -> String {
    let mut reply = reply.clone();
    reply.iter_mut().for_each(|evicted| evicted.ready.sort());
    format_reply(&reply)
}

pub fn format_move(reply: &Result<MoveStep>) -> String {
    let mut reply = reply.clone();
    reply.iter_mut().for_each(|step| step.ready.sort());
    format_reply(&reply)
}

pub fn format_cut(reply: &Result<HistoryCut>) -> String {
    format_reply(&reply.clone().map(|cut| (cut.rows, cut.payloads)))
}

pub fn format_due(reply: &Result<Vec<Vec<Due>>>) -> String {
    let mut reply = reply.clone();
    for due in reply.iter_mut().flatten() {
        due.sort_by(|a, b| b.late_ms.cmp(&a.late_ms).then_with(|| a.lane.cmp(&b.lane)));
    }
    format_reply(&reply)
}

pub fn format_notices(reply: &Result<Vec<LeasedNotice>>) -> String {
    let mut reply = reply.clone();
    if let Ok(notices) = &mut reply {
        // The sort is stable, so the state changes of an endpoint keep their order. The order is open between
        // endpoints, and between the reasons for which one step drops events.
        let dropped = |it: &LeasedNotice| (it.notice.kind == NoticeKind::Dropped).then(|| it.notice.id.clone());
        notices.sort_by_key(|it| (it.notice.endpoint.clone(), it.channel, dropped(it)));
    }
    format_reply(&reply)
}

pub fn format_reply<T: Debug>(reply: &Result<T>) -> String {
    format!("{reply:?}")
}
