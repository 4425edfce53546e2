//! Moves the events of replays from the store into their lanes, a few at a time. New events therefore never wait
//! behind thousands of old ones, and a replay can be cancelled.
//!
//! A process finds the running replays of its partitions, and gives each a [`Feed`]. Their steps run one after the other.

mod feed;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::settings::policy::Limits;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::{Result, StoreError};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::feed::Feed;
use crate::components::Components;
use crate::members::Members;
use crate::partition_reads;
use crate::scheduler::Waker;

/// How often new replays are looked for, and those that have failed or paused are tried again.
const SEARCH_EVERY: Duration = Duration::from_secs(2);

type Feeds = BTreeMap<(WorkspaceId, EndpointId), Feed>;

/// Advances the replays of this process's partitions.
pub struct Replays {
    pub components: Components,
    pub members: Arc<Members>,
    pub waker: Waker,
    /// The number of partitions of the store.
    pub partitions: u16,
    pub limits: Limits,
}

impl Replays {
    /// Runs until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let mut feeds = Feeds::new();
        let mut search_at = Instant::now() + SEARCH_EVERY;
        loop {
            let due_at = feeds.values().map(|feed| feed.due_at).fold(search_at, Instant::min);
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(due_at) => {}
            }
            let omissions = Omissions::new(&self.components.telemetry, "replay");
            if Instant::now() >= search_at {
                // The heartbeat reports a store that is unavailable.
                feeds = self.search(feeds, &omissions).await.unwrap_or_default();
                search_at = Instant::now() + SEARCH_EVERY;
            }
            feeds = self.advance(feeds, &omissions).await;
        }
    }

    /// Returns a feed for each running replay, which is the known one if there is one.
    async fn search(&self, mut known: Feeds, omissions: &Omissions) -> Result<Feeds> {
        let store = &self.components.store;
        let mine: Vec<_> = (0..self.partitions).map(Partition).filter(|it| self.members.is_mine(*it)).collect();
        let replaying =
            partition_reads::read(&**store, omissions, &mine, |it| *it, |some| store.replaying(some)).await?;
        let mut feeds = Feeds::new();
        for target in replaying.into_iter().flat_map(|(_, endpoints)| endpoints) {
            let feed = known.remove(&target).unwrap_or_else(Feed::new);
            feeds.insert(target, feed);
        }
        Ok(feeds)
    }

    /// Takes the steps that are due. Returns the feeds that go on. The next search finds the others again if they still
    /// run, such as after a full store has refused their events.
    async fn advance(&self, feeds: Feeds, omissions: &Omissions) -> Feeds {
        let mut going_on = Feeds::new();
        // A store that has just stopped answering must not cost a timeout for each replay.
        let mut unavailable_groups = BTreeSet::new();
        for ((workspace, endpoint), mut feed) in feeds {
            let partition = Partition::of(&workspace, self.partitions);
            let group = self.components.store.call_group(partition);
            if unavailable_groups.contains(&group) || !self.members.is_mine(partition) {
                continue;
            }
            let is_due = feed.due_at <= Instant::now();
            let result = if is_due { feed.step(self, &workspace, &endpoint).await } else { Ok(true) };
            match omissions.unless_damaged(result, || StorePart::Endpoint(workspace.clone(), endpoint.clone())) {
                Ok(Some(true)) => drop(going_on.insert((workspace, endpoint), feed)),
                Err(StoreError::Unavailable(_)) => drop(unavailable_groups.insert(group)),
                Ok(_) | Err(_) => {}
            }
        }
        going_on
    }
}
