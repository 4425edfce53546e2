//! How many unacknowledged messages a router holds.
//!
//! All routers of a queue need the same prefetch. When one is lost, a quorum queue puts its messages back in front of all
//! others. But if the next router stops too, its messages are put *behind* those of the first one that it had not yet
//! received. So the default depends only on the storage format, and not on whether events wait for a disk.

use std::time::Duration;

use recadero_core::store::AppendStore;
use recadero_core::store::format::FORMAT_LARGE_PREFETCH;

/// The default while routers of format 8 can run. It is also how many events a router looks at to let workspaces take turns.
const SMALL: u16 = 512;
/// The default afterwards. An event waits a little more than a second for the disk, so this limits a queue's events per second.
/// RabbitMQ loads this many events into memory, however large they are.
const LARGE: u16 = 4_096;
/// How often the format is asked for. The store answers from its last heartbeat, without a command.
const ASK_FORMAT_EVERY: Duration = Duration::from_secs(1);

/// The value of `RECADERO_AMQP_PREFETCH`, if it is set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Prefetch(pub(super) Option<u16>);

impl Prefetch {
    /// The prefetch of a new subscription.
    pub(super) fn current(self, store: &dyn AppendStore) -> u16 {
        match self.0 {
            Some(prefetch) => prefetch,
            None if store.append_format() >= FORMAT_LARGE_PREFETCH => LARGE,
            None => SMALL,
        }
    }

    /// The part of it that is for events that are not stored yet.
    pub(super) fn for_unstored(self) -> u16 {
        self.0.unwrap_or(SMALL)
    }

    /// Returns when a new subscription would have a higher prefetch than `present`.
    pub(super) async fn until_above(self, present: u16, store: &dyn AppendStore) {
        if self.0.is_some() || present == LARGE {
            return std::future::pending().await;
        }
        while self.current(store) <= present {
            tokio::time::sleep(ASK_FORMAT_EVERY).await;
        }
    }
}
