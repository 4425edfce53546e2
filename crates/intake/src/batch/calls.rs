//! Appends the events of a batch in calls of limited size.

use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::Ordering;

use recadero_core::flow::batching::fitting_prefix;
use recadero_core::ids::{EventType, WorkspaceId};
use recadero_core::store::append::{Append, AppendOptions, AppendOutcome, Appended, Appender, Part, ReservedPermits};
use recadero_core::store::{Result, StoreError};
use tokio::time::Instant;

use super::parts::ROUTING_STEP;
use super::{AppendContext, AppendResult, PreparedEvent};
use crate::fair::Pause;

/// Maximum body bytes in one call to the store. A single larger event is sent alone.
pub(super) const APPEND_BYTES_MAX: u64 = 1 << 20;
/// Maximum number of copies that one call writes, one per lane of each event.
/// Redis needs about 10 ms for this many and executes no other command in that time.
const APPEND_COPIES_MAX: usize = 512;
/// Maximum number of lanes in a call that may lease those of [`MANY_WORKSPACES`]. Redis commits deliveries between two calls, which
/// frees their permits. Larger calls outrun the deliverer, and their lanes then need claims (`docs/design.md#pre-leases`).
const LEASING_LANES_MAX: usize = 128;
/// Fewer workspaces with that many lanes have a large fan-out, which smaller calls would only slow down.
const MANY_WORKSPACES: usize = 32;
/// How many calls in a row may only return new routings, without storing an event.
const STALE_MAX: usize = 8;

impl AppendContext<'_> {
    /// Appends events that can share a call, in order. If the store returns newer routings, the events that it has
    /// ignored are appended again with those.
    ///
    /// An event that needs another part or another step of routing is marked as unfinished, and so are the later ones of its
    /// workspace. With `one_by_one`, all events are finished.
    pub(super) async fn append(
        &self,
        appender: &dyn Appender,
        events: &[&PreparedEvent],
        one_by_one: bool,
    ) -> Result<()> {
        self.read_unknown_routings(appender, events).await?;
        let mut remaining = events.to_vec();
        let (mut stale_count, started_at) = (0, Instant::now());
        loop {
            if !one_by_one {
                self.route_or_put_off(&mut remaining).await;
            }
            if remaining.is_empty() {
                return Ok(());
            }
            let appends = self.build_appends(&remaining[..if one_by_one { 1 } else { fitting_count(&remaining) }]);
            let rest = remaining.split_off(appends.len());
            let Appended { outcomes, routings, .. } = self.call(appender, &remaining, &appends).await?;
            let is_stale = outcomes.iter().all(|outcome| *outcome == AppendOutcome::Outdated);
            stale_count = if is_stale { stale_count + 1 } else { 0 };
            if let Some((workspace, _)) = routings.first().filter(|_| stale_count > STALE_MAX) {
                let detail = format!("the routing of workspace {workspace} keeps changing during the append");
                return Err(StoreError::Unavailable(detail));
            }
            routings.into_iter().for_each(|(workspace, routing)| self.routing_cache.put(workspace, routing));
            let partial = remaining.last().copied().filter(|_| outcomes.last() == Some(&AppendOutcome::Partial));
            let again = remaining
                .into_iter()
                .zip(outcomes)
                .filter_map(|(event, outcome)| (!outcome.is_final()).then_some(event));
            remaining = again.chain(rest).collect();
            let is_turn_over = !one_by_one && started_at.elapsed() >= self.persist_time;
            if let Some(PreparedEvent { event: partial, .. }) = partial.filter(|_| is_turn_over) {
                let waits = |other: &mut &PreparedEvent| other.event.workspace == partial.workspace;
                remaining.extract_if(.., waits).for_each(|event| event.is_unfinished.store(true, Ordering::Relaxed));
            }
        }
    }

    /// Takes a step of routing for each event. Removes those that need another step. The later events of a workspace are
    /// removed too, and also once it has used up the time of a step.
    async fn route_or_put_off(&self, events: &mut Vec<&PreparedEvent>) {
        let mut slow = BTreeSet::new();
        let mut step_ends_at = Instant::now() + ROUTING_STEP;
        events.retain(|prepared| {
            let is_routed = !slow.contains(&prepared.event.workspace) && self.route_step(prepared);
            let now = Instant::now();
            if !is_routed || now >= step_ends_at {
                slow.insert(prepared.event.workspace.clone());
                step_ends_at = now + ROUTING_STEP;
            }
            if !is_routed {
                prepared.is_unfinished.store(true, Ordering::Relaxed);
            }
            is_routed
        });
        if !slow.is_empty() {
            tokio::task::yield_now().await;
        }
    }

    fn route_step(&self, PreparedEvent { event, parts, .. }: &PreparedEvent) -> bool {
        parts.lock().route(event, &self.routing_cache.get(&event.workspace), self.plans.of(&event.event_type))
    }

    /// Reading a routing costs the store much less than an append that only returns it.
    async fn read_unknown_routings(&self, appender: &dyn Appender, events: &[&PreparedEvent]) -> Result<()> {
        let workspaces = events.iter().map(|prepared| &prepared.event.workspace);
        let unknown: BTreeSet<_> = workspaces.filter(|it| self.routing_cache.get(it).version() == 0).cloned().collect();
        if !unknown.is_empty() {
            for (workspace, routing) in appender.routings(&Vec::from_iter(unknown)).await? {
                self.routing_cache.put(workspace, routing);
            }
        }
        Ok(())
    }

    /// Appends events in one call, and records what became of each.
    async fn call(&self, appender: &dyn Appender, events: &[&PreparedEvent], appends: &[Append]) -> Result<Appended> {
        let repeats: Vec<bool> = events.iter().map(|event| event.maybe_stored.swap(true, Ordering::Relaxed)).collect();
        let mut options = AppendOptions { kept_types: self.kept_types(appends), ..AppendOptions::default() };
        let mut appended = if appends.iter().any(|append| append.part != Part::WHOLE) {
            self.call_between_pauses(appender, appends, &options).await?
        } else if self.ready_notifier.may_reserve(events[0].partition)
            && let Some(reservation) = self.ready_notifier.reserve(appends)
        {
            options.unknown_configs = reservation.unknown_configs();
            let mut appended = appender.append(appends, reservation.permits(), &options).await?;
            reservation.use_configs(std::mem::take(&mut appended.configs));
            reservation.use_pre_leases(std::mem::take(&mut appended.pre_leases));
            appended
        } else {
            appender.append(appends, ReservedPermits::NONE, &options).await?
        };
        if appended.outcomes.len() != events.len() {
            let detail = format!("the store answered for {} of {} events", appended.outcomes.len(), events.len());
            return Err(StoreError::Unavailable(detail));
        }
        for (position, (event, is_repeat)) in events.iter().zip(repeats).enumerate() {
            let mut parts = event.parts.lock();
            match appended.outcomes[position] {
                AppendOutcome::Outdated => {
                    event.maybe_stored.store(is_repeat, Ordering::Relaxed);
                    let stored = appended.stored_until.iter().find(|(other, _)| *other == position);
                    parts.stored_until = stored.map(|(_, endpoint)| endpoint.clone());
                }
                AppendOutcome::Partial => parts.stored_until.clone_from(&appends[position].part.until),
                outcome => {
                    let result = AppendResult {
                        outcome,
                        lanes: parts.lane_count(),
                        is_repeat,
                        is_conflict: appended.conflicts.contains(&position),
                        is_workspace_deleted: appended.of_deleted_workspaces.contains(&position),
                    };
                    drop(event.result.set(result));
                    if outcome != AppendOutcome::Duplicate {
                        self.condition_tally.count(&event.event, &parts.verdicts);
                    }
                }
            }
        }
        if !appended.ready.is_empty() {
            self.ready_notifier.notify_ready(std::mem::take(&mut appended.ready));
        }
        for dropped in &appended.dropped {
            self.telemetry.emit(&dropped.into());
        }
        Ok(appended)
    }

    /// Which of the events without a lane the archive keeps: those that the workspace could subscribe to with `*`.
    fn kept_types(&self, appends: &[Append]) -> BTreeSet<(WorkspaceId, EventType)> {
        let mut kept = BTreeSet::new();
        if !self.keeps_unrouted {
            return kept;
        }
        for Append { workspace, event_type, .. } in appends.iter().filter(|append| append.lanes.is_empty()) {
            if self.routing_cache.get(workspace).is_covered_by_all(event_type, self.plans.of(event_type)) {
                kept.insert((workspace.clone(), event_type.clone()));
            }
        }
        kept
    }

    /// Makes a call with a part. It leases no lanes, so the deliverer decides when they start.
    async fn call_between_pauses(
        &self,
        appender: &dyn Appender,
        appends: &[Append],
        options: &AppendOptions,
    ) -> Result<Appended> {
        // A batch has several parts only if the endpoints of their workspaces were not known, or if batches wait for a
        // disk or replica.
        Pause::wait_until(self.pause.ends_at()).await;
        let started_at = Instant::now();
        let appended = appender.append(appends, ReservedPermits::NONE, options).await?;
        if appended.routings.is_empty() {
            self.pause.begin(started_at.elapsed());
        }
        Ok(appended)
    }

    /// Prepares the next events, up to the limits of a call. An event that needs another part is the last one.
    fn build_appends(&self, events: &[&PreparedEvent]) -> Vec<Append> {
        let (mut appends, mut copies) = (Vec::with_capacity(events.len()), 0);
        let may_lease = self.ready_notifier.may_reserve(events[0].partition);
        let mut workspaces = BTreeSet::new();
        let mut lanes = HashSet::new();
        for prepared in events {
            let append = self.build_append(prepared);
            copies += append.lanes.len();
            workspaces.insert(&prepared.event.workspace);
            // A lane needs one permit, however many events it gets.
            lanes.extend(append.lanes.iter().cloned());
            let outruns_deliverer = may_lease && workspaces.len() >= MANY_WORKSPACES && lanes.len() > LEASING_LANES_MAX;
            if (copies > APPEND_COPIES_MAX || outruns_deliverer) && !appends.is_empty() {
                break;
            }
            let needs_another_part = append.part.until.is_some();
            appends.push(append);
            if needs_another_part {
                break;
            }
        }
        appends
    }

    fn build_append(&self, prepared: &PreparedEvent) -> Append {
        let event = &prepared.event;
        let (routing, plans) = (self.routing_cache.get(&event.workspace), self.plans.of(&event.event_type));
        let mut parts = prepared.parts.lock();
        while !parts.route(event, &routing, plans) {}
        let subscribers = routing.subscriber_count(&event.event_type, plans);
        prepared.filtered.store(subscribers.saturating_sub(parts.lane_count()), Ordering::Relaxed);
        Append {
            is_excluded_by_plan: !routing.is_entitled(plans),
            published_ms: Some(prepared.published_ms),
            ..parts.next(event, self.whole_lanes_max)
        }
    }
}

/// The number of events whose bodies fit into [`APPEND_BYTES_MAX`], at least one.
pub(super) fn fitting_count(events: &[&PreparedEvent]) -> usize {
    fitting_prefix(events.iter().map(|prepared| prepared.event.body.len() as u64), APPEND_BYTES_MAX)
}
