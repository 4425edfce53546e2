//! Visits endpoints of one partition with the script `maintain`, in calls of limited size.
//!
//! A *visit* is the maintenance of one endpoint: it deletes what has expired, applies the limits, repairs lanes, and plans
//! the next visit. `visits.lua` keeps the schedule, and `passes` chooses the endpoints.

use std::sync::atomic::Ordering;
use std::time::Duration;

use recadero_core::ids::WorkspaceId;
use recadero_core::leases::clock_steps::WaitLimits;
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::report::{EndpointMemory, Footprint};
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::journal::spill::{Spillable, Window};
use recadero_core::store::lease::LEASE_MARGIN;
use recadero_core::store::maintenance::MaintenanceStep;
use recadero_core::store::{Result, StoreError};

use super::EndpointPath as Path;
use super::scripts::{LongestWaits, Maintain, MaintainReply, VisitReply};
use crate::RedisStore;
use crate::connection::ScriptCall;
use crate::lanes::generations::Generations;
use crate::scans::Scan;
use crate::scripts::replies::Caught;

/// The maximum number of steps in one visit to endpoints. The next pass continues.
pub(super) const MAINTAIN_STEPS_MAX: usize = 80;
/// The maximum number of events and rows that expire in one step.
const EXPIRED_PER_STEP: usize = 200;
/// A call ends with the endpoint that brings it to this many lanes.
const LANES_PER_CALL: usize = 16;
/// With more endpoints, a pause follows each call. Fewer take only a few milliseconds.
const PAUSES_ABOVE_ENDPOINTS: usize = 128;
/// The maximum sum of these pauses in a step. Evictions and replays wait for them.
const PAUSES_MAX: Duration = Duration::from_millis(300);

type Visit<'a> = (&'a Path, Generations);

fn part_of((workspace, endpoint): &Path) -> StorePart {
    StorePart::Endpoint(workspace.clone(), endpoint.clone())
}

impl RedisStore {
    pub(super) async fn visit(
        &self,
        mut endpoints: Vec<Path>,
        step: &mut MaintenanceStep,
        omissions: &Omissions,
    ) -> Result<()> {
        // This is the order of the script, and it determines that of the notices.
        endpoints.sort_unstable();
        let mut pauses_left = if endpoints.len() > PAUSES_ABOVE_ENDPOINTS { PAUSES_MAX } else { Duration::ZERO };
        let (mut group, mut lanes) = (Vec::new(), 0);
        for (endpoint, generations) in self.readable_generations(&endpoints, omissions).await? {
            lanes += generations.lane_count().max(1);
            group.push((endpoint, generations));
            if lanes >= LANES_PER_CALL {
                let started_at = self.clock.monotonic();
                self.maintain_group(&std::mem::take(&mut group), step, omissions).await?;
                // A delivery needs several calls. Without a pause, each of them would wait for one of these.
                let pause = pauses_left.min(2 * self.clock.monotonic().saturating_sub(started_at));
                if !pause.is_zero() {
                    pauses_left -= pause;
                    tokio::time::sleep(pause).await;
                }
                lanes = 0;
            }
        }
        self.maintain_group(&group, step, omissions).await
    }

    /// The lane generations of the endpoints whose hash can be read.
    async fn readable_generations<'a>(&self, endpoints: &'a [Path], omissions: &Omissions) -> Result<Vec<Visit<'a>>> {
        if endpoints.is_empty() {
            return Ok(Vec::new());
        }
        let paths: Vec<_> = endpoints.iter().map(|(workspace, endpoint)| (workspace, endpoint)).collect();
        match self.generations_at(&paths).await {
            Err(StoreError::Refused(_)) => {}
            result => return Ok(endpoints.iter().zip(result?).collect()),
        }
        let mut readable = Vec::new();
        for path in endpoints {
            match self.generations(&path.0, &path.1).await {
                Err(error @ StoreError::Refused(_)) => self.skip_damaged(path, &error, omissions).await,
                generations => readable.push((path, generations?)),
            }
        }
        Ok(readable)
    }

    /// Maintains endpoints in one call. If the script cannot even load them, each gets a call of its own.
    async fn maintain_group(
        &self,
        endpoints: &[Visit<'_>],
        step: &mut MaintenanceStep,
        omissions: &Omissions,
    ) -> Result<()> {
        match self.maintain_endpoints(endpoints, step, omissions).await {
            Err(StoreError::Refused(_)) => {}
            result => return result,
        }
        for one in endpoints.chunks(1) {
            match self.maintain_endpoints(one, step, omissions).await {
                Err(error @ StoreError::Refused(_)) => self.skip_damaged(one[0].0, &error, omissions).await,
                result => result?,
            }
        }
        Ok(())
    }

    /// Reports a damaged endpoint, and requests its visit. So each pass reports it until it is repaired.
    async fn skip_damaged(&self, path: &Path, error: &StoreError, omissions: &Omissions) {
        omissions.add(&part_of(path), error);
        let (workspace, endpoint) = path;
        let mut command = redis::cmd("ZADD");
        command.arg(self.keys.of_partition(self.partition(workspace), "visits"));
        command.arg("NX").arg(0).arg(format!("{workspace}/{endpoint}"));
        // Without the request, the next sweep finds it again.
        let _ = self.connections.send(&command).await;
    }

    async fn maintain_endpoints(
        &self,
        endpoints: &[Visit<'_>],
        step: &mut MaintenanceStep,
        omissions: &Omissions,
    ) -> Result<()> {
        let Some(((first, _), _)) = endpoints.first() else { return Ok(()) };
        let mut endpoints = endpoints.to_vec();
        let trusted_until_ms = self.clock_watch.lock().trusted_until_ms(self.partition(first), self.monotonic());
        let WaitLimits { retry_ms, enabled_ms, disabled_ms } = WaitLimits::of(&self.policy);
        let lease_ms = millis(self.policy.longest_timeout() + LEASE_MARGIN);
        let wait_limits = LongestWaits { retry_ms, enabled_ms, disabled_ms, lease_ms };
        let maintain = Maintain { limit: EXPIRED_PER_STEP, trusted_until_ms, wait_limits };
        let mut last = MaintenanceStep::default();
        // The workspace whose expired events have filled the previous step.
        let mut expiring: Option<&WorkspaceId> = None;
        for _ in 0..MAINTAIN_STEPS_MAX {
            let call = self.maintain_call(&endpoints, &maintain);
            let reply = match expiring.take() {
                None => self.connections.run(&call).await?,
                Some(workspace) => match self.for_step_without_waiting(workspace, Scan::Discard).await {
                    Some(store) => store.connections.run(&call).await?,
                    None => break,
                },
            };
            step.has_shortened_waits |= reply.has_shortened_waits;
            step.ready.extend(reply.ready);
            step.ready.retain(|lane| !reply.emptied.contains(lane));
            last = MaintenanceStep::default();
            for (&(path, _), VisitReply { dropped: count, state }) in endpoints.iter().zip(reply.visits) {
                let (workspace, endpoint) = path;
                if count > EXPIRED_PER_STEP as u64 / 2 {
                    expiring = Some(workspace);
                }
                if count > 0 {
                    let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
                    let dropped = DroppedEvents { reason: DropReason::BacklogAge, workspace, endpoint, count };
                    dropped.add_to(&mut step.dropped);
                }
                let state = match state {
                    None => continue,
                    Some(Caught(Ok(state))) => state,
                    Some(Caught(Err(error))) => {
                        omissions.add(&part_of(path), &StoreError::Refused(error));
                        continue;
                    }
                };
                if state.has_stalled_discard {
                    self.finish_discard(workspace, endpoint);
                }
                if state.is_move_due {
                    self.due_moves.lock().insert(path.clone());
                }
                let may_send = state.may_send;
                if state.is_entitled {
                    step.served_workspaces.insert(workspace.clone());
                }
                if state.is_late {
                    last.late.push(path.clone());
                }
                let may_lose = state.is_inactive || state.footprint.is_behind_or_postponed();
                let footprint = Footprint::from(state.footprint);
                if footprint.total() > 0 {
                    let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
                    last.memory.push(EndpointMemory { workspace, endpoint, footprint, may_send });
                }
                self.overflowed.fetch_add(state.overflowed, Ordering::Relaxed);
                if state.is_warned {
                    step.expiring_certificates.push((workspace.clone(), endpoint.clone()));
                }
                let age_ms = if state.oldest_ms > 0 { reply.now_ms.saturating_sub(state.oldest_ms) } else { 0 };
                let in_lanes = Window { events: state.events, bytes: state.bytes };
                if state.may_begin_spill {
                    let exceeds_reserve = in_lanes.exceeds(Window::reserve(&self.policy.limits));
                    let (workspace, endpoint) = path.clone();
                    last.spillable.push(Spillable { workspace, endpoint, age_ms, may_send, exceeds_reserve });
                }
                last.oldest_ms = last.oldest_ms.max(age_ms);
                if may_send {
                    last.oldest_enabled_ms = last.oldest_enabled_ms.max(age_ms);
                }
                last.paced_endpoints += u64::from(state.is_paced);
                let bytes = state.stored_bytes;
                if may_lose && bytes > 0 {
                    let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
                    last.eviction_candidates.push(EvictionCandidate { bytes, workspace, endpoint });
                }
            }
            if !reply.has_more {
                break;
            }
            // Expiry can end a lane generation, and the script skips an endpoint unless the call names its current lanes.
            let paths: Vec<_> = endpoints.iter().map(|((workspace, endpoint), _)| (workspace, endpoint)).collect();
            let generations = self.generations_at(&paths).await?;
            for ((_, named), current) in endpoints.iter_mut().zip(generations) {
                *named = current;
            }
            // The endpoints of later workspaces get steps of their own, so that they do not wait for this one's budget.
            if let Some(workspace) = expiring {
                let (these, later) = endpoints.split_at(endpoints.partition_point(|((of, _), _)| of <= workspace));
                if !later.is_empty() {
                    Box::pin(self.maintain_endpoints(these, step, omissions)).await?;
                    return Box::pin(self.maintain_group(later, step, omissions)).await;
                }
            }
        }
        step.oldest_ms = step.oldest_ms.max(last.oldest_ms);
        step.oldest_enabled_ms = step.oldest_enabled_ms.max(last.oldest_enabled_ms);
        step.paced_endpoints += last.paced_endpoints;
        step.eviction_candidates.extend(last.eviction_candidates);
        step.memory.extend(last.memory);
        step.late.extend(last.late);
        step.spillable.extend(last.spillable);
        Ok(())
    }

    fn maintain_call(&self, endpoints: &[Visit<'_>], maintain: &Maintain) -> ScriptCall<MaintainReply> {
        let mut frame = self.frame();
        for ((workspace, endpoint), generations) in endpoints {
            generations.add_all_lanes(&mut frame, workspace, endpoint);
        }
        self.frame_call(&frame.sorted(), maintain)
    }
}
