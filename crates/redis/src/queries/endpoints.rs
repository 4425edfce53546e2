//! Reads endpoints, and the progress of their backlogs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use recadero_core::attempts::health::outage::{LastFailure, Trials};
use recadero_core::attempts::health::{Health, LaneNumber, Probe};
use recadero_core::flow::batching::fitting_prefix;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::reporting::loss::Loss;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::reporting::progress::{Progress, Reading};
use recadero_core::reporting::swallowed::Swallowed;
use recadero_core::settings::found_pace::Throttling;
use recadero_core::settings::pace::{Pace, Ramp, RampReason};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Result;
use recadero_core::store::journal::spill::{BacklogRules, Spill};
use recadero_core::store::records::{Disabled, DroppedSummary, Endpoint};
use redis::Pipeline;

use super::scripts::{EndpointReply, ProgressReply, ReadEndpoints};
use crate::RedisStore;
use crate::connection::reply::{corrupt, optional_string};
use crate::encoding::record::Record;
use crate::encoding::stored_config;
use crate::lanes::generations::{Generations, OnLanes, retry_on_change};
use crate::logs::log_row::LogRows;
use crate::schema::{EndpointRecord, HealthRecord, LossRecord, ReadingsRecord, SwallowedRecord, ThrottlingRecord};

/// The maximum number of lanes in one call, unless a single endpoint has more.
const LANES_PER_CALL: u64 = 32;

type Path<'a> = (&'a WorkspaceId, &'a EndpointId);

impl RedisStore {
    /// Reads those of a workspace's endpoints that exist, in the given order.
    pub(super) async fn read_endpoints(&self, workspace: &WorkspaceId, ids: &[EndpointId]) -> Result<Vec<Endpoint>> {
        let paths: Vec<_> = ids.iter().map(|id| (workspace, id)).collect();
        Ok(self.read_paths(&paths).await?.into_iter().map(|(_, endpoint)| endpoint).collect())
    }

    /// The same for endpoints of one call group.
    pub(super) async fn read_paths(&self, paths: &[Path<'_>]) -> Result<Vec<(WorkspaceId, Endpoint)>> {
        if paths.is_empty() {
            return Ok(Vec::new());
        }
        let paused = self.paused_among(paths).await?;
        let generations = self.generations_at(paths).await?;
        let lanes: Vec<u64> = generations.iter().map(|generations| generations.lane_count() as u64).collect();
        let (mut endpoints, mut start) = (Vec::with_capacity(paths.len()), 0);
        while start < paths.len() {
            let end = start + fitting_prefix(lanes[start..].iter().copied(), LANES_PER_CALL);
            let group = &paths[start..end];
            let read_again = || async { self.read_group(group, &self.generations_at(group).await?, &paused).await };
            match self.read_group(group, &generations[start..end], &paused).await? {
                Some(read) => endpoints.extend(read),
                None => endpoints.extend(retry_on_change(read_again).await?),
            }
            start = end;
        }
        Ok(endpoints)
    }

    /// The workspaces whose plan has no webhooks.
    async fn paused_among<'a>(&self, paths: &[Path<'a>]) -> Result<BTreeSet<&'a WorkspaceId>> {
        let workspaces: BTreeSet<_> = paths.iter().map(|(workspace, _)| *workspace).collect();
        let mut commands = Pipeline::with_capacity(workspaces.len());
        for workspace in &workspaces {
            commands.cmd("HGET").arg(self.keys.workspace(self.partition(workspace), workspace)).arg("plan");
        }
        let mut paused = BTreeSet::new();
        for (workspace, plan) in workspaces.into_iter().zip(self.connections.send_all(&commands).await?) {
            if !self.policy.plans.includes_webhooks(optional_string(plan)?.as_deref()) {
                paused.insert(workspace);
            }
        }
        Ok(paused)
    }

    /// Reads endpoints in one call. Returns `None` if the lane generations of one have changed in between.
    async fn read_group(
        &self,
        paths: &[Path<'_>],
        generations: &[Generations],
        paused: &BTreeSet<&WorkspaceId>,
    ) -> Result<Option<Vec<(WorkspaceId, Endpoint)>>> {
        let mut frame = self.frame();
        for ((workspace, endpoint), generations) in paths.iter().zip(generations) {
            generations.add_all_lanes(&mut frame, workspace, endpoint);
        }
        let replies = self.connections.run(&self.frame_call(&frame.sorted(), &ReadEndpoints {})).await?;
        let in_order_of_frame: BTreeSet<_> = paths.iter().map(|path| (self.partition(path.0), *path)).collect();
        let mut endpoints = BTreeMap::new();
        for ((_, path @ (workspace, id)), reply) in in_order_of_frame.into_iter().zip(replies) {
            match reply {
                OnLanes::Missing => {}
                OnLanes::Changed => return Ok(None),
                OnLanes::Done(reply) => {
                    let rows = self.log_rows(workspace, id);
                    endpoints.insert(path, read_endpoint(&rows, &reply, paused.contains(workspace), &self.policy)?);
                }
            }
        }
        Ok(Some(paths.iter().filter_map(|path| Some((path.0.clone(), endpoints.remove(path)?))).collect()))
    }
}

/// Reads the reply of `endpoint` for an endpoint that exists.
fn read_endpoint(rows: &LogRows<'_>, reply: &EndpointReply, is_paused: bool, policy: &Policy) -> Result<Endpoint> {
    let dropped = &reply.dropped;
    let record = EndpointRecord::decode_stored(&reply.record).ok_or_else(|| corrupt("an endpoint"))?;
    let disabled = if record.is_enabled == 1 {
        None
    } else {
        // The endpoint stays in its list. As after `manual`, this release does not enable it by itself.
        let reason = DisableReason::parse(&reply.disabled_reason).unwrap_or(DisableReason::Manual);
        Some(Disabled { reason, at_ms: reply.disabled_ms })
    };
    let config = stored_config::decode(rows.encryption, rows.workspace, rows.endpoint, &reply.config)?;
    let row = |text: &str| if text.is_empty() { Ok(None) } else { rows.decode_numbered(text).map(|(_, row)| row) };
    let mut quota_shares = Vec::new();
    if disabled.is_some_and(|disabled| disabled.reason == DisableReason::Quota) {
        quota_shares = read_shares(&reply.quota_shares, record.enable_epoch).unwrap_or_default();
    }
    let throttling = optional_record::<ThrottlingRecord>(&reply.throttling, "the 429s of an endpoint")?;
    let loss = optional_record::<LossRecord>(&reply.loss, "a count of lost events")?.filter(|loss| loss.events > 0);
    let swallowed = optional_record::<SwallowedRecord>(&reply.swallowed, "a period of swallowed events")?;
    let rules = BacklogRules::from(&reply.rules);
    Ok(Endpoint {
        id: rows.endpoint.clone(),
        dropped: DroppedSummary {
            discarded: dropped.discarded,
            gone: dropped.gone,
            ..DroppedSummary::new(dropped.events, known(dropped.oldest_ms), rules.dropped_retention)
        },
        on_exhausted: config.on_exhausted.unwrap_or(policy.on_exhausted),
        config: Arc::unwrap_or_clone(config),
        paused: is_paused,
        disabled,
        enable_epoch: record.enable_epoch,
        health: read_health(&reply.health, record.counted_failures)?,
        next_probe_ms: known(reply.next_probe_ms),
        backlog_events: reply.waiting_events,
        spill: reply.spill.as_ref().map(Spill::from),
        rules,
        oldest_ms: known(reply.oldest_ms),
        last_attempt: row(&reply.last_attempt)?,
        last_test: row(&reply.last_test)?,
        has_retrying_lane: reply.has_retrying_lane,
        is_replaying: reply.is_replaying,
        quota_shares,
        throttling: throttling
            .map(|record| Throttling {
                at_ms: record.at_ms,
                pause_ms: record.pause_ms,
                halvings: record.halvings,
                provoked_ms: record.provoked_ms,
                has_dropped: record.has_dropped == 1,
            })
            .unwrap_or_default(),
        loss: loss.map(|LossRecord { events, since_ms, last_ms, epoch, is_told, copies, last_seq, unarchived }| Loss {
            unarchived,
            events,
            copies,
            since_ms,
            last_ms,
            last_seq,
            epoch,
            is_told: is_told == 1,
        }),
        swallowed: swallowed.map(|SwallowedRecord { since_ms, until_ms, last_ms, warned_ms, resent_ms }| Swallowed {
            since_ms,
            until_ms,
            last_ms,
            warned_ms,
            resent_ms,
        }),
    })
}

/// Reads a record that an endpoint may lack. `what` names it in the error.
fn optional_record<R: Record>(stored: &[u8], what: &str) -> Result<Option<R>> {
    if stored.is_empty() {
        return Ok(None);
    }
    R::decode_stored(stored).map(Some).ok_or_else(|| corrupt(what))
}

/// Reads the field `quota_shares`. `None` if it is missing, or is that of an earlier disabling.
fn read_shares(text: &str, enable_epoch: u64) -> Option<Vec<(EndpointId, u32)>> {
    let mut words = text.split(' ');
    if words.next()?.parse() != Ok(enable_epoch) {
        return None;
    }
    let mut shares = Vec::new();
    while let Some(id) = words.next() {
        shares.push((EndpointId::trusted(id), words.next()?.parse().ok()?));
    }
    shares.sort();
    Some(shares)
}

pub(super) fn read_progress(reply: &ProgressReply) -> Result<Progress> {
    let readings = optional_record::<ReadingsRecord>(&reply.readings, "the readings of a backlog")?;
    Ok(Progress {
        readings: readings.map(|it| {
            [
                Reading { at_ms: it.older_ms, last_seq: it.older_seq, waiting: it.older_waiting },
                Reading { at_ms: it.newer_ms, last_seq: it.newer_seq, waiting: it.newer_waiting },
            ]
        }),
        now: Reading { at_ms: reply.now_ms, last_seq: reply.last_seq, waiting: reply.waiting },
        longest_lane: reply.longest_lane,
        newest_ms: known(reply.newest_ms),
        limit_drop_ms: known(reply.limit_drop_ms),
    })
}

/// Scripts return 0 for a time that does not exist.
fn known(at_ms: u64) -> Option<u64> {
    (at_ms > 0).then_some(at_ms)
}

fn read_health(record: &[u8], counted_failures: u32) -> Result<Health> {
    if record.is_empty() {
        return Ok(Health { counted_failures, ..Health::default() });
    }
    let health = HealthRecord::decode_stored(record).ok_or_else(|| corrupt("the health of an endpoint"))?;
    let trials =
        Trials { witness: lane_number(&health.witness), not_before_ms: health.trial_ms, wait_ms: health.trial_wait_ms };
    let probe = Probe {
        lane: lane_number(&health.prober),
        not_before_ms: health.not_before_ms,
        trials: (health.trial_ms > 0).then_some(trials),
    };
    let last_failure = LastFailure {
        at_ms: health.last_failure_ms,
        awaits_delivery: health.awaits_delivery == 1,
        charged: lane_number(&health.charged),
    };
    let is_throttled = health.steady_until_ms > 0 && health.start_failures == 0;
    let has_exact_pace = health.start_per_minute.div_ceil(60) == health.start_pace;
    let ramp = Ramp {
        per_minute: if has_exact_pace { health.start_per_minute } else { 60 * health.start_pace },
        delivered: health.start_delivered,
        steady_until_ms: health.steady_until_ms,
        reason: if is_throttled {
            RampReason::Throttled { refused_per_minute: health.refused_per_minute }
        } else {
            RampReason::Enabled { halvings: health.start_failures }
        },
    };
    Ok(Health {
        counted_failures,
        probe: (health.is_probing == 1).then_some(probe),
        last_failure: (health.last_failure_ms > 0).then_some(last_failure),
        failed_recoveries: health.failed_recoveries,
        pace: Pace {
            interval_us: health.interval_us,
            burst: health.burst,
            taken_until_us: health.taken_until_us,
            ramp: (ramp.per_minute > 0).then_some(ramp),
        },
    })
}

/// Reads `<generation>.<index>`.
fn lane_number(id: &str) -> Option<LaneNumber> {
    let (generation, index) = id.split_once('.')?;
    Some((generation.parse().ok()?, index.parse().ok()?))
}
