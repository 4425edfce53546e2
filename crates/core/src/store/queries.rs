//! What the API and the console show: workspaces, endpoints, the error quota, attempts and dropped events.

pub mod history;
pub mod notice_status;
pub mod overview;
pub mod queue_place;
pub mod retrying_lane;
pub mod search;
pub mod seek;

use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use super::condition_counts::ConditionHour;
use super::damage::Readable;
use super::history::{History, LogReach, PastDrop};
use super::overview::{Attention, Overview};
use super::queued_event::QueuedEvent;
#[cfg(doc)]
use super::records::AttemptRow;
use super::records::{Attempt, DroppedEvent, Endpoint, HourStats, QuotaUse, UrlPart, Workspace};
use super::retrying_lane::RetryingLane;
use super::scans::{Lookup, Matches, Scope};
use super::search::{Found, Search};
use super::seek::Seek;
use crate::ids::{ContactHash, EndpointId, EventId, Partition, WorkspaceId};
use crate::reporting::progress::Progress;
use crate::routing::route::Routing;

/// Reads workspaces, endpoints and their history.
#[async_trait]
pub trait QueryStore: Send + Sync {
    /// Returns the record of a workspace, or `None` if it was never set.
    async fn workspace(&self, workspace: &WorkspaceId) -> Result<Option<Workspace>>;

    /// Lists workspaces that were set or have endpoints, in byte order: at most `limit` ids that contain `query`.
    /// It [skips](super::damage) partitions that fail.
    async fn workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Readable<Vec<WorkspaceId>>>;

    /// Returns the counters of the whole store, and the endpoints with the largest and the oldest backlogs, at most `limit`
    /// of each.
    async fn overview(&self, limit: usize) -> Result<Overview>;

    /// Lists all endpoints that may need a person, without visiting the others. It skips partitions that fail.
    async fn attention(&self) -> Result<Readable<Attention>>;

    /// Finds at most `limit` endpoints that have this id, or the text in this part of their URL, in no particular order. It
    /// reads the configurations of all endpoints, and skips the parts of the store that fail.
    async fn find_endpoints(
        &self,
        text: &str,
        url_part: UrlPart,
        limit: usize,
    ) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>>;

    /// Runs one step of a [search](super::search) through the workspaces that were set or have endpoints.
    async fn search(&self, search: &Search) -> Result<Found>;

    /// Finds the workspaces that received an event with this id within the dedupe window, in no particular order.
    /// It skips partitions that fail.
    async fn find_event(&self, event: &EventId) -> Result<Readable<Vec<WorkspaceId>>>;

    /// Returns the generation of a workspace's tokens, which is 0 until they are revoked. It outlives the workspace.
    async fn token_generation(&self, workspace: &WorkspaceId) -> Result<u64>;

    /// Returns the routing of a workspace, whose version [`Appender::append`](super::append::Appender::append) checks.
    /// Versions start at 1, which is also the version of an unknown workspace.
    async fn routing(&self, workspace: &WorkspaceId) -> Result<Routing>;

    /// Returns all endpoints of a workspace, in the order of their creation.
    async fn endpoints(&self, workspace: &WorkspaceId) -> Result<Vec<Endpoint>>;

    /// Returns the given endpoints in the given order, for a page of a long list. Those that do not exist are left out.
    async fn endpoints_among(&self, workspace: &WorkspaceId, endpoints: &[EndpointId]) -> Result<Vec<Endpoint>>;

    /// The same for endpoints of any workspaces of one [call group](super::AppendStore::call_group).
    async fn endpoints_across(&self, endpoints: &[(WorkspaceId, EndpointId)]) -> Result<Vec<(WorkspaceId, Endpoint)>>;

    /// Returns an endpoint.
    async fn endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Endpoint>>;

    /// Returns the endpoints that have these external ids, in the given order.
    async fn resolve_external_ids(&self, workspace: &WorkspaceId, ids: &[&str]) -> Result<Vec<Option<EndpointId>>>;

    /// Returns the current use of a workspace's error quota.
    async fn quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse>;

    /// Returns at most `limit` rows of the attempts log with a number below `before`, newest first.
    ///
    /// The last rows are complete. Of the rows before them, failed attempts are still there, and of the others the
    /// [summaries](AttemptRow::summary). Each of the three has its own limit.
    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Attempt>>;

    /// Returns how an endpoint's backlog has changed lately.
    async fn progress(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Progress>>;

    /// The partition that has a workspace.
    fn workspace_partition(&self, workspace: &WorkspaceId) -> Option<Partition>;

    /// Returns how far back the attempts log reaches.
    async fn log_reach(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<LogReach>;

    /// Returns at most `limit` lanes of an endpoint whose first event has failed in its current retry cycle and is
    /// being retried. The lanes with the most events come first, those with the same number in the order of their ids.
    async fn retrying(&self, workspace: &WorkspaceId, endpoint: &EndpointId, limit: usize)
    -> Result<Vec<RetryingLane>>;

    /// Returns what became of the next `limit` events with a number above `after`. See [`History::part`].
    ///
    /// Delivered and skipped events are known while their rows are in the attempts log. The last dropped events are known
    /// as well, also when they were resent or can no longer be resent.
    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<History>;

    /// Returns those of some ascending numbers whose events are in a lane or spilled. Callers pass at most
    /// [`PAGE_ROWS_MAX`](super::PAGE_ROWS_MAX).
    async fn waiting_among(&self, workspace: &WorkspaceId, endpoint: &EndpointId, numbers: &[u64]) -> Result<Vec<u64>>;

    /// Returns the drops of the events with an id, in the order of their numbers: those that [`Self::history`] knows, and the
    /// one in the dropped list.
    async fn drops_of(&self, workspace: &WorkspaceId, endpoint: &EndpointId, event: &EventId) -> Result<Vec<PastDrop>>;

    /// Returns the statistics of the last 24 hours, oldest first. Hours without attempts are left out.
    async fn stats(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>>;

    /// Returns what an endpoint's conditions did in the last 24 hours, oldest first. Hours without counts are left out.
    async fn condition_hours(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<ConditionHour>>;

    /// Returns at most `limit` dropped events that can still be resent, in the order of their numbers.
    async fn dropped(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        seek: Seek<u64>,
        limit: usize,
    ) -> Result<Vec<DroppedEvent>>;

    /// Returns at most `limit` events that were delivered or skipped and whose payload is kept, those with the highest
    /// numbers first.
    async fn kept_payloads(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<QueuedEvent>>;

    /// Finds an event whose payload the endpoint still has, and its place in the queue.
    ///
    /// It searches resent events that wait first, then the kept payloads of delivered events, then dropped, current and
    /// waiting events. If several events have the id, it returns the delivered one with the highest number, or the one
    /// with the lowest number. A search for an id that does not exist examines the waiting events within `scope`, in bounded steps.
    async fn look_up(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        scope: Scope,
    ) -> Result<Lookup>;

    /// Finds the events of a contact among the [oldest](super::scans::CONTACT_EVENTS_MAX) that wait in each lane.
    async fn waiting_of_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<Matches>;

    /// Returns the event with an id from the dropped list.
    async fn dropped_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<DroppedEvent>>;

    /// Returns the number of the event that [`look_up`](Self::look_up) finds, if it waits. An erased event that
    /// waits is found too. For a resent one, the result is the [first number](super::history::first_seq) of its id.
    /// It searches for at most `time_max`, and the next call continues.
    async fn waiting_seq(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        time_max: Duration,
    ) -> Result<Lookup<u64>>;
}
