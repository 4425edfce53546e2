//! Records the outcomes of attempts, and reads the next events of their lanes.
//!
//! A group of deliveries goes to the script `commit_deliveries`, which is short and covers the usual case. Commits that
//! it leaves out, and groups with a batch or another outcome, go to `commit` or `commit_failures`. If a later step fails, the caller
//! repeats the whole group. What was committed before then has the same result again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::decide::attempt::Outcome;
use recadero_core::decide::health::outage::Evidence;
use recadero_core::decide::health::{FailureScope, failure_scope};
use recadero_core::decide::ids::LaneId;
use recadero_core::decide::policy::Policy;
use recadero_core::decide::retry::AfterFailure;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, CommitResult, LeaseStore as _, NextStep};
use recadero_core::store::records::{Config, DURATION_BUCKETS_MS};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use crate::connection::ScriptCall;
use crate::event_reader::HeadRequest;
use crate::lease::token_bytes;
use crate::record::Record;
use crate::reply::{array, array_of, bytes, corrupt, number, small_number};
use crate::schema::constants::{DISABLED_EXHAUSTED, KEPT_EXCUSED};
use crate::schema::{
    AttemptRecord, CommitArguments, CommitReply, DeliveryArguments, EvidenceCode, LeaseReply, OutcomeCode, ScopeCode,
    Step,
};
use crate::scripts::Script;
use crate::{RedisStore, followers, frame, scripts};

impl RedisStore {
    /// Commits outcomes of different lanes.
    pub(super) async fn commit_group(&self, commits: &[Commit]) -> Result<Vec<CommitResult>> {
        let mut committed = self.commit_deliveries(commits).await?;
        if committed.iter().any(Option::is_none) {
            self.commit_others(commits, &mut committed).await?;
        }
        self.next_leases(commits, committed.into_iter().flatten().collect()).await
    }

    /// Commits usual deliveries, which are most of all outcomes. The result is `None` for others. If the group has a
    /// batch or an outcome other than a delivery, this leaves all of it to the next script, so that one call is enough.
    async fn commit_deliveries(&self, commits: &[Commit]) -> Result<Vec<Option<CommittedLane>>> {
        if commits.iter().any(|commit| commit.outcome != Outcome::Delivered || commit.row.batch.is_some()) {
            return Ok(commits.iter().map(|_| None).collect());
        }
        let commits: Vec<&Commit> = commits.iter().collect();
        let mut call = self.deliveries_call(&commits);
        self.add_rows(&mut call, &commits);
        let (results, _) = self.run_commits(&call, &commits).await?;
        results.into_iter().map(|reply| CommittedLane::decode_if_any(&bytes(reply)?)).collect()
    }

    /// A call of the script `commit_deliveries`, without the rows.
    fn deliveries_call(&self, commits: &[&Commit]) -> ScriptCall {
        let lane_key_count = 3 * commits.len();
        let (mut keys, mut shared_keys, mut records) = (Vec::with_capacity(lane_key_count), Vec::new(), Vec::new());
        let mut share = |key: String| {
            shared_keys.push(key);
            frame::number(lane_key_count + shared_keys.len())
        };
        let (mut partitions, mut workspaces) = (BTreeMap::new(), BTreeMap::new());
        for commit in commits {
            let LaneId { workspace, generation, index, .. } = &commit.lane;
            let (partition, lane_id) = (self.partition(workspace), format!("{generation}.{index}"));
            keys.extend(self.keys.of_delivery(partition, &commit.lane, &lane_id));
            let partition_at = *partitions.entry(partition).or_insert_with(|| {
                let position = share(self.keys.partition(partition));
                share(self.keys.of_partition(partition, "due_healthy"));
                share(self.keys.of_partition(partition, "journal"));
                position
            });
            let workspace_at =
                *workspaces.entry(workspace).or_insert_with(|| share(self.keys.workspace(partition, workspace)));
            let CommitArguments { attempt, ended_ago_ms, duration_bucket, body_bytes, wants_next, .. } =
                commit_arguments(commit, &self.policy);
            let delivery = DeliveryArguments {
                attempt,
                ended_ago_ms,
                duration_bucket,
                body_bytes,
                wants_next,
                partition_at,
                workspace_at,
                lane_id,
            };
            delivery.encode(&mut records);
        }
        keys.extend(shared_keys);
        let arguments = vec![self.now(), self.policy_argument(), records.into()];
        ScriptCall { script: &scripts::COMMIT_DELIVERIES, keys, arguments }
    }

    /// Runs a script for commits in this order. Returns its results, and the store's time.
    async fn run_commits(&self, call: &ScriptCall, commits: &[&Commit]) -> Result<(Vec<Value>, u64)> {
        let [results, long_logs, now_ms] = array_of(self.connections.run(call).await?)?;
        let long_logs = array(long_logs)?.into_iter().map(small_number).collect::<Result<Vec<_>>>()?;
        if !long_logs.is_empty() {
            let lanes = long_logs.iter().filter_map(|position| commits.get(*position as usize - 1));
            self.move_old_rows(lanes.map(|commit| &commit.lane)).await;
        }
        Ok((array(results)?, number(now_ms)?))
    }

    /// Adds the rows for the attempts logs.
    fn add_rows(&self, call: &mut ScriptCall, commits: &[&Commit]) {
        for commit in commits {
            call.arg(self.log_rows(&commit.lane.workspace, &commit.lane.endpoint).encode(&commit.row, commit.seq));
        }
    }

    /// Moves the old rows of attempts logs. If that fails, the next commit or maintenance does it.
    async fn move_old_rows(&self, lanes: impl Iterator<Item = &LaneId>) {
        let mut frame = self.frame();
        lanes.for_each(|lane| frame.add_endpoint(&lane.workspace, &lane.endpoint));
        let call = self.call(&scripts::MOVE_OLD_ROWS, &frame.sorted());
        if let Err(error) = self.connections.run(&call).await {
            tracing::debug!(%error, "could not move old rows of attempts logs");
        }
    }

    /// Commits the outcomes that have no result yet.
    async fn commit_others(&self, commits: &[Commit], committed: &mut [Option<CommittedLane>]) -> Result<()> {
        if !commits.iter().any(|commit| matches!(commit.outcome, Outcome::Failed(_))) {
            self.commit_with(&scripts::COMMIT, commits, committed).await?;
        }
        // That script leaves out deliveries to disabled endpoints, which enable them.
        if committed.iter().any(Option::is_none) {
            self.commit_with(&scripts::COMMIT_FAILURES, commits, committed).await?;
        }
        Ok(())
    }

    async fn commit_with(
        &self,
        script: &'static Script,
        commits: &[Commit],
        committed: &mut [Option<CommittedLane>],
    ) -> Result<()> {
        let others: Vec<_> = (0..commits.len()).filter(|position| committed[*position].is_none()).collect();
        let (frame, order) = self.lanes_in_order(&others, |position| &commits[*position].lane);
        let mut call = self.call(script, &frame);
        let in_order: Vec<&Commit> = order.iter().map(|other| &commits[others[*other]]).collect();
        // The records come first, but name the positions of the batches.
        let (records_at, mut records) = (call.arguments.len(), Vec::new());
        self.add_rows(call.arg(Vec::new()), &in_order);
        for commit in &in_order {
            let batch_at = followers::add_batch(&mut call, commit);
            CommitArguments { batch_at, ..commit_arguments(commit, &self.policy) }.encode(&mut records);
        }
        call.arguments[records_at] = records.into();
        let (results, now_ms) = self.run_commits(&call, &in_order).await?;
        for (other, reply) in order.into_iter().zip(results) {
            let lane = CommittedLane::decode_if_any(&bytes(reply)?)?;
            committed[others[other]] = lane.map(|lane| CommittedLane { now_ms, ..lane });
        }
        Ok(())
    }

    /// Adds the events to the leases that commits have returned.
    async fn next_leases(&self, commits: &[Commit], committed: Vec<CommittedLane>) -> Result<Vec<CommitResult>> {
        let (mut heads, mut unread, mut versions) = (Vec::with_capacity(commits.len()), Vec::new(), Vec::new());
        for (commit, lane) in commits.iter().zip(&committed) {
            let Some(lease) = &lane.lease else {
                heads.push(None);
                continue;
            };
            let head = commit.read_ahead.get(lease.attempt.seq);
            if head.is_none() {
                unread.push(HeadRequest {
                    lane: &commit.lane,
                    seq: lease.attempt.seq,
                    position: lease.kept_events,
                    // The followers of a batch are read when they are leased.
                    waiting_events: if commit.row.batch.is_some() { 1 } else { lease.waiting_events },
                    body_bytes: commit.body_bytes,
                    read_before: commit.read_ahead.events_read(),
                });
            }
            versions.push((commit, lease.config_version));
            heads.push(head);
        }
        let mut read = self.read_heads(&unread).await?.into_iter();
        let configs = self.changed_configs(versions.into_iter()).await?;
        let mut results = Vec::with_capacity(commits.len());
        for ((commit, lane), head) in commits.iter().zip(committed).zip(heads) {
            let next_step = match lane.lease {
                None => lane.next_step()?,
                Some(lease) => {
                    let config = configs.iter().find(|(lane, _)| **lane == commit.lane);
                    let config = config.map_or_else(|| Some(commit.config.clone()), |(_, config)| config.clone());
                    match head.or_else(|| read.next().flatten()).zip(config) {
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
            });
        }
        Ok(results)
    }

    /// Claims a lane again whose next event moved in its queue before it was read, or could not be read. The token
    /// already has the lease.
    async fn claim_next(&self, commit: &Commit) -> Result<NextStep> {
        let request = ClaimRequest {
            lane: commit.lane.clone(),
            token: commit.token,
            config: Some(commit.config.clone()),
            takeover_until_ms: 0,
        };
        let mut claims = match self.claim_lanes(&[request]).await {
            // The commit has succeeded all the same. The next claim of the lane reports the cause.
            Err(StoreError::Refused(_)) => {
                return self.give_back(&commit.lane, commit.token).await.map(|()| NextStep::Ready);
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
        leased: impl Iterator<Item = (&'a Commit, u64)>,
    ) -> Result<Vec<(&'a LaneId, Option<Arc<Config>>)>> {
        let changed: Vec<&LaneId> = leased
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

/// What the script returns for a commit.
struct CommittedLane {
    result: CommitReply,
    /// The lease for the next event.
    lease: Option<LeaseReply>,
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
            Some(Self { result, lease, now_ms: 0 })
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
    let scope = match failure_scope(commit.outcome, commit.row.status, policy.gone) {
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
        is_last_attempt: is_last_attempt.into(),
        holds: (commit.next == AfterFailure::Hold).into(),
        retry_delay_ms: millis(retry_delay),
        repeat_delay_ms: millis(commit.repeat_delay(policy)),
        ended_ago_ms: millis(commit.ended_ago),
        duration_bucket: u8::try_from(bucket).expect("there are few buckets"),
        body_bytes: u32::try_from(commit.body_bytes).unwrap_or(u32::MAX),
        wants_next: commit.wants_next.into(),
        config_version: commit.config.version,
        batch_at: 0,
    }
}
