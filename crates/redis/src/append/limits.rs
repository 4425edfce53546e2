//! Enforces the limits of the endpoints that an append has filled.
//!
//! That takes the script `trim`, which needs the keys of all lanes of an endpoint. An endpoint that stands at its limit is
//! beyond it after each append. The appender therefore remembers it, and sends its `trim` right behind the append, so that
//! other workspaces wait for no further round trip.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::append::{Append, Appended};
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::{Result, StoreError};
use redis::Value;

use super::RedisAppender;
use crate::connection::{Connection, ScriptCall};
use crate::generations::Generations;
use crate::maintenance::{Trimmed, read_trimmed, split_path};
use crate::reply::{array, string};
use crate::scripts;

/// The maximum number of steps to enforce an endpoint's limits. The next append continues.
const TRIM_STEPS_MAX: usize = 1_000;
/// How long an endpoint is remembered after it was beyond its limits, and how many are.
const FULL_FOR: Duration = Duration::from_secs(600);
const FULL_ENDPOINTS_MAX: usize = 16_384;

type Path = (WorkspaceId, EndpointId);

/// The endpoints that were beyond their limits, each with its lane generations and the monotonic time.
pub(super) type FullEndpoints = BTreeMap<Path, (Generations, Duration)>;

/// Runs trims at the same time.
pub(super) async fn run_all(trims: Vec<(Path, ScriptCall)>, connection: &Connection) -> Vec<(Path, Result<Value>)> {
    let run = |(path, call): (Path, ScriptCall)| async move { (path, call.run(&mut connection.clone()).await) };
    join_all(trims.into_iter().map(run)).await
}

impl RedisAppender {
    /// The trims that these events will probably need.
    pub(super) async fn expected_trims(&self, events: &[Append]) -> Vec<(Path, ScriptCall)> {
        let full = self.full_endpoints.lock().await;
        if full.is_empty() {
            return Vec::new();
        }
        let lanes = events.iter().flat_map(|event| &event.lanes);
        let paths: BTreeSet<Path> = lanes.map(|lane| (lane.workspace.clone(), lane.endpoint.clone())).collect();
        let now = self.store.clock.monotonic();
        let trim = |path: Path| {
            let (generations, _) = full.get(&path).filter(|(_, full_at)| now < *full_at + FULL_FOR)?;
            let mut call = self.store.limits_call(&scripts::TRIM, &path.0, &path.1, generations);
            call.arg("if asked for");
            Some((path, call))
        };
        paths.into_iter().filter_map(trim).collect()
    }

    /// Takes in the replies to the expected trims, and trims the other endpoints that are beyond their limits. The events are
    /// stored, so an error is not the fault of their publisher. If the store refuses a trim, the next append tries again.
    pub(super) async fn enforce_limits(
        &self,
        beyond_limits: Value,
        replies: Vec<(Path, Result<Value>)>,
        appended: &mut Appended,
    ) -> Result<()> {
        let mut finished = BTreeSet::new();
        for (path, reply) in replies {
            let mut trimmed = Trimmed::default();
            let result = reply.and_then(|reply| read_trimmed(&self.store, reply, &mut trimmed));
            // A trim that has found nothing to do may have run before the append.
            let has_removed = !trimmed.dropped.is_empty() || trimmed.deleted > 0;
            add(&path, trimmed, appended);
            match result {
                Ok(result) if result == "done" && has_removed => drop(finished.insert(path)),
                Ok(_) | Err(StoreError::Refused(_)) => {}
                Err(error) => return self.close_on_error(Err(error)).await,
            }
        }
        for path in array(beyond_limits)? {
            let path = split_path(&string(path)?)?;
            if finished.contains(&path) {
                if let Some((_, full_at)) = self.full_endpoints.lock().await.get_mut(&path) {
                    *full_at = self.store.clock.monotonic();
                }
                continue;
            }
            let mut trimmed = Trimmed::default();
            match self.trim(&path, &mut trimmed).await {
                Err(StoreError::Refused(reason)) => {
                    let (workspace, endpoint) = &path;
                    tracing::warn!(%workspace, %endpoint, reason, "could not enforce the limits of an endpoint");
                }
                result => self.close_on_error(result).await?,
            }
            add(&path, trimmed, appended);
        }
        Ok(())
    }

    /// Enforces the limits of an endpoint over the connection of the append, and remembers it.
    async fn trim(&self, path: &Path, trimmed: &mut Trimmed) -> Result<()> {
        let (workspace, endpoint) = path;
        let mut connection = self.connection().await?;
        for _ in 0..TRIM_STEPS_MAX {
            let generations = self.store.generations(workspace, endpoint).await?;
            if !generations.exists() {
                break;
            }
            let call = self.store.limits_call(&scripts::TRIM, workspace, endpoint, &generations);
            if read_trimmed(&self.store, call.run(&mut connection).await?, trimmed)? == "done" {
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

fn add((workspace, endpoint): &Path, trimmed: Trimmed, appended: &mut Appended) {
    appended.ready.retain(|lane| !trimmed.emptied.contains(lane));
    appended.ready.extend(trimmed.ready);
    for (reason, count) in trimmed.dropped {
        let (workspace, endpoint) = (workspace.clone(), endpoint.clone());
        DroppedEvents { reason, workspace, endpoint, count }.add_to(&mut appended.dropped);
    }
}
