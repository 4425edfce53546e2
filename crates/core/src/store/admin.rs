//! Changes that people make: workspaces, endpoints, tokens and resent events.

pub mod erasure;
pub mod hand_over;
pub mod restore;

use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use super::hand_over::{HandoverRequest, HandoverStep};
use super::records::{AttemptRow, Config, PutResult, ResendFrom, ResendResult, StatusChange, Unblock, Workspace};
use super::restore::{RestoreRequest, RestoreStep};
use super::scans::{Discard, Enabling};
use crate::ids::{EndpointId, EventId, LaneId, WorkspaceId};

/// Changes workspaces and endpoints.
#[async_trait]
pub trait AdminStore: Send + Sync {
    /// Waits until a change of this workspace, or else of the installation, would be confirmed without delay. It changes no
    /// data, so after an error the caller can refuse the change without having made it.
    async fn await_replicas(&self, workspace: Option<&WorkspaceId>) -> Result<()>;

    /// Sets the record of a workspace if the stored one is the expected one. Returns whether it was.
    ///
    /// - If its plan now includes webhooks, held lanes become ready again, in order. If it no longer does, lanes become
    ///   held when they are claimed.
    /// - The routing version increases if the plan has changed, also from no plan to the first one.
    async fn put_workspace_if(
        &self,
        workspace: &WorkspaceId,
        expected: Option<&Workspace>,
        record: &Workspace,
    ) -> Result<bool>;

    /// Deletes a workspace with its endpoints and their events. Returns the number of events that were dropped, or
    /// `None` if the workspace does not exist. If it fails, some of the endpoints may be deleted, and it can be repeated.
    ///
    /// The routing version increases and is never reused. Event ids that were seen are still remembered. The
    /// workspace's tokens are revoked as by [`AdminStore::revoke_tokens`].
    ///
    /// The workspace counts as deleted until it gets a record or an endpoint again. The archive gets none of the events that
    /// are appended in that time: their owner's retention is gone, and the id's next owner could read them.
    async fn delete_workspace(&self, workspace: &WorkspaceId) -> Result<Option<u64>>;

    /// Raises the generation of a workspace's tokens and returns it. The workspace need not exist.
    ///
    /// The new generation is the current time in Unix milliseconds, or the previous generation plus one if that is
    /// higher. A generation that the store has lost (see `RECADERO_DURABILITY`) is therefore not used again.
    async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<u64>;

    /// Creates an endpoint, or replaces its configuration.
    ///
    /// - **Versions.** A new endpoint has `config.version` 1 and an id that was never used. A change has the current
    ///   version plus one. Repeating the current configuration succeeds and changes nothing.
    /// - **Routing.** The routing version [increases](crate::routing::route::next_routing_version), whatever has changed.
    /// - **Lanes.** A change of `lanes` starts a new lane generation with the next number. If the newest generation has
    ///   never had an event and is not the only one, it is replaced and keeps its number. Deliverers then move the waiting
    ///   events to the newest generation. An older one ends as soon as its lanes are empty.
    /// - **Verification.** An endpoint that is created with `config.unverified` is disabled, without a notice.
    /// - **Status.** So is one with `config.starts_disabled`, with the reason `manual`.
    /// - **External ids.** No two endpoints of a workspace have the same. An id is free again when its endpoint gets another
    ///   one or is deleted.
    /// - **Subscriptions.** A lane becomes ready if it waits to retry an event that the endpoint no longer wants.
    async fn put_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId, config: &Config) -> Result<PutResult>;

    /// Deletes an endpoint and its events. Returns the number of events that were dropped, including current ones, or
    /// `None` if the endpoint does not exist. Attempts in progress are committed with the result `Gone`.
    async fn delete_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<u64>>;

    /// Enables a disabled endpoint. Returns `None` if the endpoint does not exist.
    /// If the endpoint is enabled already, nothing changes and nothing is discarded.
    ///
    /// - The enable epoch increases, the count of failures starts at zero, and a notice is recorded.
    /// - The lanes become ready, including those that wait for a retry. Each starts a new retry cycle with its current
    ///   event. A lane with a running lease continues when the lease is over.
    /// - `discard` first drops all events that wait at the time of the call, including current ones, but not those with
    ///   a running lease.
    ///
    /// It returns after about `time_max`. A store that discards in steps then continues by itself, even if this process ends, and
    /// reports the further drops. Until the last step, the endpoint stays disabled and makes no attempt. Other changes act as if
    /// they came after that step: enabling discards no further events, nothing is restored or handed over, and disabling lasts.
    async fn enable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discard: bool,
        time_max: Duration,
    ) -> Result<Option<Enabling>>;

    /// Returns the discard that is running at a disabled endpoint with this enable epoch.
    async fn discard(&self, workspace: &WorkspaceId, endpoint: &EndpointId, epoch: u64) -> Result<Option<Discard>>;

    /// Makes one step of putting dropped events back into the lanes of a disabled endpoint; see [`RestoreRequest`].
    /// Repeating a step restores no event twice.
    async fn restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep>;

    /// Makes one step of taking a disabled endpoint over from another sender; see [`HandoverRequest`].
    async fn hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep>;

    /// Disables an enabled endpoint manually. Its enable epoch increases, its failures leave the window of the error
    /// quota, and a notice is recorded. Returns `None` if the endpoint does not exist.
    ///
    /// If the endpoint is disabled already, only the reason changes, and the endpoint no longer recovers automatically.
    async fn disable(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<StatusChange>>;

    /// Appends events to the end of their lanes again, in the given order, and marks them as resent.
    ///
    /// - A dropped event moves to the lane. Repeating the call does not move it again. If another copy of the event waits, it
    ///   only leaves the dropped list.
    /// - A delivered event whose payload is kept is copied. While a resent event with this id waits, repeating the call
    ///   succeeds without another copy.
    /// - Each event gets a new number and a new `at_ms`, and keeps its first ones. Its contact selects
    ///   the lane in the newest lane generation.
    /// - Limits are not enforced here, but by the next append.
    async fn resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<ResendResult>;

    /// Adds the row of a test event to the attempts log, with the event number 0, and returns the number of the row. `None`
    /// if the endpoint does not exist.
    ///
    /// - Nothing else changes: not the endpoint's last attempt, its health, its statistics or the error quota.
    /// - Repeating the call adds no row while the first is among the newest
    ///   [`TEST_REPEAT_ROWS`](super::records::TEST_REPEAT_ROWS) complete ones.
    async fn record_test(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        row: &AttemptRow,
    ) -> Result<Option<u64>>;

    /// Ends the wait of a lane's first event. Returns `false` if the event is not the first of this lane, is being attempted,
    /// or has no such wait.
    ///
    /// - [`Unblock::Retry`] makes a lane ready before the retry of its failed event is due. It also ends a pause that the
    ///   receiver has asked for, even if the event has not failed or its lane waits for the prober. Rates and a failing
    ///   endpoint can still delay the event.
    /// - [`Unblock::Skip`] drops an event that has failed, with the reason
    ///   [`Discarded`](crate::reporting::notice::DropReason::Discarded).
    async fn unblock(&self, lane: &LaneId, event: &EventId, how: Unblock) -> Result<bool>;
}
