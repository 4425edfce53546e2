//! Enables, disables and deletes endpoints, for the API and the console.

use std::time::Duration;

use recadero_core::flow::rate_limiter::Rate;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::memory_pressure::borrowing::BORROW_FACTOR;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::reporting::notice::{DisableReason, DropReason, EnableReason};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::format::FORMAT_REPORTS;
use recadero_core::store::hand_over::hand_over;
use recadero_core::store::history::EventState;
use recadero_core::store::journal::spill::BacklogRules;
use recadero_core::store::records::{Endpoint, Retention, StatusChange};
use recadero_core::store::restore::{Restored, count_restorable, restore};
use recadero_core::store::scans::{Discard, Enabling, Lookup};

use super::Backlog;
use crate::request::conditional::IfMatch;
use crate::serve::admit::{begin_scan, scan_time_left};
use crate::{Code, Problem, ProblemReason, Service, UrlAccess, audit};

/// How often a workspace may enable and disable endpoints. Each change sends notices, and disabling sends an e-mail
/// too. The notices of all workspaces of a partition are sent one after the other. The burst is large enough to disable
/// as many endpoints as a workspace may have by default, and to enable them again.
pub(crate) const SWITCHES: Rate = Rate { per_second: 10, burst: 2_000 };

/// What enabling an endpoint did to its events.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Enabled {
    /// Waiting events that were dropped on request.
    pub discarded: u64,
    /// Dropped events that wait again.
    pub restored: u64,
    /// Events that are still in the dropped list.
    pub left: u64,
    /// Dropped events that could not be restored because they are no longer stored.
    pub gone: u64,
    /// Whether a discard is still running. The endpoint is enabled when it ends.
    pub is_pending: bool,
    /// Whether the endpoint was enabled already, so that the choice of a backlog had no effect.
    pub was_enabled: bool,
}

impl Service {
    /// Enables an endpoint, once its URL is verified.
    pub async fn enable_endpoint(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        backlog: Backlog,
    ) -> Result<Enabled, Problem> {
        let before = self.entitled_endpoint(UrlAccess::WHOLE, workspace, endpoint).await?;
        if before.disabled.is_some() {
            self.limit_change_rate(workspace)?;
        }
        if before.config.unverified {
            self.verify_endpoint(workspace, &before).await?;
        }
        let mut enabled = Enabled { left: before.dropped.events, gone: before.dropped.gone, ..Enabled::default() };
        if before.disabled.is_none() {
            // If the quota has disabled it since, that stands: the caller does not know of it, and has restored nothing.
            audit::describe_void();
            return Ok(Enabled { was_enabled: true, ..enabled });
        }
        if backlog == Backlog::All && self.discard(workspace, &before).await?.is_some() {
            let detail = "the backlog of this endpoint is being discarded, so nothing can be restored; when that has ended, \
                          replay the dropped events";
            return Err(Problem::new(Code::Conflict, detail));
        }
        if backlog == Backlog::All {
            let Restored { events: count, gone } =
                restore(&*self.store, workspace, endpoint, self.policy.longest_timeout()).await?;
            let left = self.endpoint(workspace, endpoint).await?.dropped.events;
            if count + left + gone > 0 {
                self.telemetry.emit(&TelemetryEvent::Restored { workspace, endpoint, count, left, gone });
            }
            enabled = Enabled { restored: count, left, gone, ..enabled };
        }
        let discard = backlog == Backlog::Discard;
        let time_left = if discard { begin_scan() } else { scan_time_left() };
        let enabling = self.store.enable(workspace, endpoint, discard, time_left).await?;
        let Enabling { change, discarded, is_pending } = enabling.ok_or_else(Problem::no_endpoint)?;
        enabled.is_pending = is_pending;
        enabled.discarded = discarded;
        if change == StatusChange::Status {
            self.telemetry.emit(&TelemetryEvent::Enabled { workspace, endpoint, reason: EnableReason::Manual });
        } else if enabled.discarded == 0 && enabled.restored == 0 {
            audit::describe_void();
            enabled.was_enabled = !is_pending;
        }
        self.report_dropped(workspace, endpoint, DropReason::Discarded, enabled.discarded);
        Ok(enabled)
    }

    /// The choice of a request that names none: the one that loses nothing. Nothing can be restored during a discard.
    pub async fn default_backlog(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Backlog, Problem> {
        let endpoint = self.entitled_endpoint(UrlAccess::WHOLE, workspace, endpoint).await?;
        let is_discarding = self.discard(workspace, &endpoint).await?.is_some();
        Ok(if is_discarding { Backlog::Deliver } else { Backlog::All })
    }

    /// Returns the discard of an endpoint's backlog, if one is running.
    pub async fn discard(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Option<Discard>, Problem> {
        if endpoint.disabled.is_none() {
            return Ok(None);
        }
        Ok(self.store.discard(workspace, &endpoint.id, endpoint.enable_epoch).await?)
    }

    /// Takes a disabled endpoint over from another sender, which has delivered everything up to the waiting event `after`.
    /// Returns how many events were removed.
    pub async fn enable_endpoint_after(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: &EventId,
    ) -> Result<u64, Problem> {
        let before = self.entitled_endpoint(UrlAccess::WHOLE, workspace, endpoint).await?;
        let enabled_already = || {
            let detail = "the endpoint is enabled already or is discarding its backlog, so nothing was removed; after is for a \
                          disabled endpoint";
            Problem::new(Code::Conflict, detail)
        };
        if before.disabled.is_none() {
            return Err(enabled_already());
        }
        // This comes first because it also limits the searches, which read the backlog.
        self.limit_change_rate(workspace)?;
        let mut lookup = self.store.waiting_seq(workspace, endpoint, after, begin_scan()).await?;
        if let (Lookup::Absent, Some(archive), Some(_)) = (&lookup, &self.archive, before.spill) {
            let archived = archive.event(workspace, endpoint, after).await?;
            if let (Some(EventState::Waiting), Some(seq)) = (archived.state, archived.seq) {
                lookup = Lookup::Found(seq);
            }
        }
        let last_seq = match lookup {
            Lookup::Found(seq) => seq,
            Lookup::Unfinished(progress) => {
                let detail =
                    format!("{} waiting events are left to search; repeat the request to continue", progress.left);
                return Err(Problem::new(Code::TimedOut, detail).retry_after(Duration::from_secs(1)));
            }
            Lookup::Absent => {
                let detail = format!(
                    "the event {after} does not wait for this endpoint, so nothing was changed; try again if it is still \
                     in RabbitMQ, name a later event if it was resent, or enable the endpoint without after if it is older \
                     than all waiting events"
                );
                return Err(Problem::new(Code::Conflict, detail));
            }
        };
        if before.config.unverified {
            self.verify_endpoint(workspace, &before).await?;
        }
        audit::describe(|details| details.event = Some(after.clone()));
        let mut removed = 0;
        // Each step is counted at once, because the request may end before the next one.
        let count = |count| {
            removed += count;
            self.telemetry.emit(&TelemetryEvent::HandedOver { workspace, endpoint, count });
        };
        if hand_over(&*self.store, workspace, endpoint, last_seq, self.policy.longest_timeout(), count).await? {
            self.telemetry.emit(&TelemetryEvent::Enabled { workspace, endpoint, reason: EnableReason::Manual });
        } else if removed == 0 {
            // It may also have been deleted.
            self.endpoint(workspace, endpoint).await?;
            return Err(enabled_already());
        }
        Ok(removed)
    }

    /// The rules for the backlog of an endpoint that may not exist yet.
    pub fn backlog_rules(&self, retention: Retention, is_chat: bool) -> BacklogRules {
        if self.store.format() < FORMAT_REPORTS {
            return BacklogRules::without_archive(&self.policy.limits);
        }
        BacklogRules::of(&self.policy, retention, is_chat)
    }

    /// Returns how many dropped events [`Backlog::All`] would restore.
    pub async fn restorable_events(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<u64, Problem> {
        let restorable = count_restorable(&*self.store, workspace, endpoint).await?.events;
        let found = self.endpoint(workspace, endpoint).await?;
        if found.spills() {
            return Ok(restorable);
        }
        let factor = if self.store.may_borrow(workspace, endpoint).await? { BORROW_FACTOR } else { 1 };
        let events_max = self.policy.limits.backlog_events.saturating_mul(factor);
        Ok(restorable.min(events_max.saturating_sub(found.backlog_events)))
    }

    /// Disables an endpoint by hand. Returns whether that has changed anything.
    pub async fn disable_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool, Problem> {
        let before = self.endpoint(workspace, endpoint).await?;
        match before.disabled {
            None => self.limit_change_rate(workspace)?,
            Some(disabled) if disabled.reason == DisableReason::Unverified => {
                audit::describe_void();
                return Ok(false);
            }
            // It no longer recovers automatically, and stays disabled after a discard.
            Some(_) => {}
        }
        let change = self.store.disable(workspace, endpoint).await?.ok_or_else(Problem::no_endpoint)?;
        match change {
            StatusChange::Nothing => audit::describe_void(),
            StatusChange::Status => {
                self.telemetry.emit(&TelemetryEvent::Disabled { workspace, endpoint, reason: DisableReason::Manual });
            }
            StatusChange::Reason => {}
        }
        Ok(change != StatusChange::Nothing)
    }

    /// Deletes an endpoint. Returns how many events were dropped with it.
    pub async fn delete_endpoint(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        known: &IfMatch,
    ) -> Result<u64, Problem> {
        if known.is_set() {
            known.check(self.endpoint(workspace, endpoint).await?.config.version)?;
        }
        let count = self.store.delete_endpoint(workspace, endpoint).await?.ok_or_else(Problem::no_endpoint)?;
        self.report_dropped(workspace, endpoint, DropReason::EndpointDeleted, count);
        Ok(count)
    }

    /// Returns an error if the workspace has enabled and disabled endpoints too often.
    fn limit_change_rate(&self, workspace: &WorkspaceId) -> Result<(), Problem> {
        self.limiters.switches.try_consume(workspace.clone(), 1, self.clock.monotonic()).map_err(|wait| {
            let detail = "this workspace enables and disables endpoints too often; try again in a few seconds";
            let wait = Duration::from_secs(wait.as_secs() + 1);
            Problem::new(Code::RateLimited, detail).with_reason(ProblemReason::SwitchLimit).retry_after(wait)
        })
    }

    pub fn report_dropped(&self, workspace: &WorkspaceId, endpoint: &EndpointId, reason: DropReason, count: u64) {
        if count > 0 {
            let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
            self.telemetry.emit(&(&DroppedEvents { reason, workspace, endpoint, count }).into());
        }
    }
}
