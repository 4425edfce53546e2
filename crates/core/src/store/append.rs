//! Appends events to lanes.
//!
//! A publisher may use a known id for another event by mistake. To notice that without keeping events, the store
//! remembers each id with four bytes of a digest of its content. The second event is not delivered, because receivers
//! recognise events by their id too. The router moves it to `recadero.rejected`.
//!
//! The id of an event that the plan keeps from all lanes is not remembered. Nothing has such an event, not even the archive, so
//! publishing it again is the only way back after a wrong plan. If the plan is corrected before RabbitMQ has the acknowledgement,
//! a redelivery is accepted in the same way, and can arrive after later events.
//!
//! Rejected: accepting such an id again only from a message that is not redelivered. The second publication can be redelivered
//! too, and would be lost.

mod pre_leases;

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::BoxFuture;

pub use self::pre_leases::{PermitReservation, PreLease, ReservedPermits};
use super::Result;
use super::condition_counts::EndpointCounts;
use super::dropped_events::DroppedEvents;
use super::queued_event::QueuedEvent;
use super::records::Config;
use crate::events::event::Event;
use crate::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use crate::routing::route::{Routing, RoutingTable};
use crate::security::sha256;
use crate::settings::policy::Plans;

/// A shorter wait in RabbitMQ is not stored with an event, so that it usually takes no memory.
pub const WAIT_KEPT_FROM_MS: u64 = 100;

/// Appends events to lanes.
#[async_trait]
pub trait AppendStore: Send + Sync {
    /// Opens a way to append events. It has one connection to each node of the store and never reconnects.
    ///
    /// If any of its operations fails, drop it and repeat the whole batch with a new one. That is safe, because the
    /// store ignores ids that it has already seen. No event overtakes another.
    async fn open_appender(&self) -> Result<Box<dyn Appender>>;

    /// The call group of a partition. The events or lanes of one call of [`Appender::append`],
    /// [`claim`](super::LeaseStore::claim) or [`commit`](super::LeaseStore::commit) must belong to the same group.
    ///
    /// On a single server all partitions are in one group, so busy partitions share calls. In a cluster each partition
    /// is a group, because partitions may be on different nodes.
    fn call_group(&self, partition: Partition) -> u16;

    /// The [format](super::MembershipStore::format) in which events are appended.
    fn append_format(&self) -> u64;

    /// Returns how much memory the store uses, and its limits.
    async fn memory_usage(&self) -> Result<MemoryUsage>;

    /// Adds to the [counts of conditions](super::QueryStore::condition_hours) of the current hour. Endpoints that do
    /// not exist are ignored.
    ///
    /// Unlike other operations, it is atomic only for each endpoint, and a repeat counts again. Do not repeat it.
    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()>;
}

/// A way to append events over unbroken connections. See [`AppendStore::open_appender`].
#[async_trait]
pub trait Appender: Send + Sync {
    /// Appends events of one call group to their lanes, in order.
    ///
    /// **Duplicates.** An event whose id was seen in its workspace within the dedupe window is not appended, and the
    /// result is [`AppendOutcome::Duplicate`]. The window is divided into four buckets of time. An id is remembered for
    /// the rest of the bucket in which it was last seen, and for the four that follow. A repeat counts as seen, so a
    /// batch that cannot be made durable can be repeated for any length of time. The id keeps the
    /// [digest](Append::content_digest) of its first event, and [`Appended::conflicts`] lists the events with another.
    /// These do not count as seen, or a publisher that keeps using an id would never get another event through. Neither does
    /// an unmatched event that is [excluded by the plan](Append::is_excluded_by_plan).
    ///
    /// **Routing.** Events whose routing version is not the current one are ignored, even if their ids were seen
    /// before, and so are all later events of their workspaces. The result is [`AppendOutcome::Outdated`], and
    /// [`Appended::routings`] has the current routing.
    ///
    /// **Parts.** An event for many lanes can be appended in several calls. The store remembers where the last [`Part`]
    /// ended, and the id counts as seen only with the final one. A part that begins anywhere else is ignored like an
    /// event with an outdated routing, and [`Appended::stored_until`] says where to continue. The caller must not append
    /// later events of the workspace before the final part.
    ///
    /// **Ready lanes.** An idle lane becomes *ready*, whether or not its endpoint is disabled. If the endpoint has
    /// several lane generations with events, this applies only to the oldest. Lanes of newer generations store their
    /// events, but are not due until the older ones are empty and not leased.
    ///
    /// **Pre-leases.** While `permits` are left, a lane that would become ready is leased to their token instead, just
    /// as the next claim would do. This applies only to healthy lanes that a claim would not find *held*. A repeated
    /// append does not lease these lanes again. A caller that gets no reply must therefore give the lanes back, more
    /// than once, because the append may be executed late.
    ///
    /// **Limits.** Then the limits of all endpoints in the batch are enforced. Current events count, but are never
    /// dropped.
    ///
    /// - While an endpoint has too many events, its oldest waiting event moves to the dropped list.
    /// - While the bodies of its waiting and dropped events have too many bytes, the oldest event of the dropped list
    ///   is deleted, or, if that list is empty, the oldest waiting event. The latter is not kept for resending.
    async fn append(&self, events: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended>;

    /// Reads the routings of workspaces of one call group. It may leave some out: an append then returns them.
    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>>;

    /// Waits until everything appended by this `Appender` has reached the durability that the store was opened with. If that
    /// takes the next sync of a disk, it returns the sync instead, and appends can continue meanwhile.
    async fn persist(&self) -> Result<Option<DiskSync>>;

    /// Tries whether this appender can store events: it makes a write that changes no data, and waits until that is durable.
    async fn try_write(&self) -> Result<()>;
}

/// Resolves when appended events are on disk. After an error they may be lost, so they must be appended again before later ones.
pub type DiskSync = BoxFuture<'static, Result<()>>;

/// An event and its lanes.
#[derive(Clone, Debug)]
pub struct Append {
    pub workspace: WorkspaceId,
    /// The id, which identifies duplicates within the workspace.
    pub id: EventId,
    pub event_type: EventType,
    /// The hash of the contact. It selects the lane when the event is resent, also after the number of lanes has
    /// changed.
    pub contact: Option<ContactHash>,
    /// The publisher's W3C trace context.
    pub traceparent: Option<Arc<str>>,
    pub body: Bytes,
    /// When RabbitMQ got the event or, if that is not known, when the router did. Unix milliseconds.
    pub published_ms: Option<u64>,
    /// The version of the routing that determined `lanes`. Version 0 never matches, so it requests the current routing.
    pub routing_version: u64,
    /// One lane for each endpoint that subscribes to the event, within `part`. It may be empty.
    pub lanes: Vec<LaneId>,
    pub part: Part,
    /// Whether the workspace's plan lacks webhooks or this type, so that `lanes` is empty.
    pub is_excluded_by_plan: bool,
}

/// What an append does besides storing events in their lanes.
#[derive(Clone, Default, Debug)]
pub struct AppendOptions {
    /// If one of these lanes is leased, [`Appended::configs`] has the configuration of its endpoint.
    pub unknown_configs: BTreeSet<LaneId>,
    /// The types of each workspace whose events the journal gets although they have no lane.
    pub kept_types: BTreeSet<(WorkspaceId, EventType)>,
}

impl AppendOptions {
    /// Whether the journal gets a record of this event or part.
    pub fn is_recorded(&self, event: &Append) -> bool {
        if !event.lanes.is_empty() {
            return true;
        }
        event.part == Part::WHOLE && self.kept_types.contains(&(event.workspace.clone(), event.event_type.clone()))
    }
}

/// A range of a workspace's endpoints, in the order of their ids.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    /// The last endpoint of the previous part. `None` in the first part.
    pub after: Option<EndpointId>,
    /// The last endpoint of this part. `None` in the final part.
    pub until: Option<EndpointId>,
}

impl Part {
    /// All endpoints.
    pub const WHOLE: Self = Self { after: None, until: None };
}

impl Append {
    /// An event with the lanes that a routing determines.
    pub fn new(event: &Event, routing: &RoutingTable, plans: &Plans) -> Self {
        let whole = Self::of_part(event, routing.version(), routing.lanes(event, plans), Part::WHOLE);
        Self { is_excluded_by_plan: !routing.is_entitled(plans), ..whole }
    }

    /// An event with the lanes of one part.
    pub fn of_part(event: &Event, routing_version: u64, lanes: Vec<LaneId>, part: Part) -> Self {
        Self {
            workspace: event.workspace.clone(),
            id: event.id.clone(),
            event_type: event.event_type.clone(),
            contact: event.contact,
            traceparent: event.traceparent.clone(),
            body: event.body.clone(),
            published_ms: None,
            routing_version,
            lanes,
            part,
            is_excluded_by_plan: false,
        }
    }

    /// Tells whether an event with the same id has the same type and body. One in four billion differences is missed.
    pub fn content_digest(&self) -> [u8; 4] {
        let [a, b, c, d, ..] = sha256::digest(&[self.event_type.as_str().as_bytes(), &[0], &self.body]);
        [a, b, c, d]
    }

    /// The event as its lanes store it. `at_ms` is the time at which the store received it.
    pub fn queued_event(&self, at_ms: u64) -> QueuedEvent {
        let waited_ms = self.published_ms.map_or(0, |published_ms| at_ms.saturating_sub(published_ms));
        QueuedEvent {
            id: self.id.clone(),
            event_type: self.event_type.clone(),
            contact: self.contact,
            traceparent: self.traceparent.clone(),
            at_ms,
            waited_ms: if waited_ms >= WAIT_KEPT_FROM_MS { waited_ms } else { 0 },
            resend: false,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body: self.body.clone(),
        }
    }
}

/// The result of an append.
#[derive(Clone, Default, Debug)]
pub struct Appended {
    /// What was done with each event, in order.
    pub outcomes: Vec<AppendOutcome>,
    /// The positions of the duplicates whose id was first seen with other content.
    pub conflicts: Vec<usize>,
    /// The positions of the unmatched events whose workspace is [deleted](super::AdminStore::delete_workspace).
    pub of_deleted_workspaces: Vec<usize>,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
    /// Lanes that the append leased.
    pub pre_leases: Vec<PreLease>,
    /// See [`AppendOptions::unknown_configs`]. Each comes with one of its endpoint's leased lanes.
    pub configs: Vec<(LaneId, Arc<Config>)>,
    /// The events that were dropped to enforce limits.
    pub dropped: Vec<DroppedEvents>,
    /// The current routing of each workspace whose events were ignored.
    pub routings: Vec<(WorkspaceId, Routing)>,
    /// The events that were ignored because of their part, but have stored parts: the position in the call, and the
    /// endpoint with which the last stored part ends.
    pub stored_until: Vec<(usize, EndpointId)>,
}

/// The memory of the store, in bytes.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct MemoryUsage {
    /// The memory that all nodes use.
    pub used: u64,
    /// The sum of their limits; 0 if there is no limit.
    pub max: u64,
    /// The memory that the node nearest to its limit uses, and its limit; 0 if there is no limit.
    pub fullest: (u64, u64),
    /// Whether a node has not answered. The other values leave it out.
    pub is_incomplete: bool,
}

/// What an append did with an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AppendOutcome {
    /// The event is in all of its lanes.
    Stored,
    /// The event is in the lanes of this part, and another part has to follow.
    Partial,
    /// The id was seen before.
    Duplicate,
    /// The event has no lane. Its id is remembered as seen, unless the plan has excluded it.
    Unmatched,
    /// The event was ignored, because its routing version or its part is not the current one.
    Outdated,
}

impl AppendOutcome {
    /// Whether the event needs no further call.
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Outdated | Self::Partial)
    }
}

/// Receives lanes that became ready. Notifications are hints: if one is lost, a poll finds the lane.
pub trait ReadyNotifier: Send + Sync {
    /// Reports ready lanes. Must not block.
    fn notify_ready(&self, lanes: Vec<LaneId>);

    /// Whether an append may lease lanes of this partition to the deliverer of this process.
    fn may_reserve(&self, partition: Partition) -> bool;

    /// Reserves permits for the lanes that an append of these events finds idle. Returns `None` if no deliverer could
    /// attempt them immediately. Must not block.
    fn reserve(&self, events: &[Append]) -> Option<Box<dyn PermitReservation>>;
}
