//! Records the outcomes of attempts, and reads the next events of their lanes.
//!
//! Deliveries go to the script `commit_deliveries`, which is the fast path. Batches and other outcomes go
//! to `commit` or `commit_failures` at the same time, and so do afterwards the deliveries that it leaves out. If a step fails,
//! the caller repeats the whole group. What was committed before then has the same result again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::health::FailureScope;
use recadero_core::attempts::health::outage::Evidence;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::LaneId;
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, CommitResult, LeaseStore as _, NextStep, ReadAhead};
use recadero_core::store::records::{Config, DURATION_BUCKETS_MS};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use super::followers::batch_of;
use super::next_events::events_to_read;
use super::scripts::{Attempted, CommitDeliveries, CommitFailures, CommitSuccesses, CommitsReply, MoveOldRows};
use super::token_bytes;
use crate::RedisStore;
use crate::connection::ScriptCall;
use crate::connection::reply::{bytes, corrupt};
use crate::encoding::record::{Record, packed};
use crate::schema::constants::{DISABLED_EXHAUSTED, KEPT_EXCUSED, KEPT_PROVOKED};
use crate::schema::{
    AttemptRecord, CommitArguments, CommitReply, DeliveryArguments, EvidenceCode, LeaseReply, OutcomeCode, ScopeCode,
    Step,
};
use crate::scripts::Call;
use crate::scripts::frame::{Frame, Layout};

impl RedisStore {
    /// Commits outcomes of different lanes.
    pub(crate) async fn commit_group(&self, commits: &[Commit]) -> Result<Vec<CommitResult>> {
        // What happens to an endpoint depends on the order of its outcomes, so they stay in one call.
        let is_plain = |commit: &Commit| {
            self.tries_fast_paths
                && commit.outcome == Outcome::Delivered
                && commit.row.batch.is_none()
                && !commit.is_swallowed()
        };
        let off_fast_path: Vec<&LaneId> = commits.iter().filter(|it| !is_plain(it)).map(|it| &it.lane).collect();
        let (others, plain): (Vec<usize>, Vec<usize>) = (0..commits.len())
            .partition(|position| off_fast_path.iter().any(|lane| lane.endpoint == commits[*position].lane.endpoint));
        let (mut committed, more) =
            try_join(self.commit_deliveries(commits, &plain), self.commit_others(commits, others)).await?;
        let left_out = missing(plain, &committed);
        committed.extend(more);
        committed.extend(self.commit_others(commits, left_out).await?);
        self.next_leases(commits, committed.into_values().collect()).await
    }

    /// Commits those at these positions that fit the fast path, which are most of all outcomes.
    async fn commit_deliveries(&self, commits: &[Commit], positions: &[usize]) -> Result<Committed> {
        let delivery = |commit: &&Commit| {
            let CommitArguments {
                attempt, ended_ago_ms, duration_bucket, body_bytes, wants_next, events_to_read, ..
            } = commit_arguments(commit, &self.policy);
            DeliveryArguments {
                delivered: attempt,
                ended_ago_ms,
                duration_bucket,
                body_bytes,
                wants_next,
                events_to_read,
            }
        };
        let call = |frame: &Frame<'_>, commits: &[&Commit]| {
            let Layout { keys, lanes: places, .. } = frame.layout(CommitDeliveries::script(), &self.keys);
            let (deliveries, rows) =
                (packed(commits.iter().map(delivery)), commits.iter().map(|it| self.row_of(it)).collect());
            ScriptCall::with(self.context(), keys, &CommitDeliveries { places, deliveries, rows })
        };
        self.run_commits(commits, positions, call).await
    }

    /// Commits those at these positions with one script. `call` gets them in the order of their frame.
    async fn run_commits(
        &self,
        group: &[Commit],
        positions: &[usize],
        call: impl FnOnce(&Frame<'_>, &[&Commit]) -> ScriptCall<CommitsReply>,
    ) -> Result<Committed> {
        if positions.is_empty() {
            return Ok(Committed::new());
        }
        let (frame, order) = self.lanes_in_order(positions, |position| &group[*position].lane);
        let positions: Vec<usize> = order.into_iter().map(|index| positions[index]).collect();
        let commits: Vec<&Commit> = positions.iter().map(|position| &group[*position]).collect();
        let CommitsReply { results, long_logs, now_ms, next_events, next_bodies } =
            self.connections.run(&call(&frame, &commits)).await?;
        if !long_logs.is_empty() {
            self.move_old_rows(long_logs.iter().filter_map(|position| Some(&commits.get(position - 1)?.lane))).await;
        }
        let next_events = self.read_next_events(&commits, next_events, next_bodies)?;
        let mut committed = Committed::new();
        for ((position, reply), next_events) in positions.iter().zip(results).zip(next_events) {
            if let Some(lane) = CommittedLane::decode_if_any(&reply)? {
                committed.insert(*position, CommittedLane { now_ms, next_events, ..lane });
            }
        }
        Ok(committed)
    }

    /// The row for the attempts log.
    fn row_of(&self, commit: &Commit) -> Bytes {
        self.log_rows(&commit.lane.workspace, &commit.lane.endpoint).encode(&commit.row, commit.seq).into()
    }

    /// Moves the old rows of attempts logs. If that fails, the next commit or maintenance does it.
    async fn move_old_rows(&self, lanes: impl Iterator<Item = &LaneId>) {
        let mut frame = self.frame();
        lanes.for_each(|lane| frame.add_endpoint(&lane.workspace, &lane.endpoint));
        let call = self.frame_call(&frame.sorted(), &MoveOldRows {});
        if let Err(error) = self.connections.run(&call).await {
            tracing::debug!(%error, "could not move old rows of attempts logs");
        }
    }

    /// Commits the outcomes at these positions, whatever they are.
    async fn commit_others(&self, commits: &[Commit], positions: Vec<usize>) -> Result<Committed> {
        let mut committed = Committed::new();
        let is_trouble = |commit: &Commit| matches!(commit.outcome, Outcome::Failed(_)) || commit.is_swallowed();
        if !positions.iter().any(|position| is_trouble(&commits[*position])) {
            committed = self.commit_with(|outcomes| CommitSuccesses { outcomes }, commits, &positions).await?;
        }
        // That script leaves out deliveries to disabled endpoints, which enable them.
        let left_out = missing(positions, &committed);
        committed.extend(self.commit_with(|outcomes| CommitFailures { outcomes }, commits, &left_out).await?);
        Ok(committed)
    }

    async fn commit_with<C: Call<Reply = CommitsReply>>(
        &self,
        script: fn(Vec<Attempted>) -> C,
        commits: &[Commit],
        positions: &[usize],
    ) -> Result<Committed> {
        let attempted = |commit: &&Commit| Attempted {
            request: commit_arguments(commit, &self.policy).to_bytes(),
            row: self.row_of(commit),
            batch: batch_of(commit),
        };
        let call = |frame: &Frame<'_>, commits: &[&Commit]| {
            self.frame_call(frame, &script(commits.iter().map(attempted).collect()))
        };
        self.run_commits(commits, positions, call).await
    }

    /// Adds the events to the leases that commits have returned.
    async fn next_leases(&self, commits: &[Commit], committed: Vec<CommittedLane>) -> Result<Vec<CommitResult>> {
        let leases = commits.iter().zip(&committed);
        let versions = leases.filter_map(|(commit, lane)| Some((commit, lane.lease.as_ref()?.config_version)));
        let configs = self.changed_configs(&versions.collect::<Vec<_>>()).await?;
        let mut results = Vec::with_capacity(commits.len());
        for (commit, lane) in commits.iter().zip(committed) {
            let next_step = match lane.lease {
                None => lane.next_step()?,
                Some(lease) => {
                    let config = configs.iter().find(|(lane, _)| **lane == commit.lane);
                    let config = config.map_or_else(|| Some(commit.config.clone()), |(_, config)| config.clone());
                    let events = lane.next_events.as_ref().unwrap_or(&commit.read_ahead);
                    match events.get(lease.attempt.seq).zip(config) {
                        Some(((event, read_ahead), config)) => {
                            let lease = lease.into_lease(&commit.lane, commit.token, config, event, read_ahead);
                            NextStep::Next(Box::new(lease))
                        }
                        None => self.claim_next(commit).await?,
                    }
                }
            };
            results.push(CommitResult {
                next_step,
                disabled: lane.result.is_disabled != 0,
                exhausted: lane.result.is_disabled == DISABLED_EXHAUSTED,
                dropped: lane.result.is_dropped == 1,
                recovered: lane.result.is_recovered == 1,
                excused: lane.result.is_dropped == KEPT_EXCUSED,
                provoked: lane.result.is_dropped == KEPT_PROVOKED,
            });
        }
        Ok(results)
    }

    /// Claims a lane again whose next event is not among those that were read ahead, or could not be read. The token
    /// already has the lease.
    async fn claim_next(&self, commit: &Commit) -> Result<NextStep> {
        let request = ClaimRequest {
            lane: commit.lane.clone(),
            token: commit.token,
            config: Some(commit.config.clone()),
            takeover_until_ms: 0,
        };
        let mut claims = match self.claim_lanes(&[request], &mut [None]).await {
            // The commit has succeeded all the same. The next claim of the lane reports the cause.
            Err(StoreError::Refused(_)) => {
                return self.give_back(&[(commit.lane.clone(), commit.token)]).await.map(|()| NextStep::Ready);
            }
            claims => claims?,
        };
        Ok(match claims.pop() {
            Some(Claim::Leased(lease)) => NextStep::Next(lease),
            Some(Claim::Held) => NextStep::Held,
            Some(Claim::Unavailable | Claim::Waiting(_)) | None => NextStep::Ready,
        })
    }

    /// Reads the configurations that have changed since the last lease. One that cannot be decrypted is `None`.
    async fn changed_configs<'a>(
        &self,
        leased: &[(&'a Commit, u64)],
    ) -> Result<Vec<(&'a LaneId, Option<Arc<Config>>)>> {
        let changed: Vec<&LaneId> = leased
            .iter()
            .filter(|(commit, version)| *version != commit.config.version)
            .map(|(commit, _)| &commit.lane)
            .collect();
        if changed.is_empty() {
            return Ok(Vec::new());
        }
        let mut commands = Pipeline::with_capacity(changed.len());
        for lane in &changed {
            let key = self.keys.configs(self.partition(&lane.workspace), &lane.workspace);
            commands.cmd("HGET").arg(key).arg(lane.endpoint.as_str());
        }
        let replies = self.connections.send_all(&commands).await?;
        // The endpoint may have been deleted since the commit.
        let found = changed.into_iter().zip(replies).filter(|(_, reply)| *reply != Value::Nil);
        found.map(|(lane, reply)| Ok((lane, self.read_config(lane, &bytes(reply)?).ok()))).collect()
    }
}

/// The results of commits, by their positions in the group.
type Committed = BTreeMap<usize, CommittedLane>;

/// The positions that have no result.
fn missing(mut positions: Vec<usize>, committed: &Committed) -> Vec<usize> {
    positions.retain(|position| !committed.contains_key(position));
    positions
}

/// What the script returns for a commit.
struct CommittedLane {
    result: CommitReply,
    /// The lease for the next event.
    lease: Option<LeaseReply>,
    /// The events from that one on, if they were read.
    next_events: Option<ReadAhead>,
    /// The store's time.
    now_ms: u64,
}

impl CommittedLane {
    /// Reads a reply. An empty one means that nothing was committed.
    fn decode_if_any(mut reply: &[u8]) -> Result<Option<Self>> {
        if reply.is_empty() {
            return Ok(None);
        }
        let mut decode = || {
            let result = CommitReply::decode(&mut reply)?;
            let has_lease = result.step == Step::Next as u8;
            let lease = if has_lease { Some(LeaseReply::decode(&mut reply)?) } else { None };
            Some(Self { result, lease, next_events: None, now_ms: 0 })
        };
        decode().map(Some).ok_or_else(|| corrupt("the result of a commit"))
    }

    fn next_step(&self) -> Result<NextStep> {
        match Step::from_code(self.result.step) {
            Some(Step::Idle) => Ok(NextStep::Idle),
            Some(Step::Ready) => Ok(NextStep::Ready),
            Some(Step::Waiting) => {
                let at_ms = self.result.retry_at_ms;
                Ok(NextStep::Waiting { at_ms, wait: Duration::from_millis(at_ms.saturating_sub(self.now_ms)) })
            }
            Some(Step::Held) => Ok(NextStep::Held),
            Some(Step::Lost) => Ok(NextStep::Lost),
            Some(Step::Gone) => Ok(NextStep::Gone),
            Some(Step::Next) | None => Err(corrupt("the result of a commit")),
        }
    }
}

fn commit_arguments(commit: &Commit, policy: &Policy) -> CommitArguments {
    let (is_last_attempt, retry_delay) = match commit.next {
        AfterFailure::RetryAfter(delay) => (false, delay),
        AfterFailure::Drop | AfterFailure::Hold => (true, Duration::ZERO),
    };
    let outcome = match commit.outcome {
        Outcome::Failed(_) => OutcomeCode::Failed,
        Outcome::Delivered => OutcomeCode::Delivered,
        Outcome::Skipped(_) => OutcomeCode::Skipped,
    };
    let scope = match commit.scope(policy) {
        _ if commit.is_channel_busy() => ScopeCode::BusyChannel,
        FailureScope::Event => ScopeCode::Event,
        FailureScope::Endpoint => ScopeCode::Endpoint,
        FailureScope::Gone => ScopeCode::Gone,
        FailureScope::TokenServer => ScopeCode::TokenServer,
    };
    let evidence = match commit.evidence() {
        Evidence::None => EvidenceCode::None,
        Evidence::Weak => EvidenceCode::Weak,
        Evidence::Conclusive => EvidenceCode::Conclusive,
    };
    let is_429 = commit.pause_after_429().is_some();
    let first_provoked_wait_ms = if is_429 { millis(commit.first_provoked_wait()) } else { 0 };
    let duration_ms = commit.row.duration_ms;
    let bucket = DURATION_BUCKETS_MS.iter().take_while(|bound_ms| duration_ms > **bound_ms).count();
    CommitArguments {
        attempt: AttemptRecord {
            token: token_bytes(commit.token),
            seq: commit.seq,
            retry_cycle: commit.retry_cycle,
            number: commit.attempt,
        },
        enable_epoch: commit.enable_epoch,
        outcome: outcome as u8,
        scope: scope as u8,
        evidence: evidence as u8,
        retry_after_ms: commit.retry_after.map_or(0, millis),
        is_429: is_429.into(),
        first_provoked_wait_ms: u16::try_from(first_provoked_wait_ms).unwrap_or(u16::MAX),
        is_swallowed: commit.is_swallowed().into(),
        is_last_attempt: is_last_attempt.into(),
        holds: (commit.next == AfterFailure::Hold).into(),
        retry_delay_ms: millis(retry_delay),
        repeat_delay_ms: millis(commit.repeat_delay(policy)),
        spread_ms: millis(commit.spread),
        ended_ago_ms: millis(commit.ended_ago),
        duration_bucket: u8::try_from(bucket).expect("there are few buckets"),
        body_bytes: u32::try_from(commit.body_bytes).unwrap_or(u32::MAX),
        wants_next: commit.wants_next.into(),
        events_to_read: events_to_read(commit),
        config_version: commit.config.version,
    }
}
