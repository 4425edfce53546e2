//! Polls the store for lanes that are due, and claims leases on them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::ids::{LaneId, Partition};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::millis;
use recadero_core::store::damage::Omissions;
use recadero_core::store::lease::{Claim, ClaimRequest, DueQuery, Pool, Token};
use recadero_core::store::{LeaseStore, StoreError};
use recadero_core::webhook::BEGIN_WITHIN;

use crate::components::Components;
use crate::partition_reads;
use crate::worker::WorkerContext;

/// A lane in another deliverer's partition is claimed only when it has been due for longer than this. A poll that finds
/// such a lane in any partition calls for help.
const OVERDUE_AFTER: Duration = Duration::from_millis(200);

/// How often a claim is tried before its lanes are left to the next poll.
const CLAIM_TRIES_MAX: u32 = 3;

/// The pause before a claim is repeated.
const CLAIM_RETRY_PAUSE: Duration = Duration::from_millis(250);

/// Orphaned leases are given back several times, after each of these pauses. `give_back` may use another connection
/// than the call that grants the leases, so the store may execute it first.
const ORPHAN_PAUSES: [Duration; 3] = [Duration::ZERO, Duration::from_secs(1), Duration::from_secs(5)];

/// How many calls may fail before orphaned leases are left to expire. With the pause after each failure, that takes
/// about as long as a lease lasts.
const ORPHAN_FAILURES_MAX: u32 = 15;
const ORPHAN_RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The combined result of several queries.
#[derive(Debug, Default)]
pub struct PollResult {
    /// Lanes that are due.
    pub lanes: Vec<(Pool, LaneId)>,
    /// The partitions that have due lanes, each with the store's time of the poll.
    pub polled_at_ms: Vec<(Partition, u64)>,
    /// Where more lanes may be due than the limit allowed to return.
    pub truncated: Vec<(Partition, Pool)>,
    /// Whether the store has answered for some partition.
    pub is_answered: bool,
    /// The partitions that were skipped, because they are damaged or their node is down.
    pub failed: BTreeSet<Partition>,
}

/// Polls for due lanes. In partitions of other deliverers, it returns only lanes that are overdue.
pub async fn poll(context: &WorkerContext, queries: Vec<DueQuery>) -> PollResult {
    let Components { store, telemetry, .. } = &context.components;
    let omissions = Omissions::new(telemetry, "poll");
    let due = |queries| store.due(queries);
    let replies = partition_reads::read(&**store, &omissions, &queries, |query| query.partition, due).await;
    let covers_store = queries.chunk_by(|a, b| a.partition == b.partition).count() == usize::from(context.partitions);
    match &replies {
        Ok(_) => context.members.set_poll_refusal(None),
        Err(error @ StoreError::Refused(_)) if covers_store => context.members.set_poll_refusal(Some(error)),
        Err(_) => {}
    }
    // After an error, the next poll repeats the queries.
    let Ok(replies) = replies else { return PollResult::default() };
    let late_ms = replies.iter().flat_map(|(_, replies)| replies).flatten().map(|due| due.late_ms).max().unwrap_or(0);
    context.delays.record_poll(Duration::from_millis(late_ms));
    let overdue_after = millis(OVERDUE_AFTER);
    // During a pause, polls only show that this process works.
    let is_paused = context.is_paused();
    if is_paused {
        context.delays.record_pause();
    } else if late_ms > overdue_after {
        context.members.call_for_help(store);
    }
    let mut result = PollResult { is_answered: true, ..PollResult::default() };
    result.failed.extend(queries.iter().map(|query| query.partition));
    let replies = replies.into_iter().flat_map(|(queries, replies)| queries.iter().zip(replies));
    for (&DueQuery { partition, pool, limit }, due) in replies {
        result.failed.remove(&partition);
        if is_paused {
            continue;
        }
        let mine = context.members.is_mine(partition);
        if due.len() == limit && mine {
            result.truncated.push((partition, pool));
        }
        result.polled_at_ms.extend(due.first().map(|due| (partition, due.due_ms + due.late_ms)));
        let due = due.into_iter().filter(|due| mine || due.late_ms > overdue_after);
        result.lanes.extend(due.map(|due| (pool, due.lane)));
    }
    if covers_store {
        telemetry.emit(&TelemetryEvent::PartitionsPolled { failed: result.failed.len() });
    }
    result
}

/// Claims lanes of one call group. A claim is repeated with the same tokens, so a lost reply loses no lease.
///
/// Returns an empty list if the store does not answer. Leases that it may have granted are given back in the
/// background.
pub async fn claim(context: &WorkerContext, requests: &[ClaimRequest], requested_at: Duration) -> Vec<Claim> {
    for _ in 0..CLAIM_TRIES_MAX {
        let known: Vec<_> = requests.iter().map(|request| context.known_configs.latest(&request.lane)).collect();
        let mut cache = known.clone();
        match context.components.store.claim(requests, &mut cache).await {
            Ok(claims) => {
                for ((request, known), cached) in requests.iter().zip(known).zip(cache) {
                    if let Some(cached) = cached
                        && known.is_none_or(|known| !Arc::ptr_eq(&known.config, &cached.config))
                    {
                        context.known_configs.put(&request.lane, cached);
                    }
                }
                return claims;
            }
            Err(StoreError::Refused(_)) if requests.len() > 1 => {
                return claim_one_by_one(&context.components.store, requests).await;
            }
            Err(error) => {
                let partition =
                    requests.first().map(|first| Partition::of(&first.lane.workspace, context.partitions).0);
                tracing::debug!(%error, partition, "claim failed");
            }
        }
        if context.components.clock.monotonic().saturating_sub(requested_at) > BEGIN_WITHIN {
            break;
        }
        tokio::time::sleep(CLAIM_RETRY_PAUSE).await;
    }
    let leases = requests.iter().map(|request| (request.lane.clone(), request.token)).collect();
    tokio::spawn(give_back_orphans(context.components.store.clone(), leases));
    Vec::new()
}

/// Gives back leases of one call group that the store may have granted, or may still grant, although the caller got no reply.
/// If the store stays unavailable, they expire.
pub async fn give_back_orphans(store: Arc<impl LeaseStore + ?Sized>, leases: Vec<(LaneId, Token)>) {
    let mut failures = 0;
    for pause in ORPHAN_PAUSES {
        tokio::time::sleep(pause).await;
        while give_back_group(&*store, &leases).await.is_err() {
            failures += 1;
            if failures >= ORPHAN_FAILURES_MAX {
                return;
            }
            tokio::time::sleep(ORPHAN_RETRY_PAUSE).await;
        }
    }
}

/// Gives back leases in shared calls. If the store refuses one, each lane gets its own, and those that it refuses are left out.
async fn give_back_group(store: &(impl LeaseStore + ?Sized), leases: &[(LaneId, Token)]) -> Result<(), StoreError> {
    match store.give_back(leases).await {
        Err(StoreError::Refused(_)) => {}
        result => return result,
    }
    for lease in leases {
        match store.give_back(std::slice::from_ref(lease)).await {
            Err(StoreError::Refused(_)) => {}
            result => result?,
        }
    }
    Ok(())
}

/// Claims each lane separately after the store refused the group, so one bad lane does not block the others.
///
/// A claim that fails may still have leased its lane, which is given back in the background.
async fn claim_one_by_one(store: &Arc<impl LeaseStore + ?Sized + 'static>, requests: &[ClaimRequest]) -> Vec<Claim> {
    let mut claims = Vec::with_capacity(requests.len());
    let mut orphans = Vec::new();
    for request in requests {
        let reply = store.claim(std::slice::from_ref(request), &mut [None]).await;
        if let Err(StoreError::Refused(error)) = &reply {
            let lane = &request.lane;
            let (workspace, endpoint) = (&lane.workspace, &lane.endpoint);
            tracing::error!(%workspace, %endpoint, %lane, error, "store refused the claim; the lane is blocked");
        }
        if reply.is_err() {
            orphans.push((request.lane.clone(), request.token));
        }
        claims.push(reply.ok().and_then(|mut claims| claims.pop()).unwrap_or(Claim::Unavailable));
    }
    if !orphans.is_empty() {
        tokio::spawn(give_back_orphans(Arc::clone(store), orphans));
    }
    claims
}

/// The lanes that were leased, with their tokens.
pub fn leases(claims: &[Claim]) -> Vec<(LaneId, Token)> {
    let leased = claims.iter().filter_map(|claim| match claim {
        Claim::Leased(lease) => Some((lease.lane.clone(), lease.token)),
        Claim::Held | Claim::Waiting(_) | Claim::Unavailable => None,
    });
    leased.collect()
}

/// Gives back leases that will not be used.
pub async fn give_back(context: Arc<WorkerContext>, mut leases: Vec<(LaneId, Token)>) {
    for leases in call_groups(&context, &mut leases) {
        // If this fails, the lanes are due again when their leases expire.
        let _ = give_back_group(&*context.components.store, leases).await;
    }
}

/// Splits leases into those that can share a call.
pub fn call_groups<'a>(context: &WorkerContext, leases: &'a mut [(LaneId, Token)]) -> Vec<&'a [(LaneId, Token)]> {
    let store = &context.components.store;
    let group = |(lane, _): &(LaneId, Token)| store.call_group(Partition::of(&lane.workspace, context.partitions));
    leases.sort_by_key(group);
    leases.chunk_by(|a, b| group(a) == group(b)).collect()
}

#[cfg(test)]
mod tests {
    use async_trait::async_trait;
    use recadero_core::attempts::batch::BatchLimits;
    use recadero_core::store::Result;
    use recadero_core::store::lease::{CachedConfig, Follower, Lease, Postponement};
    use recadero_core::store::lease::{Commit, CommitResult, Due};
    use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

    use super::*;

    /// Loses its reply to the claim with the token 2, and reports the tokens that are given back.
    struct LosingStore(UnboundedSender<Token>);

    #[async_trait]
    impl LeaseStore for LosingStore {
        async fn due(&self, _: &[DueQuery]) -> Result<Vec<Vec<Due>>> {
            unreachable!("nothing polls")
        }

        async fn claim(&self, requests: &[ClaimRequest], _: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>> {
            match requests[0].token {
                Token(2) => Err(StoreError::Unavailable("no reply".to_owned())),
                _ => Ok(vec![Claim::Held]),
            }
        }

        async fn commit(&self, _: &[Commit]) -> Result<Vec<CommitResult>> {
            unreachable!("nothing is attempted")
        }

        async fn give_back(&self, leases: &[(LaneId, Token)]) -> Result<()> {
            self.0.send(leases[0].1).map_err(|_| StoreError::Refused("the test has ended".to_owned()))
        }

        async fn renew(&self, _: &Lease, _: Duration) -> Result<bool> {
            unreachable!("nothing is attempted")
        }

        async fn lease_followers(&self, _: &Lease, _: BatchLimits) -> Result<Vec<Follower>> {
            unreachable!("nothing is attempted")
        }

        async fn postpone(&self, _: &[(LaneId, Token)], _: Postponement) -> Result<Vec<bool>> {
            unreachable!("nothing is attempted")
        }
    }

    #[tokio::test]
    async fn a_lane_is_given_back_if_the_reply_to_its_separate_claim_is_lost() {
        let (sender, mut given_back) = unbounded_channel();
        let request =
            |index| ClaimRequest::new(LaneId::parse(&format!("w/ep_a.1.{index}")).unwrap(), Token(index), None);
        let claims = claim_one_by_one(&Arc::new(LosingStore(sender)), &[1, 2, 3].map(request)).await;
        assert!(matches!(claims[..], [Claim::Held, Claim::Unavailable, Claim::Held]), "{claims:?}");
        assert_eq!(given_back.recv().await, Some(Token(2)));
    }
}
