//! Gives the busiest endpoints of a platform the history that they have after a long time.
//!
//! Delivering it to each would take an hour. So one endpoint gets it through the store, and the others get copies of its keys.

use anyhow::{Context, bail};

use super::backlog::append_of;
use super::plan::Plan;
use super::platform;
use super::usage::Redis;
use recadero::config::Settings;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::store::append::AppendOptions;
use recadero_core::store::append::ReservedPermits;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, NextStep, Token};
use recadero_core::store::{AppendStore, LeaseStore, QueryStore};
use recadero_core::webhook::attempt_row;
use recadero_redis::RedisStore;

/// Old rows and payloads are removed in groups. Copies are made at several stages, so that endpoints do not do that all at once.
const STAGES: u64 = 16;
const EVENTS_PER_STAGE: u64 = 17;

/// The number of events per append.
const BATCH: u64 = 256;

/// Fills the logs. The endpoint that is copied is the first one.
pub async fn fill(store: &RedisStore, settings: &Settings, plan: Plan, redis: &mut Redis) -> anyhow::Result<()> {
    let endpoints: Vec<u64> = platform::busiest(plan.workspaces()).flat_map(platform::endpoints_of).collect();
    let keys_of = |endpoint: u64| {
        let (workspace, endpoint, _) = plan.endpoint(endpoint);
        let prefix =
            format!("{}:{{p{:04}}}", settings.store.prefix, Partition::of(&workspace, settings.store.partitions).0);
        [("endpoint", ""), ("log", ""), ("log_summaries", ""), ("queue", ".1.0")]
            .map(|(kind, lane)| format!("{prefix}:{kind}:{workspace}/{endpoint}{lane}"))
    };
    let limits = &settings.policy.limits;
    let mut delivered = 0;
    for stage in 0..STAGES {
        let until = limits.log_attempts + limits.log_events + stage * EVENTS_PER_STAGE;
        while delivered < until {
            let count = BATCH.min(until - delivered);
            deliver(store, plan, delivered..delivered + count).await?;
            delivered += count;
        }
        let copies = endpoints.iter().skip(1).filter(|endpoint| *endpoint % STAGES == stage);
        let copies: Vec<_> = copies.map(|endpoint| keys_of(*endpoint)).collect();
        for (kind, key) in keys_of(0).iter().enumerate() {
            redis.copy(key, copies.iter().map(|keys| keys[kind].as_str())).await?;
        }
    }
    Ok(())
}

/// Appends events to the first endpoint, and records them as delivered.
async fn deliver(store: &RedisStore, plan: Plan, numbers: std::ops::Range<u64>) -> anyhow::Result<()> {
    let (workspace, endpoint, event_type) = plan.endpoint(0);
    let routing_version = store.routing(&workspace).await?.version;
    let lane = LaneId { workspace, endpoint, generation: 1, index: 0 };
    let request = ClaimRequest::new(lane.clone(), Token(numbers.end), None);
    let events: Vec<_> = numbers.map(|number| append_of(plan, number, &lane, &event_type, routing_version)).collect();
    store.open_appender().await?.append(&events, ReservedPermits::NONE, &AppendOptions::default()).await?;
    let Some(Claim::Leased(mut lease)) = store.claim(&[request], &mut [None]).await?.pop() else {
        bail!("cannot claim {lane}")
    };
    loop {
        let mut row = attempt_row(&lease, Outcome::Delivered, None, std::time::Duration::ZERO);
        row.status = Some(200);
        let committed = store.commit(&[Commit::of(&lease, row, AfterFailure::Drop)]).await?;
        match committed.into_iter().next().context("a commit has no result")?.next_step {
            NextStep::Next(next) => lease = next,
            _ => return Ok(()),
        }
    }
}
