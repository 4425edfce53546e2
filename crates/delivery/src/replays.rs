//! Drives replays: keeps a few seconds of copies in the lanes, counts how they end, and withdraws them after a stop.
//!
//! A process finds the running replays of its partitions, and gives each a `Feed` in a task of its own. A feed decides how many
//! events to add, and a [source](ReplaySource) finds them: the store or the archive.
//!
//! All that matters is in the replay's record, and each write checks its version. So a feed can end at any moment, and two
//! processes can have one for the same replay.

mod feed;
mod stored;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Limits;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::membership::Owner;
use recadero_core::store::replays::source::ReplaySource;
use recadero_core::store::{Result, Store};
use tokio::task::{AbortHandle, JoinSet};
use tokio_util::sync::CancellationToken;

use self::feed::Feed;
use crate::partition_reads;

/// How often new replays are looked for, and those that have failed are tried again.
const SEARCH_EVERY: Duration = Duration::from_secs(2);

/// The steps that run at the same time, and how many of them can wait for the same server.
const STEPS_AT_ONCE: usize = 32;
const STEPS_PER_SERVER: usize = 4;

/// Drives the replays of an owner's partitions.
pub struct Replays {
    pub store: Arc<dyn Store>,
    /// Without it, a replay from the archive waits.
    pub archive: Option<Arc<dyn ReplaySource>>,
    pub owner: Arc<dyn Owner>,
    /// The number of partitions of the store.
    pub partitions: u16,
    pub limits: Limits,
    pub clock: Clock,
    pub telemetry: Telemetry,
}

/// What a step waits for. A server that hangs must not hold up the replays of the others.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Server {
    /// A call group of the store.
    Store(u16),
    Archive,
}

type Target = (WorkspaceId, EndpointId);

impl Replays {
    /// Runs until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let replays = Arc::new(self);
        let permits = Arc::new(KeyedPermits::new(STEPS_AT_ONCE, STEPS_PER_SERVER));
        let mut tasks = JoinSet::new();
        let mut feeds: BTreeMap<Target, AbortHandle> = BTreeMap::new();
        // The heartbeat reports a store that is unavailable.
        while let Some(found) = stop.run_until_cancelled(replays.search()).await {
            while tasks.try_join_next().is_some() {}
            feeds.retain(|_, task| !task.is_finished());
            for target in found.unwrap_or_default() {
                let feed = || tasks.spawn(replays.clone().drive(target.clone(), permits.clone()));
                feeds.entry(target.clone()).or_insert_with(feed);
            }
            stop.run_until_cancelled(tokio::time::sleep(SEARCH_EVERY)).await;
        }
    }

    /// The endpoints whose replays are active.
    async fn search(&self) -> Result<Vec<Target>> {
        let store = &self.store;
        let omissions = self.omissions();
        let mine: Vec<_> = (0..self.partitions).map(Partition).filter(|it| self.owner.owns(*it)).collect();
        let replaying =
            partition_reads::read(&**store, &omissions, &mine, |it| *it, |some| store.replaying(some)).await?;
        Ok(replaying.into_iter().flat_map(|(_, endpoints)| endpoints).collect())
    }

    /// Drives one replay until it ends or fails. The next search finds it again if it is still active.
    async fn drive(self: Arc<Self>, (workspace, endpoint): Target, permits: Arc<KeyedPermits<Server>>) {
        let result = Feed::new(&self, &permits, &workspace, &endpoint).run().await;
        let _ = self.omissions().unless_damaged(result, || StorePart::Endpoint(workspace, endpoint));
    }

    fn omissions(&self) -> Omissions {
        Omissions::new(&self.telemetry, "replay")
    }
}
