//! Finds due lanes and leases them. `commit` records the outcomes.

mod commit;
mod followers;
mod next_events;
pub(crate) mod scripts;

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::try_join_all;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::LaneId;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::lease::{
    CachedConfig, Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Follower, LEASE_MARGIN, Lease, LeaseStore,
    Pool, Postponement, ReadAhead, Token,
};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Config;

use self::scripts::{ClaimCode, ClaimLanes, ClaimReply, DueSetReply, FindDue, GiveBack, Postpone, Renew};
use crate::RedisStore;
use crate::connection::ScriptCall;
use crate::connection::reply::corrupt;
use crate::encoding::record::Record;
use crate::encoding::stored_config;
use crate::lanes::event::StoredEvent;
use crate::replication::watch::WATCH_EVERY;
use crate::schema::constants::HEALTHY;
use crate::schema::{AttemptRecord, ClaimArguments, LeaseReply};
use crate::scripts::Call as _;
use crate::scripts::arguments::Digits;
use crate::scripts::frame::{Frame, Layout};
use crate::scripts::replies::Pairs;

/// The maximum number of lanes in one call. Larger groups take several.
const LANES_PER_CALL: usize = 128;

#[async_trait]
impl LeaseStore for RedisStore {
    async fn due(&self, queries: &[DueQuery]) -> Result<Vec<Vec<Due>>> {
        let find = async {
            let calls = self.call_groups(queries, |query| query.partition).map(|queries| self.find_due(queries));
            let calls: Vec<_> = calls.collect();
            Ok(try_join_all(calls).await?.into_iter().flatten().collect())
        };
        self.timed(StoreOperation::Due, find).await
    }

    async fn claim(&self, requests: &[ClaimRequest], cache: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>> {
        self.timed(StoreOperation::Claim, self.claim_lanes(requests, cache)).await
    }

    async fn renew(&self, lease: &Lease, timeout: Duration) -> Result<bool> {
        let renew = Renew { attempt: attempt_of(lease).to_bytes(), duration_ms: millis(timeout + LEASE_MARGIN) };
        self.timed(StoreOperation::Renew, self.connections.run(&self.lane_call(&lease.lane, &renew))).await
    }

    async fn lease_followers(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        self.timed(StoreOperation::LeaseFollowers, self.extend_lease(lease, limits)).await
    }

    async fn commit(&self, commits: &[Commit]) -> Result<Vec<CommitResult>> {
        let commit = async {
            let mut results = Vec::with_capacity(commits.len());
            for commits in distinct_lanes(commits, |commit| &commit.lane) {
                let mut commits = Cow::Borrowed(commits);
                if self.is_primary_doubted(&commits[0].lane).await? {
                    commits.to_mut().iter_mut().for_each(|commit| commit.wants_next = false);
                }
                results.extend(self.commit_group(&commits).await?);
            }
            Ok(results)
        };
        self.timed(StoreOperation::Commit, commit).await
    }

    async fn give_back(&self, leases: &[(LaneId, Token)]) -> Result<()> {
        for leases in distinct_lanes(leases, |(lane, _)| lane) {
            let (frame, order) = self.lanes_in_order(leases, |(lane, _)| lane);
            let tokens = order.iter().map(|at| Bytes::copy_from_slice(&token_bytes(leases[*at].1))).collect();
            let call = self.frame_call(&frame, &GiveBack { tokens });
            self.timed(StoreOperation::GiveBack, self.connections.run(&call)).await?;
        }
        Ok(())
    }

    async fn postpone(&self, leases: &[(LaneId, Token)], how: Postponement) -> Result<Vec<bool>> {
        let mut waits = Vec::with_capacity(leases.len());
        for leases in distinct_lanes(leases, |(lane, _)| lane) {
            let (frame, order) = self.lanes_in_order(leases, |(lane, _)| lane);
            let tokens = order.iter().map(|at| Bytes::copy_from_slice(&token_bytes(leases[*at].1))).collect();
            let call = self.frame_call(
                &frame,
                &Postpone { tokens, wait_ms: millis(how.wait), may_lose_events: how.may_lose_events },
            );
            let replies = self.timed(StoreOperation::GiveBack, self.connections.run(&call)).await?;
            let mut replies: Vec<_> = order.into_iter().zip(replies).collect();
            replies.sort_unstable();
            waits.extend(replies.into_iter().map(|(_, waits)| waits));
        }
        Ok(waits)
    }
}

impl RedisStore {
    /// Lets claims and commits take their general paths instead of the fast path. Tests compare the data that both leave.
    #[must_use]
    pub fn without_fast_paths(self) -> Self {
        Self { tries_fast_paths: false, ..self }
    }

    async fn find_due(&self, queries: &[DueQuery]) -> Result<Vec<Vec<Due>>> {
        let key = |query: &DueQuery| match query.pool {
            Pool::Healthy => self.partition_key(query.partition, "due_healthy"),
            Pool::Suspect => self.partition_key(query.partition, "due_suspect"),
        };
        let limits = queries.iter().map(|query| Digits(query.limit as u64)).collect();
        let reply =
            self.connections.run(&self.call(&FindDue { sets: queries.iter().map(key).collect(), limits })).await?;
        let due = |(name, due_ms): (String, u64)| {
            let lane = LaneId::parse(&name).ok_or_else(|| corrupt("the name of a lane"))?;
            Ok(Due { lane, due_ms, late_ms: reply.now_ms.saturating_sub(due_ms) })
        };
        let mut found = vec![Vec::new(); queries.len()];
        for DueSetReply { position, members: Pairs(members) } in reply.sets {
            found[position - 1] = members.into_iter().map(due).collect::<Result<_>>()?;
        }
        Ok(found)
    }

    pub(super) async fn claim_lanes(
        &self,
        requests: &[ClaimRequest],
        cache: &mut [Option<CachedConfig>],
    ) -> Result<Vec<Claim>> {
        let mut claims = Vec::with_capacity(requests.len());
        for requests in distinct_lanes(requests, |request| &request.lane) {
            let cache = &mut cache[claims.len()..];
            claims.extend(self.claim_group(requests, cache).await?);
        }
        Ok(claims)
    }

    async fn claim_group(&self, requests: &[ClaimRequest], cache: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>> {
        if self.is_primary_doubted(&requests[0].lane).await? {
            return Ok(vec![Claim::Waiting(WATCH_EVERY); requests.len()]);
        }
        let (frame, order) = self.lanes_in_order(requests, |request| &request.lane);
        let request = |position: &usize| {
            let ClaimRequest { token, ref config, takeover_until_ms, .. } = requests[*position];
            let (known_version, known_routing) = match &cache[*position] {
                Some(cached) => (cached.config.version, cached.routing_version.to_string()),
                None => (config.as_ref().map_or(0, |config| config.version), String::new()),
            };
            ClaimArguments { token: token_bytes(token), known_version, takeover_until_ms, known_routing }.to_bytes()
        };
        let Layout { keys, lanes: places, .. } = frame.layout(ClaimLanes::script(), &self.keys);
        let claim = ClaimLanes {
            places,
            requests: order.iter().map(request).collect(),
            tries_fast_path: self.tries_fast_paths,
        };
        let replies = self.connections.run(&ScriptCall::with(self.context(), keys, &claim)).await?;
        let mut claims = vec![Claim::Unavailable; requests.len()];
        for (position, reply) in order.into_iter().zip(replies) {
            claims[position] = self.read_claim(&requests[position], &mut cache[position], reply)?;
        }
        Ok(claims)
    }

    fn read_claim(
        &self,
        request: &ClaimRequest,
        cached: &mut Option<CachedConfig>,
        reply: ClaimReply,
    ) -> Result<Claim> {
        let ClaimReply { result, lease, metadata, body, shared_body, config, routing_version, wait_ms, due_ms } = reply;
        match result {
            ClaimCode::Held => return Ok(Claim::Held),
            ClaimCode::Unavailable => return Ok(Claim::Unavailable),
            ClaimCode::Waiting => return Ok(Claim::Waiting(Duration::from_millis(wait_ms))),
            ClaimCode::Leased => {}
        }
        let lease = LeaseReply::decode(&mut &lease[..]).ok_or_else(|| corrupt("a lease"))?;
        let stored = StoredEvent::decode_shared_body(&metadata, body, shared_body)?;
        let event = self.published_event(&request.lane.workspace, stored)?;
        let known = cached.as_ref().map(|cached| &cached.config).or(request.config.as_ref());
        let config = match known {
            Some(known) if config.is_empty() => known.clone(),
            _ => {
                let config = self.read_config(&request.lane, &config)?;
                *cached = Some(CachedConfig { routing_version, config: config.clone() });
                config
            }
        };
        let lease = lease.into_lease(&request.lane, request.token, config, Arc::new(event), ReadAhead::default());
        Ok(Claim::Leased(Box::new(Lease { due_ms, ..lease })))
    }

    /// Reads a configuration that a script has returned for a lane.
    pub(super) fn read_config(&self, lane: &LaneId, json: &[u8]) -> Result<Arc<Config>> {
        stored_config::decode(&self.encryption, &lane.workspace, &lane.endpoint, json)
    }

    /// The frame with the lanes of some items, and the positions of the items in the order of the frame.
    pub(super) fn lanes_in_order<'a, T>(
        &self,
        items: &'a [T],
        lane: impl Fn(&'a T) -> &'a LaneId,
    ) -> (Frame<'a>, Vec<usize>) {
        let mut frame = self.frame();
        items.iter().for_each(|item| frame.add_lane(lane(item)));
        let frame = frame.sorted();
        let mut order = vec![0; items.len()];
        for (position, item) in items.iter().enumerate() {
            order[usize::from(frame.lane_number(lane(item))) - 1] = position;
        }
        (frame, order)
    }
}

/// Splits items into groups that one call can take: of limited size, and with each lane only once.
fn distinct_lanes<T>(items: &[T], lane: impl Fn(&T) -> &LaneId) -> Vec<&[T]> {
    let mut groups = Vec::new();
    let mut rest = items;
    while !rest.is_empty() {
        let mut lanes = std::collections::HashSet::with_capacity(rest.len().min(LANES_PER_CALL));
        let count = rest.iter().take(LANES_PER_CALL).take_while(|item| lanes.insert(lane(item))).count();
        let (group, others) = rest.split_at(count);
        groups.push(group);
        rest = others;
    }
    groups
}

pub(super) fn token_bytes(token: Token) -> [u8; 8] {
    token.0.to_be_bytes()
}

/// The attempt that a lease is for.
pub(super) fn attempt_of(lease: &Lease) -> AttemptRecord {
    AttemptRecord {
        token: token_bytes(lease.token),
        seq: lease.seq,
        retry_cycle: lease.retry_cycle,
        number: lease.attempt,
    }
}

impl LeaseReply {
    pub(super) fn into_lease(
        self,
        lane: &LaneId,
        token: Token,
        config: Arc<Config>,
        event: Arc<QueuedEvent>,
        read_ahead: ReadAhead,
    ) -> Lease {
        Lease {
            lane: lane.clone(),
            token,
            seq: self.attempt.seq,
            retry_cycle: self.attempt.retry_cycle,
            attempt: self.attempt.number,
            enable_epoch: self.enable_epoch,
            pool: if self.pool == HEALTHY { Pool::Healthy } else { Pool::Suspect },
            event,
            config,
            has_more: self.waiting_events > 1,
            due_ms: None,
            read_ahead,
        }
    }
}
