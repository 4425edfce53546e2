//! Enables an endpoint, after discarding its backlog on request.
//!
//! The first step records the discard in Redis. The request continues it while it has time, then a task of its process. If
//! steps stop, maintenance starts such a task.

use std::time::Duration;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::reporting::notice::{DropReason, EnableReason};
use recadero_core::store::Result;
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::records::StatusChange;
use recadero_core::store::scans::{Discard, Enabling};
use tokio::time::Instant;

use super::scripts::{Enable, EnableReply};
use crate::RedisStore;
use crate::connection::reply::{array_of, number};
use crate::scans::Scan;

const NEXT_STEP: Enable = Enable { discards: false, limit: 100, unlisted_max: 1_000, continues: true };

/// A discard of at most so many events runs ahead of the budget after this time, so that it ends within its request.
const HURRIED_EVENTS_MAX: u64 = 100_000;
const HURRY_AFTER: Duration = Duration::from_secs(3);

/// Discarded events. They are reported when this is dropped, so also if a step fails or the request is cut off.
struct Unreported<'a> {
    telemetry: &'a Telemetry,
    events: DroppedEvents,
}

impl<'a> Unreported<'a> {
    fn new(telemetry: &'a Telemetry, workspace: &WorkspaceId, endpoint: &EndpointId) -> Self {
        let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
        Self { telemetry, events: DroppedEvents { reason: DropReason::Discarded, workspace, endpoint, count: 0 } }
    }

    /// Returns the new total.
    fn add(&mut self, count: u64) -> u64 {
        self.events.count += count;
        self.events.count
    }

    fn leave_to_caller(&mut self) {
        self.events.count = 0;
    }
}

impl Drop for Unreported<'_> {
    fn drop(&mut self) {
        if self.events.count > 0 {
            self.telemetry.emit(&(&self.events).into());
        }
    }
}

impl RedisStore {
    pub(super) async fn enable_in_steps(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discards: bool,
        time_max: Duration,
    ) -> Result<Option<Enabling>> {
        let started = Instant::now();
        let first = Enable { discards, continues: false, ..NEXT_STEP };
        let run = |store: Self| async move { store.run_on_lanes(workspace, endpoint, &first).await };
        let mut reply = self.change(StoreOperation::Enable, self.partition(workspace), run).await?;
        let mut unreported = Unreported::new(&self.telemetry, workspace, endpoint);
        while let Some(EnableReply { has_enabled, dropped, left }) = reply {
            let discarded = unreported.add(dropped);
            if let Some(left) = left
                && started.elapsed() < time_max
            {
                let hurries = discarded + left <= HURRIED_EVENTS_MAX && started.elapsed() > HURRY_AFTER;
                reply =
                    self.discard_step(workspace, endpoint, if hurries { Scan::Move } else { Scan::Discard }).await?;
                continue;
            }
            if left.is_some() {
                self.finish_discard(workspace, endpoint);
            }
            let change = if has_enabled { StatusChange::Status } else { StatusChange::Nothing };
            unreported.leave_to_caller();
            return Ok(Some(Enabling { change, discarded, is_pending: left.is_some() }));
        }
        Ok(None)
    }

    /// Reads the fields that `dropped/discarding.lua` describes.
    pub(super) async fn read_discard(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        epoch: u64,
    ) -> Result<Option<Discard>> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.endpoint_key(workspace, endpoint));
        command.arg(&["discard_until", "discard_epoch", "discard_enables"]);
        let [until, began_in, enables] =
            array_of(self.timed(StoreOperation::Endpoint, self.connections.send(&command)).await?)?;
        let is_running = number(until)? > 0 && number(began_in)? == epoch;
        Ok(is_running.then_some(Discard { enables: number(enables)? > 0 }))
    }

    /// Continues a discard in the background.
    pub(crate) fn finish_discard(&self, workspace: &WorkspaceId, endpoint: &EndpointId) {
        self.finish_in_background(workspace, endpoint, Self::discard_rest);
    }

    async fn discard_rest(self, workspace: WorkspaceId, endpoint: EndpointId) -> Result<()> {
        let (workspace, endpoint) = (&workspace, &endpoint);
        let mut unreported = Unreported::new(&self.telemetry, workspace, endpoint);
        while let Some(step) = self.discard_step(workspace, endpoint, Scan::Discard).await? {
            unreported.add(step.dropped);
            if step.has_enabled {
                self.telemetry.emit(&TelemetryEvent::Enabled { workspace, endpoint, reason: EnableReason::Manual });
            }
            if step.left.is_none() {
                break;
            }
        }
        Ok(())
    }

    async fn discard_step(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        kind: Scan,
    ) -> Result<Option<EnableReply>> {
        let run = |store: Self| async move { store.run_on_lanes(workspace, endpoint, &NEXT_STEP).await };
        self.change_step(workspace, kind, StoreOperation::Enable, run).await
    }
}
