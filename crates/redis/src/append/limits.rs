//! Enforces the limits of the endpoints that an append has filled.
//!
//! That takes the script `trim`, which needs the keys of all lanes of an endpoint. A backlog has some [`slack`], so few
//! small appends need it. The appender remembers a full endpoint, and sends its `trim` right behind an append that exceeds the
//! slack, so that other workspaces wait for no further round trip.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::memory_pressure::borrowing::{DROPS_PER_STEP, slack};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::append::{Append, Appended};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::{Result, StoreError};

use super::RedisAppender;
use crate::connection::{Connection, ScriptCall};
use crate::lanes::generations::{Generations, OnLanes};
use crate::maintenance::EndpointPath as Path;
use crate::maintenance::scripts::{Trim, TrimReply};

/// The maximum number of steps to enforce an endpoint's limits. The next append continues.
const TRIM_STEPS_MAX: usize = 1_000;
/// How long an endpoint is remembered after it was beyond its limits, and how many are.
const FULL_FOR: Duration = Duration::from_secs(600);
const FULL_ENDPOINTS_MAX: usize = 16_384;

type Trimmed = OnLanes<TrimReply>;

/// The endpoints that were beyond their limits, each with its lane generations and the monotonic time.
pub(super) type FullEndpoints = BTreeMap<Path, (Generations, Duration)>;

/// Runs trims at the same time.
pub(super) async fn run_all(
    trims: Vec<(Path, ScriptCall<Trimmed>)>,
    connection: &Connection,
) -> Vec<(Path, Result<Trimmed>)> {
    let run =
        |(path, call): (Path, ScriptCall<Trimmed>)| async move { (path, call.run(&mut connection.clone()).await) };
    join_all(trims.into_iter().map(run)).await
}

impl RedisAppender {
    /// The trims that these events will probably need.
    pub(super) async fn expected_trims(&self, events: &[Append]) -> Vec<(Path, ScriptCall<Trimmed>)> {
        let full = self.full_endpoints.lock().await;
        if full.is_empty() {
            return Vec::new();
        }
        let mut added = BTreeMap::<Path, (u64, u64)>::new();
        for event in events {
            for lane in &event.lanes {
                let (count, bytes) = added.entry((lane.workspace.clone(), lane.endpoint.clone())).or_default();
                *count += 1;
                *bytes += event.body.len() as u64;
            }
        }
        let (slack_events, slack_bytes) = slack(&self.store.policy.limits);
        added.retain(|_, (count, bytes)| *count > slack_events || *bytes > slack_bytes);
        let now = self.store.clock.monotonic();
        let trim = |path: Path| {
            let (generations, _) = full.get(&path).filter(|(_, full_at)| now < *full_at + FULL_FOR)?;
            let lends = self.store.recently_lends_to(&path.0)?;
            let trim = Trim { limit: DROPS_PER_STEP, only_if_asked_for: true, lends };
            let call = self.store.all_lanes_call(&path.0, &path.1, generations, &trim);
            Some((path, call))
        };
        added.into_keys().filter_map(trim).collect()
    }

    /// Takes in the replies to the expected trims, and trims the other endpoints that are beyond their limits. The events are
    /// stored, so an error is not the fault of their publisher. If the store refuses a trim, the next append tries again.
    pub(super) async fn enforce_limits(
        &self,
        beyond_limits: Vec<Path>,
        replies: Vec<(Path, Result<Trimmed>)>,
        appended: &mut Appended,
    ) -> Result<()> {
        let mut finished = BTreeSet::new();
        for (path, reply) in replies {
            match reply {
                Ok(OnLanes::Done(reply)) => {
                    // A trim that has found nothing to do may have run before the append.
                    if !reply.has_more && reply.for_events + reply.for_bytes + reply.deleted > 0 {
                        finished.insert(path.clone());
                    }
                    add(&path, reply, appended);
                }
                Ok(_) | Err(StoreError::Refused(_)) => {}
                Err(error) => return self.close_on_error(Err(error)).await,
            }
        }
        for path in beyond_limits {
            if finished.contains(&path) {
                if let Some((_, full_at)) = self.full_endpoints.lock().await.get_mut(&path) {
                    *full_at = self.store.clock.monotonic();
                }
                continue;
            }
            match self.trim(&path, appended).await {
                Err(StoreError::Refused(reason)) => {
                    let (workspace, endpoint) = &path;
                    tracing::warn!(%workspace, %endpoint, reason, "could not enforce the limits of an endpoint");
                }
                result => self.close_on_error(result).await?,
            }
        }
        Ok(())
    }

    /// Enforces the limits of an endpoint over the connection of the append, and remembers it.
    async fn trim(&self, path: &Path, appended: &mut Appended) -> Result<()> {
        let (workspace, endpoint) = path;
        let mut connection = self.connection().await?;
        let lends = self.store.lends_to(workspace).await?;
        for _ in 0..TRIM_STEPS_MAX {
            let generations = self.store.generations(workspace, endpoint).await?;
            if !generations.exists() {
                break;
            }
            let trim = Trim { limit: DROPS_PER_STEP, only_if_asked_for: false, lends };
            let call = self.store.all_lanes_call(workspace, endpoint, &generations, &trim);
            let OnLanes::Done(reply) = call.run(&mut connection).await? else { continue };
            let has_more = reply.has_more;
            add(path, reply, appended);
            if !has_more {
                let mut full = self.full_endpoints.lock().await;
                if full.len() >= FULL_ENDPOINTS_MAX {
                    full.clear();
                }
                full.insert(path.clone(), (generations, self.store.clock.monotonic()));
                break;
            }
        }
        Ok(())
    }
}

fn add((workspace, endpoint): &Path, trimmed: TrimReply, appended: &mut Appended) {
    appended.ready.retain(|lane| !trimmed.emptied.contains(lane));
    appended.ready.extend(trimmed.ready);
    let dropped = [(DropReason::BacklogEvents, trimmed.for_events), (DropReason::BacklogBytes, trimmed.for_bytes)];
    for (reason, count) in dropped.into_iter().filter(|(_, count)| *count > 0) {
        let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
        DroppedEvents { reason, workspace, endpoint, count }.add_to(&mut appended.dropped);
    }
}
